/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/agent/cluster/task/machine.h"

static void a_task_climbs_to_running(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    assert_string_equal(f->orders, "p");
    prepared(f);
    assert_string_equal(f->orders, "ps");
    started(f, true);
    assert_string_equal(f->states, "PREPARING STARTING RUNNING ");
    assert_string_equal(task_status(f->t)->container_id, "c0ffee");
    assert_int_equal(task_status(f->t)->pid, 42);
    assert_true(task_holds_resources(f->t));
}

static void it_does_not_prepare_before_it_is_wanted_beyond_accepted(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(ACCEPTED), NULL);
    assert_string_equal(f->orders, "");
    assert_string_equal(f->states, "ACCEPTED ");
    desire(f, STATE(RUNNING));
    assert_string_equal(f->orders, "p");
}

static void it_waits_at_ready_until_running_is_desired(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(READY), NULL);
    prepared(f);
    assert_string_equal(f->states, "PREPARING READY ");
    assert_string_equal(f->orders, "p");
    desire(f, STATE(RUNNING));
    assert_string_equal(f->orders, "ps");
}

static void a_job_starts_with_complete_desired(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(COMPLETE), NULL);
    prepared(f);
    started(f, true);
    task_on_exited(f->t, 0, NULL);
    (void)step(f);
    stopped(f);
    assert_string_equal(f->states, "PREPARING STARTING RUNNING COMPLETE ");
}

static void with_a_health_check_it_is_starting_until_healthy(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, false);
    assert_int_equal(task_status(f->t)->state, STATE(STARTING));
    task_on_health(f->t, TASK_HEALTHY);
    (void)step(f);
    assert_int_equal(task_status(f->t)->state, STATE(RUNNING));
}

static void an_unhealthy_container_is_stopped_and_failed(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, true);
    task_on_health(f->t, TASK_UNHEALTHY);
    (void)step(f);
    assert_string_equal(f->orders, "psk");
    assert_true(task_status(f->t)->stopping); /* takes it out of load balancing */
    task_on_exited(f->t, 0, NULL);            /* its clean exit does not change the verdict */
    (void)step(f);
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(FAILED));
    assert_string_equal(f->err, "task: unhealthy container");
    assert_int_equal(task_status(f->t)->reason, SW_REASON_UNHEALTHY);
}

static void failed_task_reports_its_last_probe(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, false);
    assert_false(task_on_probe(f->t, f->now + 1, 1, "first"));
    assert_false(task_on_probe(f->t, f->now + 2, 7, "refused\xff"));
    task_on_health(f->t, TASK_UNHEALTHY);
    (void)step(f);
    assert_false(task_on_probe(f->t, f->now + 3, 137, "killed by the stop"));
    stopped(f);
    assert_int_equal(task_status(f->t)->probe->exit_code, 7);
    assert_string_equal(task_status(f->t)->probe->output, "refused?");
}

static void failing_probes_of_a_live_task_are_reported_rarely(void **state)
{
    struct fixture *f = *state;
    int64_t at = f->now + TASK_PROBE_REPORT_NS;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, true);
    assert_false(task_on_probe(f->t, at, 0, "fine"));
    assert_true(task_on_probe(f->t, at + 1, 1, "slow"));
    assert_false(task_on_probe(f->t, at + 2, 1, "slower"));
    assert_string_equal(task_status(f->t)->probe->output, "slow");
    assert_true(task_on_probe(f->t, at + 3, 0, "fine"));
    assert_null(task_status(f->t)->probe);
    assert_false(task_on_probe(f->t, at + 4, 1, "flapping"));
    assert_true(task_on_probe(f->t, at + 1 + TASK_PROBE_REPORT_NS, 1, "again"));
    desire(f, STATE(SHUTDOWN));
    stopped(f);
    assert_null(task_status(f->t)->probe);
}

static void exit_that_was_lost_with_the_node_is_not_shown_as_255(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = {
        .found = TASK_FOUND_EXITED, .exit_code = 255, .with_node = true, .status = &s
    };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    stopped(f);
    assert_string_equal(
        task_status(f->t)->err,
        "task: its node lost power, or its swarm-shim was killed while swarmd was down");
    assert_true(task_status(f->t)->interrupted);
}

