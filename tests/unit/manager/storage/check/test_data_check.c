/* SPDX-License-Identifier: Apache-2.0 */
#include <stdio.h>

#include "common/rules/label.h"
#include "manager/storage/check/check.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/record.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

#define DATA MOUNT_CONTENT(HAS_DATA)

static char answered[16384];
static bool without_data;

/* Return: the warnings, one on each line. */
static const char *ask(struct data_change c)
{
    SW_CLEANUP(data_answer_fini) struct data_answer a = { 0 };
    size_t len = 0;

    c.view = m.view;
    c.now_ns = m.now_ns;
    data_check(&c, &a);
    answered[0] = '\0';
    for (size_t i = 0; i < a.warnings.n; i++)
        len += (size_t)snprintf(answered + len, sizeof(answered) - len, "%s\n", a.warnings.v[i]);
    without_data = a.without_data != NULL;
    return answered;
}

/* @s is freed. It is an update if a service has its name. */
static const char *ask_about(Swarm__V1__Service *s, const char *dropped)
{
    const struct view_object *o = view_by_name(m.view, VIEW_SERVICE, s->spec->annotations->name);

    ask((struct data_change){ .service = view_as_service(o), .next = s->spec, .dropped = dropped });
    pb_free(s);
    return answered;
}

static void expect(const char *text, const char *part)
{
    if (strstr(text, part) == NULL)
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

static Swarm__V1__Mount *last_mount(Swarm__V1__Service *s)
{
    return s->spec->task->container->mounts[s->spec->task->container->n_mounts - 1];
}

/* A service in the stack that its name begins with. A @source with a slash is a path of the host. */
static Swarm__V1__Service *with(const char *name, const char *source)
{
    Swarm__V1__Service *s = mounting(build_service(name, 1), source);
    SW_CLEANUP(sw_free_ptr) char *stack = sw_strndup(name, strcspn(name, "_"));

    build_image(s, "postgres:16");
    build_label(s, SW_LABEL_STACK, stack);
    pb_set_string(&last_mount(s)->target, "/data");
    if (source[0] == '/')
        last_mount(s)->type = SWARM__V1__MOUNT__TYPE__BIND;
    return s;
}

static Swarm__V1__Service *labelled(Swarm__V1__Service *s, const char *key, const char *value)
{
    build_label(s, key, value);
    return s;
}

static Swarm__V1__Service *imaged(Swarm__V1__Service *s, const char *image)
{
    build_image(s, image);
    return s;
}

static Swarm__V1__Service *waiting(Swarm__V1__Service *s)
{
    return labelled(s, "swarm.lost-volume", "wait");
}

static uint64_t deploy(Swarm__V1__Service *s, const char *dropped)
{
    uint64_t key;

    rename_begin(m.view, s, dropped, m.now_ns);
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static bool runs(uint64_t service)
{
    return status_state(task(service, 1)) == TASK_STATE(RUNNING);
}

/* Replaces the report of the node of the first task. */
static void report_mount(uint64_t service, const char *host_path, Swarm__V1__NodeMount found)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, task(service, 1)->node);
    Swarm__V1__NodeMount *mount = pb_new(&swarm__v1__node_mount__descriptor);

    pb_set_string(&mount->service, view_service(m.view, service)->s->spec->annotations->name);
    pb_set_string(&mount->target, "/data");
    pb_set_string(&mount->host_path, host_path);
    pb_set_string(&mount->volume, host_path[0] == '\0' && found.content == DATA ? "0123" : "");
    mount->content = found.content;
    mount->unchanged = found.unchanged;
    mount->incomplete = found.incomplete;
    while (d->n_mounts > 0)
        pb_free(d->mounts[--d->n_mounts]);
    pb_add(&d->n_mounts, &d->mounts, mount);
    model_commit(&m, x);
}

/* ---- data that is left ----------------------------------------------------------------------- */

static void renamed_volume_names_the_data_that_stays(void **state)
{
    (void)state;
    allow_leaving_data(&m);
    deploy(with("s_db", "s_old"), "");
    assert_string_equal(ask_about(with("s_db", "s_old"), ""), "");
    assert_string_equal(ask_about(with("s_db", "s_new"), ""),
                        "service s_db starts with the new, empty volume s_new at /data, and its "
                        "data stays in volume s_old on n0. To continue with that data, mount s_old "
                        "instead (in a stack file, give the volume \"name: s_old\")\n");
    assert_false(without_data);
    ask_about(waiting(with("s_db", "s_new")), "");
    assert_true(without_data);
    assert_string_equal(
        ask_about(labelled(with("s_db", "s_new"), "swarm.mount./data/", "disposable"), ""), "");
}

