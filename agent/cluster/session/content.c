/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/content.h"

#include "common/base/alloc.h"
#include "common/crypto/secret.h"
#include "proto/pb.h"

#define CONTENT_MS 10000

struct content_request {
    void (*done)(void *done_arg, const Swarm__V1__ContentReply *reply, const struct sw_err *err);
    void *done_arg;
};

static void on_content(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct content_request a = *(struct content_request *)arg;
    Swarm__V1__ContentReply *reply = NULL;
    struct sw_err local = { 0 };

    sw_free(arg);
    if (err != NULL)
        local = *err;
    else
        (void)pb_unpack(&swarm__v1__content_reply__descriptor, bytes, len, &reply, &local);
    a.done(a.done_arg, reply, &local);
    if (reply != NULL)
        sw_wipe(reply->data.data, reply->data.len);
    pb_free(reply);
}

int session_ask_content(struct session *s, const Swarm__V1__ContentRequest *req,
                        void (*done)(void *done_arg, const Swarm__V1__ContentReply *reply,
                                     const struct sw_err *err),
                        void *done_arg, struct sw_err *err)
{
    struct content_request *k = sw_calloc(1, sizeof(*k));
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_CONTENT,
                                .deadline_ms = CONTENT_MS,
                                .msg = &req->base,
                                .done = on_content,
                                .arg = k };
    int r;

    *k = (struct content_request){ done, done_arg };
    r = session_call(s, &call, err);
    if (r < 0)
        sw_free(k);
    return r;
}
