/* SPDX-License-Identifier: Apache-2.0
 * Operations that overlap with each other, with a failure or with a restart of swarmd. Each test is
 * the shortest sequence for one case; test_random.c combines them at random. */
#include <signal.h>

#include <sqlite3.h>

#include "agent/container/standalone.h"
#include "proto/pb.h"
#include "tests/unit/agent/cluster/worker/world.h"

static const struct ctr_network lan = { "lan", "0123456789abcdef", "bridge", 0 };

static struct {
    struct standalone_table *table;
    unsigned succeeded, failed, waits_over;
} t;

static void on_done(void *arg, const struct sw_err *err)
{
    (void)arg;
    ++*(err == NULL ? &t.succeeded : &t.failed);
}

static void on_created(void *arg, const char *id, const struct sw_err *err)
{
    (void)arg;
    (void)id;
    assert_null(err);
}

static void on_wait_over(struct ctr_wait *w, int code)
{
    (void)w;
    (void)code;
    t.waits_over++;
}

static struct ctr *the_ctr(void)
{
    return ctr_table_find(world.ctr_table, world.sandbox[0].id);
}

static struct ctr_info info(void)
{
    struct ctr_info i;

    ctr_get_info(the_ctr(), &i);
    return i;
}

static void request(enum standalone_action what, int signo)
{
    const struct standalone_request r = { .what = what, .signo = signo, .done = on_done };

    standalone_request(standalone_find(t.table, world.sandbox[0].id), &r);
    test_clock_pass(0);
}

/* Creates a standalone container and requests its start, whose attach is then pending. */
static void start_container(bool restart_always, bool auto_remove)
{
    Swarm__V1__ContainerConfig *s = pb_new(&swarm__v1__container_config__descriptor);
    struct sw_err err;

    s->container = pb_new(&swarm__v1__container_spec__descriptor);
    s->options = pb_new(&swarm__v1__standalone_options__descriptor);
    s->restart = pb_new(&swarm__v1__container_restart__descriptor);
    s->ports_at_start = true;
    s->options->auto_remove = auto_remove;
    if (restart_always)
        s->restart->when = SWARM__V1__CONTAINER_RESTART__WHEN__ALWAYS;
    world.has_net_results = true;
    t.table = standalone_table_new(NULL, world.ctr_table);
    standalone_table_ready(t.table);
    assert_int_equal(standalone_create(t.table, s, on_created, NULL, &err), 0);
    world_settle(&world);
    request(STANDALONE_START, 0);
}

static void connect_to_lan(void)
{
    Swarm__V1__NetworkAttachment *at = pb_new(&swarm__v1__network_attachment__descriptor);

    assert_int_equal(pb_set_string(&at->name, lan.name), 0);
    ctr_connect(the_ctr(), &lan, at, on_done, NULL);
}

static void rename_container(const char *name)
{
    Swarm__V1__ContainerConfig *s = pb_clone(info().spec);

    assert_int_equal(pb_set_string(&s->name, name), 0);
    assert_int_equal(ctr_update_config(the_ctr(), s), 0);
}

/* Leaves net_readopt() pending. */
static void restart_swarmd(void)
{
    standalone_table_free(t.table);
    t.table = NULL;
    world_end(&world);
    world_begin(&world);
    if (world.open != NULL)
        world_answer(&world);
    test_clock_pass(50);
    world.calls[0] = world.states[0] = '\0';
}

static int teardown(void **state)
{
    standalone_table_free(t.table);
    t = (typeof(t)){ 0 };
    return world_teardown(state);
}
#define CASE(f) cmocka_unit_test_setup_teardown(f, world_setup, teardown)

/* ---- requests that cannot be sent to the shim ------------------------------------------------ */

static void start_that_cannot_be_sent_fails_and_may_be_repeated(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    w->refuse_next = true;
    world_settle(w);
    assert_int_equal(t.failed, 1);
    assert_int_equal(info().stage, CTR_PREPARED);
    request(STANDALONE_START, 0);
    world_settle(w);
    assert_int_equal(info().stage, CTR_RUNNING);
}

static void stop_that_cannot_be_sent_is_retried(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    world_settle(w);
    w->refuse_next = true;
    request(STANDALONE_STOP, 0);
    assert_int_equal(t.succeeded, 1);
    test_clock_pass(1000);
    world_settle(w);
    assert_int_equal(t.succeeded, 2);
    assert_int_equal(w->sandbox[0].state, CONTAINER_DEAD);
}

