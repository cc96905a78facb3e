/* SPDX-License-Identifier: Apache-2.0
 * Paths of the host, which a task awaits with swarm.lost-volume and otherwise prefers. */
#include "manager/status/problems/diverged.h"
#include "manager/storage/use/use.h"
#include "manager/volume/folder.h"
#include "manager/volume/restored.h"
#include "manager/volume/tracker.h"
#include "tests/unit/manager/volume/fixture.h"

#define PATH "/srv/db"

static Swarm__V1__Mount *last_mount(Swarm__V1__Service *s)
{
    return s->spec->task->container->mounts[s->spec->task->container->n_mounts - 1];
}

static Swarm__V1__Service *binding(Swarm__V1__Service *s, const char *path, const char *policy)
{
    Swarm__V1__Mount *mount = last_mount(mounting(s, path));

    mount->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&mount->target, "/folder");
    build_label(s, "swarm.lost-volume", policy);
    return s;
}

static uint64_t start(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&m, VIEW_SERVICE, s);

    run();
    return key;
}

static uint64_t folder_db(const char *policy)
{
    return start(binding(build_service("db", 1), PATH, policy));
}

/* Any task that is free to choose now avoids n0. */
static void fill_n0(void)
{
    Swarm__V1__Service *s = build_service("other", 3);

    build_constraint(s, "node.hostname==n0");
    (void)start(s);
}

static void update(uint64_t service, const char *image, const char *policy)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    if (image != NULL)
        build_image(s, image);
    build_label(s, "swarm.lost-volume", policy);
    model_update(&m, s);
    run();
    pass(30);
}

static const char *use_folder(uint64_t node, const char *path)
{
    static struct sw_err err;
    const struct volume_use_request request = { path, node, NULL, m.now_ns };
    struct txn *x = model_begin(&m);

    if (volume_use(m.view, &request, x, NULL, &err) < 0) {
        txn_free(x);
        return err.msg;
    }
    model_commit(&m, x);
    run();
    return "";
}

static const char *folder_on(uint64_t node)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(m.view, PATH), node);

    return copy != NULL ? volume_copy_state(copy) : "none";
}

static void report_folder(uint64_t node, Swarm__V1__MountContent content, bool remote)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);
    Swarm__V1__NodeMount *mount = pb_new(&swarm__v1__node_mount__descriptor);

    mount->host_path = sw_strdup(PATH "/");
    mount->content = content;
    mount->remote = remote;
    pb_add(&d->n_mounts, &d->mounts, mount);
    model_commit(&m, x);
    run();
}

static bool is_held(uint64_t service)
{
    return folder_holds_task(m.view, view_task(m.view, model_in_slot(&m, service, 1)));
}

static void slot_stays_through_an_update_scaling_and_a_new_deploy(void **state)
{
    uint64_t db = folder_db("wait");

    (void)state;
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_true(is_held(db));
    fill_n0();
    update(db, "next", "wait");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(task(db, 1)->volume->note, "placed on n0, which has folder " PATH);
    assert_string_equal(task(db, 1)->volume->expected, "");
    assert_false(task(db, 1)->volume->claims[0]->must_exist);
    scale(db, 0);
    model_new_leader(&m);
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, n[0]);
    model_delete(&m, db);
    pass(7 * 86400);
    assert_int_equal(task(start(binding(build_service("renamed", 1), PATH "//", "wait")), 1)->node,
                     n[0]);
}

static void task_waits_for_its_node_until_a_user_chooses_another(void **state)
{
    uint64_t db = folder_db("wait");

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(86400);
    assert_string_equal(
        task(db, 1)->status->err,
        "waiting for folder " PATH ": it is on n0, which is down "
        "(swarm.lost-volume=wait); to run elsewhere, stop the service, copy the folder to another "
        "node and run \"swarm volume use NODE/" PATH "\"");
    model_node_remove(&m, n[0]);
    (void)join("n0"); /* a hostname proves nothing */
    pass(86400);
    assert_int_equal(task(db, 1)->node, 0);
    assert_string_equal(use_folder(n[2], "/srv/typo"), "no service keeps data in folder /srv/typo");
    assert_string_equal(use_folder(n[2], PATH), "");
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_false(task(db, 1)->volume->left);
}

