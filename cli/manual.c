/* SPDX-License-Identifier: Apache-2.0
 * manual.c - swarm-manual PAGE: prints a manual page, or the command reference. Used by the build. */
#include <stdio.h>
#include <string.h>

#include "cli/cmd/manual.h"
#include "cli/cmd/reference.h"
#include "common/base/alloc.h"

int main(int argc, char **argv)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf page = SW_BUF_INIT;

    if (argc == 2 && strcmp(argv[1], "reference") == 0) {
        reference_commands(&page);
    } else if (argc != 2 || !manual_page(argv[1], &page)) {
        (void)fputs("usage: swarm-manual PAGE   (reference, swarm, swarm-service ...)\n", stderr);
        return 2;
    }
    return sw_buf_failed(&page) || fputs(sw_buf_str(&page), stdout) < 0 || fflush(stdout) != 0;
}
