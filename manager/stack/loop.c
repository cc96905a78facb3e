/* SPDX-License-Identifier: Apache-2.0
 *
 * Each step writes for one stack, and the stacks take turns. Everything that a new leader needs is in the record.
 *
 *   APPLYING --> VERIFYING --> REMOVING --> DONE
 *     ^  |         |   ^          ^
 *     |  v         v   '----.     |
 *     '--+- fails -+-----> FAILED-'      a withdrawal returns to APPLYING, once */
#include "manager/stack/loop.h"

#include <assert.h>

#include "common/base/macro.h"
#include "manager/stack/route_check.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define STOPPING_MS 5000 /* a task that does not end causes no change */

/* ---- one stack ------------------------------------------------------------------------------- */

/* A transaction cannot lose changes, so after an error the next step records it. */
static void apply(struct stack_loop *l, struct stack_step *x, uint64_t key)
{
    const char *service;
    struct sw_err err;

    if (l->refused.key == key && l->refused.pass == x->stack->pass) {
        stack_decide(x,
                     &(struct stack_findings){
                         .finding = STACK_FAILED, .service = "", .text = l->refused.err.msg },
                     true);
    } else if (!route_check_before(x) && stack_apply(x, &service, &err) < 0) {
        l->is_discarded = true;
        l->refused.key = key;
        l->refused.pass = x->stack->pass;
        l->refused.err = err;
        if (service[0] != '\0')
            (void)sw_err_wrap(&l->refused.err, "service %s", service);
    }
}

/* Return: the milliseconds until time alone may change the outcome. */
static int64_t verify(struct stack_loop *l, struct stack_step *x)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    const bool was_paused = stack_judge_is_paused(l->judge, x->name);
    struct stack_findings f;
    int64_t until_ns;

    assert(!a->is_unwritten);
    stack_judge_step(l->judge, x->name, x->now_ns, &f);
    if (was_paused && f.finding == STACK_PENDING) /* the wait for a promotion does not count */
        a->began_ns = (uint64_t)x->now_ns;
    route_check_continue(x, f.is_up);
    /* A new leader has not seen the progress before its time. */
    until_ns = stack_deadline_ns(x, SW_MAX(l->started_ns, f.progress_ns));
    if (x->now_ns >= until_ns && a->phase == STACK_PHASE(VERIFYING) && f.finding == STACK_PENDING &&
        stack_uses_granted_time(x)) {
        stack_judge_note_progress(l->judge, x->name, x->now_ns);
        until_ns = x->now_ns + a->patience_ns;
    }
    /* While the judge has work left, it may still find progress. */
    stack_decide(x, &f, x->now_ns >= until_ns && (f.again_ms != 0 || f.finding != STACK_PENDING));
    /* A service can stay stopped or sick for long, and one that has left the file must not stay public meanwhile. */
    if (f.removal_is_due && !stack_remove_others(x)) {
        l->is_removing = true;
        return STOPPING_MS;
    }
    if (f.removal_is_due)
        stack_judge_note_removal(l->judge, x->name);
    if (a->phase == STACK_PHASE(VERIFYING) && f.finding != STACK_PAUSED)
        f.again_ms = SW_MIN(f.again_ms, until_ns / SW_NS_PER_MS + 1);
    return f.again_ms == INT64_MAX ? STACK_NEVER : SW_MAX(f.again_ms - x->now_ns / SW_NS_PER_MS, 0);
}

static int64_t remove_others(struct stack_loop *l, struct stack_step *x,
                             const Swarm__V1__Resource *r)
{
    if (!stack_remove_others(x)) {
        l->is_removing = true;
        return STOPPING_MS;
    }
    if (x->stack->attempt->kind == STACK_KIND(REMOVAL) && stack_collect(x)) {
        resource_delete(x->txn, r);
    } else if (txn_len(x->txn) == 0) {
        x->stack->attempt->phase = STACK_PHASE(DONE);
        x->stack->attempt->ended_ns = (uint64_t)x->now_ns;
    }
    return STACK_NEVER;
}

