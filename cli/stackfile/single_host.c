/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/single_host.h"

#include <ctype.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/engine_socket.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/volume.h"

#define CONSTRAINTS "TaskTemplate.Placement.Constraints"

/* ---- volume groups --------------------------------------------------------------------------- */

struct member {
    json_t *spec;
    struct strv volumes;
    bool is_grouped;
};

static const char *label_of(const json_t *spec, const char *key)
{
    return json_string_value(json_object_get(js_get(spec, "Labels"), key));
}

static bool is_followed_local_volume(const json_t *spec, const json_t *mount)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf(SW_LABEL_MOUNT "%s", js_str(mount, "Target"));
    const char *driver = js_str(mount, "VolumeOptions.DriverConfig.Name");
    const char *source = js_str(mount, "Source");
    const char *use = label_of(spec, key);

    return strcmp(js_str(mount, "Type"), "volume") == 0 && source[0] != '\0' &&
           strstr(source, "{{") == NULL && (driver[0] == '\0' || strcmp(driver, "local") == 0) &&
           js_len(mount, "VolumeOptions.DriverConfig.Options") == 0 &&
           (use == NULL || strcmp(use, "disposable") != 0);
}

/* The leader gives each of these replicas its own copy. */
static bool spreads_replicas(const json_t *spec)
{
    bool spreads = js_int(spec, "TaskTemplate.Placement.MaxReplicas") > 0 ||
                   js_len(spec, "TaskTemplate.Placement.Preferences") > 0;

    for (size_t i = 0; i < js_len(spec, "EndpointSpec.Ports"); i++) {
        const json_t *port = json_array_get(js_get(spec, "EndpointSpec.Ports"), i);

        spreads |=
            strcmp(js_str(port, "PublishMode"), "host") == 0 && js_int(port, "PublishedPort") != 0;
    }
    return spreads && js_int(spec, "Mode.Replicated.Replicas") > 1;
}

static void read_member(struct member *m, json_t *spec, const struct strv *ignored)
{
    const json_t *mounts = js_get(spec, "TaskTemplate.ContainerSpec.Mounts");

    m->spec = spec;
    if (js_get(spec, "Mode.Global") != NULL || js_get(spec, "Mode.GlobalJob") != NULL ||
        spreads_replicas(spec) ||
        !sw_setting_value(SW_LABEL_FOLLOW_VOLUME, label_of(spec, SW_LABEL_FOLLOW_VOLUME)))
        return;
    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *mount = json_array_get(mounts, i);

        if (is_followed_local_volume(spec, mount) && !strv_has(ignored, js_str(mount, "Source")))
            sw_strs_insert(&m->volumes, js_str(mount, "Source"));
    }
}

/* Adds @m to the array @group, and then all of the @n in @all that share a volume with it. */
static void add_member(json_t *group, struct strv *volumes, struct member *m, struct member *all,
                       size_t n)
{
    m->is_grouped = true;
    json_array_append(group, m->spec);
    for (size_t i = 0; i < m->volumes.n; i++) {
        sw_strs_insert(volumes, m->volumes.v[i]);
        for (struct member *other = all; other < all + n; other++) {
            if (!other->is_grouped && strv_has(&other->volumes, m->volumes.v[i]))
                add_member(group, volumes, other, all, n);
        }
    }
}

static bool has_constraints_of(const json_t *spec, const json_t *other)
{
    for (size_t i = 0; i < js_len(other, CONSTRAINTS); i++) {
        if (!js_array_has(js_get(spec, CONSTRAINTS),
                          js_text(json_array_get(js_get(other, CONSTRAINTS), i))))
            return false;
    }
    return true;
}

/* Return: the specification with which @spec is deployed, or NULL. */
static const json_t *stored_spec(const json_t *deployed, const json_t *spec)
{
    return js_get(json_object_get(deployed, js_str(spec, "Name")), "Spec");
}

