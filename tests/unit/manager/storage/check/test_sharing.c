/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/check/deploys.h"

static void folder_of_another_stack_is_refused_unless_shared(void **)
{
    uint64_t db = apply(with("live_db", "/srv/db"));

    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA, .unchanged = true });
    assert_string_equal(request(with("test_db", "/srv/db")), "");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    assert_string_equal(request(reading(with("test_db", "/srv/db"))), "");
    assert_string_equal(
        request(labelled(with("test_db", "/srv/db"), "swarm.mount./data", "shared")), "");
    assert_string_equal(request(with("live_dump", "/srv/db")), "");
    expect(request(with_option(
               with_option(with_option(with("test_db", "test_data"), "device", "/srv/db"), "o",
                           "bind"),
               "type", "none")),
           "belongs to stack live");
    expect(request(with("test_db", "/srv/db/")),
           "folder /srv/db/ belongs to stack live, and service test_db would write to it too\n");
    obey("To start empty");
    assert_string_equal(source_for(with("test_db", "/srv/db")), "/srv/db-test");
    assert_string_equal(request(with("test_db", "/srv/db")), "");
}

static void volume_with_options_of_another_stack_needs_another_device(void **state)
{
    (void)state;
    deploy(declaring(with_option(with("live_db", "nas"), "device", ":/a")), "");
    expect(
        request(declaring(with_option(with("test_db", "nas"), "device", ":/a"))),
        " live_db\n  To start empty, change the volume's name to test_nas in stack test, and its "
        "option \"device\" to an empty directory\n");
    deploy(
        declaring(with_option(with_option(with("live_web", "www"), "device", "/a"), "o", "bind")),
        "");
    expect(request(declaring(
               with_option(with_option(with("test_web", "www"), "device", "/a"), "o", "bind"))),
           "in this one\n");
}

static void volume_of_another_stack_must_be_external_or_shared(void **state)
{
    (void)state;
    deploy(declaring(with("live_db", "db")), "");
    assert_string_equal(
        request(declaring(with("test_db", "db"))),
        "volume db belongs to stack live, and service test_db would open it too\n"
        "  To use the same data in both stacks, if their programs expect that, "
        "declare the volume with "
        "\"external: true\" in this one. You can instead declare it shared in the other services, "
        "which restarts one with a single replica as an exclusive task; run: swarm service update "
        "--detach --label-add swarm.mount./data=shared live_db\n"
        "  To continue with a copy of the data, change the volume's name to "
        "test_db in stack test, and run: "
        "swarm volume export n0/db | swarm volume import n0/test_db\n"
        "  To start empty, change the volume's name to test_db in stack test, and "
        "run: swarm volume create test_db\n");
    expect(request(reading(declaring(with("test_db", "db")))), "belongs to stack live");
    assert_string_equal(request(with("test_db", "db")), "");
    assert_string_equal(
        request(labelled(declaring(with("test_db", "db")), "swarm.mount./data", "shared")), "");
    deploy(declaring(with("old_db", "db")), "");
    assert_string_equal(request(declaring(with("old_db", "db"))), "");
    assert_string_equal(request(declaring(with("old_dump", "db"))), "");
    deploy(with("guest_db", "own"), "");
    assert_string_equal(request(declaring(with("owner_db", "own"))), "");
}

static void staging_is_not_advised_to_move_or_empty_the_volume_of_production(void **)
{
    deploy(declaring(with("shop_db", "rows")), "");
    deploy(with("staging_db", "staging_files"), "");
    expect(request(declaring(also(with("staging_db", "staging_files"), "rows"))),
           "volume rows belongs to stack shop");
    assert_null(strstr(answered, "must run on one node"));
}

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
    expect(ask_about(imaged(with("s_new", "data"), "other"), "s_app"),
           "is waiting until service s_app");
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
        "file or its active profiles and writes to volume data: deploy with "
        "--prune. To let both write there, put it back into the file or select its profile, and "
        "run \"swarm stack deploy\"\n");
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

static void writer_waits_for_any_service_that_has_left_the_file(void **state)
{
    Swarm__V1__Service *s = with("s_dump", "data");
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    (void)state;
    deploy(with("s_db", "data"), "");
    pass(3600);
    pb_add(&c->n_args, &c->args, sw_strdup("pg_dump"));
    assert_false(runs(deploy(s, "s_db")));
    assert_false(runs(deploy(imaged(with("s_a", "data"), "s_a:latest"), "s_db")));
    assert_true(runs(deploy(reading(with("s_reader", "data")), "s_db")));
    assert_true(runs(deploy(imaged(with("s_b", "data"), "host:5000/postgres"), NULL)));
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
    rename_continue(m.view, s, view_service(m.view, pg)->s, (struct rename_file){ .dropped = "" });
    model_update(&m, s);
    run();
    assert_true(runs(pg));
}