/* Return: as verify(). */
static int64_t advance(struct stack_loop *l, struct stack_step *x, const Swarm__V1__Resource *r)
{
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    int64_t delay_ms = STACK_NEVER;

    if (a->phase == STACK_PHASE(APPLYING)) {
        apply(l, x, r->meta->key);
        return 0;
    }
    if (a->phase == STACK_PHASE(VERIFYING) || (a->phase == STACK_PHASE(FAILED) && !a->is_unwritten))
        delay_ms = verify(l, x);
    return a->phase == STACK_PHASE(REMOVING) ? remove_others(l, x, r) : delay_ms;
}

/* ---- all stacks ------------------------------------------------------------------------------ */

static int64_t advance_after(struct stack_loop *l, uint64_t after, uint64_t last, int64_t now_ns,
                             struct txn *txn)
{
    const struct view *v = l->view;
    int64_t delay_ms = STACK_NEVER;

    for (const Swarm__V1__Resource *r = resource_after(v, RESOURCE_STACK, after);
         r != NULL && r->meta->key <= last && txn_len(txn) == 0;
         r = resource_after(v, RESOURCE_STACK, r->meta->key)) {
        const Swarm__V1__Stack *stored = stack_of(v, r);
        struct stack_step x = { .writes = &l->writes,
                                .view = v,
                                .name = r->name,
                                .txn = txn,
                                .now_ns = now_ns,
                                .batch = l->batch };
        int64_t own_ms;

        if (stored == NULL || stored->attempt->phase == STACK_PHASE(DONE))
            continue;
        stack_step_begin(&x);
        own_ms = advance(l, &x, r);
        delay_ms = SW_MIN(delay_ms, own_ms);
        /* A discarded step must not take the changes of another stack with it. */
        if (stored->attempt->phase == STACK_PHASE(APPLYING))
            resource_update(txn, r, x.stack);
        stack_step_end(&x);
        if (txn_len(txn) > 0)
            l->writer = r->meta->key;
    }
    return delay_ms;
}

int64_t stack_loop_step(struct stack_loop *l, int64_t now_ns, struct txn *txn)
{
    const uint64_t writer = l->writer;
    int64_t delay_ms, other_ms;

    assert(l->batch > 0); /* it has been started */
    l->is_removing = l->is_discarded = false;
    delay_ms = advance_after(l, writer, UINT64_MAX, now_ns, txn);
    other_ms = advance_after(l, 0, writer, now_ns, txn);
    if (l->is_discarded)
        return 0;
    return txn_len(txn) > 0 ? STACK_NEVER
                            : SW_MIN(delay_ms, other_ms); /* a step follows the outcome */
}

void stack_loop_on_refused(struct stack_loop *l, const struct sw_err *err)
{
    const Swarm__V1__Stack *s =
        stack_of(l->view, resource_by_key(l->view, RESOURCE_STACK, l->writer));

    if (err->code == SW_E_INVALID && l->batch == 1 && s != NULL) { /* too large */
        l->refused.key = l->writer;
        l->refused.pass = s->pass;
        l->refused.err = *err;
    }
    /* The more services a transaction has, the more likely another loop changes one of them first. */
    l->batch = SW_MAX(l->batch / 2, (size_t)1);
}

void stack_loop_on_outcome(struct stack_loop *l, const struct sw_err *err)
{
    if (err->code == 0)
        l->batch = SW_MIN(l->batch * 2, STACK_BATCH);
}

bool stack_loop_on_change(struct stack_loop *l, const struct view_change *c)
{
    const bool concerns_findings = stack_judge_on_change(l->judge, c);
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;

    if (r != NULL) {
        const Swarm__V1__Stack *s = c->after != NULL ? stack_of(l->view, r) : NULL;

        if (s == NULL || s->attempt->phase == STACK_PHASE(DONE))
            stack_judge_forget(l->judge, r->name);
        return true;
    }
    return concerns_findings ||
           (l->is_removing &&
            (c->kind == VIEW_TASK ? t == NULL || (t->origin != NULL && status_ended(t))
                                  : c->kind == VIEW_SERVICE && c->after == NULL));
}

void stack_loop_start(struct stack_loop *l, int64_t now_ns)
{
    l->started_ns = now_ns;
    l->batch = STACK_BATCH;
}

void stack_loop_stop(struct stack_loop *l)
{
    stack_judge_forget(l->judge, NULL);
    l->refused.key = 0;
}
