/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/base/text.h"
#include "cli/provision/account.h"
#include "cli/provision/destination.h"
#include "cli/provision/facts.h"
#include "cli/provision/package.h"
#include "cli/provision/paths.h"
#include "cli/provision/rollout.h"
#include "common/base/macro.h"

static struct sw_err err;

#define assert_fails_with(call, text)                                                              \
    do {                                                                                           \
        assert_true((call) < 0);                                                                   \
        if (strstr(err.msg, text) == NULL)                                                         \
            fail_msg("%s", err.msg);                                                               \
    } while (0)

static void destinations_are_normalized_and_name_a_context(void **state)
{
    static const char *const cases[][3] = {
        { "ann@node1", "ann@node1", "node1" },
        { "ssh://ann@10.0.0.1:2222", "ann@10.0.0.1:2222", "10.0.0.1" },
        { "ann@corp.example@node1", "ann@corp.example@node1", "node1" },
        { "root@fd00::1", "root@[fd00::1]", "fd00--1" },
        { "[::1]:22", "[::1]:22", "swarm---1" },
        { "a", "a", "swarm-a" },
        { "default", "default", "swarm-default" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr) char *destination = NULL;
        SW_CLEANUP(sw_free_ptr) char *name = NULL;

        assert_int_equal(destination_parse(cases[i][0], &destination, &err), 0);
        assert_string_equal(destination, cases[i][1]);
        name = destination_context_name(destination);
        assert_string_equal(name, cases[i][2]);
    }
}

static void malformed_destinations_are_refused(void **state)
{
    static const char *const cases[] = { "",     "ann@",   "@node1", "-oX=y",  "-l@h",    "a b",
                                         "h;x",  "$(x)@h", "h:",     "h:0",    "h:65536", "h:ssh",
                                         "[::1", "[::1]x", "h/path", "tcp://h" };
    char *destination = NULL;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++)
        assert_fails_with(destination_parse(cases[i], &destination, &err),
                          "invalid SSH destination");
    assert_fails_with(destination_parse("ann:secret@h", &destination, &err), "password");
    assert_null(strstr(err.msg, "secret"));
}

static void assert_destination(const json_t *node, const char *user, const char *context, bool self,
                               const char *expected)
{
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;

    assert_int_equal(destination_of_node(node, user, context, self, &destination, &err), 0);
    assert_string_equal(destination, expected);
}

static void node_is_reached_by_the_context_then_its_label_then_its_address(void **state)
{
    json_auto_t *node = json_pack("{s:{s:s}}", "Status", "Addr", "fd00::2");
    char *none = NULL;

    (void)state;
    assert_destination(node, "", NULL, false, "[fd00::2]");
    assert_destination(node, "", "ann@m:2222", false, "ann@[fd00::2]");
    js_set_str(node, "Status.Addr", "example.org");
    assert_fails_with(destination_of_node(node, "", NULL, false, &none, &err), "no known address");
    js_put(js_obj(node, "Spec.Labels"), DESTINATION_LABEL, "bob@two:22");
    assert_destination(node, "", "ann@m", false, "bob@two:22");
    assert_destination(node, "root", "ann@m", false, "root@two:22");
    assert_destination(node, "", "ann@m", true, "ann@m");
    js_put(js_obj(node, "Spec.Labels"), DESTINATION_LABEL, "a b");
    assert_fails_with(destination_of_node(node, "", NULL, false, &none, &err), "label swarm.ssh");
}

static void package_is_chosen_by_architecture_and_version(void **state)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };

    (void)state;
    text_split(
        "a_b/swarmd_1.9.0_amd64.deb swarmd_1.10.0_amd64.deb swarmd_1.9.0.20260101120000_arm64.deb "
        "swarmd_2_amd64.deb.part swarm-docker_3_all.deb swarmd__amd64.deb",
        ' ', &paths);
    assert_string_equal(package_choose(&paths, "amd64", NULL), "swarmd_1.10.0_amd64.deb");
    assert_string_equal(package_choose(&paths, "amd64", "1.9.0"), "a_b/swarmd_1.9.0_amd64.deb");
    assert_string_equal(package_choose(&paths, "arm64", "1.9.0"), paths.v[2]);
    assert_null(package_choose(&paths, "amd64", "1.9"));
    assert_null(package_choose(&paths, "arm64", "1.10.0"));
    assert_null(package_choose(&paths, "all", NULL));
}

