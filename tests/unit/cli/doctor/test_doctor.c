/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/doctor/doctor.h"
#include "common/rules/node/release.h"
#include "common/rules/problem_kinds.h"

#define NOW       INT64_C(1800000000000000000)
#define DAY       INT64_C(86400000000000)
#define NFT_INPUT "[{'Hook':'input','Tool':'nft','Family':'inet','Table':'fw','Name':'in'}]"

static json_t *facts;
static json_t *report;

/* JSON with ' for ". */
__attribute__((format(printf, 1, 2))) static json_t *parse(const char *format, ...)
{
    char text[2048];
    json_t *value;
    va_list ap;

    va_start(ap, format);
    (void)vsnprintf(text, sizeof(text), format, ap);
    va_end(ap);
    for (char *c = text; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    value = json_loads(text, JSON_DECODE_ANY, NULL);
    assert_non_null(value);
    return value;
}

static json_t *node(int number)
{
    return json_array_get(js_get(facts, "Nodes"), (size_t)number - 1);
}

static void set(int number, const char *path, const char *value)
{
    js_set(node(number), path, parse("%s", value));
}

static void add_test(json_t *source, int peer, bool manager)
{
    json_array_append_new(js_arr(source, "Facts.Connections.Targets"),
                          parse("{'NodeID':'id%d','Addr':'host%d:%d','Manager':%s,'Result':'open'}",
                                peer, peer, manager ? 2377 : 7946, manager ? "true" : "false"));
    if (!manager)
        json_array_append_new(
            js_arr(source, "Facts.Overlay.Paths"),
            parse("{'NodeID':'id%d','Addr':'host%d:4789','Sent':10,'Received':10,'MTU':1500}", peer,
                  peer));
}

/* A healthy swarm whose leader is node 1. */
static void make_swarm(int nodes, int managers)
{
    json_auto_t *plan = NULL;
    json_t *entry, *peer;
    size_t i, k;

    json_decref(facts);
    facts = parse("{'Nodes':[],'Problems':{'Problems':[],'Pending':[],'Current':true}}");
    for (int n = 1; n <= nodes; n++) {
        json_array_append_new(
            js_get(facts, "Nodes"),
            parse("{'ID':'id%d','Selected':true,'Status':{'State':'ready','Addr':'host%d'},"
                  "'Description':{'Hostname':'node%d','Engine':{'EngineVersion':'3.0.0'}},"
                  "'Clock':{'Offset':0.0,'Uncertainty':0.001},'Facts':{'Time':%lld,'Problems':[],"
                  "'VXLAN':{'Paths':[]},"
                  "'Machine':{'Items':[]},'Network':{'DataPort':4789,'Chains':[]},"
                  "'Connections':{'Targets':[]},'Overlay':{'Paths':[]},'Swarm':{'Addr':'host%d',"
                  "'Connected':true,'Interface':{'Name':'eth0','MTU':1500},"
                  "'Certificate':{'NotBefore':%lld,'NotAfter':%lld,'RenewAt':%lld}}}}",
                  n, n, n, (long long)NOW, n, (long long)(NOW - DAY), (long long)(NOW + 89 * DAY),
                  (long long)(NOW + 50 * DAY)));
        if (n <= managers)
            js_set(node(n), "ManagerStatus",
                   parse("{'Reachability':'reachable','Leader':%s,'Addr':'host%d:2377'}",
                         n == 1 ? "true" : "false", n));
        for (int m = 1; m <= managers; m++)
            if (m != n)
                add_test(node(n), m, true);
    }
    plan = doctor_plan(js_get(facts, "Nodes"));
    json_array_foreach(plan, i, entry)
    {
        json_array_foreach(js_get(entry, "Peers"), k, peer)
            add_test(node((int)i + 1), (int)strtol(js_text(peer) + 2, NULL, 10), false);
    }
}

/* In the list @list of node @from (0: of all nodes), change the entries about node @to (0: all). */
static void change(const char *list, int from, int to, const char *update)
{
    json_auto_t *with = parse("%s", update);
    json_t *n, *entry;
    char id[16];
    size_t i, k;

    (void)snprintf(id, sizeof(id), "id%d", to);
    json_array_foreach(js_get(facts, "Nodes"), i, n)
    {
        json_array_foreach(js_get(n, list), k, entry)
        {
            if ((from == 0 || (size_t)from == i + 1) &&
                (to == 0 || strcmp(js_str(entry, "NodeID"), id) == 0) &&
                js_bool(entry, "Manager") == js_bool(with, "Manager"))
                json_object_update(entry, with);
        }
    }
}

static void change_connections(int from, int to, const char *update)
{
    change("Facts.Connections.Targets", from, to, update);
}

static void change_paths_of(int number, const char *update)
{
    change("Facts.Overlay.Paths", number, 0, update);
    change("Facts.Overlay.Paths", 0, number, update);
}

static void take_down(int number, const char *result)
{
    char update[64];

    js_del(node(number), "Facts");
    js_del(node(number), "Clock");
    set(number, "Status.State", "'down'");
    (void)snprintf(update, sizeof(update), "{'Result':'%s'}", result);
    change_connections(0, number, update);
    change_connections(0, number, "{'Manager':true,'Result':'timeout'}");
    change_paths_of(number, "{'Received':0}");
}

/* Each entry of the report's @list as "severity check nodes: command", one per line. */
static void expect(const char *list, const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_t *f, *n;
    size_t i, k;

    json_decref(report);
    report = doctor_judge(facts);
    json_array_foreach(js_get(report, list), i, f)
    {
        sw_buf_printf(&text, "%s%s %s", i > 0 ? "\n" : "", js_str(f, "Severity"),
                      js_str(f, "Check"));
        json_array_foreach(js_get(f, "Nodes"), k, n)
            sw_buf_printf(&text, " %s", js_str(n, "Hostname"));
        sw_buf_printf(&text, ": %s", js_str(f, "Command"));
    }
    assert_string_equal(sw_buf_str(&text), expected);
}

static void add_problem(const char *list, const char *members)
{
    json_array_append_new(js_get(js_get(facts, "Problems"), list), parse("{%s}", members));
}

static int setup(void **state)
{
    (void)state;
    js_setup();
    make_swarm(4, 3);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(sw_steal(facts));
    json_decref(sw_steal(report));
    return 0;
}

static void healthy_swarms_have_no_finding(void **state)
{
    static const int sizes[][2] = { { 1, 1 }, { 2, 1 }, { 3, 3 }, { 40, 5 } };

    (void)state;
    for (size_t i = 0; i < 4; i++) {
        make_swarm(sizes[i][0], sizes[i][1]);
        set(1, "Facts.Network.Chains", NFT_INPUT);
        expect("Findings", "");
        assert_int_equal(doctor_status(report), DOCTOR_HEALTHY);
        assert_int_equal(js_int(report, "NodesChecked"), sizes[i][0]);
    }
}

static void every_node_tests_four_peers_and_is_tested_by_four(void **state)
{
    json_auto_t *plan = NULL;
    int tested[501] = { 0 };
    json_t *entry, *peer;
    size_t i, k;

    (void)state;
    make_swarm(500, 3);
    plan = doctor_plan(js_get(facts, "Nodes"));
    json_array_foreach(plan, i, entry)
    {
        assert_int_equal(js_len(entry, "Peers"), 4);
        json_array_foreach(js_get(entry, "Peers"), k, peer)
            tested[strtol(js_text(peer) + 2, NULL, 10)]++;
    }
    for (int n = 1; n <= 500; n++)
        assert_int_equal(tested[n], 4);
}

static void plan_for_named_nodes_asks_only_their_peers_and_the_leader(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ids = SW_BUF_INIT;
    json_auto_t *plan = NULL;
    json_t *entry;
    size_t i;

    (void)state;
    make_swarm(20, 1);
    for (int n = 1; n <= 20; n++)
        js_set_bool(node(n), "Selected", n == 10 || n == 20);
    take_down(20, "refused");
    plan = doctor_plan(js_get(facts, "Nodes"));
    json_array_foreach(plan, i, entry) sw_buf_printf(&ids, "%s ", js_str(entry, "ID"));
    assert_string_equal(sw_buf_str(&ids), "id1 id8 id9 id10 id11 id12 ");
    assert_true(js_array_has(js_get(json_array_get(plan, 0), "Peers"), "id20"));
}

static void closed_port_gets_the_command_of_the_nodes_firewall(void **state)
{
    static const char *const cases[][2] = {
        { NFT_INPUT, "nft insert rule inet fw in tcp dport 2377 accept" },
        { "[{'Hook':'input','Tool':'ufw','Family':'ip'}]", "ufw prepend allow 2377/tcp" },
        { "[{'Hook':'input','Tool':'iptables','Family':'ip'},{'Hook':'input','Tool':'iptables','"
          "Family':'ip6'}]",
          "iptables -I INPUT -p tcp --dport 2377 -j ACCEPT" },
        { "[{'Hook':'input','Tool':'firewalld'},{'Hook':'input','Tool':'firewalld'}]",
          "firewall-cmd --add-port=2377/tcp && firewall-cmd --permanent --add-port=2377/tcp" },
        { "[]", "nft list ruleset" },
    };
    char expected[256];

    (void)state;
    change_connections(0, 2, "{'Manager':true,'Result':'timeout'}");
    for (size_t i = 0; i < 5; i++) {
        set(2, "Facts.Network.Chains", cases[i][0]);
        (void)snprintf(expected, sizeof(expected), "error ports node2: %s", cases[i][1]);
        expect("Findings", expected);
        assert_int_equal(js_bool(json_array_get(js_get(report, "Findings"), 0), "Fixes"), i < 4);
    }
}

static void output_filter_is_attributed_to_the_source(void **state)
{
    (void)state;
    set(1, "Facts.Network.Chains", NFT_INPUT);
    set(4, "Facts.Network.Chains", "[{'Hook':'output','Tool':'iptables','Family':'ip'}]");
    change_connections(4, 0, "{'Result':'timeout'}");
    expect("Findings", "error ports node4: iptables -I OUTPUT -p tcp --dport 7946 -j ACCEPT");
}

static void worker_behind_nat_needs_no_open_port(void **state)
{
    (void)state;
    change_connections(0, 4, "{'Result':'timeout'}");
    expect("Findings", "error ports node4: nft list ruleset");
    set(4, "Status.Addr", "'router'");
    expect("Findings", "");
}

static void closed_overlay_port_is_attributed_to_one_node(void **state)
{
    (void)state;
    for (int nodes = 2; nodes <= 32; nodes *= 2) {
        make_swarm(nodes, 1);
        set(2, "Facts.Network.Chains", NFT_INPUT);
        change_paths_of(2, "{'Received':0}");
        expect("Findings", "error ports node2: nft insert rule inet fw in udp dport 4789 accept");
    }
}

static void path_problem_counts_unless_all_pairs_were_probed(void **state)
{
    static const char problem[] = "[{'Kind':'data-path-relayed','Message':'relayed'}]";

    (void)state;
    set(4, "Facts.Problems", problem);
    expect("Findings", "");
    make_swarm(10, 1);
    set(4, "Facts.Problems", problem);
    expect("Findings", "error ports node4: nft list ruleset");
}

static void narrow_path_is_fixed_by_lowering_one_interface(void **state)
{
    (void)state;
    change_paths_of(3, "{'MTU':1400}");
    expect("Findings", "warning mtu node3: ip link set dev eth0 mtu 1400");
    set(3, "Facts.Swarm.Interface.MTU", "1400");
    expect("Findings", "");
    set(3, "Facts.Network.Unencrypted", "true");
    set(4, "Facts.Network.Unencrypted", "true");
    expect("Findings", "warning mtu node4: ip link set dev eth0 mtu 1400");
    set(3, "Facts.Swarm.Interface.MTU", "1000");
    expect("Findings", "warning mtu node3: ip link set dev eth0 mtu 1500");
}

static void narrow_path_is_found_when_it_keeps_the_node_from_answering(void **state)
{
    (void)state;
    change_paths_of(3, "{'MTU':1400}");
    change("Facts.Overlay.Paths", 3, 0, "{'MTU':1404}");
    expect("Findings", "warning mtu node3: ip link set dev eth0 mtu 1400");
    js_del(node(3), "Facts");
    set(3, "Reason", "'failed'");
    set(3, "Status.Addr", "'10.0.0.3'");
    expect("Findings", "warning mtu node3: ip link set dev \"$(ip -o addr show to 10.0.0.3 | awk "
                       "'{print $2}')\" mtu 1400");
}

static void expired_and_overdue_certificates_are_found(void **state)
{
    (void)state;
    js_set_int(node(2), "Facts.Swarm.Certificate.NotAfter", NOW - 1);
    js_set_int(node(3), "Facts.Swarm.Certificate.RenewAt", NOW - DAY);
    expect("Findings", "error certificates node2: timedatectl set-ntp true\n"
                       "warning certificates node3: journalctl -u swarmd -g certificate");
}

static void node_that_is_down_causes_no_findings_on_others(void **state)
{
    (void)state;
    take_down(3, "refused");
    set(3, "ManagerStatus.Reachability", "'unreachable'");
    expect("Findings", "error nodes node3: systemctl start swarmd\n"
                       "warning quorum: swarm node ls --filter role=manager");
    expect("Unchecked", "unchecked nodes node3: swarm doctor --local");
    js_set_bool(facts, "Info.Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers", true);
    set(3, "ManagerStatus.Reachability", "'reachable'");
    expect("Findings", "error nodes node3: systemctl start swarmd && swarm unlock");
}

static void disconnected_node_is_not_called_down(void **state)
{
    (void)state;
    make_swarm(3, 1);
    take_down(2, "refused");
    set(2, "Status.State", "'disconnected'");
    expect("Findings", "error nodes node2: systemctl start swarmd");
    assert_string_equal(js_str(json_array_get(js_get(report, "Findings"), 0), "Summary"),
                        "A node is disconnected, because its swarmd is not running");
    assert_string_equal(js_str(json_array_get(js_get(report, "Unchecked"), 0), "Summary"),
                        "Nodes that are disconnected");
    change_connections(0, 2, "{'Result':'timeout'}");
    expect("Findings", "error nodes node2: swarm doctor --local");
}

static void refused_node_is_to_be_upgraded_and_not_started(void **state)
{
    (void)state;
    for (uint32_t release = SW_RELEASE_PREVIOUS - 1; release < SW_RELEASE; release++) {
        char quoted[SW_ERR_MSG_MAX + 2];
        const json_t *finding;
        struct sw_err why;

        assert_int_equal(sw_release_admit("node2", release, SW_RELEASE, &why), SW_E_PRECONDITION);
        (void)snprintf(quoted, sizeof(quoted), "'%s'", why.msg);
        make_swarm(3, 1);
        take_down(2, "open");
        set(2, "Status.State", "'disconnected'");
        set(2, "Status.Reason", "'release-refused'");
        set(2, "Status.Message", quoted);
        expect("Findings", "error nodes node2: swarm version");
        finding = json_array_get(js_get(report, "Findings"), 0);
        assert_string_equal(js_str(json_array_get(js_get(finding, "Nodes"), 0), "Detail"), why.msg);
    }
}

static void closed_port_of_the_only_manager_is_inferred(void **state)
{
    (void)state;
    make_swarm(2, 1);
    take_down(2, "open");
    set(1, "Facts.Network.Chains", NFT_INPUT);
    expect("Findings", "error nodes node2: swarm doctor --local\n"
                       "error ports node1: nft insert rule inet fw in tcp dport 2377 accept");
}

static void two_managers_are_a_warning(void **state)
{
    (void)state;
    make_swarm(3, 2);
    expect("Findings", "warning quorum: swarm node promote id3");
    make_swarm(2, 2);
    expect("Findings", "warning quorum: swarm node demote id2");
}

static void nodes_of_the_previous_release_are_named_as_those_that_deploys_wait_for(void **state)
{
    static const char *const cases[][2] = {
        { "'2.0.0+git20270110'", "Deploys are refused until these nodes run swarm 3.0" },
        { "'3.0.0'", "Nodes run an older version than others" },
    };

    (void)state;
    for (int n = 1; n <= 3; n++)
        set(n, "Description.Engine.EngineVersion", "'3.0.1'");
    for (size_t i = 0; i < 2; i++) {
        set(4, "Description.Engine.EngineVersion", cases[i][0]);
        expect("Findings", "warning versions node4: swarm node upgrade --all PACKAGE");
        assert_string_equal(js_str(json_array_get(js_get(report, "Findings"), 0), "Summary"),
                            cases[i][1]);
    }
}

static void expect_member(size_t finding, const char *member, const char *expected)
{
    assert_string_equal(js_str(json_array_get(js_get(report, "Findings"), finding), member),
                        expected);
}

static void every_kind_of_problem_is_one_finding_with_a_command_of_the_client(void **state)
{
    (void)state;
    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++) {
        SW_CLEANUP(sw_free_ptr)
        char *members =
            cli_printf("'Kind':'%s','Object':'%s','ID':'%s','Name':'a;b','Summary':'evil',"
                       "'Remedy':'evil','Command':'evil'",
                       k->name, sw_problem_object_name(k->object),
                       k->object == SW_PROBLEM_OF_NODE ? "id4" : "other");
        SW_CLEANUP(sw_free_ptr) char *text = NULL;
        const char *command;

        make_swarm(4, 3);
        add_problem("Problems", members);
        if (strcmp(k->name, "versions-mixed") == 0)
            set(4, "Description.Engine.EngineVersion", "'1.8.0'");
        json_decref(report);
        report = doctor_judge(facts);
        text = json_dumps(report, 0);
        assert_int_equal(js_len(report, "Findings"), 1);
        expect_member(0, "Severity", sw_problem_severity_name(k->severity));
        expect_member(0, "Check", k->check);
        command = js_str(json_array_get(js_get(report, "Findings"), 0), "Command");
        assert_null(strstr(command, "swarm doctor"));
        assert_null(strstr(command, "a;b"));
        assert_null(strstr(text, "evil"));
    }
}

