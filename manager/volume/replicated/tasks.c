/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/replicated/tasks.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/task_status.h"
#include "common/template/service.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/record.h"

bool replicated_mounts_any(const Swarm__V1__TaskSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (c->mounts[i]->replicated)
            return true;
    }
    return false;
}

char *replicated_mount_name(const Swarm__V1__Mount *m, const Swarm__V1__Annotations *service,
                            const char *service_id, uint64_t slot)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    char number[24];
    const struct sw_template values = { .service_id = service_id,
                                        .service_name = service->name,
                                        .task_slot = number,
                                        .labels = service->labels,
                                        .n_labels = service->n_labels };
    struct sw_err err;

    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)slot);
    if (sw_template_expand(m->source, &values, &name, &err) != 0 ||
        replicated_volume_check_name(name, &err) < 0)
        return NULL;
    return sw_steal(name);
}

static char *name_in_task(const struct view_task *t, const Swarm__V1__Mount *m)
{
    char id[SW_ID_CHARS + 1];

    if (!m->replicated || view_task_service(t) == NULL)
        return NULL;
    return replicated_mount_name(m, view_task_service(t), view_task_service_id(t, id), t->t->slot);
}

void replicated_task_volumes(const struct view_task *t, struct sw_strs *out)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    size_t n = replicated_mounts_any(spec) ? spec->container->n_mounts : 0;

    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = name_in_task(t, spec->container->mounts[i]);

        if (name != NULL && !sw_strs_has(out, name))
            sw_strs_add(out, name);
    }
}

const Swarm__V1__Mount *replicated_task_mount(const struct view_task *t, const char *name)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);
    size_t n = replicated_mounts_any(spec) ? spec->container->n_mounts : 0;

    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_free_ptr) char *own = name_in_task(t, spec->container->mounts[i]);

        if (own != NULL && strcmp(own, name) == 0)
            return spec->container->mounts[i];
    }
    return NULL;
}

/* Return: a replicated volume that @t mounts as a local one, or NULL. On any other node, such a task
 * would get an empty volume. */
static const Swarm__V1__Resource *mounted_as_local(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes local = { 0 };
    const Swarm__V1__Resource *r = NULL;

    if (replicated_volumes_exist(v))
        local_volumes_of(v, t, &local);
    for (size_t i = 0; r == NULL && i < local.n; i++)
        r = resource_find(v, RESOURCE_REPLICATED_VOLUME, local.names[i]);
    return r;
}

static enum sw_task_reason explain_missing(const struct view *v, const char *name,
                                           struct sw_buf *why)
{
    const struct view_node *holder = replicated_volume_namesake(v, name, 0);
    const Swarm__V1__VolumeCopy *unlisted = replicated_volume_local_data(v, name);

    if (holder != NULL)
        sw_buf_printf(why,
                      "%s has a volume of that name that is not replicated; run \"swarm volume "
                      "convert %s replicated\", or keep its current driver",
                      view_node_name(holder), name);
    else if (unlisted != NULL)
        sw_buf_printf(why,
                      "its data was in a local volume on %s; restore and convert that, or start "
                      "empty with \"swarm volume create -d replicated -o size=SIZE %s\"",
                      unlisted->hostname, name);
    else if (replicated_volumes_count(v) >= REPLICATED_VOLUMES_MAX)
        sw_buf_printf(why, "a swarm can have at most %d", REPLICATED_VOLUMES_MAX);
    else {
        sw_buf_puts(why, SW_TASK_REPLICA_CREATING);
        return SW_REASON_REPLICA_PLANNED;
    }
    return SW_REASON_REPLICA_UNAVAILABLE;
}

/* Return: why @t can't be placed for @record, or NULL. @node: that of the task's other volumes, or 0. */
static const char *obstacle(const struct view *v, const struct view_task *t,
                            const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    if (record->unavailable[0] != '\0')
        return record->unavailable;
    /* Requests and restores change a record before the control loop has described it. */
    if (record->config->state <= REPLICA_STATE(CREATING) || record->to_local != 0 ||
        !replicated_volume_is_confirmed(v, record) || view_node(v, record->config->primary) == NULL)
        return "it is not ready";
    if (node == 0 || node == record->config->primary)
        return NULL;
    if (t->service != NULL && t->service->s->job_status != NULL)
        return "it is not on the same node as the job's other volumes, and those that services use "
               "move only with \"swarm volume move\", which takes only replicated volumes along";
    return "it is not on the same node as the task's other volumes yet";
}

