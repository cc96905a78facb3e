/* SPDX-License-Identifier: Apache-2.0
 * GET /status, and the verdict on a service. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/label.h"
#include "manager/api/api.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/status/problems/monitor.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/api/answer.h"
#include "tests/unit/manager/api/control/fake.h"

static struct {
    uv_loop_t loop;
    struct http_router *router;
    struct api *api;
    struct problem_monitor *problems;
    bool has_no_leader, has_no_scheduler, image_is_on_one_node;
    const char *reachability[6]; /* by Raft ID */
    Swarm__V1__NodeUsage usage;  /* of every node */
    json_t *status;
    unsigned turns;
} t;

static bool leads(void *arg)
{
    (void)arg;
    return !t.has_no_leader;
}

static uint64_t leader(void *arg)
{
    return leads(arg) ? 1 : 0;
}

static const char *reachability(void *arg, uint64_t raft_id)
{
    (void)arg;
    return t.reachability[raft_id] != NULL ? t.reachability[raft_id] : "reachable";
}

static const Swarm__V1__NodeUsage *node_usage(void *arg, uint64_t node)
{
    (void)arg;
    (void)node;
    return &t.usage;
}

static struct scheduler *scheduler(void *arg)
{
    (void)arg;
    return t.has_no_scheduler ? NULL : f.m.sched;
}

static bool image_needs_node(void *arg, uint64_t service, uint64_t node)
{
    (void)arg;
    (void)service;
    (void)node;
    return t.image_is_on_one_node;
}

static int setup(void **state)
{
    const struct http_router_options ro = { .engine = true };
    struct api_options o = { .loop = &t.loop,
                             .control = &f.c,
                             .is_leader = leads,
                             .has_leader = leads,
                             .leader = leader,
                             .node_usage = node_usage,
                             .scheduler = scheduler,
                             .image_needs_node = image_needs_node,
                             .reachability = reachability };
    struct sw_err err;

    memset(&t, 0, sizeof(t));
    (void)fake_setup(state);
    o.problems = t.problems = problem_monitor_new(f.m.view);
    assert_int_equal(uv_loop_init(&t.loop), 0);
    assert_int_equal(http_router_new(&t.router, &ro, &err), 0);
    t.api = api_new(&o);
    assert_int_equal(api_add_routes(t.api, t.router, &err), 0);
    return 0;
}

static int teardown(void **state)
{
    json_decref(t.status);
    api_free(t.api);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    http_router_free(t.router);
    problem_monitor_free(t.problems);
    return fake_teardown(state);
}

static void get(const char *target)
{
    struct answer a;

    answer_ask(&a, t.router, "GET", target, NULL);
    for (t.turns = 0; a.req != NULL && t.turns < 1000; t.turns++)
        (void)uv_run(&t.loop, UV_RUN_NOWAIT);
    json_decref(t.status);
    t.status = json_loads(sw_buf_str(&a.body), JSON_REJECT_DUPLICATES, NULL);
    assert_non_null(t.status);
    answer_is(&a, 200, "");
}

static void ask(void)
{
    get("/status");
}

static void remove_ids(json_t *value)
{
    const char *key;
    json_t *item;
    size_t i;

    (void)json_object_del(value, "ID");
    (void)json_object_del(value, "NodeID");
    json_array_foreach(value, i, item) remove_ids(item);
    json_object_foreach(value, key, item) remove_ids(item);
}