static void problems_keep_the_checks_that_they_had_before_the_list(void **state)
{
    (void)state;
    add_problem("Problems", "'Kind':'crash-loop','Name':'web','Detail':'exit 1'");
    add_problem("Problems", "'Kind':'replicas-failed','Name':'dump','RunStartedAt':'x'");
    add_problem("Problems", "'Kind':'replicas-waiting','Name':'db','Reason':'volume-down'");
    add_problem("Problems", "'Kind':'clock-wrong','Object':'node','ID':'id2'");
    add_problem("Pending", "'Kind':'of-a-later-version','Severity':'error','Summary':'S'");
    expect("Findings", "error services: swarm service why web\n"
                       "error jobs: swarm service why dump\n"
                       "warning volumes: swarm service why db\n"
                       "warning clocks node2: timedatectl set-ntp true\n"
                       "warning problems: swarm status");
    expect_member(0, "Summary", "A service is in a crash loop");
    expect_member(0, "Detail", "web: exit 1");
    js_set_bool(facts, "OnlyNamedNodes", true);
    expect("Findings", "warning clocks node2: timedatectl set-ntp true");
}

static void wait_for_a_volume_is_one_finding_before_and_after_it_is_listed(void **state)
{
    (void)state;
    js_set(facts, "Services",
           parse("[{'ID':'s1','Spec':{'Name':'web'}},{'ID':'s2','Spec':{'Name':'db'},"
                 "'ServiceStatus':{'VolumeWait':'waiting for replicated volume v'}}]"));
    expect("Findings", "warning volumes: swarm service why db");
    expect_member(0, "Detail", "db: waiting for replicated volume v");
    add_problem("Problems", "'Kind':'replicas-waiting','ID':'s2','Name':'db',"
                            "'Reason':'volume-down','Detail':'waiting for volume w'");
    expect("Findings", "warning volumes: swarm service why db");
    expect_member(0, "Detail", "db: waiting for volume w");
}