static void restart_running_task(struct fixture *f)
{
    begin(f, STATE(RUNNING), NULL);
    assert_false(task_restart(f->t));
    prepared(f);
    started(f, true);
    assert_true(task_restart(f->t));
    (void)step(f);
    assert_true(task_status(f->t)->restarting && task_status(f->t)->stopping);
    task_on_exited(f->t, 143, NULL);
    (void)step(f);
}

static void restart_keeps_the_task_running(void **state)
{
    struct fixture *f = *state;

    restart_running_task(f);
    stopped(f);
    prepared(f);
    started(f, true);
    assert_string_equal(f->orders, "pskps");
    assert_int_equal(task_status(f->t)->state, STATE(RUNNING));
    assert_false(task_status(f->t)->stopping || task_status(f->t)->restarting);
    assert_false(task_status(f->t)->has_exit_code);
}

static void shutdown_during_a_restart_ends_the_task(void **state)
{
    struct fixture *f = *state;

    restart_running_task(f);
    desire(f, STATE(SHUTDOWN));
    stopped(f);
    assert_string_equal(f->orders, "psk");
    assert_int_equal(task_status(f->t)->state, STATE(SHUTDOWN));
}

static void a_non_zero_exit_is_a_failure(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, true);
    task_on_exited(f->t, 137, "out of memory");
    (void)step(f);
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(FAILED));
    assert_string_equal(f->err, "task: non-zero exit (137): out of memory");
    assert_int_equal(task_status(f->t)->exit_code, 137);
    assert_false(task_holds_resources(f->t));
}

static void a_fatal_error_in_preparing_rejects(void **state)
{
    struct fixture *f = *state;
    struct sw_err err = { SW_E_NOT_FOUND, "No such image: nginx:9" };

    begin(f, STATE(RUNNING), NULL);
    task_on_prepared(f->t, -ENOEXEC, &err);
    (void)step(f);
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(REJECTED));
    assert_string_equal(f->err, "No such image: nginx:9");
    assert_int_equal(task_status(f->t)->reason, SW_REASON_NOT_RUNNABLE);
}

static void a_fatal_error_in_starting_fails(void **state)
{
    struct fixture *f = *state;
    struct sw_err err = { SW_E_INVALID, "exec: not found" };

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    task_on_started(f->t, SW_E_INVALID, NULL, 0, false, &err);
    (void)step(f);
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(FAILED));
    assert_string_equal(f->err, "exec: not found");
    assert_int_equal(task_status(f->t)->reason, SW_REASON_START_FAILED);
}

static void a_temporary_error_is_retried_with_growing_pauses(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    task_on_prepared(f->t, SW_E_UNAVAILABLE, NULL);
    assert_int_equal(step(f), 1000 + 100 * MS);
    assert_string_equal(f->orders, "p");
    f->now = 1000 + 100 * MS;
    assert_int_equal(step(f), 0);
    assert_string_equal(f->orders, "pp");
    task_on_prepared(f->t, -EAGAIN, NULL);
    assert_int_equal(step(f), f->now + 200 * MS);
}

static void a_task_that_waits_says_for_what(void **state)
{
    struct fixture *f = *state;
    struct sw_err err = { SW_E_DEADLINE, "10.0.0.2: nothing came for 10 s" };

    begin(f, STATE(RUNNING), NULL);
    task_on_prepared(f->t, SW_E_DEADLINE, &err);
    f->now = step(f);
    assert_string_equal(f->states, "PREPARING PREPARING ");
    assert_string_equal(f->err, err.msg);
    (void)step(f);
    task_on_prepared(f->t, SW_E_DEADLINE, &err);
    (void)step(f);
    assert_string_equal(f->states, "PREPARING PREPARING "); /* said once */
    f->now += 1000 * MS;
    (void)step(f);
    prepared(f);
    assert_string_equal(f->err, "");
}

static void what_cannot_be_prepared_for_long_is_rejected(void **state)
{
    struct fixture *f = *state;
    struct sw_err err = { SW_E_UNAVAILABLE, "connection refused" };

    begin(f, STATE(RUNNING), NULL);
    for (int i = 0; i < 4; i++) { /* at 0, 10, 20, 30 s */
        assert_int_equal(task_status(f->t)->state, STATE(PREPARING));
        task_on_prepared(f->t, SW_E_UNAVAILABLE, &err);
        (void)step(f);
        f->now += 10000 * MS;
        (void)step(f);
    }
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(REJECTED));
    assert_string_equal(f->err, "connection refused");
}

