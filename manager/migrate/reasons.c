/* SPDX-License-Identifier: Apache-2.0
 * reasons.c - derive the codes that 1.9 did not store from the texts that it did.
 *
 * The patterns are those of 1.9, whatever today's texts are. A leader of 1.9 kept the code of a leader
 * of 2.0 when it replaced the text, so codes that are set are checked too. */
#include "manager/migrate/conversions.h"

#include <fnmatch.h>
#include <string.h>

#include "common/rules/service/depends_on.h"
#include "common/rules/task_status.h"
#include "manager/view/job/cron_history.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

static uint32_t update_flags(const Swarm__V1__UpdateStatus *u)
{
    uint32_t flags = 0;

    if (strstr(u->message, "; stop-first, since the old and the new task do not fit") != NULL)
        flags |= SW_UPDATE_IN_PLACE;
    if (fnmatch("update * due to a dependency: *", u->message, 0) == 0)
        flags |= SW_UPDATE_BY_DEPENDENCY;
    if (strstr(u->failure, "was rolled back and must be deployed first") != NULL)
        flags |= SW_UPDATE_DEPENDENCY_ROLLED_BACK;
    return flags;
}

static void convert_service(const struct view_service *s, struct txn *x)
{
    const Swarm__V1__UpdateStatus *u = s->s->update_status;

    if (u != NULL && u->reason != update_flags(u))
        txn_edit_service(x, s)->update_status->reason = update_flags(u);
    for (size_t i = 0; s->s->cron != NULL && i < s->s->cron->n_runs; i++) {
        const Swarm__V1__CronRun *run = s->s->cron->runs[i];

        if (run->cause != CRON_CAUSE(SERVICE_STOPPED) &&
            strcmp(run->message, "the service was stopped") == 0)
            txn_edit_service(x, s)->cron->runs[i]->cause = CRON_CAUSE(SERVICE_STOPPED);
    }
    txn_mark(x);
}

static enum sw_task_reason reason_of_dependency(const char *text)
{
    if (fnmatch("waiting for service * to be created", text, 0) == 0)
        return SW_REASON_DEPENDENCY_MISSING;
    if (fnmatch("waiting for service * to be updated after its rollback", text, 0) == 0)
        return SW_REASON_DEPENDENCY_ROLLED_BACK;
    if (fnmatch("waiting for service * to *", text, 0) == 0 ||
        strcmp(text, "waiting for its dependencies") == 0)
        return SW_REASON_DEPENDENCY;
    return SW_REASON_NONE;
}

/* The scheduler explains pending tasks anew, and nodes repeat their statuses to a new leader. That leaves
 * the statuses that the orchestrator has written. */
static void convert_tasks(const struct view_service *s, struct txn *x)
{
    if (view_label(s->s->spec->annotations, SW_LABEL_DEPENDS_ON) == NULL)
        return;
    sw_list_each(l, &s->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_service);
        uint32_t reason;

        if (status_state(t->t) != SWARM__V1__TASK_STATE__TASK_READY)
            continue;
        reason = reason_of_dependency(t->t->status->err);
        if (reason != SW_REASON_NONE && reason != t->t->status->reason) {
            txn_edit_task(x, t)->status->reason = reason;
            txn_mark(x);
        }
    }
}

static enum sw_task_reason reason_of_unavailable(const char *text)
{
    if (text[0] == '\0')
        return SW_REASON_NONE;
    if (fnmatch("it is being *", text, 0) == 0)
        return strchr(text, ';') != NULL ? SW_REASON_REPLICA_STALLED : SW_REASON_REPLICA_PLANNED;
    return fnmatch("no node can hold a copy: *", text, 0) == 0 ? SW_REASON_REPLICA_UNSUPPORTED
                                                               : SW_REASON_REPLICA_UNAVAILABLE;
}

/* A refused node repeats its request, which sets that code. */
static Swarm__V1__NodeStatus__Reason reason_of_node(const Swarm__V1__Node *n)
{
    if (n->status != NULL && strcmp(n->status->message, "has left the swarm") == 0)
        return NODE_REASON(LEFT);
    return node_is_ready(n) ? NODE_REASON(OTHER) : node_reason(n);
}

static void convert_nodes(const struct view *v, struct txn *x)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (reason_of_node(n->n) != node_reason(n->n)) {
            txn_edit_node(x, n)->status->reason = reason_of_node(n->n);
            txn_mark(x);
        }
    }
}

void convert_reasons(const struct view *v, struct txn *x)
{
    convert_nodes(v, x);
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        convert_service(s, x);
        convert_tasks(s, x);
    }
    replicated_volume_each(stored, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, stored);
        const uint32_t reason = reason_of_unavailable(record->unavailable);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *edit = NULL;

        if (reason == record->unavailable_reason)
            continue;
        edit = pb_clone(record);
        edit->unavailable_reason = reason;
        resource_update(x, stored, edit);
        txn_mark(x);
    }
}
