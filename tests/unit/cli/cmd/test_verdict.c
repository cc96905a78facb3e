/* SPDX-License-Identifier: Apache-2.0
 * The rules of --wait. JSON is written with single quotes, and the request was made at 12:00:00. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/cmd/verdict/change.h"
#include "cli/cmd/verdict/replicas.h"
#include "cli/cmd/verdict/verdict.h"
#include "common/base/macro.h"

#define REQUEST "2030-01-01T12:00:00Z"

struct fixture {
    json_t *service, *current, *outdated, *nodes;
    struct replicas replicas;
    struct change change;
    struct finding finding;
    int64_t now_ns;
};

static json_t *parse(const char *text)
{
    char *copy = cli_strdup(text);
    json_t *value;

    for (char *c = copy; *c != '\0'; c++)
        *c = *c == '\'' ? '"' : *c;
    value = json_loads(copy, JSON_DECODE_ANY, NULL);
    sw_free(copy);
    assert_non_null(value);
    return value;
}

static int setup(void **state)
{
    static struct fixture f;

    f = (struct fixture){
        .service = parse(
            "{'ID':'s','UpdatedAt':'" REQUEST
            "','Spec':{'Mode':{'Replicated':{'Replicas':1}},'TaskTemplate':{'ForceUpdate':1}}}"),
        .current = json_array(),
        .outdated = json_array(),
        .nodes = parse("{'n1':{'Status':{'State':'ready'},'Spec':{'Availability':'active'}},"
                       "'n2':{'Status':{'State':'ready'},'Spec':{'Availability':'active'}}}"),
        .now_ns = 1000 * SW_NS_PER_S,
    };
    *state = &f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    json_decref(f->service);
    json_decref(f->current);
    json_decref(f->outdated);
    json_decref(f->nodes);
    replicas_fini(&f->replicas);
    change_fini(&f->change);
    return 0;
}

static void set(struct fixture *f, const char *path, const char *value)
{
    js_set(f->service, path, parse(value));
}

static void set_state(json_t *task, const char *state)
{
    bool ended = strstr("failed complete shutdown", state) != NULL;

    js_set_str(task, "Status.State", state);
    js_set_str(task, "DesiredState", ended ? "shutdown" : "running");
    js_set_str(task, "Status.Err", strcmp(state, "failed") == 0 ? "exit 3" : "");
}

/* Return: borrowed from @list. */
static json_t *add(json_t *list, int slot, const char *state, const char *time)
{
    static int serial;
    json_t *task = json_pack("{s:o,s:i,s:s,s:s}", "ID", json_sprintf("t%d", ++serial), "Slot", slot,
                             "NodeID", "n1", "UpdatedAt", time);

    js_set_str(task, "ServiceID", "s");
    set_state(task, state);
    json_array_append_new(list, task);
    return task;
}

