/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/dispatcher.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/machine_proof.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/volume.h"
#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/dispatcher/returned.h"
#include "manager/dispatcher/session.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/view/each.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"
#include "swarm/v1/proxy.pb-c.h"

/* ---- changes of the view --------------------------------------------------------------------- */

static bool refusals_differ(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    if (a->n_standalone_endpoints != b->n_standalone_endpoints)
        return true;
    for (size_t i = 0; i < a->n_standalone_endpoints; i++) {
        if (!pb_equal(a->standalone_endpoints[i], b->standalone_endpoints[i]))
            return true;
    }
    return false;
}

static bool node_info_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return a == NULL || b == NULL || a->role != b->role || !pb_equal(a->spec, b->spec) ||
           !pb_equal(a->certificate, b->certificate) || refusals_differ(a, b);
}

static void forget_node(struct dispatcher *d, uint64_t key)
{
    struct session *s = sw_map_get(&d->by_node, key);
    struct sw_err err;

    if (s == NULL)
        return;
    (void)sw_err_set(&err, SW_E_PERMISSION, "this node was removed from the swarm");
    session_close(s, &err);
    session_free(s);
}

static void node_changed(struct dispatcher *d, uint64_t key, const Swarm__V1__Node *before,
                         const Swarm__V1__Node *after)
{
    struct session *s;

    if (after == NULL)
        forget_node(d, key);
    if (before == NULL && after != NULL && !node_is_down(after) && !node_was_never_here(after))
        lease_on_join(session_get(d, key));
    s = sw_map_get(&d->by_node, key);
    if (s != NULL && s->up && node_info_differs(before, after))
        outbox_mark_info(s);
    if (!pb_equal(before != NULL ? before->manager : NULL, after != NULL ? after->manager : NULL))
        dispatcher_managers_changed(d);
}

/* The first prefix also covers swarm.backup.before and the like. */
static bool is_read_by_nodes(const char *key)
{
    return strncmp(key, SW_LABEL_BACKUP, strlen(SW_LABEL_BACKUP)) == 0 ||
           strncmp(key, SW_LABEL_MOUNT, strlen(SW_LABEL_MOUNT)) == 0;
}

static bool has_other_data_label(const Swarm__V1__Annotations *a, const Swarm__V1__Annotations *b)
{
    for (size_t i = 0; a != NULL && i < a->n_labels; i++) {
        const char *value;

        if (!is_read_by_nodes(a->labels[i]->key))
            continue;
        value = view_label(b, a->labels[i]->key);
        if (value == NULL || strcmp(value, a->labels[i]->value) != 0)
            return true;
    }
    return false;
}

