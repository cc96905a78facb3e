/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/check/deploys.h"

static enum data_project project_is(const void *project, const char *)
{
    return *(const enum data_project *)project;
}

static const char *deploy_from(enum data_project project, Swarm__V1__Service *s)
{
    return refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE,
                                          .project_of = project_is,
                                          .arg = &project },
                    &s, 1);
}

static void renamed_stack_is_asked_about_a_mount_that_only_an_alias_gave(void **)
{
    apply(with("old_db", "fixed"));
    expect(request(without_mount("old_db")), "would start without");
    obey("To continue");
    apply(without_mount("old_db"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, at(with("new_db", "fixed"), "/moved")),
           "service new_db would start without its data at /data");
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, at(with("new_db", "fixed"), "/moved")), "");
}

static void renamed_stack_does_not_return_to_data_that_it_has_left(void **)
{
    apply(with("old_db", "first"));
    apply(with("old_db", "second"));
    remove_service("old", "old_db");
    apply(with("new_db", "second"));
    assert_null(
        claims_find(claims_stored(m.view, "old"), nullptr, "second", CLAIM_STATE(ORPHANED)));
    expect(request(with("new_db", "first")), "would return to the older data");
}

static void first_deploy_of_a_renamed_stack_does_not_return_either(void **)
{
    apply(with("old_db", "first"));
    apply(with("old_db", "second"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "first")),
           "would return to the older data");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_pg", "first")),
           "would return to the older data");
    obey("To start empty");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_pg", "first")), "");
}

static void renamed_stack_does_not_switch_to_what_a_name_meant_before_a_decision(void **)
{
    apply(with("old_web", "files"));
    apply(with("old_db", "rows"));
    decide("swarm stack claim old rows old_db:files:/data");
    apply(with("old_db", "files"));
    remove_service("old", "old_db");
    remove_service("old", "old_web");
    assert_string_equal(
        deploy_from(DATA_PROJECT_SAME, with("new_db", "files")),
        "service new_db would start with the other data in volume files at /data, while the data "
        "of the removed stack old is in volume rows on n1\n"
        "  To continue with the data, run: swarm stack claim new rows new_db:files:/data\n"
        "  To start empty except for that other data, run: swarm stack release new rows\n");
}

static void renamed_stack_is_refused_for_a_mount_inside_its_data(void **)
{
    apply(with("old_db", "old_data"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "would start");
    obey("To continue");
    expect(deploy_from(DATA_PROJECT_SAME, at(also(with("new_db", "new_data"), "in"), "/data/17")),
           "which hides");
    obey("To start empty");
    assert_string_equal(
        deploy_from(DATA_PROJECT_SAME, at(also(with("new_db", "new_data"), "in"), "/data/17")), "");
    assert_string_equal(source_for(with("new_db", "new_data")), "old_data");
}

static const char *deploy_new_with_web_unmounted(void)
{
    static const enum data_project same = DATA_PROJECT_SAME;

    return refusals(
        (struct data_deploy){ .scope = DATA_DEPLOY_WHOLE, .project_of = project_is, .arg = &same },
        (Swarm__V1__Service *[]){ with("new_db", "new_data"), without_mount("new_web") }, 2);
}

static void service_of_a_renamed_stack_starts_empty_while_another_keeps_the_data(void **)
{
    const uint64_t db = apply(with("old_db", "old_data"));

    apply(with("old_web", "old_data"));
    model_delete(&m, db);
    remove_service("old", "old_web");
    decide("swarm stack claim new old_data new_data");
    expect(deploy_new_with_web_unmounted(), "swarm stack release new old_web:old_data:/data\n");
    obey("To start empty");
    assert_string_equal(deploy_new_with_web_unmounted(), "");
    assert_string_equal(source_for(with("new_db", "new_data")), "old_data");
}

static void dockers_client_recreates_a_stack_with_a_decision_in_any_order(void **)
{
    const uint64_t web = apply(with("s_web", "s_files")), cron = apply(with("s_cron", "s_files"));

    apply(with("s_db", "s_rows"));
    decide("swarm stack claim s s_rows s_db:/data");
    apply(without_mount("s_db"));
    model_delete(&m, web);
    model_delete(&m, cron);
    remove_service("s", "s_db");
    apply(with("s_web", "s_files"));
    assert_string_equal(request(with("s_cron", "s_files")), "");
}

static void declined_data_is_not_offered_at_the_next_rename(void **)
{
    apply(with("old_db", "old_data"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("mid_db", "mid_data")), "the removed stack old");
    obey("To start empty");
    apply(with("mid_db", "mid_data"));
    pass(1);
    remove_service("mid", "mid_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "the removed stack mid");
    assert_null(strstr(answered, "old"));
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, also(with("new_db", "new_data"), "new_log")),
                        "");
    apply(with("new_db", "new_data"));
    pass(1);
    remove_service("new", "new_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("last_db", "last_data")), "the removed stack new");
    assert_null(strstr(answered, "old"));
    /* Whoever leaves that too may have meant the first one. */
    obey("To start empty");
    expect(deploy_from(DATA_PROJECT_SAME, with("last_db", "last_data")), "the removed stack old");
}

static void staging_does_not_get_what_production_has_left(void **)
{
    apply(declaring(with("live_db", "first")));
    apply(declaring(with("live_db", "second")));
    assert_string_equal(deploy_from(DATA_PROJECT_UNKNOWN, declaring(with("test_db", "first"))), "");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("test_db", "first")),
                        ""); /* external */
    assert_string_equal(
        deploy_from(DATA_PROJECT_SAME, declaring(with("test_db", "first"))),
        "service test_db would write to volume first at /data, which has earlier data of stack "
        "live\n"
        "  To continue with the data, run: swarm stack claim test first test_db:first:/data\n"
        "  To start empty, run: swarm stack claim test first-2 first\n");
    obey("To continue");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, declaring(with("test_db", "first"))), "");
}

