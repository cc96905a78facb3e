/* SPDX-License-Identifier: Apache-2.0
 * The report on a service: refusals with their numbers, waiting and failed tasks, privacy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/filter.h"
#include "manager/status/why/report.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static struct model m;
static uint64_t n[3];
static json_t *report;
static struct sw_buf text;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    n[0] = model_node(&m, "n0", 4 * CPU, 8 * GIB);
    n[1] = model_node(&m, "n1", 2 * CPU, 8 * GIB);
    n[2] = model_node(&m, "n2", 4 * CPU, 2 * GIB);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(sw_steal(report));
    sw_buf_fini(&text);
    sw_buf_init(&text);
    model_fini(&m);
    return 0;
}

static uint64_t create(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    model_run(&m);
    return key;
}

/* Return: the number of steps. */
static unsigned finish(struct why_report *r)
{
    unsigned steps = 1;
    struct sw_err err;
    int result;

    sw_buf_fini(&text);
    sw_buf_init(&text);
    while ((result = why_report_step(r, m.now_ns, &text, &err)) == WHY_MORE)
        assert_true(++steps < 1000);
    assert_int_equal(result, 0);
    why_report_free(r);
    json_decref(report);
    report = json_loads(sw_buf_str(&text), JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(report);
    return steps;
}

static void ask(uint64_t service, bool everything)
{
    struct why_options o = { .service = service, .output = everything, .labels = everything };

    (void)finish(why_report_new(m.view, &o));
}

static const char *string(const json_t *o, const char *name)
{
    assert_non_null(json_string_value(json_object_get(o, name)));
    return json_string_value(json_object_get(o, name));
}

static json_int_t number(const json_t *o, const char *name)
{
    assert_true(json_is_integer(json_object_get(o, name)));
    return json_integer_value(json_object_get(o, name));
}

static json_t *element(const char *list, size_t i)
{
    assert_true(i < json_array_size(json_object_get(report, list)));
    return json_array_get(json_object_get(report, list), i);
}

/* "filter: reason|filter: reason|" */
static const char *refusals(size_t node)
{
    static char all[1024];
    const json_t *r;
    size_t len = 0;
    size_t i;

    all[0] = '\0';
    json_array_foreach(json_object_get(element("Nodes", node), "Refusals"), i, r)
    {
        len += (size_t)snprintf(all + len, sizeof(all) - len, "%s: %s|", string(r, "Filter"),
                                string(r, "Reason"));
    }
    return all;
}

static void fail_task(uint64_t key, const char *error, const char *output, const char *probe)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Task *t = txn_edit_task(x, view_task(m.view, key));

    status_write(t, TASK_STATE(FAILED), m.now_ns, "started", error);
    t->status->has_exit_code = true;
    t->status->exit_code = 3;
    assert_int_equal(pb_set_string(&t->status->output, output), 0);
    t->status->probe = pb_new(&swarm__v1__task_probe__descriptor);
    t->status->probe->exit_code = 7;
    assert_int_equal(pb_set_string(&t->status->probe->output, probe), 0);
    model_commit(&m, x);
    model_run(&m);
    model_advance(&m, MODEL_MS(1));
}

static void every_filter_has_a_name_and_a_description(void **state)
{
    (void)state;
    for (unsigned i = 0; i < FILTERS; i++) {
        assert_non_null(filter_types[i].name);
        assert_non_null(filter_types[i].describe);
        assert_non_null(filter_types[i].phrase);
    }
}

static void each_node_says_which_resource_it_lacks(void **state)
{
    Swarm__V1__Service *s = build_service("hog", 1);
    uint64_t db;

    (void)state;
    build_constraint(s, "node.hostname==n0");
    build_reserve(s, CPU * 3 / 2, GIB * 13 / 2);
    (void)create(s);
    s = build_service("db", 2);
    build_reserve(s, 3 * CPU, 4 * GIB);
    db = create(s);
    ask(db, true);
    assert_string_equal(refusals(0), "resources: needs 3 CPU, 2.5 of 4 free; "
                                     "needs 4GiB memory, 1.5GiB of 8GiB free|");
    assert_string_equal(refusals(1), "resources: needs 3 CPU, 2 of 2 free|");
    assert_string_equal(refusals(2), "resources: needs 4GiB memory, 2GiB of 2GiB free|");
    assert_int_equal(number(report, "AcceptingNodes"), 0);
    assert_int_equal(number(report, "WaitingTasks"), 2);
    assert_int_equal(strlen(string(report, "PendingTask")), SW_ID_CHARS);
    assert_string_equal(string(element("Tasks", 0), "Reason"),
                        "no suitable node (insufficient resources on 3 nodes): "
                        "needs 3 CPU, 4GiB memory; at most 2.5 CPU, 2GiB memory free");
    assert_string_equal(string(element("Tasks", 0), "State"), "pending");
    assert_int_equal(number(element("Tasks", 0), "Similar"), 1);
}

