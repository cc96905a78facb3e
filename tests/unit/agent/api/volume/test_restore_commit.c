/* SPDX-License-Identifier: Apache-2.0
 * The commit of a restore with the mock replicated volume "db" and the local volume "log". Each has one file. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/backup/backup.h"
#include "agent/api/backup/stop_users.h"
#include "agent/api/volume/archive.h"
#include "agent/volume/copy/local.h"
#include "agent/volume/local.h"
#include "agent/volume/replicated.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/syncer.h"
#include "tests/unit/manager/api/answer.h"

static struct {
    uv_loop_t loop;
    char dir[64], db[96];
    struct agent_api api;
    struct node_backup *backup;
    struct volume_replica replica;
    struct volume_replacement replacement; /* the last one */
    bool busy;                             /* from a replacement until the next poll */
    struct volume_marker marker;
    const char *log;
    void (*stopped)(void *arg, const struct sw_err *err); /* NULL while the users may run */
    void *stopped_arg;
    struct answer answer;
    _Atomic(const char *) failing_sync; /* the end of a path, or NULL */
} t;

static void put(const char *dir, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/file", dir);
    struct sw_err err;

    assert_int_equal(sw_dir_make_for(path, 0700, &err), 0);
    assert_int_equal(sw_file_write(path, text, strlen(text), 0600, &err), 0);
}

/* Return: valid until the next call. */
static const char *get(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/file", dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    static char text[16];
    struct sw_err err;

    assert_int_equal(sw_file_read(path, sizeof(text), &file, &err), 0);
    (void)snprintf(text, sizeof(text), "%s", sw_buf_str(&file));
    return text;
}

__typeof__(volume_stage) __wrap_volume_stage;
void __wrap_volume_stage(struct http_request *req, const struct agent_api *a,
                         const struct volume_stage_events *events)
{
    struct volume_staging *s;
    struct sw_err err;

    assert_int_equal(volume_staging_new(&s, a->volumes, http_arg(req, "name"), true, &err), 0);
    put(volume_staging_path(s), "backup");
    events->staged(req, events->arg, s);
    http_reply_empty(req, 204);
}

__typeof__(local_copy_room) __wrap_local_copy_room;
struct local_copy_room __wrap_local_copy_room(const char *dir)
{
    (void)dir;
    return (struct local_copy_room){ .available_bytes = INT64_MAX };
}

__typeof__(stop_users_new) __wrap_stop_users_new;
struct stop_users *__wrap_stop_users_new(const struct agent_api *a, const struct sw_strs *names,
                                         void (*stopped)(void *arg, const struct sw_err *err),
                                         void *arg)
{
    (void)a, (void)names;
    t.stopped = stopped;
    t.stopped_arg = arg;
    return NULL;
}

__typeof__(stop_users_free) __wrap_stop_users_free;
void __wrap_stop_users_free(struct stop_users *s)
{
    (void)s;
    t.stopped = NULL;
}

__typeof__(fdatasync) __wrap_fdatasync;
int __wrap_fdatasync(int fd)
{
    const char *failing = atomic_load(&t.failing_sync);
    char entry[32], path[256] = "";

    (void)snprintf(entry, sizeof(entry), "/proc/self/fd/%d", fd);
    if (failing == NULL || readlink(entry, path, sizeof(path) - 1) < 0 ||
        strstr(path, failing) == NULL)
        return 0;
    errno = EIO;
    return -1;
}

static bool is_usable(const struct volume_replica *v)
{
    (void)v;
    return !t.busy;
}

static int replace_files(struct volume_replica *v, const struct volume_replacement *r,
                         struct sw_err *err)
{
    if (volume_replica_check_usable(v, err) < 0)
        return err->code;
    if (!t.marker.incomplete) {
        SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/_data", r->keep);

        put(data, get(t.db));
        assert_int_equal(rename(r->keep, r->keep_as), 0);
        (void)snprintf(t.marker.kept, sizeof(t.marker.kept), "%s", r->kept);
    }
    if (r->from != NULL)
        (void)snprintf(t.marker.id, sizeof(t.marker.id), "%s", r->id != NULL ? r->id : "-");
    t.marker.incomplete = true;
    t.replacement = *r;
    t.busy = true;
    return 0;
}

static void finish_replacement(void)
{
    const struct volume_replacement r = t.replacement;

    assert_non_null(t.stopped);
    if (r.from != NULL)
        put(t.db, get(r.from));
    t.marker.incomplete = r.hold;
    r.done(r.arg, NULL);
}

static bool no_users(void *arg, const char *name, void (*seen)(void *seen_arg, const char *id),
                     void *seen_arg)
{
    (void)arg, (void)name, (void)seen, (void)seen_arg;
    return true;
}