/* @expected: JSON with sorted members and ' for ", without IDs */
static void expect(const char *member, const char *expected)
{
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    ask();
    remove_ids(t.status);
    text = json_dumps(json_object_get(t.status, member),
                      JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    assert_non_null(text);
    for (char *c = text; (c = strchr(c, '"')) != NULL;)
        *c = '\'';
    assert_string_equal(text, expected);
}

static Swarm__V1__Node *edit_node(struct txn *x, uint64_t key)
{
    return txn_edit(x, view_object(f.m.view, key));
}

static uint64_t add_node(const char *name, uint64_t raft_id)
{
    uint64_t key = model_node(&f.m, name, 4000000000, 1 << 30);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = edit_node(x, key);

    if (raft_id != 0) {
        n->manager = pb_new(&swarm__v1__manager_status__descriptor);
        n->manager->raft_id = raft_id;
    }
    model_commit(&f.m, x);
    return key;
}

static void quorum_counts_only_voters_and_is_unknown_without_a_leader(void **state)
{
    (void)state;
    for (uint64_t i = 1; i <= 4; i++)
        (void)add_node(i == 1 ? "first" : "other", i);
    model_node_state(&f.m, add_node("worker", 0), NODE_STATE(DOWN));
    t.reachability[4] = "unknown";
    expect("Nodes", "{'Disconnected':0,'Down':1,'Drained':0,'Paused':0,'Ready':4,'Total':5,"
                    "'Unconfirmed':0,'Unknown':0}");
    expect("Managers",
           "{'Joining':1,'Leader':'first','MayFail':1,'Quorum':2,'Reachable':3,'Total':4}");
    t.reachability[4] = "unreachable";
    expect("Managers",
           "{'Joining':0,'Leader':'first','MayFail':0,'Quorum':3,'Reachable':3,'Total':4}");
    expect("Current", "true");
    t.has_no_leader = true;
    expect("Managers", "{'Quorum':3,'Total':4}");
    expect("Current", "false");
}

static void fullest_disk_is_chosen_by_blocks_or_inodes(void **state)
{
    char root[] = "/", data[] = "/data";
    Swarm__V1__FileSystemUsage a = { .mount_point = root,
                                     .size_bytes = 100,
                                     .available_bytes = 43 };
    Swarm__V1__FileSystemUsage b = { .mount_point = data,
                                     .size_bytes = 1000,
                                     .available_bytes = 999 };

    (void)state;
    (void)add_node("node1", 1);
    t.usage.file_systems = (Swarm__V1__FileSystemUsage *[]){ &a, &b };
    t.usage.n_file_systems = 2;
    expect("FullestDisk", "{'Available':43,'Hostname':'node1','InodesUsedPercent':0,"
                          "'MountPoint':'/','Size':100,'UsedPercent':57}");
    b.inodes = 10;
    expect("FullestDisk", "{'Available':999,'Hostname':'node1','InodesUsedPercent':100,"
                          "'MountPoint':'/data','Size':1000,'UsedPercent':1}");
}

static void only_services_that_are_not_as_specified_are_listed(void **state)
{
    uint64_t node = add_node("node1", 1);
    Swarm__V1__Service *stuck = build_service("stuck", 2), *global = build_global("agent");
    uint64_t agent;

    (void)state;
    build_constraint(stuck, "node.labels.absent==1");
    build_label(stuck, SW_LABEL_STACK, "shop");
    build_restart(global, SWARM__V1__RESTART_POLICY__CONDITION__ANY, MODEL_S(5), 0, 0);
    (void)model_create(&f.m, VIEW_SERVICE, stuck);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 2));
    (void)model_create(&f.m, VIEW_SERVICE, build_job("job", 1, 1));
    agent = model_create(&f.m, VIEW_SERVICE, global);
    model_run(&f.m);
    model_report(&f.m, model_on_node(&f.m, agent, node), TASK_STATE(FAILED));
    model_run(&f.m);
    expect("Services",
           "{'Converged':1,'Jobs':1,'Stopped':0,'Total':4,'Unconverged':["
           "{'DesiredTasks':2,'Health':'failing','Name':'stuck','RunningTasks':0,'Stack':'shop'},"
           "{'DesiredTasks':1,'Health':'failing','Name':'agent','RunningTasks':0}]}");
    t.has_no_leader = true; /* which leaves out Survival */
    expect("Stacks", "{'States':[],'Total':1}");
}

static void global_service_for_which_no_node_qualifies_is_failing(void **state)
{
    Swarm__V1__Service *s = build_global("agent");

    (void)state;
    (void)add_node("node1", 1);
    build_constraint(s, "node.labels.absent==1");
    (void)model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    expect("Services", "{'Converged':0,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':["
                       "{'DesiredTasks':0,'Health':'failing','Name':'agent','RunningTasks':0}]}");
}

static void global_service_is_not_failing_during_a_planned_reboot_of_its_only_node(void **state)
{
    const uint64_t node = add_node("node1", 0);

    (void)state;
    (void)model_create(&f.m, VIEW_SERVICE, build_global("agent"));
    model_run(&f.m);
    model_reboot_plan(&f.m, node, MODEL_S(900));
    model_run(&f.m);
    model_node_state(&f.m, node, NODE_STATE(DOWN));
    model_run(&f.m);
    expect("Services", "{'Converged':0,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':["
                       "{'DesiredTasks':0,'Health':'starting','Name':'agent','RunningTasks':0}]}");
    model_reboot_end(&f.m, node);
    expect("Services", "{'Converged':0,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':["
                       "{'DesiredTasks':0,'Health':'failing','Name':'agent','RunningTasks':0}]}");
}

