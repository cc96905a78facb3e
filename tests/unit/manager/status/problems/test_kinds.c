/* SPDX-License-Identifier: Apache-2.0
 * Walks the table of the kinds of problems: each is caused, is found in every outlet, and is then gone.
 *
 * The leader's loops for services run here. For the other features, a case writes the record that the
 * feature's own tests show its loop to write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/rules/problem_kinds.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/policy/status.h"
#include "manager/https/certs/summary.h"
#include "manager/service/address/address.h"
#include "manager/storage/move/volume_move.h"
#include "manager/view/cron_job.h"
#include "manager/view/resource/holds.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "tests/unit/manager/status/problems/outlets.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define NEW(x)          pb_new(&swarm__v1__##x##__descriptor)
#define DAYS(n)         ((int64_t)(n)*86400)

static const char *kind; /* of the current case */
static uint64_t object;  /* the service or resource that it has created */

static uint64_t now_ns(void)
{
    return (uint64_t)world.m.now_ns;
}

/* ---- a manager's own -------------------------------------------------------------------------- */

static void set_leader(bool has_leader)
{
    problem_monitor_set_leader(world.monitor, has_leader, world.m.now_ns / MODEL_MS(1));
    feed_set_raft(world.feed, 1, has_leader);
}

static void lose_leader(void)
{
    set_leader(false);
}

static void find_leader(void)
{
    set_leader(true);
}

static void set_unwritable(int64_t since_ms)
{
    problem_monitor_set_unwritable(world.monitor, since_ms, "no space left on device");
    feed_set_unwritable(world.feed, since_ms, "no space left on device");
}

static void fill_disk(void)
{
    set_unwritable(world.m.now_ns / MODEL_MS(1));
}

static void free_disk(void)
{
    set_unwritable(0);
}

/* ---- nodes ------------------------------------------------------------------------------------ */

static void stop_node(void)
{
    model_node_state(&world.m, world.nodes[0], NODE_STATE(DOWN));
}

static void disconnect_node(void)
{
    model_node_state(&world.m, world.nodes[0], NODE_STATE(DISCONNECTED));
}

static void start_node(void)
{
    model_node_state(&world.m, world.nodes[0], NODE_STATE(READY));
}

static void leave(void)
{
    edit_node(world.nodes[0])->status->reason = SWARM__V1__NODE_STATUS__REASON__LEFT;
    commit();
    stop_node();
}

static void remove_node(void)
{
    model_node_remove(&world.m, world.nodes[0]);
}

static Swarm__V1__NodeProblem *node_problem(const char *name, uint32_t prevents)
{
    Swarm__V1__NodeProblem *p = NEW(node_problem);

    pb_set_string(&p->kind, name);
    pb_set_string(&p->message, "the cause");
    p->since_ns = now_ns();
    p->prevents = prevents;
    return p;
}

static void report(const char *name, uint32_t prevents)
{
    Swarm__V1__NodeDescription *d = edit_node(world.nodes[0])->description;

    pb_add(&d->n_problems, &d->problems, node_problem(name, prevents));
    commit();
}

static void report_fault(void)
{
    report("runtime", SWARM__V1__NODE_PROBLEM__PREVENTS__TASKS);
}

static void report_warning(void)
{
    report("memory-cgroup", 0);
}

static void report_kind(void)
{
    report(kind, 0);
}

static void observe_kind(void)
{
    Swarm__V1__NodeStatus *s = edit_node(world.nodes[0])->status;

    pb_add(&s->n_observed, &s->observed, node_problem(kind, 0));
    commit();
}

static void clear_node(void)
{
    Swarm__V1__Node *n = edit_node(world.nodes[0]);

    while (n->description->n_problems > 0)
        pb_free(n->description->problems[--n->description->n_problems]);
    while (n->status->n_observed > 0)
        pb_free(n->status->observed[--n->status->n_observed]);
    commit();
}

/* ---- services --------------------------------------------------------------------------------- */

static void create(Swarm__V1__Service *s)
{
    object = model_create(&world.m, VIEW_SERVICE, s);
    outlets_pass(10);
}

static void remove_object(void)
{
    model_delete(&world.m, object);
}

static void fail_task(void)
{
    model_report(&world.m, model_in_slot(&world.m, object, 1), TASK_STATE(FAILED));
}

static void set_image(const char *image)
{
    Swarm__V1__Service *s = model_edit(&world.m, object);

    build_image(s, image);
    model_update(&world.m, s);
}

