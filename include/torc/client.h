/* SPDX-License-Identifier: BSD-3-Clause
 *
 * libtorc: the client library of a torc cluster. A client knows the ring and sends
 * each request directly to the worker that serves its key. Requests in flight share packets.
 *
 *   struct torc_client *client;
 *   char error[256];
 *   if (torc_client_create("10.0.0.1,10.0.0.2:7400", NULL, &client, error, sizeof error) != 0)
 *       ...
 *   torc_put(client, "k", 1, "v", 1, 1000000000, NULL);                one write: waits for it
 *
 *   torc_client_put(client, "k", 1, "v", 1, 1000000000, done, NULL);   many: submit them all,
 *   while (torc_client_pending(client) > 0)                            then poll
 *       torc_client_poll(client, 1000000000);
 *
 * Threads: only one thread at a time may use a client. Different threads may use different clients.
 * Callbacks run inside torc_client_poll, the synchronous calls and torc_client_close. A callback
 * may submit further calls. If it polls or makes a synchronous call, it gets -TORC_EINVAL.
 *
 * Processes: after fork, a child's first call makes its copy a new client, with a socket of its own
 * (ask for torc_client_fd again). Calls that were in flight belong to the parent, and get no
 * callback in the child. No other thread may be using the client during the fork.
 *
 * Failures: libtorc never ends the program. After an internal error, calls in flight end as UNKNOWN
 * with status STOPPED, torc_client_trouble has the reason, and the client starts again.
 *
 * Outcomes (enum torc_outcome): every submitted call ends exactly once, at its deadline at the
 * latest. Two calls in flight may take effect in either order, also on the same key.
 *
 * Network: a client adapts its packets to the path to the nodes, down to an MTU of 1280. On a path
 * with a smaller MTU calls end as REFUSED with status SMALL_MTU, and torc_client_trouble names the
 * MTU.
 *
 * Every call returns -TORC_EINVAL for a NULL or out-of-range argument.
 */
#ifndef TORC_CLIENT_H
#define TORC_CLIENT_H

#include <torc/admin.h>
#include <torc/error.h>
#include <torc/port.h>
#include <torc/ring.h>
#include <torc/types.h>

