/* SPDX-License-Identifier: Apache-2.0
 * What the stream tells: everything once, then what changed and nothing else. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/status/visualizer/changes.h"
#include "manager/status/visualizer/feed.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/status/visualizer/dump.h"

struct fixture {
    struct model m;
    struct feed *feed;
    uint64_t node;
    int woken;
};

static int64_t clock_ms(void)
{
    return 1234567;
}

static void on_changed(void *arg)
{
    ((struct fixture *)arg)->woken++;
}

static int setup(void **state)
{
    static struct fixture f;
    struct feed_options o = { .now_ms = clock_ms, .changed = on_changed, .arg = &f };

    memset(&f, 0, sizeof(f));
    model_init(&f.m, 1);
    f.node = model_node(&f.m, "n1", 4000000000ll, 4ll << 30);
    model_run(&f.m);
    o.view = f.m.view;
    f.feed = feed_new(&o);
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    feed_free(f->feed);
    model_fini(&f->m);
    return 0;
}

/* Takes the text. Return: json_decref(). */
static json_t *data(char *text, const char *name)
{
    char head[32];
    char *end;
    json_t *j;

    assert_non_null(text);
    (void)snprintf(head, sizeof(head), "event: %s\ndata: ", name);
    assert_memory_equal(text, head, strlen(head));
    end = strchr(text + strlen(head), '\n');
    assert_non_null(end);
    assert_string_equal(end, "\n\n"); /* one line of data, one empty line */
    *end = '\0';
    j = json_loads(text + strlen(head), 0, NULL);
    assert_non_null(j);
    sw_free(text);
    return j;
}

static json_t *change(struct fixture *f)
{
    char *text = NULL;

    assert_int_equal(feed_change(f->feed, &text), 0);
    return data(text, "change");
}

static void silent(struct fixture *f)
{
    char *text = NULL;

    assert_int_equal(feed_change(f->feed, &text), 0);
    assert_null(text);
}

static size_t count(const json_t *j, const char *key)
{
    return json_array_size(json_object_get(j, key));
}

static const char *text_of(const json_t *j, const char *list, size_t i, const char *key)
{
    return json_string_value(json_object_get(json_array_get(json_object_get(j, list), i), key));
}

static int64_t number(const json_t *j, const char *key)
{
    return json_integer_value(json_object_get(j, key));
}

static void expect_health(struct fixture *f, const char *health)
{
    json_auto_t *j = NULL;

    model_run(&f->m);
    while (feed_judge(f->feed) == FEED_MORE)
        continue;
    j = dump_at(f->feed, FEED_PRESENT);
    if (health == NULL)
        assert_null(text_of(j, "services", 0, "health"));
    else
        assert_string_equal(text_of(j, "services", 0, "health"), health);
}

static void health_follows_the_tasks_without_a_delay(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 2);
    uint64_t key;

    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, MODEL_S(5), 0, 0);
    key = model_create(&f->m, VIEW_SERVICE, s);
    expect_health(f, "working");
    model_report(&f->m, model_in_slot(&f->m, key, 1), SWARM__V1__TASK_STATE__TASK_FAILED);
    expect_health(f, "degraded");
    model_report(&f->m, model_in_slot(&f->m, key, 2), SWARM__V1__TASK_STATE__TASK_FAILED);
    expect_health(f, "failing");
    model_advance(&f->m, MODEL_S(20));
    expect_health(f, "working");
}

static void large_cluster_has_health_only_while_it_is_watched(void **state)
{
    struct fixture *f = *state;
    const uint64_t key = model_create(&f->m, VIEW_SERVICE, build_service("web", 2));
    int woken;

    expect_health(f, "working");
    model_create(&f->m, VIEW_SERVICE, build_service("big", FEED_TASKS_MAX + 1));
    model_run(&f->m);
    model_scale(&f->m, key, 0);
    expect_health(f, NULL);
    woken = f->woken;
    feed_set_watched(f->feed, true);
    assert_int_equal(f->woken, woken + 1);
    expect_health(f, "idle");
}