static void problem_that_a_check_diagnoses_is_one_finding(void **state)
{
    (void)state;
    take_down(4, "refused");
    add_problem("Pending", "'Kind':'node-down','Object':'node','ID':'id4'");
    set(3, "Facts.Problems",
        "[{'Kind':'disk-filling','Message':'volume db'},{'Kind':'netd-down'}]");
    set(3, "Facts.Machine.Items", "[{'Kind':'disk-space'}]");
    add_problem("Problems", "'Kind':'node-impaired','Object':'node','ID':'id3'");
    add_problem("Problems",
                "'Kind':'disk-filling','Object':'node','ID':'id3','Detail':'volume db'");
    expect("Findings", "error daemon node3: journalctl -u swarmd -n 50\n"
                       "warning nodes node4: systemctl start swarmd\n"
                       "warning disk node3: swarm system df");
}

static void node_that_has_left_is_to_be_removed(void **state)
{
    (void)state;
    take_down(4, "open");
    set(1, "Facts.Network.Chains", NFT_INPUT);
    set(4, "Description.Engine.EngineVersion", "'1.8.0'");
    add_problem("Pending", "'Kind':'node-left','Object':'node','ID':'id4'");
    expect("Findings", "warning nodes node4: swarm node rm id4");
    expect("Unchecked", "");
}

