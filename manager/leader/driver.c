/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/driver.h"

#include <assert.h>
#include <errno.h>
#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/metrics/histogram.h"
#include "manager/leader/epoch.h"
#include "manager/leader/predefined.h"
#include "manager/leader/rotation.h"
#include "manager/service/allocator/allocator.h"
#include "manager/service/exclusive/exclusive.h"
#include "manager/service/orchestrator/orchestrator.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/storage/replication/replicator.h"
#include "manager/view/revision.h"
#include "proto/pb.h"

#define RETRY_MS      50 /* after a proposal that was refused at once: leadership is in doubt */
#define VAIN_MAX      4  /* rounds in a row that may be refused before the next one waits, too */
#define CLOCK_JUMP_NS (2 * SW_NS_PER_S)
#define WARN_EVERY_NS (60 * SW_NS_PER_S)

struct id_source { /* random bytes for new objects, without a system call for each */
    uint8_t bytes[32 * SW_ID_BYTES];
    size_t left;
};

struct driver {
    uv_timer_t timer;
    struct sw_turn round;
    struct view *view;
    struct proposer *proposer;
    struct view_observer observer;
    struct allocator *allocator;
    struct scheduler *scheduler;
    struct orchestrator *orchestrator;
    struct autoscaler *autoscaler;
    struct exclusive *exclusive; /* NULL unless it leads */
    struct volume_moves *volume_moves;
    struct replicator *replicator;
    struct autoscaler_source usage_source;
    bool leading;
    bool sweep;     /* an earlier revision of a secret or config may have become unused */
    size_t pending; /* transactions of this round that are not decided yet */
    bool applied;   /* one of them was */
    unsigned vain;  /* rounds in a row of which nothing was: no race is lost that often */
    struct driver_clock clock;
    struct id_source ids;
    struct sw_histogram *rounds; /* NULL: they are not measured */
    int64_t next_warning_ns;     /* monotonic; about a transaction that is too large */
    bool freed;
};

struct entry {
    struct driver *d;
    Swarm__V1__Transaction *txn;
};

static void on_timer(uv_timer_t *timer)
{
    sw_turn_ask(&((struct driver *)timer->data)->round);
}

static void wake(struct driver *d, uint64_t ms)
{
    if (d->leading && !d->freed && d->pending == 0)
        (void)uv_timer_start(&d->timer, on_timer, ms, 0);
}

static void release(struct driver *d)
{
    if (!d->freed || d->pending > 0)
        return;
    volume_moves_free(d->volume_moves);
    replicator_free(d->replicator);
    allocator_free(d->allocator);
    scheduler_free(d->scheduler);
    orchestrator_free(d->orchestrator);
    autoscaler_free(d->autoscaler);
    sw_free(d);
}

static void entry_failed(struct driver *d, const Swarm__V1__Transaction *txn,
                         const struct sw_err *err)
{
    log_debug("control loop transaction refused changes=%zu: %s", txn->n_changes, err->msg);
    d->sweep = true;
    allocator_retry(d->allocator, d->view, txn);
    scheduler_retry(d->scheduler, d->view, txn);
    orchestrator_retry(d->orchestrator, d->view, txn);
}

static void on_decided(void *arg, uint64_t index, const struct sw_err *err)
{
    struct entry *e = arg;
    struct driver *d = e->d;

    (void)index;
    d->pending--;
    d->applied |= err->code == 0;
    if (err->code != 0 && !d->freed)
        entry_failed(d, e->txn, err);
    pb_free(e->txn);
    sw_free(e);
    if (d->pending == 0)
        d->vain = d->applied ? 0 : d->vain + 1;
    wake(d, d->vain < VAIN_MAX ? 0 : RETRY_MS);
    release(d);
}

/* Return: false when proposing does not work now. */
static bool propose(struct driver *d, Swarm__V1__Transaction *txn)
{
    struct entry *e = sw_calloc(1, sizeof(*e));
    struct sw_err err;

    e->d = d;
    e->txn = txn;
    if (proposer_propose(d->proposer, txn, on_decided, e, &err) == 0) {
        d->pending++;
        return true;
    }
    sw_free(e);
    if (err.code == SW_E_INVALID && d->clock.mono_ns >= d->next_warning_ns) {
        d->next_warning_ns = d->clock.mono_ns + WARN_EVERY_NS;
        log_warn("control loop change not stored: %s", err.msg);
    }
    entry_failed(d, txn, &err);
    pb_free(txn);
    return false;
}

