/* SPDX-License-Identifier: Apache-2.0
 * scheduler_priv.h - what scheduler.c and attempt.c share. Private to this folder. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_SCHEDULER_PRIV_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_SCHEDULER_PRIV_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/list.h"
#include "common/base/map.h"
#include "common/rules/task_status.h"
#include "manager/service/scheduler/filter.h"
#include "manager/service/scheduler/nodes.h"
#include "manager/service/scheduler/place.h"
#include "manager/service/scheduler/policy/policy.h"
#include "manager/service/scheduler/policy/reboots.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/service/scheduler/specs.h"
#include "manager/service/scheduler/stopping_writers.h"
#include "manager/view/loader.h"
#include "manager/view/txn.h"
#include "manager/volume/host_name/tracker.h"
#include "manager/volume/tracker.h"

struct tentative {
    uint64_t task;
    struct spec *spec;
    uint32_t node;
    Swarm__V1__GenericResource **generic;
    size_t n_generic;
};

struct scheduler {
    struct nodes nodes;
    struct specs specs;
    struct place_cache places;
    struct policies policies;
    struct mover mover;
    struct reboots reboots;
    struct host_name_tracker host_names;
    struct volume_tracker volumes;
    int64_t volume_retry_ns; /* when the first wait for a volume ends; 0: never */
    struct stopping_writers writers;
    struct sw_map tentative; /* task -> struct tentative */
    struct sw_list dirty;    /* spec.dirty: to be tried */
    struct sw_list blocked;  /* spec.blocked: fitted nowhere */
    bool stale;              /* rebuild from the view */
    struct view_loader loader;
    bool hurry; /* the last step exhausted its budget */
    bool event; /* something was freed or a node changed since the last step */
};

struct attempt {
    struct scheduler *s;
    struct filter_run f;
    struct service_specs *svc;
    struct spec *spec;
    int64_t now_ns;
    struct txn *txn;
    uint32_t most; /* skip nodes that already have more than this many tasks of the service */
    /* output: the service's task count on the node of a deferred task; 0 if none was deferred */
    uint32_t put_off;
    bool full; /* output: no node could take another ordinary task */
};

/** attempt_is_held() - true if @vt has to wait, whichever node has room. Otherwise @primary is the node of its
 * replicated volumes, or 0. A task that waits for a stopping one is bound to its data meanwhile. */
bool attempt_is_held(struct attempt *a, const struct view_task *vt, uint64_t *primary,
                     enum sw_task_reason *reason, struct sw_buf *why);
/** one_off_place() - assign or reject the one-off task @vt of the service of @a. Return: false if it has to wait. */
bool one_off_place(struct attempt *a, const struct view_task *vt);

/** sched_earlier() - the earlier of two times, where 0 means never. */
static inline int64_t sched_earlier(int64_t a_ns, int64_t b_ns)
{
    return a_ns == 0 || (b_ns != 0 && b_ns < a_ns) ? b_ns : a_ns;
}

/** sched_load() - do a bounded part of filling the tables from @v, if they are stale. Return: true
 * when they are complete. */
bool sched_load(struct scheduler *s, const struct view *v);

/** attempt_run() - try at most @budget of the specification's pending tasks; decisions go to
 * @a->txn. Return: what it cost of the budget. */
size_t attempt_run(struct attempt *a, size_t budget);

/**
 * sched_charge() - count a task against @node; index into s->nodes
 * @generic: borrowed for the call
 * @active:  it counts as one of the service's tasks there
 */
void sched_charge(struct scheduler *s, struct spec *spec, uint32_t node,
                  Swarm__V1__GenericResource *const *generic, size_t n_generic, bool active);
/** sched_reserve() - pick the generic resources for a task of @t->spec on @t->node, and charge it. */
void sched_reserve(struct scheduler *s, struct tentative *t);
/** sched_unreserve() - release the charge of @t and free its generic resources. */
void sched_unreserve(struct scheduler *s, struct tentative *t);

#endif
