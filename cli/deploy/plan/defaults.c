/* SPDX-License-Identifier: Apache-2.0
 * defaults.c - what "swarm deploy" derives from the deployed services and the cluster. */
#include <string.h>

#include "cli/deploy/plan/steps.h"
#include "cli/project/plan.h"
#include "cli/stackfile/single_host.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/route.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/settings/settings.h"

#define REPLICAS "Mode.Replicated.Replicas"
#define PORTS    "EndpointSpec.Ports"
#define DEADLINE "swarm.update.deadline"

/* Half of the time for which connections wait for a replacement. */
#define LISTEN_TIMEOUT_NS (30 * SW_NS_PER_S)
#define GLOBAL_REPLICAS   10 /* assumed, because the label must not change with the number of nodes */

/* Others may connect to it. Any other service may be a worker or a scheduler, which must not run twice. So may one that
 * others only depend on, so the leader stops its task first if that listens on no port. */
static bool takes_requests(const struct deploy_plan *p, const json_t *spec)
{
    const char *name = js_str(spec, "Name");
    const json_t *value;
    const char *key;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        if (sw_route_is_label(key))
            return true;
    }
    return js_len(spec, PORTS) > 0 || json_object_get(p->source->project.exposed, name) != NULL ||
           json_object_get(p->source->awaited, name) != NULL;
}

static bool uses_host_ports(const json_t *spec)
{
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(spec, PORTS), i, each)
    {
        if (js_is(each, "PublishMode", "host"))
            return true;
    }
    return js_is(json_array_get(js_get(spec, "TaskTemplate.Networks"), 0), "Target", "host");
}

static bool runs_to_completion(const struct deploy_plan *p, const json_t *spec)
{
    return js_get(spec, "Mode.ReplicatedJob") != NULL || js_get(spec, "Mode.GlobalJob") != NULL ||
           source_has_step(p->source, js_str(spec, "Name"));
}

static void set_order(const struct deploy_plan *p, json_t *spec)
{
    static const char *const configs[] = { "UpdateConfig", "RollbackConfig" };
    const json_t *exclusive = json_object_get(js_get(spec, "Labels"), SW_LABEL_EXCLUSIVE);

    if (*js_str(spec, "UpdateConfig.Order") != '\0' ||
        *js_str(spec, "RollbackConfig.Order") != '\0' || runs_to_completion(p, spec) ||
        !takes_requests(p, spec) || uses_host_ports(spec) || plan_may_write_data(spec) ||
        (exclusive != NULL && sw_setting_value(SW_LABEL_EXCLUSIVE, js_text(exclusive))))
        return;
    for (size_t i = 0; i < 2; i++) {
        if (js_get(spec, configs[i]) == NULL)
            js_set(spec, configs[i], json_pack("{s:i}", "Parallelism", 1));
        js_set_str(js_get(spec, configs[i]), "Order", "start-first");
    }
    js_put(js_obj(spec, "Labels"), SW_LABEL_DEFAULT_ORDER, "true");
}

/* The wait must not fail an update, so that of all replicas together takes at most half of a deadline. */
static void set_listen_timeout(const struct deploy_plan *p, json_t *spec)
{
    const json_t *deadline = json_object_get(js_get(spec, "Labels"), DEADLINE);
    int64_t ns = deadline != NULL ? sw_setting_value(DEADLINE, js_text(deadline)) : 0;
    const int64_t replicas =
        js_get(spec, "Mode.Global") != NULL ? GLOBAL_REPLICAS : SW_MAX(js_int(spec, REPLICAS), 1);
    char text[SW_DURATION_MAX];

    if (runs_to_completion(p, spec) ||
        json_object_get(js_get(spec, "Labels"), SW_LABEL_LISTEN_TIMEOUT) != NULL)
        return;
    ns = ns > 0 ? SW_MIN(ns / 2 / replicas, LISTEN_TIMEOUT_NS) : LISTEN_TIMEOUT_NS;
    sw_duration_format(ns - ns % SW_NS_PER_MS, text);
    js_put(js_obj(spec, "Labels"), SW_LABEL_LISTEN_TIMEOUT, text);
}

