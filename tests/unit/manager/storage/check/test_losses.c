/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/check/deploys.h"

static Swarm__V1__Service *of_project(Swarm__V1__Service *s)
{
    pb_set_string(&last_mount(s)->volume_subpath, SW_PROJECT_ROOT);
    last_mount(s)->subpath_enabled = true;
    return volume_labelled(s, SW_LABEL_PROJECT_PATH, "./data");
}

static Swarm__V1__Service *alone(Swarm__V1__Service *s)
{
    pb_free(s->spec->annotations->labels[--s->spec->annotations->n_labels]);
    return s;
}

/* A whole deploy that has only @s, and removes the services @dropped. */
static const char *replacing(const char *dropped, Swarm__V1__Service *s)
{
    return refusals(
        (struct data_deploy){ .dropped = dropped, .prunes = true, .scope = DATA_DEPLOY_WHOLE }, &s,
        1);
}

/* Likewise, with an image whose only VOLUME is @path, or that has none if that is NULL. */
static const char *with_image(const char *dropped, Swarm__V1__Service *s, const char *path)
{
    SW_CLEANUP(data_facts_fini) struct data_facts facts = { .knows_image = true };

    if (path != nullptr)
        sw_strs_add(&facts.image_volumes, path);
    return refusals(
        (struct data_deploy){
            .dropped = dropped, .prunes = true, .scope = DATA_DEPLOY_WHOLE, .facts = &facts },
        &s, 1);
}

static void renamed_volume_is_refused_until_its_claim_is_passed_on(void **)
{
    apply(with("s_db", "s_old"));
    assert_string_equal(request(with("s_db", "s_old")), "");
    assert_string_equal(
        request(with("s_db", "s_new")),
        "service s_db would start with the new, empty volume s_new at /data, while its data is in "
        "volume s_old on n0\n"
        "  To continue with the data, run: swarm stack claim s s_old s_new\n"
        "  To start empty, run: swarm stack release s s_db:s_old\n");
    obey("To continue");
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_old");
    assert_string_equal(source_for(with("s_cron", "s_new")), "s_old");
    assert_string_equal(source_for(with("t_db", "s_new")), "s_new");
    apply(with("s_db", "s_new"));
    assert_string_equal(request(with("s_db", "s_old")), "");
    expect(request(with("s_db", "s_third")), "swarm stack claim s s_old s_third\n");
}