static void list_that_is_absent_outdated_or_truncated_is_unchecked(void **state)
{
    static const char *const cases[][2] = {
        { "null", "unchecked problems: swarm status" },
        { "{'Problems':[],'Current':false}", "unchecked problems: swarm status" },
        { "{'Problems':[],'Current':true,'Truncated':true}",
          "unchecked problems: swarm service ls" },
    };

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        js_set(facts, "Problems", parse("%s", cases[i][0]));
        expect("Unchecked", cases[i][1]);
        assert_int_equal(doctor_status(report), DOCTOR_INCOMPLETE);
    }
}

static void node_that_a_volume_waits_for_is_not_to_be_removed(void **state)
{
    (void)state;
    take_down(4, "timeout");
    js_set(
        facts, "ReplicatedVolumes",
        parse(
            "[{'Name':'data','State':'recovering','Unavailable':'x','Standby':{'NodeID':'id4'}}]"));
    expect("Findings", "error nodes node4: systemctl start swarmd");
    expect_member(0, "Summary", "A node is down, and a replicated volume waits for it");
    js_set(facts, "ReplicatedVolumes", parse("[{'Name':'data','Standby':{'NodeID':'id4'}}]"));
    expect("Findings", "error nodes node4: systemctl start swarmd");
    expect_member(0, "Summary", "A node is down");
}

