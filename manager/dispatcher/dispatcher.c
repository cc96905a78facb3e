/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/dispatcher.h"

#include <errno.h>
#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/ca/cert_status.h"
#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/session.h"
#include "manager/dispatcher/tables.h"
#include "proto/pb.h"

#define PUSH_MS 1 /* changes of one burst travel together */

/* ---- changes of the view --------------------------------------------------------------------- */

/* For all nodes at once: which of them take part is looked at with the push. */
void dispatcher_mark_network(struct dispatcher *d, uint64_t network)
{
    if (sw_map_put(&d->changed, network, (void *)(uintptr_t)1) < 0) {
        sw_list_each(l, &d->sessions) /* no memory to be exact: send everything */
        {
            sw_list_entry(l, struct session, link)->all = true;
        }
    }
    dispatcher_arm_push(d);
}

static void task_changed(struct dispatcher *d, uint64_t key, const Swarm__V1__Task *before,
                         const Swarm__V1__Task *after)
{
    const Swarm__V1__Task *t = after != NULL ? after : before;
    struct session *s;

    if (t->node == 0)
        return;
    s = sw_map_get(&d->by_node, t->node);
    if (s != NULL && assign_differs(before, after))
        session_mark_task(s, key);
    if (!tables_differ(before, after))
        return;
    for (size_t i = 0; i < t->n_networks; i++)
        dispatcher_mark_network(d, t->networks[i]->network);
}

static void mark_tasks_of(struct dispatcher *d, const struct view_service *service)
{
    sw_list_each(l, &service->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;
        struct session *s = sw_map_get(&d->by_node, t->node);

        if (s != NULL && assign_is_for_node(t))
            session_mark_task(s, t->meta->key);
    }
}

static void service_changed(struct dispatcher *d, const Swarm__V1__Service *before,
                            const Swarm__V1__Service *after)
{
    const Swarm__V1__Service *both[] = { before, after };

    if (before != NULL && after != NULL && pb_equal(before->endpoint, after->endpoint) &&
        before->spec_version == after->spec_version)
        return;
    if (after != NULL && assign_reloads(before, after))
        mark_tasks_of(d, view_service(d->view, after->meta->key));
    for (unsigned k = 0; k < 2; k++) {
        const Swarm__V1__Service *s = both[k];
        const Swarm__V1__TaskSpec *spec = s != NULL && s->spec != NULL ? s->spec->task : NULL;

        for (size_t i = 0; s != NULL && s->endpoint != NULL && i < s->endpoint->n_vips; i++)
            dispatcher_mark_network(d, s->endpoint->vips[i]->network);
        for (size_t i = 0; spec != NULL && i < spec->n_networks; i++)
            dispatcher_mark_network(d, spec->networks[i]->network);
    }
}

static bool node_info_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return a == NULL || b == NULL || a->role != b->role || !pb_equal(a->spec, b->spec) ||
           !pb_equal(a->manager, b->manager) || !pb_equal(a->certificate, b->certificate);
}

static bool node_net_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    const Swarm__V1__NodeDescription *x = a != NULL ? a->description : NULL;
    const Swarm__V1__NodeDescription *y = b != NULL ? b->description : NULL;

    if (x == NULL || y == NULL)
        return true;
    if (strcmp(x->data_addr, y->data_addr) != 0 || x->data_port != y->data_port ||
        x->data_workers != y->data_workers || a->ingress_addr != b->ingress_addr ||
        a->n_network_addrs != b->n_network_addrs)
        return true;
    for (size_t i = 0; i < a->n_network_addrs; i++) {
        if (!pb_equal(a->network_addrs[i], b->network_addrs[i]))
            return true;
    }
    return false;
}

static bool is_down(const Swarm__V1__Node *n)
{
    return n != NULL && n->status != NULL && n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN;
}