static void all_refusing_filters_of_a_node_are_listed(void **state)
{
    Swarm__V1__Service *s = build_service("proxy", 1);
    uint64_t web;

    (void)state;
    build_constraint(s, "node.hostname==n1");
    build_publish(s, 8080, 80, true);
    (void)create(s);
    model_node_availability(&m, n[2], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    s = build_service("web", 2);
    build_publish(s, 8080, 80, true);
    build_placement(s)->max_replicas = 1;
    web = create(s);
    ask(web, true);
    assert_string_equal(refusals(0),
                        "host-port: port 8080/tcp is in use by service web|"
                        "max-replicas: has 1 of the service's tasks, and the limit per node is 1|");
    assert_string_equal(refusals(1), "host-port: port 8080/tcp is in use by service proxy|");
    assert_string_equal(refusals(2), "availability: the node is drained|");
    assert_int_equal(number(element("Nodes", 0), "Tasks"), 1);
    assert_int_equal(number(report, "RunningTasks"), 1);
}

static void labels_are_shown_only_if_allowed(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    model_node_label(&m, n[0], "owner", "alice");
    build_constraint(s, "node.labels.owner == bob");
    build_constraint(s, "node.hostname != n1");
    db = create(s);
    ask(db, true);
    assert_string_equal(refusals(0), "constraints: needs node.labels.owner == bob, has alice|");
    assert_string_equal(refusals(1), "constraints: needs node.labels.owner == bob, has no value; "
                                     "needs node.hostname != n1, has n1|");
    ask(db, false);
    assert_string_equal(refusals(0), "constraints: constraint 1 of 2, on a label, is not met|");
    assert_null(strstr(sw_buf_str(&text), "owner"));
    assert_null(strstr(sw_buf_str(&text), "alice"));
    assert_null(strstr(sw_buf_str(&text), "bob"));
}

static void global_task_does_not_refuse_its_own_node(void **state)
{
    Swarm__V1__Service *s = build_global("agent");
    uint64_t agent;

    (void)state;
    build_publish(s, 9100, 9100, true);
    build_reserve(s, 3 * CPU, 0);
    agent = create(s);
    ask(agent, true);
    assert_string_equal(refusals(0), "");
    assert_string_equal(refusals(1), "resources: needs 3 CPU, 2 of 2 free|");
    assert_int_equal(number(report, "AcceptingNodes"), 2);
}

static void failed_task_has_its_exit_output_and_probe(void **state)
{
    uint64_t web = create(build_service("web", 1));
    const json_t *t;

    (void)state;
    fail_task(model_in_slot(&m, web, 1), "task: unhealthy container", "secret \xff\n", "refused\n");
    ask(web, true);
    assert_string_equal(string(element("Tasks", 0), "Reason"), "waiting for the restart delay");
    assert_non_null(json_object_get(element("Tasks", 0), "StartAfter"));
    t = element("Tasks", 1);
    assert_string_equal(string(t, "Name"), "web.1");
    assert_string_equal(string(t, "State"), "failed");
    assert_string_equal(string(t, "Hostname"), "n0");
    assert_int_equal(number(t, "ExitCode"), 3);
    assert_string_equal(string(t, "Output"), "secret ?\n");
    assert_int_equal(number(json_object_get(t, "Probe"), "ExitCode"), 7);
    assert_string_equal(string(json_object_get(t, "Probe"), "Output"), "refused\n");

    ask(web, false);
    assert_int_equal(number(json_object_get(element("Tasks", 1), "Probe"), "ExitCode"), 7);
    assert_null(strstr(sw_buf_str(&text), "secret"));
    assert_null(strstr(sw_buf_str(&text), "refused"));
}

static void most_recent_reasons_are_kept(void **state)
{
    static const char *const errors[] = { "a", "b", "c", "d", "e", "f", "g", "f" };
    Swarm__V1__Service *s = build_service("web", 8);
    uint64_t web;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    web = create(s);
    for (unsigned i = 0; i < 8; i++) /* not in the order of their keys */
        fail_task(model_in_slot(&m, web, i * 3 % 8 + 1), errors[i], "", "");
    ask(web, true);
    assert_int_equal(json_array_size(json_object_get(report, "Tasks")), 5);
    for (size_t i = 0; i < 5; i++)
        assert_int_equal(string(element("Tasks", i), "Reason")[0], "fgedc"[i]);
    assert_int_equal(number(element("Tasks", 0), "Similar"), 1);
    assert_int_equal(number(report, "OmittedTasks"), 2);
    assert_string_equal(json_string_value(element("Notes", 0)),
                        "8 of 8 replicas have no task; the restart policy allows no restart");
}

static void replica_that_has_succeeded_is_reported_as_completed(void **state)
{
    Swarm__V1__Service *s = build_service("migrate", 1);
    uint64_t migrate;

    (void)state;
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ON_FAILURE, 0, 0, 0);
    migrate = create(s);
    model_report(&m, model_in_slot(&m, migrate, 1), TASK_STATE(COMPLETE));
    model_run(&m);
    ask(migrate, true);
    assert_string_equal(json_string_value(element("Notes", 0)),
                        "1 of 1 replicas have completed; the restart policy allows restarts only "
                        "after a failure");
}

