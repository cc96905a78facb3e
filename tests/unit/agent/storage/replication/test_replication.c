/* SPDX-License-Identifier: Apache-2.0
 * The parts of a replicated volume's node that need no DRBD: /proc/drbd, the record, external programs, and
 * how containers get the volume. tests/machine has the rest. */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/storage/replication/drbd/filesystem.h"
#include "agent/storage/replication/drbd/program.h"
#include "agent/storage/replication/drbd/status.h"
#include "agent/storage/replication/replication_priv.h"
#include "agent/storage/replication/step.h"
#include "agent/volume/local.h"
#include "agent/volume/mounts.h"
#include "agent/volume/replicated.h"
#include "agent/volume/staging.h"
#include "common/io/remove.h"
#include "proto/pb.h"

struct fixture {
    struct volume_replica replica; /* first, for is_usable() */
    bool usable;
    unsigned mounts;
    uv_loop_t loop;
    char dir[64];
    struct drbd_device device;
    struct volumes *volumes;
    struct sw_err err;
};

static bool is_usable(const struct volume_replica *v)
{
    return ((const struct fixture *)v)->usable;
}

static int setup(void **state)
{
    struct fixture *f = *state = calloc(1, sizeof(*f));
    const struct volumes_options o = { .loop = &f->loop, .dir = f->dir };

    strcpy(f->dir, "/tmp/test-replication-XXXXXX");
    assert_non_null(mkdtemp(f->dir));
    assert_int_equal(uv_loop_init(&f->loop), 0);
    replica_device_init(&f->device, f->dir, f->dir, "0123456789abcdef");
    f->replica = (struct volume_replica){ .peer = "two", .primary = true, .is_usable = is_usable };
    return volumes_new(&f->volumes, &o, &f->err);
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    volumes_free(f->volumes);
    uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    assert_int_equal(sw_remove_tree(f->dir, &f->err), 0);
    free(f);
    return 0;
}

/* ---- /proc/drbd ---- */

static const char proc[] =
    "version: 8.4.11 (api:1/proto:86-101)\n"
    "srcversion: 38031647EEF756E2E7AF5CF \n"
    " 0: cs:Unconfigured\n"
    "\n"
    "1000: cs:StandAlone ro:Primary/Unknown ds:UpToDate/DUnknown   s-----\n"
    "    ns:0 nr:0 dw:0 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0\n"
    "1001: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r----s\n"
    "    ns:0 nr:2048 dw:2048 dr:0 al:0 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:63488\n"
    "\t[>...................] sync'ed:  6.3% (63488/65536)K\n"
    "1002: cs:WFReportParams ro:Secondary/Unknown ds:Consistent/DUnknown C r-----\n"
    "1003: cs:StandAlone ro:Secondary/Unknown ds:Attaching/DUnknown   r-----\n"
    "1004: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate";

static void frozen_primary_is_recognized_without_a_connection(void **state)
{
    const struct drbd_status s = drbd_status_find(proc, 1000);

    (void)state;
    assert_true(s.exists && s.primary && s.suspended && !s.changing);
    assert_int_equal(s.link, REPLICA_STANDALONE);
    assert_int_equal(s.disk, REPLICA_DISK_UP_TO_DATE);
    assert_int_equal(s.peer_disk, REPLICA_DISK_NONE);
    assert_int_equal(s.synced_percent, 0);
}

static void resync_counts_as_connected_and_a_handshake_does_not(void **state)
{
    const struct drbd_status s = drbd_status_find(proc, 1001);

    (void)state;
    assert_false(s.primary || s.suspended);
    assert_int_equal(s.link, REPLICA_CONNECTED);
    assert_int_equal(s.disk, REPLICA_DISK_INCONSISTENT);
    assert_int_equal(s.synced_percent, 3);
    assert_int_equal(drbd_status_find(proc, 1002).link, REPLICA_CONNECTING);
}

static void resync_is_not_complete_while_blocks_are_left(void **state)
{
    const struct drbd_status s = drbd_status_find(
        "1000: cs:SyncTarget ro:Secondary/Primary ds:Inconsistent/UpToDate C r-----\n"
        "    ns:0 nr:2976 dw:2976 dr:22460 al:0 bm:0 lo:0 pe:4 ua:0 ap:0 ep:1 wo:f oos:2272\n"
        "\t[===================>] sync'ed:100.0% (2272/24736)K\n",
        1000);

    (void)state;
    assert_int_equal(s.synced_percent, 90);
}

