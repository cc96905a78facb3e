/* SPDX-License-Identifier: Apache-2.0
 * service_put.c - write a service of a stack's revision. */
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/project/mount.h"
#include "manager/api/control/label_settings.h"
#include "manager/api/control/put.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/control/rotate.h"
#include "manager/api/control/submit.h"
#include "manager/service/autoscaler/policy.h"
#include "manager/service/scheduler/closed_ports.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/spec_history.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/stack.h"
#include "manager/view/stack/stop.h"
#include "manager/view/update/attempt.h"
#include "manager/volume/rename.h"
#include "proto/pb.h"

/* ---- references ------------------------------------------------------------------------------ */

/* A missing object gets an ID all the same, so that validation accepts the reference. */
static const char *id_of(const struct view *v, enum view_kind kind, const char *name)
{
    const struct view_object *o = view_by_name(v, kind, name);

    return o != NULL ? o->id : name;
}

void control_service_bind(const struct view *v, Swarm__V1__ServiceSpec *spec)
{
    Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_secrets; i++)
        pb_set_string(&c->secrets[i]->id, id_of(v, VIEW_SECRET, c->secrets[i]->name));
    for (size_t i = 0; i < c->n_configs; i++)
        pb_set_string(&c->configs[i]->id, id_of(v, VIEW_CONFIG, c->configs[i]->name));
}

static void check_file(const struct view *v, enum view_kind kind, const char *name, bool is_part,
                       const struct control_missing *m)
{
    const struct view_object *o = view_by_name(v, kind, name);
    char text[SW_ERR_MSG_MAX];

    if ((o != NULL && (!is_part || stack_has_chunks(v, o->msg))) ||
        m->is_pending(m->arg, kind, name))
        return;
    (void)snprintf(text, sizeof(text), "%s not found: %s", view_kind_name(kind), name);
    if (is_part)
        m->refuse(m->arg, VIEW_SERVICE, NULL,
                  "the project's files of this version are no longer stored; run \"swarm deploy\" "
                  "in a directory that has them");
    else
        m->refuse(m->arg, kind, name, text);
}

void control_service_check_references(const struct view *v, const Swarm__V1__ServiceSpec *given,
                                      const struct control_missing *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *spec = pb_clone(given);
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    struct sw_err why;

    for (size_t i = 0; i < spec->task->n_networks; i++) {
        const char *name = spec->task->networks[i]->target;
        const struct view_object *o = stack_find_network(v, name);

        spec->task->networks[i]->network = o != NULL ? o->key : 0;
        if (o == NULL && !m->is_pending(m->arg, VIEW_NETWORK, name))
            (void)sw_err_set(&why, SW_E_NOT_FOUND,
                             "network \"%s\" is declared as external, but could not be found. You "
                             "need to create a swarm-scoped network before the stack is deployed",
                             name);
        else if (o != NULL && view_network(v, o->key)->spec->ingress)
            (void)sw_err_set(&why, SW_E_INVALID,
                             "Service cannot be explicitly attached to the ingress network \"%s\"",
                             name);
        else
            continue;
        m->refuse(m->arg, VIEW_NETWORK, name, why.msg);
    }
    if (control_check_exclusive_network(v, spec, &why) < 0)
        m->refuse(m->arg, VIEW_SERVICE, NULL, why.msg);
    for (size_t i = 0; i < c->n_secrets; i++)
        check_file(v, VIEW_SECRET, c->secrets[i]->name, sw_project_is_part(c->secrets[i]), m);
    for (size_t i = 0; i < c->n_configs; i++)
        check_file(v, VIEW_CONFIG, c->configs[i]->name, false, m);
}

/* ---- writing --------------------------------------------------------------------------------- */

static void take_counters(const struct view *v, const Swarm__V1__TaskSpec *from,
                          Swarm__V1__TaskSpec *next)
{
    next->force_update = from->force_update;
    rotate_to_newest(v, from, next);
}

