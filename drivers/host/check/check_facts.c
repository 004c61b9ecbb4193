/* SPDX-License-Identifier: BSD-3-Clause */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "drivers/host/check/check.h"
#include "engine/base/assert.h"

static void path_of(
    const struct check *check, char full[CHECK_PATH], const char *path, va_list arguments)
{
    const int used = snprintf(full, CHECK_PATH, "%s", check->root);
    if (used < 0 || used >= (int)CHECK_PATH)
        return;
    vsnprintf(full + used, CHECK_PATH - (size_t)used, path, arguments);
}

static bool first_line(const char *path, char *text, size_t bytes)
{
    FILE *file = fopen(path, "re");
    text[0] = 0;
    if (file == NULL)
        return false;
    const bool read = fgets(text, (int)bytes, file) != NULL;
    fclose(file);
    text[strcspn(text, "\n")] = 0;
    return read;
}

bool check_text(const struct check *check, char *text, size_t bytes, const char *path, ...)
{
    char full[CHECK_PATH];
    va_list arguments;
    va_start(arguments, path);
    path_of(check, full, path, arguments);
    va_end(arguments);
    return first_line(full, text, bytes);
}

int64_t check_number(const struct check *check, int64_t otherwise, const char *path, ...)
{
    char full[CHECK_PATH], text[64];
    char *end = NULL;
    va_list arguments;
    va_start(arguments, path);
    path_of(check, full, path, arguments);
    va_end(arguments);
    if (!first_line(full, text, sizeof text))
        return otherwise;
    const long long number = strtoll(text, &end, 10);
    return end == text ? otherwise : (int64_t)number;
}

bool check_keyed(
    const struct check *check, const char *path, const char *key, char *text, size_t bytes)
{
    char full[CHECK_PATH], line[1024];
    bool found = false;
    snprintf(full, sizeof full, "%s%s", check->root, path);
    FILE *file = fopen(full, "re");
    text[0] = 0;
    if (file == NULL)
        return false;
    while (!found && fgets(line, sizeof line, file) != NULL) {
        const char *value = line + strlen(key);
        found = strncmp(line, key, strlen(key)) == 0;
        if (!found)
            continue;
        value += strspn(value, " \t");
        snprintf(text, bytes, "%.*s", (int)strcspn(value, "\n"), value);
    }
    fclose(file);
    return found;
}

bool check_exists(const struct check *check, const char *path, ...)
{
    char full[CHECK_PATH];
    va_list arguments;
    va_start(arguments, path);
    path_of(check, full, path, arguments);
    va_end(arguments);
    return access(full, F_OK) == 0;
}

bool check_link(const struct check *check, char *text, size_t bytes, const char *path, ...)
{
    char full[CHECK_PATH], target[CHECK_PATH];
    va_list arguments;
    va_start(arguments, path);
    path_of(check, full, path, arguments);
    va_end(arguments);
    const ssize_t length = readlink(full, target, sizeof target - 1);
    text[0] = 0;
    if (length <= 0)
        return false;
    target[length] = 0;
    const char *slash = strrchr(target, '/');
    snprintf(text, bytes, "%s", slash != NULL ? slash + 1 : target);
    return true;
}

uint64_t check_limit(const struct check *check, const char *name)
{
    char text[128];
    char *end = NULL;
    if (!check_keyed(check, "/proc/self/limits", name, text, sizeof text))
        return UINT64_MAX;
    const unsigned long long limit = strtoull(text, &end, 10);
    return end == text ? UINT64_MAX : limit;
}

bool check_capable(const struct check *check, unsigned capability)
{
    return (check->capabilities >> capability & 1) != 0;
}

/* ---- lines ---- */

void check_say(struct check *check, const char *name, enum check_state state, const char *what, ...)
{
    TORC_ASSERT(check->lines < CHECK_LINES_MAX);
    struct check_line *line = &check->line[check->lines++];
    *line = (struct check_line){.name = name, .state = state};
    va_list arguments;
    va_start(arguments, what);
    vsnprintf(line->what, sizeof line->what, what, arguments);
    va_end(arguments);
}

void check_mend(struct check *check, const char *command, ...)
{
    struct check_line *line = &check->line[check->lines - 1];
    va_list arguments;
    va_start(arguments, command);
    vsnprintf(line->command, sizeof line->command, command, arguments);
    va_end(arguments);
}

void check_explains_port(struct check *check)
{
    check->line[check->lines - 1].explains_port = true;
}
