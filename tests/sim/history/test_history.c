/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/base/map.h"
#include "tests/sim/history/history.h"

#define CHECK(...) check_lines((const char *const[]){ __VA_ARGS__, NULL })

static struct history_op stuck;

static bool check_lines(const char *const *lines)
{
    struct history h = { 0 };
    struct history_op op;
    bool ok;

    for (; *lines != NULL; lines++) {
        assert_true(history_parse(*lines, &op));
        history_add(&h, &op);
    }
    ok = history_check(&h, &stuck);
    history_fini(&h);
    return ok;
}

static void stale_read_is_refused(void **state)
{
    (void)state;
    assert_true(CHECK("1 0 10 write 5", "1 20 30 write 6", "1 25 50 read 5"));
    assert_false(CHECK("1 0 10 write 5", "1 20 30 write 6", "1 40 50 read 5", "1 60 70 read 6"));
    assert_int_equal(stuck.call, 40);
}

static void reads_during_one_write_do_not_go_back(void **state)
{
    (void)state;
    assert_true(CHECK("1 0 100 write 5", "1 10 20 read 0", "1 30 40 read 5"));
    assert_false(CHECK("1 0 100 write 5", "1 10 20 read 5", "1 30 40 read 0"));
}

static void only_one_compare_and_swap_wins(void **state)
{
    (void)state;
    assert_true(CHECK("1 0 10 cas 0 5", "1 0 10 mismatch 0"));
    assert_false(CHECK("1 0 10 cas 0 5", "1 0 10 cas 0 6"));
    assert_false(CHECK("1 0 10 cas 0 5", "1 20 30 mismatch 5"));
}

static void unknown_write_takes_effect_at_most_once(void **state)
{
    (void)state;
    assert_true(CHECK("1 0 ? write 5", "1 10 20 read 0"));
    assert_true(CHECK("1 0 ? cas 0 5", "1 1 ? cas 5 6", "1 10 20 read 0", "1 30 40 read 6"));
    assert_false(CHECK("1 0 ? write 5", "1 10 20 read 5", "1 30 40 write 6", "1 50 60 read 5"));
    assert_false(CHECK("1 10 20 read 5", "1 30 ? write 5"));
}

static void registers_are_independent(void **state)
{
    (void)state;
    assert_true(CHECK("1 0 10 write 5", "2 20 30 read 0"));
    assert_false(CHECK("1 0 10 write 5", "2 20 30 read 5"));
    assert_int_equal(stuck.key, 2);
}

static void malformed_lines_are_refused(void **state)
{
    static const char *const lines[] = { "",
                                         "1 0 10 read",
                                         "1 10 0 read 1",
                                         "1 0 1 add 1",
                                         "1 0 1 cas 1",
                                         "1 0 1 read 1 2",
                                         "x 0 1 read 1",
                                         "1 0 1 write -1" };
    struct history_op op;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(lines); i++)
        assert_false(history_parse(lines[i], &op));
}

/* A search over the subsets of the unknown writes would not end. */
static void many_unknown_writes_are_handled(void **state)
{
    struct history h = { 0 };

    (void)state;
    for (int64_t i = 1; i <= 500; i++) {
        history_add(&h, &(struct history_op){ 1, 10 * i, HISTORY_UNKNOWN, HISTORY_WRITE, 0,
                                              1000 + (uint64_t)i });
        history_add(&h,
                    &(struct history_op){ 1, 10 * i, 10 * i + 5, HISTORY_WRITE, 0, (uint64_t)i });
    }
    assert_true(history_check(&h, &stuck));
    history_add(&h, &(struct history_op){ 1, 9000, 9001, HISTORY_READ, 0, 499 });
    assert_false(history_check(&h, &stuck));
    history_fini(&h);
}

/* Any of the unknown operations could explain any of the refusals. */
static void many_refusals_after_unknown_writes_are_handled(void **state)
{
    struct history h = { 0 };

    (void)state;
    for (uint64_t i = 1; i <= 100; i++) {
        int64_t t = 100 + 10 * (int64_t)i;

        history_add(&h, &(struct history_op){ 1, 0, HISTORY_UNKNOWN, HISTORY_CAS, 0, i });
        history_add(&h, &(struct history_op){ 1, 0, HISTORY_UNKNOWN, HISTORY_WRITE, 0, 0 });
        history_add(&h, &(struct history_op){ 1, t, t + 1, HISTORY_MISMATCH, 0, 0 });
        history_add(&h, &(struct history_op){ 1, t + 2, t + 3, HISTORY_READ, 0, 0 });
    }
    assert_true(history_check(&h, &stuck));
    history_add(&h, &(struct history_op){ 1, 9000, 9001, HISTORY_MISMATCH, 0, 0 });
    assert_false(history_check(&h, &stuck));
    history_fini(&h);
}

/* The definition, without any shortcut. @left has a bit for each operation not yet ordered. */
static bool any_order(const struct history *h, unsigned left, uint64_t value)
{
    int64_t deadline = HISTORY_UNKNOWN;

    for (size_t i = 0; i < h->n; i++) {
        if (left >> i & 1)
            deadline = SW_MIN(deadline, h->ops[i].ret);
    }
    for (size_t i = 0; deadline != HISTORY_UNKNOWN && i < h->n; i++) {
        const struct history_op *op = &h->ops[i];
        bool writes = op->kind == HISTORY_WRITE || op->kind == HISTORY_CAS;

        if (!(left >> i & 1) || op->call > deadline ||
            (op->kind == HISTORY_READ && op->value != value) ||
            (op->kind == HISTORY_CAS && op->expected != value) ||
            (op->kind == HISTORY_MISMATCH && op->expected == value))
            continue;
        if (any_order(h, left & ~(1u << i), writes ? op->value : value))
            return true;
    }
    return deadline == HISTORY_UNKNOWN;
}

static void search_agrees_with_trying_every_order(void **state)
{
    unsigned legal = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= 20000; seed++) {
        struct history h = { 0 };
        bool ok;

        for (uint64_t i = 0; i < 7; i++) {
            uint64_t r = sw_hash_u64(seed * 8 + i);
            int64_t call = (int64_t)(r % 20);
            int64_t ret = (r >> 8) % 3 == 0 ? HISTORY_UNKNOWN : call + (int64_t)((r >> 16) % 8);

            history_add(&h, &(struct history_op){ 1, call, ret, (enum history_kind)((r >> 24) % 4),
                                                  (r >> 32) % 3, (r >> 40) % 4 });
        }
        ok = history_check(&h, &stuck);
        assert_int_equal(ok, any_order(&h, 127, 0));
        legal += ok;
        history_fini(&h);
    }
    assert_in_range(legal, 2000, 18000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(stale_read_is_refused),
        cmocka_unit_test(reads_during_one_write_do_not_go_back),
        cmocka_unit_test(only_one_compare_and_swap_wins),
        cmocka_unit_test(unknown_write_takes_effect_at_most_once),
        cmocka_unit_test(registers_are_independent),
        cmocka_unit_test(malformed_lines_are_refused),
        cmocka_unit_test(many_unknown_writes_are_handled),
        cmocka_unit_test(many_refusals_after_unknown_writes_are_handled),
        cmocka_unit_test(search_agrees_with_trying_every_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