static void replica_that_has_completed_for_good_is_as_specified(void **state)
{
    const char *names[] = { "schema", "failed", "restarts" };

    (void)state;
    (void)add_node("node1", 1);
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        Swarm__V1__Service *s = build_service(names[i], 1);
        uint64_t key;

        build_restart(s,
                      i == 2 ? SWARM__V1__RESTART_POLICY__CONDITION__ANY
                             : SWARM__V1__RESTART_POLICY__CONDITION__NONE,
                      MODEL_S(5), 0, 0);
        key = model_create(&f.m, VIEW_SERVICE, s);
        model_run(&f.m);
        model_report(&f.m, model_in_slot(&f.m, key, 1),
                     i == 1 ? TASK_STATE(FAILED) : TASK_STATE(COMPLETE));
        model_run(&f.m);
    }
    expect("Services",
           "{'Converged':1,'Jobs':0,'Stopped':0,'Total':3,'Unconverged':["
           "{'DesiredTasks':1,'Health':'failing','Name':'failed','RunningTasks':0},"
           "{'DesiredTasks':1,'Health':'failing','Name':'restarts','RunningTasks':0}]}");
}

static void completed_replica_without_further_attempts_is_as_specified(void **state)
{
    Swarm__V1__Service *s = build_service("schema", 1);
    uint64_t key;

    (void)state;
    (void)add_node("node1", 1);
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, 0, 1, 0);
    key = model_create(&f.m, VIEW_SERVICE, s);
    for (int i = 0; i < 2; i++) {
        model_run(&f.m);
        model_report(&f.m, model_in_slot(&f.m, key, 1), TASK_STATE(COMPLETE));
    }
    model_run(&f.m);
    expect("Services", "{'Converged':1,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':[]}");
}

static void only_a_redirect_must_work_without_replicas(void **state)
{
    Swarm__V1__Service *idle = build_service("idle", 0), *www = build_service("www", 0);

    (void)state;
    build_label(idle, "swarm.route", "a.test");
    build_label(www, "swarm.route", "www.a.test,redirect=a.test");
    (void)model_create(&f.m, VIEW_SERVICE, idle);
    (void)model_create(&f.m, VIEW_SERVICE, www);
    expect("Services", /* HTTPS is not enabled */
           "{'Converged':1,'Jobs':0,'Stopped':0,'Total':2,'Unconverged':["
           "{'DesiredTasks':0,'Health':'failing','Name':'www','RunningTasks':0}]}");
}

static void get_verdict(int64_t since_ns)
{
    char since[SW_RFC3339_MAX], target[128];

    sw_rfc3339(since_ns, since);
    (void)snprintf(target, sizeof(target), "/services/web/verdict?since=%s", since);
    get(target);
}

static void verdict_has_the_version_and_a_task_that_failed_just_before_the_wait(void **state)
{
    uint64_t key;

    (void)state;
    (void)add_node("node1", 1);
    key = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&f.m);
    model_report(&f.m, model_in_slot(&f.m, key, 1), TASK_STATE(FAILED));
    get_verdict(f.m.now_ns + MODEL_MS(500));
    assert_non_null(json_object_get(t.status, "FailedTask"));
    assert_int_equal(
        json_integer_value(json_object_get(json_object_get(t.status, "Version"), "Index")),
        view_service(f.m.view, key)->s->meta->version);
    get_verdict(f.m.now_ns + MODEL_S(2));
    assert_null(json_object_get(t.status, "FailedTask"));
}

static const char *drain_reason(const char *query)
{
    SW_CLEANUP(sw_free_ptr) char *target = sw_asprintf("/nodes/node1/verdict%s", query);

    get(target);
    return json_string_value(json_object_get(t.status, "Reason"));
}