static void duration_ends_the_wait_and_the_folder_diverges(void **state)
{
    uint64_t db = folder_db("5m");
    uint64_t second;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(240);
    assert_int_equal(task(db, 1)->node, 0);
    pass(120);
    second = task(db, 1)->node;
    assert_string_equal(task(db, 1)->volume->note,
                        "started with another folder " PATH ": its data is on n0, which is down");
    set_state(n[0], NODE_STATE(READY));
    assert_string_equal(folder_on(n[0]), "diverged");
    assert_string_equal(use_folder(n[0], PATH), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(folder_on(second), "outdated");
}

static void label_that_comes_with_an_update_keeps_the_slot_where_it_runs(void **state)
{
    uint64_t db = folder_db(NULL);

    (void)state;
    fill_n0();
    update(db, "next", "wait");
    assert_int_equal(task(db, 1)->node, n[0]);
}

static void label_on_a_stopped_slot_finds_its_last_run(void **state)
{
    uint64_t db = folder_db(NULL);
    uint64_t last;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(60);
    last = task(db, 1)->node;
    for (size_t i = 1; i < 3; i++)
        model_node_state(&m, n[i], NODE_STATE(DOWN));
    pass(60);
    update(db, NULL, "wait");
    set_state(n[0], NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, 0);
    set_state(last, NODE_STATE(READY));
    assert_int_equal(task(db, 1)->node, last);
}

static void run_elsewhere_without_the_label_is_kept_and_reported(void **state)
{
    uint64_t db = folder_db("wait");
    uint64_t key;

    (void)state;
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_PAUSE);
    update(db, "next", NULL);
    key = model_in_slot(&m, db, 1);
    assert_int_not_equal(task(db, 1)->node, n[0]);
    update(db, NULL, "wait");
    assert_int_equal(model_in_slot(&m, db, 1), key);
    assert_string_equal(folder_on(task(db, 1)->node), "current");
    assert_string_equal(folder_on(n[0]), "diverged");
}

static void other_mounts_and_labels_do_not_hold_a_task(void **state)
{
    Swarm__V1__Service *s[] = {
        binding(build_service("b", 1), "/var/run/docker.sock", "wait"),
        binding(build_service("c", 1), PATH, "wait"),
        binding(build_service("d", 1), PATH, "wait"),
        binding(build_service("e", 1), PATH, "wait"),
        binding(build_service("f", 1), PATH, "wait"),
        binding(build_service("g", 1), "/srv/{{.Task.ID}}", "wait"),
    };

    (void)state;
    last_mount(s[1])->read_only = true;
    build_label(s[2], "swarm.mount./folder", "shared");
    build_label(s[3], "swarm.mount./folder", "disposable");
    build_label(s[4], "swarm.follow-volume", "false");
    for (size_t i = 0; i < sizeof(s) / sizeof(s[0]); i++)
        assert_false(is_held(start(s[i])));
    (void)start(binding(build_global("h"), PATH, "wait"));
    assert_int_equal(view_count(m.view, VIEW_VOLUME), 0);
}

static void folder_on_a_network_file_system_does_not_hold_a_task(void **state)
{
    uint64_t db = folder_db("wait");

    (void)state;
    report_folder(n[0], SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA, true);
    assert_false(is_held(db));
    set_state(n[0], NODE_STATE(DOWN));
    pass(60);
    assert_int_not_equal(task(db, 1)->node, 0);
    assert_false(task(db, 1)->volume->left);
}

static void reported_data_is_used_if_nothing_is_recorded(void **state)
{
    (void)state;
    report_folder(n[1], SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY, false);
    report_folder(n[2], SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA, false);
    assert_int_equal(task(folder_db("wait"), 1)->node, n[2]);
}

