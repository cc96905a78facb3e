/* SPDX-License-Identifier: Apache-2.0
 * peer_fetch.c - an image this node lacks, from others.
 *
 *   DIAL --up--> ASK --it has it--> INGEST --committed--> ENDED
 *     \----------- this peer failed ------/ -> DIAL the next, or ENDED when there is none
 *
 * A transfer belongs to a reference; whoever wants the same image waits with it.
 * image_ask() uses a transfer of its own, which ends with the answer to ASK. */
#include <assert.h>
#include <errno.h>
#include <string.h>

#include <uv.h>

#include "agent/image/peer/peer.h"
#include "agent/image/peer/peer_list.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/node.pb-c.h"

#define STALL_MS 10000
#define DIAL_MS  5000u
#define ASK_MS   5000 /* image_ask(): for the connection to one peer and its answer together */

enum transfer_state { TRANSFER_DIAL, TRANSFER_ASK, TRANSFER_INGEST, TRANSFER_ENDED };

struct image_fetch {
    struct sw_list link; /* in transfer.waiters */
    image_done *done;
    void *arg;
};

struct transfer {
    struct sw_list link; /* in image_fetcher.transfers */
    struct image_fetcher *f;
    enum transfer_state state;
    struct image_ref ref;
    char *reference;
    struct peer_list peers;
    struct sw_list waiters;
    /* The callback of image_ask() until it is called; NULL in a fetch. */
    void (*on_facts)(const struct image_facts *facts, const struct sw_err *err, void *arg);
    void *facts_arg;
    struct sw_rpc_conn *conn;
    struct sw_rpc_stream *ask;  /* METHOD_IMAGE_GET under way */
    struct sw_rpc_stream *blob; /* METHOD_BLOB_GET under way */
    bool blob_head;
    uint64_t blob_left;
    struct image_ingest *ingest;
    uv_timer_t timer; /* stall; before the first dial: start */
    uint64_t stall_ms;
    struct sw_err err; /* of the last peer */
    bool last_said_no; /* every peer so far answered that it has no such image */
};

static void transfer_dial(struct transfer *t);

/* ---- ending ---------------------------------------------------------------------------------- */

static void on_timer_closed(uv_handle_t *h)
{
    struct transfer *t = h->data;

    peer_list_fini(&t->peers);
    sw_free(t->reference);
    sw_free(t);
}

static void drop_peer(struct transfer *t)
{
    uv_timer_stop(&t->timer);
    image_ingest_cancel(sw_steal(t->ingest));
    if (t->ask != NULL)
        sw_rpc_stream_cancel(sw_steal(t->ask));
    if (t->blob != NULL)
        sw_rpc_stream_cancel(sw_steal(t->blob));
    if (t->conn != NULL)
        sw_rpc_conn_close(sw_steal(t->conn));
}

/* Every ending comes through here. */
static void transfer_end(struct transfer *t, const struct sw_err *err)
{
    struct sw_err copy = { 0 };

    assert(t->state != TRANSFER_ENDED);
    if (err != NULL)
        copy = *err;
    t->state = TRANSFER_ENDED;
    drop_peer(t);
    sw_list_del(&t->link);
    if (t->on_facts != NULL)
        t->on_facts(NULL, &copy, t->facts_arg);
    for (struct sw_list *l; (l = sw_list_pop_front(&t->waiters)) != NULL;) {
        struct image_fetch *w = sw_list_entry(l, struct image_fetch, link);

        w->done(err == NULL ? NULL : &copy, w->arg);
        sw_free(w);
    }
    uv_close((uv_handle_t *)&t->timer, on_timer_closed);
}

static void peer_failed(struct transfer *t, const struct sw_err *err)
{
    struct sw_err copy = *err;

    if (t->on_facts == NULL)
        log_info("image not fetched image=%s peer=%s%s: %s", t->reference,
                 t->peers.addresses[t->peers.current], t->peers.holder != 0 ? " via=leader" : "",
                 copy.msg);
    if (t->state == TRANSFER_INGEST)
        peer_list_reached(&t->peers);
    /* If the leader does not reach the peer either, the first attempt's error says more. */
    if (t->peers.holder == 0 || t->state == TRANSFER_INGEST) {
        if (copy.code != SW_E_NOT_FOUND)
            t->last_said_no = false;
        if (copy.code != SW_E_NOT_FOUND || t->err.code == 0)
            t->err = copy;
    }
    drop_peer(t);
    t->state = TRANSFER_DIAL;
    transfer_dial(t);
}

static void on_stall(uv_timer_t *timer)
{
    struct transfer *t = timer->data;
    struct sw_err err;

    if (t->on_facts != NULL)
        sw_err_set(&err, SW_E_DEADLINE, "no answer within %llu s",
                   (unsigned long long)t->stall_ms / 1000);
    else
        sw_err_set(&err, SW_E_DEADLINE, "%s: nothing came for %llu s",
                   t->peers.addresses[t->peers.current], (unsigned long long)t->stall_ms / 1000);
    peer_failed(t, &err);
}

