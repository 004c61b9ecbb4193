/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Ordered logs over a client core, without I/O. docs/internals/libraries.md explains the design.
 * Names begin with olog, since the engine has logs of its own.
 *
 *   log.c      a handle and its steps      writer.c       appends
 *   request.c  one request, and failures   reader.c       applies entries; syncs
 *   format.c   the bytes                   checkpoint.c   writes checkpoints
 *   notes.c    facts about a log           pieces.c       stores and deletes their keys
 *   clock.c    the time of entries         autosave.c     decides when one is due
 *   trim.c     removes old batches         loader.c       reads checkpoints
 *   copy.c     keeps a standby             pin.c          keeps one for a slow reader
 *   primary.c  elects a primary            atomic.c       atomic appends
 *   wait.c     synchronous calls           ahead.c        reads ahead while a reader is behind
 *   replica.c  named replicas              room.c         the memory that the log can get
 *
 * A host's turn is client_acts_step, olog_send, client_core_step, olog_receive. Only olog_receive
 * calls the program, which may block there. Only olog_send sets deadlines.
 */
#ifndef LOG_LOG_H
#define LOG_LOG_H

#include "engine/client/tx/act.h"
#include "engine/link/flight.h"
#include "lib/log/ahead.h"
#include "lib/log/atomic.h"
#include "lib/log/notes.h"
#include "lib/log/primary.h"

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

#define OLOG_PIPELINE 32u /* batches of a writer in flight, at most */

struct olog_writer {
    struct olog_request pipeline[OLOG_PIPELINE]; /* a ring */
    struct olog_request *request;                /* in that ring: the one for `unwritten` */
    uint32_t followers;   /* batches behind `unwritten` that were sent, with the next requests */
    uint32_t caution;     /* so many batches must be written smoothly before any gets followers */
    struct flight flight; /* in bytes */
    struct flight_path path;
    enum { OLOG_LOOKING, OLOG_APPENDING, OLOG_SEARCHING } phase;
    struct olog_anchor anchor;        /* the newest batch that the writer knows */
    struct olog_queued *first, *last; /* batches whose callbacks are to come */
    struct olog_queued *unwritten;    /* the first of them that is not answered as written */
    struct olog_queued *spare;        /* a list of batches whose memory is used again */
    size_t bytes;                     /* that they take */
    uint32_t part_bytes;              /* of an atomic append, unless a part has only one entry */
    uint64_t lock_ns;                 /* no append locks the log before that time */
    bool has_written;
    bool has_met_trim; /* the anchor of some append was trimmed */
    bool is_full;      /* the last append was refused as FULL */
};

struct olog_reader {
    struct olog_request request; /* an ordinary read */
    struct olog_request kept;    /* L18: a read that is answered with the next batch */
    struct olog_request wait;    /* in its place, for a reader that polls */
    enum { OLOG_STARTING, OLOG_LOADING, OLOG_FOLLOWING } phase; /* STARTING needs no checkpoint */
    enum { OLOG_BEHIND, OLOG_POLLING, OLOG_WAITING } pace;
    struct torc_log_mark at; /* of the last entry in the program's state */
    uint64_t whole;          /* number of the last batch that the state is known to have in full */
    uint64_t foreign;        /* counts the entries of other handles, and checkpoints (L8) */
    uint64_t version;        /* of the stream, when it had nothing new */
    uint64_t awaited;        /* number of a batch that the log had before the read in flight */
    uint64_t found_ns;       /* when it last got new batches; 0: never */
    uint64_t poll_ns;
    struct olog_sync *first, *last;
    struct olog_anchor taken; /* the last batch that it has taken since it began or loaded */
    struct olog_held held;
    uint32_t left; /* entries of the same atomic append behind `at` */
    /* The positions of the first and the last entry of the newest atomic append that it has begun
     * to apply. */
    uint64_t atomic_first, atomic_last;
};

struct olog_clock {
    struct olog_request request;
    bool was_asked;
    /* The cluster's clock showed `day_ms` between these two times. 0: it is not known. */
    uint64_t day_ms, asked_ns, answered_ns;
};

struct olog_loader {
    struct olog_request request; /* reads the directory */
    struct olog_fetch {
        struct olog_request request;
        char key[OLOG_KEY_BYTES];
        bool has_arrived;
    } fetch[OLOG_LOAD_WINDOW]; /* by the piece's index, modulo their number */
    uint32_t width;
    struct olog_directory directory;
    bool has_directory;
    uint32_t index; /* of the next piece */
    uint64_t offset;
    uint64_t broken; /* id of the checkpoint that lacked a piece */
};

