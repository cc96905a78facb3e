/* SPDX-License-Identifier: Apache-2.0
 * The report, the kept volumes and the scanner, on a table of places. */
#include <fcntl.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/mounts/kept.h"
#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/report.h"
#include "agent/cluster/mounts/scanner.h"
#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/local.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

#define S(n)    ((int64_t)(n)*SW_NS_PER_S)
#define NEW(x)  pb_new(&swarm__v1__##x##__descriptor)
#define RUNNING 0

static struct {
    char root[64];
    uv_loop_t loop;
    struct volumes *volumes;
    struct sw_map places;
    const char *used; /* the name of a volume that a container mounts */
    unsigned rounds;
    struct sw_err err;
} f;

static bool users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                  void *seen_arg)
{
    (void)arg;
    if (f.used != NULL && strcmp(name, f.used) == 0)
        seen(seen_arg, "c0ffee");
    return true;
}

static int setup(void **state)
{
    char dir[80];

    (void)state;
    memset(&f, 0, sizeof(f));
    strcpy(f.root, "/tmp/test-places-XXXXXX");
    assert_non_null(mkdtemp(f.root));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    (void)snprintf(dir, sizeof(dir), "%s/volumes", f.root);
    return volumes_new(&f.volumes,
                       &(struct volumes_options){ .loop = &f.loop, .dir = dir, .users = users },
                       &f.err);
}

static void forget_places(void)
{
    struct place *p;

    for (size_t it = 0; (p = sw_map_next(&f.places, &it)) != NULL;)
        place_remove(&f.places, p);
}

static int teardown(void **state)
{
    (void)state;
    forget_places();
    sw_map_fini(&f.places);
    volumes_free(f.volumes);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    return copy_tree_remove(AT_FDCWD, f.root);
}

/* The anonymous volume "vNUMBER" of the service db. */
static struct place *add(int number, int64_t created_s, int64_t ended_s,
                         Swarm__V1__MountContent content)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("v%d", number);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/bundle/%s/_data", f.root, name);
    struct place *p = place_add(&f.places, PLACE_ANONYMOUS, name, path, name);

    pb_set_string(&p->mount->service, "db");
    pb_set_string(&p->mount->service_id, "id");
    pb_set_string(&p->mount->target, "/data");
    p->mount->created_ns = S(created_s);
    p->mount->ended_ns = S(ended_s);
    p->content = content;
    p->examined = true;
    return p;
}

static struct place *add_host_path(const char *service, const char *path)
{
    struct place *p = place_add(&f.places, PLACE_HOST_PATH, path, path, NULL);

    pb_set_string(&p->mount->service, service);
    return p;
}

/* ---- the report ---- */

/* @expected: the volume of each entry, "-" if it has none, and "+" after it if its task has ended */
static void expect_report(int64_t now_s, const char *expected)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = mount_report_build(&f.places, S(now_s));
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < d->n_mounts; i++)
        sw_buf_printf(&text, "%s%s%s", i > 0 ? " " : "",
                      d->mounts[i]->volume[0] != '\0' ? d->mounts[i]->volume : "-",
                      d->mounts[i]->ended ? "+" : "");
    assert_string_equal(sw_buf_str(&text), expected);
}

static void many_tasks_have_one_entry(void **state)
{
    (void)state;
    for (int i = 1; i <= 500; i++)
        (void)add(i, i, RUNNING, MOUNT_CONTENT(EMPTY));
    expect_report(1000, "-");
    (void)add(501, 501, RUNNING, MOUNT_CONTENT(HAS_DATA));
    (void)add(502, 502, RUNNING, MOUNT_CONTENT(HAS_DATA));
    expect_report(1000, "v501");
}

static void data_of_an_ended_task_is_reported_beside_the_empty_volume_of_the_next(void **state)
{
    (void)state;
    (void)add(1, 1, 1000, MOUNT_CONTENT(HAS_DATA));
    (void)add(2, 1000, RUNNING, MOUNT_CONTENT(EMPTY));
    expect_report(5000, "v1+ -");
}

