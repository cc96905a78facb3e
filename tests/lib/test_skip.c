/* SPDX-License-Identifier: Apache-2.0
 * test_skip.c - prints where a test calls skip(), which cmocka itself does not.
 *
 * swarm_test() links it into every unit test with --wrap=_skip. tests/summary shows the comment on
 * that line as the reason for the skip. */
#include <stdio.h>

void __real__skip(const char *file, int line);
void __wrap__skip(const char *file, int line);

void __wrap__skip(const char *file, int line)
{
    (void)printf("skipped: %s:%d\n", file, line);
    (void)fflush(stdout);
    __real__skip(file, line);
}
