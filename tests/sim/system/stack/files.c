/* SPDX-License-Identifier: Apache-2.0
 * files.c - stands in for the thread of agent/cluster/worker/project_job.h, and checks what running tasks see. */
#include "tests/sim/system/stack/files.h"

#include <stdlib.h>
#include <string.h>

#include "agent/cluster/worker/project_job.h"
#include "tests/sim/system/wrap.h"

struct job {
    struct sw_work_ops ops;
    bool is_abandoned;
};

static struct sw_map installed; /* by node */
static struct sw_map migrated;  /* the versions whose step has completed */
static struct sw_map jobs;      /* by address */
static unsigned step_starts;

unsigned files_of(const Swarm__V1__ContainerSpec *c)
{
    for (size_t i = 0; i < c->n_env; i++) {
        if (strncmp(c->env[i], FILES_VARIABLE, strlen(FILES_VARIABLE)) == 0)
            return (unsigned)strtoul(c->env[i] + strlen(FILES_VARIABLE), NULL, 10);
    }
    return 0;
}

unsigned files_on(const struct node *n)
{
    return (unsigned)(uintptr_t)sw_map_get(&installed, n->host.index);
}

static bool is_step(const Swarm__V1__ContainerSpec *c)
{
    return strstr(c->image, "finishes") != NULL;
}

static void check_container(void *arg, const Swarm__V1__ContainerConfig *ctr)
{
    const unsigned own = files_of(ctr->container), seen = files_on(arg);

    if (own != 0 && own != seen && sw_map_get(&migrated, seen) == NULL)
        sim_fail("stack: a task of version %u runs with the files %u before their migration", own,
                 seen);
}

void files_note_start(const struct node *n, const Swarm__V1__ContainerSpec *c)
{
    if (files_of(c) == 0)
        return;
    step_starts += is_step(c);
    containers_each_running(n->containers, check_container, (void *)(uintptr_t)n);
}

void files_note_completion(const Swarm__V1__ContainerSpec *c)
{
    sw_map_set(&migrated, files_of(c), &migrated);
}

unsigned files_step_starts(void)
{
    return step_starts;
}

static void end_job(void *arg)
{
    struct job *j = sw_map_del(&jobs, (uintptr_t)arg);

    if (!j->is_abandoned)
        j->ops.done(j->ops.arg, j->ops.data, NULL);
    j->ops.free(j->ops.data);
}

static void run_job(void *arg)
{
    const struct job *j = arg;
    struct project_job *job = j->ops.data;
    struct node *n = sim.current->owner;
    const struct project_update *u = &job->update;

    if (!u->canceled && (!u->is_outdated || files_on(n) == 0)) {
        job->needs_archive = u->archive.len == 0;
        if (!job->needs_archive) {
            SW_CLEANUP(sw_free_ptr)
            char *text = sw_strndup((const char *)u->archive.data, u->archive.len);

            sim_note("%s installs the files %s", n->host.name, text);
            sw_map_set(&installed, n->host.index, (void *)(uintptr_t)strtoul(text, NULL, 10));
            containers_each_running(n->containers, check_container, n);
        }
    }
    (void)sim_post(sim.current, sim_spread(SIM_US(10), SIM_MS(20)), end_job, arg);
}

int __wrap_sw_work_start(struct sw_work **out, struct uv_loop_s *loop,
                         const struct sw_work_ops *ops, struct sw_err *err)
{
    struct job *j;

    if (ops->work != project_job_run)
        return __real_sw_work_start(out, loop, ops, err);
    j = sim_alloc(sizeof(*j));
    j->ops = *ops;
    sw_map_set(&jobs, (uintptr_t)j, j);
    (void)sim_post(sim.current, sim_spread(SIM_US(10), SIM_MS(200)), run_job, j);
    *out = (struct sw_work *)j;
    return 0;
}

void __wrap_sw_work_abandon(struct sw_work *w)
{
    struct job *j = sw_map_get(&jobs, (uintptr_t)w);

    if (j != NULL)
        j->is_abandoned = true;
    else
        __real_sw_work_abandon(w);
}
