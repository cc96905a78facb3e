/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "cli/provision/reboot.h"

static struct reboot_cluster c;
static struct reboot_before before;
static struct strv warnings;
static struct sw_err err;

#define assert_says(call, result, text)                                                            \
    do {                                                                                           \
        assert_int_equal(call, result);                                                            \
        if (strstr(err.msg, text) == NULL)                                                         \
            fail_msg("%s", err.msg);                                                               \
    } while (0)

/* @text has single quotes for double ones. */
static void load(json_t **to, const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_decref(*to);
    *to = json_loads(copy, 0, NULL);
    assert_non_null(*to);
}

/* The nodes have the IDs and hostnames a, b, c and d. All but d are managers, and a leads. */
static json_t *node(char id)
{
    return json_array_get(c.nodes, (size_t)(id - 'a'));
}

static int setup(void **state)
{
    (void)state;
    c.nodes = json_array();
    for (char id[2] = "a"; id[0] <= 'd'; id[0]++) {
        json_t *n = json_pack("{s:s}", "ID", id);

        js_set_str(n, "Description.Hostname", id);
        js_set_str(n, "Spec.Availability", "active");
        js_set_str(n, "Spec.Role", id[0] != 'd' ? "manager" : "worker");
        js_set_str(n, "Status.State", "ready");
        js_set_str(n, "Status.BootID", id);
        if (id[0] != 'd')
            js_set_str(n, "ManagerStatus.Reachability", "reachable");
        json_array_append_new(c.nodes, n);
    }
    js_set_bool(node('a'), "ManagerStatus.Leader", true);
    return 0;
}

static int teardown(void **state)
{
    json_t *all[] = { c.nodes,   c.volumes,   c.moves, c.restores,
                      c.backups, c.addresses, c.https, c.tasks };

    (void)state;
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++)
        json_decref(all[i]);
    c = (struct reboot_cluster){ 0 };
    reboot_before_fini(&before);
    strv_fini(&warnings);
    warnings = (struct strv){ 0 };
    return 0;
}

static int allowed(char id)
{
    return reboot_check_allowed(&c, node(id), &warnings, &err);
}

static int prepared(char id)
{
    return reboot_check_prepared(&c, node(id), &before, &err);
}

static int serving(char id)
{
    return reboot_check_serving(&c, node(id), &before, &err);
}

static void plan(char id, const char *stage)
{
    reboot_before_fini(&before);
    reboot_before_init(&before, &c, node(id));
    js_set_str(node(id), "Reboot.Stage", stage);
    js_set_str(node(id), "Reboot.BootID", before.boot_id);
}

static void assert_order(const char *local_boot_id, const char *expected)
{
    SW_CLEANUP(strv_fini) struct strv pending = { 0 };
    char order[5] = "";

    for (char id[2] = "a"; id[0] <= 'd'; id[0]++)
        strv_add(&pending, id);
    for (size_t i = 0; i < 4; i++) {
        const char *id = js_str(reboot_next(c.nodes, &pending, local_boot_id), "ID");

        order[i] = id[0];
        strv_remove(&pending, sw_strs_index(&pending, id));
    }
    assert_string_equal(order, expected);
    assert_null(reboot_next(c.nodes, &pending, local_boot_id));
}

static void leader_is_last_unless_the_command_runs_on_another_node(void **state)
{
    (void)state;
    assert_order("", "dbca");
    assert_order("d", "bcad");
    plan('c', "preparing");
    assert_order("laptop", "cdba");
    assert_order("c", "dbac");
}

static void quorum_that_can_be_kept_is_kept(void **state)
{
    (void)state;
    assert_int_equal(allowed('a'), 0);
    js_set_str(node('c'), "ManagerStatus.Reachability", "unreachable");
    assert_says(allowed('a'), SW_E_PRECONDITION, "repair or demote c first");
    assert_int_equal(allowed('d'), 0);
    assert_int_equal(warnings.n, 0);
    js_del(node('c'), "ManagerStatus");
    assert_int_equal(allowed('a'), 0);
    js_del(node('b'), "ManagerStatus");
    assert_int_equal(allowed('a'), 0);
    assert_int_equal(warnings.n, 2);
    assert_non_null(strstr(warnings.v[0], "one of only two managers"));
    assert_non_null(strstr(warnings.v[1], "the only manager"));
}