static void propose_all(struct driver *d, struct txn *x)
{
    Swarm__V1__Transaction *t;
    bool ok = true;

    proposer_claim(d->proposer, txn_next_key(x));
    while (txn_take(x, &t) == 0)
        ok = propose(d, t) && ok;
    if (!ok)
        wake(d, RETRY_MS);
}

static int64_t earlier(int64_t a, int64_t b)
{
    if (a == 0 || b == 0)
        return a + b;
    return SW_MIN(a, b);
}

int64_t driver_clock_read(struct driver_clock *c, int64_t wall_ns, int64_t mono_ns)
{
    c->now_ns = SW_MAX(c->now_ns + (mono_ns - c->mono_ns), wall_ns);
    c->mono_ns = mono_ns;
    return c->now_ns;
}

static void fill_id(void *arg, void *out, size_t n)
{
    struct id_source *ids = arg;

    assert(n <= sizeof(ids->bytes));
    if (ids->left < n) {
        proposer_random()->fill(proposer_random()->arg, ids->bytes, sizeof(ids->bytes));
        ids->left = sizeof(ids->bytes);
    }
    ids->left -= n;
    memcpy(out, ids->bytes + ids->left, n);
}

/* Leases use the monotonic clock, because the clock of the other loops follows jumps forward. */
static int64_t step_leases(struct driver *d, struct txn *x)
{
    int64_t delay_ns = exclusive_step(d->exclusive, d->clock.mono_ns, x);

    return delay_ns != 0 ? d->clock.now_ns + delay_ns : 0;
}

static void run(void *arg)
{
    struct driver *d = arg;
    const struct txn_random ids = { fill_id, &d->ids };
    int64_t offset_ns = d->clock.now_ns - d->clock.mono_ns;
    int64_t wall = sw_now_ns();
    int64_t now = driver_clock_read(&d->clock, wall, sw_mono_ns());
    struct txn *x;
    struct sw_err err;
    int64_t next;

    if (now - d->clock.mono_ns > offset_ns + CLOCK_JUMP_NS)
        scheduler_note_clock_jump(d->scheduler);
    if (!d->leading || d->pending > 0)
        return;
    x = txn_new(proposer_keys(d->proposer), now, &ids);
    orchestrator_set_clock_lead(d->orchestrator, now - wall);
    next = orchestrator_step(d->orchestrator, d->view, now, x);
    if (!proposer_may_change_services(d->proposer))
        txn_make_drafts(x, d->view);
    next = earlier(next, allocator_step(d->allocator, d->view, now, x));
    next = earlier(next, scheduler_step(d->scheduler, d->view, now, x));
    next = earlier(next, volume_moves_step(d->volume_moves, d->view, now, x));
    next = earlier(next, replicator_step(d->replicator, now, x));
    next = earlier(next, autoscaler_step(d->autoscaler, d->view, now, &d->usage_source, x));
    next = earlier(next, step_leases(d, x));
    next = earlier(next, epoch_step(d->view, now, proposer_random(), x));
    predefined_step(d->view, x);
    if (rotation_step(d->view, now, proposer_random(), x, &err) < 0)
        log_error("root not rotated: %s", err.msg);
    if (d->sweep)
        revision_sweep(d->view, x);
    d->sweep = false;
    if (txn_len(x) > 0) {
        d->applied = false;
        propose_all(d, x);
    }
    txn_free(x);
    if (d->rounds != NULL)
        sw_histogram_add(d->rounds, sw_mono_ns() - d->clock.mono_ns);
    if (d->pending == 0 && next != 0 && !uv_is_active((uv_handle_t *)&d->timer))
        wake(d, next > now ? (uint64_t)((next - now) / SW_NS_PER_MS) + 1 : 1);
}

