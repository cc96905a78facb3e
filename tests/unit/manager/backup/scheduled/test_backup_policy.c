/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/backup/key.h"
#include "common/json/member.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/status/problems/resources.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define AT(day, hour, minute)                                                                      \
    MODEL_S((((int64_t)(day) + 20000) * 24 + (hour)) * 3600 + (int64_t)(minute)*60)
#define COMPLETE "{\"ID\":\"a\"}"
#define PARTIAL                                                                                    \
    "{\"ID\":\"b\",\"Manifest\":{\"Volumes\":[{\"Name\":\"db\",\"Hostname\":\"n\",\"Error\":"      \
    "\"down\"}]}}"
#define LOCKED "{\"ID\":\"c\",\"MaintenanceError\":\"locked\",\"Locked\":true}"

static struct model m;

static int change(int64_t now_ns, const char *text)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotSchedule *s = NULL;
    json_auto_t *body = json_loads(text, 0, NULL);
    struct txn *x = model_begin(&m);
    struct sw_err err;

    if (backup_schedule_merge(backup_schedule(m.view), body, "generated", now_ns, &s, &err) < 0) {
        txn_free(x);
        return err.code;
    }
    backup_record_schedule(m.view, s, NULL, x);
    model_commit(&m, x);
    return 0;
}

/* @text: NULL for a failure. Return: when the next run is due. */
static int64_t run(int64_t now_ns, const char *text)
{
    json_auto_t *line = json_loads(text, 0, NULL);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupResult *result = NULL;
    struct txn *x = model_begin(&m);
    struct sw_err err;

    if (line != NULL)
        assert_int_equal(codec_decode(&backup_result_codec, line, &result, &err), 0);
    backup_record_run(
        m.view, &(struct backup_outcome){ now_ns, now_ns, text == NULL ? "full" : NULL, result },
        x);
    model_commit(&m, x);
    return backup_due_ns(m.view, now_ns);
}

static int64_t problem_since(int64_t now_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    return backup_problem(m.view, now_ns, &text);
}

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    return 0;
}