static void drain_is_complete_when_the_replacements_run(void **state)
{
    const uint64_t node = add_node("node1", 1);
    const uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    uint64_t task;

    (void)state;
    model_run(&f.m);
    task = model_in_slot(&f.m, web, 1);
    assert_string_equal(drain_reason(""), "its availability is not \"drain\"");
    model_node_availability(&f.m, node, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    assert_string_equal(drain_reason(""), "1 task left");
    model_run(&f.m);
    model_advance(&f.m, MODEL_S(600));
    model_run(&f.m);
    assert_non_null(strstr(drain_reason(""), "service web: 0 of 1 tasks running"));
    model_delete(&f.m, task);
    assert_non_null(strstr(drain_reason("?replicas=removed.1,web.1"), "service web: 0 of 1"));
    assert_true(json_is_true(json_object_get(t.status, "Waiting")));
    (void)add_node("node2", 0);
    model_run(&f.m);
    assert_string_equal(drain_reason("?replicas=web.1"), "drained");
}

static void replica_of_a_global_service_is_selected_by_its_node(void **state)
{
    const uint64_t nodes[] = { add_node("node1", 1), add_node("node2", 0) };
    const uint64_t agent = model_create(&f.m, VIEW_SERVICE, build_global("agent"));

    (void)state;
    model_settle(&f.m);
    model_report(&f.m, model_on_node(&f.m, agent, nodes[0]), TASK_STATE(RUNNING));
    for (size_t i = 0; i < 2; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *target = sw_asprintf("/services/agent/verdict?replicas=agent.%s",
                                   view_object(f.m.view, nodes[i])->id);

        get(target);
        assert_int_equal(json_is_true(json_object_get(t.status, "Waiting")), i == 1);
    }
}

static void many_tasks_are_counted_over_several_turns(void **state)
{
    (void)state;
    (void)model_create(&f.m, VIEW_SERVICE, build_service("many", 10000));
    model_run(&f.m);
    expect("Services",
           "{'Converged':0,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':["
           "{'DesiredTasks':10000,'Health':'failing','Name':'many','RunningTasks':0}]}");
    assert_in_range(t.turns, 2, 10);
}

static Swarm__V1__NodeVolume *report_volume(Swarm__V1__Node *n, const char *name)
{
    Swarm__V1__NodeVolume *volume = pb_new(&swarm__v1__node_volume__descriptor);

    pb_set_string(&volume->name, name);
    pb_add(&n->description->n_volumes, &n->description->volumes, volume);
    return volume;
}

static void add_replicated(struct txn *x, const char *name, uint64_t node, bool paired)
{
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;

    config.state = paired ? REPLICA_STATE(PROTECTED) : REPLICA_STATE(SINGLE);
    config.primary = node;
    config.proven = true;
    record.config = &config;
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, name, &record);
}

static void node_that_has_not_reported_since_the_start_is_unknown(void **)
{
    struct unconfirmed *u = problem_monitor_unconfirmed(t.problems);
    const uint64_t silent = add_node("node1", 1);
    struct txn *x = model_begin(&f.m);

    add_replicated(x, "rows", silent, true);
    model_commit(&f.m, x);
    (void)model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&f.m);
    unconfirmed_begin(u);
    assert_true(unconfirmed_confirm(u, add_node("node2", 0)));

    expect("Nodes", "{'Disconnected':0,'Down':0,'Drained':0,'Paused':0,'Ready':1,'Total':2,"
                    "'Unconfirmed':1,'Unknown':1}");
    expect("Services", "{'Converged':0,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':["
                       "{'DesiredTasks':1,'Health':'unknown','Name':'web','RunningTasks':1}]}");
    expect("Data", "{'IncompleteNodes':[],'Items':[{'Content':'unknown','Name':'rows',"
                   "'Protection':[],'Replication':'unknown','Services':[],'Type':'volume'}]}");
    get_verdict(f.m.now_ns);
    assert_string_equal(json_string_value(json_object_get(t.status, "Reason")),
                        "0 of 1 tasks running (the state of node node1 is unknown)");

    assert_true(unconfirmed_confirm(u, silent));
    expect("Services", "{'Converged':1,'Jobs':0,'Stopped':0,'Total':1,'Unconverged':[]}");
    expect("Data", "{'IncompleteNodes':[],'Items':[{'Content':'unknown','Name':'rows',"
                   "'Protection':['replication'],'Replication':'protected','Services':[],"
                   "'Type':'volume'}]}");
}

