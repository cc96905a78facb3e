/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/replicated/mounts.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/limit.h"
#include "common/rules/plugin_name.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/storage/replication/request.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/slot_mount.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/project.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/mount.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/data_mount.h"

#define WARNINGS_MAX 16

/* Return: the mount of @was with the source of @m and the driver "replicated", or NULL. */
static const Swarm__V1__Mount *earlier_mount(const Swarm__V1__ServiceSpec *was,
                                             const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = was != NULL ? was->task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (replicated_mount_names_driver(c->mounts[i]) &&
            strcmp(c->mounts[i]->source, m->source) == 0)
            return c->mounts[i];
    }
    return NULL;
}

/* True if the stack has decided that the volume of @m is replicated from its first task. */
static bool is_planned(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       const Swarm__V1__Mount *m)
{
    const char *name = stack_name_of(spec->annotations);
    const Swarm__V1__Stack *stack = name != NULL ? stack_find(v, name) : NULL;

    return stack != NULL &&
           volume_names_include(stack->replicated_sources, stack->n_replicated_sources, m->source);
}

/* Return: 1 if @m is a replicated volume; 0 if it is something else; < 0 if it can't be one. */
static int classify(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                    const Swarm__V1__ServiceSpec *was, const Swarm__V1__Mount *m,
                    struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, m->source);
    const Swarm__V1__Mount *earlier;

    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME)
        return 0;
    if (!replicated_mount_names_driver(
            m)) { /* as in Docker, a name alone means the volume that exists */
        if (m->n_volume_driver_opts > 0 || sw_driver_is_plugin(m->volume_driver) ||
            !(replicated_source_exists(v, spec, m->source) || is_planned(v, spec, m)))
            return 0;
        return replicated_mount_check(spec, m, err) < 0 ? err->code : 1;
    }
    earlier = earlier_mount(was, m);
    if (record == NULL && (earlier == NULL || !earlier->replicated)) {
        if (replicated_mount_plugin_exists(v))
            return 0;
        /* The plugin may only be stopped, and an empty volume must not take the place of its data. */
        if (earlier != NULL && replicated_mount_check(was, earlier, err) == 0)
            return sw_err_set(err, SW_E_CONFLICT,
                              "this service uses a plugin named \"replicated\"; for the built-in "
                              "driver, create the volume first");
    }
    return replicated_mount_check(spec, m, err) < 0 ? err->code : 1;
}

static void warn_of_volume(const struct view *v, const Swarm__V1__Mount *m, struct sw_strs *out)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, m->source);
    const struct view_node *holder = replicated_volume_namesake(v, m->source, 0);
    uint64_t size = 0;
    struct sw_err ignored;

    (void)replicated_volume_parse_options(m->volume_driver_opts, m->n_volume_driver_opts, &size,
                                          &ignored);
    if (record == NULL && holder != NULL)
        sw_strs_take(out,
                     sw_asprintf("volume %s exists on %s and is not replicated, so new tasks wait "
                                 "until you run \"swarm volume convert %s replicated\"",
                                 m->source, view_node_name(holder), m->source));
    if (record != NULL && size != 0 &&
        (record->config->primary != 0 ? size > record->size_bytes : size != record->size_bytes))
        sw_strs_take(
            out, sw_asprintf("volume %s keeps its size of %llu MiB; use \"swarm volume resize\"",
                             m->source, (unsigned long long)(record->size_bytes >> 20)));
}

static char *describe_removed_driver(const struct view *v, const char *name)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, name);

    if (record != NULL && record->config->primary == 0 && !record->from_local &&
        replicated_volume_is_confirmed(v, record))
        return sw_asprintf("volume %s stays replicated, but no node has created it: remove the "
                           "service, run \"swarm volume rm %s\", and deploy again",
                           name, name);
    return sw_asprintf("volume %s stays replicated: run \"swarm volume convert %s "
                       "local\", or remove the service and then the volume with its data",
                       name, name);
}

static bool is_mounted_by_service(const struct view *v, const char *name)
{
    view_each_service(s, v)
    {
        if (mode_is_job(s->s->spec) || !replicated_mounts_any(s->s->spec->task))
            continue;
        for (size_t i = 0; i < s->s->spec->task->container->n_mounts; i++) {
            const Swarm__V1__Mount *m = s->s->spec->task->container->mounts[i];

            if (m->replicated && strcmp(m->source, name) == 0)
                return true;
        }
        service_each_task(t, s)
        {
            if (replicated_task_mount(t, name) != NULL)
                return true;
        }
    }
    return false;
}

static bool has_local_data(const struct view *v, const Swarm__V1__TaskSpec *task)
{
    for (size_t i = 0; i < task->container->n_mounts; i++) {
        const Swarm__V1__Mount *m = task->container->mounts[i];

        if (data_mount_kind(m) == DATA_MOUNT_NAMED &&
            !volume_project_is_unwritten(v, task, m->source))
            return true;
    }
    return false;
}

