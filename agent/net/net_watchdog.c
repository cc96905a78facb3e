/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/net_watchdog.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/file.h"

#define LOOKS_STOPPED  1  /* nothing will come of it */
#define LOOKS_SLEEPING 4  /* it waits for something other than our request */
#define LOOKS_BUSY     20 /* a machine without a free processor is no fault of its own */

static unsigned patience(char state)
{
    switch (state) {
    case 'T':
    case 'Z':
    case 'X':
        return LOOKS_STOPPED;
    case 'S':
        return LOOKS_SLEEPING;
    default: /* runs or would like to, waits for a disk, is looked at by a debugger */
        return LOOKS_BUSY;
    }
}

bool net_watchdog_look(struct net_watchdog *w, uint64_t unanswered, char state)
{
    if (unanswered == 0 || unanswered != w->asked) {
        w->asked = unanswered;
        w->looks = 0;
        return false;
    }
    w->looks++;
    return w->looks >= patience(state);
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