static int setup_daily(void **state)
{
    (void)setup(state);
    return change(AT(0, 12, 0),
                  "{\"Variables\":{\"RESTIC_REPOSITORY\":\"rest:http://"
                  "a.test\",\"RESTIC_PASSWORD\":\"own\",\"RESTIC_REST_PASSWORD\":\"s\"}}");
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static void failures_are_retried_with_backoff_and_a_partial_backup_once(void **state)
{
    (void)state;
    assert_int_equal(run(AT(1, 0, 0), NULL), AT(1, 0, 1));
    assert_int_equal(run(AT(1, 0, 1), NULL), AT(1, 0, 3));
    for (int i = 0; i < 100; i++)
        assert_true(run(AT(1, 1, 0), NULL) <= AT(1, 2, 4));
    assert_int_equal(problem_since(AT(1, 1, 0)), AT(1, 0, 0));
    assert_int_equal(run(AT(1, 3, 0), COMPLETE), AT(2, 0, 0));
    assert_int_equal(run(AT(2, 0, 0), PARTIAL), AT(2, 0, 15));
    assert_int_equal(run(AT(2, 0, 15), PARTIAL), AT(3, 0, 0));
    assert_int_equal(problem_since(AT(2, 1, 0)), AT(2, 0, 0));
    assert_int_equal(backup_status(m.view)->complete_ns, AT(1, 3, 0));
}

static void long_pause_is_a_warning_that_depends_on_the_limit(void **state)
{
    static const struct {
        const char *members;
        int64_t shown_ms;
        bool warns;
    } cases[] = {
        { "\"PauseMs\":2999", 2999, false },
        { "\"PauseMs\":3000", 3000, true },
        { "\"PauseMs\":9000,\"PauseLimitMs\":200000", 9000, false },
        { "\"PauseMs\":1000,\"PauseLimitMs\":2000", 1000, true },
        { "\"PauseMs\":9000,\"Way\":\"archive\"", 5, false },
        { "\"PauseMs\":9000,\"Live\":true", 5, false },
        { "\"PauseMs\":9000,\"Error\":\"down\"", 5, false },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *result = sw_asprintf(
            "{\"ID\":\"a\",\"Manifest\":{\"Volumes\":[{%s},{\"PauseMs\":5}]}}", cases[i].members);

        (void)run(AT(1, 0, i), result);
        assert_int_equal(backup_status(m.view)->pause_ms, cases[i].shown_ms);
        assert_int_equal(backup_status(m.view)->long_pause[0] != '\0', cases[i].warns);
    }
}

static size_t count_problems(struct resource_problems *p, int64_t now_ms, int64_t *due_ms)
{
    json_auto_t *found = NULL;

    while (found == NULL)
        found = resource_problems_step(p, now_ms, due_ms);
    return json_array_size(found);
}

static void a_backup_becomes_late_without_any_write(void **state)
{
    struct resource_problems *p = resource_problems_new(m.view);
    int64_t due_ms;

    (void)state;
    assert_int_equal(count_problems(p, AT(1, 0, 59) / MODEL_MS(1), &due_ms), 0);
    assert_int_equal(due_ms / 1000, AT(1, 1, 0) / MODEL_S(1));
    assert_int_equal(count_problems(p, due_ms, &due_ms), 1);
    resource_problems_free(p);
    assert_int_equal(change(AT(1, 2, 0), "{\"Suspended\":true}"), 0);
    assert_int_equal(problem_since(AT(9, 0, 0)), 0);
    assert_int_equal(change(AT(9, 2, 0), "{\"Suspended\":false}"), 0);
    assert_int_equal(backup_due_ns(m.view, AT(9, 2, 0)), AT(10, 0, 0));
}

static void a_clock_that_was_ahead_does_not_stop_backups(void **state)
{
    (void)state;
    assert_int_equal(change(AT(900, 0, 0), "{\"Cron\":\"@hourly\"}"), 0);
    (void)run(AT(900, 1, 0), COMPLETE);
    assert_int_equal(backup_due_ns(m.view, AT(1, 0, 5)), AT(1, 0, 5));
    assert_int_equal(run(AT(1, 0, 5), COMPLETE), AT(1, 1, 0));
}

static void a_lock_is_a_problem_only_if_it_lasts(void **state)
{
    (void)state;
    (void)run(AT(1, 0, 0), LOCKED);
    assert_int_equal(problem_since(AT(1, 9, 0)), 0);
    (void)run(AT(2, 0, 0), LOCKED);
    assert_int_equal(problem_since(AT(2, 0, 0)), AT(1, 0, 0));
}

static void another_repository_gets_the_password_but_no_credentials_or_history(void **state)
{
    json_auto_t *key = NULL;

    (void)state;
    (void)run(AT(1, 0, 0), COMPLETE);
    assert_int_equal(change(AT(1, 1, 0), "{\"Keep\":\"3\"}"), SW_E_INVALID);
    assert_int_equal(
        change(AT(1, 1, 0), "{\"Variables\":{\"RESTIC_REPOSITORY\":\"rest:http://b.test\"}}"), 0);
    key = backup_schedule_key(backup_schedule(m.view));
    assert_string_equal(sw_json_text(key, BACKUP_KEY_PASSWORD), "own");
    assert_int_equal(json_object_size(key), 2);
    assert_int_equal(backup_status(m.view)->complete_ns, 0);
}

static void tiers_can_be_added_to_a_schedule(void **state)
{
    (void)state;
    assert_int_equal(change(AT(1, 0, 0), "{\"Keep\":3}"), 0);
    assert_int_equal(change(AT(1, 0, 0), "{\"KeepMonthly\":6}"), 0);
    /* The schedule is older than its tiers, so its last copies stay. */
    assert_int_equal(backup_schedule(m.view)->last_copies_since_ns, 0);
    assert_int_equal(change(AT(1, 0, 0), "{\"KeepDaily\":-1}"), SW_E_INVALID);
}

static void last_copies_of_a_new_schedule_expire_but_not_at_once_after_a_change(void **state)
{
    (void)state;
    assert_int_equal(
        change(AT(1, 0, 0), "{\"KeepMonthly\":6,\"Variables\":{\"RESTIC_REPOSITORY\":\"/b\"}}"), 0);
    assert_int_equal(change(AT(2, 0, 0), "{\"KeepMonthly\":6,\"Keep\":3}"), 0);
    assert_int_equal(backup_schedule(m.view)->last_copies_since_ns, AT(1, 0, 0));
    assert_int_equal(change(AT(3, 0, 0), "{\"KeepMonthly\":1}"), 0);
    assert_int_equal(backup_schedule(m.view)->last_copies_since_ns, AT(3, 0, 0));
}

/* Runs the checks that are due at @now_ns. Return: their number. */
static int check(int64_t now_ns, const struct sw_err *failed)
{
    int n = 0;

    for (; n < 100 && backup_check_due_ns(m.view, now_ns) <= now_ns; n++) {
        struct txn *x = model_begin(&m);

        backup_record_check(m.view, failed, now_ns, x);
        model_commit(&m, x);
    }
    return n;
}

static void all_data_is_read_in_four_weeks_whatever_the_cron(void **state)
{
    (void)state;
    assert_int_equal(change(AT(0, 12, 0), "{\"Cron\":\"@yearly\"}"), 0);
    assert_int_equal(backup_check_due_ns(m.view, AT(1, 0, 0)), 0);
    (void)run(AT(1, 0, 0), COMPLETE);
    for (int day = 2; day <= 29; day++) {
        (void)run(AT(day, 0, 0), COMPLETE);
        assert_int_equal(check(AT(day, 5, 0), NULL), 1);
    }
    assert_int_equal(backup_status(m.view)->check_part, BACKUP_CHECK_PARTS);
    assert_int_equal(check(AT(32, 0, 0), NULL), 3);
    assert_int_equal(check(AT(900, 0, 0), NULL), BACKUP_CHECK_PARTS);
    assert_int_equal(check(AT(33, 0, 0), NULL), 1); /* the clock was ahead */
    assert_int_equal(change(AT(33, 0, 0), "{\"Suspended\":true}"), 0);
    assert_int_equal(backup_check_due_ns(m.view, AT(40, 0, 0)), 0);
}

static void a_check_that_fails_twice_is_a_problem_and_its_part_is_repeated(void **state)
{
    const struct sw_err failure = { SW_E_DEADLINE, "timed out" };

    (void)state;
    (void)run(AT(1, 0, 0), COMPLETE);
    (void)run(AT(2, 0, 0), COMPLETE);
    assert_int_equal(check(AT(2, 0, 0), &failure), 1);
    assert_int_equal(problem_since(AT(2, 0, 0)), 0);
    assert_int_equal(check(AT(2, 1, 0), &failure), 1);
    assert_int_equal(problem_since(AT(2, 1, 0)), AT(2, 0, 0));
    assert_null(backup_status(m.view)->damage);
    assert_int_equal(check(AT(2, 2, 0), NULL), 1);
    assert_int_equal(problem_since(AT(2, 2, 0)), 0);
    assert_int_equal(backup_status(m.view)->check_part, 1);
}

static const Swarm__V1__SnapshotDamage *report_of_job(const Swarm__V1__SnapshotDamage *known,
                                                      int64_t now_ns, const char *text)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupReport *r = NULL;
    json_auto_t *object = json_loads(text, 0, NULL);
    struct txn *x = model_begin(&m);
    struct sw_err err;

    assert_int_equal(codec_decode(&backup_report_codec, object, &r, &err), 0);
    if (backup_record_report(m.view, r, known, now_ns, x))
        model_commit(&m, x);
    else
        txn_free(x);
    return backup_status(m.view)->damage;
}

