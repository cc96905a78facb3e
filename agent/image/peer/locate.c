/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/peer/locate.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define LOCATE_MS      5000
#define AGAIN_MS       20
#define RETRY_LIMIT_NS (5 * SW_NS_PER_S) /* longer than a session's delay between reconnects */

typedef void reply_fn(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg);

/* Sends the LOCATE call, and stores the fully qualified name in @reference.
 * Return: as ask_leader(). */
static int ask_where(const struct image_swarm *s, struct image_ref *ref,
                     char reference[IMAGE_REF_MAX + 32], reply_fn *done, void *arg,
                     struct sw_err *err)
{
    Swarm__V1__LocateImageRequest m = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCATE_IMAGE,
                                .deadline_ms = LOCATE_MS,
                                .msg = &m.base,
                                .done = done,
                                .arg = arg };

    image_ref_default_tag(ref);
    image_ref_full(ref, reference);
    m.reference = ref->digest[0] != '\0' ? ref->digest : reference;
    return s->ask_leader(s->arg, &call, err);
}

/* Sets the peers of @o from @r. If the leader knows the digest, writes the reference of @o with it
 * to @pinned, and makes that the reference. */
static void take_reply(struct image_fetch_options *o, const Swarm__V1__LocateImageReply *r,
                       char pinned[IMAGE_REF_MAX + 32])
{
    struct image_ref ref;
    struct sw_err ignored;

    o->addresses = (const char *const *)r->peer_addrs;
    o->n_addresses = r->n_peer_addrs;
    o->nodes = r->n_peer_nodes == r->n_peer_addrs ? r->peer_nodes : NULL;
    if (!image_digest_is_valid(r->digest) || image_ref_parse(&ref, o->reference, &ignored) < 0)
        return;
    strcpy(ref.digest, r->digest);
    image_ref_full(&ref, pinned);
    o->reference = pinned;
}

int image_locate_key(const char *reference, char out[IMAGE_REF_MAX + 32], struct sw_err *err)
{
    struct image_ref ref;
    int r = image_ref_parse(&ref, reference, err);

    if (r < 0)
        return r;
    image_ref_default_tag(&ref);
    if (ref.digest[0] != '\0')
        strcpy(out, ref.digest);
    else
        image_ref_full(&ref, out);
    return 0;
}

/* ---- fetching an image ----------------------------------------------------------------------- */

struct fetch {
    const struct image_swarm *swarm;
    void (*done)(void *done_arg, const struct sw_err *err);
    void *done_arg;
    char reference[IMAGE_REF_MAX + 32];
    char pinned[IMAGE_REF_MAX + 32]; /* "" if the image is fetched by its tag */
    enum image_miss miss;
    enum image_miss *miss_out;
    struct sw_timer later;
    struct sw_err err;
};

static void fetch_end(struct fetch *f, const struct sw_err *err)
{
    if (f->miss_out != NULL)
        *f->miss_out = f->miss;
    f->done(f->done_arg, err);
    sw_timer_fini(&f->later);
    sw_free(f);
}

static void fetch_failed_later(void *arg)
{
    struct fetch *f = arg;

    fetch_end(f, &f->err);
}

static void on_named(const struct sw_err *err, void *arg)
{
    struct fetch *f = arg;
    struct sw_err local = { 0 };

    if (err != NULL)
        local = *err;
    fetch_end(f, &local);
}

/* Tags the fetched image, unless a user has created that tag locally in the meantime. */
static void on_fetched(const struct sw_err *err, void *arg)
{
    struct fetch *f = arg;
    const struct image_swarm *s = f->swarm;
    const struct image *here;
    struct image_ref ref;

    if (err != NULL && err->code == SW_E_NOT_FOUND && f->miss == IMAGE_MISS_HOLDER_DOWN)
        fetch_end(f, &f->err); /* from no_such_image() */
    else if (err != NULL || f->pinned[0] == '\0' ||
             image_find(s->images, f->reference, &here, &f->err) == 0)
        on_named(err, f);
    else if (image_ref_parse(&ref, f->reference, &f->err) < 0 ||
             image_tag_fetched(s->images, f->pinned, &ref, on_named, f, &f->err) < 0)
        fetch_end(f, &f->err);
    else
        image_names_taken_over(s->names, f->reference);
}

