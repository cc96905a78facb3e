/* SPDX-License-Identifier: Apache-2.0
 * move.c - keep the leader's orders, take steps towards them, and report.
 *
 * All work on a move starts in step(), from its timer. Callbacks only record a result and wake the
 * move, so a new order takes effect at the next step, whatever was in progress. */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/storage/move/move_priv.h"
#include "agent/storage/move/transfer.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"

#define PROGRESS_MS    500
#define RECONNECT_MS   300
#define ERROR_RETRY_MS 5000

static const char *step_name(const struct move *m)
{
    const ProtobufCEnumValue *v = protobuf_c_enum_descriptor_get_value(
        &swarm__v1__volume_move_order__step__descriptor, (int)m->order->step);

    return v != NULL ? v->name : "unknown";
}

/* ---- the results of a step ------------------------------------------------------------------- */

void move_wake(struct move *m)
{
    sw_timer_start(&m->timer, 0);
}

/* Invariant 1. */
static void assert_step_is_stored(const struct move *m)
{
    const Swarm__V1__VolumeMoveOrder__Step step = m->order->step;

    if (step == STEP(FREEZE))
        assert(m->freeze_saved);
    if (step == STEP(FINISH))
        assert(move_stage(m) == VOLUME_MOVE_VERIFIED || move_stage(m) == VOLUME_MOVE_INSTALLED);
    if (step == STEP(INSTALL))
        assert(move_stage(m) == VOLUME_MOVE_INSTALLED);
    if (step == STEP(RELEASE) || step == STEP(DISCARD))
        assert(move_stage(m) == VOLUME_MOVE_NONE);
}

void move_reach(struct move *m)
{
    assert_step_is_stored(m);
    if (m->reached != m->order->step && m->order->step != STEP(NONE))
        log_info("volume move reached a step move=%" PRIu64 " step=%s", m->order->id, step_name(m));
    m->reached = m->order->step;
    m->error = (struct sw_err){ 0 };
    m->waiting[0] = '\0';
}

void move_wait(struct move *m, uint64_t ms, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(m->waiting, sizeof(m->waiting), format, args);
    va_end(args);
    m->retry_at_ns = sw_mono_ns() + (int64_t)ms * SW_NS_PER_MS;
}

/* The leader aborts the move if one of these steps fails. */
static bool is_before_commit(const struct move *m)
{
    return m->order->step == STEP(SERVE) || m->order->step == STEP(FREEZE) ||
           m->order->step == STEP(COPY) || m->order->step == STEP(FINISH);
}

void move_fail(struct move *m, const struct sw_err *err)
{
    if (err->code == SW_E_UNAVAILABLE) {
        move_wait(m, RECONNECT_MS, "%s", err->msg);
        return;
    }
    if (m->error.code != err->code)
        log_warn("volume move failed move=%" PRIu64 " step=%s: %s", m->order->id, step_name(m),
                 err->msg);
    m->error = *err;
    m->waiting[0] = '\0';
    m->retry_at_ns = sw_mono_ns() + ERROR_RETRY_MS * SW_NS_PER_MS;
}

/* ---- the state on disk ----------------------------------------------------------------------- */

Swarm__V1__VolumeMoveState__Stage move_stage(const struct move *m)
{
    return volume_move_stage(m->all->o.volumes, m->order->id);
}

void move_on_saved(void *arg, const struct sw_err *err)
{
    struct move *m = arg;

    m->saving = false;
    if (err != NULL)
        move_fail(m, err);
    else if (m->on_saved != NULL)
        m->on_saved(m);
    move_wake(m);
}

void move_save(struct move *m, Swarm__V1__VolumeMoveState__Stage stage,
               void (*on_saved)(struct move *m))
{
    Swarm__V1__VolumeMoveState next = SWARM__V1__VOLUME_MOVE_STATE__INIT;
    struct sw_err err;

    next.id = m->order->id;
    next.stage = stage;
    next.n_volumes = m->order->n_volumes;
    next.volumes = m->order->volumes;
    m->on_saved = on_saved;
    m->saving = volume_move_enter(m->all->o.volumes, &next, move_on_saved, m, &err) == 0;
    if (!m->saving)
        move_fail(m, &err);
}

/* ---- steps ----------------------------------------------------------------------------------- */

void move_disconnect(struct move *m)
{
    transfer_free(sw_steal(m->transfer));
    sw_rpc_conn_close(sw_steal(m->conn));
}

static void move_free(struct move *m)
{
    move_disconnect(m);
    target_forget_image(m);
    sw_list_del(&m->link);
    sw_timer_fini(&m->timer);
    pb_free(m->order);
    pb_free(m->reported);
    sw_free(m);
}

/* Unfreezes the volumes on the source, and deletes the hidden copies on the target. */
static void undo(struct move *m)
{
    /* The target's thread must have stopped writing first. The source's only reads. */
    if (move_stage(m) == VOLUME_MOVE_RECEIVING && m->transfer != NULL &&
        transfer_is_running(m->transfer)) {
        transfer_interrupt(m->transfer);
        return;
    }
    move_disconnect(m);
    m->freeze_saved = m->copied = false;
    if (move_stage(m) != VOLUME_MOVE_NONE)
        move_save(m, VOLUME_MOVE_NONE, NULL);
    else
        move_reach(m);
}

