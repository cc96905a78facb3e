/* SPDX-License-Identifier: Apache-2.0
 * catalog_priv.h - shared by catalog.c and catalog_node.c. */
#ifndef SWARM_MANAGER_DISPATCHER_TABLE_CATALOG_PRIV_H
#define SWARM_MANAGER_DISPATCHER_TABLE_CATALOG_PRIV_H

#include "manager/dispatcher/table/catalog.h"

/* catalog.c */
/** catalog_put() - feed_put() of the encoded @u, which is borrowed. */
void catalog_put(struct catalog *c, struct feed *f, uint64_t key, const Swarm__V1__TableUpdate *u);
/** catalog_remove() - the same for feed_remove(); @u is what readers get as the tombstone. */
void catalog_remove(struct catalog *c, struct feed *f, uint64_t key,
                    const Swarm__V1__TableUpdate *u);
/** catalog_remove_endpoint() - remove the record @key, whose NetworkEndpoint.task_id is @id. */
void catalog_remove_endpoint(struct catalog *c, struct catalog_network *network, uint64_t key,
                             char *id);
/** catalog_user_get(), catalog_use_get() - find or add. A use is
 * borrowed until the user's next one is added or dropped. */
struct catalog_user *catalog_user_get(struct catalog *c, uint64_t key);
struct catalog_use *catalog_use_get(struct catalog *c, struct catalog_user *user, uint64_t network);
/** catalog_use_drop() - remove @use; the user's last one takes its place. */
void catalog_use_drop(struct catalog *c, struct catalog_user *user, struct catalog_use *use);
/** catalog_user_release() - free @user if it is on no network. */
void catalog_user_release(struct catalog *c, struct catalog_user *user);
/** catalog_queue_tasks() - have catalog_work() refresh the endpoints of a service's or a node's
 * tasks. @resend: also call on_task() for each. */
void catalog_queue_tasks(struct catalog *c, uint64_t owner, bool resend);

/* catalog_node.c */
/** catalog_node_refresh() - update all records of a node, which may be gone.
 * Return: units of work. */
size_t catalog_node_refresh(struct catalog *c, uint64_t node);
/** catalog_node_refresh_use() - update its records on one network, and drop @use if it is over. */
void catalog_node_refresh_use(struct catalog *c, struct catalog_user *node,
                              struct catalog_use *use);
void catalog_node_on_change(struct catalog *c, const struct view_change *change);

#endif
