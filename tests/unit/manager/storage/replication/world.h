/* SPDX-License-Identifier: Apache-2.0
 * world.h - the control loops with three model nodes, which run the real decisions against the model
 * of DRBD. Every tick checks the guarantees of drbd_write(). */
#ifndef SWARM_TESTS_UNIT_MANAGER_STORAGE_REPLICATION_WORLD_H
#define SWARM_TESTS_UNIT_MANAGER_STORAGE_REPLICATION_WORLD_H

#include "manager/storage/replication/request.h"
#include "tests/sim/model.h"
#include "tests/sim/replication/drbd.h"

#define WORLD_VOLUMES 16

struct world_volume {
    char id[17];
    char name[32];
    struct drbd drbd;
    uint64_t file_system_bytes;
    uint64_t copied_out;
    bool grows;
    uint64_t used_bytes, inodes; /* of its files */
    bool cannot_attach[DRBD_NODES];
    uint64_t promoted_ns[DRBD_NODES]; /* of the stored order; the model of DRBD omits both */
    uint64_t confirmed_ns[DRBD_NODES];
};

struct world_node {
    uint64_t key;
    Swarm__V1__ReplicaOrders *orders;
    bool off;
    bool isolated;
    bool disk_failed; /* it can neither attach nor store an order */
    bool disk_full;   /* its images can't grow */
    const char *unsupported;
    const char *copy_error;  /* copying the files of a conversion fails with it; or NULL */
    const char *start_error; /* it rejects each task with it; or NULL */
    bool blames_the_image;   /* the code of that error is SW_REASON_NOT_RUNNABLE */
    bool fs_error;           /* until it unmounts a volume */
    enum replica_step stuck; /* a step that never ends there; REPLICA_WAIT: none */
    uint64_t free_bytes;
    bool counts_images; /* they are subtracted from @free_bytes */
};

struct world {
    struct model m;
    struct replicator *replicator;
    struct world_node nodes[DRBD_NODES];
    struct world_volume volumes[WORLD_VOLUMES];
    size_t n_volumes;
    bool marked[DRBD_NODES]; /* the node's orders are to be sent */
    unsigned delay_percent;  /* the chance that a step or a message waits for the next tick */
    bool long_resync;        /* no resynchronization ends while this is set */
    unsigned used_percent;
    uint64_t needed_bytes; /* by the files of a conversion or an import */
    /* Adds what the model of DRBD does not know to each report; or NULL. @order may be NULL. */
    void (*edit_report)(int node, const Swarm__V1__ReplicaOrder *order,
                        Swarm__V1__ReplicaReport *r);
};

/** world_init() - a cluster of DRBD_NODES nodes without volumes; release with world_fini(). */
void world_init(struct world *w, uint64_t seed);
void world_fini(struct world *w);
/** world_tick() - run for a quarter of a second. */
void world_tick(struct world *w);
void world_run(struct world *w, unsigned seconds);
void world_new_leader(struct world *w);
/** world_restore() - put back @record (NULL: none) for the volume @name, as a restore of the store does. */
void world_restore(struct world *w, const char *name, const Swarm__V1__ReplicatedVolume *record);

/** world_power() - switch @node, an index into @w->nodes, on or off. Off is a power failure. */
void world_power(struct world *w, int node, bool on);
void world_isolate(struct world *w, int node, bool isolated);
void world_fail_disk(struct world *w, int node);
/** world_repair() - end all faults of @node, and its drain. */
void world_repair(struct world *w, int node);
/** world_rejoin() - remove the node, and let its machine join under a new key. */
void world_rejoin(struct world *w, int node);
/** world_replace() - the machine's join replaces its node. It is off until world_power(). */
void world_replace(struct world *w, int node);
/** world_clone() - give @clone, which is off and has no copies, the disks that @original has now. */
void world_clone(struct world *w, int original, int clone);
/** world_take_over() - the join of @clone replaces the node of @original, which is off and gets a new node. */
void world_take_over(struct world *w, int original, int clone);
/** world_list_local() - let @node list only the local volume @name, or none if that is NULL. */
void world_list_local(struct world *w, int node, const char *name);

/** world_index() - the index of the node with @key; -1 if there is none. */
int world_index(const struct world *w, uint64_t key);

#endif