static void without_a_manager_it_is_tried_as_long_as_it_takes(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    for (int i = 0; i < 100; i++) {
        task_on_prepared(f->t, -EAGAIN, NULL);
        (void)step(f);
        f->now += 10000 * MS;
        (void)step(f);
        f->orders[1] = '\0';
    }
    assert_int_equal(task_status(f->t)->state, STATE(PREPARING));
}

static void shutdown_does_not_wait_for_the_back_off(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    task_on_prepared(f->t, SW_E_UNAVAILABLE, NULL);
    (void)step(f);
    desire(f, STATE(SHUTDOWN));
    assert_string_equal(f->orders, "pk");
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(SHUTDOWN));
}

static void shutdown_gives_up_preparing(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    desire(f, STATE(SHUTDOWN));
    assert_string_equal(f->orders, "pk");
    task_on_prepared(f->t, 0, NULL); /* comes too late */
    (void)step(f);
    assert_string_equal(f->orders, "pk");
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(SHUTDOWN));
}

static void the_grace_period_comes_from_the_specification(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskSpec spec = SWARM__V1__TASK_SPEC__INIT;
    Swarm__V1__ContainerSpec container = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__OptionalInt64 grace = SWARM__V1__OPTIONAL_INT64__INIT;

    f->assigned.spec = &spec;
    begin(f, STATE(RUNNING), NULL);
    desire(f, STATE(SHUTDOWN));
    assert_int_equal(f->grace, TASK_STOP_GRACE_NS);
    spec.container = &container;
    container.stop_grace_ns = &grace;
    grace.value = 0;
    begin(f, STATE(RUNNING), NULL);
    desire(f, STATE(SHUTDOWN));
    assert_int_equal(f->grace, 0);
}

static void a_forgotten_task_is_stopped_then_removed(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, true);
    task_forget(f->t);
    (void)step(f);
    assert_string_equal(f->orders, "psk");
    stopped(f);
    assert_string_equal(f->orders, "pskr");
    assert_false(task_is_gone(f->t));
    task_on_removed(f->t, SW_E_UNAVAILABLE, NULL);
    assert_int_equal(step(f), f->now + 100 * MS);
    f->now += 100 * MS;
    (void)step(f);
    assert_string_equal(f->orders, "pskrr");
    task_on_removed(f->t, 0, NULL);
    (void)step(f);
    assert_true(task_is_gone(f->t));
}

static void a_container_that_does_not_die_is_killed_again(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(RUNNING), NULL);
    prepared(f);
    started(f, true);
    desire(f, STATE(SHUTDOWN));
    task_on_stopped(f->t, SW_E_DEADLINE, NULL);
    f->now = step(f);
    (void)step(f);
    assert_string_equal(f->orders, "pskk");
    assert_int_equal(f->grace, 0);
    stopped(f);
    assert_int_equal(task_status(f->t)->state, STATE(SHUTDOWN));
}

static void desired_never_goes_back(void **state)
{
    struct fixture *f = *state;

    begin(f, STATE(SHUTDOWN), NULL);
    stopped(f);
    desire(f, STATE(RUNNING));
    assert_int_equal(task_assigned(f->t)->desired, STATE(SHUTDOWN));
    assert_string_equal(f->orders, "k");
}

static void adopted_running_task_goes_on(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_STARTED, .healthy = true, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    assert_string_equal(f->orders, "");
    assert_string_equal(f->states, "");
    task_on_exited(f->t, 0, NULL);
    (void)step(f);
    stopped(f);
    assert_string_equal(f->states, "COMPLETE ");
}

static void start_that_swarmd_has_not_seen_is_reported_with_its_pid(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_STARTED, .healthy = true, .pid = 77, .status = &s };

    s.state = STATE(RUNNING);
    s.restarting = s.stopping = true;
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    assert_non_null(strstr(f->states, "RUNNING"));
    assert_int_equal(task_status(f->t)->pid, 77);
}

static void a_running_task_whose_container_is_gone_failed(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_NOTHING, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    stopped(f);
    assert_string_equal(f->states, "FAILED ");
    assert_string_equal(f->err, "container is gone");
}

static void a_container_of_no_use_is_stopped_and_its_task_fails(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_STARTED, .healthy = true, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    task_on_broken(f->t, "nobody reaches it");
    (void)step(f);
    assert_string_equal(f->orders, "k");
    task_on_exited(f->t, 0, NULL); /* as it was told to */
    stopped(f);
    assert_string_equal(f->states, "RUNNING FAILED "); /* the first one announces the stop */
    assert_string_equal(f->err, "nobody reaches it");
}

