/* SPDX-License-Identifier: Apache-2.0
 * task_receiver.h - assemble assignments from their pieces, and hand them out in slices. Pure.
 *
 * Nothing is handed out before the last piece of a set has arrived. The slices then have the
 * removals first, then the tasks that must stop, and then the others, so that a task that starts can
 * wait for the volumes of one that stops. Each task in a slice has its specification. */
#ifndef SWARM_AGENT_CLUSTER_SESSION_TASK_RECEIVER_H
#define SWARM_AGENT_CLUSTER_SESSION_TASK_RECEIVER_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/map.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define TASK_SLICE_MAX   16 /* tasks and removals */
#define TASK_SLICE_BYTES ((size_t)512 * 1024)

struct task_common;

struct task_item {
    uint64_t key;
    Swarm__V1__AssignedTask *task; /* NULL for a removal */
    struct task_common *common;    /* holds a reference; may be NULL */
};

struct task_queue {
    struct task_item *items;
    size_t n, cap;
    size_t next; /* the first item that has not been handed out */
};

struct task_receiver { /* {0} is the state at the start of a session */
    struct sw_map common;
    struct task_queue queues[3]; /* removals, stops, the others */
    bool complete;
    enum { TASKS_IDLE, TASKS_RECEIVING, TASKS_READY } state;
};

/* A slice owns its contents, so it stays valid if the receiver is reset. */
struct task_slice {
    Swarm__V1__Assignments assignments;
    struct task_item items[TASK_SLICE_MAX];
    size_t n_items;
    Swarm__V1__AssignedTask tasks[TASK_SLICE_MAX];
    Swarm__V1__AssignedTask *pointers[TASK_SLICE_MAX];
    uint64_t removed[TASK_SLICE_MAX];
};

/** task_receiver_reset() - the session has ended: free everything. */
void task_receiver_reset(struct task_receiver *r);
/** task_receiver_take() - add a piece; its tasks and common entries are moved out of @a. No slices
 * may be waiting. Return: 0; SW_E_PROTOCOL, after which the session must end. */
[[nodiscard]] int task_receiver_take(struct task_receiver *r, Swarm__V1__Assignments *a,
                                     struct sw_err *err);
bool task_receiver_has_slice(const struct task_receiver *r);
/** task_receiver_slice() - take the next slice. Release @out with task_slice_fini(). */
void task_receiver_slice(struct task_receiver *r, struct task_slice *out);
/** task_slice_fini() - legal on a zeroed struct. */
void task_slice_fini(struct task_slice *slice);

#endif
