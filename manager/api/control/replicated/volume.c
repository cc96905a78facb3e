/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/replicated/volume.h"

#include <string.h>

#include "common/rules/plugin_name.h"
#include "manager/api/control/submit.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/slot_mount.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/replicated/mount.h"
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

struct conversion {
    const struct view *view;
    char *const *names;
    size_t n;
    bool replicated;
    bool has_all_slots; /* @names has each volume of a template that has data */
};

/* Return: the first volume of @c that @source names, or NULL. */
static const char *converted_name(const struct conversion *c, const Swarm__V1__ServiceSpec *spec,
                                  const char *source)
{
    for (size_t i = 0; i < c->n; i++) {
        if (replicated_source_yields(c->view, spec, source, c->names[i]))
            return c->names[i];
    }
    return NULL;
}

static void convert_mount(Swarm__V1__Mount *m, bool replicated)
{
    m->replicated = replicated;
    if (sw_driver_is_plugin(m->volume_driver))
        pb_set_string(&m->volume_driver, "");
    while (m->n_volume_driver_opts > 0)
        pb_free(m->volume_driver_opts[--m->n_volume_driver_opts]);
}

/* @spec may be NULL. With @edit, which is @spec, the mounts are changed.
 * Return: a volume whose mount needs that, or NULL. */
static const char *find_mounts(const struct conversion *c, const Swarm__V1__ServiceSpec *spec,
                               Swarm__V1__ServiceSpec *edit)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    const char *found = NULL;

    for (size_t i = spec != NULL ? spec->task->container->n_mounts : 0; i-- > 0;) {
        Swarm__V1__Mount *m = spec->task->container->mounts[i];
        const char *name =
            needs_change(m, c->replicated) ? converted_name(c, spec, m->source) : NULL;

        found = name != NULL ? name : found;
        if (name != NULL && edit != NULL && slot_mount_is_added(m))
            slot_mount_remove(edit->task->container, i);
        else if (name != NULL && edit != NULL)
            convert_mount(m, c->replicated);
    }
    if (spec != NULL && c->replicated)
        local_volume_slot_paths(c->view, spec, &paths);
    for (size_t i = 0; i < paths.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *source = slot_mount_source(spec, paths.v[i]);
        const char *name = converted_name(c, spec, source);

        found = name != NULL ? name : found;
        if (name != NULL && edit != NULL)
            slot_mount_add(edit, paths.v[i]);
    }
    return found;
}

static bool can_convert(const struct conversion *c, const Swarm__V1__ServiceSpec *spec)
{
    return find_mounts(c, spec, NULL) != NULL && !mode_is_global(spec);
}

static void convert_mounts(const struct conversion *c, Swarm__V1__ServiceSpec *spec)
{
    (void)find_mounts(c, spec, spec);
}

/* The driver of a template is that of all slots. */
static bool changes_other_slots(const struct conversion *c, const Swarm__V1__ServiceSpec *spec)
{
    for (size_t i = 0; !c->has_all_slots && i < spec->task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];

        if (needs_change(m, c->replicated) && strstr(m->source, "{{") != NULL &&
            (c->replicated || sw_driver_is_plugin(m->volume_driver)) &&
            converted_name(c, spec, m->source) != NULL)
            return true;
    }
    return false;
}

static bool has_live_task(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (!status_ended(t->t))
            return true;
    }
    return false;
}

/* Return: 1 if @s has a mount to change; 0 if not; SW_E_PRECONDITION if it can't be changed. */
static int check_service(const struct conversion *c, const struct view_service *s,
                         struct sw_err *err)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;
    const char *name = find_mounts(c, spec, NULL), *why = NULL;
    const bool found = name != NULL;

    if (found && changes_other_slots(c, spec))
        why = "names it with a template; change the driver of that mount first";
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
            if (needs_change(then->mounts[k], now->mounts[i]->replicated) &&
                strcmp(then->mounts[k]->source, now->mounts[i]->source) == 0)
                convert_mount(then->mounts[k], now->mounts[i]->replicated);
        }
    }
}