/* ---- network connect ------------------------------------------------------------------------- */

static void network_connected_during_the_start_is_attached(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    connect_to_lan();
    world_settle(w);
    assert_int_equal(t.succeeded, 2);
    assert_int_equal(w->sandbox[0].n_networks, 1);
}

static void network_connected_during_adoption_is_attached(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    world_settle(w);
    restart_swarmd();
    connect_to_lan();
    world_settle(w);
    assert_int_equal(w->sandbox[0].n_networks, 1);
}

static void rename_during_a_connect_is_kept(void **state)
{
    start_container(false, false);
    world_settle(*state);
    connect_to_lan();
    rename_container("renamed");
    world_settle(*state);
    assert_string_equal(info().spec->name, "renamed");
    assert_true(ctr_is_connected(info().spec, &lan));
}

static void exit_during_a_refresh(struct world *w, bool auto_remove)
{
    start_container(false, auto_remove);
    world_settle(w);
    ctr_refresh_networks(the_ctr(), on_done, NULL);
    world_exit(&w->sandbox[0], 0);
    world_settle(w);
    assert_int_equal(t.succeeded, 2);
}

static void link_removal_succeeds_if_the_container_exits(void **state)
{
    exit_during_a_refresh(*state, false);
}

static void link_removal_succeeds_if_the_container_exits_and_is_removed(void **state)
{
    exit_during_a_refresh(*state, true);
}

static void network_connected_during_an_exit_is_attached_at_the_next_start(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    world_settle(w);
    connect_to_lan();
    world_exit(&w->sandbox[0], 0);
    world_settle(w);
    request(STANDALONE_START, 0);
    world_settle(w);
    assert_int_equal(t.succeeded, 3);
    assert_int_equal(w->sandbox[0].n_networks, 1);
}

/* ---- restarts of the container --------------------------------------------------------------- */

static void wait_ends_when_a_restarting_container_is_stopped(void **state)
{
    struct ctr_wait wait = { .until = CTR_NOT_RUNNING, .done = on_wait_over };
    struct world *w = *state;

    start_container(true, false);
    world_settle(w);
    world_exit(&w->sandbox[0], 1);
    assert_true(ctr_wait(the_ctr(), &wait));
    request(STANDALONE_STOP, 0);
    assert_int_equal(t.waits_over, 1);
}

static void restart_with_a_signal_after_a_timed_out_stop_starts_once(void **state)
{
    struct world *w = *state;

    start_container(false, false);
    world_settle(w);
    request(STANDALONE_STOP, 0);
    test_clock_pass(12000);
    assert_int_equal(t.failed, 1);
    request(STANDALONE_RESTART, SIGINT);
    w->calls[0] = '\0';
    world_settle(w);
    world_expect_calls(w, "detach, create again, attach, start, ");
    assert_int_equal(t.succeeded, 2);
}

static void auto_remove_applies_to_an_exit_right_after_a_restart(void **state)
{
    struct world *w = *state;

    start_container(false, true);
    world_settle(w);
    request(STANDALONE_RESTART, 0);
    for (unsigned i = 0; i < 3; i++) /* stop, create, attach */
        world_answer(w);
    world_answer_now(w);
    world_exit(&w->sandbox[0], 0);
    world_settle(w);
    assert_true(w->sandbox[0].removed);
}

/* ---- restarts of swarmd ---------------------------------------------------------------------- */

static void update_during_removal_does_not_restore_the_record(void **state)
{
    start_container(false, false);
    world_fail(*state, SW_E_CONFLICT, "the port is taken");
    request(STANDALONE_REMOVE, 0);
    rename_container("renamed");
    restart_swarmd();
    assert_null(the_ctr());
}

/* Leaves a PREPARED container whose shim has a start request from the previous swarmd. */
static void adopt_during_the_start(struct world *w)
{
    start_container(false, false);
    world_answer(w);
    restart_swarmd();
    world_settle(w);
    assert_int_equal(info().stage, CTR_PREPARED);
}

static void container_that_starts_after_its_adoption_is_killed(void **state)
{
    struct world *w = *state;

    adopt_during_the_start(w);
    world_start_late(&w->sandbox[0], &(struct sw_err){ 0 });
    world_expect_calls(w, "stop 9 0, ");
    world_settle(w);
    assert_int_equal(info().stage, CTR_DEAD);
}

