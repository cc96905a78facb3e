/* SPDX-License-Identifier: Apache-2.0 */
#include "fake_client.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static struct fake_client *the_client;

/* ---- replacements for session.c -------------------------------------------------------------- */

struct grpc *session_grpc(struct session *s)
{
    assert_ptr_equal(s, FAKE_SESSION);
    return the_client->daemon;
}

const char *session_shared_key(const struct session *s)
{
    assert_ptr_equal(s, FAKE_SESSION);
    return the_client->shared_key;
}

/* ---- the two ends of the connection ---------------------------------------------------------- */

static size_t write_to_client(void *arg, const void *p, size_t len)
{
    struct fake_client *c = arg;

    sw_buf_add(&c->to_client, p, len);
    return c->to_client.len;
}

static size_t write_to_daemon(void *arg, const void *p, size_t len)
{
    struct fake_client *c = arg;

    sw_buf_add(&c->to_daemon, p, len);
    return c->to_daemon.len;
}

static void on_call(void *arg, struct grpc_call *call)
{
    struct fake_client *c = arg;

    c->serve(c->arg, call);
}

static void on_closed(void *arg, const struct sw_err *err)
{
    (void)arg;
    (void)err;
}

void fake_client_init(struct fake_client *c, void (*serve)(void *arg, struct grpc_call *c),
                      void *arg)
{
    static const struct grpc_ops daemon = { write_to_client, NULL, on_closed };
    static const struct grpc_ops client = { write_to_daemon, on_call, on_closed };
    struct sw_err err;

    memset(c, 0, sizeof(*c));
    c->shared_key = "src:5eb587391481a69b";
    c->serve = serve;
    c->arg = arg;
    the_client = c;
    assert_int_equal(uv_loop_init(&c->loop), 0);
    assert_int_equal(grpc_new(&c->daemon, &c->loop, false, &daemon, c, &err), 0);
    assert_int_equal(grpc_new(&c->client, &c->loop, true, &client, c, &err), 0);
}

static bool move(struct fake_client *c, struct sw_buf *b, struct grpc *from, struct grpc *to)
{
    struct sw_buf out = *b;

    if (out.len == 0)
        return false;
    sw_buf_init(b);
    c->moved += out.len;
    if (to != NULL)
        grpc_input(to, out.data, out.len);
    sw_buf_fini(&out);
    if (from != NULL)
        grpc_drained(from);
    return true;
}

bool fake_client_step(struct fake_client *c)
{
    bool moved = move(c, &c->to_client, c->daemon, c->client);

    moved = move(c, &c->to_daemon, c->client, c->daemon) || moved;
    return uv_run(&c->loop, moved ? UV_RUN_NOWAIT : UV_RUN_ONCE) != 0 || moved ||
           c->to_client.len > 0 || c->to_daemon.len > 0;
}

void fake_client_run(struct fake_client *c, const bool *done)
{
    while (!*done)
        assert_true(fake_client_step(c) || *done);
}

void fake_client_settle(struct fake_client *c)
{
    while (fake_client_step(c))
        continue;
}

void fake_client_vanish(struct fake_client *c)
{
    grpc_free(c->client);
    c->client = NULL;
    sw_buf_clear(&c->to_daemon);
    grpc_input(c->daemon, NULL, 0);
}

void fake_client_fini(struct fake_client *c)
{
    grpc_free(c->daemon);
    grpc_free(c->client);
    sw_buf_fini(&c->to_client);
    sw_buf_fini(&c->to_daemon);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&c->loop), 0);
}