/* Such services may have separate copies, and the constraints of @other would take @spec from its node. */
static bool runs_apart_from(const json_t *deployed, const json_t *spec, const json_t *other)
{
    return stored_spec(deployed, spec) != NULL &&
           !has_constraints_of(stored_spec(deployed, spec), stored_spec(deployed, other));
}

/* Constraints that the strictest service lacks are not added to it, because together they may suit no node. */
static void share_constraints(const json_t *group, const json_t *deployed)
{
    const json_t *strictest = json_array_get(group, 0);
    json_t *spec;
    size_t i;

    json_array_foreach(group, i, spec)
    {
        if (js_len(spec, CONSTRAINTS) > js_len(strictest, CONSTRAINTS))
            strictest = spec;
    }
    json_array_foreach(group, i, spec)
    {
        if (has_constraints_of(strictest, spec) && !has_constraints_of(spec, strictest) &&
            !runs_apart_from(deployed, spec, strictest))
            js_set(spec, CONSTRAINTS, json_deep_copy(js_get(strictest, CONSTRAINTS)));
    }
}

/* The label is needed only for the first tasks, so a stack that runs without it stays unchanged. */
static bool needs_label(const json_t *group, const json_t *deployed)
{
    for (size_t i = 0; i < json_array_size(group); i++) {
        const json_t *stored = stored_spec(deployed, json_array_get(group, i));

        if (stored == NULL || label_of(stored, SW_LABEL_VOLUME_GROUP) != NULL)
            return true;
    }
    return false;
}

/* Return: the name of the first one, or "". */
static const char *replicated_volume_of(const json_t *spec)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), i, mount)
    {
        if (strcmp(js_str(mount, "VolumeOptions.DriverConfig.Name"), "replicated") == 0)
            return js_str(mount, "Source");
    }
    return "";
}

/* A task runs on the primary of its replicated volume, wherever its group is. */
static void check_replicated_volumes(const json_t *group, struct strv *warnings)
{
    const json_t *first = json_array_get(group, 0);

    for (size_t i = 1; i < json_array_size(group); i++) {
        const json_t *spec = json_array_get(group, i);

        if (strcmp(replicated_volume_of(first), replicated_volume_of(spec)) == 0)
            continue;
        strv_take(warnings,
                  sw_asprintf(
                      "services %s and %s are connected by local volumes, but a replicated volume "
                      "can take one to another node, where it waits for them",
                      js_str(first, "Name"), js_str(spec, "Name")));
        return;
    }
}

void compose_group_volumes(json_t *services, const json_t *deployed, const struct strv *ignored,
                           struct strv *warnings)
{
    const size_t n = json_array_size(services);
    SW_CLEANUP(sw_free_ptr) struct member *all = sw_calloc(n + 1, sizeof(*all));

    for (size_t i = 0; i < n; i++)
        read_member(&all[i], json_array_get(services, i), ignored);
    for (struct member *m = all; m < all + n; m++) {
        SW_CLEANUP(strv_fini) struct strv volumes = { 0 };
        SW_CLEANUP(sw_free_ptr) char *names = NULL;
        json_auto_t *group = json_array();

        if (m->is_grouped)
            continue;
        add_member(group, &volumes, m, all, n);
        if (json_array_size(group) == 1)
            continue;
        names = strv_join(&volumes, ",");
        for (size_t i = 0; i < json_array_size(group) && needs_label(group, deployed); i++) {
            if (label_of(json_array_get(group, i), SW_LABEL_VOLUME_GROUP) == NULL)
                js_put(js_obj(json_array_get(group, i), "Labels"), SW_LABEL_VOLUME_GROUP, names);
        }
        share_constraints(group, deployed);
        check_replicated_volumes(group, warnings);
    }
    for (size_t i = 0; i < n; i++)
        strv_fini(&all[i].volumes);
}

/* ---- the Docker socket ----------------------------------------------------------------------- */

