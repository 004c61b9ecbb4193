/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The parser of requests: each request whole, and cut at every byte.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include <torc/types.h>

#include "tools/redis/protocol/request.h"

static struct buffer_budget budget = {.max = 1 << 30};

struct sample {
    const char *request;
    const char *words; /* each with a | behind it; NULL: the request is broken */
    const char *error; /* a part of it */
};

static const struct sample samples[] = {
    {"*1\r\n$4\r\nPING\r\n", "PING|", NULL},
    {"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$0\r\n\r\n", "SET|k||", NULL},
    {"*2\r\n$3\r\nGET\r\n$4\r\n\r\n$1\r\n", "GET|\r\n$1|", NULL},
    {"*0\r\n", "", NULL},
    {"*-1\r\n", "", NULL},
    {"PING\r\n", "PING|", NULL},
    {"PING\n", "PING|", NULL},
    {"\r\n", "", NULL},
    {"  set  k\tv \r\n", "set|k|v|", NULL},
    {"set k \"a b\\n\\x41\\\"\"\r\n", "set|k|a b\nA\"|", NULL},
    {"set k 'a \\'b\\n'\r\n", "set|k|a 'b\\n|", NULL},
    {"set k \"\"\r\n", "set|k||", NULL},
    {"set k \"a\r\n", NULL, "unbalanced quotes"},
    {"set k \"a\"b\r\n", NULL, "unbalanced quotes"},
    {"*1\r\nPING\r\n", NULL, "expected '$', got 'P'"},
    {"*x\r\n", NULL, "invalid multibulk length"},
    {"*3\n$3\r\n", NULL, "invalid multibulk length"},
    {"*99999999999\r\n", NULL, "invalid multibulk length"},
    {"*11111111111111111111111111111111111", NULL, "invalid multibulk length"},
    {"*1\r\n$-1\r\n", NULL, "invalid bulk length"},
    {"*1\r\n$999999999\r\n", NULL, "invalid bulk length"},
    {"*1\r\n$\r\n", NULL, "invalid bulk length"},
    {"*1\r\n$4\r\nPINGS\r\n", NULL, "longer than its length"},
};

static void check(const struct sample *sample, enum request_state state,
    const struct request_parser *parser, const uint8_t *bytes)
{
    char words[256];
    size_t used = 0;
    const struct request_word *word = (const struct request_word *)parser->word.bytes;
    if (sample->words == NULL) {
        assert_int_equal(state, REQUEST_BROKEN);
        assert_non_null(strstr(parser->refusal, sample->error));
        return;
    }
    assert_int_equal(state, REQUEST_WHOLE);
    assert_int_equal(parser->at, strlen(sample->request));
    for (uint32_t i = 0; i < request_words(parser); i++) {
        memcpy(words + used, bytes + word[i].at, word[i].bytes);
        used += word[i].bytes;
        words[used++] = '|';
    }
    words[used] = 0;
    assert_string_equal(words, sample->words);
}

/* Gives the parser one byte more at a time from `cut` on, each time in other memory. */
static void parse_cut(const struct sample *sample, size_t cut)
{
    const size_t whole = strlen(sample->request);
    struct request_parser parser = {.word.budget = &budget};
    enum request_state state = REQUEST_PARTIAL;
    uint8_t *bytes = NULL;
    for (size_t count = cut; count <= whole && state == REQUEST_PARTIAL; count++) {
        uint8_t *moved = malloc(count + 1);
        if (bytes != NULL)
            memcpy(moved, bytes, count - 1);
        else
            memcpy(moved, sample->request, count);
        if (count != 0)
            moved[count - 1] = (uint8_t)sample->request[count - 1];
        free(bytes);
        bytes = moved;
        state = request_parse(&parser, bytes, count);
        assert_true(state != REQUEST_PARTIAL || (parser.wanted != 0 && count < whole));
    }
    check(sample, state, &parser, bytes);
    free(bytes);
    buffer_free(&parser.word);
}

static void test_samples(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++)
        for (size_t cut = 0; cut <= strlen(samples[i].request); cut++)
            parse_cut(&samples[i], cut);
}

/* ---- what is beyond a limit is read and dropped ---- */

