/* SPDX-License-Identifier: Apache-2.0
 * Tasks after a restart of swarmd: each continues from the state in which its container is
 * found. */
#include <stdio.h>
#include <string.h>

#include "common/io/file.h"
#include "tests/unit/agent/cluster/worker/world.h"

static void publish(struct world *w, uint32_t published)
{
    static Swarm__V1__PortConfig port;
    static Swarm__V1__PortConfig *ports[] = { &port };

    port = (Swarm__V1__PortConfig)SWARM__V1__PORT_CONFIG__INIT;
    port.mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    port.target = 80;
    port.published = published;
    w->task.ports = ports;
    w->task.n_ports = 1;
}

static void restart(struct world *w)
{
    world_end(w);
    w->calls[0] = w->states[0] = '\0';
    w->begun = 0;
    world_begin(w);
}

static void running_task_keeps_its_published_port(void **state)
{
    struct world *w = *state;

    publish(w, 0);
    (void)world_run(w);
    restart(w);
    world_settle(w);
    assert_int_equal(w->begun, 1);
    world_expect_calls(w, "readopt 6/32768->80, ");
    world_expect_states(w, "");
    worker_report_all(w->worker);
    world_expect_states(w, "RUNNING, ");
    assert_int_equal(w->reported_ns, TEST_REAL_NS);
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "stop 0 10000, ");
}

static void exit_while_swarmd_was_down_is_reported(void **state)
{
    struct world *w = *state;
    struct world_sandbox *b = world_run(w);

    world_end(w);
    test_clock_pass(1000);
    world_exit(b, 3);
    world_begin(w);
    world_settle(w);
    world_expect_states(w, "FAILED, ");
    assert_int_equal(w->exit_code, 3);
    assert_string_equal(w->why, "task: non-zero exit (3)");
}

static void task_without_its_sandbox_fails(void **state)
{
    struct world *w = *state;

    world_run(w)->removed = true;
    restart(w);
    world_settle(w);
    world_expect_states(w, "FAILED, ");
    assert_string_equal(w->why, "task: non-zero exit (255): its real exit status was lost, "
                                "as after a power failure");
}

static void prepared_container_is_started_without_being_created_again(void **state)
{
    struct world *w = *state;

    world_assign(w, STATE(READY));
    world_settle(w);
    restart(w);
    test_clock_pass(0);
    world_answer(w);
    assert_int_equal(w->begun, 0); /* the shim may still report a start */
    test_clock_pass(50);
    world_settle(w);
    assert_int_equal(w->begun, 1);
    world_expect_calls(w, "readopt, ");
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "start, ");
    world_expect_states(w, "STARTING, RUNNING, ");
}

static void assignments_wait_until_adoption_is_complete(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "");
    world_settle(w);
    world_expect_calls(w, "readopt, stop 0 10000, detach, ");
    world_expect_states(w, "SHUTDOWN, ");
}

/* The shim may be blocked on a disk. Its container must not run beside a replacement. */
static void a_shim_that_does_not_answer_is_waited_for_and_then_killed(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    w->is_silent = true;
    test_clock_pass(7999);
    world_expect_calls(w, "");
    assert_int_equal(w->begun, 0);
    test_clock_pass(1);
    world_expect_calls(w, "stop 9 0, ");
    w->is_silent = false; /* it answers too late */
    world_settle(w);
    assert_int_equal(w->begun, 1);
    world_expect_states(w, "FAILED, ");
}

static void shim_that_answers_late_keeps_its_container(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    test_clock_pass(7000);
    world_settle(w);
    assert_int_equal(w->begun, 1);
    world_expect_calls(w, "readopt, ");
    world_expect_states(w, "");
}

static void sandbox_without_a_record_is_removed(void **state)
{
    struct world *w = *state;
    struct world_sandbox *b = &w->sandbox[1];
    char path[256];
    struct sw_err err;

    (void)world_run(w);
    memset(b->id, 'f', CONTAINER_ID_CHARS);
    b->state = CONTAINER_RUNNING;
    w->n_sandboxes++;
    (void)snprintf(path, sizeof(path), "%s/containers/%.64s", w->dir, b->id);
    assert_int_equal(sw_dir_make(path, 0700, &err), 0);
    restart(w);
    world_settle(w);
    world_expect_calls(w, "readopt, sweep, remove, ");
    assert_true(b->removed);
    assert_false(w->sandbox[0].removed);
}

static void removed_task_is_not_restored(void **state)
{
    struct world *w = *state;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    (void)world_run(w);
    a.removed = &w->task.key;
    a.n_removed = 1;
    worker_assign(w->worker, &a);
    world_settle(w);
    restart(w);
    world_settle(w);
    world_expect_calls(w, "");
    worker_report_all(w->worker);
    world_expect_states(w, "");
}