/* Nodes read the labels of backups and mounts while a task runs, so a change must reach the existing tasks. */
static void push_data_labels(struct dispatcher *d, const struct view_change *c)
{
    const Swarm__V1__Annotations *was = view_annotations(VIEW_SERVICE, c->before);
    const Swarm__V1__Annotations *now = view_annotations(VIEW_SERVICE, c->after);

    if (!has_other_data_label(was, now) && !has_other_data_label(now, was))
        return;
    service_each_task(t, view_service(d->view, c->key))
    {
        push_task(d, t->t);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct dispatcher *d = arg;

    (void)v;
    if (c->kind == VIEW_NODE)
        image_index_update(d, c->key);
    if (!d->leading)
        return;
    if (c->kind == VIEW_TASK && assign_differs(c->before, c->after))
        push_task(d, c->after != NULL ? c->after : c->before);
    else if (c->kind == VIEW_NODE)
        node_changed(d, c->key, c->before, c->after);
    else if (c->kind == VIEW_SERVICE && c->before != NULL && c->after != NULL)
        push_data_labels(d, c);
    topics_on_change(d, c);
    push_on_change(d, c);
    drains_on_change(d, c);
}

static void on_reset(void *arg, const struct view *v)
{
    (void)v;
    image_index_clear(((struct dispatcher *)arg)->images);
}

/* ---- messages of a node ---------------------------------------------------------------------- */

static void keep_keys(struct session *s, Swarm__V1__NodeUp *up)
{
    if (s->request == NULL)
        s->request = pb_new(&swarm__v1__session_request__descriptor);
    for (size_t i = 0; i < s->request->n_data_keys; i++)
        pb_free(s->request->data_keys[i]);
    sw_free(s->request->data_keys);
    s->request->data_keys = up->data_keys->keys;
    s->request->n_data_keys = up->data_keys->n_keys;
    s->request->installed_epoch = up->data_keys->installed_epoch;
    up->data_keys->keys = NULL;
    up->data_keys->n_keys = 0;
    register_node(s);
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeUp *up = NULL;
    struct session *s = arg;
    struct sw_err err;

    (void)stream;
    session_touch(s);
    if (pb_unpack(&swarm__v1__node_up__descriptor, bytes, len, &up, &err) < 0) {
        session_close(s, &err);
        return;
    }
    if (up->what_case == SWARM__V1__NODE_UP__WHAT_HEARTBEAT) {
        session_note_usage(s, up->heartbeat);
        lease_on_heartbeat(s, up->heartbeat);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_STATUS) {
        for (size_t i = 0; i < up->status->n_tasks; i++)
            status_queue_add(s->d->statuses, s->node, up->status->tasks[i]);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_DESCRIPTION) {
        names_on_report(s->d->names, s->node, sw_steal(up->names), false);
        register_describe(s, sw_steal(up->description));
        register_node(s);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_DATA_KEYS && up->data_keys->n_keys > 0) {
        keep_keys(s, up);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_RESEND) {
        outbox_resend(s, up->resend->key);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_APPLIED) {
        drain_on_applied(s, up->applied);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_ANNOUNCEMENT) {
        drain_on_announcement(s, up->announcement);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_USAGE) {
        task_usage_on_report(s, up->usage);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_VOLUME_MOVE) {
        session_on_report(s, SW_TOPIC_VOLUME_MOVES, up->volume_move);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_TOPIC) {
        session_on_topic(s, up->topic);
    }
}

static void on_writable(struct sw_rpc_stream *stream, void *arg)
{
    (void)stream;
    outbox_on_writable(arg);
}

static void on_stream_end(struct sw_rpc_stream *stream, void *arg)
{
    struct session *s = arg;
    struct sw_err err;

    (void)stream;
    (void)sw_err_set(&err, SW_E_CANCELED, "the node ended its session");
    session_close(s, &err);
}

static void on_stream_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    struct session *s = arg;

    (void)stream;
    session_detach(s);
    lease_on_close(s, err);
}

static const struct sw_rpc_stream_cb session_cb = { on_message, on_stream_end, on_writable,
                                                    on_stream_close };

/* Tell a node that came to the wrong manager who leads. */
static void refuse_not_leader(struct dispatcher *d, struct sw_rpc_stream *stream)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionDown *down = pb_new(&swarm__v1__session_down__descriptor);
    struct sw_err err;

    down->info = pb_new(&swarm__v1__session_info__descriptor);
    d->o.managers(d->o.arg, &down->info->n_managers, &down->info->managers);
    (void)sw_rpc_stream_send_msg(stream, &down->base, &err);
    (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");
    sw_rpc_stream_fail(stream, &err);
}

static void on_admitted(struct session *s, struct sw_rpc_stream *stream,
                        const struct sw_rpc_peer *peer, Swarm__V1__SessionRequest *request)
{
    struct dispatcher *d = s->d;
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_CANCELED, "a newer session of this node replaced this one");
    session_close(s, &err);
    pb_free(s->request);
    s->request = request;
    pb_free(sw_steal(s->said));
    image_index_update(d, s->node);
    pb_free(sw_steal(s->sent)); /* do not retry it: it may be signed with an earlier key */
    s->peer = *peer;
    s->has_machine_key = sw_machine_proof_is_valid(request->machine, peer->public_key);
    if (s->has_machine_key)
        memcpy(s->machine_key, request->machine->key.data, sizeof(s->machine_key));
    s->stream = stream;
    s->greeted = true;
    session_touch(s);
    sw_rpc_stream_set_cb(stream, &session_cb, s);
    outbox_open(s, s->request);
    drain_on_open(s);
    names_on_report(s->d->names, s->node, sw_steal(s->request->names), true);
    register_describe(s, sw_steal(s->request->description));
    register_node(s);
}

