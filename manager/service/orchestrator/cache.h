/* SPDX-License-Identifier: Apache-2.0
 * cache.h - slots of services: which tasks share one, and which are to be looked at.
 *
 * Fed by orchestrator_note() alone. A service's counters are sums over its slots as they were at
 * their last evaluation (slot.c), hence they are right whenever the service has no dirty slot and
 * no sweep. A sweep makes all slots of a service dirty, a few in each step. */
#ifndef SWARM_MANAGER_SERVICE_ORCHESTRATOR_CACHE_H
#define SWARM_MANAGER_SERVICE_ORCHESTRATOR_CACHE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/list.h"
#include "common/base/map.h"
#include "common/rules/service/restart.h"
#include "common/rules/service/update.h"
#include "manager/service/orchestrator/orchestrator.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/loader.h"

/* What one step may do, so that it fits one turn of the event loop. */
#define ORCH_LOOKS_PER_STEP   1500 /* tasks, slots and services evaluated */
#define ORCH_CHANGES_PER_STEP 250
#define ORCH_NOT_BUSY         INT64_MIN
#define ORCH_BUSY             INT64_MAX

enum slot_class {
    SLOT_VACANT, /* nothing in it that should run: its number is free */
    SLOT_LIVE,   /* a task is wanted */
    SLOT_ENDED,  /* its task ended and is not restarted: still occupied */
    SLOT_DONE,   /* job: completed in this iteration */
};

enum relation { /* of a task's specification to its service's current one */
                RELATION_UNKNOWN,
                RELATION_CLEAN,
                RELATION_PLACEMENT, /* only the placement differs: clean where the node satisfies it
                                     */
                RELATION_OUTDATED,
};

enum slot_progress { /* of a slot's task of the current specification; see update.c */
                     PROGRESS_NONE,     /* there is no such task */
                     PROGRESS_UNPLACED, /* no node can take it, and no other task runs in the slot */
                     PROGRESS_ADDED,    /* the same, but it is no canary; see has_tried_current() */
                     PROGRESS_KEPT,     /* an outdated task starts first; see slot_eval.kept */
                     PROGRESS_STARTING,
                     PROGRESS_STARTED, /* it runs, or is being restarted */
                     PROGRESS_KINDS,
};

enum drain_stage {                  /* see drain.c */
                   DRAIN_PREPARING, /* a task has to leave its node, and its replacement is being prepared */
                   DRAIN_PREPARED, /* the replacement waits for it to stop, or has failed once */
                   DRAIN_NO_REPLACEMENT, /* the replacement has no node, or none is allowed */
                   DRAIN_STARTING, /* the slot is unavailable, or soon will be, until its new task runs */
                   DRAIN_DELAY, /* the new task runs, and the update delay has not passed */
                   DRAIN_STAGES,
};

struct version {
    uint64_t version;
    uint32_t tasks;
    enum relation relation;
    uint64_t relation_to; /* the service's version for which @relation holds */
};

struct svc;
struct svc_cron;
struct removal_order;
struct dependencies;
struct svc_files;

struct slot {
    struct svc *svc;
    uint64_t id;             /* slot number; node key for global services */
    struct sw_list order;    /* svc.slots */
    struct sw_list dirty;    /* svc.dirty_slots */
    struct sw_list outdated; /* svc.outdated: waits to be updated */
    uint64_t *tasks; /* keys in ascending order; points to @only while there is at most one */
    uint64_t only;
    uint32_t n_tasks;
    uint32_t failures; /* tasks of the running update that ended early */
    enum slot_class class;
    enum slot_progress progress;
    bool unplaced;       /* its only live task waits for a node */
    bool current;        /* it has, or last had, a task of the current specification */
    bool touched;        /* by the running update */
    uint32_t evaluated;  /* in this step; see orchestrator.step */
    struct sw_list busy; /* svc.busy: the update waits for it */
    int64_t busy_until_ns;
    int64_t done_ns;      /* when the update's task got to RUNNING or ended; 0: not yet */
    int64_t wake_ns;      /* of its entry in the timers, 0: none */
    struct sw_list drain; /* svc.drain */
    union {
        uint64_t drain_task;    /* DRAIN_PREPARED, DRAIN_NO_REPLACEMENT: the task to stop */
        int64_t drain_until_ns; /* other stages: when the slot is no longer waited for */
    };
};

enum svc_mode { SVC_REPLICATED, SVC_GLOBAL, SVC_JOB, SVC_GLOBAL_JOB };

