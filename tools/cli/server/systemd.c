/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Stops and starts the node through systemctl. The service torcd reads the default configuration,
 * so a node with any other file is left to the operator, like one on a machine without systemd.
 */
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tools/cli/server/server.h"

/* True if it has succeeded. A question prints nothing, while a change may print why it failed. */
enum systemctl_use { QUESTION, CHANGE };
static bool systemctl(enum systemctl_use use, const char *verb, const char *unit)
{
    char words[3][32] = {"systemctl"};
    char *arguments[] = {words[0], words[1], words[2], NULL};
    posix_spawn_file_actions_t files;
    pid_t child;
    int status = -1;
    snprintf(words[1], sizeof words[1], "%s", verb);
    snprintf(words[2], sizeof words[2], "%s", unit);
    if (posix_spawn_file_actions_init(&files) != 0)
        return false;
    (void)posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    if (use == QUESTION)
        (void)posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
    if (posix_spawnp(&child, arguments[0], &files, NULL, arguments, environ) == 0)
        (void)waitpid(child, &status, 0);
    posix_spawn_file_actions_destroy(&files);
    return status == 0;
}

bool systemd_runs_node(const char *config)
{
    struct stat given, usual;
    return stat(config, &given) == 0 && stat(HOST_CONFIG_DEFAULT, &usual) == 0 &&
           given.st_dev == usual.st_dev && given.st_ino == usual.st_ino &&
           access("/run/systemd/system", F_OK) == 0 && systemctl(QUESTION, "cat", "torcd");
}

static bool change(struct server *server, const char *verb, const char *doing, const char *unit)
{
    return !server_does(server, verb, doing, unit) || systemctl(CHANGE, verb, unit) ||
           SERVER_FAIL(server, CLI_NO,
               "systemctl %s %s has failed: see journalctl -u %s, and then repeat this command",
               verb, unit, unit);
}

bool systemd_stop(struct server *server)
{
    return change(server, "stop", "stopping", "torcd");
}

bool systemd_restart(struct server *server)
{
    const char *verb = server->own.is_running ? "restart" : "start";
    if (!server->has_systemd) {
        if (!server->options.is_dry_run)
            server_say(server, "now %s the node (torcd %s), and repeat this command to finish",
                verb, server->options.config);
        return true;
    }
    /* The proxy reads its seeds and its key from the node's files when it starts. It goes first,
     * since a repeated command restarts nothing once the node runs. */
    if (systemctl(QUESTION, "is-active", "torc-redis") &&
        !change(server, "restart", "restarting", "torc-redis"))
        return false;
    return change(server, verb, server->own.is_running ? "restarting" : "starting", "torcd");
}
