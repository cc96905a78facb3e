/* SPDX-License-Identifier: Apache-2.0
 * Which of its unused images the leader allows a node to remove. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/session.h"
#include "manager/view/stack/stack.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/sim/model.h"

#define HEX(s)   s s s s s s s s
#define MANIFEST "sha256:" HEX("aaaa0000")
#define ID       "sha256:" HEX("bbbb1111")
#define INDEX    "sha256:" HEX("cccc2222")
#define NAME     "docker.io/library/web:latest"
#define TEXT(s)  ((char[]){ s })

enum { MANAGER, MANAGER_2, WORKER, WORKER_2, NODES };

static struct {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    uint64_t node[NODES];
    bool superseded; /* the request is for a superseded build */
} f;

static int setup(void **state)
{

    (void)state;
    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    for (unsigned i = 0; i < NODES; i++) {
        struct txn *x;

        f.node[i] = model_node(&f.m, (const char *[]){ "m1", "m2", "w1", "w2" }[i], 1, 1);
        x = model_begin(&f.m);
        txn_edit_node(x, view_node(f.m.view, f.node[i]))->role =
            i < WORKER ? SWARM__V1__NODE_ROLE__MANAGER : SWARM__V1__NODE_ROLE__WORKER;
        model_commit(&f.m, x);
    }
    f.d = dispatcher_new(&(struct dispatcher_options){ .loop = &f.loop, .view = f.m.view });
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (unsigned i = 0; i < NODES; i++) /* only a leading dispatcher frees its sessions */
        session_free(session_get(f.d, f.node[i]));
    dispatcher_free(f.d);
    model_fini(&f.m);
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    return uv_loop_close(&f.loop);
}

/* The node has a session and lists the image, with its tag if @named. */
static struct session *holds(unsigned node, bool named)
{
    struct session *s = session_get(f.d, f.node[node]);

    pb_free(s->said);
    s->said = pb_new(&swarm__v1__node_description__descriptor);
    assert_int_equal(pb_add(&s->said->n_images, &s->said->images, sw_strdup(MANIFEST)), 0);
    if (named)
        assert_int_equal(pb_add(&s->said->n_images, &s->said->images, sw_strdup(NAME)), 0);
    s->up = true;
    return s;
}

static bool may_remove(unsigned node, bool in_registry)
{
    Swarm__V1__ReleaseImagesRequest req = SWARM__V1__RELEASE_IMAGES_REQUEST__INIT;
    Swarm__V1__UnusedImage image = SWARM__V1__UNUSED_IMAGE__INIT;
    protobuf_c_boolean removable[RELEASE_IMAGES_MAX];
    struct session *s = holds(node, true);
    struct sw_err err;

    image.manifest = TEXT(MANIFEST);
    image.digests = (char *[]){ TEXT(ID), TEXT(MANIFEST), TEXT(INDEX) };
    image.n_digests = 3;
    image.names = (char *[]){ TEXT(NAME) };
    image.n_names = f.superseded ? 0 : 1;
    image.untagged_build = req.superseded = f.superseded;
    image.in_registry = in_registry;
    req.images = (Swarm__V1__UnusedImage *[]){ &image };
    req.n_images = 1;
    assert_int_equal(release_images(f.d, s->node, &req, removable, &err), 0);
    return removable[0];
}

/* The fake sessions have no stream, so they must be down while the view changes. */
static void detach_all(void)
{
    sw_list_each(l, &f.d->sessions) sw_list_entry(l, struct session, link)->up = false;
}

static bool is_kept_for(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&f.m, VIEW_SERVICE, s);
    bool kept = !may_remove(WORKER, true);

    detach_all();
    model_delete(&f.m, key);
    return kept;
}

static Swarm__V1__Service *service_of(const char *image)
{
    Swarm__V1__Service *s = build_service("s", 0);

    build_image(s, image);
    return s;
}

static void every_form_of_reference_keeps_the_image(void **state)
{
    static const char *const same[] = {
        "web", "web:latest",    NAME,           "web:2@" MANIFEST, "x/y@" INDEX,
        ID,    HEX("bbbb1111"), "bbbb1111bbbb",
    };
    static const char *const other[] = { "web:2", "x/web", "web@sha256:" HEX("dddd3333"), "bbbb2" };
    Swarm__V1__Service *s;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(same); i++)
        assert_true(is_kept_for(service_of(same[i])));
    for (size_t i = 0; i < SW_ARRAY_LEN(other); i++)
        assert_false(is_kept_for(service_of(other[i])));
    s = service_of("web:2");
    assert_int_equal(pb_set_string(&s->spec->task->container->image_digest, MANIFEST), 0);
    assert_true(is_kept_for(s));
}

static void an_image_mount_keeps_the_image(void **state)
{
    Swarm__V1__Service *s = service_of("other");
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    (void)state;
    mount->type = SWARM__V1__MOUNT__TYPE__IMAGE;
    assert_int_equal(pb_set_string(&mount->source, "web"), 0);
    assert_int_equal(pb_add(&c->n_mounts, &c->mounts, mount), 0);
    assert_true(is_kept_for(s));
}

static void the_previous_specification_keeps_the_image(void **state)
{
    Swarm__V1__Service *s = service_of("web:2");
    Swarm__V1__Service *before = service_of("web");

    (void)state;
    s->previous_spec = sw_steal(before->spec);
    pb_free(before);
    assert_true(is_kept_for(s));
}