static void the_state_has_everything(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__Service *s = build_service("web", 2);
    json_t *j;

    build_image(s, "web:1");
    build_reserve(s, 500000000, 1 << 20);
    model_create(&f->m, VIEW_SERVICE, s);
    model_run(&f->m);
    j = dump_at(f->feed, FEED_PRESENT);
    assert_int_equal(number(j, "now"), 1234567);
    assert_int_equal(number(j, "hidden"), 0);
    assert_int_equal(count(j, "nodes"), 1);
    assert_int_equal(count(j, "tasks"), 2);
    assert_string_equal(text_of(j, "nodes", 0, "name"), "n1");
    assert_string_equal(text_of(j, "nodes", 0, "state"), "ready");
    assert_string_equal(text_of(j, "services", 0, "name"), "web");
    assert_string_equal(text_of(j, "tasks", 0, "state"), "running");
    assert_string_equal(text_of(j, "tasks", 0, "image"), "web:1");
    assert_int_equal(number(json_array_get(json_object_get(j, "tasks"), 0), "cpus"), 500000000);
    assert_true(count(j, "changes") > 0); /* what happened before anybody looked is there too */
    json_decref(j);
}

static void a_change_has_only_what_changed(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 50));
    json_t *j;

    model_run(&f->m);
    feed_forget(f->feed);
    silent(f);
    f->woken = 0;
    model_report(&f->m, model_in_slot(&f->m, web, 7), TASK_STATE(FAILED));
    assert_true(f->woken > 0);
    j = change(f);
    assert_int_equal(count(j, "tasks"), 1);
    assert_int_equal(count(j, "nodes"), 0);
    assert_int_equal(count(j, "services"), 0);
    assert_int_equal(count(j, "changes"), 1);
    assert_string_equal(text_of(j, "tasks", 0, "state"), "failed");
    assert_string_equal(text_of(j, "changes", 0, "name"), "web.7");
    assert_string_equal(text_of(j, "changes", 0, "to"), "failed");
    json_decref(j);
    silent(f);
}

static void what_is_deleted_is_told_by_its_key(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 0));
    json_t *j;

    feed_forget(f->feed);
    model_delete(&f->m, web);
    j = change(f);
    assert_int_equal(count(j, "gone"), 1);
    assert_int_equal(json_integer_value(json_array_get(json_object_get(j, "gone"), 0)), web);
    assert_string_equal(text_of(j, "changes", 0, "to"), "removed");
    json_decref(j);
}

static void tasks_of_a_removed_service_keep_its_name(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 1));
    uint64_t task;
    json_t *j;

    model_run(&f->m);
    task = model_in_slot(&f->m, web, 1);
    model_delete(&f->m, web);
    feed_forget(f->feed);
    model_report(&f->m, task, TASK_STATE(SHUTDOWN));
    j = change(f);
    assert_string_equal(text_of(j, "changes", 0, "name"), "web.1");
    json_decref(j);
}

static void a_task_on_its_way_is_one_entry(void **state)
{
    struct fixture *f = *state;
    uint64_t web = model_create(&f->m, VIEW_SERVICE, build_service("web", 1));
    json_t *j;
    int64_t id;

    model_settle(&f->m);
    feed_forget(f->feed);
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(PREPARING));
    j = change(f);
    assert_int_equal(count(j, "changes"), 1);
    id = number(json_array_get(json_object_get(j, "changes"), 0), "id");
    json_decref(j);
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(STARTING));
    model_report(&f->m, model_in_slot(&f->m, web, 1), TASK_STATE(RUNNING));
    j = change(f);
    assert_int_equal(count(j, "changes"), 1);
    assert_int_equal(number(json_array_get(json_object_get(j, "changes"), 0), "id"), id);
    assert_string_equal(text_of(j, "changes", 0, "to"), "running");
    json_decref(j);
}

static void the_list_of_changes_is_bounded(void **state)
{
    struct fixture *f = *state;
    json_t *j;

    model_create(&f->m, VIEW_SERVICE, build_service("web", 3 * CHANGES_MAX));
    model_run(&f->m);
    j = dump_at(f->feed, FEED_PRESENT);
    assert_int_equal(count(j, "changes"), CHANGES_MAX);
    json_decref(j);
}

static void too_much_at_once_asks_for_the_whole_state(void **state)
{
    struct fixture *f = *state;

    model_create(&f->m, VIEW_SERVICE, build_service("web", FEED_DIRTY_MAX + 1));
    model_run(&f->m);
    assert_true(feed_overflowed(f->feed));
    feed_forget(f->feed);
    assert_false(feed_overflowed(f->feed));
    silent(f);
}

