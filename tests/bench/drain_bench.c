/* SPDX-License-Identifier: Apache-2.0
 * drain_bench.c - the cost of draining a node with 1,000 volumes, in a model cluster.
 *
 * For each cluster, it prints the processor time of the slowest round of all control loops and of all rounds
 * in 20 seconds, of the complete forecast, of the text for "node ls", and of the problems and the list of
 * data for "status". An argument replaces the number of volumes.
 *
 * uses: sim_model manager_volume_move manager_problems manager_data_places */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "manager/backup/data_places/data_places.h"
#include "manager/status/problems/problems.h"
#include "manager/storage/move/forecast.h"
#include "manager/storage/move/left_behind.h"
#include "manager/storage/move/orders.h"
#include "manager/storage/move/volume_move.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define AVAILABILITY(x) SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_##x
#define LIST_BYTES      ((size_t)12 * 1024) /* as in agent/volume/describe.c */
#define SECONDS         20

enum obstacle { NONE, CONSTRAINT, MEMORY, OBSTACLES };

struct shape {
    unsigned nodes, services, slots, mounts;
    enum obstacle obstacle;
};

struct cluster {
    struct model m;
    struct volume_moves *moves;
    uint64_t source;
};

static int64_t step(void *arg, struct model *m, struct txn *x)
{
    return volume_moves_step(((struct cluster *)arg)->moves, m->view, m->now_ns, x);
}

static void watch(void *arg, struct model *m, const struct view_change *c)
{
    (void)m;
    volume_moves_note(((struct cluster *)arg)->moves, c);
}

static void create_service(struct model *m, unsigned number, const struct shape *shape)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("db%u", number);
    Swarm__V1__Service *s = build_service(name, shape->slots);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (unsigned i = 0; i < shape->mounts; i++) {
        Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

        mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        mount->source = sw_asprintf("%s-%u%s", name, i, shape->slots > 1 ? "-{{.Task.Slot}}" : "");
        pb_add(&c->n_mounts, &c->mounts, mount);
    }
    build_label(s, "swarm.drain-volume", "move");
    if (shape->obstacle == CONSTRAINT)
        build_constraint(s, "node.hostname==source");
    if (shape->obstacle == MEMORY)
        build_reserve(s, 0, 2ll << 30);
    (void)model_create(m, VIEW_SERVICE, s);
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(Swarm__V1__NodeVolume *const *)a)->name,
                  (*(Swarm__V1__NodeVolume *const *)b)->name);
}

static void list_volumes(const struct view *v, Swarm__V1__NodeDescription *d)
{
    size_t bytes = 0;

    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        const char *name =
            ((Swarm__V1__Volume *)sw_list_entry(l, struct view_object, link)->msg)->name;

        bytes += strlen(name) + 10;
        if (bytes > LIST_BYTES) {
            pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
            pb_set_string(&d->problems[0]->kind, "volume-list");
            break;
        }
        pb_add(&d->n_volumes, &d->volumes, pb_new(&swarm__v1__node_volume__descriptor));
        pb_set_string(&d->volumes[d->n_volumes - 1]->name, name);
    }
    if (d->n_volumes > 0)
        qsort(d->volumes, d->n_volumes, sizeof(void *), compare_names);
}

