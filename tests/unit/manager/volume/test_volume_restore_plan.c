/* SPDX-License-Identifier: Apache-2.0
 * "swarm volume restore" against a model leader: the choice of entries and node, and the switch to the copy. */
#include <errno.h>

#include "manager/backup/volume_restore/restore.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/record.h"
#include "swarm/v1/snapshot.pb-c.h"
#include "tests/unit/manager/volume/fixture.h"

#define DOWN  SWARM__V1__NODE_STATE__NODE_DOWN
#define READY SWARM__V1__NODE_STATE__NODE_READY
#define HEX   "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static json_t *manifest;
static Swarm__V1__VolumeRestore request, *r;
static const struct restore_capacity *capacity;
static struct sw_err err;

static int begin(void **state)
{
    (void)setup(state);
    manifest = json_pack("{s:s,s:b,s:[]}", "ID", "b1", "Complete", true, "Volumes");
    swarm__v1__volume_restore__init(&request);
    return 0;
}

static int end(void **state)
{
    json_decref(manifest);
    pb_free(sw_steal(r));
    return teardown(state);
}

static void saved(uint64_t key, const char *name, const char *copy_state)
{
    const struct view_node *node = view_node(m.view, key);

    json_array_append_new(json_object_get(manifest, "Volumes"),
                          json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:i}", "Name", name, "NodeID",
                                    node->o->id, "Hostname", view_node_name(node), "CopyState",
                                    copy_state, "Group", "g", "Snapshot", HEX, "SHA256", HEX,
                                    "File", "/data.tar", "Size", 1024));
}

/* Return: the target's hostname, or the error. */
static const char *plan(const char *reference)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *decoded = NULL;

    assert_int_equal(codec_decode(&manifest_codec, manifest, &decoded, &err), 0);
    pb_free(r);
    r = pb_clone(&request);
    pb_add(&r->n_references, &r->references, sw_strdup(reference));
    return volume_restore_plan(m.view, decoded, capacity, r, &err) < 0 ? err.msg : r->hostname;
}

#define assert_refused(reference, text) assert_non_null(strstr(plan(reference), text))

static void carry_out(void)
{
    volume_restore_committed(r, NULL);
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (local_volume_on(view_node(m.view, r->node), r->volumes[i]->name) != NULL)
            continue;
        assert_int_equal(volume_restore_activate(m.view, r, m.now_ns, NULL, &err),
                         SW_E_UNAVAILABLE);
        report(r->node, r->volumes[i]->name,
               IDENTITY(.id = 900 + i, .token = 900 + i, .imported_ns = m.now_ns));
    }
    for (int step = 0; r->stage != RESTORE_STAGE(COMPLETE); step++) {
        struct txn *x = model_begin(&m);

        assert_true(step < 5);
        assert_int_equal(volume_restore_activate(m.view, r, m.now_ns, x, &err), 0);
        model_commit(&m, x);
    }
    run();
}

static void restore_in_place_keeps_the_task(void **state)
{
    const uint64_t db = database("wait");
    const uint64_t before = task(db, 1)->meta->key;

    (void)state;
    saved(n[0], "data", "current");
    saved(n[2], "data", "unused");
    assert_refused("other", "backup b1 has no volume other");
    assert_refused("n2/data", "tasks use another copy");
    assert_string_equal(plan("data"), "n0");
    carry_out();
    assert_int_equal(task(db, 1)->meta->key, before);
}