static void declined_data_counts_as_left(void **)
{
    apply(with("old_db", "first"));
    remove_service("old", "old_db");
    expect(deploy_from(DATA_PROJECT_SAME, with("new_db", "second")), "the removed stack old");
    obey("To start empty");
    apply(with("new_db", "second"));
    expect(request(with("new_db", "first")), "would return to the older data");
}

static void renamed_stack_is_refused_also_beside_staging(void **)
{
    apply(also(with("old_db", "old_data"), "old_log"));
    apply(also(with("staging_db", "staging_data"), "staging_log"));
    assert_string_equal(request(with("new_db", "new_data")), "");
    remove_service("old", "old_db");
    apply(with("new_web", "new_logs")); /* Docker's client has got that far */
    assert_string_equal(
        request(also(with("new_db", "new_data"), "new_log")),
        "service new_db would start with the new, empty volume new_data at /data, while the data "
        "of the removed stack old is in volume old_data on n0\n"
        "  Also, service new_db would start with the new, empty volume new_log at /also, while the "
        "data of the removed stack old is in volume old_log on n0\n"
        "  To continue with the data, run: swarm stack claim new old_data new_data old_log "
        "new_log\n"
        "  To start empty, run: swarm stack release new old_data old_log\n");
    obey("To continue");
    assert_string_equal(request(also(with("old_db", "old_data"), "old_log")), "");
    assert_string_equal(request(with("staging_cache", "staging_data2")), "");
    expect(request(with("third_db", "third_data")), "removed stack old");
    apply(also(with("new_db", "new_data"), "new_log"));
    assert_int_equal(claims_stored(m.view, "old")->n_claims, 0);
    assert_string_equal(request(with("third_db", "third_data")), "");
}

static void removed_stack_concerns_only_new_stacks_of_its_project(void **)
{
    apply(with("old_db", "old_data"));
    remove_service("old", "old_db");
    assert_string_equal(deploy_from(DATA_PROJECT_OTHER, with("new_db", "new_data")), "");
    assert_string_equal(deploy_from(DATA_PROJECT_UNKNOWN, with("new_db", "new_rows")), "");
    expect(deploy_from(DATA_PROJECT_UNKNOWN, with("new_pg", "new_data")), "removed stack old");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "old_data")), "");
    assert_string_equal(deploy_both(with("new_db", "new_data"), with("new_dump", "old_data")), "");
    expect(deploy_from(DATA_PROJECT_SAME, at(with("new_pg", "new_rows"), "/rows")),
           "removed stack old");
    obey("To start empty");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "");
    expect(deploy_from(DATA_PROJECT_SAME, with("third_db", "third_data")), "removed stack old");
    expect(deploy_from(DATA_PROJECT_SAME, with("old_pg", "old_rows")),
           "the removed service old_db");
}

static void stack_that_is_deployed_again_is_not_new(void **)
{
    apply(with("old_db", "old_logs"));
    apply(with("s_db", "s_data"));
    remove_service("old", "old_db");
    remove_service("s", "s_db");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, also(with("s_db", "s_data"), "s_logs")), "");
}

