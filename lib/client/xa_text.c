/* SPDX-License-Identifier: BSD-3-Clause */
#include "lib/client/xa_resource.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define IDLE_MS        3600000u
#define TIMEOUT_MS     5000u
#define TIMEOUT_MS_MAX 3600000u
#define SPACES         " \t\n"

static_assert(sizeof(struct xa_anchor) <= TORC_LIST_KEY_BYTES_MAX, "an anchor is a key");

/* ---- errors ---- */

static _Thread_local char last_error[640];

int xa_fail(int code, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(last_error, sizeof last_error, format, arguments);
    va_end(arguments);
    return code;
}

void xa_error_clear(void)
{
    last_error[0] = 0;
}

const char *torc_xa_error(void)
{
    return last_error;
}

/* ---- the string of xa_open ---- */

static int take_time(const char *name, const char *value, unsigned ms_max, uint64_t *ns)
{
    char *end;
    const unsigned long ms = strtoul(value, &end, 10);
    if (*end != 0 || ms == 0 || ms > ms_max)
        return xa_fail(XAER_INVAL, "%s: expected a number from 1 to %u", name, ms_max);
    *ns = ms * UINT64_C(1000000);
    return XA_OK;
}

static int take_choice(
    const char *name, const char *value, const char *no, const char *yes, bool *choice)
{
    *choice = strcmp(value, yes) == 0;
    return *choice || strcmp(value, no) == 0
               ? XA_OK
               : xa_fail(XAER_INVAL, "%s: expected %s or %s", name, no, yes);
}

static int take_word(struct xa_settings *settings, char *name)
{
    char *value = strchr(name, '=');
    if (value == NULL)
        return xa_fail(XAER_INVAL, "%s: expected NAME=VALUE", name);
    *value++ = 0;
    if (strcmp(name, "seeds") == 0)
        settings->seeds = value;
    else if (strcmp(name, "bucket") == 0)
        settings->bucket = value;
    else if (strcmp(name, "prefix") == 0)
        settings->prefix = value;
    else if (strcmp(name, "keys") == 0)
        settings->keys = value;
    else if (strcmp(name, "timeout_ms") == 0)
        return take_time(name, value, TIMEOUT_MS_MAX, &settings->timeout_ns);
    else if (strcmp(name, "idle_ms") == 0)
        return take_time(name, value, UINT32_MAX, &settings->idle_ns);
    else if (strcmp(name, "prepare") == 0)
        return take_choice(name, value, "manager", "end", &settings->prepares_at_end);
    else if (strcmp(name, "read_only") == 0)
        return take_choice(name, value, "hold", "release", &settings->releases_reads);
    else
        return xa_fail(XAER_INVAL,
            "%s: expected seeds, bucket, prefix, keys, timeout_ms, idle_ms, prepare or read_only",
            name);
    return XA_OK;
}

int xa_settings_read(struct xa_settings *settings, const char *text)
{
    if (text == NULL || strnlen(text, MAXINFOSIZE) == MAXINFOSIZE)
        return xa_fail(XAER_INVAL, "expected a string of up to %d bytes", MAXINFOSIZE - 1);
    *settings = (struct xa_settings){.bucket = "default",
        .prefix = "xa/",
        .timeout_ns = TIMEOUT_MS * UINT64_C(1000000),
        .idle_ns = IDLE_MS * UINT64_C(1000000)};
    memcpy(settings->text, text, strlen(text));
    memcpy(settings->words, text, strlen(text));
    char *rest = NULL;
    for (char *word = strtok_r(settings->words, SPACES, &rest); word != NULL;
         word = strtok_r(NULL, SPACES, &rest))
        if (take_word(settings, word) != XA_OK)
            return XAER_INVAL;
    if (settings->prepares_at_end && settings->releases_reads)
        return xa_fail(XAER_INVAL, "prepare=end needs read_only=hold");
    const size_t length = strlen(settings->prefix);
    /* Else the XIDs of one prefix could be taken for those of a shorter one. */
    if (length != 0 && strchr("-0123456789", settings->prefix[length - 1]) != NULL)
        return xa_fail(XAER_INVAL, "prefix: it must not end with a digit or a hyphen");
    return settings->seeds != NULL ? XA_OK : xa_fail(XAER_INVAL, "seeds= is missing");
}

/* ---- anchors ---- */

static const char digits[16] = {
    '0', '1', '2', '3', '4', '5', '6', '7', '8', '9', 'a', 'b', 'c', 'd', 'e', 'f'};

static char *put_part(char *out, const char *bytes, long count)
{
    *out++ = '.';
    for (long i = 0; i < count; i++) {
        *out++ = digits[(uint8_t)bytes[i] >> 4];
        *out++ = digits[bytes[i] & 15];
    }
    *out = 0;
    return out;
}

/* The standard wants a qualifier of at least one byte, but some managers use none. */
bool xa_anchor_write(struct xa_anchor *anchor, const char *prefix, const XID *xid)
{
    if (xid == NULL || xid->formatID == -1 || xid->gtrid_length < 1 ||
        xid->gtrid_length > MAXGTRIDSIZE || xid->bqual_length < 0 ||
        xid->bqual_length > MAXBQUALSIZE)
        return false;
    char *out =
        anchor->text + snprintf(anchor->text, sizeof anchor->text, "%s%ld", prefix, xid->formatID);
    out = put_part(out, xid->data, xid->gtrid_length);
    put_part(out, xid->data + xid->gtrid_length, xid->bqual_length);
    return true;
}

/* Reads a dot and up to 64 bytes in hex, and moves *text behind them. Returns their number. */
static long take_part(char **text, char *bytes)
{
    long count = 0;
    for (*text += **text == '.'; count < MAXGTRIDSIZE; *text += 2) {
        const char *high = memchr(digits, (*text)[0], sizeof digits);
        const char *low = high != NULL ? memchr(digits, (*text)[1], sizeof digits) : NULL;
        if (low == NULL)
            break;
        bytes[count++] = (char)((high - digits) << 4 | (low - digits));
    }
    return count;
}

bool xa_anchor_read(struct torc_bytes anchor, const char *prefix, XID *xid)
{
    struct xa_anchor given = {{0}}, again;
    if (anchor.bytes >= sizeof given.text || anchor.bytes <= strlen(prefix))
        return false;
    memcpy(given.text, anchor.data, anchor.bytes);
    char *text = given.text + strlen(prefix);
    *xid = (XID){.formatID = strtol(text, &text, 10)};
    xid->gtrid_length = take_part(&text, xid->data);
    xid->bqual_length = take_part(&text, xid->data + xid->gtrid_length);
    return xa_anchor_write(&again, prefix, xid) && strlen(again.text) == anchor.bytes &&
           strcmp(again.text, given.text) == 0;
}