static void no_such_image(struct fetch *f, const Swarm__V1__LocateImageReply *r)
{
    const char *name = sw_image_name_familiar(f->reference);

    f->miss = r->n_down > 0 ? IMAGE_MISS_HOLDER_DOWN : IMAGE_MISS_OTHER;
    if (r->n_down > 0)
        (void)sw_err_set(&f->err, SW_E_NOT_FOUND,
                         "No such image: %.160s (%.60s has it, but is down)", name, r->down[0]);
    else
        (void)sw_err_set(&f->err, SW_E_NOT_FOUND, "No such image: %s", name);
}

/* Failing to reach a manager is temporary and says nothing about the image, hence -EAGAIN.
 * SW_E_NOT_FOUND means that there is no other node to ask. */
static void not_located(struct fetch *f, const struct sw_err *err)
{
    if (err->code == SW_E_NOT_FOUND) {
        (void)sw_err_set(&f->err, SW_E_NOT_FOUND, "No such image: %s",
                         sw_image_name_familiar(f->reference));
        return;
    }
    (void)sw_err_set(&f->err, -EAGAIN, "locate image %s: %s", sw_image_name_familiar(f->reference),
                     err->msg);
}

static void on_located_fetch(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LocateImageReply *r = NULL;
    struct fetch *f = arg;
    struct image_fetch_options o = { .reference = f->reference, .done = on_fetched, .arg = f };
    struct image_fetcher *fetcher = f->swarm->fetcher(f->swarm->arg);

    if (err != NULL && err->code == SW_E_NOT_FOUND) {
        (void)sw_err_set(&f->err, SW_E_NOT_FOUND, "No such image: %.160s (%.200s)",
                         sw_image_name_familiar(f->reference), err->msg);
        f->miss = IMAGE_MISS_WORKER_TAG;
    } else if (err != NULL) {
        not_located(f, err);
    } else if (pb_unpack(&swarm__v1__locate_image_reply__descriptor, bytes, len, &r, &f->err) ==
               0) {
        take_reply(&o, r, f->pinned);
        no_such_image(f, r);
        if (fetcher != NULL && r->n_peer_addrs > 0 && image_fetch(fetcher, &o, &f->err) == 0)
            return;
    }
    fetch_end(f, &f->err);
}

void image_locate_and_fetch(const struct image_swarm *s, const char *reference,
                            enum image_miss *miss,
                            void (*done)(void *done_arg, const struct sw_err *err), void *done_arg)
{
    struct fetch *f = sw_calloc(1, sizeof(*f));
    struct image_ref ref;
    struct sw_err err;

    sw_timer_init(&f->later, s->loop, fetch_failed_later, f);
    f->swarm = s;
    f->miss_out = miss;
    f->done = done;
    f->done_arg = done_arg;
    if (image_ref_parse(&ref, reference, &f->err) == 0) {
        if (ask_where(s, &ref, f->reference, on_located_fetch, f, &err) == 0)
            return;
        not_located(f, &err);
    }
    sw_timer_start(&f->later, 0); /* done() must not run within this call */
}

/* ---- looking up a tag ------------------------------------------------------------------------ */

struct asking {
    const struct image_swarm *swarm;
    struct image_ref ref;
    char reference[IMAGE_REF_MAX + 32];
    char pinned[IMAGE_REF_MAX + 32]; /* "" if the leader returned no digest */
    bool digest_only;
    struct sw_timer again;
    int64_t give_up_ns; /* monotonic; 0 before the first retry */
    void (*done)(void *done_arg, const struct image_facts *facts, const char *why);
    void *done_arg;
};

static void asking_end(struct asking *q, const struct image_facts *facts, const char *why)
{
    q->done(q->done_arg, facts, why);
    sw_timer_fini(&q->again);
    sw_free(q);
}