static bool mounts_socket(const json_t *spec)
{
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, "TaskTemplate.ContainerSpec.Mounts"), i, mount)
    {
        if (js_is(mount, "Type", "bind") && sw_is_engine_socket(js_str(mount, "Source")))
            return true;
    }
    return false;
}

static bool is_placed_on_managers(const json_t *spec)
{
    for (size_t i = 0; i < js_len(spec, CONSTRAINTS); i++) {
        const char *text = js_text(json_array_get(js_get(spec, CONSTRAINTS), i));

        if (strstr(text, "node.role") != NULL &&
            strstr(text, strstr(text, "!=") != NULL ? "worker" : "manager") != NULL)
            return true;
    }
    return false;
}

/* False if the file says how its tasks are distributed, or a replicated volume decides that. */
static bool may_join_group(const json_t *spec)
{
    static const char *const labels[] = { SW_LABEL_NODE_GROUP, SW_LABEL_ANTI_AFFINITY,
                                          SW_LABEL_REBALANCE };

    for (size_t i = 0; i < SW_ARRAY_LEN(labels); i++) {
        if (label_of(spec, labels[i]) != NULL)
            return false;
    }
    return js_get(spec, "Mode.Global") == NULL && js_get(spec, "Mode.GlobalJob") == NULL &&
           !spreads_replicas(spec) && *replicated_volume_of(spec) == '\0';
}

const char *compose_group_nodes(json_t *services, const char *stack, struct strv *apart)
{
    const char *cause = NULL;
    json_t *spec;
    size_t i;

    json_array_foreach(services, i, spec)
    {
        if (cause == NULL && mounts_socket(spec) && may_join_group(spec) &&
            !is_placed_on_managers(spec))
            cause = js_str(spec, "Name");
    }
    if (cause == NULL || json_array_size(services) == 1)
        return NULL;
    json_array_foreach(services, i, spec)
    {
        if (may_join_group(spec))
            js_put(js_obj(spec, "Labels"), SW_LABEL_NODE_GROUP, stack);
        else
            strv_add(apart, js_str(spec, "Name"));
    }
    return cause;
}

/* ---- a service's own names ------------------------------------------------------------------- */

static bool is_name_char(char c)
{
    return isalnum((unsigned char)c) || c == '-' || c == '_' || c == '.';
}

/* True if one of the @strings has @name as a whole word. */
static bool mentions(const json_t *strings, const char *name)
{
    for (size_t i = 0; i < json_array_size(strings); i++) {
        const char *text = js_text(json_array_get(strings, i));

        for (const char *at = text; (at = strstr(at, name)) != NULL; at++) {
            if ((at == text || !is_name_char(at[-1])) && !is_name_char(at[strlen(name)]))
                return true;
        }
    }
    return false;
}

/* A script may use any alias, and the health check of an image can learn one from a variable. With "dnsrr", the
 * name is more likely meant to find the other replicas. */
static void add_own_name(json_t *spec, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *line = sw_asprintf(SW_HOST_SELF " %s", name);
    json_t *container = js_get(spec, "TaskTemplate.ContainerSpec");
    const json_t *test = js_get(container, "Healthcheck.Test");

    if (name[0] == '\0' || mentions(js_get(container, "Hosts"), name))
        return;
    if (mentions(test, name) ||
        (strcmp(js_str(spec, "EndpointSpec.Mode"), "dnsrr") != 0 &&
         (json_array_size(test) > 1 || mentions(js_get(container, "Env"), name))))
        js_append_str(js_arr(container, "Hosts"), line);
}

void compose_add_own_names(json_t *services)
{
    json_t *spec, *network, *alias;
    size_t i, k, n;

    json_array_foreach(services, i, spec)
    {
        json_array_foreach(js_get(spec, "TaskTemplate.Networks"), k, network)
        {
            json_array_foreach(js_get(network, "Aliases"), n, alias)
            {
                add_own_name(spec, js_text(alias));
            }
        }
    }
}
