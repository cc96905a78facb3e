/* SPDX-License-Identifier: Apache-2.0
 * translate.c - convert inspect results into create requests. */
#include "cli/adopt/translate.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"

#define CONSTRAINTS "TaskTemplate.Placement.Constraints"
#define REPLICAS    "Mode.Replicated.Replicas"
#define PORTS       "EndpointSpec.Ports"
#define NO_NODE     "node.id==held-by-swarm-adopt"

const char *translate_label(const json_t *labels, const char *name)
{
    return js_text(json_object_get(labels, name));
}

json_t *translate_find(const json_t *array, const char *path, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (strcmp(js_str(json_array_get(array, i), path), text) == 0)
            return json_array_get(array, i);
    return NULL;
}

bool translate_is_id(const char *name)
{
    return strspn(name, "0123456789abcdef") == 64 && name[64] == '\0';
}

static json_t *copy_object(const json_t *o)
{
    return json_is_object(o) ? json_deep_copy(o) : json_object();
}

static void copy_field(json_t *to, const json_t *from, const char *path)
{
    if (js_get(from, path) != NULL)
        js_set(to, path, json_deep_copy(js_get(from, path)));
}

/* ---- networks -------------------------------------------------------------------------------- */

bool translate_is_bridge(const json_t *network)
{
    return strcmp(js_str(network, "Driver"), "bridge") == 0;
}

/* A network shows both the name of its config-only network and the settings that it copied from
 * there. A request may have only one of them. */
static void translate_scope(const json_t *network, json_t *body)
{
    bool node_local = strcmp(js_str(network, "Scope"), "swarm") == 0 &&
                      strcmp(js_str(network, "Driver"), "overlay") != 0;

    if (node_local)
        js_set_str(body, "Scope", "swarm");
    if (*js_str(network, "ConfigFrom.Network") == '\0')
        return;
    if (node_local) {
        js_del(body, "IPAM.Config");
        js_del(body, "Options");
        js_del(body, "EnableIPv6");
    } else {
        js_del(body, "ConfigFrom");
    }
}

json_t *translate_network(const json_t *network)
{
    static const char *const asked[] = {
        "Name", "Driver",  "Internal", "Attachable", "EnableIPv6",
        "IPAM", "Options", "Labels",   "ConfigOnly", "ConfigFrom"
    };
    json_t *body = json_object();

    for (size_t i = 0; i < SW_ARRAY_LEN(asked); i++)
        copy_field(body, network, asked[i]);
    if (json_is_false(js_get(network, "EnableIPv4")) && js_bool(network, "EnableIPv6") &&
        js_str(network, "ConfigFrom.Network")[0] == '\0')
        copy_field(body, network, "EnableIPv4");
    (void)json_object_del(js_get(body, "Options"),
                          "com.docker.network.driver.overlay.vxlanid_list");
    (void)json_object_del(js_get(body, "Options"), "com.docker.network.bridge.name");
    if (translate_is_bridge(network))
        js_del(body, "IPAM.Config");
    translate_scope(network, body);
    return body;
}

/* ---- containers ------------------------------------------------------------------------------ */

char *translate_link(const json_t *link)
{
    const char *name = js_text(link) + (js_text(link)[0] == '/');
    const char *alias = strrchr(name, '/');

    return alias != NULL ? cli_printf("%.*s:%s", (int)strcspn(name, ":"), name, alias + 1)
                         : cli_strdup(name);
}

/* Whether the requested target @asked is @place. It may have trailing slashes and a mode
 * (":ro"). */
static bool is_mount_target(const char *asked, const char *place)
{
    const char *rest = text_prefix(asked, place) ? asked + strlen(place) : "no";

    rest += strspn(rest, "/");
    return *rest == '\0' || *rest == ':';
}

/* Makes sure that HostConfig @host requests the mount @has, an entry of the container's "Mounts"
 * that may have come from its image or from --volumes-from. */
static void request_mount(json_t *host, const json_t *has)
{
    const char *place = js_str(has, "Destination");
    bool is_volume = strcmp(js_str(has, "Type"), "volume") == 0;
    const char *source = js_str(has, is_volume ? "Name" : "Source");
    json_t *o;
    size_t i;

    json_array_foreach(js_get(host, "Mounts"), i, o)
    {
        if (!is_mount_target(js_str(o, "Target"), place))
            continue;
        if (is_volume)
            js_set_str(o, "Source", source);
        return;
    }
    json_array_foreach(js_get(host, "Binds"), i, o)
    {
        const char *colon = strchr(js_text(o), ':');

        if (colon != NULL && is_mount_target(colon + 1, place))
            return;
    }
    if (source[0] != '\0')
        (void)json_array_append_new(
            js_arr(host, "Binds"),
            json_sprintf("%s:%s:%s", source, place, js_bool(has, "RW") ? "rw" : "ro"));
}

static bool is_short_id(const json_t *container, const char *text)
{
    return strlen(text) == 12 && text_prefix(js_str(container, "Id"), text);
}

/* NetworkMode may be a network ID, or a network from which the container has since been
 * disconnected. In both cases it is replaced by the name of a connected network. */