static void alive(struct transfer *t)
{
    uv_timer_start(&t->timer, on_stall, t->stall_ms, 0);
}

/* ---- blobs ----------------------------------------------------------------------------------- */

static void blob_ended(struct transfer *t, const struct sw_err *err)
{
    t->blob = NULL;
    uv_timer_stop(&t->timer); /* unpacking takes the time it takes */
    if (t->ingest != NULL)
        image_ingest_end(t->ingest, err);
}

static void blob_refuse(struct transfer *t, const char *text)
{
    struct sw_err err;

    sw_err_set(&err, SW_E_PROTOCOL, "%s", text);
    sw_rpc_stream_cancel(t->blob);
    blob_ended(t, &err);
}

static void blob_on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct transfer *t = arg;

    (void)s;
    alive(t);
    if (!t->blob_head) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__BlobHead *head = NULL;
        struct sw_err ignored;
        bool good =
            pb_unpack(&swarm__v1__blob_head__descriptor, bytes, len, &head, &ignored) == 0 &&
            head->size == t->blob_left;

        t->blob_head = true;
        if (!good)
            blob_refuse(t, "the peer's blob is not of the size that the manifest says");
        return;
    }
    if (len > t->blob_left) {
        blob_refuse(t, "the peer sent more than the blob");
        return;
    }
    t->blob_left -= len;
    image_ingest_data(t->ingest, bytes, len);
}

static void blob_on_end(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    sw_rpc_stream_end(s);
}

static void blob_on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;
    struct sw_err early;

    (void)s;
    if (err == NULL && t->blob_left > 0) {
        sw_err_set(&early, SW_E_PROTOCOL, "the peer sent less than the blob");
        err = &early;
    }
    blob_ended(t, err);
}

static const struct sw_rpc_stream_cb blob_cb = { blob_on_message, blob_on_end, NULL,
                                                 blob_on_close };

static int source_fetch(const char *digest, uint64_t size, void *arg, struct sw_err *err)
{
    struct transfer *t = arg;
    Swarm__V1__BlobGetRequest m = SWARM__V1__BLOB_GET_REQUEST__INIT;
    char copy[IMAGE_DIGEST_LEN + 1];
    struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_BLOB_GET,
                                .priority = SW_RPC_BULK,
                                .cb = &blob_cb,
                                .arg = t };
    int r;

    if (t->conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the peer is gone");
    if (t->blob != NULL) /* all its bytes are here; its end must not be taken for the next one's */
        sw_rpc_stream_cancel(sw_steal(t->blob));
    if (size == 0) /* nothing to wait for */
        return 0;
    r = sw_rpc_stream_open(&t->blob, t->conn, &open, err);
    if (r < 0) {
        t->blob = NULL;
        return r;
    }
    strcpy(copy, digest);
    m.digest = copy;
    m.holder = t->peers.holder;
    t->blob_head = false;
    t->blob_left = size;
    r = sw_rpc_stream_send_msg(t->blob, &m.base, err);
    if (r < 0) {
        sw_rpc_stream_cancel(sw_steal(t->blob));
        return r;
    }
    alive(t);
    return 0;
}

static void source_pause(bool on, void *arg)
{
    struct transfer *t = arg;

    if (t->blob == NULL)
        return;
    if (on) {
        uv_timer_stop(&t->timer); /* it is we who are slow */
        sw_rpc_stream_pause(t->blob);
    } else {
        sw_rpc_stream_resume(t->blob);
        alive(t);
    }
}

static void source_cancel(void *arg)
{
    struct transfer *t = arg;

    if (t->blob != NULL)
        sw_rpc_stream_cancel(sw_steal(t->blob));
    uv_timer_stop(&t->timer);
}

static void on_ingested(const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;

    t->ingest = NULL;
    if (err == NULL)
        transfer_end(t, NULL);
    else
        peer_failed(t, err);
}

/* ---- one peer -------------------------------------------------------------------------------- */

