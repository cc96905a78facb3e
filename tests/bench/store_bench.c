/* SPDX-License-Identifier: Apache-2.0
 * store_bench.c - processor time and memory of the store with many tasks. uses: manager_store
 *
 * usage: store_bench [TASKS [NODES [NETWORKS]]]    NETWORKS, 0 or 1: each task has an address
 *
 * Every task is created, allocated, assigned and reported twice. Then a snapshot is taken and
 * loaded, and the service is removed. Only the calls into the store are timed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "manager/state/store/snapshot.h"
#include "manager/view/status.h"
#include "manager/view/txn.h"
#include "proto/pb.h"

#define STATE(name) SWARM__V1__TASK_STATE__TASK_##name
#define NOW_NS      1800000000000000000

struct cost {
    double total_us;
    double longest_us;
};

static struct view *view;
static struct store *store;
static struct sw_err err;
static size_t log_bytes;
static size_t n_tasks = 100000;
static size_t n_nodes = 1000;
static bool with_network;
static uint64_t service;

static void need(bool ok)
{
    if (!ok) {
        fprintf(stderr, "store_bench: %s\n", err.msg);
        exit(1);
    }
}

static double cpu_us(void)
{
    struct timespec t;

    (void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e6 + (double)t.tv_nsec / 1e3;
}

static void add_cost(struct cost *c, double since_us)
{
    double us = cpu_us() - since_us;

    c->total_us += us;
    c->longest_us = SW_MAX(c->longest_us, us);
}

static void print(const char *metric, const char *suffix, double value, const char *unit)
{
    printf("{\"bench\":\"store\",\"metric\":\"%s%s\",\"value\":%.2f,\"unit\":\"%s\"}\n", metric,
           suffix, value, unit);
}

static void print_cost(const char *metric, const struct cost *c)
{
    print(metric, "", c->total_us / (double)n_tasks, "us/task");
    print(metric, "_longest_call", c->longest_us / 1e3, "ms");
}

static double resident_bytes(void)
{
    FILE *f = fopen("/proc/self/statm", "re");
    char line[128] = "";
    char *second;

    need(f != NULL && fgets(line, sizeof(line), f) != NULL);
    (void)fclose(f);
    (void)strtod(line, &second);
    return strtod(second, NULL) * (double)sysconf(_SC_PAGESIZE);
}

static void fill(void *arg, void *out, size_t n)
{
    static uint64_t counter;

    (void)arg;
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)sw_hash_u64(++counter);
}

static struct txn *begin(void)
{
    static const struct txn_random rnd = { fill, NULL };

    return txn_new(view_next_key(view), NOW_NS, &rnd);
}

static void commit(struct txn *x, struct cost *cost)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    Swarm__V1__Transaction *t = NULL;
    uint64_t index = view_index(view) + 1;
    struct sw_err refusal;
    int r;

    need(txn_take(x, &t) == 0 && pb_pack(t, &b) == 0);
    pb_free(t);
    txn_free(x);
    log_bytes += b.len;
    do {
        double since = cpu_us();

        r = store_apply_step(store, index, b.data, b.len, &refusal, &err);
        add_cost(cost, since);
    } while (r == STORE_AGAIN);
    need(r == 0 && refusal.code == 0);
}

static void create_service_and_nodes(void)
{
    Swarm__V1__Service *s = pb_new(&swarm__v1__service__descriptor);
    struct cost ignored = { 0 };
    struct txn *x = begin();

    s->spec = pb_new(&swarm__v1__service_spec__descriptor);
    s->spec->task = pb_new(&swarm__v1__task_spec__descriptor);
    s->spec->task->container = pb_new(&swarm__v1__container_spec__descriptor);
    need(pb_set_string(&s->spec->task->container->image, "registry.example/web:1.0") == 0);
    service = txn_create(x, VIEW_SERVICE, s);
    for (size_t i = 0; i < n_nodes; i++)
        (void)txn_create(x, VIEW_NODE, pb_new(&swarm__v1__node__descriptor));
    commit(x, &ignored);
}

static const struct view_task *task_at(size_t i)
{
    return view_task(view, service + 1 + n_nodes + i);
}

static void create(struct txn *x, size_t i)
{
    Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);

    t->service = service;
    t->slot = i + 1;
    t->desired = STATE(RUNNING);
    status_write(t, STATE(NEW), NOW_NS, "created", "");
    (void)txn_create(x, VIEW_TASK, t);
}

static void allocate(struct txn *x, size_t i)
{
    Swarm__V1__Task *t = txn_edit_task(x, task_at(i));

    if (with_network) {
        Swarm__V1__NetworkAttachment *a = pb_new(&swarm__v1__network_attachment__descriptor);

        a->network = 1;
        a->addr = 0x0a000002 + (uint32_t)i;
        need(pb_add(&t->n_networks, &t->networks, a) == 0);
    }
    status_write(t, STATE(PENDING), NOW_NS, "pending task scheduling", "");
}

static void assign(struct txn *x, size_t i)
{
    Swarm__V1__Task *t = txn_edit_task(x, task_at(i));

    t->node = service + 1 + i % n_nodes;
    status_write(t, STATE(ASSIGNED), NOW_NS, "scheduler assigned task to node", "");
}

static void report(struct txn *x, size_t i)
{
    const struct view_task *t = task_at(i);
    Swarm__V1__TaskStatus *s = pb_clone(t->t->status);
    char container[65] = { 0 };

    memset(container, 'c', sizeof(container) - 1);
    s->state = s->state == STATE(ASSIGNED) ? STATE(STARTING) : STATE(RUNNING);
    s->pid = 12345;
    need(pb_set_string(&s->message, "started") == 0 &&
         pb_set_string(&s->container_id, container) == 0);
    txn_task_status(x, t->o->key, s);
}

/* The stages follow each other at a distance of WINDOW tasks, as in a running cluster. */
static void run_tasks(void)
{
    enum { WINDOW = 10000, STAGES = 5 };
    static void (*const stages[STAGES])(struct txn *, size_t) = { create, allocate, assign, report,
                                                                  report };
    static const char *const names[STAGES] = { "create", "allocate", "assign", "starting",
                                               "running" };
    struct cost costs[STAGES] = { 0 };

    for (size_t from = 0; from < n_tasks; from += WINDOW) {
        size_t to = SW_MIN(from + WINDOW, n_tasks);

        for (size_t k = 0; k < STAGES; k++) {
            for (size_t i = from; i < to;) {
                struct txn *x = begin();

                while (i < to && txn_len(x) < TXN_MAX_CHANGES)
                    stages[k](x, i++);
                commit(x, &costs[k]);
            }
        }
    }
    for (size_t k = 0; k < STAGES; k++)
        print_cost(names[k], &costs[k]);
}