/* An automatic rollback must not return to the other driver. */
static void convert_rollback_targets(const struct conversion *c, Swarm__V1__Service *edit)
{
    convert_mounts(c, edit->previous_spec);
    convert_mounts(c, working_spec(edit));
}

/* An update would run a job, a step or a completed service again. Its tasks must therefore stay current. */
static void convert_in_place(const struct conversion *c, Swarm__V1__Service *edit)
{
    convert_mounts(c, edit->spec);
    for (size_t i = 0; i < edit->n_history; i++) {
        Swarm__V1__ServiceSpec earlier = *edit->spec;

        earlier.task = edit->history[i]->task;
        convert_mounts(c, &earlier);
    }
}

static void convert_service(const struct conversion *c, const struct view_service *s, struct txn *x)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    Swarm__V1__Service *edit;

    if (s->s->job_status != NULL ? s->s->cron == NULL : s->n_tasks > 0 && !has_live_task(s)) {
        edit = txn_edit_service(x, s);
        convert_in_place(c, edit);
    } else {
        Swarm__V1__ServiceSpec *next = pb_clone(s->s->spec);

        convert_mounts(c, next);
        change.action = SPEC_ACTION(UPDATE);
        edit = control_respecify(x, s, next, &change);
    }
    convert_rollback_targets(c, edit);
}

static int convert_services(const struct conversion *c, struct txn *x, struct sw_err *err)
{
    view_each_service(service, c->view)
    {
        if (check_service(c, service, err) < 0)
            return err->code;
    }
    view_each_service(s, c->view)
    {
        if (check_service(c, s, err) > 0)
            convert_service(c, s, x);
        else if (can_convert(c, s->s->previous_spec) || can_convert(c, working_spec(s->s)))
            convert_rollback_targets(c, txn_edit_service(x, s));
    }
    return 0;
}

int control_convert_services(const struct view *v, const char *name, bool replicated, struct txn *x,
                             struct sw_err *err)
{
    char *const names[] = { (char *)(uintptr_t)name };

    return convert_services(&(struct conversion){ v, names, 1, replicated, false }, x, err);
}

int control_convert_together(const struct view *v, const struct sw_strs *names, bool replicated,
                             struct txn *x, struct sw_err *err)
{
    return convert_services(&(struct conversion){ v, names->v, names->n, replicated, true }, x,
                            err);
}

/* ---- the request ----------------------------------------------------------------------------- */

/* The stack would convert it again at once. A restored volume is exempt, because its nodes may lack DRBD. */
static int check_stack(const struct view *v, const char *name, struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, name);
    const Swarm__V1__Annotations labelled = { .labels = record != NULL ? record->labels : NULL,
                                              .n_labels = record != NULL ? record->n_labels : 0 };
    const char *owner = stack_name_of(&labelled);
    const Swarm__V1__Stack *stack = owner != NULL ? stack_find(v, owner) : NULL;

    if (stack == NULL || stack->replication != STACK_REPLICATION(ON) ||
        (record != NULL && record->from_local && !record->conversion_requested))
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "stack %s keeps its data replicated; \"swarm deploy --replicate=false\" "
                      "converts its volumes back",
                      owner);
}

static int make(struct control *c, void *arg, const struct view_object *cluster, struct txn *x,
                struct sw_err *err)
{
    const struct operation *op = arg;
    enum replicator_action action = op->q.action;

    (void)cluster;
    if ((action == REPLICATOR_TO_LOCAL && check_stack(c->view, op->q.volume->name, err) < 0) ||
        replicator_request(op->replicator, &op->q, x, err) < 0)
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
    struct operation *op = sw_malloc(sizeof(*op));

    *op = (struct operation){ r, *q, done, arg };
    op->q.volume = pb_clone(q->volume);
    return control_change_cluster(c, &how, op, on_done, op, err);
}
