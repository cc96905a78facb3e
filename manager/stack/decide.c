/* SPDX-License-Identifier: Apache-2.0
 * decide.c - collect the observations for verdict.h, and store its decision in the record. */
#include <string.h>

#include "common/rules/service/depends_on.h"
#include "manager/stack/steps.h"
#include "manager/stack/withdrawal.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/migration.h"
#include "proto/pb.h"

#define TASK(name) SWARM__V1__TASK_STATE__TASK_##name

static const struct view_service *service_of(const struct view *v,
                                             const Swarm__V1__StackService *item)
{
    return item != NULL ? view_service_by_name(v, item->spec->annotations->name) : NULL;
}

static bool has_started(const Swarm__V1__Task *t)
{
    return !status_ended(t) && status_state(t) >= TASK(STARTING);
}

bool stack_service_has_started(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (has_started(t->t))
            return true;
    }
    return false;
}

/* ---- observations ---------------------------------------------------------------------------- */

/* True if a withdrawal would replace @s, or a service in its depends_on. */
static bool is_affected(const struct stack_step *x, const struct view_service *s)
{
    const struct sw_labels labels = service_labels(s->s->spec);
    bool found = stack_has_changed(x->stack, stack_member(x->view, s->s));
    struct sw_dependencies all;
    struct sw_label_err ignored;

    (void)sw_dependencies_parse(&labels, &all, &ignored);
    for (size_t i = 0; i < all.n && !found; i++) {
        const struct view_service *other = view_service_by_name(x->view, all.v[i].service);

        found = other != nullptr && stack_has_changed(x->stack, stack_member(x->view, other->s));
    }
    return found;
}

/* Return: the first service of the target revision that is a running step, or another migration that is affected; or NULL. */
static const struct view_service *find_migration(const struct stack_step *x)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(x->view, m, i);
        const struct view_service *s = service_of(x->view, item);

        if (s == NULL)
            continue;
        if (item->is_step ? stack_service_has_started(s)
                          : stack_find_migration(x->view, s) != nullptr && is_affected(x, s))
            return s;
    }
    return NULL;
}

/* The client gives "continue" to a service whose task may exit, because that would otherwise pause its update. */
static bool states_action(const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__UpdateConfig *u = spec->update;
    const Swarm__V1__RestartPolicy *restart = spec->task->restart;

    if (u == NULL || u->failure_action_sent[0] == '\0')
        return false;
    if (u->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__CONTINUE)
        return restart == NULL || restart->condition == SWARM__V1__RESTART_POLICY__CONDITION__ANY;
    return u->failure_action == SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__PAUSE;
}

static const char *name_of(const struct view_service *s)
{
    return s != nullptr ? s->s->spec->annotations->name : nullptr;
}

static void observe_return(const struct stack_step *x, const struct stack_findings *f,
                           struct stack_withdrawal *w, struct stack_observations *o)
{
    const bool is_written = x->stack->attempt->phase != STACK_PHASE(APPLYING);
    const struct view_service *failed =
        is_written ? view_service_by_name(x->view, f->service) : nullptr;

    stack_withdrawal_plan(x, f->service, w);
    o->nothing_worked = w->revision == 0;
    o->is_restored =
        (int64_t)view_cluster(x->view)->restored_ns > (int64_t)x->stack->attempt->began_ns;
    o->is_not_caused = w->revision == x->stack->target || f->is_not_caused;
    o->stated_by = failed != nullptr && states_action(failed->s->spec) ? name_of(failed) : nullptr;
    o->migrating = name_of(find_migration(x));
    o->writing = w->writing;
    o->only_writer = w->only_writer;
    o->converting = w->converting;
    o->refused = w->refused;
}

/* ---- the decision ---------------------------------------------------------------------------- */

static Swarm__V1__StackFailure *new_failure(const struct view *v,
                                            const struct stack_findings *found)
{
    Swarm__V1__StackFailure *f = pb_new(&swarm__v1__stack_failure__descriptor);
    const struct view_task *t = view_task(v, found->task);

    pb_set_string(&f->service, found->service);
    pb_set_string(&f->text, found->text);
    if (t == NULL)
        return f;
    pb_set_bytes(&f->task, t->t->meta->id.data, t->t->meta->id.len);
    if (t->t->status != NULL)
        pb_set_string(&f->output, t->t->status->output);
    return f;
}

