/* SPDX-License-Identifier: Apache-2.0
 * network.c - decodes a container's networks and published ports. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/api/create/priv.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/parse.h"
#include "common/json/member.h"
#include "common/rules/name.h"
#include "proto/pb.h"

/* ---- networks -------------------------------------------------------------------------------- */

/* An attachment to the default bridge without settings is implied and is not stored. */
static void drop_default(Swarm__V1__ContainerConfig *s)
{
    const Swarm__V1__NetworkAttachment *a = s->n_networks == 1 ? s->networks[0] : NULL;

    if (a != NULL && a->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE && a->n_links == 0 &&
        a->mac[0] == '\0' && a->n_driver_opts == 0 && a->n_link_local_ips == 0 &&
        a->gw_priority == 0)
        pb_free(s->networks[--s->n_networks]);
}

struct network_request {
    const char *main; /* the network named by NetworkMode */
    json_t *links;    /* HostConfig.Links; applies only to the default bridge */
    const char *mac;  /* Config.MacAddress; newer clients set it per endpoint */
};

/* User-defined networks are resolved when the container starts, so they need not exist yet. */
static int join(Swarm__V1__ContainerConfig *s, const char *network, json_t *given,
                const struct network_request *w, struct sw_err *err)
{
    json_auto_t *settings = json_is_object(given) ? json_copy(given) : json_object();
    const bool is_main = strcmp(network, w->main) == 0;
    Swarm__V1__NetworkAttachment *a = NULL;

    if (is_main && strcmp(network, "bridge") == 0 && json_array_size(w->links) > 0)
        (void)json_object_set(settings, "Links", w->links);
    if (is_main && *docker_json_text(settings, "MacAddress") == '\0' && w->mac != NULL)
        (void)json_object_set_new(settings, "MacAddress", json_string(w->mac));
    if (create_endpoint(&a, network, settings, err) < 0)
        return err->code;
    pb_add(&s->n_networks, &s->networks, a);
    return 0;
}

static bool is_host_or_none(const Swarm__V1__ContainerConfig *s)
{
    for (size_t i = 0; i < s->n_networks; i++)
        if (s->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST ||
            s->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE)
            return true;
    return false;
}

/* A container that names no network is attached to the default bridge. */
static int join_all(Swarm__V1__ContainerConfig *s, const json_t *endpoints,
                    const struct network_request *w, struct sw_err *err)
{
    /* If networks are listed and NetworkMode is the default, the bridge is not added. */
    bool found = json_object_size(endpoints) > 0 && strcmp(w->main, "bridge") == 0;
    const char *name;
    json_t *e;
    int r = 0;

    if (create_other(w->main) != NULL) /* shares another container's network */
    {
        pb_set_string(&s->options->network_of, create_other(w->main));
        return 0;
    }
    json_object_foreach((json_t *)(uintptr_t)endpoints, name, e)
    {
        const char *network = create_network_name(name);

        found = found || strcmp(network, w->main) == 0;
        if (r == 0)
            r = join(s, network, e, w, err);
    }
    if (r == 0 && !found)
        r = join(s, w->main, NULL, w, err);
    drop_default(s);
    if (r == 0 && s->n_networks > 1 && is_host_or_none(s))
        r = sw_err_set(err, SW_E_INVALID,
                       "conflicting options: cannot attach both user-defined and non-user-defined "
                       "network-modes");
    return r;
}

/* ---- ports ----------------------------------------------------------------------------------- */

#define RANGES_MAX 256 /* of exposed ports; each takes up to 65,535 steps */
#define PROTOCOLS  3
static const char *const protocol_names[PROTOCOLS] = { "tcp", "udp", "sctp" };

struct port_range {
    unsigned first, last;
    unsigned protocol; /* a PortConfig.Protocol */
};

static int invalid_port(const char *text, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "invalid port specification: \"%s\"", text);
}

/* Reads "80" or "8000-8010". A range cannot begin with 0. */
static bool scan_ports(const char **at, uint64_t *first, uint64_t *last)
{
    if (sw_uint_scan(at, 10, first) < 0)
        return false;
    *last = *first;
    if (**at == '-') {
        ++*at;
        if (*first == 0 || sw_uint_scan(at, 10, last) < 0)
            return false;
    }
    return *first <= *last && *last <= UINT16_MAX;
}

