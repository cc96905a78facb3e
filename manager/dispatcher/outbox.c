/* SPDX-License-Identifier: Apache-2.0
 * outbox.c - see outbox.h.
 *
 * A new session resumes its tables. The node names the digest of each, which a new leader
 * recognizes unless the table changed between the node's last update and the election. The
 * assignment is always sent again, after every table has been copied. */
#include "manager/dispatcher/outbox.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/log/log.h"
#include "manager/dispatcher/session.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

/* Tasks and epochs wait for at most this many messages behind tables that are large or keep changing. */
#define OVERTAKEN_MAX 16

#define MESSAGE_WORK   40 /* units, mostly for the system call */
#define BYTES_PER_WORK 400

/* ---- marks ----------------------------------------------------------------------------------- */

void outbox_init(struct session *s)
{
    s->out = (struct outbox){ .info = true, .epochs = true, .review = true };
    sw_list_init(&s->out.link);
    sw_list_init(&s->out.paced_link);
    subscriptions_init(&s->out.tables, s);
    task_stream_reset(&s->out.tasks);
}

void outbox_clear(struct session *s)
{
    sw_list_del(&s->out.link);
    sw_list_del(&s->out.paced_link);
    if (!sw_list_empty(&s->out.tables.list))
        subscriptions_clear(&s->out.tables, s->d->push.catalog);
    task_stream_reset(&s->out.tasks);
    pb_free(s->out.resume);
    outbox_init(s);
}

void outbox_open(struct session *s, Swarm__V1__SessionRequest *request)
{
    push_review_heartbeat(s->d);
    if (request->n_tables == 0)
        return;
    s->out.resume = pb_new(&swarm__v1__session_request__descriptor);
    s->out.resume->n_tables = request->n_tables;
    s->out.resume->tables = sw_steal(request->tables);
    request->n_tables = 0;
}

void outbox_wake(struct session *s)
{
    if (!s->up || s->out.full || !sw_list_empty(&s->out.link))
        return;
    /* A manager's swarmd needs its session to resolve the image of a new or updated service. */
    if (s->out.sequence == 0 && s->peer.kind == SW_RPC_MANAGER)
        sw_list_push_front(&s->d->push.queue, &s->out.link);
    else
        sw_list_push_back(&s->d->push.queue, &s->out.link);
    push_arm(s->d);
}

void outbox_on_writable(struct session *s)
{
    s->out.full = false;
    outbox_wake(s);
}

void outbox_mark_task(struct session *s, uint64_t task)
{
    const struct view_node *n = s->up ? view_node(s->d->view, s->node) : NULL;

    if (n == NULL)
        return;
    task_stream_mark(&s->out.tasks, task, n->n_tasks);
    outbox_wake_paced(s);
}

void outbox_wake_paced(struct session *s)
{
    s->d->push.marked = true;
    if (!s->d->push.large || !s->up) {
        outbox_wake(s);
    } else if (sw_list_empty(&s->out.paced_link)) {
        sw_list_push_back(&s->d->push.paced, &s->out.paced_link);
        push_arm(s->d);
    }
}

void outbox_mark_info(struct session *s)
{
    s->out.info = true;
    outbox_wake(s);
}

void outbox_mark_epochs(struct session *s)
{
    s->out.epochs = true;
    outbox_wake(s);
}

void outbox_review(struct session *s)
{
    s->out.review = true;
    outbox_wake(s);
}

void outbox_resend(struct session *s, uint64_t table)
{
    subscriptions_restart(&s->out.tables, table);
    outbox_wake(s);
}

/* ---- the parts of a message ------------------------------------------------------------------ */

/* A message is @head, encoded, after the bytes in @body. */
struct message {
    struct session *s;
    const struct view_node *node;
    Swarm__V1__SessionDown *head;
    struct sw_buf *body;
    size_t work;
    bool more; /* the session has more to send */
};

static void fill_info(struct message *m)
{
    struct dispatcher *d = m->s->d;
    const Swarm__V1__Cluster *c = view_cluster(d->view);
    const Swarm__V1__Node *n = m->node->n;
    Swarm__V1__SessionInfo *i = pb_new(&swarm__v1__session_info__descriptor);

    m->head->info = i;
    i->node_key = m->s->node;
    i->role = n->role;
    i->availability = node_availability(n);
    lease_fill_info(d, i);
    i->min_serial = n->certificate != NULL ? n->certificate->min_serial : 0;
    for (size_t k = 0; k < n->n_standalone_endpoints; k++) {
        if (n->standalone_endpoints[k]->addr == 0)
            pb_add(&i->n_refused, &i->refused, pb_clone(n->standalone_endpoints[k]));
    }
    pb_set_bytes(&i->node_id, n->meta->id.data, n->meta->id.len);
    if (c != NULL)
        pb_set_bytes(&i->cluster_id, c->meta->id.data, c->meta->id.len);
    i->renew = cert_status_must_renew(d->view, n);
    cert_status_roots(d->view, &i->n_roots, &i->roots, &i->succession);
    d->o.managers(d->o.arg, &i->n_managers, &i->managers);
}

