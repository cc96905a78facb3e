/* SPDX-License-Identifier: Apache-2.0
 *
 * Each step writes for one stack, and the stacks take turns. Everything that a new leader needs is in the record.
 *
 *   APPLYING --> VERIFYING --> REMOVING --> DONE
 *     ^  |         |   ^          ^
 *     |  v         v   '----.     |
 *     '--+- fails -+-----> FAILED-'      a withdrawal returns to APPLYING, once */
#include "manager/api/stack/loop.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/api/stack/removed.h"
#include "manager/api/stack/replicate.h"
#include "manager/api/stack/routes.h"
#include "manager/api/stack/steps.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define BATCH       64   /* objects; a service is two changes */
#define STOPPING_MS 5000 /* a task that does not end causes no change */
#define CHUNKS_MS   100  /* until their collection is tried again */
#define CONVERT_MS  100  /* collects the changes that concern conversions */

struct stack_loop {
    struct api *const *api;
    struct leader_loop *loop;
    int64_t started_ns;
    uint64_t writer; /* the key of the record that the last step has written */
    size_t batch;
    bool is_removing, is_discarded; /* in the last step */
    struct sw_strs untidy;          /* the stacks that may have something to collect */
    int64_t sweep_ns;               /* when all may; 0: never */
    struct sw_strs converting;      /* the stacks that may have volumes to convert */
    int64_t convert_ns;             /* when those are next examined */
    bool has_unused_chunks;         /* possibly */
    bool has_unused_inputs;         /* of removed stacks; possibly */
    struct {                        /* why the store cannot take the next objects of a pass */
        uint64_t key, pass;
        struct sw_err err;
    } refused;
};

static const struct view *view_of(const struct stack_loop *l)
{
    return (*l->api)->view;
}

/* ---- one stack ------------------------------------------------------------------------------- */

/* A change of a service, such as its promotion, is progress too, and an update may pause between its tasks. */
static int64_t deadline_ns(const struct stack_loop *l, const struct stack_step *x,
                           int64_t progress_ns)
{
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    const Swarm__V1__StackManifest *m = stack_manifest(x->view, x->stack, x->stack->target);
    /* A new leader has not seen the progress before its time. */
    int64_t since_ns = SW_MAX(SW_MAX((int64_t)a->began_ns, l->started_ns), progress_ns);
    int64_t pause_ns = 0;

    if (x->now_ns < since_ns + a->patience_ns)
        return since_ns + a->patience_ns;
    for (size_t i = 0; i < m->n_services; i++) {
        const Swarm__V1__StackService *item = stack_service(x->view, m->services[i]);
        const struct view_service *s =
            item != NULL ? view_service_by_name(x->view, item->spec->annotations->name) : NULL;
        const Swarm__V1__UpdateConfig *u = s != NULL ? s->s->spec->update : NULL;

        if (s != NULL && s->s->update_status != NULL)
            since_ns = SW_MAX(since_ns, (int64_t)s->s->meta->updated_ns);
        if (s != NULL)
            since_ns = SW_MAX(since_ns, stack_replicate_progress_ns(x->view, s, x->now_ns));
        if (u != NULL)
            pause_ns = SW_MAX(
                pause_ns,
                SW_MIN(u->delay_ns, INT64_MAX / 8) +
                    (u->monitor_ns != NULL ? SW_MIN(u->monitor_ns->value, INT64_MAX / 8) : 0));
    }
    return since_ns + a->patience_ns + pause_ns;
}

/* A transaction cannot lose changes, so after an error the next step records it. */
static void apply(struct stack_loop *l, struct stack_step *x, uint64_t key)
{
    const char *service;
    struct sw_err err;

    if (l->refused.key == key && l->refused.pass == x->stack->pass) {
        stack_fail(x,
                   &(struct stack_verdict){
                       .finding = STACK_FAILED, .service = "", .text = l->refused.err.msg },
                   true);
    } else if (stack_apply(x, &service, &err) < 0) {
        leader_loop_discard(l->loop);
        l->is_discarded = true;
        l->refused.key = key;
        l->refused.pass = x->stack->pass;
        l->refused.err = err;
        if (service[0] != '\0')
            (void)sw_err_wrap(&l->refused.err, "service %s", service);
    }
}

