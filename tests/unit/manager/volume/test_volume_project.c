/* SPDX-License-Identifier: Apache-2.0
 * The volumes of "swarm deploy": copies that have only the project's files, and groups. */
#include <assert.h>
#include <stdlib.h>

#include "manager/storage/check/check.h"
#include "manager/view/predicates.h"
#include "manager/volume/node_mounts.h"
#include "tests/unit/manager/volume/fixture.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x

static Swarm__V1__Service *with_files(Swarm__V1__Service *s, const char *volume)
{
    Swarm__V1__ContainerSpec *c = mounting(s, volume)->spec->task->container;
    Swarm__V1__Mount *mount = c->mounts[c->n_mounts - 1];
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&label->key, "swarm.project.path");
    pb_set_string(&label->value, "./data");
    pb_add(&mount->n_volume_labels, &mount->volume_labels, label);
    return s;
}

static Swarm__V1__NodeVolume *listed(Swarm__V1__NodeDescription *d, const char *name)
{
    for (size_t i = 0; i < d->n_volumes; i++) {
        if (strcmp(d->volumes[i]->name, name) == 0)
            return d->volumes[i];
    }
    return NULL;
}

/* The node lists the volume of @claim, and its writer. */
static void report_claim(Swarm__V1__NodeDescription *d, const Swarm__V1__VolumeClaim *claim)
{
    Swarm__V1__NodeVolume *v = listed(d, claim->name);
    Swarm__V1__VolumeWriter *writer = NULL;

    if (v == NULL) {
        assert_false(claim->must_exist);
        v = pb_new(&swarm__v1__node_volume__descriptor);
        pb_set_string(&v->name, claim->name);
        v->identity = pb_clone(IDENTITY(.id = model_random(&m) | 1));
        v->content = MOUNT_CONTENT(EMPTY);
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    if (claim->slot_hash == 0)
        return;
    for (size_t i = 0; i < v->identity->n_writers; i++) {
        if (v->identity->writers[i]->slot_hash == claim->slot_hash)
            writer = v->identity->writers[i];
    }
    if (writer == NULL) {
        writer = pb_new(&swarm__v1__volume_writer__descriptor);
        pb_add(&v->identity->n_writers, &v->identity->writers, writer);
    }
    writer->slot_hash = claim->slot_hash;
    if (claim->epoch > writer->epoch)
        writer->epoch = claim->epoch;
}

/* Time passes, tasks start and stop, and the nodes report new volumes. */
static void step(int64_t seconds)
{
    model_run(&m);
    model_advance(&m, MODEL_S(seconds));
    model_run(&m);
    sw_list_each(l, view_list(m.view, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        struct txn *x;

        if (status_state(t->t) != TASK_STATE(RUNNING) || volume_node_is_down(t->node))
            continue;
        x = model_begin(&m);
        for (size_t i = 0; i < t->t->volume->n_claims; i++)
            report_claim(describe(x, t->t->node), t->t->volume->claims[i]);
        model_commit(&m, x);
    }
    model_settle(&m);
}

static void report_data(uint64_t node, const char *name)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeVolume *v = listed(describe(x, node), name);

    assert(v != NULL);
    v->content = MOUNT_CONTENT(HAS_DATA);
    model_commit(&m, x);
}

static void delete_unused(uint64_t node)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    for (size_t i = d->n_volumes; i-- > 0;) {
        if (d->volumes[i]->content != MOUNT_CONTENT(EMPTY) ||
            local_volume_is_in_use(view_node(m.view, node), d->volumes[i]->name))
            continue;
        pb_free(d->volumes[i]);
        d->volumes[i] = d->volumes[--d->n_volumes];
    }
    model_commit(&m, x);
}

static uint64_t deploy(Swarm__V1__Service *s, const char *group)
{
    uint64_t key;

    build_label(s, "swarm.lost-volume", "wait");
    build_label(s, "swarm.drain-volume", "move");
    build_label(s, "swarm.volume-group", group);
    key = model_create(&m, VIEW_SERVICE, s);
    step(1);
    return key;
}

static uint64_t deploy_web(uint64_t replicas)
{
    return deploy(with_files(build_service("web", replicas), "data"), NULL);
}

