/* SPDX-License-Identifier: Apache-2.0
 * unit.h - a unit is one task of this node: its state machine and its container. Private to the
 * folder. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_UNIT_H
#define SWARM_AGENT_CLUSTER_WORKER_UNIT_H

#include <sys/utsname.h>

#include "agent/cluster/task/task.h"
#include "agent/cluster/worker/contents.h"
#include "agent/cluster/worker/db.h"
#include "agent/cluster/worker/devices.h"
#include "agent/cluster/worker/log_tail.h"
#include "agent/cluster/worker/resource_wait.h"
#include "agent/cluster/worker/slot_volumes.h"
#include "agent/cluster/worker/task_lease.h"
#include "agent/cluster/worker/translate.h"
#include "agent/cluster/worker/volume_wait.h"
#include "agent/cluster/worker/worker.h"
#include "agent/container/ctr.h"
#include "common/base/list.h"
#include "common/base/map.h"
#include "common/io/timer.h"

struct unit_one_off { /* see unit_one_off.c */
    struct worker_client *client;
    int64_t deadline_ns; /* for a start; by sw_mono_ns(). 0 until the task waits for its client */
    bool may_start, has_left;
};

struct unit {
    struct sw_list link;     /* worker.units */
    struct sw_list unlisted; /* worker.unlisted, while it waits to be forgotten */
    struct worker *w;
    uint64_t key;
    uint64_t listed;            /* the last complete assignment that had it; see worker.completes */
    struct task *task;          /* NULL until adoption is complete */
    struct ctr *ctr;            /* NULL before the first prepare and after the removal */
    struct contents *contents;  /* secrets and configs, until the sandbox is created; or NULL */
    struct log_tail *log_tail;  /* set while the log is read, which delays task_on_stopped() */
    struct contents *reloading; /* new secrets and configs for an existing sandbox, or NULL */
    struct volume_user *volumes;         /* NULL if it writes to no named volume */
    uint64_t signals_due;                /* see AssignedTask.signals_due */
    struct sw_timer step;                /* calls task_step() at the time it asked for */
    struct sw_timer answer;              /* answers operations on a task without a container */
    unsigned unanswered;                 /* SW_BIT() of each such enum ctr_op */
    struct sw_err refusal;               /* why no container could be allocated */
    struct sw_list requests;             /* of clients, to stop or remove the container */
    bool has_image;                      /* a prepare has found the image */
    bool removing;                       /* ctr_remove() has not been answered yet */
    bool holds_resources;                /* see resource_wait.h */
    struct sw_list resource_link;        /* worker.resource_holders or worker.resource_waiters */
    struct delayed_start *delayed_start; /* see unit_volumes.c; or NULL */
    bool start_canceled;                 /* a stop has canceled @delayed_start */
    struct sw_list installations;        /* see unit_project.c */
    bool project_ended;                  /* the others with its project volumes know of its end */
    bool files_due;                      /* see AssignedTask.files_due */
    struct slot_volumes slots;
    struct sw_timer examination; /* see unit_end.c */
    int64_t stopped_ns;          /* when that began, by sw_mono_ns() */
    struct task_lease lease;
    struct unit_one_off one_off;
    struct unit_proxy *proxy;   /* see unit_proxy.c; NULL for other tasks */
    struct unit_listen *listen; /* see listen/unit_listen.c; or NULL */
    struct unit_writes *writes; /* see files/unit_writes.c; or NULL */
    /* Loaded from the database, and kept until @task is created. */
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
    struct sw_map volumes;           /* by name; see volume_wait.c */
    uint64_t volume_seq;             /* orders the stops and starts of tasks with volumes */
    Swarm__V1__Resources *offered;   /* the node's generic resources */
    struct sw_list resource_holders; /* see resource_wait.c */
    struct sw_list resource_waiters;
    struct task_leases leases;
    bool started;
    uint64_t completes;      /* complete assignments so far */
    struct sw_list unlisted; /* units that are forgotten a few in each turn of the loop */
    struct sw_timer forget_more;
    Swarm__V1__Assignments *waiting; /* received before adoption was complete */
    void (*start_done)(void *arg);
    void *start_arg;
    void (*forget_done)(void *arg);
    void *forget_arg;
    struct sw_timer forget_limit;
};