static void ingest(struct transfer *t, const Swarm__V1__ImageGetReply *reply)
{
    bool by_id = strcmp(t->ref.digest, reply->id) == 0; /* of the image: no digest of the name */
    struct image_ingest_options opt = { .manifest_size = reply->manifest_size,
                                        .ref = by_id ? NULL : &t->ref,
                                        .source = { source_fetch, source_pause, source_cancel, t },
                                        .in_registry = reply->in_registry,
                                        .built = reply->built,
                                        .done = on_ingested,
                                        .arg = t };
    struct sw_err err = { 0 };
    int r = 0;

    if (!image_digest_is_valid(reply->manifest))
        r = sw_err_set(&err, SW_E_PROTOCOL, "the peer named no valid manifest");
    else if (t->ref.digest[0] != '\0' && strcmp(t->ref.digest, reply->manifest) != 0 &&
             strcmp(t->ref.digest, reply->id) != 0 && reply->index_size == 0)
        r = sw_err_set(&err, SW_E_PROTOCOL, "the peer offered another digest");
    else
        strcpy(opt.manifest, reply->manifest);
    if (reply->index_size > 0) {
        strcpy(opt.index, t->ref.digest);
        opt.index_size = reply->index_size;
    }
    if (r == 0)
        r = image_ingest(t->f->store, &t->ingest, &opt, &err);
    if (r < 0) {
        t->ingest = NULL;
        peer_failed(t, &err);
        return;
    }
    t->state = TRANSFER_INGEST;
    uv_timer_stop(&t->timer);
}

static void report_facts(struct transfer *t, Swarm__V1__ImageGetReply *reply)
{
    const __typeof__(t->on_facts) done = t->on_facts;
    char *slash = strchr(reply->platform, '/');
    const struct image_facts facts = { .manifest = reply->manifest,
                                       .manifest_type = reply->manifest_type,
                                       .manifest_size = reply->manifest_size,
                                       .os = reply->platform,
                                       .architecture = slash != NULL ? slash + 1 : "",
                                       .blob_bytes = reply->bytes,
                                       .in_registry = reply->in_registry };

    if (slash != NULL)
        *slash = '\0';
    t->on_facts = NULL;
    transfer_end(t, NULL); /* @t is freed in a later turn */
    done(&facts, NULL, t->facts_arg);
}

static void on_answer(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ImageGetReply *reply = NULL;
    struct transfer *t = arg;
    struct sw_err bad;
    int r;

    t->ask = NULL;
    if (err != NULL) {
        peer_failed(t, err);
        return;
    }
    r = pb_unpack(&swarm__v1__image_get_reply__descriptor, bytes, len, &reply, &bad);
    if (t->on_facts != NULL && (r < 0 || !image_digest_is_valid(reply->manifest)))
        r = sw_err_set(&bad, SW_E_PROTOCOL, "malformed answer");
    if (r < 0)
        peer_failed(t, &bad);
    else if (t->on_facts != NULL)
        report_facts(t, reply);
    else
        ingest(t, reply);
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct transfer *t = arg;
    Swarm__V1__ImageGetRequest m = SWARM__V1__IMAGE_GET_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_IMAGE_GET,
                                .msg = &m.base,
                                .done = on_answer,
                                .arg = t,
                                .handle = &t->ask };
    struct sw_err err = { 0 };

    m.reference = t->reference;
    m.holder = t->peers.holder;
    t->state = TRANSFER_ASK;
    if (t->on_facts == NULL)
        alive(t);
    if (sw_rpc_call(conn, &call, &err) < 0) {
        t->ask = NULL;
        peer_failed(t, &err);
    }
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct transfer *t = arg;
    struct sw_err gone;

    (void)conn;
    t->conn = NULL; /* its streams had their on_close */
    if (t->state == TRANSFER_INGEST)
        return; /* what is here already may do; a further fetch fails */
    if (err == NULL)
        sw_err_set(&gone, SW_E_UNAVAILABLE, "the peer closed the connection");
    peer_failed(t, err == NULL ? &gone : err);
}

/* A peer that can't be reached now, perhaps as its swarmd is being restarted, says nothing of the
 * image: whoever wants it may try again. */
static int verdict(int code)
{
    switch (code) {
    case -ECONNREFUSED:
    case -ECONNRESET:
    case -EPIPE:
    case -ETIMEDOUT:
    case -EHOSTUNREACH:
    case -ENETUNREACH:
        return SW_E_UNAVAILABLE;
    default:
        return code;
    }
}

static void give_up(struct transfer *t)
{
    char name[IMAGE_REF_MAX + 32];
    struct image_ref ref = t->ref;
    struct sw_err err;

    ref.digest[0] = '\0'; /* the reason is what matters, and has little room */
    image_ref_familiar(&ref, name);
    if (t->last_said_no)
        sw_err_set(&err, SW_E_NOT_FOUND, "No such image: %s", t->reference);
    else if (t->on_facts != NULL)
        sw_err_set(&err, SW_E_UNAVAILABLE, "ask for image %s: %.200s", t->reference, t->err.msg);
    else
        sw_err_set(&err, verdict(t->err.code), "fetch image %.100s: %.140s", name, t->err.msg);
    transfer_end(t, &err);
}