static void advance(struct move *m)
{
    const Swarm__V1__VolumeMoveOrder__Step step = m->order->step;
    struct sw_err err;

    if (step == STEP(SERVE)) {
        source_serve(m);
    } else if (step == STEP(FREEZE)) {
        source_freeze(m);
    } else if (step == STEP(REMOVE)) {
        source_remove(m);
    } else if (step == STEP(COPY)) {
        target_copy(m);
    } else if (step == STEP(FINISH) || step == STEP(INSTALL)) {
        target_finish(m);
    } else if (step == STEP(NONE) || step == STEP(RELEASE) || step == STEP(DISCARD)) {
        undo(m);
    } else {
        (void)sw_err_set(&err, SW_E_UNSUPPORTED, "this node does not know step %d of a move", step);
        move_fail(m, &err);
    }
}

static void report(struct move *m)
{
    Swarm__V1__VolumeMoveReport r = SWARM__V1__VOLUME_MOVE_REPORT__INIT;

    r.id = m->order->id;
    r.reached = m->reached;
    r.error = m->error.msg;
    r.waiting = m->waiting;
    if (m->transfer != NULL) {
        struct copy_control *progress = transfer_control(m->transfer);

        r.pass = atomic_load(&progress->pass);
        r.copied_bytes = atomic_load(&progress->examined_bytes);
        r.total_bytes = SW_MAX(atomic_load(&progress->total_bytes), r.copied_bytes);
    }
    if (pb_equal(&r, m->reported))
        return;
    pb_free(m->reported);
    m->reported = pb_clone(&r);
    m->all->o.report(m->all->o.arg, &r);
}

static bool has_work(const struct move *m)
{
    if (m->saving || (m->error.code != 0 && is_before_commit(m)))
        return false;
    return m->reached != m->order->step || m->order->step == STEP(NONE) ||
           m->order->step == STEP(COPY);
}

static void step(void *arg)
{
    struct move *m = arg;
    const int64_t now_ns = sw_mono_ns();
    int64_t wait_ns;

    if (has_work(m) && now_ns >= m->retry_at_ns)
        advance(m);
    if (m->order->step != STEP(NONE)) {
        report(m);
    } else if (!m->saving && m->transfer == NULL && move_stage(m) == VOLUME_MOVE_NONE) {
        move_free(m);
        return;
    }
    wait_ns = m->retry_at_ns - now_ns;
    if (has_work(m) && !sw_timer_is_running(&m->timer))
        sw_timer_start(&m->timer,
                       wait_ns > 0 ? (uint64_t)(wait_ns / SW_NS_PER_MS) + 1 : PROGRESS_MS);
}

/* ---- orders ---------------------------------------------------------------------------------- */

struct move *move_find(const struct moves *all, uint64_t id)
{
    sw_list_each(l, &all->list)
    {
        struct move *m = sw_list_entry(l, struct move, link);

        if (m->order->id == id)
            return m;
    }
    return NULL;
}

static struct move *move_new(struct moves *all, uint64_t id)
{
    struct move *m = sw_calloc(1, sizeof(*m));

    m->all = all;
    sw_list_push_back(&all->list, &m->link);
    m->order = pb_new(&swarm__v1__volume_move_order__descriptor);
    sw_timer_init(&m->timer, all->o.loop, step, m);
    m->order->id = id;
    return m;
}

static void begin_step(struct move *m, Swarm__V1__VolumeMoveOrder__Step step_now)
{
    if (m->order->step != step_now) {
        m->error = (struct sw_err){ 0 };
        m->waiting[0] = '\0';
        m->retry_at_ns = 0;
        target_forget_image(m);
    }
    m->order->step = step_now;
    pb_free(sw_steal(m->reported));
    move_wake(m);
}

static void add_stored(void *arg, uint64_t id)
{
    if (move_find(arg, id) == NULL)
        (void)move_new(arg, id);
}

static void assign(struct moves *all, const Swarm__V1__VolumeMoveOrder *order)
{
    struct move *m = move_find(all, order->id);

    if (m == NULL)
        m = move_new(all, order->id);
    begin_step(m, order->step);
    pb_free(m->order);
    m->order = pb_clone(order);
}

static bool is_listed(const Swarm__V1__VolumeMoveOrders *orders, uint64_t id)
{
    for (size_t i = 0; i < orders->n_moves; i++) {
        if (orders->moves[i]->id == id)
            return true;
    }
    return false;
}

void moves_assign(struct moves *all, const Swarm__V1__VolumeMoveOrders *orders)
{
    volume_moves_each(all->o.volumes, add_stored, all);
    sw_list_each(l, &all->list)
    {
        struct move *m = sw_list_entry(l, struct move, link);

        if (!is_listed(orders, m->order->id))
            begin_step(m, STEP(NONE));
    }
    for (size_t i = 0; i < orders->n_moves; i++)
        assign(all, orders->moves[i]);
}

struct moves *moves_new(const struct moves_options *o)
{
    struct moves *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    sw_list_init(&all->list);
    return all;
}

void moves_free(struct moves *all)
{
    struct sw_list *l;

    if (all == NULL)
        return;
    while ((l = sw_list_pop_front(&all->list)) != NULL)
        move_free(sw_list_entry(l, struct move, link));
    sw_free(all);
}
