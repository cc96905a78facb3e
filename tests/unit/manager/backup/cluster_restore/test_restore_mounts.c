/* SPDX-License-Identifier: Apache-2.0
 * Folders, slot volumes, the anonymous volumes of 1.9, and the copies of replicas in the restore of a cluster. */
#include "common/rules/service/backup_mount.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/usage.h"
#include "tests/unit/manager/volume/fixture.h"

#define PATH "/srv/db"
#define BIND "swarm-bind.srv.db"

static uint64_t machines[3];
static Swarm__V1__Restore *manifest;
static struct sw_err err;

static uint64_t start_with_bind(Swarm__V1__Service *s, const char *path, const char *declared)
{
    Swarm__V1__Mount *mount = mounting(s, path)->spec->task->container->mounts[0];
    uint64_t key;

    mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&mount->target, "/data");
    build_label(s, "swarm.mount./data", declared);
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static void report_mount(uint64_t node, const char *host_path, Swarm__V1__MountContent content)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);
    Swarm__V1__NodeMount *mount = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&mount->service, "db");
    pb_set_string(&mount->target, "/data");
    pb_set_string(&mount->host_path, host_path);
    mount->content = content;
    pb_add(&d->n_mounts, &d->mounts, mount);
    model_commit(&m, x);
}

static void save(uint64_t node, const char *name)
{
    Swarm__V1__RestoreVolume *entry = pb_new(&swarm__v1__restore_volume__descriptor);

    if (manifest == NULL)
        manifest = pb_new(&swarm__v1__restore__descriptor);
    pb_add(&manifest->n_volumes, &manifest->volumes, entry);
    pb_set_string(&entry->name, name);
    pb_set_string(&entry->node_id, view_object(m.view, node)->id);
    pb_set_string(&entry->hostname, view_node_name(view_node(m.view, node)));
    entry->state = RESTORE_VOLUME(SAVED);
}

static void plan(size_t n_machines)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Restore *given =
        manifest != NULL ? sw_steal(manifest) : pb_new(&swarm__v1__restore__descriptor);
    struct txn *x = model_begin(&m);

    restore_convert(m.view, "backup", m.now_ns, x);
    model_commit(&m, x);
    model_new_leader(&m);
    for (size_t i = 0; i < n_machines; i++) {
        machines[i] = join((const char *[]){ "new0", "new1", "new2" }[i]);
    }
    model_run(&m);
    assert_int_equal(restore_plan(m.view, given, x = model_begin(&m), &err), 0);
    model_commit(&m, x);
}

/* Does what the client does. Return: the machine that has got the last bind mount; 0 if there is none. */
static uint64_t restore(size_t n_machines)
{
    uint64_t installed_on = 0;
    struct txn *x;

    plan(n_machines);
    for (size_t i = 0; i < restore_get(m.view)->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = restore_get(m.view)->volumes[i];

        if (restore_install_path(volume) == NULL) {
            if (volume->state == RESTORE_VOLUME(SAVED))
                report(volume->target, volume->target_name,
                       IDENTITY(.id = 900 + i, .token = 900 + i, .imported_ns = m.now_ns));
            continue;
        }
        installed_on = volume->target;
        x = model_begin(&m);
        assert_int_equal(restore_note_installed(m.view, volume->node_id, volume->name, x, &err), 0);
        model_commit(&m, x);
    }
    assert_int_equal(restore_finish(m.view, 1, m.now_ns, x = model_begin(&m), &err), 0);
    model_commit(&m, x);
    run();
    return installed_on;
}

static void release_missing_data(void)
{
    static char name[] = "missing-data";
    struct txn *x = model_begin(&m);

    assert_int_equal(restore_release(m.view, (char *[]){ name }, 1, x, &err), 0);
    model_commit(&m, x);
    run();
}

static size_t count_running(uint64_t service)
{
    return model_count(&m, service, TASK_STATE(RUNNING), TASK_STATE(RUNNING));
}

static void assert_waits(uint64_t service, uint64_t slot, const char *reason)
{
    assert_int_equal(task(service, slot)->node, 0);
    if (strstr(task(service, slot)->status->err, reason) == NULL)
        fail_msg("the task says: %s", task(service, slot)->status->err);
}

