/* SPDX-License-Identifier: Apache-2.0
 * Assignments from the managers, and the steps that the worker takes for them. */
#include "tests/unit/agent/cluster/worker/world.h"

static void a_task_is_prepared_started_stopped_and_removed(void **state)
{
    struct world *w = *state;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    world_assign(w, STATE(READY));
    world_expect_calls(w, "create, ");
    world_answer(w);
    world_expect_calls(w, "attach, ");
    world_answer(w);
    world_expect_calls(w, "");
    world_expect_states(w, "PREPARING, READY, ");
    world_assign(w, STATE(RUNNING));
    world_expect_calls(w, "start, ");
    world_expect_states(w, "STARTING, ");
    world_answer(w);
    world_expect_states(w, "RUNNING, ");
    assert_int_equal(w->reported_ns, TEST_REAL_NS);
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "stop 0 10000, ");
    world_answer(w);
    world_expect_calls(w, "detach, ");
    world_expect_states(w, "SHUTDOWN, ");
    a.removed = (uint64_t[]){ w->task.key };
    a.n_removed = 1;
    worker_assign(w->worker, &a);
    world_expect_calls(w, "remove, ");
}

static void task_in_a_later_slice_of_a_complete_assignment_is_kept(void **state)
{
    struct world *w = *state;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    (void)world_run(w);
    a.complete = true;
    a.kept = &w->task.key;
    a.n_kept = 1;
    worker_assign(w->worker, &a);
    world_expect_calls(w, "");
    a.n_kept = 0;
    worker_assign(w->worker, &a);
    world_expect_calls(w, "stop 0 10000, ");
}

static void stop_uses_the_grace_period_of_the_service(void **state)
{
    struct world *w = *state;
    Swarm__V1__OptionalInt64 grace = SWARM__V1__OPTIONAL_INT64__INIT;

    grace.value = 2500 * SW_NS_PER_MS;
    w->container.stop_grace_ns = &grace;
    (void)world_run(w);
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "stop 0 2500, ");
}

static void run_on_a_network(struct world *w)
{
    static Swarm__V1__NetworkAttachment front = SWARM__V1__NETWORK_ATTACHMENT__INIT;
    static Swarm__V1__NetworkAttachment *networks[] = { &front };

    front.network = 5;
    front.addr = 0x0a000102;
    w->task.networks = networks;
    w->task.n_networks = 1;
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "create, attach 5:a000102, start, ");
}

static void set_draining(struct world *w, bool draining)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;

    down.draining = down.drained = &w->task.key;
    down.n_draining = draining;
    down.n_drained = !draining;
    worker_drain(w->worker, &down);
}

static void expect_stop_signal_after(struct world *w, unsigned ms)
{
    test_clock_pass(ms - 1);
    world_expect_calls(w, "");
    test_clock_pass(1);
    world_expect_calls(w, "stop 0 10000, ");
}

/* The delay lets the other nodes stop sending it new connections. */
static void task_with_a_network_is_drained_before_the_stop_signal(void **state)
{
    struct world *w = *state;

    run_on_a_network(w);
    world_assign(w, STATE(SHUTDOWN));
    expect_stop_signal_after(w, 250);
}

static void prompt_acknowledgements_do_not_delay_the_stop_signal(void **state)
{
    struct world *w = *state;

    run_on_a_network(w);
    set_draining(w, true);
    world_assign(w, STATE(SHUTDOWN));
    test_clock_pass(40);
    set_draining(w, false);
    expect_stop_signal_after(w, 210);
}

static void stop_signal_follows_a_late_acknowledgement(void **state)
{
    struct world *w = *state;

    run_on_a_network(w);
    world_assign(w, STATE(SHUTDOWN));
    test_clock_pass(10);
    set_draining(w, true);
    test_clock_pass(2000);
    set_draining(w, false);
    expect_stop_signal_after(w, 150);
}