static void node_with_the_only_running_proxy_gets_a_warning(void **state)
{
    (void)state;
    load(&c.https,
         "{'Proxies':[{'NodeID':'a','State':'serving'},{'NodeID':'b','State':'updating'}]}");
    assert_int_equal(allowed('a'), 0);
    js_set_str(json_array_get(js_get(c.https, "Proxies"), 1), "State", "starting");
    assert_int_equal(allowed('b'), 0);
    assert_int_equal(allowed('d'), 0);
    assert_int_equal(warnings.n, 0);
    assert_int_equal(allowed('a'), 0);
    assert_int_equal(warnings.n, 1);
    assert_non_null(strstr(warnings.v[0], "the only running HTTPS proxy"));
    assert_non_null(strstr(warnings.v[0], "give a worker the label"));
}

static void label_is_not_advised_without_a_worker_that_could_add_a_proxy(void **state)
{
    (void)state;
    load(&c.https, "{'Proxies':[{'NodeID':'d','State':'serving'}]}");
    assert_int_equal(allowed('d'), 0);
    load(&c.https, "{'Proxies':[{'NodeID':'a','State':'serving'}]}");
    js_set_str(node('d'), "Spec.Availability", "drain");
    assert_int_equal(allowed('a'), 0);
    json_array_remove(c.nodes, 3);
    assert_int_equal(allowed('a'), 0);
    assert_int_equal(warnings.n, 3);
    for (size_t i = 0; i < warnings.n; i++)
        assert_null(strstr(warnings.v[i], "worker"));
}

static void node_that_is_down_or_has_no_boot_id_is_refused(void **state)
{
    (void)state;
    js_del(node('d'), "Status.BootID");
    assert_says(allowed('d'), SW_E_PRECONDITION, "its boot ID is not known");
    js_set_str(node('d'), "Status.State", "down");
    assert_says(allowed('d'), SW_E_PRECONDITION,
                "\"down\": repair or remove it, or name only the other nodes");
    js_set_str(node('c'), "Status.State", "down");
    assert_says(allowed('c'), SW_E_PRECONDITION, "name only the workers");
}

#define VOLUME                                                                                     \
    "[{'Name':'db','State':'protected','Primary':{'NodeID':'b'},'Standby':{'NodeID':'c'}}]"

static void kernel_without_drbd_is_refused_only_where_a_copy_is(void **state)
{
    (void)state;
    load(&c.volumes, VOLUME);
    assert_int_equal(allowed('c'), 0);
    assert_non_null(strstr(warnings.v[0], "it is not known"));
    for (const char *id = "ab"; *id != '\0'; id++) {
        js_set_bool(node(*id), "Description.Software.NextKernelDRBD", false);
        js_set_str(node(*id), "Description.Software.NextKernel", "6.8.0");
    }
    assert_int_equal(allowed('a'), 0);
    assert_says(allowed('b'), SW_E_PRECONDITION, "its next kernel 6.8.0 has no module drbd");
    js_set_bool(node('b'), "Description.Software.NextKernelDRBD", true);
    assert_int_equal(allowed('b'), 0);
    assert_int_equal(warnings.n, 1);
}

static void primary_whose_standby_is_paused_is_refused(void **state)
{
    (void)state;
    load(&c.volumes, VOLUME);
    js_set_str(node('c'), "Spec.Availability", "pause");
    assert_says(allowed('b'), SW_E_PRECONDITION, "make c active");
    assert_int_equal(allowed('c'), 0);
}

static void both_nodes_of_an_unverified_volume_wait_for_the_comparison(void **state)
{
    (void)state;
    load(&c.volumes, VOLUME);
    js_set_str(json_array_get(c.volumes, 0), "State", "unverified");
    assert_says(reboot_check_idle(&c, node('b'), NULL, &err), REBOOT_PENDING, "db is unverified");
    assert_says(reboot_check_idle(&c, node('c'), NULL, &err), REBOOT_PENDING, "db is unverified");
    assert_int_equal(reboot_check_idle(&c, node('d'), NULL, &err), 0);
    plan('b', "prepared");
    assert_says(prepared('b'), REBOOT_PENDING, "db is unverified");
}

