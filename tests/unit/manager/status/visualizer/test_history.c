/* SPDX-License-Identifier: Apache-2.0
 * The history across a restart of the manager, and crash loops in the list of changes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "manager/status/visualizer/changes.h"
#include "manager/status/visualizer/history_file.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/status/visualizer/dump.h"

static struct model m;
static struct feed *feed;
static int64_t restart_ms; /* the clock never shows less: the log is replayed at this time */
static struct sw_buf saved;
static uint64_t web;
static struct sw_err err;

static int64_t now_ms(void)
{
    return SW_MAX(m.now_ns / 1000000, restart_ms);
}

static void on_changed(void *arg)
{
    (void)arg;
}

/* The model is deterministic, so the same steps after this give the same log. */
static void start_manager(void)
{
    model_init(&m, 1);
    feed = feed_new(&(struct feed_options){ m.view, now_ms, on_changed, NULL });
}

static void stop_manager(void)
{
    feed_free(feed);
    model_fini(&m);
}

static void restart_manager(int after_s)
{
    restart_ms = now_ms() + after_s * 1000;
    stop_manager();
    start_manager();
}

static int setup(void **state)
{
    (void)state;
    restart_ms = 0;
    start_manager();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    stop_manager();
    sw_buf_fini(&saved);
    return 0;
}

static void pass(int seconds)
{
    model_run(&m);
    if (restart_ms == 0)
        (void)feed_judge(feed);
    model_advance(&m, MODEL_S(seconds));
    model_run(&m);
}

static void deploy(uint64_t replicas)
{
    (void)model_node(&m, "n1", 4000000000ll, 4ll << 30);
    web = model_create(&m, VIEW_SERVICE, build_service("web", replicas));
    pass(10);
}

static void crash(uint64_t slot, int times)
{
    while (times-- > 0) {
        model_report(&m, model_in_slot(&m, web, slot), TASK_STATE(FAILED));
        pass(10);
    }
}

static json_t *member_at(int64_t at_ms, const char *key)
{
    json_auto_t *state = dump_at(feed, at_ms);

    return json_incref(json_object_get(state, key));
}

static int64_t number(const json_t *list, size_t i, const char *key)
{
    return json_integer_value(json_object_get(json_array_get(list, i), key));
}

static const char *text(const json_t *list, size_t i, const char *key)
{
    return json_string_value(json_object_get(json_array_get(list, i), key));
}

static int64_t kept_ms(void)
{
    json_auto_t *kept = member_at(FEED_PRESENT, "kept");

    return json_integer_value(kept);
}

/* Return: "NAME TO [FAILURES]" for each change, oldest first. */
static const char *changes(void)
{
    static char out[4096];
    json_auto_t *list = member_at(FEED_PRESENT, "changes");
    int n = 0;

    out[0] = '\0';
    for (size_t i = 0; i < json_array_size(list); i++)
        n += sprintf(out + n, "%s%s %s [%d]", i > 0 ? ", " : "", text(list, i, "name"),
                     text(list, i, "to"), (int)number(list, i, "failures"));
    return out;
}

static void assert_same_at(int64_t at_ms, const char *key, const json_t *expected)
{
    json_auto_t *list = member_at(at_ms, key);

    assert_true(json_array_size(expected) > 0);
    assert_true(json_equal(list, expected));
}

/* ---- crash loops ----------------------------------------------------------------------------- */

static void crash_loop_takes_one_entry_and_displaces_nothing(void **state)
{
    json_auto_t *event = NULL;
    char *sent;

    (void)state;
    deploy(1);
    crash(1, 1);
    assert_string_equal(changes(),
                        "n1 joined [0], web created [0], web.1 failed [1], web.1 running [0]");
    feed_forget(feed);
    crash(1, 1);
    assert_int_equal(feed_change(feed, &sent), 0);
    event = json_loads(strchr(sent, '{'), 0, NULL);
    sw_free(sent);
    assert_int_equal(json_array_size(json_object_get(event, "changeIds")), 3);
    crash(1, 2 * CHANGES_MAX - 2);
    assert_string_equal(changes(), "n1 joined [0], web created [0], web.1 running [128]");
}

