/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_watchdog.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/file.h"

#define CHECKS_STOPPED  1  /* stopped or dead: it will not answer */
#define CHECKS_SLEEPING 4  /* blocked on something other than the request */
#define CHECKS_BUSY     20 /* it may only be short of CPU time */

static unsigned checks_allowed(char state)
{
    switch (state) {
    case 'T':
    case 'Z':
    case 'X':
        return CHECKS_STOPPED;
    case 'S':
        return CHECKS_SLEEPING;
    default: /* running, runnable, in disk wait or stopped by a debugger */
        return CHECKS_BUSY;
    }
}

bool net_watchdog_check(struct net_watchdog *w, uint64_t unanswered, char state)
{
    if (unanswered == 0 || unanswered != w->request) {
        w->request = unanswered;
        w->checks = 0;
        return false;
    }
    w->checks++;
    return w->checks >= checks_allowed(state);
}

char net_watchdog_process_state(pid_t pid)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char path[32];
    const char *p;
    struct sw_err err;

    (void)snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    if (sw_file_read(path, 4096, &text, &err) != 0)
        return 'X';
    p = strrchr(sw_buf_str(&text), ')'); /* ends the name, which may contain any character */
    return p != NULL && p[1] == ' ' ? p[2] : 'X';
}