static void backups_restores_moves_and_other_reboots_are_waited_for(void **state)
{
    (void)state;
    plan('b', "prepared");
    load(&c.backups, "{'State':'running'}");
    load(&c.restores, "[{'Stage':'failed'},{'Stage':'restoring'}]");
    load(&c.moves, "[{'Stage':'aborted'},{'Stage':'copying','Volumes':['files']}]");
    assert_says(reboot_check_idle(&c, node('d'), NULL, &err), REBOOT_PENDING, "node b is being");
    assert_says(prepared('b'), REBOOT_PENDING, "a backup is running");
    load(&c.backups, "{'State':'scheduled'}");
    assert_says(prepared('b'), REBOOT_PENDING, "being restored");
    json_array_remove(c.restores, 1);
    assert_says(prepared('b'), REBOOT_PENDING, "volume files is being moved");
    json_array_remove(c.moves, 1);
    assert_int_equal(prepared('b'), 0);
}

static void node_is_prepared_when_it_has_handed_everything_over(void **state)
{
    (void)state;
    load(&c.volumes, "[{'Name':'db','Primary':{'NodeID':'a'},'MoveError':'it is busy'},"
                     "{'Name':'pinned','Primary':{'NodeID':'a'},'StaysForReboot':true}]");
    load(&c.addresses, "[{'Address':'192.0.2.1','State':'active','Holder':{'NodeID':'a'}},"
                       "{'State':'active','Holder':{'NodeID':'a'},'Problem':'no other node'}]");
    plan('a', "preparing");
    assert_says(prepared('a'), REBOOT_PENDING, "tasks are moving");
    js_set_str(node('a'), "Reboot.Stage", "prepared");
    assert_says(prepared('a'), REBOOT_PENDING, "still the leader");
    js_del(node('a'), "ManagerStatus.Leader");
    assert_says(prepared('a'), REBOOT_PENDING, "volume db has not been handed over: it is busy");
    js_set_str(json_array_get(c.volumes, 0), "Primary.NodeID", "b");
    assert_says(prepared('a'), REBOOT_PENDING, "address 192.0.2.1");
    js_set_str(json_array_get(c.addresses, 0), "Holder.NodeID", "b");
    js_set_str(json_array_get(c.addresses, 0), "State", "pending");
    assert_says(prepared('a'), REBOOT_PENDING, "address 192.0.2.1");
    js_set_str(json_array_get(c.addresses, 0), "State", "active");
    assert_int_equal(prepared('a'), 0);
    js_set_str(node('a'), "Reboot.Error", "task web.1 could not be started");
    assert_says(prepared('a'), SW_E_PRECONDITION, "task web.1");
    js_del(node('a'), "Reboot");
    assert_says(prepared('a'), SW_E_PRECONDITION, "canceled");
}

#define TASK(service, node, desired, state)                                                        \
    "{'ID':'" service "','ServiceID':'" service "','Slot':1,'NodeID':'" node                       \
    "','DesiredState':'" desired "','Status':{'State':'" state "'}}"

static void jobs_and_replacements_are_waited_for_but_not_tasks_without_a_node(void **state)
{
    (void)state;
    load(&c.tasks, "[" TASK("db", "d", "running", "running") "]");
    plan('d', "prepared");
    load(&c.tasks, "[{'NodeID':'d','JobIteration':{},'Status':{'State':'running'}}]");
    assert_says(prepared('d'), REBOOT_PENDING, "of a job is running");
    load(&c.tasks, "[" TASK("db", "d", "shutdown", "running") "]");
    assert_says(prepared('d'), REBOOT_PENDING, "tasks are stopping");
    load(&c.tasks, "[" TASK("db", "b", "running", "starting") "]");
    assert_says(prepared('d'), REBOOT_PENDING, "task db is starting");
    load(&c.tasks, "[" TASK("db", "", "ready", "pending") "]");
    assert_int_equal(prepared('d'), 0);
}