static const Swarm__V1__EpochSecret *newest_epoch(const Swarm__V1__Cluster *c)
{
    return c != NULL && c->n_epochs > 0 ? c->epochs[c->n_epochs - 1] : NULL;
}

static void tell_epoch(const struct view_change *c)
{
    const Swarm__V1__EpochSecret *was = newest_epoch(c->before);
    const Swarm__V1__EpochSecret *is = newest_epoch(c->after);

    if (is == NULL)
        return;
    if (was == NULL || was->epoch != is->epoch)
        log_info("overlay keys: epoch announced epoch=%llu", (unsigned long long)is->epoch);
    else if (was->send_ns != is->send_ns)
        log_info("overlay keys: epoch in use epoch=%llu", (unsigned long long)is->epoch);
}

static void log_rotation(const struct view_change *c)
{
    if (c->before != NULL && c->after != NULL &&
        rotation_is_on(c->before) != rotation_is_on(c->after))
        log_info("root rotation %s", rotation_is_on(c->after) ? "begins" : "is complete");
}

static void log_left_volume(const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Task *was = c->before;
    const Swarm__V1__Task *is = c->after;
    const struct view_task *t;

    if (was == NULL || is == NULL || was->volume != NULL || is->volume == NULL || !is->volume->left)
        return;
    t = view_task(v, c->key);
    log_warn("task leaves its data behind task=%s service=%s: %s", t->o->id,
             t->service != NULL ? t->service->o->name : "", is->volume->note);
}

static bool had_stage(const Swarm__V1__Cluster *c, const Swarm__V1__VolumeMove *move)
{
    for (size_t i = 0; c != NULL && i < c->n_volume_moves; i++) {
        if (c->volume_moves[i]->id == move->id)
            return c->volume_moves[i]->stage == move->stage;
    }
    return false;
}

static void log_volume_moves(const struct view_change *c)
{
    const Swarm__V1__Cluster *is = c->after;

    for (size_t i = 0; is != NULL && i < is->n_volume_moves; i++) {
        const Swarm__V1__VolumeMove *m = is->volume_moves[i];

        if (!had_stage(c->before, m))
            log_info("volume move id=%llu volume=%s from=%s to=%s stage=%s%s%s",
                     (unsigned long long)m->id, m->volumes[0], m->source_hostname,
                     m->target_hostname, volume_move_stage_name(m->stage),
                     m->error[0] != '\0' ? ": " : "", m->error);
    }
}

static void log_replicated_volume(const struct view *v, const struct view_change *c)
{
    const Swarm__V1__ReplicatedVolume *was = replicated_volume_of(v, c->before);
    const Swarm__V1__ReplicatedVolume *is = replicated_volume_of(v, c->after);

    if (was != NULL && is != NULL && was->config->epoch != is->config->epoch)
        log_info("replicated volume changed volume=%s state=%s epoch=%llu primary=%s standby=%s",
                 ((const Swarm__V1__Resource *)c->after)->name, replicated_volume_state(v, is),
                 (unsigned long long)is->config->epoch, is->primary_hostname, is->standby_hostname);
}

static void log_autoscaling(const struct view_change *c)
{
    const Swarm__V1__Service *was = c->before;
    const Swarm__V1__Service *is = c->after;

    if (was != NULL && is != NULL && !pb_equal(was->autoscale_status, is->autoscale_status))
        log_info("service autoscaled service=%s from=%llu to=%llu: %s", is->spec->annotations->name,
                 (unsigned long long)is->autoscale_status->previous_replicas,
                 (unsigned long long)is->autoscale_status->replicas, is->autoscale_status->message);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct driver *d = arg;

    if (!d->leading)
        return;
    if (c->kind == VIEW_CLUSTER) {
        tell_epoch(c);
        log_rotation(c);
        log_volume_moves(c);
    }
    if (c->kind == VIEW_TASK)
        log_left_volume(v, c);
    if (c->kind == VIEW_SERVICE)
        log_autoscaling(c);
    if (resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL)
        log_replicated_volume(v, c);
    d->sweep |= c->kind == VIEW_SERVICE || c->kind == VIEW_SECRET || c->kind == VIEW_CONFIG;
    orchestrator_note(d->orchestrator, c);
    allocator_note(d->allocator, c);
    scheduler_note(d->scheduler, c);
    autoscaler_note(d->autoscaler, c);
    exclusive_note(d->exclusive, c);
    volume_moves_note(d->volume_moves, c);
    replicator_note(d->replicator, c);
}