static enum finding_state after(struct fixture *f, int seconds)
{
    f->now_ns += seconds * SW_NS_PER_S;
    return replicas_judge(&f->replicas,
                          &(struct replicas_input){ .service = f->service,
                                                    .current = f->current,
                                                    .outdated = f->outdated,
                                                    .nodes = f->nodes,
                                                    .now_ns = f->now_ns },
                          &f->finding);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static void verdict_applies_only_to_its_version_of_the_service(void **state)
{
    json_auto_t *verdict = parse("{'State':'ready','Version':{'Index':8}}");
    struct fixture *f = *state;

    set(f, "Version", "{'Index':8}");
    (void)replicas_accept(&f->replicas, verdict, f->now_ns, &f->finding);
    assert_true(replicas_match(&f->replicas, f->service));
    set(f, "Version", "{'Index':7}");
    assert_false(replicas_match(&f->replicas, f->service));
    (void)after(f, 0); /* with dockerd */
    assert_true(replicas_match(&f->replicas, f->service));
}

static void drain_fails_only_if_waiting_is_useless(void **state)
{
    static const struct {
        struct sw_drain in;
        const char *state; /* "": that of the replacements */
    } cases[] = {
        { { .tasks = 0 }, "ready" },
        { { .tasks = 1, .replacement_is_pending = true }, "pending" },
        { { .tasks = 1, .replacement_has_failed = true }, "" },
        { { .tasks = 1, .is_down = true, .replacement_is_pending = true }, "" },
        { { .tasks = 1, .is_down = true }, "node-down" },
        { { .volume = "db", .volume_state = "protected" }, "pending" },
        { { .error = "full", .error_ns = 9 * SW_NS_PER_S }, "pending" },
        { { .error = "full", .error_ns = 10 * SW_NS_PER_S }, "blocked" },
        { { .error = "full",
            .error_ns = 60 * SW_NS_PER_S,
            .is_moving = true,
            .volume = "db",
            .volume_state = "copying" },
          "pending" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
        struct sw_drain in = cases[i].in;
        enum sw_verdict_state result;

        in.is_drained = true;
        assert_string_equal(sw_drain_verdict(&in, &result, &reason) ? sw_verdict_name(result) : "",
                            cases[i].state);
    }
}

static void moved_replica_is_ready_beside_the_waiting_task_of_an_update(void **state)
{
    struct fixture *f = *state;
    json_auto_t *slots = parse("{'1':true}");
    json_t *old = add(f->current, 1, "running", "2030-01-01T11:00:00Z");
    const struct replicas_input in = { .service = f->service,
                                       .slots = slots,
                                       .current = f->current,
                                       .nodes = f->nodes,
                                       .now_ns = f->now_ns };

    js_set_str(add(f->current, 1, "ready", REQUEST), "DesiredState", "ready");
    assert_int_equal(replicas_judge(&f->replicas, &in, &f->finding), FINDING_READY);
    assert_false(f->replicas.is_waiting);
    js_set_str(old, "DesiredState", "shutdown");
    assert_int_equal(replicas_judge(&f->replicas, &in, &f->finding), FINDING_PENDING);
    assert_true(f->replicas.is_waiting);
}

static void new_task_must_last_for_the_monitoring_period(void **state)
{
    struct fixture *f = *state;
    json_t *task = add(f->current, 1, "starting", REQUEST);

    assert_int_equal(after(f, 0), FINDING_PENDING);
    set_state(task, "running");
    assert_int_equal(after(f, 60), FINDING_PENDING);
    assert_int_equal(after(f, 4), FINDING_PENDING);
    assert_int_equal(after(f, 1), FINDING_READY);
    set(f, "UpdateStatus", "{'State':'updating'}");
    assert_int_equal(after(f, 1), FINDING_PENDING);
}

static void task_that_has_long_been_running_is_ready_at_once(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 3; i++)
        add(f->current, 1, "failed", "2030-01-01T10:00:00Z");
    add(f->current, 1, "running", "2030-01-01T10:00:05Z");
    assert_int_equal(after(f, 0), FINDING_READY);
    assert_null(f->replicas.suspect);
}

static void earlier_crash_loop_needs_a_longer_run_and_is_no_failure(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 3; i++)
        add(f->current, 1, "failed", "2030-01-01T11:59:00Z");
    add(f->current, 1, "running", "2030-01-01T11:59:50Z");
    assert_int_equal(after(f, 0), FINDING_PENDING);
    assert_int_equal(after(f, 19), FINDING_PENDING);
    assert_int_equal(after(f, 1), FINDING_READY);
}

static void task_without_its_data_is_a_failure(void **state)
{
    struct fixture *f = *state;
    json_t *task = add(f->current, 1, "running", "2030-01-01T11:00:00Z");

    js_set_str(task, "VolumeNote", "placed on n1, which has volume data");
    assert_int_equal(after(f, 0), FINDING_READY);
    js_set_bool(task, "WithoutData", true);
    js_set_str(task, "Status.Err", "its data is on n2");
    assert_int_equal(after(f, 0), FINDING_FAILED);
    assert_string_equal(f->finding.text, "a task has started without its data: its data is on n2");
}

static void three_failures_of_one_replica_are_a_crash_loop(void **state)
{
    struct fixture *f = *state;

    set(f, "Spec.Mode.Replicated.Replicas", "2");
    for (int i = 0; i < 4; i++) {
        add(f->current, 1 + i % 2, "failed", REQUEST);
        assert_int_equal(after(f, 1), FINDING_PENDING);
    }
    add(f->current, 2, "complete", REQUEST);
    assert_int_equal(after(f, 1), FINDING_FAILED);
    assert_string_equal(
        f->finding.text,
        "crash loop: a replica has failed 3 times: exit 0, but the command must keep running");
}

static void crash_loop_is_found_without_a_task_history(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 4; i++) {
        json_array_clear(f->current);
        add(f->current, 1, "running", REQUEST);
        assert_int_equal(after(f, 1), i < 3 ? FINDING_PENDING : FINDING_FAILED);
    }
}

