/* SPDX-License-Identifier: Apache-2.0
 * What the problems and "service why" say about diverged copies, and about tasks that wait for their data. */
#include "manager/backup/scheduled/policy/status.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/problems.h"
#include "manager/status/why/report.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/edit.h"
#include "tests/unit/manager/volume/machines.h"

#define DISPOSABLE                                                                                 \
    "if the service does not need the files in /data, run \"swarm service update --label-add "     \
    "swarm.mount./data=disposable db\""

static struct failures failures;
static struct problems *problems;
static json_t *found;

static void on_change(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg;
    failures_add(&failures, model->view, c);
    problems_note(problems, c);
}

static int watch(void **state)
{
    (void)machines_setup(state);
    failures = (struct failures){ 0 };
    problems = problems_new(m.view, &failures);
    m.watch = on_change;
    return 0;
}

static int unwatch(void **state)
{
    m.watch = NULL;
    json_decref(sw_steal(found));
    problems_free(problems);
    failures_fini(&failures);
    return machines_teardown(state);
}

/* Return: the error of the first problem of @kind, or "". */
static const char *problem(const char *kind)
{
    json_t *p;
    size_t i;

    elapse(6);
    assert_int_equal(problems_find(problems, m.now_ns / MODEL_MS(1), 0, &p), 0);
    if (p != NULL) {
        json_decref(found);
        found = p;
    }
    json_array_foreach(found, i, p)
    {
        if (strcmp(json_string_value(json_object_get(p, "kind")), kind) == 0)
            return json_string_value(json_object_get(p, "error"));
    }
    return "";
}

static void expect_part(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("no '%s' in '%s'", part, text);
}

/* Return: the report without the backslashes of JSON; valid until the next call. */
static const char *why(uint64_t service)
{
    static char result[4096];
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct why_report *r = why_report_new(m.view, &(struct why_options){ .service = service });
    struct sw_err err;
    size_t len = 0;

    while (why_report_step(r, m.now_ns, &text, &err) == WHY_MORE)
        continue;
    why_report_free(r);
    for (const char *c = sw_buf_str(&text); *c != '\0' && len < sizeof(result) - 1; c++) {
        if (*c != '\\')
            result[len++] = *c;
    }
    result[len] = '\0';
    return result;
}

static void set_label(uint64_t service, const char *key, const char *value)
{
    update(labeled(model_edit(&m, service), key, value));
}

static const char *note_of(uint64_t service, struct sw_buf *text)
{
    return diverged_task_note(m.view, view_task(m.view, model_in_slot(&m, service, 1)), text);
}

/* ---- diverged copies ---- */

static void diverged_copy_is_a_problem_until_a_user_decides(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const uint64_t db = deploy_db(NAMED, "new");

    (void)state;
    assert_string_equal(problem("volume"), "");
    switch_off(0);
    expect_part(problem("volume"), "bring the node back");
    expect_part(why(db), "its data is on n0, which is down\"");
    switch_on(0);
    assert_string_equal(
        problem("volume"),
        "it uses volume data on n1, without the data on n0; to switch to that copy, "
        "run \"swarm volume use n0/data\"; to keep the present copy, run \"swarm "
        "volume use n1/data\"");
    problems_reset(problems);
    expect_part(problem("volume"), "n0/data");
    expect_part(why(db), "swarm volume use n0/data");
    expect_part(note_of(db, &text), "its data is on n0, which is down; n0 is available now");
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_string_equal(problem("volume"), "");
    assert_null(note_of(db, &text));
}

static void copy_without_data_cannot_be_kept_yet(void **state)
{
    const uint64_t db = deploy_db(PROJECT, "new");

    (void)state;
    switch_off(0);
    expect_part(problem("volume"), "\"swarm volume use n1/data\" once it has data");
    task_writes(db, 1, "new rows");
    assert_null(strstr(problem("volume"), "once it has data"));
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_string_equal(problem("volume"), "");
}

