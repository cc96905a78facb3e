/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_stack.c - what the leader converts for a stack with "--replicate", and when. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/label.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"
#include "manager/api/control/replicated/mounts.h"
#include "manager/api/control/replicated/volume.h"
#include "manager/api/stack/replicate.h"
#include "manager/service/exclusive/labels.h"
#include "manager/stack/conversions.h"
#include "manager/stack/converter.h"
#include "manager/storage/check/check.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/job/one_off.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/record.h"
#include "manager/volume/usage.h"
#include "proto/pb.h"
#include "tests/sim/model_reboot.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static struct stack_writes writes;

static const Swarm__V1__Stack *stack(void)
{
    return stack_find(w.m.view, "shop");
}

static void set(Swarm__V1__Stack__Replication setting, Swarm__V1__StackAttempt__Phase phase)
{
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack s = SWARM__V1__STACK__INIT;
    struct txn *x = model_begin(&w.m);

    writes = control_stack_writes(nullptr);
    replicator_set_converter(w.replicator, control_convert_services);
    attempt.phase = phase;
    s.attempt = &attempt;
    s.replication = setting;
    resource_put(x, w.m.view, RESOURCE_STACK, "shop", &s);
    model_commit(&w.m, x);
}

static void run(unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        struct stack_step x = { .writes = &writes,
                                .view = w.m.view,
                                .name = "shop",
                                .stack = pb_clone(stack()),
                                .txn = model_begin(&w.m),
                                .now_ns = w.m.now_ns };

        (void)stack_replicate_step(w.replicator, &x);
        resource_put(x.txn, w.m.view, RESOURCE_STACK, "shop", x.stack);
        model_commit(&w.m, x.txn);
        pb_free(x.stack);
        world_run(&w, 1);
    }
}

static Swarm__V1__Service *of_shop(Swarm__V1__Service *s, const char *volume)
{
    Swarm__V1__Mount *m = add_mount(s, volume, false);

    build_label(s, SW_LABEL_STACK, "shop");
    if (volume[0] == '\0')
        pb_set_string(&m->target, "/queue");
    else
        pb_add(&m->n_volume_labels, &m->volume_labels,
               pb_clone(s->spec->annotations->labels[s->spec->annotations->n_labels - 1]));
    return s;
}

/* Lets n0 list these volumes with data. */
static void list(const char *const *names, size_t n)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[0].key))->description;

    for (size_t i = 0; i < n; i++) {
        Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

        pb_set_string(&v->name, names[i]);
        v->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    model_commit(&w.m, x);
}

static void set_running_for(uint64_t service, int64_t seconds, bool listens)
{
    Swarm__V1__TaskStatus *status = pb_clone(task(service)->status);
    struct txn *x = model_begin(&w.m);

    status->running_ns = (uint64_t)(w.m.now_ns - seconds * SW_NS_PER_S);
    if (listens) {
        status->listening = sw_calloc(1, sizeof(uint32_t));
        status->listening[status->n_listening++] = 5432;
    }
    txn_task_status(x, task(service)->meta->key, status);
    model_commit(&w.m, x);
}

static void set_started(uint64_t service, bool listens)
{
    set_running_for(service, 0, listens);
}

static uint64_t deploy_local_db(void)
{
    uint64_t db;

    list((const char *[]){ "data" }, 1);
    db = deploy(of_shop(build_service("db", 1), "data"));
    assert_int_equal(runs_on(db), 0);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    return db;
}

static const Swarm__V1__ServiceSpec *spec(uint64_t service)
{
    return view_service(w.m.view, service)->s->spec;
}

static void assert_delay(const char *text)
{
    SW_CLEANUP(conversions_fini) struct conversions p = { 0 };

    run(5);
    assert_null(record("data"));
    conversions_plan_stored(&p, w.m.view, w.replicator, "shop", w.m.now_ns);
    assert_non_null(conversions_delay(&p, p.v[0]));
    assert_contains(conversions_delay(&p, p.v[0]), text);
}

