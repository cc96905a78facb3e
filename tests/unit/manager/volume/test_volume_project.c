/* SPDX-License-Identifier: Apache-2.0
 * The volumes of "swarm deploy": copies that have only the project's files, and groups. */
#include <assert.h>
#include <stdlib.h>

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
        cmocka_unit_test(group_ends_on_one_node_with_its_data_after_random_faults),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
