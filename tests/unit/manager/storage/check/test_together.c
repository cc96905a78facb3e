/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/check/deploys.h"

static Swarm__V1__Service *spread(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname!=none");
    s->spec->task->placement->max_replicas = 1;
    return s;
}

static void services_with_data_on_different_nodes_cannot_share_a_volume(void **state)
{
    (void)state;
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    assert_string_equal(
        deploy_both(also(with("s_web", "a"), "uploads"), also(with("s_cron", "b"), "uploads")),
        "volume b is on n1 and volume a on n0, but their tasks must run on one node because they "
        "share volume uploads\n"
        "  To continue with the data, run: swarm volume move n1/b n0\n"
        "  To start empty, and keep that data unused on n1, run: swarm volume use --empty n0/b\n"
        "  If no task writes to uploads, mount it read-only.\n");
    assert_string_equal(deploy_both(reading(also(with("s_web", "a"), "conf")),
                                    reading(also(with("s_cron", "b"), "conf"))),
                        "");
    expect(request(reading(also(with("s_dump", "a"), "b"))), "swarm volume move n1/b n0");
    assert_string_equal(request(also(with("s_web", "a"), "uploads")), "");
    /* The new constraint moves the volume. */
    assert_string_equal(deploy_both(also(with("s_web", "a"), "uploads"),
                                    on_n0(also(with("s_cron", "b"), "uploads"))),
                        "");
}

static void folder_connects_services_only_once_it_is_written(void **state)
{
    uint64_t web = deploy(also(with("s_web", "/srv/files"), "a"), "");

    (void)state;
    deploy(with("s_cron", "b"), "");
    assert_string_equal(request(also(with("s_cron", "b"), "/srv/files")), "");
    report_mount(web, "/srv/files", (Swarm__V1__NodeMount){ .content = DATA });
    run();
    expect(request(also(with("s_cron", "b"), "/srv/files")), "swarm volume move n1/b n0");
}

static void replicas_with_data_on_different_nodes_cannot_share_a_volume(void **state)
{
    (void)state;
    deploy(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "");
    expect(request(also(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "dumps")),
           "swarm volume move n1/db-2 n0");
    assert_string_equal(
        request(spread(also(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), "dumps"))), "");
}

static void constraints_must_allow_a_node_for_a_volume_but_not_for_a_folder(void **state)
{
    Swarm__V1__Service *later = with("s_b", "data");

    (void)state;
    expect(deploy_both(on_n0(with("s_a", "data")), on_n2(with("s_b", "data"))),
           "services s_a, s_b must run on one node because of volume data, but no node meets");
    assert_string_equal(deploy_both(on_n0(with("s_a", "/srv")), on_n2(with("s_b", "/srv"))), "");
    build_constraint(later, "node.labels.later==1");
    assert_string_equal(deploy_both(on_n0(with("s_a", "data")), later), "");
    deploy(with("s_a", "data"), "");
    expect(request(on_n2(with("s_b", "data"))),
           "volume data is on n0, which the constraints of service s_b exclude\n"
           "  To continue with the data, run: swarm volume move n0/data n2\n");
}

static Swarm__V1__Service *requiring(Swarm__V1__Service *s, const char *constraint)
{
    build_constraint(s, constraint);
    return s;
}

static void label_node(uint64_t node, const char *key)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeSpec *spec = txn_edit_node(x, view_node(m.view, node))->spec;
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, key);
    pb_set_string(&label->value, "1");
    if (spec->annotations == NULL)
        spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_add(&spec->annotations->n_labels, &spec->annotations->labels, label);
    model_commit(&m, x);
}

static void disjoint_constraints_are_answered_with_a_label_a_copy_and_a_new_volume(void **state)
{
    (void)state;
    label_node(n[1], "db");
    label_node(n[2], "web");
    deploy(requiring(with("s_a", "data"), "node.labels.db==1"), "");
    assert_string_equal(
        request(requiring(with("s_b", "data"), "node.labels.web == 1")),
        "services s_b, s_a must run on one node because of volume data, but no "
        "node meets all their constraints\n"
        "  To share the data, remove the constraint \"node.labels.web == 1\" of service s_b. If n1 "
        "suits them all, you can "
        "instead run: swarm node update --label-add web=1 n1\n"
        "  To continue with a copy of the data, change the volume's name to data-2 "
        "for service s_b, and run: "
        "swarm volume export n1/data | swarm volume import n2/data-2\n"
        "  To start empty, change the volume's name to data-2 for service s_b, and "
        "run: swarm volume create data-2\n");
    import(n[0], "data-2");
    deploy(requiring(with("t_db", "other"), "node.labels.web!=1"), "");
    expect(request(requiring(with("s_b", "data"), "node.labels.web==1")),
           "of service s_b\n  To continue with a copy of the data, change the volume's name "
           "to data-3 ");
}

static void
new_folder_of_services_that_constraints_keep_apart_is_accepted_in_any_order(void **state)
{
    (void)state;
    assert_string_equal(
        refusals((struct data_deploy){ .scope = DATA_DEPLOY_WHOLE },
                 (Swarm__V1__Service *[]){ with("s_any", "/srv"), on_n0(with("s_a", "/srv")),
                                           on_n2(with("s_b", "/srv")) },
                 3),
        "");
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    expect(deploy_both(also(with("s_web", "a"), "/srv"), also(with("s_cron", "b"), "/srv")),
           "swarm volume move n1/b n0");
}