struct feed {
    struct request_parser parser;
    uint8_t bytes[4096];
    size_t buffered, max;
};

/* Feeds bytes as a connection does, which keeps nothing that it need not keep. */
static enum request_state feed(struct feed *feed, const void *from, size_t count)
{
    enum request_state state = REQUEST_PARTIAL;
    for (size_t at = 0; at < count && state == REQUEST_PARTIAL; at++) {
        assert_true(feed->buffered < sizeof feed->bytes);
        feed->bytes[feed->buffered++] = ((const uint8_t *)from)[at];
        state = request_parse(&feed->parser, feed->bytes, feed->buffered);
        if (feed->parser.dropping && state == REQUEST_PARTIAL) {
            feed->buffered -= feed->parser.at;
            memmove(feed->bytes, feed->bytes + feed->parser.at, feed->buffered);
            feed->parser.at = 0;
        }
    }
    return state;
}

static void test_too_long(void **state)
{
    (void)state;
    struct feed in = {.parser.word.budget = &budget};
    static const char head[] = "*4\r\n$3\r\nSET\r\n$1\r\nk\r\n$16777217\r\n";
    static const char tail[] = "\r\n$2\r\nNX\r\n";
    static uint8_t value[16777217];
    assert_int_equal(feed(&in, head, sizeof head - 1), REQUEST_PARTIAL);
    assert_int_equal(feed(&in, value, sizeof value), REQUEST_PARTIAL);
    assert_int_equal(feed(&in, tail, sizeof tail - 1), REQUEST_REFUSED);
    assert_string_equal(in.parser.refusal, "ERR the value has 16777217 bytes; torc takes 16777216");
    request_next(&in.parser);
    in.buffered = 0;
    assert_int_equal(feed(&in, "PING\r\n", 6), REQUEST_WHOLE);
    buffer_free(&in.parser.word);
}

static void test_too_many_words(void **state)
{
    (void)state;
    struct feed in = {.parser.word.budget = &budget};
    assert_int_equal(feed(&in, "*2097153\r\n", 10), REQUEST_PARTIAL);
    for (unsigned i = 0; i < REQUEST_WORDS_MAX; i++)
        assert_int_equal(feed(&in, "$1\r\nx\r\n", 7), REQUEST_PARTIAL);
    assert_int_equal(feed(&in, "$1\r\nx\r\n", 7), REQUEST_REFUSED);
    assert_non_null(strstr(in.parser.refusal, "2097153 arguments; torc takes 2097152"));
    buffer_free(&in.parser.word);
}

static void test_endless_line(void **state)
{
    (void)state;
    struct request_parser parser = {.word.budget = &budget};
    const size_t bytes = REQUEST_LINE_BYTES_MAX + 1;
    uint8_t *line = malloc(bytes);
    memset(line, 'x', bytes);
    assert_int_equal(request_parse(&parser, line, bytes - 1), REQUEST_PARTIAL);
    assert_int_equal(request_parse(&parser, line, bytes), REQUEST_BROKEN);
    assert_non_null(strstr(parser.refusal, "too big inline request"));
    free(line);
}

/* Without memory for its words a request is dropped, and the next one is read. */
static void test_no_memory(void **state)
{
    (void)state;
    struct buffer_budget none = {0};
    struct feed in = {.parser.word.budget = &none};
    assert_int_equal(feed(&in, "*500\r\n", 6), REQUEST_PARTIAL);
    for (unsigned i = 0; i < 499; i++)
        assert_int_equal(feed(&in, "$1\r\nx\r\n", 7), REQUEST_PARTIAL);
    assert_int_equal(feed(&in, "$1\r\nx\r\n", 7), REQUEST_REFUSED);
    assert_int_equal(strncmp(in.parser.refusal, "OOM ", 4), 0);
    request_next(&in.parser);
    in.buffered = 0;
    assert_int_equal(feed(&in, "*1\r\n$4\r\nPING\r\n", 14), REQUEST_WHOLE);
    buffer_free(&in.parser.word);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_samples),
        cmocka_unit_test(test_too_long),
        cmocka_unit_test(test_too_many_words),
        cmocka_unit_test(test_endless_line),
        cmocka_unit_test(test_no_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