static void chosen_empty_start_is_a_problem_only_when_the_data_returns(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);

    crowd(2);
    switch_off(0);
    assert_int_equal(use_copy(2, volume_of(kind_of(state)), NULL, true), 0);
    assert_runs(db, 1, 2, "");
    assert_string_equal(problem("volume"), "");
    switch_on(0);
    expect_part(problem("volume"), "without the data on n0; to switch to that copy");
    assert_runs(db, 1, 2, "");
}

static void empty_start_beside_available_data_is_no_problem_but_a_later_failover_is(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);
    const char *volume = volume_of(kind_of(state));

    set_availability(2, SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    assert_int_equal(use_copy(2, volume, NULL, true), SW_E_PRECONDITION);
    assert_int_equal(use_copy(1, volume, NULL, true), 0);
    switch_off(0);
    switch_on(0);
    assert_runs(db, 1, 1, "");
    assert_string_equal(problem("volume"), "");
    assert_string_equal(copy_state(0, volume), "diverged");

    assert_int_equal(use_copy(0, volume, NULL, false), 0);
    set_label(db, "swarm.lost-volume", "new");
    switch_off(0);
    expect_part(problem("volume"), "without the data on n0");
}

static void empty_start_is_on_the_chosen_node_even_if_that_has_rejected_the_task(void **)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    crowd(0);
    machines[0].rejects_tasks = true;
    end_task(db, 1, SWARM__V1__TASK_STATE__TASK_FAILED);
    elapse(6);
    delete_volume(0, "data", false);
    elapse(60);
    machines[0].rejects_tasks = false;
    assert_waits(db, 1, SW_REASON_VOLUME_MISSING, 0, "swarm volume use --empty");
    assert_int_equal(use_copy(0, "data", NULL, true), 0);
    elapse(60);
    assert_runs(db, 1, 0, "");
    assert_string_equal(problem("volume"), "");
}

static void lost_copy_is_a_problem_while_the_service_follows_the_volume(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");

    (void)state;
    switch_off(0);
    remove_node(0);
    assert_string_equal(problem("volume"), "");
    elapse(600);
    expect_part(problem("volume"),
                "data on n1, without the data that was on n0, which was removed");
    set_label(db, "swarm.follow-volume", "false");
    assert_string_equal(problem("volume"), "");
    set_label(db, "swarm.follow-volume", NULL);
    expect_part(problem("volume"), "n1/data");
    model_delete(&m, db);
    assert_string_equal(problem("volume"), "");
}

static void copy_that_holds_the_volume_is_a_problem_even_without_a_task(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    set_replicas(db, 0);
    assert_string_equal(problem("volume"), "");
    create_volume(2, "data", "import");
    assert_string_equal(problem("volume"), "it uses volume data on n0, but its tasks wait because "
                                           "of other data on n2; to switch to that copy, "
                                           "run \"swarm volume use n2/data\"; to keep the present "
                                           "copy, run \"swarm volume use n0/data\"");
    problems_reset(problems);
    expect_part(problem("volume"), "n2/data");
    expect_part(why(db), "swarm volume use n2/data");
    assert_int_equal(use_copy(0, "data", NULL, false), 0);
    assert_string_equal(problem("volume"), "");
}

static void late_write_is_a_problem_that_the_label_ends(void **state)
{
    const uint64_t db = deploy(service("db", 1, kind_of(state)));

    task_writes(db, 1, "early");
    machines[0].delays_reports = true;
    switch_off(0);
    machines[0].delays_reports = false;
    switch_on(0);
    expect_part(problem("volume"), "its tasks wait because of other data on n0");
    expect_part(problem("volume"), DISPOSABLE);
    set_label(db, "swarm.mount./data", "disposable");
    assert_string_equal(problem("volume"), "");
    assert_int_not_equal(runs_on(db, 1), NOWHERE);
}

