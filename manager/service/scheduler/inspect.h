/* SPDX-License-Identifier: Apache-2.0
 * inspect.h - ask a scheduler what each filter says about a node, without placing anything.
 *
 * The scheduler must be given all changes of the view (scheduler_note(), scheduler_reset()), but
 * need not step. It can therefore exist on any manager. Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_INSPECT_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_INSPECT_H

#include "manager/service/scheduler/scheduler.h"

#define INSPECT_VOLUME_LOST        UINT64_MAX       /* the task waits for a copy that no node has */
#define INSPECT_VOLUME_UNAVAILABLE (UINT64_MAX - 1) /* it waits for a replicated volume */

struct inspect_volume { /* that a pending task waits for */
    uint64_t
        node; /* the key of the node that has it; a constant above; 0: the task does not wait */
    char name[256]; /* empty unless it is a local volume */
};

struct inspect_query {
    const struct view *view;
    uint64_t service;
    uint64_t version; /* of the specification to place */
    struct inspect_volume volume;
    bool redact; /* leave out the names and values of labels */
    /** refuses() - called for each filter that rejects the node. Both texts are borrowed. */
    void (*refuses)(void *arg, const char *filter, const char *reason);
    void *arg;
};

/** inspect_load() - do a bounded part of filling the tables. Return: true when they are complete.
 * The functions below need that, with no change of the view since. */
bool inspect_load(struct scheduler *s, const struct view *v);
/** inspect_unload() - do a bounded part of emptying the tables. Return: true when scheduler_free()
 * has little left to do. */
bool inspect_unload(struct scheduler *s);

/** inspect_waits_for_volume() - true if the leader has left @t pending because it cannot run where its
 * data is. The waits for a move and for a task that is stopping do not count. */
bool inspect_waits_for_volume(const Swarm__V1__Task *t);
/** inspect_volume() - the volume that ties the pending task @t to a node. @now_ns: wall clock. */
struct inspect_volume inspect_volume(const struct scheduler *s, const struct view *v,
                                     const struct view_task *t, int64_t now_ns);
/** inspect_count() - the number of the service's tasks that are assigned to @node and wanted. */
uint32_t inspect_count(const struct scheduler *s, uint64_t service, uint64_t node);
/** inspect_count_all() - likewise for the tasks of all services. */
uint32_t inspect_count_all(const struct scheduler *s, uint64_t node);
/** inspect_allows() - true if the constraints and platforms of @service allow the node with the key @node. */
bool inspect_allows(const struct scheduler *s, const struct view *v, uint64_t service,
                    uint64_t node);
/** inspect_node() - run all filters on the node with the key @node. */
void inspect_node(const struct scheduler *s, const struct inspect_query *q, uint64_t node);

struct inspect_member {
    uint64_t service; /* key; its current specification is used */
    bool runs;        /* a task will take its resources; otherwise it only has to fit by itself */
};

/** inspect_group() - check that the node with the key @node can take a task of each of the @n
 * @members (borrowed) together.
 * Return: 0; SW_E_PRECONDITION, naming a service and the reason. */
[[nodiscard]] int inspect_group(struct scheduler *s, const struct view *v,
                                const struct inspect_member *members, size_t n, uint64_t node,
                                struct sw_err *err);

#endif
