/* SPDX-License-Identifier: Apache-2.0
 * ports.c - name the ports that a deploy opens. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/deploy/check/check.h"
#include "cli/render/escape.h"
#include "cli/spec/ports.h"
#include "common/rules/host_ip.h"

#define PORTS "EndpointSpec.Ports"

static bool is_loopback(const char *text)
{
    const struct sw_ip ip = sw_host_ip_of(text);

    return text_prefix(sw_ip_text(ip).s, "127.") || strcmp(sw_ip_text(ip).s, "::1") == 0;
}

/* Whether the managers will give a port of @spec the loopback address by default. */
static bool will_be_closed(const struct deploy_plan *, const json_t *spec, const json_t *)
{
    return ports_have_database(spec);
}

/* Whether @port of the stored @spec has got it. That depends on earlier updates too, and only the Endpoint shows it. */
static bool is_closed_now(const struct deploy_plan *p, const json_t *spec, const json_t *port)
{
    const json_t *service = json_object_get(p->cluster->services, js_str(spec, "Name"));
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
    return will_be_closed(p, spec, port);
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

typedef bool default_is_closed(const struct deploy_plan *p, const json_t *spec, const json_t *port);

/* Return: an object whose keys are the sentences about the public ports of @spec, which may be NULL. */
static json_t *public_ports(const struct deploy_plan *p, const json_t *spec,
                            default_is_closed *is_closed, bool has_firewall)
{
    json_t *all = json_object();
    const json_t *port;
    size_t i;

    json_array_foreach(js_get(spec, PORTS), i, port)
    {
        SW_CLEANUP(sw_free_ptr) char *text = describe_port(spec, port, has_firewall);

        if (ports_has_default(spec, port) ? !is_closed(p, spec, port)
                                          : !is_loopback(ports_given_host_ip(spec, port)))
            json_object_set_new(all, text, json_true());
    }
    return all;
}

static bool some_node_has_firewall(const struct deploy_plan *p)
{
    json_auto_t *nodes = NULL;
    struct sw_err ignored;

    (void)client_call(p->cluster->client, "GET", "/nodes", NULL, &nodes, &ignored);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        if (*js_str(json_array_get(nodes, i), "Description.Firewall") != '\0')
            return true;
    }
    return false;
}

void check_print_ports(const struct deploy_plan *p)
{
    const bool has_firewall = some_node_has_firewall(p);
    const json_t *spec;
    size_t i;

    json_array_foreach(p->services, i, spec)
    {
        json_auto_t *before =
            public_ports(p, cluster_spec(p->cluster, spec), is_closed_now, has_firewall);
        json_auto_t *after = public_ports(p, spec, will_be_closed, has_firewall);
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