static void task_follows_all_its_volumes_to_an_active_node(void **state)
{
    const uint64_t db = create(mounting(mounting(build_service("db", 1), "wal"), "cache"), "wait");

    (void)state;
    saved(n[0], "data", "current");
    saved(n[0], "wal", "current");
    model_node_availability(&m, n[1], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    set_state(n[0], DOWN);
    assert_string_equal(plan("data"), "n2");
    assert_int_equal(r->n_volumes, 3);
    assert_non_null(strstr(r->notes[0], "volume cache, which is not in the backup"));
    carry_out();
    assert_int_equal(task(db, 1)->node, n[2]);
    set_state(n[0], READY);
    assert_string_equal(state_on(n[0]), "outdated");
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void volume_that_was_not_named_is_not_rolled_back(void **state)
{
    (void)state;
    (void)create(mounting(build_service("db", 1), "wal"), "wait");
    saved(n[0], "data", "current");
    saved(n[0], "wal", "current");
    assert_refused("data", "name them too: wal");
    request.only = true;
    assert_string_equal(plan("data"), "n0");
    assert_int_equal(r->n_volumes, 1);
    request.node = n[1];
    assert_refused("data", "also use volume wal on n0");
}

static void after_a_failover_the_data_replaces_the_empty_successor(void **state)
{
    const uint64_t db = database("new");

    (void)state;
    saved(n[0], "data", "diverged");
    set_state(n[0], DOWN);
    assert_int_equal(task(db, 1)->node, n[1]);
    saved(n[1], "data", "current");
    assert_refused("data", "n0/data (diverged), n1/data (current)");
    assert_string_equal(plan("n0/data"), "n1");
}

static void replica_is_not_restored_over_another_one(void **state)
{
    Swarm__V1__Service *s = build_service("db", 2);
    uint64_t db;

    (void)state;
    s->spec->task->placement = pb_new(&swarm__v1__placement__descriptor);
    s->spec->task->placement->max_replicas = 1;
    db = create(s, "wait");
    saved(n[0], "data", "current");
    saved(n[1], "data", "current");
    set_state(n[0], DOWN);
    assert_refused("data", "several copies");
    assert_string_equal(plan("n0/data"), "n2");
    carry_out();
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_int_equal(task(db, 2)->node, n[1]);
}

/* Tasks without data on n2, which make it the last choice by their number. */
static void load_n2(const char *group)
{
    Swarm__V1__Service *s = on_n2(build_service("proxy", 3));

    build_label(s, "swarm.node-group", group);
    (void)model_create(&m, VIEW_SERVICE, s);
    run();
}

static void replica_is_not_restored_beside_another_one(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("db", 2), "data-{{.Task.Slot}}");
    uint64_t db;

    (void)state;
    load_n2(NULL);
    build_placement(s)->max_replicas = 1;
    db = model_create(&m, VIEW_SERVICE, s);
    run();
    saved(n[0], "data-1", "current");
    set_state(n[0], DOWN);
    assert_string_equal(plan("data-1"), "n2");
    carry_out();
    assert_int_equal(task(db, 1)->node, n[2]);
}

static void volume_is_restored_where_its_node_group_runs(void **state)
{
    const uint64_t db = database("wait");
    Swarm__V1__Service *edit;

    (void)state;
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    load_n2("shop");
    assert_string_equal(plan("data"), "n1");
    build_label(edit = model_edit(&m, db), "swarm.node-group", "shop");
    model_update(&m, edit);
    assert_string_equal(plan("data"), "n2");
}

static void constraints_apply_unless_the_name_is_new(void **state)
{
    static char copy[] = "copy", data[] = "data";

    (void)state;
    (void)create(on_n2(build_service("db", 1)), "wait");
    saved(n[2], "data", "current");
    set_state(n[2], DOWN);
    assert_refused("data", "the constraints of service db exclude node");
    request.new_name = data;
    assert_refused("data", "node n2 already has a volume named data");
    request.new_name = copy;
    assert_string_equal(plan("data"), "n0");
    carry_out();
    assert_string_equal(state_on(n[2]), "current");
}

static void stale_copy_is_restored_only_by_its_full_name(void **state)
{
    (void)state;
    (void)database("wait");
    saved(n[1], "data", "outdated");
    assert_refused("data", "only the outdated copy n1/data: name that, or n0/data");
    assert_string_equal(plan("n1/data"), "n0");
}

static void set_primary(uint64_t node)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&m);

    config.state = REPLICA_STATE(SINGLE);
    config.primary = node;
    record.config = &config;
    resource_put(x, m.view, RESOURCE_REPLICATED_VOLUME, "data", &record);
    model_commit(&m, x);
}

static void restore_follows_a_failover_and_names_the_node_of_the_former_files(void **state)
{
    json_auto_t *reply =
        json_pack("{s:[{s:s,s:s}]}", "Committed", "Name", "data", "Kept", "n0/old");

    (void)state;
    set_primary(n[0]);
    saved(n[0], "data", "current");
    assert_string_equal(plan("data"), "n0");
    assert_null(volume_restore_new_primary(m.view, r));
    set_primary(n[1]);
    assert_ptr_equal(volume_restore_new_primary(m.view, r), view_node(m.view, n[1]));
    volume_restore_committed(r, reply);
    assert_null(volume_restore_new_primary(m.view, r));
    assert_string_equal(r->volumes[0]->kept, "");
    assert_non_null(strstr(r->notes[0], "swarm volume rm n0/old"));
}

