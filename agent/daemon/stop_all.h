/* SPDX-License-Identifier: Apache-2.0
 * stop_all.h - "swarmd --stop-all": stop everything that keeps running after swarmd has exited. */
#ifndef SWARM_AGENT_DAEMON_STOP_ALL_H
#define SWARM_AGENT_DAEMON_STOP_ALL_H

#include "agent/daemon/agent.h"

/**
 * agent_stop_all() - remove the API sockets, stop the containers, unmount the plugins' volumes, stop
 * the managed plugins, swarm-manager and swarm-netd, then remove the networks and firewall rules
 * @o: borrowed; the caller must hold the lock on the state directory
 *
 * The state on disk is kept, so the next swarmd starts the tasks again. Blocks for up to about seven
 * minutes.
 *
 * Return: 0, or the first error; later steps run even after an error.
 */
[[nodiscard]] int agent_stop_all(const struct agent_options *o, struct sw_err *err);

#endif
