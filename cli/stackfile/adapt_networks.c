/* SPDX-License-Identifier: Apache-2.0
 * adapt_networks.c - the networks, DNS names and ports of a project. Bridge networks become overlays. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/spec/ports.h"
#include "cli/stackfile/adapt_priv.h"
#include "common/rules/endpoint_options.h"
#include "common/rules/host_ip.h"

#define BRIDGE_OPTION "com.docker.network.bridge."

static const struct refused_key network_keys[] = {
    { "enable_ipv4", "true", "an overlay network always has IPv4" },
    { NULL, NULL, NULL },
};
/* These restrict access, so they cannot be dropped like the other options of a bridge. */
static const struct refused_key bridge_options[] = {
    { BRIDGE_OPTION "enable_icc", "true", "use separate networks" },
    { BRIDGE_OPTION "enable_ip_masquerade", "true", "use internal: true" },
    { BRIDGE_OPTION "host_binding_ipv4", "0.0.0.0", "write the address in ports" },
    { NULL, NULL, NULL },
};
static const struct refused_key attachment_keys[] = {
    { "link_local_ips", NULL, "each task gets its own address" },
    { "mac_address", NULL, "each task gets its own address" },
    { NULL, NULL, NULL },
};

/* ---- networks -------------------------------------------------------------------------------- */

static void adapt_network(const struct adapter *a, struct yn *network)
{
    struct yn *options = yn_get(network, "driver_opts");

    adapt_refuse(a, network, network_keys);
    adapt_refuse(a, options, bridge_options);
    for (size_t i = yn_count(options); i-- > 0;) {
        if (text_prefix(options->items[i].key, BRIDGE_OPTION))
            yn_del(options, options->items[i].key);
    }
    if (strcmp(yn_text(yn_get(network, "driver")), "bridge") == 0) {
        yn_del(network, "driver");
        yn_del(network, "driver_opts");
    }
}

static int adapt_mode(const struct adapter *a, struct yn *service)
{
    const struct yn *mode = yn_get(service, "network_mode");
    const char *name = yn_text(mode);
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("mode:%s", name); /* no file can have it */
    struct yn *network;

    if (*name == '\0')
        return 0;
    if (strchr(name, ':') != NULL)
        return yn_fail(mode, a->err,
                       "not supported in a cluster: tasks cannot share a network namespace\n"
                       "  Remove the key, and connect to the other service by its name in place of "
                       "localhost.\n"
                       "  If all traffic must pass the other service, as with a VPN, run both "
                       "programs in one image.");
    if (strcmp(name, "bridge") == 0 || strcmp(name, "default") == 0) {
        yn_set(yn_get(service, "networks"), "default", yn_new(YN_MAP, mode));
        return 0;
    }
    network = yn_new(YN_MAP, mode);
    yn_set(network, "name", yn_copy(mode));
    yn_set(network, "external", yn_bool(true, mode));
    yn_set(yn_get(a->root, "networks"), key, network);
    yn_set(yn_get(service, "networks"), key, yn_new(YN_MAP, mode));
    if (strcmp(name, "host") == 0 || strcmp(name, "none") == 0)
        yn_del(service, "ports"); /* as Docker does */
    return 0;
}

static bool is_in_subnet(const struct yn *network, struct sw_ip ip)
{
    const struct yn *pools = yn_at(network, "ipam.config");

    for (size_t i = 0; i < yn_count(pools); i++) {
        const struct yn *pool = pools->items[i].value;
        struct sw_prefix subnet;
        struct sw_ip gateway;

        if (!sw_prefix_parse(yn_text(yn_get(pool, "subnet")), &subnet) ||
            !sw_prefix_has(subnet, ip))
            continue;
        if (!sw_ip_parse(yn_text(yn_get(pool, "gateway")), &gateway)) {
            gateway = subnet.ip;
            gateway.b[gateway.len - 1] |= 1;
        }
        return !sw_ip_equal(ip, gateway) && !sw_ip_equal(ip, subnet.ip);
    }
    return false;
}

/* The address becomes the service's VIP. @taken: the addresses so far -> their places. */
static int adapt_address(const struct adapter *a, struct yn *service, const struct yn *network,
                         const struct yn *address, json_t *taken)
{
    SW_CLEANUP(sw_free_ptr) char *place = NULL;
    struct sw_ip ip;

    if (*yn_text(address) == '\0')
        return 0;
    if (text_suffix(yn_text(yn_get(network, "driver")), "vlan"))
        return yn_fail(address, a->err,
                       "not supported in a cluster: a static address needs an overlay network; "
                       "on the LAN, publish the ports on a floating address");
    if (!sw_ip_parse(yn_text(address), &ip))
        return yn_fail(address, a->err, "\"%s\" is not an IP address", yn_text(address));
    if (!yn_is_true(yn_get(network, "external")) && !is_in_subnet(network, ip))
        return yn_fail(
            address, a->err,
            "%s must be in a subnet under the network's ipam.config, and not be its gateway",
            yn_text(address));
    if (!yn_is_true(yn_get(network, "external")) && ip.len == 16 &&
        !yn_is_true(yn_get(network, "enable_ipv6")))
        return yn_fail(address, a->err, "the network needs enable_ipv6: true");
    if (json_object_get(taken, sw_ip_text(ip).s) != NULL)
        return yn_fail(address, a->err, "%s has the same address",
                       js_text(json_object_get(taken, sw_ip_text(ip).s)));
    place = yn_place(address);
    js_put(taken, sw_ip_text(ip).s, place);
    yn_append(yn_ensure(service, ADAPT_VIPS, YN_SEQ), yn_string(sw_ip_text(ip).s, address));
    return 0;
}

