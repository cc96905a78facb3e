/* SPDX-License-Identifier: Apache-2.0
 * view.c - every container of this node as one kind of thing, whoever wants it. */
#include <string.h>

#include "agent/api/node_priv.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"

struct visit {
    void (*fn)(void *arg, const struct node_box *b);
    void *arg;
};

static void task_one(void *arg, const struct worker_task *t)
{
    const struct visit *v = arg;
    Swarm__V1__TaskState state = t->status->state;
    struct node_box b = {
        .spec = t->spec,
        .name = t->assigned->name,
        .container_id = t->container_id,
        .image_id = t->image_id,
        .bundle = t->bundle,
        .container = t->container,
        .created_ns = t->created_ns,
        .started_ns = t->started_ns,
        .finished_ns = t->finished_ns,
        .running = state == SWARM__V1__TASK_STATE__TASK_RUNNING ||
                   state == SWARM__V1__TASK_STATE__TASK_STARTING,
        .exit_code = (int)t->status->exit_code,
        .error = t->status->err,
        .oom_killed = strstr(t->status->err, "out of memory") != NULL,
        .health = t->health,
        .health_failures = t->health_failures,
        .probes = t->probes,
        .n_probes = t->n_probes,
        .asked = t->assigned->ports,
        .n_asked = t->assigned->n_ports,
        .ports = t->status->host_ports,
        .n_ports = t->status->n_host_ports,
    };

    if (t->container_id[0] == '\0' || t->spec == NULL)
        return;
    b.paused = b.container != NULL && container_is_paused(b.container);
    b.state = b.paused                                      ? "paused"
              : b.running                                   ? "running"
              : state > SWARM__V1__TASK_STATE__TASK_RUNNING ? "exited"
                                                            : "created";
    v->fn(v->arg, &b);
}

static const char *state_of(const struct box_info *i, bool paused)
{
    if (i->restarting)
        return "restarting";
    if (i->stage == BOX_RUNNING)
        return paused ? "paused" : "running";
    return i->started_ns != 0 || i->exit->lost ? "exited" : "created";
}

static void plain_one(void *arg, const struct plain *p)
{
    const struct visit *v = arg;
    SW_CLEANUP(sw_free_ptr) char *bundle = box_bundle(plain_box(p));
    struct box_info i;
    struct node_box b;

    box_tell(plain_box(p), &i);
    if (i.id[0] == '\0' || bundle == NULL)
        return;
    b = (struct node_box){
        .spec = i.spec,
        .plain = true,
        .name = i.spec->name,
        .container_id = i.id,
        .image_id = i.image_id,
        .bundle = bundle,
        .container = i.container,
        .created_ns = i.created_ns,
        .started_ns = i.started_ns,
        .finished_ns = i.finished_ns,
        .running = i.stage == BOX_RUNNING,
        .restarting = i.restarting,
        .restarts = i.restarts,
        .exit_code = i.stage == BOX_RUNNING ? 0 : plain_code(p),
        .error = plain_error(p),
        .oom_killed = i.stage != BOX_RUNNING && i.exit->oom_killed,
        .health = i.health,
        .health_failures = i.health_failures,
        .probes = i.probes,
        .n_probes = i.n_probes,
        .asked = i.spec->ports,
        .n_asked = i.spec->n_ports,
        .ports = i.ports,
        .n_ports = i.stage == BOX_RUNNING ? i.n_ports : 0,
    };
    b.paused = b.running && b.container != NULL && container_is_paused(b.container);
    b.state = state_of(&i, b.paused);
    v->fn(v->arg, &b);
}

bool node_plain(const struct agent_api_node *n, const char *id,
                void (*visit)(void *arg, const struct node_box *b), void *arg)
{
    struct visit v = { visit, arg };
    const struct plain *p = plain_find(n->plains, id);

    if (p != NULL)
        plain_one(&v, p);
    return p != NULL;
}

void node_each(const struct agent_api_node *n, void (*visit)(void *arg, const struct node_box *b),
               void *arg)
{
    struct visit v = { visit, arg };

    worker_each(n->worker, task_one, &v);
    plains_each(n->plains, plain_one, &v);
}
