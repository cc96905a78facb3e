/* SPDX-License-Identifier: Apache-2.0
 * The order in which many nodes may pull an image that none of them has. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/pull_queue.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/sim/model.h"

#define METHOD 7
#define IMAGE  "docker.io/library/web:1"

enum { NODES = 6 };

struct node {
    uint64_t key;
    struct sw_rpc_conn *ends[2];
    struct sw_rpc_stream *stream;
    bool granted;
};

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    struct pull_queue *pull_queue;
    struct sw_rpc_method method;
    struct node n[NODES];
};

static void on_open(struct sw_rpc_stream *s, void *arg)
{
    pull_queue_on_open(s, ((struct fixture *)arg)->pull_queue);
}

static void on_message(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s, (void)bytes, (void)len;
    ((struct node *)arg)->granted = true;
}

static void on_close(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s, (void)err;
    ((struct node *)arg)->stream = NULL;
}

static const struct sw_rpc_stream_cb node_cb = { on_message, NULL, NULL, on_close };

static void run(struct fixture *f)
{
    for (unsigned i = 0; i < 5; i++) {
        for (unsigned k = 0; k < 20; k++)
            (void)uv_run(&f->loop, UV_RUN_NOWAIT);
        test_clock_pass(10);
    }
}

static void want(struct node *n)
{
    struct sw_rpc_open open = { .method = METHOD, .cb = &node_cb, .arg = n };
    Swarm__V1__LocateImageRequest m = SWARM__V1__LOCATE_IMAGE_REQUEST__INIT;
    char reference[] = IMAGE;
    struct sw_err err;

    m.reference = reference;
    assert_int_equal(sw_rpc_stream_open(&n->stream, n->ends[0], &open, &err), 0);
    assert_int_equal(sw_rpc_stream_send_msg(n->stream, &m.base, &err), 0);
}

static void connect_node(struct fixture *f, struct node *n)
{
    const struct view_node *seen = view_node(f->m.view, n->key);
    struct test_rpc_end a = { 0 };
    struct test_rpc_end b = { .methods = &f->method, .n_methods = 1 };

    a.sees.purpose = b.sees.purpose = SW_RPC_NODE;
    a.sees.kind = SW_RPC_MANAGER;
    b.sees.kind = SW_RPC_WORKER;
    memcpy(b.sees.node_id.b, seen->n->meta->id.data, SW_ID_BYTES);
    test_rpc_pair(&f->loop, &a, &b, n->ends);
}

static int setup(void **state)
{
    static struct fixture f;
    static const char *const names[NODES] = { "n0", "n1", "n2", "n3", "n4", "n5" };

    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    f.d = dispatcher_new(&(struct dispatcher_options){ .loop = &f.loop, .view = f.m.view });
    f.pull_queue = pull_queue_new(&f.loop, f.m.view, f.d);
    f.method = (struct sw_rpc_method){
        .method = METHOD, .name = "turn", .allow = SW_RPC_WORKER, .on_open = on_open, .arg = &f
    };
    for (unsigned i = 0; i < NODES; i++) {
        f.n[i].key = model_node(&f.m, names[i], 1, 1);
        connect_node(&f, &f.n[i]);
    }
    run(&f);
    for (unsigned i = 0; i < NODES; i++)
        want(&f.n[i]);
    run(&f);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    for (unsigned i = 0; i < NODES; i++) {
        sw_rpc_conn_close(f->n[i].ends[0]);
        sw_rpc_conn_close(f->n[i].ends[1]);
    }
    pull_queue_free(f->pull_queue);
    dispatcher_free(f->d);
    model_fini(&f->m);
    for (unsigned i = 0; i < 20; i++)
        (void)uv_run(&f->loop, UV_RUN_NOWAIT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    return 0;
}

static unsigned count_granted(const struct fixture *f)
{
    unsigned n = 0;

    for (unsigned i = 0; i < NODES; i++)
        n += f->n[i].granted;
    return n;
}

static void finish_pull(struct fixture *f, struct node *n)
{
    sw_rpc_stream_end(n->stream);
    run(f);
}

static void list_image(struct fixture *f, const struct node *n)
{
    struct txn *x = model_begin(&f->m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(f->m.view, n->key))->description;

    assert_int_equal(pb_add(&d->n_images, &d->images, sw_strdup(IMAGE)), 0);
    model_commit(&f->m, x);
    run(f);
}

static void one_node_pulls_first_and_each_holder_serves_two(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(count_granted(f), 1);
    assert_true(f->n[0].granted); /* it asked first */
    finish_pull(f, &f->n[0]);
    assert_int_equal(count_granted(f),
                     1); /* the image is not listed yet, so nobody can fetch it there */
    list_image(f, &f->n[0]);
    assert_int_equal(count_granted(f), 3);
    finish_pull(f, &f->n[1]);
    list_image(f, &f->n[1]);
    assert_int_equal(count_granted(f), NODES);
}

static void each_failure_doubles_the_concurrency(void **state)
{
    const struct sw_err silent = { SW_E_UNAVAILABLE, "the registry is silent" };
    struct fixture *f = *state;

    sw_rpc_stream_fail(f->n[0].stream, &silent);
    run(f);
    assert_int_equal(count_granted(f), 3);
    sw_rpc_stream_fail(f->n[1].stream, &silent);
    run(f);
    assert_int_equal(count_granted(f), NODES);
}

static void canceled_pull_releases_its_slot(void **state)
{
    struct fixture *f = *state;

    sw_rpc_stream_cancel(f->n[0].stream);
    sw_rpc_stream_cancel(f->n[1].stream); /* this one was still waiting */
    run(f);
    assert_int_equal(count_granted(f), 2);
    assert_true(f->n[2].granted);
}

static void node_that_never_lists_the_image_times_out(void **state)
{
    struct fixture *f = *state;

    finish_pull(f, &f->n[0]);
    test_clock_pass(6000);
    run(f);
    assert_int_equal(count_granted(f), 2);
}

static void stalled_pull_does_not_block_the_queue(void **state)
{
    const Swarm__V1__Empty sign = SWARM__V1__EMPTY__INIT;
    struct fixture *f = *state;
    struct sw_err err;

    for (unsigned i = 0; i < 8; i++) {
        assert_int_equal(sw_rpc_stream_send_msg(f->n[0].stream, &sign.base, &err), 0);
        run(f);
        test_clock_pass(10000);
        run(f);
    }
    assert_int_equal(count_granted(f), 1);
    for (unsigned i = 0; i < 4; i++) {
        test_clock_pass(10000);
        run(f);
    }
    assert_int_equal(count_granted(f), 2);
}

static void two_tasks_of_a_node_share_one_slot(void **state)
{
    struct fixture *f = *state;
    struct node again = f->n[0];

    again.granted = false;
    want(&again);
    run(f);
    assert_true(again.granted);
    assert_int_equal(count_granted(f), 1);
    sw_rpc_stream_cancel(again.stream);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(one_node_pulls_first_and_each_holder_serves_two),
        TEST(each_failure_doubles_the_concurrency),
        TEST(canceled_pull_releases_its_slot),
        TEST(node_that_never_lists_the_image_times_out),
        TEST(stalled_pull_does_not_block_the_queue),
        TEST(two_tasks_of_a_node_share_one_slot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
