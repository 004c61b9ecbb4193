/* SPDX-License-Identifier: BSD-3-Clause */
#include "bench/polled/processes.h"

#include <err.h>
#include <inttypes.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "drivers/os.h"

void *rig_shared_memory(size_t bytes)
{
    void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        err(1, "mmap");
    return memory;
}

uint64_t rig_random(void)
{
    uint64_t number;
    if (!os_random(&number, sizeof number))
        err(1, "getrandom");
    return number;
}

int rig_key_file(void)
{
    const int fd = memfd_create("keys", 0);
    if (fd < 0 || fchmod(fd, 0600) != 0 ||
        dprintf(fd,
            "protect: sign\nkey 1 %016" PRIx64 "%016" PRIx64 "%016" PRIx64 "%016" PRIx64 "\n",
            rig_random(), rig_random(), rig_random(), rig_random()) < 0)
        err(1, "the key file cannot be created");
    return fd;
}

/* If one process fails, the parent ends, and takes the others with it. */
static void wait_for_process(void)
{
    int status;
    if (wait(&status) < 0)
        err(1, "wait");
    if (WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM)
        errx(1, "the cluster was not ready after %u s", RIG_PATIENCE_S);
    if (WIFSIGNALED(status))
        errx(1, "a process ended with a signal: %s", strsignal(WTERMSIG(status)));
    if (WEXITSTATUS(status) != 0)
        _exit(1); /* it has said why */
}

void rig_processes(unsigned count, void (*run)(unsigned process, void *context), void *context)
{
    const pid_t parent = getpid();
    (void)fflush(NULL);
    for (unsigned process = 0; process < count; process++) {
        const pid_t child = fork();
        if (child < 0)
            err(1, "fork");
        if (child != 0)
            continue;
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
            _exit(1);
        (void)alarm(RIG_PATIENCE_S);
        run(process, context);
        _exit(0);
    }
    for (unsigned i = 0; i < count; i++)
        wait_for_process();
}

void rig_pin(int processor)
{
    cpu_set_t own;
    CPU_ZERO(&own);
    CPU_SET(processor, &own);
    if (sched_setaffinity(0, sizeof own, &own) != 0)
        err(1, "sched_setaffinity");
}
