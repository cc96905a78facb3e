/* SPDX-License-Identifier: Apache-2.0
 * Tests that session messages are passed to the right modules, in the right order. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/cluster/worker/sample.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

#define TEXT(s) ((char[]){ s })

static struct {
    struct member *m;
    struct session_options session; /* its callbacks */
    char expect_calls[512];         /* log of the stubs' calls: "diff 5, remove 6, retain 5 7, " */
    const char *managers[2];
    size_t n_managers;
} f;

static void record(const char *what, uint64_t n)
{
    size_t len = strlen(f.expect_calls);

    (void)snprintf(f.expect_calls + len, sizeof(f.expect_calls) - len, n > 0 ? "%s %llu, " : "%s, ",
                   what, (unsigned long long)n);
}

static void expect_calls(const char *want)
{
    assert_string_equal(f.expect_calls, want);
    f.expect_calls[0] = '\0';
}

/* ---- stubs for the other modules ------------------------------------------------------------- */

struct session *session_new(const struct session_options *o)
{
    f.session = *o;
    return NULL;
}

size_t session_managers(const struct session *s, const char *const **out)
{
    (void)s;
    *out = f.managers;
    return f.n_managers;
}

bool session_is_up(const struct session *s)
{
    (void)s;
    return true;
}

void session_start(struct session *s, const char *const *managers, size_t n)
{
    (void)s;
    (void)managers;
    (void)n;
}

void session_stop(struct session *s)
{
    (void)s;
}

void session_told(struct session *s, const Swarm__V1__SessionInfo *info)
{
    (void)s;
    (void)info;
}

int net_apply_network_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d,
                           struct sw_err *err)
{
    (void)net;
    (void)err;
    record("diff", d->key);
    return 0;
}

int net_apply_keys_diff(struct net *net, const Swarm__V1__DataPlaneKeysDiff *d, struct sw_err *err)
{
    (void)net;
    (void)err;
    record("keys diff", d->version);
    return 0;
}

void net_remove_network(struct net *net, uint64_t key)
{
    (void)net;
    record("remove", key);
}

void net_retain_networks(struct net *net, const uint64_t *keys, size_t n)
{
    (void)net;
    record("retain", n);
    for (size_t i = 0; i < n; i++)
        record("-", keys[i]);
}

int net_set_identity(struct net *net, const struct net_identity *id, struct sw_err *err)
{
    (void)net;
    (void)err;
    record("identity", id->node_key);
    return 0;
}

void net_standalone_refused(struct net *net, const char *container_id, const char *why)
{
    (void)net;
    record(container_id, 0);
    record(why, 0);
}

void net_standalone_local(struct net *net, const Swarm__V1__StandaloneEndpointAddr *answer)
{
    (void)net;
    (void)answer;
}

void net_announced(struct net *net, const uint64_t *numbers, size_t n)
{
    (void)net;
    (void)numbers;
    (void)n;
}

void worker_assign(struct worker *w, const Swarm__V1__Assignments *a)
{
    (void)w;
    record("assign", a->n_tasks);
}

void worker_drain(struct worker *w, const Swarm__V1__SessionDown *down)
{
    (void)w;
    (void)down;
}

Swarm__V1__TaskUsageReport *worker_sample(struct worker *w, const uint64_t *tasks, size_t n,
                                          struct worker_samples *out)
{
    (void)w;
    (void)tasks;
    record("sample", n);
    return &out->report;
}

void session_report_topic(struct session *s, Swarm__V1__TopicMessage *message)
{
    (void)s;
    (void)message;
    record("topic", 0);
}

void session_report_move(struct session *s, Swarm__V1__VolumeMoveReport *report)
{
    (void)s;
    record("move", report->id);
}

void session_report_usage(struct session *s, Swarm__V1__TaskUsageReport *report)
{
    (void)s;
    (void)report;
    record("usage", 0);
}

void net_when_applied(struct net *net, void (*done)(void *arg), void *arg)
{
    (void)net;
    done(arg);
}

void session_acknowledge(struct session *s)
{
    (void)s;
}

