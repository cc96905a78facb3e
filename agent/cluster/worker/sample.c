/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/sample.h"

#include "agent/cluster/worker/unit.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Return: false if the task has no running container. */
static bool read_usage(const struct unit *u, Swarm__V1__TaskUsage *out)
{
    struct container_stats stats;
    const struct ctr_info info = unit_info(u);
    struct sw_err ignored;

    if (info.stage != CTR_RUNNING || info.container == NULL ||
        container_stats(info.container, &stats, &ignored) < 0)
        return false;
    swarm__v1__task_usage__init(out);
    out->task = u->key;
    out->read_ns = (uint64_t)sw_mono_ns();
    out->cpu_ns = stats.cpu_ns;
    out->memory_bytes =
        stats.memory_bytes - SW_MIN(stats.memory_inactive_file_bytes, stats.memory_bytes);
    return true;
}

Swarm__V1__TaskUsageReport *worker_sample(struct worker *w, const uint64_t *tasks, size_t n,
                                          struct worker_samples *out)
{
    Swarm__V1__TaskUsageReport *report = &out->report;

    swarm__v1__task_usage_report__init(report);
    report->tasks = out->pointers;
    for (size_t i = 0; i < n && i < WORKER_SAMPLE_MAX; i++) {
        const struct unit *u = sw_map_get(&w->by_key, tasks[i]);
        Swarm__V1__TaskUsage *usage = &out->tasks[report->n_tasks];

        if (u != NULL && read_usage(u, usage))
            out->pointers[report->n_tasks++] = usage;
    }
    return report;
}
