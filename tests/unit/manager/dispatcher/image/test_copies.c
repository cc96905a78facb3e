/* SPDX-License-Identifier: Apache-2.0
 * Which nodes the leader asks to keep and to fetch the images of services. The calls are faked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/claims.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/dispatcher/image/copy_queue.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/sim/model.h"

#define HEX(s)          s s s s s s s s
#define A               "sha256:" HEX("aaaa0000")
#define B               "sha256:" HEX("bbbb1111")
#define TAG             "docker.io/library/web:1"
#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define NODES           5
#define CALLS           64

struct node {
    uint64_t key;
    Swarm__V1__KeepImagesReply__Origin origin;
    bool fails, slow, absent;
    size_t n_kept;
    unsigned keep_calls, copy_calls;
    uint64_t pulled_for; /* the service in the last request for a copy */
};

struct call {
    struct node *node; /* NULL: unused */
    struct sw_rpc_call call;
    void *request;
};

static struct {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    struct node n[NODES];
    struct call calls[CALLS];
} f;

__typeof__(sw_rpc_call) __wrap_sw_rpc_call;
__typeof__(sw_rpc_stream_cancel) __wrap_sw_rpc_stream_cancel;

static struct sw_rpc_conn *of_session(void *arg, uint64_t node)
{
    (void)arg;
    for (size_t i = 0; i < NODES; i++)
        if (f.n[i].key == node && !f.n[i].absent)
            return (void *)&f.n[i];
    return NULL;
}

int __wrap_sw_rpc_call(struct sw_rpc_conn *conn, const struct sw_rpc_call *call, struct sw_err *err)
{
    struct call *c = f.calls;

    (void)err;
    while (c->node != NULL)
        assert_true(++c < f.calls + CALLS);
    *c = (struct call){ (void *)conn, *call, pb_clone(call->msg) };
    c->node->keep_calls += call->method == SWARM__V1__METHOD__METHOD_KEEP_IMAGES;
    c->node->copy_calls += call->method == SWARM__V1__METHOD__METHOD_COPY_IMAGE;
    if (call->method == SWARM__V1__METHOD__METHOD_COPY_IMAGE)
        c->node->pulled_for = ((Swarm__V1__NeededImage *)c->request)->service;
    *call->handle = (void *)c;
    return 0;
}

void __wrap_sw_rpc_stream_cancel(struct sw_rpc_stream *s)
{
    struct call *c = (void *)s;

    pb_free(c->request);
    c->node = NULL;
}

/* Runs @statement with the description "d" of @node, and commits the change. */
#define DESCRIBE(node, statement)                                                                  \
    do {                                                                                           \
        struct txn *x = model_begin(&f.m);                                                         \
        Swarm__V1__NodeDescription *d =                                                            \
            txn_edit_node(x, view_node(f.m.view, (node)->key))->description;                       \
        statement;                                                                                 \
        model_commit(&f.m, x);                                                                     \
    } while (0)

static void add_image(const struct node *n, const char *key)
{
    DESCRIBE(n, pb_add(&d->n_images, &d->images, sw_strdup(key)));
}

static void answer(struct call *c)
{
    static const struct sw_err failed = { SW_E_EXHAUSTED, "failed" };
    Swarm__V1__KeepImagesReply reply = SWARM__V1__KEEP_IMAGES_REPLY__INIT;
    Swarm__V1__KeepImagesReply__Origin origins[32];
    uint8_t bytes[128] = { 0 };

    if (c->node->fails) {
        c->call.done(NULL, 0, &failed, c->call.arg);
    } else if (c->call.method == SWARM__V1__METHOD__METHOD_COPY_IMAGE) {
        const char *reference = ((Swarm__V1__NeededImage *)c->request)->reference;
        const char *at = strchr(reference, '@');

        add_image(c->node, at != NULL ? at + 1 : reference);
        c->call.done(bytes, 0, NULL, c->call.arg);
    } else {
        reply.n_origins = c->node->n_kept = ((Swarm__V1__KeepImagesRequest *)c->request)->n_images;
        reply.origins = origins;
        for (size_t i = 0; i < SW_ARRAY_LEN(origins); i++)
            origins[i] = c->node->origin;
        c->call.done(bytes, protobuf_c_message_pack(&reply.base, bytes), NULL, c->call.arg);
    }
    __wrap_sw_rpc_stream_cancel((void *)c);
}

