/* SPDX-License-Identifier: Apache-2.0
 * peer_ask.c - what other nodes know of an image, without fetching it.
 *
 *   DIAL --up--> ASK --it has it--> ended
 *     \------- this peer failed, or time is up ----/ -> DIAL the next, or ended when there is none
 */
#include <errno.h>
#include <string.h>

#include "agent/image/peer/peer_list.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/node.pb-c.h"

#define ASK_MS 5000 /* one peer */

struct question {
    struct sw_list link; /* in image_fetcher.questions */
    struct image_fetcher *f;
    char *reference;
    struct peer_list peers;
    uint64_t ms;
    struct sw_timer timer; /* for a peer; first: start */
    struct sw_rpc_conn *conn;
    struct sw_rpc_stream *ask;
    struct sw_err err; /* of a peer that failed; code 0: each said no */
    void (*done)(const struct image_facts *facts, const struct sw_err *err, void *arg);
    void *arg;
};

static void question_free(struct question *q)
{
    peer_list_fini(&q->peers);
    sw_free(q->reference);
    sw_timer_fini(&q->timer);
    sw_free(q);
}

static void drop_peer(struct question *q)
{
    struct sw_rpc_conn *c = q->conn;

    if (q->ask != NULL)
        sw_rpc_stream_cancel(q->ask);
    q->ask = NULL;
    q->conn = NULL;
    if (c != NULL)
        sw_rpc_conn_close(c);
}

/* Every ending comes through here. */
static void question_end(struct question *q, const struct image_facts *facts,
                         const struct sw_err *err)
{
    sw_list_del(&q->link);
    q->done(facts, err, q->arg);
    drop_peer(q);
    question_free(q);
}

static void dial(struct question *q);

static void peer_failed(struct question *q, const struct sw_err *err)
{
    if (err->code != SW_E_NOT_FOUND && q->peers.holder == 0) /* else the first attempt counts */
        q->err = *err;
    drop_peer(q);
    dial(q);
}

static void answered(struct question *q, Swarm__V1__ImageGetReply *reply)
{
    char *slash = strchr(reply->platform, '/');
    struct image_facts facts = { .manifest = reply->manifest,
                                 .manifest_type = reply->manifest_type,
                                 .manifest_size = reply->manifest_size,
                                 .os = reply->platform,
                                 .architecture = "",
                                 .blob_bytes = reply->bytes,
                                 .in_registry = reply->in_registry };

    if (slash != NULL) {
        *slash = '\0';
        facts.architecture = slash + 1;
    }
    question_end(q, &facts, NULL);
}

static void on_answer(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct question *q = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageGetReply *reply = NULL;
    struct sw_err bad;

    q->ask = NULL;
    if (err != NULL) {
        peer_failed(q, err);
        return;
    }
    if (pb_unpack(&swarm__v1__image_get_reply__descriptor, bytes, len, &reply, &bad) < 0 ||
        !image_digest_is_valid(reply->manifest)) {
        sw_err_set(&bad, SW_E_PROTOCOL, "malformed answer");
        peer_failed(q, &bad);
    } else {
        answered(q, reply);
    }
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct question *q = arg;
    Swarm__V1__ImageGetRequest m = SWARM__V1__IMAGE_GET_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_IMAGE_GET,
                                .msg = &m.base,
                                .done = on_answer,
                                .arg = q,
                                .handle = &q->ask };
    struct sw_err err = { 0 };

    m.reference = q->reference;
    m.holder = q->peers.holder;
    if (sw_rpc_call(conn, &call, &err) < 0) {
        q->ask = NULL;
        peer_failed(q, &err);
    }
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct question *q = arg;
    struct sw_err gone;

    (void)conn;
    q->conn = NULL;
    if (q->ask != NULL)
        return; /* its answer says so too */
    sw_err_set(&gone, SW_E_UNAVAILABLE, "the peer closed the connection");
    peer_failed(q, err != NULL ? err : &gone);
}

static void on_time(void *arg)
{
    struct question *q = arg;

    if (q->conn != NULL && q->peers.holder == 0)
        sw_err_set(&q->err, SW_E_DEADLINE, "no answer within %llu s",
                   (unsigned long long)q->ms / 1000);
    drop_peer(q);
    dial(q);
}

static void dial(struct question *q)
{
    const char *address;
    struct sw_err err;

    while ((address = peer_list_next(&q->peers, q->f)) != NULL) {
        bool local = q->f->identity == NULL; /* not from the address, which a worker supplies */
        struct sw_rpc_dial d = { .loop = q->f->loop,
                                 .address = address,
                                 .purpose = local ? SW_RPC_UNIX : SW_RPC_NODE,
                                 .identity = q->f->identity,
                                 .expect = local ? SW_RPC_LOCAL : SW_RPC_MEMBER,
                                 .on_up = on_up,
                                 .on_down = on_down,
                                 .arg = q };

        if (sw_rpc_dial(&q->conn, &d, &q->err) == 0) {
            sw_timer_start(&q->timer, q->ms);
            return;
        }
        q->conn = NULL;
    }
    if (q->err.code == 0)
        sw_err_set(&err, SW_E_NOT_FOUND, "No such image: %s", q->reference);
    else
        sw_err_set(&err, SW_E_UNAVAILABLE, "ask for image %s: %.200s", q->reference, q->err.msg);
    question_end(q, NULL, &err);
}

static void copy(struct question *q, const struct image_fetch_options *opt)
{
    q->reference = sw_strdup(opt->reference);
    peer_list_init(&q->peers, opt);
}

int image_ask(struct image_fetcher *f, const struct image_fetch_options *opt,
              void (*done)(const struct image_facts *facts, const struct sw_err *err, void *arg),
              void *arg, struct sw_err *err)
{
    struct question *q;

    if (opt->n_addresses == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %s", opt->reference);
    q = sw_calloc(1, sizeof(*q));
    q->f = f;
    q->done = done;
    q->arg = arg;
    q->ms = opt->stall_ms > 0 ? opt->stall_ms : ASK_MS;
    copy(q, opt);
    sw_timer_init(&q->timer, f->loop, on_time, q);
    sw_list_push_back(&f->questions, &q->link);
    sw_timer_start(&q->timer, 0);
    return 0;
}

void image_ask_cancel_all(struct image_fetcher *f, const struct sw_err *err)
{
    while (!sw_list_empty(&f->questions))
        question_end(sw_list_entry(f->questions.next, struct question, link), NULL, err);
}
