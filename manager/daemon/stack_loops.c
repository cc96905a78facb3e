/* SPDX-License-Identifier: Apache-2.0
 * stack_loops.c - run the three loops of manager/stack on the leader, and give them the time. */
#include "manager/api/control/put.h"
#include "manager/api/stack/routes.h"
#include "manager/daemon/manager_priv.h"
#include "manager/stack/collector.h"
#include "manager/stack/converter.h"
#include "manager/stack/loop.h"

static_assert(STACK_NEVER == LEADER_LOOP_NEVER);

struct row { /* the API is created after the loops, so they get their arguments when they start */
    struct manager *m;
    struct leader_loop *loop;
    union {
        struct stack_loop passes;
        struct stack_converter converter;
        struct stack_collector collector;
    };
};

void *stack_loops_new(void *manager, struct leader_loop *loop)
{
    struct row *r = sw_calloc(1, sizeof(*r));

    r->m = manager;
    r->loop = loop;
    return r;
}

static bool has_stack(const struct view *v)
{
    return resource_after(v, RESOURCE_STACK, 0) != nullptr;
}

/* With this callback a transaction may have the full size, which one with the record of a stack can need. */
static void ignore_refusal(void *, const Swarm__V1__Transaction *, const struct sw_err *)
{
}

/* ---- requests -------------------------------------------------------------------------------- */

static void passes_start(void *arg)
{
    struct row *r = arg;

    r->passes = (struct stack_loop){ .view = r->m->view,
                                     .judge = api_stack_judge(r->m->api),
                                     .writes = control_stack_writes(&r->m->control) };
    stack_loop_start(&r->passes, sw_now_ns());
}

static void passes_stop(void *arg)
{
    stack_loop_stop(&((struct row *)arg)->passes);
}

static bool passes_on_change(void *arg, const struct view_change *c)
{
    return stack_loop_on_change(&((struct row *)arg)->passes, c);
}

static int64_t passes_step(void *arg, struct txn *x)
{
    struct row *r = arg;
    const int64_t delay_ms = stack_loop_step(&r->passes, sw_now_ns(), x);

    if (r->passes.is_discarded)
        leader_loop_discard(r->loop);
    return delay_ms;
}

static void passes_on_outcome(void *arg, const struct sw_err *err)
{
    stack_loop_on_outcome(&((struct row *)arg)->passes, err);
}

static void passes_on_refused(void *arg, const Swarm__V1__Transaction *, const struct sw_err *err)
{
    stack_loop_on_refused(&((struct row *)arg)->passes, err);
}

const struct leader_loop_ops stack_loop_ops = { .is_needed = has_stack,
                                                .start = passes_start,
                                                .stop = passes_stop,
                                                .on_change = passes_on_change,
                                                .step = passes_step,
                                                .on_outcome = passes_on_outcome,
                                                .on_refused = passes_on_refused,
                                                .free = sw_free };

/* ---- conversions ----------------------------------------------------------------------------- */

static void converter_start(void *arg)
{
    struct row *r = arg;

    r->converter = (struct stack_converter){ .view = r->m->view,
                                             .replicator = driver_replicator(r->m->driver),
                                             .writes = control_stack_writes(&r->m->control) };
    stack_converter_start(&r->converter);
}

static void converter_stop(void *arg)
{
    stack_converter_stop(&((struct row *)arg)->converter);
}

static bool converter_on_change(void *arg, const struct view_change *c)
{
    return stack_converter_on_change(&((struct row *)arg)->converter, c);
}

static int64_t converter_step(void *arg, struct txn *x)
{
    return stack_converter_step(&((struct row *)arg)->converter, sw_now_ns(), sw_mono_ns(), x);
}

const struct leader_loop_ops stack_converter_ops = { .is_needed = has_stack,
                                                     .start = converter_start,
                                                     .stop = converter_stop,
                                                     .on_change = converter_on_change,
                                                     .step = converter_step,
                                                     .on_refused = ignore_refusal,
                                                     .free = sw_free };

/* ---- collection ------------------------------------------------------------------------------ */

static void collector_start(void *arg)
{
    struct row *r = arg;

    r->collector = (struct stack_collector){ .view = r->m->view };
    stack_collector_start(&r->collector, sw_now_ns());
}

static void collector_stop(void *arg)
{
    stack_collector_stop(&((struct row *)arg)->collector);
}

static bool collector_on_change(void *arg, const struct view_change *c)
{
    return stack_collector_on_change(&((struct row *)arg)->collector, c);
}

static int64_t collector_step(void *arg, struct txn *x)
{
    struct row *r = arg;

    return stack_collector_step(&r->collector, sw_now_ns(), api_stack_proposes_indexes(r->m->api),
                                x);
}

const struct leader_loop_ops stack_collector_ops = { .is_needed = stack_collector_is_needed,
                                                     .start = collector_start,
                                                     .stop = collector_stop,
                                                     .on_change = collector_on_change,
                                                     .step = collector_step,
                                                     .on_refused = ignore_refusal,
                                                     .free = sw_free };
