/* SPDX-License-Identifier: BSD-3-Clause */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/import/redis_link.h"

#define SCHEME       "redis://"
#define SCHEME_TLS   "rediss://"
#define PORT_DEFAULT 6379u

/* Copies the text before `end`, and decodes %XX. False: it is too long, or has a zero. */
static bool decode(const char *text, const char *end, char out[REDIS_WORD_BYTES])
{
    size_t bytes = 0;
    for (; text < end && bytes < REDIS_WORD_BYTES - 1; bytes++) {
        const bool is_escape = *text == '%' && end - text >= 3 && isxdigit((uint8_t)text[1]) &&
                               isxdigit((uint8_t)text[2]);
        out[bytes] = (char)(is_escape ? strtol((char[]){text[1], text[2], 0}, NULL, 16) : *text);
        text += is_escape ? 3 : 1;
    }
    out[bytes] = 0;
    return text == end && strlen(out) == bytes;
}

static bool take_number(
    const char *text, const char *end, uint64_t low, uint64_t high, uint64_t *number)
{
    char digits[REDIS_WORD_BYTES];
    return decode(text, end, digits) && cli_take_number(digits, low, high, number) == NULL;
}

/* HOST[:PORT][/DATABASE] */
static const char *parse_server(const char *text, struct redis_url *url)
{
    const char *path = strchrnul(text, '/');
    const bool has_brackets = *text == '[';
    const char *end =
        has_brackets ? memchr(text, ']', (size_t)(path - text)) : text + strcspn(text, ":/");
    uint64_t number = PORT_DEFAULT;
    if (end == NULL || !decode(text + has_brackets, end, url->host) || *url->host == 0)
        return "the address has no host; write an IPv6 address in [ ]";
    end += has_brackets;
    if (end != path && (*end != ':' || !take_number(end + 1, path, 1, UINT16_MAX, &number)))
        return "the port must be a number from 1 to 65535";
    url->port = (uint16_t)number;
    if (*path == 0 || path[1] == 0)
        return NULL;
    if (!take_number(path + 1, strchr(path, 0), 0, REDIS_DATABASES - 1, &number))
        return "the database must be a number from 0 to 255";
    url->database = (int)number;
    return NULL;
}

const char *redis_url_parse(const char *text, struct redis_url *url)
{
    *url = (struct redis_url){.database = REDIS_ANY};
    url->is_tls = strncmp(text, SCHEME_TLS, strlen(SCHEME_TLS)) == 0;
    if (!url->is_tls && strncmp(text, SCHEME, strlen(SCHEME)) != 0)
        return "the source must be redis://HOST[:PORT][/DATABASE]; torc restore reads backup files";
    text += strlen(url->is_tls ? SCHEME_TLS : SCHEME);
    const char *at = strrchr(text, '@');
    if (at == NULL)
        return parse_server(text, url);
    /* As in redis-cli, a single word is the password. */
    const char *colon = memchr(text, ':', (size_t)(at - text));
    if (!decode(text, colon != NULL ? colon : text, url->user) ||
        !decode(colon != NULL ? colon + 1 : text, at, url->password))
        return "the user or the password is too long, or has a zero byte";
    return parse_server(at + 1, url);
}
