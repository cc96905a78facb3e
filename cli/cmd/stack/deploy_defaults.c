/* SPDX-License-Identifier: Apache-2.0
 * deploy_defaults.c - what "swarm deploy" derives from the deployed services and the cluster. */
#include <string.h>
#include <sys/stat.h>

#include "cli/base/text.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/project/plan.h"
#include "cli/render/escape.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/single_host.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/host_ip.h"
#include "common/rules/route.h"
#include "common/rules/service/exclusive.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/static_vip.h"
#include "common/rules/settings/settings.h"

#define REPLICAS "Mode.Replicated.Replicas"
#define PORTS    "EndpointSpec.Ports"
#define DEADLINE "swarm.update.deadline"

/* Half of the time for which connections wait for a replacement. */
#define LISTEN_TIMEOUT_NS (30 * SW_NS_PER_S)
#define GLOBAL_REPLICAS   10 /* assumed, because the label must not change with the number of nodes */

bool deploy_writes_host_path(const json_t *mount)
{
    return js_is(mount, "Type", "bind") && !js_bool(mount, "ReadOnly") &&
           !text_suffix(js_str(mount, "Source"), ".sock");
}

/* Others connect to it. Any other service may be a worker or a scheduler, which must not run twice. */
static bool takes_requests(const struct deploy *d, const json_t *spec)
{
    const char *name = js_str(spec, "Name");
    const json_t *value;
    const char *key;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        if (sw_route_is_label(key))
            return true;
    }
    return js_len(spec, PORTS) > 0 || json_object_get(d->exposing, name) != NULL ||
           json_object_get(d->awaited, name) != NULL;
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

static bool runs_to_completion(const struct deploy *d, const json_t *spec)
{
    return js_get(spec, "Mode.ReplicatedJob") != NULL || js_get(spec, "Mode.GlobalJob") != NULL ||
           stack_is_step(d, js_str(spec, "Name"));
}

