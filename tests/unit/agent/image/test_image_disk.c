/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/disk.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

#include <cmocka.h>

static atomic_int untold; /* errno of a write that has failed */
static sem_t synced;

/* As the kernel: once an error has been told, descriptors that are opened later don't hear of it. */
int syncfs(int fd)
{
    const int failed = atomic_exchange(&untold, 0);

    (void)fd;
    (void)sem_post(&synced);
    errno = failed;
    return failed != 0 ? -1 : 0;
}

static void a_write_that_failed_ahead_fails_the_next_sync(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(sem_init(&synced, 0, 0), 0);
    untold = EIO;
    disk_sync_ahead("/");
    assert_int_equal(sem_wait(&synced), 0);
    assert_int_equal(disk_sync("/", &err), -EIO);
    assert_int_equal(disk_sync("/", &err), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_that_failed_ahead_fails_the_next_sync),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