static void facts_are_read_from_among_other_output(void **state)
{
    struct facts f;

    (void)state;
    assert_int_equal(
        facts_parse(
            "Welcome\narch=x\nsystem=A\033B\narch=arm64\nstate=active\nmanager=true\ntime=12\n", &f,
            &err),
        0);
    assert_string_equal(f.system, "A?B");
    assert_string_equal(f.arch, "arm64");
    assert_string_equal(f.package, "");
    assert_true(f.manager && !f.docker);
    assert_int_equal(f.time_s, 12);
    assert_fails_with(facts_parse("arch=arm64\nstate=active\n", &f, &err), "incomplete");
}

static void membership_decides_whether_a_machine_may_join_or_init(void **state)
{
    const struct facts empty = { .state = "inactive" }, worker = { .state = "active" };
    const struct facts manager = { .state = "active", .manager = true };

    (void)state;
    assert_int_equal(facts_may_join(&empty, false, &err), 0);
    assert_int_equal(facts_may_join(&worker, true, &err), FACTS_MEMBER);
    assert_fails_with(facts_may_join(&worker, false, &err), "worker of another swarm");
    assert_fails_with(facts_may_join(&(struct facts){ .state = "locked" }, true, &err), "unlock");
    assert_int_equal(facts_may_join_new(&empty, &err), 0);
    assert_fails_with(facts_may_join_new(&worker, &err), "name one of its managers first");
    assert_fails_with(facts_may_join_new(&manager, &err), "name this one first");
    assert_null(strstr(err.msg, "leave"));
    assert_int_equal(facts_may_init(&empty, &err), 0);
    assert_int_equal(facts_may_init(&manager, &err), FACTS_MEMBER);
    assert_fails_with(facts_may_init(&worker, &err), "swarm leave");
    assert_fails_with(facts_may_init(&(struct facts){ .state = "stopped" }, &err), "start swarmd");
}

static void hostname_identifies_a_node_only_while_swarmd_is_stopped(void **state)
{
    const struct facts running = { .state = "active", .node = "id1", .hostname = "a" };
    const struct facts stopped = { .state = "stopped", .hostname = "a" };

    (void)state;
    assert_int_equal(facts_check_identity(&running, "id1", "renamed", &err), 0);
    assert_fails_with(facts_check_identity(&running, "id2", "a", &err), "not this node");
    assert_int_equal(facts_check_identity(&stopped, "id1", "a", &err), 0);
    assert_fails_with(facts_check_identity(&stopped, "id1", "b", &err), "not this node");
}

static void clocks_may_differ_by_a_minute(void **state)
{
    const struct facts f = { .time_s = 1000 };

    (void)state;
    assert_int_equal(facts_check_clock(&f, 1060, "the manager", &err), 0);
    assert_fails_with(facts_check_clock(&f, 1061, "the manager", &err), "61 seconds behind");
    assert_fails_with(facts_check_clock(&f, 0, "the manager", &err), "1000 seconds ahead");
}

/* One node for each letter: Leader, manager, unreachable manager, worker, down worker. Its ID and
 * hostname are its position, from "0". */
static json_t *swarm_of(const char *kinds)
{
    json_t *nodes = json_array();

    for (size_t i = 0; kinds[i] != '\0'; i++) {
        const char name[] = { (char)('0' + i), '\0' };
        bool manager = strchr("Lmu", kinds[i]) != NULL;
        json_t *node = json_object();

        js_set_str(node, "ID", name);
        js_set_str(node, "Description.Hostname", name);
        js_set_str(node, "Description.Engine.EngineVersion", "1");
        js_set_str(node, "Status.State", kinds[i] == 'd' ? "down" : "ready");
        js_set_str(node, "Spec.Role", manager ? "manager" : "worker");
        if (manager) {
            js_set_bool(node, "ManagerStatus.Leader", kinds[i] == 'L');
            js_set_str(node, "ManagerStatus.Reachability",
                       kinds[i] == 'u' ? "unreachable" : "reachable");
        }
        json_array_append_new(nodes, node);
    }
    return nodes;
}

static void order_is_broken_nodes_workers_managers_leader(void **state)
{
    json_auto_t *nodes = swarm_of("Lmwuwd");
    SW_CLEANUP(strv_fini) struct strv pending = { 0 };

    (void)state;
    text_split("0 1 2 3 4 5 removed", ' ', &pending);
    for (const char *expected = "352410"; *expected != '\0'; expected++) {
        const char *id = js_str(rollout_next(nodes, &pending), "ID");

        assert_int_equal(*id, *expected);
        strv_remove(&pending, sw_strs_index(&pending, id));
    }
    assert_null(rollout_next(nodes, &pending));
}

static int restart(const char *kinds, size_t i)
{
    json_auto_t *nodes = swarm_of(kinds);

    return rollout_check_quorum(nodes, json_array_get(nodes, i), &err);
}