/* Compares the addresses and the names of the nodes' standalone endpoints. */
static bool standalone_endpoints_differ(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    const Swarm__V1__NodeDescription *x = a != NULL ? a->description : NULL;
    const Swarm__V1__NodeDescription *y = b != NULL ? b->description : NULL;
    size_t n = a != NULL ? a->n_standalone_endpoints : 0;

    if (n != (b != NULL ? b->n_standalone_endpoints : 0))
        return true;
    for (size_t i = 0; i < n; i++) {
        if (!pb_equal(a->standalone_endpoints[i], b->standalone_endpoints[i]))
            return true;
    }
    if (n == 0 || x == NULL || y == NULL || x->n_standalone_endpoints != y->n_standalone_endpoints)
        return n > 0;
    for (size_t i = 0; i < x->n_standalone_endpoints; i++) {
        if (!pb_equal(x->standalone_endpoints[i], y->standalone_endpoints[i]))
            return true;
    }
    return false;
}

static void mark_standalone_endpoints(struct dispatcher *d, const Swarm__V1__Node *n)
{
    for (size_t i = 0; n != NULL && i < n->n_standalone_endpoints; i++)
        if (n->standalone_endpoints[i]->network != 0)
            dispatcher_mark_network(d, n->standalone_endpoints[i]->network);
}

/* A node's endpoints are taken out of service while it is down, so its networks change with its
 * state. */
static void mark_networks_of(struct dispatcher *d, uint64_t node)
{
    const struct view_node *n = view_node(d->view, node);

    if (n == NULL)
        return;
    sw_list_each(l, &n->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        for (size_t i = 0; tables_task_serves(t) && i < t->n_networks; i++)
            dispatcher_mark_network(d, t->networks[i]->network);
    }
    mark_standalone_endpoints(d, n->n);
}

static bool cert_status_differs(const Swarm__V1__NodeCertificate *a,
                                const Swarm__V1__NodeCertificate *b)
{
    return a != NULL && b != NULL &&
           (a->ended_serial != b->ended_serial || a->min_serial != b->min_serial);
}

static bool node_keys_differ(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    if (a == NULL || b == NULL || a->n_data_keys != b->n_data_keys ||
        cert_status_differs(a->certificate, b->certificate))
        return true;
    for (size_t i = 0; i < a->n_data_keys; i++) {
        if (!pb_equal(a->data_keys[i], b->data_keys[i]))
            return true;
    }
    return false;
}

static void mark_keys(struct dispatcher *d)
{
    sw_list_each(l, &d->sessions) sw_list_entry(l, struct session, link)->keys = true;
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
    if (after == NULL)
        forget_node(d, key);
    if (standalone_endpoints_differ(before, after)) {
        mark_standalone_endpoints(d, before);
        mark_standalone_endpoints(d, after);
    }
    if (node_info_differs(before, after) || standalone_endpoints_differ(before, after)) {
        struct session *s = sw_map_get(&d->by_node, key);

        if (s != NULL)
            s->info = true;
    }
    if (node_net_differs(before, after) || node_keys_differ(before, after))
        mark_keys(d);
    if (is_down(before) != is_down(after))
        mark_networks_of(d, key);
    if (node_net_differs(before, after)) {
        sw_list_each(l, view_list(d->view, VIEW_NETWORK))
            dispatcher_mark_network(d, sw_list_entry(l, struct view_object, link)->key);
    }
    if ((before != NULL && before->manager != NULL) || (after != NULL && after->manager != NULL)) {
        if (before == NULL || after == NULL || !pb_equal(before->manager, after->manager))
            dispatcher_managers_changed(d);
    }
    dispatcher_arm_push(d);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct dispatcher *d = arg;

    (void)v;
    if (!d->leading)
        return;
    if (c->kind == VIEW_TASK)
        task_changed(d, c->key, c->before, c->after);
    else if (c->kind == VIEW_SERVICE)
        service_changed(d, c->before, c->after);
    else if (c->kind == VIEW_NODE)
        node_changed(d, c->key, c->before, c->after);
    else if (c->kind == VIEW_NETWORK)
        dispatcher_mark_network(d, c->key);
    else if (c->kind == VIEW_CLUSTER) {
        sw_list_each(l, &d->sessions)
        {
            struct session *s = sw_list_entry(l, struct session, link);

            s->info = true;
            s->keys = true;
        }
        dispatcher_arm_push(d);
    }
}