static void a_good_revision_of_a_stack_keeps_the_image(void **state)
{
    char *images[] = { TEXT("web:2 " MANIFEST) };
    Swarm__V1__Stack s = SWARM__V1__STACK__INIT;
    struct txn *x = model_begin(&f.m);

    (void)state;
    s.n_images = 1;
    s.images = images;
    resource_put(x, f.m.view, RESOURCE_STACK, "shop", &s);
    model_commit(&f.m, x);
    assert_false(may_remove(WORKER, true));
    detach_all();
    s.n_images = 0;
    x = model_begin(&f.m);
    resource_put(x, f.m.view, RESOURCE_STACK, "shop", &s);
    model_commit(&f.m, x);
    assert_true(may_remove(WORKER, true));
}

static void the_target_of_an_automatic_rollback_keeps_the_image(void **state)
{
    Swarm__V1__Service *s = service_of("web:3");
    Swarm__V1__Service *working = service_of("web");

    (void)state;
    s->update_attempt = pb_new(&swarm__v1__update_attempt__descriptor);
    s->update_attempt->spec_version = s->spec_version;
    s->update_attempt->working_spec = sw_steal(working->spec);
    pb_free(working);
    assert_true(is_kept_for(s));
}

static void the_last_copy_goes_only_if_a_registry_has_the_image(void **state)
{
    (void)state;
    assert_false(may_remove(WORKER, false));
    assert_true(may_remove(WORKER, true));
}

static void of_the_last_two_copies_only_one_is_released(void **state)
{
    (void)state;
    holds(WORKER_2, false);
    assert_true(may_remove(WORKER, false));
    assert_false(may_remove(WORKER_2, false));
    assert_true(may_remove(WORKER, false));
    /* If the first node still lists the image after this long, it has not removed it. */
    sw_list_each(l, &f.d->sessions) sw_list_entry(l, struct session, link)->released.until_ns -=
        RELEASE_PENDING_S * SW_NS_PER_S;
    assert_true(may_remove(WORKER_2, false));
}

static void a_copy_on_a_node_without_a_session_does_not_count(void **state)
{
    (void)state;
    holds(WORKER_2, true)->up = false;
    assert_false(may_remove(WORKER, false));
}

static void a_manager_keeps_a_tag_that_no_other_manager_has(void **state)
{
    (void)state;
    holds(WORKER, true);
    holds(MANAGER_2, false);
    assert_false(may_remove(MANAGER, false));
    holds(MANAGER_2, true);
    assert_true(may_remove(MANAGER, false));
}

static void a_node_without_a_session_is_refused(void **state)
{
    const Swarm__V1__ReleaseImagesRequest req = SWARM__V1__RELEASE_IMAGES_REQUEST__INIT;
    struct sw_err err;

    (void)state;
    assert_int_equal(release_images(f.d, f.node[WORKER], &req, NULL, &err), SW_E_UNAVAILABLE);
    assert_int_equal(release_images(f.d, 0, &req, NULL, &err), SW_E_UNAVAILABLE);
}

/* @earlier: owned. */
static Swarm__V1__Service *service_with_history(Swarm__V1__Service *earlier)
{
    Swarm__V1__Service *s = service_of("other");
    Swarm__V1__SpecHistoryEntry *e = pb_new(&swarm__v1__spec_history_entry__descriptor);
    struct sw_buf bytes = SW_BUF_INIT;

    assert_int_equal(pb_pack(earlier->spec, &bytes), 0);
    pb_set_bytes(&e->spec, bytes.data, bytes.len);
    pb_add(&s->n_spec_history, &s->spec_history, e);
    sw_buf_fini(&bytes);
    pb_free(earlier);
    return s;
}

static void a_superseded_build_goes_only_if_nothing_refers_to_it(void **state)
{
    Swarm__V1__Service *mounting = service_of("other");
    Swarm__V1__ContainerSpec *c = mounting->spec->task->container;

    (void)state;
    pb_add(&c->n_mounts, &c->mounts, pb_new(&swarm__v1__mount__descriptor));
    c->mounts[0]->type = SWARM__V1__MOUNT__TYPE__IMAGE;
    pb_set_string(&c->mounts[0]->source, "web@" MANIFEST);
    f.superseded = true;
    assert_true(is_kept_for(service_of("staging@" MANIFEST)));
    assert_true(is_kept_for(service_with_history(service_of("web@" MANIFEST))));
    assert_true(is_kept_for(service_with_history(mounting)));
    assert_true(may_remove(WORKER, false));
}

static void a_restore_changes_the_state_id(void **state)
{
    const uint64_t before = release_state_id(f.m.view);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(f.m.view, VIEW_CLUSTER, 0));

    (void)state;
    c->restored_ns = before + 1;
    model_commit(&f.m, x);
    assert_int_not_equal(release_state_id(f.m.view), before);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(every_form_of_reference_keeps_the_image),
        TEST(an_image_mount_keeps_the_image),
        TEST(the_previous_specification_keeps_the_image),
        TEST(a_good_revision_of_a_stack_keeps_the_image),
        TEST(the_target_of_an_automatic_rollback_keeps_the_image),
        TEST(the_last_copy_goes_only_if_a_registry_has_the_image),
        TEST(of_the_last_two_copies_only_one_is_released),
        TEST(a_copy_on_a_node_without_a_session_does_not_count),
        TEST(a_manager_keeps_a_tag_that_no_other_manager_has),
        TEST(a_node_without_a_session_is_refused),
        TEST(a_superseded_build_goes_only_if_nothing_refers_to_it),
        TEST(a_restore_changes_the_state_id),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