struct unit *unit_new(struct worker *w, uint64_t key);
/* unit_run() - run the task's state machine. Frees the unit if the task is gone. */
void unit_run(struct unit *u);
void unit_free(struct unit *u);
/* unit_answer() - complete @op in a later loop iteration, for a task without a container. */
void unit_answer(struct unit *u, enum ctr_op op);
/* unit_info() - ctr_get_info() of its container. Without one, the stage is CTR_IDLE and the rest is 0. */
struct ctr_info unit_info(const struct unit *u);
/* unit_has_process() - true if its container's process has been started and has not exited. */
bool unit_has_process(const struct unit *u);
/* unit_container() - the specification as it was assigned; borrowed, never NULL. */
const Swarm__V1__ContainerSpec *unit_container(const struct unit *u);
/* unit_node() - this node's values for templates; borrowed from the worker. */
struct template_node unit_node(const struct worker *w);
/* unit_save() - write the task to the database. */
void unit_save(struct unit *u);
/* unit_ask_contents() - contents_new() for the unit's task. The argument of @done is the unit. */
[[nodiscard]] int unit_ask_contents(struct unit *u, struct contents **out,
                                    void (*done)(void *arg, const struct sw_err *err),
                                    struct sw_err *err);

/* unit_reload.c */
/** unit_note_revisions() - before task_update(), record the signals that new revisions of secrets
 * and configs in @next call for. */
void unit_note_revisions(struct unit *u, const Swarm__V1__AssignedTask *next);
/** unit_reload() - begin fetching the new contents, if a reload is due and possible. */
void unit_reload(struct unit *u);
/** unit_reloaded() - mark the reload as no longer due. */
void unit_reloaded(struct unit *u);

/* unit_project.c */
/** unit_project_install() - update the volumes of the task's project mounts, of which it must have one, and
 * then call ctr_files_ready(). */
void unit_project_install(struct unit *u);
/** unit_project_cancel() - give up the updates that are in progress, if any. */
void unit_project_cancel(struct unit *u);
/** unit_project_note_decision() - before task_update() with @next: set files_due where the leader has decided anew. */
void unit_project_note_decision(struct unit *u, const Swarm__V1__AssignedTask *next);
/** unit_project_update() - if it is due, begin to give the volumes of a running task the files that it decides. */
void unit_project_update(struct unit *u);

/* unit_proxy.c connects the task of the HTTPS proxy to its controller, agent/https/proxy. Unless noted,
 * the functions do nothing for other tasks. */
/** unit_is_proxy() - whether the managers have assigned the task as the proxy. */
bool unit_is_proxy(const struct unit *u);
/** unit_proxy_ask_files(), unit_proxy_files() - ctr_ops.ask_files() and files(), only for the proxy. */
[[nodiscard]] int unit_proxy_ask_files(struct unit *u);
const struct container_file *unit_proxy_files(const struct unit *u, size_t *n);
void unit_proxy_drop_files(struct unit *u);
/** unit_proxy_started() - its process was started or adopted. It is healthy once it has been filled. */
void unit_proxy_started(struct unit *u);
void unit_proxy_stopping(struct unit *u);
/** unit_proxy_exited() - Return: true if the container is started again, and the task goes on. */
bool unit_proxy_exited(struct unit *u);
void unit_proxy_free(struct unit *u);

/* unit_one_off.c */
/** unit_one_off_hold() - before task_step(): keep a one-off task from running without its client. */
void unit_one_off_hold(struct unit *u);
/** unit_one_off_tell() - tell the client, if there is one, that the task has ended. @status: see worker_client.ended(). */
void unit_one_off_tell(struct unit *u, const Swarm__V1__TaskStatus *status);

/* unit_request.c */
/** unit_of_container() - the unit whose container has the full ID @container_id, or NULL. */
struct unit *unit_of_container(const struct worker *w, const char *container_id);
/** unit_serve_requests() - after task_step(), go on with the requests that waited for the task to
 * end, and answer those that are complete. */
