/* SPDX-License-Identifier: BSD-3-Clause */
#include <stdlib.h>
#include <string.h>

#include "engine/base/assert.h"
#include "tools/redis/protocol/numbers.h"
#include "tools/redis/session/connection.h"
#include "tools/redis/types/stream.h"
#include "tools/redis/waiting/blocking.h"

/* ---- reading ---- */

static bool read_xread(const struct words *words, struct blocking_form *form)
{
    struct stream_reading reading;
    if (stream_reading_of(words, &reading) != NULL || reading.timeout_ms < 0)
        return false;
    *form = (struct blocking_form){.type = TORC_TYPE_STREAM,
        .first = reading.first,
        .keys = reading.streams,
        .group = reading.group,
        .timeout_ms = (uint64_t)reading.timeout_ms};
    return true;
}

/* BLMPOP and BZMPOP. The attempts leave keys out, so all words are checked here. */
static bool read_mpop(const struct words *words, struct blocking_form *form)
{
    const bool is_list = form->type == TORC_TYPE_LIST;
    int64_t keys, count;
    if (!word_number(word_at(words, 2), &keys) || keys < 1 || keys > words->count - 4)
        return false;
    form->first = 3;
    form->keys = (uint32_t)keys;
    const uint32_t end = form->first + form->keys;
    form->is_right = word_is(word_at(words, end), is_list ? "right" : "max");
    return (form->is_right || word_is(word_at(words, end), is_list ? "left" : "min")) &&
           (end + 1 == words->count ||
               (end + 3 == words->count && word_is(word_at(words, end + 1), "count") &&
                   word_number(word_at(words, end + 2), &count) && count > 0)) &&
           word_timeout(word_at(words, 1), &form->timeout_ms) == NULL;
}

bool blocking_form_read(const struct command *command, struct blocking_form *form)
{
    const struct words *words = &command->words;
    const char *name = command->kind->name;
    if (name[0] == 'x')
        return read_xread(words, form);
    *form = (struct blocking_form){.type = name[1] == 'z' ? TORC_TYPE_SORTED : TORC_TYPE_LIST,
        .first = 1,
        .moves = command->kind->arity > 0,
        .is_right = name[1] == 'r'};
    if (strcmp(name + 2, "mpop") == 0)
        return read_mpop(words, form);
    form->keys = form->moves ? 1 : words->count - 2;
    return word_timeout(word_at(words, words->count - 1), &form->timeout_ms) == NULL;
}

/* ---- making ---- */

static void add_word(struct reply *request, struct word word)
{
    reply_string(request, word.at, word.bytes);
}

static void add_words(struct reply *request, const struct words *words, uint32_t from, uint32_t end)
{
    for (uint32_t i = from; i < end; i++)
        add_word(request, word_at(words, i));
}

static struct reply request_of(const struct blocked *blocked, size_t words)
{
    struct reply request = {.buffer.budget = blocked->command->reply.buffer.budget};
    reply_array(&request, words);
    return request;
}

/* Replaces `words` by those of the request. */
static bool parse(const struct reply *request, struct words *words)
{
    struct request_parser parser = {.word.budget = request->buffer.budget};
    struct input *input =
        request->is_cut ? NULL : input_create(request->buffer.budget, request->buffer.used);
    struct words made;
    if (input == NULL)
        return false;
    memcpy(input->bytes, request->buffer.bytes, request->buffer.used);
    const bool is_made =
        request_parse(&parser, input->bytes, request->buffer.used) == REQUEST_WHOLE &&
        words_take(&made, &parser, input, input->bytes);
    if (is_made) {
        words_release(words);
        *words = made;
    }
    input_release(input);
    buffer_free(&parser.word);
    return is_made;
}

static bool give(struct blocked *blocked, struct reply *request)
{
    const bool is_made = parse(request, &blocked->command->words);
    buffer_free(&request->buffer);
    return is_made;
}

bool blocked_words_for_key(struct blocked *blocked)
{
    const struct words *words = &blocked->words;
    const struct blocking_form *form = &blocked->form;
    const bool has_all = blocked_tries_all(blocked) || form->keys == 1;
    if (!has_all && form->group != 0) {
        struct reply one = request_of(blocked, form->first + 2);
        add_words(&one, words, 0, form->first);
        add_word(&one, word_at(words, form->first + blocked->key));
        add_word(&one, word_at(words, form->first + form->keys + blocked->key));
        return give(blocked, &one);
    }
    struct reply request =
        request_of(blocked, has_all ? words->count : words->count - form->keys + 1);
    if (has_all) {
        add_words(&request, words, 0, words->count);
        return give(blocked, &request);
    }
    add_words(&request, words, 0, form->first == 1 ? 1 : 2);
    if (form->first != 1)
        reply_text(&request, "1");
    add_word(&request, word_at(words, form->first + blocked->key));
    add_words(&request, words, form->first + form->keys, words->count);
    return give(blocked, &request);
}

bool blocked_words_with_id(struct blocked *blocked, const char *id)
{
    const uint32_t at = blocked->form.first + blocked->form.keys + blocked->key;
    struct reply request = request_of(blocked, blocked->words.count);
    add_words(&request, &blocked->words, 0, at);
    reply_text(&request, id);
    add_words(&request, &blocked->words, at + 1, blocked->words.count);
    const bool is_made = parse(&request, &blocked->words);
    buffer_free(&request.buffer);
    return is_made;
}

/* Takes the next string or score of a reply that this program has written. False: there is none. */
static bool next_text(struct word *rest, struct word *text)
{
    while (rest->bytes != 0) {
        const uint8_t *line = rest->at, *end = memchr(line, '\r', rest->bytes);
        TORC_ASSERT(end != NULL);
        *text = (struct word){line + 1, (size_t)(end - line - 1)};
        if (*line == '$') {
            *text = (struct word){end + 2, strtoul((const char *)line + 1, NULL, 10)};
            end = text->at + text->bytes;
        }
        *rest = (struct word){end + 2, rest->bytes - (size_t)(end + 2 - line)};
        if (*line == '$' || *line == ',')
            return true;
    }
    return false;
}

bool blocked_words_to_undo(struct blocked *blocked)
{
    const struct buffer *reply = &blocked->command->reply.buffer;
    const struct word whole = {reply->bytes, reply->used};
    const bool is_list = blocked->form.type == TORC_TYPE_LIST;
    struct word rest = whole, text;
    size_t count = 0;
    while (next_text(&rest, &text))
        count++;
    struct word *texts = budget_take(reply->budget, (count + 1) * sizeof *texts);
    if (texts == NULL)
        return false;
    rest = whole;
    for (size_t i = 0; next_text(&rest, &texts[i]); i++)
        continue;
    /* Backwards: the first element is pushed last, and each score comes before its member. NX keeps
     * a score that the member has got since. */
    struct reply request = request_of(blocked, count + (is_list ? 1 : 2));
    reply_text(&request, !is_list ? "zadd" : blocked->form.is_right ? "rpush" : "lpush");
    add_word(&request, word_at(&blocked->words, blocked->form.first + blocked->key));
    if (!is_list)
        reply_text(&request, "nx");
    for (size_t i = count; i > 1; i--)
        add_word(&request, texts[i - 1]);
    budget_return(reply->budget, texts, (count + 1) * sizeof *texts);
    return give(blocked, &request);
}
