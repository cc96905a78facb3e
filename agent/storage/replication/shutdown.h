/* SPDX-License-Identifier: Apache-2.0
 * shutdown.h - take the copies down while swarmd is not running (swarmd --stop-all).
 *
 * Nothing can resume a suspended volume then, and neither its containers nor the machine could stop. A
 * volume may become suspended at any time, for example when the other node shuts down too. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_SHUTDOWN_H
#define SWARM_AGENT_STORAGE_REPLICATION_SHUTDOWN_H

struct replication_shutdown; /* opaque */

/** replication_shutdown_begin() - start a thread that kills the users of each suspended volume and fails
 * its I/O. Call it before the containers are stopped. The arguments are copied.
 * Return: a handle for replication_shutdown_end(); NULL if the node has no copy. */
struct replication_shutdown *replication_shutdown_begin(const char *state_dir, const char *run_dir,
                                                        const char *cgroup_parent);

/** replication_shutdown_end() - unmount and remove all devices, and free @s, which may be NULL. Call it after
 * the containers have stopped, and before swarm-netd does. It blocks, and logs failures. */
void replication_shutdown_end(struct replication_shutdown *s);

#endif