static void stack_that_was_a_copy_causes_no_refusal(void **)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *all = nullptr;
    struct txn *x;

    apply(with("copy_db", "copy_data"));
    all = claims_now(m.view, "copy", m.now_ns);
    all->is_copy = true;
    claims_write(m.view, "copy", all, x = model_begin(&m));
    model_commit(&m, x);
    remove_service("copy", "copy_db");
    assert_string_equal(deploy_from(DATA_PROJECT_SAME, with("new_db", "new_data")), "");
}

static void claims_end_with_the_data_of_a_removed_stack(void **)
{
    apply(with("s_db", "s_data"));
    remove_service("s", "s_db");
    assert_int_equal(claims_stored(m.view, "s")->claims[0]->state, CLAIM_STATE(ORPHANED));
    vanish(n[0], true);
    run();
    update_claims("s");
    assert_null(resource_find(m.view, RESOURCE_STACK_CLAIMS, "s"));
}

static void stack_that_was_removed_without_claims_is_known_by_its_names(void **)
{
    model_delete(&m, deploy(with("old_db", "old_data"), ""));
    run();
    assert_string_equal(request(with("new_db", "new_rows")), "");
    expect(request(with("new_db", "new_data")), "swarm stack claim new old_data new_data\n");
    obey("To continue");
    assert_string_equal(request(with("new_db", "new_data")), "");
}

static void create_replicated(const char *name, const char *stack)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *record = pb_new(&swarm__v1__replicated_volume__descriptor);
    struct txn *x = model_begin(&m);

    record->config = pb_new(&swarm__v1__replica_config__descriptor);
    record->config->primary = n[0];
    pb_set_string(&record->primary_hostname, "n0");
    label_list_add(&record->n_labels, &record->labels, SW_LABEL_STACK, stack);
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, name, record);
    model_commit(&m, x);
}

static void generate_secret(const char *name, const char *stack)
{
    Swarm__V1__Secret *s = pb_new(&swarm__v1__secret__descriptor);
    Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);

    pb_set_string(&a->name, name);
    label_list_add(&a->n_labels, &a->labels, SW_LABEL_STACK, stack);
    s->spec = pb_new(&swarm__v1__secret_spec__descriptor);
    s->spec->annotations = a;
    s->spec->generator = pb_new(&swarm__v1__secret_generator__descriptor);
    (void)model_create(&m, VIEW_SECRET, s);
}

/* Return: the secrets that "stack claim new @data new_data" would copy, each followed by its new name. */
static const char *secrets_with(const char *data)
{
    SW_CLEANUP(claims_decision_fini)
    struct claims_decision d = { .view = m.view,
                                 .stack = "new",
                                 .all = claims_now(m.view, "new", 0) };
    static char text[256];
    struct sw_err err;
    size_t len = 0;

    assert_int_equal(claims_pass(&d, data, "new_data", &err), 0);
    text[0] = '\0';
    for (size_t i = 0; i < d.secrets.n; i++)
        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s ", d.secrets.v[i]);
    return text;
}

static void stack_that_was_removed_without_claims_passes_on_replicated_volumes_and_secrets(void **)
{
    const uint64_t web = model_create(&m, VIEW_SERVICE, without_mount("old_web"));

    create_replicated("old_data", "old");
    generate_secret("old_password", "old");
    generate_secret("old_eu_key", "old_eu");
    assert_string_equal(request(with("new_db", "new_data")), "");
    assert_string_equal(secrets_with("old_data"), "");
    model_delete(&m, web);
    assert_string_equal(request(with("new_db", "new_rows")), "");
    assert_string_equal(
        request(with("new_db", "new_data")),
        "service new_db would start with the new, empty volume new_data at /data, while the data "
        "of the removed stack old is in volume old_data on n0\n"
        "  To continue with the data, run: swarm stack claim new old_data new_data\n"
        "  To start empty, run: swarm stack release new old_data\n");
    assert_string_equal(secrets_with("old_data"), "old_password new_password ");
    obey("To start empty");
    assert_string_equal(request(with("new_db", "new_data")), "");
    expect(request(with("third_db", "third_data")), "removed stack old");
    obey("To continue");
    assert_string_equal(source_for(with("third_db", "third_data")), "old_data");
    assert_string_equal(request(with("third_db", "third_data")), "");

    model_delete(&m, deploy(with("old_db", "old_rows"), ""));
    model_delete(&m, deploy(with("old_eu_db", "old_eu_rows"), ""));
    run();
    assert_string_equal(secrets_with("old_rows"), "old_password new_password ");
    assert_string_equal(secrets_with("old_eu_rows"), "old_eu_key new_key ");
}

