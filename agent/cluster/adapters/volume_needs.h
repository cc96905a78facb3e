/* SPDX-License-Identifier: Apache-2.0
 * volume_needs.h - connect agent/volume/need.h and agent/cluster/mounts to the node's membership. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_NEEDS_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_VOLUME_NEEDS_H

struct member;
struct task_mounts;
struct uv_loop_s;
struct volume_needs_link; /* opaque */
struct volumes;

/** volume_needs_link_new() - call it before the API is served. All arguments are borrowed.
 *
 * Return: release with volume_needs_link_free(), after member_stop() and before volumes_free(). */
struct volume_needs_link *volume_needs_link_new(struct uv_loop_s *loop, struct volumes *volumes,
                                                struct task_mounts *mounts, struct member *member);
void volume_needs_link_free(struct volume_needs_link *l); /* NULL is legal */
/** volume_needs_link_report() - the node's volumes may have changed. @l may be NULL. */
void volume_needs_link_report(struct volume_needs_link *l);

#endif
