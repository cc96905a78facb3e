/* SPDX-License-Identifier: Apache-2.0
 * The report and the scanner, on a table of places. */
#include <fcntl.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/cluster/mounts/path_changes.h"
#include "agent/cluster/mounts/report.h"
#include "agent/cluster/mounts/scanner.h"
#include "agent/sandbox/core/copy_tree.h"
#include "common/base/time.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

#define S(n)   ((int64_t)(n)*SW_NS_PER_S)
#define NEW(x) pb_new(&swarm__v1__##x##__descriptor)

static struct {
    char root[64];
    uv_loop_t loop;
    struct sw_map places;
    unsigned rounds;
} f;

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    strcpy(f.root, "/tmp/test-places-XXXXXX");
    assert_non_null(mkdtemp(f.root));
    return uv_loop_init(&f.loop);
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
    (void)uv_run(&f.loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f.loop), 0);
    return copy_tree_remove(AT_FDCWD, f.root);
}

static struct place *add_host_path(const char *service, const char *path)
{
    struct place *p = place_add(&f.places, PLACE_HOST_PATH, path, path, NULL);

    p->service = sw_strdup(service);
    p->target = sw_strdup("/data");
    return p;
}

/* ---- the report ---- */

static void report_fills_the_description_and_is_then_truncated(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *report = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NEW(node_description);

    (void)state;
    for (int i = 0; i < 5000; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/srv/%d", i);

        (void)add_host_path("app", path);
    }
    add_host_path("app", "/srv/nfs")->remote = true;
    report = mount_report_build(&f.places, S(10));
    mount_report_apply(report, d);
    assert_in_range(protobuf_c_message_get_packed_size(&d->base), DESCRIPTION_BYTES_MAX - 16384,
                    DESCRIPTION_BYTES_MAX);
    assert_true(d->n_mounts > 2000);
    assert_string_equal(d->mounts[0]->host_path, "/srv/nfs");
    assert_string_equal(d->mounts[d->n_mounts - 1]->service, "");
}

static void volume_that_only_readers_have_had_is_empty_despite_the_files_of_the_image(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *report = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NEW(node_description);
    Swarm__V1__NodeVolume *v = NEW(node_volume);

    (void)state;
    place_add(&f.places, PLACE_NAMED, "/html", "/html", "html")->content = MOUNT_CONTENT(HAS_DATA);
    report = mount_report_build(&f.places, S(10));
    pb_set_string(&v->name, "html");
    pb_add(&d->n_volumes, &d->volumes, v);
    v->identity = NEW(volume_identity);
    v->identity->for_reader = true;
    mount_report_apply(report, d);
    assert_int_equal(v->content, MOUNT_CONTENT(EMPTY));
    v->identity->for_reader = false;
    mount_report_apply(report, d);
    assert_int_equal(v->content, MOUNT_CONTENT(HAS_DATA));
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
    struct place *p = add_host_path("db", "/nonexistent");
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

static void probe_for_300_ms_of_cpu_time(enum place_kind kind, struct mount_probe *p)
{
    struct timespec used = { 0 }; /* each search has a new thread */

    (void)kind;
    while (used.tv_sec == 0 && used.tv_nsec < 300 * SW_NS_PER_MS)
        (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    p->content = MOUNT_CONTENT(EMPTY);
}

static void expensive_search_after_a_write_delays_the_next_but_not_that_of_a_task(void **state)
{
    struct place *p = add_host_path("app", "/srv");
    const uint64_t begun_ms = uv_now(&f.loop);
    struct scanner s;

    (void)state;
    scanner_init(&s, &f.loop, on_scanned, NULL);
    s.probe = probe_for_300_ms_of_cpu_time;
    scanner_note_write(p);
    assert_int_equal(p->due_ms, 0);
    scanner_run(&s, &f.places);
    while (!p->examined)
        finish_round();
    scanner_note_write(p);
    assert_true(p->due_ms >= begun_ms + 4900);
    assert_false(p->examined);
    scanner_renew(p);
    assert_int_equal(p->due_ms, 0);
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
    path_changes_note_start(p, task, 0);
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

        path_changes_note_start(p, i + 1, 0);
        path_changes_set_changed(p);
    }
    forget_places();
    path_changes_trim(&c, &f.places);
    assert_false(path_at(&c, "s0", "/init")->record->changed);
    assert_true(path_at(&c, "s1", "/init")->record->changed);
    path_changes_fini(&c);
}

static void last_changed_paths_with_a_token_are_reported_after_those_of_tasks(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *report = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *d = NEW(node_description);
    struct path_changes c;

    (void)state;
    path_changes_init(&c, &f.loop, f.root, &f.places);
    for (unsigned i = 0; i <= PATH_CHANGES_FORMER_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *service = sw_asprintf("s%03u", i);
        struct path_record *p = path_at(&c, service, "/init");

        path_changes_note_start(p, i + 1, 1000 + i);
        path_changes_set_changed(p);
    }
    path_changes_note_start(path_at(&c, "unchanged", "/init"), 1, 7);
    path_changes_set_changed(path_at(&c, "without-a-token", "/init"));
    forget_places();
    path_changes_trim(&c, &f.places);
    restart(&c);
    (void)path_at(&c, "web", "/init");
    report = mount_report_build(&f.places, S(10));
    mount_report_apply(report, d);
    assert_int_equal(d->n_mounts, 1 + PATH_CHANGES_FORMER_MAX);
    assert_false(d->mounts[0]->former);
    assert_string_equal(d->mounts[1]->service, "s001");
    assert_true(d->mounts[1]->former && d->mounts[1]->ended);
    assert_int_equal(d->mounts[1]->token, 1001);
    path_changes_fini(&c);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(report_fills_the_description_and_is_then_truncated),
        TEST(volume_that_only_readers_have_had_is_empty_despite_the_files_of_the_image),
        TEST(path_that_hangs_delays_no_other_and_gets_no_second_thread),
        TEST(place_without_a_thread_is_incomplete),
        TEST(expensive_search_after_a_write_delays_the_next_but_not_that_of_a_task),
        TEST(change_counts_only_while_a_task_may_run),
        TEST(path_in_use_is_compared_after_a_restart_and_a_change_is_remembered),
        TEST(task_whose_start_was_not_seen_counts_as_a_change),
        TEST(only_the_last_changed_paths_without_a_task_are_remembered),
        TEST(last_changed_paths_with_a_token_are_reported_after_those_of_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