static void change_state(uint64_t node, Swarm__V1__NodeState state)
{
    model_node_state(&m, node, state);
    step(6);
}

static void drain(uint64_t node)
{
    model_node_availability(&m, node, AVAILABILITY(DRAIN));
    step(1);
}

static void update(uint64_t service, const char *constraint)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    s->spec->task->force_update++;
    if (constraint != NULL)
        build_constraint(s, constraint);
    model_update(&m, s);
    step(1);
}

/* Return: the node on which the slot runs, or 0. */
static uint64_t runs_on(uint64_t service, uint64_t slot)
{
    const Swarm__V1__Task *t = task(service, slot);

    return t != NULL && status_state(t) == TASK_STATE(RUNNING) ? t->node : 0;
}

static void task_fails_over_and_unreported_data_is_diverged(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    change_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(runs_on(web, 1), n[1]);
    assert_false(task(web, 1)->volume->left);
    assert_string_equal(state_on(n[0]), "unused");
    report_data(n[0], "data");
    change_state(n[0], NODE_STATE(READY));
    assert_string_equal(state_on(n[0]), "diverged");
}

static void task_waits_once_it_has_written(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    report_data(n[0], "data");
    change_state(n[0], NODE_STATE(DOWN));
    step(3600);
    assert_int_equal(task(web, 1)->node, 0);
}

static void report_from_a_backup_does_not_release_the_task(void **state)
{
    uint64_t web = deploy_web(1);
    struct txn *x = model_begin(&m);

    (void)state;
    edit_cluster(x)->restored_ns = (uint64_t)m.now_ns;
    model_commit(&m, x);
    model_new_leader(&m);
    change_state(n[0], NODE_STATE(DOWN));
    step(3600);
    assert_int_equal(task(web, 1)->node, 0);
}

static void replicas_spread_and_stay_on_their_nodes_in_an_update(void **state)
{
    uint64_t web = deploy_web(3);

    (void)state;
    update(web, NULL);
    step(1);
    for (uint64_t slot = 1; slot <= 3; slot++) {
        assert_int_equal(runs_on(web, slot), n[slot - 1]);
        assert_true(task(web, slot)->by_update);
        assert_false(task(web, slot)->volume->claims[0]->must_exist);
    }
}

static void drain_waits_until_the_node_has_deleted_the_copy(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    drain(n[0]);
    assert_int_equal(task(web, 1)->node, 0);
    delete_unused(n[0]);
    step(1);
    assert_int_equal(runs_on(web, 1), n[1]);
    assert_string_equal(state_on(n[0]), "none");
}

static void data_that_is_written_during_the_stop_is_not_left(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    drain(n[0]);
    report_data(n[0], "data");
    step(60);
    assert_int_equal(runs_on(web, 1), n[0]); /* until the move */
}

static void new_constraint_stops_the_task_only_if_another_node_fits(void **state)
{
    uint64_t web = deploy_web(1);
    uint64_t first = model_in_slot(&m, web, 1);

    (void)state;
    update(web, "node.labels.ssd==yes");
    assert_true(task_is_live(model_task(&m, first)));
    model_node_label(&m, n[2], "ssd", "yes");
    step(2);
    assert_true(status_ended(model_task(&m, first)));
    assert_int_equal(task(web, 1)->node, 0);
    step(26);
    assert_int_equal(runs_on(web, 1), n[2]);
}

static void late_report_of_a_deletion_does_not_unbind_a_later_run(void **state)
{
    uint64_t job = deploy(with_files(build_job("init", 1, 1), "data"), NULL);

    (void)state;
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    model_update(&m, model_edit(&m, job));
    model_run(&m);
    model_report(&m, model_in_slot(&m, job, 0), TASK_STATE(COMPLETE));
    vanish(n[0], true);
    step(1);
    assert_string_equal(state_on(n[0]), "current");
}

static void chain_of_declared_volumes_and_all_replicas_run_together(void **state)
{
    uint64_t a = deploy(mounting(build_service("a", 3), "v1"), "v1,v2");
    uint64_t b = deploy(mounting(build_service("b", 1), "v2"), "v1,v2");
    uint64_t c = deploy(mounting(mounting(build_service("c", 2), "v1"), "v2"), "v1,v2");

    (void)state;
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_int_equal(runs_on(a, slot), n[0]);
    assert_int_equal(runs_on(b, 1), n[0]);
    assert_int_equal(runs_on(c, 1), n[0]);
    assert_int_equal(runs_on(c, 2), n[0]);
    assert_true(task(c, 2)->volume->claims[1]->must_exist);
}