static void pass_s(unsigned seconds)
{
    for (unsigned i = 0; i < 10 * seconds; i++) {
        test_clock_pass(100);
        for (struct call *c = f.calls; c < f.calls + CALLS; c++)
            if (c->node != NULL && !c->node->slow)
                answer(c);
    }
}

/* Return: one digit for each node: how often it was asked to fetch an image. */
static const char *copies_after(unsigned seconds)
{
    static char text[NODES + 1];

    pass_s(seconds);
    for (size_t i = 0; i < NODES; i++)
        text[i] = (char)('0' + f.n[i].copy_calls);
    return text;
}

static uint64_t create(const char *name, const char *image)
{
    Swarm__V1__Service *s = build_service(name, 0);

    build_image(s, image);
    return model_create(&f.m, VIEW_SERVICE, s);
}

static size_t only_on(size_t node)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs images = { 0 };

    assert_true(image_copies_only_on(f.d, f.n[node].key, &images));
    return images.n;
}

/* The first node has the image A. */
static int setup(void **state)
{

    (void)state;
    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    for (unsigned i = 0; i < NODES; i++) {
        f.n[i].key = model_node(&f.m, (char[]){ 'n', (char)('0' + i), '\0' }, 1, 1);
        f.n[i].origin = IMAGE_ORIGIN(LOCAL);
    }
    add_image(&f.n[0], A);
    f.d = dispatcher_new(&(struct dispatcher_options){ .loop = &f.loop, .view = f.m.view });
    f.d->conns.of_session = of_session;
    image_copies_start(f.d);
    pass_s(1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    dispatcher_free(f.d);
    for (size_t i = 0; i < CALLS; i++)
        assert_null(f.calls[i].node);
    model_fini(&f.m);
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    return uv_loop_close(&f.loop);
}

static void image_is_copied_again_when_a_holder_is_down_drained_or_removed(void **state)
{
    (void)state;
    add_image(&f.n[0], A); /* a repeated listing is not a second copy */
    assert_string_equal(copies_after(60), "00000");
    create("s", "web@" A);
    assert_string_equal(copies_after(4), "00000");
    assert_int_equal(only_on(0), 1);
    assert_string_equal(copies_after(60), "01000");
    assert_int_equal(only_on(0), 0);
    model_node_state(&f.m, f.n[0].key, NODE_STATE(DOWN));
    assert_string_equal(copies_after(6), "01100");
    model_node_availability(&f.m, f.n[1].key, AVAILABILITY(DRAIN));
    assert_string_equal(copies_after(6), "01110");
    model_node_remove(&f.m, f.n[2].key);
    assert_string_equal(copies_after(6), "01111");
}

static void rollback_target_is_kept_until_the_service_is_removed(void **state)
{
    uint64_t key = create("s", "web@" A);
    Swarm__V1__Service *s = model_edit(&f.m, key);

    (void)state;
    add_image(&f.n[0], B);
    build_image(s, "web@" B);
    model_update(&f.m, s);
    assert_string_equal(copies_after(6), "01100");
    assert_int_equal(f.n[0].n_kept, 2);
    assert_int_equal(f.n[1].n_kept, 1);
    model_delete(&f.m, key);
    pass_s(1);
    assert_int_equal(f.n[0].n_kept + f.n[1].n_kept + f.n[2].n_kept, 0);
}

static void all_images_are_from_a_registry(void)
{
    for (size_t i = 0; i < NODES; i++)
        f.n[i].origin = IMAGE_ORIGIN(REGISTRY);
}

static uint64_t create_in_zone(const char *name, const char *image)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_image(s, image);
    build_constraint(s, "node.labels.zone==a");
    return model_create(&f.m, VIEW_SERVICE, s);
}

static void set_zone(size_t node, const char *zone)
{
    model_node_label(&f.m, f.n[node].key, "zone", zone);
}