void unit_serve_requests(struct unit *u);
/** unit_cancel_requests() - fail the remaining requests, before the unit is freed. */
void unit_cancel_requests(struct unit *u);
/** unit_keep_volumes() - move the anonymous volumes that are still wanted out of the bundle.
 * Return: 0; < 0 if the container must not be removed. */
[[nodiscard]] int unit_keep_volumes(struct unit *u, struct sw_err *err);
/** unit_remove_ctr() - ctr_remove(), unless that is already in progress. */
void unit_remove_ctr(struct unit *u);

/* unit_volumes.c */
/** unit_check_volumes() - may the task's container be created or started with the volumes that the
 * node has now? Return: 0; the error of worker_options.check_claim(). */
[[nodiscard]] int unit_check_volumes(const struct unit *u, struct sw_err *err);
/** unit_start_ctr() - check the volumes, store the tokens of the claims, and call ctr_start(). A
 * failure reaches task_on_started() in a later loop iteration. */
void unit_start_ctr(struct unit *u);
/** unit_store_claims() - store the tokens of a task that was started, in the background. */
void unit_store_claims(const struct unit *u);
/** unit_claims_differ() - whether @next has other claims than the task. */
bool unit_claims_differ(const struct unit *u, const Swarm__V1__AssignedTask *next);
/** unit_cancel_start() - give up a start that has not reached ctr_start(), without answering it.
 * Return: whether there was one. */
bool unit_cancel_start(struct unit *u);
/** unit_ran_with_volumes() - whether the managers believe that @t has started and has not ended, and
 * it mounts a named local volume. */
bool unit_ran_with_volumes(const Swarm__V1__AssignedTask *t);

/* files/unit_files.c */
/** unit_series() - the ID of the first task whose container had the files of @t; borrowed from @t. */
const char *unit_series(const Swarm__V1__AssignedTask *t);
/** unit_files_take() - before the first sandbox is created, take over the files of the earlier container, if the task
 * continues one that the node still has. Return: 0; -errno. */
[[nodiscard]] int unit_files_take(const struct unit *u, struct sw_err *err);
/** unit_files_leave() - before the container of a deleted task is removed, pass its files back to an earlier one. */
void unit_files_leave(const struct unit *u);

/* files/unit_writes.c */
/** unit_writes_begin() - call it just before ctr_start(). */
void unit_writes_begin(struct unit *u);
/** unit_writes_update() - before task_step(), withdraw what an earlier swarmd has reported. */
void unit_writes_update(struct unit *u);
/** unit_writes_end() - the container has stopped. Return: false to be called again soon; it is true after a second. */
bool unit_writes_end(struct unit *u);
void unit_writes_free(struct unit *u);

/* unit_end.c */
/** unit_on_stopped() - the container has stopped. Call task_on_stopped(), at once or after the examination of the
 * places where the task may have written. */
void unit_on_stopped(struct unit *u);
void unit_on_examination(void *arg); /* the callback of unit.examination */

/* listen/unit_listen.c */
/** unit_listen_hold() - a process has been started or adopted: keep the task from RUNNING if it has anything to show first. */
void unit_listen_hold(struct unit *u);
/** unit_listen_update() - after task_step(), begin or end to watch the ports of the container. */
void unit_listen_update(struct unit *u);
void unit_listen_free(struct unit *u);

/* unit_exec.c */
extern const struct task_exec_ops unit_ops;
extern const struct ctr_ops unit_ctr_ops;

/* adopt.c */
void adopt_all(struct worker *w);

/** unit_visit() - call @visit as worker_each() does. */
void unit_visit(const struct unit *u, void (*visit)(void *arg, const struct worker_task *t),
                void *arg);
void worker_unit_gone(struct worker *w); /* a unit was freed */

/** unit_clamp_ulimits() - apply SW_LABEL_CLAMP_ULIMITS to @c, with a notice in the task's status. */
void unit_clamp_ulimits(struct unit *u, Swarm__V1__ContainerSpec *c);

#endif