static void switch_to_an_existing_volume_is_no_start_without_data(void **state)
{
    (void)state;
    deploy(with("s_db", "s_old"), "");
    report(n[1], "imported", IDENTITY(.id = 7, .imported_ns = 1));
    assert_string_equal(ask_about(waiting(with("s_db", "imported")), ""),
                        "service s_db no longer mounts volume s_old, whose data stays on n0 until "
                        "you remove it\n");
    assert_false(without_data);
}

static void volume_of_a_slot_is_found_by_its_template(void **state)
{
    (void)state;
    deploy(with("s_db", "old-{{.Task.Slot}}"), "");
    expect(ask_about(with("s_db", "new-{{.Task.Slot}}"), ""),
           "stays in volume old-1 on n0. To continue with that data, mount old-{{.Task.Slot}} ");
}

static void volume_that_is_named_after_a_renamed_service_is_found(void **state)
{
    (void)state;
    deploy(with("s_db", "{{.Service.Name}}"), "");
    assert_string_equal(ask_about(with("s_db", "s_db"), ""), "");
    expect(ask_about(with("s_pg", "{{.Service.Name}}"), "s_db"), "stays in volume s_db on n0");
}

static void volume_with_another_writer_is_not_advised(void **state)
{
    (void)state;
    deploy(with("live_db", "live"), "");
    deploy(with("test_db", "live"), "");
    assert_string_equal(ask_about(with("test_db", "test"), ""),
                        "service test_db starts with the new, empty volume test at /data, and its "
                        "data stays in volume live on n0, which service live_db still uses\n");
}

static void renamed_stack_names_the_volume_of_the_former_one(void **state)
{
    uint64_t db = deploy(with("old_db", "old_data"), "");

    (void)state;
    assert_string_equal(ask_about(waiting(with("new_db", "new_data")), ""), "");
    model_delete(&m, db);
    run();
    expect(ask_about(with("new_db", "new_data"), ""), "service old_db's data stays in volume");
    assert_string_equal(ask_about(with("new_web", "new_data"), ""), "");
    assert_string_equal(ask_about(with("old_db", "old_data"), ""), "");
    deploy(labelled(with("third_db", "old_data"), "swarm.mount./data", "shared"), "");
    assert_string_equal(ask_about(with("new_db", "new_data"), ""), "");
}

static void renamed_stack_names_the_unused_replicated_volume(void **state)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    Swarm__V1__Service *old = with("old_db", "old_data");
    struct txn *x = model_begin(&m);

    (void)state;
    config.primary = n[0];
    record.config = &config;
    record.primary_hostname = (char[]){ "n0" };
    record.labels = old->spec->annotations->labels;
    record.n_labels = old->spec->annotations->n_labels;
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "old_data", &record);
    model_commit(&m, x);
    expect(ask_about(with("new_db", "new_data"), ""),
           "If stack old was renamed to new, give the volume \"name: old_data\"");
    assert_string_equal(ask_about(with("new_db", "new_logs"), ""), "");
    assert_string_equal(ask_about(with("new_db", "old_data"), ""), "");
    assert_string_equal(ask_about(with("old_db", "old_data"), ""), "");
    (void)model_create(&m, VIEW_SERVICE, old);
    assert_string_equal(ask_about(with("new_db", "new_data"), ""), "");
}

static void service_and_volume_are_renamed_together(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = with("s_pg", "s_pg");

    (void)state;
    deploy(with("s_db", "s_db"), "");
    expect(ask_about(with("s_pg", "s_pg"), "s_db"),
           "service s_db's data stays in volume s_db on n0, which service s_db still uses\n");
    expect(ask((struct data_change){ .next = s->spec, .dropped = "s_db", .prunes = true }),
           "To continue with that data, mount s_db instead");
    assert_string_equal(ask_about(imaged(with("s_pg", "s_pg"), "redis"), "s_db"), "");
}

static const char *ask_about_node(Swarm__V1__NodeAvailability availability,
                                  Swarm__V1__NodeRole role)
{
    const struct view_node *node = view_node(m.view, n[0]);
    Swarm__V1__NodeSpec next = *node->n->spec;

    next.availability = availability;
    next.desired_role = role;
    return ask((struct data_change){ .node = node, .next_node = &next });
}

