/* SPDX-License-Identifier: Apache-2.0
 * volumes_bench.c - the cost of placing a task with a local volume among 10 and 10,000 volumes.
 *
 * Two model clusters of 100 nodes take turns. Every volume has a record and a running task. A sample is
 * the processor time of all control loops until the task is assigned; the median is printed.
 *
 * uses: sim_model */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "common/base/time.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define NODES   100
#define SAMPLES 101

struct cluster {
    struct model m;
    uint64_t service;
    int64_t samples_ns[SAMPLES];
};

static uint64_t create(struct model *m, const char *name, uint64_t replicas)
{
    Swarm__V1__Service *s = build_service(name, replicas);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_strdup("{{.Service.Name}}-{{.Task.Slot}}");
    pb_add(&c->n_mounts, &c->mounts, mount);
    build_restart(s, SWARM__V1__RESTART_POLICY__CONDITION__ANY, 0, 0, 0);
    return model_create(m, VIEW_SERVICE, s);
}

static void report_volumes(struct model *m)
{
    struct txn *x = model_begin(m);

    sw_list_each(l, view_list(m->view, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        Swarm__V1__NodeDescription *d = txn_edit_node(x, t->node)->description;
        Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

        d->release = SW_RELEASE;
        v->name = sw_strdup(t->t->volume->claims[0]->name);
        pb_add(&d->n_volumes, &d->volumes, v);
    }
    model_commit(m, x);
}

static void cluster_init(struct cluster *c, uint64_t volumes)
{
    model_init(&c->m, 1);
    for (unsigned i = 0; i < NODES; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("node%u", i);

        (void)model_node(&c->m, name, 64000000000ll, 256ll << 30);
    }
    (void)create(&c->m, "others", volumes - 1);
    c->service = create(&c->m, "db", 1);
    model_run(&c->m);
    model_advance(&c->m, MODEL_S(10));
    model_run(&c->m);
    report_volumes(&c->m);
    model_settle(&c->m);
    assert(view_count(c->m.view, VIEW_VOLUME) == volumes);
}

static int64_t cpu_ns(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return t.tv_sec * SW_NS_PER_S + t.tv_nsec;
}

/* Return: the time that it took to assign the task of @service, which then enters @state. */
static int64_t place(struct model *m, uint64_t service, Swarm__V1__TaskState state)
{
    int64_t start_ns = cpu_ns();
    int64_t took_ns;

    model_settle(m);
    took_ns = cpu_ns() - start_ns;
    assert(model_task(m, model_in_slot(m, service, 1))->node != 0);
    model_report(m, model_in_slot(m, service, 1), state);
    model_settle(m);
    return took_ns;
}

static int64_t restart(struct cluster *c)
{
    model_report(&c->m, model_in_slot(&c->m, c->service, 1), TASK_STATE(FAILED));
    return place(&c->m, c->service, TASK_STATE(RUNNING));
}

static int64_t first_task(struct cluster *c)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("new%zu", view_count(c->m.view, VIEW_SERVICE));

    return place(&c->m, create(&c->m, name, 1), TASK_STATE(RUNNING));
}

static int compare(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
           (*(const int64_t *)a < *(const int64_t *)b);
}

static double median_us(struct cluster *c)
{
    const int64_t *middle = &c->samples_ns[SAMPLES / 2];

    qsort(c->samples_ns, SAMPLES, sizeof(*c->samples_ns), compare);
    return (double)*middle / 1e3;
}

static void measure(const char *metric, int64_t (*sample)(struct cluster *), struct cluster *small,
                    struct cluster *large)
{
    for (unsigned i = 0; i < SAMPLES; i++) {
        small->samples_ns[i] = sample(small);
        large->samples_ns[i] = sample(large);
    }
    printf("{\"bench\":\"volumes\",\"metric\":\"%s\",\"value\":%.1f,\"unit\":\"us\","
           "\"peer\":\"10 volumes\",\"peer_value\":%.1f,\"ratio\":%.2f}\n",
           metric, median_us(large), median_us(small), median_us(large) / median_us(small));
}

int main(void)
{
    static struct cluster small, large;

    cluster_init(&small, 10);
    cluster_init(&large, 10000);
    measure("restart", restart, &small, &large);
    measure("first_task", first_task, &small, &large);
    model_fini(&small.m);
    model_fini(&large.m);
    return 0;
}
