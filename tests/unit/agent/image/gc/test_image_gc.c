/* SPDX-License-Identifier: Apache-2.0
 * Garbage collection in a real store, with a fake disk, clock and leader. Needs root. */
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include <cmocka.h>

#include "agent/image/gc/gc.h"
#include "agent/image/gc/needed.h"
#include "agent/image/op.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"
#include "tests/lib/test_clock.h"
#include "tests/unit/agent/image/store_fixture.h"

#define FILE_BYTES 100000 /* so an image takes a little over 200 kB, as a blob and unpacked */
#define DISK_BYTES 4000000
#define TICK_MS    5000
#define MIN_AGE_MS 60000
#define STATE_ID   7

#define DEPLOY_WAIT_MS UINT64_C(86400000)

static struct world {
    struct image_swarm swarm;
    struct image_gc *gc;
    unsigned used_percent;
    unsigned threshold_percent;
    uint64_t state_id;
    bool no_leader;
    unsigned requests;
    struct sw_rpc_call call; /* call.done is set while the leader owes a reply */
    Swarm__V1__ReleaseImagesRequest *request;
    bool done;
    int code;
    unsigned removed;
} w;

int __wrap_statvfs(const char *path, struct statvfs *fs);
void __wrap_sw_rpc_stream_cancel(struct sw_rpc_stream *s);
void __wrap_sw_rpc_reply_msg(struct sw_rpc_stream *s, const ProtobufCMessage *m);

void __wrap_sw_rpc_reply_msg(struct sw_rpc_stream *s, const ProtobufCMessage *m)
{
    (void)s;
    (void)m;
}

int __wrap_statvfs(const char *path, struct statvfs *fs)
{
    (void)path;
    *fs = (struct statvfs){ .f_frsize = 1, .f_blocks = DISK_BYTES };
    fs->f_bfree = fs->f_bavail = DISK_BYTES / 100 * (100 - w.used_percent);
    return 0;
}

void __wrap_sw_rpc_stream_cancel(struct sw_rpc_stream *s)
{
    (void)s;
    w.call.done = NULL;
}

static int ask_leader(void *arg, const struct sw_rpc_call *call, struct sw_err *err)
{
    (void)arg;
    w.requests++;
    if (w.no_leader)
        return sw_err_set(err, SW_E_UNAVAILABLE, "no leader");
    w.call = *call;
    *call->handle = (struct sw_rpc_stream *)&w;
    pb_free(w.request);
    w.request = pb_clone(call->msg);
    return 0;
}

static void on_removed(void *arg)
{
    (void)arg;
}

static void on_collected(void *arg, const struct image_gc_result *result, const struct sw_err *err)
{
    (void)arg;
    w.done = true;
    w.code = err != NULL ? err->code : 0;
    w.removed = result->images;
}

static void start_gc(struct fixture *f)
{
    const struct image_gc_options o = { .swarm = &w.swarm,
                                        .threshold_percent = w.threshold_percent,
                                        .superseded_min_age_ns = MIN_AGE_MS * SW_NS_PER_MS,
                                        .min_age_ns = MIN_AGE_MS * SW_NS_PER_MS,
                                        .on_removed = on_removed };

    w.swarm =
        (struct image_swarm){ .loop = &f->loop, .ask_leader = ask_leader, .images = f->store };
    w.gc = image_gc_new(&o);
}

static void stop_gc(void)
{
    image_gc_stop(w.gc);
    image_gc_free(w.gc);
}

static int setup(void **state)
{
    memset(&w, 0, sizeof(w));
    w.threshold_percent = 85;
    w.state_id = STATE_ID;
    test_clock_reset();
    assert_int_equal(fixture_setup(state), 0);
    start_gc(*state);
    return 0;
}

static int teardown(void **state)
{
    stop_gc();
    pb_free(w.request);
    return fixture_teardown(state);
}

static void settle(struct fixture *f)
{
    while (f->store->writing || f->store->sweeping || !sw_list_empty(&f->store->ops))
        uv_run(&f->loop, UV_RUN_ONCE);
}

static void pass(struct fixture *f, uint64_t ms)
{
    settle(f);
    for (; ms > MIN_AGE_MS; ms -= MIN_AGE_MS) /* one call fires a limited number of timers */
        test_clock_pass(MIN_AGE_MS);
    test_clock_pass(ms);
}