static void update_that_waits_for_a_dependency_is_no_replacement(void **state)
{
    (void)state;
    load(&c.tasks,
         "[" TASK("web", "d", "running", "running") "," TASK("web", "b", "ready", "ready") "]");
    js_set_str(json_array_get(c.tasks, 1), "Status.Err", "waiting for service migrate to complete");
    js_set_str(json_array_get(c.tasks, 1), "Status.Reason", "dependency");
    plan('d', "prepared");
    assert_int_equal(prepared('d'), 0);
    json_array_remove(c.tasks, 0);
    assert_says(prepared('d'), REBOOT_PENDING, "waiting for service migrate");
}

static void only_a_new_boot_id_counts_as_a_reboot(void **state)
{
    (void)state;
    plan('b', "stopping");
    assert_false(reboot_is_under_way(node('b')));
    assert_says(serving('b'), REBOOT_PENDING, "has not shut down");
    js_set_str(node('b'), "Status.State", "down");
    assert_true(reboot_is_under_way(node('b')));
    assert_says(serving('b'), REBOOT_PENDING, "has not returned");
    js_set_str(node('b'), "Status.State", "ready");
    js_del(node('b'), "Reboot");
    assert_says(serving('b'), SW_E_PRECONDITION, "its boot ID is unchanged");
    js_set_str(node('b'), "Status.BootID", "new");
    js_set_str(node('b'), "ManagerStatus.Reachability", "unreachable");
    assert_says(serving('b'), REBOOT_PENDING, "does not reach its manager");
    js_set_str(node('b'), "ManagerStatus.Reachability", "reachable");
    assert_int_equal(serving('b'), 0);
}

static void what_worked_before_must_work_again(void **state)
{
    (void)state;
    load(&c.tasks,
         "[" TASK("db", "d", "running", "running") "," TASK("bad", "d", "ready", "ready") "]");
    load(&c.https, "{'Nodes':[{'NodeID':'d','Ports':'serving'}],'Proxies':[{'NodeID':'d','State':'"
                   "serving'}]}");
    plan('d', "returned");
    js_set_str(node('d'), "Status.BootID", "new");
    load(&c.https, "{'Nodes':[{'NodeID':'d','Ports':'unknown'}],'Proxies':[{'NodeID':'d','State':'"
                   "starting'}]}");
    assert_true(js_bool(before.slots, "db.1") && !js_bool(before.slots, "bad.1"));
    strcpy(c.waiting, "service db: 0 of 1 tasks running");
    assert_says(serving('d'), REBOOT_PENDING, "service db: 0 of 1");
    c.waiting[0] = '\0';
    assert_says(serving('d'), REBOOT_PENDING, "its proxy");
    js_del(c.https, "Proxies");
    assert_says(serving('d'), REBOOT_PENDING, "ports 80 and 443");
    js_set_bool(json_array_get(js_get(c.https, "Nodes"), 0), "Checked", false);
    assert_int_equal(serving('d'), 0);

    /* A later run does not know what has worked, and compares with the boot ID of the record. */
    reboot_before_fini(&before);
    reboot_before_init(&before, &c, node('d'));
    assert_string_equal(before.boot_id, "d");
    assert_true(js_bool(before.slots, "bad.1"));
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(leader_is_last_unless_the_command_runs_on_another_node),
        T(quorum_that_can_be_kept_is_kept),
        T(node_with_the_only_running_proxy_gets_a_warning),
        T(label_is_not_advised_without_a_worker_that_could_add_a_proxy),
        T(node_that_is_down_or_has_no_boot_id_is_refused),
        T(kernel_without_drbd_is_refused_only_where_a_copy_is),
        T(primary_whose_standby_is_paused_is_refused),
        T(both_nodes_of_an_unverified_volume_wait_for_the_comparison),
        T(backups_restores_moves_and_other_reboots_are_waited_for),
        T(node_is_prepared_when_it_has_handed_everything_over),
        T(jobs_and_replacements_are_waited_for_but_not_tasks_without_a_node),
        T(update_that_waits_for_a_dependency_is_no_replacement),
        T(only_a_new_boot_id_counts_as_a_reboot),
        T(what_worked_before_must_work_again),
    };

    js_setup();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
