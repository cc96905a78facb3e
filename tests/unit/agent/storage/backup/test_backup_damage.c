/* SPDX-License-Identifier: Apache-2.0
 * The repository has one backup: the state in the snapshot A, and the volumes db and wiki in B. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/repository/damage.h"
#include "agent/storage/backup/helper/repository/packs.h"
#include "agent/storage/backup/helper/repository/state.h"
#include "agent/storage/backup/helper/restic.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"
#define M "dddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddddd"

#define BAD_PACK   "Pack ID does not match, want " A ", got " C "\n"
#define LOST_BLOB  "  tree 1: file \"f\" blob " C " not found in index\n"
#define CONCLUSION "Fatal: repository contains errors\n"

static struct fixture {
    Swarm__V1__BackupRequest request;
    struct operation op;
    const char
        *checks[5]; /* what each run of "check" writes to standard error; NULL: it succeeds */
    size_t n_checks;
    size_t n_full_checks;
    size_t n_removals;
    const char *lost_snapshot, *lost_path; /* where "find" sees the blob C */
    bool has_backup;
    bool has_unindexed_pack;
    int read_result; /* of item_verify() and state_open() */
    struct sw_err err;
} f;

__typeof__(restic_run) __wrap_restic_run, __wrap_restic_run_unlocking;
__typeof__(catalog_load) __wrap_catalog_load;
__typeof__(item_verify) __wrap_item_verify, __wrap_state_open;
__typeof__(packs_remove) __wrap_packs_remove;
__typeof__(operation_lock) __wrap_operation_lock;
__typeof__(operation_status) __wrap_operation_status;
__typeof__(operation_report) __wrap_operation_report;

int __wrap_restic_run(struct operation *op, const char *const *args, struct sw_buf *output,
                      struct sw_err *err)
{
    (void)op, (void)err;
    assert_string_equal(args[0], "find");
    for (; *args != NULL; args++) {
        if (strcmp(*args, C) == 0)
            sw_buf_printf(output,
                          "[{\"object_type\":\"blob\",\"snapshot\":\"%s\",\"path\":\"%s\"}]",
                          f.lost_snapshot, f.lost_path);
    }
    return 0;
}

int __wrap_restic_run_unlocking(struct operation *op, const char *const *args,
                                struct sw_buf *output, struct sw_err *err)
{
    const char *text = f.n_checks < 5 ? f.checks[f.n_checks++] : NULL;

    assert_string_equal(args[0], "check");
    if (f.has_unindexed_pack)
        sw_buf_puts(output, "1 additional files were found in the repo, which likely contain\n");
    for (; *args != NULL; args++)
        f.n_full_checks += strcmp(*args, "--read-data") == 0;
    if (text == NULL)
        return 0;
    sw_buf_puts(op->messages, text);
    return sw_err_set(err, strstr(text, CONCLUSION) != NULL ? -EIO : SW_E_DEADLINE, "failed");
}

static Swarm__V1__ManifestEntry *new_item(const char *name, const char *snapshot, const char *file)
{
    Swarm__V1__ManifestEntry *e = pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&e->name, name);
    pb_set_string(&e->hostname, "n");
    pb_set_string(&e->snapshot, snapshot);
    pb_set_string(&e->sha256, C);
    pb_set_string(&e->file, file);
    e->size = 1;
    return e;
}

int __wrap_catalog_load(struct catalog *c, struct operation *op, struct sw_err *err)
{
    Swarm__V1__Manifest *m;

    (void)op, (void)err;
    catalog_fini(c);
    c->snapshots = json_pack("{s:{},s:{},s:{},s:{}}", A, B, C, M);
    c->keys = json_pack("{s:s}", "earlier", C);
    if (!f.has_backup)
        return 0;
    m = pb_new(&swarm__v1__manifest__descriptor);
    m->state = new_item("", A, "/cluster.backup");
    pb_add(&m->n_volumes, &m->volumes, new_item("db", B, "/db.tar"));
    pb_add(&m->n_volumes, &m->volumes, new_item("wiki", B, "/wiki.tar"));
    c->backups = sw_malloc(sizeof(*c->backups));
    c->backups[c->n++] =
        (struct catalog_backup){ .catalog = c, .snapshot = M, .id = "dddd", .manifest = m };
    return 0;
}