static void replicas_spread_and_each_keeps_its_node(void **state)
{
    uint64_t db = start(binding(mounting(build_service("db", 3), "d{{.Task.Slot}}"), PATH, "wait"));
    uint64_t nodes[3];

    (void)state;
    for (uint64_t i = 0; i < 3; i++)
        nodes[i] = task(db, i + 1)->node;
    assert_true(nodes[0] != nodes[1] && nodes[1] != nodes[2] && nodes[0] != nodes[2]);
    scale(db, 0);
    fill_n0();
    scale(db, 3);
    for (uint64_t i = 0; i < 3; i++)
        assert_int_equal(task(db, i + 1)->node, nodes[i]);
}

static void job_returns_to_its_folder(void **state)
{
    uint64_t job = start(binding(build_job("job", 1, 1), PATH, "wait"));

    (void)state;
    assert_int_equal(task(job, 0)->node, n[0]);
    model_delete(&m, job);
    fill_n0();
    assert_int_equal(task(start(binding(build_job("job", 1, 1), PATH, "wait")), 0)->node, n[0]);
}

static void volume_may_move_once_the_folder_has_been_chosen_there(void **state)
{
    uint64_t db = start(binding(mounting(build_service("db", 1), "data"), PATH, "wait"));
    struct sw_err err;

    (void)state;
    assert_int_equal(folder_check_move(m.view, view_service(m.view, db), 1, n[1], &err),
                     SW_E_PRECONDITION);
    assert_non_null(strstr(err.msg, "folder " PATH " on n0"));
    assert_string_equal(use_folder(n[1], PATH), "");
    assert_int_equal(task(db, 1)->node, 0);
    assert_non_null(strstr(task(db, 1)->status->err, "run \"swarm volume move\""));
    assert_int_equal(folder_check_move(m.view, view_service(m.view, db), 1, n[1], &err), 0);
    report(n[1], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(task(db, 1)->node, n[1]);
}

static void choice_of_a_diverged_volume_includes_the_folder(void **state)
{
    uint64_t db = start(binding(mounting(build_service("db", 1), "data"), PATH, "1m"));

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    pass(120);
    set_state(n[0], NODE_STATE(READY));
    assert_string_equal(use(n[0], NULL), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(folder_on(n[0]), "current");
}

static void rename_that_is_undone_gives_no_service_a_folder_of_its_own(void **state)
{
    Swarm__V1__Service *again = binding(build_service("db", 1), PATH, "wait");
    uint64_t renamed;

    (void)state;
    model_delete(&m, folder_db("wait"));
    renamed = start(on_n2(binding(build_service("renamed", 1), PATH, "wait")));
    assert_int_equal(task(renamed, 1)->node, 0);
    again->renamed_from = sw_malloc(sizeof(renamed));
    again->renamed_from[again->n_renamed_from++] = renamed;
    (void)start(again);
    model_new_leader(&m);
    pass(60);
    assert_int_equal(task(renamed, 1)->node, 0);
}

static void renamed_service_stays_with_its_folder_on_a_drained_node(void **state)
{
    Swarm__V1__Service *old = binding(build_service("db", 1), PATH, "1m");
    Swarm__V1__Service *next = binding(build_service("renamed", 1), PATH, "1m");
    uint64_t db, renamed;

    (void)state;
    build_label(old, "swarm.drain-volume", "move");
    build_label(next, "swarm.drain-volume", "move");
    db = start(old);
    report_folder(n[0], SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA, false);
    model_node_availability(&m, n[0], SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN);
    next->renamed_from = sw_malloc(sizeof(db));
    next->renamed_from[next->n_renamed_from++] = db;
    renamed = start(next);
    assert_int_equal(task(db, 1)->node, n[0]);
    model_delete(&m, db);
    run();
    pass(120);
    assert_int_equal(task(renamed, 1)->node, n[0]);
}

static void restore_does_not_make_a_node_look_for_a_folder_among_its_volumes(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE,
                               binding(mounting(build_service("db", 1), "data"), PATH, "wait"));
    struct txn *x;

    (void)state;
    model_settle(&m);
    x = model_begin(&m);
    volume_restored_require_volumes(m.view, x);
    model_commit(&m, x);
    assert_true(task(db, 1)->volume->claims[0]->must_exist);
    assert_false(task(db, 1)->volume->claims[1]->must_exist);
}

static void long_path_is_cut_between_characters(void **state)
{
    char path[300] = "/";
    char name[FOLDER_NAME_BYTES];

    (void)state;
    for (size_t i = 1; i < 280; i += 2)
        memcpy(path + i, "\xc3\xa4", 3);
    assert_int_equal(strlen(folder_name(path, name)), 199);
    assert_string_equal(folder_name("//srv//db/", name), PATH);
}

/* The second replica is assigned to n0, beside the first, and that node has reported nothing about it. */
static uint64_t assign_second_replica(void)
{
    uint64_t db = start(binding(mounting(build_service("db", 1), "data"), PATH, "wait"));

    for (size_t i = 1; i < 3; i++)
        model_node_state(&m, n[i], NODE_STATE(DOWN));
    model_scale(&m, db, 2);
    model_settle(&m);
    assert_int_equal(task(db, 2)->node, n[0]);
    model_node_state(&m, n[1], NODE_STATE(READY));
    return db;
}

static void new_replica_waits_for_a_node_that_fails_before_it_reports_the_start(void **state)
{
    uint64_t db = assign_second_replica();

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 2)->node, 0);
    model_node_remove(&m, n[0]);
    model_new_leader(&m);
    pass(86400);
    assert_int_equal(task(db, 2)->node, 0);
}

