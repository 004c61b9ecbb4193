/* SPDX-License-Identifier: BSD-3-Clause
 *
 * The threads of the POSIX disk driver took signals meant for the process: a handler ran in the
 * middle of a sync, on a thread that its program does not know.
 */
#include <signal.h>

#include "tests/harness/group.h"
#include "tests/unit/drivers/disk/disk_files.h"

static volatile sig_atomic_t taken;

static void take(int number)
{
    (void)number;
    taken = 1;
}

static void the_disk_drivers_threads_leave_signals_to_the_process(void **state)
{
    (void)state;
    char path[64];
    struct disk_posix_config config;
    struct files files;
    sigset_t one, before, pending;
    const struct sigaction action = {.sa_handler = take};
    files_folder(path);
    files_config(&config, path);
    config.in_place = false;
    assert_int_equal(files_open(&files, &config), 0);
    (void)sigemptyset(&one);
    (void)sigaddset(&one, SIGUSR1);
    assert_int_equal(sigaction(SIGUSR1, &action, NULL), 0);
    assert_int_equal(pthread_sigmask(SIG_BLOCK, &one, &before), 0);
    assert_int_equal(kill(getpid(), SIGUSR1), 0);
    (void)usleep(20000);
    assert_int_equal(taken, 0);
    assert_int_equal(sigpending(&pending), 0);
    assert_true(sigismember(&pending, SIGUSR1));
    assert_int_equal(pthread_sigmask(SIG_SETMASK, &before, NULL), 0);
    assert_int_equal(taken, 1);
    files_close(&files);
    files_forget(path);
}

TEST_GROUP(disk_thread_takes_signals)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_disk_drivers_threads_leave_signals_to_the_process),
    };
    return GROUP_RUN(tests);
}