static void image_from_a_registry_is_copied_to_the_nodes_that_can_run_it(void **state)
{
    (void)state;
    all_images_are_from_a_registry();
    set_zone(0, "a");
    create_in_zone("s", "web@" A);
    assert_string_equal(copies_after(60), "00000");
    assert_int_equal(only_on(0), 1);
    set_zone(3, "a");
    assert_string_equal(copies_after(6), "00010");
    assert_int_equal(f.n[3].pulled_for, 0);
    assert_int_equal(only_on(0), 0);
    set_zone(2, "a");
    assert_string_equal(copies_after(60), "00010");
    set_zone(3, "b");
    assert_string_equal(copies_after(6), "00110");
    set_zone(4, "a");
    model_node_availability(&f.m, f.n[2].key, AVAILABILITY(DRAIN));
    assert_string_equal(copies_after(60), "00111");
}

static void each_service_of_a_shared_image_gets_its_copies(void **state)
{
    char name[16];

    (void)state;
    all_images_are_from_a_registry();
    add_image(&f.n[1], A);
    for (unsigned i = 0; i < 3000; i++) { /* more than one step checks */
        (void)snprintf(name, sizeof(name), "s%u", i);
        create(name, "web@" A);
    }
    set_zone(2, "a");
    set_zone(4, "a");
    create_in_zone("zoned", "web@" A);
    assert_string_equal(copies_after(30), "00101");
}

static void node_of_another_platform_pulls_only_if_the_service_lists_it(void **state)
{
    Swarm__V1__Service *s = build_service("s", 1);
    Swarm__V1__Platform *platform = pb_new(&swarm__v1__platform__descriptor);
    Swarm__V1__Placement *p = build_placement(s);
    uint64_t key;

    (void)state;
    all_images_are_from_a_registry();
    DESCRIBE(&f.n[0], pb_set_string(&d->arch, "s390x"));
    DESCRIBE(&f.n[3], pb_set_string(&d->arch, "riscv64"));
    pb_set_string(&platform->arch, "riscv64");
    pb_add(&p->n_platforms, &p->platforms, platform);
    build_image(s, "web@" A);
    key = model_create(&f.m, VIEW_SERVICE, s);
    assert_string_equal(copies_after(60), "00010");
    assert_int_equal(f.n[3].pulled_for, key);
}

static void service_without_tasks_is_pulled_once_with_its_credentials(void **state)
{
    uint64_t key;

    (void)state;
    all_images_are_from_a_registry();
    f.n[0].slow = true;
    create("unresolved", "other:1");
    key = create("s", "web@" B);
    assert_string_equal(copies_after(6), "10000");
    assert_true(image_copies_is_pulling(f.d, f.n[0].key, key));
    assert_false(image_copies_is_pulling(f.d, f.n[1].key, key));
    f.n[0].slow = false;
    assert_string_equal(copies_after(60), "11000");
    assert_false(image_copies_is_pulling(f.d, f.n[0].key, key));
    assert_int_equal(f.n[1].pulled_for, 0);
}

static void tag_that_a_worker_has_pulled_is_pulled_by_a_second_node(void **state)
{
    uint64_t key;

    (void)state;
    all_images_are_from_a_registry();
    add_image(&f.n[0], TAG);
    key = create("s", "web:1");
    pass_s(1);
    assert_int_equal(only_on(0), 1);
    assert_string_equal(copies_after(60), "01000");
    assert_int_equal(f.n[1].pulled_for, key);
    assert_int_equal(only_on(0), 0);
}

static void version_before_the_previous_one_is_released_if_a_registry_has_it(void **state)
{
    Swarm__V1__ServiceSpecVersion *old = pb_new(&swarm__v1__service_spec_version__descriptor);
    Swarm__V1__Service *s = build_service("s", 1);

    (void)state;
    all_images_are_from_a_registry();
    build_image(s, "web@" A);
    old->task = pb_clone(s->spec->task);
    pb_add(&s->n_history, &s->history, old);
    build_image(s, "web@" B);
    model_create(&f.m, VIEW_SERVICE, s);
    assert_string_equal(copies_after(60), "00000");
    assert_false(image_copies_is_referenced(f.d, A));
    assert_true(image_copies_is_referenced(f.d, B));
}

