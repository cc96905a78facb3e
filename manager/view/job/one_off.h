/* SPDX-License-Identifier: Apache-2.0
 * one_off.h - the task of "service run SERVICE COMMAND". Pure.
 *
 * A one-off task belongs to no service, so no update, count, dependency or load balancer sees it. Like the task of a
 * removed service, it has its specification in an origin, and Task.service is a key that no service has: its own.
 * The origin has the name of the service, and the task has the slot of one replica. Its volumes, templates and lease
 * are therefore those of that replica.
 *
 *   control: one_off_create() --> allocator --> scheduler/one_off.c --> the node waits for the client, and runs it
 *                                                                       --> orchestrator/one_off.c deletes it */
#ifndef SWARM_MANAGER_VIEW_JOB_ONE_OFF_H
#define SWARM_MANAGER_VIEW_JOB_ONE_OFF_H

#include "common/base/strs.h"
#include "manager/view/txn.h"

struct one_off_request {
    uint64_t slot;             /* the replica of a replicated service; 0: the first one */
    uint64_t node;             /* or the key of its node; 0: that of the first task */
    struct sw_strs entrypoint; /* empty: that of the service */
    struct sw_strs args, env;
    char *user, *dir; /* "": those of the service */
    bool tty, open_stdin;
};

void one_off_request_fini(struct one_off_request *r);

/**
 * one_off_create() - add to @x a task that runs @r, which is borrowed, as a replica of @s would
 * @id: set to the ID of the task
 *
 * Return: 0; SW_E_NOT_FOUND if there is no such replica; SW_E_CONFLICT if it is exclusive and may be running.
 */
[[nodiscard]] int one_off_create(struct txn *x, const struct view *v, const struct view_service *s,
                                 const struct one_off_request *r, char id[SW_ID_CHARS + 1],
                                 struct sw_err *err);

/** one_off_of() - borrowed from @t; NULL unless that is a one-off task. */
static inline const Swarm__V1__OneOff *one_off_of(const Swarm__V1__Task *t)
{
    return t->origin != NULL ? t->origin->one_off : NULL;
}

/** one_off_as_replica() - a copy of the one-off task @t with its service, or with NULL if that has been removed.
 * It is in no list, and is only for questions about the volumes of that replica. */
static inline struct view_task one_off_as_replica(const struct view *v, const struct view_task *t)
{
    return (struct view_task){ .o = t->o,
                               .t = t->t,
                               .service = view_service(v, t->t->origin->one_off->service),
                               .node = t->node };
}

#endif