static void task_follows_its_restored_bind_mount(void **state)
{
    const uint64_t db = start_with_bind(on_n2(build_service("db", 1)), PATH, "backup");
    uint64_t machine;

    (void)state;
    constrain(db, NULL, false);
    run();
    assert_int_equal(task(db, 1)->node, n[2]);
    save(n[2], BIND);
    machine = restore(3);
    assert_int_not_equal(machine, 0);
    assert_int_equal(task(db, 1)->node, machine);
    assert_int_equal(folder_copy_of(m.view, PATH, (struct volume_slot){ "db", 1 })->node, machine);
    assert_false(holds_is_held(m.view, HOLD_MISSING_DATA));
}

static void written_folder_is_restored_without_a_label(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);
    uint64_t machine;

    (void)state;
    report_mount(task(db, 1)->node, PATH, MOUNT_CONTENT(HAS_DATA));
    run();
    save(task(db, 1)->node, BIND);
    scale(db, 0);
    machine = restore(3);
    scale(db, 1);
    assert_int_not_equal(machine, 0);
    assert_int_equal(task(db, 1)->node, machine);
    assert_int_equal(volume_record(m.view, PATH)->n_copies, 1);
}

static void written_folder_that_is_missing_is_awaited_after_the_release(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);

    (void)state;
    report_mount(task(db, 1)->node, PATH, MOUNT_CONTENT(HAS_DATA));
    run();
    restore(1);
    assert_waits(db, 1, "and run \"swarm volume use new0//srv/db\"");
    release_missing_data();
    assert_waits(db, 1, "swarm volume use");
}

static void written_folder_that_a_label_leaves_out_is_not_awaited(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    build_label(s, "swarm.backup", "off");
    db = start_with_bind(s, PATH, NULL);
    report_mount(task(db, 1)->node, PATH, MOUNT_CONTENT(HAS_DATA));
    run();
    restore(1);
    assert_int_equal(count_running(db), 1);
}

static void unwritten_folder_inside_a_restored_one_holds_nothing(void **state)
{
    const uint64_t web = start_with_bind(on_n2(build_service("web", 1)), PATH "/conf", NULL);

    (void)state;
    (void)start_with_bind(on_n2(build_service("db", 1)), PATH, "backup");
    save(n[2], BIND);
    restore(1);
    assert_int_equal(count_running(web), 1);
}

static void unsaved_bind_mount_holds_its_task_until_the_release(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);

    (void)state;
    restore(1);
    assert_waits(db, 1, "bind mount /srv/db of n0 is not in this backup");
    release_missing_data();
    assert_int_equal(count_running(db), 1);
}

static void declaring_the_path_disposable_ends_the_hold(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);
    Swarm__V1__Service *s;

    (void)state;
    restore(1);
    build_label(s = model_edit(&m, db), "swarm.mount./data", "disposable");
    model_update(&m, s);
    run();
    assert_int_equal(count_running(db), 1);
}

static void empty_disposable_and_system_paths_hold_nothing(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);

    (void)state;
    report_mount(task(db, 1)->node, PATH, SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY);
    (void)start_with_bind(build_service("cache", 1), "/srv/cache", "disposable");
    (void)start_with_bind(build_global("agent"), "/var/run/docker.sock", NULL);
    restore(1);
    assert_false(holds_is_held(m.view, HOLD_MISSING_DATA));
}

static void global_task_is_held_only_where_its_files_are_missing(void **state)
{
    const uint64_t logs = start_with_bind(build_global("logs"), PATH, "backup");

    (void)state;
    save(n[0], BIND);
    save(n[1], BIND);
    restore(3);
    assert_int_equal(count_running(logs), 2);
    assert_int_equal(holds_get(m.view)->n_missing, 1);
}

static void path_that_only_a_node_has_named_is_not_written(void **state)
{
    const uint64_t db = start_with_bind(build_service("db", 1), PATH, NULL);
    const uint64_t other = n[task(db, 1)->node == n[0]];

    (void)state;
    report_mount(other, PATH, MOUNT_CONTENT(HAS_DATA));
    save(other, BIND);
    save(task(db, 1)->node, "swarm-bind.etc.profile");
    assert_int_equal(restore(1), 0);
    assert_waits(db, 1, "is not in this backup");
}

