/* SPDX-License-Identifier: Apache-2.0
 * lease.h - how long a silent node counts as alive (private to the folder). */
#ifndef SWARM_MANAGER_DISPATCHER_LEASE_H
#define SWARM_MANAGER_DISPATCHER_LEASE_H

#include <stdint.h>

struct dispatcher;
struct session;

void leases_start(struct dispatcher *d);
void leases_stop(struct dispatcher *d);
int64_t lease_heartbeat_ms(const struct dispatcher *d);
void session_touch(struct session *s); /* the node lives: renew its lease */
/* dispatcher_look() - mark the nodes whose lease has expired as down. Time during which this
 * process was stalled is not counted against any lease. @now_ns is monotonic. */
void dispatcher_look(struct dispatcher *d, int64_t now_ns);

#endif