static void
named_and_slot_volumes_are_converted_in_one_stop_and_the_stack_is_unmodified(void **state)
{
    uint64_t db, fingerprint;
    Swarm__V1__ServiceSpec *given;

    (void)state;
    list((const char *[]){ "data", "db.queue.1" }, 2);
    db = deploy(of_shop(of_shop(build_service("db", 1), "data"), ""));
    given = pb_clone(spec(db));
    fingerprint = stack_fingerprint(given, false);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(VERIFYING));
    run(5);
    assert_null(record("data"));
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    run(15);
    assert_volume("data", "protected n0 n1");
    assert_volume("db.queue.1", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 2);
    assert_int_equal(stack_fingerprint(spec(db), false), fingerprint);
    /* As in a rollback. */
    replicated_mounts_resolve(w.m.view, given, NULL, NULL);
    assert_true(pb_equal(given, spec(db)));
    pb_free(given);
}

static void database_is_not_stopped_before_it_listens(void **state)
{
    uint64_t db;

    (void)state;
    list((const char *[]){ "data" }, 1);
    db = deploy(of_shop(build_service("db", 1), "data"));
    set_started(db, false);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    assert_delay("until service db listens");
    set_running_for(db, 86400, false);
    assert_delay("may be stopped now, run: swarm volume convert data replicated");
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 1);
    set_running_for(db, 86400, true);
    run(10);
    assert_volume("data", "protected n0 n1");
}

static void slot_volumes_wait_until_each_replica_has_written(void **state)
{
    Swarm__V1__Service *s = of_shop(build_service("db", 2), "");
    uint64_t db;

    (void)state;
    build_constraint(s, "node.hostname!=n2");
    list((const char *[]){ "db.queue.1" }, 1);
    db = deploy(s);
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    assert_delay("has not written to db.queue.2");
    assert_null(record("db.queue.1"));
}

static void run_of_a_job_is_awaited_and_not_repeated(void **state)
{
    uint64_t job;

    (void)state;
    (void)deploy_local_db();
    job = deploy(of_shop(build_job("dump", 1, 1), "data"));
    assert_delay("the run of dump");
    model_report(&w.m, model_in_slot(&w.m, job, 0), TASK_STATE(COMPLETE));
    run(10);
    assert_volume("data", "protected n0 n1");
    assert_int_equal(view_service(w.m.view, job)->n_tasks, 1);
}

static void nothing_stops_without_a_second_node_or_for_a_shared_volume(void **state)
{
    Swarm__V1__Service *other = build_service("other", 0);
    const uint64_t db = deploy_local_db();

    (void)state;
    w.nodes[1].unsupported = "install drbd-utils";
    w.nodes[2].free_bytes = 16 << 20;
    assert_delay("fewer than two nodes can hold a copy\n  n1: install drbd-utils\n"
                 "  n2 has 16 MiB of free disk space, and needs 64 MiB");
    w.nodes[1].unsupported = NULL;
    (void)add_mount(other, "data", false);
    (void)deploy(other);
    assert_delay("service other of another stack");
    assert_int_equal(view_service(w.m.view, db)->n_tasks, 1);
}

static bool shows_progress(void)
{
    const uint64_t before =
        stack_replicate_volume_progress(w.replicator, record("data"), w.m.now_ns);

    run(5);
    return stack_replicate_volume_progress(w.replicator, record("data"), w.m.now_ns) != before;
}

static void copy_without_a_standby_is_awaited_until_it_fails(void **state)
{
    (void)state;
    (void)deploy_local_db();
    w.nodes[0].stuck = REPLICA_FORMAT;
    run(20);
    assert_int_not_equal(record("data")->config->standby, 0);
    assert_false(shows_progress());
    world_power(&w, 1, false);
    world_power(&w, 2, false);
    run(30);
    assert_true(record("data")->conversion_requested);
    assert_int_equal(record("data")->config->primary, w.nodes[0].key);
    assert_int_equal(record("data")->config->standby, 0);
    assert_true(shows_progress());
    w.nodes[0].copy_error = "Input/output error";
    run(1);
    assert_false(shows_progress());
}

