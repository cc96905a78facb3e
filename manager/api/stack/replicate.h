/* SPDX-License-Identifier: Apache-2.0
 * replicate.h - "swarm deploy --replicate": the request, the loop's step and the progress. Private to this folder. */
#ifndef SWARM_MANAGER_API_STACK_REPLICATE_H
#define SWARM_MANAGER_API_STACK_REPLICATE_H

#include "manager/api/stack/request.h"
#include "manager/api/stack/steps.h"
#include "manager/storage/replication/replicator.h"

/** stack_replicate_awaits_nodes() - true if the check of @r needs reports that some nodes have not sent yet. */
bool stack_replicate_awaits_nodes(struct stack_request *r);
/** stack_replicate_find_unsupported() - if the data that @r imports may be replicated, add the nodes that cannot do that to @out. */
void stack_replicate_find_unsupported(struct stack_request *r, struct sw_map *out);
/** stack_replicate_check() - add the conversions of a deploy to the plan of a dry run. If the deploy turns the setting on, refuse
 * what would stay on one machine. */
void stack_replicate_check(struct stack_request *r);
/** stack_replicate_commit() - store the setting of @r in @s, the next record of its stack. */
void stack_replicate_commit(struct stack_request *r, Swarm__V1__Stack *s, struct txn *x);

/** stack_replicate_step() - begin the conversions of one group of volumes, or record that one has failed.
 * Return: the milliseconds until the next step; LEADER_LOOP_NEVER if only a change of the stack or its volumes needs one. */
int64_t stack_replicate_step(struct api *a, struct stack_step *x);
/** stack_replicate_progress_ns() - when files were last copied into a volume of @s, which its tasks wait for; or 0. */
int64_t stack_replicate_progress_ns(const struct view *v, const struct view_service *s,
                                    int64_t now_ns);

/** stack_on_replication() - GET /stacks/{name}/replication. */
void stack_on_replication(struct http_request *req, void *arg);

/** stack_replicate_volume_progress() - a number that changes while the copy or the comparison of @record
 * advances. The client's timeout restarts with each change. */
uint64_t stack_replicate_volume_progress(const struct api *a,
                                         const Swarm__V1__ReplicatedVolume *record, int64_t now_ns);

#endif
