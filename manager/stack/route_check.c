/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/route_check.h"

#include <string.h>

#include "common/base/array.h"
#include "common/rules/service/answer.h"
#include "common/rules/settings/settings.h"
#include "manager/https/policy/answers.h"
#include "manager/https/policy/labels.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "proto/answer_list.h"
#include "proto/pb.h"

constexpr size_t BEFORE_MAX = 256; /* routes; it keeps the stack's record small */
/* A program needs a moment to connect to a server that has just come up. */
constexpr int64_t RECONNECT_NS = 5 * SW_NS_PER_S;
/* A new service has no predecessor that tells whether it will listen, as a database does after it has created its files. */
constexpr int64_t FIRST_START_NS = 60 * SW_NS_PER_S;

static bool has_routes(const struct view *v, const struct view_service *s)
{
    return https_settings(v) != nullptr && route_labels_are_attached(s->s->spec) &&
           status_watches_ports(s->s->spec->annotations);
}

/* Return: the task that is asked after the pass, or nullptr. Without a route, that is one which the request has replaced. */
static const struct view_task *task_to_ask(const struct view *v, const Swarm__V1__Stack *stack,
                                           const struct view_service *s)
{
    const struct view_task *t = s != nullptr && status_watches_ports(s->s->spec->annotations)
                                    ? route_answers_task(s)
                                    : nullptr;

    if (t == nullptr || has_routes(v, s))
        return t;
    return t->o->key >= stack->first_new_key && t->t->expectation != nullptr &&
                   t->t->expectation->is_required && t->t->status->n_answers > 0
               ? t
               : nullptr;
}

static const Swarm__V1__Stack *stack_of_service(const struct view *v, const struct view_service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s->s);

    return m != nullptr ? stack_find(v, m->stack) : nullptr;
}

static const struct view_service *service_at(const struct view *v,
                                             const Swarm__V1__StackManifest *m, size_t i)
{
    const Swarm__V1__StackService *item = stack_service(v, m->services[i]);

    return item != nullptr ? view_service_by_name(v, item->spec->annotations->name) : nullptr;
}

static Swarm__V1__TaskAnswer *find_before(const Swarm__V1__StackRouteCheck *c, const char *route)
{
    for (size_t i = 0; c != nullptr && i < c->n_before; i++) {
        if (strcmp(c->before[i]->route, route) == 0)
            return c->before[i];
    }
    return nullptr;
}

/* ---- asking ---------------------------------------------------------------------------------- */

static Swarm__V1__StackRouteCheck *check_of(struct stack_step *x)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;

    if (a->route_check == nullptr)
        a->route_check = pb_new(&swarm__v1__stack_route_check__descriptor);
    return a->route_check;
}

static void ask(struct stack_step *x, const struct view_task *t, uint64_t question)
{
    txn_edit_task(x->txn, t)->question = SW_MAX(question, t->t->question + 1);
}

static void keep_answers(Swarm__V1__StackRouteCheck *c, const Swarm__V1__TaskStatus *status)
{
    for (size_t i = 0; i < status->n_answers; i++) {
        Swarm__V1__TaskAnswer *before = find_before(c, status->answers[i]->route);

        if (before != nullptr)
            before->status = status->answers[i]->status;
    }
}

/* A route without a task has an entry too, which tells it from one that the request adds. */
static void ask_before(struct stack_step *x, const struct view_service *s)
{
    const struct view_task *t = has_routes(x->view, s) ? route_answers_task(s) : nullptr;
    Swarm__V1__StackRouteCheck *c = check_of(x);
    const size_t n = c->n_before;

    for (size_t i = 0; i < s->s->n_routes && c->n_before < BEFORE_MAX; i++) {
        Swarm__V1__TaskAnswer *before;

        if (!s->s->routes[i]->owner)
            continue;
        before = pb_new(&swarm__v1__task_answer__descriptor);
        pb_set_string(&before->route, s->s->routes[i]->name);
        pb_add(&c->n_before, &c->before, before);
    }
    c->before_ns = (uint64_t)x->now_ns;
    if (t == nullptr || c->n_before == n)
        return;
    keep_answers(c, t->t->status);
    ask(x, t, c->before_ns);
    sw_array_grow(c->asked, c->n_asked, 1);
    c->asked[c->n_asked++] = t->o->key;
}

