/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of feeds and waiting reads. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_WATCH_H
#define BASE_MUTANT_LIST_WATCH_H

#define WATCH_MUTANTS(X) /* */

#endif
