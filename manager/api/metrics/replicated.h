/* SPDX-License-Identifier: Apache-2.0
 * replicated.h - the series of replicated volumes. */
#ifndef SWARM_MANAGER_API_METRICS_REPLICATED_H
#define SWARM_MANAGER_API_METRICS_REPLICATED_H

#include "common/metrics/text.h"
#include "manager/view/view.h"

/** replicated_metrics_write() - write the metrics of all replicated volumes, with their headers. */
void replicated_metrics_write(const struct view *v, struct sw_buf *out);

#endif