static void manager_is_not_restarted_if_that_loses_the_quorum(void **state)
{
    (void)state;
    assert_int_equal(restart("Lmm", 0), 0);
    assert_int_equal(restart("Lmmmu", 1), 0);
    assert_int_equal(restart("Lmuw", 2), 0);
    assert_int_equal(restart("Lmuw", 3), 0);
    assert_int_equal(restart("Lw", 0), ROLLOUT_PAUSES);
    assert_int_equal(restart("Lm", 1), ROLLOUT_PAUSES);
    assert_fails_with(restart("Lmu", 1), "only 2 of 3 managers are reachable: repair or demote 2");
    assert_fails_with(restart("Lmmu", 0), "only 3 of 4");
}

static void node_works_when_ready_current_and_without_blocking_problems(void **state)
{
    json_auto_t *nodes = swarm_of("wdu");
    json_t *worker = json_array_get(nodes, 0);

    (void)state;
    js_set(worker, "Status.Problems", json_pack("[{s:s}]", "Message", "harmless"));
    assert_int_equal(rollout_check_node(worker, "1", &err), 0);
    assert_fails_with(rollout_check_node(worker, "2", &err), "still reports version 1");
    js_set(worker, "Status.Problems",
           json_pack("[{s:s,s:[s]}]", "Message", "disk full", "Prevents", "tasks"));
    assert_fails_with(rollout_check_node(worker, NULL, &err), "disk full");
    assert_fails_with(rollout_check_node(json_array_get(nodes, 1), NULL, &err), "\"down\"");
    assert_fails_with(rollout_check_node(json_array_get(nodes, 2), NULL, &err), "2377/tcp");
}

/* @paths: to the nodes of "wwd", separated by commas. Return: the number reached, or the error. */
static int probe(const char *paths, bool all)
{
    SW_CLEANUP(strv_fini) struct strv kinds = { 0 };
    json_auto_t *nodes = swarm_of("wwd");
    json_auto_t *report = json_object();
    size_t reached = 0;

    text_split(paths, ',', &kinds);
    for (size_t i = 0; i < kinds.n; i++) {
        const char *id = js_str(json_array_get(nodes, i), "ID");

        json_array_append_new(
            js_arr(report, "Paths"),
            json_pack("{s:s,s:s,s:s}", "NodeID", id, "Hostname", id, "Path", kinds.v[i]));
    }
    return rollout_check_paths(report, nodes, all, &reached, &err) < 0 ? err.code : (int)reached;
}

static void paths_to_ready_peers_must_work(void **state)
{
    (void)state;
    assert_int_equal(probe("direct,relayed,unreachable", true), 2);
    assert_fails_with(probe("direct,unknown", true), "path to 1 is \"unknown\"");
    assert_int_equal(probe("direct,unreachable", false), 1);
    assert_fails_with(probe("unreachable,no key", false), "path to 0 is \"unreachable\"");
}

static void release_check_reports_a_version_or_an_unavailable_directory(void **state)
{
    char version[FACT_MAX];

    (void)state;
    assert_int_equal(facts_parse_release("Welcome\nrelease=1.7.0+git1\n", version, &err), 0);
    assert_string_equal(version, "1.7.0+git1");
    assert_int_equal(facts_parse_release("\nunavailable=404\033\n", version, &err), SW_E_NOT_FOUND);
    assert_string_equal(err.msg, "404?");
    assert_int_equal(facts_parse_release("Welcome\n", version, &err), SW_E_PROTOCOL);
}

static void assert_recorded(const char *label, const char *login, const char *context,
                            const char *expected)
{
    json_auto_t *node = json_pack("{s:{s:{s:s}}}", "Spec", "Labels", DESTINATION_LABEL, label);
    json_auto_t *self = json_pack("{s:{s:{s:s}}}", "Spec", "Labels", DESTINATION_LABEL, "ann@a");
    SW_CLEANUP(sw_free_ptr) char *next = destination_to_record(node, login, context, self);

    assert_string_equal(next != NULL ? next : label, expected);
}

static void labels_keep_the_users_of_the_first_person(void **state)
{
    (void)state;
    assert_recorded("ann@b", "bob@b", "bob@a", "ann@b");
    assert_recorded("alias", "other-alias", "a", "alias");
    assert_recorded("", "bob@d:2222", "bob@a", "ann@d:2222");
    assert_recorded("", "root@d", "bob@a", "root@d");
    assert_recorded("", "bob@d", "ann@a", "bob@d");
    assert_recorded("ann@b", "ann@moved", "ann@a", "ann@moved");
    assert_recorded("root@b", "admin@b", "ann@a", "admin@b");
    assert_recorded("alias", "other-alias", "ann@a", "other-alias");
}

