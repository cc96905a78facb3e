/* SPDX-License-Identifier: Apache-2.0
 * backups.h - the series of scheduled backups. There are none without a schedule. */
#ifndef SWARM_MANAGER_API_METRICS_BACKUPS_H
#define SWARM_MANAGER_API_METRICS_BACKUPS_H

#include "common/metrics/text.h"
#include "manager/view/view.h"

/** backup_metrics_write() - write the metrics of the whole cluster, with their headers. */
void backup_metrics_write(const struct view *v, int64_t now_ns, struct sw_buf *out);
/** backup_metrics_write_volumes() - write one sample of @m for each volume of @node that is not excluded. */
void backup_metrics_write_volumes(const struct view *v, const struct view_node *node,
                                  const struct sw_metric *m, struct sw_buf *out);

#endif
