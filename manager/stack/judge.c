/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/judge.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/route.h"
#include "manager/https/policy/health.h"
#include "manager/stack/judge_service.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

/* A step does WORK_STEP units of work, which take a few milliseconds. Reading one task is one unit. */
#define WORK_STEP          4096
#define WORK_OUTDATED_TASK 9
#define WORK_SERVICE       32
#define TASKS_PER_MS       50 /* that one service may have examined, on average */
#define UP_MS              500
#define SETTLE_MS          (SW_SETTLE_NS / SW_NS_PER_MS)

struct pass {
    char *stack;
    uint64_t key, number;   /* of the stack's record, and Stack.pass */
    bool is_followed;       /* otherwise its findings are only kept for watches that begin late */
    bool is_paused;         /* by the last verdict */
    uint64_t first_new_key; /* Stack.first_new_key; 0 for stack_judge_new_for() */
    bool has_changes, has_removed;
    int64_t progress_ns;
    struct finding *findings; /* in the order of the manifest */
    size_t n, n_loaded;
    struct sw_map by_name;
    size_t next; /* where the search for a finding to examine continues */
    /* While the tasks of a service are being read. */
    struct finding *current;
    struct view_cursor tasks;
    struct sw_verdict verdict;
    uint64_t version, spec_version;
    int64_t failures_ms; /* they count from then */
};

struct stack_judge {
    struct stack_judge_source source;
    struct sw_map passes; /* by the name of the stack */
    struct pass *only;    /* of stack_judge_new_for() */
    size_t n_followed;
    uint64_t changes;    /* of findings */
    char *proxy_problem; /* https_health_problem() */
    bool knows_proxies;  /* that is up to date */
};

static bool pass_is_current(const struct view *v, const struct pass *p)
{
    const Swarm__V1__Resource *r = resource_by_key(v, RESOURCE_STACK, p->key);

    return stack_of(v, r) != NULL && stack_of(v, r)->pass == p->number;
}

static void pass_free(struct stack_judge *j, struct pass *p)
{
    (void)sw_strmap_del(&j->passes, p->stack);
    j->n_followed -= p->is_followed;
    for (size_t i = 0; i < p->n_loaded; i++) {
        sw_free(p->findings[i].name);
        sw_free(p->findings[i].text);
    }
    sw_free(p->findings);
    sw_map_fini(&p->by_name);
    view_cursor_close(&p->tasks);
    sw_verdict_fini(&p->verdict);
    sw_free(p->stack);
    sw_free(p);
}

static struct pass *pass_new(struct stack_judge *j, const char *stack, size_t n)
{
    struct pass *p = sw_calloc(1, sizeof(*p));

    p->stack = sw_strdup(stack);
    p->is_followed = true;
    p->n = n;
    p->findings = sw_calloc(n + 1, sizeof(*p->findings));
    sw_strmap_set(&j->passes, p->stack, p);
    j->n_followed++;
    return p;
}

static struct pass *follow(struct stack_judge *j, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *stack = stack_of(j->source.view, r);
    struct pass *p = sw_strmap_get(&j->passes, r->name);

    if (p != NULL && p->is_followed && pass_is_current(j->source.view, p))
        return p;
    if (p != NULL)
        pass_free(j, p);
    p = pass_new(j, r->name, stack_manifest(j->source.view, stack, stack->target)->n_services);
    p->key = r->meta->key;
    p->number = stack->pass;
    p->first_new_key = stack->first_new_key;
    return p;
}

static const struct view_service *service_of(const struct view *v, const struct finding *f)
{
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, f->name);

    return o != NULL && (f->version == 0 || f->key == o->key) ? view_as_service(o) : NULL;
}

/* A withdrawal answers only for what it takes back. */
static bool is_own(const Swarm__V1__Stack *stack, const Swarm__V1__StackMember *m, const char *name)
{
    const Swarm__V1__StackAttempt *a = stack->attempt;

    for (size_t i = 0; i < a->n_held; i++) {
        if (strcmp(a->held[i]->service, name) == 0)
            return false;
    }
    return m == NULL ||
           (stack_has_changed(stack, m) && (!a->is_withdrawn || m->pass == stack->pass));
}