static void review_tables(struct message *m)
{
    struct dispatcher *d = m->s->d;
    struct outbox *out = &m->s->out;
    const Swarm__V1__NodeDescription *description = dispatcher_description(d, m->node->n);
    struct subscription_needs needs = { .node = m->s->node };

    out->has_images |= description != NULL && description->n_images > 0;
    needs.all_members = !d->push.large;
    needs.all_nodes =
        needs.all_members || out->has_images || m->node->n->role == SWARM__V1__NODE_ROLE__MANAGER;
    /* The two copies of a replicated volume are connected over the ingress network. */
    needs.all_members = needs.all_members || replicated_volumes_on(d->view, m->s->node);
    subscriptions_update(&out->tables, d->push.catalog, &needs, m->head);
    for (size_t i = 0; out->resume != NULL && i < out->resume->n_tables; i++)
        subscriptions_resume(&out->tables, out->resume->tables[i]);
    pb_free(sw_steal(out->resume));
    m->work += out->tables.by_key.len;
    out->review = false;
}

static int fill_differences(struct message *m)
{
    const struct task_stream_source from = { m->s->d->view, m->node, &m->s->d->push.specs };
    const struct sw_buf *cluster = &m->s->d->push.cluster;
    struct outbox *out = &m->s->out;
    int r = subscriptions_write(&out->tables, m->body, OUTBOX_PIECE_BYTES, &m->work);

    if (r < 0)
        return r;
    m->more = r > 0;
    m->head->acknowledge = !m->more && drain_take_request(m->s, out->sequence + 1);
    if (m->more && (++out->overtaken < OVERTAKEN_MAX ||
                    (!out->synced && !subscriptions_are_whole(&out->tables))))
        return 0;
    out->overtaken = 0;
    m->head->synced = !out->synced;
    out->synced = true;
    if (out->epochs)
        sw_buf_add(m->body, cluster->data, cluster->len);
    out->epochs = false;
    if (!task_stream_is_pending(&out->tasks))
        return 0;
    r = task_stream_write(&out->tasks, &from, m->body, m->body->len + OUTBOX_PIECE_BYTES, &m->work);
    m->more |= task_stream_is_pending(&out->tasks);
    return r;
}

static int fill(struct message *m)
{
    struct outbox *out = &m->s->out;

    /* This does not wait for the catalog: the node sends no heartbeats before its first message. */
    if (out->info)
        fill_info(m);
    out->info = false;
    session_fill_topics(m->s, m->head);
    drain_fill_tasks(m->s, m->head);
    task_usage_fill(&m->s->usage, m->head);
    if (!m->s->d->push.catalog->ready)
        return 0;
    if (out->review)
        review_tables(m);
    return fill_differences(m);
}

/* ---- sending --------------------------------------------------------------------------------- */

static bool is_empty(const struct message *m)
{
    return m->body->len == 0 && m->head->info == NULL && m->head->volume_moves == NULL &&
           m->head->n_networks_gone == 0 && !m->head->synced && !m->head->acknowledge &&
           m->head->n_topics == 0 &&
           m->head->n_draining + m->head->n_drained + m->head->n_announced + m->head->n_sample == 0;
}

static int fill_and_send(struct message *m, struct sw_err *err)
{
    struct outbox *out = &m->s->out;
    int r;

    if (fill(m) < 0 || sw_buf_failed(m->body))
        return sw_err_set(err, -ENOMEM, "prepare a message for the node");
    if (is_empty(m))
        return 0;
    m->head->differences = out->sequence == 0; /* a node checks it */
    m->head->sequence = ++out->sequence;
    if (pb_pack(m->head, m->body) < 0)
        return sw_err_set(err, -ENOMEM, "prepare a message for the node");
    m->work += MESSAGE_WORK + m->body->len / BYTES_PER_WORK;
    r = sw_rpc_stream_send(m->s->stream, m->body->data, m->body->len, err);
    out->full = r == SW_RPC_FULL;
    return r;
}

size_t outbox_send(struct session *s)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionDown *head = pb_new(&swarm__v1__session_down__descriptor);
    struct message m = { s, view_node(s->d->view, s->node), head, &s->d->push.message, 1, false };
    struct sw_err err;

    if (m.node == NULL)
        return m.work;
    sw_buf_clear(m.body);
    if (fill_and_send(&m, &err) < 0) {
        log_warn("session push failed node=%s hostname=%s: %s", m.node->o->id,
                 node_hostname(m.node->n), err.msg);
        session_close(s, &err);
    } else if (m.more) {
        outbox_wake(s);
    }
    return m.work;
}