static void adapt_attachments(const struct adapter *a, struct yn *service, json_t *addresses)
{
    const struct yn *all = yn_get(service, "networks");

    for (size_t i = 0; i < yn_count(all); i++) {
        const struct yn *network = yn_get(yn_get(a->root, "networks"), all->items[i].key);
        struct yn *attachment = all->items[i].value;
        const struct yn *interface = yn_get(attachment, "interface_name");

        adapt_refuse(a, attachment, attachment_keys);
        adapt_collect(
            a, adapt_address(a, service, network, yn_get(attachment, "ipv4_address"), addresses));
        adapt_collect(
            a, adapt_address(a, service, network, yn_get(attachment, "ipv6_address"), addresses));
        if (interface != NULL)
            yn_set(yn_ensure(attachment, "driver_opts", YN_MAP), SW_ENDPOINT_IFNAME,
                   yn_copy(interface));
    }
}

/* ---- DNS names ------------------------------------------------------------------------------- */

static void add_alias(struct yn *service, const char *alias, bool is_own_name)
{
    struct yn *all = yn_get(service, "networks");
    const char *mode = yn_text(yn_get(service, "network_mode"));

    if (strcmp(mode, "host") == 0 || strcmp(mode, "none") == 0)
        return;
    for (size_t i = 0; i < yn_count(all); i++) {
        struct yn *aliases =
            yn_ensure(yn_ensure(all, all->items[i].key, YN_MAP), "aliases", YN_SEQ);
        json_auto_t *present = yn_strings(aliases);

        if (!js_array_has(present, alias) &&
            (!is_own_name || compose_has_name_alias(all->items[i].value)))
            yn_append(aliases, yn_string(alias, service));
    }
}

void adapt_add_alias(struct yn *service, const char *alias)
{
    add_alias(service, alias, false);
}

void adapt_add_name(struct yn *service, const char *name)
{
    add_alias(service, name, true);
}

/* The alias of a link becomes visible to all services, so it must have one meaning.
 * @targets: alias -> service, of the links so far. */
static int adapt_links(const struct adapter *a, const struct yn *links, json_t *targets)
{
    for (size_t i = 0; i < yn_count(links); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *alias = text_cut(yn_text(links->items[i].value), ':', &name);
        const char *other;

        if (alias == NULL || strcmp(alias, name) == 0)
            continue;
        other =
            yn_get(a->services, alias) != NULL ? alias : js_text(json_object_get(targets, alias));
        if (*other != '\0' && strcmp(other, name) != 0)
            return yn_fail(links->items[i].value, a->err,
                           "not supported in a cluster: %s is also a name of service %s", alias,
                           other);
        js_put(targets, alias, name);
        adapt_add_alias(yn_get(a->services, name), alias);
    }
    return 0;
}

static int check_external_links(const struct adapter *a, const struct yn *links)
{
    for (size_t i = 0; i < yn_count(links); i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *alias = text_cut(yn_text(links->items[i].value), ':', &name);

        if (alias != NULL && strcmp(alias, name) != 0)
            return yn_fail(links->items[i].value, a->err,
                           "not supported in a cluster: give %s the network alias %s instead", name,
                           alias);
    }
    return 0;
}

/* ---- ports ----------------------------------------------------------------------------------- */

static int adapt_ports(const struct adapter *a, const struct yn *ports)
{
    for (size_t i = 0; i < yn_count(ports); i++) {
        struct yn *port = ports->items[i].value;
        const char *published = yn_text(yn_get(port, "published"));
        const char *address = yn_text(yn_get(port, "host_ip"));
        SW_CLEANUP(sw_free_ptr) char *protocol = text_lower(yn_text(yn_get(port, "protocol")));
        int first = 0, last = 0;
        struct sw_err why;

        if ((*published != '\0' && ports_range(published, &first, &last, &why) < 0) ||
            (*address != '\0' && sw_host_ip_check(address, false, &why) < 0))
            return yn_fail(port, a->err, "%s", why.msg);
        /* Compose gives each replica one port of a range. Here the first reaches all replicas. */
        yn_set(port, "published", yn_int(first, port));
        yn_set(port, "protocol", yn_string(protocol, port));
        if (*address != '\0' && sw_host_ip_check(address, true, &why) < 0) /* such as ::1 */
            yn_set(port, "mode", yn_string("host", port));
    }
    return 0;
}

void adapt_networks(const struct adapter *a)
{
    const struct yn *networks = yn_get(a->root, "networks");
    json_auto_t *link_targets = json_object();
    json_auto_t *addresses = json_object();

    for (size_t i = 0; i < yn_count(networks); i++)
        adapt_network(a, networks->items[i].value);
    for (size_t i = 0; i < a->services->n; i++)
        adapt_collect(a, adapt_mode(a, a->services->items[i].value));
    for (size_t i = 0; i < a->services->n; i++) {
        const char *name = a->services->items[i].key;
        struct yn *service = a->services->items[i].value;
        const char *container = yn_text(yn_get(service, "container_name"));

        adapt_attachments(a, service, addresses);
        adapt_collect(a, adapt_links(a, yn_get(service, "links"), link_targets));
        adapt_collect(a, check_external_links(a, yn_get(service, "external_links")));
        adapt_collect(a, adapt_ports(a, yn_get(service, "ports")));
        if (*container != '\0' && strcmp(container, name) != 0)
            adapt_add_alias(service, container);
    }
}