static void comparison_has_its_progress_and_its_marked_blocks(void **state)
{
    const struct drbd_status s = drbd_status_find(
        "1000: cs:VerifyS ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n"
        "    ns:2147483000 nr:1000 dw:12 dr:34 al:1 bm:0 lo:2 pe:3 ua:0 ap:0 ep:1 wo:f oos:8\n"
        "\t[====>...............] verified: 25.1% (7680/10240)M\n"
        "\tfinish: 0:03:12 speed: 40,960 (40,960) want: 41,000 K/sec\n",
        1000);

    (void)state;
    assert_true(s.verifying && s.uses_disk && !s.syncing);
    assert_int_equal(s.synced_percent, 25);
    assert_int_equal(s.left_kib, 7680 * 1024);
    assert_int_equal(s.marked_kib, 8);
    assert_int_equal(s.network_kib, 352);
    assert_int_equal(s.in_flight_kib, 3072);
    assert_int_equal(s.written_kib + s.read_kib, 46);
    assert_int_equal(drbd_status_find(proc, 1001).left_kib, 63488);
}

static void transient_and_truncated_states_are_not_acted_on(void **state)
{
    (void)state;
    assert_true(drbd_status_find(proc, 1003).changing);
    assert_true(drbd_status_find(proc, 1004).changing);
    assert_true(drbd_status_find(proc, 0).exists);
    assert_false(drbd_status_find(proc, 0).changing);
    assert_false(drbd_status_find(proc, 100).exists);
}

/* ---- the record ---- */

static Swarm__V1__ReplicaRecord *load(struct fixture *f)
{
    Swarm__V1__ReplicaRecord *r = pb_new(&swarm__v1__replica_record__descriptor);

    assert_int_equal(replica_record_load(&f->device, &r, &f->err), 0);
    return r;
}

static void store_epoch(struct fixture *f, uint64_t epoch)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaRecord *r = load(f);

    pb_free(r->order);
    r->order = pb_new(&swarm__v1__replica_order__descriptor);
    r->order->config = pb_new(&swarm__v1__replica_config__descriptor);
    r->order->config->epoch = epoch;
    assert_int_equal(replica_record_store(&f->device, r, &f->err), 0);
}

static uint64_t stored_epoch(struct fixture *f)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaRecord *r = load(f);

    return r->order != NULL ? r->order->config->epoch : 0;
}

static void torn_write_leaves_the_previous_record(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/record", f->device.dir);
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    assert_int_equal(stored_epoch(f), 0);
    store_epoch(f, 10);
    fd = open(path, O_WRONLY | O_CLOEXEC); /* later versions must go into the same file */
    store_epoch(f, 11);
    store_epoch(f, 12);
    assert_int_equal(stored_epoch(f), 12);
    assert_int_equal(pwrite(fd, "x", 1, 4096 + 37), 1);
    assert_int_equal(stored_epoch(f), 11);
    store_epoch(f, 13);
    assert_int_equal(stored_epoch(f), 13);
}

static void record_that_was_unreadable_at_the_start_is_not_overwritten(void **state)
{
    struct fixture *f = *state;
    struct replica_job *j = sw_calloc(1, sizeof(*j));

    j->decision.step = REPLICA_ACCEPT;
    j->device = f->device;
    j->record = load(f);
    store_epoch(f, 10);
    assert_int_equal(replica_job_run(j, &f->err), 0);
    assert_true(j->stored);
    assert_int_equal(j->record->order->config->epoch, 10);
    assert_int_equal(stored_epoch(f), 10);
    replica_job_free(j);
}

static void id_cannot_name_another_directory(void **state)
{
    (void)state;
    assert_true(replica_id_is_valid("0123456789abcdef"));
    assert_false(replica_id_is_valid("../volumes/abcde"));
    assert_false(replica_id_is_valid("0123456789abcdef/.."));
    assert_false(replica_id_is_valid(""));
}

