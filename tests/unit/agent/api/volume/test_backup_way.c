/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/api/backup/way.h"

#define GIB (UINT64_C(1) << 30)

static const struct way_group busy = { .has_writer = true, .usable_bytes = 100 * GIB };

static const char *way_of(struct way_group g, struct way_volume v)
{
    ways_choose(&g, &v, 1);
    return way_name(v.way);
}

static void first_possible_way_is_chosen(void **state)
{
    struct way_volume v = {
        .live = true, .can_clone = true, .has_archive = true, .bytes = 100 * GIB
    };

    (void)state;
    assert_string_equal(way_of((struct way_group){ 0 }, v), "live");
    v.live = false;
    assert_string_equal(way_of((struct way_group){ 0 }, v), "in-place");
    assert_string_equal(way_of(busy, v), "clone");
    v.can_clone = false;
    assert_string_equal(way_of(busy, v), "archive");
    v.has_archive = false;
    assert_string_equal(way_of(busy, v), "copy");
    v.bytes++;
    assert_string_equal(way_of(busy, v), "two-passes");
}

static void stable_files_are_read_in_place_beside_a_running_container(void **state)
{
    struct way_volume v = { .replicated = true, .stable = true, .bytes = GIB, .n_busy = 1 };
    struct way_group g = busy;

    (void)state;
    assert_string_equal(way_of(g, v), "in-place");
    g.has_after_command = true;
    assert_string_equal(way_of(g, v), "copy");
    assert_string_equal(way_of((struct way_group){ .must_copy = true, .usable_bytes = GIB }, v),
                        "copy");
    v.bytes = 1 << 20;
    assert_string_equal(way_of(busy, v), "copy");
    v.n_busy = 0;
    assert_string_equal(way_of(busy, v), "in-place");
    v.has_archive = true;
    assert_string_equal(way_of(busy, v), "archive");
}

static void few_busy_files_are_copied_alone(void **state)
{
    struct way_volume v = {
        .rest_stable = true, .bytes = 11 * GIB, .n_busy = 256, .busy_bytes = GIB
    };
    struct way_volume group[] = { v, { .bytes = 1 } };

    (void)state;
    assert_string_equal(way_of(busy, v), "partial-copy");
    ways_choose(&busy, group, 2);
    assert_true(group[0].way == WAY_COPY && group[1].way == WAY_COPY);
    v.n_busy++;
    assert_string_equal(way_of(busy, v), "copy");
    v.n_busy = 1;
    v.busy_bytes *= 2;
    assert_string_equal(way_of(busy, v), "copy");
}

static void clone_needs_room_only_for_small_files(void **state)
{
    struct way_volume v = { .can_clone = true, .bytes = 900 * GIB, .small_bytes = 100 * GIB };

    (void)state;
    assert_string_equal(way_of(busy, v), "clone");
    v.small_bytes++;
    assert_string_equal(way_of(busy, v), "two-passes");
    v.has_archive = true;
    assert_string_equal(way_of(busy, v), "archive");
}

static void copy_is_on_the_own_disk_if_that_has_room(void **state)
{
    struct way_volume v[] = {
        { .has_own_disk = true, .own_usable_bytes = 500 * GIB, .bytes = 500 * GIB },
        { .has_own_disk = true, .own_usable_bytes = GIB, .bytes = 100 * GIB },
        { .has_own_disk = true, .can_clone = true, .bytes = 900 * GIB },
    };

    (void)state;
    ways_choose(&busy, v, 3);
    assert_true(v[0].way == WAY_COPY && v[0].on_own_disk);
    assert_true(v[1].way == WAY_COPY && !v[1].on_own_disk);
    assert_true(v[2].way == WAY_CLONE && v[2].on_own_disk);
}

static void two_passes_apply_to_all_volumes_of_the_instant(void **state)
{
    struct way_volume v[] = { { .bytes = 60 * GIB },
                              { .bytes = 60 * GIB },
                              { .can_clone = true, .has_own_disk = true },
                              { .live = true, .bytes = GIB },
                              { .has_archive = true, .bytes = GIB } };

    (void)state;
    ways_choose(&busy, v, 5);
    for (size_t i = 0; i < 3; i++)
        assert_true(v[i].way == WAY_TWO_PASSES && !v[i].on_own_disk);
    assert_true(v[3].way == WAY_LIVE && v[4].way == WAY_ARCHIVE);
    assert_string_equal(
        v[0].reason, "no room for the local copy: it needs 122880 MiB, and 102400 MiB can be used");
}

static void copy_that_has_run_out_of_space_is_not_repeated(void **state)
{
    struct way_group g = busy;

    (void)state;
    g.copy_failed = true;
    assert_string_equal(way_of(g, (struct way_volume){ .bytes = GIB }), "two-passes");
    assert_string_equal(way_of(g, (struct way_volume){ .can_clone = true }), "two-passes");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(first_possible_way_is_chosen),
        cmocka_unit_test(stable_files_are_read_in_place_beside_a_running_container),
        cmocka_unit_test(few_busy_files_are_copied_alone),
        cmocka_unit_test(clone_needs_room_only_for_small_files),
        cmocka_unit_test(copy_is_on_the_own_disk_if_that_has_room),
        cmocka_unit_test(two_passes_apply_to_all_volumes_of_the_instant),
        cmocka_unit_test(copy_that_has_run_out_of_space_is_not_repeated),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