static void late_failure_of_an_earlier_start_fails_the_start_in_progress(void **state)
{
    struct world *w = *state;
    struct sw_err err;

    adopt_during_the_start(w);
    t.table = standalone_table_new(NULL, w->ctr_table);
    standalone_table_ready(t.table);
    t.failed = 0;
    request(STANDALONE_START, 0);
    (void)sw_err_set(&err, SW_E_INVALID, "exec: not found");
    world_start_late(&w->sandbox[0], &err);
    world_settle(w);
    assert_int_equal(t.failed, 1);
    assert_int_equal(w->sandbox[0].network, WORLD_DETACHED);
}

/* The fake sandbox refuses to start a container without these files. */
static void task_adopted_before_its_attach_ended_gets_hosts_and_resolv_conf(void **state)
{
    struct world *w = *state;

    for (unsigned created = 0; created < 2; created++) {
        w->task.key++;
        w->n_sandboxes = 0;
        world_assign(w, STATE(RUNNING));
        if (created)
            world_answer(w);
        restart_swarmd();
        world_settle(w);
        assert_int_equal(info().stage, CTR_RUNNING);
        worker_forget_all(w->worker, 1000, NULL, NULL);
        world_settle(w);
    }
}

/* A container that joins another's namespaces gets a new sandbox for each start, so the start begins
 * with a stop. Here the shim does not react to it. */
static void request_behind_a_timed_out_stop_has_a_deadline(void **state)
{
    struct world *w = *state;
    Swarm__V1__ContainerConfig *s;

    start_container(false, false);
    world_fail(w, SW_E_CONFLICT, "port is already allocated");
    s = pb_clone(info().spec);
    assert_int_equal(pb_set_string(&s->options->pid_of, "other"), 0);
    assert_int_equal(ctr_update_config(the_ctr(), s), 0);
    t.failed = t.succeeded = 0;
    request(STANDALONE_START, 0);
    test_clock_pass(12000);
    assert_int_equal(t.failed, 1);

    request(STANDALONE_REMOVE, 0);
    test_clock_pass(12000);
    assert_int_equal(t.failed, 2);

    request(STANDALONE_REMOVE, 0);
    world_settle(w);
    assert_int_equal(t.succeeded, 1);
    assert_null(the_ctr());
}

static void set_database_writable(bool writable)
{
    const char *sql = writable ? "PRAGMA query_only = OFF" : "PRAGMA query_only = ON";

    assert_int_equal(sqlite3_exec(ctr_table_db(world.ctr_table), sql, NULL, NULL, NULL), SQLITE_OK);
}

static void container_removed_from_a_full_disk_stays_removed(void **state)
{
    struct world *w = *state;

    start_container(true, false);
    world_settle(w);
    request(STANDALONE_STOP, 0);
    world_settle(w);
    set_database_writable(false);
    request(STANDALONE_REMOVE, 0);
    set_database_writable(true); /* removing the files has freed some space */
    world_settle(w);
    assert_null(the_ctr());
    restart_swarmd();
    assert_null(the_ctr());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(start_that_cannot_be_sent_fails_and_may_be_repeated),
        CASE(stop_that_cannot_be_sent_is_retried),
        CASE(network_connected_during_the_start_is_attached),
        CASE(network_connected_during_adoption_is_attached),
        CASE(rename_during_a_connect_is_kept),
        CASE(link_removal_succeeds_if_the_container_exits),
        CASE(link_removal_succeeds_if_the_container_exits_and_is_removed),
        CASE(network_connected_during_an_exit_is_attached_at_the_next_start),
        CASE(wait_ends_when_a_restarting_container_is_stopped),
        CASE(restart_with_a_signal_after_a_timed_out_stop_starts_once),
        CASE(auto_remove_applies_to_an_exit_right_after_a_restart),
        CASE(update_during_removal_does_not_restore_the_record),
        CASE(container_that_starts_after_its_adoption_is_killed),
        CASE(late_failure_of_an_earlier_start_fails_the_start_in_progress),
        CASE(task_adopted_before_its_attach_ended_gets_hosts_and_resolv_conf),
        CASE(request_behind_a_timed_out_stop_has_a_deadline),
        CASE(container_removed_from_a_full_disk_stays_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