static void deploy_correction(void)
{
    set_image("web:3");
}

static void crash_three_times(void)
{
    create(build_service("web", 1));
    for (int i = 0; i < 3; i++) {
        fail_task();
        outlets_pass(10);
    }
}

static void crash_without_restart(void)
{
    Swarm__V1__Service *s = build_service("web", 1);

    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__NONE, 0, 0, 0);
    create(s);
    fail_task();
}

static void fail_update(Swarm__V1__UpdateConfig__FailureAction action)
{
    Swarm__V1__Service *s = build_service("web", 1);

    build_update(s, 1, 0, MODEL_S(5))->failure_action = action;
    create(s);
    set_image("web:2");
    outlets_pass(1);
    fail_task();
}

static void pause_update(void)
{
    fail_update(SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__PAUSE);
}

static void roll_back(void)
{
    fail_update(SWARM__V1__UPDATE_CONFIG__FAILURE_ACTION__ROLLBACK);
}

static void ask_for_missing_label(void)
{
    Swarm__V1__Service *s = build_service("web", 1);

    build_constraint(s, "node.labels.disk==ssd");
    create(s);
}

static void add_label(void)
{
    model_node_label(&world.m, world.nodes[0], "disk", "ssd");
}

static void start_slowly(void)
{
    create(build_service("web", 1));
    world.nodes_obey = false;
    model_scale(&world.m, object, 2);
    outlets_pass(300);
    model_report(&world.m, model_in_slot(&world.m, object, 2), TASK_STATE(FAILED));
}

static void let_tasks_start(void)
{
    world.nodes_obey = true;
}

static void let_run_hang(void)
{
    Swarm__V1__Service *s = build_job("report", 1, 1);

    build_label(s, SW_CRON, "* * * * *");
    cron_job_respecify(s, NULL, world.m.now_ns);
    object = model_create(&world.m, VIEW_SERVICE, s);
    world.nodes_obey = false;
}

static void store_public_database(void)
{
    Swarm__V1__Service *s = build_service("web", 1);

    build_publish(s, 6379, 6379, false);
    create(s);
}

static void keep_port_open(void)
{
    Swarm__V1__Service *s = model_edit(&world.m, object);

    build_label(s, "swarm.host-ip.6379", "*");
    model_update(&world.m, s);
}

static void set_firewall(const char *name)
{
    struct txn *x = model_begin(&world.m);
    const struct view_object *o =
        sw_list_entry(view_list(world.m.view, VIEW_NODE)->next, struct view_object, link);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(world.m.view, o->key))->description;

    pb_free(d->firewall);
    d->firewall = NEW(node_firewall);
    pb_set_string(&d->firewall->name, name);
    model_commit(&world.m, x);
}

static void enable_firewall(void)
{
    Swarm__V1__Service *s = build_service("web", 1);

    build_publish(s, 8081, 80, false);
    s->spec->endpoint->ports[0]->source = SWARM__V1__PORT_CONFIG__SOURCE__DEFAULT;
    create(s);
    set_firewall("ufw");
}

static void disable_firewall(void)
{
    set_firewall("");
}

static void break_route(void)
{
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__RouteStatus *r = NEW(route_status);

    pb_set_string(&r->name, "web.test");
    pb_set_string(&r->cause, "port");
    pb_set_string(&r->problem, "nothing listens on port 80");
    r->since_ms = world.m.now_ns / MODEL_MS(1);
    pb_add(&s->n_routes, &s->routes, r);
    create(s);
}

static void create_with_volume(const char *label, const char *value)
{
    Swarm__V1__Service *s = build_service("db", 1);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__NodeDescription *d;

    pb_add(&c->n_mounts, &c->mounts, NEW(mount));
    c->mounts[0]->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    pb_set_string(&c->mounts[0]->source, "data");
    build_label(s, label, value);
    model_node_availability(&world.m, world.nodes[1], AVAILABILITY(PAUSE));
    create(s);
    d = edit_node(world.nodes[0])->description;
    pb_add(&d->n_volumes, &d->volumes, NEW(node_volume));
    pb_set_string(&d->volumes[0]->name, "data");
    commit();
    outlets_pass(1);
}

static void leave_data(void)
{
    create_with_volume("swarm.lost-volume", "new");
    model_node_availability(&world.m, world.nodes[1], AVAILABILITY(ACTIVE));
    stop_node();
}