static void an_exit_while_the_agent_was_away_is_reported(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = {
        .found = TASK_FOUND_EXITED, .exit_code = 3, .why = "out of memory", .status = &s
    };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    stopped(f);
    assert_string_equal(f->states, "FAILED ");
    assert_string_equal(f->err, "task: non-zero exit (3): out of memory");
}

static void a_stop_that_ended_while_the_agent_was_away_is_no_failure(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_EXITED, .exit_code = 143, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(SHUTDOWN), &a);
    stopped(f);
    assert_string_equal(f->states, "SHUTDOWN ");
    assert_string_equal(f->err, "");
}

static void without_records_a_started_task_is_not_started_again(void **state)
{
    struct fixture *f = *state;

    f->assigned.state = STATE(RUNNING);
    begin(f, STATE(RUNNING), NULL);
    assert_string_equal(f->orders, "k");
    stopped(f);
    assert_string_equal(f->states, "FAILED ");
}

static void without_records_an_ended_task_is_only_removed(void **state)
{
    struct fixture *f = *state;

    f->assigned.state = STATE(COMPLETE);
    begin(f, STATE(SHUTDOWN), NULL);
    assert_string_equal(f->orders, "");
    task_forget(f->t);
    (void)step(f);
    assert_string_equal(f->orders, "r");
}

/* The node was shut down, so neither the exit code nor the restart policy applies. */
static void interrupted_task_runs_again_as_the_same_task(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_INTERRUPTED, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    assert_string_equal(f->orders, ""); /* its replacement may run elsewhere */
    f->now += 1000 * MS;
    desire(f, STATE(RUNNING)); /* the managers still want it running */
    assert_string_equal(f->orders, "p");
    prepared(f);
    assert_string_equal(f->orders, "ps");
    started(f, true);
    assert_string_equal(f->states, "RUNNING RUNNING "); /* restarting, then with the new process */
    assert_int_equal(task_status(f->t)->pid, 42);
    assert_false(task_status(f->t)->has_exit_code);
}

static void interrupted_task_that_was_replaced_stays_stopped(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_INTERRUPTED, .status = &s };

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    desire(f, STATE(SHUTDOWN));
    assert_string_equal(f->orders, "k");
    task_on_stopped(f->t, 0, NULL);
    (void)step(f);
    assert_string_equal(f->states, "RUNNING SHUTDOWN ");
}

static void interrupted_task_starts_without_managers_after_a_timeout(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;
    struct task_adopt a = { .found = TASK_FOUND_INTERRUPTED, .status = &s };
    int64_t at;

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    begin(f, STATE(RUNNING), &a);
    at = step(f);
    assert_int_equal(at, 1000 + TASK_INTERRUPTED_NS);
    f->now = at;
    (void)step(f);
    assert_string_equal(f->orders, "p");
    (void)task_on_prepared(f->t, -EIO, &(struct sw_err){ -EIO, "layer is gone" });
    (void)step(f);
    task_on_stopped(f->t, 0, NULL);
    (void)step(f);
    assert_string_equal(f->states, "RUNNING FAILED "); /* it did run once */
    assert_string_equal(f->err, "layer is gone");
}

static void begin_after_reboot(struct fixture *f)
{
    Swarm__V1__TaskStatus s = SWARM__V1__TASK_STATUS__INIT;

    s.state = STATE(RUNNING);
    s.timestamp_ns = 5;
    s.pid = 41;
    begin(f, STATE(RUNNING), &(struct task_adopt){ .found = TASK_FOUND_INTERRUPTED, .status = &s });
}

static void assert_restarting(const struct fixture *f, bool restarting)
{
    assert_int_equal(task_is_restarting(f->t), restarting);
    assert_int_equal(task_status(f->t)->restarting, restarting);
    assert_int_equal(task_status(f->t)->stopping, restarting);
}

static void interrupted_task_is_restarting_until_healthy_even_if_swarmd_restarts(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TaskStatus *saved = NULL;
    struct fixture *f = *state;

    begin_after_reboot(f);
    assert_restarting(f, true);
    assert_int_equal(task_status(f->t)->pid, 0);
    desire(f, STATE(RUNNING));
    prepared(f);
    started(f, false);
    assert_restarting(f, true);
    saved = pb_clone(task_status(f->t));
    begin(f, STATE(RUNNING), &(struct task_adopt){ .found = TASK_FOUND_STARTED, .status = saved });
    assert_restarting(f, true);
    task_on_health(f->t, TASK_HEALTHY);
    (void)step(f);
    assert_restarting(f, false);
}