static void stop_signal_waits_five_seconds_for_a_missing_leader(void **state)
{
    struct world *w = *state;

    run_on_a_network(w);
    set_draining(w, true);
    world_assign(w, STATE(SHUTDOWN));
    expect_stop_signal_after(w, 5000);
    set_draining(w, false);
    test_clock_pass(1000);
    world_expect_calls(w, ""); /* no second signal */
}

static void task_on_the_host_network_is_not_attached(void **state)
{
    struct world *w = *state;
    Swarm__V1__NetworkAttachment own = SWARM__V1__NETWORK_ATTACHMENT__INIT;

    own.network = 3;
    own.kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    w->task.networks = (Swarm__V1__NetworkAttachment *[]){ &own };
    w->task.n_networks = 1;
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "create, the node's files, start, ");
    world_expect_states(w, "PREPARING, STARTING, RUNNING, ");
    world_end(w);
    world_begin(w);
    world_settle(w);
    world_expect_calls(w, ""); /* there is no network to adopt */
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "stop 0 10000, ");
}

/* It gets the default bridge, like a service without networks. */
static void the_network_bridge_has_no_interface_of_its_own(void **state)
{
    struct world *w = *state;
    Swarm__V1__NetworkAttachment own = SWARM__V1__NETWORK_ATTACHMENT__INIT;

    own.network = 3;
    own.kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
    w->task.networks = (Swarm__V1__NetworkAttachment *[]){ &own };
    w->task.n_networks = 1;
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "create, attach, start, ");
}

static void attach_gets_the_host_names_and_dns_settings(void **state)
{
    struct world *w = *state;
    Swarm__V1__DnsConfig dns = SWARM__V1__DNS_CONFIG__INIT;

    dns.nameservers = (char *[]){ TEXT("192.0.2.53") };
    dns.n_nameservers = 1;
    dns.search = (char *[]){ TEXT("example.org") };
    dns.n_search = 1;
    dns.options = (char *[]){ TEXT("ndots:2") };
    dns.n_options = 1;
    w->container.dns = &dns;
    w->container.hosts = (char *[]){ TEXT("192.0.2.1 db") };
    w->container.n_hosts = 1;
    w->container.hostname = TEXT("web-{{.Task.Slot}}");
    w->task.slot = 3;
    world_assign(w, STATE(RUNNING));
    world_answer(w);
    world_expect_calls(w, "create, attach as web-3 192.0.2.53 example.org ndots:2 192.0.2.1 db, ");
}

static void stop_waits_for_the_operation_in_progress(void **state)
{
    struct world *w = *state;

    world_assign(w, STATE(RUNNING));
    world_expect_calls(w, "create, ");
    world_assign(w, STATE(SHUTDOWN));
    world_expect_calls(w, "");
    world_answer(w);
    world_expect_calls(w, "stop 0 10000, ");
    world_settle(w);
    world_expect_states(w, "PREPARING, SHUTDOWN, ");
}

static void task_missing_from_a_complete_assignment_is_removed(void **state)
{
    struct world *w = *state;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    (void)world_run(w);
    w->task.key = 8;
    (void)world_run(w);
    a.tasks = (Swarm__V1__AssignedTask *[]){ &w->task };
    a.n_tasks = 1;
    a.removed = (uint64_t[]){ 99 };
    a.n_removed = 1;
    worker_assign(w->worker, &a); /* an incremental update */
    world_settle(w);
    world_expect_calls(w, "");
    a.complete = true;
    worker_assign(w->worker, &a);
    world_settle(w);
    world_expect_calls(w, "stop 0 10000, detach, remove, ");
    assert_true(w->sandbox[0].removed);
    assert_false(w->sandbox[1].removed);
}

