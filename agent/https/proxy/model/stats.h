/* SPDX-License-Identifier: Apache-2.0
 * stats.h - the metrics of the routes, from the stick table of haproxy.cfg. Pure.
 *
 * The table's key is a route's ID. gpc0 to gpc4 count responses by the class of their status. gpc5 to
 * gpc16 count the tasks' responses by their delay, and gpt0 is the sum of those delays in milliseconds.
 * gpc17 counts the unexpected 5xx of tasks, gpc18 those of HAProxy, and gpc19 the requests that were given
 * up after at least a second. A process with an earlier configuration lacks these three. */
#ifndef SWARM_AGENT_HTTPS_PROXY_MODEL_STATS_H
#define SWARM_AGENT_HTTPS_PROXY_MODEL_STATS_H

#include "agent/https/proxy/model/items.h"
#include "common/base/buf.h"
#include "swarm/v1/https.pb-c.h"

#define PROXY_STATS_COMMAND "show table web\n"

struct proxy_stats; /* opaque; independent of the items, so another thread may use it */

/** proxy_stats_new() - copy the names of the routes. Release the result with proxy_stats_free(). */
struct proxy_stats *proxy_stats_new(const struct proxy_items *items);
void proxy_stats_free(struct proxy_stats *s); /* NULL is allowed */
/** proxy_stats_read() - take the untrusted @reply to PROXY_STATS_COMMAND, and overwrite it. */
void proxy_stats_read(struct proxy_stats *s, char *reply);
/** proxy_stats_write() - append the series of the routes that have had requests to @out. */
void proxy_stats_write(const struct proxy_stats *s, struct sw_buf *out);
/** proxy_stats_next_requests() - the next route that has had requests since @before was read from the
 * same process. @it starts as 0. Return: a message for pb_free(); NULL after the last one. */
Swarm__V1__HttpsRequests *proxy_stats_next_requests(const struct proxy_stats *s,
                                                    const struct proxy_stats *before, size_t *it);

#endif
