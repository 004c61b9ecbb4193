/* SPDX-License-Identifier: BSD-3-Clause
 *
 * Not itself compiled for the thread sanitizer. The names are those that gcc 12 calls.
 */
#include "tests/sharing/lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <unistd.h>

#define LINES_PLACES (1u << 18) /* of a thread's book, a hash table */

struct lines_book {
    size_t used;
    char name[32];
    struct lines_touch place[LINES_PLACES];
};

static struct lines_book *book[LINES_THREADS_MAX];
static uint32_t books;
static uint32_t window; /* number of the last lines_start */
static bool writing;
static __thread struct lines_book *own __attribute__((tls_model("initial-exec")));
static __thread uint32_t own_window __attribute__((tls_model("initial-exec"))); /* that it is of */

void lines_start(void)
{
    for (uint32_t i = 0; i < books; i++)
        (void)munmap(book[i], sizeof *book[i]);
    books = 0;
    window++;
    __atomic_store_n(&writing, true, __ATOMIC_SEQ_CST);
}

void lines_stop(void)
{
    __atomic_store_n(&writing, false, __ATOMIC_SEQ_CST);
    usleep(20000); /* for who is just writing something down */
}

static struct lines_book *lines_open(void)
{
    const uint32_t number = __atomic_fetch_add(&books, 1, __ATOMIC_RELAXED);
    char path[64];
    if (number >= LINES_THREADS_MAX)
        abort();
    own = mmap(NULL, sizeof *own, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (own == MAP_FAILED)
        abort();
    own_window = window;
    (void)snprintf(path, sizeof path, "/proc/self/task/%ld/comm", syscall(SYS_gettid));
    FILE *comm = fopen(path, "re");
    if (comm == NULL || fgets(own->name, sizeof own->name, comm) == NULL)
        abort();
    (void)fclose(comm);
    own->name[strcspn(own->name, "\n")] = '\0';
    __atomic_store_n(&book[number], own, __ATOMIC_RELEASE);
    return own;
}

static struct lines_touch *lines_place(struct lines_book *in, uintptr_t line)
{
    uint32_t at = (uint32_t)(line * UINT64_C(0x9E3779B97F4A7C15) >> 40) & (LINES_PLACES - 1);
    while (in->place[at].line != 0 && in->place[at].line != line)
        at = (at + 1) & (LINES_PLACES - 1);
    if (in->place[at].line == 0) {
        if (++in->used > LINES_PLACES / 2)
            abort();
        in->place[at].line = line;
    }
    return &in->place[at];
}

static void lines_note(const void *data, size_t bytes, bool write, const void *code)
{
    if (!__atomic_load_n(&writing, __ATOMIC_RELAXED) || bytes == 0)
        return;
    struct lines_book *in = own_window == window ? own : lines_open();
    const uintptr_t end = (uintptr_t)data + bytes;
    for (uintptr_t from = (uintptr_t)data; from < end;) {
        const uintptr_t line = from / LINES_BYTES, next = (line + 1) * LINES_BYTES;
        const uintptr_t to = end < next ? end : next;
        const uint64_t mask = (to - from == LINES_BYTES ? 0 : UINT64_C(1) << (to - from)) - 1;
        struct lines_touch *touch = lines_place(in, line);
        *(write ? &touch->written : &touch->read) |= mask << from % LINES_BYTES;
        const void **by = write ? &touch->writer : &touch->reader;
        *by = *by == NULL ? code : *by;
        from = to;
    }
}

void lines_write(void *data, size_t bytes)
{
    lines_note(data, bytes, true, __builtin_return_address(0));
}

/* ---- what was written down ---- */

uint32_t lines_threads(void)
{
    return books;
}

const char *lines_thread_name(uint32_t thread)
{
    return book[thread]->name;
}

size_t lines_touched(uint32_t thread)
{
    return book[thread]->used;
}

static int lines_compare(const void *left, const void *right)
{
    const struct lines_touch *a = left, *b = right;
    return a->line != b->line ? (a->line > b->line ? 1 : -1) : (int)a->thread - (int)b->thread;
}

/* Keeps of all touches, sorted, those of lines that are shared. */
static size_t lines_keep_shared(struct lines_touch *all, size_t count)
{
    size_t kept = 0;
    for (size_t first = 0, end; first < count; first = end) {
        uint64_t written = 0;
        for (end = first; end < count && all[end].line == all[first].line; end++)
            written |= all[end].written;
        if (written == 0 || end == first + 1)
            continue;
        memmove(&all[kept], &all[first], (end - first) * sizeof *all);
        kept += end - first;
    }
    return kept;
}

struct lines_touch *lines_shared(size_t *count)
{
    size_t capacity = 1;
    for (uint32_t i = 0; i < books; i++)
        capacity += book[i]->used;
    struct lines_touch *all = malloc(capacity * sizeof *all);
    *count = 0;
    for (uint32_t i = 0; all != NULL && i < books; i++)
        for (uint32_t k = 0; k < LINES_PLACES; k++)
            if (book[i]->place[k].line != 0) {
                all[*count] = book[i]->place[k];
                all[(*count)++].thread = i;
            }
    if (all != NULL)
        qsort(all, *count, sizeof *all, lines_compare);
    *count = all != NULL ? lines_keep_shared(all, *count) : 0;
    return all;
}

/* ---- what the compiler calls ---- */

#define LINES_HERE __builtin_return_address(0)

void __tsan_init(void);
void __tsan_init(void) {}

void __tsan_func_entry(void *caller);
void __tsan_func_entry(void *caller)
{
    (void)caller;
}

void __tsan_func_exit(void);
void __tsan_func_exit(void) {}

#define LINES_ACCESS(bytes)                                                                        \
    void __tsan_read##bytes(void *data);                                                           \
    void __tsan_read##bytes(void *data)                                                            \
    {                                                                                              \
        lines_note(data, bytes, false, LINES_HERE);                                                \
    }                                                                                              \
    void __tsan_write##bytes(void *data);                                                          \
    void __tsan_write##bytes(void *data)                                                           \
    {                                                                                              \
        lines_note(data, bytes, true, LINES_HERE);                                                 \
    }
LINES_ACCESS(1)
LINES_ACCESS(2)
LINES_ACCESS(4)
LINES_ACCESS(8)
LINES_ACCESS(16)

void __tsan_read_range(void *data, size_t bytes);
void __tsan_read_range(void *data, size_t bytes)
{
    lines_note(data, bytes, false, LINES_HERE);
}

void __tsan_write_range(void *data, size_t bytes);
void __tsan_write_range(void *data, size_t bytes)
{
    lines_note(data, bytes, true, LINES_HERE);
}

bool __tsan_atomic64_compare_exchange_weak(
    volatile uint64_t *data, uint64_t *expected, uint64_t value, int order, int order_of_failure);
bool __tsan_atomic64_compare_exchange_weak(
    volatile uint64_t *data, uint64_t *expected, uint64_t value, int order, int order_of_failure)
{
    (void)order;
    (void)order_of_failure;
    lines_note((const void *)(uintptr_t)data, sizeof *data, true, LINES_HERE);
    return __atomic_compare_exchange_n(
        data, expected, value, true, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

bool __tsan_atomic64_compare_exchange_strong(
    volatile uint64_t *data, uint64_t *expected, uint64_t value, int order, int order_of_failure);
bool __tsan_atomic64_compare_exchange_strong(
    volatile uint64_t *data, uint64_t *expected, uint64_t value, int order, int order_of_failure)
{
    (void)order;
    (void)order_of_failure;
    lines_note((const void *)(uintptr_t)data, sizeof *data, true, LINES_HERE);
    return __atomic_compare_exchange_n(
        data, expected, value, true, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
}

#define LINES_UPDATE(bits, name, builtin)                                                          \
    uint##bits##_t __tsan_atomic##bits##_##name(                                                   \
        volatile uint##bits##_t *data, uint##bits##_t value, int order);                           \
    uint##bits##_t __tsan_atomic##bits##_##name(                                                   \
        volatile uint##bits##_t *data, uint##bits##_t value, int order)                            \
    {                                                                                              \
        (void)order;                                                                               \
        lines_note((const void *)(uintptr_t)data, (bits) / 8, true, LINES_HERE);                   \
        return builtin(data, value, __ATOMIC_SEQ_CST);                                             \
    }

#define LINES_ATOMIC(bits)                                                                         \
    uint##bits##_t __tsan_atomic##bits##_load(const volatile uint##bits##_t *data, int order);     \
    uint##bits##_t __tsan_atomic##bits##_load(const volatile uint##bits##_t *data, int order)      \
    {                                                                                              \
        (void)order;                                                                               \
        lines_note((const void *)(uintptr_t)data, (bits) / 8, false, LINES_HERE);                  \
        return __atomic_load_n(data, __ATOMIC_SEQ_CST);                                            \
    }                                                                                              \
    void __tsan_atomic##bits##_store(                                                              \
        volatile uint##bits##_t *data, uint##bits##_t value, int order);                           \
    void __tsan_atomic##bits##_store(                                                              \
        volatile uint##bits##_t *data, uint##bits##_t value, int order)                            \
    {                                                                                              \
        (void)order;                                                                               \
        lines_note((const void *)(uintptr_t)data, (bits) / 8, true, LINES_HERE);                   \
        __atomic_store_n(data, value, __ATOMIC_SEQ_CST);                                           \
    }                                                                                              \
    LINES_UPDATE(bits, exchange, __atomic_exchange_n)                                              \
    LINES_UPDATE(bits, fetch_add, __atomic_fetch_add)                                              \
    LINES_UPDATE(bits, fetch_sub, __atomic_fetch_sub)                                              \
    LINES_UPDATE(bits, fetch_or, __atomic_fetch_or)
LINES_ATOMIC(8)
LINES_ATOMIC(16)
LINES_ATOMIC(32)
LINES_ATOMIC(64)

void __tsan_atomic_thread_fence(int order);
void __tsan_atomic_thread_fence(int order)
{
    (void)order;
    __atomic_thread_fence(__ATOMIC_SEQ_CST);
}

/* ---- the C library's copying, which is not compiled for it: linked with --wrap ---- */

void *__real_memcpy(void *to, const void *from, size_t bytes);
void *__wrap_memcpy(void *to, const void *from, size_t bytes);
void *__wrap_memcpy(void *to, const void *from, size_t bytes)
{
    lines_note(from, bytes, false, LINES_HERE);
    lines_note(to, bytes, true, LINES_HERE);
    return __real_memcpy(to, from, bytes);
}

void *__real_memmove(void *to, const void *from, size_t bytes);
void *__wrap_memmove(void *to, const void *from, size_t bytes);
void *__wrap_memmove(void *to, const void *from, size_t bytes)
{
    lines_note(from, bytes, false, LINES_HERE);
    lines_note(to, bytes, true, LINES_HERE);
    return __real_memmove(to, from, bytes);
}

void *__real_memset(void *to, int byte, size_t bytes);
void *__wrap_memset(void *to, int byte, size_t bytes);
void *__wrap_memset(void *to, int byte, size_t bytes)
{
    lines_note(to, bytes, true, LINES_HERE);
    return __real_memset(to, byte, bytes);
}

int __real_memcmp(const void *a, const void *b, size_t bytes);
int __wrap_memcmp(const void *a, const void *b, size_t bytes);
int __wrap_memcmp(const void *a, const void *b, size_t bytes)
{
    lines_note(a, bytes, false, LINES_HERE);
    lines_note(b, bytes, false, LINES_HERE);
    return __real_memcmp(a, b, bytes);
}