static void replicas_share_the_entry_until_the_loop_is_over(void **state)
{
    (void)state;
    deploy(3);
    for (int i = 0; i < 5; i++) {
        crash(1, 1);
        crash(2, 1);
    }
    assert_string_equal(changes(),
                        "n1 joined [0], web created [0], web.3 running [0], web.2 running [10]");
    pass(FAILURES_WINDOW_MS / 1000 + 1);
    crash(2, 1);
    assert_non_null(strstr(changes(), "web.2 running [10], web.2 failed [1], web.2 running [0]"));
}

static void exit_0(int times, int seconds_each)
{
    while (times-- > 0) {
        model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(COMPLETE));
        pass(5); /* the restart delay */
        pass(seconds_each - 5);
    }
}

static void expect_one_entry_with_exits(int64_t exits)
{
    json_auto_t *list = member_at(FEED_PRESENT, "changes");

    assert_string_equal(changes(), "n1 joined [0], web created [0], web.1 running [0]");
    assert_int_equal(number(list, 2, "exits"), exits);
}

static void restarts_after_exit_0_take_one_entry_whether_rapid_or_not(void **state)
{
    (void)state;
    deploy(1);
    pass(40);
    exit_0(CHANGES_MAX, 120);
    expect_one_entry_with_exits(CHANGES_MAX);
    exit_0(CHANGES_MAX, 6);
    expect_one_entry_with_exits(2 * CHANGES_MAX);
}

static void count_of_exits_survives_a_restart_of_the_manager(void **state)
{
    (void)state;
    deploy(1);
    exit_0(3, 6);
    assert_int_equal(feed_save(feed, &saved), 0);
    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, 0, &err), 0);
    deploy(1);
    exit_0(4, 6);
    expect_one_entry_with_exits(4);
}

/* ---- restarts -------------------------------------------------------------------------------- */

static void replay_completes_the_saved_history_without_repeating_it(void **state)
{
    json_auto_t *early = NULL;
    json_auto_t *late = NULL;
    json_auto_t *problems = NULL;
    json_auto_t *spans = NULL;
    int64_t begin_ms = kept_ms(), early_ms, saved_ms;

    (void)state;
    deploy(1);
    early_ms = now_ms() - 2000;
    crash(1, 3);
    saved_ms = now_ms();
    assert_int_equal(feed_save(feed, &saved), 0);
    crash(1, 1); /* the manager is killed before it saves this */
    early = member_at(early_ms, "tasks");
    late = member_at(saved_ms + 2000, "tasks");
    problems = member_at(saved_ms - 2000, "problems");

    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, 0, &err), 0);
    deploy(1);
    assert_int_equal(kept_ms(), restart_ms); /* the view is older than the history */
    assert_int_equal(feed_save(feed, &saved), FEED_BEHIND);
    crash(1, 4);
    assert_int_equal(kept_ms(), begin_ms);
    assert_same_at(early_ms, "tasks", early);
    assert_same_at(saved_ms + 2000, "tasks", late);
    assert_same_at(saved_ms - 2000, "problems", problems);
    assert_string_equal(changes(), "n1 joined [0], web created [0], web.1 running [4]");
    spans = member_at(FEED_PRESENT, "spans");
    assert_string_equal(text(spans, json_array_size(spans) - 2, "kind"), "loop");
    assert_int_equal(number(spans, json_array_size(spans) - 2, "to"), saved_ms);
    assert_string_equal(text(spans, json_array_size(spans) - 1, "kind"), "gap");
    assert_int_equal(number(spans, json_array_size(spans) - 1, "from"), saved_ms);
    assert_int_equal(number(spans, json_array_size(spans) - 1, "to"), restart_ms);
}

static void gap_begins_when_the_idle_manager_last_ran(void **state)
{
    json_auto_t *spans = NULL;
    uint64_t edition;

    (void)state;
    feed_set_raft(feed, 1, 1);
    deploy(1);
    assert_int_equal(feed_save(feed, &saved), 0);
    edition = feed_edition(feed);
    pass(600);
    feed_expire(feed);
    assert_int_equal(feed_edition(feed), edition);
    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, restart_ms - 60000, &err), 0);
    spans = member_at(FEED_PRESENT, "spans");
    assert_int_equal(number(spans, 0, "from"), restart_ms - 60000);
}