static void new_replica_that_is_scaled_away_before_any_report_keeps_its_node(void **state)
{
    uint64_t db = assign_second_replica();

    (void)state;
    model_scale(&m, db, 1);
    model_settle(&m);
    set_state(n[0], NODE_STATE(DOWN));
    scale(db, 2);
    assert_int_equal(task(db, 2)->node, 0);
}

static void new_replica_that_is_rejected_goes_to_another_node(void **state)
{
    uint64_t db = assign_second_replica();

    (void)state;
    model_report(&m, model_in_slot(&m, db, 2), TASK_STATE(REJECTED));
    pass(30);
    assert_int_equal(task(db, 2)->node, n[1]);
}

static void slot_that_is_scaled_away_while_it_starts_returns_to_its_folder(void **state)
{
    uint64_t db = model_create(&m, VIEW_SERVICE, binding(build_service("db", 1), PATH, "wait"));
    uint64_t first;

    (void)state;
    model_settle(&m);
    first = model_in_slot(&m, db, 1);
    model_report(&m, first, TASK_STATE(STARTING));
    model_scale(&m, db, 0);
    model_settle(&m);
    model_report(&m, first, TASK_STATE(SHUTDOWN));
    fill_n0();
    scale(db, 1);
    assert_int_equal(task(db, 1)->node, n[0]);
}

/* ---- preferred folders ----------------------------------------------------------------------- */

#define CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

/* Replaces what @node reports about the folder of the service "db". */
static void report_path(uint64_t node, const char *path, Swarm__V1__MountContent content,
                        bool unchanged)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    if (d->n_mounts == 0)
        pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
    pb_set_string(&d->mounts[0]->service, "db");
    pb_set_string(&d->mounts[0]->host_path, path);
    pb_set_string(&d->mounts[0]->target, "/folder");
    d->mounts[0]->content = content;
    d->mounts[0]->unchanged = unchanged;
    model_commit(&m, x);
    run();
}

static void report_content(uint64_t node, Swarm__V1__MountContent content, bool unchanged)
{
    report_path(node, PATH, content, unchanged);
}

/* Return: the text of the problem volume-diverged, or "". */
static const char *problem_of(uint64_t service)
{
    static char text[DIVERGED_TEXT_MAX];
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const struct view_service *s = view_service(m.view, service);
    struct diverged_index index = { 0 };
    struct diverged d;

    while (!diverged_index_load(&index, m.view))
        continue;
    d = diverged_find(&index, m.view, s, NULL, 0);
    if (d.n_copies > 0)
        diverged_describe(m.view, s, &d, &out);
    diverged_index_fini(&index);
    (void)snprintf(text, sizeof(text), "%s", sw_buf_str(&out));
    return text;
}

static bool fails_wait(uint64_t service)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    return diverged_task_note(m.view, view_task(m.view, model_in_slot(&m, service, 1)), &text) !=
           NULL;
}