bool route_check_before(struct stack_step *x)
{
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    if (a->route_check != nullptr || a->n_written > 0 || a->is_withdrawn ||
        a->kind == STACK_KIND(REMOVAL) || https_settings(x->view) == nullptr)
        return false;
    stack_list_services(x->view, x->name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *s = view_service(x->view, all.v[i]);

        if (s->s->n_routes > 0)
            ask_before(x, s);
    }
    return txn_len(x->txn) > 0;
}

static bool has_late_answer(const Swarm__V1__TaskStatus *status)
{
    for (size_t i = 0; i < status->n_answers; i++) {
        if (status->answers[i]->status == SW_ANSWER_LATE)
            return true;
    }
    return false;
}

static void collect_before(const struct view *v, Swarm__V1__StackRouteCheck *c)
{
    for (size_t i = c->n_asked; i-- > 0;) {
        const struct view_task *t = view_task(v, c->asked[i]);
        const bool has_answered = t != nullptr && t->t->status->answered >= c->before_ns;

        if (has_answered)
            keep_answers(c, t->t->status);
        if (t != nullptr && !status_ended(t->t) && (!has_answered || has_late_answer(t->t->status)))
            continue;
        c->asked[i] = c->asked[--c->n_asked];
    }
}

/* A withdrawal and a promotion begin the time of the pass again. */
static uint64_t after_ns(const Swarm__V1__StackAttempt *a)
{
    return a->route_check != nullptr && a->route_check->after_ns >= a->began_ns
               ? a->route_check->after_ns
               : 0;
}

void route_check_continue(struct stack_step *x, bool is_up)
{
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    Swarm__V1__StackAttempt *a = x->stack->attempt;

    if (a->route_check != nullptr)
        collect_before(x->view, a->route_check);
    for (size_t i = 0; is_up && i < m->n_services && txn_len(x->txn) < x->batch; i++) {
        const struct view_task *t = task_to_ask(x->view, x->stack, service_at(x->view, m, i));

        if (t == nullptr)
            continue;
        if (after_ns(a) == 0) {
            Swarm__V1__StackRouteCheck *c = check_of(x);

            c->after_ns = SW_MAX(SW_MAX((uint64_t)x->now_ns, a->began_ns), c->before_ns + 1);
            c->n_asked = 0; /* what they answer from now on says nothing about the time before */
        }
        if (t->t->question < after_ns(a))
            ask(x, t, after_ns(a));
    }
}

/* ---- judging --------------------------------------------------------------------------------- */

static bool is_starting(const struct view_task *t, bool is_new, bool runs_once, int64_t now_ns)
{
    const enum sw_task_reason reason = status_reason(t->t);
    const Swarm__V1__TaskStatus *status = t->t->status;

    /* Such a task may be waiting for the service that fails. */
    if (!status_wanted(t->t) || status_ended(t->t) || sw_reason_is_dependency(reason) ||
        reason == SW_REASON_WRONG_ANSWER)
        return false;
    if (status_state(t->t) < SWARM__V1__TASK_STATE__TASK_RUNNING)
        return is_new || runs_once || t->t->n_awaited_ports > 0;
    if (status->n_listening == 0)
        return runs_once || (is_new && now_ns - (int64_t)status->running_ns < FIRST_START_NS);
    return now_ns - (int64_t)(is_new && status->n_answers == 0 ? status->applied_ns
                                                               : status->running_ns) <
           RECONNECT_NS;
}

bool route_check_awaits_others(const struct view *v, const struct view_service *s, int64_t now_ns)
{
    const Swarm__V1__Stack *stack = stack_of_service(v, s);
    const Swarm__V1__StackManifest *m;

    if (stack == nullptr || stack->attempt->phase != STACK_PHASE(VERIFYING))
        return false;
    m = stack_manifest(v, stack, stack->target);
    for (size_t i = 0; i < m->n_services; i++) {
        const struct view_service *other = service_at(v, m, i);
        bool runs_once;

        if (other == nullptr || other == s || other->s->cron != nullptr)
            continue;
        runs_once =
            stack_runs_once(stack_service(v, m->services[i]), stack_revision(stack, stack->good));
        service_each_task(t, other)
        {
            if (t->o->key >= stack->first_new_key &&
                is_starting(t, other->o->key >= stack->first_new_key, runs_once, now_ns))
                return true;
        }
    }
    return false;
}

