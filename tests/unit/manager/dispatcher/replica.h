/* SPDX-License-Identifier: Apache-2.0
 * replica.h - what a node knows after the messages that it has received, and its comparison with
 * tables built from the view. A violation of the protocol aborts the program. */
#ifndef SWARM_TESTS_UNIT_MANAGER_DISPATCHER_REPLICA_H
#define SWARM_TESTS_UNIT_MANAGER_DISPATCHER_REPLICA_H

#include "agent/cluster/session/table_receiver.h"
#include "manager/view/view.h"

enum { REPLICA_ENDPOINTS, REPLICA_SERVICES, REPLICA_NODES, REPLICA_KINDS };

struct replica_table {
    void *settings;
    struct sw_map entries[REPLICA_KINDS]; /* messages, by key or by the hash of their id */
};

struct replica_slot { /* a table and its unfinished copy */
    struct replica_table live, copy;
    bool copying;
    uint64_t version;
};

struct replica {            /* {0} knows nothing */
    struct sw_map networks; /* struct replica_slot */
    struct replica_slot keys, node_list;
    struct sw_map tasks;
    unsigned copies;       /* complete copies of tables that were begun */
    unsigned refuse_diffs; /* so many network updates are refused */
};

/** replica_sink - its argument is the replica. */
extern const struct table_sink replica_sink;

void replica_fini(struct replica *r);
/** replica_on_down() - implements session_options.on_down. */
void replica_on_down(struct replica *r, const Swarm__V1__SessionDown *down);
/** replica_count() - entries of one kind in a network's table; 0 if the network is unknown. */
size_t replica_count(const struct replica *r, uint64_t network, unsigned kind);

struct replica_expect {
    uint64_t node;
    bool large; /* the cluster has more nodes than dispatcher_options.small_cluster */
};

/** replica_check() - Return: NULL if @r is what the view says; otherwise what differs. */
const char *replica_check(const struct replica *r, const struct view *v,
                          const struct replica_expect *expect);

#endif
