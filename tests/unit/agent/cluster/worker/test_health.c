/* SPDX-License-Identifier: Apache-2.0
 * Health checks, and how their results change the state of a task. */
#include <stdio.h>
#include <string.h>

#include "agent/container/monitor/listening.h"
#include "tests/unit/agent/cluster/worker/world.h"

static char *check[] = { TEXT("CMD"), TEXT("check") };
static Swarm__V1__HealthConfig health;

/* A check with an interval of 2 s, a timeout of 1 s and 2 retries, and without early probes. */
static struct world *begin(void **state)
{
    struct world *w = *state;

    health = (Swarm__V1__HealthConfig)SWARM__V1__HEALTH_CONFIG__INIT;
    health.test = check;
    health.n_test = 2;
    health.interval_ns = 2 * SW_NS_PER_S;
    health.timeout_ns = SW_NS_PER_S;
    health.retries = 2;
    health.start_interval_ns = 5 * SW_NS_PER_S;
    w->container.health = &health;
    return w;
}

/* Lets the interval pass and completes the next probe. */
static void probe(struct world *w, uint64_t pause_ms, int code)
{
    test_clock_pass(pause_ms - 1);
    world_expect_calls(w, "");
    test_clock_pass(1);
    world_expect_calls(w, "probe check, ");
    world_probe(w, code, "said\n");
}

static void restart_agent(struct world *w)
{
    world_end(w);
    w->calls[0] = w->states[0] = '\0';
    world_begin(w);
    world_settle(w);
    world_expect_calls(w, "readopt, ");
}

static void a_task_runs_once_it_is_healthy(void **state)
{
    struct world *w = begin(state);

    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "create, attach, start, ");
    world_expect_states(w, "PREPARING, STARTING, STARTING, "); /* the second has the pid */
    probe(w, 2000, 1);
    world_expect_states(w, "");
    probe(w, 2000, 0);
    world_expect_states(w, "RUNNING, ");
}

static void only_failures_in_a_row_count(void **state)
{
    struct world *w = begin(state);

    (void)world_run(w);
    for (unsigned i = 0; i < 3; i++) {
        probe(w, 2000, 0);
        probe(w, 2000, 1);
    }
    world_expect_states(w, "RUNNING, ");
    world_settle(w);
    world_expect_states(w, "RUNNING, "); /* reports the probe that failed after ten seconds */
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
    world_settle(w);
    world_expect_states(w, "RUNNING, FAILED, "); /* the first one announces the stop */
    assert_string_equal(w->why, "task: unhealthy container");
    test_clock_pass(10000);
    world_expect_calls(w, "detach, ");
}