struct olog_pin {
    struct olog_request request;
    bool is_wanted, is_held;
    bool has_progress; /* the reader has got further since the last renewal */
    uint32_t wanted_slot, held_slot;
    uint64_t renew_ns;
    uint64_t until; /* number of the batch that ends it; 0: not known yet */
};

/* The keys of the unpublished slot that are being written or deleted. */
struct olog_pieces {
    struct olog_transfer {
        struct olog_request request;
        enum olog_step { OLOG_FREE, OLOG_PUTTING, OLOG_FINDING, OLOG_DELETING } step;
        uint32_t index;
        uint8_t *value; /* PUTTING: allocated */
        size_t bytes;
        uint64_t version; /* DELETING: of the key */
    } transfer[OLOG_WINDOW];
    uint32_t used, width;
    enum torc_status refusal; /* of one of them; OK: none */
};

/* Actions that replace a standby's batches, if it still ends with `anchor` (L12). */
#define OLOG_REBASE_ACTIONS 6u
struct olog_rebase {
    struct olog_anchor anchor;
    struct torc_action action[OLOG_REBASE_ACTIONS];
    size_t count;
};

/* One checkpoint, from its first piece on. */
struct olog_draft {
    struct olog_checkpoint sent; /* what has gone to `pieces`; id 0: there is no draft */
    enum torc_status failure;    /* OK: none */
    uint32_t keys;               /* the slot has none from this index on */
    uint32_t unswept;            /* the keys from this index on are being deleted */
    uint64_t claimed_ns;
    uint64_t trimmed; /* the position up to which it has trimmed the log */
    bool is_probe;    /* it only claims the slot for `save` */
};

struct olog_saver {
    struct olog_request request;
    struct olog_request note;
    enum {
        OLOG_IDLE,
        OLOG_DRAINING,
        OLOG_READING,
        OLOG_CHECKING,
        OLOG_CLAIMING,
        OLOG_STORING,
        OLOG_SWEEPING,
        OLOG_PUBLISHING,
        OLOG_TRIMMING,
        OLOG_RELEASING
    } phase;
    struct olog_directory directory; /* as last read or written; format 0: there was none */
    struct olog_directory changed;   /* what the request in flight makes of it */
    struct olog_draft draft;
    struct olog_call call;
    struct torc_log_piece piece;
    uint8_t *bytes; /* allocated: the piece's data. NULL: there is no call */
    bool is_full;   /* the log's partition has no room for a transaction */
    bool owes_note;
    /* L21: how the last checkpoint has ended, until the log has a note of it. */
    struct olog_request attempt_request;
    struct olog_note attempt;
    bool owes_attempt;
    const struct olog_rebase *rebase; /* a copy's, which runs with the publication; or NULL */
};

struct olog_autosave {
    uint64_t position, bytes; /* of the newest checkpoint that the handle knows */
    uint64_t unsaved;         /* bytes of the batches that it has applied since it learnt of that */
    uint64_t retry_ns;
    bool is_forced; /* by an append that was refused as FULL */
};

/* The last answer on how much more the log's partition can take. */
struct olog_room {
    struct olog_request request;
    bool is_known;
    uint64_t bytes;
    uint64_t checkpoint, unsaved; /* autosave's `position` and `unsaved` at the question */
    uint64_t asked_checkpoint, asked_unsaved; /* the same, for the question in flight */
};

struct olog_replica {
    struct olog_request request;
    char name[TORC_LOG_REPLICA_BYTES_MAX + 1]; /* "": it has none */
    bool holds;
    struct torc_log_mark stored; /* what it reports if it `holds` */
    uint64_t reported;           /* the position in the last report; UINT64_MAX: there was none */
    bool awaits_log;     /* it has reported before the first entry, and has not found the log */
    bool is_behind_trim; /* so the next report expects no batch */
    enum { OLOG_NO_CALL, OLOG_REPORTS, OLOG_FORGETS } calling;
    struct olog_call call;
    bool is_call_sent, may_have_forgotten;
    char forgotten[TORC_LOG_REPLICA_BYTES_MAX + 1];
};