static void in_place_task_binds_its_host_port_at_the_start(void **state)
{
    struct world *w = *state;
    Swarm__V1__PortConfig mesh = SWARM__V1__PORT_CONFIG__INIT;
    Swarm__V1__PortConfig host = SWARM__V1__PORT_CONFIG__INIT;

    mesh.target = mesh.published = 443;
    host.mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    host.target = 80;
    host.published = 8080;
    w->task.ports = (Swarm__V1__PortConfig *[]){ &mesh, &host };
    w->task.n_ports = 2;
    w->task.in_place = true;
    world_assign(w, STATE(READY));
    world_settle(w);
    world_expect_calls(w, "create, ");
    world_expect_states(w, "PREPARING, READY, ");
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "attach 6/8080->80, start, ");
    world_expect_states(w, "STARTING, RUNNING, ");
}

static void missing_image_is_fetched_from_another_node(void **state)
{
    struct world *w = *state;

    w->container.image = TEXT("web:1");
    w->container.image_digest = TEXT("sha256:aa");
    w->no_image = true;
    world_assign(w, STATE(RUNNING));
    world_expect_calls(w, "fetch web:1@sha256:aa, ");
    world_answer(w);
    world_expect_calls(w, "create, ");
    w->no_image = true;
    w->task.key = 8;
    world_settle(w);
    world_expect_states(w, "PREPARING, STARTING, RUNNING, ");
    w->calls[0] = '\0';
    world_assign(w, STATE(RUNNING));
    world_expect_calls(w, "fetch web:1@sha256:aa, ");
    world_fail(w, SW_E_NOT_FOUND, "no node has it");
    world_expect_states(w, "PREPARING, REJECTED, ");
    assert_string_equal(w->why, "no node has it");
}

static void an_image_is_fetched_once(void **state)
{
    struct world *w = *state;

    w->container.image = TEXT("web:1");
    w->no_image = w->fetch_brings_nothing = true;
    world_assign(w, STATE(RUNNING));
    world_settle(w);
    world_expect_calls(w, "fetch web:1, ");
    world_expect_states(w, "PREPARING, REJECTED, ");
    assert_string_equal(w->why, "no such image: web:1");
}

static void exit_code_is_reported(void **state)
{
    struct world *w = *state;

    world_exit(world_run(w), 0);
    world_expect_states(w, "COMPLETE, ");
    assert_string_equal(w->why, "");
    w->task.key = 8;
    test_clock_pass(1000);
    world_exit(world_run(w), 3);
    world_expect_states(w, "FAILED, ");
    assert_int_equal(w->exit_code, 3);
    assert_string_equal(w->why, "task: non-zero exit (3)");
    assert_int_equal(w->reported_ns, TEST_REAL_NS + SW_NS_PER_S);
}

static void failure_to_prepare_or_start_is_reported_with_its_error(void **state)
{
    struct world *w = *state;

    world_assign(w, STATE(RUNNING));
    world_fail(w, SW_E_INVALID, "no such user: www");
    world_expect_states(w, "PREPARING, REJECTED, ");
    assert_string_equal(w->why, "no such user: www");
    w->task.key = 8;
    world_assign(w, STATE(RUNNING));
    world_answer(w);
    world_fail(w, SW_E_CONFLICT, "port 80 is taken");
    world_settle(w);
    world_expect_states(w, "PREPARING, REJECTED, ");
    assert_string_equal(w->why, "port 80 is taken");
    w->task.key = 9;
    world_assign(w, STATE(RUNNING));
    world_answer(w);
    world_answer(w);
    world_fail(w, SW_E_INVALID, "exec: \"x\": not found");
    world_expect_states(w, "PREPARING, STARTING, FAILED, ");
    assert_string_equal(w->why, "exec: \"x\": not found");
}

/* Otherwise its replacement would find the port in use until this task is removed. */
static void failed_start_detaches_the_network(void **state)
{
    struct world *w = *state;

    world_assign(w, STATE(RUNNING));
    world_answer(w);
    world_answer(w);
    world_fail(w, SW_E_INVALID, "exec: \"x\": not found");
    world_expect_calls(w, "create, attach, start, detach, ");
}