static const char *reason_in(uint64_t service, Swarm__V1__TaskState state, int pid)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Task *t = txn_edit_task(x, view_task(m.view, model_in_slot(&m, service, 1)));

    t->node = n[0];
    status_write(t, state, m.now_ns, "", "");
    t->status->pid = pid;
    model_commit(&m, x);
    ask(service, true);
    return string(element("Tasks", 0), "Reason");
}

static void starting_task_waits_for_its_replicated_volume_until_it_has_a_process(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);
    uint64_t db;

    (void)state;
    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->replicated = true;
    pb_set_string(&mount->source, "data");
    pb_set_string(&mount->target, "/data");
    pb_add(&c->n_mounts, &c->mounts, mount);
    db = create(s);
    assert_non_null(
        strstr(reason_in(db, TASK_STATE(READY), 0), "waiting for replicated volume data: "));
    assert_non_null(
        strstr(reason_in(db, TASK_STATE(STARTING), 0), "waiting for replicated volume data: "));
    assert_string_equal(reason_in(db, TASK_STATE(STARTING), 42),
                        "waiting for its process or its health check");
}

static void report_follows_changes_between_its_steps(void **state)
{
    struct why_options o = { .service = create(build_service("web", 2500)), .max_nodes = 1 };
    struct why_report *r = why_report_new(m.view, &o);
    struct sw_err err;

    (void)state;
    assert_int_equal(why_report_step(r, m.now_ns, &text, &err), WHY_MORE);
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    model_scale(&m, o.service, 2400);
    model_run(&m);
    assert_true(finish(r) > 2);
    assert_int_equal(number(report, "RunningTasks"), 2400);
    assert_string_equal(refusals(0), "availability: the node is paused|");
    assert_int_equal(json_array_size(json_object_get(report, "Nodes")), 1);
    assert_int_equal(number(report, "TotalNodes"), 3);
    assert_int_equal(number(report, "AcceptingNodes"), 2);

    r = why_report_new(m.view, &o);
    assert_int_equal(why_report_step(r, m.now_ns, &text, &err), WHY_MORE);
    model_delete(&m, o.service);
    assert_int_equal(why_report_step(r, m.now_ns, &text, &err), SW_E_NOT_FOUND);
    why_report_free(r);
}

#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* ---- the failure of a node ---- */

/* @expected is JSON with ' for ". */
static void expect_impact(size_t node, const char *member, const char *expected)
{
    char got[512] = "";

    (void)finish(why_report_new(m.view, &(struct why_options){ .node_failure = true }));
    (void)json_dumpb(
        json_object_get(json_array_get(json_object_get(report, "Nodes"), node), member), got,
        sizeof(got) - 1, JSON_COMPACT);
    for (char *c = got; (c = strchr(c, '"')) != NULL;)
        *c = '\'';
    assert_string_equal(got, expected);
}

static void set_others(Swarm__V1__NodeAvailability availability)
{
    model_node_availability(&m, n[1], availability);
    model_node_availability(&m, n[2], availability);
}