static void note_failure(struct stack_step *x, const struct stack_findings *found,
                         const struct stack_verdict *verdict)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    Swarm__V1__StackRevision *revision = stack_revision(x->stack, x->stack->target);
    Swarm__V1__StackFailure **failure = a->is_withdrawn ? &a->withdrawal_failure : &a->failure;
    SW_CLEANUP(sw_free_ptr) char *text = nullptr;
    struct stack_findings f = *found;
    char duration[SW_DURATION_MAX];

    sw_duration_format(a->patience_ns, duration);
    if (f.finding == STACK_PENDING) {
        text = sw_asprintf("no progress for %s: %s", duration, found->text);
        f.text = text;
    }
    pb_free(*failure);
    *failure = new_failure(x->view, &f);
    (*failure)->hold = verdict->hold;
    if (verdict->held_by != NULL)
        pb_set_string(&(*failure)->held_by, verdict->held_by);
    if (revision != NULL && revision->result == STACK_RESULT(PENDING)) {
        SW_CLEANUP(sw_free_ptr)
        char *line = sw_asprintf("%s%s%.*s", f.service, f.service[0] != '\0' ? ": " : "",
                                 (int)strcspn(f.text, "\n"), f.text);

        revision->result =
            verdict->decision == STACK_WITHDRAW ? STACK_RESULT(WITHDRAWN) : STACK_RESULT(FAILED);
        pb_set_string(&revision->failure, line);
    }
}

static void note_success(struct stack_step *x, bool is_modified)
{
    Swarm__V1__Stack *s = x->stack;
    Swarm__V1__StackRevision *revision = stack_revision(s, s->target);

    /* A withdrawal to a revision that has failed in part does not change that. */
    if (s->good_pass == s->pass ||
        (s->attempt->is_withdrawn && s->target == s->attempt->previous && s->target != s->good))
        return;
    /* What works is the change by hand, which the next request records as a revision of its own. */
    if (is_modified && s->target != s->good) {
        if (revision != nullptr && revision->result == STACK_RESULT(PENDING))
            revision->result = STACK_RESULT(SUPERSEDED);
        return;
    }
    if (revision != NULL) {
        revision->result = STACK_RESULT(WORKED);
        pb_set_string(&revision->failure, "");
    }
    s->good = s->target;
    s->good_pass = s->pass;
    stack_pin_images(x->view, s);
}

void stack_decide(struct stack_step *x, const struct stack_findings *f, bool is_overdue)
{
    SW_CLEANUP(stack_withdrawal_fini) struct stack_withdrawal w = { 0 };
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    Swarm__V1__StackFailure **failure = a->is_withdrawn ? &a->withdrawal_failure : &a->failure;
    struct stack_observations o = { .finding = f->finding,
                                    .is_overdue = is_overdue,
                                    .route = f->route,
                                    .changes_work = f->changes_work,
                                    .awaits_only_others = f->awaits_only_others,
                                    .is_withdrawal = a->is_withdrawn,
                                    .has_failed = a->phase == STACK_PHASE(FAILED),
                                    .is_modified = f->is_modified,
                                    .may_withdraw = a->is_project && !a->is_withdrawn };
    struct stack_verdict verdict;

    if (stack_verdict_considers_return(&o))
        observe_return(x, f, &w, &o);
    verdict = stack_verdict(&o);
    if (verdict.has_worked)
        note_success(x, f->is_modified);
    switch (verdict.decision) {
    case STACK_WAIT:
        break;
    case STACK_ACCEPT:
    case STACK_PAUSE:
        pb_free(sw_steal(*failure));
        a->phase =
            verdict.decision == STACK_ACCEPT ? STACK_PHASE(REMOVING) : STACK_PHASE(VERIFYING);
        break;
    case STACK_WITHDRAW:
        if (!stack_withdrawal_store(x, &w))
            break;
        note_failure(x, f, &verdict);
        stack_withdrawal_begin(x, &w);
        break;
    case STACK_FAIL:
        note_failure(x, f, &verdict);
        a->is_unwritten = a->phase == STACK_PHASE(APPLYING);
        a->phase = STACK_PHASE(FAILED);
        a->ended_ns = (uint64_t)x->now_ns;
        break;
    }
}