/* A service of the file in the "docker stack deploy" with that @number. */
static uint64_t docker_creates(Swarm__V1__Service *s, uint64_t number)
{
    Swarm__V1__Annotations *a = s->spec->annotations;
    uint64_t key;

    label_list_add(&a->n_labels, &a->labels, SW_LABEL_STACK_IMAGE, s->spec->task->container->image);
    rename_begin(m.view, s, (struct rename_file){ .deploy = number });
    key = model_create(&m, VIEW_SERVICE, s);
    run();
    return key;
}

static void docker_updates(uint64_t service, uint64_t number)
{
    const struct rename_file file = { .deploy = number };
    const struct view_service *s = view_service(m.view, service);
    struct txn *x = model_begin(&m);

    rename_continue(m.view, txn_edit_service(x, s), s->s, file);
    rename_end_waits_for(m.view, s, file, x);
    model_commit(&m, x);
    run();
}

static void service_of_dockers_client_waits_until_one_deploy_has_both(void **)
{
    const uint64_t db = docker_creates(with("s_db", "data"), 1);
    uint64_t other, pg;

    assert_true(runs(other = docker_creates(with("s_twin", "data"), 1)));
    model_delete(&m, other);
    assert_true(runs(docker_creates(with("t_db", "data"), 2)));
    docker_updates(db, 3);
    assert_true(runs(other = docker_creates(with("s_after", "data"), 3)));
    model_delete(&m, other);
    assert_false(runs(other = docker_creates(with("s_before", "data"), 4)));
    docker_updates(db, 4);
    assert_true(runs(other));
    model_delete(&m, other);

    /* At once, and with another image. Neither "service update" nor a deploy of the former file ends the wait. */
    assert_false(runs(pg = docker_creates(imaged(with("s_pg", "data"), "s_pg:latest"), 5)));
    docker_updates(db, 0);
    docker_updates(pg, 0);
    docker_updates(db, 6);
    assert_false(runs(pg));
    docker_updates(pg, 6);
    assert_true(runs(pg));
}

static Swarm__V1__Service *as_job(Swarm__V1__Service *s)
{
    pb_free(s->spec->replicated);
    s->spec->mode_case = SWARM__V1__SERVICE_SPEC__MODE_REPLICATED_JOB;
    s->spec->replicated_job = pb_new(&swarm__v1__replicated_job_mode__descriptor);
    s->spec->replicated_job->max_concurrent = s->spec->replicated_job->total_completions = 1;
    s->job_status = pb_new(&swarm__v1__job_status__descriptor);
    return s;
}

static void job_that_has_left_the_file_holds_only_a_job(void **)
{
    const uint64_t seed = deploy(as_job(with("s_seed", "data")), "");
    const uint64_t fill = deploy(as_job(with("s_fill", "data")), "s_seed");

    assert_true(rename_waits_for(view_service(m.view, fill)->s, seed));
    assert_true(runs(deploy(with("s_db", "data"), "s_seed")));
}

static void update_of_the_old_service_does_not_end_a_known_rename(void **state)
{
    uint64_t db = deploy(with("s_db", "data"), "");
    uint64_t pg = deploy(with("s_pg", "data"), "s_db");

    (void)state;
    docker_updates(db, 1);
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
        T(folder_of_another_stack_is_refused_unless_shared),
        T(volume_with_options_of_another_stack_needs_another_device),
        T(volume_of_another_stack_must_be_external_or_shared),
        T(staging_is_not_advised_to_move_or_empty_the_volume_of_production),
        T(second_writer_is_warned_of_once),
        T(services_of_one_stack_share_a_volume_unless_one_is_dropped),
        T(file_that_the_other_stack_only_reads_is_not_shared),
        T(system_paths_and_separate_nodes_are_not_shared),
        T(renamed_service_waits_until_the_old_one_is_gone),
        T(writer_waits_for_any_service_that_has_left_the_file),
        T(file_that_has_both_services_again_ends_the_wait),
        T(service_of_dockers_client_waits_until_one_deploy_has_both),
        T(job_that_has_left_the_file_holds_only_a_job),
        T(update_of_the_old_service_does_not_end_a_known_rename),
        T(renamed_service_waits_for_the_stopping_task_in_its_folder),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
