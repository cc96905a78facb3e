/* SPDX-License-Identifier: Apache-2.0
 * stop_all.h - end every container of a node when no swarmd runs: the machine stops, or swarm goes. */
#ifndef SWARM_AGENT_SANDBOX_STOP_ALL_H
#define SWARM_AGENT_SANDBOX_STOP_ALL_H

#include <stdint.h>

#include "common/base/err.h"

/**
 * container_stop_all() - each by its own stop signal, with its own grace period, all at once
 * @bundles:       directory of the containers' bundles
 * @cgroup_parent: as in container_host_options, not NULL
 * @limit_ms:      what still runs then is killed
 *
 * Leaves word in the bundles, so that the next swarmd does not take it for the containers' own end
 * (container_exit.halted). Blocks until nothing of them runs. For a program without a loop.
 * Return: number of containers that ran; negative when @bundles can't be read.
 */
int container_stop_all(const char *bundles, const char *cgroup_parent, int64_t limit_ms,
                       struct sw_err *err);

#endif