void worker_list_restarting(const struct worker *w, Swarm__V1__SessionRequest *request)
{
    (void)w;
    (void)request;
}

void worker_on_session_lost(struct worker *w)
{
    (void)w;
}

void worker_report_all(struct worker *w)
{
    (void)w;
    record("report all", 0);
}

void ping_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)len;
    (void)arg;
}

void diagnose_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    ping_on_call(s, bytes, len, arg);
}

const char *session_leader_address(const struct session *s)
{
    (void)s;
    return NULL;
}

int moved_watch(struct member *m, struct sw_err *err)
{
    (void)m;
    (void)err;
    return 0;
}

void duplicate_on_session(struct member *m)
{
    (void)m;
}

void duplicate_enforce(struct member *m)
{
    (void)m;
}

void duplicate_refuse(void *arg, const Swarm__V1__Machine *first)
{
    (void)arg;
    (void)first;
}

struct sw_rpc_method duplicate_method(struct member *m)
{
    return (struct sw_rpc_method){ .arg = m };
}

void moved_unwatch(struct member *m)
{
    (void)m;
}

void worker_on_logs(struct sw_rpc_stream *s, void *arg)
{
    (void)s;
    (void)arg;
}

void manager_process_end(struct manager_process *p, void (*done)(void *arg))
{
    (void)p;
    (void)done;
    record("manager ends", 0);
}

int member_files_save(const struct member_files *files, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    (void)files;
    (void)id;
    (void)err;
    record("save", node->n_managers);
    return 0;
}

void promote_apply_role(struct member *m)
{
    (void)m;
    record("follow", 0);
}

void renew_now(struct member *m)
{
    (void)m;
    record("renew", 0);
}

void renew_update_roots(struct member *m, const Swarm__V1__SessionInfo *i)
{
    (void)m;
    (void)i;
}

void renew_schedule(struct member *m)
{
    (void)m;
}

void renew_stop(struct member *m)
{
    (void)m;
}

void member_request_network_received(struct member *m)
{
    (void)m;
}

void member_request_session_up(struct member *m)
{
    (void)m;
    record("up", 0);
}

Swarm__V1__NodeDescription *describe_node(void *arg)
{
    (void)arg;
    return NULL;
}

uint16_t address_peer_port(const Swarm__V1__NodeFile *n)
{
    (void)n;
    return 7946;
}

const char *address_any(const Swarm__V1__NodeFile *n)
{
    (void)n;
    return "0.0.0.0";
}

void address_join(const char *host, uint16_t port, char *out, size_t cap)
{
    (void)snprintf(out, cap, "%s:%u", host, port);
}

const char *address_to_dial(const Swarm__V1__NodeFile *n, const char *address)
{
    (void)n;
    return address;
}

/* ---- fixture --------------------------------------------------------------------------------- */

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    f.m = calloc(1, sizeof(*f.m));
    assert_non_null(f.m);
    f.m->state = MEMBER_IN;
    f.m->node = pb_new(&swarm__v1__node_file__descriptor);
    f.m->identity = calloc(1, sizeof(*f.m->identity));
    assert_true(f.m->node != NULL && f.m->identity != NULL);
    member_active_new_session(f.m);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(f.m->node);
    free(f.m->identity);
    free(f.m);
    return 0;
}

/* ---- tests ----------------------------------------------------------------------------------- */

static void lost_session_is_reported_until_the_next_one(void **state)
{
    const struct sw_err lost = { .code = SW_E_UNAVAILABLE, .msg = "no leader" };

    (void)state;
    f.session.on_state(f.session.arg, false, &lost);
    assert_string_equal(f.m->trouble.msg, "no leader");
    f.session.on_state(f.session.arg, true, NULL);
    assert_int_equal(f.m->trouble.code, 0);
    expect_calls("report all, up, ");
}

static void old_leader_is_reported_and_starts_no_renewal(void **state)
{
    const struct sw_err old = { .code = SW_E_UNSUPPORTED, .msg = "the leader runs" };

    (void)state;
    f.session.on_refused(f.session.arg, &old);
    assert_string_equal(f.m->trouble.msg, "the leader runs");
    expect_calls("");
}

