/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/scripts/channel.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

/* Each word follows as a uint32_t with its length, and its bytes. */
struct head {
    uint32_t bytes; /* of the whole message */
    uint32_t kind;
};

struct channel channel_open(int socket, struct buffer_budget *budget)
{
    return (struct channel){.socket = socket, .message.budget = budget, .places.budget = budget};
}

void channel_free(struct channel *channel)
{
    buffer_free(&channel->message);
    buffer_free(&channel->places);
}

/* Of a send or recv that moved no byte. CHANNEL_OK: try again. */
static enum channel_result failure(ssize_t result)
{
    if (result < 0 && errno == EINTR)
        return CHANNEL_OK;
    return result < 0 && errno == EAGAIN ? CHANNEL_TIMED_OUT : CHANNEL_BROKEN;
}

/* ---- sending ---- */

void channel_begin(struct channel *channel, uint32_t kind)
{
    const struct head head = {.kind = kind};
    channel->message.used = 0;
    channel->is_cut = !buffer_append(&channel->message, &head, sizeof head);
}

void channel_add(struct channel *channel, const void *word, size_t bytes)
{
    const uint32_t length = (uint32_t)bytes;
    channel->is_cut = channel->is_cut ||
                      !buffer_append(&channel->message, &length, sizeof length) ||
                      !buffer_append(&channel->message, word, bytes);
}

enum channel_result channel_send(struct channel *channel)
{
    const struct buffer *message = &channel->message;
    const uint32_t bytes = (uint32_t)message->used;
    enum channel_result result = CHANNEL_OK;
    if (channel->is_cut)
        return CHANNEL_NO_MEMORY;
    memcpy(message->bytes, &bytes, sizeof bytes);
    for (size_t at = 0; at < bytes && result == CHANNEL_OK;) {
        const ssize_t sent = send(channel->socket, message->bytes + at, bytes - at, MSG_NOSIGNAL);
        if (sent > 0)
            at += (size_t)sent;
        else
            result = failure(sent);
    }
    return result;
}

/* ---- receiving ---- */

/* Receives until the message has at least `bytes_min` bytes, and at most `bytes_max`. */
static enum channel_result fill(struct channel *channel, size_t bytes_min, size_t bytes_max)
{
    struct buffer *message = &channel->message;
    size_t at = message->used;
    enum channel_result result = CHANNEL_OK;
    if (buffer_add(message, bytes_max - at) == NULL)
        return CHANNEL_NO_MEMORY;
    while (at < bytes_min && result == CHANNEL_OK) {
        const ssize_t received = recv(channel->socket, message->bytes + at, bytes_max - at, 0);
        if (received > 0)
            at += (size_t)received;
        else
            result = failure(received);
    }
    message->used = at;
    return result;
}

static enum channel_result find_words(struct channel *channel, struct words *words)
{
    const struct buffer *message = &channel->message;
    *words = (struct words){.base = message->bytes};
    channel->places.used = 0;
    for (size_t at = sizeof(struct head); at != message->used; words->count++) {
        struct request_word word = {.at = (uint32_t)(at + sizeof word.bytes)};
        if (message->used - at < sizeof word.bytes)
            return CHANNEL_BROKEN;
        memcpy(&word.bytes, message->bytes + at, sizeof word.bytes);
        if (word.bytes > message->used - word.at)
            return CHANNEL_BROKEN;
        if (!buffer_append(&channel->places, &word, sizeof word))
            return CHANNEL_NO_MEMORY;
        at = (size_t)word.at + word.bytes;
    }
    if (words->count == 0)
        return CHANNEL_BROKEN;
    if (words->count > WORDS_FEW)
        words->many = (struct request_word *)channel->places.bytes;
    else
        memcpy(words->few, channel->places.bytes, channel->places.used);
    return CHANNEL_OK;
}

enum channel_result channel_receive(struct channel *channel, bool waits, struct words *words)
{
    struct head head;
    channel->message.used = 0;
    if (!waits && buffer_add(&channel->message, BUFFER_SMALL_BYTES) != NULL) {
        const ssize_t first =
            recv(channel->socket, channel->message.bytes, BUFFER_SMALL_BYTES, MSG_DONTWAIT);
        if (first <= 0)
            return failure(first) == CHANNEL_BROKEN ? CHANNEL_BROKEN : CHANNEL_EMPTY;
        channel->message.used = (size_t)first;
    }
    enum channel_result result = fill(channel, sizeof head, BUFFER_SMALL_BYTES);
    if (result != CHANNEL_OK)
        return result;
    memcpy(&head, channel->message.bytes, sizeof head);
    if (head.bytes < channel->message.used)
        return CHANNEL_BROKEN;
    channel->kind = head.kind;
    result = fill(channel, head.bytes, head.bytes);
    return result == CHANNEL_OK ? find_words(channel, words) : result;
}
