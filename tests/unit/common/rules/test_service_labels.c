/* SPDX-License-Identifier: Apache-2.0
 * The table of service labels and its warnings. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/volume.h"
#include "tests/unit/common/rules/first_mistake.h"

#define LABELS(...)                                                                                \
    sw_labels_of_array("web", SW_SERVICE_REPLICATED, (const struct sw_label[]){ __VA_ARGS__ },     \
                       SW_ARRAY_LEN(((const struct sw_label[]){ __VA_ARGS__ })))

static void dependencies_have_a_condition_and_may_be_optional(void **state)
{
    struct sw_labels l =
        LABELS({ "swarm.depends-on", "a, b:service_healthy ,c:completed:optional" });
    struct sw_dependencies all;
    struct sw_label_err e;

    (void)state;
    assert_int_equal(sw_dependencies_parse(&l, &all, &e), 0);
    assert_int_equal(all.n, 3);
    assert_string_equal(all.v[1].service, "b");
    assert_int_equal(all.v[0].condition, SW_CONDITION_STARTED);
    assert_int_equal(all.v[1].condition, SW_CONDITION_HEALTHY);
    assert_int_equal(all.v[2].condition, SW_CONDITION_COMPLETED);
    assert_true(!all.v[1].optional && all.v[2].optional);
}

static void expect_mistake(struct sw_labels l, const char *part)
{
    struct sw_label_err e;

    if (first_mistake(&l, &e) == 0 || strstr(e.err.msg, part) == NULL)
        fail_msg("%s: got '%s', want '%s'", l.at(l.source, 0).key, e.err.msg, part);
}

static void volume_labels_accept_days_and_booleans(void **state)
{
    static const char *const invalid[] = { "d", "1dd", "1d-1h", "-1d", "1.5d", "367d", "366d1s" };
    const int64_t hour_ns = 3600 * SW_NS_PER_S;
    struct sw_labels yes = LABELS({ "swarm.drain-volume", "true" });
    struct sw_labels no = LABELS({ "swarm.drain-volume", "false" });

    (void)state;
    assert_int_equal(sw_lost_volume_ns("1d"), 24 * hour_ns);
    assert_int_equal(sw_lost_volume_ns("2d12h"), 60 * hour_ns);
    for (size_t i = 0; i < SW_ARRAY_LEN(invalid); i++)
        assert_int_equal(sw_lost_volume_ns(invalid[i]), SW_LOST_VOLUME_WAIT);
    assert_true(sw_drain_moves_volumes(&yes));
    assert_false(sw_drain_moves_volumes(&no));
}

static void invalid_or_misplaced_label_is_a_mistake(void **state)
{
    static const char *const cases[][3] = {
        { "swarm.depends-on", "", "\"\" is not a valid service name" },
        { "swarm.depends-on", "a,WEB", "label swarm.depends-on: dependency cycle: web -> web" },
        { "swarm.depends-on", "a:ready", "unexpected \"ready\" after a" },
        { "swarm.lost-volume", "weight",
          "new or wait, not \"weight\" (or a duration such as 30m or 2d, up to 366d)" },
        { "swarm.prefer-local", "\x1b", "must be true or false, not \"\\x1b\"" },
        { "swarm.userns", "true", "must be remap or host" },
        { "swarm.host-ip.80", "eth0", "eth0" },
        { "swarm.update.pause-after", "+1", "must be a number from 1 to 4294967295" },
        { "swarm.restart.max-delay", "25h", "must be at most 24h" },
        { "swarm.autoscale.warm-up", "5s", "needs swarm.autoscale.max" },
        { "swarm.ssh", "a", "must be a node label, not a service label" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        expect_mistake(LABELS({ cases[i][0], cases[i][1] }), cases[i][2]);
}

static void near_miss_gets_the_right_spelling(void **state)
{
    static const char *const cases[][2] = {
        { "swarm.lost_volume", "lost-volume" },
        { "SWARM_LOST_VOLUMES", "lost-volume" },
        { "swarm.lost-volume:wait", "lost-volume" },
        { "swarm.cron.schedule", "cron" },
        { "swarm.cron ", "cron" },
        { "\xc2\xa0swarm.cron", "cron" },
        { "swarm.crontab", "cron" },
        { "swarm.cron-timezone", "cron.timezone" },
        { "swarm.anti_affinity", "anti-affinity" },
        { "swarm.device", "devices" },
        { "swarm.user-ns", "userns" },
        { "Swarm.Rebalance", "rebalance" },
        { "swarm.host_ip", "host-ip" },
        { "swarm.HostIP.80", "host-ip.80" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr) char *want = sw_asprintf("did you mean \"swarm.%s\"?", cases[i][1]);

        expect_mistake(LABELS({ cases[i][0], "x" }), want);
    }
    expect_mistake(LABELS({ "swarm.lost-volmue", "wait" }), "did you mean \"swarm.lost-volume\"?");
}

static void expect_lines(struct sw_labels l, enum sw_setting_place place, struct sw_label_check c,
                         const char *want)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;

    c.report = sw_label_append;
    c.arg = &lines;
    sw_labels_check(&l, place, &c);
    assert_string_equal(sw_buf_str(&lines), want);
}

static void labels_of_other_tools_are_no_mistakes(void **state)
{
    const struct sw_label_check c = { 0 };

    (void)state;
    expect_lines(LABELS({ "swarm_id", "" }, { "swarmpit.service", "" }, { "depends-on", ":" },
                        { "swarm.id", "3" }, { "swarm.update-notify", "" },
                        { "swarm.cronjob.enable", "true" },
                        { "swarm.cronjob.schedule", "* * * * *" }, { "swarm.autoscaler", "true" },
                        { "swarm.autoscaler.max", "4" }, { "swarm.http", "true" },
                        { "traefik.swarm.network", "a" }, { "swarm.adopt.ran", "" }),
                 SW_ON_SERVICE, c, "");
    expect_lines(LABELS({ "swarm.autoscale", "true" }, { "swarm.autoscale.max", "4" }),
                 SW_ON_SERVICE, c, "");
    expect_lines(LABELS({ "swarm_backup", "true" }, { "swarm.router", "a.test" }), SW_ON_NODE, c,
                 "");
}

static void each_mistake_is_reported_once_unless_it_is_stored(void **state)
{
    const struct sw_labels l = LABELS({ "swarm.autoscale.min", "1" },
                                      { "swarm.autoscale.max", "4" }, { "swarm.hostip", "::" });
    const struct sw_labels working =
        LABELS({ "swarm.autoscale.min", "1" }, { "swarm.autoscale.max", "4" },
               { "swarm.autoscale.cpu", "1" }, { "swarm.hostip", "127.0.0.1" });
    const struct sw_labels route = LABELS({ "swarm.route", "a.test" });
    static const char both[] =
        "label swarm.autoscale.max: needs a target: swarm.autoscale.cpu or swarm.autoscale.memory\n"
        "label swarm.hostip: did you mean \"swarm.host-ip\"?";

    (void)state;
    expect_lines(l, SW_ON_SERVICE, (struct sw_label_check){ 0 }, both);
    expect_lines(l, SW_ON_SERVICE, (struct sw_label_check){ .stored = &l }, "");
    expect_lines(l, SW_ON_SERVICE, (struct sw_label_check){ .stored = &working }, both);
    expect_lines(route, SW_ON_CONTAINER, (struct sw_label_check){ .parent = &route }, "");
}

static void rows_are_unique_and_have_valid_defaults(void **state)
{
    struct sw_labels none = LABELS({ "team", "shop" });
    struct sw_label_err e;
    int64_t n;

    (void)state;
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        assert_ptr_equal(sw_setting_find(s->key), s);
        assert_int_equal(sw_setting_read(&none, s->key, &n, &e), 0);
    }
    assert_int_equal(sw_lost_volume_ns(NULL), SW_LOST_VOLUME_WAIT);
    assert_int_equal(sw_lost_volume_ns("New"), 0);
    assert_int_equal(sw_lost_volume_ns("90s"), 90000000000);
    assert_int_equal(sw_lost_volume_ns("-1s"), SW_LOST_VOLUME_WAIT);
    assert_int_equal(sw_lost_volume_ns("weight"), SW_LOST_VOLUME_WAIT);
    assert_int_equal(sw_setting_value("swarm.follow-volume", "no"), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dependencies_have_a_condition_and_may_be_optional),
        cmocka_unit_test(volume_labels_accept_days_and_booleans),
        cmocka_unit_test(invalid_or_misplaced_label_is_a_mistake),
        cmocka_unit_test(near_miss_gets_the_right_spelling),
        cmocka_unit_test(labels_of_other_tools_are_no_mistakes),
        cmocka_unit_test(each_mistake_is_reported_once_unless_it_is_stored),
        cmocka_unit_test(rows_are_unique_and_have_valid_defaults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