struct svc {
    uint64_t key;
    const Swarm__V1__Service *msg; /* borrowed from the view; NULL: the service is gone */
    enum svc_mode mode;
    struct sw_map by_id;           /* slot id -> struct slot */
    struct sw_list slots;          /* slot.order; in order of ids, except in large services */
    struct sw_list dirty_slots;    /* slot.dirty */
    struct sw_list queued;         /* orchestrator.queue */
    struct sw_list *sweep_next;    /* in @slots: the next one to make dirty; NULL: none */
    struct removal_order *removal; /* scale.c: NULL unless a large scale-down is in progress */
    struct sw_list *removal_next;  /* in @slots: the next one to add to @removal */
    struct sw_list dirty;          /* orchestrator.dirty_svcs */
    struct sw_list global;         /* orchestrator.globals */
    struct sw_list outdated;
    struct sw_list busy; /* slots whose new task is not running yet come first */
    uint64_t free_hint;  /* no free slot number below */
    struct sw_list drain[DRAIN_STAGES];
    uint32_t n_class[4];
    uint32_t n_progress[PROGRESS_KINDS];
    uint32_t n_touched, n_outdated, n_failures, n_current;
    uint32_t needed_step; /* stop.c: the last step in which a dependent had yet to stop */
    uint32_t held_step;   /* the last step that restarted a task with an earlier specification */
    struct sw_update_settings update_settings;
    struct sw_restart_settings restart_settings;
    uint64_t failed_task;              /* newest of them */
    int64_t last_done_ns;              /* of the running update */
    bool in_place;                     /* a start-first update had to replace a task in place */
    struct dependencies *dependencies; /* dependency.c: NULL unless the service has any */
    struct sw_list dependents;         /* dependency.c: those that wait for this service */
    struct svc_files *files;           /* project_files.c: NULL without a named project volume */
    struct version *versions;
    size_t n_versions;
    struct constraint_set constraints;
    bool constraints_bad;
    bool nodes_missing;   /* global: slots for all nodes are to be made */
    uint64_t nodes_after; /* the nodes up to this key have theirs */
    int64_t wake_ns;
    struct svc_cron *cron; /* NULL unless it is a job with a schedule */
};

/* svc_is_global() - a global service or a global job: its slots are nodes. */
static inline bool svc_is_global(const struct svc *s)
{
    return s->mode == SVC_GLOBAL || s->mode == SVC_GLOBAL_JOB;
}

static inline bool svc_is_job(const struct svc *s)
{
    return s->mode == SVC_JOB || s->mode == SVC_GLOBAL_JOB;
}

struct timer {
    int64_t at_ns;
    uint64_t svc;
    uint64_t slot;
    bool of_slot;
};

struct node_mark { /* a node to be looked at */
    uint64_t key;
    bool health; /* state or availability changed: its tasks' slots */
    bool fit;    /* labels, resources ... changed: enforcer and global services */
};

struct orchestrator {
    bool stale; /* rebuild from the view */
    struct view_loader loader;
    struct orchestrator_sessions sessions;
    uint32_t step;        /* the number of the current step; never 0 during one */
    uint32_t needed_step; /* the last one in which svc.needed_step was set */
    struct sw_map svcs;
    struct sw_list dirty_svcs, globals;
    struct sw_list queue;                /* services with dirty slots or a sweep */
    struct sw_list missing_dependencies; /* dependency.c: on services that do not exist */
    bool dependencies_changed;           /* dependency.c: the indirect ones may be outdated */
    struct sw_map project_volumes;       /* project_files.c: by name */
    struct sw_map project_stacks;        /* project_files.c: by name */
    struct sw_list unread_project_svcs;  /* project_files.c: their stack may have changed */
    struct node_mark *nodes;
    size_t n_nodes, cap_nodes;
    struct sw_map live_tasks; /* node key -> the number of its tasks that have not ended */
    struct timer *timers;     /* binary heap, earliest first */
    size_t n_timers, cap_timers;
    int32_t history_limit;
    struct sw_list crons;   /* svc_cron.link */
    int64_t clock_lead_ns;  /* see orchestrator_set_clock_lead() */
    int64_t timers_lead_ns; /* the lead with which the timers of @crons were set */
};

struct svc *cache_svc(const struct orchestrator *o, uint64_t key);
struct slot *cache_slot(const struct svc *s, uint64_t id);
/** cache_slot_of() - the slot of a task, NULL when unknown. */
struct slot *cache_slot_of(const struct orchestrator *o, const Swarm__V1__Task *t);
/** cache_make_slot() - the slot, made empty and dirty when it is new. */
struct slot *cache_make_slot(struct orchestrator *o, struct svc *s, uint64_t id);
/** cache_uncount_slot() - take @slot out of the counters of its service. */
void cache_uncount_slot(const struct slot *slot);
void cache_drop_slot(struct orchestrator *o, struct slot *slot);
void cache_dirty_slot(struct orchestrator *o, struct slot *slot);
void cache_dirty_svc(struct orchestrator *o, struct svc *s);
/** cache_sweep() - evaluate all slots of @s again, a few in each step. */
void cache_sweep(struct orchestrator *o, struct svc *s);
void cache_drop_svc(struct orchestrator *o, struct svc *s);
void cache_note(void *orchestrator, const struct view_change *c);
void cache_clear(struct orchestrator *o);
/** cache_clear_some() - free a part of the cache. Return: true when it is empty. */
bool cache_clear_some(struct orchestrator *o);
struct version *cache_version(struct svc *s, uint64_t version);

/** cache_mark_node() - look at a node at the next step. */
void cache_mark_node(struct orchestrator *o, struct node_mark mark);

/** cache_wake_slot(), cache_wake_svc() - make dirty at @at_ns. */
void cache_wake_slot(struct orchestrator *o, struct slot *slot, int64_t at_ns);
void cache_wake_svc(struct orchestrator *o, struct svc *s, int64_t at_ns);
/** cache_run_timers() - make dirty whose time has come, as many as fit a step. Return: the next time, 0: none. */
int64_t cache_run_timers(struct orchestrator *o, int64_t now_ns);

#endif
