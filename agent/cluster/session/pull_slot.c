/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/pull_slot.h"

#include "common/base/alloc.h"
#include "common/base/time.h"

#define PROGRESS_MS 5000

struct pull_slot {
    /* NULL once the stream has closed; the leader then no longer knows the slot */
    struct sw_rpc_stream *stream;
    void (*ready)(void *arg, const struct sw_err *err); /* NULL once it has been called */
    void *arg;
    int64_t reported_ns; /* monotonic time of the last progress report */
};

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct pull_slot *t = arg;
    void (*ready)(void *ready_arg, const struct sw_err *err) = t->ready;
    const struct sw_err good = { 0 };

    (void)s, (void)bytes, (void)len;
    t->ready = NULL;
    if (ready != NULL)
        ready(t->arg, &good); /* may free the slot */
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct pull_slot *t = arg;
    struct sw_err why;

    (void)s;
    t->stream = NULL;
    if (t->ready == NULL)
        return; /* the slot was granted, and the pull continues without it */
    if (err != NULL)
        why = *err;
    else
        (void)sw_err_set(&why, SW_E_PROTOCOL,
                         "the leader closed the stream without granting a pull slot");
    t->ready(t->arg, &why);
    sw_free(t);
}

static const struct sw_rpc_stream_cb pull_slot_cb = { on_message, NULL, NULL, on_close };

int pull_slot_wait(struct pull_slot **out, struct session *s, const char *reference,
                   void (*ready)(void *arg, const struct sw_err *err), void *arg,
                   struct sw_err *err)
{
    struct pull_slot *t = sw_calloc(1, sizeof(*t));
    struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_IMAGE_TURN,
                                .cb = &pull_slot_cb,
                                .arg = t };
    Swarm__V1__LocateImageRequest m = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(reference);
    int r = session_open(s, &t->stream, &open, err);

    if (r < 0) {
        sw_free(t);
        return r;
    }
    t->ready = ready;
    t->arg = arg;
    m.reference = copy;
    r = sw_rpc_stream_send_msg(t->stream, &m.base, err);
    if (r < 0) {
        sw_rpc_stream_cancel(t->stream);
        sw_free(t);
        return r;
    }
    *out = t;
    return 0;
}

void pull_slot_progress(struct pull_slot *t)
{
    const Swarm__V1__Empty sign = SWARM__V1__EMPTY__INIT;
    int64_t now = sw_mono_ns();
    struct sw_err ignored;

    if (t == NULL || t->stream == NULL || now - t->reported_ns < PROGRESS_MS * SW_NS_PER_MS)
        return;
    t->reported_ns = now;
    (void)sw_rpc_stream_send_msg(t->stream, &sign.base, &ignored);
}

void pull_slot_end(struct pull_slot *t, const struct sw_err *why)
{
    if (t == NULL)
        return;
    if (t->stream != NULL && why->code == 0) {
        sw_rpc_stream_set_cb(t->stream, NULL, NULL);
        sw_rpc_stream_end(t->stream);
    } else if (t->stream != NULL) {
        sw_rpc_stream_fail(t->stream, why);
    }
    sw_free(t);
}
