/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/status/status.h"

static struct status_responses r;
static struct sw_buf text;
static json_t *report;
static size_t screen_lines;

/* JSON with ' for ". */
__attribute__((format(printf, 1, 2))) static json_t *parse(const char *format, ...)
{
    char source[2048];
    json_t *value;
    va_list ap;

    va_start(ap, format);
    (void)vsnprintf(source, sizeof(source), format, ap);
    va_end(ap);
    for (char *c = source; (c = strchr(c, '\'')) != NULL;)
        *c = '"';
    value = json_loads(source, JSON_DECODE_ANY, NULL);
    assert_non_null(value);
    return value;
}

static int setup(void **state)
{
    (void)state;
    js_setup();
    screen_lines = 30;
    r = (struct status_responses){ 0 };
    r.problems.body = parse("{'Problems':[],'Pending':[],'Current':true}");
    r.summary.body = parse(
        "{'Current':true,'Time':'2026-03-02T12:00:00Z','Nodes':{'Total':4,'Ready':4,'Drained':1},"
        "'Managers':{'Total':3,'Quorum':2,'Leader':'node1','Reachable':3,'MayFail':1},"
        "'FullestDisk':{'Hostname':'node2','MountPoint':'/','UsedPercent':40,'Available':6e9},"
        "'Services':{'Unconverged':[],'Converged':5,'Jobs':1},'Stacks':{'Total':2},"
        "'Alerts':{'Webhooks':2},"
        "'Routes':{'Failing':[],'Working':2},'Backups':{'State':'scheduled',"
        "'LastCompleteAt':'2026-03-02T09:00:00Z','NextRunAt':'2026-03-02T15:00:00Z'},'Data':{'"
        "Items':["
        "{'Type':'volume','Name':'db','Replication':'protected','SavedAt':'2026-03-02T09:00:00Z',"
        "'Protection':['replication','backup']},"
        "{'Type':'volume','Name':'files','Hostname':'node2','SavedAt':'2026-03-02T09:00:00Z',"
        "'Protection':['backup']}]}}");
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(r.summary.body);
    json_decref(r.problems.body);
    json_decref(r.info.body);
    json_decref(sw_steal(report));
    sw_buf_fini(&text);
    sw_buf_init(&text);
    return 0;
}

static void add(json_t *body, const char *list, json_t *item)
{
    json_array_append_new(js_get(body, list), item);
}

static void fail_with(struct status_response *response, int code, const char *message)
{
    json_decref(sw_steal(response->body));
    (void)sw_err_set(&response->error, code, "%s", message);
}

static const char *run(enum status_result expected, bool all)
{
    json_decref(report);
    report = status_report(&r);
    sw_buf_clear(&text);
    status_print(&text, report, all, screen_lines, 0);
    assert_int_equal(status_result(report), expected);
    return sw_buf_str(&text);
}

static void expect(enum status_result expected, const char *part)
{
    if (strstr(run(expected, false), part) == NULL)
        fail_msg("%s", sw_buf_str(&text));
    assert_int_equal(strstr(sw_buf_str(&text), "No problems") != NULL,
                     expected == STATUS_HEALTHY && js_len(report, "Services.Unconverged") == 0);
}

static void healthy_cluster_is_shown_on_a_few_lines(void **state)
{
    (void)state;
    assert_string_equal(
        run(STATUS_HEALTHY, false),
        "Nodes     4 ready (of these, 1 drained)\n"
        "Managers  3 of 3 reachable, the leader is node1; the quorum survives 1 more failure\n"
        "Disks     the fullest is / on node2: 40% used, 6GB free\n"
        "Services  5 as specified, 1 job\n"
        "Stacks    2 as specified\n"
        "Routes    2 working\n"
        "Backups   scheduled; the last complete one was 3 hours ago, the next is in 3 hours\n"
        "Alerts    2 webhooks\n"
        "Data      1 backed up, 1 replicated and backed up:\n"
        "            node2/files  backed up 3 hours ago\n"
        "            db           replicated (protected), backed up 3 hours ago\n"
        "\n"
        "No problems.\n");
    assert_string_equal(js_str(report, "Status"), "healthy");
}

