/* SPDX-License-Identifier: Apache-2.0
 * process_limit.h - keeps containers from using all processes of the node.
 *
 * All numbers include threads and zombies, as the kernel's limits do. The calls only access a few
 * files in /proc and in the cgroups. They set no limit if the pids controller is missing or read-only.
 * Source: cgroups(7), proc(5). */
#ifndef SWARM_AGENT_SANDBOX_PROCESS_LIMIT_H
#define SWARM_AGENT_SANDBOX_PROCESS_LIMIT_H

#include <stdbool.h>
#include <stdint.h>

struct cgroup;
struct container;
struct container_host;

struct process_usage {
    uint64_t used;
    uint64_t limit; /* UINT64_MAX: none */
};

/** process_limit_review() - apply process_limit_reserve() to this node. Call it regularly, because
 * sysctls change and systemd resets pids.max. Return: the node's process_limit_nearest(). */
struct process_usage process_limit_review(const struct container_host *host);
/** process_limit_reserve() - set pids.max of the containers' @parent somewhat below @kernel_limit. A
 * value that somebody else has set is kept. */
void process_limit_reserve(const struct cgroup *parent, uint64_t kernel_limit);
/** process_limit_nearest() - of @kernel and the ancestors of the container's @cg, the one with the
 * fewest free processes. */
struct process_usage process_limit_nearest(const struct cgroup *cg, struct process_usage kernel);
/** process_limit_is_near() - whether 90% are used. */
bool process_limit_is_near(struct process_usage node);
/** process_limit_used() - the processes in @cg; 0 if unknown. */
uint64_t process_limit_used(const struct cgroup *cg);
/** process_limit_restrict() - if the container's @cg has three quarters of the nearest limit, set its
 * pids.max so that 5% of that limit stay free for the other containers. A value that somebody else
 * has set is kept. Return: true if it has that many. */
bool process_limit_restrict(const struct cgroup *cg);
/** process_limit_unrestrict() - remove a limit that process_limit_restrict() has set, also before a
 * restart of swarmd. Return: false if it may remain, for example for lack of descriptors. */
bool process_limit_unrestrict(const struct cgroup *cg);
/** process_limit_reached_by_others() - whether the node has next to no free processes, while @c has
 * less than a tenth of them. */
bool process_limit_reached_by_others(const struct container *c);

#endif
