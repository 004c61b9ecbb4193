/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Writes into the node's file what keeps it in its cluster: that it forms no other one, and the
 * record by which it refuses a wrong data directory (drivers/host/storage/belonging.c).
 *
 * From level 7 on, a node that is set up gets the key `defaults`. Below it, the node must be able
 * to go back to a release that refuses that key, so the file has to spell out what the key stands
 * for. It always has `form: never`, since scripts that rebuild a lost site from saved files replace
 * that line.
 *
 * `detect` writes `form: never` too, but for a node that has never had a cluster, so `listen` may
 * take that back. A comment, the mark, tells this case from a member whose volume is not mounted.
 * Each command that gives the node a cluster removes the mark.
 */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "drivers/config/config_record.h"
#include "engine/wire/level.h"
#include "tools/cli/server/server.h"

#define MARK "# torc server detect: form: never is provisional."

/* False if the edited file is not valid. node_file_check says why. */
static bool parse(const struct server *server, struct host_config *config)
{
    char why[HOST_ERROR_BYTES];
    const struct yaml_text *file = &server->file;
    return file->fault[0] == 0 &&
           host_config_parse("", file->text, strlen(file->text), config, why) == 0;
}

/* Writes out each setting that no longer has the value that it has in `former`. False if that is
 * impossible: a max_lag that is left out means something else than any value. */
static bool keep_settings(struct server *server, const struct host_config *former)
{
    struct host_config edited;
    char line[MEMBERSHIP_SETTINGS_BYTES], *wanted = line, *has = edited.settings;
    if (!parse(server, &edited))
        return false;
    memcpy(line, former->settings, sizeof line);
    bool is_kept = true;
    for (char *value; (value = strsep(&wanted, " ")) != NULL;) {
        const bool is_equal = strcmp(value, strsep(&has, " ")) == 0;
        const char *path = strsep(&value, "=");
        if (is_equal || strcmp(path, "cluster.form") == 0)
            continue;
        is_kept &= strcmp(value, "~") != 0;
        yaml_text_set(&server->file, path, value);
    }
    host_config_free(&edited);
    return is_kept;
}

/* Adds or removes the key `defaults`, but never changes what the file means. */
static void switch_defaults(struct server *server, bool is_wanted)
{
    struct host_config former;
    struct yaml_text unchanged = server->file;
    if (is_wanted == yaml_text_has(&server->file, "defaults") || !parse(server, &former))
        return;
    unchanged.text = strdup(server->file.text);
    if (is_wanted)
        yaml_text_set(&server->file, "defaults", HOST_DEFAULTS_NEWEST);
    else
        yaml_text_unset(&server->file, "defaults");
    /* Twice, since min_members follows replicas. */
    bool is_kept = keep_settings(server, &former);
    is_kept = is_kept && keep_settings(server, &former);
    if (!is_kept && is_wanted && unchanged.text != NULL) {
        free(server->file.text);
        server->file = unchanged;
    } else {
        free(unchanged.text);
    }
    host_config_free(&former);
}

void belonging_suit_level(struct server *server, uint32_t level)
{
    switch_defaults(server, level >= LEVEL_0_7);
}

void belonging_forbid_forming(struct server *server)
{
    yaml_text_set(&server->file, "cluster.form", "never");
    yaml_text_remove_comment(&server->file, MARK);
}

void belonging_allow_forming(struct server *server)
{
    yaml_text_set(&server->file, "cluster.form", "auto");
    yaml_text_remove_comment(&server->file, MARK);
}

/* Earlier releases leave the mark in a file when they give its node a cluster. But they refuse the
 * key `defaults`, so they have never used a file like this. */
static bool is_as_packaged(const struct host_config *file)
{
    return file->members == 1 && file->member[0].address.ip == INADDR_LOOPBACK &&
           file->defaults != HOST_DEFAULTS_BARE && file->record.line == 0;
}

void belonging_forbid_provisionally(struct server *server)
{
    if (server->before.cluster.never_forms != 0)
        return;
    yaml_text_set(&server->file, "cluster.form", "never");
    yaml_text_remove_comment(&server->file, MARK);
    if (is_as_packaged(&server->before))
        yaml_text_set_line(&server->file, 0, MARK " Delete this line if you set form yourself");
}

bool belonging_is_provisional(const struct server *server)
{
    return is_as_packaged(&server->before) && strstr(server->file.text, MARK) != NULL;
}

void belonging_record(struct server *server, uint32_t generation, uint64_t epoch)
{
    struct yaml_text *file = &server->file;
    char why[HOST_ERROR_BYTES], line[CONFIG_RECORD_BYTES];
    struct host_record record;
    if (file->fault[0] != 0 ||
        config_record_read("", file->text, strlen(file->text), &record, why) != 0)
        return;
    if (record.line != 0 && config_record_covers(&record, generation))
        return; /* a repeated command changes nothing */
    /* Another tool keeps the file. A command that has nothing else to write succeeds without it. */
    if (!file->is_changed && record.line == 0 && !node_file_is_writable(server->options.config)) {
        cli_say(server->cli,
            "warning: %s cannot be written, so it does not record its cluster: see \"A node stays "
            "in its cluster\" in install.md",
            server->options.config);
        return;
    }
    config_record_format(&(struct host_record){.generation = generation, .epoch = epoch}, line);
    yaml_text_set_line(file, record.line, line);
}