static void path_with_the_name_of_its_node_stays_in_a_volume(void **state)
{
    const uint64_t db =
        start_with_bind(build_service("db", 1), "/srv/{{.Node.Hostname}}", "backup");

    (void)state;
    save(n[0], "swarm-bind.srv.n0");
    assert_int_equal(restore(1), 0);
    assert_waits(db, 1, "was restored only as volume restored-bind.srv.n0");
}

static Swarm__V1__Service *with_volume(Swarm__V1__Service *s, const char *source,
                                       const char *target)
{
    pb_set_string(&mounting(s, source)->spec->task->container->mounts[0]->target, target);
    return s;
}

static void assert_runs_with(uint64_t service, uint64_t slot, const char *name)
{
    const Swarm__V1__Task *t = task(service, slot);

    assert_int_equal(status_state(t), TASK_STATE(RUNNING));
    assert_non_null(local_volume_on(view_node(m.view, t->node), name));
    assert_true(local_volume_claim(t, name)->must_exist);
}

static void add_image_volume(uint64_t db)
{
    struct txn *x = model_begin(&m);
    struct volume_batch b = { .view = m.view, .txn = x };

    assert_true(volume_usage_add_path(&b, "db", "/data"));
    /* The image is known to have it, although the statuses of this model do not say so. */
    pb_set_string(&volume_batch_edit(&b, "@db")->image,
                  view_service(m.view, db)->s->spec->task->container->image);
    volume_batch_write(&b, false);
    model_commit(&m, x);
}

static void task_waits_for_the_slot_volume_of_its_image(void **state)
{
    const uint64_t db = model_create(&m, VIEW_SERVICE, build_service("db", 2));

    (void)state;
    add_image_volume(db);
    run();
    save(task(db, 1)->node, "db.data.1");
    restore(3);
    assert_runs_with(db, 1, "db.data.1");
    assert_waits(db, 2, "volume db.data.2 of ");
}

static void anonymous_volume_of_1_9_becomes_the_slot_volume(void **state)
{
    const uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(build_service("db", 2)));

    (void)state;
    run();
    report_mount(n[2], "", MOUNT_CONTENT(HAS_DATA));
    save(n[2], "swarm-anonymous.db.2.data");
    constrain(db, NULL, false);
    restore(3);
    assert_runs_with(db, 2, "db.data.2");
    assert_int_equal(count_running(db), 2);
}

static void anonymous_data_that_an_earlier_version_left_out_holds_its_task(void **state)
{
    const uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(build_service("db", 1)));

    (void)state;
    run();
    report_mount(n[2], "", MOUNT_CONTENT(HAS_DATA));
    restore(1);
    assert_waits(db, 1, "volume db.data.1 of n2 is not in this backup");
}

static void anonymous_volume_is_explained_by_its_name_or_by_the_state(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *hashed = sw_backup_anonymous_name("db", 1, "/my.data");
    const uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(build_service("db", 1)));
    struct txn *x;

    (void)state;
    run();
    report_mount(n[2], "", MOUNT_CONTENT(EMPTY));
    pb_set_string(&describe(x = model_begin(&m), n[2])->mounts[0]->target, "/my.data");
    model_commit(&m, x);
    save(n[2], hashed);
    save(n[2], "swarm-anonymous.db.1.var.db");
    save(n[2], "swarm-anonymous.db");
    restore(1);
    assert_runs_with(db, 1, "db.my.data.1");
    assert_runs_with(db, 1, "db.var--db.1");
    assert_non_null(local_volume_on(view_node(m.view, machines[0]), "restored-anonymous.db"));
}

static void anonymous_volume_below_a_named_one_is_restored_unused(void **state)
{
    const uint64_t db =
        model_create(&m, VIEW_SERVICE, with_volume(build_service("db", 1), "data", "/data"));

    (void)state;
    run();
    save(task(db, 1)->node, "data");
    save(task(db, 1)->node, "swarm-anonymous.db.1.data");
    restore(1);
    assert_runs_with(db, 1, "data");
    assert_non_null(
        local_volume_on(view_node(m.view, machines[0]), "restored-anonymous.db.1.data"));
}