static void volume_that_a_user_has_created_ends_the_refusal(void **)
{
    apply(with("s_db", "s_old"));
    report(n[1], "s_new", IDENTITY(.id = 7));
    set_content(n[1], "s_new", MOUNT_CONTENT(EMPTY));
    expect(request(with("s_db", "s_new")), "would start");
    report(n[2], "s_new", IDENTITY(.id = 8, .requested = true));
    set_content(n[2], "s_new", MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(ask_about(with("s_db", "s_new"), ""),
                        "service s_db no longer mounts volume s_old, whose data stays on n0 until "
                        "you remove it\n");
}

static void renamed_service_does_not_return_to_data_that_it_has_left(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_db", "s_new"));
    remove_service("s", "s_db");
    apply(with("s_pg", "s_new"));
    expect(request(with("s_pg", "s_old")), "service s_pg would return to the older data");
    apply(with("s_dump", "s_old"));
    expect(request(with("s_pg", "s_old")), "service s_pg would return to the older data");
    apply(with("s_web", "s_files"));
    assert_string_equal(request(with("s_web", "s_old")), "");
}

static void rename_together_with_a_return_is_refused(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_db", "s_new"));
    apply(with("s_dump", "s_old"));
    assert_string_equal(replacing("s_db", with("s_pg", "s_new")), "");
    assert_string_equal(
        replacing("s_db", with("s_pg", "s_old")),
        "service s_pg would return to the older data in volume s_old at /data, while the data of "
        "service s_db is in volume s_new on n0\n"
        "  To continue with the data, run: swarm stack claim s s_new s_pg:s_old:/data\n"
        "  To start empty except for that older data, run: swarm stack release s s_db:s_new\n");
    obey("To continue");
    assert_string_equal(replacing("s_db", with("s_pg", "s_old")), "");
}

static void rename_together_with_a_moved_mount_is_refused(void **)
{
    apply(with("s_db", "s_data"));
    expect(replacing("s_db", at(with("s_pg", "s_data"), "/moved")),
           "service s_pg would start without its data at /data, while the data of service s_db");
    obey("To start empty");
    assert_string_equal(replacing("s_db", at(with("s_pg", "s_data"), "/moved")), "");
}

static void new_service_may_mount_shared_data_at_another_path(void **)
{
    apply(with("s_app", "s_static"));
    apply(with("s_nginx", "s_static"));
    assert_string_equal(refusals(
                            (struct data_deploy){
                                .dropped = "s_nginx", .prunes = true, .scope = DATA_DEPLOY_WHOLE },
                            (Swarm__V1__Service *[]){ with("s_app", "s_static"),
                                                      at(with("s_caddy", "s_static"), "/srv") },
                            2),
                        "");
}

static void return_to_data_that_was_left_is_refused(void **)
{
    apply(with("s_db", "s_old"));
    expect(request(with("s_db", "s_new")), "would start");
    obey("To start empty");
    assert_string_equal(request(with("s_db", "s_new")), "");
    apply(with("s_db", "s_new"));
    expect(
        request(with("s_db", "s_old")),
        "service s_db would return to the older data in volume s_old at /data, while its data is "
        "in volume s_new on ");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_old")), "s_new");
    assert_string_equal(request(with("s_db", "s_old")), "");
}

static void rollback_to_data_with_an_alias_can_continue_with_the_newer_data(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *restored = with("s_db", "s_data");

    apply(with("s_db", "s_data"));
    expect(request(with("s_db", "s_rows")), "would start");
    obey("To continue");
    import(n[0], "s_v3");
    apply(with("s_db", "s_v3"));
    expect(request(with("s_db", "s_data")), "would return to the older data");
    obey("To continue");
    pb_free(aliases_apply(m.view, restored->spec, true));
    assert_string_equal(last_mount(restored)->source, "s_v3");
}

static Swarm__V1__Service *with_inner(const char *source)
{
    Swarm__V1__Service *s = also(with("s_db", source), "s_outer");

    pb_set_string(&s->spec->task->container->mounts[0]->target, "/outer/data");
    return at(s, "/outer");
}

static void mount_that_moves_onto_the_data_below_it_is_no_switch(void **)
{
    apply(with_inner("s_rows"));
    expect(request(with_inner("s_outer")),
           "would start with volume s_outer at /outer/data, which has the files of another path, "
           "while its data is in volume s_rows");
    obey("To continue");
    assert_string_equal(request(with_inner("s_outer")), "");
}

static void printed_release_undoes_the_printed_claim(void **)
{
    SW_CLEANUP(sw_free_ptr) char *refusal = nullptr;

    apply(with("s_db", "s_old"));
    refusal = sw_strdup(request(with("s_db", "s_new")));
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_old");
    (void)snprintf(answered, sizeof(answered), "%s", refusal);
    obey("To start empty");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_new");
    assert_string_equal(request(with("s_db", "s_new")), "");
}

static void claim_for_misspelled_data_is_refused(void **)
{
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .view = m.view, .stack = "s" };
    struct sw_err err;

    apply(with("s_db", "s_old"));
    d.all = claims_now(m.view, "s", m.now_ns);
    assert_int_equal(claims_pass(&d, "s_odl", "s_new", &err), SW_E_NOT_FOUND);
}

static void release_counts_once_and_only_for_its_service(void **)
{
    apply(with("s_db", "s_old"));
    apply(with("s_cron", "s_old"));
    expect(request(with("s_db", "s_new")), "would start");
    obey("To start empty");
    expect(request(with("s_cron", "s_new")), "would start");
    apply(with("s_db", "s_new"));
    expect(request(with("s_db", "s_old")), "swarm stack claim s s_new s_db:s_old:/data\n");
    obey("To start empty");
    apply(with("s_db", "s_old"));
    expect(request(without_mount("s_db")), "would start without");
}

static void end_attempt(uint64_t serial, bool is_withdrawn)
{
    Swarm__V1__StackAttempt attempt = SWARM__V1__STACK_ATTEMPT__INIT;
    Swarm__V1__Stack stack = SWARM__V1__STACK__INIT;
    struct txn *x = model_begin(&m);

    attempt.phase = STACK_PHASE(DONE);
    attempt.is_withdrawn = is_withdrawn;
    stack.attempt = &attempt;
    stack.serial = serial;
    stack.good = 1;
    resource_put(x, m.view, RESOURCE_STACK, "s", &stack);
    model_commit(&m, x);
    update_claims("s");
}

static void unused_release_ends_with_the_next_deploy_that_works(void **)
{
    const uint64_t db = apply(with("s_db", "s_old"));
    struct txn *x;

    expect(request(without_mount("s_db")), "would start without");
    obey("To start empty");
    assert_string_equal(request(without_mount("s_db")), "");
    txn_edit_service(x = model_begin(&m), view_service(m.view, db))->spec_version++;
    model_commit(&m, x);
    run();
    update_claims("s");
    expect(request(without_mount("s_db")), "would start without");

    end_attempt(1, false);
    obey("To start empty");
    end_attempt(2, true);
    assert_string_equal(request(without_mount("s_db")), "");
    end_attempt(3, false);
    expect(request(without_mount("s_db")), "would start without");
    remove_service("s", "s_db");
}

