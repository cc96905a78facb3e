/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/disk.h"

#include <errno.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <unistd.h>

#include <cmocka.h>

static atomic_int pending_errno; /* errno of a failed write that has not been reported yet */
static sem_t synced;

/* Like the kernel, reports a writeback error only once. */
int syncfs(int fd)
{
    const int failed = atomic_exchange(&pending_errno, 0);

    (void)fd;
    (void)sem_post(&synced);
    errno = failed;
    return failed != 0 ? -1 : 0;
}

static void background_sync_error_fails_the_next_sync(void **state)
{
    struct sw_err err;

    (void)state;
    assert_int_equal(sem_init(&synced, 0, 0), 0);
    pending_errno = EIO;
    disk_sync_ahead("/");
    assert_int_equal(sem_wait(&synced), 0);
    assert_int_equal(disk_sync("/", &err), -EIO);
    assert_int_equal(disk_sync("/", &err), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(background_sync_error_fails_the_next_sync),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