static void job_gets_all_its_attempts(void **state)
{
    struct fixture *f = *state;
    json_t *last;

    set(f, "Spec.Mode", "{'ReplicatedJob':{'TotalCompletions':1}}");
    set(f, "Spec.TaskTemplate.RestartPolicy", "{'MaxAttempts':4}");
    for (int i = 0; i < 4; i++)
        add(f->current, 0, "failed", REQUEST);
    last = add(f->current, 0, "running", REQUEST);
    assert_int_equal(after(f, 0), FINDING_PENDING);
    assert_int_equal(after(f, 60), FINDING_PENDING);
    set_state(last, "failed");
    assert_int_equal(after(f, 1), FINDING_PENDING);
    assert_int_equal(after(f, 1), FINDING_FAILED);
    assert_ptr_equal(f->replicas.suspect, last);
}

static void earlier_run_does_not_complete_a_job(void **state)
{
    struct fixture *f = *state;

    set(f, "Spec.Mode", "{'ReplicatedJob':{'TotalCompletions':1}}");
    set(f, "JobStatus.JobIteration.Index", "1");
    add(f->current, 0, "complete", REQUEST);
    assert_int_equal(after(f, 0), FINDING_PENDING);
    js_set_int(add(f->current, 0, "complete", REQUEST), "JobIteration.Index", 1);
    assert_int_equal(after(f, 0), FINDING_READY);
}

static void task_on_a_disconnected_node_is_not_known_to_run(void **state)
{
    struct fixture *f = *state;

    add(f->current, 1, "running", "2030-01-01T10:00:00Z");
    js_set_str(f->nodes, "n1.Status.State", "disconnected");
    assert_int_equal(after(f, 0), FINDING_PENDING);
    assert_int_equal(after(f, 60), FINDING_PENDING);
}

static void global_service_needs_a_task_and_ignores_a_node_that_is_down(void **state)
{
    struct fixture *f = *state;
    json_t *away;

    set(f, "Spec.Mode", "{'Global':{}}");
    assert_int_equal(after(f, 0), FINDING_PENDING);
    add(f->current, 0, "running", REQUEST);
    away = add(f->current, 0, "running", REQUEST);
    js_set_str(away, "NodeID", "n2");
    js_set_str(away, "DesiredState", "shutdown");
    js_set_str(f->nodes, "n2.Status.State", "down");
    (void)after(f, 0);
    assert_int_equal(after(f, 5), FINDING_READY);
}

static void outdated_task_must_stop_unless_a_canary_awaits_promotion(void **state)
{
    struct fixture *f = *state;

    add(f->current, 1, "running", "2030-01-01T10:00:00Z");
    add(f->outdated, 2, "running", "2030-01-01T10:00:00Z");
    assert_int_equal(after(f, 0), FINDING_PENDING);
    set(f, "Spec.Mode.Replicated.Replicas", "2");
    assert_int_equal(after(f, 0), FINDING_PENDING);
    assert_string_equal(f->finding.text, "1 of 2 tasks running; 1 outdated still running");
    set(f, "UpdateStatus", "{'State':'paused','AwaitsPromotion':true}");
    assert_int_equal(after(f, 0), FINDING_READY);
    assert_string_equal(f->finding.text,
                        "1 of 1 canary tasks running; the update awaits promotion");
}

/* ---- the request ----------------------------------------------------------------------------- */

static enum finding_state judge_change(struct fixture *f, const char *last)
{
    json_auto_t *service = json_deep_copy(f->service);
    json_auto_t *entry = last != NULL ? parse(last) : NULL;

    return change_judge(&f->change, service, entry, &f->finding);
}

static void rollback_fails_even_if_the_specifications_look_equal(void **state)
{
    struct fixture *f = *state;

    f->change.before = json_deep_copy(f->service);
    set(f, "UpdateStatus", "{'State':'rollback_completed','Failure':'exit 3'}");
    assert_int_equal(judge_change(f, NULL), FINDING_FAILED);
    assert_string_equal(f->finding.text, "the update was rolled back: exit 3");
}