/* ForceUpdate and the revisions of secrets only count upwards, and are no part of a stack's revision. Tasks
 * that a failed update has not reached must not be replaced merely because of them.
 * Return: true if running tasks of an earlier version have the specification @next. */
static bool match_earlier_tasks(const struct view *v, const struct view_service *s,
                                Swarm__V1__ServiceSpec *next)
{
    uint64_t compared = s->s->spec_version;

    service_each_task(t, s)
    {
        const Swarm__V1__TaskSpec *own = view_task_spec(t, NULL);

        if (!task_is_live(t->t) || status_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING ||
            t->t->spec_version == compared || own == NULL)
            continue;
        compared = t->t->spec_version;
        take_counters(v, own, next->task);
        if (spec_is_current(own, next))
            return true;
    }
    return false;
}

static bool takes_global_task(const void *spec, const Swarm__V1__Node *node)
{
    const Swarm__V1__Placement *p = ((const Swarm__V1__ServiceSpec *)spec)->task->placement;
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    struct sw_err ignored;

    return node_is_ready(node) && !node_is_drained(node) && !node_is_paused(node) &&
           (p == NULL || constraint_parse(p->constraints, p->n_constraints, &set, &ignored) == 0) &&
           constraint_match(&set, node);
}

bool control_service_has_ended(const struct view_service *s, const Swarm__V1__ServiceSpec *next)
{
    return !mode_is_job(next) && s->s->stopped_ns == 0 && compose_applies(next) &&
           compose_has_lost_replica(s, takes_global_task, next);
}

/* Return: true if the only change is that ended replicas are started again, as "compose up" does with their containers. */
static bool complete_update(const struct view *v, const struct view_service *s,
                            Swarm__V1__ServiceSpec *next, struct stack_put *p)
{
    const Swarm__V1__ServiceSpec *was = s->s->spec;

    if (p->keeps_replicas && mode_is_replicated(next))
        next->replicated->replicas = was->replicated->replicas;
    autoscale_keep_count(was, next);
    if (next->registry_auth[0] == '\0')
        pb_set_string(&next->registry_auth, was->registry_auth);
    if ((p->runs ? !mode_is_job(next) : p->mode == STACK_PUT_RESTORE && !p->skips) &&
        match_earlier_tasks(v, s, next))
        return false;
    take_counters(v, was->task, next->task);
    p->replaces_tasks = p->restarts || !spec_same_tasks(was, next);
    if (!spec_same_tasks(was, next) || mode_is_job(next) || p->skips)
        return false;
    if (p->restarts || (p->runs && !stack_service_runs(s))) {
        next->task->force_update++;
        return false;
    }
    if (p->mode != STACK_PUT_DEPLOY || p->is_step || !control_service_has_ended(s, next))
        return false;
    next->task->force_update++;
    return true;
}

static bool is_settled(const struct view_service *vs, const Swarm__V1__ServiceSpec *next,
                       const struct stack_put *p)
{
    const Swarm__V1__Service *s = vs->s;

    if (!pb_equal(s->spec, next))
        return false;
    if (p->is_step && mode_is_job(next) && !p->skips && s->skipped_version != s->spec_version &&
        stack_service_runs(vs))
        return true;                 /* a new run would end this one */
    if (p->mode == STACK_PUT_DEPLOY) /* a repeated update changes nothing more */
        return s->repeated_version == s->spec_version && s->skipped_version != s->spec_version &&
               s->update_status == NULL && (s->job_status == NULL || s->cron != NULL);
    if (p->skips) /* an unchanged job goes on, but a step must neither be retried nor hold others back */
        return !p->is_step || s->skipped_version == s->spec_version;
    return p->mode == STACK_PUT_KEEP || !update_attempt_has_failed(s);
}

