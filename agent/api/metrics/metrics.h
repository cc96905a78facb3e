/* SPDX-License-Identifier: Apache-2.0
 * metrics.h - serve the node's metrics to Prometheus on a TCP port. Loop thread only. */
#ifndef SWARM_AGENT_API_METRICS_METRICS_H
#define SWARM_AGENT_API_METRICS_METRICS_H

#include "common/base/err.h"

#define METRICS_ADDRESS_MAX 64 /* bytes of "[address]:port" with the NUL */

struct ctr_table;
struct disk_monitor;
struct event_log;
struct member;
struct net;
struct proxy;
struct tls_supervisor;
struct uv_loop_s;
struct metrics_server; /* opaque */

struct metrics_sources { /* all borrowed until metrics_server_close() */
    struct uv_loop_s *loop;
    const char *engine_id;
    const struct member *member;
    const struct ctr_table *ctr_table;
    const struct event_log *events;
    struct net *net;
    const struct disk_monitor *disks;
    const struct proxy *proxy;        /* may be NULL */
    const struct tls_supervisor *tls; /* NULL if the API is not served with TLS */
};

/** metrics_address_parse() - convert "address:port", ":port" or "localhost:port" to the numeric form
 * that metrics_server_new() takes. Return: 0; SW_E_INVALID. */
[[nodiscard]] int metrics_address_parse(const char *text, char out[METRICS_ADDRESS_MAX],
                                        struct sw_err *err);

/**
 * metrics_server_new() - listen on @address; clients wait until metrics_server_start()
 * @out:     returned; release with metrics_server_close()
 * @sources: copied
 *
 * Return: 0; -errno, such as -EADDRINUSE.
 */
[[nodiscard]] int metrics_server_new(struct metrics_server **out, const char *address,
                                     const struct metrics_sources *sources, struct sw_err *err);
/** metrics_server_start() - begin to answer. It may be called again. @s may be NULL. */
void metrics_server_start(struct metrics_server *s);
/** metrics_server_close() - abort all requests; the memory is freed in a later turn of the loop. @s
 * may be NULL. */
void metrics_server_close(struct metrics_server *s);

#endif