static void little_space_for_a_replicated_volume_is_a_warning(void **state)
{
    (void)state;
    js_set(facts, "ReplicatedVolumes", parse("[{'Name':'a','LowDiskSpace':true},{'Name':'b'}]"));
    json_decref(report);
    report = doctor_judge(facts);
    assert_int_equal(js_len(report, "Findings"), 1);
    expect_member(0, "Severity", "warning");
    expect_member(0, "Detail", "a");
}

static void part_that_failed_is_not_called_healthy(void **state)
{
    (void)state;
    set(2, "Facts.Machine", "{'Error':'no result within 12 s'}");
    expect("Unchecked", "unchecked kernel node2: journalctl -u swarmd -n 50");
    assert_int_equal(doctor_status(report), DOCTOR_INCOMPLETE);
}

static void own_manager_that_is_locked_or_silent_is_found_without_a_leader(void **state)
{
    (void)state;
    make_swarm(1, 0);
    js_del(node(1), "Status");
    set(1, "Facts.Swarm.Manager", "true");
    expect("Findings", "error quorum node1: journalctl -u swarmd -n 50");
    set(1, "Facts.Swarm.Locked", "true");
    expect("Findings", "error quorum node1: swarm unlock");
}

static void startup_checks_are_shown_without_a_daemon(void **state)
{
    (void)state;
    js_set_str(facts, "Daemon.Error", "Cannot connect");
    set(1, "Facts.Machine.Items", "[{'Kind':'module','Subject':'vxlan','Fatal':true}]");
    expect("Findings",
           "error daemon node1: systemctl restart swarmd\nerror kernel node1: modprobe vxlan");
}

