/* SPDX-License-Identifier: Apache-2.0
 * test_rpc_pair.h - two RPC connections in one process, without sockets, keys or handshake.
 *
 * What one end writes, the other reads in the next turn of the loop. */
#ifndef SWARM_TESTS_LIB_TEST_RPC_PAIR_H
#define SWARM_TESTS_LIB_TEST_RPC_PAIR_H

#include <errno.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/turn.h"
#include "common/rpc/conn.h"

struct test_rpc_end {                    /* one end of a pair */
    struct sw_rpc_peer sees;             /* who the other end is said to be */
    const struct sw_rpc_method *methods; /* borrowed */
    size_t n_methods;
    void (*on_up)(struct sw_rpc_conn *conn, void *arg);
    void (*on_down)(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg);
    void *arg;
    const struct sw_rpc_limits *limits;
};

struct mem_end {
    struct transport base;
    struct mem_end *other;
    struct sw_buf inbox;
    struct sw_turn pump;
    bool closed; /* by its owner */
    bool told;
    unsigned hold;
};

static inline struct mem_end *mem_end_of(struct transport *t)
{
    return (struct mem_end *)t;
}

/* Both ends live until both are closed. */
static inline void mem_maybe_free(struct mem_end *e)
{
    struct mem_end *o = e->other;

    if (!e->closed || !o->closed || e->hold > 0 || o->hold > 0)
        return;
    sw_buf_fini(&e->inbox);
    sw_buf_fini(&o->inbox);
    sw_free(o);
    sw_free(e);
}

static inline void mem_on_pump(void *arg)
{
    struct mem_end *e = arg;
    struct sw_buf got = e->inbox;

    sw_buf_init(&e->inbox);
    e->hold++;
    if (got.len > 0) {
        struct mem_end *from = e->other;

        from->base.queued -= got.len;
        e->base.cb->on_bytes(e->base.arg, got.data, got.len);
        if (!from->closed)
            from->base.cb->on_drained(from->base.arg);
    }
    if (!e->closed && !e->told && e->other->closed && e->inbox.len == 0) {
        e->told = true;
        e->base.cb->on_closed(e->base.arg, UV_EOF);
    }
    e->hold--;
    sw_buf_fini(&got);
    mem_maybe_free(e);
}

static inline int mem_write(struct transport *base, uint8_t *bytes, size_t n)
{
    struct mem_end *e = mem_end_of(base);
    struct mem_end *o = e->other;

    if (!o->closed)
        sw_buf_add(&o->inbox, bytes, n);
    sw_free(bytes);
    if (o->closed)
        return 0;
    if (sw_buf_failed(&o->inbox))
        return -ENOMEM;
    base->queued += n;
    sw_turn_ask(&o->pump);
    return 0;
}

static inline void mem_close(struct transport *base, bool linger)
{
    struct mem_end *e = mem_end_of(base);

    (void)linger; /* what was written is in the other's inbox already */
    e->closed = true;
    sw_turn_fini(&e->pump);
    if (!e->other->closed)
        sw_turn_ask(&e->other->pump);
    mem_maybe_free(e);
}

static const struct transport_ops mem_ops = { .write = mem_write, .close = mem_close };

static inline struct sw_rpc_conn *mem_conn_new(struct uv_loop_s *loop, const struct test_rpc_end *e,
                                               bool dialer)
{
    struct sw_rpc_conn *c = rpc_conn_new(loop, e->limits);

    c->state = CONN_WELCOME;
    c->dialer = dialer;
    c->next_id = dialer ? 1 : 2;
    c->peer = e->sees;
    c->methods = e->methods;
    c->n_methods = e->n_methods;
    c->on_up = e->on_up;
    c->on_down = e->on_down;
    c->arg = e->arg;
    return c;
}

/** test_rpc_pair() - connect @a and @b. Both connections are up from the next turn of @loop.
 * @out: returned; release each with sw_rpc_conn_close() */
static inline void test_rpc_pair(struct uv_loop_s *loop, const struct test_rpc_end *a,
                                 const struct test_rpc_end *b, struct sw_rpc_conn *out[2])
{
    struct sw_rpc_conn *x = mem_conn_new(loop, a, true);
    struct sw_rpc_conn *y = mem_conn_new(loop, b, false);
    struct mem_end *e[2];

    for (int i = 0; i < 2; i++) {
        e[i] = sw_calloc(1, sizeof(*e[i]));
        e[i]->base.ops = &mem_ops;
        sw_turn_init(&e[i]->pump, loop, mem_on_pump, e[i]);
    }
    e[0]->other = e[1];
    e[1]->other = e[0];
    rpc_conn_attach(x, &e[0]->base);
    rpc_conn_attach(y, &e[1]->base);
    rpc_conn_kick(y); /* it welcomes the other from the next turn */
    out[0] = x;
    out[1] = y;
}

#endif