static void failed_conversion_is_not_repeated_after_its_problem_has_ended(void **state)
{
    const uint64_t db = deploy_local_db();
    uint64_t restarted;

    (void)state;
    w.nodes[0].copy_error = "No space left on device";
    run(90);
    assert_contains(stack()->replication_error, "volume data: the conversion was canceled");
    assert_int_equal(runs_on(db), 0);
    restarted = task(db)->meta->key;
    set_started(db, true);
    run(3700);
    assert_null(record("data"));
    assert_int_equal(task(db)->meta->key, restarted);
}

static void undoing_leaves_a_volume_whose_mount_names_the_driver(void **state)
{
    Swarm__V1__Service *named = service_with("named", "stated");
    const uint64_t db = deploy_local_db();

    (void)state;
    build_label(named, SW_LABEL_STACK, "shop");
    (void)deploy(named);
    run(10);
    world_list_local(&w, 0, NULL);
    set_started(db, true);
    set(STACK_REPLICATION(UNDOING), STACK_PHASE(DONE));
    run(5);
    assert_int_not_equal(record("data")->to_local, 0);
    world_list_local(&w, 0, "data");
    run(10);
    assert_null(record("data"));
    assert_int_equal(record("stated")->to_local, 0);
    assert_int_equal(runs_on(db), 0);
    assert_int_equal(stack()->replication, STACK_REPLICATION(OFF));
}

/* The service "shop_db", whose image has the VOLUME /data. */
static uint64_t deploy_with_replicated_image_volume(Swarm__V1__Service *s)
{
    struct volume_batch b = { .view = w.m.view, .txn = model_begin(&w.m) };
    uint64_t db;

    assert_true(volume_usage_add_path(&b, "shop_db", "/data"));
    volume_batch_write(&b, false);
    model_commit(&w.m, b.txn);
    build_label(s, SW_LABEL_STACK, "shop");
    slot_mount_add(s->spec, "/data");
    db = deploy(s);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    assert_volume("shop_db.data.1", "protected n0 n1");
    return db;
}

static size_t count_running(uint64_t service)
{
    size_t n = 0;

    sw_list_each(l, &view_service(w.m.view, service)->tasks) n +=
        status_state(sw_list_entry(l, struct view_task, of_service)->t) == TASK_STATE(RUNNING);
    return n;
}

static void default_order_is_stop_first_for_a_replicated_image_volume(void **state)
{
    Swarm__V1__Service *s = build_service("shop_db", 1);
    struct sw_err err;
    uint64_t db, old;

    (void)state;
    build_update(s, 1, 0, 0)->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    build_label(s, SW_LABEL_DEFAULT_ORDER, "true");
    db = deploy_with_replicated_image_volume(s);
    old = task(db)->meta->key;
    assert_int_equal(exclusive_check_order(w.m.view, spec(db), NULL, &err), 0);
    s = model_edit(&w.m, db);
    build_image(s, "db:2");
    model_update(&w.m, s);
    for (int i = 0; i < 40; i++) {
        world_tick(&w);
        assert_in_range(count_running(db), 0, 1);
        if (task(db)->meta->key != old && task(db)->desired == TASK_STATE(RUNNING))
            assert_true(model_task(&w.m, old) == NULL || status_ended(model_task(&w.m, old)));
    }
    assert_int_not_equal(task(db)->meta->key, old);
    assert_int_equal(runs_on(db), 0);
}