static void update_keeps_a_task_with_a_folder_that_it_does_not_await(void **state)
{
    uint64_t db = folder_db(NULL);

    (void)state;
    assert_true(is_held(db));
    report_content(n[0], CONTENT(EMPTY), false); /* the task may have written since */
    assert_false(is_held(db));
    fill_n0();
    update(db, "next", NULL);
    assert_int_equal(task(db, 1)->node, n[0]);
    for (unsigned i = 0; i < 8; i++) {
        model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
        run();
        assert_int_equal(task(db, 1)->node, n[0]);
    }
    model_delete(&m, db);
    pass(60);
    assert_int_equal(task(folder_db("new"), 1)->node, n[0]);
}

static void task_with_a_host_port_is_updated_in_place_at_its_folder(void **state)
{
    Swarm__V1__Service *s = binding(build_service("db", 1), PATH, NULL);
    uint64_t db;

    (void)state;
    build_publish(s, 5432, 5432, true);
    db = start(s);
    update(db, "next", NULL);
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_int_equal(status_state(task(db, 1)), TASK_STATE(RUNNING));
    assert_true(task(db, 1)->by_update);
}

static void outage_moves_the_only_replica_and_is_a_problem_if_the_folder_has_data(void **state)
{
    uint64_t db = folder_db(NULL);

    (void)state;
    report_content(n[0], CONTENT(HAS_DATA), true);
    set_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(db, 1)->node, n[1]);
    set_state(n[0], NODE_STATE(READY));
    assert_string_equal(problem_of(db), "");
    report_content(n[0], CONTENT(HAS_DATA), false);
    assert_string_equal(
        problem_of(db),
        "it uses folder /srv/db on n1, without the data on n0; to switch to that copy, run "
        "\"swarm volume use n0//srv/db\"; to keep the present copy, run \"swarm volume use "
        "n1//srv/db\"; if the service does not need these files, set its label "
        "swarm.mount./folder=disposable");
    assert_false(fails_wait(db));
    update(db, "next", NULL);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_false(fails_wait(db));
    assert_string_equal(use_folder(n[0], PATH), "");
    assert_int_equal(task(db, 1)->node, n[0]);
    assert_string_equal(problem_of(db), "");
}

static void only_the_update_that_leaves_a_folder_fails_the_wait(void **state)
{
    uint64_t db = folder_db(NULL);
    Swarm__V1__Service *s;

    (void)state;
    constrain(db, "node.hostname==n2", false);
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_true(fails_wait(db));
    model_scale(&m, db, 1);
    assert_false(fails_wait(db));
    assert_string_not_equal(problem_of(db), "");
    s = model_edit(&m, db);
    build_label(s, "swarm.mount./folder", "disposable");
    model_update(&m, s);
    assert_string_equal(problem_of(db), "");
}

static void replicas_with_a_folder_fail_over_without_a_problem(void **state)
{
    uint64_t web = start(binding(build_service("db", 2), PATH, NULL));
    uint64_t second = task(web, 2)->node;

    (void)state;
    set_state(task(web, 1)->node, NODE_STATE(DOWN));
    assert_int_equal(status_state(task(web, 1)), TASK_STATE(RUNNING));
    assert_int_not_equal(task(web, 1)->node, n[0]);
    assert_int_equal(task(web, 2)->node, second);
    assert_string_equal(problem_of(web), "");
}

static void replicas_spread_again_if_their_folder_is_unchanged(void **state)
{
    uint64_t web;

    (void)state;
    for (size_t i = 1; i < 3; i++)
        model_node_state(&m, n[i], NODE_STATE(DOWN));
    web = start(binding(build_service("db", 2), PATH, NULL));
    report_content(n[0], CONTENT(HAS_DATA), true);
    set_state(n[1], NODE_STATE(READY));
    update(web, "next", NULL);
    assert_int_not_equal(task(web, 1)->node, task(web, 2)->node);
}

static void services_that_prefer_one_path_do_not_gather_on_one_node(void **state)
{
    uint64_t first = folder_db(NULL);

    (void)state;
    assert_int_not_equal(task(start(binding(build_service("other", 1), PATH, NULL)), 1)->node,
                         task(first, 1)->node);
}

