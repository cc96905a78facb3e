/* SPDX-License-Identifier: Apache-2.0
 * replicate.h - "swarm deploy --replicate": the request and the progress. Private to this folder. */
#ifndef SWARM_MANAGER_API_STACK_REPLICATE_H
#define SWARM_MANAGER_API_STACK_REPLICATE_H

#include "manager/api/stack/request.h"
#include "manager/stack/steps.h"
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

/** stack_on_replication() - GET /stacks/{name}/replication. */
void stack_on_replication(struct http_request *req, void *arg);

/** stack_replicate_volume_progress() - a number that changes while the copy or the comparison of @record
 * advances. The client's timeout restarts with each change. */
uint64_t stack_replicate_volume_progress(const struct replicator *replicator,
                                         const Swarm__V1__ReplicatedVolume *record, int64_t now_ns);

#endif
