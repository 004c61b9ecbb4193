/* SPDX-License-Identifier: BSD-3-Clause */
#include "tools/redis/scripts/confine.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#ifdef ARCHITECTURE

/* The channel and the timer, then what the C library and the sanitizers need. */
static const uint32_t allowed[] = {SYS_recvfrom, SYS_sendto, SYS_timer_settime, SYS_brk, SYS_mmap,
    SYS_mremap, SYS_munmap, SYS_madvise, SYS_mprotect, SYS_clock_gettime, SYS_futex, SYS_getpid,
    SYS_gettid, SYS_getrandom, SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn,
    SYS_restart_syscall, SYS_sched_yield, SYS_sigaltstack, SYS_write, SYS_exit_group};
#define ALLOWED (sizeof allowed / sizeof *allowed)

bool confine_process(void)
{
    struct sock_filter code[ALLOWED + 5] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 0, ALLOWED + 1),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        [ALLOWED + 3] = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    const struct sock_fprog program = {sizeof code / sizeof *code, code};
    for (size_t i = 0; i < ALLOWED; i++)
        code[3 + i] = (struct sock_filter)BPF_JUMP(
            BPF_JMP | BPF_JEQ | BPF_K, allowed[i], (uint8_t)(ALLOWED - i), 0);
    closefrom(STDERR_FILENO + 1);
    return prctl(PR_SET_NO_NEW_PRIVS, 1L, 0L, 0L, 0L) == 0 &&
           prctl(PR_SET_SECCOMP, (long)SECCOMP_MODE_FILTER, &program) == 0;
}

#else

bool confine_process(void)
{
    errno = ENOSYS;
    return false;
}

#endif