static void assert_refused(const char *stack_name, const char *name, const char *dropped,
                           const char *text)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = build_service(name, 1);
    SW_CLEANUP(sw_strs_fini) struct sw_strs out = { 0 };

    build_label(s, SW_LABEL_STACK, stack_name);
    data_refuse(
        &(struct data_deploy){
            .view = w.m.view, .specs = &s->spec, .n_specs = 1, .dropped = dropped },
        &out);
    assert_int_equal(out.n, 1);
    assert_contains(out.v[0], text);
}

static void new_name_is_refused_for_a_replicated_image_volume(void **state)
{
    const uint64_t db = deploy_with_replicated_image_volume(build_service("shop_db", 1));
    struct txn *x;

    (void)state;
    assert_refused("shop", "shop_cache", "shop_db",
                   "claim shop shop_db.data.{{.Task.Slot}} shop_cache:/data\n");
    claims_update(w.m.view, "shop", w.m.now_ns, x = model_begin(&w.m));
    model_commit(&w.m, x);
    model_delete(&w.m, db);
    world_run(&w, 5);
    assert_refused("store", "store_db", NULL,
                   "claim store shop_db.data.{{.Task.Slot}} store_db:/data\n");
}

static void task_waits_while_its_image_volume_becomes_local(void **state)
{
    const uint64_t db = deploy_with_replicated_image_volume(build_service("shop_db", 1));
    uint64_t waiting;

    (void)state;
    set_started(db, true);
    set(STACK_REPLICATION(UNDOING), STACK_PHASE(DONE));
    run(3);
    waiting = task(db)->meta->key;
    run(5);
    assert_int_equal(task(db)->meta->key, waiting);
    assert_contains(task(db)->status->err, "converted to a local volume");
}

static void undoing_includes_the_slot_of_a_removed_replica(void **state)
{
    const uint64_t db = deploy_with_replicated_image_volume(build_service("shop_db", 2));
    Swarm__V1__Service *s;

    (void)state;
    world_run(&w, 5);
    assert_int_equal(record("shop_db.data.2")->n_labels, 1);
    assert_string_equal(record("shop_db.data.2")->labels[0]->value, "shop");
    s = model_edit(&w.m, db);
    s->spec->replicated->replicas = 1;
    model_update(&w.m, s);
    world_run(&w, 5);
    set_started(db, true);
    set(STACK_REPLICATION(UNDOING), STACK_PHASE(DONE));
    run(3);
    assert_int_not_equal(record("shop_db.data.1")->to_local, 0);
    assert_int_not_equal(record("shop_db.data.2")->to_local, 0);
}

static void volume_of_a_service_without_tasks_is_created(void **state)
{
    Swarm__V1__Service *idle = build_service("idle", 0), *stated = build_service("stated", 0);

    (void)state;
    add_mount(idle, "dumps", false)->replicated = true;
    (void)add_mount(stated, "stated", true);
    (void)deploy(idle);
    (void)deploy(stated);
    assert_volume("dumps", "protected n0 n1");
    assert_null(record("stated"));
}

static void assert_grouped_by(const char *label)
{
    Swarm__V1__Service *web = service_with("web", "media"),
                       *beat = service_with("beat", "schedule");
    uint64_t keys[2];

    build_label(web, label, "app");
    build_label(beat, label, "app");
    keys[0] = deploy(web);
    keys[1] = deploy(beat);
    assert_volume("media", "protected n0 n1");
    assert_volume("schedule", "protected n0 n1");
    power(0, false, 60);
    assert_int_equal(runs_on(keys[0]), 1);
    assert_int_equal(runs_on(keys[1]), 1);
}

static void services_that_share_a_local_volume_fail_over_to_one_node(void **state)
{
    (void)state;
    assert_grouped_by(SW_LABEL_VOLUME_GROUP);
}