/* Each has a folder and a volume of its own, and all replicas share another volume. */
static void largest_stack_is_examined_within_seconds(void **state)
{
    enum { SERVICES = 1000 };
    static Swarm__V1__Service *services[SERVICES];
    static Swarm__V1__ServiceSpec *specs[SERVICES];
    static struct sw_strs out[SERVICES];
    clock_t start;

    (void)state;
    for (int i = 0; i < SERVICES; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("s_%d", i);
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/srv/%d", i);

        services[i] = replicas(mounting(also(with(name, path), "{{.Service.Name}}"), "common"), 8);
        specs[i] = services[i]->spec;
    }
    start = clock();
    data_refuse(&(struct data_deploy){ m.view, specs, SERVICES, .scope = DATA_DEPLOY_WHOLE }, out);
    assert_true(clock() - start < 5 * CLOCKS_PER_SEC);
    for (int i = 0; i < SERVICES; i++) {
        assert_int_equal(out[i].n, 0);
        pb_free(services[i]);
    }
}

static void stack_can_change_the_constraints_of_its_services_one_at_a_time(void **state)
{
    (void)state;
    deploy(on_n0(with("s_a", "data")), "");
    deploy(on_n0(with("s_b", "data")), "");
    assert_string_equal(request(on_n2(with("s_a", "data"))), "");
    expect(ask_about(on_n2(with("s_a", "data")), ""), "stays until the volume has been moved");
    assert_string_equal(deploy_both(on_n2(with("s_a", "data")), on_n2(with("s_b", "data"))), "");
    expect(deploy_both(on_n2(with("s_a", "data")), on_n0(with("s_b", "data"))), "no node meets");
    expect(request(on_n2(with("s_c", "data"))), "no node meets");
}

static void services_with_separate_copies_keep_deploying(void **state)
{
    (void)state;
    deploy(spread(on_n0(with("s_a", "data"))), "");
    assert_true(runs(deploy(spread(on_n2(with("s_b", "data"))), "")));
    assert_string_equal(deploy_both(on_n0(with("s_a", "data")), on_n2(with("s_b", "data"))), "");
    assert_string_equal(request(replicas(on_n2(with("s_b", "data")), 2)), "");
}

static void service_that_cannot_be_placed_remains_editable(void **state)
{
    (void)state;
    deploy(with("s_web", "a"), "");
    deploy(with("s_cron", "b"), "");
    deploy(also(with("s_both", "a"), "b"), "");
    assert_string_equal(request(replicas(also(with("s_both", "a"), "b"), 2)), "");
}

static void replicas_that_are_kept_together_are_named_once(void **state)
{
    (void)state;
    deploy(with("s_web", "data"), "");
    expect(ask_about(replicas(with("s_web", "data"), 2), ""),
           "the replicas of service s_web run on one node, because they can write to volume data");
    expect(ask_about(replicas(with("s_api", "/srv"), 2), ""), "=shared if it is network storage");
    assert_string_equal(ask_about(replicas(reading(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(spread(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(on_n0(with("s_web", "data")), 2), ""), "");
    assert_string_equal(ask_about(replicas(with("s_db", "db-{{.Task.Slot}}"), 2), ""), "");
    deploy(replicas(with("s_two", "two"), 2), "");
    assert_string_equal(ask_about(replicas(with("s_two", "two"), 3), ""), "");
}

static Swarm__V1__Service *replicating(Swarm__V1__Service *s)
{
    last_mount(s)->replicated = true;
    return with_option(s, "size", "64M");
}

static void constraints_of_a_service_outside_the_file_can_be_removed_by_a_command(void **state)
{
    (void)state;
    deploy(on_n0(with("s_a", "data")), "");
    expect(request(on_n2(with("t_b", "data"))),
           "you can instead run: swarm service update --detach --constraint-rm "
           "'node.hostname==n0' s_a && swarm volume move n0/data n2\n");
    expect(request(on_n2(with("s_b", "data"))),
           "remove the constraint \"node.hostname==n2\" of service s_b\n");
}

static void replicated_volume_needs_a_common_node_and_network_storage_does_not(void **state)
{
    struct txn *x;

    (void)state;
    expect(
        deploy_both(on_n0(replicating(with("s_a", "db"))), on_n2(replicating(with("s_b", "db")))),
        "and run: swarm volume create --driver replicated --opt size=64M db-2\n");
    assert_string_equal(
        deploy_both(on_n0(replicating(with("s_a", "db"))), replicating(with("s_b", "db"))), "");
    (void)model_create(&m, VIEW_SERVICE, replicas(on_n0(replicating(with("s_a", "db"))), 0));
    expect(request(on_n2(replicating(with("s_b", "db")))), "name to db-2 for service s_b,");
    report(n[0], "nas", NULL);
    describe(x = model_begin(&m), n[0])->volumes[0]->mounted = true;
    model_commit(&m, x);
    assert_string_equal(deploy_both(on_n0(with("s_a", "nas")), on_n2(with("s_b", "nas"))), "");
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(services_with_data_on_different_nodes_cannot_share_a_volume),
        T(folder_connects_services_only_once_it_is_written),
        T(replicas_with_data_on_different_nodes_cannot_share_a_volume),
        T(constraints_must_allow_a_node_for_a_volume_but_not_for_a_folder),
        T(disjoint_constraints_are_answered_with_a_label_a_copy_and_a_new_volume),
        T(new_folder_of_services_that_constraints_keep_apart_is_accepted_in_any_order),
        T(largest_stack_is_examined_within_seconds),
        T(stack_can_change_the_constraints_of_its_services_one_at_a_time),
        T(services_with_separate_copies_keep_deploying),
        T(service_that_cannot_be_placed_remains_editable),
        T(replicas_that_are_kept_together_are_named_once),
        T(constraints_of_a_service_outside_the_file_can_be_removed_by_a_command),
        T(replicated_volume_needs_a_common_node_and_network_storage_does_not),
        T(change_of_a_node_names_the_volumes_of_the_tasks_that_must_leave),
        T(node_with_an_incomplete_list_may_have_more_copies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
