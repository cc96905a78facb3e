/* SPDX-License-Identifier: Apache-2.0
 * cgroup_kill.c - end every process of a group, and no other.
 *
 * Version 2 does that by itself. Version 1 only lists numbers, and one may be another process's by
 * the time it is used. So the processes are opened, and signalled if the list still has them. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "agent/sandbox/core/cgroup.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/process.h"

#define AT_A_TIME 128 /* descriptors */

static void kill_if_listed(int process, pid_t pid, const pid_t *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i] == pid) {
            (void)sw_process_signal(process, SIGKILL);
            return;
        }
    }
}

/* @n: AT_A_TIME at most. */
static void kill_some(const struct cgroup *cg, const pid_t *pids, size_t n)
{
    int processes[AT_A_TIME];
    struct sw_err err;
    pid_t *still = NULL;
    size_t n_still = 0;

    for (size_t i = 0; i < n; i++) /* 0: a process outside our pid namespace */
        processes[i] = pids[i] > 1 ? sw_process_open(pids[i]) : -1;
    (void)cgroup_pids(cg, &still, &n_still, &err);
    for (size_t i = 0; i < n; i++) {
        if (processes[i] < 0)
            continue;
        kill_if_listed(processes[i], pids[i], still, n_still);
        (void)close(processes[i]);
    }
    sw_free(still);
}

int cgroup_kill(const struct cgroup *cg)
{
    struct sw_err err;
    pid_t *pids = NULL;
    size_t n = 0;
    int r;

    r = cgroup_pids(cg, &pids, &n, &err);
    if (r < 0)
        return r == -ENOENT || r == -ENODEV ? 0 : r;
    if (cg->version != 2 || cgroup_write(cg, CGROUP_UNIFIED, "cgroup.kill", "1") < 0) {
        for (size_t i = 0; i < n; i += AT_A_TIME)
            kill_some(cg, pids + i, SW_MIN(n - i, (size_t)AT_A_TIME));
    }
    sw_free(pids);
    if (n > 0)
        (void)cgroup_freeze(cg, false, &err); /* frozen processes of version 1 do not die */
    return (int)n;
}