/* ---- programs ---- */

static void program_fails_with_its_output_or_at_its_deadline(void **state)
{
    const char *const *script = PROGRAM_ARGS("sh", "-c", "echo one; echo two >&2; exit 3");
    struct fixture *f = *state;

    assert_int_equal(program_run(script, -1, 60, 3, &f->err), 0);
    assert_int_equal(program_run(script, -1, 60, 2, &f->err), SW_E_INTERNAL);
    assert_string_equal(f->err.msg, "sh failed: one two");
    assert_int_equal(program_run(PROGRAM_ARGS("sleep", "60"), -1, 0, 0, &f->err), SW_E_DEADLINE);
    assert_int_equal(program_run(PROGRAM_ARGS("no-such-tool"), -1, 1, 0, &f->err), SW_E_NOT_FOUND);
}

/* ---- abandoning a primary ---- */

static char commands[128];
static bool kill_fails;

int __wrap_container_kill_users(const char *bundles, const char *parent, dev_t device,
                                struct sw_err *err);
int __wrap_drbd_disconnect(const struct drbd_device *d, struct sw_err *err);
int __wrap_drbd_setup(const struct drbd_device *d, const char *command, const char *option,
                      struct sw_err *err);

int __wrap_drbd_setup(const struct drbd_device *d, const char *command, const char *option,
                      struct sw_err *err)
{
    (void)d, (void)option, (void)err;
    strcat(strcat(commands, " "), command);
    return 0;
}

int __wrap_drbd_disconnect(const struct drbd_device *d, struct sw_err *err)
{
    return __wrap_drbd_setup(d, "disconnect", NULL, err);
}

int __wrap_container_kill_users(const char *bundles, const char *parent, dev_t device,
                                struct sw_err *err)
{
    (void)bundles, (void)parent, (void)device;
    strcat(commands, " kill");
    return kill_fails ? sw_err_set(err, SW_E_INTERNAL, "failed") : 0;
}

static void frozen_writes_complete_only_after_their_users_are_killed(void **state)
{
    struct fixture *f = *state;

    kill_fails = true;
    assert_int_equal(replica_fail_io(&f->device, "", "", &f->err), SW_E_INTERNAL);
    assert_string_equal(commands, " kill");
    kill_fails = false;
    commands[0] = '\0';
    assert_int_equal(replica_fail_io(&f->device, "", "", &f->err), 0);
    assert_string_equal(commands, " kill disconnect detach kill resume-io");
}

/* ---- containers ---- */

static void on_mounted(void *arg, const struct sw_err *err)
{
    assert_null(err);
    ((struct fixture *)arg)->mounts++;
}

static void container_waits_until_the_volume_is_usable(void **state)
{
    struct fixture *f = *state;
    Swarm__V1__ContainerSpec spec = SWARM__V1__CONTAINER_SPEC__INIT;
    Swarm__V1__Mount mount = SWARM__V1__MOUNT__INIT;

    mount.type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount.source = (char[]){ "db" };
    mount.replicated = true;
    spec.mounts = (Swarm__V1__Mount *[]){ &mount };
    spec.n_mounts = 1;
    assert_int_equal(volumes_provide(f->volumes, &spec, NULL, &f->err), 0);
    assert_null(local_volume_find(f->volumes, "db"));
    volumes_mount(f->volumes, &spec, "c1", true, on_mounted, f);
    f->usable = true;
    f->replica.marker = &(struct volume_marker){ .incomplete = true };
    volume_replica_publish(f->volumes, &f->replica, "db");
    assert_false(volume_replica_is_acquired(f->volumes, "db"));
    f->replica.marker = NULL;
    for (unsigned usable = 0; usable <= 1; usable++) {
        f->usable = usable;
        volume_replica_publish(f->volumes, &f->replica, "db");
        uv_run(&f->loop, UV_RUN_NOWAIT);
        assert_int_equal(f->mounts, usable);
        assert_int_equal(volume_replica_is_acquired(f->volumes, "db"), usable);
    }
    volumes_unmount(f->volumes, &spec, "c1", 0, NULL, NULL);
    assert_false(volume_replica_is_acquired(f->volumes, "db"));
}