/* Stores the image "<name>:1", as a user or as a fetch for a task does. */
static void store(struct fixture *f, char name, bool automatic)
{
    static char data[FILE_BYTES];
    const struct entry entry = { 'f', "data", memset(data, name, sizeof(data)), sizeof(data), 0 };
    struct bytes layer = make_tar(&entry, 1, PLAIN);
    struct bytes config = image_json(&layer, 1, "{}");
    char tags[16];

    (void)snprintf(tags, sizeof(tags), "[\"%c:1\"]", name);
    assert_int_equal(image_load(f->store, &f->op, NULL, &fixture_cb, f, &f->err), 0);
    f->op->automatic = automatic;
    feed(f, docker_archive(&layer, 1, config.p, tags, PLAIN));
    assert_int_equal(f->err.code, 0);
    free(layer.p);
    free(config.p);
    pass(f, 1);
}

static void fetch(struct fixture *f, const char *names)
{
    for (; *names != '\0'; names++)
        store(f, *names, true);
}

static const struct image *find(struct fixture *f, char name)
{
    const struct image *img = NULL;

    (void)image_find(f->store, (char[]){ name, ':', '1', '\0' }, &img, &f->err);
    return img;
}

static const char *present(struct fixture *f)
{
    static char names[27];
    size_t n = 0;

    for (char name = 'a'; name <= 'z'; name++)
        if (find(f, name) != NULL)
            names[n++] = name;
    names[n] = '\0';
    return names;
}

/* The leader allows all images but those whose letter is in @kept. */
static void reply(struct fixture *f, const char *kept)
{
    Swarm__V1__ReleaseImagesReply m = SWARM__V1__RELEASE_IMAGES_REPLY__INIT;
    struct sw_rpc_call call = w.call;
    struct sw_buf bytes = SW_BUF_INIT;
    protobuf_c_boolean removable[64];

    assert_non_null(call.done);
    for (; m.n_removable < w.request->n_images; m.n_removable++) {
        const Swarm__V1__UnusedImage *img = w.request->images[m.n_removable];

        removable[m.n_removable] =
            img->n_names == 0 || strchr(kept, img->names[0][strlen("docker.io/library/")]) == NULL;
    }
    m.state_id = w.state_id;
    m.removable = removable;
    assert_int_equal(pb_pack(&m, &bytes), 0);
    w.call.done = NULL;
    call.done(bytes.data, bytes.len, NULL, call.arg);
    sw_buf_fini(&bytes);
    settle(f);
}

static void restart(struct fixture *f)
{
    stop_gc();
    close_store(f);
    open_store(f);
    start_gc(f);
}

static void collect(struct fixture *f)
{
    struct image_gc_run *run;

    assert_int_equal(image_gc_collect(w.gc, false, &run, on_collected, NULL, &f->err), 0);
    pass(f, 0);
}

static void nothing_is_asked_at_the_threshold(void **state)
{
    struct fixture *f = *state;

    fetch(f, "ab");
    w.used_percent = 85;
    pass(f, 2 * MIN_AGE_MS);
    assert_int_equal(w.requests, 0);
}

static void least_recently_used_images_go_until_the_target_is_reached(void **state)
{
    struct fixture *f = *state;

    fetch(f, "abcde");
    image_touch(f->store, find(f, 'a')->id);
    pass(f, 2 * MIN_AGE_MS);
    w.used_percent = 88; /* 320 kB above 80 % */
    pass(f, TICK_MS);
    reply(f, "b");
    assert_string_equal(present(f), "abe");
}

static void a_recently_used_image_is_not_a_candidate(void **state)
{
    struct fixture *f = *state;

    fetch(f, "a");
    w.used_percent = 99;
    f->user = "container";
    pass(f, 2 * MIN_AGE_MS);
    f->user = NULL;
    pass(f, MIN_AGE_MS - 2 * TICK_MS);
    assert_int_equal(w.requests, 0);
    pass(f, 3 * TICK_MS);
    reply(f, "");
    assert_string_equal(present(f), "");
}

static void images_that_a_user_stored_or_tagged_are_kept(void **state)
{
    struct fixture *f = *state;
    struct image_ref ref;

    store(f, 'a', false);
    fetch(f, "abcde");
    store(f, 'b', false);
    assert_int_equal(image_ref_parse(&ref, "mine:1", &f->err), 0);
    assert_int_equal(image_tag(f->store, "c:1", &ref, NULL, NULL, &f->err), 0);
    image_mark_result(f->store, find(f, 'd')->id);
    collect(f);
    reply(f, "");
    assert_string_equal(present(f), "abcd");
    assert_true(w.done && w.code == 0);
    assert_int_equal(w.removed, 1);
}

