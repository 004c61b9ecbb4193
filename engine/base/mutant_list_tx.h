/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The planted bugs of transactions. They are a part of TEST_MUTANTS.
 */
#ifndef BASE_MUTANT_LIST_TX_H
#define BASE_MUTANT_LIST_TX_H

#define TX_MUTANTS(X) /* */

#endif