static void drain_without_target(void)
{
    struct volume_moves *moves = volume_moves_new(world.m.sched);
    struct txn *x;

    create_with_volume("swarm.drain-volume", "move");
    model_node_availability(&world.m, world.nodes[0], AVAILABILITY(DRAIN));
    outlets_pass(1);
    x = model_begin(&world.m);
    (void)volume_moves_step(moves, world.m.view, world.m.now_ns, x);
    model_commit(&world.m, x);
    volume_moves_free(moves);
}

static void activate_node(void)
{
    model_node_availability(&world.m, world.nodes[0], AVAILABILITY(ACTIVE));
}

/* ---- resources -------------------------------------------------------------------------------- */

/* @payload is owned. */
static void put(enum resource_type type, const char *name, void *payload)
{
    struct txn *x = model_begin(&world.m);

    resource_put(x, world.m.view, type, name, payload);
    model_commit(&world.m, x);
    object = resource_find(world.m.view, type, name)->meta->key;
    pb_free(payload);
}

static bool is_kind(const char *name)
{
    return strcmp(kind, name) == 0;
}

static Swarm__V1__ReplicatedVolume *healthy_volume(void)
{
    Swarm__V1__ReplicatedVolume *r = NEW(replicated_volume);

    r->config = NEW(replica_config);
    r->config->primary = world.nodes[0];
    r->config->standby = world.nodes[1];
    r->verified_ns = now_ns();
    return r;
}

static void heal_volume(void)
{
    put(RESOURCE_REPLICATED_VOLUME, "data", healthy_volume());
}

static void harm_volume(void)
{
    Swarm__V1__ReplicatedVolume *r = healthy_volume();

    r->unavailable_ns = is_kind("volume-unavailable") ? now_ns() : 0;
    r->degraded_ns = is_kind("volume-degraded") ? now_ns() : 0;
    r->drain_blocked_ns = is_kind("volume-not-drained") ? now_ns() : 0;
    r->diverged_node = is_kind("volume-conflict") ? world.nodes[1] : 0;
    r->differing_blocks = is_kind("volume-differed");
    r->incident_ns = is_kind("volume-primary-failed") ? now_ns() : 0;
    r->pinned = r->config->proven = is_kind("volume-no-failover");
    r->no_failover_ns = r->pinned ? now_ns() : 0;
    if (r->pinned)
        r->config->state = REPLICA_STATE(PROTECTED);
    r->nearly_full_ns = is_kind("volume-full") ? now_ns() : 0;
    put(RESOURCE_REPLICATED_VOLUME, is_kind("volume-not-converted") ? "/unconverted/data" : "data",
        r);
}

static void add_address_without_holder(void)
{
    put(RESOURCE_FLOATING_ADDRESS, "192.0.2.1", NEW(floating_address));
}

static void fail_stack(void)
{
    Swarm__V1__Stack *s = NEW(stack);

    s->attempt = NEW(stack_attempt);
    s->attempt->phase = STACK_PHASE(FAILED);
    s->attempt->ended_ns = (uint64_t)world.m.now_ns;
    put(RESOURCE_STACK, "shop", s);
}

static void hold_jobs(void)
{
    Swarm__V1__Holds *h = NEW(holds);

    h->held = 1U << HOLD_JOBS;
    put(RESOURCE_HOLD, "", h);
}

static void fail_revocation(void)
{
    Swarm__V1__TlsName *r = NEW(tls_name);

    pb_set_string(&r->name, "web.test");
    r->revoke_backoff = NEW(tls_backoff);
    r->revoke_backoff->since_ms = world.m.now_ns / MODEL_MS(1);
    r->revoke_backoff->retry_ms = r->revoke_backoff->since_ms + 3600000;
    put(RESOURCE_CERTIFICATE, "web.test", r);
}

static void schedule_backups(void)
{
    json_auto_t *body =
        json_pack("{s:{s:s}}", "Variables", "RESTIC_REPOSITORY", "rest:http://a.test");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SnapshotSchedule *s = NULL;
    struct txn *x = model_begin(&world.m);
    struct sw_err err;

    if (backup_schedule_merge(NULL, body, "generated", world.m.now_ns, &s, &err) < 0)
        fail_msg("%s", err.msg);
    backup_record_schedule(world.m.view, s, NULL, x);
    model_commit(&world.m, x);
}

static void make_backup(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupResult *result = pb_new(&swarm__v1__backup_result__descriptor);
    struct txn *x = model_begin(&world.m);

    pb_set_string(&result->id, "a");
    backup_record_run(world.m.view,
                      &(struct backup_outcome){ world.m.now_ns, world.m.now_ns, NULL, result }, x);
    model_commit(&world.m, x);
}