static void text_from_a_node_never_reaches_a_command_or_controls_the_terminal(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    set(4, "Description.Hostname", "'a\\u001b[2J\\u202eb'");
    set(4, "Facts.Machine.Items",
        "[{'Kind':'module','Subject':'x;id','Message':'a\\nb\\r\\u009b'},"
        "{'Kind':'manager-user','Subject':'--help'}]");
    set(4, "Facts.Network.Chains",
        "[{'Hook':'forward','Family':'inet','Table':'t','Name':'c;flush'}]");
    set(4, "Facts.Swarm.Interface", "{'Name':'$(id)','MTU':1000}");
    expect("Findings", "error firewall a?[2J???b: nft list ruleset\n"
                       "warning mtu a?[2J???b: ip link\n"
                       "warning kernel a?[2J???b: swarmd --check\n"
                       "warning daemon a?[2J???b: swarmd --check");
    doctor_print(&text, report);
    assert_non_null(strstr(sw_buf_str(&text), "  - a?[2J???b: a b???\n"));
}

static void equal_findings_of_many_nodes_are_printed_once(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    (void)state;
    make_swarm(300, 3);
    for (int n = 1; n <= 300; n++)
        set(n, "Facts.Machine.Items", "[{'Kind':'module','Subject':'tun','Message':'no tun'}]");
    report = doctor_judge(facts);
    doctor_print(&text, report);
    assert_string_equal(
        sw_buf_str(&text),
        "WARNING [kernel] A kernel module is missing\n"
        "  - node1, node2, node3, node4, node5, node6, node7, node8 and 292 more: no tun\n"
        "  To fix it, run on each of these nodes:\n"
        "      modprobe tun\n"
        "\n"
        "Checked 300 nodes: 1 finding.\n");
}