static void describe_nodes(struct model *m)
{
    struct txn *x = model_begin(m);

    sw_list_each(l, view_list(m->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        Swarm__V1__NodeDescription *d = txn_edit_node(x, node)->description;

        if (node->n_tasks > 0)
            list_volumes(m->view, d);
    }
    model_commit(m, x);
}

static void cluster_init(struct cluster *c, const struct shape *shape)
{
    model_init(&c->m, 1);
    c->moves = volume_moves_new(c->m.sched);
    c->m.step = step;
    c->m.watch = watch;
    c->m.arg = c;
    c->source = model_node(&c->m, "source", 64000000000ll, 1ll << 45);
    for (unsigned i = 0; i < shape->services; i++)
        create_service(&c->m, i, shape);
    model_run(&c->m);
    for (unsigned i = 1; i < shape->nodes; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("node%u", i);

        (void)model_node(&c->m, name, 64000000000ll, 1ll << 30);
    }
    describe_nodes(&c->m);
    model_advance(&c->m, MODEL_S(10));
    assert(view_count(c->m.view, VIEW_VOLUME) ==
           (size_t)shape->services * shape->slots * shape->mounts);
}

static double cpu_ms(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void obey_orders(struct cluster *c, uint64_t node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeMoveOrders *o = volume_move_orders(c->m.view, node);

    for (size_t i = 0; i < o->n_moves; i++) {
        Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;

        report.id = o->moves[i]->id;
        report.reached = o->moves[i]->step;
        (void)volume_moves_report(c->moves, c->m.view, node, &report);
    }
}

/* @total_ms: incremented by the time of all rounds. */
static double slowest_round_ms(struct cluster *c, double *total_ms)
{
    double slowest = 0;

    for (unsigned i = 0; i < 4 * SECONDS; i++) {
        double start;

        c->m.now_ns += MODEL_MS(250);
        sw_list_each(l, view_list(c->m.view, VIEW_NODE))
            obey_orders(c, sw_list_entry(l, struct view_object, link)->key);
        model_obey(&c->m);
        start = cpu_ms();
        (void)model_round(&c->m);
        start = cpu_ms() - start;
        slowest = SW_MAX(slowest, start);
        *total_ms += start;
    }
    return slowest;
}

static bool ignore(void *arg, const struct drain_forecast *f)
{
    (void)arg, (void)f;
    return false;
}

static void count_place(void *arg, const struct data_place *place)
{
    (void)place;
    ++*(size_t *)arg;
}

static void ignore_gap(void *arg, const struct view_node *node)
{
    (void)arg, (void)node;
}

/* The problems are searched from the start, as by a new manager. */
static double status_ms(const struct model *m)
{
    struct failures failures = { 0 };
    struct problems *problems = problems_new(m->view, &failures);
    struct data_places places = { 0 };
    size_t n_places = 0;
    const struct data_places_visitor visitor = { count_place, ignore_gap, &n_places };
    json_t *found = NULL;
    double ms = cpu_ms();

    problems_reset(problems);
    while (problems_find(problems, m->now_ns / MODEL_MS(1), 0, &found) == PROBLEMS_MORE)
        continue;
    while (data_places_step(&places, m->view, &visitor) > 0)
        continue;
    ms = cpu_ms() - ms;
    assert(found != NULL && n_places > 0);
    json_decref(found);
    data_places_fini(&places);
    problems_free(problems);
    failures_fini(&failures);
    return ms;
}

static void print(const struct shape *shape, const char *what, double ms)
{
    static const char *const names[] = { "moving", "constrained", "full" };

    printf("{\"bench\":\"drain\",\"metric\":\"%s_%u_nodes_%u_services_%s\",\"value\":%.2f,"
           "\"unit\":\"ms\"}\n",
           names[shape->obstacle], shape->nodes, shape->services, what, ms);
    (void)fflush(stdout);
}

static void measure(const struct shape *shape)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf status = SW_BUF_INIT;
    Swarm__V1__NodeSpec next = SWARM__V1__NODE_SPEC__INIT;
    struct cluster c = { 0 };
    double start, total_ms = 0;

    cluster_init(&c, shape);
    next.availability = AVAILABILITY(DRAIN);
    start = cpu_ms();
    drain_forecast(&(struct drain_query){
        .view = c.m.view, .node = view_node(c.m.view, c.source), .next = &next, .visit = ignore });
    print(shape, "forecast", cpu_ms() - start);
    model_node_availability(&c.m, c.source, AVAILABILITY(DRAIN));
    print(shape, "round", slowest_round_ms(&c, &total_ms));
    print(shape, "all_rounds", total_ms);
    start = cpu_ms();
    left_behind_describe(c.m.view, view_node(c.m.view, c.source), &status);
    print(shape, "node_ls", cpu_ms() - start);
    print(shape, "status", status_ms(&c.m));
    volume_moves_free(c.moves);
    model_fini(&c.m);
}

int main(int argc, char **argv)
{
    const unsigned volumes = argc > 1 ? (unsigned)sw_uint_or(argv[1], 1000) : 1000;

    for (enum obstacle o = NONE; o < OBSTACLES; o++) {
        measure(&(struct shape){ 3, volumes, 1, 1, o });
        measure(&(struct shape){ 3, 4, volumes / 4, 1, o });
        measure(&(struct shape){ 100, volumes, 1, 1, o });
        measure(&(struct shape){ 100, 4, volumes / 4, 1, o });
        measure(&(struct shape){ 3, 1, volumes / 8, 8, o });
    }
    return 0;
}