static void only_a_conversion_creates_a_local_volume_of_the_same_name(void **state)
{
    struct fixture *f = *state;
    const struct volume_wish w = { .name = "db" };
    struct volume_staging *s;
    const struct local_volume *v;

    volume_replica_publish(f->volumes, &f->replica, "db");
    assert_int_equal(local_volume_create(f->volumes, &w, &v, &f->err), SW_E_CONFLICT);
    f->replica.converting = true;
    assert_int_equal(volume_staging_new_converted(&s, f->volumes, &w, &f->err), 0);
    assert_int_equal(volume_staging_commit(s, &f->err), 0);
    volume_staging_free(s);
    assert_non_null(local_volume_find(f->volumes, "db"));
    assert_int_equal(volume_staging_new_converted(&s, f->volumes, &w, &f->err), SW_E_CONFLICT);
    assert_int_equal(local_volume_remove(f->volumes, "db", true, &f->err), SW_E_CONFLICT);
}

static void finished_resync_is_reported_as_100_percent(void **state)
{
    const struct drbd_status before = drbd_status_find(
        "1000: cs:WFBitMapS ro:Primary/Secondary ds:UpToDate/Outdated C r-----\n", 1000);
    const struct drbd_status after = drbd_status_find(
        "1000: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----\n", 1000);
    const struct replica_facts facts = { .link = REPLICA_CONNECTED };
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__ReplicaOrder order = SWARM__V1__REPLICA_ORDER__INIT;
    Swarm__V1__ReplicaRecord record = SWARM__V1__REPLICA_RECORD__INIT;
    struct volume_copy c = { .record = &record };

    (void)state;
    record.order = &order;
    order.config = &config;
    config.state = SWARM__V1__REPLICA_CONFIG__STATE__SYNCING;
    copy_update_report(&c, &before, &facts, SWARM__V1__REPLICA_REPORT__STATUS__WORKING);
    assert_int_equal(c.report->synced_percent, 0);
    copy_update_report(&c, &after, &facts, SWARM__V1__REPLICA_REPORT__STATUS__WORKING);
    assert_int_equal(c.report->synced_percent, 100);
    /* From now on, the field is the progress of a comparison. */
    config.state = SWARM__V1__REPLICA_CONFIG__STATE__PROTECTED;
    copy_update_report(&c, &after, &facts, SWARM__V1__REPLICA_REPORT__STATUS__READY);
    assert_int_equal(c.report->synced_percent, 0);
    pb_free(c.report);
}

static void unmount_removes_what_was_written_below_the_empty_mount_point(void **state)
{
    struct fixture *f = *state;
    const char *const *prepare =
        PROGRAM_ARGS("sh", "-ec", "mkdir -p $0/mnt/_data; cd $0; touch note.pb mnt/_data/file",
                     f->device.run_dir);
    const char *const *check =
        PROGRAM_ARGS("sh", "-ec", "test \"$(ls $0)\" = note.pb", f->device.run_dir);

    assert_int_equal(program_run(prepare, -1, 10, 0, &f->err), 0);
    assert_int_equal(drbd_fs_unmount(&f->device, &f->err), 0);
    assert_int_equal(program_run(check, -1, 10, 0, &f->err), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(frozen_primary_is_recognized_without_a_connection),
        cmocka_unit_test(resync_counts_as_connected_and_a_handshake_does_not),
        cmocka_unit_test(resync_is_not_complete_while_blocks_are_left),
        cmocka_unit_test(comparison_has_its_progress_and_its_marked_blocks),
        cmocka_unit_test(transient_and_truncated_states_are_not_acted_on),
        cmocka_unit_test(id_cannot_name_another_directory),
        TEST(torn_write_leaves_the_previous_record),
        TEST(record_that_was_unreadable_at_the_start_is_not_overwritten),
        TEST(program_fails_with_its_output_or_at_its_deadline),
        TEST(frozen_writes_complete_only_after_their_users_are_killed),
        TEST(unmount_removes_what_was_written_below_the_empty_mount_point),
        TEST(container_waits_until_the_volume_is_usable),
        TEST(only_a_conversion_creates_a_local_volume_of_the_same_name),
        cmocka_unit_test(finished_resync_is_reported_as_100_percent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
