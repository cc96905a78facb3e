/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/backup/retention.h"
#include "common/base/macro.h"

#define ID          "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define BACKUPS_MAX 12

static Swarm__V1__ManifestEntry *new_item(const char *name)
{
    Swarm__V1__ManifestEntry *e = pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&e->name, name);
    pb_set_string(&e->hostname, "n");
    pb_set_string(&e->snapshot, ID);
    pb_set_string(&e->sha256, ID);
    pb_set_string(&e->file, "/f");
    e->size = 1;
    return e;
}

/* @word: MMDDhh in 2026, and letters: m for manual, p for partial, d for damaged, v if it has a second volume. */
static struct retention_entry parse_backup(const char *word)
{
    Swarm__V1__Manifest *m = pb_new(&swarm__v1__manifest__descriptor);

    m->created_at = sw_asprintf("2026-%.2s-%.2sT%.2s:00:00Z", word, word + 2, word + 4);
    m->manual = strchr(word, 'm') != NULL;
    m->complete = strchr(word, 'p') == NULL;
    m->state = new_item("");
    pb_add(&m->n_volumes, &m->volumes, new_item("db"));
    if (strchr(word, 'v') != NULL)
        pb_add(&m->n_volumes, &m->volumes, new_item("wiki"));
    if (strchr(word, 'u') != NULL)
        pb_set_string(&m->volumes[m->n_volumes - 1]->copy_state, "unwritten");
    return (struct retention_entry){ .manifest = m, .damaged = strchr(word, 'd') != NULL };
}

/* @expected, newest first: 'k' for a backup that is kept, 'r' if it is reduced, '.' if it is removed. */
static void assert_retention(struct retention_policy policy, const char *text, const char *expected)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    struct retention_entry backups[BACKUPS_MAX];
    char result[BACKUPS_MAX + 1] = "";
    size_t n = 0;

    for (char *rest = copy; rest != NULL;)
        backups[n++] = parse_backup(strsep(&rest, " "));
    retention_decide(backups, n, "", &policy);
    for (size_t i = 0; i < n; i++) {
        result[i] = !backups[i].expired ? 'k' : backups[i].n_last_copies > 0 ? 'r' : '.';
        pb_free(backups[i].manifest);
    }
    assert_string_equal(result, expected);
}

static struct retention_policy tier(enum retention_tier which, uint32_t periods, const char *since)
{
    struct retention_policy policy = { .keep = 1, .last_copies_since_ns = manifest_time_ns(since) };

    policy.periods[which] = periods;
    return policy;
}

static void a_tier_keeps_the_first_backup_of_each_period(void **state)
{
    (void)state;
    assert_retention(tier(RETENTION_HOURLY, 1, ""), "010103 010103 010102 010102 010101", "kk.k.");
    assert_retention(tier(RETENTION_DAILY, 1, ""), "010309 010305 010300 010223 010200 010100",
                     "k.k.k.");
    /* 5 and 12 January are Mondays */
    assert_retention(tier(RETENTION_WEEKLY, 1, ""), "011300 011200 011123 010500 010423", "kk.k.");
    assert_retention(tier(RETENTION_MONTHLY, 2, ""), "040200 040100 033123 030100 020200 010100",
                     "kk.kk.");
}

static void periods_without_a_backup_do_not_count(void **state)
{
    (void)state;
    assert_retention(tier(RETENTION_DAILY, 2, ""), "123100 010300 010200 010100", "kkk.");
}

static void a_tier_prefers_complete_backups_but_leaves_no_period_empty(void **state)
{
    const struct retention_policy daily = tier(RETENTION_DAILY, 1, "");

    (void)state;
    assert_retention(daily, "010200 010103 010102 010101p 010100d", "k.k..");
    assert_retention(daily, "010200 010102p 010101p 010100d", "k.k.");
    assert_retention(daily, "010200 010101d 010100d", "k.k");
}

static void manual_backups_displace_no_scheduled_one(void **state)
{
    (void)state;
    assert_retention((struct retention_policy){ .keep = 2 },
                     "010403m 010402m 010401m 010300 010200 010100", "kk.kk.");
    assert_retention(tier(RETENTION_HOURLY, 1, ""), "010403m 010402m 010401m 010300 010200 010100",
                     "kk.kk.");
    assert_retention(tier(RETENTION_DAILY, 1, ""), "010200 010103 010101m", "kkk");
    assert_retention((struct retention_policy){ .keep = 1 }, "010200 010100m", "k.");
}

static void an_unwritten_copy_keeps_no_backup(void **state)
{
    (void)state;
    assert_retention((struct retention_policy){ .keep = 1 }, "010200 010100v", "kr");
    assert_retention((struct retention_policy){ .keep = 1 }, "010200 010100vu", "k.");
}

