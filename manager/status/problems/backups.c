/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/backups.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/backup/scheduled/policy/status.h"

void backups_examine(struct resource_search *s, const Swarm__V1__Resource *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__SnapshotStatus *last = backup_status(s->view);
    const int64_t now_ns = s->now_ms * SW_NS_PER_MS;
    const int64_t since_ns = backup_problem(s->view, now_ns, &text);

    (void)r;
    if (last->long_pause[0] != '\0' && backup_due_ns(s->view, now_ns) != 0)
        resource_problem_add(s, "backup-pause", "schedule", last->long_pause_ns / SW_NS_PER_MS,
                             last->long_pause);
    if (since_ns != 0)
        resource_problem_add(s, "backup", "schedule", since_ns / SW_NS_PER_MS, sw_buf_str(&text));
    else
        (void)resource_problem_is_due(s, backup_late_ns(s->view, now_ns) / SW_NS_PER_MS + 1);
}
