/* SPDX-License-Identifier: Apache-2.0
 * address_loop.h - run the decisions of manager/service/address on the leader, and exchange orders and
 * reports with the nodes. Without a floating address, its timer never runs. */
#ifndef SWARM_MANAGER_DAEMON_ADDRESS_LOOP_H
#define SWARM_MANAGER_DAEMON_ADDRESS_LOOP_H

struct manager;
struct address_loop; /* opaque */

/** address_loop_new() - @m is borrowed, and must have its dispatcher. */
struct address_loop *address_loop_new(struct manager *m);
/** address_loop_wake() - this manager has become the leader. */
void address_loop_wake(struct address_loop *l);
/** address_loop_stop() - call it before the dispatcher is freed. */
void address_loop_stop(struct address_loop *l);
/** address_loop_free() - call it after the proposer was freed. */
void address_loop_free(struct address_loop *l);

#endif