static void load_next(const struct view *v, const Swarm__V1__Stack *stack, struct pass *p)
{
    const Swarm__V1__StackService *item =
        stack_service(v, stack_manifest(v, stack, stack->target)->services[p->n_loaded]);
    struct finding *f = &p->findings[p->n_loaded++];
    const Swarm__V1__StackMember *m;
    const struct view_service *s;

    f->name = sw_strdup(item != NULL ? item->spec->annotations->name : "");
    s = service_of(v, f);
    m = s != NULL
            ? stack_member(v, s->s)
            : resource_get(v, RESOURCE_STACK_MEMBER, f->name, &swarm__v1__stack_member__descriptor);
    f->is_step = item != NULL && item->is_step;
    f->is_changed = m != NULL && m->pass == stack->pass;
    f->is_own = is_own(stack, m, f->name);
    f->since_ms = state_ms(SW_MAX(stack->attempt->began_ns, m != NULL ? m->changed_ns : 0));
    f->is_outdated = true;
    p->has_changes |= f->is_changed;
    sw_strmap_set(&p->by_name, f->name, f);
}

/* ---- changes --------------------------------------------------------------------------------- */

static bool mark_name(struct stack_judge *j, const char *stack, const char *service)
{
    const struct pass *p =
        j->only != NULL || stack == NULL ? j->only : sw_strmap_get(&j->passes, stack);
    struct finding *f = p != NULL && p->is_followed ? sw_strmap_get(&p->by_name, service) : NULL;

    if (f != NULL)
        f->is_outdated = true;
    return f != NULL;
}

static bool mark_service(struct stack_judge *j, const Swarm__V1__Service *s)
{
    if (s == NULL)
        return false;
    if (strcmp(s->spec->annotations->name, SW_PROXY_SERVICE) == 0) {
        j->knows_proxies = false;
        return true;
    }
    return mark_name(j, stack_name_of(s->spec->annotations), s->spec->annotations->name);
}

static void mark_node(struct stack_judge *j, const struct view_change *c)
{
    const struct view_node *n = view_node(j->source.view, c->key);

    if (n == NULL || (node_state(c->before) == node_state(c->after) &&
                      node_availability(c->before) == node_availability(c->after)))
        return;
    node_each_task(t, n)
    {
        const struct view_service *s = t->service;

        (void)mark_service(j, s != NULL ? s->s : NULL);
    }
}

bool stack_judge_on_change(struct stack_judge *j, const struct view_change *c)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    struct pass *p = r != NULL ? sw_strmap_get(&j->passes, r->name) : NULL;
    const Swarm__V1__StackMember *member;

    if (p != NULL && c->after == NULL)
        pass_free(j, p);
    if (j->n_followed == 0) {
        j->knows_proxies = false;
        return false;
    }
    if (c->kind == VIEW_TASK) {
        const Swarm__V1__Task *t = c->after != NULL ? c->after : c->before;
        const struct view_service *s = view_service(j->source.view, t->service);

        return s != NULL && mark_service(j, s->s);
    }
    if (c->kind == VIEW_SERVICE) {
        const bool was_followed = mark_service(j, c->before);

        return mark_service(j, c->after) || was_followed;
    }
    if (c->kind == VIEW_NODE)
        mark_node(j, c);
    if (c->kind == VIEW_NODE || c->kind == VIEW_CLUSTER) {
        j->knows_proxies = false;
        return true;
    }
    r = resource_changed(c, RESOURCE_STACK_MEMBER);
    member = resource_payload(j->source.view, r, &swarm__v1__stack_member__descriptor);
    return member != NULL && mark_name(j, member->stack, r->name);
}

static void check_proxies(struct stack_judge *j)
{
    SW_CLEANUP(sw_free_ptr) char *was = j->proxy_problem;
    const struct pass *p;

    j->knows_proxies = true;
    j->proxy_problem = https_health_problem(j->source.view);
    if (strcmp(was != NULL ? was : "", j->proxy_problem != NULL ? j->proxy_problem : "") == 0)
        return;
    for (size_t it = 0; (p = sw_map_next(&j->passes, &it)) != NULL;) {
        for (size_t i = 0; i < p->n_loaded; i++)
            p->findings[i].is_outdated |= p->findings[i].has_routes;
    }
}

/* ---- examining ------------------------------------------------------------------------------- */

static int64_t due_ms(const struct finding *f)
{
    return f->is_outdated ? f->not_before_ms : f->again_ms;
}