static void replicated_volume_is_not_replaced_by_a_local_one_of_its_name(void **state)
{
    (void)state;
    set_primary(n[0]);
    saved(n[2], "data", "");
    assert_refused("data", "only the unused local volume n2/data");
    assert_string_equal(plan("n2/data"), "n0");
    saved(n[1], "data", "current"); /* from before its conversion */
    assert_string_equal(plan("data"), "n0");
}

static void copy_that_was_saved_before_the_service_existed_replaces_no_home_unasked(void **state)
{
    (void)state;
    report(n[0], "data", IDENTITY(.id = 1));
    saved(n[0], "data", "");
    (void)create(on_n2(build_service("db", 1)), "wait");
    assert_string_equal(state_on(n[0]), "unused");
    assert_refused("n0/data", "restore it with --name");
    request.node = n[2];
    assert_string_equal(plan("n0/data"), "n2");
}

static void unwritten_volume_of_the_same_tasks_is_left_behind(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("db", 1), "");
    struct txn *x;
    uint64_t db;

    (void)state;
    pb_set_string(&s->spec->task->container->mounts[0]->target, "/spool");
    db = create(s, "wait");
    describe(x = model_begin(&m), n[0])->volumes[0]->content =
        SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY;
    assert_string_equal(describe(x, n[0])->volumes[0]->name, "db.spool.1");
    model_commit(&m, x);
    run();
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    assert_string_equal(plan("data"), "n1");
    assert_int_equal(r->n_volumes, 1);
    carry_out();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void doubt_is_a_refusal_and_a_partial_backup_a_warning(void **state)
{
    (void)state;
    (void)database("wait");
    saved(n[0], "data", "current");
    assert_string_equal(plan("data"), "n0");
    assert_int_equal(r->n_warnings, 0);
    json_object_set(manifest, "Complete", json_false());
    json_object_update_new(
        json_array_get(json_object_get(manifest, "Volumes"), 0),
        json_pack("{s:s,s:s}", "Error", "down", "CapturedAt", "2026-01-02T03:04:05.6Z"));
    assert_string_equal(plan("data"), "n0");
    assert_int_equal(r->n_warnings, 1);
    assert_string_equal(r->warnings[0], "backup b1 is partial, and has volume data only as of "
                                        "2026-01-02T03:04:05Z: down");
    json_object_set_new(manifest, "Doubts", json_pack("[s]", "use --at"));
    assert_refused("data", "use --at");
}

static void only_a_temporary_error_is_retried(void **state)
{
    (void)state;
    assert_true(volume_restore_may_retry(SW_E_UNAVAILABLE));
    assert_true(volume_restore_may_retry(-ECONNRESET));
    assert_false(volume_restore_may_retry(SW_E_INTERNAL));
    assert_false(volume_restore_may_retry(-ENOSPC));
}

static void path_is_restored_only_into_the_current_copy_or_a_new_volume(void **state)
{
    static char path[] = "a/b", name[] = "part";

    (void)state;
    (void)create(mounting(build_service("db", 1), "wal"), "wait");
    saved(n[0], "data", "current");
    saved(n[0], "wal", "current");
    request.path = path;
    assert_string_equal(plan("data"), "n0");
    assert_int_equal(r->n_volumes, 1);
    set_state(n[0], DOWN);
    assert_refused("data", "use --name, or restore the whole volume");
    request.new_name = name;
    assert_string_equal(plan("data"), "n1");
}

/* ---- a lost node ---- */

/* Stores the restores for @hostname. Return: the answer with ' for ", or the error. */
static const char *lose(const char *hostname)
{
    static char text[1024];
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *lost = pb_clone(&request);
    json_auto_t *answer = json_object();
    struct txn *x = model_begin(&m);

    resource_put(x, m.view, RESOURCE_BACKUP_SCHEDULE, "",
                 &(Swarm__V1__SnapshotSchedule)SWARM__V1__SNAPSHOT_SCHEDULE__INIT);
    model_commit(&m, x);
    pb_set_string(&lost->lost_node, hostname);
    if (volume_restore_lost_node(m.view, "r", lost, x = model_begin(&m), answer, &err) < 0) {
        txn_free(x);
        return err.msg;
    }
    model_commit(&m, x);
    text[json_dumpb(answer, text, sizeof(text) - 1, JSON_COMPACT)] = '\0';
    for (char *c = text; (c = strchr(c, '"')) != NULL;)
        *c = '\'';
    return text;
}

