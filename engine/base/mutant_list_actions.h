/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of lists of actions and collections. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_ACTIONS_H
#define BASE_MUTANT_LIST_ACTIONS_H

#define ACTIONS_MUTANTS(X) /* */

#endif