static void anonymous_volume_that_was_empty_holds_nothing(void **state)
{
    const uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(build_service("db", 1)));

    (void)state;
    run();
    report_mount(n[2], "", MOUNT_CONTENT(EMPTY));
    restore(1);
    assert_int_equal(count_running(db), 1);
}

static uint64_t start_reader(const char *name, const char *path)
{
    Swarm__V1__Service *s = with_volume(build_service(name, 1), path, "/data");
    uint64_t key;

    s->spec->task->container->mounts[0]->type = SWARM__V1__MOUNT__TYPE__BIND;
    s->spec->task->container->mounts[0]->read_only = true;
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static void reader_of_a_missing_bind_mount_is_held(void **state)
{
    const uint64_t same = start_reader("same", PATH);
    const uint64_t below = start_reader("below", PATH "/public");
    const uint64_t other = start_reader("other", PATH "2");
    const uint64_t host = start_reader("host", "/");

    (void)state;
    (void)start_with_bind(build_service("db", 1), PATH, NULL);
    restore(1);
    assert_waits(same, 1, "bind mount /srv/db of ");
    assert_waits(below, 1, "bind mount /srv/db of ");
    assert_int_equal(count_running(other) + count_running(host), 2);
    release_missing_data();
    assert_int_equal(count_running(same) + count_running(below), 2);
}

static void reader_of_an_installed_bind_mount_starts(void **state)
{
    const uint64_t web = start_reader("web", PATH);

    (void)state;
    save(task(start_with_bind(build_service("db", 1), PATH, "backup"), 1)->node, BIND);
    restore(1);
    assert_int_equal(count_running(web), 1);
}

/* A preference gives each replica a home, and lets them all run on one machine. */
static Swarm__V1__Service *spread(Swarm__V1__Service *s)
{
    Swarm__V1__Placement *p = s->spec->task->placement = pb_new(&swarm__v1__placement__descriptor);

    pb_add(&p->n_spread, &p->spread, sw_strdup("node.labels.zone"));
    return s;
}

static uint64_t two_replicas_with_copies(bool second_is_saved, const char *declared)
{
    Swarm__V1__Service *s = mounting(spread(build_service("db", 2)), "data");
    SW_CLEANUP(sw_free_ptr)
    char *label = sw_asprintf("swarm.mount.%s", s->spec->task->container->mounts[0]->target);
    uint64_t db;

    build_label(s, label, declared);
    db = create(s, "new");
    run();
    assert_int_not_equal(task(db, 1)->node, task(db, 2)->node);
    save(task(db, 1)->node, "data");
    if (second_is_saved)
        save(task(db, 2)->node, "data");
    restore(1);
    release_missing_data();
    pass(86400);
    return db;
}

static void replica_does_not_share_the_copy_of_another_after_the_release(void **state)
{
    const uint64_t db = two_replicas_with_copies(true, NULL);
    uint64_t further;

    (void)state;
    assert_waits(db, 2, "swarm volume use");
    further = join("further");
    report(further, "data", IDENTITY(.id = 7));
    run();
    assert_int_equal(task(db, 2)->node, 0);
    assert_string_equal(use(further, NULL), "");
    run();
    assert_int_equal(task(db, 1)->node, machines[0]);
    assert_int_equal(task(db, 2)->node, further);
}

static void replica_whose_copy_is_missing_does_not_share_either(void **state)
{
    (void)state;
    assert_waits(two_replicas_with_copies(false, NULL), 2, "swarm volume use");
}

static void replicas_share_a_volume_that_is_declared_shared(void **state)
{
    (void)state;
    assert_int_equal(count_running(two_replicas_with_copies(true, "shared")), 2);
}

static void only_a_project_volume_that_was_saved_with_data_holds_its_replica(void **state)
{
    const uint64_t web = create(spread(build_service("web", 3)), "wait");
    Swarm__V1__Volume *record;
    struct txn *x;

    (void)state;
    run();
    for (uint64_t slot = 1; slot <= 3; slot++) {
        save(task(web, slot)->node, "data");
        manifest->volumes[slot - 1]->current = slot < 3;
    }
    record = txn_edit(x = model_begin(&m),
                      view_object(m.view, volume_record(m.view, "data")->meta->key));
    for (size_t i = 0; i < record->n_copies; i++)
        record->copies[i]->has_data = false;
    model_commit(&m, x);
    restore(1);
    assert_waits(web, 2, "was restored as");
    assert_int_equal(count_running(web), 2);
}

static void replicas_do_not_share_a_restored_bind_mount(void **state)
{
    const uint64_t db = start_with_bind(spread(build_service("db", 2)), PATH, "backup");

    (void)state;
    save(task(db, 1)->node, BIND);
    save(task(db, 2)->node, BIND);
    restore(1);
    release_missing_data();
    pass(86400);
    assert_int_equal(task(db, 1)->node, machines[0]);
    assert_waits(db, 2, "swarm volume use");
}

static void assert_advice_spares_the_first_folder(bool second_is_saved)
{
    const uint64_t db = start_with_bind(spread(build_service("db", 2)), PATH, "backup");

    save(task(db, 1)->node, BIND);
    if (second_is_saved)
        save(task(db, 2)->node, BIND);
    restore(1);
    assert_waits(
        db, 2,
        "; new0 has the files of n0 at that path, so copy this folder to another node, and run "
        "\"swarm volume use NODE//srv/db\"");
}

static void advice_for_a_renamed_folder_does_not_overwrite_another(void **state)
{
    (void)state;
    assert_advice_spares_the_first_folder(true);
}

static void advice_for_a_missing_folder_does_not_overwrite_another(void **state)
{
    (void)state;
    assert_advice_spares_the_first_folder(false);
}

static void removed_service_finds_the_slot_volume_of_its_image_again(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, on_n2(build_service("db", 1)));

    (void)state;
    add_image_volume(db);
    run();
    model_delete(&m, db);
    run();
    assert_non_null(volume_record(m.view, "@db"));
    save(n[2], "db.data.1");
    restore(3);
    assert_non_null(volume_record(m.view, "@db"));
    db = model_create(&m, VIEW_SERVICE, build_service("db", 1));
    run();
    assert_runs_with(db, 1, "db.data.1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_follows_its_restored_bind_mount),
        T(written_folder_is_restored_without_a_label),
        T(written_folder_that_is_missing_is_awaited_after_the_release),
        T(written_folder_that_a_label_leaves_out_is_not_awaited),
        T(unwritten_folder_inside_a_restored_one_holds_nothing),
        T(unsaved_bind_mount_holds_its_task_until_the_release),
        T(declaring_the_path_disposable_ends_the_hold),
        T(empty_disposable_and_system_paths_hold_nothing),
        T(global_task_is_held_only_where_its_files_are_missing),
        T(path_that_only_a_node_has_named_is_not_written),
        T(path_with_the_name_of_its_node_stays_in_a_volume),
        T(task_waits_for_the_slot_volume_of_its_image),
        T(anonymous_volume_of_1_9_becomes_the_slot_volume),
        T(anonymous_data_that_an_earlier_version_left_out_holds_its_task),
        T(anonymous_volume_is_explained_by_its_name_or_by_the_state),
        T(anonymous_volume_below_a_named_one_is_restored_unused),
        T(anonymous_volume_that_was_empty_holds_nothing),
        T(reader_of_a_missing_bind_mount_is_held),
        T(reader_of_an_installed_bind_mount_starts),
        T(replica_does_not_share_the_copy_of_another_after_the_release),
        T(replica_whose_copy_is_missing_does_not_share_either),
        T(replicas_share_a_volume_that_is_declared_shared),
        T(only_a_project_volume_that_was_saved_with_data_holds_its_replica),
        T(replicas_do_not_share_a_restored_bind_mount),
        T(advice_for_a_renamed_folder_does_not_overwrite_another),
        T(advice_for_a_missing_folder_does_not_overwrite_another),
        T(removed_service_finds_the_slot_volume_of_its_image_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