/* 1.9 let a service leave a copy that another one continued to use. */
static void advice_for_separate_copies_keeps_the_other_service_on_its_data(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    const uint64_t web = deploy(service("web", 1, NAMED));
    const struct volume_slot slot = { "web", 1 };
    Swarm__V1__Volume *record;
    Swarm__V1__VolumeCopy *own;
    struct txn *x;

    (void)state;
    set_replicas(web, 0);
    x = model_begin(&m);
    record = txn_edit(x, view_object(m.view, volume_record(m.view, "data")->meta->key));
    own = volume_edit_add_copy(record, view_node(m.view, n[1]), m.now_ns);
    own->has_data = true;
    own->token = 5;
    volume_edit_bind(volume_copy_on(record, n[0]), own, slot);
    volume_edit_depart(volume_copy_on(record, n[0]), slot, m.now_ns);
    model_commit(&m, x);
    create_volume(1, "data", "own");
    expect_part(problem("volume"), "run \"swarm volume use --from n1 n0/data\"; to keep the "
                                   "present copy, run \"swarm volume use n1/data\"");
    assert_int_equal(use_copy(1, "data", NULL, false), 0);
    assert_string_equal(problem("volume"), "");
    assert_runs(db, 1, 0, "rows");
}

/* ---- waits ---- */

static void waiting_task_names_the_node_the_command_and_the_other_copies(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    switch_off(0);
    expect_part(problem("waiting"), "waiting for volume data: it is on n0, which is down");
    expect_part(problem("waiting"),
                "; bring that node back if you can; no backups are scheduled; as a last resort, to "
                "start without the data, run \"swarm volume use --empty ");
    assert_null(strstr(problem("waiting"), "disposable"));
    expect_part(problem("service-down"), "0 of 1 tasks running: waiting for volume data");
    assert_string_equal(problem("volume"), "");
    expect_part(why(db), "the task's data is on n0");
    expect_part(why(db), "swarm volume import");
    expect_part(why(db), "both lack the later writes");
    create_volume(1, "data", "");
    remove_node(0);
    expect_part(why(db), "no node has the task's data; this node has another copy of volume data");
    expect_part(why(db), "other copies: n1 (unused)");
    expect_part(why(db), "\"swarm volume use n1/data\", which leaves the current data behind");
}

static void restore_is_advised_before_an_empty_start_also_for_a_removed_node(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SnapshotNode *saved = pb_new(&swarm__v1__snapshot_node__descriptor);
    Swarm__V1__SnapshotVolume *volume = backup_node_add(saved, "data");
    const char *restore = "if you can; to restore its backup of 2096-10-02T07:06:40Z, run \"swarm "
                          "volume restore --lost-node n0\"; as a last resort";
    struct txn *x;

    (void)state;
    (void)deploy_db(NAMED, NULL);
    volume->saved_ns = MODEL_S(4000000000) + 1;
    volume->copy_id = volume_copy_on(volume_record(m.view, "data"), n[0])->id;
    (void)resource_create(x = model_begin(&m), RESOURCE_BACKUP_VOLUME,
                          view_object(m.view, n[0])->id, saved);
    model_commit(&m, x);
    switch_off(0);
    expect_part(problem("waiting"), restore);
    remove_node(0);
    expect_part(problem("waiting"), "let that machine join again");
    expect_part(problem("waiting"), restore);
}

static void written_cache_waits_and_names_the_label_that_frees_it(void **state)
{
    const uint64_t db = deploy_db(kind_of(state), NULL);

    switch_off(0);
    expect_part(problem("waiting"), "it is on n0, which is down");
    expect_part(problem("waiting"), DISPOSABLE);
    expect_part(why(db), DISPOSABLE);
    expect_part(problem("waiting"), "; it then starts without those files; as a last resort");
    expect_part(problem("service-down"), DISPOSABLE);
    set_label(db, "swarm.mount./data", "disposable");
    assert_int_equal(runs_on(db, 1), 1);
    assert_string_equal(problem("waiting"), "");
    assert_string_equal(problem("volume"), "");
}

static void label_is_not_advised_if_a_named_volume_ties_the_task_too(void **state)
{
    const uint64_t db = deploy(with(service("db", 1, BIND), NAMED, "log"));

    (void)state;
    task_writes(db, 1, "rows");
    elapse(1);
    switch_off(0);
    expect_part(problem("waiting"), "it is on n0, which is down");
    assert_null(strstr(problem("waiting"), "disposable"));
    assert_null(strstr(why(db), "disposable"));
}