int __wrap_item_verify(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                       struct sw_err *err)
{
    (void)op, (void)entry;
    return f.read_result < 0 ? sw_err_set(err, f.read_result, "failed") : 0;
}

int __wrap_state_open(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                      struct sw_err *err)
{
    return __wrap_item_verify(op, entry, err);
}

int __wrap_packs_remove(struct operation *op, const struct sw_strs *ids, struct sw_err *err)
{
    (void)op, (void)ids, (void)err;
    f.n_removals++;
    return 0;
}

int __wrap_operation_lock(struct operation *op, const char *name, int how, struct sw_err *err)
{
    (void)op, (void)name, (void)how, (void)err;
    return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

void __wrap_operation_status(struct operation *op, const char *id, const char *status)
{
    (void)op, (void)id, (void)status;
}

void __wrap_operation_report(struct operation *op, const Swarm__V1__BackupReport *report)
{
    (void)op, (void)report;
}

static int setup(void **state)
{
    (void)state;
    f = (struct fixture){ .request = SWARM__V1__BACKUP_REQUEST__INIT,
                          .op = { .request = &f.request,
                                  .work_dir = "/nonexistent",
                                  .damage = pb_new(&swarm__v1__snapshot_damage__descriptor) },
                          .lost_snapshot = B,
                          .lost_path = "/db.tar",
                          .has_backup = true };
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(f.op.damage);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static int daily_check(const char *messages)
{
    f.n_checks = 0;
    f.checks[0] = messages;
    return damage_check_part(&f.op, NULL, &f.err);
}

static void assert_only_item(const char *item)
{
    assert_true(damage_is_known(&f.op));
    assert_int_equal(f.op.damage->n_items, 1);
    assert_string_equal(f.op.damage->items[0], item);
}

static void an_interrupted_check_fails_and_only_adds_to_the_damage(void **state)
{
    (void)state;
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    assert_only_item(B "/db.tar");
    assert_int_equal(daily_check(BAD_PACK), SW_E_DEADLINE);
    assert_only_item(B "/db.tar");
    assert_true(f.op.damage->needs_repair && f.op.damage->n_packs == 1);
    assert_int_equal(daily_check(LOST_BLOB "pack " B " failed to download: 503\n" CONCLUSION),
                     -EIO);
    assert_int_equal(
        daily_check("pack " B ": does not exist\npack " B " failed to download: 404\n" CONCLUSION),
        0);
}

static void a_repair_reads_again_after_an_interrupted_check(void **state)
{
    (void)state;
    damage_suspect(&f.op, "damaged");
    f.checks[0] = BAD_PACK;
    f.checks[1] = BAD_PACK CONCLUSION;
    assert_int_equal(damage_repair(&f.op, &f.err), 0);
    assert_true(f.n_full_checks == 2 && f.n_removals == 2 && !f.op.damage->needs_repair);
}

static void every_missing_blob_is_attributed(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    for (int i = 0; i < 12000; i++)
        sw_buf_printf(&text, "  tree 1: file \"%d\" blob %064d not found in index\n", i, i);
    sw_buf_puts(&text, LOST_BLOB CONCLUSION);
    assert_int_equal(daily_check(sw_buf_str(&text)), 0);
    assert_only_item(B "/db.tar");
}

static bool is_wiki_reused(void)
{
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };

    assert_int_equal(catalog_load(&c, &f.op, &f.err), 0);
    assert_int_equal(catalog_read(&c.backups[0], &f.op, &f.err), 0);
    damage_prevent_reuse(&f.op, c.backups[0].manifest);
    return catalog_has(&c, c.backups[0].manifest->volumes[1]);
}

static void nothing_is_reused_while_the_list_is_truncated(void **state)
{
    (void)state;
    assert_true(is_wiki_reused());
    f.op.damage->truncated = true;
    assert_false(is_wiki_reused());
}

/* The repair that follows finds nothing. */
static void verify_reports(const char *item)
{
    Swarm__V1__SnapshotDamage *d = f.op.damage;

    f.read_result = SW_E_CORRUPT;
    damage_suspect(&f.op, "damaged");
    pb_add(&d->n_items, &d->items, sw_strdup(item));
    pb_add(&d->n_verify_items, &d->verify_items, sw_strdup(item));
    assert_int_equal(damage_repair(&f.op, &f.err), 0);
    assert_false(d->needs_repair);
}

static void what_only_verify_sees_stays_until_it_can_be_read(void **state)
{
    (void)state;
    verify_reports(B "/db.tar");
    assert_int_equal(daily_check(NULL), 0);
    assert_only_item(B "/db.tar");
    assert_non_null(
        strstr(f.op.damage->text, "volume n/db is damaged beyond repair in backup dddd"));
    f.read_result = -EIO;
    assert_int_equal(daily_check(NULL), 0);
    assert_only_item(B "/db.tar");
    f.read_result = 0;
    assert_int_equal(daily_check(NULL), 0);
    assert_false(damage_is_known(&f.op));
}

static void what_only_verify_sees_ends_with_its_backup(void **state)
{
    (void)state;
    verify_reports(B "/db.tar");
    f.has_backup = false;
    assert_int_equal(daily_check(NULL), 0);
    assert_false(damage_is_known(&f.op));
}

static void damage_beside_a_volume_names_its_backup_and_ends_the_reuse(void **state)
{
    (void)state;
    f.lost_path = "/expired.tar";
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    assert_non_null(
        strstr(f.op.damage->text, "shared snapshot is damaged beyond repair in backup dddd"));
    assert_false(is_wiki_reused());
}

static void a_lost_key_damages_the_backups_whose_state_needs_it(void **state)
{
    (void)state;
    f.lost_snapshot = C;
    f.lost_path = "/state.key";
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    assert_only_item(C "/state.key");
    f.read_result = -EIO;
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), -EIO);
    f.read_result = SW_E_CORRUPT;
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    assert_string_equal(f.op.damage->items[0], A "/cluster.backup");
    assert_non_null(strstr(f.op.damage->text, "in backup dddd"));
}

