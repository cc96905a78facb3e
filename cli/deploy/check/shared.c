/* SPDX-License-Identifier: Apache-2.0
 * shared.c - the objects that "swarm deploy" would share with another stack, as when one
 * project is deployed as production and as staging, and its external volumes. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/deploy/check/check.h"
#include "cli/deploy/generated.h"
#include "common/rules/route.h"

#define MOUNTS         "TaskTemplate.ContainerSpec.Mounts"
#define NETWORKS       "TaskTemplate.Networks"
#define DRIVER_OPTIONS "VolumeOptions.DriverConfig.Options"
#define SECRETS        "TaskTemplate.ContainerSpec.Secrets"

static const char *stack_of(const json_t *labeled)
{
    return cmd_label(labeled, STACK_LABEL);
}

static bool is_foreign(const struct deploy_plan *p, const json_t *labeled)
{
    return *stack_of(labeled) != '\0' && strcmp(stack_of(labeled), p->command->stack) != 0;
}

/* Return: @name without "<stack>_"; "" if it does not begin with that. */
static const char *key_of(const char *name, const char *stack)
{
    return text_prefix(name, stack) && name[strlen(stack)] == '_' ? name + strlen(stack) + 1 : "";
}

static bool has_item(const json_t *list, const char *member, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (js_is(json_array_get(list, i), member, value))
            return true;
    }
    return false;
}

/* @warned: the objects that have been reported. */
static void report(const struct deploy_plan *p, const char *kind, const char *name,
                   const char *other, struct strv *warned)
{
    SW_CLEANUP(sw_free_ptr) char *object = cli_printf("%s %s", kind, name);

    /* The key b_c of stack a and the key c of stack a_b. An existing stack must remain deployable. */
    if (*key_of(name, p->command->stack) != '\0' && *key_of(name, other) != '\0' &&
        json_object_size(p->cluster->services) == 0)
        deploy_refuse(p->command,
                      "%s is also the name of one in stack %s; choose another name for this stack",
                      object, other);
    else if (!strv_has(warned, object) &&
             !deploy_is_refused(p->command)) /* one may be about this object */
        compose_warn(&stack_world, "%s is shared with stack %s", object, other);
    strv_add(warned, object);
}

/* Volumes with different names can be the same directory or NFS export. */
static bool mounts_same_device(const json_t *other, const json_t *mount)
{
    const json_t *options = js_get(mount, DRIVER_OPTIONS);
    const json_t *each;
    size_t i;

    if (strchr(js_str(options, "device"), '/') == NULL || js_bool(mount, "ReadOnly"))
        return false;
    json_array_foreach(js_get(other, MOUNTS), i, each)
    {
        if (json_equal(js_get(each, DRIVER_OPTIONS), options))
            return true;
    }
    return false;
}

static void list_routes(const json_t *spec, struct strv *out)
{
    const json_t *value;
    const char *key;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        struct sw_route route;
        struct sw_err ignored;

        if (sw_route_is_label(key) && sw_route_parse(js_text(value), &route, &ignored) == 0)
            strv_add(out, route.name);
    }
}

/* The second service would get the requests as soon as the first is removed or renamed. */
static void check_routes(const struct deploy_plan *p, const json_t *spec, const json_t *other)
{
    SW_CLEANUP(strv_fini) struct strv wanted = { 0 };
    SW_CLEANUP(strv_fini) struct strv deployed = { 0 };
    SW_CLEANUP(strv_fini) struct strv taken = { 0 };

    list_routes(spec, &wanted);
    if (wanted.n == 0)
        return;
    list_routes(cluster_spec(p->cluster, spec), &deployed);
    list_routes(other, &taken);
    for (size_t i = 0; i < wanted.n; i++) {
        if (strv_has(&taken, wanted.v[i]) && !strv_has(&deployed, wanted.v[i]))
            deploy_refuse_at(p->command, "service", js_str(spec, "Name"),
                             "the service %s already has the route %s", js_str(other, "Name"),
                             wanted.v[i]);
    }
}

/* On a network of both stacks, the application of one can connect to the "db" of the other. */
static void warn_of_same_name(const struct deploy_plan *p, const json_t *spec, const json_t *other)
{
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(spec, NETWORKS), i, each)
    {
        const char *name = js_str(each, "Target");
        const json_t *network = cluster_object(p->cluster, "networks", name);

        if (js_len(each, "Aliases") > 0 && *key_of(name, p->command->stack) == '\0' &&
            network != NULL && has_item(js_get(other, NETWORKS), "Target", js_str(network, "Id")))
            compose_warn(
                &stack_world,
                "on network %s, the name %s stands for both %s and %s; connect to these full names",
                name, key_of(js_str(spec, "Name"), p->command->stack), js_str(spec, "Name"),
                js_str(other, "Name"));
    }
}

/* @other: the specification of a service in another stack. */
static void check_pair(const struct deploy_plan *p, const json_t *spec, const json_t *other,
                       struct strv *warned)
{
    /* Different applications share folders on purpose. */
    bool same_key = strcmp(key_of(js_str(spec, "Name"), p->command->stack),
                           key_of(js_str(other, "Name"), stack_of(other))) == 0;
    const json_t *each;
    size_t i;