static void rejected_task_leaves_a_preferred_folder(void **state)
{
    uint64_t db = folder_db(NULL);

    (void)state;
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(FAILED));
    model_settle(&m);
    assert_int_equal(task(db, 1)->node, n[0]);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(REJECTED));
    pass(30);
    assert_int_not_equal(task(db, 1)->node, n[0]);
}

static void unhealthy_start_elsewhere_does_not_stop_the_task_at_the_folder(void **state)
{
    uint64_t db = folder_db(NULL);
    uint64_t old = model_in_slot(&m, db, 1);
    Swarm__V1__Service *s = on_n2(model_edit(&m, db));
    struct txn *x;

    (void)state;
    build_update(s, 1, 0, MODEL_S(5))->order = SWARM__V1__UPDATE_CONFIG__ORDER__START_FIRST;
    model_update(&m, s);
    model_settle(&m);
    model_report(&m, model_in_slot(&m, db, 1), TASK_STATE(STARTING));
    x = model_begin(&m);
    txn_edit_task(x, view_task(m.view, model_in_slot(&m, db, 1)))->status->pid = 100;
    model_commit(&m, x);
    model_settle(&m);
    assert_true(status_wanted(model_task(&m, old)));
    assert_string_equal(folder_on(n[0]), "current");
}

static void unchanged_script_does_not_keep_a_task_from_following_its_volume(void **state)
{
    uint64_t db = start(mounting(binding(build_service("db", 1), PATH, "wait"), "data"));
    struct sw_err err;

    (void)state;
    report_content(n[0], CONTENT(EMPTY), false);
    assert_int_equal(folder_check_move(m.view, view_service(m.view, db), 1, n[1], &err),
                     SW_E_PRECONDITION);
    report_content(n[0], CONTENT(HAS_DATA), true);
    assert_int_equal(folder_check_move(m.view, view_service(m.view, db), 1, n[1], &err), 0);
    assert_false(is_held(db));
    report(n[1], "data", IDENTITY(.id = 7));
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_string_equal(problem_of(db), "");
}

static void rename_that_is_undone_after_a_failover_continues_with_the_newer_folder(void **state)
{
    uint64_t key = folder_db("5s");
    uint64_t newer = 0;

    (void)state;
    for (int undone = 0; undone < 2; undone++) {
        Swarm__V1__Service *next = binding(build_service(undone ? "db" : "renamed", 1), PATH, "5s");
        const uint64_t old = key;

        next->renamed_from = sw_malloc(sizeof(old));
        next->renamed_from[next->n_renamed_from++] = old;
        key = start(next);
        model_delete(&m, old);
        if (!undone)
            set_state(n[0], NODE_STATE(DOWN));
        run();
        pass(120);
        if (!undone) {
            newer = task(key, 1)->node;
            set_state(n[0], NODE_STATE(READY));
        }
    }
    assert_true(newer != 0 && newer != n[0]);
    assert_int_equal(task(key, 1)->node, newer);
    assert_non_null(strstr(problem_of(key), "without the data on n0"));
}

static void former_name_follows_a_failover_while_it_waits_to_undo_the_rename(void **state)
{
    Swarm__V1__Service *again = binding(build_service("db", 1), PATH, "5s");
    uint64_t renamed, db;

    (void)state;
    model_delete(&m, folder_db("5s"));
    renamed = start(binding(build_service("renamed", 1), PATH, "5s"));
    again->renamed_from = sw_malloc(sizeof(renamed));
    again->renamed_from[again->n_renamed_from++] = renamed;
    db = start(again);
    set_state(n[0], NODE_STATE(DOWN));
    pass(120);
    assert_int_equal(task(renamed, 1)->node, n[1]);
    set_state(n[0], NODE_STATE(READY));
    model_delete(&m, renamed);
    run();
    pass(120);
    assert_int_equal(task(db, 1)->node, n[1]);
    assert_non_null(strstr(problem_of(db), "without the data on n0"));
}

