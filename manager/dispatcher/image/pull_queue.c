/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/pull_queue.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "manager/dispatcher/image/node_index.h"
#include "manager/view/description.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define SERVES      2u    /* nodes that may fetch from one node at a time */
#define FAILED_MAX  10u   /* failures counted; each doubles the concurrency */
#define SOON_MS     5     /* delay to batch several changed descriptions */
#define STUCK_MS    30000 /* a pull without progress for this long is ignored */
#define REPORTED_MS 5000  /* time for a node's description to list a new image */

struct pull_queue {
    const struct view *view;
    const struct dispatcher *dispatcher;
    struct view_observer observer;
    struct sw_list wanted;
    struct sw_timer later;
    bool reviewing; /* @later is due within SOON_MS, and further changes must not postpone it */
};

struct wanted { /* an image that nodes are waiting for */
    struct sw_list link;
    struct pull_queue *all;
    struct sw_list slots; /* struct slot, in order of arrival */
    unsigned failed;
    char reference[];
};

/* WAITING --granted--> PULLING --stream ended--> DONE --image listed, or timeout--> freed
 *    \-------------------+--stream broke--> freed */
enum slot_state { SLOT_WAITING, SLOT_PULLING, SLOT_DONE };

struct slot {
    struct sw_list link;
    struct wanted *image; /* NULL until the node has named the image */
    struct pull_queue *all;
    struct sw_rpc_stream *stream; /* NULL in SLOT_DONE */
    enum slot_state state;
    struct sw_id node;
    int64_t moved_ns; /* PULLING: time of the last progress; DONE: time of completion */
};

static bool has_image(const struct pull_queue *all, const Swarm__V1__Node *n, const char *reference)
{
    return description_has_image(dispatcher_description(all->dispatcher, n), reference);
}

static void slot_free(struct slot *t)
{
    if (t->image != NULL)
        sw_list_del(&t->link);
    sw_free(t);
}

/* ---- granting slots -------------------------------------------------------------------------- */

static bool is_reported(const struct slot *t)
{
    const struct view_node *n = view_node_by_id(t->all->view, t->node.b);

    return n == NULL || has_image(t->all, n->n, t->image->reference) ||
           sw_mono_ns() - t->moved_ns >= REPORTED_MS * SW_NS_PER_MS;
}

/* Only pulls from a registry report progress, so this applies only while no node has the image. */
static bool is_stuck(const struct slot *t, unsigned have)
{
    return t->state == SLOT_PULLING && have == 0 &&
           sw_mono_ns() - t->moved_ns >= STUCK_MS * SW_NS_PER_MS;
}

static uint64_t node_of(const struct slot *t)
{
    return sw_hash_bytes(t->node.b, SW_ID_BYTES);
}

static void grant(struct slot *t)
{
    const Swarm__V1__Empty now = SWARM__V1__EMPTY__INIT;
    struct sw_err err;

    t->state = SLOT_PULLING;
    t->moved_ns = sw_mono_ns();
    if (sw_rpc_stream_send_msg(t->stream, &now.base, &err) < 0)
        log_debug("cannot grant a pull slot: %s", err.msg); /* its stream ends as well */
}

/* Grants as many slots as are allowed. Return: false if the queue is empty and @w was freed. */
static bool settle(struct wanted *w)
{
    /* The nodes that are pulling the image. Their other tasks share that pull. */
    SW_CLEANUP(sw_map_fini) struct sw_map pulling = { 0 };
    unsigned have = (unsigned)image_index_get(w->all->dispatcher, w->reference)->n_ready;
    unsigned room = (have > 0 ? have * SERVES : 1) << w->failed;
    unsigned active = 0;

    sw_list_each_safe(l, &w->slots)
    {
        struct slot *t = sw_list_entry(l, struct slot, link);

        if (t->state == SLOT_DONE && is_reported(t)) {
            slot_free(t);
        } else if (t->state != SLOT_WAITING) {
            active += !is_stuck(t, have);
            sw_map_set(&pulling, node_of(t), t);
        }
    }
    sw_list_each(l, &w->slots)
    {
        struct slot *t = sw_list_entry(l, struct slot, link);
        bool shared = t->state == SLOT_WAITING && sw_map_get(&pulling, node_of(t)) != NULL;

        if (t->state != SLOT_WAITING || (active >= room && !shared))
            continue;
        grant(t);
        sw_map_set(&pulling, node_of(t), t);
        active += !shared;
    }
    if (!sw_list_empty(&w->slots))
        return true;
    sw_list_del(&w->link);
    sw_free(w);
    return false;
}

