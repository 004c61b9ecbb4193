/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The parts of TEST_MUTANTS that have a file of their own.
 */
#ifndef BASE_MUTANT_LIST_FEATURES_H
#define BASE_MUTANT_LIST_FEATURES_H

#include "engine/base/mutant_list_actions.h"
#include "engine/base/mutant_list_divide.h"
#include "engine/base/mutant_list_liveness.h"
#include "engine/base/mutant_list_network.h"
#include "engine/base/mutant_list_redis.h"
#include "engine/base/mutant_list_restart.h"
#include "engine/base/mutant_list_stall.h"
#include "engine/base/mutant_list_table.h"
#include "engine/base/mutant_list_tree.h"
#include "engine/base/mutant_list_tx.h"
#include "engine/base/mutant_list_vnode.h"
#include "engine/base/mutant_list_watch.h"

/* clang-format off */
#define FEATURE_MUTANTS(X) \
    NETWORK_MUTANTS(X)     \
    DIVIDE_MUTANTS(X)      \
    LIVENESS_MUTANTS(X)    \
    REDIS_MUTANTS(X)       \
    RESTART_MUTANTS(X)     \
    STALL_MUTANTS(X)       \
    VNODE_MUTANTS(X)       \
    ACTIONS_MUTANTS(X)     \
    TREE_MUTANTS(X)        \
    TX_MUTANTS(X)          \
    WATCH_MUTANTS(X)       \
    TABLE_MUTANTS(X)
/* clang-format on */

#endif