static void accept_target(struct stack_step *x)
{
    Swarm__V1__Stack *s = x->stack;
    Swarm__V1__StackRevision *revision = stack_revision(s, s->target);

    if (revision != NULL) {
        revision->result = STACK_RESULT(WORKED);
        pb_set_string(&revision->failure, "");
    }
    s->good = s->target;
    s->good_pass = s->pass;
    stack_pin_images(x->view, s);
}

/* Return: the milliseconds until time alone may change the outcome. */
static int64_t verify(struct stack_loop *l, struct stack_step *x)
{
    Swarm__V1__StackAttempt *a = x->stack->attempt;
    const bool was_paused = stack_judge_is_paused((*l->api)->judge, x->name);
    struct stack_verdict verdict;
    int64_t until_ns;

    stack_judge_step((*l->api)->judge, x->name, &verdict);
    if (was_paused &&
        verdict.finding == STACK_PENDING) /* the wait for a promotion does not count */
        a->began_ns = (uint64_t)x->now_ns;
    until_ns = deadline_ns(l, x, verdict.progress_ns);
    if (verdict.finding == STACK_READY || verdict.finding == STACK_PAUSED) {
        Swarm__V1__StackFailure **failure = a->is_withdrawn ? &a->withdrawal_failure : &a->failure;

        pb_free(sw_steal(*failure));
        a->phase = verdict.finding == STACK_READY ? STACK_PHASE(REMOVING) : STACK_PHASE(VERIFYING);
        if (verdict.finding == STACK_READY)
            accept_target(x);
    } else if (a->phase == STACK_PHASE(VERIFYING) && verdict.finding == STACK_FAILED) {
        stack_fail(x, &verdict, x->now_ns >= until_ns);
    } else if (a->phase == STACK_PHASE(VERIFYING) && verdict.again_ms != 0 &&
               x->now_ns >= until_ns) {
        char duration[SW_DURATION_MAX];
        SW_CLEANUP(sw_free_ptr) char *text = NULL;

        sw_duration_format(a->patience_ns, duration);
        text = sw_asprintf("no progress for %s: %s", duration, verdict.text);
        verdict.text = text;
        stack_fail(x, &verdict, true);
    }
    /* A service can stay stopped for long, and one that has left the file must not stay public meanwhile. */
    if (verdict.removal_is_due && !stack_remove_others(x)) {
        l->is_removing = true;
        return STOPPING_MS;
    }
    if (verdict.removal_is_due)
        stack_judge_note_removal((*l->api)->judge, x->name);
    if (a->phase == STACK_PHASE(VERIFYING) && verdict.finding != STACK_PAUSED)
        verdict.again_ms = SW_MIN(verdict.again_ms, until_ns / SW_NS_PER_MS + 1);
    return verdict.again_ms == INT64_MAX ? LEADER_LOOP_NEVER
                                         : SW_MAX(verdict.again_ms - x->now_ns / SW_NS_PER_MS, 0);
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
    return LEADER_LOOP_NEVER;
}

/* Return: as verify(). */
static int64_t advance(struct stack_loop *l, struct stack_step *x, const Swarm__V1__Resource *r)
{
    const Swarm__V1__StackAttempt *a = x->stack->attempt;
    int64_t delay_ms = LEADER_LOOP_NEVER;

    if (a->phase == STACK_PHASE(APPLYING)) {
        apply(l, x, r->meta->key);
        return 0;
    }
    if (a->phase == STACK_PHASE(VERIFYING) || (a->phase == STACK_PHASE(FAILED) && !a->is_unwritten))
        delay_ms = verify(l, x);
    return a->phase == STACK_PHASE(REMOVING) ? remove_others(l, x, r) : delay_ms;
}

/* @stored may be NULL. */
static struct stack_step begin_step(const struct stack_loop *l, const char *name,
                                    const Swarm__V1__Stack *stored, struct txn *txn)
{
    return (struct stack_step){ .control = (*l->api)->control,
                                .view = view_of(l),
                                .name = name,
                                .stack = stored != NULL ? pb_clone(stored) : NULL,
                                .txn = txn,
                                .now_ns = sw_now_ns(),
                                .batch = l->batch };
}