/* ---- timers ---------------------------------------------------------------------------------- */

void dispatcher_push(struct dispatcher *d)
{
    d->push_armed = false;
    sw_list_each_safe(l, &d->sessions) session_push(sw_list_entry(l, struct session, link));
    sw_map_fini(&d->changed);
    packed_clear(&d->packed);
}

static void on_push(uv_timer_t *t)
{
    dispatcher_push(t->data);
}

void dispatcher_arm_push(struct dispatcher *d)
{
    if (d->push_armed || d->freed)
        return;
    d->push_armed = true;
    (void)uv_timer_start(&d->push, on_push, PUSH_MS, 0);
}

/* ---- messages of a node ---------------------------------------------------------------------- */

static void keep_keys(struct session *s, Swarm__V1__NodeUp *up)
{
    if (s->request == NULL)
        s->request = pb_new(&swarm__v1__session_request__descriptor);
    if (s->request == NULL)
        return;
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

static void on_up_message(struct session *s, const uint8_t *bytes, size_t len)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeUp *up = NULL;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__node_up__descriptor, bytes, len, &up, &err) < 0) {
        session_close(s, &err);
        return;
    }
    if (up->what_case == SWARM__V1__NODE_UP__WHAT_HEARTBEAT && up->heartbeat != NULL) {
        s->used_cpus = up->heartbeat->used_nano_cpus;
        s->used_memory = up->heartbeat->used_memory_bytes;
        lease_on_heartbeat(s, up->heartbeat);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_STATUS && up->status != NULL) {
        for (size_t i = 0; i < up->status->n_tasks; i++)
            status_queue_add(s->d->statuses, s->node, up->status->tasks[i]);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_DESCRIPTION && up->description != NULL) {
        names_on_report(s->d->names, s->node, sw_steal(up->names), false);
        register_describe(s, sw_steal(up->description));
        register_node(s);
    } else if (up->what_case == SWARM__V1__NODE_UP__WHAT_DATA_KEYS && up->data_keys != NULL &&
               up->data_keys->n_keys > 0) {
        keep_keys(s, up);
    }
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    struct session *s = arg;
    struct sw_err err;

    session_touch(s);
    if (s->greeted) {
        on_up_message(s, bytes, len);
        return;
    }
    (void)stream;
    s->greeted = true;
    pb_free(sw_steal(s->request)); /* what a stream before left to be written */
    if (pb_unpack(&swarm__v1__session_request__descriptor, bytes, len, &s->request, &err) < 0) {
        session_close(s, &err);
        return;
    }
    names_on_report(s->d->names, s->node, sw_steal(s->request->names), true);
    register_describe(s, sw_steal(s->request->description));
    register_node(s);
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
    s->stream = NULL;
    s->up = false;
    lease_on_close(s, err);
}

static const struct sw_rpc_stream_cb session_cb = { on_message, on_stream_end, NULL,
                                                    on_stream_close };

/* Tell a node that came to the wrong manager who leads. */
static void refuse_not_leader(struct dispatcher *d, struct sw_rpc_stream *stream)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionDown *down = pb_new(&swarm__v1__session_down__descriptor);
    struct sw_err err;

    if (down != NULL) {
        down->info = pb_new(&swarm__v1__session_info__descriptor);
        if (down->info != NULL && d->o.managers(d->o.arg, down->info) == 0)
            (void)sw_rpc_stream_send_msg(stream, &down->base, &err);
    }
    (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");
    sw_rpc_stream_fail(stream, &err);
}

