/* SPDX-License-Identifier: BSD-3-Clause */
#include "drivers/net/dpdk/dpdk_telemetry.h"

#include <ctype.h>
#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <rte_telemetry.h>
#include <rte_version.h>

#define TEXT_BYTES (4u << 20) /* a ring of all partitions, with the ids of 8 members each */

#if RTE_VERSION < RTE_VERSION_NUM(23, 3, 0, 0)
#define rte_tel_data_add_dict_uint  rte_tel_data_add_dict_u64
#define rte_tel_data_add_array_uint rte_tel_data_add_array_u64
#define RTE_TEL_UINT_VAL            RTE_TEL_U64_VAL
#endif

/* DPDK's thread goes on when a node has ended. Held while the source is called. */
static pthread_mutex_t source_lock = PTHREAD_MUTEX_INITIALIZER;
static struct torc_dpdk_telemetry source;

/* The text of the source, to be freed; NULL: there is no node, or it does not answer. */
static char *ask(bool is_ring)
{
    char *text = malloc(TEXT_BYTES);
    int bytes = -1;
    pthread_mutex_lock(&source_lock);
    if (text != NULL && source.stats != NULL)
        bytes = (is_ring ? source.ring : source.stats)(source.context, text, TEXT_BYTES);
    pthread_mutex_unlock(&source_lock);
    if (bytes >= 0)
        return text;
    free(text);
    return NULL;
}

/* Takes "name value\n" off the text. NULL: no line is left. */
static char *next_line(char **text, char **value)
{
    char *name = strsep(text, "\n");
    if (name == NULL || *name == 0)
        return NULL;
    *value = name;
    (void)strsep(value, " ");
    return *value != NULL ? name : NULL;
}

/* DPDK takes letters, digits and _ alone. Values that are no numbers are left out. */
static void add(struct rte_tel_data *data, char *name, const char *value)
{
    char *end;
    const uint64_t number = strtoull(value, &end, 10);
    if (!isdigit((unsigned char)*value) || *end != 0)
        return;
    for (char *c = name; *c != 0; c++)
        *c = isalnum((unsigned char)*c) ? *c : '_';
    (void)rte_tel_data_add_dict_uint(data, name, number);
}

static int answer_stats(const char *command, const char *parameters, struct rte_tel_data *data)
{
    char *text = ask(false), *rest = text, *name, *value;
    (void)command;
    (void)parameters;
    if (text == NULL)
        return -EAGAIN;
    rte_tel_data_start_dict(data);
    while ((name = next_line(&rest, &value)) != NULL)
        if (strncmp(name, "worker.", 7) != 0)
            add(data, name, value);
    free(text);
    return 0;
}

/* Without a number the workers that there are, else the counters of that one. */
static int answer_workers(const char *command, const char *parameters, struct rte_tel_data *data)
{
    char *text = ask(false), *rest = text, *name, *value;
    const bool is_one = parameters != NULL && *parameters != 0;
    const uint64_t wanted = is_one ? strtoull(parameters, NULL, 10) : 0;
    uint64_t workers = 0;
    (void)command;
    if (text == NULL)
        return -EAGAIN;
    if (is_one)
        rte_tel_data_start_dict(data);
    else
        rte_tel_data_start_array(data, RTE_TEL_UINT_VAL);
    while ((name = next_line(&rest, &value)) != NULL) {
        if (strncmp(name, "worker.", 7) != 0)
            continue;
        char *counter;
        const uint64_t worker = strtoull(name + 7, &counter, 10);
        if (is_one && worker == wanted && *counter == '.')
            add(data, counter + 1, value);
        if (!is_one && worker == workers)
            (void)rte_tel_data_add_array_uint(data, workers);
        workers = worker >= workers ? worker + 1 : workers;
    }
    free(text);
    return !is_one || wanted < workers ? 0 : -EINVAL;
}

/* DPDK takes 512 partitions at a time. */
static int answer_ring(const char *command, const char *parameters, struct rte_tel_data *data)
{
    char *text = ask(true), *rest = text, *line;
    const uint64_t first = parameters != NULL ? strtoull(parameters, NULL, 10) : 0;
    (void)command;
    if (text == NULL)
        return -EAGAIN;
    rte_tel_data_start_array(data, RTE_TEL_STRING_VAL);
    while ((line = strsep(&rest, "\n")) != NULL && *line != 0)
        if (strtoull(line, NULL, 10) >= first && rte_tel_data_add_array_string(data, line) != 0)
            break;
    free(text);
    return 0;
}

void torc_dpdk_telemetry_start(const struct torc_dpdk_telemetry *given)
{
    pthread_mutex_lock(&source_lock);
    source = *given;
    pthread_mutex_unlock(&source_lock);
    static bool is_registered;
    if (is_registered)
        return;
    is_registered = true;
    /* Without telemetry (--no-telemetry) nobody asks. */
    (void)rte_telemetry_register_cmd(
        "/torc/stats", answer_stats, "Counters of the torc node. Takes no parameters");
    (void)rte_telemetry_register_cmd("/torc/workers", answer_workers,
        "Workers of the torc node. Parameter: a worker's number, for its counters");
    (void)rte_telemetry_register_cmd("/torc/ring", answer_ring,
        "Partitions and their members, up to 512. Parameter: the first partition");
}

void torc_dpdk_telemetry_stop(void)
{
    pthread_mutex_lock(&source_lock);
    source = (struct torc_dpdk_telemetry){0};
    pthread_mutex_unlock(&source_lock);
}
