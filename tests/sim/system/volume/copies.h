/* SPDX-License-Identifier: Apache-2.0
 * copies.h - the simulated agent/volume: the copies of local volumes on the disks of all nodes.
 *
 * The content of a copy is the set of writes that it has received. Copies survive reboots and rejoins,
 * and are never freed. Arguments are borrowed. */
#ifndef SWARM_TESTS_SIM_SYSTEM_VOLUME_COPIES_H
#define SWARM_TESTS_SIM_SYSTEM_VOLUME_COPIES_H

#include "tests/sim/system/cluster.h"

#define WRITES_MAX 4096 /* in one run */

struct copy {
    struct copy *next;
    const struct node *node;
    uint64_t node_key; /* that the host had when it got the copy, or 0 */
    const char *name;
    Swarm__V1__VolumeIdentity *identity;
    bool has_write[WRITES_MAX];
    int64_t deleted_ns;   /* 0 while it exists */
    int64_t ordered_ns;   /* when the node was told to delete it */
    const char *moved_to; /* hostname, if a move has deleted it */
};

extern struct copy *copies; /* newest first, including the deleted ones */

/** copy_find() - the existing copy of the volume @name on @n, or NULL. */
struct copy *copy_find(const struct node *n, const char *name);
/** copy_clone() - a duplicate of @c, which no node has until copy_install(). */
struct copy *copy_clone(const struct copy *c);
void copy_install(struct copy *c, const struct node *n);
/** copy_delete() - delete @c after its move to the node with the hostname @target, or NULL for a prune. */
void copy_delete(struct copy *c, const char *target, int64_t ordered_ns);

/** copies_describe() - add the volumes of @n to @d. */
void copies_describe(const struct node *n, Swarm__V1__NodeDescription *d);
/** copies_provide() - create the missing volumes of @spec. Return: 0; SW_E_CONFLICT during a move. */
int copies_provide(const struct node *n, const Swarm__V1__ContainerSpec *spec, struct sw_err *err);
/** copies_check_not_moved() and the next two - for struct worker_options. */
int copies_check_not_moved(void *node, const char *name, struct sw_err *err);
int copies_check_claim(void *node, const Swarm__V1__VolumeClaim *claim, struct sw_err *err);
void copies_store_claim(void *node, const Swarm__V1__VolumeClaim *claim);

#endif
