/* SPDX-License-Identifier: Apache-2.0
 * replication.h - this node's copies of replicated volumes. Loop thread only. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_REPLICATION_H
#define SWARM_AGENT_STORAGE_REPLICATION_REPLICATION_H

#include "common/base/err.h"
#include "swarm/v1/replication.pb-c.h"

struct ctr_table;
struct net;
struct replication; /* opaque */
struct uv_loop_s;
struct volumes;

struct replication_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;
    const char *run_dir;
    const char *cgroup_parent; /* as in container_host_options, but not NULL */
    struct net *net;
    struct volumes *volumes;
    struct ctr_table *ctr_table;
    /** check_policy() - may the node exchange volumes with others? Return: 0, or a negative code. */
    int (*check_policy)(void *arg, struct sw_err *err);
    /** report() - send @reports (borrowed) to the leader, if there is a session. */
    void (*report)(void *arg, const Swarm__V1__ReplicaReports *reports);
    void *arg;
};

/** replication_new() - load the copies. Nothing is changed until the first replication_assign(). Call it before
 * the containers are adopted. @o is copied. Returned; release with replication_free(). */
struct replication *replication_new(const struct replication_options *o);
/** replication_free() - the devices and their mounts stay, for the next swarmd. */
void replication_free(struct replication *all);

/** replication_assign() - follow @orders (copied), and answer with a report. NULL means that the cluster has no
 * replicated volume, or that the node has left it: its copies are then taken down, but kept. */
void replication_assign(struct replication *all, const Swarm__V1__ReplicaOrders *orders);
/** replication_note_rollback() - the machine was rolled back with its memory. Each copy is taken down without
 * closing its pairing, and its users are killed. It stays down until the next replication_assign(). */
void replication_note_rollback(struct replication *all);

#endif
