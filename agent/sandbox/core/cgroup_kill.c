/* SPDX-License-Identifier: Apache-2.0
 * cgroup_kill.c - kills every process of a cgroup without being misled by pid reuse.
 *
 * cgroup v2 has cgroup.kill for this. cgroup v1 only lists pids, and a pid may be reused before the
 * signal is sent. Each process is therefore opened as a pidfd first, and is signaled only if a
 * second reading of the list still contains its pid. */
#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "agent/sandbox/core/cgroup.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/process.h"

#define BATCH_MAX 128 /* pidfds open at a time */

static void kill_if_listed(int process, pid_t pid, const pid_t *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i] == pid) {
            (void)sw_process_signal(process, SIGKILL);
            return;
        }
    }
}

/* @n is at most BATCH_MAX. */
static void kill_batch(const struct cgroup *cg, const pid_t *pids, size_t n)
{
    int processes[BATCH_MAX];
    struct sw_err err;
    pid_t *still = NULL;
    size_t n_still = 0;

    for (size_t i = 0; i < n; i++) /* a process outside our pid namespace is listed as 0 */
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
        for (size_t i = 0; i < n; i += BATCH_MAX)
            kill_batch(cg, pids + i, SW_MIN(n - i, (size_t)BATCH_MAX));
    }
    sw_free(pids);
    if (n > 0)
        /* in cgroup v1, frozen processes die only when thawed */
        (void)cgroup_freeze(cg, false, &err);
    return (int)n;
}
