/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/join.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/machine_proof.h"
#include "common/crypto/secret.h"
#include "common/io/timer.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"

#define DIAL_MS 5000
#define ASK_MS  8000

/* Together longer than a new leader takes to declare a node down, and shorter than a connection without a certificate lasts. */
static constexpr uint64_t AGAIN_MS = 250;
static constexpr int64_t REPEAT_NS = 40 * SW_NS_PER_S;

struct join {
    struct join_options o;
    struct sw_rpc_conn *conn;
    struct sw_identity *keys; /* without certificate */
    Swarm__V1__JoinRequest *request;
    struct sw_timer again;
    int64_t repeat_until_ns; /* monotonic */
    bool over; /* finished: ignore the call that fails when its connection is closed */
};

static void join_free(struct join *j)
{
    sw_timer_fini(&j->again);
    if (j->request != NULL)
        sw_wipe(j->request->token_secret, strlen(j->request->token_secret));
    pb_free(j->request);
    sw_identity_unref(j->keys);
    sw_free(j);
}

static void finish(struct join *j, struct sw_identity *id, const Swarm__V1__JoinReply *reply,
                   const struct sw_err *err)
{
    struct join_options o = j->o;

    sw_rpc_conn_close(j->conn);
    join_free(j);
    o.done(o.arg, id, reply, err);
}

static int take_certificate(struct join *j, const Swarm__V1__JoinReply *reply,
                            struct sw_identity **out, struct sw_err *err)
{
    const struct sw_root *known = sw_rpc_conn_root(j->conn);
    const struct sw_trust_offer offer = { reply->n_roots, reply->roots, reply->succession };
    struct sw_trust trust;
    struct sw_cert cert;
    int r = sw_cert_decode(&cert, reply->certificate.data, reply->certificate.len, err);

    if (r == 0 && (known == NULL || sw_trust_follow(&trust, known, 1, &offer, err) < 0))
        return sw_err_set(err, SW_E_CRYPTO, "the manager's root CA does not match the join token");
    if (r == 0)
        r = sw_cert_check_time(&cert, sw_now_ns(), err);
    if (r == 0)
        r = sw_identity_certify(out, j->keys, &cert, &trust, err);
    return r;
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__JoinReply *reply = NULL;
    struct join *j = arg;
    struct sw_identity *id = NULL;
    struct sw_err local = { 0 };
    int r;

    if (j->over)
        return;
    if (err != NULL && err->code == SW_E_SEQUENCE && sw_mono_ns() < j->repeat_until_ns) {
        sw_timer_start(&j->again, AGAIN_MS);
        return;
    }
    if (err != NULL) {
        local = *err;
        finish(j, NULL, NULL, &local);
        return;
    }
    r = pb_unpack(&swarm__v1__join_reply__descriptor, bytes, len, &reply, &local);
    if (r == 0)
        r = take_certificate(j, reply, &id, &local);
    finish(j, id, r == 0 ? reply : NULL, &local);
}

static void ask(void *arg)
{
    struct join *j = arg;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_JOIN,
                                .deadline_ms = ASK_MS,
                                .msg = &j->request->base,
                                .done = on_reply,
                                .arg = j };
    struct sw_err err;

    j->request->made_ns = (uint64_t)sw_now_ns();
    if (sw_rpc_call(j->conn, &call, &err) < 0)
        finish(j, NULL, NULL, &err);
}

static void on_up(struct sw_rpc_conn *, void *arg)
{
    ask(arg);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct join *j = arg;
    struct sw_err local = *err;

    (void)conn;
    j->conn = NULL;
    finish(j, NULL, NULL, &local);
}

static int make_request(struct join *j, const struct sw_token *token, struct sw_err *err)
{
    uint8_t wish[SW_CERT_REQUEST_MAX];
    char secret[SW_ID_CHARS + 1];
    size_t len = 0;
    int r = sw_identity_new(&j->keys, err);

    if (r == 0)
        r = sw_cert_request_make(&j->keys->sign, &j->keys->dh, wish, &len, err);
    if (r < 0)
        return r;
    sw_base36(token->secret, sizeof(token->secret), secret, SW_ID_CHARS);
    j->request = pb_new(&swarm__v1__join_request__descriptor);
    j->request->availability = j->o.availability;
    j->request->machine = sw_machine_proof_new(j->o.machine_key, j->keys->sign.public_key);
    j->request->is_copy = j->o.is_copy;
    if (j->o.description != NULL)
        j->request->description = pb_clone(j->o.description);
    pb_set_string(&j->request->token_secret, secret);
    pb_set_bytes(&j->request->request, wish, len);
    sw_wipe(secret, sizeof(secret));
    return 0;
}

int join_start(struct join **out, const struct join_options *o, struct sw_err *err)
{
    struct join *j = sw_calloc(1, sizeof(*j));
    struct sw_token token;
    struct sw_rpc_dial d = {
        .loop = o->loop,
        .address = o->manager,
        .purpose = SW_RPC_JOIN,
        .token = &token,
        .expect = SW_RPC_MANAGER,
        .timeout_ms = DIAL_MS,
        .on_up = on_up,
        .on_down = on_down,
        .arg = j,
    };
    int r;

    j->o = *o;
    j->repeat_until_ns = sw_mono_ns() + REPEAT_NS;
    sw_timer_init(&j->again, o->loop, ask, j);
    r = sw_token_parse(o->token, &token, err);
    if (r == 0)
        r = make_request(j, &token, err);
    if (r == 0)
        r = sw_rpc_dial(&j->conn, &d, err);
    sw_wipe(&token, sizeof(token));
    if (r < 0) {
        join_free(j);
        return r;
    }
    *out = j;
    return 0;
}

void join_cancel(struct join *j)
{
    if (j == NULL)
        return;
    j->over = true;
    sw_rpc_conn_close(j->conn);
    join_free(j);
}