/* Return: false if no finding is due. */
static bool begin_next(const struct judge_context *c, struct pass *p)
{
    const struct view_service *s;

    for (size_t i = 0; i < p->n && p->current == NULL; i++, p->next = (p->next + 1) % p->n) {
        if (due_ms(&p->findings[p->next]) <= c->now_ms)
            p->current = &p->findings[p->next];
    }
    if (p->current == NULL)
        return false;
    p->current->is_outdated = false;
    s = service_of(c->source->view, p->current);
    p->version = s != NULL ? s->s->meta->version : 0;
    if (s == NULL)
        return true;
    p->spec_version = s->s->spec_version;
    p->failures_ms = p->current->since_ms;
    if (p->key != 0) {
        const int64_t up_ms = judge_dependencies_up_ms(c, s, &p->by_name, p->first_new_key);

        p->current->has_starting_dependency = up_ms >= c->now_ms;
        p->failures_ms = SW_MAX(p->failures_ms, up_ms + p->current->has_starting_dependency);
    }
    p->verdict.service = verdict_input_service(s->s);
    p->verdict.service.until_complete = p->current->is_step;
    view_cursor_open_tasks(&p->tasks, c->source->view, s->o->key);
    return true;
}

/* Other restarts would extend the wait without limit, because their failures do not end it. */
static bool restart_is_progress(const struct finding *f)
{
    return f->is_own && f->state != STACK_FAILED && !f->has_starting_dependency;
}

static void note_progress(struct pass *p, const Swarm__V1__Task *t)
{
    int64_t at_ns = 0;

    if ((status_state(t) == SWARM__V1__TASK_STATE__TASK_COMPLETE && p->verdict.service.completes) ||
        (status_state(t) == SWARM__V1__TASK_STATE__TASK_SHUTDOWN &&
         t->spec_version != p->spec_version))
        at_ns = state_task_ms(t) * SW_NS_PER_MS;
    else if (status_state(t) == SWARM__V1__TASK_STATE__TASK_RUNNING && status_wanted(t) &&
             (t->replaces == 0 || t->by_update || t->moved || restart_is_progress(p->current)))
        at_ns = (int64_t)t->status->running_ns;
    /* The runs of a scheduled job would extend the wait without limit. */
    if (!p->verdict.service.is_idle && at_ns / SW_NS_PER_MS >= p->current->since_ms)
        p->progress_ns = SW_MAX(p->progress_ns, at_ns);
}

/* Return: the work done. */
static size_t continue_current(struct stack_judge *j, const struct judge_context *c, struct pass *p)
{
    const struct view_object *o = p->tasks.view != NULL ? view_cursor_next(&p->tasks) : NULL;
    struct finding *f = p->current;
    const struct view_service *s;

    if (o != NULL) {
        const struct view_task *t = view_as_task(o);

        note_progress(p, t->t);
        verdict_input_add(j->source.problems, t, p->failures_ms, c->now_ns, &p->verdict);
        return t->t->spec_version != p->spec_version ? WORK_OUTDATED_TASK : 1;
    }
    s = service_of(j->source.view, f);
    /* The user may have removed the cause of an outage, so its deadline does not count. */
    sw_verdict_finish(&p->verdict, 0);
    if (p->version != (s != NULL ? s->s->meta->version : 0))
        f->is_outdated = true;
    else if (judge_service(c, s, &p->verdict, f))
        f->change = ++j->changes;
    f->not_before_ms =
        s != NULL && s->n_tasks >= TASKS_PER_MS ? c->now_ms + s->n_tasks / TASKS_PER_MS : 0;
    view_cursor_close(&p->tasks);
    sw_verdict_fini(&p->verdict);
    p->current = NULL;
    return WORK_SERVICE;
}

/* @stack is NULL for j->only. Return: false if there is work left. */
static bool work_on(struct stack_judge *j, const Swarm__V1__Stack *stack, struct pass *p,
                    int64_t now_ns)
{
    struct judge_context c = {
        .source = &j->source,
        .now_ns = now_ns,
        .now_ms = now_ns / SW_NS_PER_MS,
        .may_withdraw = stack != NULL && stack->attempt->is_project &&
                        !stack->attempt->is_withdrawn && stack->attempt->previous != 0,
        .is_going_back = stack != NULL && (stack->attempt->is_withdrawn ||
                                           stack->attempt->kind == STACK_KIND(ROLLBACK)),
    };
    size_t work = 0;

    for (; stack != NULL && p->n_loaded < p->n && work < WORK_STEP; work += WORK_SERVICE / 4)
        load_next(j->source.view, stack, p);
    if (p->n_loaded < p->n || problem_monitor_recount(j->source.problems))
        return false;
    if (!j->knows_proxies)
        check_proxies(j);
    c.has_changes = p->has_changes;
    c.proxy_problem = j->proxy_problem;
    c.updating_proxy = j->source.updating_proxy(j->source.arg);
    while (work < WORK_STEP) {
        if (p->current == NULL && !begin_next(&c, p))
            return true;
        work += continue_current(j, &c, p);
    }
    return false;
}

static void explain(const struct finding *f, struct stack_findings *out)
{
    out->service = f->name;
    out->text = f->text;
    out->task = f->task;
    out->route = f->route;
}