static void switch_to_other_data_and_removal_with_the_data_are_accepted(void **)
{
    apply(with("s_db", "s_data"));
    apply(with("s_newdb", "s_data18"));
    assert_string_equal(replacing("s_newdb", with("s_db", "s_data18")), "");
    assert_string_equal(replacing("s_newdb", at(with("s_db", "s_data18"), "/")), "");
    expect(replacing("", at(with("s_db", "s_empty"), "/")), "would start without its data");
    assert_string_equal(replacing("s_newdb", with("s_db", "s_data")), "");
    assert_string_equal(
        with_image("s_db,s_newdb", imaged(without_mount("s_web"), "nginx"), nullptr), "");
    assert_string_equal(replacing("s_db", with("s_pg", "s_data")), "");
}

static void lost_or_moved_mount_is_refused_and_can_be_kept(void **)
{
    Swarm__V1__Service *in_memory = with("s_db", "");

    apply(with("s_db", "s_data"));
    expect(request(at(with("s_db", "s_data"), "/")), "would start without its data at /data");
    expect(answered, "  To start empty at /data, and have the data only at /, run: ");
    expect(request(also(with("s_db", "s_new"), "s_data")), "the new, empty volume s_new");
    last_mount(in_memory)->type = SWARM__V1__MOUNT__TYPE__TMPFS;
    expect(request(in_memory), "would start without");
    expect(with_image("", without_mount("s_db"), "/data"),
           "run: swarm stack claim s s_data s_db:/data\n");
    obey("To continue");
    assert_string_equal(source_for(without_mount("s_db")), "s_data");
    assert_string_equal(source_for(without_mount("s_web")), "none");
    assert_string_equal(source_for(with("s_db", "s_other")), "s_other");
    assert_string_equal(
        source_for(labelled(without_mount("s_db"), "swarm.mount./data", "disposable")), "none");
    assert_string_equal(request(without_mount("s_db")), "");
    strcpy(answered, "run: swarm stack release s s_db:s_data");
    obey("run");
    assert_string_equal(source_for(without_mount("s_db")), "none");
    assert_string_equal(request(without_mount("s_db")), "");
}

static void data_that_is_unwritten_or_disposable_refuses_nothing(void **)
{
    apply(with("s_db", "s_old"));
    assert_string_equal(
        request(labelled(with("s_db", "s_new"), "swarm.mount./data/", "disposable")), "");
    apply(at(with("s_proxy", "s_logs"), "/var/log/nginx"));
    assert_string_equal(request(without_mount("s_proxy")), "");
    assert_string_equal(replacing("s_db", at(with("s_web", "s_access"), "/var/log")), "");
    apply(replicas(with("s_idle", "s_old"), 0));
    assert_string_equal(request(with("s_idle", "s_new")), "");
    set_content(n[0], "s_old", MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(with("s_db", "s_new")), "");
    assert_string_equal(request(without_mount("s_db")), "");
    set_content(task(apply(of_project(with("s_web", "s.old"))), 1)->node, "s.old",
                MOUNT_CONTENT(EMPTY));
    assert_string_equal(request(of_project(with("s_web", "s.new"))), "");
}

static void volume_that_another_service_mounts_is_not_called_unused(void **)
{
    apply(with("s_db", "data"));
    apply(with("s_dump", "data"));
    assert_string_equal(ask_about(build_service("s_dump", 1), ""), "");
}

static void services_with_one_renamed_volume_get_one_refusal(void **)
{
    apply(with("s_web", "s_old"));
    apply(with("s_cron", "s_old"));
    expect(deploy_both(with("s_web", "s_new"), with("s_cron", "s_new")),
           "  To continue with the data, run: swarm stack claim s s_old s_new\n"
           "  To start empty, run: swarm stack release s s_web:s_old s_cron:s_old\n");
}

