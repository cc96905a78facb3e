/* SPDX-License-Identifier: Apache-2.0
 * adopt.c - restores the tasks after a restart of swarmd. Each task claims its container, and its
 * state machine is created only when adoption has found the container's stage. */

#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "agent/cluster/worker/unit_proxy.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/project_labels.h"
#include "proto/pb.h"

struct reading {
    struct worker *w;
    bool complete;
};

/* ---- containers ------------------------------------------------------------------------------ */

/* Versions without the table "containers" kept everything that is needed in the task's row. */
static Swarm__V1__ContainerRecord *record_of(const struct unit *u, const char *image_id)
{
    const Swarm__V1__TaskStatus *s = u->old_status;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ContainerRecord *r = pb_new(&swarm__v1__container_record__descriptor);
    struct template_node node = unit_node(u->w);
    struct sw_err err;

    /* A template may refer to a service label that has since been removed. It is then left
     * unexpanded. */
    if (translate_task(&r->spec, u->old_task, &node, &err) < 0 &&
        translate_task(&r->spec, u->old_task, NULL, &err) < 0)
        return NULL;
    pb_set_string(&r->image, image_id);
    for (size_t i = 0; s != NULL && i < s->n_host_ports; i++)
        pb_add(&r->n_ports, &r->ports, pb_clone(s->host_ports[i]));
    return sw_steal(r);
}

static int claim_ctr(struct unit *u, const char *id, const char *image_id)
{
    Swarm__V1__ContainerRecord *r;
    struct ctr_info info;

    u->ctr = ctr_table_find(u->w->o.ctr_table, id);
    if (u->ctr == NULL) {
        r = record_of(u, image_id);
        u->ctr = r != NULL ? ctr_import(u->w->o.ctr_table, id, r) : NULL;
    }
    if (u->ctr == NULL)
        return SW_E_INVALID;
    ctr_claim(u->ctr, &unit_ctr_ops, u);
    ctr_get_info(u->ctr, &info);
    volume_wait_add(u, info.spec);
    return 0;
}

static void visit(void *arg, Swarm__V1__AssignedTask *t, Swarm__V1__TaskStatus *s,
                  const char *container_id, const char *image_id)
{
    struct reading *r = arg;
    struct unit *u = unit_new(r->w, t->key);

    u->old_task = t;
    u->signals_due = t->signals_due;
    u->old_status = s;
    if (container_id[0] != '\0' && claim_ctr(u, container_id, image_id) < 0) {
        r->complete = false;
        unit_free(u);
    }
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
    bool scheduled = false;

    for (size_t i = 0; i < t->n_service_labels; i++) {
        if (strcmp(t->service_labels[i]->key, SW_LABEL_AFTER_REBOOT) == 0)
            return translate_setting(t, SW_LABEL_AFTER_REBOOT);
        scheduled |= strcmp(t->service_labels[i]->key, SW_CRON) == 0;
    }
    return !scheduled || (p != NULL && p->condition != SWARM__V1__RESTART_POLICY__CONDITION__NONE);
}

static void describe_ctr(struct unit *u, const struct ctr_info *i, struct task_adopt *out)
{
    if (i->stage == CTR_PREPARED) {
        out->found = TASK_FOUND_PREPARED;
    } else if (i->stage == CTR_RUNNING) {
        out->found = TASK_FOUND_STARTED;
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
    struct ctr_info i;

    if (u->ctr != NULL) {
        ctr_get_info(u->ctr, &i);
        describe_ctr(u, &i, &adopt);
    }
    u->task = task_new(u->old_task, &unit_ops, u, &adopt);
    if (adopt.found == TASK_FOUND_STARTED) { /* swarmd may have ended during the start */
        unit_store_writers(u);
        unit_proxy_started(u);
    }
    pb_free(u->old_task);
    pb_free(u->old_status);
    u->old_task = NULL;
    u->old_status = NULL;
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
    struct reading r = { w, true };
    struct sw_err err;

    if (db_each(&w->db, visit, &r, &err) < 0) {
        log_error("%s; unknown containers are left alone", err.msg);
        r.complete = false;
    }
    ctr_table_start(w->o.ctr_table, r.complete, on_adopted, w);
}
