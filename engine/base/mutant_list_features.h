/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The parts of TEST_MUTANTS that have a file of their own.
 */
#ifndef BASE_MUTANT_LIST_FEATURES_H
#define BASE_MUTANT_LIST_FEATURES_H

#include "engine/base/mutant_list_divide.h"
#include "engine/base/mutant_list_network.h"

#define FEATURE_MUTANTS(X) NETWORK_MUTANTS(X) DIVIDE_MUTANTS(X)

#endif