void dispatcher_on_session(struct sw_rpc_stream *stream, void *arg)
{
    struct dispatcher *d = arg;
    struct sw_rpc_peer peer = *sw_rpc_stream_peer(stream);
    struct view_node *n = view_node_by_id(d->view, peer.node_id.b);
    struct session *s;
    struct sw_err err;

    if (!d->leading) {
        refuse_not_leader(d, stream);
        return;
    }
    if (n != NULL && cert_status_verify(d->view, n->n, &peer, &err) < 0) {
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    s = n != NULL ? session_get(d, n->o->key) : NULL;
    if (s == NULL) {
        (void)sw_err_set(&err, n == NULL ? SW_E_PERMISSION : -ENOMEM,
                         "this node is not a member of the swarm (it was removed)");
        sw_rpc_stream_fail(stream, &err);
        return;
    }
    (void)sw_err_set(&err, SW_E_CANCELED, "a newer session of this node replaced this one");
    session_close(s, &err);
    pb_free(s->request);
    s->request = NULL;
    pb_free(sw_steal(s->said));
    pb_free(sw_steal(s->sent)); /* do not retry it: it may be signed with an earlier key */
    s->peer = peer;
    s->stream = stream;
    s->greeted = false;
    s->sequence = 0;
    sw_map_fini(&s->tasks);
    sw_map_fini(&s->known);
    session_touch(s);
    sw_rpc_stream_set_cb(stream, &session_cb, s);
}

struct sw_rpc_conn *dispatcher_conn(struct dispatcher *d, uint64_t node)
{
    struct session *s = sw_map_get(&d->by_node, node);

    return s != NULL && s->stream != NULL ? sw_rpc_stream_conn(s->stream) : NULL;
}

/* ---- life ------------------------------------------------------------------------------------ */

int dispatcher_new(struct dispatcher **out, const struct dispatcher_options *o, struct sw_err *err)
{
    struct dispatcher *d = sw_calloc(1, sizeof(*d));

    if (d == NULL)
        return sw_err_set(err, -ENOMEM, "create the dispatcher");
    d->o = *o;
    d->loop = o->loop;
    d->view = o->view;
    d->proposer = o->proposer;
    d->statuses = status_queue_new(o->loop, o->view, o->proposer);
    if (d->statuses == NULL || leases_init(d, err) < 0 ||
        names_new(&d->names, o->loop, o->view, o->proposer, err) < 0) {
        leases_fini(d);
        status_queue_free(d->statuses);
        sw_free(d);
        return sw_err_set(err, -ENOMEM, "create the dispatcher");
    }
    sw_list_init(&d->sessions);
    sw_map_init(&d->by_node);
    sw_map_init(&d->changed);
    packed_init(&d->packed);
    (void)uv_timer_init(o->loop, &d->push);
    d->push.data = d;
    d->open_handles = 1;
    d->observer.on_change = on_change;
    d->observer.arg = d;
    view_observe(o->view, &d->observer);
    *out = d;
    return 0;
}

void dispatcher_start(struct dispatcher *d)
{
    if (d->leading)
        return;
    d->leading = true;
    names_lead(d->names, true);
    leases_start(d);
}

void dispatcher_stop(struct dispatcher *d)
{
    struct sw_err err;

    if (!d->leading)
        return;
    d->leading = false;
    leases_stop(d);
    (void)uv_timer_stop(&d->push);
    d->push_armed = false;
    sw_map_fini(&d->changed);
    status_queue_clear(d->statuses);
    names_lead(d->names, false);
    (void)sw_err_set(&err, SW_E_NO_LEADER, "this manager leads no more");
    sw_list_each_safe(l, &d->sessions)
    {
        struct session *s = sw_list_entry(l, struct session, link);

        session_close(s, &err);
        session_free(s);
    }
}

void dispatcher_managers_changed(struct dispatcher *d)
{
    sw_list_each(l, &d->sessions) sw_list_entry(l, struct session, link)->info = true;
    dispatcher_arm_push(d);
}

static void on_closed(uv_handle_t *h)
{
    struct dispatcher *d = h->data;

    if (--d->open_handles > 0)
        return;
    sw_map_fini(&d->by_node);
    sw_map_fini(&d->changed);
    sw_free(d);
}

void dispatcher_free(struct dispatcher *d)
{
    if (d == NULL)
        return;
    dispatcher_stop(d);
    d->freed = true;
    view_unobserve(&d->observer);
    status_queue_free(d->statuses);
    names_free(d->names);
    uv_close((uv_handle_t *)&d->push, on_closed);
    leases_fini(d);
}
