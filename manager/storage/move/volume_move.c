/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/volume_move.h"

#include <stdio.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/storage/move/loop.h"
#include "manager/storage/move/orders.h"
#include "manager/storage/move/record.h"

struct volume_moves *volume_moves_new(struct scheduler *scheduler)
{
    struct volume_moves *m = sw_calloc(1, sizeof(*m));

    m->scheduler = scheduler;
    return m;
}

void volume_moves_reset(struct volume_moves *m)
{
    struct move_reports *reports;
    size_t it = 0;

    while ((reports = sw_map_next(&m->reports, &it)) != NULL)
        sw_free(reports);
    sw_map_fini(&m->reports);
    drain_reset(&m->drain);
}

void volume_moves_free(struct volume_moves *m)
{
    if (m == NULL)
        return;
    volume_moves_reset(m);
    sw_free(m);
}

void volume_moves_note(struct volume_moves *m, const struct view_change *c)
{
    const Swarm__V1__Cluster *cluster = c->kind == VIEW_CLUSTER ? c->after : NULL;

    for (size_t i = 0; cluster != NULL && i < cluster->n_volume_moves; i++) {
        if (!moving_volume_is_active(cluster->volume_moves[i]))
            sw_free(sw_map_del(&m->reports, cluster->volume_moves[i]->id));
    }
    drain_note(&m->drain, c);
}

const Swarm__V1__VolumeMove *volume_moves_find(const struct view *v, uint64_t id)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (move->id == id)
            return move;
    }
    return NULL;
}

/* ---- reports --------------------------------------------------------------------------------- */

static struct move_reports *reports_of(struct volume_moves *m, uint64_t id)
{
    struct move_reports *reports = sw_map_get(&m->reports, id);

    if (reports != NULL)
        return reports;
    reports = sw_calloc(1, sizeof(*reports));
    sw_map_set(&m->reports, id, reports);
    return reports;
}

bool volume_moves_report(struct volume_moves *m, const struct view *v, uint64_t node,
                         const Swarm__V1__VolumeMoveReport *report)
{
    const Swarm__V1__VolumeMove *move = volume_moves_find(v, report->id);
    struct move_reports *reports;
    struct node_report *last;
    bool decisive;

    if (move == NULL || !moving_volume_is_active(move) ||
        (node != move->source && node != move->target))
        return false;
    reports = reports_of(m, move->id);
    last = node == move->source ? &reports->source : &reports->target;
    decisive = last->reached != report->reached || report->error[0] != '\0';
    if (last->pass != report->pass || last->copied_bytes != report->copied_bytes)
        reports->progress_ns = 0;
    if (node == move->target)
        reports->largest_pass_bytes = SW_MAX(reports->largest_pass_bytes, report->copied_bytes);
    last->reached = report->reached;
    last->pass = report->pass;
    last->copied_bytes = report->copied_bytes;
    last->total_bytes = report->total_bytes;
    (void)snprintf(last->error, sizeof(last->error), "%s", report->error);
    (void)snprintf(last->waiting, sizeof(last->waiting), "%s", report->waiting);
    return decisive;
}

/* Return: false if nothing about this node delays the move. */
static bool explain_node(const struct view_node *node, const char *hostname,
                         const struct node_report *report, struct volume_move_progress *out)
{
    const char *text = report->error[0] != '\0' ? report->error : report->waiting;

    if (node != NULL && volume_node_is_down(node))
        (void)snprintf(out->waiting, sizeof(out->waiting), "node %.255s is down", hostname);
    else if (node != NULL && text[0] != '\0')
        (void)snprintf(out->waiting, sizeof(out->waiting), "%.255s: %.511s", hostname, text);
    return out->waiting[0] != '\0';
}