static void tag_is_copied_only_by_its_digest_in_the_table_of_names(void **state)
{
    Swarm__V1__ImageName *row = claims_new(TAG);
    uint64_t key;

    (void)state;
    add_image(&f.n[0], TAG);
    create("s", "web:1");
    assert_string_equal(copies_after(60), "00000");
    assert_int_equal(f.n[0].n_kept, 1);
    claims_leave(row, A);
    key = model_create(&f.m, VIEW_IMAGE_NAME, row);
    assert_string_equal(copies_after(6), "01000");
    assert_int_equal(only_on(0), 0);
    model_delete(&f.m, key);
    assert_false(image_copies_is_referenced(f.d, A));
}

static void service_needs_the_only_holder_until_its_tag_is_copied_by_its_digest(void **state)
{
    Swarm__V1__ImageName *row = claims_new(TAG);
    uint64_t key;

    (void)state;
    add_image(&f.n[0], TAG);
    key = create("s", "web:1");
    pass_s(60);
    assert_true(image_copies_needs_node(f.d, key, f.n[0].key));
    claims_leave(row, A);
    (void)model_create(&f.m, VIEW_IMAGE_NAME, row);
    assert_string_equal(copies_after(6), "01000");
    assert_false(image_copies_needs_node(f.d, key, f.n[0].key));
    model_node_state(&f.m, f.n[1].key, NODE_STATE(DOWN));
    pass_s(1);
    assert_true(image_copies_needs_node(f.d, key, f.n[0].key));
}

static void service_needs_no_holder_of_an_image_from_a_registry(void **state)
{
    uint64_t key;

    (void)state;
    all_images_are_from_a_registry();
    key = create("s", "web@" A);
    pass_s(1);
    assert_int_equal(only_on(0), 1);
    assert_false(image_copies_needs_node(f.d, key, f.n[0].key));
}

static void paused_drained_and_full_nodes_get_no_copy(void **state)
{
    Swarm__V1__NodeProblem *full = pb_new(&swarm__v1__node_problem__descriptor);

    (void)state;
    full->prevents = SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS;
    model_node_availability(&f.m, f.n[1].key, AVAILABILITY(PAUSE));
    DESCRIBE(&f.n[2], pb_add(&d->n_problems, &d->problems, full));
    model_node_availability(&f.m, f.n[3].key, AVAILABILITY(PAUSE));
    model_node_availability(&f.m, f.n[4].key, AVAILABILITY(DRAIN));
    create("s", "web@" A);
    assert_string_equal(copies_after(60), "00000");
    model_node_availability(&f.m, f.n[4].key, AVAILABILITY(ACTIVE));
    assert_string_equal(copies_after(6), "00001");
}

static void image_is_copied_to_its_architecture(void **state)
{
    (void)state;
    DESCRIBE(&f.n[0], pb_set_string(&d->arch, "riscv64"));
    DESCRIBE(&f.n[3], pb_set_string(&d->arch, "riscv64"));
    create("s", "web@" A);
    assert_string_equal(copies_after(6), "00010");
}

static void node_with_a_task_of_the_service_is_preferred(void **state)
{
    Swarm__V1__Service *s = build_service("s", 1);

    (void)state;
    build_image(s, "web@" A);
    build_constraint(s, "node.hostname==n3");
    model_create(&f.m, VIEW_SERVICE, s);
    model_settle(&f.m);
    assert_string_equal(copies_after(6), "00010");
}

static void failed_calls_are_repeated_with_backoff(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES; i++)
        f.n[i].fails = true;
    create("s", "web@" A);
    assert_string_equal(copies_after(20), "01110");
    /* 18 attempts take 945 s, and each further one 320 s. */
    assert_string_equal(copies_after(1700), "05555");
    f.n[0].fails = false;
    pass_s(11);
    assert_int_equal(f.n[0].n_kept, 1);
}