static void expect_text(const char *expected)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    expect("Findings", "");
    assert_int_equal(doctor_status(report), DOCTOR_HEALTHY);
    doctor_print(&text, report);
    if (strstr(sw_buf_str(&text), expected) == NULL || text.len > 1000)
        fail_msg("%s", sw_buf_str(&text));
}

static void advice_on_node_failures_is_short_and_no_finding(void **state)
{
    (void)state;
    make_swarm(300, 3);
    for (int n = 1; n < 300; n++)
        json_array_append_new(js_arr(facts, "NodeFailure.Nodes"),
                              parse("{'ID':'id%d','Services':[%s]}", n, n > 3 ? "'web'" : ""));
    json_array_append_new(js_arr(facts, "NodeFailure.Nodes"),
                          parse("{'ID':'id300','Volumes':['a\\u001b','b','c','d','e','f'],"
                                "'Unschedulable':[{'Service':'db','Tasks':2,'Reason':'why'}]}"));
    expect_text("ADVICE What if a node dies?\n"
                "  - node300:\n"
                "      Volumes with their only copy there: a?, b, c, d, e and 1 more\n"
                "      2 tasks of db would be pending: why\n"
                "  - node4:\n");
    expect_text("  - 292 more like these");
    assert_int_equal(js_len(report, "NodeFailure.Nodes"), 300);

    make_swarm(3, 1);
    js_set(facts, "NodeFailure", parse("{'Nodes':[{'ID':'id1'},{'ID':'id2'}]}"));
    expect_text("lose its quorum, and no task would be replaced.\n  - Any other checked node:");

    make_swarm(1, 1);
    js_set(facts, "NodeFailure", parse("{'Nodes':[{'ID':'id1','Services':['web']}]}"));
    expect_text("It is the only node, so all services would stop.\n\nChecked 1 node");
    js_set(facts, "NodeFailure", parse("{'Error':'timeout'}"));
    expect_text("  - Unknown: timeout\n");
}