/* The answers of the predecessor are copied only for a task that has had to wait for them. */
static const Swarm__V1__TaskAnswer *find_port_before(const struct view *v, const Swarm__V1__Task *t,
                                                     uint32_t port)
{
    const Swarm__V1__TaskExpectation *x = t->expectation;
    const struct view_task *old = x != nullptr ? view_task(v, x->asked) : nullptr;

    if (old != nullptr)
        return answer_find(old->t->status->answers, old->t->status->n_answers, "", port);
    return x != nullptr ? answer_find(x->answers, x->n_answers, "", port) : nullptr;
}

/* One row of the table in README.md. @before is nullptr if the request adds the route or port. */
static struct route_finding judge_answer(const Swarm__V1__TaskAnswer *now,
                                         const Swarm__V1__TaskAnswer *before, int64_t expected,
                                         bool is_withdrawn)
{
    const enum sw_answer_class class = sw_answer_class(now->status, expected);
    const enum sw_answer_class was =
        before != nullptr ? sw_answer_class(before->status, expected) : SW_ANSWER_IS_MISSING;
    const bool has_worked = was == SW_ANSWER_IS_GOOD;
    const bool is_broken =
        class == SW_ANSWER_IS_ERROR || (class == SW_ANSWER_IS_UNAVAILABLE && was == class);

    if (class == SW_ANSWER_IS_GOOD ||
        (!has_worked && (class == SW_ANSWER_IS_MISSING || is_withdrawn)))
        return (struct route_finding){ .finding = STACK_READY };
    return (struct route_finding){
        .finding = is_broken && now->has_lasted ? STACK_FAILED : STACK_PENDING,
        .fault = has_worked || before == nullptr ? STACK_ROUTE_BROKEN : STACK_ROUTE_STILL_BROKEN,
    };
}

static bool is_graver(struct route_finding a, struct route_finding b)
{
    if (a.finding == STACK_READY || b.finding == STACK_READY)
        return a.finding != STACK_READY;
    if (a.fault != b.fault)
        return a.fault == STACK_ROUTE_BROKEN;
    return a.finding == STACK_FAILED;
}

struct route_finding route_check_judge(const struct view *v, const struct view_service *s,
                                       int64_t now_ns, struct sw_buf *text)
{
    const Swarm__V1__Stack *stack = stack_of_service(v, s);
    const struct view_task *t = stack != nullptr ? task_to_ask(v, stack, s) : nullptr;
    const int64_t expected = route_answers_expected(s->s);
    struct route_finding worst = { .finding = STACK_READY };
    const Swarm__V1__TaskAnswer *cause = nullptr, *before = nullptr;

    if (t == nullptr)
        return worst;
    if (after_ns(stack->attempt) == 0 || t->t->status->answered < after_ns(stack->attempt))
        return (struct route_finding){ .finding = STACK_PENDING };
    for (size_t i = 0; i < t->t->status->n_answers; i++) {
        const Swarm__V1__TaskAnswer *now = t->t->status->answers[i];
        const Swarm__V1__TaskAnswer *was =
            now->route[0] != '\0' ? find_before(stack->attempt->route_check, now->route)
                                  : find_port_before(v, t->t, now->port);
        const struct route_finding f =
            judge_answer(now, was, expected, stack->attempt->is_withdrawn);

        if (!is_graver(f, worst))
            continue;
        worst = f;
        cause = now;
        before = was;
    }
    if (cause == nullptr)
        return worst;
    sw_answer_describe(cause->route, cause->port, cause->status, text);
    if (before != nullptr && before->status >= 100)
        sw_buf_printf(text, "; before, its status was %u", before->status);
    if (worst.finding == STACK_FAILED && route_check_awaits_others(v, s, now_ns))
        worst.finding = STACK_PENDING;
    worst.task = t->o->key;
    return worst;
}

bool route_check_is_handed_over(const struct view *v, const struct view_service *s,
                                const char *name)
{
    const Swarm__V1__StackMember *own = stack_member(v, s->s);
    const Swarm__V1__Stack *stack = stack_of_service(v, s);
    SW_CLEANUP(keys_fini) struct keys all = { 0 };

    if (stack != nullptr)
        stack_list_services(v, own->stack, &all);
    for (size_t i = 0; i < all.n; i++) {
        const Swarm__V1__Service *other = view_service(v, all.v[i])->s;

        for (size_t k = 0; k < other->n_routes; k++) {
            if (other->routes[k]->owner && strcmp(other->routes[k]->name, name) == 0)
                return stack_will_remove(v, stack, other);
        }
    }
    return false;
}