static void each_volume_is_listed_with_what_protects_it(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotNode *saved = pb_new(&swarm__v1__snapshot_node__descriptor);
    uint64_t key = add_node("node1", 1);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = edit_node(x, key);

    (void)state;
    (void)report_volume(n, "new");
    (void)report_volume(n, "saved");
    (void)report_volume(n, "saved.replaced-20260302-120000");
    report_volume(n, "nfs")->mounted = true;
    add_replicated(x, "paired", key, true);
    add_replicated(x, "recreated", key, false);
    backup_node_add(saved, "saved")->saved_ns = MODEL_S(4000000000);
    backup_node_add(saved, "paired")->saved_ns = MODEL_S(4000000000);
    backup_node_add(saved, "recreated")->saved_ns = 1;
    (void)resource_create(x, RESOURCE_BACKUP_VOLUME, id_of(key), saved);
    model_commit(&f.m, x);
    expect("Data",
           "{'IncompleteNodes':[],'Items':["
           "{'Content':'unknown','Hostname':'node1','Name':'new','Protection':[],'Services':[],"
           "'Type':'volume'},"
           "{'Content':'unknown','Hostname':'node1','Name':'saved','Protection':['backup'],"
           "'SavedAt':'2096-10-02T07:06:40Z','Services':[],'Type':'volume'},"
           "{'Content':'unknown','External':true,'Hostname':'node1','Name':'nfs','Protection':[],"
           "'Services':[],'Type':'volume'},"
           "{'Content':'unknown','Name':'paired','Protection':['replication','backup'],"
           "'Replication':'protected','SavedAt':'2096-10-02T07:06:40Z','Services':[],"
           "'Type':'volume'},"
           "{'Content':'unknown','Name':'recreated','Protection':[],'Replication':'single',"
           "'Services':[],'Type':'volume'}]}");
}

static Swarm__V1__Mount *add_mount(Swarm__V1__Service *s, const char *source, const char *target)
{
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = source[0] == '/' ? SWARM__V1__MOUNT__TYPE__BIND : SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&m->source, source);
    pb_set_string(&m->target, target);
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, m);
    return m;
}

static Swarm__V1__NodeMount *report_mount(Swarm__V1__Node *n, const char *target,
                                          const char *host_path, Swarm__V1__MountContent content)
{
    Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&m->service, "db");
    pb_set_string(&m->target, target);
    pb_set_string(&m->host_path, host_path);
    m->content = content;
    pb_add(&n->description->n_mounts, &n->description->mounts, m);
    return m;
}

static void unreported_mounts_are_listed_from_the_tasks_as_unknown(void **state)
{
    uint64_t key = add_node("node1", 1);
    Swarm__V1__Service *s = build_service("db", 2);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__NodeDescription *d;

    (void)state;
    d = edit_node(x, key)->description;
    pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
    model_commit(&f.m, x);
    (void)add_mount(s, "/srv/db", "/db");
    (void)add_mount(s, "", "/cache");
    (void)add_mount(s, "/var/run/docker.sock", "/var/run/docker.sock");
    add_mount(s, "/srv/settings", "/settings")->read_only = true;
    build_label(s, "swarm.mount./cache", "disposable");
    (void)model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    expect("Data", "{'IncompleteNodes':['node1'],'Items':["
                   "{'Content':'unknown','Hostname':'node1','Name':'/srv/db','Protection':[],"
                   "'Services':['db'],'Type':'bind'}]}");
}

static void reported_mounts_are_listed_with_their_content(void **state)
{
    uint64_t key = add_node("node1", 1);
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__NodeMount *m;
    Swarm__V1__Node *n;
    struct txn *x;

    (void)state;
    (void)add_mount(s, "rows-{{.Task.Slot}}", "/rows");
    (void)add_mount(s, "folder", "/folder");
    (void)add_mount(s, "/srv/agent", "/socket");
    (void)add_mount(s, "/mnt/nas", "/nas");
    (void)model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    x = model_begin(&f.m);
    n = edit_node(x, key);
    report_volume(n, "rows-1")->content = MOUNT_CONTENT(EMPTY);
    report_volume(n, "folder")->mounted = true;
    pb_set_string(&report_mount(n, "/folder", "/srv/f", MOUNT_CONTENT(HAS_DATA))->volume, "folder");
    (void)report_mount(n, "/socket", "/srv/agent", MOUNT_CONTENT(SPECIAL));
    report_mount(n, "/nas", "/mnt/nas", MOUNT_CONTENT(UNKNOWN))->remote = true;
    report_mount(n, "/init", "/srv/init", MOUNT_CONTENT(HAS_DATA))->unchanged = true;
    (void)report_mount(n, "/old", "", MOUNT_CONTENT(HAS_DATA)); /* as 1.9 has stored it */
    m = report_mount(n, "/data", "/srv/old", MOUNT_CONTENT(HAS_DATA));
    m->ended = true;
    pb_set_string(&report_mount(n, "", "", MOUNT_CONTENT(UNKNOWN))->service, "");
    model_commit(&f.m, x);
    expect("Data", "{'IncompleteNodes':['node1'],'Items':["
                   "{'Content':'empty','Hostname':'node1','Name':'rows-1','Protection':[],"
                   "'Services':['db'],'Type':'volume'},"
                   "{'Content':'data','Device':'/srv/f','Hostname':'node1','Name':'folder',"
                   "'Protection':[],'Services':['db'],'Type':'volume'},"
                   "{'Content':'unknown','External':true,'Hostname':'node1','Name':'/mnt/nas',"
                   "'Protection':[],'Services':['db'],'Type':'bind'},"
                   "{'Content':'data','Hostname':'node1','Name':'/srv/init','Protection':[],"
                   "'Services':['db'],'Type':'bind','Unchanged':true},"
                   "{'Content':'data','Ended':true,'Hostname':'node1','Name':'/srv/old',"
                   "'Protection':[],'Services':['db'],'Type':'bind'}]}");
}

