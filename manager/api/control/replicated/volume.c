/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/replicated/volume.h"

#include <string.h>

#include "common/rules/plugin_name.h"
#include "manager/api/control/submit.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_history.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

struct operation {
    struct replicator *replicator;
    struct replicator_request q;
    control_done *done;
    void *arg;
};

/* ---- the services of a volume that is converted ---------------------------------------------- */

static bool needs_change(const Swarm__V1__Mount *m, bool replicated)
{
    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || m->replicated == replicated)
        return false;
    return m->replicated ||
           (!sw_driver_is_plugin(m->volume_driver) && m->n_volume_driver_opts == 0);
}

/* @spec may be NULL. */
static bool can_convert(const Swarm__V1__ServiceSpec *spec, const char *name, bool replicated)
{
    for (size_t i = 0; spec != NULL && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (needs_change(m, replicated) && strcmp(m->source, name) == 0)
            return !mode_is_global(spec);
    }
    return false;
}

/* @spec may be NULL. */
static void convert_mounts(Swarm__V1__ServiceSpec *spec, const char *name, bool replicated)
{
    for (size_t i = 0; spec != NULL && i < spec->task->container->n_mounts; i++) {
        Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (!needs_change(m, replicated) || strcmp(m->source, name) != 0)
            continue;
        m->replicated = replicated;
        if (sw_driver_is_plugin(m->volume_driver))
            pb_set_string(&m->volume_driver, "");
        while (m->n_volume_driver_opts > 0)
            pb_free(m->volume_driver_opts[--m->n_volume_driver_opts]);
    }
}

static bool template_yields(const struct view_service *s, const Swarm__V1__Mount *m,
                            const char *name)
{
    sw_list_each(l, &s->tasks)
    {
        SW_CLEANUP(sw_free_ptr)
        char *own = replicated_mount_name(m, s->s->spec->annotations, s->o->id,
                                          sw_list_entry(l, struct view_task, of_service)->t->slot);

        if (own != NULL && strcmp(own, name) == 0)
            return true;
    }
    return false;
}

static bool has_live_task(const struct view_service *s)
{
    sw_list_each(l, &s->tasks)
    {
        if (!status_ended(sw_list_entry(l, struct view_task, of_service)->t))
            return true;
    }
    return false;
}

/* Return: 1 if @s has a mount to change; 0 if not; SW_E_PRECONDITION if it can't be changed. */
static int check_service(const struct view_service *s, const char *name, bool replicated,
                         struct sw_err *err)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const char *why = NULL;
    bool found = false;

    for (size_t i = 0; i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (!needs_change(m, replicated))
            continue;
        found |= strcmp(m->source, name) == 0;
        if (strstr(m->source, "{{") != NULL && template_yields(s, m, name))
            why = "names it with a template; change the driver of that mount first";
    }
    if (found && mode_is_global(spec))
        why = "is global, and a replicated volume is mounted on one node";
    else if (found && s->s->job_status != NULL && has_live_task(s))
        why = "is a job that has not ended";
    else if (found && s->s->update_status != NULL && s->s->update_status->awaits_promotion)
        why = "has an update that awaits promotion";
    if (why != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "volume %s can't be converted: service %s %s",
                          name, spec->annotations->name, why);
    return found;
}

static Swarm__V1__ServiceSpec *working_spec(const Swarm__V1__Service *s)
{
    return s->update_attempt != NULL ? s->update_attempt->working_spec : NULL;
}

void control_replicated_keep_drivers(Swarm__V1__ServiceSpec *earlier,
                                     const Swarm__V1__ServiceSpec *current)
{
    const Swarm__V1__ContainerSpec *then = earlier->task->container,
                                   *now = current->task->container;

    for (size_t i = 0; i < now->n_mounts; i++) {
        for (size_t k = 0; k < then->n_mounts; k++) {
            if (then->mounts[k]->replicated != now->mounts[i]->replicated &&
                strcmp(then->mounts[k]->source, now->mounts[i]->source) == 0)
                convert_mounts(earlier, now->mounts[i]->source, now->mounts[i]->replicated);
        }
    }
}

/* An automatic rollback must not return to the other driver. */
static void convert_rollback_targets(Swarm__V1__Service *edit, const char *name, bool replicated)
{
    convert_mounts(edit->previous_spec, name, replicated);
    convert_mounts(working_spec(edit), name, replicated);
}

static void convert_service(const struct view_service *s, const char *name, bool replicated,
                            struct txn *x)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    Swarm__V1__Service *edit;

    if (s->s->job_status != NULL && s->s->cron == NULL) { /* an update would run it again */
        edit = txn_edit_service(x, s);
        convert_mounts(edit->spec, name, replicated);
    } else {
        Swarm__V1__ServiceSpec *next = pb_clone(s->s->spec);

        convert_mounts(next, name, replicated);
        change.action = SPEC_ACTION(UPDATE);
        edit = control_respecify(x, s, next, &change);
    }
    convert_rollback_targets(edit, name, replicated);
}

int control_convert_services(const struct view *v, const char *name, bool replicated, struct txn *x,
                             struct sw_err *err)
{
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        if (check_service(view_as_service(sw_list_entry(l, struct view_object, link)), name,
                          replicated, err) < 0)
            return err->code;
    }
    sw_list_each(l, view_list(v, VIEW_SERVICE))
    {
        const struct view_service *s = view_as_service(sw_list_entry(l, struct view_object, link));

        if (check_service(s, name, replicated, err) > 0)
            convert_service(s, name, replicated, x);
        else if (can_convert(s->s->previous_spec, name, replicated) ||
                 can_convert(working_spec(s->s), name, replicated))
            convert_rollback_targets(txn_edit_service(x, s), name, replicated);
    }
    return 0;
}

/* ---- the request ----------------------------------------------------------------------------- */

static int make(struct control *c, void *arg, const struct view_object *cluster, struct txn *x,
                struct sw_err *err)
{
    const struct operation *op = arg;
    enum replicator_action action = op->q.action;

    (void)cluster;
    if (replicator_request(op->replicator, &op->q, x, err) < 0)
        return err->code;
    if (action != REPLICATOR_FROM_LOCAL && action != REPLICATOR_TO_LOCAL)
        return 0;
    return control_convert_services(c->view, op->q.volume->name, action == REPLICATOR_FROM_LOCAL, x,
                                    err);
}

static void on_done(void *arg, const char *cluster, const struct sw_err *err)
{
    const struct operation *op = arg;

    (void)cluster;
    op->done(op->arg, op->q.volume->name, err);
}

static void release(void *arg)
{
    pb_free(((struct operation *)arg)->q.volume);
    sw_free(arg);
}

int control_replicated_volume(struct control *c, struct replicator *r,
                              const struct replicator_request *q, control_done *done, void *arg,
                              struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, make, release };
    const struct view_object *cluster = view_after(c->view, VIEW_CLUSTER, 0);
    struct operation *op;

    if (cluster == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the cluster is not ready yet");
    op = sw_malloc(sizeof(*op));
    *op = (struct operation){ r, *q, done, arg };
    op->q.volume = pb_clone(q->volume);
    return control_change(c, &how, cluster->id, op, on_done, op, err);
}