/* A job does not move the volume of a service. */
static void warn_of_job(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                        struct sw_strs *out)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const Swarm__V1__Placement *p = spec->task->placement;
    const struct view_node *first = NULL;
    struct sw_err ignored;

    if (p != NULL && constraint_parse(p->constraints, p->n_constraints, &set, &ignored) < 0)
        return;
    for (size_t i = 0; i < c->n_mounts && out->n < WARNINGS_MAX; i++) {
        const char *name = c->mounts[i]->source;
        const Swarm__V1__ReplicatedVolume *record =
            c->mounts[i]->replicated ? replicated_volume_find(v, name) : NULL;
        const struct view_node *n = record != NULL ? view_node(v, record->config->primary) : NULL;

        if (n == NULL || !is_mounted_by_service(v, name))
            continue;
        first = first != NULL ? first : n;
        if (n != first || !constraint_match(&set, n->n))
            sw_strs_take(out,
                         sw_asprintf("volume %s stays with its service on %s, which %s, so the "
                                     "job waits until you run \"swarm volume move\", which takes "
                                     "only replicated volumes along",
                                     name, view_node_name(n),
                                     n != first ? "lacks the job's other volumes"
                                                : "the job's constraints exclude"));
    }
}

void replicated_mounts_warn_managers(const struct view *v, struct sw_strs *out)
{
    size_t n = 0;

    sw_list_each(l, view_managers(v)) n++;
    if (view_count(v, VIEW_NODE) < 2)
        sw_strs_add(out,
                    "a replicated volume has only one copy until a second node joins, and needs "
                    "three managers to fail over");
    else if (n < 3)
        sw_strs_take(out,
                     sw_asprintf("replicated volumes need three managers, and this swarm has %zu: "
                                 "while a manager is down, a volume that loses a node stops",
                                 n));
}

void replicated_mounts_warn_failover(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                     struct sw_strs *out)
{
    if (!replicated_mounts_any(spec->task))
        return;
    replicated_mounts_warn_managers(v, out);
    if (has_local_data(v, spec->task))
        sw_strs_add(out, "the service also has a local volume, which does not fail over: the label "
                         "swarm.lost-volume says how long its tasks wait for that node");
}

static void resolve_slot_volumes(const struct view *v, Swarm__V1__ServiceSpec *spec)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };

    if (replicated_volumes_exist(v) && !mode_is_global(spec))
        local_volume_slot_paths(v, spec, &paths);
    for (size_t i = 0; i < paths.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *source = slot_mount_source(spec, paths.v[i]);

        if (replicated_source_exists(v, spec, source))
            slot_mount_add(spec, paths.v[i]);
    }
}

void replicated_mounts_resolve(const struct view *v, Swarm__V1__ServiceSpec *spec,
                               const Swarm__V1__ServiceSpec *was, struct sw_strs *warnings)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    struct sw_err err;

    slot_mounts_remove(spec->task->container);
    for (size_t i = 0; spec->annotations != NULL && i < c->n_mounts && i < SW_MOUNTS_MAX; i++) {
        Swarm__V1__Mount *m = c->mounts[i];
        int r = classify(v, spec, was, m, &err);

        m->replicated = r > 0;
        if (warnings == NULL || warnings->n >= WARNINGS_MAX)
            continue;
        if (r < 0)
            sw_strs_take(warnings, sw_asprintf("tasks can't mount %.200s: %s", m->target, err.msg));
        if (r > 0)
            warn_of_volume(v, m, warnings);
        if (r > 0 && earlier_mount(was, m) != NULL && earlier_mount(spec, m) == NULL)
            sw_strs_take(warnings, describe_removed_driver(v, m->source));
    }
    if (spec->annotations != NULL)
        resolve_slot_volumes(v, spec);
    if (warnings == NULL || !replicated_mounts_any(spec->task))
        return;
    if (mode_is_job(spec))
        warn_of_job(v, spec, warnings);
    replicated_mounts_warn_failover(v, spec, warnings);
    if (replicated_volume_check_network(v, &err) < 0)
        sw_strs_add(warnings, err.msg);
}

void replicated_mounts_warn_reserve(const struct view *v, struct replicator *r,
                                    const Swarm__V1__ServiceSpec *spec, struct sw_strs *out)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts && out->n < WARNINGS_MAX; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        SW_CLEANUP(sw_free_ptr)
        char *name = m->replicated ? replicated_mount_name(m, spec->annotations, "ID", 1) : NULL;
        uint64_t size;
        struct sw_err ignored;

        if (name != NULL && replicated_volume_find(v, name) == NULL &&
            replicated_volume_parse_options(m->volume_driver_opts, m->n_volume_driver_opts, &size,
                                            &ignored) == 0)
            replicator_warn_of_reserve(r, name, size, spec->task->placement, out);
    }
}
