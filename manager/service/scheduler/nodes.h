/* SPDX-License-Identifier: Apache-2.0
 * nodes.h - the scheduler's table of nodes: what each has and what is used of it.
 *
 * An index into the table is given at a node's first sight and never used again for another one. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_NODES_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_NODES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/map.h"
#include "manager/service/scheduler/plugin_volumes.h"
#include "manager/service/scheduler/specs.h"
#include "swarm/v1/objects.pb-c.h"

#define NODES_NONE         UINT32_MAX
#define NODES_CHANGES_KEPT 4096

struct node_claim { /* of a generic resource */
    char *kind;
    char *value; /* "" for a discrete one */
    int64_t count;
};

struct node_rare {
    uint64_t key;
    const Swarm__V1__Node *msg; /* borrowed from the view; NULL: the node is gone */
    uint32_t prevents;          /* of all its problems, which take two cache misses to reach */
    struct node_claim *claims;
    size_t n_claims;
    struct host_port *ports; /* host-mode ports in use; one entry a user */
    size_t n_ports;
};

struct nodes { /* all zero: empty */
    size_t n, cap;
    int64_t *total_cpu, *total_mem;
    int64_t *used_cpu, *used_mem; /* reservations of tasks assigned and not ended */
    uint32_t *active;             /* such tasks that are still wanted */
    bool *ready;
    struct node_rare *rare;
    struct sw_map index; /* key -> index + 1 */
    uint64_t n_changes;  /* of any node, including its charges */
    uint32_t *changed;   /* the nodes of the last NODES_CHANGES_KEPT changes, as a ring */
    struct plugin_volume_index plugin_volumes;
};

/** nodes_changed() - the node of change number @i, which must still be kept. */
static inline uint32_t nodes_changed(const struct nodes *t, uint64_t i)
{
    return t->changed[i % NODES_CHANGES_KEPT];
}

/** nodes_can_catch_up() - true if the changes from number @seen on are kept, and going through them
 * costs no more than a pass over all nodes. */
static inline bool nodes_can_catch_up(const struct nodes *t, uint64_t seen)
{
    return t->n_changes - seen <= NODES_CHANGES_KEPT && t->n_changes - seen <= t->n;
}

/** nodes_is_ready() - true if @n is ready and neither paused nor drained. */
bool nodes_is_ready(const Swarm__V1__Node *n);

void nodes_fini(struct nodes *t);
/** nodes_put() - a node is new or changed. @n: borrowed until the next call for it. */
void nodes_put(struct nodes *t, const Swarm__V1__Node *n);
void nodes_del(struct nodes *t, uint64_t key);
uint32_t nodes_find(const struct nodes *t, uint64_t key); /* NODES_NONE when absent */

/* What one task takes of a node. */
struct node_load {
    const struct spec *spec;
    Swarm__V1__GenericResource *const *generic; /* as assigned */
    size_t n_generic;
    bool active; /* desired at most COMPLETE */
};

/** nodes_charge() - @load is there now. */
void nodes_charge(struct nodes *t, uint32_t i, const struct node_load *load);
void nodes_release(struct nodes *t, uint32_t i, const struct node_load *load);

/** nodes_generic_total(), nodes_generic_free() - how many generic resources node @i offers that
 * have the kind of @want, and its name if it has one; and how many of those are not assigned to a task. */
int64_t nodes_generic_total(const struct nodes *t, uint32_t i,
                            const Swarm__V1__GenericResource *want);
int64_t nodes_generic_free(const struct nodes *t, uint32_t i,
                           const Swarm__V1__GenericResource *want);
/** nodes_generic_fits() - are enough of every generic resource of @spec free? */
bool nodes_generic_fits(const struct nodes *t, uint32_t i, const struct spec *spec);
/** nodes_generic_pick() - choose them. @out, @n_out: returned, appended to a task's
 * assigned_generic with pb_add(). */
void nodes_generic_pick(const struct nodes *t, uint32_t i, const struct spec *spec, size_t *n_out,
                        Swarm__V1__GenericResource ***out);
/** nodes_port_free() - true if no task on node @i has a host-mode port that conflicts with @port. */
bool nodes_port_free(const struct nodes *t, uint32_t i, const struct host_port *port);
/** nodes_load_permille() - the larger of reserved CPU and memory shares. */
uint32_t nodes_load_permille(const struct nodes *t, uint32_t i);

#endif
