/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/monitor/exhaustion.h"

#include <inttypes.h>

#include "agent/base/problem/problem.h"
#include "agent/container/ctr_priv.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/process_limit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"

#define KIND_PROCESSES "process-limit"
#define KIND_OOM       "oom-kill"
#define OOM_REPORT_NS  (600 * SW_NS_PER_S)

static const char *name_of(const struct ctr *ctr)
{
    return ctr_spec(ctr)->name[0] != '\0' ? ctr_spec(ctr)->name : ctr->id;
}

static bool is_running(const struct ctr *ctr)
{
    return ctr->stage == CTR_RUNNING && ctr->container != NULL;
}

/* ---- processes ------------------------------------------------------------------------------- */

static void check_processes(const struct ctr_table *table)
{
    const struct process_usage node = process_limit_review(table->o.host);
    const bool is_near = process_limit_is_near(node);
    const struct ctr *largest = NULL;
    uint64_t most = 0;

    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);
        uint64_t used;

        if (!is_running(ctr))
            continue;
        used = is_near ? process_limit_used(container_cgroup(ctr->container)) : 0;
        if (used > node.limit / 2 && process_limit_restrict(container_cgroup(ctr->container)))
            ctr->pids_unrestricted = false;
        else if (!ctr->pids_unrestricted)
            ctr->pids_unrestricted = process_limit_unrestrict(container_cgroup(ctr->container));
        if (used > most) {
            most = used;
            largest = ctr;
        }
    }
    if (!is_near)
        problem_clear(KIND_PROCESSES, 0);
    else if (largest != NULL && most >= node.limit / 10)
        problem_set(KIND_PROCESSES, 0, PROBLEM_WARNING,
                    "container %.100s has %" PRIu64 " of the node's %" PRIu64
                    " possible processes and threads, and few are left: if it leaks them, restart "
                    "it; --init or a pids limit can prevent a recurrence",
                    name_of(largest), most, node.limit);
    else
        problem_set(KIND_PROCESSES, 0, PROBLEM_WARNING,
                    "%" PRIu64 " of the node's %" PRIu64
                    " possible processes and threads are in use: \"ps -eL\" lists them",
                    node.used, node.limit);
}

/* ---- memory ---------------------------------------------------------------------------------- */

/* Whether the kernel may have killed a process, in any cgroup, since the last call. */
static bool has_new_oom_kills(struct ctr_table *table)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const uint64_t before = table->kernel_oom_kills;
    struct sw_err ignored;

    if (sw_file_read("/proc/vmstat", 16384, &text, &ignored) != 0)
        return true;
    table->kernel_oom_kills = cgroup_key_u64(sw_buf_str(&text), "oom_kill", before + 1);
    return table->kernel_oom_kills != before;
}

static void count_oom_kills(struct ctr *ctr, int64_t now_ns)
{
    const uint64_t kills = cgroup_oom_kills(container_cgroup(ctr->container));

    if (ctr->oom.counted && kills > ctr->oom.kills)
        ctr->oom.last_ns = now_ns;
    ctr->oom.kills = SW_MAX(kills, ctr->oom.kills); /* the cgroup may be gone already */
    ctr->oom.counted = true;
}

static void check_oom_kills(struct ctr_table *table)
{
    const bool has_new = has_new_oom_kills(table);
    const int64_t now_ns = sw_mono_ns();
    const struct ctr *latest = NULL;
    size_t n = 0;

    sw_list_each(l, &table->list)
    {
        struct ctr *ctr = sw_list_entry(l, struct ctr, link);

        if (is_running(ctr) && (has_new || !ctr->oom.counted))
            count_oom_kills(ctr, now_ns);
        if (ctr->oom.last_ns == 0 || now_ns - ctr->oom.last_ns >= OOM_REPORT_NS)
            continue;
        n++;
        if (latest == NULL || ctr->oom.last_ns > latest->oom.last_ns)
            latest = ctr;
    }
    if (latest == NULL)
        problem_clear(KIND_OOM, 0);
    else
        problem_set(KIND_OOM, 0, PROBLEM_WARNING,
                    "the OOM killer has killed processes in %s %.100s: check its memory limit and "
                    "the node's free memory",
                    n > 1 ? "several containers, most recently in" : "container", name_of(latest));
}

void ctr_table_check_exhaustion(struct ctr_table *table)
{
    check_processes(table);
    check_oom_kills(table);
}