/* The record is written even if it is unchanged, so that the transaction conflicts with a request. */
static void end_step(struct stack_step *x, const Swarm__V1__Resource *r)
{
    if (x->stack != NULL && !txn_is_deleted(x->txn, r->meta->key) &&
        (txn_len(x->txn) > 0 || !pb_equal(x->stack, stack_of(x->view, r))))
        resource_update(x->txn, r, x->stack);
    pb_free(x->stack);
}

/* ---- all stacks ------------------------------------------------------------------------------ */

static int64_t advance_after(struct stack_loop *l, uint64_t after, uint64_t last, struct txn *txn)
{
    const struct view *v = view_of(l);
    int64_t delay_ms = LEADER_LOOP_NEVER;

    for (const Swarm__V1__Resource *r = resource_after(v, RESOURCE_STACK, after);
         r != NULL && r->meta->key <= last && txn_len(txn) == 0;
         r = resource_after(v, RESOURCE_STACK, r->meta->key)) {
        const Swarm__V1__Stack *stored = stack_of(v, r);
        struct stack_step x;
        int64_t own_ms;

        if (stored == NULL || stored->attempt->phase == STACK_PHASE(DONE))
            continue;
        x = begin_step(l, r->name, stored, txn);
        own_ms = advance(l, &x, r);
        delay_ms = SW_MIN(delay_ms, own_ms);
        /* A discarded step must not take the changes of another stack with it. */
        if (stored->attempt->phase == STACK_PHASE(APPLYING))
            resource_update(txn, r, x.stack);
        end_step(&x, r);
        if (txn_len(txn) > 0)
            l->writer = r->meta->key;
    }
    return delay_ms;
}

static void note_untidy(struct stack_loop *l, const char *name, size_t n)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strndup(name, n);

    sw_strs_insert(&l->untidy, copy);
}

static void note_all_untidy(struct stack_loop *l)
{
    l->sweep_ns = 0;
    l->has_unused_chunks = l->has_unused_inputs = true;
    resource_each(r, view_of(l), RESOURCE_STACK) note_untidy(l, r->name, strlen(r->name));
    resource_each(r, view_of(l), RESOURCE_STACK_ITEM)
    {
        note_untidy(l, r->name, strcspn(r->name, "/"));
        if (sw_now_ns() - (int64_t)r->meta->created_ns <= STACK_ABANDONED_NS)
            l->sweep_ns = sw_now_ns() + STACK_ABANDONED_NS;
    }
}

static void collect_next(struct stack_loop *l, struct txn *txn)
{
    const char *name = l->untidy.v[l->untidy.n - 1];
    const Swarm__V1__Resource *r = resource_find(view_of(l), RESOURCE_STACK, name);
    struct stack_step x = begin_step(l, name, stack_of(view_of(l), r), txn);

    if ((x.stack == NULL || x.stack->attempt->phase != STACK_PHASE(APPLYING)) && stack_collect(&x))
        resource_delete(txn, r);
    end_step(&x, r);
    l->writer = 0;
    if (txn_len(txn) == 0)
        sw_strs_remove(&l->untidy, l->untidy.n - 1);
}

/* It stops at the first stack that has changes. That one goes to the end, so that the stacks take turns. */
static void convert_next(struct stack_loop *l, struct txn *txn)
{
    int64_t delay_ms = LEADER_LOOP_NEVER;

    for (size_t n = l->converting.n; n > 0 && txn_len(txn) == 0; n--) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(l->converting.v[0]);
        const Swarm__V1__Resource *r = resource_find(view_of(l), RESOURCE_STACK, name);
        struct stack_step x = begin_step(l, name, stack_of(view_of(l), r), txn);
        const int64_t own_ms =
            x.stack != NULL ? stack_replicate_step(*l->api, &x) : LEADER_LOOP_NEVER;

        end_step(&x, r);
        sw_strs_remove(&l->converting, 0);
        if (own_ms != LEADER_LOOP_NEVER || txn_len(txn) > 0)
            sw_strs_add(&l->converting, name);
        delay_ms = SW_MIN(delay_ms, own_ms);
    }
    if (txn_len(txn) > 0) {
        l->writer = 0;
        delay_ms = CONVERT_MS;
    }
    l->convert_ns = l->converting.n > 0 ? sw_mono_ns() + delay_ms * SW_NS_PER_MS : 0;
}