static void the_state_is_bounded_and_says_what_is_missing(void **state)
{
    struct fixture *f = *state;
    json_t *j;

    model_create(&f->m, VIEW_SERVICE, build_service("web", FEED_TASKS_MAX + 5));
    model_run(&f->m);
    j = dump_at(f->feed, FEED_PRESENT);
    assert_int_equal(count(j, "tasks"), FEED_TASKS_MAX);
    assert_int_equal(number(j, "hidden"), 5);
    json_decref(j);
}

static void a_restored_snapshot_asks_for_the_whole_state(void **state)
{
    struct fixture *f = *state;

    f->woken = 0;
    view_told_reset(f->m.view);
    assert_int_equal(f->woken, 1);
    assert_true(feed_overflowed(f->feed));
}

static void a_new_leader_is_told(void **state)
{
    struct fixture *f = *state;
    json_t *j;

    feed_set_raft(f->feed, 1, 0xffffffffffffffff); /* more than a browser's number holds */
    j = change(f);
    assert_string_equal(json_string_value(json_object_get(j, "leader")), "18446744073709551615");
    assert_string_equal(json_string_value(json_object_get(j, "self")), "1");
    json_decref(j);
    feed_set_raft(f->feed, 1, 0xffffffffffffffff);
    silent(f);
    feed_set_raft(f->feed, 1, 0);
    j = change(f);
    assert_string_equal(json_string_value(json_object_get(j, "leader")), "");
    json_decref(j);
    silent(f);
}

static void usage_is_told_when_it_moved(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__NodeUsage usage = SWARM__V1__NODE_USAGE__INIT;
    Swarm__V1__FileSystemUsage fs = SWARM__V1__FILE_SYSTEM_USAGE__INIT;
    json_t *j;

    usage.node = f->node;
    usage.nano_cpus = 1000000000;
    feed_set_usage(f->feed, &usage);
    j = change(f);
    assert_int_equal(count(j, "nodes"), 1);
    assert_int_equal(number(json_array_get(json_object_get(j, "nodes"), 0), "usedCpus"),
                     1000000000);
    json_decref(j);
    usage.nano_cpus = 1010000000; /* a four hundredth */
    feed_set_usage(f->feed, &usage);
    silent(f);
    fs.size_bytes = 500;
    usage.file_systems = (Swarm__V1__FileSystemUsage *[]){ &fs };
    usage.n_file_systems = 1;
    feed_set_usage(f->feed, &usage);
    j = change(f);
    assert_int_equal(count(json_array_get(json_object_get(j, "nodes"), 0), "disks"), 1);
    json_decref(j);
    feed_set_usage(f->feed, &usage);
    silent(f);
    usage.node = 999999; /* no such node */
    feed_set_usage(f->feed, &usage);
    silent(f);
}

static void expect_volume_of_db(struct fixture *f, void (*record)(struct fixture *f))
{
    Swarm__V1__Service *s = build_service("db", 2);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);
    json_auto_t *expected =
        json_pack("[{s:s,s:I,s:s}]", "name", "data", "node", (json_int_t)f->node, "hostname", "n1");
    json_auto_t *j = NULL;

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    assert_int_equal(pb_set_string(&m->source, "data"), 0);
    assert_int_equal(pb_add(&c->n_mounts, &c->mounts, m), 0);
    (void)model_create(&f->m, VIEW_SERVICE, s);
    feed_forget(f->feed);
    record(f);
    j = change(f);
    assert_true(json_equal(
        json_object_get(json_array_get(json_object_get(j, "services"), 0), "volumes"), expected));
}

static void run_tasks(struct fixture *f)
{
    model_run(&f->m);
}

static void service_is_sent_again_when_its_volume_gets_a_node(void **state)
{
    expect_volume_of_db(*state, run_tasks);
}

int main(void)
{
#define CASE(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
    const struct CMUnitTest tests[] = {
        CASE(the_state_has_everything),
        CASE(health_follows_the_tasks_without_a_delay),
        CASE(large_cluster_has_health_only_while_it_is_watched),
        CASE(a_change_has_only_what_changed),
        CASE(what_is_deleted_is_told_by_its_key),
        CASE(tasks_of_a_removed_service_keep_its_name),
        CASE(a_task_on_its_way_is_one_entry),
        CASE(the_list_of_changes_is_bounded),
        CASE(too_much_at_once_asks_for_the_whole_state),
        CASE(the_state_is_bounded_and_says_what_is_missing),
        CASE(a_restored_snapshot_asks_for_the_whole_state),
        CASE(a_new_leader_is_told),
        CASE(usage_is_told_when_it_moved),
        CASE(service_is_sent_again_when_its_volume_gets_a_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