static void service_stays_with_the_data_of_its_group(void **state)
{
    uint64_t web = deploy(with_files(build_service("web", 1), "data"), "data,db");

    (void)state;
    (void)deploy(with_files(mounting(build_service("app", 1), "db"), "data"), "data,db");
    change_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(web, 1)->node, 0);
    change_state(n[0], NODE_STATE(READY));
    drain(n[0]);
    step(60);
    assert_int_equal(runs_on(web, 1), n[0]);
}

static void group_follows_its_first_service_if_a_drain_is_undone(void **state)
{
    uint64_t web = deploy(with_files(build_service("web", 1), "data"), "data");
    uint64_t app = deploy(with_files(build_service("app", 1), "data"), "data");
    uint64_t cron = deploy(with_files(build_service("cron", 1), "data"), "data");

    (void)state;
    model_scale(&m, app, 0);
    model_scale(&m, cron, 0);
    drain(n[0]);
    step(60);
    model_node_availability(&m, n[0], AVAILABILITY(ACTIVE));
    model_scale(&m, app, 1);
    step(1);
    step(60);
    assert_int_equal(runs_on(web, 1), n[1]);
    assert_int_equal(runs_on(app, 1), n[1]);
}

static void task_waits_for_data_that_a_user_has_removed(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    report_data(n[0], "data");
    scale(web, 0);
    vanish(n[0], true);
    scale(web, 1);
    step(3600);
    assert_int_equal(task(web, 1)->node, 0);
}

static void task_waits_for_data_on_a_wiped_disk(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    report_data(n[0], "data");
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(FAILED));
    change_state(n[0], NODE_STATE(DOWN));
    vanish(n[0], false);
    change_state(n[0], NODE_STATE(READY));
    step(3600);
    assert_int_equal(task(web, 1)->node, 0);
}

/* For example, the task has removed its PID file. */
static void deletion_by_the_node_overrides_an_earlier_report_of_data(void **state)
{
    uint64_t web = deploy_web(1);
    Swarm__V1__NodeDescription *d;
    struct txn *x;

    (void)state;
    report_data(n[0], "data");
    scale(web, 0);
    d = describe(x = model_begin(&m), n[0]);
    d->removed_volumes = sw_malloc(sizeof(uint64_t));
    d->removed_volumes[d->n_removed_volumes++] = ~d->volumes[0]->identity->id;
    pb_free(d->volumes[--d->n_volumes]);
    model_commit(&m, x);
    scale(web, 1);
    assert_int_not_equal(runs_on(web, 1), 0);
}

static void copy_that_a_truncated_list_omits_counts_as_data(void **state)
{
    Swarm__V1__Service *s = with_files(build_service("web", 1), "data");
    Swarm__V1__NodeProblem *problem = pb_new(&swarm__v1__node_problem__descriptor);
    Swarm__V1__NodeDescription *d;
    struct txn *x;
    uint64_t web;

    (void)state;
    web = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    d = describe(x = model_begin(&m), n[0]);
    pb_set_string(&problem->kind, "volume-list");
    pb_add(&d->n_problems, &d->problems, problem);
    model_commit(&m, x);
    model_settle(&m);
    assert_false(volume_copy_on(volume_record(m.view, "data"), n[0])->no_data);
    change_state(n[0], NODE_STATE(DOWN));
    assert_int_equal(task(web, 1)->node, 0);
}

static void new_leader_waits_for_the_report_again(void **state)
{
    uint64_t web = deploy_web(1);

    (void)state;
    drain(n[0]);
    step(20);
    model_new_leader(&m);
    step(10);
    assert_int_equal(task(web, 1)->node, 0);
    step(20);
    assert_int_equal(runs_on(web, 1), n[1]);
}

/* @node lists a copy with data, to which the first slot of @service has written. */
static void report_unknown_run(uint64_t node, uint64_t service)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    report_claim(d, task(service, 1)->volume->claims[0]);
    d->volumes[0]->content = MOUNT_CONTENT(HAS_DATA);
    model_commit(&m, x);
    step(1);
}

