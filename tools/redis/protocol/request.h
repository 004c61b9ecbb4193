/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Requests of the Redis protocol: a parser that takes bytes as they come and does no I/O.
 *
 *   *2\r\n$3\r\nGET\r\n$5\r\nfruit\r\n     an array of strings, as clients send it
 *   GET fruit\r\n                          a line of words, as people type it
 *
 * The parser looks at each byte once, however the request is cut. It keeps offsets, no copies: the
 * caller keeps the bytes, and may move them.
 */
#ifndef PROTOCOL_REQUEST_H
#define PROTOCOL_REQUEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "tools/redis/protocol/buffer.h"

#define REQUEST_WORDS_MAX      2097152u
#define REQUEST_BYTES_MAX      (64u << 20) /* of a whole request that is kept */
#define REQUEST_LINE_BYTES_MAX 65536u
#define REQUEST_STRING_MAX     (512u << 20) /* longer than Redis takes: a protocol error */

#define REQUEST_TLS_BYTE 0x16u /* the first that a client of TLS sends */

/* A string of a request: an offset from the request's first byte, and a length. */
struct request_word {
    uint32_t at, bytes;
};

enum request_state {
    REQUEST_PARTIAL, /* more bytes are needed */
    REQUEST_WHOLE,
    REQUEST_REFUSED, /* whole, but beyond a limit: `refusal` says which; nothing of it was kept */
    REQUEST_BROKEN,  /* not of this protocol: `refusal` says why; nothing behind it can be read */
};

/* A parser of one request after another. All 0 but for `words.budget`: nothing was read yet. */
struct request_parser {
    size_t at;          /* bytes of the request that were looked at */
    size_t wanted;      /* PARTIAL: bytes that are missing at least */
    uint32_t left;      /* words that are still to come */
    uint32_t string;    /* bytes of the word under way, if in_string */
    bool in_line;       /* the request is a line of words */
    bool in_array;      /* the request is an array, whose length was read */
    bool in_string;     /* the word's length was read */
    bool dropping;      /* the request will be REFUSED: the caller may remove the first `at` bytes,
                           and then sets `at` to 0 */
    char refusal[112];  /* an error for the client */
    struct buffer word; /* struct request_word of each word */
};

/*
 * Continues at parser->at. `bytes` holds the request from its first byte on, with `count` bytes
 * until now. Words in quotes are unquoted in place. Once this returns WHOLE or REFUSED, parser->at
 * is the length of the request; request_next makes the parser ready for the next one. An empty
 * request is WHOLE and has no words.
 */
enum request_state request_parse(struct request_parser *parser, uint8_t *bytes, size_t count);

/* The caller has no memory for the request under way: what is left of it will be dropped. */
void request_refuse(struct request_parser *parser);

/* The same if the client has not logged in, and so gets no more memory. */
void request_refuse_anonymous(struct request_parser *parser);

/* Forgets the request, but keeps the memory for words. */
void request_next(struct request_parser *parser);

static inline uint32_t request_words(const struct request_parser *parser)
{
    return (uint32_t)(parser->word.used / sizeof(struct request_word));
}

#endif
