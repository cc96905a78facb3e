/* SPDX-License-Identifier: Apache-2.0
 * stop_all.h - "swarmd --stop-all": end what lives on while swarmd is stopped. */
#ifndef SWARM_AGENT_STOP_ALL_H
#define SWARM_AGENT_STOP_ALL_H

#include "agent/agent.h"

/**
 * agent_stop_all() - containers, then swarm-manager and swarm-netd, then their networks and rules
 * @o: borrowed; the state directory must be locked
 *
 * State stays: the next swarmd starts the tasks again. Blocks, at most some five minutes.
 * Return: 0, or the first failure; all is tried.
 */
int agent_stop_all(const struct agent_options *o, struct sw_err *err);

#endif
