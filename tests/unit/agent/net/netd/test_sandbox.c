/* SPDX-License-Identifier: Apache-2.0
 * The system call filter of swarm-netd allows what libc needs in a large cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/netd/sandbox.h"

#define PEERS 1000

static int compare(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

/* For 1,024 bytes or more, qsort(3) of glibc 2.36 asks the kernel for the size of the memory. */
static void large_table_can_be_sorted(void **state)
{
    pid_t child = fork();
    int status;

    (void)state;
    assert_true(child >= 0);
    if (child == 0) {
        static int peers[PEERS];
        struct sw_err err;
        int r = netd_sandbox_seal(&err);

        for (int i = 0; i < PEERS; i++)
            peers[i] = PEERS - i;
        qsort(peers, PEERS, sizeof(peers[0]), compare);
        (void)syscall(SYS_exit_group, r == 0 && peers[0] == 1 ? 0 : 1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(large_table_can_be_sorted) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