struct olog_trimmer {
    struct olog_request request;
    struct olog_call call;
    uint64_t position;       /* 0: there is no call */
    struct olog_anchor last; /* of the log; number 0: it is still to be read */
};

/* The synchronous calls of one kind. */
struct olog_waits {
    uint32_t open;             /* that have not ended */
    struct torc_result result; /* of the last one that has */
};

struct torc_log {
    struct torc_log *next; /* the host's */
    struct olog_host host;
    struct torc_log_options options;
    enum torc_status status; /* OK until it ends */
    bool is_silent;          /* no callback follows */
    bool is_closed;          /* the host frees it once olog_is_unused */
    bool is_awaited;         /* by a synchronous call */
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
    struct olog_ahead ahead;
    struct olog_loader loader;
    struct olog_saver saver;
    struct olog_pieces pieces;
    struct olog_autosave autosave;
    struct olog_pin pin;
    struct olog_clock clock;
    struct olog_trimmer trimmer;
    struct olog_primary primary;
    struct olog_waits appends, syncs;
    struct olog_room room;
    struct olog_replica replica;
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
/* True if the handle is closed, and has nothing left to do. */
bool olog_is_unused(const struct torc_log *log);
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
void olog_trimmer_send(struct torc_log *log);
void olog_trimmer_receive(struct torc_log *log);
void olog_trimmer_abort(struct torc_log *log);
void olog_pieces_send(struct torc_log *log);
void olog_pieces_receive(struct torc_log *log);
void olog_pin_send(struct torc_log *log);
void olog_clock_send(struct torc_log *log);
void olog_clock_receive(struct torc_log *log);
void olog_autosave_step(struct torc_log *log);
void olog_room_send(struct torc_log *log);
void olog_room_receive(struct torc_log *log);
void olog_replica_send(struct torc_log *log);
void olog_replica_receive(struct torc_log *log);
void olog_replica_abort(struct torc_log *log);

/* Returns the time for a new batch. */
uint64_t olog_clock_ms(const struct torc_log *log);

/* Returns the action that removes up to `limit` batches before `kept`. */
struct torc_action olog_removal(
    const struct torc_log *log, const struct olog_id *kept, uint32_t limit);
/* Sends one step of a trim. Repeat it until olog_is_trimmed. */
void olog_send_trim(struct olog_request *request, struct olog_anchor anchor, uint64_t position);
bool olog_is_trimmed(const struct olog_request *request, enum olog_answer answer);

/* Returns an action that refuses its list unless the directory is as the saver knows it. */
struct torc_action olog_expect_directory(const struct torc_log *log);
bool olog_pieces_have_room(const struct torc_log *log);
/* These need room. The first copies the data, as the piece that follows `sent`. */
void olog_pieces_put(
    struct torc_log *log, const struct olog_checkpoint *sent, struct torc_bytes data);
void olog_pieces_delete(struct torc_log *log, uint32_t index);

/* Call with each published checkpoint that the handle sees. True: it is new to the handle. */
bool olog_autosave_learn(struct torc_log *log, const struct olog_checkpoint *newest);
/* Returns the present quota of the log's partition; UINT64_MAX: it is not known. */
uint64_t olog_quota_bytes(const struct torc_log *log);
/* True if the log's memory calls for a checkpoint; and if it would soon be full without one. */
bool olog_room_is_short(const struct torc_log *log);
bool olog_checkpoint_is_urgent(const struct torc_log *log);

/* Call when a load begins; `at_once` if it is known to be slow. */
void olog_pin_begin(struct torc_log *log, uint32_t slot, bool at_once);
/* Call after each read of batches behind a loaded checkpoint. */
void olog_pin_follow(struct torc_log *log, uint64_t reached, uint64_t last);
void olog_pin_end(struct torc_log *log);

/* Call for a batch of the log. Returns the calls of its entries if this handle wrote it, or NULL.
 */
const struct olog_call *olog_writer_recognize(struct torc_log *log, const struct olog_batch *batch);
/* Call when the log's partition has refused a write as FULL. */
void olog_writer_note_full(struct torc_log *log);
void olog_writer_free(struct olog_writer *writer);
/* Returns the batch that the reader's next request must expect (L5). */
struct olog_anchor olog_reader_anchor(const struct olog_reader *reader);
/* True if the position is known to be within an atomic append, before its last entry. */
bool olog_reader_is_within(const struct olog_reader *reader, uint64_t position);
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