static void make_backup_with_a_long_pause(void)
{
    json_auto_t *line = json_pack("{s:s,s:{s:[{s:s,s:i}]}}", "ID", "a", "Manifest", "Volumes",
                                  "Name", "db", "PauseMs", 3000);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupResult *result = NULL;
    struct sw_err err;
    struct txn *x;

    schedule_backups();
    assert_int_equal(codec_decode(&backup_result_codec, line, &result, &err), 0);
    x = model_begin(&world.m);
    backup_record_run(world.m.view,
                      &(struct backup_outcome){ world.m.now_ns, world.m.now_ns, NULL, result }, x);
    model_commit(&world.m, x);
}

/* ---- the cluster ------------------------------------------------------------------------------ */

static void enable_https(void)
{
    Swarm__V1__Cluster *c = edit_cluster();

    c->https = NEW(https_settings);
    c->https->enabled = true;
    commit();
}

static void report_https(Swarm__V1__HttpsHealth__State state)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(world.nodes); i++) {
        struct txn *x = model_begin(&world.m);
        Swarm__V1__NodeDescription *d =
            txn_edit_node(x, view_node(world.m.view, world.nodes[i]))->description;

        pb_free(d->https_health);
        d->https_health = NEW(https_health);
        d->https_health->state = state;
        model_commit(&world.m, x);
    }
}

static void report_https_address(void)
{
    report_https(SWARM__V1__HTTPS_HEALTH__STATE__SERVING);
}

static void label_proxy_nodes(void)
{
    model_node_label(&world.m, world.nodes[0], "swarm.https", "true");
    model_node_label(&world.m, world.nodes[1], "swarm.https", "true");
}

static void enable_https_on_one_node(void)
{
    model_node_label(&world.m, world.nodes[0], "swarm.https", "true");
    enable_https();
}

static void publish_https_elsewhere(void)
{
    Swarm__V1__Cluster *c;

    label_proxy_nodes();
    c = edit_cluster();
    c->https = NEW(https_settings);
    c->https->enabled = true;
    pb_add(&c->https->n_host_ips, &c->https->host_ips, sw_strdup("203.0.113.5"));
    commit();
    report_https(SWARM__V1__HTTPS_HEALTH__STATE__UNUSED);
}

static void fail_delivery(void)
{
    Swarm__V1__Cluster *c = edit_cluster();

    c->alerts = NEW(alerts);
    pb_add(&c->alerts->n_webhooks, &c->alerts->webhooks, NEW(alert_webhook));
    pb_set_string(&c->alerts->webhooks[0]->name, "phone");
    c->alerts->webhooks[0]->error_ms = world.m.now_ns / MODEL_MS(1);
    commit();
}

static void deliver(void)
{
    edit_cluster()->alerts->webhooks[0]->delivered_ms = world.m.now_ns / MODEL_MS(1);
    commit();
}

static void begin_rotation(void)
{
    Swarm__V1__Cluster *c = edit_cluster();

    if (c->root_ca == NULL)
        c->root_ca = NEW(root_ca);
    pb_set_bytes(&c->root_ca->next_record, (const uint8_t *)"root", 4);
    commit();
}

static void end_rotation(void)
{
    pb_set_bytes(&edit_cluster()->root_ca->next_record, NULL, 0);
    commit();
}

static void set_version(size_t node, const char *version)
{
    pb_set_string(&edit_node(world.nodes[node])->description->engine_version, version);
    commit();
}

static void upgrade_one_node(void)
{
    set_version(0, "1.10.0");
    set_version(1, "1.9.0");
}

static void upgrade_the_other(void)
{
    set_version(1, "1.10.0");
}

/* ---- the walk --------------------------------------------------------------------------------- */

