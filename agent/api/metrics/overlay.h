/* SPDX-License-Identifier: Apache-2.0
 * overlay.h - the series of the data plane and its DNS server. Loop thread only. */
#ifndef SWARM_AGENT_API_METRICS_OVERLAY_H
#define SWARM_AGENT_API_METRICS_OVERLAY_H

#include "common/base/buf.h"
#include "swarm/v1/netd.pb-c.h"

/* With more peers there are no series per peer, whose number grows with the square of the nodes. */
#define METRICS_PEERS_MAX 256

struct net;

/** metrics_write_overlay() - append them to @out. @stats: NULL if swarm-netd did not answer. @net has
 * the names of the peers. */
void metrics_write_overlay(struct sw_buf *out, const Swarm__V1__NetdStats *stats,
                           const struct net *net);

#endif