static void failures_in_the_start_period_do_not_count(void **state)
{
    struct world *w = begin(state);

    health.start_period_ns = 10 * SW_NS_PER_S;
    health.start_interval_ns = 3 * SW_NS_PER_S;
    (void)world_run(w);
    for (unsigned i = 0; i < 3; i++)
        probe(w, 3000, 1);
    probe(w, 3000, 1); /* 12 s after the start */
    world_expect_calls(w, "");
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void first_success_ends_the_start_period(void **state)
{
    struct world *w = begin(state);

    health.start_period_ns = 60 * SW_NS_PER_S;
    (void)world_run(w);
    probe(w, 5000, 0);
    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void unset_values_have_dockers_defaults(void **state)
{
    struct world *w = begin(state);

    health.interval_ns = health.timeout_ns = health.retries = 0;
    (void)world_run(w);
    probe(w, 30000, 1);
    test_clock_pass(30000);
    world_expect_calls(w, "probe check, ");
    test_clock_pass(29999);
    world_expect_calls(w, "");
    test_clock_pass(1);
    world_expect_calls(w, "signal 9, ");
    world_probe(w, 0, ""); /* a success after the timeout is still a failure */
    world_expect_calls(w, "");
    probe(w, 30000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

struct found {
    char health[16];
    unsigned failures;
    size_t n;
    struct ctr_probe probe[8];
    char output[8][64];
};

static void look_at(void *arg, const struct worker_task *t)
{
    struct found *f = arg;

    (void)strcpy(f->health, t->health);
    f->failures = t->health_failures;
    f->n = t->n_probes;
    for (size_t i = 0; i < t->n_probes; i++) {
        f->probe[i] = t->probes[i];
        (void)strcpy(f->output[i], t->probes[i].output);
    }
}

static void last_five_results_are_kept(void **state)
{
    struct world *w = begin(state);
    struct found f;

    health.retries = 3;
    (void)world_run(w);
    worker_each(w->worker, look_at, &f);
    assert_string_equal(f.health, "starting");
    assert_int_equal(f.n, 0);
    for (int i = 0; i < 5; i++)
        probe(w, 2000, 0);
    probe(w, 2000, 4);
    test_clock_pass(2000);
    test_clock_pass(1000);
    world_probe(w, 137, "half");
    worker_each(w->worker, look_at, &f);
    assert_string_equal(f.health, "healthy");
    assert_int_equal(f.failures, 2);
    assert_int_equal(f.n, 5);
    assert_int_equal(f.probe[0].start_ns, TEST_REAL_NS + 6 * SW_NS_PER_S);
    assert_string_equal(f.output[0], "said\n");
    assert_int_equal(f.probe[3].exit_code, 4);
    assert_int_equal(f.probe[4].exit_code, -1);
    assert_int_equal(f.probe[4].start_ns, TEST_REAL_NS + 14 * SW_NS_PER_S);
    assert_int_equal(f.probe[4].end_ns, TEST_REAL_NS + 15 * SW_NS_PER_S);
    assert_string_equal(f.output[4], "Health check exceeded timeout (1s): half");
    w->calls[0] = '\0';
    probe(w, 2000, 1);
    worker_each(w->worker, look_at, &f);
    assert_string_equal(f.health, "unhealthy");
}

static void stopping_container_is_not_probed(void **state)
{
    struct world *w = begin(state);

    (void)world_run(w);
    test_clock_pass(2000);
    world_expect_calls(w, "probe check, ");
    world_assign(w, STATE(SHUTDOWN));
    test_clock_pass(9000);
    world_expect_calls(w, "stop 0 10000, ");
}

static void the_check_goes_on_after_a_restart_of_the_agent(void **state)
{
    struct world *w = begin(state);

    (void)world_run(w);
    probe(w, 2000, 0);
    restart_agent(w);
    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

#define LEFT_RUNNING                                                                               \
    "not healthy yet, but left running because it may be importing or recovering data"

static struct world *begin_with_folder(void **state, const char *source, bool read_only)
{
    static Swarm__V1__Mount mount;
    static Swarm__V1__Mount *mounts[] = { &mount };
    static char path[32], target[] = "/data";
    struct world *w = begin(state);

    (void)snprintf(path, sizeof(path), "%s", source);
    mount = (Swarm__V1__Mount)SWARM__V1__MOUNT__INIT;
    mount.source = path;
    mount.target = target;
    mount.read_only = read_only;
    w->container.mounts = mounts;
    w->container.n_mounts = 1;
    (void)world_run(w);
    return w;
}

static void task_with_data_is_stopped_only_after_it_has_been_healthy(void **state)
{
    struct world *w = begin_with_folder(state, "/srv/db", false);

    for (unsigned i = 0; i < 4; i++)
        probe(w, 2000, 1);
    assert_string_equal(w->why, LEFT_RUNNING);
    restart_agent(w);
    for (unsigned i = 0; i < 4; i++)
        probe(w, 2000, 1);
    world_settle(w);
    w->states[0] = '\0';
    probe(w, 2000, 0);
    world_expect_states(w, "RUNNING, ");
    assert_string_equal(w->why, "");
    restart_agent(w);
    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void read_only_folder_does_not_keep_an_unhealthy_task(void **state)
{
    struct world *w = begin_with_folder(state, "/srv/db", true);

    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void socket_does_not_keep_an_unhealthy_task(void **state)
{
    struct world *w = begin_with_folder(state, "/srv/app.sock", false);

    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void paused_container_is_not_probed(void **state)
{
    struct world *w = begin(state);

    (void)world_run(w);
    probe(w, 2000, 0);
    test_clock_pass(2000);
    world_expect_calls(w, "probe check, ");
    w->paused = true;
    test_clock_pass(10000); /* the frozen probe does not time out */
    world_probe(w, 0, "");
    test_clock_pass(10000);
    world_expect_calls(w, "");
    w->paused = false;
    probe(w, 2000, 0);
}

static void probe_that_a_pause_interrupted_is_not_counted(void **state)
{
    struct world *w = begin(state);

    health.retries = 1;
    (void)world_run(w);
    probe(w, 2000, 0);
    test_clock_pass(2000);
    world_expect_calls(w, "probe check, ");
    w->paused_ns = SW_NS_PER_S / 2;
    world_probe(w, 1, "timeout\n");
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void pause_extends_the_start_period(void **state)
{
    struct world *w = begin(state);

    health.retries = 1;
    health.start_period_ns = 3 * SW_NS_PER_S;
    health.start_interval_ns = 2 * SW_NS_PER_S;
    (void)world_run(w);
    probe(w, 2000, 1);
    w->paused_ns = 2 * SW_NS_PER_S;
    probe(w, 2000, 1);
    probe(w, 2000, 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void long_output_is_cut_and_marked(void **state)
{
    struct world *w = begin(state);
    char text[5000] = "";
    struct ctr_info i;

    memset(text, 'x', sizeof(text) - 1);
    (void)world_run(w);
    test_clock_pass(2000);
    world_probe(w, 0, text);
    ctr_get_info(ctr_table_find(w->ctr_table, w->sandbox[0].id), &i);
    assert_string_equal(i.probes[0].output + 4095, "x...");
}

/* ---- early probes ---- */

static struct {
    void (*done)(void *arg, const struct ctr_listening *found);
    void *arg;
} query;

__typeof__(ctr_listening_query) __wrap_ctr_listening_query;

struct ctr_listening_query *
__wrap_ctr_listening_query(const struct ctr *ctr, bool with_connections,
                           void (*done)(void *arg, const struct ctr_listening *found), void *arg)
{
    (void)ctr;
    (void)with_connections;
    query.done = done;
    query.arg = arg;
    return (void *)&query;
}

/* Answers the query for the ports that is due after the shortest pause. @port: 0 for none. */
static void listen_on(uint32_t port)
{
    query.done = NULL;
    test_clock_pass(50);
    assert_non_null(query.done);
    query.done(query.arg, &(struct ctr_listening){ .ports = { port }, .n = port != 0 });
}

static struct world *begin_early(void **state)
{
    struct world *w = begin(state);

    health.start_interval_ns = 0;
    return w;
}

/* Fails each probe after @duration_ms, for @ms in all. Return: how many have begun. */
static unsigned fail_probes(struct world *w, unsigned ms, unsigned duration_ms)
{
    unsigned n = 0;

    for (unsigned now_ms = 0; now_ms < ms; now_ms++) {
        test_clock_pass(1);
        if (w->probe == NULL)
            continue;
        world_expect_calls(w, "probe check, ");
        test_clock_pass(duration_ms);
        world_probe(w, 1, "");
        now_ms += duration_ms;
        n++;
    }
    return n;
}

static void task_is_probed_early_until_its_first_success(void **state)
{
    struct world *w = begin_early(state);
    struct found f;

    (void)world_run(w);
    for (unsigned i = 0; i < 5; i++)
        probe(w, 50, 1);
    world_expect_states(w, "");
    probe(w, 50, 0);
    world_expect_states(w, "RUNNING, ");
    worker_each(w->worker, look_at, &f);
    assert_int_equal(f.n, 1);
    probe(w, 2000, 0);
}

static void early_failures_do_not_change_when_a_task_is_unhealthy(void **state)
{
    struct world *w = begin_early(state);
    struct found f;

    (void)world_run(w);
    assert_in_range(fail_probes(w, 3999, 0), 25, 35);
    world_expect_calls(w, "");
    worker_each(w->worker, look_at, &f);
    assert_int_equal(f.failures, 1);
    assert_int_equal(f.n, 1);
    assert_int_equal(fail_probes(w, 1, 0), 1);
    world_expect_calls(w, "stop 0 10000, ");
}

static void slow_early_probes_run_for_a_fifth_of_the_time(void **state)
{
    struct world *w = begin_early(state);

    health.interval_ns = 30 * SW_NS_PER_S;
    (void)world_run(w);
    assert_int_equal(fail_probes(w, 10000, 500), 4);
}

static void regular_probe_waits_for_an_early_one(void **state)
{
    struct world *w = begin_early(state);

    health.timeout_ns = 10 * SW_NS_PER_S;
    (void)world_run(w);
    test_clock_pass(5000);
    world_expect_calls(w, "probe check, ");
    world_probe(w, 1, "");
    test_clock_pass(1);
    world_expect_calls(w, "probe check, ");
}

static void early_probes_of_a_node_take_turns(void **state)
{
    struct world *w = begin_early(state);

    (void)world_run(w);
    probe(w, 50, 1);
    test_clock_pass(10);
    w->task.key++;
    (void)world_run(w);
    probe(w, 40, 1);
    test_clock_pass(10);
    world_expect_calls(w, "probe check, "); /* of the second task, and it hangs */
    test_clock_pass(900);
    world_expect_calls(w, "");
}

static void adopted_task_is_not_probed_early(void **state)
{
    struct world *w = begin_early(state);

    (void)world_run(w);
    probe(w, 50, 0);
    restart_agent(w);
    probe(w, 2000, 0);
}

static void database_is_not_probed_early_before_it_listens_on_tcp(void **state)
{
    struct world *w = begin_early(state);

    w->image_volume = TEXT("/var/lib/db");
    w->image_port = TEXT("5432/tcp");
    (void)world_run(w);
    listen_on(0);
    world_expect_calls(w, "");
    listen_on(5432);
    world_expect_calls(w, "probe check, ");
}

static void task_is_not_probed_early_before_it_has_the_ports_of_its_predecessor(void **state)
{
    static uint32_t ports[] = { 80 };
    struct world *w = begin_early(state);

    w->task.awaited_ports = ports;
    w->task.n_awaited_ports = 1;
    (void)world_run(w);
    listen_on(9090);
    world_expect_calls(w, "");
    listen_on(80);
    world_expect_calls(w, "probe check, ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(a_task_runs_once_it_is_healthy),
        WORLD_CASE(only_failures_in_a_row_count),
        WORLD_CASE(failures_in_the_start_period_do_not_count),
        WORLD_CASE(first_success_ends_the_start_period),
        WORLD_CASE(unset_values_have_dockers_defaults),
        WORLD_CASE(last_five_results_are_kept),
        WORLD_CASE(stopping_container_is_not_probed),
        WORLD_CASE(the_check_goes_on_after_a_restart_of_the_agent),
        WORLD_CASE(task_with_data_is_stopped_only_after_it_has_been_healthy),
        WORLD_CASE(read_only_folder_does_not_keep_an_unhealthy_task),
        WORLD_CASE(socket_does_not_keep_an_unhealthy_task),
        WORLD_CASE(paused_container_is_not_probed),
        WORLD_CASE(probe_that_a_pause_interrupted_is_not_counted),
        WORLD_CASE(pause_extends_the_start_period),
        WORLD_CASE(long_output_is_cut_and_marked),
        WORLD_CASE(task_is_probed_early_until_its_first_success),
        WORLD_CASE(early_failures_do_not_change_when_a_task_is_unhealthy),
        WORLD_CASE(slow_early_probes_run_for_a_fifth_of_the_time),
        WORLD_CASE(regular_probe_waits_for_an_early_one),
        WORLD_CASE(early_probes_of_a_node_take_turns),
        WORLD_CASE(adopted_task_is_not_probed_early),
        WORLD_CASE(database_is_not_probed_early_before_it_listens_on_tcp),
        WORLD_CASE(task_is_not_probed_early_before_it_has_the_ports_of_its_predecessor),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
