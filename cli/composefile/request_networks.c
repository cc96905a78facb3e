/* SPDX-License-Identifier: Apache-2.0
 * request_networks.c - requests for networks, and the endpoints of a container. */
#include "cli/composefile/request.h"

json_t *request_network(const json_t *network)
{
    static const struct request_field fields[] = {
        { "name", "Name", SENT_AS_IS },
        { "driver", "Driver", SENT_AS_IS },
        { "driver_opts", "Options", SENT_AS_IS },
        { "internal", "Internal", SENT_AS_IS },
        { "attachable", "Attachable", SENT_AS_IS },
        { "labels", "Labels", SENT_AS_IS },
        { "enable_ipv4", "EnableIPv4", SENT_AS_IS },
        { "enable_ipv6", "EnableIPv6", SENT_AS_IS },
        { "ipam.driver", "IPAM.Driver", SENT_AS_IS },
        { "ipam.options", "IPAM.Options", SENT_AS_IS },
        { .from = NULL },

    };
    static const struct request_field pool_fields[] = {
        { "subnet", "Subnet", SENT_AS_IS },
        { "gateway", "Gateway", SENT_AS_IS },
        { "ip_range", "IPRange", SENT_AS_IS },
        { "aux_addresses", "AuxiliaryAddresses", SENT_AS_IS },
        { .from = NULL },
    };
    json_t *body = request_copy(json_object(), network, fields);
    const json_t *pool;
    size_t i;

    js_set_bool(body, "CheckDuplicate", true);
    json_array_foreach(js_get(network, "ipam.config"), i, pool)
    {
        json_array_append_new(js_arr(body, "IPAM.Config"),
                              request_copy(json_object(), pool, pool_fields));
    }
    return body;
}

static json_t *endpoint_of(const json_t *attachment, const struct request_names *names)
{
    static const struct request_field fields[] = {
        { "driver_opts", "DriverOpts", SENT_AS_IS },
        { "gw_priority", "GwPriority", SENT_AS_IS },
        { "ipv4_address", "IPAMConfig.IPv4Address", SENT_AS_IS },
        { "ipv6_address", "IPAMConfig.IPv6Address", SENT_AS_IS },
        { "link_local_ips", "IPAMConfig.LinkLocalIPs", SENT_AS_IS },
        { "mac_address", "MacAddress", SENT_AS_IS },
        { .from = NULL },
    };
    json_t *endpoint = request_copy(json_object(), attachment, fields);
    json_t *aliases = js_arr(endpoint, "Aliases");

    js_append_str(aliases, names->container);
    if (names->service != NULL) {
        js_append_str(aliases, names->service);
        json_array_extend(aliases, js_get(attachment, "aliases"));
    }
    if (names->links.n > 0)
        js_set(endpoint, "Links", js_strings(&names->links));
    if (js_get(attachment, "interface_name") != NULL)
        js_put(js_obj(endpoint, "DriverOpts"), "com.docker.network.endpoint.ifname",
               js_str(attachment, "interface_name"));
    return endpoint;
}

/* The network with the highest priority becomes the container's NetworkMode and gets the service's
 * MAC address. */
void request_endpoints(const json_t *model, const json_t *service,
                       const struct request_names *names, json_t *body)
{
    json_t *first = body, *attachment;
    int64_t highest = 0;
    const char *key;

    json_object_foreach(js_get(service, "networks"), key, attachment)
    {
        const char *name = js_str(project_get(model, "networks", key), "name");
        json_t *endpoints = js_obj(body, "NetworkingConfig.EndpointsConfig");

        if (json_object_get(endpoints, name) == NULL)
            json_object_set_new(endpoints, name, endpoint_of(attachment, names));
        if (first != body && js_int(attachment, "priority") <= highest)
            continue;
        first = json_object_get(endpoints, name);
        highest = js_int(attachment, "priority");
        js_set_str(body, "HostConfig.NetworkMode", name);
    }
    if (js_get(service, "mac_address") != NULL && js_get(first, "MacAddress") == NULL)
        js_set_str(first, "MacAddress", js_str(service, "mac_address"));
    if (first == body && names->links.n > 0)
        js_set(body, "HostConfig.Links", js_strings(&names->links));
}
