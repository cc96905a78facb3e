/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/notice.h"

#include "common/rules/host_ip.h"
#include "common/rules/label.h"

constexpr size_t NAMES_MAX = 20;

/* Adds "@text: NAME, NAME" to @out, unless there are no @names. */
static void add_paragraph(const char *text, const struct strv *names, struct strv *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;

    if (names->n == 0)
        return;
    sw_buf_puts(&line, text);
    for (size_t i = 0; i < names->n && i < NAMES_MAX; i++)
        sw_buf_printf(&line, "%s %s", i == 0 ? ":" : ",", names->v[i]);
    if (names->n > NAMES_MAX)
        sw_buf_printf(&line, " and %zu more", names->n - NAMES_MAX);
    strv_add(out, sw_buf_str(&line));
}

/* ---- machines ---- */

/* The API of 2.0 does not show the machine of a node, so any node that is down may be a former one. */
static void list_machines(const json_t *nodes, struct strv *out)
{
    SW_CLEANUP(strv_fini) struct strv down = { 0 };
    const json_t *node;
    size_t i;

    json_array_foreach(nodes, i, node)
    {
        SW_CLEANUP(sw_free_ptr)
        char *name =
            sw_asprintf("%s (%.12s)", js_str(node, "Description.Hostname"), js_str(node, "ID"));

        if (js_is(node, "Status.State", "down"))
            strv_add(&down, name);
    }
    strv_add(
        out,
        "A machine that leaves and joins again replaces its former node, and keeps that node's "
        "labels and volumes");
    add_paragraph(
        "If the machine of one of these nodes has already joined again, the upgrade removes "
        "the former node",
        &down, out);
    strv_add(out,
             "A clone of a running machine of the cluster cannot join until it has a new identity. "
             "The refusal names the command");
}

/* ---- ports ---- */

static bool is_database_port(const json_t *port)
{
    return sw_host_ip_database((uint32_t)js_int(port, "TargetPort"),
                               js_is(port, "Protocol", "tcp")) != nullptr;
}

static bool has_address(const json_t *spec, const json_t *port)
{
    SW_CLEANUP(sw_free_ptr)
    char *key = sw_asprintf(SW_LABEL_HOST_IP ".%d", (int)js_int(port, "PublishedPort"));
    const json_t *labels = js_get(spec, "Labels");

    return *js_str(port, "HostIP") != '\0' || json_object_get(labels, key) != nullptr ||
           json_object_get(labels, SW_LABEL_HOST_IP) != nullptr;
}

/* Adds "SERVICE:PORT" for the other ports without an address, if @spec publishes that of a database. */
static void add_further_ports(const json_t *spec, struct strv *names)
{
    const json_t *ports = js_get(spec, "EndpointSpec.Ports");
    bool has_database = false;
    const json_t *port;
    size_t i;

    json_array_foreach(ports, i, port) has_database |= is_database_port(port);
    json_array_foreach(ports, i, port)
    {
        const int64_t published = js_int(port, "PublishedPort");
        SW_CLEANUP(sw_free_ptr)
        char *name = sw_asprintf("%s:%d", js_str(spec, "Name"),
                                 (int)(published != 0 ? published : js_int(port, "TargetPort")));

        if (has_database && !is_database_port(port) && !has_address(spec, port))
            strv_add(names, name);
    }
}

static void list_ports(const json_t *services, struct strv *out)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    const json_t *service;
    size_t i;

    json_array_foreach(services, i, service) add_further_ports(js_get(service, "Spec"), &names);
    add_paragraph(
        "A new service with the port of a database has all its ports on 127.0.0.1, unless they "
        "have "
        "an address. If these ports are public, they stay so, but the next deploy is refused until "
        "you set the label swarm.host-ip.PORT to * or 127.0.0.1",
        &names, out);
}

void notice_list(const json_t *nodes, const json_t *services, struct strv *out)
{
    list_machines(nodes, out);
    list_ports(services, out);
}