    json_array_foreach(js_get(spec, MOUNTS), i, each)
    {
        const char *source = js_str(each, "Source");
        bool is_volume = js_is(each, "Type", "volume");

        if (*source != '\0' && strstr(source, ".Service.") == NULL &&
            (is_volume || (same_key && plan_writes_host_path(each))) &&
            has_item(js_get(other, MOUNTS), "Source", source))
            report(p, is_volume ? "volume" : "host path", source, stack_of(other), warned);
        if (same_key && mounts_same_device(other, each))
            report(p, "volume device", js_str(each, DRIVER_OPTIONS ".device"), stack_of(other),
                   warned);
    }
    json_array_foreach(js_get(spec, SECRETS), i, each)
    {
        const char *name = js_str(each, "SecretName");

        if (stack_is_generated(js_get(cluster_object(p->cluster, "secrets", name), "Spec")) &&
            has_item(js_get(other, SECRETS), "SecretName", name))
            report(p, "secret", name, stack_of(other), warned);
    }
    if (same_key)
        warn_of_same_name(p, spec, other);
    check_routes(p, spec, other);
}

/* A deploy would replace the content that the other stack runs with. */
static void check_file_objects(const struct deploy_plan *p, const char *section, const char *kind)
{
    const json_t *wanted;
    size_t i;

    json_array_foreach(source_files(p->source, section), i, wanted)
    {
        const json_t *spec =
            js_get(cluster_object(p->cluster, section, js_str(wanted, "Name")), "Spec");

        if (is_foreign(p, spec))
            deploy_refuse_at(
                p->command, kind, js_str(spec, "Name"),
                "%s %s belongs to stack %s; give it another name, or declare it as external", kind,
                js_str(spec, "Name"), stack_of(spec));
    }
}

static void check_foreign_networks(const struct deploy_plan *p)
{
    const json_t *wanted = p->source->networks;

    for (size_t i = json_array_size(wanted); i-- > 0;) {
        const char *name = js_str(json_array_get(wanted, i), "Name");
        const json_t *network = cluster_object(p->cluster, "networks", name);

        if (!cluster_has_foreign_network(p->cluster, name))
            continue;
        if (js_bool(json_array_get(wanted, i), "Internal") && !js_bool(network, "Internal"))
            deploy_refuse_at(p->command, "network", name,
                             "network %s exists and is not internal\n"
                             "  For an internal network of this stack, remove its \"name\".\n"
                             "  To join the existing network, remove \"internal\".",
                             name);
        else if (is_foreign(p, network))
            compose_warn(&stack_world, "network %s is shared with stack %s", name,
                         stack_of(network));
    }
}

/* Return: false also if the cluster cannot tell. */
static bool is_missing_volume(const struct deploy_plan *p, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *found = NULL;
    json_auto_t *info = NULL;
    struct sw_err ignored;

    sw_buf_puts(&url, "/nodes/volumes/locate");
    url_query(&url, "name", name);
    if (cmd_get(p->command->cli, "/volumes/", name, &found, &ignored) != SW_E_NOT_FOUND ||
        cmd_get(p->command->cli, "/replicated-volumes/", name, &found, &ignored) != SW_E_NOT_FOUND)
        return false;
    /* With one node, that route answers for any name. */
    return cli_get(p->command->cli, sw_buf_str(&url), &found, &ignored) == SW_E_NOT_FOUND ||
           (cli_get(p->command->cli, "/info", &info, &ignored) == 0 &&
            js_int(info, "Swarm.Nodes") == 1);
}

/* A node would create it, and the service would start without the data that the file expects. */
static void check_external_volumes(const struct deploy_plan *p,
                                   const struct deploy_imports *imports, const json_t *spec)
{
    const json_t *old = json_object_get(p->cluster->services, js_str(spec, "Name"));
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(spec, MOUNTS), i, mount)
    {
        const char *name = js_str(mount, "Source");
        bool is_external =
            js_get(mount, "VolumeOptions") != NULL && js_len(mount, "VolumeOptions.Labels") == 0;

        if (!is_external || strstr(name, "{{") != NULL || imports_have(imports, name) ||
            has_item(js_get(old, "Spec." MOUNTS), "Source", name) || !is_missing_volume(p, name))
            continue;
        deploy_refuse_at(p->command, "volume", name,
                         "external volume %s was not found in the cluster; import it, or create an "
                         "empty one with \"swarm volume create\"",
                         name);
    }
}

void check_shared(const struct deploy_plan *p, const struct deploy_imports *imports)
{
    SW_CLEANUP(strv_fini) struct strv warned = { 0 };
    const json_t *service, *spec;
    const char *name;
    size_t k;

    check_file_objects(p, "secrets", "secret");
    check_file_objects(p, "configs", "config");
    check_foreign_networks(p);
    json_array_foreach(p->services, k, spec) check_external_volumes(p, imports, spec);
    json_object_foreach(js_get(p->cluster->all, "services"), name, service)
    {
        if (!is_foreign(p, js_get(service, "Spec")))
            continue;
        json_array_foreach(p->services, k, spec)
            check_pair(p, spec, js_get(service, "Spec"), &warned);
    }
}