static void renamed_stack_is_refused_for_its_replicated_volume(void **)
{
    Swarm__V1__ReplicatedVolume record = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&m);
    uint64_t db;

    config.primary = n[0];
    record.config = &config;
    record.primary_hostname = (char[]){ "n0" };
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "old_data", &record);
    model_commit(&m, x);
    db = model_create(&m, VIEW_SERVICE, with("old_db", "old_data"));
    update_claims("old");
    assert_string_equal(request(with("new_db", "new_data")), "");
    model_delete(&m, db);
    update_claims("old");
    expect(request(with("new_db", "new_data")), "swarm stack claim new old_data new_data\n");
    assert_string_equal(request(with("new_db", "new_logs")), "");
}

static void stack_does_not_start_empty_beside_an_import_with_another_prefix(void **)
{
    apply(with("s_web", "s_logs"));
    import(n[1], "old_data");
    import(n[2], "files");
    assert_string_equal(
        request(with("s_db", "s_data")),
        "service s_db would start with the new, empty volume s_data at /data, while imported data "
        "that no service uses is in volume old_data on n1\n"
        "  To continue with the data, run: swarm stack claim s old_data s_data\n"
        "  To start empty, run: swarm stack release s old_data\n");
    expect(request(also(with("s_web", "s_logs"), "s_files")),
           "swarm stack claim s files s_files\n");
    obey("To start empty");
    assert_string_equal(request(also(with("s_web", "s_logs"), "s_files")), "");
    expect(request(with("t_web", "t_files")), "in volume files on n2");
    assert_string_equal(request(with("s_db", "s_other")), "");
    assert_string_equal(request(with("old_db", "old_data")), "");
    assert_string_equal(deploy_both(with("s_db", "s_data"), with("s_dump", "old_data")), "");
    import(n[1], "s_db_rows");
    assert_string_equal(request(with("s_db", "s_rows")), "");
    apply(with("old_db", "old_data"));
    assert_string_equal(request(with("s_db", "s_data")), "");
}

static void import_that_no_task_has_used_is_not_renamed_away(void **)
{
    apply(replicas(with("s_db", "rows"), 0));
    import(n[1], "rows");
    expect(request(with("s_db", "other")), "its data is in volume rows on n1");
}

static void service_whose_constraints_exclude_its_import_does_not_start_empty(void **state)
{
    const Swarm__V1__Task *t;

    (void)state;
    import(n[1], "rows");
    t = task(deploy(on_n2(with("s_db", "rows")), ""), 1);
    assert_int_equal(t->node, 0);
    expect(t->status->err, "swarm volume move rows NODE");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(renamed_stack_is_asked_about_a_mount_that_only_an_alias_gave),
        T(renamed_stack_does_not_return_to_data_that_it_has_left),
        T(first_deploy_of_a_renamed_stack_does_not_return_either),
        T(renamed_stack_does_not_switch_to_what_a_name_meant_before_a_decision),
        T(renamed_stack_is_refused_for_a_mount_inside_its_data),
        T(service_of_a_renamed_stack_starts_empty_while_another_keeps_the_data),
        T(dockers_client_recreates_a_stack_with_a_decision_in_any_order),
        T(declined_data_is_not_offered_at_the_next_rename),
        T(staging_does_not_get_what_production_has_left),
        T(declined_data_counts_as_left),
        T(renamed_stack_is_refused_also_beside_staging),
        T(removed_stack_concerns_only_new_stacks_of_its_project),
        T(stack_that_is_deployed_again_is_not_new),
        T(stack_that_was_a_copy_causes_no_refusal),
        T(claims_end_with_the_data_of_a_removed_stack),
        T(stack_that_was_removed_without_claims_is_known_by_its_names),
        T(stack_that_was_removed_without_claims_passes_on_replicated_volumes_and_secrets),
        T(renamed_stack_is_refused_for_its_replicated_volume),
        T(stack_does_not_start_empty_beside_an_import_with_another_prefix),
        T(import_that_no_task_has_used_is_not_renamed_away),
        T(service_whose_constraints_exclude_its_import_does_not_start_empty),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