static void only_a_snapshot_beyond_the_saved_history_discards_its_states(void **state)
{
    int64_t begin_ms = kept_ms();

    (void)state;
    deploy(1);
    assert_int_equal(feed_save(feed, &saved), 0);
    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, 0, &err), 0);
    view_told_reset(m.view);
    deploy(1);
    assert_int_equal(kept_ms(), begin_ms);

    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, 0, &err), 0);
    view_set_position(m.view, 100000, 0);
    view_told_reset(m.view);
    assert_int_equal(kept_ms(), restart_ms);
    assert_string_equal(changes(), "n1 joined [0], web created [0], web.1 running [0]");
}

static void states_with_output_are_discarded_if_it_is_no_longer_shown(void **state)
{
    (void)state;
    feed_set_output(feed, true);
    deploy(1);
    assert_int_equal(feed_save(feed, &saved), 0);
    restart_manager(60);
    assert_int_equal(feed_restore(feed, &saved, 0, &err), 0);
    deploy(1);
    assert_int_equal(kept_ms(), restart_ms);
}

static void invalid_history_leaves_nothing(void **state)
{
    (void)state;
    deploy(1);
    crash(1, 3);
    assert_int_equal(feed_save(feed, &saved), 0);
    restart_manager(-20); /* the clock was set back */
    assert_int_equal(feed_restore(feed, &saved, 0, &err), SW_E_CORRUPT);
    restart_manager(60);
    strstr((char *)saved.data, "\"kind\":\"task\"")[8] = 'm';
    assert_int_equal(feed_restore(feed, &saved, 0, &err), SW_E_CORRUPT);
    assert_string_equal(changes(), "");
    assert_int_equal(kept_ms(), restart_ms);
}

/* ---- the file -------------------------------------------------------------------------------- */

/* A stand-in for encryption: the associated data, and then the inverted bytes. */
static int seal(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                uint8_t *out, size_t *out_len, struct sw_err *e)
{
    (void)arg, (void)e;
    memcpy(out, ad, ad_len);
    for (size_t i = 0; i < len; i++)
        out[ad_len + i] = ~in[i];
    *out_len = ad_len + len;
    return 0;
}

static int unseal(void *arg, const uint8_t *ad, size_t ad_len, const uint8_t *in, size_t len,
                  uint8_t *out, size_t *out_len, struct sw_err *e)
{
    if (len < ad_len || memcmp(in, ad, ad_len) != 0)
        return sw_err_set(e, SW_E_CRYPTO, "altered");
    return seal(arg, ad, 0, in + ad_len, len - ad_len, out, out_len, e);
}

/* Runs a manager from its start to its stop. Return: the changes that it found at the start. */
static const char *run_with_file(const char *dir, uint64_t raft_id)
{
    const struct visualizer_storage storage = { dir, dir, raft_id, NULL, 64, seal, unseal };
    struct history_file *file;
    const char *found;
    uv_loop_t loop;

    restart_manager(60);
    uv_loop_init(&loop);
    file = history_file_open(&loop, feed, &storage);
    found = changes();
    deploy(0);
    history_file_close(file);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    return found;
}

static void file_is_written_at_the_stop_and_replaced_if_unusable(void **state)
{
    char dir[] = "/tmp/swarm-history-XXXXXX";
    char path[64];

    (void)state;
    assert_non_null(mkdtemp(dir));
    (void)snprintf(path, sizeof(path), "%s/" HISTORY_FILE_NAME, dir);
    assert_string_equal(run_with_file(dir, 1), "");
    assert_string_equal(run_with_file(dir, 1), "n1 joined [0], web created [0]");
    assert_string_equal(run_with_file(dir, 2), ""); /* another manager */
    assert_int_equal(sw_file_write(path, "", 0, 0600, &err), 0);
    assert_string_equal(run_with_file(dir, 2), "");
    assert_string_equal(run_with_file(dir, 2), "n1 joined [0], web created [0]");
    assert_int_equal(sw_remove_tree(dir, &err), 0);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(crash_loop_takes_one_entry_and_displaces_nothing),
        T(replicas_share_the_entry_until_the_loop_is_over),
        T(restarts_after_exit_0_take_one_entry_whether_rapid_or_not),
        T(count_of_exits_survives_a_restart_of_the_manager),
        T(replay_completes_the_saved_history_without_repeating_it),
        T(gap_begins_when_the_idle_manager_last_ran),
        T(only_a_snapshot_beyond_the_saved_history_discards_its_states),
        T(states_with_output_are_discarded_if_it_is_no_longer_shown),
        T(invalid_history_leaves_nothing),
        T(file_is_written_at_the_stop_and_replaced_if_unusable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