/* Return: one bit for each node. */
static unsigned lacking_space_after(unsigned seconds)
{
    unsigned bits = 0;

    pass_s(seconds);
    for (size_t i = 0; i < NODES; i++)
        bits |= (unsigned)image_copies_lacks_space(f.d, f.n[i].key) << i;
    return bits;
}

static void one_full_node_is_reported_while_no_node_takes_the_copy(void **state)
{
    (void)state;
    for (size_t i = 1; i < NODES; i++)
        f.n[i].fails = true;
    create("s", "web@" A);
    assert_int_equal(lacking_space_after(40), 0);
    assert_int_equal(lacking_space_after(10), 1 << 2); /* the sixth attempt */
    assert_int_equal(lacking_space_after(20), 1 << 2);
    model_node_remove(&f.m, f.n[2].key);
    assert_int_equal(lacking_space_after(20), 1 << 4);
    f.n[1].fails = false;
    assert_int_equal(lacking_space_after(20), 0);
}

static void refused_copy_of_an_image_from_a_registry_is_not_reported(void **state)
{
    (void)state;
    all_images_are_from_a_registry();
    for (size_t i = 1; i < NODES; i++)
        f.n[i].fails = true;
    create("s", "web@" A);
    assert_string_equal(copies_after(90), "02222");
    assert_int_equal(lacking_space_after(0), 0);
}

static void node_without_a_session_is_told_once_when_it_returns(void **state)
{
    (void)state;
    f.n[0].absent = true;
    f.n[0].keep_calls = 0;
    create("s", "web@" A);
    pass_s(25);
    f.n[0].absent = false;
    image_copies_on_node(f.d, f.n[0].key);
    pass_s(1);
    assert_int_equal(f.n[0].n_kept, 1);
    pass_s(30);
    assert_int_equal(f.n[0].keep_calls, 1);
}

static void retries_end_when_the_node_is_down(void **state)
{
    (void)state;
    f.n[0].fails = true;
    f.n[0].keep_calls = 0;
    create("s", "web@" A);
    pass_s(25);
    assert_int_equal(f.n[0].keep_calls, 3);
    model_node_state(&f.m, f.n[0].key, SWARM__V1__NODE_STATE__NODE_DOWN);
    pass_s(60);
    assert_int_equal(f.n[0].keep_calls, 4); /* the one that was waiting */
}

static void transfers_are_limited_and_a_new_leader_completes_them(void **state)
{
    char name[8], image[80];

    (void)state;
    for (unsigned i = 0; i < 8; i++) {
        (void)snprintf(name, sizeof(name), "s%u", i);
        (void)snprintf(image, sizeof(image), "web@sha256:%064u", i);
        add_image(&f.n[0], image + 4);
        create(name, image);
    }
    for (size_t i = 1; i < NODES; i++)
        f.n[i].slow = true;
    assert_string_equal(copies_after(60), "01111");
    image_copies_stop(f.d);
    image_copies_start(f.d);
    for (size_t i = 1; i < NODES; i++)
        f.n[i].slow = false;
    assert_string_equal(copies_after(7), "03333");
    assert_int_equal(only_on(0), 0);
}

static void change_that_needs_no_other_image_calls_no_node(void **state)
{
    uint64_t key = create("s", "web@" A);

    (void)state;
    pass_s(10);
    f.n[0].keep_calls = 0;
    model_scale(&f.m, key, 3);
    create("same", "web@" A);
    create("other", "other:1");
    model_node_label(&f.m, f.n[0].key, "zone", "a");
    assert_string_equal(copies_after(60), "01000");
    assert_int_equal(f.n[0].keep_calls, 0);
}

/* ---- prefetch.h ---- */

/* Runs A on the first four nodes, and begins an update to B, which no node has. The last node is paused, and the
 * first new task is placed on the first. */
