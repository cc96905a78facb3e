/* SPDX-License-Identifier: Apache-2.0
 * test_journal.c - saved tables after crashes and damage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/net/table_journal.h"
#include "common/io/file.h"
#include "proto/pb.h"
#include "tests/unit/agent/net/random_table.h"

#define RECORDS 8

static struct {
    char dir[32], snapshot[64], journal[64];
    struct random_table table;
    struct sw_err err;
} f;

/* Write the snapshot and keep the journal, as a crash does. */
static void write_only_snapshot(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    assert_int_equal(pb_pack(f.table.whole, &b), 0);
    assert_int_equal(sw_file_write(f.snapshot, b.data, b.len, 0600, &f.err), 0);
}

static int setup(void **state)
{
    (void)state;
    snprintf(f.dir, sizeof(f.dir), "/tmp/journal-XXXXXX");
    assert_non_null(mkdtemp(f.dir));
    snprintf(f.snapshot, sizeof(f.snapshot), "%s/%d.table", f.dir, RANDOM_KEY);
    snprintf(f.journal, sizeof(f.journal), "%s/%d.journal", f.dir, RANDOM_KEY);
    random_table_init(&f.table, 1, false);
    for (unsigned i = 0; i < 5; i++)
        pb_free(random_table_change(&f.table));
    write_only_snapshot();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    random_table_fini(&f.table);
    assert_int_equal(table_journal_remove(f.dir, RANDOM_KEY, &f.err), 0);
    return rmdir(f.dir);
}

static size_t size_of(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 ? (size_t)st.st_size : 0;
}

/* Append a change, repeated @times within one record. */
static void append_change(unsigned times)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = random_table_change(&f.table);
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    while (times-- > 0)
        assert_int_equal(pb_pack(d, &b), 0);
    assert_int_equal(table_journal_append(f.dir, RANDOM_KEY, &b, &f.err), 0);
}

static void expect_bytes(const struct sw_buf *b, const Swarm__V1__NetworkTable *expected)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = NULL;

    assert_int_equal(pb_unpack(&swarm__v1__network_table__descriptor, b->data, b->len, &t, &f.err),
                     0);
    assert_int_equal(t->version, expected->version);
    assert_true(random_table_equal(t, expected));
}

static void expect_loaded(const Swarm__V1__NetworkTable *expected)
{
    SW_CLEANUP(replica_free_ptr) struct replica *r = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool has_journal;

    assert_int_equal(table_journal_load(f.dir, RANDOM_KEY, &r, &has_journal, &f.err), 0);
    assert_int_equal(has_journal, access(f.journal, F_OK) == 0);
    assert_int_equal(replica_encode(r, &b), 0);
    expect_bytes(&b, expected);
}

static void flip_byte(size_t at)
{
    FILE *file = fopen(f.journal, "r+");
    int c;

    assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
    c = fgetc(file);
    assert_int_equal(fseek(file, (long)at, SEEK_SET), 0);
    fputc(c ^ 0x10, file);
    assert_int_equal(fclose(file), 0);
}

static void journal_damaged_or_cut_at_any_byte_gives_the_records_before_it(void **state)
{
    Swarm__V1__NetworkTable *after[RECORDS + 1] = { pb_clone(f.table.whole) };
    size_t end[RECORDS + 1] = { 0 };
    size_t intact = RECORDS;

    (void)state;
    for (size_t i = 1; i <= RECORDS; i++) {
        append_change(1);
        after[i] = pb_clone(f.table.whole);
        end[i] = size_of(f.journal);
    }
    expect_loaded(after[RECORDS]);
    for (size_t at = end[RECORDS]; at-- > 0;) {
        while (end[intact] > at)
            intact--;
        flip_byte(at);
        expect_loaded(after[intact]);
        assert_int_equal(truncate(f.journal, (off_t)at), 0);
        expect_loaded(after[intact]);
    }
    for (size_t i = 0; i <= RECORDS; i++)
        pb_free(after[i]);
}

static void zeros_after_the_last_record_are_ignored(void **state)
{
    (void)state;
    append_change(1);
    assert_int_equal(truncate(f.journal, 4096), 0);
    expect_loaded(f.table.whole);
}

static void new_snapshot_outdates_the_journal(void **state)
{
    uint64_t version = f.table.whole->version;

    (void)state;
    expect_loaded(f.table.whole);
    append_change(1);
    for (unsigned i = 0; i < 10; i++)
        pb_free(random_table_change(&f.table));
    f.table.whole->version = version; /* so that only the checksum tells the snapshots apart */
    write_only_snapshot();
    expect_loaded(f.table.whole);
}

static void long_journal_is_compacted(void **state)
{
    unsigned compactions = 0;

    (void)state;
    for (unsigned i = 0; i < 40; i++) {
        append_change(100);
        assert_true(size_of(f.journal) <= TABLE_JOURNAL_MIN_BYTES);
        compactions += size_of(f.journal) == 0;
    }
    assert_in_range(compactions, 1, 6);
    expect_loaded(f.table.whole);
}

static void damaged_snapshot_is_refused(void **state)
{
    struct replica *r = NULL;
    bool has_journal;

    (void)state;
    assert_int_equal(sw_file_write(f.snapshot, "\xff\xff", 2, 0600, &f.err), 0);
    assert_int_equal(table_journal_load(f.dir, RANDOM_KEY, &r, &has_journal, &f.err), SW_E_CORRUPT);
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(journal_damaged_or_cut_at_any_byte_gives_the_records_before_it),
        T(zeros_after_the_last_record_are_ignored),
        T(new_snapshot_outdates_the_journal),
        T(long_journal_is_compacted),
        T(damaged_snapshot_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