static void unreported_data_is_diverged_after_a_rejoin(void **state)
{
    uint64_t web = deploy_web(1);
    uint64_t rejoined;
    struct txn *x;

    (void)state;
    change_state(n[0], NODE_STATE(DOWN));
    txn_delete(x = model_begin(&m), VIEW_NODE, view_node(m.view, n[0])->n);
    model_commit(&m, x);
    step(1);
    rejoined = join("n0");
    report_unknown_run(rejoined, web);
    assert_string_equal(state_on(rejoined), "diverged");
}

static void restored_store_finds_data_that_was_written_after_a_failover(void **state)
{
    uint64_t web = deploy_web(1);
    struct txn *x = model_begin(&m);

    (void)state;
    edit_cluster(x)->restored_ns = (uint64_t)m.now_ns;
    for (int i = 0; i < 3; i++)
        txn_edit_node(x, view_node(m.view, n[i]))->status->restored_ns = (uint64_t)m.now_ns;
    model_commit(&m, x);
    model_new_leader(&m);
    report_unknown_run(n[2], web);
    model_report(&m, model_in_slot(&m, web, 1), TASK_STATE(FAILED));
    step(300);
    step(60);
    assert_int_equal(runs_on(web, 1), n[2]);
}

static size_t count_warnings(uint64_t service, const Swarm__V1__ServiceSpec *next)
{
    SW_CLEANUP(data_answer_fini) struct data_answer a = { 0 };
    const struct data_change c = {
        .view = m.view, .now_ns = m.now_ns, .service = view_service(m.view, service), .next = next
    };

    data_check(&c, &a);
    for (size_t i = 0; i < a.warnings.n; i++)
        assert_non_null(strstr(a.warnings.v[i], "get their own copies of volume data"));
    return a.warnings.n;
}

static void replicas_are_warned_of_copies_that_they_write(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = with_files(build_service("web", 2), "data");
    Swarm__V1__SecretReference *part = pb_new(&swarm__v1__secret_reference__descriptor);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    uint64_t web;

    (void)state;
    assert_int_equal(count_warnings(0, s->spec), 1);
    part->file = pb_new(&swarm__v1__file_target__descriptor);
    pb_set_string(&part->file->name, "/.swarm-project/1-1/data");
    pb_set_string(&c->mounts[0]->target, "/data");
    pb_add(&c->n_secrets, &c->secrets, part);
    assert_int_equal(count_warnings(0, s->spec), 0);
    web = deploy_web(2);
    assert_int_equal(count_warnings(web, s->spec), 0);
    report_data(n[1], "data");
    step(1);
    assert_int_equal(count_warnings(web, s->spec), 1);
}

static void host_ports_constraints_and_jobs_do_not_block_a_group(void **state)
{
    Swarm__V1__Service *s = mounting(build_service("web", 2), "data");
    uint64_t web, apart, job;

    (void)state;
    (void)deploy(mounting(build_service("db", 1), "data"), "data");
    build_publish(s, 80, 80, true);
    web = deploy(s, "data");
    job = deploy(mounting(build_job("init", 2, 2), "data"), "data");
    apart = deploy(on_n2(mounting(build_service("apart", 2), "data")), "data");
    update(web, NULL);
    step(60);
    assert_int_equal(runs_on(web, 1), n[0]);
    assert_int_equal(runs_on(web, 2), n[1]);
    assert_int_not_equal(runs_on(job, 0), 0);
    assert_int_not_equal(runs_on(job, 1), 0);
    assert_int_equal(runs_on(apart, 1), n[2]);
    assert_int_equal(runs_on(apart, 2), n[2]);
}

/* ---- random schedules ------------------------------------------------------------------------ */

struct chain { /* a reader of v1, two replicas that write to v2, and a writer of both */
    uint64_t services[3];
    uint64_t written; /* the node that has reported data, or 0 */
};