static uint64_t begin_update(const char *constraint)
{
    Swarm__V1__Service *s = build_service("s", 4);
    uint64_t key;

    model_node_availability(&f.m, f.n[4].key, AVAILABILITY(PAUSE));
    for (size_t i = 1; i < 4; i++)
        add_image(&f.n[i], A);
    build_image(s, "web@" A);
    key = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    s = model_edit(&f.m, key);
    build_image(s, "web@" B);
    if (constraint != NULL)
        build_constraint(s, constraint);
    model_update(&f.m, s);
    model_settle(&f.m);
    model_node_availability(&f.m, f.n[4].key, AVAILABILITY(ACTIVE));
    assert_string_equal(copies_after(1), "00000");
    return key;
}

static void nodes_of_the_old_tasks_fetch_the_image_of_an_update_once_a_node_has_it(void **state)
{
    (void)state;
    begin_update(NULL);
    add_image(&f.n[0], B);
    assert_string_equal(copies_after(1), "01110");
    assert_int_equal(f.n[1].pulled_for, 0);
    assert_int_equal(f.n[1].n_kept, 2);
}

static void failed_prefetch_is_not_repeated(void **state)
{
    (void)state;
    begin_update(NULL);
    f.n[1].fails = true;
    add_image(&f.n[0], B);
    assert_string_equal(copies_after(60), "01110");
}

static void node_that_the_update_excludes_does_not_prefetch(void **state)
{
    (void)state;
    begin_update("node.hostname!=n3");
    add_image(&f.n[0], B);
    assert_int_equal(copies_after(1)[3], '0');
}

static void image_of_a_withdrawn_update_is_not_prefetched(void **state)
{
    (void)state;
    model_rollback(&f.m, begin_update(NULL));
    add_image(&f.n[0], B);
    assert_string_equal(copies_after(1), "00000");
}

static void new_leader_prefetches_and_another_platform_gets_the_credentials(void **state)
{
    uint64_t key;

    (void)state;
    all_images_are_from_a_registry();
    DESCRIBE(&f.n[2], pb_set_string(&d->arch, "riscv64"));
    key = begin_update(NULL);
    f.n[1].slow = f.n[2].slow = true;
    add_image(&f.n[0], B);
    image_copies_stop(f.d);
    image_copies_start(f.d);
    assert_string_equal(copies_after(1), "01110");
    assert_false(image_copies_is_pulling(f.d, f.n[1].key, key));
    assert_true(image_copies_is_pulling(f.d, f.n[2].key, key));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(image_is_copied_again_when_a_holder_is_down_drained_or_removed),
        TEST(rollback_target_is_kept_until_the_service_is_removed),
        TEST(image_from_a_registry_is_copied_to_the_nodes_that_can_run_it),
        TEST(each_service_of_a_shared_image_gets_its_copies),
        TEST(node_of_another_platform_pulls_only_if_the_service_lists_it),
        TEST(service_without_tasks_is_pulled_once_with_its_credentials),
        TEST(tag_that_a_worker_has_pulled_is_pulled_by_a_second_node),
        TEST(version_before_the_previous_one_is_released_if_a_registry_has_it),
        TEST(tag_is_copied_only_by_its_digest_in_the_table_of_names),
        TEST(service_needs_the_only_holder_until_its_tag_is_copied_by_its_digest),
        TEST(service_needs_no_holder_of_an_image_from_a_registry),
        TEST(paused_drained_and_full_nodes_get_no_copy),
        TEST(image_is_copied_to_its_architecture),
        TEST(node_with_a_task_of_the_service_is_preferred),
        TEST(failed_calls_are_repeated_with_backoff),
        TEST(one_full_node_is_reported_while_no_node_takes_the_copy),
        TEST(refused_copy_of_an_image_from_a_registry_is_not_reported),
        TEST(node_without_a_session_is_told_once_when_it_returns),
        TEST(retries_end_when_the_node_is_down),
        TEST(transfers_are_limited_and_a_new_leader_completes_them),
        TEST(change_that_needs_no_other_image_calls_no_node),
        TEST(nodes_of_the_old_tasks_fetch_the_image_of_an_update_once_a_node_has_it),
        TEST(failed_prefetch_is_not_repeated),
        TEST(node_that_the_update_excludes_does_not_prefetch),
        TEST(image_of_a_withdrawn_update_is_not_prefetched),
        TEST(new_leader_prefetches_and_another_platform_gets_the_credentials),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