static void rollback_whose_status_was_cleared_is_found_in_the_history(void **state)
{
    struct fixture *f = *state;

    assert_int_equal(judge_change(f, "{'Version':2}"), FINDING_READY);
    assert_int_equal(judge_change(f, "{'Version':3,'Automatic':true,'Reason':'why'}"),
                     FINDING_FAILED);
    assert_string_equal(f->finding.text, "the update was rolled back: why");
}

static void deploy_of_the_version_that_is_being_restored_succeeds(void **state)
{
    struct fixture *f = *state;

    set(f, "UpdateStatus", "{'State':'rollback_started','StartedAt':'2030-01-01T11:59:59Z'}");
    f->change.before = json_deep_copy(f->service);
    assert_int_equal(judge_change(f, "{'Version':3,'Automatic':true}"), FINDING_READY);
    set(f, "UpdateStatus.State", "'rollback_completed'");
    assert_int_equal(judge_change(f, "{'Version':3,'Automatic':true}"), FINDING_READY);
    set(f, "UpdateStatus.State", "'rollback_paused'");
    assert_int_equal(judge_change(f, "{'Version':3,'Automatic':true}"), FINDING_FAILED);
}

static void change_before_the_first_read_overtakes(void **state)
{
    struct fixture *f = *state;

    f->change.before = json_deep_copy(f->service);
    set(f, "Spec.TaskTemplate.ForceUpdate", "2");
    js_set(f->service, "PreviousSpec", json_deep_copy(js_get(f->service, "Spec")));
    set(f, "Spec.TaskTemplate.ForceUpdate", "3");
    assert_int_equal(judge_change(f, NULL), FINDING_FAILED);
    assert_string_equal(f->finding.text, "overtaken by a later change");
}

static void without_a_history_any_change_but_autoscaling_overtakes(void **state)
{
    struct fixture *f = *state;

    set(f, "Spec.Labels", "{'swarm.autoscale.max':'5'}");
    assert_int_equal(judge_change(f, NULL), FINDING_READY);
    set(f, "Spec.Mode.Replicated.Replicas", "4");
    assert_int_equal(judge_change(f, NULL), FINDING_READY);
    set(f, "Spec.TaskTemplate.ForceUpdate", "2");
    assert_int_equal(judge_change(f, NULL), FINDING_FAILED);
}

static void lasting_reason_that_does_not_fit_the_terminal_is_printed_once_in_full(void **state)
{
    const struct finding f = {
        FINDING_PENDING,
        "0 of 1 tasks running (waiting for replicated volume data: node1: install the packages "
        "drbd-utils and e2fsprogs, for example with \"swarm node install --all\")"
    };
    SW_CLEANUP(progress_fini) struct progress p = { .terminal = true, .width = 80 };
    struct verdict_line line = { 0 };

    (void)state;
    for (int s = 0; s < 30; s++) {
        char screen[1024] = "";

        p.out = fmemopen(screen, sizeof(screen), "w");
        verdict_show(&p, &line, "db", &f, (100 + s) * SW_NS_PER_S);
        assert_int_equal(fclose(p.out), 0);
        assert_non_null(strstr(screen, "db: 0 of 1 tasks running"));
        assert_int_equal(strstr(screen, f.text) != NULL, s == 10);
    }
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(verdict_applies_only_to_its_version_of_the_service),
        T(drain_fails_only_if_waiting_is_useless),
        T(moved_replica_is_ready_beside_the_waiting_task_of_an_update),
        T(new_task_must_last_for_the_monitoring_period),
        T(task_that_has_long_been_running_is_ready_at_once),
        T(earlier_crash_loop_needs_a_longer_run_and_is_no_failure),
        T(task_without_its_data_is_a_failure),
        T(three_failures_of_one_replica_are_a_crash_loop),
        T(crash_loop_is_found_without_a_task_history),
        T(job_gets_all_its_attempts),
        T(earlier_run_does_not_complete_a_job),
        T(task_on_a_disconnected_node_is_not_known_to_run),
        T(global_service_needs_a_task_and_ignores_a_node_that_is_down),
        T(outdated_task_must_stop_unless_a_canary_awaits_promotion),
        T(rollback_fails_even_if_the_specifications_look_equal),
        T(rollback_whose_status_was_cleared_is_found_in_the_history),
        T(deploy_of_the_version_that_is_being_restored_succeeds),
        T(change_before_the_first_read_overtakes),
        T(without_a_history_any_change_but_autoscaling_overtakes),
        cmocka_unit_test(lasting_reason_that_does_not_fit_the_terminal_is_printed_once_in_full),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