static void snapshot_and_load(void)
{
    struct cost loop = { 0 };
    struct cost worker = { 0 };
    struct cost load = { 0 };
    struct store_snapshot *snap = NULL;
    struct store *loaded = NULL;
    double since = cpu_us();
    const uint8_t *data;
    size_t len;
    int r;

    need(store_snapshot_begin(&snap, store, &err) == 0);
    while ((r = store_snapshot_step(snap, &err)) > 0) {
        add_cost(&loop, since);
        since = cpu_us();
        need(store_snapshot_work(snap, &err) == 0);
        add_cost(&worker, since);
        since = cpu_us();
    }
    need(r == 0);
    data = store_snapshot_data(snap, &len);
    since = cpu_us();
    need(store_load(&loaded, data, len, &err) == 0);
    store_free(loaded);
    add_cost(&load, since);
    store_snapshot_free(snap);
    print_cost("snapshot_on_loop", &loop);
    print("snapshot_on_worker", "", worker.total_us / (double)n_tasks, "us/task");
    print("snapshot_size", "", (double)len / (double)n_tasks, "bytes/task");
    print("load_and_free_on_worker", "", load.total_us / (double)n_tasks, "us/task");
}

int main(int argc, char **argv)
{
    struct cost removal = { 0 };
    struct txn *x;
    double before;

    n_tasks = argc > 1 ? strtoul(argv[1], NULL, 10) : n_tasks;
    n_nodes = argc > 2 ? strtoul(argv[2], NULL, 10) : n_nodes;
    with_network = argc > 3 && strcmp(argv[3], "0") != 0;
    sw_heap_frugal();
    view = view_new();
    need(n_tasks > 0 && n_nodes > 0 && view != NULL && store_new(&store, view, &err) == 0);
    create_service_and_nodes();
    before = resident_bytes();
    run_tasks();
    print("memory", "", (resident_bytes() - before) / (double)n_tasks, "bytes/task");
    print("log", "", (double)log_bytes / (double)n_tasks, "bytes/task");
    snapshot_and_load();
    x = begin();
    txn_delete(x, VIEW_SERVICE, view_service(view, service)->s);
    commit(x, &removal);
    print_cost("remove_service", &removal);
    store_free(store);
    view_free(view);
    return 0;
}