static void stack_that_is_deploying_withdrawn_or_modified_is_no_problem(void **state)
{
    (void)state;
    js_set(r.summary.body, "Stacks.States",
           parse("[{'Name':'blog','State':'verifying','Revision':2,'Modified':[]},"
                 "{'Name':'shop','State':'withdrawn','Revision':4,'Modified':['shop_web']}]"));
    expect(STATUS_HEALTHY, "Stacks    2\n"
                           "            blog  deploying revision 2\n"
                           "            shop  the last deploy was withdrawn; back on revision 4; "
                           "modified by hand: shop_web\n");
}

static void stack_that_does_not_survive_comes_first_with_its_cause_backup_and_command(void **state)
{
    (void)state;
    js_set(r.summary.body, "Stacks.Survival",
           parse("[{'Name':'blog','Survives':true,'Unwritten':['blog.files']},"
                 "{'Name':'shop','SavedAt':'2026-03-02T09:00:00Z','Unsaved':1,'Causes':["
                 "{'Kind':'data','Text':'A\\u001b','Command':'swarm a'},"
                 "{'Kind':'data','Text':'B','Command':'swarm b'}]},"
                 "{'Name':'wiki','Ties':[{'Service':'w','Path':'/"
                 "c'}],'Unsaved':2,'Causes':[{'Kind':'unknown','Text':'C'}]}]"));
    expect(STATUS_HEALTHY,
           "Failover  shop does not survive the loss of one machine: A\\x1b, and 1 more cause; "
           "backed up 3 hours\n"
           "          ago, except for 1 volume\n"
           "          $ swarm a\n"
           "          wiki may not survive the loss of one machine: C; no backup recorded\n"
           "          If a path is only a cache, a service label frees it: "
           "swarm.mount./c=disposable for w\n"
           "          blog survives the loss of one machine, until a task writes to blog.files\n"
           "Routes");
    assert_non_null(
        strstr(run(STATUS_HEALTHY, true), "$ swarm a\n          B\n          $ swarm b\n"));
    for (int i = 0; i < 7; i++)
        add(r.summary.body, "Stacks.Survival", parse("{'Name':'s%d','Survives':true}", i));
    expect(STATUS_HEALTHY, "s0 survives the loss of one machine\n            and 6 more; see");
}

static void problem_is_shown_with_its_remedy_and_its_stack(void **state)
{
    (void)state;
    add(r.problems.body, "Problems",
        parse("{'Severity':'error','Stack':'shop','Since':'2026-03-02T11:55:00Z','Summary':'S',"
              "'Detail':'D\\u001b[2J','Remedy':'R.','Command':'swarm c'}"));
    add(r.summary.body, "Services.Unconverged",
        parse("{'Name':'blog_web','Stack':'blog','RunningTasks':1,'DesiredTasks':2,"
              "'Health':'updating','UpdateState':'paused','AwaitsPromotion':true}"));
    expect(STATUS_PROBLEMS, "\nERROR     S, for 5 minutes: D\\x1b[2J\n"
                            "          R.\n"
                            "          $ swarm c\n"
                            "\n"
                            "1 problem.\n");
    expect(STATUS_PROBLEMS, "  blog_web  1/2 running, awaiting promotion\n"
                            "Stacks    2; with problems: shop; not as specified: blog\n");
}