static void request_networks(json_t *body, const json_t *container)
{
    json_t *all = js_get(container, "NetworkSettings.Networks");
    const char *name;
    json_t *has;

    json_object_foreach(all, name, has)
    {
        json_t *endpoint = json_object();
        const json_t *alias;
        size_t i;

        copy_field(endpoint, has, "IPAMConfig");
        copy_field(endpoint, has, "Links");
        copy_field(endpoint, has, "DriverOpts");
        if (js_int(has, "GwPriority") != 0)
            copy_field(endpoint, has, "GwPriority");
        json_array_foreach(js_get(has, "Aliases"), i, alias)
        {
            if (!is_short_id(container, js_text(alias)))
                js_append_str(js_arr(endpoint, "Aliases"), js_text(alias));
        }
        (void)json_object_set_new(js_obj(body, "NetworkingConfig.EndpointsConfig"), name, endpoint);
        if (json_object_get(all, js_str(body, "HostConfig.NetworkMode")) == NULL)
            js_set_str(body, "HostConfig.NetworkMode",
                       json_object_get(all, "bridge") != NULL ? "bridge" : name);
    }
}

/* The host name is kept even if it is the old container ID, because some programs, such as
 * RabbitMQ, locate their data by host name. */
json_t *translate_container(const json_t *container)
{
    static const char *const dropped[] = { "ArgsEscaped",
                                           "OnBuild",
                                           "Shell",
                                           "HostConfig.ContainerIDFile",
                                           "HostConfig.VolumesFrom",
                                           "HostConfig.Links" };
    const char *mode = js_str(container, "HostConfig.NetworkMode");
    json_t *body = copy_object(js_get(container, "Config"));
    json_t *host = copy_object(js_get(container, "HostConfig"));
    const json_t *o;
    size_t i;

    js_set(body, "HostConfig", host);
    for (i = 0; i < SW_ARRAY_LEN(dropped); i++)
        js_del(body, dropped[i]);
    (void)json_object_del(js_get(body, "Labels"), LABEL_DRAFT);
    (void)json_object_del(js_get(body, "Labels"), LABEL_RAN);
    /* dockerd's defaults; empty lists were set by the user */
    if (js_len(host, "MaskedPaths") > 0) {
        js_del(host, "MaskedPaths");
        js_del(host, "ReadonlyPaths");
    }
    if (text_prefix(mode, "container:") || strcmp(js_str(host, "UTSMode"), "host") == 0)
        js_del(body, "Hostname");
    if (text_prefix(mode, "container:"))
        js_del(body, "ExposedPorts");
    json_array_foreach(js_get(container, "HostConfig.Links"), i, o)
    {
        SW_CLEANUP(sw_free_ptr) char *link = translate_link(o);

        js_append_str(js_arr(host, "Links"), link);
    }
    json_array_foreach(js_get(container, "Mounts"), i, o)
    {
        request_mount(host, o);
    }
    request_networks(body, container);
    return body;
}

/* ---- services -------------------------------------------------------------------------------- */

bool translate_is_job(const json_t *spec)
{
    return js_get(spec, "Mode.ReplicatedJob") != NULL || js_get(spec, "Mode.GlobalJob") != NULL;
}

bool translate_wants_tasks(const json_t *spec)
{
    return js_int(spec, REPLICAS) > 0 || (js_get(spec, "Mode.Global") != NULL &&
                                          !js_array_has(js_get(spec, CONSTRAINTS), NO_NODE));
}

/* Undoes translate_hold(). Replicas and ports that the user has set since then are kept. */
static void unhold(json_t *spec)
{
    json_t *labels = js_get(spec, "Labels");
    json_t *constraints = js_get(spec, CONSTRAINTS);
    json_auto_t *had = json_loads(translate_label(labels, LABEL_HELD), 0, NULL);

    if (js_int(spec, REPLICAS) == 0)
        copy_field(spec, had, REPLICAS);
    if (js_len(spec, PORTS) == 0)
        copy_field(spec, had, PORTS);
    for (size_t i = json_array_size(constraints); i-- > 0;)
        if (strcmp(js_text(json_array_get(constraints, i)), NO_NODE) == 0)
            (void)json_array_remove(constraints, i);
    (void)json_object_del(labels, LABEL_HELD);
    (void)json_object_del(labels, LABEL_DRAFT);
}

void translate_hold(json_t *spec)
{
    json_auto_t *had = json_object();
    SW_CLEANUP(sw_free_ptr) char *text = NULL;

    unhold(spec);
    copy_field(had, spec, REPLICAS);
    copy_field(had, spec, PORTS);
    text = json_dumps(had, JSON_COMPACT | JSON_SORT_KEYS);
    (void)json_object_set_new(js_obj(spec, "Labels"), LABEL_HELD, json_string(text));
    js_del(spec, PORTS);
    if (js_get(spec, "Mode.Replicated") != NULL)
        js_set_int(spec, REPLICAS, 0);
    else
        js_append_str(js_arr(spec, CONSTRAINTS), NO_NODE);
}

json_t *translate_service(const json_t *spec, const json_t *networks)
{
    json_t *s = copy_object(spec);
    json_t *on;
    size_t i;

    unhold(s);
    if (js_len(s, "TaskTemplate.Networks") == 0 && js_len(s, "Networks") > 0) /* deprecated field */
        js_set(s, "TaskTemplate.Networks", json_incref(js_get(s, "Networks")));
    js_del(s, "Networks");
    json_array_foreach(js_get(s, "TaskTemplate.Networks"), i, on)
    {
        const json_t *network = translate_find(networks, "Id", js_str(on, "Target"));

        if (network != NULL)
            js_set_str(on, "Target", js_str(network, "Name"));
    }
    return s;
}
