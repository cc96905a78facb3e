/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/announce.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define EVERY_MS 5000
#define STEP_MS  100 /* polling interval within a round */
#define CALLS    16  /* concurrent calls; an unreachable address takes a whole CALL_MS */
#define CALL_MS  4000

#define FORMER_MAX 64

struct call {
    struct leader_announce *r;
    struct sw_rpc_conn *conn; /* NULL if this slot is free */
};

struct leader_announce {
    struct leader_announce_options o;
    struct sw_timer timer;
    struct call calls[CALLS];
    uint64_t last; /* key of the node that was called last; 0: between rounds */
    struct view_observer observer;
    struct sw_strs former; /* peer addresses that nodes have given up, oldest first */
    size_t former_due;     /* how many of them the current round has yet to call */
};

static void end(struct call *c, const struct sw_err *err)
{
    struct sw_rpc_conn *conn = c->conn;

    if (err != NULL)
        log_debug("node without a session not reached: %s", err->msg);
    c->conn = NULL;
    sw_rpc_conn_close(conn);
}

static void on_announced(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    (void)bytes;
    (void)len;
    end(arg, err);
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionInfo *info = pb_new(&swarm__v1__session_info__descriptor);
    struct call *c = arg;
    const struct leader_announce_options *o = &c->r->o;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_RALLY,
                                .deadline_ms = CALL_MS,
                                .done = on_announced,
                                .arg = c };
    struct sw_err err;

    o->managers(o->arg, &info->n_managers, &info->managers);
    call.msg = &info->base;
    if (sw_rpc_call(conn, &call, &err) < 0)
        end(c, &err);
    else
        log_debug("managers announced to a node without a session addr=%s",
                  sw_rpc_conn_peer(conn)->address);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct call *c = arg;

    (void)conn;
    c->conn = NULL;
    end(c, err);
}

static bool is_lost(const struct leader_announce *r, const struct view_node *n)
{
    const struct sw_identity *self = r->o.identity(r->o.arg);

    return n->n->description != NULL && n->n->description->peer_addr[0] != '\0' && self != NULL &&
           memcmp(n->n->meta->id.data, self->cert.node_id.b, SW_ID_BYTES) != 0 &&
           !r->o.has_session(r->o.arg, n->o->key);
}

/* Return: the next node without a session, in order of keys; NULL at the end. */
static const struct view_node *next_lost(const struct leader_announce *r)
{
    const struct view_object *o = view_after(r->o.view, VIEW_NODE, r->last);

    while (o != NULL && !is_lost(r, view_as_node(o)))
        o = view_after(r->o.view, VIEW_NODE, o->key);
    return o != NULL ? view_as_node(o) : NULL;
}

/* Any member may answer, because nodes can get each other's addresses. */
static void call_address(struct leader_announce *r, struct call *c, const char *address)
{
    struct sw_rpc_dial d = {
        .loop = r->o.loop,
        .address = address,
        .purpose = SW_RPC_NODE,
        .identity = r->o.identity(r->o.arg),
        .expect = SW_RPC_MEMBER,
        /* the node may have been offline for long, and nothing secret is sent */
        .allow_outdated = true,
        .timeout_ms = CALL_MS,
        .on_up = on_up,
        .on_down = on_down,
        .arg = c,
    };
    struct sw_err err;

    if (sw_rpc_dial(&c->conn, &d, &err) < 0) {
        c->conn = NULL;
        end(c, &err);
    }
}

/* Return: the next address of this round, borrowed; NULL at its end. */
static const char *next_address(struct leader_announce *r)
{
    const struct view_node *n = next_lost(r);

    if (r->last == 0)
        r->former_due = n != NULL ? r->former.n : 0;
    if (n != NULL) {
        r->last = n->o->key;
        return n->n->description->peer_addr;
    }
    if (r->former_due > 0)
        return r->former.v[--r->former_due];
    r->last = 0;
    return NULL;
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct leader_announce *r = arg;
    const char *old = c->kind == VIEW_NODE && c->after != NULL ? node_peer_addr(c->before) : "";

    (void)v;
    if (old[0] == '\0' || strcmp(old, node_peer_addr(c->after)) == 0 ||
        sw_strs_has(&r->former, old))
        return;
    if (r->former.n == FORMER_MAX)
        sw_strs_remove(&r->former, 0);
    sw_strs_add(&r->former, old);
}

/* A round visits all nodes as fast as calls complete, because the tasks of a node that reconnects
 * too late are rescheduled. */
static void on_round(void *arg)
{
    struct leader_announce *r = arg;

    for (size_t i = 0; i < CALLS; i++) {
        const char *address;

        if (r->calls[i].conn != NULL)
            continue;
        address = next_address(r);
        if (address == NULL)
            break;
        call_address(r, &r->calls[i], address);
    }
    sw_timer_start(&r->timer, r->last != 0 ? STEP_MS : EVERY_MS);
}

struct leader_announce *leader_announce_new(const struct leader_announce_options *o)
{
    struct leader_announce *r = sw_calloc(1, sizeof(*r));

    r->o = *o;
    for (size_t i = 0; i < CALLS; i++)
        r->calls[i].r = r;
    sw_timer_init(&r->timer, o->loop, on_round, r);
    r->observer.on_change = on_change;
    r->observer.arg = r;
    view_observe(o->view, &r->observer);
    return r;
}

void leader_announce_start(struct leader_announce *r)
{
    sw_timer_start(&r->timer, EVERY_MS);
}

void leader_announce_stop(struct leader_announce *r)
{
    sw_timer_stop(&r->timer);
    for (size_t i = 0; i < CALLS; i++)
        end(&r->calls[i], NULL);
}

void leader_announce_free(struct leader_announce *r)
{
    if (r == NULL)
        return;
    leader_announce_stop(r);
    sw_timer_fini(&r->timer);
    view_unobserve(&r->observer);
    sw_strs_fini(&r->former);
    sw_free(r);
}