static void claim_stands_for_all_slots(void **)
{
    apply(replicas(with("s_db", "old-{{.Task.Slot}}"), 2));
    report(n[2], "new-1", IDENTITY(.id = 8, .requested = true));
    expect(request(replicas(with("s_db", "new-{{.Task.Slot}}"), 2)), "empty volume new-2 ");
    assert_string_equal(request(with("s_db", "new-{{.Task.Slot}}")), "");
    expect(request(replicas(with("s_db", "new-{{.Task.Slot}}"), 2)), "in volume old-2 on n1\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "new-{{.Task.Slot}}")), "old-{{.Task.Slot}}");
}

static void mount_over_a_written_slot_volume_is_refused(void **)
{
    apply(with("s_db", ""));
    expect(request(with("s_db", "named")), "claim s s_db.data.{{.Task.Slot}} named\n");
    assert_string_equal(request(with("s_db", "s_db.data.{{.Task.Slot}}")), "");
}

static void new_volume_of_the_image_above_written_data_is_refused(void **)
{
    apply(at(with("s_db", "s_data"), "/data/17"));
    assert_string_equal(
        with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/other"), "");
    assert_string_equal(with_image("", at(with("s_db", "s_data"), "/data/17"), "/data"), "");
    expect(with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/data"),
           "a new, empty VOLUME of its image at /data, above /data/17");
    obey("To continue");
    assert_string_equal(
        with_image("", imaged(at(with("s_db", "s_data"), "/data/17"), "pg:18"), "/data"), "");
}

static void renamed_service_is_refused_whatever_its_image_is_called(void **)
{
    apply(with("s_db", ""));
    expect(with_image("s_db", imaged(without_mount("s_pg"), "s_pg:latest"), "/data"),
           "while the data of service s_db is in volume s_db.data.1 on n0\n"
           "  To continue with the data, run: swarm stack claim s s_db.data.{{.Task.Slot}} "
           "s_pg:/data\n");
    expect(replacing("s_db", imaged(without_mount("s_pg"), "unknown")), "if its image keeps data");
    assert_string_equal(with_image("s_db", without_mount("s_pg"), nullptr), "");
    expect(with_image("s_db", without_mount("s_pg"), "/data"), "To continue");
    obey("To continue");
    assert_string_equal(replacing("s_db", without_mount("s_pg")), "");
    remove_service("s", "s_db");
    apply(without_mount("s_pg"));
    expect(with_image("s_pg", without_mount("s_third"), "/data"),
           "s_db.data.{{.Task.Slot}} s_third:/data\n");
}

static void service_that_names_the_slot_volumes_of_another_shares_them(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *old = without_mount("s_db");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *other = without_mount("s_d");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *next = with("s_pg", "s_db.data.{{.Task.Slot}}");

    assert_non_null(shared_mount_find(old->spec, next->spec));
    assert_non_null(shared_mount_find(next->spec, old->spec));
    assert_null(shared_mount_find(next->spec, other->spec));
}

static void name_whose_data_was_passed_on_is_not_shared_by_chance(void **)
{
    apply(with("s_db", "s_a"));
    expect(request(with("s_db", "s_b")), "would start");
    obey("To continue");
    apply(with("s_db", "s_b"));
    assert_string_equal(deploy_both(with("s_db", "s_b"), with("s_cron", "s_b")), "");
    expect(deploy_both(with("s_db", "s_b"), with("s_cache", "s_a")),
           "service s_cache would write to volume s_a at /data, which service s_db has taken over");
    obey("To start empty");
    assert_string_equal(deploy_both(with("s_db", "s_b"), with("s_cache", "s_a")), "");
    assert_string_equal(source_for(with("s_cache", "s_a")), "s_a-2");
    assert_string_equal(source_for(with("s_db", "s_b")), "s_a");
    assert_string_equal(source_for(with("s_db", "s_a")), "s_a"); /* as "service update" sends it */
}

static void service_that_is_replaced_while_another_gets_an_empty_volume_is_refused(void **)
{
    apply(with("s_db", "{{.Service.Name}}"));
    apply(at(with("s_mq", "s_queue"), "/queue"));
    expect(replacing("s_db,s_mq", imaged(with("s_pg", "{{.Service.Name}}"), "redis")),
           "  Also, the data of service s_mq is in volume s_queue on n1\n"
           "  To continue with the data, run: swarm stack claim s s_db s_pg\n"
           "  To start empty, run: swarm stack release s s_db s_queue\n");
    obey("To start empty");
    assert_string_equal(replacing("s_db,s_mq", with("s_pg", "{{.Service.Name}}")), "");
}

static void service_that_dockers_client_has_pruned_counts_at_the_same_path(void **)
{
    apply(without_mount("s_web"));
    apply(with("s_db", "s_data"));
    remove_service("s", "s_db");
    assert_string_equal(request(at(with("s_mq", "s_queue"), "/queue")), "");
    expect(request(with("s_pg", "s_pgdata")), "the data of the removed service s_db");
    expect(request(without_mount("s_db")), "would start without its data");
}

static void folder_is_passed_on_and_not_replaced_by_a_created_one(void **)
{
    uint64_t db = apply(with("s_db", "/srv/db"));
    Swarm__V1__Service *created = with("s_db", "/srv/pg");

    assert_string_equal(request(with("s_db", "named")), "");
    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    assert_string_equal(request(with("s_db", "/srv/pg")), "");
    last_mount(created)->create_mountpoint = true;
    expect(request(created), "swarm stack claim s /srv/db /srv/pg\n");
    expect(request(with("s_db", "named")), "swarm stack claim s /srv/db named\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "named")), "/srv/db");
    expect(ask((struct data_change){ .node = view_node(m.view, n[0]) }),
           "the only copy of folder /srv/db: service s_db waits");
}

static void relative_mount_passes_its_files_on_but_needs_a_copy_of_a_plain_volume(void **)
{
    import(n[1], "s.data");
    apply(of_project(with("s_web", "s.data")));
    expect(request(with("s_web", "s_files")), "swarm stack claim s s.data s_files\n");
    obey("To continue");
    assert_string_equal(source_for(with("s_web", "s_files")), "s.data/files");
    apply(with("s_db", "s_rows"));
    expect(request(of_project(with("s_db", "s.rows"))),
           "or run: swarm stack stop s && swarm volume export n0/s_rows | swarm volume import "
           "n0/s.rows\n");
}

static char asked[256];

static bool is_named_subpath(const void *unwritten, const char *, const char *subpath)
{
    return strcmp(unwritten, subpath) == 0;
}

static void note_question(const void *, const struct data_subpath *s)
{
    (void)snprintf(asked, sizeof(asked), "%s %s", s->volume, s->subpath);
}

/* The service s_db with @subpath of the volume for the project's directory. */
static Swarm__V1__Service *with_subpath(const char *subpath)
{
    Swarm__V1__Service *s = volume_labelled(with("s_db", "s.root"), SW_LABEL_PROJECT_PATH, ".");

    pb_set_string(&last_mount(s)->volume_subpath, subpath);
    last_mount(s)->subpath_enabled = true;
    return s;
}

static const char *knowing(const char *unwritten, Swarm__V1__Service *s)
{
    asked[0] = '\0';
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE,
                                          .is_unwritten = is_named_subpath,
                                          .ask_node = note_question,
                                          .arg = unwritten },
                    &s, 1);
}

static void
other_path_of_a_written_project_volume_is_refused_unless_its_node_finds_it_unwritten(void **)
{
    import(n[1], "s.root");
    apply(with_subpath("files/data"));
    assert_string_equal(knowing("files/data", with_subpath("files/rows")), "");
    assert_string_equal(knowing("files/data", without_mount("s_db")), "");
    assert_string_equal(asked, "");
    expect(knowing("files/rows", without_mount("s_db")), "would start without its data");
    assert_string_equal(asked, "s.root files/data");
    assert_string_equal(
        knowing("", with_subpath("files/rows")),
        "service s_db would get ./rows instead of ./data at /data, while its data is in volume "
        "s.root on n1\n"
        "  To continue with the data, keep the former mount\n"
        "  To start empty, run: swarm stack release s s_db:s.root\n");
    assert_string_equal(asked, "s.root files/data");
    obey("To start empty");
    assert_string_equal(knowing("", with_subpath("files/rows")), "");
}

static void files_of_a_relative_mount_are_found_after_two_claims(void **)
{
    apply(of_project(with("s_db", "s.data")));
    expect(request(with("s_db", "s_first")), "would start");
    obey("To continue");
    apply(with("s_db", "s_first"));
    expect(request(with("s_db", "s_second")), "would start");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_second")), "s.data/files");
}

static void words_that_a_shell_would_interpret_are_quoted(void **)
{
    apply(at(with("s_db", "s_old"), "/my data"));
    expect(request(without_mount("s_db")), "swarm stack claim s s_old 's_db:/my data'\n");
}

static void service_outside_a_stack_continues_with_a_copy(void **)
{
    deploy(replicas(alone(with("db", "old-{{.Task.Slot}}")), 2), "");
    assert_string_equal(request(alone(without_mount("db"))), "");
    expect(request(replicas(alone(with("db", "new-{{.Task.Slot}}")), 2)),
           "  To continue with the data, keep the former mount, or run: swarm service stop db && "
           "swarm volume export n0/old-1 | swarm volume import n0/new-1 && swarm volume export "
           "n1/old-2 | swarm volume import n1/new-2 && swarm service update --detach --mount-add "
           "source=new-{{.Task.Slot}},target=/data db && swarm service start db\n"
           "  To start empty, run: swarm volume create new-1 && swarm volume create new-2\n");
}

static void data_at_two_paths_is_released_at_one(void **)
{
    apply(with("s_db", "s_old"));
    expect(request(at(with("s_db", "s_old"), "/moved")), "would start without its data at /data");
    obey("To continue");
    apply(at(with("s_db", "s_old"), "/moved"));
    expect(request(at(with("s_db", "s_new"), "/moved")),
           "swarm stack release s s_db:s_old:/moved\n");
    obey("To start empty");
    assert_string_equal(request(at(with("s_db", "s_new"), "/moved")), "");
    assert_string_equal(source_for(at(with("s_db", "s_new"), "/moved")), "s_old");
}

static void return_to_older_data_is_refused_while_it_is_mounted_elsewhere(void **)
{
    apply(with("s_db", "s_old"));
    apply(also(with("s_db", "s_new"), "s_old"));
    expect(request(also(with("s_db", "s_old"), "s_old")), "would return to the older data");
}

static const char *roll_back(Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE, .is_rollback = true }, &s, 1);
}