static void service_without_a_working_task_is_never_called_well(void **state)
{
    (void)state;
    add(r.summary.body, "Services.Unconverged", parse("{'ID':'a','Name':'a','Health':'starting'}"));
    expect(STATUS_HEALTHY, "\n1 service is starting. See \"swarm service why a\".\n");
    add(r.summary.body, "Services.Unconverged", parse("{'ID':'b','Name':'b','Health':'failing'}"));
    expect(STATUS_PROBLEMS,
           "\n1 service is failing, 1 service is starting. See \"swarm service why b\".\n");
    add(r.problems.body, "Pending", parse("{'ID':'b','Summary':'S'}"));
    expect(STATUS_HEALTHY, "\n1 service is failing");
    add(r.problems.body, "Problems", parse("{'ID':'c','Kind':'crash-loop','Summary':'S'}"));
    expect(STATUS_PROBLEMS, "ERROR     S, but is running again\n");
    expect(STATUS_PROBLEMS, "\n1 problem, 1 service is running again.\n");
}

static void pending_conditions_and_unprotected_data_are_no_problem(void **state)
{
    (void)state;
    add(r.problems.body, "Pending", parse("{'Summary':'S','Until':'2026-03-02T12:20:00Z'}"));
    add(r.summary.body, "Data.Items",
        parse("{'Type':'volume','Name':'new','Replication':'syncing','Protection':[]}"));
    add(r.summary.body, "Data.Items",
        parse("{'Type':'volume','Name':'nfs','Hostname':'node1','External':true}"));
    expect(STATUS_HEALTHY, "PENDING   S; a problem in 20 minutes\n"
                           "\n"
                           "No problems, but 1 volume is not protected.\n");
    expect(STATUS_HEALTHY,
           "1 on other storage:\n"
           "            new          not protected: replicated (syncing), no backup\n");
}

static void restored_cluster_is_not_said_to_have_no_backup(void **state)
{
    (void)state;
    js_del(r.summary.body, "Backups.LastCompleteAt");
    js_set(r.summary.body, "Data.Items", parse("[{'Type':'volume','Name':'db','Protection':[]}]"));
    expect(STATUS_HEALTHY,
           "scheduled; no complete one is recorded, the next is in 3 hours\n"
           "          \"swarm snapshot ls\" also lists any from before a restore\n");
    expect(STATUS_HEALTHY, "one copy, no backup recorded\n");
    js_set(r.summary.body, "Backups", parse("{'State':'off'}"));
    expect(STATUS_HEALTHY, "one copy, no backup\n");
}

static void mounts_are_listed_and_only_those_with_data_count_as_unprotected(void **state)
{
    static const char *const items[] = {
        "{'Type':'bind','Name':'/data','Content':'empty','Services':['redis']}",
        "{'Type':'bind','Name':'/srv/logs','Content':'data','Declared':'disposable'}",
        "{'Type':'bind','Name':'/srv/db','Content':'unknown','Services':['db','dump']}",
        "{'Type':'bind','Name':'/pg','Content':'data','Ended':true,'Services':['pg']}",
    };

    (void)state;
    js_set(r.summary.body, "Data", parse("{'Items':[]}"));
    for (size_t i = 0; i < sizeof(items) / sizeof(items[0]); i++) {
        json_t *item = parse("%s", items[i]);

        js_set_str(item, "Hostname", "n");
        add(r.summary.body, "Data.Items", item);
    }
    expect(STATUS_HEALTHY,
           "Data      2 not protected, 2 empty or disposable:\n"
           "            n:/pg        not protected: bind mount of an ended task of pg\n"
           "            n:/srv/db    not protected: bind mount of db, dump; content unknown\n"
           "            n:/data      empty: bind mount of redis\n"
           "            n:/srv/logs  disposable: bind mount\n"
           "\n"
           "No problems, but 2 bind mounts are not protected.\n");
}

static size_t count_lines(size_t columns)
{
    size_t lines = 0;

    for (const char *s = sw_buf_str(&text); *s != '\0'; s += strcspn(s, "\n") + 1, lines++)
        assert_in_range(strcspn(s, "\n"), 0, columns);
    return lines;
}

