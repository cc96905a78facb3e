/* SPDX-License-Identifier: Apache-2.0
 * sim_restore.c - stop a random cluster at a random moment, and restore it on a random number of machines.
 *
 * The simulator keeps its own account of which data is on which disk, and compares each placement
 * with it. The argument is the number of runs.
 *
 * Plans are repeated and the leader changes. No task may be assigned before the restore has
 * finished, to a node without its data, or against a hold. Every task whose data is there must
 * run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/volume/record.h"
#include "proto/pb.h"
#include "tests/sim/world.h"

#define DATABASES    4
#define REPLICAS_MAX 3
#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition))                                                                          \
            fail_msg("seed %u: %s", seed, #condition);                                             \
    } while (0)

static struct replica {
    uint64_t service;
    uint64_t slot;
    const Swarm__V1__RestoreVolume *entry; /* in the manifest */
    uint64_t node;                         /* that has its data under the right name; 0: none */
    bool limited;                          /* to one replica on a node */
} replicas[DATABASES * REPLICAS_MAX];
static size_t n_replicas;
static struct world w;
static struct model *const m = &w.m;
static Swarm__V1__Restore *manifest;
static unsigned seed;
static const char *seeds = "";
static bool finished, released;

static uint64_t add_machine(const char *prefix, uint64_t number)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s%d", prefix, (int)number);

    return model_node(m, name, 64000000000, 64000000000);
}

static void report_volume(uint64_t node, const char *name)
{
    struct txn *x = model_begin(m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m->view, node))->description;
    Swarm__V1__NodeVolume *volume = pb_new(&swarm__v1__node_volume__descriptor);

    CHECK(local_volume_on(view_node(m->view, node), name) == NULL);
    pb_set_string(&volume->name, name);
    pb_add(&d->n_volumes, &d->volumes, volume);
    model_commit(m, x);
}

static const Swarm__V1__RestoreVolume *back_up(const struct view_node *node, const char *name)
{
    Swarm__V1__RestoreVolume *entry;

    for (size_t i = 0; i < manifest->n_volumes; i++) {
        if (strcmp(manifest->volumes[i]->name, name) == 0 &&
            strcmp(manifest->volumes[i]->node_id, node->o->id) == 0)
            return manifest->volumes[i];
    }
    entry = pb_new(&swarm__v1__restore_volume__descriptor);
    pb_add(&manifest->n_volumes, &manifest->volumes, entry);
    pb_set_string(&entry->name, name);
    pb_set_string(&entry->node_id, node->o->id);
    entry->state = world_chance(&w, 85) ? RESTORE_VOLUME(SAVED) : RESTORE_VOLUME(MISSING);
    entry->size_bytes = model_below(m, 1000);
    entry->current = true;
    report_volume(node->o->key, name);
    return entry;
}

static void add_database(int number, const struct view_node *some_node)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("database%d", number);
    SW_CLEANUP(sw_free_ptr) char *by_id = sw_asprintf("node.id==%s", some_node->o->id);
    const char *constraints[] = { "node.hostname==disk0",
                                  "node.hostname!=disk0",
                                  "node.labels.rack==b",
                                  "node.labels.rack!=b",
                                  by_id,
                                  "node.labels.disk==yes" };
    Swarm__V1__Service *s = build_service(name, 1 + model_below(m, REPLICAS_MAX));
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);
    const bool limited = world_chance(&w, 25);
    uint64_t key;

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_asprintf("%s%s", name, world_chance(&w, 50) ? "-{{.Task.Slot}}" : "");
    pb_add(&s->spec->task->container->n_mounts, &s->spec->task->container->mounts, mount);
    build_constraint(s, "node.labels.disk==yes");
    build_constraint(s, constraints[model_below(m, SW_ARRAY_LEN(constraints))]);
    build_placement(s)->max_replicas = limited;
    build_label(s, "swarm.lost-volume", world_chance(&w, 30) ? "new" : NULL);
    key = model_create(m, VIEW_SERVICE, s);
    model_run(m);
    for (uint64_t slot = 1; slot <= REPLICAS_MAX; slot++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes mounted = { 0 };
        const struct view_task *t = view_task(m->view, model_in_slot(m, key, slot));

        if (t == NULL || t->node == NULL)
            continue;
        local_volumes_of(m->view, t, &mounted);
        replicas[n_replicas++] =
            (struct replica){ key, slot, back_up(t->node, mounted.names[0]), 0, limited };
    }
}