static void note_converting(struct stack_loop *l, const char *name)
{
    if (!sw_strs_has(&l->converting, name))
        sw_strs_add(&l->converting, name);
    l->convert_ns = SW_MIN(l->convert_ns, sw_mono_ns() + CONVERT_MS * SW_NS_PER_MS);
}

/* Return: true if @service, which may be NULL, belongs to a stack with the setting. */
static bool note_user(struct stack_loop *l, const Swarm__V1__Service *service)
{
    const char *name = service != NULL ? stack_name_of(service->spec->annotations) : NULL;
    const Swarm__V1__Stack *stack = name != NULL ? stack_find(view_of(l), name) : NULL;

    if (stack == NULL || stack->replication != STACK_REPLICATION(ON))
        return false;
    note_converting(l, name);
    return true;
}

/* Likewise if a service has data in the local volume @record. */
static bool note_volume(struct stack_loop *l, const Swarm__V1__Volume *record)
{
    bool found = false;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        for (size_t k = 0; record->copies[i]->has_data && k < record->copies[i]->n_users; k++) {
            const struct view_object *s =
                view_by_name(view_of(l), VIEW_SERVICE, record->copies[i]->users[k]->service);

            found |= note_user(l, s != NULL ? s->msg : NULL);
        }
    }
    return found;
}

static int64_t step(void *arg, struct txn *txn)
{
    struct stack_loop *l = arg;
    const uint64_t writer = l->writer;
    int64_t delay_ms, other_ms;

    l->is_removing = l->is_discarded = false;
    delay_ms = advance_after(l, writer, UINT64_MAX, txn);
    other_ms = advance_after(l, 0, writer, txn);
    if (txn_len(txn) == 0 && sw_mono_ns() >= l->convert_ns)
        convert_next(l, txn);
    if (l->sweep_ns != 0 && sw_now_ns() >= l->sweep_ns)
        note_all_untidy(l);
    if (txn_len(txn) == 0 && l->untidy.n > 0)
        collect_next(l, txn);
    if (txn_len(txn) == 0 && l->has_unused_chunks && !api_stack_proposes_indexes(*l->api)) {
        stack_collect_chunks(view_of(l), txn);
        l->has_unused_chunks = txn_len(txn) > 0;
        l->writer = 0;
    }
    if (txn_len(txn) == 0 && l->has_unused_inputs) {
        stack_removed_collect(view_of(l), l->batch, txn);
        l->has_unused_inputs = txn_len(txn) > 0;
        l->writer = 0;
    }
    if (txn_len(txn) > 0 && !l->is_discarded)
        return LEADER_LOOP_NEVER; /* a step follows the outcome */
    if (l->is_discarded || l->untidy.n > 0)
        return 0;
    delay_ms = SW_MIN(delay_ms, other_ms);
    if (l->converting.n > 0)
        delay_ms = SW_MIN(delay_ms, SW_MAX(l->convert_ns - sw_mono_ns(), 0) / SW_NS_PER_MS + 1);
    if (l->has_unused_chunks)
        delay_ms = SW_MIN(delay_ms, CHUNKS_MS);
    return l->sweep_ns != 0 ? SW_MIN(delay_ms, (l->sweep_ns - sw_now_ns()) / SW_NS_PER_MS + 1)
                            : delay_ms;
}

static void on_refused(void *arg, const Swarm__V1__Transaction *txn, const struct sw_err *err)
{
    struct stack_loop *l = arg;
    const Swarm__V1__Stack *s =
        stack_of(view_of(l), resource_by_key(view_of(l), RESOURCE_STACK, l->writer));

    (void)txn;
    if (err->code == SW_E_INVALID && l->batch == 1 && s != NULL) { /* too large */
        l->refused.key = l->writer;
        l->refused.pass = s->pass;
        l->refused.err = *err;
    }
    /* The more services a transaction has, the more likely another loop changes one of them first. */
    l->batch = SW_MAX(l->batch / 2, (size_t)1);
}