static void text_is_bounded_unless_all_is_asked_for(void **state)
{
    char word[301] = "";

    (void)state;
    memset(word, 'x', sizeof(word) - 1);
    for (int i = 0; i < 300; i++) {
        add(r.problems.body, "Problems",
            parse("{'Severity':'warning','Summary':'S','Stack':'s%d','Detail':'%s','Remedy':'R'}",
                  i, word));
        add(r.problems.body, "Pending", parse("{'Summary':'S'}"));
        add(r.summary.body, "Services.Unconverged",
            parse("{'Name':'%s','Health':'degraded'}", word));
        add(r.summary.body, "Routes.Failing", parse("{'Name':'r','Problem':'%s'}", word));
        add(r.summary.body, "Data.Items", parse("{'Name':'v%d'}", i));
    }
    expect(STATUS_PROBLEMS, "and 292 more; see \"swarm status --all\"");
    assert_in_range(count_lines(100), 1, 50);
    assert_null(strstr(run(STATUS_PROBLEMS, true), " more;"));
    assert_non_null(strstr(sw_buf_str(&text), "v299 "));
}

static void remedies_are_left_out_until_all_problems_fit_the_screen(void **state)
{
    (void)state;
    for (int i = 1; i <= 6; i++)
        add(r.problems.body, "Problems",
            parse("{'Summary':'S%d','Detail':'D','Remedy':'R%d','Command':'c'}", i, i));
    add(r.problems.body, "Pending", parse("{'Summary':'P'}"));
    screen_lines = 33;
    expect(STATUS_PROBLEMS, "R6\n          $ c\nPENDING   P\n\n6 problems.\n");
    assert_int_equal(count_lines(100), 33);

    screen_lines = 25;
    expect(STATUS_PROBLEMS, "R2\n          $ c\n"
                            "ERROR     S3: D\nERROR     S4: D\nERROR     S5: D\nERROR     S6: D\n"
                            "PENDING   P\n\n"
                            "6 problems. For all remedies, run \"swarm status --all\".\n");
    assert_int_equal(count_lines(100), 25);

    screen_lines = 5;
    expect(STATUS_PROBLEMS, "R1\n          $ c\nERROR     S2: D\nERROR     S3: D\n");
    assert_non_null(strstr(run(STATUS_PROBLEMS, true), "R6\n"));
}

static void services_that_wait_for_one_node_get_their_advice_once(void **)
{
    SW_CLEANUP(sw_free_ptr) char *wait = sw_asprintf("waiting for volume %0300d; the advice", 0);
    const char *said;

    for (int i = 0; i < 8; i++) {
        json_t *problem = parse(i < 4 ? "{'Kind':'service-down','Severity':'error'}"
                                      : "{'Kind':'replicas-waiting','Severity':'warning',"
                                        "'Reason':'volume-down'}");

        js_set_str(problem, "ID", (char[]){ (char)('a' + i % 4), '\0' });
        js_set_str(problem, "Detail", wait);
        add(r.problems.body, "Problems", problem);
    }
    screen_lines = 24;
    said = run(STATUS_PROBLEMS, false);
    assert_null(strstr(said, "WARNING"));
    assert_non_null(strstr(said, "advice"));
    assert_null(strstr(strstr(said, "advice") + 1, "advice"));
    assert_non_null(strstr(said, "8 problems. For all remedies"));
    assert_non_null(strstr(run(STATUS_PROBLEMS, true), "WARNING"));
}

static void errors_are_not_cut_short(void **state)
{
    (void)state;
    screen_lines = 5;
    for (int i = 1; i <= 2; i++)
        add(r.problems.body, "Problems",
            parse("{'Severity':'error','Detail':'%0400d D%d','Remedy':'%0400d R'}", 0, i, 0));
    expect(STATUS_PROBLEMS, " D1\n");
    expect(STATUS_PROBLEMS, " R\n");
    expect(STATUS_PROBLEMS, " D2\n");
}