static void origin_and_last_use_survive_a_restart(void **state)
{
    struct fixture *f = *state;

    store(f, 'u', false);
    fetch(f, "ab");
    image_touch(f->store, find(f, 'a')->id);
    restart(f);
    collect(f);
    assert_int_equal(w.request->n_images, 2);
    assert_string_equal(w.request->images[0]->names[0], "docker.io/library/b:1");
    assert_string_equal(w.request->images[1]->names[0], "docker.io/library/a:1");
}

static void an_image_that_is_used_again_before_the_reply_is_kept(void **state)
{
    struct fixture *f = *state;

    fetch(f, "a");
    collect(f);
    f->user = "container";
    reply(f, "");
    assert_string_equal(present(f), "a");
}

static void nothing_is_removed_without_a_leader(void **state)
{
    struct fixture *f = *state;

    fetch(f, "a");
    w.no_leader = true;
    w.used_percent = 99;
    pass(f, MIN_AGE_MS + 3600 * 1000);
    assert_string_equal(present(f), "a");
    assert_in_range(w.requests, 12, 20); /* every five minutes in the end */
    collect(f);
    assert_int_equal(w.code, SW_E_UNAVAILABLE);
}

static void a_reply_of_the_wrong_length_removes_nothing(void **state)
{
    struct fixture *f = *state;

    fetch(f, "ab");
    collect(f);
    w.call.done((const uint8_t *)"\x0a\x01\x01", 3, NULL, w.call.arg);
    assert_int_equal(w.code, SW_E_PROTOCOL);
    assert_string_equal(present(f), "ab");
}

static void failed_and_canceled_runs_remove_nothing(void **state)
{
    struct fixture *f = *state;
    const struct sw_err lost = { .code = SW_E_UNAVAILABLE };
    struct image_gc_run *run;

    fetch(f, "ab");
    assert_int_equal(image_gc_collect(w.gc, false, &run, on_collected, NULL, &f->err), 0);
    pass(f, 0);
    assert_non_null(w.call.done);
    image_gc_cancel(run);
    pass(f, 0);
    assert_null(w.call.done);
    assert_false(w.done);

    collect(f);
    w.call.done(NULL, 0, &lost, w.call.arg);
    assert_int_equal(w.code, SW_E_UNAVAILABLE);
    assert_string_equal(present(f), "ab");

    collect(f);
    reply(f, "b");
    assert_string_equal(present(f), "b");
}

static void shutdown_ends_a_run(void **state)
{
    struct fixture *f = *state;

    fetch(f, "a");
    collect(f);
    image_gc_stop(w.gc);
    assert_int_equal(w.code, SW_E_CANCELED);
    assert_null(w.call.done);
}

/* Stores the result of a build, with the tag "w:1" if @tagged. */
static const struct image *build(struct fixture *f, char content, bool tagged)
{
    struct image_ref ref;
    struct image *img = NULL;
    const char *by_name;

    store(f, content, false);
    assert_int_equal(
        store_find(f->store, (char[]){ content, ':', '1', '\0' }, &img, &by_name, &f->err), 0);
    sw_strs_fini(&img->names);
    img->tagged_ns = 0;
    img->step = sw_strdup(img->id);
    image_mark_result(f->store, img->id);
    assert_int_equal(image_ref_parse(&ref, "w:1", &f->err), 0);
    if (tagged)
        assert_int_equal(image_tag(f->store, img->id, &ref, NULL, NULL, &f->err), 0);
    settle(f);
    return img;
}

/* The leader says that services need only @reference. */
static void keep(struct fixture *f, const char *reference)
{
    Swarm__V1__KeepImagesRequest *m = pb_new(&swarm__v1__keep_images_request__descriptor);
    struct sw_buf bytes = SW_BUF_INIT;

    m->state_id = w.state_id;
    pb_add(&m->n_images, &m->images, pb_new(&swarm__v1__needed_image__descriptor));
    pb_set_string(&m->images[0]->reference, reference);
    assert_int_equal(pb_pack(m, &bytes), 0);
    image_on_keep_call(NULL, bytes.data, bytes.len, w.gc);
    sw_buf_fini(&bytes);
    pb_free(m);
    settle(f);
}

