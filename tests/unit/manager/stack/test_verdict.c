/* SPDX-License-Identifier: Apache-2.0
 * The table of manager/stack/README.md, row by row. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/stack/verdict.h"

#define BROKEN .finding = STACK_FAILED, .may_withdraw = true

static const struct {
    struct stack_observations o;
    enum stack_decision decision;
    Swarm__V1__StackFailure__Hold hold;
} rows[] = {
    { { .finding = STACK_READY, .is_overdue = true, .has_failed = true },
      STACK_ACCEPT,
      STACK_HOLD(NONE) },
    { { .finding = STACK_READY, .has_failed = true, .is_modified = true },
      STACK_WAIT,
      STACK_HOLD(NONE) },
    { { .finding = STACK_READY, .is_modified = true }, STACK_ACCEPT, STACK_HOLD(NONE) },
    { { .finding = STACK_PAUSED, .is_overdue = true }, STACK_PAUSE, STACK_HOLD(NONE) },
    { { .finding = STACK_PENDING, .may_withdraw = true }, STACK_WAIT, STACK_HOLD(NONE) },
    { { BROKEN, .has_failed = true }, STACK_WAIT, STACK_HOLD(NONE) },
    { { .finding = STACK_FAILED }, STACK_FAIL, STACK_HOLD(NONE) },
    { { BROKEN, .nothing_worked = true, .is_restored = true },
      STACK_FAIL,
      STACK_HOLD(NOTHING_WORKED) },
    { { BROKEN, .is_restored = true, .is_not_caused = true }, STACK_FAIL, STACK_HOLD(RESTORED) },
    { { BROKEN, .is_not_caused = true, .stated_by = "web" }, STACK_FAIL, STACK_HOLD(NOT_CAUSED) },
    { { BROKEN, .route = STACK_ROUTE_STILL_BROKEN }, STACK_FAIL, STACK_HOLD(NOT_CAUSED) },
    { { BROKEN, .route = STACK_ROUTE_BROKEN }, STACK_WITHDRAW, STACK_HOLD(NONE) },
    { { BROKEN, .stated_by = "web", .migrating = "migrate" }, STACK_FAIL, STACK_HOLD(STATED) },
    { { BROKEN, .migrating = "migrate", .refused = "db" }, STACK_WAIT, STACK_HOLD(NONE) },
    { { BROKEN, .migrating = "migrate", .is_overdue = true }, STACK_FAIL, STACK_HOLD(DATA) },
    { { BROKEN, .writing = "web", .converting = "db" }, STACK_WAIT, STACK_HOLD(NONE) },
    { { BROKEN, .writing = "web", .only_writer = "web" }, STACK_WAIT, STACK_HOLD(NONE) },
    { { BROKEN, .writing = "web", .only_writer = "web", .is_overdue = true },
      STACK_FAIL,
      STACK_HOLD(DATA) },
    { { BROKEN, .writing = "web", .is_overdue = true }, STACK_WITHDRAW, STACK_HOLD(NONE) },
    { { .finding = STACK_PENDING, .changes_work = true, .awaits_only_others = true },
      STACK_WAIT,
      STACK_HOLD(NONE) },
    { { BROKEN, .changes_work = true }, STACK_FAIL, STACK_HOLD(NOT_CAUSED) },
    { { BROKEN, .changes_work = true, .has_failed = true }, STACK_WAIT, STACK_HOLD(NONE) },
    { { .finding = STACK_FAILED, .changes_work = true, .is_withdrawal = true },
      STACK_ACCEPT,
      STACK_HOLD(NONE) },
    { { BROKEN, .converting = "db" }, STACK_FAIL, STACK_HOLD(DATA) },
    { { BROKEN, .refused = "db" }, STACK_FAIL, STACK_HOLD(REFUSED) },
    { { BROKEN }, STACK_WITHDRAW, STACK_HOLD(NONE) },
    { { .finding = STACK_PENDING, .may_withdraw = true, .is_overdue = true },
      STACK_WITHDRAW,
      STACK_HOLD(NONE) },
};

static void first_row_that_applies_decides(void **)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        const struct stack_observations *o = &rows[i].o;
        const struct stack_verdict v = stack_verdict(o);
        const bool works = o->finding == STACK_READY || o->changes_work;

        if (v.decision != rows[i].decision || v.hold != rows[i].hold ||
            v.has_worked != (works && !(o->has_failed && o->is_modified)))
            fail_msg("row %zu: decision %d, hold %d", i, v.decision, v.hold);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(first_row_that_applies_decides) };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
