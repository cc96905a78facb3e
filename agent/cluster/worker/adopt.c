/* SPDX-License-Identifier: Apache-2.0
 * adopt.c - restores the tasks after a restart of swarmd. Each task claims its container, and its
 * state machine is created only when adoption has found the container's stage. */

#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/project_labels.h"
#include "proto/pb.h"

/* ---- containers ------------------------------------------------------------------------------ */

static void visit(void *arg, Swarm__V1__AssignedTask *t, Swarm__V1__TaskStatus *s,
                  const char *container_id, const char *image_id)
{
    struct worker *w = arg;
    struct unit *u = unit_new(w, t->key);

    (void)image_id; /* only the migration needs it */
    u->old_task = t;
    u->signals_due = t->signals_due;
    u->files_due = t->files_due;
    u->old_status = s;
    u->ctr = container_id[0] != '\0' ? ctr_table_find(w->o.ctr_table, container_id) : NULL;
    if (u->ctr == NULL)
        return; /* it has none, or its removal was interrupted */
    ctr_claim(u->ctr, &unit_ctr_ops, u);
    volume_wait_add(u, unit_info(u).spec);
}

/* ---- state machines -------------------------------------------------------------------------- */

static bool has_ended(const struct unit *u)
{
    return u->old_status != NULL && u->old_status->state > SWARM__V1__TASK_STATE__TASK_RUNNING;
}

/* Adoption gives up on a shim that does not answer, although its container may still be running. The
 * leader must then wait for the lease of an exclusive task to expire. */
static bool may_still_use_lease(const struct ctr_info *i)
{
    return i->exit->code == CONTAINER_EXIT_LOST && i->exit->finished_ns == 0 &&
           i->spec->container != NULL && i->spec->container->exclusive_lease_ns != 0;
}

/* Part of its work may be done, so a scheduled run is repeated only with a restart policy. */
static bool resumes(const Swarm__V1__AssignedTask *t)
{
    const Swarm__V1__RestartPolicy *p = t->spec->restart;

    if (translate_label(t, SW_LABEL_AFTER_REBOOT) != NULL)
        return translate_setting(t, SW_LABEL_AFTER_REBOOT);
    return translate_label(t, SW_CRON) == NULL ||
           (p != NULL && p->condition != SWARM__V1__RESTART_POLICY__CONDITION__NONE);
}

static void describe_ctr(struct unit *u, const struct ctr_info *i, struct task_adopt *out)
{
    if (i->stage == CTR_PREPARED) {
        out->found = TASK_FOUND_PREPARED;
    } else if (i->stage == CTR_RUNNING) {
        out->found = TASK_FOUND_STARTED;
        out->pid = i->pid;
        out->healthy = i->health == NULL && !i->spec->https_proxy;
    } else if (i->stage == CTR_DEAD && i->exit->interrupted && !has_ended(u)) {
        if (i->exit->started && !resumes(u->old_task)) {
            out->found = TASK_FOUND_EXITED;
            out->exit_code = i->exit->code;
            out->why = "its node was shut down"; /* so status 0 does not count as completion */
            return;
        }
        out->found = TASK_FOUND_INTERRUPTED;
        ctr_reset(u->ctr);
    } else if (i->stage == CTR_DEAD) {
        out->found = TASK_FOUND_EXITED;
        out->exit_code = i->exit->code;
        out->with_node = i->exit->lost || may_still_use_lease(i);
        out->why = ctr_exit_reason(i->exit);
    }
}

static void restore_task(struct unit *u)
{
    struct task_adopt adopt = { .found = TASK_FOUND_NOTHING, .status = u->old_status };
    const struct ctr_info i = unit_info(u);

    describe_ctr(u, &i, &adopt);
    u->task = task_new(u->old_task, &unit_ops, u, &adopt);
    slot_volumes_adopt(u);
    if (adopt.found == TASK_FOUND_STARTED) { /* swarmd may have ended during the start */
        if (!task_is_ending(u->task))        /* or before it had stored a changed claim */
            unit_store_claims(u);
        unit_proxy_started(u);
        unit_listen_hold(u);
    }
    pb_free(sw_steal(u->old_task));
    pb_free(sw_steal(u->old_status));
}

static void on_adopted(void *arg)
{
    struct worker *w = arg;

    sw_list_each_safe(l, &w->units) restore_task(sw_list_entry(l, struct unit, link));
    w->started = true;
    /* The users of volumes and devices must be known before any task starts. */
    sw_list_each(l, &w->units)
    {
        volume_wait_update(sw_list_entry(l, struct unit, link));
        resource_wait_update(sw_list_entry(l, struct unit, link));
    }
    sw_list_each_safe(l, &w->units) unit_run(sw_list_entry(l, struct unit, link));
    if (w->waiting != NULL) {
        Swarm__V1__Assignments *waiting = sw_steal(w->waiting);

        worker_assign(w, waiting);
        pb_free(waiting);
    }
    w->start_done(w->start_arg);
}

void adopt_all(struct worker *w)
{
    struct sw_err err;
    const bool complete = db_each(&w->db, visit, w, &err) == 0;

    if (!complete)
        log_error("%s; unknown containers are left alone", err.msg);
    ctr_table_start(w->o.ctr_table, complete, on_adopted, w);
}