static void a_last_copy_expires_with_the_longest_tier(void **state)
{
    struct retention_policy policy = tier(RETENTION_MONTHLY, 2, "2026-01-01T00:00:00Z");

    (void)state;
    policy.periods[RETENTION_HOURLY] = 1;
    assert_retention(policy, "033100 030100 020100 011500v 010100v", "kkkrk");
    assert_retention(policy, "040100 030100 020100 011500v 010100v", "kkk..");
    assert_int_equal(
        retention_last_copy_expiry_ns(&policy, manifest_time_ns("2026-01-15T00:00:00Z")),
        manifest_time_ns("2026-04-01T00:00:00Z"));
    /* a clock that is far ahead */
    assert_retention(policy, "123100 020100 011500v 010100v", "kkrk");
}

static void a_last_copy_from_before_the_tiers_stays_for_their_whole_length(void **state)
{
    const struct retention_policy recent = tier(RETENTION_WEEKLY, 1, "2026-02-04T00:00:00Z");
    const struct retention_policy never = tier(RETENTION_WEEKLY, 1, "");

    (void)state;
    assert_retention(recent, "020900 020200 010100v", "kkr");
    assert_retention(recent, "021600 020900 010100v", "kk.");
    assert_int_equal(
        retention_last_copy_expiry_ns(&recent, manifest_time_ns("2026-01-01T00:00:00Z")),
        manifest_time_ns("2026-02-16T00:00:00Z"));
    assert_retention(never, "121600 120900 010100v", "kkr");
    assert_int_equal(retention_last_copy_expiry_ns(&never, 1), 0);
}

static void a_reduced_backup_has_only_its_last_copies(void **state)
{
    struct retention_entry backups[] = { parse_backup("010200"), parse_backup("010100v") };
    Swarm__V1__Manifest *m = backups[1].manifest;
    SW_CLEANUP(sw_free_ptr) char *kept = NULL;
    SW_CLEANUP(sw_free_ptr) char *all = NULL;
    SW_CLEANUP(sw_free_ptr) char *some = NULL;

    (void)state;
    pb_add(&m->n_volumes, &m->volumes, new_item("tmp"));
    retention_decide(backups, 2, "", &(struct retention_policy){ .keep = 1 });
    all = retention_last_copy_names(&backups[1], SIZE_MAX);
    some = retention_last_copy_names(&backups[1], 5);
    assert_string_equal(all, "volume n/wiki, volume n/tmp");
    assert_string_equal(some, "volume n/wiki and 1 more");
    kept = retention_kept_volumes(m);
    retention_reduce(m, kept);
    assert_true(m->state->expired && m->volumes[0]->expired);
    assert_false(manifest_has_item(m->state) || manifest_has_item(m->volumes[0]));
    assert_true(manifest_has_item(m->volumes[1]) && manifest_has_item(m->volumes[2]));
    /* It cannot become whole again. */
    retention_decide(backups, 2, "", &(struct retention_policy){ .keep = 9 });
    assert_true(backups[1].expired && backups[1].n_last_copies == 2);
    pb_free(backups[0].manifest);
    pb_free(m);
}

static void a_period_counts_once_even_if_the_clock_was_wrong_in_between(void **state)
{
    (void)state;
    assert_retention(tier(RETENTION_MONTHLY, 3, ""),
                     "060400 010102 060300 010101 060200 010100 060100 050100 040100 030100",
                     "k....kkkk.");
}

static void backups_dated_in_the_future_displace_no_others(void **state)
{
    const struct retention_policy monthly = tier(RETENTION_MONTHLY, 2, "2026-01-01T00:00:00Z");

    (void)state;
    assert_retention(monthly, "030100 120100 110100 100100 090100 020100 011500v 010100v",
                     "kkkk.krk");
    /* The clock is behind now. */
    assert_retention(monthly, "010100 060100 050100 040100 030100", "kkkk.");
}

static void a_last_copy_stays_until_the_announced_date(void **state)
{
    const struct retention_policy monthly = tier(RETENTION_MONTHLY, 2, "2026-01-01T00:00:00Z");

    (void)state;
    /* January and February fill the tier, but the copy of May is announced for August. */
    assert_retention(monthly, "070100 010100 020100 060100 051500v", "kkk.r");
    assert_retention(monthly, "070100 010100 060100 051500v", "kkkr");
    assert_retention(monthly, "080100 070100 060100 051500v", "kkk.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_tier_keeps_the_first_backup_of_each_period),
        cmocka_unit_test(periods_without_a_backup_do_not_count),
        cmocka_unit_test(a_tier_prefers_complete_backups_but_leaves_no_period_empty),
        cmocka_unit_test(manual_backups_displace_no_scheduled_one),
        cmocka_unit_test(a_last_copy_expires_with_the_longest_tier),
        cmocka_unit_test(a_last_copy_from_before_the_tiers_stays_for_their_whole_length),
        cmocka_unit_test(a_reduced_backup_has_only_its_last_copies),
        cmocka_unit_test(a_period_counts_once_even_if_the_clock_was_wrong_in_between),
        cmocka_unit_test(backups_dated_in_the_future_displace_no_others),
        cmocka_unit_test(a_last_copy_stays_until_the_announced_date),
        cmocka_unit_test(an_unwritten_copy_keeps_no_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