static void crash_loop_does_not_change_the_report(void **state)
{
    (void)state;
    (void)add(0, 1, 1000, MOUNT_CONTENT(HAS_DATA));
    for (int i = 1; i < 50; i++) {
        struct place *p = add(i, 1000 + 10 * i, RUNNING, MOUNT_CONTENT(HAS_DATA));

        if (i > 3)
            expect_report(1001 + 10 * i, "v0+ v1+ v2+ v3+");
        p->mount->ended_ns = S(1001 + 10 * i + i % 7);
    }
    forget_places();
    (void)add(1, 1, 10, MOUNT_CONTENT(EMPTY));
    expect_report(15, "-");
    expect_report(100, "");
}

static void report_fills_the_description_and_is_then_truncated(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *report = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NEW(node_description);

    (void)state;
    for (int i = 0; i < 5000; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/srv/%d", i);

        (void)add_host_path("app", path);
    }
    (void)add(1, 1, RUNNING, MOUNT_CONTENT(HAS_DATA));
    report = mount_report_build(&f.places, S(10));
    mount_report_apply(report, d);
    assert_in_range(protobuf_c_message_get_packed_size(&d->base), DESCRIPTION_BYTES_MAX - 16384,
                    DESCRIPTION_BYTES_MAX);
    assert_true(d->n_mounts > 2500);
    assert_string_equal(d->mounts[0]->volume, "v1");
    assert_string_equal(d->mounts[d->n_mounts - 1]->service, "");
}

/* ---- kept volumes ---- */

static void keep(struct place *p)
{
    assert_int_equal(sw_dir_make(p->path, 0700, &f.err), 0);
    assert_int_equal(kept_take(&f.places, p, f.volumes, &f.err), 0);
    kept_trim(&f.places, f.volumes, NULL);
}

static void expect_volumes(const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < local_volumes_count(f.volumes); i++)
        sw_buf_printf(&text, "%s%s", i > 0 ? " " : "", local_volumes_at(f.volumes, i)->base.name);
    assert_string_equal(sw_buf_str(&text), expected);
}

static void volumes_that_were_used_longest_are_kept_with_the_newest(void **state)
{
    (void)state;
    keep(add(0, 1, 100000, MOUNT_CONTENT(EMPTY)));
    expect_volumes("");
    for (int i = 1; i <= 9; i++)
        keep(add(i, i * 1000, i * 1000 + (i == 6 ? 600 : i), MOUNT_CONTENT(HAS_DATA)));
    expect_volumes("v1 v2 v3 v6 v9");
    expect_report(20000, "v6+ v1+ v2+ v3+");
}

static void volume_whose_search_has_failed_is_named_and_kept_like_data(void **state)
{
    struct place *large = add(0, 1, RUNNING, MOUNT_CONTENT(UNKNOWN));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NULL;

    (void)state;
    large->incomplete = true;
    d = mount_report_build(&f.places, S(10));
    assert_true(d->mounts[0]->incomplete);
    assert_string_equal(d->mounts[0]->volume, "v0");
    large->mount->ended_ns = S(900);
    keep(large);
    for (int i = 1; i <= 9; i++)
        keep(add(i, i * 1000, i * 1000 + 1, MOUNT_CONTENT(HAS_DATA)));
    expect_volumes("v0 v1 v2 v3 v9");
}

static void kept_volume_survives_a_restart_until_the_leader_releases_it(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServicePaths *paths = NULL;

    (void)state;
    keep(add(1, 1, 10, MOUNT_CONTENT(HAS_DATA)));
    keep(add(2, 10, 20, MOUNT_CONTENT(UNKNOWN)));
    forget_places();
    kept_load(&f.places, f.volumes);
    paths = kept_paths(&f.places);
    assert_int_equal(paths->n_paths, 1);
    assert_string_equal(paths->paths[0]->target, "/data");
    assert_int_equal(paths->paths[0]->created_ns, S(10));
    pb_set_string(&paths->paths[0]->service_id, "another");
    kept_trim(&f.places, f.volumes, paths);
    expect_volumes("v1 v2");
    pb_set_string(&paths->paths[0]->service_id, "id");
    f.used = "v2";
    kept_trim(&f.places, f.volumes, paths);
    expect_volumes("v2");
}

static void volume_is_kept_although_a_container_is_about_to_use_its_name(void **state)
{
    (void)state;
    f.used = "v1";
    keep(add(1, 1, 10, MOUNT_CONTENT(HAS_DATA)));
    expect_volumes("v1");
}