static void receivers_of_alerts_are_counted(void **state)
{
    (void)state;
    js_set(r.summary.body, "Alerts", parse("{'Webhooks':0,'Heartbeats':1}"));
    expect(STATUS_HEALTHY, "Alerts    no webhook, 1 heartbeat; see \"swarm alert add --help\"\n");
    js_set(r.summary.body, "Alerts", parse("{'Webhooks':2,'Heartbeats':0}"));
    expect(STATUS_HEALTHY, "Alerts    2 webhooks\n");
}

static void outdated_or_partial_state_is_never_healthy(void **state)
{
    (void)state;
    js_set(r.summary.body, "Data.IncompleteNodes", parse("['node2']"));
    expect(STATUS_INCOMPLETE, "UNKNOWN   Some volumes of node2");
    js_del(r.summary.body, "Data.IncompleteNodes");

    js_set_bool(r.problems.body, "Current", false);
    expect(STATUS_INCOMPLETE, "may be outdated");
    assert_false(js_bool(report, "Current"));

    fail_with(&r.problems, SW_E_UNAVAILABLE, "Error response from daemon: busy");
    expect(STATUS_INCOMPLETE, "UNKNOWN   The problems: busy\n");
    assert_null(js_get(report, "Problems"));
    assert_null(js_get(report, "Stacks.WithProblems"));
}

static void node_without_a_summary_says_why(void **state)
{
    static const char *const cases[][2] = {
        { "'LocalNodeState':'inactive'", "not part of a swarm" },
        { "'LocalNodeState':'locked'", "swarm unlock" },
        { "'LocalNodeState':'active'", "only a running manager knows it" },
        { "'LocalNodeState':'active','ControlAvailable':true,'Nodes':4", "page not found" },
    };

    (void)state;
    fail_with(&r.summary, SW_E_NOT_FOUND, "page not found");
    fail_with(&r.problems, SW_E_NOT_FOUND, "page not found");
    fail_with(&r.info, SW_E_UNAVAILABLE, "Cannot connect\nsecond line");
    expect(STATUS_INCOMPLETE, "UNKNOWN   The state of the cluster: Cannot connect\n");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_decref(r.info.body);
        r.info.body = parse("{'Name':'node4','Swarm':{%s}}", cases[i][0]);
        expect(STATUS_INCOMPLETE, cases[i][1]);
        expect(STATUS_INCOMPLETE, "This node node4: ");
    }
}

static void machine_without_a_daemon_or_context_is_advised_to_create_a_cluster(void **state)
{
    (void)state;
    json_decref(sw_steal(r.summary.body));
    json_decref(sw_steal(r.problems.body));
    fail_with(&r.info, SW_E_UNAVAILABLE, "Cannot connect");
    assert_null(strstr(run(STATUS_INCOMPLETE, false), "swarm init"));
    r.has_no_endpoint = true;
    expect(STATUS_INCOMPLETE, "\"swarm init USER@HOST...\"");
    expect(STATUS_INCOMPLETE, "doctor\".\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(healthy_cluster_is_shown_on_a_few_lines),
        TEST(stack_that_is_deploying_withdrawn_or_modified_is_no_problem),
        TEST(stack_that_does_not_survive_comes_first_with_its_cause_backup_and_command),
        TEST(problem_is_shown_with_its_remedy_and_its_stack),
        TEST(pending_conditions_and_unprotected_data_are_no_problem),
        TEST(service_without_a_working_task_is_never_called_well),
        TEST(restored_cluster_is_not_said_to_have_no_backup),
        TEST(mounts_are_listed_and_only_those_with_data_count_as_unprotected),
        TEST(text_is_bounded_unless_all_is_asked_for),
        TEST(remedies_are_left_out_until_all_problems_fit_the_screen),
        TEST(services_that_wait_for_one_node_get_their_advice_once),
        TEST(errors_are_not_cut_short),
        TEST(receivers_of_alerts_are_counted),
        TEST(outdated_or_partial_state_is_never_healthy),
        TEST(node_without_a_summary_says_why),
        TEST(machine_without_a_daemon_or_context_is_advised_to_create_a_cluster),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