static const char *ask_about_drain(void)
{
    return ask_about_node(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN,
                          SWARM__V1__NODE_ROLE__WORKER);
}

static void folder_is_named_only_if_its_task_is_taken_off_the_node(void **state)
{
    static const char left[] =
        "service s_db has data in /srv/db on n0, and its task may start elsewhere without it. To "
        "return to it, undo this change and run \"swarm volume use n0//srv/db\", which gives up "
        "what the task has written since; if that data may "
        "be lost, set the service label swarm.mount./data=disposable\n";
    uint64_t db = deploy(with("s_db", "/srv/db"), "");

    (void)state;
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    assert_string_equal(ask_about(imaged(with("s_db", "/srv/db"), "postgres:17"), ""), "");
    assert_string_equal(ask_about(on_n2(with("s_db", "/srv/db")), ""), left);
    assert_string_equal(ask_about_drain(), left);
    assert_string_equal(
        ask_about(labelled(on_n2(with("s_db", "/srv/db")), "swarm.mount./data", "Shared"), ""), "");
    assert_string_equal(ask_about(with("s_db", "/srv/pg"), ""),
                        "service s_db has data in /srv/db on n0, which it no longer mounts\n");
    assert_string_equal(ask((struct data_change){ .node = view_node(m.view, n[0]) }),
                        "service s_db has data in /srv/db on n0, which stays on that machine\n");
}

static void folder_counts_unless_it_is_known_to_have_no_data(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/db"), "");

    (void)state;
    expect(ask_about_drain(), "service s_db may have data in /srv/db on n0"); /* no report yet */
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(UNKNOWN) });
    expect(ask_about_drain(), "service s_db may have data in /srv/db on n0");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(EMPTY) });
    assert_string_equal(ask_about_drain(), "");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    assert_string_equal(ask_about_drain(), "");
}

static void constraint_is_not_warned_of_an_unchanged_script_beside_a_volume(void **state)
{
    uint64_t db = deploy(waiting(mounting(with("s_db", "/srv/init.sql"), "data")), "");

    (void)state;
    report_mount(db, "/srv/init.sql", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    run();
    expect(ask_about(on_n2(model_edit(&m, db)), ""), "volume data is on n0");
    assert_null(strstr(answered, "init.sql"));
}

static void template_in_another_directory_does_not_hide_a_folder_that_is_left(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/db"), "");

    (void)state;
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    expect(ask_about(with("s_db", "/mnt/{{.Node.Hostname}}"), ""), "which it no longer mounts");
}

static void folder_that_blocks_a_move_is_not_left(void **state)
{
    uint64_t db = deploy(
        labelled(mounting(with("s_db", "/srv/db"), "data"), "swarm.drain-volume", "move"), "");

    (void)state;
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    expect(ask_about_drain(), "its tasks stay there");
    assert_null(strstr(answered, "elsewhere"));
}

static void constraint_for_a_renamed_service_is_advised_only_to_one_replica(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/db"), "");
    Swarm__V1__Service *two = with("s_pg", "/srv/db");

    (void)state;
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    expect(ask_about(with("s_pg", "/srv/db"), "s_db"), "constraint node.hostname==n0");
    two->spec->replicated->replicas = 2;
    expect(ask_about(two, "s_db"), "but service s_pg may start on another node\n");
}

static void anonymous_volume_is_named_before_an_update_and_a_removal(void **state)
{
    uint64_t db = deploy(with("s_db", ""), "");
    Swarm__V1__Service *none;

    (void)state;
    report_mount(db, "", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(UNKNOWN) });
    assert_string_equal(ask((struct data_change){ .service = view_service(m.view, db) }), "");
    report_mount(db, "", (Swarm__V1__NodeMount){ .incomplete = true });
    expect(ask((struct data_change){ .service = view_service(m.view, db) }), "may have data");
    report_mount(db, "", (Swarm__V1__NodeMount){ .content = DATA });
    expect(ask_about(with("s_db", "named"), ""), "\"swarm volume export n0/0123\"");
    expect(ask_about(on_n2(with("s_db", "")), ""), "its new tasks start without the data");
    none = with("s_db", "");
    build_constraint(none, "node.hostname==n0");
    assert_string_equal(ask_about(none, ""), "");
    none = with("s_db", "");
    none->spec->replicated->replicas = 0;
    expect(ask_about(none, ""), "the replicas that service s_db loses");
    expect(ask((struct data_change){ .service = view_service(m.view, db) }),
           "service s_db has data in its anonymous volume at /data on n0. Removing the service "
           "deletes");
}

