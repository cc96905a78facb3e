/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/ask.h"

#include <errno.h>

#include "agent/cluster/member/address.h"
#include "common/base/alloc.h"
#include "common/crypto/identity.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"

struct ask {
    struct ask_options o;
    struct sw_buf request;
    struct sw_identity *identity;
    struct sw_rpc_conn *conn;
    struct sw_timer limit;
    struct sw_timer next;
    size_t at; /* index of the current manager */
    bool over; /* cancelled: ignore the call that fails when its connection is closed */
    struct sw_err last;
};

void ask_cancel(struct ask *k)
{
    if (k == NULL)
        return;
    k->over = true;
    sw_rpc_conn_close(k->conn);
    sw_timer_fini(&k->limit);
    sw_timer_fini(&k->next);
    sw_identity_unref(k->identity);
    sw_buf_fini(&k->request);
    sw_free(k);
}

static void finish(struct ask *k, const uint8_t *bytes, size_t len, const struct sw_err *err)
{
    sw_timer_stop(&k->limit);
    k->o.done(bytes, len, err, k->o.arg);
    ask_cancel(k);
}

static void on_limit(void *arg)
{
    struct ask *k = arg;

    finish(k, NULL, 0, &k->last);
}

static void ask_next(struct ask *k, const struct sw_err *err)
{
    const Swarm__V1__NodeFile *node = *k->o.node;
    size_t n = node != NULL ? SW_MAX(node->n_managers, (size_t)1) : 1;

    log_debug("request to a manager failed: %s", err->msg);
    if (k->last.code != SW_E_PERMISSION) /* a refusal says more than later errors */
        k->last = *err;
    sw_rpc_conn_close(k->conn);
    k->conn = NULL;
    k->at++;
    sw_timer_start(&k->next, k->at % n == 0 ? k->o.round_ms : 0);
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct ask *k = arg;

    if (k->over)
        return;
    if (err != NULL && err->code != SW_E_PRECONDITION)
        ask_next(k, err);
    else
        finish(k, bytes, len, err);
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct ask *k = arg;
    struct sw_rpc_call call = { .method = k->o.method,
                                .deadline_ms = k->o.limit_ms,
                                .bytes = k->request.data,
                                .len = k->request.len,
                                .done = on_reply,
                                .arg = k };
    struct sw_err err;

    if (sw_rpc_call(conn, &call, &err) < 0)
        ask_next(k, &err);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct ask *k = arg;

    (void)conn;
    k->conn = NULL;
    ask_next(k, err);
}

static void ask(void *arg)
{
    struct ask *k = arg;
    const Swarm__V1__NodeFile *node = *k->o.node;
    struct sw_rpc_dial d = {
        .loop = k->o.loop,
        .purpose = SW_RPC_NODE,
        .identity = k->identity,
        .expect = SW_RPC_MANAGER,
        .allow_outdated = k->o.allow_outdated,
        .timeout_ms = k->o.limit_ms / 2,
        .on_up = on_up,
        .on_down = on_down,
        .arg = k,
    };
    struct sw_err err;

    if (node == NULL || node->n_managers == 0)
        return; /* wait for the timeout */
    d.address = address_to_dial(node, node->managers[k->at % node->n_managers]);
    if (sw_rpc_dial(&k->conn, &d, &err) < 0) {
        k->conn = NULL;
        ask_next(k, &err);
    }
}

int ask_start(struct ask **out, const struct ask_options *o, struct sw_err *err)
{
    struct ask *k = sw_calloc(1, sizeof(*k));

    k->o = *o;
    k->o.msg = NULL;
    k->identity = sw_identity_ref(o->identity);
    (void)sw_err_set(&k->last, SW_E_UNAVAILABLE, "no manager answered in time");
    if (pb_pack(o->msg, &k->request) < 0) {
        ask_cancel(k);
        return sw_err_set(err, -ENOMEM, "ask the managers");
    }
    sw_timer_init(&k->limit, o->loop, on_limit, k);
    sw_timer_init(&k->next, o->loop, ask, k);
    sw_timer_start(&k->limit, o->limit_ms);
    sw_timer_start(&k->next, 0);
    *out = k;
    return 0;
}