enum sw_task_reason replicated_task_wait(const struct view *v, const struct view_task *t,
                                         uint64_t *node, struct sw_buf *why)
{
    const Swarm__V1__Resource *as_local = mounted_as_local(v, t);
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    *node = 0;
    if (as_local != NULL) {
        const bool is_converted = replicated_volume_of(v, as_local)->to_local != 0;

        sw_buf_printf(why, SW_TASK_WAIT_REPLICA "%s: %s", as_local->name,
                      is_converted
                          ? SW_TASK_REPLICA_PLANNED "converted to a local volume"
                          : "the task mounts it as a local volume; use the driver \"replicated\", "
                            "in a service that is not global");
        return is_converted ? SW_REASON_REPLICA_PLANNED : SW_REASON_REPLICA_UNAVAILABLE;
    }
    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);
        const char *text = record != NULL ? obstacle(v, t, record, *node) : "";

        if (text == NULL) {
            *node = record->config->primary;
            continue;
        }
        sw_buf_printf(why, SW_TASK_WAIT_REPLICA "%s: %s", names.v[i], text);
        if (record == NULL)
            return explain_missing(v, names.v[i], why);
        return record->unavailable_reason != SW_REASON_NONE
                   ? (enum sw_task_reason)record->unavailable_reason
                   : SW_REASON_REPLICA_UNAVAILABLE;
    }
    return SW_REASON_NONE;
}

bool replicated_task_node(const struct view *v, const struct view_task *t, uint64_t *node,
                          struct sw_buf *why)
{
    return replicated_task_wait(v, t, node, why) == SW_REASON_NONE;
}

bool replicated_task_is_at_primary(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);

        if (record != NULL && record->config->primary == t->t->node)
            return true;
    }
    return false;
}

static bool may_return_to(const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    const Swarm__V1__ReplicaConfig *c = record->config;

    return record->move_to == node || (c->standby == node && (c->state == REPLICA_STATE(SYNCING) ||
                                                              replicated_volume_is_paired(record)));
}

bool replicated_task_fails_over(const struct view *v, const struct view_task *t, uint64_t node)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);

        if (record != NULL && !may_return_to(record, node) &&
            replicated_volume_has_failed_on(record, node))
            return true;
    }
    return false;
}

bool replicated_task_needs_image(const struct view *v, const struct view_task *t, uint64_t node)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (node != 0 && t->service != NULL && status_wanted(t->t) &&
        status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
        replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);

        if (record != NULL && record->config->standby == node)
            return true;
    }
    return false;
}

bool replicated_task_is_converted(const struct view *v, const struct view_task *t)
{
    const Swarm__V1__ReplicatedVolume *as_local = replicated_volume_of(v, mounted_as_local(v, t));
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);

        if (record != NULL && record->to_local != 0)
            return true;
    }
    /* Until nodes have been chosen, it is not certain that the volume can be replicated. */
    return as_local != NULL && as_local->config->state != REPLICA_STATE(PENDING);
}

char *replicated_task_stop_reason(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (t->t->node == 0 || !replicated_volumes_exist(v))
        return NULL;
    if (replicated_task_is_converted(v, t))
        return sw_strdup("stopped to convert a volume");
    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, names.v[i]);

        if (record == NULL)
            continue;
        if (record->config->primary == 0)
            return sw_asprintf("stopped because volume %s is being created again", names.v[i]);
        if (record->config->primary != t->t->node)
            return sw_asprintf("stopped because volume %s is now on %s", names.v[i],
                               record->primary_hostname);
        if (record->remounting)
            return sw_asprintf("stopped to check the file system of volume %s", names.v[i]);
        if (record->config->state == REPLICA_STATE(SWITCHING))
            return sw_asprintf("stopped to move volume %s to %s", names.v[i],
                               record->standby_hostname);
    }
    return NULL;
}