static void node_group_follows_its_replicated_volumes(void **state)
{
    Swarm__V1__Service *s = build_service("proxy", 1);
    uint64_t proxy;

    (void)state;
    build_label(s, SW_LABEL_NODE_GROUP, "app");
    proxy = deploy(s);
    assert_grouped_by(SW_LABEL_NODE_GROUP);
    assert_int_equal(runs_on(proxy), 1);
}

static void outdated_copy_is_not_converted(void **state)
{
    struct volume_batch b = { .view = w.m.view };

    (void)state;
    model_delete(&w.m, deploy_local_db());
    world_run(&w, 5);
    b.txn = model_begin(&w.m);
    volume_copy_on(volume_batch_edit(&b, "data"), w.nodes[0].key)->outdated = true;
    volume_batch_write(&b, false);
    model_commit(&w.m, b.txn);
    assert_int_equal(request(REPLICATOR_FROM_LOCAL, "data", -1, 0), SW_E_PRECONDITION);
    assert_contains(request_err.msg, "swarm volume use n0/data");
}

static void each_writer_must_listen_or_have_completed(void **state)
{
    Swarm__V1__TaskStatus *status;
    struct txn *x;
    uint64_t php;

    (void)state;
    (void)deploy_local_db();
    php = deploy(of_shop(build_service("php", 1), "data"));
    set_started(php, false);
    assert_delay("until service php listens");
    status = pb_clone(task(php)->status);
    status->state = SWARM__V1__TASK_STATE__TASK_COMPLETE;
    x = model_begin(&w.m);
    txn_task_status(x, task(php)->meta->key, status);
    model_commit(&w.m, x);
    world_run(&w, 10);
    set_started(php, false);
    run(15);
    assert_volume("data", "protected n0 n1");
}

static void worker_beside_a_server_is_awaited_only_while_it_is_new(void **state)
{
    uint64_t worker;

    (void)state;
    (void)deploy_local_db();
    worker = deploy(of_shop(build_service("worker", 1), "data"));
    set_started(worker, false);
    assert_delay("until service worker listens");
    set_running_for(worker, 121, false);
    run(15);
    assert_volume("data", "protected n0 n1");
}

static void runs_that_do_not_mount_the_volume_are_awaited(void **state)
{
    Swarm__V1__Service *web = build_service("web", 1), *dump = build_job("dump", 1, 1);
    uint64_t job, service;
    char id[SW_ID_CHARS + 1];
    struct sw_err err;
    struct txn *x;

    (void)state;
    (void)deploy_local_db();
    build_label(web, SW_LABEL_STACK, "shop");
    build_label(dump, SW_LABEL_STACK, "shop");
    service = deploy(web);
    job = deploy(dump);
    assert_delay("the run of dump");
    x = model_begin(&w.m);
    assert_int_equal(
        one_off_create(x, w.m.view, view_service(w.m.view, service),
                       &(struct one_off_request){ .user = (char[]){ "" }, .dir = (char[]){ "" } },
                       id, &err),
        0);
    model_commit(&w.m, x);
    world_run(&w, 1);
    model_report(&w.m, model_in_slot(&w.m, job, 0), TASK_STATE(COMPLETE));
    assert_delay("swarm service run web");
}

static void planned_reboot_delays_a_conversion_and_is_no_failure(void **state)
{
    (void)state;
    (void)deploy_local_db();
    model_reboot_plan(&w.m, w.nodes[0].key, MODEL_S(900));
    assert_delay("n0 is being rebooted");
    assert_string_equal(stack()->replication_error, "");
}

static void blocked_group_is_examined_every_five_seconds(void **state)
{
    struct stack_step x = { .writes = &writes, .view = w.m.view, .name = "shop" };
    uint64_t db;

    (void)state;
    list((const char *[]){ "data", "logs" }, 2);
    db = deploy(of_shop(of_shop(build_service("db", 1), "data"), "logs"));
    set_started(db, true);
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    w.nodes[1].unsupported = w.nodes[2].unsupported = "install drbd-utils";
    assert_delay("fewer than two nodes");
    x.stack = pb_clone(stack());
    assert_int_equal(stack_replicate_step(w.replicator, &x), 5000);
    pb_free(x.stack);
}