static int update(struct control *c, struct txn *x, const struct view_service *s,
                  Swarm__V1__ServiceSpec **next, struct stack_put *p, struct sw_err *err)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;
    const struct rename_file file = { .dropped = p->dropped };
    const bool is_restart = complete_update(c->view, s, *next, p);
    const bool is_repeated = pb_equal(s->s->spec, *next);
    Swarm__V1__Service *edit;

    p->service = s->s;
    if (is_settled(s, *next, p)) {
        /* A running step is not repeated, but the deploy confirms it if a rollback has started it. */
        if (p->mode == STACK_PUT_DEPLOY && s->s->repeated_version != s->s->spec_version) {
            p->service = edit = txn_edit_service(x, s);
            edit->repeated_version = edit->spec_version;
        }
        if (p->mode == STACK_PUT_DEPLOY && s->s->n_renamed_from > 0) {
            p->service = edit = txn_edit_service(x, s);
            rename_continue(c->view, edit, s->s, file);
        }
        return 0;
    }
    /* The tasks of the version that is left must not count if that is deployed again. */
    if (p->skips && !mode_is_job(*next))
        (*next)->task->force_update++;
    change.action = p->mode == STACK_PUT_RESTORE && (p->skips || !pb_equal(s->s->spec, *next))
                        ? SPEC_ACTION(ROLLBACK)
                        : SPEC_ACTION(UPDATE);
    change.author = (char *)(uintptr_t)p->author;
    p->service = edit = control_respecify(x, s, sw_steal(*next), &change);
    if (is_restart)
        edit->restarts = s->s->restarts + 1;
    p->is_changed = edit->spec_version != s->s->spec_version;
    p->only_restarts = is_restart || (is_repeated && !p->is_step && !mode_is_job(edit->spec));
    rename_continue(c->view, edit, s->s, file);
    if (p->skips)
        control_skip_run(edit, s->s);
    if (edit->stopped_ns != 0 && edit->job_status != NULL && edit->cron == NULL)
        return sw_err_set(err, SW_E_CONFLICT, CONTROL_STOPPED_JOB_TEXT, s->o->name);
    return 0;
}

int control_service_put(struct control *c, struct txn *x, const Swarm__V1__ServiceSpec *spec,
                        struct stack_put *p, struct sw_err *err)
{
    const struct view_service *s = view_service_by_name(c->view, spec->annotations->name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *next = pb_clone(spec);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *accepted = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf cycles = SW_BUF_INIT;
    const char *stack = stack_name_of(spec->annotations);
    const char *its = s != NULL ? stack_name_of(s->s->spec->annotations) : stack;
    Swarm__V1__Service *created;

    if (its == NULL || strcmp(its, stack) != 0 ||
        (s != NULL && s->s->spec->mode_case != spec->mode_case))
        return sw_err_set(err, SW_E_CONFLICT, "service %s already exists", spec->annotations->name);
    label_settings_find_cycles(c->view, spec, s != NULL ? s->s->spec : NULL, &cycles);
    if (cycles.len > 0)
        return sw_err_set(err, SW_E_INVALID, "%s", sw_buf_str(&cycles));
    if (s != NULL && p->mode == STACK_PUT_RESTORE) {
        closed_ports_roll_back(next, s->s->spec);
        control_replicated_keep_drivers(next, s->s->spec);
    }
    control_service_bind(c->view, next);
    /* It is compared with itself, because it has been validated and has its defaults. */
    accepted = pb_clone(next);
    if (control_check_service(c, next, accepted, s != NULL ? s->o->key : 0, stack, err) < 0)
        return err->code;
    if (s != NULL)
        return update(c, x, s, &next, p, err);
    rotate_to_newest(c->view, NULL, next->task);
    p->service = created =
        control_new_service(c->view, sw_steal(next),
                            &(struct control_origin){ .author = p->author, .dropped = p->dropped });
    p->is_changed = p->replaces_tasks = true;
    if (p->skips)
        control_skip_run(created, NULL);
    (void)txn_create(x, VIEW_SERVICE, created);
    return 0;
}