static void report_applies_to_a_path_with_a_node_template(void **state)
{
    uint64_t db = start(mounting(
        binding(build_service("db", 1), "/srv/{{.Node.Hostname}}/{{.Task.Slot}}", "wait"), "data"));

    (void)state;
    report_path(n[0], "/srv/former/1", CONTENT(HAS_DATA), true);
    assert_true(is_held(db));
    report_path(n[0], "/srv/n0/1", CONTENT(HAS_DATA), true);
    assert_false(is_held(db));
    report_path(n[0], "/srv/n0/1", CONTENT(HAS_DATA), false);
    assert_true(is_held(db));
}

static void node_template_causes_no_check_of_all_records(void **state)
{
    SW_CLEANUP(volume_tracker_fini) struct volume_tracker t = { 0 };
    struct view_change record = { .kind = VIEW_VOLUME };
    struct view_change node = { .kind = VIEW_NODE, .key = n[0] };

    (void)state;
    (void)start(binding(build_service("db", 1), "/srv/{{.Node.ID}}", "wait"));
    record.after = volume_record(m.view, "/srv/{{.Node.ID}}");
    assert_non_null(record.after);
    node.before = node.after = view_node(m.view, n[0])->n;
    volume_tracker_note(&t, &record);
    volume_tracker_note(&t, &node);
    assert_false(t.wants_sweep);
}

static void folder_that_was_copied_and_chosen_is_data_although_unchanged(void **state)
{
    uint64_t db = start(mounting(binding(build_service("db", 1), PATH, "wait"), "data"));
    struct sw_err err;

    (void)state;
    report(n[1], "data", IDENTITY(.id = 7));
    assert_string_equal(use_folder(n[1], PATH), "");
    assert_string_equal(use(n[1], NULL), "");
    report_content(n[1], CONTENT(HAS_DATA), true);
    assert_int_equal(folder_check_move(m.view, view_service(m.view, db), 1, n[2], &err),
                     SW_E_PRECONDITION);
}

static void unrelated_users_of_a_path_keep_their_own_folders(void **state)
{
    uint64_t job = start(binding(build_job("report", 1, 1), PATH, NULL));
    uint64_t other = start(binding(build_service("other", 1), PATH, NULL));
    uint64_t db = folder_db("wait");

    (void)state;
    assert_int_equal(task(other, 1)->node, n[1]);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    assert_string_equal(use_folder(n[2], PATH), "");
    assert_int_equal(task(db, 1)->node, n[2]);
    assert_int_equal(task(other, 1)->node, n[1]);
    model_update(&m, model_edit(&m, job));
    run();
    assert_int_equal(task(job, 0)->node, n[0]);
}

/* A deploy with --prune removes the old service first, so the new one has no renamed_from. */
static uint64_t rename_with_prune(uint64_t old, const char *name)
{
    model_delete(&m, old);
    run();
    return create(build_service(name, 1), "5s");
}

static void fail_over_from_n0(void)
{
    set_state(n[0], NODE_STATE(DOWN));
    pass(120);
    set_state(n[0], NODE_STATE(READY));
}

static void newer_copy_is_reported_when_a_rename_with_prune_is_undone(void **state)
{
    uint64_t key = rename_with_prune(database("5s"), "renamed");

    (void)state;
    fail_over_from_n0();
    key = rename_with_prune(key, "db");
    assert_non_null(strstr(problem_of(key), "on n0, without the data on n1"));
    assert_string_equal(use(n[1], NULL), "");
    assert_int_equal(task(key, 1)->node, n[1]);
    assert_string_equal(problem_of(key), "");
}

static void diverged_copy_is_still_reported_after_a_rename(void **state)
{
    uint64_t key = database("5s");

    (void)state;
    fail_over_from_n0();
    key = rename_with_prune(key, "renamed");
    assert_non_null(strstr(problem_of(key), "on n1, without the data on n0"));
    assert_string_equal(use(n[1], NULL), "");
    model_new_leader(&m);
    run();
    assert_string_equal(problem_of(key), "");
}