static const Swarm__V1__SnapshotDamage *report(int64_t now_ns, const char *text)
{
    return report_of_job(backup_status(m.view)->damage, now_ns, text);
}

#define FOUND                                                                                      \
    "{\"Verification\":{\"Damage\":{\"Text\":\"t\",\"NeedsRepair\":true,\"Items\":[\"a\"]}}}"

static void running_check_does_not_erase_what_verify_finds(void **state)
{
#define VERIFIED(item)                                                                             \
    "{\"Verification\":{\"Damage\":{\"Text\":\"t\",\"NeedsRepair\":true,"                          \
    "\"Items\":[\"" item "\"],\"VerifyItems\":[\"" item "\"]}}}"
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotDamage *known = NULL;
    const Swarm__V1__SnapshotDamage *d;

    (void)state;
    known = pb_clone(report(AT(1, 0, 0), VERIFIED("a")));
    assert_non_null(report_of_job(NULL, AT(1, 1, 0), "{\"Damage\":{}}"));
    assert_int_equal(report(AT(1, 2, 0), VERIFIED("b"))->n_items, 2);
    d = report_of_job(known, AT(1, 3, 0), "{\"Damage\":{}}");
    assert_non_null(d);
    assert_true(d->needs_repair);
    assert_int_equal(d->n_items, 1);
    assert_string_equal(d->items[0], "b");
    assert_null(report(AT(1, 4, 0), "{\"Damage\":{}}"));
}