static void tasks_of_a_failed_node_must_fit_elsewhere_together(void **state)
{
    Swarm__V1__Service *big = build_service("big", 4);
    Swarm__V1__Service *tied = build_service("tied", 2);

    (void)state;
    build_reserve(big, CPU, 2 * GIB); /* two fit on n1, and one on n2 */
    build_constraint(tied, "node.hostname==n1");
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    create(big);
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    create(tied);
    create(build_global("agent"));
    create(build_service("spread", 3));
    expect_impact(0, "Services", "['big']");
    expect_impact(0, "Unschedulable",
                  "[{'Service':'big','Tasks':1,'Reason':"
                  "'no suitable node (insufficient resources on 2 nodes)'}]");
    expect_impact(1, "Unschedulable",
                  "[{'Service':'tied','Tasks':2,'Reason':"
                  "'no suitable node (scheduling constraints not satisfied on 2 nodes)'}]");
    expect_impact(2, "Services", "[]");
    expect_impact(2, "Unschedulable", "[]");
}

static void task_with_an_affinity_follows_the_replacement(void **state)
{
    Swarm__V1__Service *follower = build_service("follower", 1);

    (void)state;
    build_label(follower, "swarm.affinity", "db");
    build_reserve(follower, CPU, GIB); /* so that it is tried first */
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    create(build_service("db", 1));
    create(follower);
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    expect_impact(0, "Services", "['db','follower']");
    expect_impact(0, "Unschedulable", "[]");
}

static void node_group_leaves_the_failed_node(void **state)
{
    Swarm__V1__Service *members[] = { build_service("proxy", 1), build_service("web", 1) };

    (void)state;
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    for (size_t i = 0; i < 2; i++) {
        build_label(members[i], "swarm.node-group", "shop");
        create(members[i]);
    }
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    expect_impact(0, "Services", "['proxy','web']");
    expect_impact(0, "Unschedulable", "[]");
}

static void node_group_must_fit_on_one_node(void **state)
{
    Swarm__V1__Service *members[] = { build_service("proxy", 2), build_service("web", 1) };

    (void)state;
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    for (size_t i = 0; i < 2; i++) {
        build_label(members[i], "swarm.node-group", "shop");
        build_reserve(members[i], CPU, 2 * GIB); /* two fit on n1, and one on n2 */
        create(members[i]);
    }
    set_others(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    expect_impact(0, "Unschedulable",
                  "[{'Service':'web','Tasks':1,'Reason':"
                  "'no suitable node (insufficient resources on 1 node)'}]");
}

static void pending_tasks_are_not_visited_once_for_each_node(void **state)
{
    Swarm__V1__Service *s = build_service("web", 3000);
    char name[16];

    (void)state;
    for (unsigned i = 3; i < 300; i++) {
        (void)snprintf(name, sizeof(name), "n%u", i);
        (void)model_node(&m, name, CPU, GIB);
    }
    build_reserve(s, CPU, GIB);
    create(s);
    /* That would take 40 steps more. */
    assert_in_range(finish(why_report_new(m.view, &(struct why_options){ .node_failure = true })),
                    1, 25);
    expect_impact(0, "Services", "[]");
}

static void outdated_copies_of_volumes_are_not_reported(void **state)
{
    Swarm__V1__Volume *v = pb_new(&swarm__v1__volume__descriptor);

    (void)state;
    v->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&v->annotations->name, "data");
    pb_set_string(&v->name, "data");
    for (size_t i = 0; i < 2; i++) {
        pb_add(&v->n_copies, &v->copies, pb_new(&swarm__v1__volume_copy__descriptor));
        v->copies[i]->node = n[i];
    }
    v->copies[0]->has_data = v->copies[0]->outdated = v->copies[1]->has_data = true;
    pb_add(&v->copies[1]->n_users, &v->copies[1]->users,
           pb_new(&swarm__v1__volume_user__descriptor));
    model_create(&m, VIEW_VOLUME, v);
    expect_impact(0, "Volumes", "[]");
    expect_impact(1, "Volumes", "['data']");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(tasks_of_a_failed_node_must_fit_elsewhere_together, setup,
                                        teardown),
        T(node_group_leaves_the_failed_node),
        T(node_group_must_fit_on_one_node),
        cmocka_unit_test_setup_teardown(task_with_an_affinity_follows_the_replacement, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(outdated_copies_of_volumes_are_not_reported, setup,
                                        teardown),
        T(pending_tasks_are_not_visited_once_for_each_node),
        T(every_filter_has_a_name_and_a_description),
        T(each_node_says_which_resource_it_lacks),
        T(all_refusing_filters_of_a_node_are_listed),
        T(labels_are_shown_only_if_allowed),
        T(global_task_does_not_refuse_its_own_node),
        T(failed_task_has_its_exit_output_and_probe),
        T(most_recent_reasons_are_kept),
        T(replica_that_has_succeeded_is_reported_as_completed),
        T(starting_task_waits_for_its_replicated_volume_until_it_has_a_process),
        T(report_follows_changes_between_its_steps),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