static void set_default_label(json_t *spec, const char *key, json_t *value)
{
    if (value != NULL && json_object_get(js_get(spec, "Labels"), key) == NULL)
        json_object_set(js_obj(spec, "Labels"), key, value);
}

static bool mounts_project(const json_t *spec)
{
    for (size_t i = 0; i < js_len(spec, PROJECT_MOUNTS); i++) {
        if (json_object_get(
                js_get(json_array_get(js_get(spec, PROJECT_MOUNTS), i), "VolumeOptions.Labels"),
                SW_LABEL_PROJECT_PATH) != NULL)
            return true;
    }
    return false;
}

/* The files of a service keep their owner, whoever deploys it later. Without capabilities, root could not use those
 * of another user. */
static void set_files_owner(const struct deploy_plan *p, json_t *spec)
{
    const json_t *stored = cluster_spec(p->cluster, spec);
    json_auto_t *owner = NULL;
    const struct deploy_project *project = &p->source->project;

    if (!mounts_project(spec) ||
        js_array_has(js_get(spec, "TaskTemplate.ContainerSpec.CapabilityDrop"), "ALL"))
        return;
    if (mounts_project(stored))
        owner = json_incref(json_object_get(js_get(stored, "Labels"), SW_LABEL_FILES_OWNER));
    else if (project->uid != 0 && project->uid <= UINT16_MAX && project->gid <= UINT16_MAX)
        owner = json_sprintf("%u:%u", (unsigned)project->uid, (unsigned)project->gid);
    set_default_label(spec, SW_LABEL_FILES_OWNER, owner);
}

static bool changes_node_group(const struct deploy_plan *p)
{
    const json_t *spec;
    size_t i;

    json_array_foreach(p->services, i, spec)
    {
        if (strcmp(cmd_label(spec, SW_LABEL_NODE_GROUP),
                   cmd_label(cluster_spec(p->cluster, spec), SW_LABEL_NODE_GROUP)) != 0)
            return true;
    }
    return false;
}

static void group_nodes(struct deploy_plan *p)
{
    SW_CLEANUP(strv_fini) struct strv apart = { 0 };
    const char *cause = compose_group_nodes(p->services, p->command->stack, &apart);
    SW_CLEANUP(sw_free_ptr) char *names = strv_join(&apart, ", ");

    if (cause != NULL && (p->command->is_preview || changes_node_group(p)))
        strv_take(&p->notes,
                  cli_printf("The services run on one node, because %s mounts the Docker socket, "
                             "which shows only that node%s%s",
                             cause, apart.n > 0 ? ". These are placed as the file says: " : "",
                             names));
}

void plan_set_defaults(struct deploy_plan *p, const json_t *relative)
{
    json_auto_t *yes = json_string("true");
    json_t *spec;
    size_t i;

    json_array_foreach(p->services, i, spec)
    {
        /* The present number is only for comparisons and dockerd. The leader does not get it. */
        if (js_get(spec, "Mode.Replicated") != NULL && js_get(spec, REPLICAS) == NULL) {
            sw_strs_insert(&p->keep_replicas, js_str(spec, "Name"));
            if (js_get(cluster_spec(p->cluster, spec), REPLICAS) != NULL)
                js_set_int(spec, REPLICAS, js_int(cluster_spec(p->cluster, spec), REPLICAS));
        }
        plan_adapt_mounts(p, spec, json_object_get(relative, js_str(spec, "Name")));
        if (p->cluster->is_swarmd) {
            set_order(p, spec);
            set_listen_timeout(p, spec);
            set_default_label(spec, SW_LABEL_COMPOSE, yes);
            set_default_label(spec, SW_LABEL_EXPOSE,
                              json_object_get(p->source->project.exposed, js_str(spec, "Name")));
            set_files_owner(p, spec);
        }
    }
    if (p->cluster->is_swarmd)
        group_nodes(p);
    compose_add_own_names(p->services);
}
