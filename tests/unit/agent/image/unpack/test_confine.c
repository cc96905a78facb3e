/* SPDX-License-Identifier: Apache-2.0
 * What the confined process can still ask of the kernel. Needs root. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/image/unpack/confine.h"
#include "common/base/macro.h"

/* Return: exit status: 0 or the number of what went wrong. */
static int confined(const struct confine_options *opt, int fd)
{
    if (confine(opt) != 0)
        return 1;
    if (fcntl(fd, F_GETFL) < 0 || fcntl(fd, F_SETFD, FD_CLOEXEC) < 0)
        return 2;
    if (fcntl(fd, F_SETOWN, opt->parent) == 0 || errno != EPERM)
        return 3;
    if (fcntl(fd, F_SETSIG, SIGKILL) == 0 || errno != EPERM)
        return 4;
    if (fcntl(fd, F_SETFL, O_ASYNC) == 0 || errno != EPERM)
        return 5;
    return 0;
}

static void it_cannot_have_signals_sent_to_others(void **state)
{
    char dir[] = "/tmp/swarm-test-confine-XXXXXX";
    int fds[2];

    (void)state;
    assert_non_null(mkdtemp(dir));
    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    for (int make_files = 0; make_files < 2; make_files++) {
        const struct confine_options opt = { .dir = dir,
                                             .make_files = make_files,
                                             .root = -1,
                                             .cwd = -1,
                                             .file_bytes = 1 << 20,
                                             .parent = getpid() };
        int status;
        pid_t pid = fork();

        if (pid == 0)
            _exit(confined(&opt, fds[0]));
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_true(WIFEXITED(status));
        assert_int_equal(WEXITSTATUS(status), 0);
    }
    close(fds[0]);
    close(fds[1]);
    rmdir(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_cannot_have_signals_sent_to_others),
    };

    if (geteuid() != 0 || SW_SANITIZED) {
        puts("skipped: needs root, and no sanitizer, to be confined");
        return 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