/* "80/tcp", "80", "9091-9092/udp" */
static int read_range(const char *text, struct port_range *out, struct sw_err *err)
{
    const char *end = text;
    const char *protocol;
    uint64_t first, last;

    if (!scan_ports(&end, &first, &last) || first == 0 || (*end != '/' && *end != '\0'))
        return invalid_port(text, err);
    protocol = *end == '/' && end[1] != '\0' ? end + 1 : "tcp";
    for (unsigned i = 0; i < PROTOCOLS; i++) {
        if (strcasecmp(protocol_names[i], protocol) == 0) {
            *out = (struct port_range){ (unsigned)first, (unsigned)last, i };
            return 0;
        }
    }
    return invalid_port(text, err);
}

/* Parses a host port: "8080", "8000-8010", or "" for any free port. */
static int read_published(const char *text, Swarm__V1__PortConfig *p, struct sw_err *err)
{
    const char *end = text;
    uint64_t first = 0;
    uint64_t last = 0;

    if ((*text != '\0' && !scan_ports(&end, &first, &last)) || *end != '\0' || text[0] == '-' ||
        text[0] == '+')
        return invalid_port(text, err);
    p->published = (uint32_t)first;
    p->published_last = last > first ? (uint32_t)last : 0;
    return 0;
}

static int publish(Swarm__V1__ContainerConfig *s, const char *target, const char *ip,
                   const char *port, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__PortConfig *p = pb_new(&swarm__v1__port_config__descriptor);
    struct port_range range = { 0 };
    struct sw_ip addr = { 0 };

    if (read_range(target, &range, err) < 0)
        return err->code;
    if (range.first != range.last)
        return invalid_port(target, err);
    if (read_published(port, p, err) < 0)
        return err->code;
    if (ip[0] != '\0' && !sw_ip_parse(ip, &addr))
        return sw_err_set(err, SW_E_INVALID, "invalid IP address: %s", ip);
    p->target = range.first;
    p->protocol = (Swarm__V1__PortConfig__Protocol)range.protocol;
    p->host_addr = addr.len == 4 ? sw_ip4_number(addr) : 0;
    p->mode = SWARM__V1__PORT_CONFIG__MODE__HOST;
    pb_set_string(&p->host_ip, ip);
    pb_add(&s->n_ports, &s->ports, sw_steal(p));
    return 0;
}