static void every_status_is_reported_again_to_a_new_session(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    w->task.key = 8;
    world_exit(world_run(w), 0);
    w->states[0] = '\0';
    worker_report_all(w->worker);
    world_expect_states(w, "RUNNING, COMPLETE, ");
}

static void on_left(void *arg)
{
    ((struct world *)arg)->left++;
}

static void leaving_the_swarm_removes_the_tasks_first(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    worker_forget_all(w->worker, 5000, on_left, w);
    world_expect_calls(w, "stop 0 10000, ");
    test_clock_pass(4999);
    assert_int_equal(w->left, 0);
    world_answer(w);
    world_expect_calls(w, "detach, remove, ");
    assert_int_equal(w->left, 0);
    world_answer(w);
    assert_int_equal(w->left, 1);
    test_clock_pass(10000);
    assert_int_equal(w->left, 1);
}

static void leaving_the_swarm_has_a_deadline(void **state)
{
    struct world *w = *state;

    (void)world_run(w);
    worker_forget_all(w->worker, 5000, on_left, w);
    test_clock_pass(5000);
    assert_int_equal(w->left, 1);
}

static void check_listed_task(void *arg, const struct worker_task *t)
{
    struct world *w = arg;

    assert_int_equal(t->assigned->key, 7);
    assert_string_equal(t->container_id, w->sandbox[0].id);
    assert_string_equal(t->image_id, "sha256:1");
    assert_int_equal(t->started_ns, TEST_REAL_NS + SW_NS_PER_S);
    assert_int_equal(t->finished_ns, w->sandbox[0].exit.finished_ns);
    assert_null(t->health);
    w->left++;
}

static void listing_has_the_container_and_its_times(void **state)
{
    struct world *w = *state;
    bool running = false;

    test_clock_pass(1000);
    (void)world_run(w);
    worker_each(w->worker, check_listed_task, w);
    assert_string_equal(ctr_table_image_user(w->ctr_table, "sha256:1", &running), w->sandbox[0].id);
    assert_true(running);
    test_clock_pass(1000);
    world_exit(&w->sandbox[0], 0);
    worker_each(w->worker, check_listed_task, w);
    assert_int_equal(w->left, 2);
    assert_string_equal(ctr_table_image_user(w->ctr_table, "sha256:1", &running), w->sandbox[0].id);
    assert_false(running);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WORLD_CASE(a_task_is_prepared_started_stopped_and_removed),
        WORLD_CASE(stop_uses_the_grace_period_of_the_service),
        WORLD_CASE(task_in_a_later_slice_of_a_complete_assignment_is_kept),
        WORLD_CASE(task_with_a_network_is_drained_before_the_stop_signal),
        WORLD_CASE(prompt_acknowledgements_do_not_delay_the_stop_signal),
        WORLD_CASE(stop_signal_follows_a_late_acknowledgement),
        WORLD_CASE(stop_signal_waits_five_seconds_for_a_missing_leader),
        WORLD_CASE(task_on_the_host_network_is_not_attached),
        WORLD_CASE(the_network_bridge_has_no_interface_of_its_own),
        WORLD_CASE(attach_gets_the_host_names_and_dns_settings),
        WORLD_CASE(stop_waits_for_the_operation_in_progress),
        WORLD_CASE(task_missing_from_a_complete_assignment_is_removed),
        WORLD_CASE(in_place_task_binds_its_host_port_at_the_start),
        WORLD_CASE(missing_image_is_fetched_from_another_node),
        WORLD_CASE(an_image_is_fetched_once),
        WORLD_CASE(exit_code_is_reported),
        WORLD_CASE(failure_to_prepare_or_start_is_reported_with_its_error),
        WORLD_CASE(failed_start_detaches_the_network),
        WORLD_CASE(every_status_is_reported_again_to_a_new_session),
        WORLD_CASE(leaving_the_swarm_removes_the_tasks_first),
        WORLD_CASE(leaving_the_swarm_has_a_deadline),
        WORLD_CASE(listing_has_the_container_and_its_times),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
