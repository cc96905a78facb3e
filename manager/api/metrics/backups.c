/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/backups.h"

#include "manager/backup/scheduled/policy/status.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

void backup_metrics_write(const struct view *v, int64_t now_ns, struct sw_buf *out)
{
    static const struct sw_metric problem = {
        "swarm_backup_problem", SW_METRIC_GAUGE,
        "1 if the last backup failed or is partial, or the next one is late."
    };
    static const struct sw_metric complete = {
        "swarm_backup_last_complete_timestamp_seconds", SW_METRIC_GAUGE,
        "When the newest complete backup began; 0 if there is none."
    };
    static const struct sw_metric duration = { "swarm_backup_last_duration_seconds",
                                               SW_METRIC_GAUGE,
                                               "Duration of the run that made the newest backup." };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (backup_schedule(v) == NULL) {
        sw_metric_header(out, &problem);
        sw_metric_header(out, &complete);
        sw_metric_header(out, &duration);
        return;
    }
    sw_metric_single(out, &problem, backup_problem(v, now_ns, &text) != 0);
    sw_metric_single_nano(out, &complete, backup_status(v)->complete_ns);
    sw_metric_single_nano(out, &duration, backup_status(v)->duration_ns);
}

void backup_metrics_write_volumes(const struct view *v, const struct view_node *node,
                                  const struct sw_metric *m, struct sw_buf *out)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotNode *all = backup_node_volumes(v, node);

    for (size_t i = 0; i < all->n_volumes; i++) {
        if (all->volumes[i]->excluded[0] == '\0')
            sw_metric_sample_nano(out, m,
                                  SW_METRIC_LABELS({ "node", node_hostname(node->n) },
                                                   { "node_id", node->o->id },
                                                   { "volume", all->volumes[i]->name }),
                                  all->volumes[i]->saved_ns);
    }
}