/* The tables of all nodes have the new tasks a moment after the leader. */
static void note_up(const struct finding *f, int64_t now_ms, struct stack_findings *out)
{
    if (f->text == NULL || (f->is_changed && f->up_ms == 0 && f->state == STACK_PENDING)) {
        out->is_up = false;
    } else if (f->is_changed && llabs(now_ms - f->up_ms) < UP_MS) {
        out->is_up = false;
        out->again_ms = SW_MIN(out->again_ms, f->up_ms + UP_MS);
    }
}

/* A route that has worked before the request shows a fault of the revision, whichever service has it. */
static bool answers_for(const struct finding *f)
{
    return f->is_own || f->route == STACK_ROUTE_BROKEN;
}

/* True if the failure of @f says nothing about the revision. */
static bool is_side_failure(const struct pass *p, const struct finding *f)
{
    return p->key != 0 && (f->kind == FAILURE_STOPPED || !answers_for(f));
}

/* Return: the finding that the others wait for, if possible one of the revision's own; NULL if none is pending. With @has_failure, a
 * service does not count that waits for a failed one. */
static const struct finding *find_pending(const struct view *v, const struct pass *p,
                                          bool has_failure)
{
    SW_CLEANUP(sw_map_fini) struct sw_map blocked = { 0 };
    const struct finding *found = NULL;

    for (struct finding *f = p->findings; f < p->findings + p->n_loaded; f++) {
        if (f->state != STACK_PENDING || f->text == NULL)
            continue;
        if (has_failure && f->awaits_dependency && service_of(v, f) != NULL &&
            judge_is_blocked(service_of(v, f), &p->by_name, &blocked))
            sw_strmap_set(&blocked, f->name, f);
        else if (found == NULL || (found->awaits_question != f->awaits_question
                                       ? found->awaits_question
                                       : answers_for(f) && !answers_for(found)))
            found = f;
    }
    /* The routes are asked only when all changed services are up. */
    return found != NULL && found->awaits_question && blocked.len > 0 ? NULL : found;
}

static void summarize(const struct view *v, const struct pass *p, int64_t now_ms,
                      struct stack_findings *out)
{
    const struct finding *failed = NULL, *side = NULL, *pending;
    bool is_complete = p->n_loaded == p->n, is_settled = p->current == NULL, is_paused = false,
         has_own_pending = false, has_pending_route = false;

    out->is_up = is_complete;
    for (const struct finding *f = p->findings; f < p->findings + p->n_loaded; f++) {
        const struct finding **first = is_side_failure(p, f) ? &side : &failed;

        note_up(f, now_ms, out);
        out->again_ms = SW_MIN(out->again_ms, due_ms(f));
        is_complete &= f->text != NULL;
        is_settled &= due_ms(f) > now_ms && !f->is_outdated;
        is_paused |= f->state == STACK_PAUSED;
        has_own_pending |= f->state == STACK_PENDING && answers_for(f);
        has_pending_route |= f->state == STACK_PENDING && (f->has_routes || f->awaits_question);
        out->is_modified |= f->is_own && f->is_modified;
        if (f->state == STACK_FAILED && (*first == NULL || f->kind < (*first)->kind))
            *first = f;
        /* The orchestrator acts a moment after a change. */
        if ((f->is_changed || f->version != 0) && f->ready_ms != 0 &&
            llabs(now_ms - f->ready_ms) < SETTLE_MS) {
            out->again_ms = SW_MIN(out->again_ms, f->ready_ms + SETTLE_MS);
            is_settled = false;
        }
    }
    pending = find_pending(v, p, side != NULL);
    out->changes_work =
        is_complete && is_settled && failed == NULL && !has_own_pending && !is_paused;
    if (is_complete && failed != NULL) {
        explain(failed, out);
        out->finding = STACK_FAILED;
        out->is_not_caused = failed->kind == FAILURE_EXTERNAL;
    } else if (pending != NULL) {
        explain(pending, out);
        out->is_not_caused = !answers_for(pending);
        out->awaits_only_others = out->changes_work && !has_pending_route;
        out->removal_is_due = out->awaits_only_others && !p->has_removed;
    } else if (side != NULL) {
        explain(side, out);
        out->finding = is_complete && is_settled ? STACK_FAILED : STACK_PENDING;
        out->is_not_caused = true;
        out->removal_is_due = out->changes_work && !p->has_removed;
    } else if (is_complete && is_settled) {
        out->finding = is_paused ? STACK_PAUSED : STACK_READY;
    }
}