static void label_change_while_the_former_service_stops_keeps_the_slot_with_its_folder(void **state)
{
    Swarm__V1__Service *next = binding(build_service("renamed", 1), PATH, "5s");
    uint64_t key;

    (void)state;
    build_constraint(next, "node.labels.disk!=none");
    build_label(next, "swarm.drain-volume", "move");
    model_delete(&m, folder_db("5s"));
    key = model_create(&m, VIEW_SERVICE, next);
    model_settle(&m);
    assert_non_null(strstr(task(key, 1)->status->err, "is still stopping"));
    model_node_label(&m, n[0], "disk", "none");
    run();
    pass(120);
    assert_int_equal(task(key, 1)->node, 0);
    assert_non_null(strstr(task(key, 1)->status->err, "it is on n0"));
    model_node_label(&m, n[0], "disk", "ssd");
    run();
    assert_int_equal(task(key, 1)->node, n[0]);
}

static void label_change_while_the_former_service_stops_keeps_the_slot_with_its_volume(void **state)
{
    Swarm__V1__Service *next = mounting(build_service("renamed", 1), "data");
    uint64_t key;

    (void)state;
    build_constraint(next, "node.labels.disk!=none");
    build_label(next, "swarm.drain-volume", "move");
    model_delete(&m, database(NULL));
    key = model_create(&m, VIEW_SERVICE, next);
    model_settle(&m);
    model_node_label(&m, n[0], "disk", "none");
    run();
    assert_int_equal(task(key, 1)->node, n[0]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(slot_stays_through_an_update_scaling_and_a_new_deploy),
        T(task_waits_for_its_node_until_a_user_chooses_another),
        T(duration_ends_the_wait_and_the_folder_diverges),
        T(label_that_comes_with_an_update_keeps_the_slot_where_it_runs),
        T(label_on_a_stopped_slot_finds_its_last_run),
        T(run_elsewhere_without_the_label_is_kept_and_reported),
        T(other_mounts_and_labels_do_not_hold_a_task),
        T(folder_on_a_network_file_system_does_not_hold_a_task),
        T(reported_data_is_used_if_nothing_is_recorded),
        T(replicas_spread_and_each_keeps_its_node),
        T(job_returns_to_its_folder),
        T(volume_may_move_once_the_folder_has_been_chosen_there),
        T(choice_of_a_diverged_volume_includes_the_folder),
        T(rename_that_is_undone_gives_no_service_a_folder_of_its_own),
        T(renamed_service_stays_with_its_folder_on_a_drained_node),
        T(restore_does_not_make_a_node_look_for_a_folder_among_its_volumes),
        T(long_path_is_cut_between_characters),
        T(new_replica_waits_for_a_node_that_fails_before_it_reports_the_start),
        T(new_replica_that_is_scaled_away_before_any_report_keeps_its_node),
        T(new_replica_that_is_rejected_goes_to_another_node),
        T(slot_that_is_scaled_away_while_it_starts_returns_to_its_folder),
        T(update_keeps_a_task_with_a_folder_that_it_does_not_await),
        T(task_with_a_host_port_is_updated_in_place_at_its_folder),
        T(outage_moves_the_only_replica_and_is_a_problem_if_the_folder_has_data),
        T(only_the_update_that_leaves_a_folder_fails_the_wait),
        T(replicas_with_a_folder_fail_over_without_a_problem),
        T(replicas_spread_again_if_their_folder_is_unchanged),
        T(services_that_prefer_one_path_do_not_gather_on_one_node),
        T(rejected_task_leaves_a_preferred_folder),
        T(unhealthy_start_elsewhere_does_not_stop_the_task_at_the_folder),
        T(unchanged_script_does_not_keep_a_task_from_following_its_volume),
        T(rename_that_is_undone_after_a_failover_continues_with_the_newer_folder),
        T(former_name_follows_a_failover_while_it_waits_to_undo_the_rename),
        T(report_applies_to_a_path_with_a_node_template),
        T(node_template_causes_no_check_of_all_records),
        T(folder_that_was_copied_and_chosen_is_data_although_unchanged),
        T(unrelated_users_of_a_path_keep_their_own_folders),
        T(newer_copy_is_reported_when_a_rename_with_prune_is_undone),
        T(diverged_copy_is_still_reported_after_a_rename),
        T(label_change_while_the_former_service_stops_keeps_the_slot_with_its_folder),
        T(label_change_while_the_former_service_stops_keeps_the_slot_with_its_volume),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
