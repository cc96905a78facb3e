/* SPDX-License-Identifier: Apache-2.0
 * volume_options.h - the problem of a task whose volume has other driver options than its service asks for. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_OPTIONS_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_OPTIONS_H

struct volumes;
struct worker;

/** volume_options_review() - set or clear the problem "volume-options". The time is proportional to the
 * mounts of the node's tasks. */
void volume_options_review(struct worker *w, const struct volumes *volumes);

#endif
