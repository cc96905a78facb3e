/* SPDX-License-Identifier: Apache-2.0
 * unit_proxy.h - connects the task of the HTTPS proxy to its controller, agent/https/proxy. Private to the
 * folder. Unless noted, the functions do nothing for other tasks. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_UNIT_PROXY_H
#define SWARM_AGENT_CLUSTER_WORKER_UNIT_PROXY_H

#include "agent/cluster/worker/unit.h"

/** unit_is_proxy() - whether the managers have assigned the task as the proxy. */
bool unit_is_proxy(const struct unit *u);
/** unit_proxy_ask_files(), unit_proxy_files() - ctr_ops.ask_files() and files(), only for the proxy. */
int unit_proxy_ask_files(struct unit *u);
const struct container_file *unit_proxy_files(const struct unit *u, size_t *n);
void unit_proxy_drop_files(struct unit *u);

/** unit_proxy_started() - its process was started or adopted. It is healthy once it has been filled. */
void unit_proxy_started(struct unit *u);
void unit_proxy_stopping(struct unit *u);
/** unit_proxy_exited() - Return: true if the container is started again, and the task goes on. */
bool unit_proxy_exited(struct unit *u);
void unit_proxy_free(struct unit *u);

#endif
