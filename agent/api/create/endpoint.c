/* SPDX-License-Identifier: Apache-2.0
 * endpoint.c - decodes EndpointSettings, a container's settings for one network. */
#include <stdio.h>
#include <string.h>

#include "agent/api/create/priv.h"
#include "agent/net/net.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/name.h"
#include "common/rules/predefined.h"
#include "proto/pb.h"

typedef Swarm__V1__NetworkAttachment A;

static const struct codec_field link_local_fields[] = {
    F_LIST(A, link_local_ips, "LinkLocalIPs", CODEC_STRINGS),
};
static const struct codec codec_link_local =
    CODEC("EndpointIPAMConfig", swarm__v1__network_attachment__descriptor, link_local_fields);

static int read_ipam(void *msg, const json_t *v, struct sw_err *err)
{
    const char *ip4 = docker_json_str(v, "IPv4Address");
    const char *ip6 = docker_json_str(v, "IPv6Address");
    struct sw_ip ip;
    A *a = msg;

    if (!json_is_object(v))
        return codec_type_error(v, NULL, "network.EndpointIPAMConfig", err);
    if (codec_read(&codec_link_local, a, v, err) < 0)
        return err->code;
    if (ip4 != NULL && ip4[0] != '\0') {
        if (!sw_ip_parse(ip4, &ip) || ip.len != 4 || sw_ip4_number(ip) == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid IPv4 address: %s", ip4);
        a->addr = sw_ip4_number(ip);
    }
    if (ip6 == NULL || ip6[0] == '\0')
        return 0;
    if (!sw_ip_parse(ip6, &ip) || ip.len != 16)
        return sw_err_set(err, SW_E_INVALID, "invalid IPv6 address: %s", ip6);
    pb_set_string(&a->addr6, ip6);
    return 0;
}

static int read_mac(void *msg, const json_t *v, struct sw_err *err)
{
    const char *text = json_string_value(v);
    unsigned b[6];
    char more;

    if (text == NULL)
        return codec_type_error(v, NULL, "string", err);
    if (text[0] == '\0')
        return 0;
    if (strlen(text) != 17 || sscanf(text, "%2x:%2x:%2x:%2x:%2x:%2x%c", &b[0], &b[1], &b[2], &b[3],
                                     &b[4], &b[5], &more) != 6)
        return sw_err_set(err, SW_E_INVALID, "invalid MAC address: %s", text);
    pb_set_string(&((A *)msg)->mac, text);
    return 0;
}

static const struct codec_field fields[] = {
    F_CUSTOM("IPAMConfig", read_ipam, NULL),
    F_LIST(A, links, "Links", CODEC_STRINGS),
    F_LIST(A, aliases, "Aliases", CODEC_STRINGS),
    F_CUSTOM("MacAddress", read_mac, NULL),
    F_LIST(A, driver_opts, "DriverOpts", CODEC_LABELS),
    F(A, gw_priority, "GwPriority", CODEC_I64),
};
static const struct codec codec_endpoint =
    CODEC("EndpointSettings", swarm__v1__network_attachment__descriptor, fields);

const char *create_network_name(const char *name)
{
    const struct sw_predefined *p = sw_predefined_find(name);

    return p != NULL ? p->name
                     : (name[0] == '\0' || strcmp(name, "default") == 0 ? "bridge" : name);
}

static Swarm__V1__NetworkAttachment__Kind kind_of(const char *name)
{
    if (strcmp(name, "host") == 0)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    if (strcmp(name, "none") == 0)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE;
    return strcmp(name, "bridge") == 0 ? SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE
                                       : SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY;
}

static int check_link_local(const A *a, struct sw_err *err)
{
    struct sw_ip ip;

    if (a->n_link_local_ips > NET_LINK_LOCAL_MAX)
        return sw_err_set(err, SW_E_INVALID, "an endpoint can have at most %d LinkLocalIPs",
                          NET_LINK_LOCAL_MAX);
    for (size_t i = 0; i < a->n_link_local_ips; i++)
        if (!sw_ip_parse(a->link_local_ips[i], &ip) || !sw_ip_is_link_local(ip))
            return sw_err_set(err, SW_E_INVALID, "invalid link-local IP address: %s",
                              a->link_local_ips[i]);
    return 0;
}

static int check_settings(const A *a, struct sw_err *err)
{
    bool has_interface = a->kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST &&
                         a->kind != SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE;

    if (!has_interface && a->n_driver_opts + a->n_link_local_ips > 0)
        return sw_err_set(err, SW_E_INVALID,
                          "DriverOpts and LinkLocalIPs need an interface, which the networks host "
                          "and none do not create");
    for (size_t i = 0; i < a->n_driver_opts; i++)
        if (sw_endpoint_option_check(a->driver_opts[i]->key, a->driver_opts[i]->value, err) < 0)
            return err->code;
    if (sw_name_lines("link", (const char *const *)a->links, a->n_links, err) < 0)
        return err->code;
    return check_link_local(a, err);
}

static int check_predefined(const A *a, struct sw_err *err)
{
    if (a->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY)
        return 0;
    if (a->n_aliases > 0)
        return sw_err_set(err, SW_E_INVALID,
                          "network-scoped alias is supported only for containers in user defined "
                          "networks");
    return a->addr != 0 || a->addr6[0] != '\0'
               ? sw_err_set(err, SW_E_INVALID,
                            "user specified IP address is supported on user defined networks only")
               : 0;
}

int create_endpoint(Swarm__V1__NetworkAttachment **out, const char *network, const json_t *settings,
                    struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) A *a = pb_new(&swarm__v1__network_attachment__descriptor);
    const char *name = create_network_name(network);

    a->kind = kind_of(name);
    if ((json_is_object(settings) && codec_read(&codec_endpoint, a, settings, err) < 0) ||
        check_predefined(a, err) < 0 || check_settings(a, err) < 0)
        return err->code;
    if (a->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY)
        pb_set_string(&a->name, name);
    *out = sw_steal(a);
    return 0;
}
