/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ordered logs over a client core, without I/O. docs/internals/log.md has the rules L1 to L10.
 * Names begin with olog, since the engine has logs of its own.
 *
 *   log.c      a handle and its steps      writer.c       appends
 *   request.c  one request, and failures   reader.c       applies entries; syncs
 *   format.c   the bytes                   checkpoint.c   writes checkpoints, and trims
 *   copy.c     keeps a standby             loader.c       reads checkpoints
 *
 * A host's turn is client_acts_step, olog_send, client_core_step, olog_receive. Only olog_receive
 * calls the program, which may block there. Only olog_send sets deadlines.
 */
#ifndef LOG_LOG_H
#define LOG_LOG_H

#include "engine/client/tx/act.h"
#include "lib/log/request.h"

struct olog_host {
    struct client_acts *acts;
    uint64_t random;   /* differs between all handles */
    uint64_t *wake_ns; /* a call of the program sets it to 0 */
    uint64_t (*day_ms)(void *context);
    void *context;
};

struct olog_call {
    torc_callback callback;
    void *context;
};

struct olog_writer {
    struct olog_request request;
    enum { OLOG_LOOKING, OLOG_APPENDING, OLOG_SEARCHING } phase;
    struct olog_anchor anchor;        /* the newest batch that the writer knows */
    struct olog_queued *first, *last; /* batches whose callbacks are to come */
    struct olog_queued *unwritten;    /* the first of them that is not answered as written */
    struct olog_queued *spare;
    size_t bytes; /* that they take */
};

struct olog_reader {
    struct olog_request request, wait;
    enum { OLOG_STARTING, OLOG_LOADING, OLOG_FOLLOWING } phase; /* STARTING needs no checkpoint */
    enum { OLOG_BEHIND, OLOG_POLLING, OLOG_WAITING } pace;
    struct torc_log_mark at; /* of the last entry in the program's state */
    uint64_t whole;          /* number of the last batch that the state is known to have in full */
    uint64_t foreign;        /* counts the entries of other handles, and checkpoints (L8) */
    uint64_t version;        /* of the stream, when it had nothing new */
    uint64_t awaited;        /* number of a batch that the log had before the read in flight */
    uint64_t poll_ns;
    struct olog_sync *first, *last;
};

struct olog_loader {
    struct olog_request request;
    struct olog_directory directory;
    bool has_directory;
    uint32_t index; /* of the next piece */
    uint64_t offset;
    uint64_t broken; /* id of the checkpoint that lacked a piece */
};

struct olog_saver {
    struct olog_request request;
    enum { OLOG_IDLE, OLOG_READING, OLOG_WRITING, OLOG_PUBLISHING, OLOG_TRIMMING } phase;
    struct olog_call call;
    struct olog_directory directory; /* as last read; format 0: there was none */
    uint64_t id;                     /* of the unfinished checkpoint, or 0 */
    struct torc_log_piece piece;
    uint8_t *bytes; /* allocated: the piece's data, then room for the value of one key */
    bool is_full;   /* the log's partition has no room for a transaction */
};

struct olog_trimmer {
    struct olog_request request;
    struct olog_call call;
    uint64_t position;       /* 0: there is no call */
    struct olog_anchor last; /* of the log; number 0: it is still to be read */
};

struct torc_log {
    struct torc_log *next; /* the host's */
    struct olog_host host;
    struct torc_log_options options;
    enum torc_status status; /* OK until it ends */
    bool is_silent;          /* no callback follows */
    bool is_closed;          /* the host frees it once `requests` is 0 */
    bool has_news;           /* for olog_receive */
    uint32_t requests;       /* in flight */
    uint32_t calls;          /* of the program that have not ended */
    uint32_t callbacks;      /* in this olog_receive */
    uint64_t wake_ns;        /* when olog_send is due */
    uint64_t attempt_ns;     /* the time that one attempt of a request may take */
    uint64_t nonce;          /* the last one that was drawn */
    struct torc_bytes key, directory_key;
    struct olog_writer writer;
    struct olog_reader reader;
    struct olog_loader loader;
    struct olog_saver saver;
    struct olog_trimmer trimmer;
    char name[TORC_LOG_NAME_BYTES_MAX + 1], stream_name[OLOG_KEY_BYTES],
        directory_name[OLOG_KEY_BYTES];
};

/* ---- for hosts ---- */

/* As torc_log_open. */
int olog_open(
    const struct olog_host *host, const struct torc_log_options *options, struct torc_log **log);
void olog_send(struct torc_log *log);
/* Returns the number of callbacks. */
uint32_t olog_receive(struct torc_log *log);
/* Ends the handle, unless it has ended. The next olog_receive tells the program. */
void olog_end(struct torc_log *log, enum torc_status status);
/* No request of the handle may be answered afterwards. */
void olog_free(struct torc_log *log);

/* ---- between the files ---- */

static inline uint64_t olog_now_ns(const struct torc_log *log)
{
    return log->host.acts->now_ns;
}

static inline struct olog_anchor olog_anchor_at(struct torc_log_mark at)
{
    return (struct olog_anchor){olog_number(at.position), at.stamp};
}

/* Counts a call of the program, and wakes the host. */
static inline struct olog_call olog_call_begin(
    struct torc_log *log, torc_callback callback, void *context)
{
    log->calls++;
    log->wake_ns = *log->host.wake_ns = 0;
    return (struct olog_call){callback, context};
}

static inline void olog_call_end(
    struct torc_log *log, struct olog_call call, const struct torc_result *result)
{
    log->calls--;
    log->callbacks += !log->is_silent;
    if (call.callback != NULL && !log->is_silent)
        call.callback(call.context, result);
}

/* True if that time has come. Otherwise the handle is woken then. */
bool olog_is_due(struct torc_log *log, uint64_t due_ns);
uint64_t olog_draw_nonce(struct torc_log *log);

/* Each part sends what is due, takes its answers, and ends its calls if they or the handle are
 * over.
 */
void olog_writer_send(struct torc_log *log);
void olog_writer_receive(struct torc_log *log);
void olog_writer_report(struct torc_log *log);
void olog_reader_send(struct torc_log *log);
void olog_reader_receive(struct torc_log *log);
void olog_reader_report(struct torc_log *log);
void olog_checkpoint_send(struct torc_log *log);
void olog_checkpoint_receive(struct torc_log *log);
void olog_checkpoint_abort(struct torc_log *log);

/* Call for a batch of the log. Returns the calls of its entries if this handle wrote it, or NULL.
 */
const struct olog_call *olog_writer_recognize(struct torc_log *log, const struct olog_batch *batch);
void olog_writer_free(struct olog_writer *writer);
/* Call for a batch that was appended on the condition `anchor`. */
void olog_reader_offer(
    struct torc_log *log, const struct olog_batch *batch, struct olog_anchor anchor);

/* Reads the newest checkpoint if it is behind the position `after`. A piece is valid until the next
 * olog_loader_send. */
enum olog_loaded { OLOG_NOTHING_YET, OLOG_NO_CHECKPOINT, OLOG_PIECE };
void olog_loader_send(struct torc_log *log);
enum olog_loaded olog_loader_receive(
    struct torc_log *log, uint64_t after, struct torc_log_piece *piece);

#endif