/* ---- the loss of one node ---- */

static uint64_t nodes[3];

static void add_three_managers(void)
{
    for (unsigned i = 0; i < 3; i++)
        nodes[i] = add_node((char[]){ 'n', (char)('1' + i), '\0' }, i + 1);
}

static uint64_t deploy(Swarm__V1__Service *s)
{
    uint64_t key;

    build_label(s, SW_LABEL_STACK, "shop");
    key = model_create(&f.m, VIEW_SERVICE, s);
    model_run(&f.m);
    return key;
}

static json_t *survival(const char *member)
{
    ask();
    return json_object_get(
        json_array_get(json_object_get(json_object_get(t.status, "Stacks"), "Survival"), 0),
        member);
}

/* @expected: a line "TEXT" or "TEXT: COMMAND" for each cause */
static void expect_causes(const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *causes, *cause;
    size_t i;

    assert_int_equal(json_is_true(survival("Survives")), *expected == '\0');
    causes = survival("Causes");
    json_array_foreach(causes, i, cause)
    {
        const char *command = json_string_value(json_object_get(cause, "Command"));

        sw_buf_printf(&text, "%s%s%s\n", json_string_value(json_object_get(cause, "Text")),
                      command != NULL ? ": " : "", command != NULL ? command : "");
    }
    assert_string_equal(sw_buf_str(&text), expected);
}

static void stack_survives_only_with_a_quorum_that_does(void **state)
{
    (void)state;
    (void)add_node("n1", 1);
    (void)deploy(build_service("web", 1));
    expect_causes("the cluster has only one node: swarm node add --manager USER@HOST\n");
    (void)add_node("n2", 2);
    expect_causes("the managers would lose their quorum: swarm node add --manager USER@HOST\n");
    (void)add_node("worker", 0);
    expect_causes("the managers would lose their quorum: swarm node promote NODE...\n");
    (void)add_node("n3", 3);
    expect_causes("");
    t.reachability[3] = "unreachable";
    expect_causes("the managers would lose their quorum: swarm node ls\n");
}