static void crash_recovery_after_a_reboot_is_not_stopped_for_its_health(void **state)
{
    struct fixture *f = *state;

    begin_after_reboot(f);
    desire(f, STATE(RUNNING));
    prepared(f);
    started(f, false);
    (void)task_on_probe(f->t, f->now + 1, 2, "recovering");
    task_on_health(f->t, TASK_UNHEALTHY_WITH_DATA);
    (void)step(f);
    assert_string_equal(f->orders, "ps");
    assert_restarting(f, true);
    assert_non_null(strstr(f->err, "not healthy yet"));
    assert_int_equal(task_status(f->t)->reason, SW_REASON_NOT_HEALTHY_YET);
    assert_string_equal(task_status(f->t)->probe->output, "recovering");
    task_on_health(f->t, TASK_HEALTHY);
    (void)step(f);
    assert_restarting(f, false);
    assert_string_equal(f->err, "");
    assert_int_equal(task_status(f->t)->reason, SW_REASON_NONE);
    task_on_health(f->t, TASK_UNHEALTHY_WITH_DATA);
    (void)step(f);
    assert_string_equal(f->orders, "psk");
}

static void interrupted_task_waits_until_the_managers_clear_restart_wait(void **state)
{
    struct fixture *f = *state;
    char reason[] = "waiting for db";

    begin_after_reboot(f);
    f->assigned.restart_wait = reason;
    desire(f, STATE(RUNNING));
    f->now += 2 * TASK_INTERRUPTED_NS;
    assert_int_equal(step(f), 0);
    assert_string_equal(f->orders, "");
    assert_string_equal(f->err, "waiting for db");
    reason[0] = '\0';
    desire(f, STATE(RUNNING));
    assert_string_equal(f->orders, "p");
    assert_string_equal(f->err, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(a_task_climbs_to_running),
        T(it_does_not_prepare_before_it_is_wanted_beyond_accepted),
        T(it_waits_at_ready_until_running_is_desired),
        T(a_job_starts_with_complete_desired),
        T(with_a_health_check_it_is_starting_until_healthy),
        T(an_unhealthy_container_is_stopped_and_failed),
        T(failed_task_reports_its_last_probe),
        T(failing_probes_of_a_live_task_are_reported_rarely),
        T(exit_that_was_lost_with_the_node_is_not_shown_as_255),
        T(restart_keeps_the_task_running),
        T(shutdown_during_a_restart_ends_the_task),
        T(a_non_zero_exit_is_a_failure),
        T(a_fatal_error_in_preparing_rejects),
        T(a_fatal_error_in_starting_fails),
        T(a_temporary_error_is_retried_with_growing_pauses),
        T(a_task_that_waits_says_for_what),
        T(what_cannot_be_prepared_for_long_is_rejected),
        T(without_a_manager_it_is_tried_as_long_as_it_takes),
        T(shutdown_does_not_wait_for_the_back_off),
        T(shutdown_gives_up_preparing),
        T(the_grace_period_comes_from_the_specification),
        T(a_forgotten_task_is_stopped_then_removed),
        T(a_container_that_does_not_die_is_killed_again),
        T(desired_never_goes_back),
        T(adopted_running_task_goes_on),
        T(start_that_swarmd_has_not_seen_is_reported_with_its_pid),
        T(a_running_task_whose_container_is_gone_failed),
        T(a_container_of_no_use_is_stopped_and_its_task_fails),
        T(an_exit_while_the_agent_was_away_is_reported),
        T(a_stop_that_ended_while_the_agent_was_away_is_no_failure),
        T(without_records_a_started_task_is_not_started_again),
        T(without_records_an_ended_task_is_only_removed),
        T(interrupted_task_runs_again_as_the_same_task),
        T(interrupted_task_is_restarting_until_healthy_even_if_swarmd_restarts),
        T(crash_recovery_after_a_reboot_is_not_stopped_for_its_health),
        T(interrupted_task_waits_until_the_managers_clear_restart_wait),
        T(interrupted_task_that_was_replaced_stays_stopped),
        T(interrupted_task_starts_without_managers_after_a_timeout),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