/* Schedules a retry. Returns false once the time limit has passed. */
static bool schedule_retry(struct asking *q)
{
    if (q->give_up_ns == 0)
        q->give_up_ns = sw_mono_ns() + RETRY_LIMIT_NS;
    if (sw_mono_ns() >= q->give_up_ns)
        return false;
    sw_timer_start(&q->again, AGAIN_MS);
    return true;
}

/* After an election, the manager knows the new leader before this node's session does. Without a
 * retry, a service would be pinned to the local image, which may be outdated. Returns false if @err
 * is final. */
static bool ask_later(struct asking *q, const struct sw_err *err)
{
    return q->digest_only && err->code != SW_E_NOT_FOUND && schedule_retry(q);
}

/* The digest always comes from the leader, whatever the peer reports. */
static void on_facts(const struct image_facts *facts, const struct sw_err *err, void *arg)
{
    struct asking *q = arg;
    struct image_facts trusted;

    if (facts == NULL) {
        asking_end(q, NULL, err->code == SW_E_NOT_FOUND ? "no node of the swarm has it" : err->msg);
        return;
    }
    trusted = *facts;
    if (q->pinned[0] != '\0')
        trusted.manifest = strchr(q->pinned, '@') + 1;
    asking_end(q, &trusted, NULL);
}

static void on_located(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LocateImageReply *r = NULL;
    struct asking *q = arg;
    struct image_fetch_options o = { .reference = q->reference };
    struct image_fetcher *fetcher = q->swarm->fetcher(q->swarm->arg);
    const struct image *here;
    struct sw_err local;

    if (err != NULL) {
        if (!ask_later(q, err))
            asking_end(q, NULL, err->msg);
        return;
    }
    if (pb_unpack(&swarm__v1__locate_image_reply__descriptor, bytes, len, &r, &local) < 0) {
        asking_end(q, NULL, local.msg);
        return;
    }
    take_reply(&o, r, q->pinned);
    if (q->digest_only && q->pinned[0] != '\0')
        asking_end(q, &(struct image_facts){ .manifest = r->digest }, NULL);
    else if (q->digest_only && image_find(q->swarm->images, q->reference, &here, &local) == 0)
        asking_end(q, NULL, "this node has it");
    else if (fetcher == NULL || r->n_peer_addrs == 0)
        asking_end(q, NULL, "no node of the swarm has it");
    else if (image_ask(fetcher, &o, on_facts, q, &local) < 0)
        asking_end(q, NULL, local.msg);
}

static int ask_now(struct asking *q, struct sw_err *err)
{
    int r;

    if (q->swarm->is_telling(q->swarm->arg) && schedule_retry(q))
        return 0;
    r = ask_where(q->swarm, &q->ref, q->reference, on_located, q, err);
    return r < 0 && ask_later(q, err) ? 0 : r;
}

static void on_again(void *arg)
{
    struct sw_err err;

    if (ask_now(arg, &err) < 0)
        asking_end(arg, NULL, err.msg);
}

static int ask(const struct image_swarm *s, const char *name, bool digest_only,
               void (*done)(void *done_arg, const struct image_facts *facts, const char *why),
               void *done_arg, struct sw_err *err)
{
    struct image_ref ref;
    struct asking *q;
    int r = image_ref_parse(&ref, name, err);

    if (r < 0)
        return r;
    q = sw_calloc(1, sizeof(*q));
    q->swarm = s;
    q->digest_only = digest_only;
    q->done = done;
    q->done_arg = done_arg;
    q->ref = ref;
    sw_timer_init(&q->again, s->loop, on_again, q);
    r = ask_now(q, err);
    if (r < 0) {
        sw_timer_fini(&q->again);
        sw_free(q);
    }
    return r;
}

int image_locate(const struct image_swarm *s, const char *name,
                 void (*done)(void *done_arg, const struct image_facts *facts, const char *why),
                 void *done_arg, struct sw_err *err)
{
    return ask(s, name, false, done, done_arg, err);
}

int image_locate_digest(const struct image_swarm *s, const char *name,
                        void (*done)(void *done_arg, const struct image_facts *facts,
                                     const char *why),
                        void *done_arg, struct sw_err *err)
{
    return ask(s, name, true, done, done_arg, err);
}