static void service_on_one_node_needs_another_that_takes_it(void **state)
{
    Swarm__V1__Service *tied = build_service("tied", 2), *edge = build_service("edge", 1);
    Swarm__V1__Service *other = build_service("other", 2), *once = build_service("once", 1);
    Swarm__V1__Service *agent = build_global("agent"), *nowhere = build_service("nowhere", 1);

    (void)state;
    add_three_managers();
    build_publish(edge, 80, 80, true);
    (void)deploy(edge);
    expect_causes("");
    build_publish(other, 80, 80, true);
    (void)deploy(other); /* it keeps a replica, although the other one fits nowhere */
    build_constraint(tied, "node.hostname==n2");
    (void)deploy(tied);
    build_constraint(once, "node.hostname==n1");
    build_restart(once, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    (void)deploy(once);
    build_constraint(agent, "node.hostname==n3");
    (void)deploy(agent);
    (void)deploy(build_global("everywhere"));
    build_constraint(nowhere, "node.hostname==n4");
    (void)deploy(nowhere);
    expect_causes(
        "without n1, service edge has no suitable node (host-mode port already in use on 2 nodes): "
        "swarm service why edge\n"
        "without n2, service tied has no suitable node (scheduling constraints not satisfied on 2 "
        "nodes): swarm service why tied\n"
        "service once runs only on n1, and is never restarted: "
        "swarm service update --restart-condition any once\n"
        "the global service agent runs only on n3: swarm service why agent\n"
        "service nowhere has no task on any node: swarm service why nowhere\n");
    assert_true(model_is_quiet(&f.m));
}

static void image_on_one_node_and_a_missing_forecast_are_causes(void **state)
{
    (void)state;
    add_three_managers();
    (void)deploy(build_service("web", 1));
    t.image_is_on_one_node = true;
    expect_causes("only n1 is known to have the image of service web\n");
    t.image_is_on_one_node = false;
    t.has_no_scheduler = true;
    expect_causes(
        "it is not known whether another node has room for service web: swarm doctor n1\n");
}

static void local_data_holds_a_stack_also_while_its_service_has_no_task(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotNode *saved = pb_new(&swarm__v1__snapshot_node__descriptor);
    Swarm__V1__Service *s = build_service("db", 1);
    struct txn *x;
    uint64_t db;

    (void)state;
    add_three_managers();
    (void)add_mount(s, "rows", "/rows");
    (void)add_mount(s, "log-{{.Task.Slot}}", "/log");
    (void)add_mount(s, "new", "/new");
    (void)add_mount(s, "cache", "/cache");
    (void)add_mount(s, "/srv/unwritten", "/unwritten");
    build_label(s, "swarm.mount./rows", "data");
    build_label(s, "swarm.mount./cache", "disposable");
    db = deploy(s);
    backup_node_add(saved, "rows")->saved_ns = MODEL_S(4000000060);
    backup_node_add(saved, "log-1")->saved_ns = MODEL_S(4000000000);
    (void)resource_create(x = model_begin(&f.m), RESOURCE_BACKUP_VOLUME, id_of(nodes[0]), saved);
    model_commit(&f.m, x);
    for (int i = 0; i < 2; i++) {
        expect_causes("volume rows is only on n1: swarm volume convert rows replicated\n"
                      "volume log-1 is only on n1 (mount a volume with the driver \"replicated\" "
                      "in its place)\n"
                      "volume new is only on n1: swarm volume convert new replicated\n");
        assert_string_equal(json_string_value(survival("SavedAt")), "2096-10-02T07:06:40Z");
        assert_int_equal(json_integer_value(survival("Unsaved")), 1);
        assert_int_equal(json_array_size(survival("Ties")), 2);
        assert_string_equal(
            json_string_value(json_object_get(json_array_get(survival("Ties"), 1), "Path")),
            "/new");
        assert_string_equal(json_string_value(json_array_get(survival("Unwritten"), 0)),
                            "a folder of the host");
        model_scale(&f.m, db, 0);
        model_run(&f.m);
    }
}

static void replication_is_advised_only_if_two_nodes_may_have_drbd(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);

    (void)state;
    add_three_managers();
    (void)add_mount(s, "rows", "/rows");
    (void)deploy(s);
    for (size_t i = 0; i < 2; i++) {
        struct txn *x;
        Swarm__V1__NodeSoftware *software = pb_new(&swarm__v1__node_software__descriptor);

        expect_causes("volume rows is only on n1: swarm volume convert rows replicated\n");
        software->drbd = pb_new(&swarm__v1__node_program__descriptor);
        edit_node(x = model_begin(&f.m), nodes[i])->description->software = software;
        model_commit(&f.m, x);
    }
    expect_causes("volume rows is only on n1 (replication needs DRBD on two nodes): swarm node "
                  "install --all\n");
}

static void folder_that_a_global_service_has_changed_is_data(void **state)
{
    Swarm__V1__Service *s = build_global("db");
    struct txn *x;

    (void)state;
    add_three_managers();
    (void)add_mount(s, "/srv/db", "/db");
    (void)deploy(s);
    expect_causes("");
    x = model_begin(&f.m);
    (void)report_mount(edit_node(x, nodes[1]), "/db", "/srv/db", MOUNT_CONTENT(HAS_DATA));
    model_commit(&f.m, x);
    expect_causes("folder /srv/db is only on n2\n");
}

static void folder_with_a_template_of_the_node_is_data_too(void **state)
{
    Swarm__V1__Service *s = build_global("db");
    struct txn *x;

    (void)state;
    add_three_managers();
    (void)add_mount(s, "/srv/{{.Node.Hostname}}", "/db");
    (void)deploy(s);
    expect_causes("");
    x = model_begin(&f.m);
    (void)report_mount(edit_node(x, nodes[1]), "/db", "/srv/n2", MOUNT_CONTENT(HAS_DATA));
    model_commit(&f.m, x);
    expect_causes("folder /srv/{{.Node.Hostname}} is only on n2\n");
}

static void add_typed_mount(Swarm__V1__Service *s, const char *source, const char *target,
                            const char *type)
{
    Swarm__V1__Mount *m = add_mount(s, source, target);
    Swarm__V1__Label *option = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&option->key, "type");
    pb_set_string(&option->value, type);
    pb_add(&m->n_volume_driver_opts, &m->volume_driver_opts, option);
}