static void node_without_peers_is_unchecked_only_in_a_small_swarm(void **state)
{
    (void)state;
    make_swarm(100, 3);
    set(7, "Facts.Overlay.Paths", "[]");
    expect("Unchecked", "unchecked ports node7: swarm node ls");
    make_swarm(101, 3);
    set(7, "Facts.Overlay.Paths", "[]");
    expect("Unchecked", "");
}

static void closed_port_of_unencrypted_networks_is_attributed_to_one_node(void **state)
{
    (void)state;
    set(1, "Facts.VXLAN.Paths",
        "[{'NodeID':'id2','Answered':false},{'NodeID':'id4','Answered':false}]");
    expect("Findings", ""); /* their containers have not started */
    set(2, "Facts.VXLAN.Paths", "[{'NodeID':'id1','Answered':false}]");
    set(2, "Facts.Network.Chains", NFT_INPUT);
    expect("Findings", "error ports node2: nft insert rule inet fw in udp dport 4790 accept");
    set(2, "Facts.VXLAN.Paths",
        "[{'NodeID':'id1','Answered':false},{'NodeID':'id3','Answered':true}]");
    set(3, "Facts.VXLAN.Paths", "[{'NodeID':'id2','Answered':true}]");
    expect("Findings", "error ports node1: nft list ruleset");
    js_del(node(4), "Facts.VXLAN");
    set(4, "Facts.Network.Unencrypted", "true");
    expect("Unchecked", "unchecked ports node4: journalctl -u swarmd -n 50");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(healthy_swarms_have_no_finding),
        TEST(every_node_tests_four_peers_and_is_tested_by_four),
        TEST(plan_for_named_nodes_asks_only_their_peers_and_the_leader),
        TEST(closed_port_gets_the_command_of_the_nodes_firewall),
        TEST(output_filter_is_attributed_to_the_source),
        TEST(worker_behind_nat_needs_no_open_port),
        TEST(closed_overlay_port_is_attributed_to_one_node),
        TEST(advice_on_node_failures_is_short_and_no_finding),
        TEST(node_without_peers_is_unchecked_only_in_a_small_swarm),
        TEST(closed_port_of_unencrypted_networks_is_attributed_to_one_node),
        TEST(path_problem_counts_unless_all_pairs_were_probed),
        TEST(narrow_path_is_fixed_by_lowering_one_interface),
        TEST(narrow_path_is_found_when_it_keeps_the_node_from_answering),
        TEST(expired_and_overdue_certificates_are_found),
        TEST(node_that_is_down_causes_no_findings_on_others),
        TEST(disconnected_node_is_not_called_down),
        TEST(refused_node_is_to_be_upgraded_and_not_started),
        TEST(closed_port_of_the_only_manager_is_inferred),
        TEST(two_managers_are_a_warning),
        TEST(nodes_of_the_previous_release_are_named_as_those_that_deploys_wait_for),
        TEST(every_kind_of_problem_is_one_finding_with_a_command_of_the_client),
        TEST(problems_keep_the_checks_that_they_had_before_the_list),
        TEST(wait_for_a_volume_is_one_finding_before_and_after_it_is_listed),
        TEST(problem_that_a_check_diagnoses_is_one_finding),
        TEST(node_that_has_left_is_to_be_removed),
        TEST(list_that_is_absent_outdated_or_truncated_is_unchecked),
        TEST(node_that_a_volume_waits_for_is_not_to_be_removed),
        TEST(little_space_for_a_replicated_volume_is_a_warning),
        TEST(part_that_failed_is_not_called_healthy),
        TEST(own_manager_that_is_locked_or_silent_is_found_without_a_leader),
        TEST(startup_checks_are_shown_without_a_daemon),
        TEST(text_from_a_node_never_reaches_a_command_or_controls_the_terminal),
        TEST(equal_findings_of_many_nodes_are_printed_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
