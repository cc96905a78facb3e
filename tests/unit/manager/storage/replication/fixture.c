/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/replication/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "manager/status/problems/resources.h"
#include "proto/pb.h"

struct world w;
struct sw_err request_err;

int setup(void **state)
{
    (void)state;
    world_init(&w, 1);
    return 0;
}

int teardown(void **state)
{
    (void)state;
    world_fini(&w);
    return 0;
}

Swarm__V1__Mount *add_mount(Swarm__V1__Service *s, const char *source, bool replicated)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    m->replicated = replicated;
    pb_set_string(&m->source, source);
    pb_set_string(&m->target, source);
    pb_set_string(&m->volume_driver, replicated ? "replicated" : "");
    pb_add(&c->n_mounts, &c->mounts, m);
    return m;
}

Swarm__V1__Service *service_with(const char *name, const char *volume)
{
    Swarm__V1__Service *s = build_service(name, 1);

    (void)add_mount(s, volume, true);
    return s;
}

const Swarm__V1__ReplicatedVolume *record(const char *name)
{
    return replicated_volume_find(w.m.view, name);
}

const char *summary(const char *name)
{
    static char text[100];

    assert_non_null(record(name));
    (void)snprintf(text, sizeof(text), "%s %s %s", replicated_volume_state(w.m.view, record(name)),
                   record(name)->primary_hostname, record(name)->standby_hostname);
    return text;
}

const Swarm__V1__Task *task(uint64_t service)
{
    return model_task(&w.m, model_in_slot(&w.m, service, 1));
}

int runs_on(uint64_t service)
{
    return status_state(task(service)) == TASK_STATE(RUNNING) ? world_index(&w, task(service)->node)
                                                              : -1;
}

int request(enum replicator_action action, const char *name, int node, uint64_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);
    const struct replicator_request q = { action, a, size, 0, node >= 0 ? w.nodes[node].key : 0 };
    struct txn *x = model_begin(&w.m);
    int r;

    pb_set_string(&a->name, name);
    r = replicator_request(w.replicator, &q, x, &request_err);
    if (r == 0)
        model_commit(&w.m, x);
    else
        txn_free(x);
    return r;
}

uint64_t deploy(Swarm__V1__Service *s)
{
    uint64_t key = model_create(&w.m, VIEW_SERVICE, s);

    world_run(&w, 5);
    return key;
}

uint64_t deploy_db(void)
{
    uint64_t db = deploy(service_with("db", "data"));

    assert_volume("data", "protected n0 n1");
    assert_int_equal(runs_on(db), 0);
    return db;
}

uint64_t deploy_db_with_a_local_volume(void)
{
    Swarm__V1__Service *s = service_with("db", "data");
    uint64_t db;

    (void)add_mount(s, "files", false);
    db = deploy(s);
    world_list_local(&w, 0, "files");
    world_run(&w, 2);
    assert_int_equal(runs_on(db), 0);
    return db;
}

void set_replicated(uint64_t service, bool replicated)
{
    Swarm__V1__Service *s = model_edit(&w.m, service);

    s->spec->task->container->mounts[0]->replicated = replicated;
    model_update(&w.m, s);
}

void power(int node, bool on, unsigned seconds)
{
    world_power(&w, node, on);
    world_run(&w, seconds);
}

bool has_files(int node)
{
    return w.volumes[0].drbd.files[node].size_mib != 0;
}

uint64_t deploy_db_whose_second_volume_loses_its_standby(void)
{
    Swarm__V1__Service *s = model_edit(&w.m, deploy_db());
    uint64_t db = s->meta->key;

    (void)add_mount(s, "logs", true);
    model_update(&w.m, s);
    world_run(&w, 30);
    assert_volume("logs", "protected n0 n1");
    w.volumes[1].cannot_attach[1] = true;
    drbd_fail_disk(&w.volumes[1].drbd, 1);
    return db;
}

const char *problem_kinds(void)
{
    static char kinds[100];
    struct resource_problems *p = resource_problems_new(w.m.view);
    json_auto_t *list = NULL;
    int64_t due_ms;

    while (list == NULL)
        list = resource_problems_step(p, w.m.now_ns / MODEL_MS(1), &due_ms);
    resource_problems_free(p);
    kinds[0] = '\0';
    for (size_t i = 0, at = 0; i < json_array_size(list); i++)
        at += snprintf(kinds + at, sizeof(kinds) - at, "%s%s", i > 0 ? " " : "",
                       json_string_value(json_object_get(json_array_get(list, i), "kind")));
    return kinds;
}
