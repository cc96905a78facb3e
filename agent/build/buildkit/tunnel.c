/* SPDX-License-Identifier: Apache-2.0
 * tunnel.c - moves bytes between the outer call and the inner connection.
 *
 * Source: moby/buildkit session/grpchijack. */
#include "agent/build/buildkit/tunnel.h"

#include <errno.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"

#define DATA 1 /* the one field of a BytesMessage */

struct tunnel {
    struct grpc_call *call; /* the outer call; NULL once it has ended */
    struct grpc *grpc;      /* the inner connection */
    void (*closed)(void *arg);
    void *arg;
};

/* ---- events of the inner connection ---------------------------------------------------------- */

static size_t on_write(void *arg, const void *p, size_t len)
{
    const struct tunnel *t = arg;
    SW_CLEANUP(sw_buf_fini) struct sw_buf message = SW_BUF_INIT;
    size_t waiting;

    if (t->call == NULL)
        return 0;
    field_put(&message, DATA, p, len);
    if (sw_buf_failed(&message))
        return SIZE_MAX;
    waiting = grpc_send(t->call, message.data, message.len);
    return waiting > GRPC_HIGH ? waiting : 0; /* drained() fires only above GRPC_HIGH */
}

void tunnel_end(struct tunnel *t)
{
    grpc_free(t->grpc);
    if (t->call != NULL)
        grpc_end(t->call, GRPC_OK, NULL, NULL, 0);
    sw_free(t);
}

static void on_closed(void *arg, const struct sw_err *err)
{
    struct tunnel *t = arg;
    void (*closed)(void *) = t->closed;
    void *closed_arg = t->arg;

    (void)err; /* an ordinary disconnect is reported as an error too */
    tunnel_end(t);
    closed(closed_arg);
}

static const struct grpc_ops inside = { on_write, NULL, on_closed };

/* ---- events of the outer call; each may free the tunnel -------------------------------------- */

static void on_message(void *arg, const void *p, size_t len)
{
    const struct tunnel *t = arg;
    struct field data = { .len = 0 };
    int r = field_find(p, len, DATA, &data);

    if (r == FIELD_BROKEN || (r > 0 && data.p == NULL))
        grpc_input(t->grpc, NULL, 0);
    else if (data.len > 0)
        grpc_input(t->grpc, data.p, data.len);
}

static void on_half(void *arg)
{
    grpc_input(((const struct tunnel *)arg)->grpc, NULL, 0);
}

static void on_drained(void *arg)
{
    grpc_drained(((const struct tunnel *)arg)->grpc);
}

static void on_end(void *arg, int status, const char *text)
{
    struct tunnel *t = arg;

    (void)status;
    (void)text;
    t->call = NULL;
    grpc_input(t->grpc, NULL, 0);
}

static const struct grpc_events outside = { on_message, on_half, on_drained, on_end };

int tunnel_new(struct tunnel **out, struct uv_loop_s *loop, struct grpc_call *call,
               void (*closed)(void *arg), void *arg, struct sw_err *err)
{
    struct tunnel *t = sw_calloc(1, sizeof(*t));
    int r;

    *t = (struct tunnel){ .call = call, .closed = closed, .arg = arg };
    r = grpc_new(&t->grpc, loop, false, &inside, t, err);
    if (r < 0) {
        sw_free(t);
        return r;
    }
    grpc_serve(call, &outside, t);
    *out = t;
    return 0;
}

struct grpc *tunnel_grpc(struct tunnel *t)
{
    return t->grpc;
}