static void volume_without_a_record_is_unknown_unless_it_is_on_the_network(void **state)
{
    Swarm__V1__Service *s = build_service("db", 0);

    (void)state;
    add_three_managers();
    add_typed_mount(s, "share", "/share", "nfs");
    add_typed_mount(s, "disk", "/disk", "ext4");
    pb_set_string(&add_mount(s, "block", "/block")->volume_driver, "plugin");
    (void)add_mount(s, "{{.Node.ID}}", "/own");
    (void)deploy(s);
    expect_causes("it is not known whether another node has the data of volume disk\n"
                  "it is not known whether another node has the data of volume block\n"
                  "it is not known whether another node has the data of volume {{.Node.ID}}\n");
}

static void only_the_first_tasks_of_a_service_are_examined(void **state)
{
    Swarm__V1__Service *s = build_service("pool", 2001);

    (void)state;
    add_three_managers();
    (void)add_node("n4", 0);
    (void)add_node("n5", 0);
    (void)deploy(build_service("web", 2001));
    expect_causes("");
    add_typed_mount(s, "share", "/share", "nfs");
    (void)deploy(s);
    expect_causes("service pool has too many tasks to check\n");
}

static void set_replication(Swarm__V1__ReplicaConfig__State state, bool pinned)
{
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    struct txn *x = model_begin(&f.m);

    config.state = state;
    config.primary = nodes[0];
    config.standby = nodes[1];
    config.proven = true;
    record.config = &config;
    record.pinned = pinned;
    resource_put(x, f.m.view, RESOURCE_REPLICATED_VOLUME, "rows", &record);
    model_commit(&f.m, x);
}

static void replicated_volume_needs_a_current_standby_with_room(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1), *big = build_service("big", 1);

    (void)state;
    add_three_managers();
    set_replication(REPLICA_STATE(PROTECTED), false);
    add_mount(s, "rows", "/rows")->replicated = true;
    build_reserve(s, 3000000000, 0);
    (void)deploy(s);
    expect_causes("");
    model_node_availability(&f.m, nodes[1], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    expect_causes("");
    model_node_availability(&f.m, nodes[1], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    build_reserve(big, 3000000000, 0);
    build_constraint(big, "node.hostname==n2");
    (void)model_create(&f.m, VIEW_SERVICE, big);
    model_run(&f.m);
    expect_causes("without n1, service db has no suitable node (insufficient resources on 1 node): "
                  "swarm service why db\n");
    set_replication(REPLICA_STATE(SYNCING), false);
    expect_causes(
        "the state of the replicated volume rows is syncing: swarm volume inspect rows\n");
    set_replication(REPLICA_STATE(PROTECTED), true);
    expect_causes("the state of the replicated volume rows is pinned: swarm volume inspect rows\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(quorum_counts_only_voters_and_is_unknown_without_a_leader),
        TEST(fullest_disk_is_chosen_by_blocks_or_inodes),
        TEST(only_services_that_are_not_as_specified_are_listed),
        TEST(global_service_for_which_no_node_qualifies_is_failing),
        TEST(global_service_is_not_failing_during_a_planned_reboot_of_its_only_node),
        TEST(replication_is_advised_only_if_two_nodes_may_have_drbd),
        TEST(replica_that_has_completed_for_good_is_as_specified),
        TEST(completed_replica_without_further_attempts_is_as_specified),
        TEST(only_a_redirect_must_work_without_replicas),
        TEST(verdict_has_the_version_and_a_task_that_failed_just_before_the_wait),
        TEST(drain_is_complete_when_the_replacements_run),
        TEST(replica_of_a_global_service_is_selected_by_its_node),
        TEST(many_tasks_are_counted_over_several_turns),
        TEST(node_that_has_not_reported_since_the_start_is_unknown),
        TEST(each_volume_is_listed_with_what_protects_it),
        TEST(unreported_mounts_are_listed_from_the_tasks_as_unknown),
        TEST(reported_mounts_are_listed_with_their_content),
        TEST(stack_survives_only_with_a_quorum_that_does),
        TEST(service_on_one_node_needs_another_that_takes_it),
        TEST(image_on_one_node_and_a_missing_forecast_are_causes),
        TEST(local_data_holds_a_stack_also_while_its_service_has_no_task),
        TEST(folder_that_a_global_service_has_changed_is_data),
        TEST(folder_with_a_template_of_the_node_is_data_too),
        TEST(volume_without_a_record_is_unknown_unless_it_is_on_the_network),
        TEST(only_the_first_tasks_of_a_service_are_examined),
        TEST(replicated_volume_needs_a_current_standby_with_room),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