static void set_order(const struct deploy *d, json_t *spec)
{
    static const char *const configs[] = { "UpdateConfig", "RollbackConfig" };
    const json_t *exclusive = json_object_get(js_get(spec, "Labels"), SW_LABEL_EXCLUSIVE);

    if (*js_str(spec, "UpdateConfig.Order") != '\0' ||
        *js_str(spec, "RollbackConfig.Order") != '\0' || runs_to_completion(d, spec) ||
        !takes_requests(d, spec) || uses_host_ports(spec) || deploy_may_write_data(spec) ||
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
static void set_listen_timeout(const struct deploy *d, json_t *spec)
{
    const json_t *deadline = json_object_get(js_get(spec, "Labels"), DEADLINE);
    int64_t ns = deadline != NULL ? sw_setting_value(DEADLINE, js_text(deadline)) : 0;
    const int64_t replicas =
        js_get(spec, "Mode.Global") != NULL ? GLOBAL_REPLICAS : SW_MAX(js_int(spec, REPLICAS), 1);
    char text[SW_DURATION_MAX];

    if (runs_to_completion(d, spec) ||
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
static void set_files_owner(const struct deploy *d, json_t *spec)
{
    const json_t *stored = stack_stored_spec(d, spec);
    json_auto_t *owner = NULL;
    struct stat st;

    if (!mounts_project(spec) ||
        js_array_has(js_get(spec, "TaskTemplate.ContainerSpec.CapabilityDrop"), "ALL"))
        return;
    if (mounts_project(stored))
        owner = json_incref(json_object_get(js_get(stored, "Labels"), SW_LABEL_FILES_OWNER));
    else if (stat(d->project_dir, &st) == 0 && st.st_uid != 0 && st.st_uid <= UINT16_MAX &&
             st.st_gid <= UINT16_MAX)
        owner = json_sprintf("%u:%u", (unsigned)st.st_uid, (unsigned)st.st_gid);
    set_default_label(spec, SW_LABEL_FILES_OWNER, owner);
}

static void group_nodes(const struct deploy *d)
{
    SW_CLEANUP(strv_fini) struct strv apart = { 0 };
    const char *cause = compose_group_nodes(js_get(d->wanted, "services"), d->stack, &apart);
    SW_CLEANUP(sw_free_ptr) char *names = strv_join(&apart, ", ");

    if (cause != NULL)
        escape_print_line(stdout,
                          "The services run on one node, because %s mounts the Docker socket, "
                          "which shows only that node%s%s",
                          cause, apart.n > 0 ? ". These are placed as the file says: " : "", names);
}

void deploy_set_defaults(struct deploy *d)
{
    json_auto_t *yes = json_string("true");
    json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        /* The present number is only for comparisons and dockerd. The leader does not get it. */
        if (js_get(spec, "Mode.Replicated") != NULL && js_get(spec, REPLICAS) == NULL) {
            json_object_set_new(d->keep_replicas, js_str(spec, "Name"), json_true());
            if (js_get(stack_stored_spec(d, spec), REPLICAS) != NULL)
                js_set_int(spec, REPLICAS, js_int(stack_stored_spec(d, spec), REPLICAS));
        }
        deploy_adapt_mounts(d, spec);
        if (d->is_swarmd) {
            set_order(d, spec);
            set_listen_timeout(d, spec);
            set_default_label(spec, SW_LABEL_COMPOSE, yes);
            set_files_owner(d, spec);
        } else if (json_object_get(js_get(spec, "Labels"), SW_LABEL_VIP) != NULL) {
            stack_refuse_at(d, "service", js_str(spec, "Name"), "a static address needs swarmd");
        }
    }
    if (d->is_swarmd)
        group_nodes(d);
    compose_add_own_names(js_get(d->wanted, "services"));
}

static bool is_loopback(const char *text)
{
    const struct sw_ip ip = sw_host_ip_of(text);

    return text_prefix(sw_ip_text(ip).s, "127.") || strcmp(sw_ip_text(ip).s, "::1") == 0;
}

/* Whether the managers will give a port of @spec the loopback address by default. */
static bool will_be_closed(const struct deploy *, const json_t *spec, const json_t *)
{
    return ports_have_database(spec);
}

/* Whether @port of the stored @spec has got it. That depends on earlier updates too, and only the Endpoint shows it. */
static bool is_closed_now(const struct deploy *d, const json_t *spec, const json_t *port)
{
    const json_t *service = json_object_get(d->services, js_str(spec, "Name"));
    const json_t *active;
    size_t i;

    json_array_foreach(js_get(service, "Endpoint.Ports"), i, active)
    {
        if (js_int(active, "TargetPort") == js_int(port, "TargetPort") &&
            js_is(active, "Protocol", js_str(port, "Protocol")) &&
            (js_int(port, "PublishedPort") == 0 ||
             js_int(active, "PublishedPort") == js_int(port, "PublishedPort")))
            return is_loopback(js_str(active, "HostIP"));
    }
    return will_be_closed(d, spec, port);
}

/* Return: a sentence about the public @port, for sw_free(). */
static char *describe_port(const json_t *spec, const json_t *port, bool has_firewall)
{
    const char *text = ports_given_host_ip(spec, port);
    SW_CLEANUP(sw_free_ptr) char *address = cli_strdup(sw_ip_text(sw_host_ip_of(text)).s);
    SW_CLEANUP(sw_free_ptr)
    char *number = cli_printf("Port %lld", (long long)js_int(port, "PublishedPort"));
    const char *nodes =
        js_is(port, "PublishMode", "host") ? "the nodes of its tasks" : "every node";

    return cli_printf("%s becomes public on %s%s: %s, port %lld/%s",
                      js_int(port, "PublishedPort") != 0 ? number : "A free port",
                      *address != '\0' ? address : nodes,
                      has_firewall && ports_has_default(spec, port) ? " without a firewall" : "",
                      js_str(spec, "Name"), (long long)js_int(port, "TargetPort"),
                      js_str(port, "Protocol"));
}

typedef bool default_is_closed(const struct deploy *d, const json_t *spec, const json_t *port);

/* Return: an object whose keys are the sentences about the public ports of @spec, which may be NULL. */
static json_t *public_ports(const struct deploy *d, const json_t *spec,
                            default_is_closed *is_closed, bool has_firewall)
{
    json_t *all = json_object();
    const json_t *port;
    size_t i;

    json_array_foreach(js_get(spec, PORTS), i, port)
    {
        SW_CLEANUP(sw_free_ptr) char *text = describe_port(spec, port, has_firewall);

        if (ports_has_default(spec, port) ? !is_closed(d, spec, port)
                                          : !is_loopback(ports_given_host_ip(spec, port)))
            json_object_set_new(all, text, json_true());
    }
    return all;
}

static bool some_node_has_firewall(const struct deploy *d)
{
    json_auto_t *nodes = NULL;
    struct sw_err ignored;

    (void)client_call(d->client, "GET", "/nodes", NULL, &nodes, &ignored);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (*js_str(json_array_get(nodes, i), "Description.Firewall") != '\0')
            return true;
    }
    return false;
}

void deploy_print_ports(const struct deploy *d)
{
    const bool has_firewall = some_node_has_firewall(d);
    const json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        json_auto_t *before =
            public_ports(d, stack_stored_spec(d, spec), is_closed_now, has_firewall);
        json_auto_t *after = public_ports(d, spec, will_be_closed, has_firewall);
        const char *text;
        json_t *ignored;

        json_object_foreach(after, text, ignored)
        {
            if (json_object_get(before, text) == NULL)
                escape_printf(stdout, "%s\n", text);
        }
    }
    fflush(stdout);
}