static const struct scenario {
    const char *kind;
    void (*cause)(void);
    void (*cure)(void);
    int64_t later_s; /* it becomes a problem within this time, if not within a minute */
} scenarios[] = {
    { "quorum-lost", lose_leader, find_leader, 0 },
    { "manager-unwritable", fill_disk, free_disk, 0 },
    { "node-down", stop_node, start_node, 0 },
    { "node-disconnected", disconnect_node, start_node, 300 },
    { "node-left", leave, remove_node, 1800 },
    { "node-impaired", report_fault, clear_node, 0 },
    { "node-warning", report_warning, clear_node, 0 },
    { "disk-filling", report_kind, clear_node, 0 },
    { "forwarding-blocked", report_kind, clear_node, 0 },
    { "https-failing", report_kind, clear_node, 0 },
    { "clock-wrong", observe_kind, clear_node, 0 },
    { "manager-unreachable", observe_kind, clear_node, 0 },
    { "manager-disk-low", observe_kind, clear_node, 0 },
    { "crash-loop", crash_three_times, deploy_correction, 0 },
    { "replicas-failed", crash_without_restart, deploy_correction, 0 },
    { "replicas-waiting", ask_for_missing_label, add_label, 0 },
    { "service-down", ask_for_missing_label, add_label, 600 },
    { "service-degraded", start_slowly, let_tasks_start, 300 },
    { "update-paused", pause_update, deploy_correction, 0 },
    { "update-rolled-back", roll_back, deploy_correction, 0 },
    { "runs-skipped", let_run_hang, remove_object, 180 },
    { "port-closed", enable_firewall, disable_firewall, 0 },
    { "port-unrestricted", store_public_database, keep_port_open, 0 },
    { "route-failing", break_route, remove_object, 0 },
    { "volume-diverged", leave_data, remove_object, 0 },
    { "drain-blocked", drain_without_target, activate_node, 0 },
    { "volume-unavailable", harm_volume, heal_volume, 0 },
    { "volume-degraded", harm_volume, heal_volume, 0 },
    { "volume-not-drained", harm_volume, heal_volume, 0 },
    { "volume-conflict", harm_volume, heal_volume, 0 },
    { "volume-differed", harm_volume, heal_volume, 0 },
    { "volume-primary-failed", harm_volume, heal_volume, 0 },
    { "volume-no-failover", harm_volume, heal_volume, 1800 },
    { "volume-full", harm_volume, heal_volume, 0 },
    { "volume-not-converted", harm_volume, remove_object, 0 },
    { "volume-not-compared", heal_volume, heal_volume, DAYS(37) },
    { "stack-failed", fail_stack, remove_object, 0 },
    { "address-failing", add_address_without_holder, remove_object, 0 },
    { "restore-held", hold_jobs, remove_object, 0 },
    { "certificate-failing", fail_revocation, remove_object, 0 },
    { "backup-failing", schedule_backups, make_backup, DAYS(2) },
    { "backup-pause-long", make_backup_with_a_long_pause, make_backup, 0 },
    { "https-address-missing", publish_https_elsewhere, report_https_address, 30 },
    { "proxy-missing", enable_https, label_proxy_nodes, 0 },
    { "proxy-failing", enable_https_on_one_node, label_proxy_nodes, 1800 },
    { "webhook-failing", fail_delivery, deliver, 600 },
    { "ca-rotation-unfinished", begin_rotation, end_rotation, 3600 },
    { "versions-mixed", upgrade_one_node, upgrade_the_other, DAYS(7) },
};

static void expect(const char *when, unsigned wanted)
{
    unsigned found = outlets_showing(kind);

    if (found != wanted)
        fail_msg("%s %s: the outlets are %#x instead of %#x", kind, when, found, wanted);
}

static void kind_reaches_every_outlet_and_then_ends(void **state)
{
    const struct sw_problem_kind *k = *state;
    const struct scenario *s = scenarios;

    kind = k->name;
    while (s < scenarios + SW_ARRAY_LEN(scenarios) && !is_kind(s->kind))
        s++;
    if (s == scenarios + SW_ARRAY_LEN(scenarios)) {
        fail_msg("the kind %s has no scenario", kind);
        return;
    }
    outlets_pass(40);
    expect("before its cause", 0);
    s->cause();
    outlets_pass(s->later_s + 60);
    /* Each manager announces its own problems by itself, which test_alerts.py and
     * test_unwritable_manager.py check with real nodes. The leader must not repeat them. */
    expect("after its cause",
           k->source == SW_PROBLEM_LOCAL ? OUTLET_ALL - OUTLET_ALERT : OUTLET_ALL);
    s->cure();
    outlets_pass(100);
    expect("after its cure", 0);
}

int main(void)
{
    struct CMUnitTest tests[128];
    size_t n = 0;

    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++) {
        assert_in_range(n, 0, SW_ARRAY_LEN(tests) - 1);
        tests[n++] = (struct CMUnitTest){ k->name, kind_reaches_every_outlet_and_then_ends,
                                          outlets_setup, outlets_teardown, (void *)(uintptr_t)k };
    }
    return _cmocka_run_group_tests("kinds", tests, n, NULL, NULL);
}