static void a_pack_that_is_back_is_indexed_and_read(void **state)
{
    (void)state;
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    f.checks[1] = f.checks[2] = LOST_BLOB CONCLUSION;
    assert_int_equal(damage_repair(&f.op, &f.err), 0);
    assert_int_equal(f.n_removals, 0);
    f.has_unindexed_pack = true;
    assert_int_equal(damage_repair(&f.op, &f.err), 0);
    assert_true(f.n_removals == 1 && f.n_full_checks == 1);
    assert_int_equal(daily_check(NULL), 0);
    assert_false(damage_is_known(&f.op));
}

static void the_packs_of_an_interrupted_backup_cause_no_repair(void **state)
{
    (void)state;
    assert_int_equal(daily_check(LOST_BLOB CONCLUSION), 0);
    f.checks[1] = f.checks[2] = LOST_BLOB CONCLUSION;
    f.has_unindexed_pack = true;
    assert_int_equal(damage_repair(&f.op, &f.err), 0);
    assert_int_equal(f.n_full_checks, 0);
    assert_only_item(B "/db.tar");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(an_interrupted_check_fails_and_only_adds_to_the_damage),
        TEST(a_repair_reads_again_after_an_interrupted_check),
        TEST(every_missing_blob_is_attributed),
        TEST(nothing_is_reused_while_the_list_is_truncated),
        TEST(what_only_verify_sees_stays_until_it_can_be_read),
        TEST(what_only_verify_sees_ends_with_its_backup),
        TEST(damage_beside_a_volume_names_its_backup_and_ends_the_reuse),
        TEST(a_lost_key_damages_the_backups_whose_state_needs_it),
        TEST(a_pack_that_is_back_is_indexed_and_read),
        TEST(the_packs_of_an_interrupted_backup_cause_no_repair),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