void dispatcher_on_session(struct sw_rpc_stream *stream, void *arg)
{
    struct dispatcher *d = arg;
    struct sw_rpc_peer peer = *sw_rpc_stream_peer(stream);
    struct view_node *n = view_node_by_id(d->view, peer.node_id.b);
    struct sw_err err;

    if (!d->leading) {
        refuse_not_leader(d, stream);
        return;
    }
    if (peer.kind == SW_RPC_REPLACED) {
        returned_start(d, stream);
        return;
    }
    if (n != NULL && cert_status_verify(d->view, n->n, &peer, &err) < 0) {
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    if (n == NULL) {
        (void)sw_err_set(&err, SW_E_PERMISSION,
                         "this node is not a member of the swarm (it was removed)");
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    admission_start(session_get(d, n->o->key), stream, &peer, on_admitted);
}

bool dispatcher_is_connected(const struct dispatcher *d, uint64_t node)
{
    const struct session *s = sw_map_get(&d->by_node, node);

    return s != NULL && s->up;
}

bool dispatcher_is_responsive(const struct dispatcher *d, uint64_t node)
{
    const struct session *s = sw_map_get(&d->by_node, node);

    return s != nullptr && lease_is_responsive(s);
}

struct sw_rpc_conn *dispatcher_conn(struct dispatcher *d, uint64_t node)
{
    struct session *s = sw_map_get(&d->by_node, node);

    return s != NULL && s->stream != NULL ? sw_rpc_stream_conn(s->stream) : NULL;
}

static struct sw_rpc_conn *of_session(void *d, uint64_t node)
{
    return dispatcher_conn(d, node);
}

/* ---- life ------------------------------------------------------------------------------------ */

struct dispatcher *dispatcher_new(const struct dispatcher_options *o)
{
    struct dispatcher *d = sw_calloc(1, sizeof(*d));

    d->o = *o;
    d->loop = o->loop;
    d->conns = (struct node_conns){ .loop = o->loop, .of_session = of_session, .arg = d };
    d->view = o->view;
    d->proposer = o->proposer;
    d->statuses = status_queue_new(o->loop, o->turns, o->view, o->proposer);
    d->images = image_index_new();
    leases_init(d);
    push_init(d);
    d->names = names_new(o->loop, o->view, o->proposer);
    sw_list_init(&d->sessions);
    sw_list_init(&d->drains.networks);
    d->topics[SW_TOPIC_BUSY_TASKS] =
        (struct dispatcher_topic){ .on_report = drain_on_busy,
                                   .report_type = &swarm__v1__proxy_busy_tasks__descriptor,
                                   .arg = d };
    d->observer = (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = d };
    view_observe(o->view, &d->observer);
    return d;
}

void dispatcher_start(struct dispatcher *d)
{
    if (d->leading)
        return;
    d->leading = true;
    names_lead(d->names, true);
    image_copies_start(d);
    leases_start(d);
    push_arm(d);
}

void dispatcher_stop(struct dispatcher *d)
{
    struct sw_err err;

    if (!d->leading)
        return;
    d->leading = false;
    leases_stop(d);
    status_queue_clear(d->statuses);
    names_lead(d->names, false);
    image_copies_stop(d);
    (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager leads no more");
    sw_list_each_safe(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        session_close(s, &err);
        session_free(s);
    }
    drains_clear(&d->drains);
    push_stop(d);
    image_index_clear(d->images); /* it has seen descriptions that were never stored */
}

void dispatcher_managers_changed(struct dispatcher *d)
{
    push_info(d);
}

void dispatcher_free(struct dispatcher *d)
{
    if (d == NULL)
        return;
    dispatcher_stop(d);
    view_unobserve(&d->observer);
    status_queue_free(d->statuses);
    names_free(d->names);
    image_copies_stop(d);
    image_index_free(d->images);
    push_fini(d);
    leases_fini(d);
    sw_map_fini(&d->by_node);
    sw_free(d);
}
