/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/driver.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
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

#define CLOCK_JUMP_NS (2 * SW_NS_PER_S)
#define WARN_EVERY_NS (60 * SW_NS_PER_S)

struct driver {
    struct leader_loop *loop;
    struct view *view;
    struct proposer *proposer;
    struct allocator *allocator;
    struct scheduler *scheduler;
    struct orchestrator *orchestrator;
    struct autoscaler *autoscaler;
    struct exclusive *exclusive; /* NULL unless it leads */
    struct volume_moves *volume_moves;
    struct replicator *replicator;
    struct autoscaler_source usage_source;
    bool sweep; /* an earlier revision of a secret or config may have become unused */
    struct driver_clock clock;
    int64_t wall_ns;         /* when @clock was read */
    int64_t next_warning_ns; /* monotonic; about a transaction that is too large */
};

static void on_refused(void *arg, const Swarm__V1__Transaction *txn, const struct sw_err *err)
{
    struct driver *d = arg;

    if (err->code == SW_E_INVALID && d->clock.mono_ns >= d->next_warning_ns) {
        d->next_warning_ns = d->clock.mono_ns + WARN_EVERY_NS;
        log_warn("control loop change not stored: %s", err->msg);
    }
    d->sweep = true;
    allocator_retry(d->allocator, d->view, txn);
    scheduler_retry(d->scheduler, d->view, txn);
    orchestrator_retry(d->orchestrator, d->view, txn);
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

static int64_t read_clock(void *arg)
{
    struct driver *d = arg;
    const int64_t offset_ns = d->clock.now_ns - d->clock.mono_ns;

    d->wall_ns = sw_now_ns();
    (void)driver_clock_read(&d->clock, d->wall_ns, sw_mono_ns());
    if (d->clock.now_ns - d->clock.mono_ns > offset_ns + CLOCK_JUMP_NS)
        scheduler_note_clock_jump(d->scheduler);
    return d->clock.now_ns;
}

/* Leases use the monotonic clock, because the clock of the other loops follows jumps forward. */
static int64_t step_leases(struct driver *d, struct txn *x)
{
    int64_t delay_ns = exclusive_step(d->exclusive, d->clock.mono_ns, x);

    return delay_ns != 0 ? d->clock.now_ns + delay_ns : 0;
}

static int64_t step(void *arg, struct txn *x)
{
    struct driver *d = arg;
    const int64_t now = d->clock.now_ns;
    struct sw_err err;
    int64_t next;

    orchestrator_set_clock_lead(d->orchestrator, now - d->wall_ns);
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
    return next != 0 ? (next - now) / SW_NS_PER_MS + 1 : LEADER_LOOP_NEVER;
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

static bool on_change(void *arg, const struct view_change *c)
{
    struct driver *d = arg;

    if (c->kind == VIEW_CLUSTER) {
        tell_epoch(c);
        if (c->before != NULL && c->after != NULL &&
            rotation_is_on(c->before) != rotation_is_on(c->after))
            log_info("root rotation %s", rotation_is_on(c->after) ? "begins" : "is complete");
        log_volume_moves(c);
    }
    if (c->kind == VIEW_TASK)
        log_left_volume(d->view, c);
    if (c->kind == VIEW_SERVICE)
        log_autoscaling(c);
    if (resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL)
        log_replicated_volume(d->view, c);
    d->sweep |= c->kind == VIEW_SERVICE || c->kind == VIEW_SECRET || c->kind == VIEW_CONFIG;
    orchestrator_note(d->orchestrator, c);
    allocator_note(d->allocator, c);
    scheduler_note(d->scheduler, c);
    autoscaler_note(d->autoscaler, c);
    exclusive_note(d->exclusive, c);
    volume_moves_note(d->volume_moves, c);
    replicator_note(d->replicator, c);
    return true;
}

struct driver *driver_new(struct leader_loop *loop, struct view *view, struct proposer *proposer)
{
    struct driver *d = sw_calloc(1, sizeof(*d));

    d->loop = loop;
    d->clock = (struct driver_clock){ sw_now_ns(), sw_mono_ns() };
    d->view = view;
    d->proposer = proposer;
    d->allocator = allocator_new();
    d->scheduler = scheduler_new();
    d->orchestrator = orchestrator_new();
    d->autoscaler = autoscaler_new();
    d->volume_moves = volume_moves_new(d->scheduler);
    d->replicator = replicator_new(view, proposer_random());
    return d;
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
    if (leader_loop_is_running(d->loop) &&
        exclusive_answer(d->exclusive, node, request, sw_mono_ns(), reply))
        leader_loop_wake(d->loop, 0);
}

void driver_measure(struct driver *d, struct sw_histogram *h)
{
    leader_loop_measure(d->loop, h);
}

void driver_report_volume_move(struct driver *d, uint64_t node,
                               const Swarm__V1__VolumeMoveReport *report)
{
    if (leader_loop_is_running(d->loop) &&
        volume_moves_report(d->volume_moves, d->view, node, report))
        leader_loop_wake(d->loop, 0);
}

struct volume_moves *driver_volume_moves(const struct driver *d)
{
    return d->volume_moves;
}

struct replicator *driver_replicator(const struct driver *d)
{
    return d->replicator;
}

struct scheduler *driver_scheduler(const struct driver *d)
{
    return leader_loop_is_running(d->loop) ? d->scheduler : NULL;
}

void driver_wake(struct driver *d)
{
    leader_loop_wake(d->loop, 0);
}

static void start(void *arg)
{
    struct driver *d = arg;

    d->exclusive = exclusive_new(d->view, sw_mono_ns());
    volume_moves_reset(d->volume_moves);
    d->sweep = true;
    orchestrator_reset(d->orchestrator);
    allocator_reset(d->allocator);
    scheduler_reset(d->scheduler);
    replicator_start(d->replicator, d->scheduler);
}

static void stop(void *arg)
{
    struct driver *d = arg;

    exclusive_free(sw_steal(d->exclusive));
    autoscaler_reset(d->autoscaler);
    replicator_stop(d->replicator);
}

static void driver_free(void *arg)
{
    struct driver *d = arg;

    volume_moves_free(d->volume_moves);
    replicator_free(d->replicator);
    allocator_free(d->allocator);
    scheduler_free(d->scheduler);
    orchestrator_free(d->orchestrator);
    autoscaler_free(d->autoscaler);
    sw_free(d);
}

const struct leader_loop_ops driver_loop_ops = {
    .start = start,
    .stop = stop,
    .on_change = on_change,
    .step = step,
    .free = driver_free,
    .on_refused = on_refused,
    .read_clock = read_clock,
};