#ifdef __cplusplus
extern "C" {
#endif

struct torc_client;
struct torc_net;

#define TORC_PORT_DEFAULT 7400u

/* For bindings of other languages. */
enum torc_client_flag {
    /* Each call copies its key, value or prefix, so the caller may free or move them at once. A
     * call may then return -TORC_ENOMEM. */
    TORC_CLIENT_COPIES = 1,
    /* torc_client_poll also returns when a signal handler interrupts its sleep, as poll(2) does. */
    TORC_CLIENT_INTERRUPTIBLE = 2,
};

/* A field that is 0 has its default. */
struct torc_client_options {
    uint32_t requests;      /* most calls in flight; 1 to 1,048,576; default 4096 */
    uint32_t large_values;  /* most values in flight that need several packets; default 64, of which
                               8 may exceed 32 KiB */
    uint32_t packet_window; /* most packets in flight to one worker; 1 to 64; default 64 */
    uint32_t partitions_max; /* largest ring that is accepted; default 65,536 */
    struct torc_addr local;  /* address for answers; default: any address, a free port */
    /*
     * For a cluster that takes signed packets: an account's file (torc account --help), or the
     * cluster's key file (torc key --help). NULL: the file that the environment variable TORC_KEYS
     * names, if it is set; "": none. It is read here, and again whenever it changes.
     */
    const char *keys;
    /* In place of a file: the name and the secret of an account (torc/account.h). Both or none; the
     * client keeps no pointer to them. */
    const char *account, *secret;
    /* For kernel bypass (torc/port.h); must stay open as long as the client. NULL: a socket. */
    struct torc_port *port;
    /*
     * Since release 0.3.0, in place of `port`: the program's own driver (torc/driver.h), valid as
     * long as the client. If it has no `wait`, the client never waits: synchronous calls, and a
     * poll with a timeout, return -TORC_EINVAL and send nothing. torc_client_ring and
     * torc_client_bucket work with timeout 0. A poll makes no system call, except to check the key
     * file.
     */
    struct torc_net *net;
    uint64_t flags;       /* of enum torc_client_flag; since release 0.3.0 */
    uint64_t reserved[2]; /* 0 */
};

/*
 * Opens a client. `seeds` lists up to 16 nodes as "ADDRESS[:PORT],...", with IPv4 addresses, IPv6
 * addresses ("[2001:db8::1]:7400") or host names; one of them must answer. A name stands for all
 * its addresses. If there are only names, they are looked up here, and one must resolve. While no
 * node answers, a thread of the library looks them up again each second. This call awaits no node:
 * the first calls fetch the ring. The client allocates memory here, for that thread, again after a
 * fork, and for lists, transactions and watches. On an error, `error` (may be NULL) gets one line
 * of text. -TORC_EINVAL: a seed is no address, or an option is out of range; -TORC_ENOMEM;
 * -TORC_EINUSE, -TORC_ENODEV, -TORC_EIO: the socket cannot be opened, or the port has all its
 * clients; -TORC_ENOTFOUND, -TORC_EPERM, -TORC_ECONFIG: the key file is missing, not for this user
 * to read or not safe from others, or wrong; -TORC_EPERM also: `account` or `secret` does not have
 * the form of one; -TORC_ECONFIG also: OpenSSL lacks the algorithms.
 */
int torc_client_create(const char *seeds, const struct torc_client_options *options,
    struct torc_client **client, char *error, size_t error_bytes);

/*
 * Reads "ADDRESS[:PORT]", with an IPv4 or IPv6 address, or a host name that has one address. A name
 * is looked up, which may take seconds. The default port is TORC_PORT_DEFAULT. -TORC_EINVAL, with
 * one line in `error` (may be NULL), if the text is no such address. Any thread.
 */
int torc_address_read(const char *text, struct torc_addr *address, char *error, size_t error_bytes);

/* Writes an address as "10.0.0.1:7400" or "[2001:db8::1]:7400", or "none" for a member that has no
 * address at present. Returns `text`. Any thread. */
#define TORC_ADDRESS_TEXT_BYTES 48u
char *torc_address_text(struct torc_addr address, char text[TORC_ADDRESS_TEXT_BYTES]);

/*
 * Ends all calls with status STOPPED, runs their callbacks, and frees the client. Calls that were
 * never sent end as REFUSED, the others as UNKNOWN. NULL is allowed. From a callback it
 * frees nothing: calls end after the callback, later ones get -TORC_ESTOPPED, and the program
 * closes the client again outside of callbacks.
 *
 * If keys of its finished transactions are still held, it first polls for up to 0.5 s to free them.
 * Other calls may end normally meanwhile.
 */
void torc_client_close(struct torc_client *client);

/* How a call ended. */
struct torc_result {
    enum torc_outcome outcome;
    /*
     * DONE: OK, or NOT_FOUND from a get, look, delete or expire. REFUSED: the reason. UNKNOWN: the
     * last answer of a node about this call (BUSY, NOT_READY, ...), or TIMED_OUT if no node
     * answered.
     */
    enum torc_status status;
    uint64_t version;     /* of the key; 0 if there is none */
    const void *value;    /* of a get with status OK; of an add see torc_result_number; else NULL.
                             Valid as each call says */
    uint32_t value_bytes; /* of the whole value */
    uint32_t retries;     /* packets sent again for this call, at most 255 */
    bool stale;           /* get at TORC_READ_LOCAL: a newer value may exist */
};

typedef void (*torc_callback)(void *context, const struct torc_result *result);

/* ---- asynchronous ---- */

/*
 * Each function submits one call and returns; the callback gets the result. The result and its
 * value are valid only during the callback. A key has 1 to TORC_KEY_BYTES_MAX bytes, a value up to
 * TORC_VALUE_BYTES_MAX. The caller owns both and must not change or free them before the callback,
 * unless the client has TORC_CLIENT_COPIES.
 * timeout_ns counts from the submission. The client sends nothing before the next poll, so that
 * calls to the same worker share packets.
 *
 * 0: submitted. -TORC_EAGAIN: `requests` calls are in flight; poll, then submit again.
 * -TORC_ETOOBIG: the key or value is too long. After an error there is no callback.
 */
int torc_client_put(struct torc_client *client, const void *key, size_t key_bytes,
    const void *value, size_t value_bytes, uint64_t timeout_ns, torc_callback callback,
    void *context);
int torc_client_get(struct torc_client *client, const void *key, size_t key_bytes,
    uint64_t timeout_ns, torc_callback callback, void *context);
/*
 * Consistency of a get.
 *   LINEARIZABLE  the newest value; any replica may answer
 *   TAIL          the newest value; only the last replica of the chain answers
 *   LOCAL         the value that any replica has, also while the cluster cannot agree;
 * result->stale is set if a newer one may exist
 */
enum torc_read_level { TORC_READ_LINEARIZABLE = 0, TORC_READ_TAIL = 1, TORC_READ_LOCAL = 2 };

/* A get with a consistency level; torc_client_get uses TORC_READ_LINEARIZABLE in every bucket. */
int torc_client_get_at(struct torc_client *client, const void *key, size_t key_bytes,
    enum torc_read_level level, uint64_t timeout_ns, torc_callback callback, void *context);
int torc_client_delete(struct torc_client *client, const void *key, size_t key_bytes,
    uint64_t timeout_ns, torc_callback callback, void *context);
/*
 * Deletes the key only if it has this version, which is not 0. Otherwise the call ends as REFUSED
 * with status MISMATCH, and the result has the key's version.
 */
int torc_client_delete_if(struct torc_client *client, const void *key, size_t key_bytes,
    uint64_t version, uint64_t timeout_ns, torc_callback callback, void *context);
/*
 * Compare-and-set: writes the value only if the key has this version; with version 0, only if the
 * key does not exist. Otherwise it ends as REFUSED with status MISMATCH, and the result has the
 * key's version.
 */
int torc_client_cas(struct torc_client *client, const void *key, size_t key_bytes,
    const void *value, size_t value_bytes, uint64_t version, uint64_t timeout_ns,
    torc_callback callback, void *context);

/* ---- commands of services ---- */

/*
 * Operations of the key-value store, for torc_client_call. They do what the calls of the same names
 * do; with them a call may combine what those cannot, such as a compare-and-set with an expiry.
 */
enum torc_operation {
    TORC_OPERATION_PUT = 16,
    TORC_OPERATION_DELETE = 17, /* argument: the version that the key must have; 0: any */
    TORC_OPERATION_CAS = 18,    /* argument: the same; 0: the key must not exist */
    TORC_OPERATION_ADD = 19,    /* argument: the number to add; the answer has the sum */
    TORC_OPERATION_EXPIRE = 20, /* argument: as of a delete */
    TORC_OPERATION_GET = 128,
    TORC_OPERATION_LOOK = 129, /* torc_result_look reads the answer */
};

/* Who answers a read. Writes always go through the whole chain. */
enum torc_call_to {
    TORC_TO_ANY = 0, /* a replica that the client chooses, as for torc_client_get */
    TORC_TO_HEAD,    /* the first replica of the chain */
    TORC_TO_TAIL,    /* the last one */
    TORC_TO_MEMBER,  /* the replica on the node `member` */
    TORC_TO_EACH,    /* all replicas, each for itself: as many answers as the chain has members */
};

enum torc_call_flag {
    /*
     * A PUT or DELETE of a record as a backup has it, whatever service the bucket has: the service
     * is not asked. `argument` is the highest version that the backup, or anybody who remembers the
     * time before it, may know. From this call on, all versions in the key's partition are higher.
     * Below 2^47.
     */
    TORC_CALL_RESTORES = 1,
};

/*
 * A command of the service that serves the key (torc/service.h). The service says what its
 * operations mean: 16 to 127 are writes, 129 to 239 reads. 128 reads the value, as torc_get does.
 * enum torc_operation has those of the key-value store. Set fields that you do not need to 0.
 */
struct torc_call {
    uint16_t operation;
    uint16_t bucket; /* that has the key; 0: "default". See torc_client_current_bucket */
    uint32_t flags;  /* of enum torc_call_flag */
    const void *key; /* 1 to TORC_KEY_BYTES_MAX bytes */
    size_t key_bytes;
    const void *value; /* up to TORC_VALUE_BYTES_MAX bytes; a read's key and value together have at
                          most TORC_KEY_BYTES_MAX */
    size_t value_bytes;
    uint64_t argument;          /* as the operation takes it; of reads below 2^32 */
    enum torc_call_to to;       /* reads */
    enum torc_read_level level; /* reads: how new the state must be; any of them with any `to` but
                                   TORC_READ_TAIL, which only the tail answers */
    uint32_t member;            /* TORC_TO_MEMBER: the id of a node */
    uint64_t timeout_ns;        /* from the submission */
    /* Writes: when the record is to be gone, as for torc_client_put_until. 0: as before. */
    uint64_t expiry;
    uint64_t reserved_too[3]; /* 0 */
};

/* How a call to a service ended. */
struct torc_called {
    /*
     * As for other calls. OK and NOT_FOUND are DONE. A status from TORC_STATUS_OWN_FIRST on is the
     * service's own: REFUSED, without effect. `version` is that of the record, `value` what a read
     * answers.
     */
    struct torc_result result;
    bool has_number; /* the service answered a write with a number: */
    int64_t number;  /* that, else 0 */
    uint32_t member; /* id of the node that answered; 0: none did */
    uint32_t left;   /* TORC_TO_EACH: answers that are still to come; else 0 */
    uint64_t reserved[4];
};

typedef void (*torc_called_callback)(void *context, const struct torc_called *called);

/*
 * Submits a command of a service. A write takes effect exactly once, like a put. With TORC_TO_EACH
 * the callback comes once for each replica, in any order; `left` is 0 in the last one.
 *
 * One-way: with `callback` NULL nobody learns how the call ended. The client copies key and value,
 * which then have at most TORC_KEY_BYTES_MAX bytes together, and repeats the command until it is
 * answered or the time is over: keep polling until then.
 *
 * 0: submitted. -TORC_EINVAL: an operation, a level or a `to` that is not possible together;
 * -TORC_ETOOBIG; -TORC_EAGAIN: `requests` calls are in flight, or, with TORC_TO_EACH, the client
 * has no ring yet (torc_client_ring waits for it). A TORC_TO_MEMBER without a replica of the key
 * ends as REFUSED with status WRONG_NODE.
 */
int torc_client_call(struct torc_client *client, const struct torc_call *call,
    torc_called_callback callback, void *context);

/*
 * Adds `number`, which may be negative, to the number in the key's value; a key that does not exist
 * counts as 0. It is added exactly once, however often packets are sent again, and the result has
 * the sum. Values hold numbers in decimal ASCII, as torc_client_get shows them and torc_client_put
 * may write them: "-5", "0", "12", but not "+5", "012" or " 12". Ends as REFUSED, and changes
 * nothing, with status NOT_A_NUMBER if the value is anything else, and with OUT_OF_RANGE if the sum
 * does not fit 64 bits. The key keeps its expiry; a new one gets its bucket's time to live.
 */
int torc_client_add(struct torc_client *client, const void *key, size_t key_bytes, int64_t number,
    uint64_t timeout_ns, torc_callback callback, void *context);
/* Returns the sum from the result of a torc_client_add that ended as DONE, in its callback. */
int64_t torc_result_number(const struct torc_result *result);

/*
 * Expiry: a key may have a time at which it is gone. That is a number: milliseconds since 1970, or
 * one of these. The cluster counts elapsed time from the write on, so setting a clock moves no
 * expiry. A key never ends early; it usually ends within 20 ms, and is never shown more than 1 s
 * late. In a bucket with a time to live, a key that is written with
 * TORC_EXPIRY_NEVER gets that time; torc_expire removes it.
 */
#define TORC_EXPIRY_NEVER  UINT64_C(0)
#define TORC_EXPIRY_IN(ms) (UINT64_C(1) << 63 | (uint64_t)(ms)) /* so long after the write */
#define TORC_EXPIRY_KEPT   UINT64_MAX                           /* as before; a new key: as NEVER */

/* A put of a key that expires. A torc_client_put without expiry ends one that the key had. */
int torc_client_put_until(struct torc_client *client, const void *key, size_t key_bytes,
    const void *value, size_t value_bytes, uint64_t expiry, uint64_t timeout_ns,
    torc_callback callback, void *context);
/* Gives a key another expiry. This changes its version. */
int torc_client_expire(struct torc_client *client, const void *key, size_t key_bytes,
    uint64_t expiry, uint64_t timeout_ns, torc_callback callback, void *context);
/* Asks for a key's expiry and length, without its value. */
int torc_client_look(struct torc_client *client, const void *key, size_t key_bytes,
    uint64_t timeout_ns, torc_callback callback, void *context);
struct torc_look {
    uint64_t expiry_ms;   /* since 1970; 0: none */
    uint64_t value_bytes; /* length of the value */
};
/* Returns what the result of a torc_client_look that ended as OK says, in its callback. */
struct torc_look torc_result_look(const struct torc_result *result);

/*
 * Settles a write whose outcome is UNKNOWN. Such a write may still take effect, also after a read
 * has shown that it did not. Call this in the write's callback, before submitting other calls.
 *
 * The client goes on sending the same request for timeout_ns, so the write takes effect at most
 * once, and usually does. The same callback then runs again: with DONE or REFUSED and the write's
 * result, or with UNKNOWN, which may be settled again. Keep key and value until then. Writes that
 * are being settled share half of large_values, so they do not block other large values.
 *
 * 0: the callback will run again. -TORC_EFORGOTTEN: the write can no longer take effect, but the
 * cluster does not know whether it did, since its session or bucket has ended; a read now tells.
 * -TORC_ESTOPPED: the client is being closed. -TORC_EINVAL: not called as described.
 */
int torc_client_settle(struct torc_client *client, uint64_t timeout_ns);

/*
 * Sends and receives packets and runs callbacks until at least one call has ended or timeout_ns
 * have passed. With timeout_ns 0 it does not wait. Returns the number of calls that ended.
 */
int torc_client_poll(struct torc_client *client, uint64_t timeout_ns);

/* Returns the number of calls in flight. */
uint32_t torc_client_pending(const struct torc_client *client);

/*
 * For an event loop of your own. Call torc_client_poll with timeout 0 when this descriptor is
 * readable, after submitting calls, and after torc_client_wake_ns nanoseconds at the latest. The
 * client owns the descriptor. A client on a port of dpdk has none, and returns -1: its
 * torc_client_wake_ns is 0 while calls are in flight, so that the loop polls without sleeping. A
 * client with `net` has none either.
 */
int torc_client_fd(const struct torc_client *client);
uint64_t torc_client_wake_ns(const struct torc_client *client);

/* ---- synchronous ---- */

/*
 * Each function submits one call and polls until it has ended. Callbacks of other calls run
 * meanwhile. `result` may be NULL. Its value is NULL except after torc_get.
 *
 *   0                 done
 *   -TORC_ENOTFOUND   done; the key does not exist
 *   -TORC_EREFUSED    refused; result->status has the reason
 *   -TORC_ETIMEDOUT   refused: the call was never sent, usually because no seed answered
 *   -TORC_EUNKNOWN    the call may have taken effect, or may still do so: see torc_settle
 *   -TORC_EAGAIN, -TORC_ETOOBIG   as above
 */
int torc_put(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t timeout_ns, struct torc_result *result);
int torc_delete(struct torc_client *client, const void *key, size_t key_bytes, uint64_t timeout_ns,
    struct torc_result *result);
/* torc_client_delete_if, waiting. */
int torc_delete_if(struct torc_client *client, const void *key, size_t key_bytes, uint64_t version,
    uint64_t timeout_ns, struct torc_result *result);
/* torc_client_add, waiting. Sets *sum, which may be NULL, if it returns 0. */
int torc_add(struct torc_client *client, const void *key, size_t key_bytes, int64_t number,
    uint64_t timeout_ns, int64_t *sum, struct torc_result *result);
/* torc_client_put_until, torc_client_expire and torc_client_look, waiting. */
int torc_put_until(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t expiry, uint64_t timeout_ns, struct torc_result *result);
int torc_expire(struct torc_client *client, const void *key, size_t key_bytes, uint64_t expiry,
    uint64_t timeout_ns, struct torc_result *result);
int torc_look(struct torc_client *client, const void *key, size_t key_bytes, uint64_t timeout_ns,
    struct torc_look *look, struct torc_result *result);
int torc_cas(struct torc_client *client, const void *key, size_t key_bytes, const void *value,
    size_t value_bytes, uint64_t version, uint64_t timeout_ns, struct torc_result *result);
/*
 * Copies the value into `buffer`, to which result->value then points. result->value_bytes is the
 * length of the whole value. If it is longer than `capacity`, the buffer gets the first part, and
 * the call returns -TORC_ETOOBIG. It reads at the bucket's level, which is TORC_READ_LINEARIZABLE
 * unless an operator has set another.
 */
int torc_get(struct torc_client *client, const void *key, size_t key_bytes, void *buffer,
    size_t capacity, uint64_t timeout_ns, struct torc_result *result);

/* A torc_get with a consistency level. */
int torc_get_at(struct torc_client *client, const void *key, size_t key_bytes,
    enum torc_read_level level, void *buffer, size_t capacity, uint64_t timeout_ns,
    struct torc_result *result);

/*
 * A command of a service. Copies what a read answers into `buffer`, as torc_get does. `called` may
 * be NULL. -TORC_EINVAL: TORC_TO_EACH, which has several answers.
 */
int torc_call(struct torc_client *client, const struct torc_call *call, void *buffer,
    size_t capacity, struct torc_called *called);

/*
 * torc_client_settle, waiting, for the write that has just returned -TORC_EUNKNOWN. It must be the
 * next call with this client; the client has a copy of key and value. Returns as the write would
 * have, or -TORC_EFORGOTTEN. After -TORC_EUNKNOWN it may be called again. torc_result_number has
 * the number that the write answered. -TORC_EINVAL: there is no such write.
 */
int torc_settle(struct torc_client *client, uint64_t timeout_ns, struct torc_result *result);

/* ---- buckets ---- */

/*
 * A bucket has keys of its own: the same key in two buckets is two keys. Every cluster has the
 * bucket "default", whose number is 0; `torc bucket create` makes others. Numbers are the
 * cluster's ids. If the cluster is created again while the client runs, they stay with their names,
 * and are then valid for this client only.
 */
#define TORC_BUCKET_NAME_BYTES 32u

/*
 * The number of a bucket by its name. Waits up to timeout_ns for the first ring, and half a second
 * for one that has the bucket. With timeout_ns 0 it asks for such a ring, which a later call finds.
 * -TORC_ENOTFOUND: there is no such bucket; else as torc_client_ring.
 */
int torc_client_bucket(
    struct torc_client *client, const char *name, uint64_t timeout_ns, uint16_t *bucket);

/*
 * Calls from now on are for keys of this bucket; at first of bucket 0. Those under way go on. If
 * the bucket is removed, calls end with status NO_BUCKET.
 */
int torc_client_use(struct torc_client *client, uint16_t bucket);

/*
 * Returns the bucket that torc_client_use named last; 0 before that, and for NULL. Actions, calls
 * of services, watches, waits, logs and tables name their own bucket, and follow torc_client_use
 * only if you give them this number. Sends nothing, and may be called from a callback.
 */
uint16_t torc_client_current_bucket(const struct torc_client *client);

/* What of a key decides about its partition. Keys with the same part are in the same one. */
enum torc_part {
    TORC_PART_ALL = 0,
    TORC_PART_DELIMITER = 1, /* what stands before the first delimiter; all of a key without one */
    TORC_PART_TAG = 2,       /* what stands between the first { and the next }; else all */
};

enum torc_durability { TORC_DURABILITY_MEMORY = 1, TORC_DURABILITY_DISK = 2 };

/*
 * What happens to a write for which a bucket's memory is too small. Buckets that share memory have
 * the same policy, so a change between the two that evict applies to all of them.
 */
enum torc_eviction {
    TORC_EVICTION_NONE = 0, /* it ends as TORC_STATUS_FULL */
    /* The name of the next policy in release 0.1. It is not that of `--evict oldest`. */
    TORC_EVICTION_OLDEST = 1,
    /* `expiring-first`: other keys go, those that expire next, then those written long ago. */
    TORC_EVICTION_EXPIRING_FIRST = 1,
    /* `oldest`: keys that were written long ago go, with or without an expiry. A cluster at level 0
     * refuses it with TORC_STATUS_UPGRADE. */
    TORC_EVICTION_BY_AGE = 2,
};

struct torc_bucket_info {
    uint16_t id; /* never used again for another bucket */
    enum torc_part part;
    char delimiter;
    bool feed; /* watches get its changes. It counts only with TORC_BUCKET_FEED, also to create */
    enum torc_read_level read; /* of torc_get and `torc get`; not of torc_client_get */
    uint64_t ttl_ms; /* keys end so long after a put, cas or first add that names no expiry;
                        0: they do not end by themselves */
    uint64_t memory; /* bytes; 0: as much as the cluster has */
    /*
     * Buckets that are alike in these share partitions; the first bucket has those of the cluster.
     * To create one, 0 means: as the first. `memory` is then what the new partitions may hold
     * together, if there have to be some.
     */
    uint32_t partitions;
    uint16_t replicas;
    enum torc_hash hash;
    enum torc_durability durability;
    char name[TORC_BUCKET_NAME_BYTES];
    char service[32]; /* name of the one that has the keys; the key-value store is "kv". To create a
                         bucket, "" means: as the first */
    enum torc_eviction eviction;
    uint16_t group;     /* buckets with the same number share partitions and memory. In statistics,
                           class.GROUP.NAME is about them. To create a bucket: ignored */
    uint16_t divisions; /* so many of its partitions come from divisions. Likewise ignored */
};

/* Bucket number `index`, from 0, by rising id. -TORC_EAGAIN: no ring yet; -TORC_ENOTFOUND. */
int torc_client_bucket_info(
    const struct torc_client *client, uint32_t index, struct torc_bucket_info *info);

/*
 * Returns a number that changes whenever the bucket's group may have lost acknowledged writes: by a
 * forced recovery, and from level 3 on by a partition that was reset or began empty. It changes
 * before such a partition answers a write or a linearizable read of this client. 0: no loss is
 * known, or there is no ring or no such bucket. Sends nothing.
 */
uint64_t torc_client_loss_epoch(const struct torc_client *client, uint16_t bucket);

enum torc_bucket_verb { TORC_BUCKET_CREATE = 1, TORC_BUCKET_CHANGE = 2, TORC_BUCKET_REMOVE = 3 };
/* What a change changes: bits. */
enum torc_bucket_field {
    TORC_BUCKET_READ = 1,
    TORC_BUCKET_TTL = 2,
    TORC_BUCKET_MEMORY = 4,
    TORC_BUCKET_EVICTION = 8,
    TORC_BUCKET_FEED = 16,
    /* Settings of the partitions. They need a call without the bits above, and the call returns
     * when the change has begun: torc_client_status has a line "change.GROUP" until it has ended.
     */
    TORC_BUCKET_REPLICAS = 256,
    TORC_BUCKET_DURABILITY = 512,
    TORC_BUCKET_LOSS_WAIT = 1024,  /* on_loss becomes wait, */
    TORC_BUCKET_LOSS_EMPTY = 2048, /* or empty */
    TORC_BUCKET_SHARED = 4096,     /* the other buckets of the group may change, too */
    /* Partitions are divided until the bucket's group has so many; its present number stops that.
     * It needs a call of its own, which returns at once: torc_client_transfers shows the rest. */
    TORC_BUCKET_PARTITIONS = 8192,
    /* Before a bucket gets a time to live or begins to evict, torc_client_bucket_change scans it,
     * and refuses the change if it has a table or an ordered log. This bit skips the scan, as
     * torc_client_bucket_submit does. */
    TORC_BUCKET_FORCE = 16384,
};

/*
 * Asks the cluster's leader to make, change or remove the bucket of wanted->name, as
 * torc_client_change does. The keys of a removed bucket are gone at once, and cleared in the
 * background. `fields`: of a change, else 0.
 */
int torc_client_bucket_change(struct torc_client *client, enum torc_bucket_verb verb,
    const struct torc_bucket_info *wanted, uint32_t fields, uint64_t timeout_ns,
    struct torc_changed *result);

/* The result is valid only during the callback. */
typedef void (*torc_changed_callback)(void *context, const struct torc_changed *result);

/*
 * torc_client_bucket_change for an event loop: returns at once, and a later poll runs the callback.
 * With status TIMED_OUT or NOT_READY the change may still happen. The client keeps no pointer to
 * `wanted`. -TORC_EAGAIN: there is no ring yet, or another change is in flight.
 */
int torc_client_bucket_submit(struct torc_client *client, enum torc_bucket_verb verb,
    const struct torc_bucket_info *wanted, uint32_t fields, uint64_t timeout_ns,
    torc_changed_callback callback, void *context);

/* ---- this client ---- */

/* Writes this client's counters as lines "name value". -TORC_ETOOBIG: longer than `bytes`. */
int torc_client_counters(const struct torc_client *client, char *text, size_t bytes);

/*
 * Returns a sentence that says why calls do not succeed, or "". Valid until the next call with this
 * client.
 */
const char *torc_client_trouble(const struct torc_client *client);

/*
 * As torc_status_text, for the call of this client that has just ended. For HELD, it names the key
 * and the XA branch that holds it, if there is one that this account may see. Call it in the
 * client's thread. The text is one printable line, and is valid until the client is polled or
 * closed.
 */
const char *torc_client_status_text(const struct torc_client *client, int status);

#ifdef __cplusplus
}
#endif
#endif