/* Deploys two builds, and waits until the first is old enough. */
static void supersede(struct fixture *f)
{
    keep(f, build(f, 'a', true)->id);
    build(f, 'b', true);
    pass(f, 2 * MIN_AGE_MS);
    keep(f, "w:1");
    pass(f, MIN_AGE_MS - TICK_MS);
    assert_int_equal(w.requests, 0);
    pass(f, 3 * TICK_MS);
}

static void superseded_build_is_removed_from_an_empty_disk(void **state)
{
    struct fixture *f = *state;

    supersede(f);
    assert_true(w.request->superseded);
    assert_int_equal(w.request->n_images, 1);
    reply(f, "");
    assert_int_equal(image_count(f->store), 1);
    assert_string_equal(present(f), "w");
}

static void superseded_build_is_kept_under_an_earlier_leader_and_after_a_restore(void **state)
{
    struct fixture *f = *state;

    supersede(f);
    w.state_id = 0;
    reply(f, "");
    w.state_id = STATE_ID + 1;
    keep(f, "w:1");
    pass(f, 2 * TICK_MS);
    reply(f, "");
    assert_int_equal(image_count(f->store), 2);
}

static void superseded_build_is_kept_with_a_threshold_of_100(void **state)
{
    struct fixture *f = *state;

    w.threshold_percent = 100;
    restart(f);
    supersede(f);
    assert_int_equal(w.requests, 0);
}

static void superseded_build_is_kept_while_a_container_uses_it(void **state)
{
    struct fixture *f = *state;

    f->user = "container";
    supersede(f);
    assert_int_equal(w.requests, 0);
}

static void builds_that_no_service_used_are_kept(void **state)
{
    struct fixture *f = *state;

    build(f, 'a', true);
    build(f, 'b', true);
    pass(f, 2 * DEPLOY_WAIT_MS);
    assert_int_equal(w.requests, 0);
}

static void deployed_build_that_never_had_a_tag_is_kept(void **state)
{
    struct fixture *f = *state;

    keep(f, build(f, 'a', false)->id);
    keep(f, "other:1");
    pass(f, 2 * MIN_AGE_MS);
    assert_int_equal(w.requests, 0);
}

static void build_that_loses_its_tag_before_its_deploy_is_kept_for_a_day(void **state)
{
    struct fixture *f = *state;

    keep(f, build(f, 'a', true)->id);
    build(f, 'b', true);
    build(f, 'c', true);
    restart(f);
    pass(f, DEPLOY_WAIT_MS - TICK_MS);
    assert_int_equal(w.requests, 0);
    pass(f, 3 * TICK_MS);
    reply(f, "");
    assert_int_equal(image_count(f->store), 2);
}

static void superseded_build_that_is_built_again_waits_for_its_deploy(void **state)
{
    struct fixture *f = *state;

    supersede(f);
    image_mark_result(f->store, w.request->images[0]->digests[0]);
    reply(f, "");
    pass(f, 2 * MIN_AGE_MS);
    assert_int_equal(w.requests, 1);
    assert_int_equal(image_count(f->store), 2);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(nothing_is_asked_at_the_threshold),
        TEST(least_recently_used_images_go_until_the_target_is_reached),
        TEST(a_recently_used_image_is_not_a_candidate),
        TEST(images_that_a_user_stored_or_tagged_are_kept),
        TEST(origin_and_last_use_survive_a_restart),
        TEST(an_image_that_is_used_again_before_the_reply_is_kept),
        TEST(nothing_is_removed_without_a_leader),
        TEST(a_reply_of_the_wrong_length_removes_nothing),
        TEST(failed_and_canceled_runs_remove_nothing),
        TEST(shutdown_ends_a_run),
        TEST(superseded_build_is_removed_from_an_empty_disk),
        TEST(superseded_build_is_kept_under_an_earlier_leader_and_after_a_restore),
        TEST(superseded_build_is_kept_with_a_threshold_of_100),
        TEST(superseded_build_is_kept_while_a_container_uses_it),
        TEST(builds_that_no_service_used_are_kept),
        TEST(deployed_build_that_never_had_a_tag_is_kept),
        TEST(build_that_loses_its_tag_before_its_deploy_is_kept_for_a_day),
        TEST(superseded_build_that_is_built_again_waits_for_its_deploy),
    };

    (void)signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
