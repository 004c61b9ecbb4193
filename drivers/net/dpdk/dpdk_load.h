/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Finds libtorc-dpdk for libtorc and libtorc-node.
 *
 * torcd contains it, and so does a program that links the archive. Other programs load the shared
 * library, and with it DPDK's. That must not happen in a program with static DPDK: the second DPDK
 * would register everything again, and abort the process.
 */
#ifndef DPDK_DPDK_LOAD_H
#define DPDK_DPDK_LOAD_H

#ifndef _GNU_SOURCE
#define _GNU_SOURCE /* for dladdr */
#endif
#include <dlfcn.h>
#include <stdio.h>
#include <string.h>

#include "drivers/net/dpdk/dpdk_client.h"

#define DPDK_CLIENT_LIBRARY "libtorc-dpdk.so.0"

/* Both are NULL unless the program has them. These references make its linker export them. */
#pragma weak torc_dpdk_client
int rte_eal_init(int argc, char **argv) __attribute__((weak));

static inline bool dpdk_is_static(void)
{
    Dl_info found;
    return rte_eal_init != NULL && (dladdr((void *)(uintptr_t)rte_eal_init, &found) == 0 ||
                                       strstr(found.dli_fname, "librte_eal.so") == NULL);
}

/* Loads the library for good, since DPDK cannot start twice in a process. */
static inline const struct dpdk_client *dpdk_load_shared(char *error, size_t error_bytes)
{
    if (dpdk_is_static()) {
        snprintf(error, error_bytes,
            "dpdk: this program links DPDK statically, so it must link torc's driver too; add "
            "\"pkg-config --libs torc-dpdk\" to its linker flags");
        return NULL;
    }
    void *library = dlopen(DPDK_CLIENT_LIBRARY, RTLD_NOW | RTLD_NODELETE);
    const struct dpdk_client *dpdk = library != NULL ? dlsym(library, "torc_dpdk_client") : NULL;
    if (dpdk == NULL)
        snprintf(error, error_bytes,
            "dpdk: %s; install the package libtorc-dpdk0, or build torc with DPDK", dlerror());
    return dpdk;
}

/* NULL: `error` says why. */
static inline const struct dpdk_client *dpdk_client_load(char *error, size_t error_bytes)
{
    const struct dpdk_client *dpdk =
        &torc_dpdk_client != NULL ? &torc_dpdk_client : dpdk_load_shared(error, error_bytes);
    if (dpdk == NULL || strcmp(dpdk->version, TORC_VERSION) == 0)
        return dpdk;
    snprintf(error, error_bytes,
        "dpdk: libtorc-dpdk is of torc %s, but this program uses " TORC_VERSION
        "; install the same release of both",
        dpdk->version);
    return NULL;
}

#endif