static void report_plugins(int node, Swarm__V1__MountContent content)
{
    struct txn *x = model_begin(&w.m);
    Swarm__V1__NodeDescription *d =
        txn_edit_node(x, view_node(w.m.view, w.nodes[node].key))->description;

    if (d->n_volumes == 0)
        pb_add(&d->n_volumes, &d->volumes, pb_new(&swarm__v1__node_volume__descriptor));
    pb_set_string(&d->volumes[0]->name, "plugins");
    d->volumes[0]->content = content;
    model_commit(&w.m, x);
}

static void project_volume_is_not_converted_before_its_new_node_has_examined_it(void **state)
{
    Swarm__V1__Service *s = of_shop(service_with("web", "data"), "plugins");
    Swarm__V1__Mount *m = s->spec->task->container->mounts[1];
    Swarm__V1__Label *path = pb_new(&swarm__v1__label__descriptor);
    uint64_t web, moved;

    (void)state;
    pb_set_string(&path->key, SW_LABEL_PROJECT_PATH);
    pb_set_string(&path->value, "./plugins");
    pb_add(&m->n_volume_labels, &m->volume_labels, path);
    web = deploy(s);
    report_plugins(0, MOUNT_CONTENT(EMPTY));
    set(STACK_REPLICATION(ON), STACK_PHASE(DONE));
    model_node_availability(&w.m, w.nodes[0].key, DRAIN);
    run(20);
    world_list_local(&w, 0, NULL);
    assert_int_equal(runs_on(web), 1);
    moved = task(web)->meta->key;
    set_started(web, true);

    report_plugins(1, MOUNT_CONTENT(UNKNOWN));
    run(30);
    assert_null(record("plugins"));
    report_plugins(1, MOUNT_CONTENT(EMPTY));
    run(30);
    assert_null(record("plugins"));
    assert_volume("data", "protected n1 n0");
    assert_int_equal(task(web)->meta->key, moved);

    report_plugins(1, MOUNT_CONTENT(HAS_DATA));
    run(30);
    assert_volume("plugins", "protected n1 n2");
    assert_volume("data", "protected n1 n2");
    assert_int_equal(runs_on(web), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(named_and_slot_volumes_are_converted_in_one_stop_and_the_stack_is_unmodified),
        TEST(database_is_not_stopped_before_it_listens),
        TEST(slot_volumes_wait_until_each_replica_has_written),
        TEST(run_of_a_job_is_awaited_and_not_repeated),
        TEST(nothing_stops_without_a_second_node_or_for_a_shared_volume),
        TEST(copy_without_a_standby_is_awaited_until_it_fails),
        TEST(failed_conversion_is_not_repeated_after_its_problem_has_ended),
        TEST(undoing_leaves_a_volume_whose_mount_names_the_driver),
        TEST(default_order_is_stop_first_for_a_replicated_image_volume),
        TEST(new_name_is_refused_for_a_replicated_image_volume),
        TEST(task_waits_while_its_image_volume_becomes_local),
        TEST(undoing_includes_the_slot_of_a_removed_replica),
        TEST(volume_of_a_service_without_tasks_is_created),
        TEST(services_that_share_a_local_volume_fail_over_to_one_node),
        TEST(node_group_follows_its_replicated_volumes),
        TEST(outdated_copy_is_not_converted),
        TEST(each_writer_must_listen_or_have_completed),
        TEST(worker_beside_a_server_is_awaited_only_while_it_is_new),
        TEST(runs_that_do_not_mount_the_volume_are_awaited),
        TEST(planned_reboot_delays_a_conversion_and_is_no_failure),
        TEST(blocked_group_is_examined_every_five_seconds),
        TEST(project_volume_is_not_converted_before_its_new_node_has_examined_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