static void on_later(void *arg)
{
    struct pull_queue *all = arg;
    bool more = false;

    all->reviewing = false;
    sw_list_each_safe(l, &all->wanted)
    {
        more = settle(sw_list_entry(l, struct wanted, link)) || more;
    }
    if (more)
        sw_timer_start(&all->later, REPORTED_MS);
}

void pull_queue_review(struct pull_queue *all)
{
    if (sw_list_empty(&all->wanted) || all->reviewing)
        return;
    all->reviewing = true;
    sw_timer_start(&all->later, SOON_MS);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)v;
    if (c->kind == VIEW_NODE)
        pull_queue_review(arg);
}

/* ---- a node's stream ------------------------------------------------------------------------- */

static struct wanted *wanted_get(struct pull_queue *all, const char *reference)
{
    size_t n = strlen(reference) + 1;
    struct wanted *w;

    sw_list_each(l, &all->wanted)
    {
        w = sw_list_entry(l, struct wanted, link);
        if (strcmp(w->reference, reference) == 0)
            return w;
    }
    w = sw_calloc(1, sizeof(*w) + n);
    memcpy(w->reference, reference, n);
    w->all = all;
    sw_list_init(&w->slots);
    sw_list_push_back(&all->wanted, &w->link);
    return w;
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LocateImageRequest *req = NULL;
    struct slot *t = arg;
    struct sw_err err;

    if (t->image != NULL) {
        t->moved_ns = sw_mono_ns();
        return;
    }
    if (pb_unpack(&swarm__v1__locate_image_request__descriptor, bytes, len, &req, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        slot_free(t);
        return;
    }
    t->image = wanted_get(t->all, req->reference);
    sw_list_push_back(&t->image->slots, &t->link);
    sw_timer_start(&t->all->later, 0);
}

static void on_end(struct sw_rpc_stream *s, void *arg)
{
    (void)arg;
    sw_rpc_stream_end(s);
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct slot *t = arg;
    struct pull_queue *all = t->all;

    (void)s;
    t->stream = NULL;
    if (t->state == SLOT_PULLING && err == NULL) {
        t->state = SLOT_DONE;
        t->moved_ns = sw_mono_ns();
    } else {
        if (t->state == SLOT_PULLING && err->code != SW_E_CANCELED && t->image->failed < FAILED_MAX)
            t->image->failed++;
        slot_free(t);
    }
    sw_timer_start(&all->later, 0);
}

static const struct sw_rpc_stream_cb stream_cb = { on_message, on_end, NULL, on_close };

void pull_queue_on_open(struct sw_rpc_stream *s, struct pull_queue *all)
{
    struct slot *t = sw_calloc(1, sizeof(*t));

    t->all = all;
    t->stream = s;
    t->node = sw_rpc_stream_peer(s)->node_id;
    sw_rpc_stream_set_cb(s, &stream_cb, t);
}

void pull_queue_free(struct pull_queue *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(i, &all->wanted)
    {
        struct wanted *w = sw_list_entry(i, struct wanted, link);

        sw_list_each_safe(k, &w->slots)
        {
            slot_free(sw_list_entry(k, struct slot, link));
        }
        sw_free(w);
    }
    view_unobserve(&all->observer);
    sw_timer_fini(&all->later);
    sw_free(all);
}

struct pull_queue *pull_queue_new(struct uv_loop_s *loop, struct view *view,
                                  const struct dispatcher *d)
{
    struct pull_queue *all = sw_calloc(1, sizeof(*all));

    sw_timer_init(&all->later, loop, on_later, all);
    all->view = view;
    all->dispatcher = d;
    sw_list_init(&all->wanted);
    all->observer = (struct view_observer){ .on_change = on_change, .arg = all };
    view_observe(view, &all->observer);
    return all;
}