static void shut_down_node(struct world *w, struct world_sandbox *b)
{
    world_end(w);
    world_exit(b, 137);
    b->exit.interrupted = true;
    w->calls[0] = '\0';
    world_begin(w);
    world_settle(w);
}

/* The managers may have replaced it meanwhile. */
static void interrupted_task_runs_again_when_it_is_assigned(void **state)
{
    struct world *w = *state;

    publish(w, 0);
    shut_down_node(w, world_run(w));
    test_clock_pass(29000);
    world_expect_calls(w, "");
    world_expect_states(w, "RUNNING, "); /* restarting */
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "create again, attach 6/32768->80, start, ");
    world_expect_states(w, "RUNNING, ");
    assert_int_equal(w->n_sandboxes, 1);
}

static void interrupted_task_runs_again_without_managers_after_a_timeout(void **state)
{
    struct world *w = *state;

    shut_down_node(w, world_run(w));
    test_clock_pass(31000);
    world_expect_calls(w, "create again, ");
}

static void wait_for_dependencies_ends_after_a_timeout_without_a_session(void **state)
{
    static char reason[] = "waiting for db";
    struct world *w = *state;

    shut_down_node(w, world_run(w));
    w->task.restart_wait = reason;
    world_assign(w, STATE(RUNNING));
    worker_on_session_lost(w->worker);
    test_clock_pass(29000);
    world_assign(w, STATE(RUNNING)); /* by the next leader */
    test_clock_pass(60000);
    worker_on_session_lost(w->worker);
    test_clock_pass(29000);
    world_expect_calls(w, "");
    worker_on_session_lost(w->worker); /* a session that ended before its first assignment */
    test_clock_pass(2000);
    world_expect_calls(w, "create again, ");
}

static void lost_network_is_attached_again(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    world_answer(w);
    world_expect_calls(w, "readopt, ");
    world_fail(w, SW_E_NOT_FOUND, "no table");
    world_expect_calls(w, "attach again, ");
    world_fail(w, SW_E_NOT_FOUND, "no table");
    world_expect_calls(w, "");
    test_clock_pass(1000);
    world_expect_calls(w, "attach again, ");
    world_settle(w);
    test_clock_pass(10000);
    world_expect_calls(w, "");
    world_expect_states(w, "");
}

static void task_fails_if_its_network_cannot_be_attached_again(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    world_answer(w);
    for (unsigned i = 0; i < 4; i++) {
        world_fail(w, SW_E_NOT_FOUND, "no table");
        test_clock_pass(1000);
    }
    world_expect_calls(w, "readopt, attach again, attach again, attach again, stop 0 10000, ");
    world_settle(w);
    world_expect_states(w, "RUNNING, FAILED, "); /* the first one announces the stop */
    assert_string_equal(w->why, "network lost when the node agent restarted: no table");
}

/* systemctl restart twice, or right after the machine has started. */
static void swarmd_may_exit_during_adoption(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    restart(w);
    world_answer(w); /* the shim answers */
    test_clock_pass(1000);
    world_expect_calls(w, "readopt, ");
    restart(w); /* net_readopt() completes after the table was freed */
    assert_int_equal(w->begun, 0);
    world_end(w); /* before any shim has answered */
    world_begin(w);
    world_settle(w);
    assert_int_equal(w->begun, 1);
    worker_report_all(w->worker);
    world_expect_states(w, "RUNNING, ");
}

static void image_fetch_may_complete_after_the_worker_is_freed(void **state)
{
    struct world *w = *state;

    w->no_image = true;
    world_assign(w, STATE(RUNNING));
    restart(w);
    world_settle(w);
    assert_int_equal(w->begun, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(running_task_keeps_its_published_port),
        WORLD_CASE(exit_while_swarmd_was_down_is_reported),
        WORLD_CASE(task_without_its_sandbox_fails),
        WORLD_CASE(prepared_container_is_started_without_being_created_again),
        WORLD_CASE(assignments_wait_until_adoption_is_complete),
        WORLD_CASE(a_shim_that_does_not_answer_is_waited_for_and_then_killed),
        WORLD_CASE(shim_that_answers_late_keeps_its_container),
        WORLD_CASE(sandbox_without_a_record_is_removed),
        WORLD_CASE(removed_task_is_not_restored),
        WORLD_CASE(interrupted_task_runs_again_when_it_is_assigned),
        WORLD_CASE(interrupted_task_runs_again_without_managers_after_a_timeout),
        WORLD_CASE(wait_for_dependencies_ends_after_a_timeout_without_a_session),
        WORLD_CASE(lost_network_is_attached_again),
        WORLD_CASE(task_fails_if_its_network_cannot_be_attached_again),
        WORLD_CASE(swarmd_may_exit_during_adoption),
        WORLD_CASE(image_fetch_may_complete_after_the_worker_is_freed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
