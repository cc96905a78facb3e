/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/stackfile/compare.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/spec/labels.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"
#include "common/json/spec_diff.h"
#include "common/rules/host_ip.h"
#include "common/rules/label.h"
#include "common/rules/service/autoscale.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/host_options.h"
#include "common/rules/service/project_labels.h"

#define TASK      "TaskTemplate."
#define REPLICAS  "Mode.Replicated.Replicas"
#define CONTAINER "TaskTemplate.ContainerSpec."

/* ---- services -------------------------------------------------------------------------------- */

static void fill_defaults(json_t *spec)
{
    static const struct {
        const char *object, *member, *value;
    } defaults[] = {
        { "TaskTemplate", "Runtime", "container" },
        { TASK "ContainerSpec", "Isolation", "default" },
        { TASK "RestartPolicy", "Condition", "any" },
        { "EndpointSpec", "Mode", "vip" },
        { "UpdateConfig", "FailureAction", "pause" },
        { "UpdateConfig", "Order", "stop-first" },
        { "RollbackConfig", "FailureAction", "pause" },
        { "RollbackConfig", "Order", "stop-first" },
    };
    json_t *replicated = js_get(spec, "Mode.Replicated");
    json_t *job = js_get(spec, "Mode.ReplicatedJob");

    for (size_t i = 0; i < SW_ARRAY_LEN(defaults); i++) {
        json_t *object = js_get(spec, defaults[i].object);

        if (json_is_object(object) && *js_str(object, defaults[i].member) == '\0')
            js_set_str(object, defaults[i].member, defaults[i].value);
    }
    if (replicated != NULL && js_get(replicated, "Replicas") == NULL)
        js_set_int(replicated, "Replicas", 1);
    if (job != NULL && js_int(job, "MaxConcurrent") == 0)
        js_set_int(job, "MaxConcurrent", 1);
    if (job != NULL && js_int(job, "TotalCompletions") == 0)
        js_set_int(job, "TotalCompletions", js_int(job, "MaxConcurrent"));
}

static void resolve_host_ips(json_t *spec)
{
    json_t *port;
    size_t i;

    json_array_foreach(js_get(spec, "EndpointSpec.Ports"), i, port)
    {
        const char *given = ports_given_host_ip(spec, port);
        struct sw_err ignored;
        struct sw_ip ip;

        json_object_del(port, "DefaultHostIP");
        if (strcmp(given, SW_HOST_IP_ALL) != 0 && sw_host_ip_parse(given, &ip, &ignored) == 0)
            js_set_str(port, "HostIP", sw_ip_text(ip).s);
    }
}

static void name_networks(json_t *spec, const json_t *names)
{
    json_t *attachment;
    size_t i;

    json_array_foreach(js_get(spec, TASK "Networks"), i, attachment)
    {
        json_t *name = json_object_get(names, js_str(attachment, "Target"));

        if (name != NULL)
            json_object_set(attachment, "Target", name);
    }
}

struct reference_kind {
    const char *list, *path, *id, *name;
};

static void settle_references(json_t *before, json_t *after, const struct reference_kind *kind,
                              const json_t *cluster)
{
    json_auto_t *held = json_object();
    json_t *ref;
    size_t i;

    json_array_foreach(js_get(before, kind->path), i, ref)
    {
        json_object_del(ref, kind->id);
        js_set_int(ref, "Revision", SW_MAX(js_int(ref, "Revision"), 1));
        json_object_set(held, js_str(ref, kind->name), js_get(ref, "Revision"));
    }
    json_array_foreach(js_get(after, kind->path), i, ref)
    {
        json_t *revision = json_object_get(js_get(cluster, kind->list), js_str(ref, kind->name));

        if (revision == NULL)
            revision = json_object_get(held, js_str(ref, kind->name));
        json_object_del(ref, kind->id);
        js_set_int(ref, "Revision", SW_MAX(json_integer_value(revision), 1));
    }
}

/* The manager keeps the number that the autoscaler has chosen, within the new limits. */
static void keep_autoscaled_count(const json_t *before, json_t *after)
{
    SW_CLEANUP(labels_fini) struct sw_labels labels = labels_of(after);
    uint64_t count = (uint64_t)js_int(before, REPLICAS);
    struct sw_label_err ignored;
    struct sw_autoscale a;

    if (js_get(before, REPLICAS) == NULL || js_get(after, REPLICAS) == NULL ||
        sw_autoscale_parse(&labels, &a, &ignored) != 0)
        return;
    count = SW_MAX(count, a.min);
    js_set_int(after, REPLICAS, (int64_t)SW_MIN(count, a.max));
}

