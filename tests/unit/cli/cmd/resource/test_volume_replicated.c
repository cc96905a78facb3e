/* SPDX-License-Identifier: Apache-2.0
 * The wait of "node upgrade", against a leader whose responses are scripted. Each poll takes a second. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "cli/cmd/resource/volume_replicated.h"
#include "common/base/time.h"

#define TIMEOUT_NS (2 * SW_NS_PER_S)

int __wrap_cli_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err);
int __wrap_usleep(unsigned us);
int64_t __wrap_sw_mono_ns(void);

static struct cli no_daemon;
static int64_t now_ns;
static const char *final_state = "protected";

/* The next value is an error, or how far the standby is synchronized. */
int __wrap_cli_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err)
{
    int percent = mock_type(int);

    (void)cli;
    if (percent < 0)
        return sw_err_set(err, percent, "%s failed", path);
    *out = json_pack("[{s:s,s:s},{s:s,s:s,s:i,s:{s:s}}]", "Name", "alone", "State", "single",
                     "Name", "db", "State", percent < 100 ? "syncing" : final_state,
                     "SyncedPercent", percent, "Standby", "Hostname", "node2");
    return 0;
}

int __wrap_usleep(unsigned us)
{
    (void)us;
    now_ns += SW_NS_PER_S;
    return 0;
}

int64_t __wrap_sw_mono_ns(void)
{
    return now_ns;
}

static void wait_outlasts_an_election_and_a_long_resynchronization(void **state)
{
    struct sw_err err;

    (void)state;
    will_return(__wrap_cli_get, SW_E_UNAVAILABLE);
    for (int percent = 0; percent <= 100; percent += 20)
        will_return(__wrap_cli_get, percent);
    assert_int_equal(volume_replicated_wait(&no_daemon, TIMEOUT_NS, &err), 0);
}

static void wait_fails_without_progress(void **state)
{
    struct sw_err err;

    (void)state;
    will_return_count(__wrap_cli_get, 30, 3);
    assert_int_equal(volume_replicated_wait(&no_daemon, TIMEOUT_NS, &err), SW_E_DEADLINE);
    assert_string_equal(err.msg,
                        "volume db does not have two current copies: synchronizing node2: 30%");
}

static void earlier_leader_causes_no_wait(void **state)
{
    struct sw_err err;

    (void)state;
    will_return(__wrap_cli_get, SW_E_NOT_FOUND);
    assert_int_equal(volume_replicated_wait(&no_daemon, TIMEOUT_NS, &err), 0);
}

static void unverified_and_pinned_volumes_cause_no_wait(void **state)
{
    struct sw_err err;

    (void)state;
    will_return_count(__wrap_cli_get, 100, 2);
    final_state = "unverified";
    assert_int_equal(volume_replicated_wait(&no_daemon, TIMEOUT_NS, &err), 0);
    final_state = "pinned";
    assert_int_equal(volume_replicated_wait(&no_daemon, TIMEOUT_NS, &err), 0);
    final_state = "protected";
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(wait_outlasts_an_election_and_a_long_resynchronization),
        cmocka_unit_test(wait_fails_without_progress),
        cmocka_unit_test(earlier_leader_causes_no_wait),
        cmocka_unit_test(unverified_and_pinned_volumes_cause_no_wait),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