/* Like plan(), for the stored restore @id. */
static const char *plan_stored(const char *id)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *decoded = NULL;

    assert_int_equal(codec_decode(&manifest_codec, manifest, &decoded, &err), 0);
    pb_free(r);
    r = pb_clone(volume_restore_of(m.view, resource_find(m.view, RESOURCE_VOLUME_RESTORE, id)));
    return volume_restore_plan(m.view, decoded, capacity, r, &err) < 0 ? err.msg : r->hostname;
}

static Swarm__V1__VolumeCopy *lost_home(const char *name)
{
    return (void *)(uintptr_t)volume_restore_lost_home(m.view, volume_record(m.view, name), "n0");
}

/* Return: a service with these volumes on n0, which has no constraint. @second may be NULL. */
static uint64_t on_n0(const char *name, const char *first, const char *second)
{
    Swarm__V1__Service *s = mounting(build_service(name, 1), first);
    uint64_t key;

    build_constraint(s, "node.hostname==n0");
    key = model_create(&m, VIEW_SERVICE, second != NULL ? mounting(s, second) : s);
    run();
    constrain(key, NULL, false);
    run();
    return key;
}

static void volumes_that_tasks_use_together_share_a_restore_which_is_not_repeated(void **state)
{
    const uint64_t db = on_n0("db", "data", "wal"), wiki = on_n0("wiki", "pages", NULL);
    const uint64_t shipper = on_n0("shipper", "wal", "sent");

    (void)state;
    saved(n[0], "data", "current");
    saved(n[0], "wal", "current");
    saved(n[0], "sent", "current");
    saved(n[0], "pages", "current");
    assert_non_null(strstr(lose("n0"), "node n0 is not down"));
    assert_string_equal(lose("n9"), "node n9 not found");
    set_state(n[0], DOWN);
    assert_string_equal(lose("n0"), "{'IDs':['r00','r01'],'NotRestored':[]}");
    assert_string_equal(lose("n0"), "{'IDs':['r00','r01'],'NotRestored':[]}");
    assert_string_equal(plan_stored("r00"), "n1");
    assert_int_equal(r->n_volumes, 3);
    carry_out();
    assert_string_equal(plan_stored("r01"), "n2");
    carry_out();
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_int_equal(task(shipper, 1)->node, n[1]);
    assert_int_equal(task(wiki, 1)->node, n[2]);
    assert_non_null(strstr(plan_stored("r00"), "is no longer the home of"));
}

static void lost_node_that_has_returned_is_not_restored(void **state)
{
    (void)state;
    (void)database("wait");
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    (void)lose("n0");
    set_state(n[0], READY);
    assert_non_null(strstr(plan_stored("r00"), "n0 has returned"));
}

static void no_volume_of_a_lost_node_starts_empty(void **state)
{
    (void)state;
    (void)on_n0("db", "data", "wal");
    saved(n[0], "data", "current");
    saved(n[1], "wal", "outdated");
    set_state(n[0], DOWN);
    lost_home("wal")->last_move = 1;
    (void)lose("n0");
    lost_home("wal")->last_move = 0; /* the model's node reports no move */
    assert_string_equal(plan_stored("r00"), "backup b1 lacks n0/wal");
    saved(n[2], "wal", "current"); /* from before a move */
    assert_string_equal(plan_stored("r00"), "n1");
}

static void saved_copy(uint64_t node, uint64_t id)
{
    json_t *volumes = json_object_get(manifest, "Volumes");

    saved(node, "data", "current");
    json_object_set_new(json_array_get(volumes, json_array_size(volumes) - 1), "CopyID",
                        json_sprintf("%llu", (unsigned long long)id));
}

static void replica_gets_only_the_backup_of_its_own_copy(void **)
{
    Swarm__V1__Service *s = build_service("db", 2);
    const Swarm__V1__Volume *record;

    s->spec->task->placement = pb_new(&swarm__v1__placement__descriptor);
    s->spec->task->placement->max_replicas = 1;
    (void)create(s, "wait");
    record = volume_record(m.view, "data");
    assert_int_equal(volume_count_homes(record), 2);
    saved_copy(n[0], volume_copy_on(record, n[1])->id); /* the replicas have changed places since */
    set_state(n[0], DOWN);
    (void)lose("n0");
    assert_non_null(strstr(plan_stored("r00"), "perhaps that of another replica"));
    saved_copy(n[1], lost_home("data")->id);
    assert_string_equal(plan_stored("r00"), "n2");
    assert_non_null(strstr(r->volumes[0]->entry, "\"n1\""));
}