static void change_of_a_node_names_the_volumes_of_the_tasks_that_must_leave(void **state)
{
    const Swarm__V1__NodeAvailability active = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE;
    const Swarm__V1__NodeRole worker = SWARM__V1__NODE_ROLE__WORKER;
    Swarm__V1__Service *s = with("s_db", "data");

    (void)state;
    allow_leaving_data(&m);
    build_constraint(s, "node.role==worker");
    deploy(s, "");
    assert_string_equal(ask_about_node(active, worker), "");
    expect(ask_about_node(SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN, worker),
           "volume data of service s_db is on n0: it stays there, and its tasks start elsewhere");
    expect(ask_about_node(active, SWARM__V1__NODE_ROLE__MANAGER), "volume data of service s_db");
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }),
           "the only copy of volume data: service s_db continues without that data when");
}

/* ---- bounds ---------------------------------------------------------------------------------- */

static void truncate_report(uint64_t node)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
    model_commit(&m, x);
}

static Swarm__V1__Service *on_n0(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname==n0");
    return s;
}

static void mount_that_a_truncated_report_lacks_may_have_data(void **state)
{
    uint64_t db = deploy(on_n0(with("s_db", "/srv/db")), "");
    uint64_t app = deploy(on_n0(with("s_app", "/srv/app")), "");

    (void)state;
    report_mount(app, "/srv/app", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(EMPTY) });
    truncate_report(n[0]);
    expect(ask_about_drain(), "service s_db may have data in /srv/db on n0");
    assert_null(strstr(answered, "s_app"));
    assert_string_equal(ask((struct data_change){ .service = view_service(m.view, db) }), "");
    report_mount(app, "", (Swarm__V1__NodeMount){ .content = DATA });
    truncate_report(n[0]);
    expect(ask((struct data_change){ .service = view_service(m.view, db) }),
           "about its anonymous volumes is incomplete");
    assert_string_equal(ask_about(on_n0(with("s_db", "/srv/db")), ""), "");
}

static void node_with_an_incomplete_list_may_have_more_copies(void **state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, n[0]);

    (void)state;
    pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
    pb_set_string(&d->problems[0]->kind, "volume-list");
    model_commit(&m, x);
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }), "has not listed all");
}

static Swarm__V1__Service *with_volumes(const char *prefix, int count)
{
    Swarm__V1__Service *s = waiting(build_service("many", 1));

    for (int i = 0; i < count; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/%d", i);
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%d", prefix, i);

        pb_set_string(&last_mount(mounting(s, name))->target, path);
    }
    return s;
}

static void mounts_beyond_the_bound_are_warned_of_when_they_change(void **state)
{
    (void)state;
    assert_string_equal(ask_about(with_volumes("a", 32), ""), "");
    expect(ask_about(with_volumes("a", 33), ""), "only the first 32 mounts");
    deploy(with_volumes("a", 33), "");
    assert_string_equal(ask_about(imaged(with_volumes("a", 33), "other"), ""), "");
    expect(ask_about(with_volumes("a", 32), ""), "only the first 32 mounts");
    expect(ask_about(with_volumes("b", 33), ""), "more data is affected than is listed here");
    assert_true(without_data);
}

static Swarm__V1__Service *with_replicas(uint64_t replicas)
{
    Swarm__V1__Service *s = with("s_db", "data");

    s->spec->replicated->replicas = replicas;
    return s;
}

static void replicas_beyond_the_bound_are_warned_of_with_a_new_constraint(void **state)
{
    (void)state;
    deploy(with_replicas(65), "");
    assert_string_equal(ask_about(imaged(with_replicas(65), "other"), ""), "");
    expect(ask_about(on_n0(with_replicas(65)), ""), "and 64 replicas of service s_db were checked");
}

/* ---- data that is shared --------------------------------------------------------------------- */

static void second_writer_is_warned_of_once(void **state)
{
    Swarm__V1__Service *s = with("t_reader", "data");

    (void)state;
    deploy(with("s_db", "data"), "");
    assert_string_equal(ask_about(with("t_db", "data"), ""),
                        "services t_db and s_db can both write to volume data, which is safe only "
                        "if their programs expect that. Otherwise mount it read-only in t_db, or "
                        "give that service a new, empty one\n");
    last_mount(s)->read_only = true;
    assert_string_equal(ask_about(s, ""), "");
    assert_string_equal(
        ask_about(labelled(with("t_db", "data"), "swarm.mount./data", "shared"), ""), "");
    assert_true(runs(deploy(with("t_db", "data"), "")));
    assert_string_equal(ask_about(imaged(with("t_db", "data"), "postgres:17"), ""), "");
}

