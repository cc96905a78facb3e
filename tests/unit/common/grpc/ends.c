/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/common/grpc/ends.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"

static size_t on_write(void *arg, const void *p, size_t len)
{
    struct end *e = arg;

    sw_buf_add(&e->out, p, len);
    return e->out.len;
}

static void on_closed(void *arg, const struct sw_err *err)
{
    struct end *e = arg;

    e->closed++;
    e->why = *err;
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct call_log *t = arg;

    t->messages++;
    t->bytes += len;
    if (!t->counts) {
        sw_buf_add(&t->said, p, len);
        sw_buf_putc(&t->said, '|');
    }
    if (t->echo)
        (void)grpc_send(t->c, p, len);
    if (t->pauses)
        grpc_pause(t->c, true);
    if (t->frees != NULL) {
        grpc_free(t->frees->g);
        t->frees->g = NULL;
    }
}

static void on_half(void *arg)
{
    struct call_log *t = arg;

    t->halves++;
    if (t->echo) {
        grpc_end(t->c, GRPC_OK, NULL, NULL, 0);
        t->c = NULL;
    }
}

static void on_drained(void *arg)
{
    ((struct call_log *)arg)->drained++;
}

static void on_end(void *arg, int status, const char *text)
{
    struct call_log *t = arg;

    t->ends++;
    t->c = NULL;
    t->status = status;
    snprintf(t->text, sizeof(t->text), "%s", text);
}

const struct grpc_events call_log_events = { on_message, on_half, on_drained, on_end };

static void on_call(void *arg, struct grpc_call *c)
{
    struct ends *e = ((struct end *)arg)->all;
    struct call_log *t = &e->served[e->n_served++ % SW_ARRAY_LEN(e->served)];

    snprintf(e->path, sizeof(e->path), "%s", grpc_path(c));
    if (t->refuses) {
        grpc_end(c, GRPC_NOT_FOUND, "no „x“\n", "\1\2\xff", 3);
        return;
    }
    if (t->ignores)
        return;
    t->c = c;
    grpc_serve(c, &call_log_events, t);
}

static const struct grpc_ops client_ops = { on_write, NULL, on_closed };
static const struct grpc_ops server_ops = { on_write, on_call, on_closed };

int ends_start(struct ends *e, struct sw_err *err)
{
    int r;

    e->client.all = e->server.all = e;
    r = grpc_new(&e->client.g, &e->loop, false, &client_ops, &e->client, err);
    if (r == 0)
        r = grpc_new(&e->server.g, &e->loop, true, &server_ops, &e->server, err);
    return r;
}

void ends_init(struct ends *e, size_t step)
{
    struct sw_err err;

    memset(e, 0, sizeof(*e));
    e->step = step;
    test_heap_init(&e->heap);
    assert_int_equal(uv_loop_init(&e->loop), 0);
    assert_int_equal(ends_start(e, &err), 0);
}

/* Return: true if any bytes were transferred. */
static bool move(struct end *from, struct end *to, size_t step)
{
    struct sw_buf out = from->out;

    if ((out.len == 0 && !out.failed) || to->stuck)
        return false;
    sw_buf_init(&from->out);
    if (sw_buf_failed(&out)) { /* Output was lost to an allocation failure, so the pipe breaks. */
        sw_buf_fini(&out);
        grpc_input(to->g, NULL, 0);
        grpc_input(from->g, NULL, 0);
        return true;
    }
    for (size_t pos = 0; pos < out.len && to->closed == 0 && to->g != NULL;) {
        size_t n = step == 0 ? out.len - pos : SW_MIN(step, out.len - pos);

        grpc_input(to->g, out.data + pos, n);
        pos += n;
    }
    sw_buf_fini(&out);
    if (from->g != NULL)
        grpc_drained(from->g);
    return true;
}

void ends_run(struct ends *e)
{
    for (unsigned still = 0; still < 3;) {
        (void)uv_run(&e->loop, UV_RUN_NOWAIT);
        bool moved = move(&e->client, &e->server, e->step);

        moved = move(&e->server, &e->client, e->step) || moved;
        still = moved ? 0 : still + 1;
    }
}

void ends_fini(struct ends *e)
{
    grpc_free(e->client.g);
    grpc_free(e->server.g);
    sw_buf_fini(&e->client.out);
    sw_buf_fini(&e->server.out);
    for (size_t i = 0; i < SW_ARRAY_LEN(e->served); i++)
        sw_buf_fini(&e->served[i].said);
    (void)uv_run(&e->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&e->loop), 0);
    test_heap_check(&e->heap);
    test_heap_fini(&e->heap);
}

int ends_call(struct ends *e, struct call_log *t, const char *path, const struct grpc_meta *meta,
              size_t n)
{
    struct sw_err err;

    return grpc_call_new(&t->c, e->client.g, path, meta, n, &call_log_events, t, &err);
}