static void disturb(struct chain *c)
{
    const uint64_t node = n[model_below(&m, 3)];
    const uint64_t service = c->services[model_below(&m, 3)];
    const bool is_down = volume_node_is_down(view_node(m.view, node));
    const bool is_drained = node_is_drained(view_node(m.view, node)->n);
    const uint64_t writer = runs_on(c->services[1], 1);

    switch (model_below(&m, 6)) {
    case 0:
        model_node_state(&m, node, is_down ? NODE_STATE(READY) : NODE_STATE(DOWN));
        break;
    case 1:
        model_node_availability(&m, node, is_drained ? AVAILABILITY(ACTIVE) : AVAILABILITY(DRAIN));
        break;
    case 2:
        update(service, NULL);
        break;
    case 3:
        if (runs_on(service, 1) != 0)
            model_report(&m, model_in_slot(&m, service, 1), TASK_STATE(FAILED));
        break;
    case 4:
        model_new_leader(&m);
        break;
    default:
        if (!is_down)
            delete_unused(node);
    }
    step(1);
    /* The task may have been stopped by now. */
    if (c->written == 0 && model_below(&m, 30) == 0 &&
        !volume_node_is_down(view_node(m.view, writer))) {
        c->written = writer;
        report_data(writer, "v2");
    }
    step((int64_t)model_below(&m, 20));
}

static void run_schedule(uint64_t seed)
{
    Swarm__V1__Service *a = with_files(build_service("a", 1), "v1");
    struct chain c = { 0 };
    uint64_t home;

    m.seed = seed;
    a->spec->task->container->mounts[0]->read_only = true;
    c.services[0] = deploy(a, "v1,v2");
    c.services[1] = deploy(with_files(build_service("b", 2), "v2"), "v1,v2");
    c.services[2] = deploy(with_files(with_files(build_service("c", 1), "v1"), "v2"), "v1,v2");
    for (int i = 0; i < 30; i++)
        disturb(&c);
    for (int i = 0; i < 3; i++) {
        model_node_state(&m, n[i], NODE_STATE(READY));
        model_node_availability(&m, n[i], AVAILABILITY(ACTIVE));
    }
    for (int i = 0; i < 5; i++)
        step(60);
    home = c.written != 0 ? c.written : runs_on(c.services[1], 2);
    for (int i = 0; i < 3; i++) {
        if (home == 0 || runs_on(c.services[i], 1) != home || runs_on(c.services[1], 2) != home)
            fail_msg("seed %d: service %d is on node %d, not on %d", (int)seed, i,
                     (int)runs_on(c.services[i], 1), (int)home);
    }
}

/* VOLUME_PROJECT_SEEDS=10000 runs more. */
static void group_ends_on_one_node_with_its_data_after_random_faults(void **state)
{
    const char *seeds = getenv("VOLUME_PROJECT_SEEDS");

    for (uint64_t seed = 1; seed <= (seeds != NULL ? strtoull(seeds, NULL, 10) : 20); seed++) {
        (void)setup(state);
        run_schedule(seed);
        (void)teardown(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(task_fails_over_and_unreported_data_is_diverged),
        T(task_waits_once_it_has_written),
        T(report_from_a_backup_does_not_release_the_task),
        T(replicas_spread_and_stay_on_their_nodes_in_an_update),
        T(drain_waits_until_the_node_has_deleted_the_copy),
        T(data_that_is_written_during_the_stop_is_not_left),
        T(new_constraint_stops_the_task_only_if_another_node_fits),
        T(late_report_of_a_deletion_does_not_unbind_a_later_run),
        T(chain_of_declared_volumes_and_all_replicas_run_together),
        T(service_stays_with_the_data_of_its_group),
        T(group_follows_its_first_service_if_a_drain_is_undone),
        T(task_waits_for_data_that_a_user_has_removed),
        T(task_waits_for_data_on_a_wiped_disk),
        T(deletion_by_the_node_overrides_an_earlier_report_of_data),
        T(copy_that_a_truncated_list_omits_counts_as_data),
        T(new_leader_waits_for_the_report_again),
        T(unreported_data_is_diverged_after_a_rejoin),
        T(restored_store_finds_data_that_was_written_after_a_failover),
        T(replicas_are_warned_of_copies_that_they_write),
        T(host_ports_constraints_and_jobs_do_not_block_a_group),
        cmocka_unit_test(group_ends_on_one_node_with_its_data_after_random_faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
