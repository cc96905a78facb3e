/* SPDX-License-Identifier: Apache-2.0
 * unsent.h - wait until the peers of a stopped container have received what it has written.
 *
 * A server that finishes its last response exits at once, while the kernel is still sending. The end of a task removes
 * its interfaces and its address, which would truncate that response. */
#ifndef SWARM_AGENT_CONTAINER_MONITOR_UNSENT_H
#define SWARM_AGENT_CONTAINER_MONITOR_UNSENT_H

struct ctr;
struct ctr_unsent; /* opaque */

/** ctr_unsent_new() - open the network namespace of the running container @ctr.
 * Return: for ctr_unsent_free(); NULL if it has none of its own, or has just exited. */
struct ctr_unsent *ctr_unsent_new(const struct ctr *ctr);
/** ctr_unsent_wait() - call @done once, later, on the loop, when no TCP connection has unacknowledged data, and at the
 * latest after CTR_DRAIN_MAX_MS. @done may free @u. */
void ctr_unsent_wait(struct ctr_unsent *u, void (*done)(void *arg), void *arg);
/** ctr_unsent_free() - done() is not called. @u may be NULL. */
void ctr_unsent_free(struct ctr_unsent *u);

#endif
