/* SPDX-License-Identifier: Apache-2.0
 * stats.h - the metrics of the routes, from the stick table of haproxy.cfg. Pure.
 *
 * The table's key is a route's ID. gpc0 to gpc4 count responses by the class of their status. gpc5 to
 * gpc16 count the tasks' responses by their delay, and gpt0 is the sum of those delays in milliseconds. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_STATS_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_STATS_H

#include "agent/https/proxy/model/items.h"
#include "common/base/buf.h"

#define PROXY_STATS_COMMAND "show table web\n"

struct proxy_stats; /* opaque; independent of the items, so another thread may use it */

/** proxy_stats_new() - copy the names of the routes. Release the result with proxy_stats_free(). */
struct proxy_stats *proxy_stats_new(const struct proxy_items *items);
void proxy_stats_free(struct proxy_stats *s); /* NULL is allowed */
/** proxy_stats_write() - append the series of the routes that have had requests to @out. @reply: the
 * untrusted reply to PROXY_STATS_COMMAND; it is overwritten. */
void proxy_stats_write(struct proxy_stats *s, char *reply, struct sw_buf *out);

#endif
