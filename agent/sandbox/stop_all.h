/* SPDX-License-Identifier: Apache-2.0
 * stop_all.h - stops every container of a node while swarmd is not running (swarmd --stop-all), for
 * a shutdown or the removal of the package. */
#ifndef SWARM_AGENT_SANDBOX_STOP_ALL_H
#define SWARM_AGENT_SANDBOX_STOP_ALL_H

#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

/**
 * container_stop_all() - stop all containers in parallel, each with its own signal and grace period
 * @bundles:       the directory that contains the containers' bundles
 * @cgroup_parent: as in container_host_options, but not NULL
 * @limit_ms:      containers that still run after this time are killed
 *
 * Marks the bundles so that the next swarmd knows that the containers did not exit by themselves
 * (container_exit.interrupted). Blocks until they are gone and needs no event loop.
 *
 * Return: the number of containers that were running; negative if @bundles cannot be read.
 */
[[nodiscard]] int container_stop_all(const char *bundles, const char *cgroup_parent,
                                     int64_t limit_ms, struct sw_err *err);

/** container_each_shim() - visit the containers in @bundles whose shims are running, without waiting for
 * them. Return: 0; negative if @bundles cannot be read. */
[[nodiscard]] int container_each_shim(const char *bundles,
                                      void (*visit)(void *arg, const char *id, pid_t shim),
                                      void *arg, struct sw_err *err);

/**
 * container_kill_users() - send SIGKILL to all processes of the containers that mount a subdirectory of
 * the file system on @device
 *
 * It needs neither swarmd's state nor the shims, does not touch the file system, and does not wait for the
 * processes to exit. Any thread.
 *
 * Return: 0; -errno if a container may have been missed.
 */
[[nodiscard]] int container_kill_users(const char *bundles, const char *cgroup_parent, dev_t device,
                                       struct sw_err *err);

#endif