static void services_of_one_stack_share_a_volume_unless_one_is_dropped(void **state)
{
    (void)state;
    deploy(with("s_app", "data"), "");
    assert_string_equal(ask_about(with("s_cron", "data"), ""), "");
    expect(ask_about(imaged(with("s_new", "data"), "other"), "s_app"), "can both write");
}

static void file_that_the_other_stack_only_reads_is_not_shared(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/init.sql"), "");

    (void)state;
    report_mount(db, "/srv/init.sql", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    assert_string_equal(ask_about(with("t_db", "/srv/init.sql"), ""), "");
    report_mount(db, "/srv/init.sql", (Swarm__V1__NodeMount){ .content = MOUNT_CONTENT(EMPTY) });
    expect(ask_about(with("t_db", "/srv/init.sql"), ""), "can both write");
}

static void system_paths_and_separate_nodes_are_not_shared(void **state)
{
    Swarm__V1__Service *s = with("t_db", "/srv/db/");

    (void)state;
    deploy(with("s_agent", "/var/run/docker.sock"), "");
    assert_string_equal(ask_about(with("s_other", "/var/run/docker.sock"), "s_agent"), "");
    deploy(on_n2(with("s_db", "/srv/db")), "");
    expect(ask_about(with("t_db", "/srv/db/"), ""), "both write to /srv/db/");
    build_constraint(s, "node.hostname!=n2");
    assert_string_equal(ask_about(s, ""), "");
    deploy(with("s_own", "{{.Service.Name}}"), "");
    assert_string_equal(ask_about(with("t_own", "{{.Service.Name}}"), ""), "");
}

static void renamed_service_waits_until_the_old_one_is_gone(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    uint64_t node = task(db, 1)->node;
    uint64_t pg;

    (void)state;
    assert_string_equal(
        ask_about(imaged(with("s_pg", "data"), "docker.io/library/postgres:17@sha256:0"), "x,s_db"),
        "service s_pg is waiting until service s_db is removed, which is no longer in the stack "
        "file and writes to volume data with the same program: deploy with --prune. To let both "
        "write there, put it back into the file and run \"swarm stack deploy\"\n");
    pg = deploy(imaged(with("s_pg", "data"), "postgres:17"), "s_db");
    pass(3600);
    model_new_leader(&m);
    run();
    assert_int_equal(task(pg, 1)->node, 0);
    expect(task(pg, 1)->status->err, "deploy with --prune");
    model_delete(&m, db);
    run();
    assert_true(runs(pg));
    assert_int_equal(task(pg, 1)->node, node);
}

static void renamed_service_waits_if_its_constraints_exclude_the_data(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    Swarm__V1__Service *next;
    uint64_t pg;

    (void)state;
    expect(ask_about(on_n2(with("s_pg", "data")), "s_db"), "exclude: its task waits");
    pg = deploy(on_n2(with("s_pg", "data")), "s_db");
    model_delete(&m, db);
    next = model_edit(&m, pg); /* the deploy with --prune */
    rename_continue(m.view, next, view_service(m.view, pg)->s, "");
    model_update(&m, next);
    pass(3600);
    run();
    assert_int_equal(task(pg, 1)->node, 0);
    expect(task(pg, 1)->status->err, "swarm volume move");
}

static void other_program_or_a_service_of_the_file_is_no_rename(void **state)
{
    Swarm__V1__Service *s = with("s_dump", "data");
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    (void)state;
    deploy(with("s_db", "data"), "");
    pass(3600);
    pb_add(&c->n_args, &c->args, sw_strdup("pg_dump"));
    assert_true(runs(deploy(s, "s_db")));
    assert_true(runs(deploy(imaged(with("s_a", "data"), "host:5000/postgres"), "s_db")));
    assert_true(runs(deploy(with("s_twin", "data"), "")));
}

static void file_that_has_both_services_again_ends_the_wait(void **state)
{
    uint64_t pg;
    Swarm__V1__Service *s;

    (void)state;
    deploy(with("s_db", "data"), "");
    pg = deploy(with("s_pg", "data"), "s_db");
    expect(ask_about(with("s_pg", "data"), NULL), "is waiting until service s_db is removed");
    assert_string_equal(ask_about(with("s_pg", "data"), ""), "");
    s = model_edit(&m, pg);
    rename_continue(m.view, s, view_service(m.view, pg)->s, "");
    model_update(&m, s);
    run();
    assert_true(runs(pg));
}

static void note_update(uint64_t service)
{
    struct txn *x = model_begin(&m);
    const struct view_service *s = view_service(m.view, service);

    rename_note_update(m.view, s, s->s->spec, m.now_ns, x);
    (void)txn_edit_service(x, s);
    model_commit(&m, x);
    run();
}

static void rename_by_dockers_client_is_presumed_unless_the_deploy_updates_both(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), NULL);
    Swarm__V1__Service *forced = with("s_db", "data");
    uint64_t twin, pg;

    (void)state;
    twin = deploy(with("s_twin", "data"), NULL);
    assert_true(runs(twin));
    model_delete(&m, twin);
    pass(600);
    assert_true(runs(deploy(with("t_db", "data"), NULL)));
    twin = deploy(with("s_twin", "data"), NULL);
    assert_false(runs(twin));
    forced->spec->task->force_update = 1;
    assert_string_equal(ask_about(forced, NULL), "");
    expect(ask_about(with("s_db", "data"), NULL),
           "service s_twin no longer waits for service s_db");
    note_update(db);
    assert_true(runs(twin));
    model_delete(&m, twin);
    pass(600);
    pg = deploy(with("s_pg", "data"), NULL);
    pass(600);
    note_update(db);
    assert_false(runs(pg));
}