static void networks_are_pruned_and_removed_before_tasks_are_assigned(void **state)
{
    Swarm__V1__NetworkTableDiff diff = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    (void)state;
    diff.key = 5;
    assert_int_equal(f.session.tables.on_network(f.session.arg, &diff), 0);
    f.session.tables.on_synced(f.session.arg, &diff.key, 1);
    down.networks_gone = (uint64_t[]){ 6 };
    down.n_networks_gone = 1;
    a.complete = true;
    down.assignments = &a;
    f.session.on_down(f.session.arg, &down);
    expect_calls("diff 5, retain 1, - 5, remove 6, assign, ");
}

static void on_desired(void *name, const void *desired, bool new_session)
{
    (void)new_session;
    record(name, desired != NULL);
}

static void volume_moves_are_a_topic_with_fields_of_its_own(void **state)
{
    Swarm__V1__VolumeMoveOrders orders = SWARM__V1__VOLUME_MOVE_ORDERS__INIT;
    Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;

    (void)state;
    member_set_topic(f.m, SW_TOPIC_VOLUME_MOVES,
                     &(struct member_topic){ .on_desired = on_desired, .arg = TEXT("moves") });
    member_set_topic(f.m, SW_TOPIC_FLOATING_ADDRESSES,
                     &(struct member_topic){ .on_desired = on_desired, .arg = TEXT("addresses") });
    down.sequence = 1;
    down.assignments = &a;
    f.session.on_down(f.session.arg, &down);
    expect_calls("addresses, assign, ");
    down.sequence = 2;
    down.volume_moves = &orders;
    f.session.on_down(f.session.arg, &down);
    expect_calls("assign, moves 1, ");

    f.m->session = (void *)&f;
    report.id = 9;
    member_report_topic(f.m, SW_TOPIC_VOLUME_MOVES, &report);
    member_report_topic(f.m, SW_TOPIC_FLOATING_ADDRESSES, &report);
    expect_calls("move 9, topic, ");
}

static void manager_addresses_are_saved_when_they_change(void **state)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;

    (void)state;
    down.info = &info;
    f.managers[0] = "10.0.0.1:2377";
    f.managers[1] = "10.0.0.2:2377";
    f.n_managers = 2;
    f.session.on_down(f.session.arg, &down);
    assert_string_equal(f.m->node->managers[1], "10.0.0.2:2377");
    expect_calls("save 2, follow, ");
    f.session.on_down(f.session.arg, &down);
    expect_calls("follow, "); /* no change, so nothing is saved */
    f.managers[1] = "10.0.0.3:2377";
    f.session.on_down(f.session.arg, &down);
    assert_string_equal(f.m->node->managers[1], "10.0.0.3:2377");
    expect_calls("save 2, follow, ");
}

static void demoted_node_ends_its_manager_at_once(void **state)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__StandaloneEndpointAddr refusal = SWARM__V1__STANDALONE_ENDPOINT_ADDR__INIT;

    (void)state;
    f.m->node->manager = true;
    f.m->identity->cert.role = SW_ROLE_MANAGER;
    f.m->identity->cert.serial = 3;
    info.min_serial = 4;
    refusal.container_id = TEXT("c1");
    refusal.why = TEXT("no address is left");
    info.refused = (Swarm__V1__StandaloneEndpointAddr *[]){ &refusal };
    info.n_refused = 1;
    down.info = &info;
    f.session.on_down(f.session.arg, &down);
    expect_calls("c1, no address is left, manager ends, renew, ");
    assert_false(f.m->node->manager);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(lost_session_is_reported_until_the_next_one),
        T(old_leader_is_reported_and_starts_no_renewal),
        T(volume_moves_are_a_topic_with_fields_of_its_own),
        T(networks_are_pruned_and_removed_before_tasks_are_assigned),
        T(manager_addresses_are_saved_when_they_change),
        T(demoted_node_ends_its_manager_at_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