static void on_commit(void *arg, const struct view *v)
{
    (void)v;
    wake(arg, 0);
}

int driver_new(struct driver **out, struct uv_loop_s *loop, struct sw_turn_queue *turns,
               struct view *view, struct proposer *proposer, struct sw_err *err)
{
    struct driver *d = sw_calloc(1, sizeof(*d));

    if (d == NULL)
        return sw_err_set(err, -ENOMEM, "create the control loops");
    d->clock = (struct driver_clock){ sw_now_ns(), sw_mono_ns() };
    d->view = view;
    d->proposer = proposer;
    d->allocator = allocator_new();
    d->scheduler = scheduler_new();
    d->orchestrator = orchestrator_new();
    d->autoscaler = autoscaler_new();
    d->volume_moves = volume_moves_new(d->scheduler);
    d->replicator = replicator_new(view, proposer_random());
    sw_turn_init(&d->round, loop, run, d);
    sw_turn_share(&d->round, turns);
    (void)uv_timer_init(loop, &d->timer);
    d->timer.data = d;
    d->observer.on_change = on_change;
    d->observer.on_commit = on_commit;
    d->observer.arg = d;
    view_observe(view, &d->observer);
    *out = d;
    return 0;
}

void driver_set_sessions(struct driver *d, const struct orchestrator_sessions *sessions)
{
    orchestrator_set_sessions(d->orchestrator, sessions);
}

void driver_set_usage_source(struct driver *d, const struct autoscaler_source *source)
{
    d->usage_source = *source;
}

void driver_report_usage(struct driver *d, uint64_t node, const Swarm__V1__TaskUsageReport *report)
{
    autoscaler_report(d->autoscaler, d->view, node, report);
}

void driver_answer_leases(struct driver *d, uint64_t node,
                          const Swarm__V1__TaskLeaseRequest *request,
                          Swarm__V1__TaskLeaseReply *reply)
{
    if (d->leading && exclusive_answer(d->exclusive, node, request, sw_mono_ns(), reply))
        wake(d, 0);
}

void driver_measure(struct driver *d, struct sw_histogram *h)
{
    d->rounds = h;
}

void driver_report_volume_move(struct driver *d, uint64_t node,
                               const Swarm__V1__VolumeMoveReport *report)
{
    if (d->leading && volume_moves_report(d->volume_moves, d->view, node, report))
        wake(d, 0);
}

struct volume_moves *driver_volume_moves(const struct driver *d)
{
    return d->volume_moves;
}

struct replicator *driver_replicator(const struct driver *d)
{
    return d->replicator;
}

void driver_wake(struct driver *d)
{
    wake(d, 0);
}

void driver_start(struct driver *d)
{
    d->leading = true;
    exclusive_free(d->exclusive);
    d->exclusive = exclusive_new(d->view, sw_mono_ns());
    volume_moves_reset(d->volume_moves);
    d->sweep = true;
    orchestrator_reset(d->orchestrator, d->view);
    allocator_reset(d->allocator, d->view);
    scheduler_reset(d->scheduler, d->view);
    replicator_start(d->replicator, d->scheduler);
    wake(d, 0);
}

void driver_stop(struct driver *d)
{
    d->leading = false;
    exclusive_free(sw_steal(d->exclusive));
    autoscaler_reset(d->autoscaler);
    replicator_stop(d->replicator);
    (void)uv_timer_stop(&d->timer);
}

static void on_closed(uv_handle_t *h)
{
    struct driver *d = h->data;

    d->freed = true;
    release(d);
}

void driver_free(struct driver *d)
{
    if (d == NULL)
        return;
    driver_stop(d);
    view_unobserve(&d->observer);
    sw_turn_fini(&d->round);
    uv_close((uv_handle_t *)&d->timer, on_closed);
}