static void update_of_the_old_service_does_not_end_a_known_rename(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    uint64_t pg = deploy(with("s_pg", "data"), "s_db");

    (void)state;
    note_update(db);
    assert_false(runs(pg));
}

static void renamed_service_waits_for_the_stopping_task_in_its_folder(void **state)
{
    uint64_t db = deploy(with("s_db", "/srv/db"), "");
    uint64_t pg;

    (void)state;
    model_delete(&m, db);
    pg = model_create(&m, VIEW_SERVICE, with("s_pg", "/srv/db"));
    model_settle(&m);
    expect(task(pg, 1)->status->err, "is still stopping");
    run();
    assert_true(runs(pg));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(renamed_volume_names_the_data_that_stays),
        T(switch_to_an_existing_volume_is_no_start_without_data),
        T(volume_of_a_slot_is_found_by_its_template),
        T(volume_that_is_named_after_a_renamed_service_is_found),
        T(volume_with_another_writer_is_not_advised),
        T(renamed_stack_names_the_volume_of_the_former_one),
        T(renamed_stack_names_the_unused_replicated_volume),
        T(service_and_volume_are_renamed_together),
        T(folder_is_named_only_if_its_task_is_taken_off_the_node),
        T(folder_counts_unless_it_is_known_to_have_no_data),
        T(constraint_is_not_warned_of_an_unchanged_script_beside_a_volume),
        T(template_in_another_directory_does_not_hide_a_folder_that_is_left),
        T(folder_that_blocks_a_move_is_not_left),
        T(constraint_for_a_renamed_service_is_advised_only_to_one_replica),
        T(anonymous_volume_is_named_before_an_update_and_a_removal),
        T(change_of_a_node_names_the_volumes_of_the_tasks_that_must_leave),
        T(mount_that_a_truncated_report_lacks_may_have_data),
        T(node_with_an_incomplete_list_may_have_more_copies),
        T(mounts_beyond_the_bound_are_warned_of_when_they_change),
        T(replicas_beyond_the_bound_are_warned_of_with_a_new_constraint),
        T(second_writer_is_warned_of_once),
        T(services_of_one_stack_share_a_volume_unless_one_is_dropped),
        T(file_that_the_other_stack_only_reads_is_not_shared),
        T(system_paths_and_separate_nodes_are_not_shared),
        T(renamed_service_waits_until_the_old_one_is_gone),
        T(renamed_service_waits_if_its_constraints_exclude_the_data),
        T(other_program_or_a_service_of_the_file_is_no_rename),
        T(file_that_has_both_services_again_ends_the_wait),
        T(rename_by_dockers_client_is_presumed_unless_the_deploy_updates_both),
        T(update_of_the_old_service_does_not_end_a_known_rename),
        T(renamed_service_waits_for_the_stopping_task_in_its_folder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
