/* SPDX-License-Identifier: Apache-2.0
 * container_networks.c - the network options of "run" and "create".
 *
 * --ip, --link, --network-alias and similar options apply to the first --network. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/container/container_body.h"
#include "cli/cmd/option_map.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

static const struct option_map places[] = {
    { "network-alias", "Aliases", AS_LIST },
    { "ip", "IPAMConfig.IPv4Address", AS_STRING },
    { "ip6", "IPAMConfig.IPv6Address", AS_STRING },
    { "link-local-ip", "IPAMConfig.LinkLocalIPs", AS_LIST },
    { "mac-address", "MacAddress", AS_STRING },
};
static const char *const meanings[] = { "alias", "IPv4 address", "IPv6 address",
                                        "link-local IP addresses", "MAC address" };

static bool is_user_defined(const char *network)
{
    static const char *const known[] = { "default", "bridge", "host", "none" };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strcmp(network, known[i]) == 0)
            return false;
    }
    return !text_prefix(network, "container:");
}

static int add_shared(json_t *endpoint, const struct args *args, bool user_defined,
                      struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(places); i++) {
        if (args_set(args, places[i].option) && js_get(endpoint, places[i].path) != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "conflicting options: cannot specify both --%s and per-network %s",
                              places[i].option, meanings[i]);
    }
    option_map_apply(endpoint, args, places, SW_ARRAY_LEN(places));
    if (user_defined && args_set(args, "link"))
        js_set(endpoint, "Links", js_strings(args_list(args, "link")));
    return 0;
}

static int check_endpoint(const json_t *endpoint, bool user_defined, struct sw_err *err)
{
    const char *mac = js_str(endpoint, "MacAddress");

    if (!user_defined && js_len(endpoint, "Aliases") > 0)
        return sw_err_set(err, SW_E_INVALID,
                          "network-scoped aliases are only supported for user-defined networks");
    if (*mac != '\0' && !mac_is_valid(mac))
        return sw_err_set(err, SW_E_INVALID, "%s is not a valid mac address", mac);
    return 0;
}

int container_networks(json_t *body, const struct args *args, struct sw_err *err)
{
    const struct strv *given = args_list(args, "network");
    json_t *endpoints = js_obj(body, "NetworkingConfig.EndpointsConfig");
    size_t n = SW_MAX(given->n, (size_t)1);
    size_t user_defined = 0;

    for (size_t i = 0; i < n; i++) {
        json_auto_t *endpoint = NULL;
        SW_CLEANUP(sw_free_ptr) char *target = NULL;
        bool ours;

        if (endpoint_parse(given->n > 0 ? given->v[i] : "default", &endpoint, err) < 0)
            return err->code;
        target = cli_strdup(js_str(endpoint, "Target"));
        js_del(endpoint, "Target");
        ours = is_user_defined(target);
        user_defined += ours;
        if ((i == 0 && add_shared(endpoint, args, ours, err) < 0) ||
            check_endpoint(endpoint, ours, err) < 0)
            return err->code;
        if (json_object_get(endpoints, target) != NULL)
            return sw_err_set(err, SW_E_INVALID, "network \"%s\" is specified multiple times",
                              target);
        if (i == 0)
            js_set_str(body, "HostConfig.NetworkMode", target);
        if (given->n != 1 || json_object_size(endpoint) > 0)
            json_object_set(endpoints, target, endpoint);
    }
    if (user_defined > 0 && user_defined < n)
        return sw_err_set(err, SW_E_INVALID,
                          "conflicting options: cannot attach both user-defined and "
                          "non-user-defined network-modes");
    return 0;
}
