/* SPDX-License-Identifier: Apache-2.0
 * source.c - the node that volumes move away from: serve them, freeze them, remove them. */
#include <inttypes.h>
#include <string.h>

#include "agent/storage/move/move_priv.h"
#include "agent/storage/move/transfer.h"
#include "agent/volume/local.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"
#include "swarm/v1/node.pb-c.h"

#define USERS_POLL_MS 20 /* this is part of the service's downtime */

static int list_records(const struct move *m, Swarm__V1__CopyHello *out, struct sw_err *err)
{
    for (size_t i = 0; i < m->order->n_volumes; i++) {
        const struct local_volume *v = local_volume_find(m->all->o.volumes, m->order->volumes[i]);
        Swarm__V1__CopyVolume *entry;

        if (v == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "volume %s was removed", m->order->volumes[i]);
        entry = pb_new(&swarm__v1__copy_volume__descriptor);
        if (v->recorded) {
            Swarm__V1__VolumeRecord record = *v->record;

            record.identity = v->identity;
            entry->record = pb_clone(&record);
        } else if (v->identity != NULL) {
            entry->identity = pb_clone(v->identity);
        }
        pb_add(&out->n_volumes, &out->volumes, entry);
    }
    return 0;
}

/* The records are sent when a connection begins. An import or the start of a task can change an
 * identity after that. */
static bool has_sent_current_records(const struct move *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyHello *now = pb_new(&swarm__v1__copy_hello__descriptor);
    struct sw_err ignored;

    return list_records(m, now, &ignored) == 0 && pb_equal(now, transfer_records(m->transfer));
}

/* ---- steps ----------------------------------------------------------------------------------- */

static int check_volume(const struct moves_options *o, const char *name, struct sw_err *err)
{
    const struct local_volume *v = local_volume_find(o->volumes, name);
    struct move_users users = { 0 };

    if (v == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the source node has no volume named %s", name);
    if (v->record->n_options > 0)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "volume %s has driver options, so its files are not on the node", name);
    if (!o->users(o->arg, name, &users))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s may be in use by a container whose record is unreadable",
                          name);
    if (users.standalone != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s is in use by the standalone container %.12s", name,
                          users.standalone);
    return 0;
}

/* Frozen volumes have passed these checks, and cannot have changed since. */
static bool passes_checks(struct move *m)
{
    const struct moves_options *o = &m->all->o;
    struct sw_err err;
    int r;

    if (move_stage(m) == VOLUME_MOVE_FROZEN)
        return true;
    r = o->check_policy(o->arg, &err);
    for (size_t i = 0; r == 0 && i < m->order->n_volumes; i++)
        r = check_volume(o, m->order->volumes[i], &err);
    if (r == 0 && m->order->was_frozen) {
        m->reached = STEP(RELEASE);
        r = sw_err_set(&err, SW_E_CONFLICT,
                       "this move has already ended, and the volumes may have changed since");
    }
    if (r < 0)
        move_fail(m, &err);
    return r == 0;
}

void source_serve(struct move *m)
{
    if (passes_checks(m))
        move_reach(m);
}

static void on_frozen(struct move *m)
{
    m->freeze_saved = true;
}

/* The volumes are frozen first, so that no container can take the place of one that has exited. The
 * state is written even if it was loaded, because the previous swarmd may not have synced it. */
void source_freeze(struct move *m)
{
    const struct moves_options *o = &m->all->o;

    if (!m->freeze_saved) {
        if (passes_checks(m))
            move_save(m, VOLUME_MOVE_FROZEN, on_frozen);
        return;
    }
    for (size_t i = 0; i < m->order->n_volumes; i++) {
        struct move_users users = { 0 };

        (void)o->users(o->arg, m->order->volumes[i], &users);
        if (users.active != NULL) {
            move_wait(m, USERS_POLL_MS, "waiting for container %.12s to stop", users.active);
            return;
        }
    }
    if (m->transfer != NULL && !has_sent_current_records(m))
        move_disconnect(m); /* the target connects again and resumes */
    move_reach(m);
    if (m->transfer != NULL)
        atomic_store(&transfer_control(m->transfer)->frozen, true);
}

static void on_removed(struct move *m)
{
    if (m->order->step == STEP(REMOVE))
        move_reach(m);
}

void source_remove(struct move *m)
{
    struct sw_err err;

    move_disconnect(m);
    if (move_stage(m) != VOLUME_MOVE_FROZEN) {
        log_warn("volumes are kept, because their move has not frozen them move=%" PRIu64,
                 m->order->id);
        move_reach(m);
        return;
    }
    m->on_saved = on_removed;
    m->saving = volume_move_remove(m->all->o.volumes, m->order->id, m->order->peer_hostname,
                                   move_on_saved, m, &err) == 0;
    if (!m->saving)
        move_fail(m, &err);
}

/* ---- serving the target ---------------------------------------------------------------------- */

static void on_sent(void *arg, enum transfer_job job, const struct sw_err *err)
{
    struct move *m = arg;

    (void)job;
    if (err != NULL && err->code != SW_E_UNAVAILABLE)
        move_fail(m, err);
    move_disconnect(m);
    move_wake(m);
}

/* A new connection replaces the old one, which the target may have lost without a trace. */
static void serve(struct move *m, struct sw_rpc_stream *s)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__CopyHello *records = pb_new(&swarm__v1__copy_hello__descriptor);
    const struct transfer_options o = { .loop = m->all->o.loop,
                                        .dir = volumes_dir(m->all->o.volumes),
                                        .names = m->order->volumes,
                                        .n_names = m->order->n_volumes,
                                        .records = records,
                                        .done = on_sent,
                                        .arg = m };
    struct sw_err err;
    int r = list_records(m, records, &err);

    move_disconnect(m);
    if (r < 0 || transfer_new(&m->transfer, s, &o, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        on_sent(m, TRANSFER_SEND, &err);
        return;
    }
    atomic_store(&transfer_control(m->transfer)->frozen, m->reached == STEP(FREEZE));
    if (transfer_start(m->transfer, TRANSFER_SEND, &err) < 0)
        on_sent(m, TRANSFER_SEND, &err);
}

static bool may_serve(const struct move *m, const struct sw_rpc_peer *peer)
{
    const Swarm__V1__VolumeMoveOrder *order = m->order;

    return (order->step == STEP(SERVE) || order->step == STEP(FREEZE)) &&
           (m->reached == STEP(SERVE) || m->reached == STEP(FREEZE)) && m->error.code == 0 &&
           order->peer_id.len == SW_ID_BYTES &&
           memcmp(order->peer_id.data, peer->node_id.b, SW_ID_BYTES) == 0;
}

static void on_request(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeCopyRequest *request = NULL;
    struct sw_err err;
    struct move *m;

    if (pb_unpack(&swarm__v1__volume_copy_request__descriptor, bytes, len, &request, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    m = move_find(arg, request->move);
    if (m != NULL && may_serve(m, sw_rpc_stream_peer(s))) {
        serve(m, s);
        return;
    }
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the source node is not ready for this move");
    sw_rpc_stream_fail(s, &err);
}

static void on_end_without_request(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    sw_rpc_stream_cancel(s);
}

static void on_close_without_request(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    (void)arg;
}

void moves_on_copy_stream(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = on_request,
                                                .on_end = on_end_without_request,
                                                .on_close = on_close_without_request };

    sw_rpc_stream_set_cb(s, &cb, arg);
}