static void damage_is_a_problem_until_a_report_says_that_it_is_gone(void **state)
{
    (void)state;
    assert_true(report(AT(1, 0, 0), FOUND)->needs_repair);
    (void)run(AT(1, 1, 0), COMPLETE);
    assert_non_null(report(AT(1, 1, 0), "{\"Verification\":{\"Result\":\"intact\"}}"));
    assert_int_equal(problem_since(AT(1, 1, 0)), AT(1, 0, 0));
    /* What the repair has given up causes no second one. */
    assert_false(
        report(AT(1, 2, 0), "{\"Damage\":{\"Text\":\"lost\",\"Items\":[\"a\"]}}")->needs_repair);
    assert_false(report(AT(1, 3, 0), FOUND)->needs_repair);
    assert_int_equal(problem_since(AT(1, 3, 0)), AT(1, 0, 0));
    assert_null(report(AT(1, 4, 0), "{\"Damage\":{}}"));
    assert_non_null(report(AT(1, 5, 0), FOUND));
    assert_null(report(AT(1, 6, 0), "{\"Verification\":{\"Intact\":[\"a\"]}}"));
    assert_int_equal(problem_since(AT(1, 6, 0)), 0);
}

static void damage_from_verify_makes_the_repair_read_more_than_the_known_packs(void **state)
{
    static const char checked[] =
        "{\"Damage\":{\"Text\":\"t\",\"NeedsRepair\":true,\"Packs\":[\"p\"]}}";

    (void)state;
    assert_int_equal(report(AT(1, 0, 0), checked)->n_packs, 1);
    assert_int_equal(report(AT(1, 1, 0), "{\"Verification\":{\"Result\":\"intact\"}}")->n_packs, 1);
    assert_int_equal(report(AT(1, 2, 0), FOUND)->n_packs, 0);
    assert_true(backup_status(m.view)->damage->needs_repair);
    assert_non_null(report(AT(1, 3, 0), "{\"Verification\":{\"Intact\":[\"a\"]}}"));
}

static int store_new_key(void)
{
    struct txn *x = model_begin(&m);
    struct sw_err err;

    if (backup_record_new_key(m.view, backup_schedule(m.view), x, &err) < 0) {
        txn_free(x);
        return err.code;
    }
    model_commit(&m, x);
    return 0;
}

static void the_key_is_not_replaced_during_a_volume_restore(void **state)
{
    Swarm__V1__VolumeRestore restore = SWARM__V1__VOLUME_RESTORE__INIT;
    struct txn *x = model_begin(&m);

    (void)state;
    restore.references = (char *[]){ (char[]){ "db" } };
    restore.n_references = 1;
    (void)resource_create(x, RESOURCE_VOLUME_RESTORE, "r", &restore);
    model_commit(&m, x);
    assert_int_equal(store_new_key(), SW_E_CONFLICT);
    x = model_begin(&m);
    volume_restore_fail(m.view, volume_restore_next(m.view), "canceled", x);
    model_commit(&m, x);
    assert_int_equal(store_new_key(), 0);
}

static void a_list_of_damaged_items_that_does_not_fit_is_marked(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    assert_false(report(AT(1, 0, 0), FOUND)->truncated);
    sw_buf_puts(&text, "{\"Damage\":{\"Text\":\"t\",\"Items\":[\"0\"");
    for (int i = 1; i <= 2000; i++)
        sw_buf_printf(&text, ",\"%d\"", i);
    sw_buf_puts(&text, "]}}");
    assert_true(report(AT(1, 1, 0), sw_buf_str(&text))->truncated);
}

#define DAILY(test) cmocka_unit_test_setup_teardown(test, setup_daily, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        DAILY(failures_are_retried_with_backoff_and_a_partial_backup_once),
        DAILY(long_pause_is_a_warning_that_depends_on_the_limit),
        DAILY(a_backup_becomes_late_without_any_write),
        DAILY(a_clock_that_was_ahead_does_not_stop_backups),
        DAILY(a_lock_is_a_problem_only_if_it_lasts),
        DAILY(another_repository_gets_the_password_but_no_credentials_or_history),
        DAILY(tiers_can_be_added_to_a_schedule),
        cmocka_unit_test_setup_teardown(
            last_copies_of_a_new_schedule_expire_but_not_at_once_after_a_change, setup, teardown),
        DAILY(all_data_is_read_in_four_weeks_whatever_the_cron),
        DAILY(a_check_that_fails_twice_is_a_problem_and_its_part_is_repeated),
        DAILY(running_check_does_not_erase_what_verify_finds),
        DAILY(damage_is_a_problem_until_a_report_says_that_it_is_gone),
        DAILY(damage_from_verify_makes_the_repair_read_more_than_the_known_packs),
        DAILY(the_key_is_not_replaced_during_a_volume_restore),
        DAILY(a_list_of_damaged_items_that_does_not_fit_is_marked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