static void rollback_continues_with_the_data_after_an_earlier_claim(void **)
{
    apply(with("s_db", "s_first"));
    expect(request(with("s_db", "s_second")), "would start");
    obey("To continue");
    apply(with("s_db", "s_third"));
    expect(roll_back(with("s_db", "s_first")), "would return to the older data");
    obey("To continue");
    assert_string_equal(roll_back(with("s_db", "s_first")), "");
}

static void new_place_inside_written_data_is_refused(void **)
{
    apply(with("s_db", "s_data"));
    assert_string_equal(
        request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")),
        "service s_db would get volume s_inner at /data/17, which hides what it may have written "
        "there, while its data is in volume s_data on n0\n"
        "  To continue with the data, leave out that mount, or use an image without that VOLUME\n"
        "  To start empty at /data/17, and keep the rest, run: swarm stack release s "
        "s_db:s_data\n");
    expect(with_image("", imaged(with("s_db", "s_data"), "db:17"), "/data/17"), "which hides");
    assert_string_equal(request(reading(at(also(with("s_db", "s_data"), "s_inner"), "/data/17"))),
                        "");
    assert_string_equal(request(at(also(with("s_db", "s_data"), "s_inner"), "/data2")), "");
    expect(request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")), "which hides");
    obey("To start empty");
    assert_string_equal(request(at(also(with("s_db", "s_data"), "s_inner"), "/data/17")), "");
}

static void renamed_service_is_asked_about_data_that_a_decision_gave_to_its_name(void **)
{
    apply(with("s_web", "s_files"));
    apply(with("s_db", "s_files"));
    expect(deploy_both(with("s_web", "s_files"), with("s_db", "")), "would start");
    obey("To continue");
    apply(with("s_db", ""));
    expect(replacing("s_db", with("s_pg", "")),
           "service s_pg would start with the new, empty volume s_pg.data.1 at /data, while the "
           "data of service s_db is in volume s_files");
    obey("To continue");
    assert_string_equal(replacing("s_db", with("s_pg", "")), "");
}

static void release_of_one_path_keeps_the_alias_for_the_others(void **)
{
    apply(with("s_db", "s_old"));
    decide("swarm stack claim s s_old s_new");
    apply(with("s_db", "s_new"));
    expect(request(at(also(with("s_db", "s_new"), "s_inner"), "/data/17")),
           "and keep the rest, run: swarm stack release s s_db:s_old:/data/17\n");
    obey("To start empty");
    assert_string_equal(request(at(also(with("s_db", "s_new"), "s_inner"), "/data/17")), "");
    assert_string_equal(source_for(with("s_db", "s_new")), "s_old");
}

static void same_volume_inside_its_own_mount_hides_data(void **)
{
    apply(with("s_db", "s_data"));
    expect(request(at(also(with("s_db", "s_data"), "s_data"), "/data/17")), "which hides");
}

static void service_without_replicas_has_the_data_of_its_predecessor(void **)
{
    apply(with("s_db", "s_data"));
    remove_service("s", "s_db");
    apply(replicas(with("s_pg", "s_data"), 0));
    expect(request(with("s_pg", "s_rows")), "while its data is in volume s_data");
}

static void new_volume_above_other_existing_data_offers_no_claim(void **)
{
    apply(at(with("s_db", "s_data"), "/data/17"));
    import(n[0], "s_filled");
    expect(with_image("", imaged(at(with("s_db", "s_filled"), "/data/17"), "db:18"), "/data"),
           "To continue with the data, keep the former mount\n");
}

static void continuing_leaves_older_data_to_the_service_that_returns_to_it(void **)
{
    apply(with("s_files", "s_old"));
    apply(with("s_db", "s_data"));
    remove_service("s", "s_files");
    expect(request(with("s_other", "s_other")), "To start empty");
    obey("To start empty");
    expect(deploy_both(with("s_db", "s_old"), with("s_files", "s_old")),
           "s_db would return to the older");
    obey("To continue");
    assert_string_equal(source_for(with("s_db", "s_old")), "s_data");
    assert_string_equal(source_for(with("s_files", "s_old")), "s_old");
}

static void move_is_not_advised_while_the_service_has_a_written_folder(void **)
{
    const uint64_t db = apply(on_n0(also(with("s_db", "/srv/db"), "s_log")));
    Swarm__V1__Service *next = with("s_db", "s_log");

    report_mount(db, "/srv/db", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    apply(on_n2(with("s_web", "s_files")));
    expect(deploy_both(also(next, "s_files"), on_n2(with("s_web", "s_files"))),
           "first deploy only the removal of the folder /srv/db, and run: swarm volume move "
           "n0/s_log n2");
}

/* As if an earlier image of s_db had had the VOLUME @path. */
static void remember_image_volume(const char *path)
{
    Swarm__V1__Volume *record = pb_new(&swarm__v1__volume__descriptor);
    char object[VOLUME_OBJECT_NAME_BYTES];

    volume_object_name("@s_db", object);
    record->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&record->annotations->name, object);
    pb_set_string(&record->name, "@s_db");
    pb_add(&record->n_image_volumes, &record->image_volumes, sw_strdup(path));
    (void)model_create(&m, VIEW_VOLUME, record);
}

static void unwritten_volume_of_an_earlier_image_hides_data_too(void **)
{
    apply(with("s_db", "s_data"));
    remember_image_volume("/data/17");
    expect(with_image("", imaged(with("s_db", "s_data"), "db:17"), "/data/17"), "which hides");
    expect(roll_back(imaged(with("s_db", "s_data"), "db:17")), "which hides");
    assert_string_equal(with_image("", imaged(with("s_db", "s_data"), "db:19"), nullptr), "");
}

static void former_name_does_not_bring_back_its_slot_volume_unasked(void **)
{
    static const char slots[] = "s_db.data--17.{{.Task.Slot}}";

    apply(at(with("s_db", slots), "/data/17"));
    remove_service("s", "s_db");
    apply(with("s_pg", slots));
    remember_image_volume("/data/17");
    expect(replacing("s_pg", with("s_db", slots)), "at /data/17, which hides");
}

static void empty_volume_of_another_service_is_an_empty_place_for_a_new_one(void **)
{
    const struct data_deploy d = { .dropped = "s_db", .prunes = true, .scope = DATA_DEPLOY_WHOLE };

    apply(with("s_db", "s_data"));
    set_content(task(apply(with("s_web", "s_files")), 1)->node, "s_files", MOUNT_CONTENT(EMPTY));
    assert_string_equal(replacing("s_db", with("s_web", "s_files")), "");
    expect(
        refusals(d, (Swarm__V1__Service *[]){ without_mount("s_web"), with("s_pg", "s_files") }, 2),
        "service s_pg would start with the new, empty volume s_files");
}

static void advice_to_move_names_a_copy_that_is_in_the_way(void **)
{
    apply(with("s_db", "s_log"));
    apply(on_n2(with("s_web", "s_files")));
    import(n[2], "s_log");
    expect(deploy_both(also(with("s_db", "s_log"), "s_files"), on_n2(with("s_web", "s_files"))),
           "first remove what is in the way (node n2 already has a volume named s_log");
}

static void deletion_of_a_volume_concerns_only_the_records_that_name_it(void **)
{
    apply(also(with("s_db", "s_data-{{.Task.Slot}}"), "s_log"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "s_log"));
    expect(request(also(with("s_db", "s_data-{{.Task.Slot}}"), "s_journal")), "would start");
    obey("To continue");
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_log"));
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_journal"));
    remove_service("s", "s_db");
    assert_true(claims_depend_on(claims_stored(m.view, "s"), "s_data-12"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "s_data-x"));
    assert_false(claims_depend_on(claims_stored(m.view, "s"), "t_data-1"));
}

static void label_that_changes_the_name_of_a_volume_is_a_rename(void **)
{
    const char *source = "{{index .Service.Labels \"v\"}}";

    apply(labelled(with("s_db", source), "v", "one"));
    expect(request(labelled(with("s_db", source), "v", "two")), "its data is in volume one on n0");
}

static void invalid_name_is_left_to_the_validation(void **)
{
    static const char *const names[] = { "/x", "/", "{{.Task.Slot}}", "a b", "." };

    apply(with("s_db", "s_data"));
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        Swarm__V1__Service *anonymous = with("s_x", ""), *plain = without_mount("s_x");

        pb_set_string(&anonymous->spec->annotations->name, names[i]);
        pb_set_string(&plain->spec->annotations->name, names[i]);
        assert_string_equal(request(anonymous), "");
        assert_string_equal(with_image("", plain, "/data"), "");
    }
}