bool compare_replaces_tasks(const json_t *changes)
{
    for (const struct sw_setting *s = sw_settings; s->key != NULL; s++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("Labels[%s]", s->key);
        bool replaces = s->group == &sw_host_options_group ||
                        strcmp(s->key, SW_LABEL_EXCLUSIVE) == 0 ||
                        strcmp(s->key, SW_LABEL_EXCLUSIVE_LEASE) == 0;

        for (size_t i = 0; replaces && i < json_array_size(changes); i++) {
            if (strcmp(js_str(json_array_get(changes, i), "Path"), path) == 0)
                return true;
        }
    }
    return spec_diff_replaces_tasks(changes);
}

json_t *compare_service(const json_t *stored, const json_t *wanted, const json_t *cluster)
{
    static const struct reference_kind kinds[] = {
        { "Secrets", CONTAINER "Secrets", "SecretID", "SecretName" },
        { "Configs", CONTAINER "Configs", "ConfigID", "ConfigName" },
    };
    json_auto_t *before = json_deep_copy(stored);
    json_auto_t *after = json_deep_copy(wanted);
    json_t *both[] = { before, after };

    for (size_t i = 0; i < SW_ARRAY_LEN(both); i++) {
        fill_defaults(both[i]);
        name_networks(both[i], js_get(cluster, "Networks"));
        json_object_del(js_get(both[i], "Labels"), SW_LABEL_STACK_IMAGE); /* it repeats the image */
        json_object_del(js_get(both[i], "Labels"), SW_LABEL_BUILD); /* it describes the image */
        json_object_del(js_get(both[i], "Labels"), SW_LABEL_SKIPPED_IMAGE); /* likewise */
        js_del(both[i], TASK "ForceUpdate");                                /* a deploy keeps it */
    }
    resolve_host_ips(after);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        settle_references(before, after, &kinds[i], cluster);
    keep_autoscaled_count(before, after);
    return spec_diff(before, after);
}

/* ---- networks -------------------------------------------------------------------------------- */

/* The daemon shows addresses in canonical form. */
static bool same_address(const char *a, const char *b)
{
    struct sw_prefix subnet_a, subnet_b;
    struct sw_ip ip_a, ip_b;

    if (sw_prefix_parse(a, &subnet_a) && sw_prefix_parse(b, &subnet_b))
        return strcmp(sw_prefix_text(subnet_a).s, sw_prefix_text(subnet_b).s) == 0;
    if (sw_ip_parse(a, &ip_a) && sw_ip_parse(b, &ip_b))
        return sw_ip_equal(ip_a, ip_b);
    return strcmp(a, b) == 0;
}

static bool has_pool(const json_t *pools, const json_t *wanted)
{
    const json_t *pool;
    size_t i;

    json_array_foreach(pools, i, pool)
    {
        json_auto_t *reserved =
            spec_diff(js_get(pool, "AuxiliaryAddresses"), js_get(wanted, "AuxiliaryAddresses"));

        if (same_address(js_str(pool, "Subnet"), js_str(wanted, "Subnet")) &&
            same_address(js_str(pool, "IPRange"), js_str(wanted, "IPRange")) &&
            (*js_str(wanted, "Gateway") == '\0' ||
             same_address(js_str(pool, "Gateway"), js_str(wanted, "Gateway"))) &&
            json_array_size(reserved) == 0)
            return true;
    }
    return *js_str(wanted, "Subnet") == '\0';
}

/* A network is encrypted unless the option says otherwise. */
static bool is_encrypted(const json_t *network)
{
    const char *value = js_str(network, "Options.encrypted");

    return strcmp(value, "false") != 0 && strcmp(value, "0") != 0 && strcmp(value, "no") != 0;
}

static json_t *settings_of(const json_t *network)
{
    static const char *const members[] = { "Driver", "Internal", "Attachable", "EnableIPv6",
                                           "Options" };
    json_t *settings = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(members); i++) {
        if (js_get(network, members[i]) != NULL && !json_is_null(js_get(network, members[i])))
            js_set(settings, members[i], json_deep_copy(js_get(network, members[i])));
    }
    js_set_str(settings, "Options.encrypted", is_encrypted(network) ? "true" : "false");
    /* the swarm adds this option */
    json_object_del(js_get(settings, "Options"), "com.docker.network.driver.overlay.vxlanid_list");
    return settings;
}

json_t *compare_network(const json_t *existing, const json_t *wanted)
{
    json_auto_t *before = settings_of(existing);
    json_auto_t *after = settings_of(wanted);
    const json_t *pool;
    size_t i;

    json_array_foreach(js_get(wanted, "IPAM.Config"), i, pool)
    {
        if (has_pool(js_get(existing, "IPAM.Config"), pool))
            continue;
        js_set(before, "IPAM.Config", json_deep_copy(js_get(existing, "IPAM.Config")));
        js_set(after, "IPAM.Config", json_deep_copy(js_get(wanted, "IPAM.Config")));
        break;
    }
    return spec_diff(before, after);
}