static void transfer_dial(struct transfer *t)
{
    const char *address;

    while ((address = peer_list_next(&t->peers, t->f)) != NULL) {
        bool local = t->f->identity == NULL; /* not from the address, which a worker supplies */
        struct sw_rpc_dial dial = { .loop = t->f->loop,
                                    .address = address,
                                    .purpose = local ? SW_RPC_UNIX : SW_RPC_NODE,
                                    .identity = t->f->identity,
                                    .expect = local ? SW_RPC_LOCAL : SW_RPC_MEMBER,
                                    .timeout_ms =
                                        t->on_facts != NULL ? 0 : SW_MIN(t->stall_ms, DIAL_MS),
                                    .on_up = on_up,
                                    .on_down = on_down,
                                    .arg = t };

        if (t->on_facts != NULL)
            alive(t);
        if (sw_rpc_dial(&t->conn, &dial, &t->err) == 0)
            return;
        t->conn = NULL;
        t->last_said_no = false;
    }
    give_up(t);
}

static void on_start(uv_timer_t *timer)
{
    struct transfer *t = timer->data;
    const struct image *img;
    struct sw_err err;

    if (t->on_facts == NULL && image_find(t->f->store, t->reference, &img, &err) == 0)
        transfer_end(t, NULL);
    else
        transfer_dial(t);
}

/* ---- fetches --------------------------------------------------------------------------------- */

struct image_fetcher *image_fetcher_new(struct uv_loop_s *loop, struct image_store *s,
                                        struct sw_identity *identity)
{
    struct image_fetcher *f = sw_calloc(1, sizeof(*f));

    f->loop = loop;
    f->store = s;
    sw_list_init(&f->transfers);
    image_fetcher_set_identity(f, identity);
    return f;
}

void image_fetcher_set_identity(struct image_fetcher *f, struct sw_identity *identity)
{
    struct sw_identity *old = f->identity;

    f->identity = identity == NULL ? NULL : sw_identity_ref(identity);
    if (old != NULL)
        sw_identity_unref(old);
}

void image_fetcher_set_leader(struct image_fetcher *f, const char *(*leader)(void *arg), void *arg)
{
    f->leader = leader;
    f->leader_arg = arg;
}

void image_fetcher_free(struct image_fetcher *f)
{
    struct sw_err err;

    if (f == NULL)
        return;
    sw_err_set(&err, SW_E_CANCELED, "the node is shutting down");
    while (!sw_list_empty(&f->transfers))
        transfer_end(sw_list_entry(f->transfers.next, struct transfer, link), &err);
    image_fetcher_set_identity(f, NULL);
    sw_free(f);
}

static struct transfer *transfer_find(struct image_fetcher *f, const struct image_ref *ref)
{
    sw_list_each(l, &f->transfers)
    {
        struct transfer *t = sw_list_entry(l, struct transfer, link);

        if (strcmp(t->ref.name, ref->name) == 0 && strcmp(t->ref.tag, ref->tag) == 0 &&
            strcmp(t->ref.digest, ref->digest) == 0)
            return t;
    }
    return NULL;
}

static struct transfer *transfer_new(struct image_fetcher *f, const struct image_fetch_options *opt,
                                     uint64_t default_ms)
{
    struct transfer *t = sw_calloc(1, sizeof(*t));

    t->reference = sw_strdup(opt->reference);
    peer_list_init(&t->peers, opt);
    t->f = f;
    t->stall_ms = opt->stall_ms > 0 ? opt->stall_ms : default_ms;
    t->last_said_no = true;
    sw_list_init(&t->waiters);
    uv_timer_init(f->loop, &t->timer);
    t->timer.data = t;
    uv_timer_start(&t->timer, on_start, 0, 0);
    sw_list_push_back(&f->transfers, &t->link);
    return t;
}

int image_fetch(struct image_fetcher *f, const struct image_fetch_options *opt, struct sw_err *err)
{
    struct image_fetch *w;
    struct image_ref ref;
    struct transfer *t;
    int r = image_ref_parse(&ref, opt->reference, err);

    if (r < 0)
        return r;
    if (opt->n_addresses == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %s", opt->reference);
    image_ref_default_tag(&ref);
    w = sw_calloc(1, sizeof(*w));
    t = transfer_find(f, &ref);
    if (t == NULL)
        t = transfer_new(f, opt, STALL_MS);
    t->ref = ref;
    w->done = opt->done;
    w->arg = opt->arg;
    sw_list_push_back(&t->waiters, &w->link);
    return 0;
}

int image_ask(struct image_fetcher *f, const struct image_fetch_options *opt,
              void (*done)(const struct image_facts *facts, const struct sw_err *err, void *arg),
              void *arg, struct sw_err *err)
{
    struct transfer *t;

    if (opt->n_addresses == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %s", opt->reference);
    t = transfer_new(f, opt, ASK_MS); /* its @ref stays empty, so no fetch joins it */
    t->on_facts = done;
    t->facts_arg = arg;
    return 0;
}
