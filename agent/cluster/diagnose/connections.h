/* SPDX-License-Identifier: Apache-2.0
 * connections.h - tests whether TCP ports of other nodes accept connections. No data is sent. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_CONNECTIONS_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_CONNECTIONS_H

#include <jansson.h>

#include "common/io/work.h"
#include "swarm/v1/diagnose.pb-c.h"

#define CONNECTIONS_MAX 32u /* further targets are ignored */

/** connections_start() - connect to the targets of @request (copied) concurrently, on a thread.
 * @out, @done and the result are those of sw_work_start(). */
int connections_start(struct sw_work **out, struct uv_loop_s *loop,
                      const Swarm__V1__DiagnoseRequest *request,
                      void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                      struct sw_err *err);
/** connections_json() - the part "Connections", from the @data of a job that succeeded. Release
 * with json_decref(). */
json_t *connections_json(const void *data);

#endif
