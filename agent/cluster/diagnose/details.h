/* SPDX-License-Identifier: Apache-2.0
 * details.h - the daemons' log and the state of the kernel and the network, for a fault report.
 *
 * The log is returned as it is, and the client redacts it. Only those who have root on the node
 * anyway may therefore ask for it. */
#ifndef SWARM_AGENT_CLUSTER_DIAGNOSE_DETAILS_H
#define SWARM_AGENT_CLUSTER_DIAGNOSE_DETAILS_H

#include <jansson.h>

#include "common/io/work.h"

/**
 * details_start() - collect the details on a thread
 * @policy: copied; if this file exists, only the kernel's version is collected. May be NULL
 *
 * @out, @done and the result are those of sw_work_start().
 */
int details_start(struct sw_work **out, struct uv_loop_s *loop, const char *policy,
                  void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                  struct sw_err *err);
/** details_json() - the result in the @data of done(). Return: release with json_decref(). */
json_t *details_json(void *data);

#endif