static void volume_whose_name_is_taken_is_kept_under_another(void **state)
{
    struct place *p = add(1, 1, 10, MOUNT_CONTENT(HAS_DATA));
    const struct local_volume *v;

    (void)state;
    assert_int_equal(
        local_volume_create(f.volumes, &(struct volume_wish){ .name = "v1" }, &v, &f.err), 0);
    keep(p);
    assert_true(p->kept);
    assert_int_equal(local_volumes_count(f.volumes), 2);
    assert_string_not_equal(p->path, v->path);
    assert_ptr_equal(sw_strmap_get(&f.places, p->volume), p);
}

static void failure_to_keep_is_an_error(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *volumes = sw_asprintf("%s/volumes", f.root);
    struct place *p = add(1, 1, 10, MOUNT_CONTENT(HAS_DATA));

    (void)state;
    assert_int_equal(sw_dir_make(p->path, 0700, &f.err), 0);
    (void)copy_tree_remove(AT_FDCWD, volumes);
    assert_true(kept_take(&f.places, p, f.volumes, &f.err) < 0);
    assert_int_equal(access(p->path, F_OK), 0);
}

/* ---- the scanner ---- */

static sem_t server_answers;
static atomic_int hanging;

static void probe_with_a_silent_server(enum place_kind kind, struct mount_probe *p)
{
    (void)kind;
    if (strcmp(p->path, "/nfs") == 0) {
        hanging++;
        (void)sem_wait(&server_answers);
    }
    p->content = MOUNT_CONTENT(HAS_DATA);
}

static void on_scanned(void *arg)
{
    (void)arg;
    f.rounds++;
    uv_stop(&f.loop);
}

static void finish_round(void)
{
    const unsigned rounds = f.rounds;

    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_not_equal(f.rounds, rounds);
}

static void path_that_hangs_delays_no_other_and_gets_no_second_thread(void **state)
{
    struct place *nfs = add_host_path("a", "/nfs");
    struct place *local = add_host_path("b", "/srv");
    struct scanner s;

    (void)state;
    assert_int_equal(sem_init(&server_answers, 0, 0), 0);
    scanner_init(&s, &f.loop, on_scanned, NULL);
    s.probe = probe_with_a_silent_server;
    for (int i = 0; i < 3 || (i < 60 && (!local->examined || hanging == 0)); i++) {
        nfs->due_ms = 0;
        scanner_run(&s, &f.places);
        finish_round();
    }
    assert_int_equal(local->content, MOUNT_CONTENT(HAS_DATA));
    assert_int_equal(nfs->content, MOUNT_CONTENT(UNKNOWN));
    assert_true(nfs->incomplete);
    assert_int_equal(hanging, 1);
    assert_int_equal(sem_post(&server_answers), 0);
    finish_round();
    assert_int_equal(nfs->content, MOUNT_CONTENT(HAS_DATA));
    scanner_fini(&s);
}

static void place_without_a_thread_is_incomplete(void **state)
{
    struct place *p = add(1, 1, RUNNING, MOUNT_CONTENT(UNKNOWN));
    struct scanner s;

    (void)state;
    scanner_init(&s, &f.loop, on_scanned, NULL);
    s.n_jobs = SCANNER_THREADS_MAX;
    scanner_run(&s, &f.places);
    finish_round();
    assert_true(p->incomplete);
    s.n_jobs = 0;
    p->due_ms = 0;
    scanner_run(&s, &f.places);
    while (p->content == MOUNT_CONTENT(UNKNOWN))
        finish_round();
    assert_false(p->incomplete);
    scanner_fini(&s);
}

/* ---- unchanged paths ---- */

static struct path_record *path_at(struct path_changes *c, const char *service, const char *target)
{
    return path_changes_add_place(c, &f.places, service, target, "/srv/init", "")->changes;
}

static void find_checksum(struct path_record *p, uint64_t checksum, bool idle)
{
    path_changes_note_checksum(
        p, &(struct mount_probe){ .has_checksum = true, .checksum = checksum }, idle);
}

static void save(struct path_changes *c)
{
    path_changes_save(c);
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
}

static void start_task(struct path_record *p, uint64_t task, uint64_t checksum)
{
    path_changes_note_start(p, task);
    assert_false(path_changes_allow_start(p));
    find_checksum(p, checksum, false);
    assert_false(path_changes_allow_start(p));
    save(p->owner);
    assert_true(path_changes_allow_start(p));
    path_changes_note_run(p, task, true);
}

