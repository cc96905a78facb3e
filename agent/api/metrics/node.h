/* SPDX-License-Identifier: Apache-2.0
 * node.h - the series of swarmd itself. Names that begin with "engine_daemon_" or "process_", and
 * swarm_node_info and swarm_node_manager, are dockerd's. Loop thread only. */
#ifndef SWARM_AGENT_API_METRICS_NODE_H
#define SWARM_AGENT_API_METRICS_NODE_H

#include "agent/api/metrics/metrics.h"
#include "common/base/buf.h"

/** metrics_write_node() - append them to @out. */
void metrics_write_node(struct sw_buf *out, const struct metrics_sources *from);

#endif