void volume_moves_progress(const struct volume_moves *m, const struct view *v,
                           const Swarm__V1__VolumeMove *move, struct volume_move_progress *out)
{
    static const struct move_reports none;
    const struct move_reports *reports = sw_map_get(&m->reports, move->id);
    const struct view_task *job;

    if (reports == NULL)
        reports = &none;
    *out = (struct volume_move_progress){ .pass = reports->target.pass,
                                          .copied_bytes = reports->target.copied_bytes,
                                          .total_bytes = reports->target.total_bytes };
    if (!moving_volume_is_active(move) ||
        explain_node(view_node(v, move->source), move->source_hostname, &reports->source, out) ||
        explain_node(view_node(v, move->target), move->target_hostname, &reports->target, out))
        return;
    if (move->stage != MOVE_STAGE(COPYING) || reports->target.reached != MOVE_STEP(COPY))
        return;
    job = stages_blocking_task(v, move);
    if (job != NULL)
        (void)snprintf(out->waiting, sizeof(out->waiting), "%s %.255s is using the volume",
                       job->service != NULL ? "the job" : "a command of",
                       view_task_service(job)->name);
}

/* ---- a step ---------------------------------------------------------------------------------- */

static size_t count_active(const struct view *v)
{
    const Swarm__V1__VolumeMove *move;
    size_t n = 0;

    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++)
        n += moving_volume_is_active(move);
    return n;
}

int64_t volume_moves_step(struct volume_moves *m, const struct view *v, int64_t now_ns,
                          struct txn *x)
{
    struct move_step s = { .m = m, .view = v, .now_ns = now_ns, .txn = x };
    const Swarm__V1__VolumeMove *move;

    if (!drain_is_possible(&m->drain, v) && count_active(v) == 0)
        return 0;
    if (!inspect_load(m->scheduler, v))
        return now_ns;
    txn_mark(x);
    for (size_t i = 0; (move = moving_volume_at(v, i)) != NULL; i++) {
        if (moving_volume_is_active(move))
            stages_advance(&s, move, reports_of(m, move->id));
    }
    m->drain.services_changed = false;
    drain_step(&s);
    txn_mark(x);
    return s.wake_ns;
}

/* ---- requests -------------------------------------------------------------------------------- */

int volume_moves_start(struct volume_moves *m, const struct view *v,
                       const struct volume_move_request *request, struct txn *x, uint64_t *id,
                       struct sw_err *err)
{
    SW_CLEANUP(plan_fini) struct move_plan plan = { 0 };
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(request->volume);
    const struct view_node *source = view_node(v, request->source);
    const struct view_node *target = view_node(v, request->target);
    SW_CLEANUP(move_source_fini) struct move_source from = { .view = v, .node = source };
    Swarm__V1__VolumeMove *move;

    if (source == NULL || target == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    if (count_active(v) >= VOLUME_MOVES_ACTIVE_MAX)
        return sw_err_set(err, SW_E_CONFLICT, "%d moves are in progress, which is the limit",
                          VOLUME_MOVES_ACTIVE_MAX);
    if (!inspect_load(m->scheduler, v))
        return sw_err_set(err, SW_E_UNAVAILABLE, "the leader has just started: try again");
    if (plan_make(&plan, &from, &name, 1, err) < 0 || plan_check_source(&plan, err) < 0 ||
        plan_check_target(&plan, m->scheduler, target, err) < 0)
        return err->code;
    move = record_add(&plan, target, request->now_ns, x);
    if (request->pause_limit_ns > 0)
        move->pause_limit_ns = request->pause_limit_ns;
    *id = move->id;
    return 0;
}

int volume_moves_cancel(const struct view *v, uint64_t id, int64_t now_ns, struct txn *x,
                        struct sw_err *err)
{
    const Swarm__V1__VolumeMove *move = volume_moves_find(v, id);

    if (move == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "volume move %llu not found",
                          (unsigned long long)id);
    if (move->committed_key != 0 ||
        (move->stage >= MOVE_STAGE(COMMITTED) && move->stage <= MOVE_STAGE(COMPLETE)))
        return sw_err_set(err, SW_E_CONFLICT,
                          "the move cannot be canceled: volume %s already belongs to %s",
                          move->volumes[0], move->target_hostname);
    if (move->stage >= MOVE_STAGE(ABORTING))
        return sw_err_set(err, SW_E_CONFLICT, "the move was already aborted: %s", move->error);
    record_abort(v, move, "canceled", now_ns, x)->canceled = true;
    return 0;
}