/* The ends are the leader, two other managers and two workers, at 10.0.0.1 to 10.0.0.5. */
static enum paths_result result_if_blocked(size_t from, size_t to, const char *probe)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv blocked = { 0 };
    struct path_end ends[5];

    for (size_t i = 0; i < SW_ARRAY_LEN(ends); i++)
        ends[i] = (struct path_end){
            "m", { .len = 4, .b = { 10, 0, 0, i + 1 } }, 2377, .manager = i < 3, .leader = i == 0
        };
    strv_add(&blocked, probe);
    ends[from].blocked = blocked;
    return paths_describe(&(struct paths){ ends, 5, 4789, false }, to, &text);
}

static void only_the_manager_port_to_or_from_the_leader_stops_a_join(void **state)
{
    (void)state;
    assert_int_equal(result_if_blocked(3, 0, "10.0.0.1/2377/tcp"), PATHS_JOIN_FAILS);
    assert_int_equal(result_if_blocked(0, 1, "10.0.0.2/2377/tcp"), PATHS_JOIN_FAILS);
    assert_int_equal(result_if_blocked(2, 1, "10.0.0.2/2377/tcp"), PATHS_PARTLY_OPEN);
    assert_int_equal(result_if_blocked(1, 0, "10.0.0.1/7946/tcp"), PATHS_PARTLY_OPEN);
    assert_int_equal(result_if_blocked(1, 0, "10.0.0.1/4789/udp"), PATHS_PARTLY_OPEN);
    assert_int_equal(result_if_blocked(0, 3, "10.0.0.4/2377/tcp"), PATHS_OPEN);
    assert_int_equal(result_if_blocked(4, 3, "10.0.0.4/7946/tcp"), PATHS_OPEN);
}

static void machines_with_the_same_address_cannot_join(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct sw_ip ip = { .len = 4, .b = { 10, 0, 0, 4 } };
    struct path_end ends[] = { { "a", ip, 2377, .manager = true, .leader = true },
                               { "b", ip, 2377, .manager = false } };

    (void)state;
    assert_int_equal(paths_describe(&(struct paths){ ends, 2, 5000, false }, 0, &text),
                     PATHS_JOIN_FAILS);
    assert_string_equal(sw_buf_str(&text),
                        "  2377/tcp, 7946/tcp, 5000/udp of a (10.0.0.4), from b\n");
}

static void account_needs_a_plain_name_and_public_keys(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf file = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *keys = NULL;

    (void)state;
    assert_int_equal(account_check_name("carol.b-2", &err), 0);
    assert_fails_with(account_check_name("ALL", &err), "invalid user name");
    assert_fails_with(account_check_name("a,b", &err), "invalid user name");
    assert_fails_with(account_parse_keys(&file, &keys, &err), "no key");
    sw_buf_puts(&file, "\xef\xbb\xbf# Carol\r\n ssh-ed25519 AAAA c@pc \r\n\r\nssh-rsa BBBB");
    assert_int_equal(account_parse_keys(&file, &keys, &err), 0);
    assert_string_equal(keys, "ssh-ed25519 AAAA c@pc\nssh-rsa BBBB");
    sw_buf_puts(&file, "\n-----BEGIN");
    assert_fails_with(account_parse_keys(&file, &keys, &err), "line 5 is not a public key");
    sw_buf_clear(&file);
    sw_buf_puts(&file, "---- BEGIN SSH2 PUBLIC KEY ----\r\n");
    assert_fails_with(account_parse_keys(&file, &keys, &err), "ssh-keygen -i");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(destinations_are_normalized_and_name_a_context),
        cmocka_unit_test(malformed_destinations_are_refused),
        cmocka_unit_test(node_is_reached_by_the_context_then_its_label_then_its_address),
        cmocka_unit_test(package_is_chosen_by_architecture_and_version),
        cmocka_unit_test(facts_are_read_from_among_other_output),
        cmocka_unit_test(membership_decides_whether_a_machine_may_join_or_init),
        cmocka_unit_test(hostname_identifies_a_node_only_while_swarmd_is_stopped),
        cmocka_unit_test(release_check_reports_a_version_or_an_unavailable_directory),
        cmocka_unit_test(clocks_may_differ_by_a_minute),
        cmocka_unit_test(order_is_broken_nodes_workers_managers_leader),
        cmocka_unit_test(manager_is_not_restarted_if_that_loses_the_quorum),
        cmocka_unit_test(node_works_when_ready_current_and_without_blocking_problems),
        cmocka_unit_test(paths_to_ready_peers_must_work),
        cmocka_unit_test(labels_keep_the_users_of_the_first_person),
        cmocka_unit_test(only_the_manager_port_to_or_from_the_leader_stops_a_join),
        cmocka_unit_test(machines_with_the_same_address_cannot_join),
        cmocka_unit_test(account_needs_a_plain_name_and_public_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