static void malformed_decisions_are_refused(void **)
{
    static const char *const words[][2] = {
        { "", "s_new" },           { "s_old", "" },          { "a b", "s_new" },
        { "s_old", ":/data" },     { "s_old", "s_db:data" }, { "s_old", "db:/data" },
        { "s_old", "s_db:a b:/" }, { "s_old", "s_db:" },     { "t_data", "s_new" },
    };
    SW_CLEANUP(claims_decision_fini) struct claims_decision d = { .stack = "s" };
    struct sw_err err;

    apply(with("s_db", "s_old"));
    apply(with("t_db", "t_data"));
    d.view = m.view;
    d.all = claims_now(m.view, "s", m.now_ns);
    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++)
        if (claims_pass(&d, words[i][0], words[i][1], &err) == 0)
            fail_msg("accepted: %s %s", words[i][0], words[i][1]);
    assert_int_equal(claims_release(&d, "s_typo", &err), SW_E_NOT_FOUND);
    assert_int_equal(claims_release(&d, "s_web:s_old", &err), SW_E_NOT_FOUND);
    assert_int_equal(claims_release(&d, "s_db:", &err), SW_E_INVALID);
    assert_int_equal(d.all->n_aliases, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(renamed_volume_is_refused_until_its_claim_is_passed_on),
        T(volume_that_a_user_has_created_ends_the_refusal),
        T(renamed_service_does_not_return_to_data_that_it_has_left),
        T(rename_together_with_a_return_is_refused),
        T(rename_together_with_a_moved_mount_is_refused),
        T(new_service_may_mount_shared_data_at_another_path),
        T(return_to_data_that_was_left_is_refused),
        T(rollback_to_data_with_an_alias_can_continue_with_the_newer_data),
        T(mount_that_moves_onto_the_data_below_it_is_no_switch),
        T(printed_release_undoes_the_printed_claim),
        T(claim_for_misspelled_data_is_refused),
        T(release_counts_once_and_only_for_its_service),
        T(unused_release_ends_with_the_next_deploy_that_works),
        T(switch_to_other_data_and_removal_with_the_data_are_accepted),
        T(lost_or_moved_mount_is_refused_and_can_be_kept),
        T(data_that_is_unwritten_or_disposable_refuses_nothing),
        T(volume_that_another_service_mounts_is_not_called_unused),
        T(services_with_one_renamed_volume_get_one_refusal),
        T(claim_stands_for_all_slots),
        T(mount_over_a_written_slot_volume_is_refused),
        T(new_volume_of_the_image_above_written_data_is_refused),
        T(renamed_service_is_refused_whatever_its_image_is_called),
        T(service_that_names_the_slot_volumes_of_another_shares_them),
        T(name_whose_data_was_passed_on_is_not_shared_by_chance),
        T(service_that_is_replaced_while_another_gets_an_empty_volume_is_refused),
        T(service_that_dockers_client_has_pruned_counts_at_the_same_path),
        T(folder_is_passed_on_and_not_replaced_by_a_created_one),
        T(relative_mount_passes_its_files_on_but_needs_a_copy_of_a_plain_volume),
        T(other_path_of_a_written_project_volume_is_refused_unless_its_node_finds_it_unwritten),
        T(files_of_a_relative_mount_are_found_after_two_claims),
        T(words_that_a_shell_would_interpret_are_quoted),
        T(service_outside_a_stack_continues_with_a_copy),
        T(data_at_two_paths_is_released_at_one),
        T(return_to_older_data_is_refused_while_it_is_mounted_elsewhere),
        T(rollback_continues_with_the_data_after_an_earlier_claim),
        T(new_place_inside_written_data_is_refused),
        T(renamed_service_is_asked_about_data_that_a_decision_gave_to_its_name),
        T(release_of_one_path_keeps_the_alias_for_the_others),
        T(same_volume_inside_its_own_mount_hides_data),
        T(service_without_replicas_has_the_data_of_its_predecessor),
        T(new_volume_above_other_existing_data_offers_no_claim),
        T(continuing_leaves_older_data_to_the_service_that_returns_to_it),
        T(move_is_not_advised_while_the_service_has_a_written_folder),
        T(unwritten_volume_of_an_earlier_image_hides_data_too),
        T(former_name_does_not_bring_back_its_slot_volume_unasked),
        T(empty_volume_of_another_service_is_an_empty_place_for_a_new_one),
        T(advice_to_move_names_a_copy_that_is_in_the_way),
        T(deletion_of_a_volume_concerns_only_the_records_that_name_it),
        T(label_that_changes_the_name_of_a_volume_is_a_rename),
        T(invalid_name_is_left_to_the_validation),
        T(malformed_decisions_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