void stack_judge_step(struct stack_judge *j, const char *name, int64_t now_ns,
                      struct stack_findings *out)
{
    const Swarm__V1__Resource *r = resource_find(j->source.view, RESOURCE_STACK, name);
    const Swarm__V1__Stack *stack = stack_of(j->source.view, r);
    const uint64_t changes = j->changes;
    struct pass *p;

    *out = (struct stack_findings){ .service = "", .text = "", .again_ms = INT64_MAX };
    if (stack == NULL)
        return;
    p = follow(j, r);
    if (!work_on(j, stack, p, now_ns))
        out->again_ms = 0;
    summarize(j->source.view, p, now_ns / SW_NS_PER_MS, out);
    out->progress_ns = p->progress_ns;
    if (j->changes != changes || p->is_paused != (out->finding == STACK_PAUSED))
        j->source.on_findings(j->source.arg, name);
    p->is_paused = out->finding == STACK_PAUSED;
}

void stack_judge_step_services(struct stack_judge *j, int64_t now_ns, struct stack_findings *out)
{
    *out = (struct stack_findings){ .service = "", .text = "", .again_ms = INT64_MAX };
    if (!work_on(j, NULL, j->only, now_ns))
        out->again_ms = 0;
    summarize(j->source.view, j->only, now_ns / SW_NS_PER_MS, out);
}

void stack_judge_note_removal(struct stack_judge *j, const char *name)
{
    struct pass *p = sw_strmap_get(&j->passes, name);

    p->has_removed = true;
}

void stack_judge_note_progress(struct stack_judge *j, const char *name, int64_t at_ns)
{
    struct pass *p = sw_strmap_get(&j->passes, name);

    p->progress_ns = SW_MAX(p->progress_ns, at_ns);
}

/* ---- for watches and descriptions ------------------------------------------------------------ */

bool stack_judge_is_paused(const struct stack_judge *j, const char *name)
{
    const struct pass *p = sw_strmap_get(&j->passes, name);

    return p != NULL && p->is_followed && p->is_paused && pass_is_current(j->source.view, p);
}

uint64_t stack_judge_report(const struct stack_judge *j, const char *name, uint64_t pass,
                            uint64_t after, stack_judge_reporter *report, void *arg)
{
    const struct pass *p = sw_strmap_get(&j->passes, name);

    for (size_t i = 0; p != NULL && p->number == pass && i < p->n_loaded; i++) {
        if (p->findings[i].change > after)
            report(arg, p->findings[i].name, p->findings[i].state, p->findings[i].task,
                   p->findings[i].text);
    }
    return j->changes;
}

/* ---- creation and destruction ---------------------------------------------------------------- */

struct stack_judge *stack_judge_new(const struct stack_judge_source *source)
{
    struct stack_judge *j = sw_calloc(1, sizeof(*j));

    j->source = *source;
    return j;
}

struct stack_judge *stack_judge_new_for(const struct stack_judge_source *source,
                                        const struct stack_judged_service *services, size_t n)
{
    struct stack_judge *j = stack_judge_new(source);
    struct pass *p = j->only = pass_new(j, "", n);

    for (const struct stack_judged_service *s = services; s < services + n; s++) {
        struct finding *f = &p->findings[p->n_loaded];

        if (sw_strmap_get(&p->by_name, s->name) != NULL) /* as in "service scale a=1 a=1" */
            continue;
        *f = (struct finding){ .name = sw_strdup(s->name),
                               .is_step = s->is_step,
                               .is_changed = s->is_changed,
                               .is_own = true,
                               .since_ms = s->since_ms,
                               .key = s->key,
                               .version = s->version,
                               .is_outdated = true };
        p->has_changes |= f->is_changed;
        sw_strmap_set(&p->by_name, f->name, f);
        p->n_loaded++;
    }
    p->n = p->n_loaded;
    return j;
}

void stack_judge_forget(struct stack_judge *j, const char *name)
{
    struct pass *p = name != NULL ? sw_strmap_get(&j->passes, name) : NULL;

    if (p != NULL) {
        j->n_followed -= p->is_followed;
        p->is_followed = false;
        view_cursor_close(&p->tasks);
    }
    if (name != NULL)
        return;
    for (size_t it = 0; (p = sw_map_next(&j->passes, &it)) != NULL;)
        pass_free(j, p);
    j->knows_proxies = false;
    j->source.on_findings(j->source.arg, NULL);
}

void stack_judge_free(struct stack_judge *j)
{
    if (j == NULL)
        return;
    stack_judge_forget(j, NULL);
    sw_map_fini(&j->passes);
    sw_free(j->proxy_problem);
    sw_free(j);
}