static void ask(const char *method, const char *target, const char *body)
{
    answer_ask(&t.answer, t.api.task_router, method, target, body);
}

static void expect(int status, const char *text)
{
    for (int i = 0; i < 1000 && t.answer.status == 0; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    answer_is(&t.answer, status, text);
}

static void wait_next_replacement(void)
{
    t.busy = false;
    for (int i = 0; i < 1000 && !t.busy; i++)
        (void)uv_run(&t.loop, UV_RUN_ONCE);
    assert_true(t.busy);
}

static void begin_commit(void)
{
    ask("POST", "/nodes/n/volumes/db/stage?restore=r", NULL);
    expect(204, "");
    ask("POST", "/nodes/n/volumes/log/stage?restore=r", NULL);
    expect(204, "");
    ask("POST", "/nodes/n/restores/r/commit",
        "{\"Volumes\": [{\"Name\": \"log\"}, {\"Name\": \"db\"}]}");
    assert_non_null(t.stopped);
    t.stopped(t.stopped_arg, NULL);
}

/* "db" is replaced, and "log" then fails because it is a symbolic link. It returns when the rollback has begun. */
static void fail_commit_after_replica(void)
{
    SW_CLEANUP(sw_free_ptr) char *moved = sw_asprintf("%s/moved", t.dir);

    begin_commit();
    assert_int_equal(rename(t.log, moved), 0);
    assert_int_equal(symlink(moved, t.log), 0);
    finish_replacement();
    assert_string_equal(get(t.db), "backup");
    assert_non_null(t.stopped);
    wait_next_replacement();
}

static int setup(void **state)
{
    static const struct volume_wish wish = { .name = "log" };
    struct volumes_options o = { .loop = &t.loop, .users = no_users };
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;
    const struct local_volume *log;
    struct sw_err err;

    (void)state;
    t.busy = false;
    t.marker = (struct volume_marker){ 0 };
    strcpy(t.dir, "/tmp/swarm-test-commit-XXXXXX");
    assert_non_null(mkdtemp(t.dir));
    assert_int_equal(uv_loop_init(&t.loop), 0);
    t.api = (struct agent_api){
        .loop = &t.loop, .version = "1", .hostname = "one", .state_dir = t.dir
    };
    t.failing_sync = NULL;
    o.syncer = t.api.syncer = sw_syncer_new(&t.loop);
    o.dir = dir = sw_asprintf("%s/volumes", t.dir);
    assert_int_equal(volumes_new(&t.api.volumes, &o, &err), 0);
    assert_int_equal(local_volume_create(t.api.volumes, &wish, &log, &err), 0);
    t.log = log->path;
    put(t.log, "present");
    (void)snprintf(t.db, sizeof(t.db), "%s/db", t.dir);
    put(t.db, "present");
    t.replica = (struct volume_replica){ .path = t.db,
                                         .marker = &t.marker,
                                         .primary = true,
                                         .is_usable = is_usable,
                                         .replace_files = replace_files };
    volume_replica_publish(t.api.volumes, &t.replica, "db");
    assert_int_equal(agent_api_init(&t.api, &err), 0);
    return node_backup_new(&t.backup, &t.api, &err);
}

static int teardown(void **state)
{
    struct sw_err err;

    (void)state;
    volume_replica_unpublish(t.api.volumes, &t.replica);
    node_backup_stop(t.backup);
    volumes_free(t.api.volumes);
    (void)uv_run(&t.loop, UV_RUN_DEFAULT);
    node_backup_free(t.backup);
    sw_syncer_free(t.api.syncer);
    agent_api_fini(&t.api);
    assert_int_equal(uv_loop_close(&t.loop), 0);
    return sw_remove_tree(t.dir, &err);
}

static void failed_commit_rolls_the_replicated_volume_back(void **state)
{
    (void)state;
    fail_commit_after_replica();
    finish_replacement();
    assert_null(t.stopped);
    expect(400, "\"message\":\"'/tmp/");
    assert_string_equal(get(t.db), "present");
    assert_string_equal(get(t.log), "present");
    assert_null(volume_restored_by(t.api.volumes, "db", "r"));
}

static void failed_rollback_is_reported(void **state)
{
    (void)state;
    fail_commit_after_replica();
    t.replacement.done(t.replacement.arg, &(struct sw_err){ SW_E_UNAVAILABLE, "frozen" });
    assert_null(t.stopped);
    expect(400, "repeated, and its former ones are in volume db.replaced-");
}

static void replicated_volume_is_completed_after_the_rest_of_its_group(void **state)
{
    (void)state;
    begin_commit();
    finish_replacement();
    assert_true(t.marker.incomplete);
    wait_next_replacement();
    assert_string_equal(get(t.log), "backup");
    finish_replacement();
    expect(200, "\"Kept\":\"db.replaced-");
}

static void commit_after_a_failover_names_the_volume_on_the_former_primary(void **state)
{
    (void)state;
    t.marker = (struct volume_marker){ "r", "20260102-030405@two", .incomplete = true };
    begin_commit();
    finish_replacement();
    wait_next_replacement();
    finish_replacement();
    expect(200, "two/db.replaced-20260102-030405");
}

static void check_wrong_archive(int status, const char *text)
{
    ask("POST", "/nodes/n/volumes/db/check-archive",
        "{\"Files\": [{\"Path\": \"other\", \"Mode\": \"-rw-------\"}]}");
    expect(status, text);
}

static void archive_check_is_not_skipped_while_the_volume_is_busy(void **state)
{
    (void)state;
    t.busy = true;
    check_wrong_archive(503, "busy");
    t.replica.primary = false;
    t.replica.peer = "two";
    check_wrong_archive(503, "standby");
    t.replica.primary = true;
    t.busy = false;
    check_wrong_archive(409, "the files of the archive are not in db");
    t.marker.incomplete = true;
    check_wrong_archive(204, "");
}

/* A directory in the place of the note leaves the same state as a kill just after the exchange. */
static void repeat_commit_without_note(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *note = sw_asprintf("%s/../restored", t.log);
    SW_CLEANUP(sw_free_ptr)
    char *body = sw_asprintf("{\"Volumes\": [{\"Name\": \"log\", \"Path\": \"%s\"}]}", path);
    SW_CLEANUP(sw_free_ptr) char *restored = sw_asprintf("%s/%s", t.log, path);
    SW_CLEANUP(sw_free_ptr) char *former = NULL;
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;

    put(note, "");
    for (int i = 0; i < 2; i++) {
        ask("POST", "/nodes/n/volumes/log/stage?restore=r", NULL);
        expect(204, "");
        ask("POST", "/nodes/n/restores/r/commit", body);
        if (t.stopped != NULL)
            t.stopped(t.stopped_arg, NULL);
        expect(200, "\"Kept\":\"log.replaced-");
    }
    kept = volume_restored_by(t.api.volumes, "log", "r");
    assert_string_equal(get(local_volume_find(t.api.volumes, kept)->path), "present");
    assert_string_equal(get(t.log), "backup");

    /* The state after a kill just before the exchange. */
    former = sw_asprintf("%s/%s", local_volume_find(t.api.volumes, kept)->path, path);
    assert_int_equal(renameat2(AT_FDCWD, former, AT_FDCWD, restored, RENAME_EXCHANGE), 0);
    assert_null(volume_restored_by(t.api.volumes, "log", "r"));
}

static void commit_that_was_killed_before_its_note_names_the_former_files(void **state)
{
    (void)state;
    repeat_commit_without_note("");
    repeat_commit_without_note("file");
}

static void files_are_not_exchanged_unless_the_notes_are_synced(void **state)
{
    (void)state;
    for (int i = 0; i < 2; i++) {
        t.failing_sync = i == 0 ? "/restoring" : "/restored";
        t.busy = false;
        begin_commit();
        finish_replacement();
        wait_next_replacement();
        finish_replacement();
        expect(500, "Input/output error");
        assert_string_equal(get(t.log), "present");
        assert_string_equal(get(t.db), "present");
        assert_null(volume_restored_by(t.api.volumes, "log", "r"));
    }
}

static void stop_during_the_sync_keeps_the_present_files(void **state)
{
    (void)state;
    begin_commit();
    finish_replacement();
    node_backup_stop(t.backup);
    expect(503, "interrupted");
    assert_string_equal(get(t.log), "present");
    assert_int_equal(local_volumes_count(t.api.volumes),
                     2); /* "log", and the former files of "db" */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(failed_commit_rolls_the_replicated_volume_back, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(failed_rollback_is_reported, setup, teardown),
        cmocka_unit_test_setup_teardown(replicated_volume_is_completed_after_the_rest_of_its_group,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            commit_after_a_failover_names_the_volume_on_the_former_primary, setup, teardown),
        cmocka_unit_test_setup_teardown(archive_check_is_not_skipped_while_the_volume_is_busy,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(
            commit_that_was_killed_before_its_note_names_the_former_files, setup, teardown),
        cmocka_unit_test_setup_teardown(files_are_not_exchanged_unless_the_notes_are_synced, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(stop_during_the_sync_keeps_the_present_files, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
