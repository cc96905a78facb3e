/* SPDX-License-Identifier: Apache-2.0
 * replicator.h - the leader's control loop for replicated volumes. Pure; one thread. */
#ifndef SWARM_MANAGER_STORAGE_REPLICATION_REPLICATOR_H
#define SWARM_MANAGER_STORAGE_REPLICATION_REPLICATOR_H

#include "common/base/strs.h"
#include "manager/volume/replicated/record.h"

struct scheduler;
struct replicator; /* opaque */

/** replicator_new() - @v and @random are borrowed. Release with replicator_free(). */
struct replicator *replicator_new(const struct view *v, const struct txn_random *random);
void replicator_free(struct replicator *r);
/** replicator_watch_orders() - call @changed when the result of replicator_orders() may have changed
 * for @node, or for all nodes if that is 0. */
void replicator_watch_orders(struct replicator *r, void (*changed)(void *arg, uint64_t node),
                             void *arg);

/* Adds to @x that all mounts of the volume @name become replicated or local. On failure, @x is unchanged. */
typedef int replicator_converter(const struct view *v, const char *name, bool replicated,
                                 struct txn *x, struct sw_err *err);
/** replicator_set_converter() - without one, a failing conversion is retried instead of being canceled. */
void replicator_set_converter(struct replicator *r, replicator_converter *convert);

/** replicator_start() - this manager leads, and has committed Cluster.restored_ns if it was restored.
 * Until then, all orders have `hold` set. @scheduler is borrowed until replicator_stop(). */
void replicator_start(struct replicator *r, struct scheduler *scheduler);
/** replicator_stop() - it no longer leads. All reports are forgotten. */
void replicator_stop(struct replicator *r);
/** replicator_note() - call it for each applied change while it is started. */
void replicator_note(struct replicator *r, const struct view_change *c);
/** replicator_step() - add the changes that are due to @x. The previous step's must be decided.
 * Return: the time of the next step; 0 if only a change or a report needs one. */
int64_t replicator_step(struct replicator *r, int64_t now_ns, struct txn *x);

/** replicator_orders() - the desired state of @node, for pb_free(); NULL if the cluster has no
 * replicated volume. */
Swarm__V1__ReplicaOrders *replicator_orders(const struct replicator *r, uint64_t node);
/** replicator_report() - keep the valid part of @reports, which is untrusted and is copied. */
void replicator_report(struct replicator *r, uint64_t node,
                       const Swarm__V1__ReplicaReports *reports);

/** replicator_probe() - have the nodes report whether they can hold a copy, even if the cluster has no replicated volume,
 * until replicator_stop(). Return: true if all that are ready have. */
bool replicator_probe(struct replicator *r);
/** replicator_reports() - the last reports of @node, borrowed until its next ones; or NULL. */
const Swarm__V1__ReplicaReports *replicator_reports(const struct replicator *r, uint64_t node);
/** replicator_copy() - likewise for its copy of the volume with @id. It has `accepted`. */
const Swarm__V1__ReplicaReport *replicator_copy(const struct replicator *r, uint64_t node,
                                                const char *id);
/** replicator_is_orphan() - true if no record has the id of @copy, as after the restore of an older store,
 * or if it is a diverged copy of a removed volume. */
bool replicator_is_orphan(const struct replicator *r, const Swarm__V1__ReplicaReport *copy);
/** replicator_services() - add the names of the services that use the volume @name to @out, sorted. */
void replicator_services(struct replicator *r, const char *name, struct sw_strs *out);
/** replicator_lacks_reserve() - true if @node has reported less free disk space than any node should keep. */
bool replicator_lacks_reserve(const struct replicator *r, uint64_t node);
/** replicator_warn_of_reserve() - add a line to @out for each node on which the volume @name would leave too
 * little disk space. @size_bytes: 0 for its present or the default size. @placement limits the nodes of a new
 * volume, and may be NULL. Nodes report their space only while the cluster has a replicated volume. */
void replicator_warn_of_reserve(struct replicator *r, const char *name, uint64_t size_bytes,
                                const Swarm__V1__Placement *placement, struct sw_strs *out);

#endif
