/* SPDX-License-Identifier: Apache-2.0
 * inspect.h - ask a scheduler what each filter says about a node, without placing anything.
 *
 * The scheduler must be given all changes of the view (scheduler_note(), scheduler_reset()), but
 * need not step. It can therefore exist on any manager. Pure. */
#ifndef SWARM_MANAGER_SCHEDULER_INSPECT_H
#define SWARM_MANAGER_SCHEDULER_INSPECT_H

#include "manager/scheduler/scheduler.h"

#define INSPECT_VOLUME_LOST UINT64_MAX /* the task waits for a copy that no node has */

struct inspect_query {
    const struct view *view;
    uint64_t service;
    uint64_t version;     /* of the specification to place */
    uint64_t volume_node; /* the task waits for its volume on this node; 0: it does not */
    bool redact;          /* leave out the names and values of labels */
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

/** inspect_volume_node() - the key of the node that a local volume ties the pending task @t to; 0
 * if there is none; INSPECT_VOLUME_LOST. @now_ns: wall clock. */
uint64_t inspect_volume_node(const struct scheduler *s, const struct view *v,
                             const struct view_task *t, int64_t now_ns);
/** inspect_count() - the number of the service's tasks that are assigned to @node and wanted. */
uint32_t inspect_count(const struct scheduler *s, uint64_t service, uint64_t node);
/** inspect_node() - run all filters on the node with the key @node. */
void inspect_node(const struct scheduler *s, const struct inspect_query *q, uint64_t node);

struct inspect_member {
    uint64_t service; /* key; its current specification is used */
    bool runs;        /* a task will take its resources; otherwise it only has to fit by itself */
};

/** inspect_group() - check that the node with the key @node can take a task of each of the @n
 * @members (borrowed) together.
 * Return: 0; SW_E_PRECONDITION, naming a service and the reason. */
int inspect_group(struct scheduler *s, const struct view *v, const struct inspect_member *members,
                  size_t n, uint64_t node, struct sw_err *err);

#endif