static void add_databases(void)
{
    uint64_t node = 0;

    for (int i = 0; i < 3; i++) {
        node = add_machine("disk", i);
        model_node_label(m, node, "disk", "yes");
        model_node_label(m, node, "rack", i == 1 ? "b" : "a");
    }
    for (int i = 0; i < DATABASES; i++)
        add_database(i, view_node(m->view, node));
}

static void check_placement(void *arg, struct model *model, const struct view_change *c)
{
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;

    (void)arg;
    if (t == NULL || status_state(t) != TASK_STATE(ASSIGNED))
        return;
    CHECK(finished);
    CHECK(released || view_service(model->view, t->service)->s->job_status == NULL);
    for (const struct replica *r = replicas; r < replicas + n_replicas; r++)
        CHECK(r->service != t->service || r->slot != t->slot ||
              (t->node == r->node && t->volume->claims[0]->must_exist));
}

static void commit_and_run(struct txn *x)
{
    model_commit(m, x);
    if (world_chance(&w, 30))
        model_new_leader(m);
    for (int i = 0; i < 3; i++) {
        model_advance(m, MODEL_S(1 + model_below(m, 600)));
        model_run(m);
    }
}

static void transfer(const Swarm__V1__RestoreVolume *volume)
{
    for (struct replica *r = replicas; r < replicas + n_replicas; r++) {
        if (strcmp(r->entry->node_id, volume->node_id) == 0 &&
            strcmp(r->entry->name, volume->target_name) == 0)
            r->node = volume->target;
    }
    if (world_chance(&w, 80)) /* otherwise its report is late */
        report_volume(volume->target, volume->target_name);
}

static void restore(void)
{
    const size_t n_former = view_count(m->view, VIEW_NODE);
    const size_t n_machines = world_chance(&w, 30) ? n_former : 1 + model_below(m, 3);
    struct txn *x = model_begin(m);
    struct sw_err err;

    restore_convert(m->view, "backup", m->now_ns, x);
    model_commit(m, x);
    model_new_leader(m);
    m->watch = check_placement;
    for (size_t i = 0; i < n_machines; i++) { /* an attempt is interrupted after each machine */
        (void)add_machine(world_chance(&w, 30) ? "disk" : "new", i);
        CHECK(restore_plan(m->view, manifest, x = model_begin(m), &err) == 0);
        commit_and_run(x);
    }
    for (size_t i = 0; i < restore_get(m->view)->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = restore_get(m->view)->volumes[i];

        CHECK(!volume->displaced || n_machines < n_former);
        if (volume->state == RESTORE_VOLUME(SAVED))
            transfer(volume);
    }
    CHECK(restore_finish(m->view, n_machines - 1, m->now_ns, x = model_begin(m), &err) ==
          SW_E_PRECONDITION);
    CHECK(restore_finish(m->view, n_machines, m->now_ns, x, &err) == 0);
    finished = true;
    commit_and_run(x);
    CHECK(restore_release(m->view, NULL, 0, x = model_begin(m), &err) == 0);
    released = true;
    commit_and_run(x);
}

static void check_outcome(void)
{
    for (const struct replica *r = replicas; r < replicas + n_replicas; r++) {
        const Swarm__V1__Task *t = model_task(m, model_in_slot(m, r->service, r->slot));

        if (r->node == 0)
            CHECK(strstr(t->status->err, "missing-data") != NULL);
        else
            CHECK(status_state(t) == TASK_STATE(RUNNING) ||
                  (r->limited && t->status->err[0] != '\0'));
    }
    sw_list_each(l, view_list(m->view, VIEW_TASK))
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_object, link)->msg;

        CHECK(!status_wanted(t) || strncmp(t->status->err, "held until", 10) != 0);
    }
}

static void no_task_starts_without_its_data(void **state)
{
    size_t total = 0;

    (void)state;
    for (seed = 1; seed <= sw_uint_or(seeds, SW_SANITIZED ? 4 : 40); seed++) {
        world_init(&w, seed, false);
        world_run(&w, INT64_MAX / 2, 5 + model_below(m, 25));
        m->watch = NULL;
        m->interfere = NULL;
        manifest = pb_new(&swarm__v1__restore__descriptor);
        n_replicas = 0;
        finished = released = false;
        if (seed % 4 !=
            0) /* otherwise the backup catches the control loops in the middle of their work */
            add_databases();
        restore();
        check_outcome();
        total += n_replicas;
        pb_free(manifest);
        world_fini(&w);
    }
    assert_true(total >= DATABASES);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(no_task_starts_without_its_data) };

    if (argc > 1)
        seeds = argv[1];
    return cmocka_run_group_tests(tests, NULL, NULL);
}
