/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of tables. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_TABLE_H
#define BASE_MUTANT_LIST_TABLE_H

#define TABLE_MUTANTS(X) /* */

#endif