static void restart(struct path_changes *c)
{
    save(c);
    forget_places();
    path_changes_fini(c);
    path_changes_init(c, &f.loop, f.root, &f.places);
}

static void change_counts_only_while_a_task_may_run(void **state)
{
    struct path_record *p;
    struct path_changes c;

    (void)state;
    path_changes_init(&c, &f.loop, f.root, &f.places);
    p = path_at(&c, "db", "/init");
    start_task(p, 1, 100);
    find_checksum(p, 100, true);
    start_task(p, 2, 200);
    find_checksum(p, 200, false);
    assert_false(p->record->changed);
    find_checksum(p, 300, true);
    find_checksum(p, 200, true);
    assert_true(p->record->changed);
    assert_true(path_at(&c, "db", "/elsewhere")->record->changed);
    assert_false(path_at(&c, "web", "/init")->record->changed);
    path_changes_fini(&c);
}

static void path_in_use_is_compared_after_a_restart_and_a_change_is_remembered(void **state)
{
    struct path_changes c;

    (void)state;
    path_changes_init(&c, &f.loop, f.root, &f.places);
    start_task(path_at(&c, "db", "/init"), 1, 100);
    restart(&c);
    assert_int_equal(f.places.len, 1);
    path_changes_note_run(path_at(&c, "db", "/init"), 1, true);
    assert_false(path_at(&c, "db", "/init")->record->changed);
    find_checksum(path_at(&c, "db", "/init"), 200, true);
    forget_places();
    path_changes_trim(&c, &f.places);
    restart(&c);
    assert_int_equal(f.places.len, 0);
    assert_true(path_at(&c, "db", "/init")->record->changed);
    path_changes_fini(&c);
}

static void task_whose_start_was_not_seen_counts_as_a_change(void **state)
{
    struct path_record *p;
    struct path_changes c;

    (void)state;
    path_changes_init(&c, &f.loop, f.root, &f.places);
    p = path_at(&c, "before-the-upgrade", "/init");
    path_changes_note_run(p, 1, false);
    assert_true(p->record->changed);

    p = path_at(&c, "during-a-downgrade", "/init");
    start_task(p, 2, 100);
    path_changes_note_run(p, 3, false);
    assert_true(p->record->changed);

    p = path_at(&c, "unreadable", "/init");
    path_changes_note_checksum(p, &(struct mount_probe){ 0 }, false);
    assert_true(p->record->changed);
    path_changes_fini(&c);
}

static void only_the_last_changed_paths_without_a_task_are_remembered(void **state)
{
    struct path_changes c;

    (void)state;
    path_changes_init(&c, &f.loop, f.root, &f.places);
    for (unsigned i = 0; i <= PATH_CHANGES_UNUSED_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *service = sw_asprintf("s%u", i);
        struct path_record *p = path_at(&c, service, "/init");

        path_changes_note_start(p, i + 1);
        path_changes_set_changed(p);
    }
    forget_places();
    path_changes_trim(&c, &f.places);
    assert_false(path_at(&c, "s0", "/init")->record->changed);
    assert_true(path_at(&c, "s1", "/init")->record->changed);
    path_changes_fini(&c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(many_tasks_have_one_entry),
        TEST(data_of_an_ended_task_is_reported_beside_the_empty_volume_of_the_next),
        TEST(crash_loop_does_not_change_the_report),
        TEST(report_fills_the_description_and_is_then_truncated),
        TEST(volumes_that_were_used_longest_are_kept_with_the_newest),
        TEST(volume_whose_search_has_failed_is_named_and_kept_like_data),
        TEST(kept_volume_survives_a_restart_until_the_leader_releases_it),
        TEST(volume_is_kept_although_a_container_is_about_to_use_its_name),
        TEST(volume_whose_name_is_taken_is_kept_under_another),
        TEST(failure_to_keep_is_an_error),
        TEST(path_that_hangs_delays_no_other_and_gets_no_second_thread),
        TEST(place_without_a_thread_is_incomplete),
        TEST(change_counts_only_while_a_task_may_run),
        TEST(path_in_use_is_compared_after_a_restart_and_a_change_is_remembered),
        TEST(task_whose_start_was_not_seen_counts_as_a_change),
        TEST(only_the_last_changed_paths_without_a_task_are_remembered),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
