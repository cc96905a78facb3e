/* SPDX-License-Identifier: Apache-2.0
 * writes.h - how the loops write networks, secrets, configs and services.
 *
 * A stack's objects pass the same validation as those of any request, which is in manager/api/control. Its put.h
 * describes these functions. They only read the view, and add to the transaction. */
#ifndef SWARM_MANAGER_STACK_WRITES_H
#define SWARM_MANAGER_STACK_WRITES_H

#include "common/base/strs.h"
#include "manager/view/txn.h"

struct stack_file {
    enum view_kind kind; /* VIEW_SECRET or VIEW_CONFIG */
    const void *spec;    /* without data */
    ProtobufCBinaryData data;
    const char *author;
};

struct stack_put {
    const char *author;  /* for the history */
    const char *dropped; /* see manager/volume/rename.h */
    enum {
        STACK_PUT_DEPLOY,  /* as an update: a job runs again, and a failed update is tried again */
        STACK_PUT_RESTORE, /* as a rollback, and only if something differs */
        STACK_PUT_KEEP,    /* as an update, and only if something differs */
    } mode;
    bool keeps_replicas; /* of an existing service */
    bool restarts;       /* replace its tasks in any case */
    bool is_step;        /* others wait for it to complete */
    bool runs;           /* a step: run it in any case, unless it is running */
    bool skips;          /* a step or a job: set Service.skipped_version */

    /* Results. */
    const Swarm__V1__Service
        *service; /* as it will be; borrowed from the transaction or the view */
    bool is_changed, replaces_tasks;
    bool
        only_restarts; /* its tasks had this specification, and those that have ended or failed are started again */
};

struct stack_writes {
    void *arg;
    int (*network)(void *arg, struct txn *x, const Swarm__V1__NetworkSpec *spec,
                   struct sw_err *err);
    /** file() - Return: 1 if it has new content, which may have updated services of other stacks; 0; an error. */
    int (*file)(void *arg, struct txn *x, const struct stack_file *file, struct sw_err *err);
    int (*service)(void *arg, struct txn *x, const Swarm__V1__ServiceSpec *spec,
                   struct stack_put *p, struct sw_err *err);
    /* The mounts of one volume, or of several together, become replicated or local. */
    int (*convert)(const struct view *v, const char *name, bool replicated, struct txn *x,
                   struct sw_err *err);
    int (*convert_together)(const struct view *v, const struct sw_strs *names, bool replicated,
                            struct txn *x, struct sw_err *err);
};

#endif