static void on_outcome(void *arg, const struct sw_err *err)
{
    struct stack_loop *l = arg;

    if (err->code == 0)
        l->batch = SW_MIN(l->batch * 2, (size_t)BATCH);
}

static bool on_stack_change(struct stack_loop *l, const Swarm__V1__Resource *r,
                            const struct view_change *c)
{
    const Swarm__V1__Stack *s = c->after != NULL ? stack_of(view_of(l), r) : NULL;

    if (s == NULL || s->attempt->phase == STACK_PHASE(DONE))
        stack_judge_forget((*l->api)->judge, r->name);
    if (s != NULL &&
        (s->attempt->phase == STACK_PHASE(DONE) || s->attempt->phase == STACK_PHASE(FAILED)))
        sw_strs_insert(&l->untidy, r->name);
    if (s != NULL && s->attempt->phase != STACK_PHASE(APPLYING))
        note_converting(l, r->name);
    return true;
}

static bool on_change(void *arg, const struct view_change *c)
{
    struct stack_loop *l = arg;
    const bool concerns_verdict = stack_judge_on_change((*l->api)->judge, c);
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;
    const char *stack;

    if (r != NULL)
        return on_stack_change(l, r, c);
    /* A further replica may have a local volume from before the setting. */
    if ((c->kind == VIEW_VOLUME && note_volume(l, c->after)) ||
        (c->kind == VIEW_SERVICE && note_user(l, c->after)))
        return true;
    if (c->after == NULL &&
        (c->kind == VIEW_VOLUME || resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL) &&
        resource_after(view_of(l), RESOURCE_STACK_REMOVED, 0) != NULL) {
        l->has_unused_inputs = true;
        return true;
    }
    if (c->kind == VIEW_SECRET && c->after == NULL && stack_chunk_count(c->before) > 0) {
        l->has_unused_chunks = true;
        return true;
    }
    if (c->before == NULL && l->sweep_ns == 0 &&
        (resource_changed(c, RESOURCE_STACK_ITEM) != NULL ||
         resource_changed(c, RESOURCE_STACK_CHUNK) != NULL)) {
        l->sweep_ns = sw_now_ns() + STACK_ABANDONED_NS + SW_NS_PER_S;
        return true;
    }
    if (c->kind == VIEW_SERVICE && c->after == NULL &&
        (stack = stack_name_of(view_annotations(VIEW_SERVICE, c->before))) != NULL &&
        stack_find(view_of(l), stack) != NULL) {
        sw_strs_insert(&l->untidy, stack);
        return true;
    }
    return concerns_verdict || (l->is_removing && c->kind == VIEW_TASK &&
                                (t == NULL || (t->origin != NULL && status_ended(t))));
}

static bool is_needed(const struct view *v)
{
    return resource_after(v, RESOURCE_STACK, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_ITEM, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_CHUNK, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_REMOVED, 0) != NULL;
}

static void start(void *arg)
{
    struct stack_loop *l = arg;

    l->started_ns = l->sweep_ns = sw_now_ns();
    l->batch = BATCH;
    resource_each(r, view_of(l), RESOURCE_STACK)
    {
        const Swarm__V1__Stack *s = stack_of(view_of(l), r);

        if (s != NULL &&
            (s->replication != STACK_REPLICATION(OFF) || s->attempt->phase != STACK_PHASE(DONE)))
            note_converting(l, r->name);
    }
}

static void stop(void *arg)
{
    struct stack_loop *l = arg;

    stack_judge_forget((*l->api)->judge, NULL);
    sw_strs_fini(&l->untidy);
    sw_strs_fini(&l->converting);
    l->refused.key = 0;
}

const struct leader_loop_ops stack_loop_ops = { .is_needed = is_needed,
                                                .start = start,
                                                .stop = stop,
                                                .on_change = on_change,
                                                .step = step,
                                                .on_outcome = on_outcome,
                                                .on_refused = on_refused,
                                                .free = sw_free };

void *stack_loop_new(struct api *const *api, struct leader_loop *loop)
{
    struct stack_loop *l = sw_calloc(1, sizeof(*l));

    l->api = api;
    l->loop = loop;
    return l;
}