static void machines_with_one_hostname_are_named_by_their_ids(void **)
{
    const uint64_t namesake = join("n0");

    model_node_availability(&m, namesake, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    (void)on_n0("db", "data", NULL);
    model_node_availability(&m, namesake, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE);
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    (void)on_n0("wiki", "pages", NULL);
    saved(namesake, "pages", "current");
    set_state(n[0], DOWN);
    set_state(namesake, DOWN);
    assert_non_null(strstr(lose("n0"), "several machines with the hostname n0"));
    assert_string_equal(lose(view_node(m.view, namesake)->o->id),
                        "{'IDs':['r00'],'NotRestored':[]}");
    assert_string_equal(plan_stored("r00"), "n1");
    assert_string_equal(r->volumes[0]->name, "pages");
}

static void removed_node_is_named_by_its_hostname(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    model_node_remove(&m, n[0]);
    run();
    assert_string_equal(lose("n0"), "{'IDs':['r00'],'NotRestored':[]}");
    assert_string_equal(plan_stored("r00"), "n1");
    carry_out();
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void volume_that_has_failed_over_is_not_at_home_on_the_lost_node(void **state)
{
    (void)state;
    (void)database("new");
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    assert_non_null(strstr(lose("n0"), "{'IDs':[],'NotRestored':['data has data on n0, but its"));
    assert_non_null(strstr(lose("n0"), "swarm volume restore n0/data"));
    assert_string_equal(plan("n0/data"), "n1");
    request.discard = true;
    assert_non_null(strstr(lose("n0"), "a lost node is restored whole"));
}

static void data_of_a_global_service_is_listed_as_not_restored(void **state)
{
    static char name[] = "new";

    (void)state;
    (void)database("wait");
    (void)model_create(&m, VIEW_SERVICE, mounting(build_global("agent"), "spool"));
    run();
    if (local_volume_on(view_node(m.view, n[0]), "spool") == NULL)
        report(n[0], "spool", IDENTITY(.id = 7));
    saved(n[0], "spool", "");
    set_state(n[0], DOWN);
    assert_non_null(strstr(lose("n0"), "swarm volume restore --name NEW n0/spool"));
    model_node_remove(&m, n[0]);
    run();
    assert_non_null(strstr(lose("n0"), "not known whether service agent had data on n0"));
    request.new_name = name;
    assert_string_equal(plan("n0/spool"), "n1");
}

static void lost_replica_is_not_restored_over_a_healthy_one(void **state)
{
    Swarm__V1__Service *s = build_service("db", 2);

    (void)state;
    build_placement(s)->max_replicas = 1;
    (void)create(s, "wait");
    saved(n[0], "data", "current");
    saved(n[1], "data", "current");
    set_state(n[0], DOWN);
    request.node = n[1];
    (void)lose("n0");
    assert_string_equal(plan_stored("r00"), "node n1 has another volume named data");
}

static void copy_of_a_replica_that_was_removed_is_not_taken_for_the_lost_one(void **state)
{
    (void)state;
    (void)database("wait");
    saved(n[1], "data", "current");
    set_state(n[0], DOWN);
    (void)lose("n0");
    assert_string_equal(plan_stored("r00"), "backup b1 lacks n0/data");
}

static uint64_t full_node;

static const Swarm__V1__NodeUsage *usage_of(void *arg, uint64_t node)
{
    static Swarm__V1__FileSystemUsage disk = { .available_bytes = 999 }, *disks[] = { &disk };
    static const Swarm__V1__NodeUsage usage = { .n_file_systems = 1, .file_systems = disks };

    (void)arg;
    return node == full_node ? &usage : NULL;
}

static struct scheduler *scheduler_of(void *arg)
{
    return arg;
}

static void substitute_has_the_host_port_and_the_disk_space(void **state)
{
    struct scheduler *s = scheduler_new();
    Swarm__V1__Service *db = build_service("db", 1), *web = build_service("web", 1);
    Swarm__V1__Service *busy = build_service("busy", 3);

    (void)state;
    build_publish(db, 80, 80, true);
    (void)create(db, "wait");
    build_publish(web, 80, 80, true);
    build_constraint(web, "node.hostname==n1");
    (void)model_create(&m, VIEW_SERVICE, web);
    build_constraint(busy, "node.hostname==n2");
    (void)model_create(&m, VIEW_SERVICE, busy);
    run();
    saved(n[0], "data", "current");
    json_object_set_new(json_array_get(json_object_get(manifest, "Volumes"), 0), "Bytes",
                        json_integer(1000));
    set_state(n[0], DOWN);
    (void)lose("n0");
    assert_string_equal(plan_stored("r00"), "n1");
    scheduler_reset(s);
    capacity = &(struct restore_capacity){ scheduler_of, usage_of, s };
    assert_string_equal(plan_stored("r00"), "n2");
    full_node = n[2];
    assert_string_equal(plan_stored("r00"), "n1");
    capacity = NULL;
    scheduler_free(s);
}

static void node_that_returns_during_the_download_stays_the_home(void **state)
{
    const uint64_t db = database("wait");

    (void)state;
    saved(n[0], "data", "current");
    set_state(n[0], DOWN);
    (void)lose("n0");
    assert_string_equal(plan_stored("r00"), "n1");
    set_state(n[0], READY);
    volume_restore_committed(r, NULL);
    report(n[1], "data", IDENTITY(.id = 900, .token = 900, .imported_ns = m.now_ns));
    assert_int_equal(volume_restore_activate(m.view, r, m.now_ns, NULL, &err), SW_E_CONFLICT);
    assert_non_null(strstr(err.msg, "the restored files are in n1/data"));
    run();
    assert_string_equal(state_on(n[0]), "current");
    assert_true(volume_copy_holds(volume_copy_on(volume_record(m.view, "data"), n[1])));
    assert_string_equal(use(n[0], NULL), "");
    run();
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void repeated_command_with_another_backup_or_node_is_refused(void **state)
{
    static char b1[] = "b1", b2[] = "b2";

    (void)state;
    (void)database("wait");
    set_state(n[0], DOWN);
    request.backup_id = b1;
    request.node = n[1];
    for (int i = 0; i < 2; i++)
        assert_string_equal(lose("n0"), "{'IDs':['r00'],'NotRestored':[]}");
    request.node = n[2];
    assert_non_null(strstr(lose("n0"), "with another --at or --node"));
    request.node = n[1];
    request.backup_id = b2;
    assert_non_null(strstr(lose("n0"), "with another --at or --node"));
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(restore_in_place_keeps_the_task),
        TEST(task_follows_all_its_volumes_to_an_active_node),
        TEST(volume_that_was_not_named_is_not_rolled_back),
        TEST(after_a_failover_the_data_replaces_the_empty_successor),
        TEST(doubt_is_a_refusal_and_a_partial_backup_a_warning),
        TEST(unwritten_volume_of_the_same_tasks_is_left_behind),
        TEST(only_a_temporary_error_is_retried),
        TEST(path_is_restored_only_into_the_current_copy_or_a_new_volume),
        TEST(replica_is_not_restored_over_another_one),
        TEST(replica_is_not_restored_beside_another_one),
        TEST(volume_is_restored_where_its_node_group_runs),
        TEST(volumes_that_tasks_use_together_share_a_restore_which_is_not_repeated),
        TEST(lost_node_that_has_returned_is_not_restored),
        TEST(data_of_a_global_service_is_listed_as_not_restored),
        TEST(copy_of_a_replica_that_was_removed_is_not_taken_for_the_lost_one),
        TEST(substitute_has_the_host_port_and_the_disk_space),
        TEST(lost_replica_is_not_restored_over_a_healthy_one),
        TEST(node_that_returns_during_the_download_stays_the_home),
        TEST(repeated_command_with_another_backup_or_node_is_refused),
        TEST(no_volume_of_a_lost_node_starts_empty),
        TEST(replica_gets_only_the_backup_of_its_own_copy),
        TEST(machines_with_one_hostname_are_named_by_their_ids),
        TEST(removed_node_is_named_by_its_hostname),
        TEST(volume_that_has_failed_over_is_not_at_home_on_the_lost_node),
        TEST(stale_copy_is_restored_only_by_its_full_name),
        TEST(constraints_apply_unless_the_name_is_new),
        TEST(copy_that_was_saved_before_the_service_existed_replaces_no_home_unasked),
        TEST(restore_follows_a_failover_and_names_the_node_of_the_former_files),
        TEST(replicated_volume_is_not_replaced_by_a_local_one_of_its_name),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