static int read_bindings(Swarm__V1__ContainerConfig *s, const json_t *of, struct sw_err *err)
{
    const char *target;
    const json_t *list;

    json_object_foreach((json_t *)(uintptr_t)of, target, list)
    {
        for (size_t i = 0; i < json_array_size(list); i++) {
            const json_t *b = json_array_get(list, i);

            if (publish(s, target, docker_json_text(b, "HostIp"), docker_json_text(b, "HostPort"),
                        err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* One bit for each port of each protocol. */
struct port_set {
    uint8_t bits[PROTOCOLS][(UINT16_MAX + 1) / 8];
};

/* Return: whether the port is new. */
static bool port_set_add(struct port_set *set, unsigned protocol, unsigned port)
{
    uint8_t *byte = &set->bits[protocol][port / 8];
    uint8_t bit = (uint8_t)(1u << port % 8);
    bool is_new = (*byte & bit) == 0;

    *byte |= bit;
    return is_new;
}

typedef int port_visitor(Swarm__V1__ContainerConfig *s, const char *port, struct sw_err *err);

/* Add the ports of the range @text to @seen, and visit the new ones as "80/tcp". */
static int each_new_port(Swarm__V1__ContainerConfig *s, const char *text, struct port_set *seen,
                         port_visitor *visit, struct sw_err *err)
{
    struct port_range range = { 0 };
    int r = read_range(text, &range, err);
    char port[16];

    for (unsigned i = range.first; r == 0 && i <= range.last; i++) {
        if (port_set_add(seen, range.protocol, i)) {
            (void)snprintf(port, sizeof(port), "%u/%s", i, protocol_names[range.protocol]);
            r = visit(s, port, err);
        }
    }
    return r;
}

static int publish_anywhere(Swarm__V1__ContainerConfig *s, const char *port, struct sw_err *err)
{
    return publish(s, port, "", "", err);
}

/* PublishAllPorts */
static int publish_exposed(Swarm__V1__ContainerConfig *s, const struct image_config *image,
                           struct sw_err *err)
{
    struct port_set bound = { 0 };
    int r = 0;

    for (size_t i = 0; i < s->n_ports; i++)
        (void)port_set_add(&bound, s->ports[i]->protocol, s->ports[i]->target);
    for (size_t i = 0; r == 0 && i < s->options->n_exposed; i++)
        r = each_new_port(s, s->options->exposed[i], &bound, publish_anywhere, err);
    for (size_t i = 0; r == 0 && i < image->n_ports; i++)
        r = each_new_port(s, image->ports[i], &bound, publish_anywhere, err);
    return r;
}

static int expose(Swarm__V1__ContainerConfig *s, const char *port, struct sw_err *err)
{
    (void)err;
    pb_add(&s->options->n_exposed, &s->options->exposed, sw_strdup(port));
    return 0;
}

/* Docker's client expands a range, but compose sends it as it is. */
static int read_exposed(Swarm__V1__ContainerConfig *s, const json_t *of, struct sw_err *err)
{
    struct port_set seen = { 0 };
    size_t n_ranges = 0;
    const char *port;
    const json_t *ignored;

    json_object_foreach((json_t *)(uintptr_t)of, port, ignored)
    {
        n_ranges += strchr(port, '-') != NULL;
        if (n_ranges > RANGES_MAX)
            return sw_err_set(err, SW_E_INVALID, "ExposedPorts can have at most %d ranges",
                              RANGES_MAX);
        if (each_new_port(s, port, &seen, expose, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- names ----------------------------------------------------------------------------------- */

static int check_lines(const char *what, char *const *texts, size_t n, struct sw_err *err)
{
    return sw_name_lines(what, (const char *const *)texts, n, err);
}

/* These go into /etc/hosts and /etc/resolv.conf. */
static int check_names(const Swarm__V1__ContainerConfig *s, struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *c = s->container;

    if (check_lines("host name", &c->hostname, 1, err) < 0 ||
        check_lines("domain name", &s->options->domainname, 1, err) < 0 ||
        check_lines("extra host", c->hosts, c->n_hosts, err) < 0 ||
        check_lines("name server", c->dns->nameservers, c->dns->n_nameservers, err) < 0 ||
        check_lines("search domain", c->dns->search, c->dns->n_search, err) < 0)
        return err->code;
    return check_lines("resolver option", c->dns->options, c->dns->n_options, err);
}

int create_network(Swarm__V1__ContainerConfig *s, const json_t *body,
                   const struct image_config *image, struct sw_err *err)
{
    const json_t *host = docker_json_get(body, "HostConfig");
    const json_t *networking = docker_json_get(body, "NetworkingConfig");
    const char *mode = docker_json_bool(body, "NetworkDisabled", false)
                           ? "none"
                           : docker_json_str(host, "NetworkMode");
    const struct network_request w = { create_network_name(mode != NULL ? mode : ""),
                                       docker_json_get(host, "Links"),
                                       docker_json_str(body, "MacAddress") };
    bool all = docker_json_bool(host, "PublishAllPorts", false);
    int r = docker_json_check(body, "ExposedPorts", JSON_OBJECT, "Config.ExposedPorts", err);

    if (r == 0)
        r = docker_json_check(body, "NetworkDisabled", JSON_TRUE, "Config.NetworkDisabled", err);
    if (r == 0)
        r = docker_json_check(body, "MacAddress", JSON_STRING, "Config.MacAddress", err);
    if (r == 0)
        r = check_names(s, err);
    if (r == 0)
        r = join_all(s, docker_json_get(networking, "EndpointsConfig"), &w, err);
    if (r == 0)
        r = read_exposed(s, docker_json_get(body, "ExposedPorts"), err);
    if (r == 0 && is_host_or_none(s))
        return 0; /* Docker also ignores published ports with "host" and "none" */
    if (r == 0)
        r = read_bindings(s, docker_json_get(host, "PortBindings"), err);
    if (r == 0 && all && image == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %s", s->container->image);
    if (r == 0 && all)
        r = publish_exposed(s, image, err);
    return r;
}