static void advice_has_each_path_in_a_form_that_a_shell_accepts(void **state)
{
    const uint64_t db = deploy_db(BIND, NULL);
    Swarm__V1__Service *s;

    (void)state;
    switch_off(0);
    s = labeled(with(model_edit(&m, db), BIND, "my $cache"), "com.docker.stack.namespace", "app");
    update(s);
    expect_part(problem("waiting"), "files in /data and /my $cache, run \"swarm service update "
                                    "--label-add swarm.mount./data=disposable "
                                    "--label-add 'swarm.mount./my $cache=disposable' db\", and add "
                                    "that to deploy.labels in its stack file");
    update(with(model_edit(&m, db), BIND, "it's"));
    assert_null(strstr(problem("waiting"), "disposable"));
}

static void why_knows_that_a_new_leader_waits_again(void **state)
{
    const uint64_t db = deploy_db(NAMED, "10m");

    (void)state;
    switch_off(0);
    m.now_ns += MODEL_S(3600);
    model_new_leader(&m);
    elapse(6);
    expect_part(why(db), "the task's data is on n0");
}

static void new_leader_adds_the_code_to_a_wait_that_1_9_has_explained(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);
    uint64_t since_ns;
    struct txn *x;

    (void)state;
    switch_off(0);
    since_ns = task(db, 1)->status->applied_ns;
    x = model_begin(&m);
    txn_edit_task(x, view_task(m.view, model_in_slot(&m, db, 1)))->status->reason = 0;
    model_commit(&m, x);
    model_new_leader(&m);
    elapse(6);
    assert_int_equal(task(db, 1)->status->reason, SW_REASON_VOLUME_DOWN);
    assert_int_equal(task(db, 1)->status->applied_ns, since_ns);
}

static void new_task_of_the_only_replica_fits_only_where_its_data_is(void **state)
{
    const uint64_t db = deploy_db(NAMED, NULL);

    (void)state;
    expect_part(why(db), "\"TotalNodes\":3,\"AcceptingNodes\":1");
    expect_part(why(db), "the task's data is on n0");
    expect_part(why(db), "\"Notes\":[]");
    set_replicas(db, 2);
    expect_part(why(db), "\"AcceptingNodes\":1");
}

static void new_task_fits_anywhere_if_it_is_spread_or_nothing_is_written(void **state)
{
    (void)state;
    expect_part(why(deploy(service("web", 1, BIND))), "\"AcceptingNodes\":3");
    expect_part(why(deploy(one_per_node(service("db", 1, NAMED)))), "\"AcceptingNodes\":2");
}

#define W(fn) cmocka_unit_test_setup_teardown(fn, watch, unwatch)
#undef WITH
#define WITH(k, fn) cmocka_unit_test_prestate_setup_teardown(fn, watch, unwatch, &(enum kind){ k })

int main(void)
{
    const struct CMUnitTest tests[] = {
        W(diverged_copy_is_a_problem_until_a_user_decides),
        W(copy_without_data_cannot_be_kept_yet),
        ALL_KINDS(chosen_empty_start_is_a_problem_only_when_the_data_returns),
        ALL_KINDS(empty_start_beside_available_data_is_no_problem_but_a_later_failover_is),
        W(empty_start_is_on_the_chosen_node_even_if_that_has_rejected_the_task),
        W(lost_copy_is_a_problem_while_the_service_follows_the_volume),
        W(copy_that_holds_the_volume_is_a_problem_even_without_a_task),
        LATE_KINDS(late_write_is_a_problem_that_the_label_ends),
        W(advice_for_separate_copies_keeps_the_other_service_on_its_data),
        W(waiting_task_names_the_node_the_command_and_the_other_copies),
        W(restore_is_advised_before_an_empty_start_also_for_a_removed_node),
        LATE_KINDS(written_cache_waits_and_names_the_label_that_frees_it),
        W(label_is_not_advised_if_a_named_volume_ties_the_task_too),
        W(advice_has_each_path_in_a_form_that_a_shell_accepts),
        W(why_knows_that_a_new_leader_waits_again),
        W(new_leader_adds_the_code_to_a_wait_that_1_9_has_explained),
        W(new_task_of_the_only_replica_fits_only_where_its_data_is),
        W(new_task_fits_anywhere_if_it_is_spread_or_nothing_is_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
