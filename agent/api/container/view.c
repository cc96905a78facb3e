/* SPDX-License-Identifier: Apache-2.0
 * view.c - presents the containers of tasks and standalone containers alike, as struct
 * container_view. */
#include <limits.h>

#include "agent/api/api_priv.h"
#include "agent/container/standalone.h"

struct visit {
    void (*fn)(void *arg, const struct container_view *b);
    void *arg;
};

static void task_one(void *arg, const struct worker_task *t)
{
    const struct visit *v = arg;
    Swarm__V1__TaskState state = t->status->state;
    struct container_view b = {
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
        .oom_killed = t->oom_killed,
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

static const char *state_of(const struct ctr_info *i, bool paused)
{
    if (i->restarting)
        return "restarting";
    if (i->stage == CTR_RUNNING)
        return paused ? "paused" : "running";
    return i->started_ns != 0 || i->exit->lost ? "exited" : "created";
}

static void standalone_one(void *arg, const struct standalone *p)
{
    const struct visit *v = arg;
    char bundle[PATH_MAX];
    struct ctr_info i;
    struct container_view b;

    ctr_get_info(standalone_ctr(p), &i);
    if (i.id[0] == '\0')
        return;
    ctr_bundle_path(standalone_ctr(p), bundle, sizeof(bundle));
    b = (struct container_view){
        .spec = i.spec,
        .standalone = true,
        .name = i.spec->name,
        .container_id = i.id,
        .image_id = i.image_id,
        .bundle = bundle,
        .container = i.container,
        .created_ns = i.created_ns,
        .started_ns = i.started_ns,
        .finished_ns = i.finished_ns,
        .running = i.stage == CTR_RUNNING,
        .restarting = i.restarting,
        .restarts = i.restarts,
        .exit_code = i.stage == CTR_RUNNING ? 0 : standalone_exit_code(p),
        .error = standalone_error(p),
        .oom_killed = i.stage != CTR_RUNNING && i.exit->oom_killed,
        .health = i.health,
        .health_failures = i.health_failures,
        .probes = i.probes,
        .n_probes = i.n_probes,
        .asked = i.spec->ports,
        .n_asked = i.spec->n_ports,
        .ports = i.ports,
        .n_ports = i.stage == CTR_RUNNING ? i.n_ports : 0,
    };
    b.paused = b.running && b.container != NULL && container_is_paused(b.container);
    b.state = state_of(&i, b.paused);
    v->fn(v->arg, &b);
}

bool container_view_standalone(const struct agent_api *n, const char *id,
                               void (*visit)(void *arg, const struct container_view *b), void *arg)
{
    struct visit v = { visit, arg };
    const struct standalone *p = standalone_find(n->standalone_table, id);

    if (p != NULL)
        standalone_one(&v, p);
    return p != NULL;
}

void container_view_each(const struct agent_api *n,
                         void (*visit)(void *arg, const struct container_view *b), void *arg)
{
    struct visit v = { visit, arg };

    worker_each(n->worker, task_one, &v);
    standalone_table_each(n->standalone_table, standalone_one, &v);
}
