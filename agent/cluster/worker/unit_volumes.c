/* SPDX-License-Identifier: Apache-2.0
 * unit_volumes.c - keep a task from starting without the volumes that it expects. */
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

#define TOKEN_POLL_MS 10
#define TOKEN_WAIT_S  60

/* A start that waits for a token to reach the disk or for may_start(), or has failed before ctr_start(). */
struct delayed_start {
    struct sw_timer timer;
    int64_t since_ns;  /* by sw_mono_ns() */
    struct sw_err err; /* its code is 0 until the start has failed */
};

static bool is_local_volume(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' &&
           m->n_volume_driver_opts == 0 && !m->replicated && !sw_driver_is_plugin(m->volume_driver);
}

bool unit_ran_with_volumes(const Swarm__V1__AssignedTask *t)
{
    const Swarm__V1__ContainerSpec *c = t->spec != NULL ? t->spec->container : NULL;

    if (t->state < SWARM__V1__TASK_STATE__TASK_STARTING ||
        t->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        return false;
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (is_local_volume(c->mounts[i]))
            return true;
    }
    return false;
}

/* ---- checks ---------------------------------------------------------------------------------- */

static int check_claims(const struct unit *u, struct sw_err *err)
{
    const struct worker_options *o = &u->w->o;
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);

    for (size_t i = 0; o->check_claim != NULL && i < t->n_volume_claims; i++) {
        if (o->check_claim(o->arg, t->volume_claims[i], err) < 0)
            return err->code;
    }
    if (t->expected_volume[0] != '\0' && o->check_volume != NULL)
        return o->check_volume(o->arg, t->expected_volume, err);
    return 0;
}

static int check_mounts_exist(const struct unit *u, struct sw_err *err)
{
    const struct worker_options *o = &u->w->o;
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;
    struct ctr_info info;

    if (u->ctr == NULL || o->check_claim == NULL)
        return 0;
    ctr_get_info(u->ctr, &info);
    claim.must_exist = true;
    for (size_t i = 0; i < info.spec->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = info.spec->container->mounts[i];

        claim.name = m->source;
        if (is_local_volume(m) && o->check_claim(o->arg, &claim, err) < 0)
            return err->code;
    }
    return 0;
}

/* A task creates volumes only before its first start, whatever its claims allow. */
int unit_check_volumes(const struct unit *u, struct sw_err *err)
{
    if (check_claims(u, err) < 0)
        return err->code;
    return task_status(u->task)->state >= SWARM__V1__TASK_STATE__TASK_STARTING
               ? check_mounts_exist(u, err)
               : 0;
}

/* ---- the start ------------------------------------------------------------------------------- */

struct start_query {
    const struct worker_options *o;
    uint64_t waited_ms;
    bool may_start;
};

static void ask_may_start(void *arg, const struct worker_task *t)
{
    struct start_query *q = arg;

    q->may_start = q->o->may_start(q->o->arg, t, q->waited_ms);
}

/* Return: 0 if the container may start; > 0 if it must wait; < 0. */
static int check_start(const struct unit *u, int64_t waited_ns, struct sw_err *err)
{
    struct start_query q = { &u->w->o, (uint64_t)(waited_ns / SW_NS_PER_MS), true };
    const struct worker_options *o = &u->w->o;
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    int result = unit_check_volumes(u, err);

    for (size_t i = 0; result >= 0 && o->await_token != NULL && i < t->n_volume_claims; i++) {
        const Swarm__V1__VolumeClaim *claim = t->volume_claims[i];
        const int r = claim->token != 0 ? o->await_token(o->arg, claim->name, err) : 0;

        if (r != 0)
            result = r;
    }
    if (result >= 0 && o->may_start != NULL)
        unit_visit(u, ask_may_start, &q);
    return q.may_start && (result < 0 || u->slots.work == NULL) ? result : 1;
}

/* A token on another copy would make the leader take that copy for the home's. */
void unit_store_claims(const struct unit *u)
{
    const struct worker_options *o = &u->w->o;
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    struct sw_err ignored;

    if (o->store_claim == NULL || check_claims(u, &ignored) < 0)
        return;
    for (size_t i = 0; i < t->n_volume_claims; i++)
        o->store_claim(o->arg, t->volume_claims[i]);
}

bool unit_claims_differ(const struct unit *u, const Swarm__V1__AssignedTask *next)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    bool differ = t->n_volume_claims != next->n_volume_claims;

    for (size_t i = 0; !differ && i < t->n_volume_claims; i++)
        differ = !pb_equal(t->volume_claims[i], next->volume_claims[i]);
    return differ;
}

bool unit_cancel_start(struct unit *u)
{
    if (u->delayed_start == NULL)
        return false;
    sw_timer_fini(&u->delayed_start->timer);
    sw_free(sw_steal(u->delayed_start));
    return true;
}

static void on_start_timer(void *arg)
{
    struct unit *u = arg;
    struct sw_err err = u->delayed_start->err;
    const int64_t waited_ns = sw_mono_ns() - u->delayed_start->since_ns;
    int r = err.code < 0 ? err.code : check_start(u, waited_ns, &err);

    if (r > 0 && waited_ns < TOKEN_WAIT_S * SW_NS_PER_S) {
        sw_timer_start(&u->delayed_start->timer, TOKEN_POLL_MS);
        return;
    }
    (void)unit_cancel_start(u);
    if (r == 0) {
        unit_writes_begin(u);
        ctr_start(u->ctr);
        return;
    }
    if (r > 0)
        r = sw_err_set(&err, SW_E_INTERNAL,
                       "the record of a volume was not written within %d s: check the node's disk",
                       TOKEN_WAIT_S);
    task_on_started(u->task, r, NULL, 0, false, &err);
    unit_run(u);
}

void unit_start_ctr(struct unit *u)
{
    struct delayed_start *d;
    struct sw_err err;
    int r;

    unit_store_claims(u);
    r = check_start(u, 0, &err);
    if (r == 0) {
        unit_writes_begin(u);
        ctr_start(u->ctr);
        return;
    }
    d = u->delayed_start = sw_calloc(1, sizeof(*d));
    if (r < 0)
        d->err = err;
    d->since_ns = sw_mono_ns();
    sw_timer_init(&d->timer, u->w->o.loop, on_start_timer, u);
    sw_timer_start(&d->timer, r < 0 ? 0 : TOKEN_POLL_MS);
}
