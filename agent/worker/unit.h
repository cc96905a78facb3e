/* SPDX-License-Identifier: Apache-2.0
 * unit.h - one task of this node: its machine, and the container that is made for it. Private to
 * the folder. */
#ifndef SWARM_AGENT_WORKER_UNIT_H
#define SWARM_AGENT_WORKER_UNIT_H

#include <sys/utsname.h>

#include "agent/container/ctr.h"
#include "agent/task/task.h"
#include "agent/worker/contents.h"
#include "agent/worker/db.h"
#include "agent/worker/log_tail.h"
#include "agent/worker/translate.h"
#include "agent/worker/volume_wait.h"
#include "agent/worker/worker.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/io/timer.h"

struct unit {
    struct sw_list link; /* worker.units */
    struct worker *w;
    uint64_t key;
    struct task *task;           /* NULL until its container is found again */
    struct ctr *ctr;             /* NULL: nothing was ordered for it yet, or it is removed */
    struct contents *contents;   /* until the container is made; NULL: none */
    struct log_tail *words;      /* while they are read; the machine waits for its stop */
    struct contents *reloading;  /* new ones for a container that runs; NULL: none */
    struct volume_user *volumes; /* NULL: it writes to no named volume */
    uint64_t signals_due;        /* as of AssignedTask */
    struct sw_timer step;        /* when the machine wants to be called again */
    struct sw_timer answer;      /* to orders that came to no container */
    unsigned unanswered;         /* those: SW_BIT() of enum ctr_op */
    struct sw_err refusal;       /* why there is none */
    /* of before a restart, until there is a machine */
    Swarm__V1__AssignedTask *old_task;
    Swarm__V1__TaskStatus *old_status;
};

struct worker {
    struct worker_options o;
    char *hostname;
    struct utsname machine;
    struct db db;
    struct sw_list units;
    struct sw_map by_key;
    struct sw_map volumes; /* by name; see volume_wait.c */
    uint64_t volume_seq;   /* orders the stops and starts of tasks with volumes */
    bool started;
    Swarm__V1__Assignments *waiting; /* came before the start was done */
    void (*start_done)(void *arg);
    void *start_arg;
    void (*forget_done)(void *arg);
    void *forget_arg;
    struct sw_timer forget_limit;
};

struct unit *unit_new(struct worker *w, uint64_t key);
/* unit_run() - let the machine act; frees the unit when its task is gone. */
void unit_run(struct unit *u);
void unit_free(struct unit *u);
/* unit_answer() - in a later turn, to an order that needs no container. */
void unit_answer(struct unit *u, enum ctr_op order);
/* unit_node() - this node, for placeholders; borrowed from the worker. */
struct template_node unit_node(const struct worker *w);
/* unit_save() - its task, to the node's file. */
void unit_save(struct unit *u);
/* unit_ask_contents() - contents_new() for its task; @done gets the unit. */
int unit_ask_contents(struct unit *u, struct contents **out,
                      void (*done)(void *arg, const struct sw_err *err), struct sw_err *err);

/* unit_reload.c: note what @next changes, before it is taken; begin with what is due; forget that. */
void unit_note_revisions(struct unit *u, const Swarm__V1__AssignedTask *next);
void unit_reload(struct unit *u);
void unit_reloaded(struct unit *u);

/* unit_exec.c: the machine's orders, and what its container tells. */
extern const struct task_exec_ops unit_ops;
extern const struct ctr_ops unit_ctr_ops;

/* adopt.c */
void adopt_all(struct worker *w);

void worker_unit_gone(struct worker *w); /* a unit was freed */

#endif
