/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/paths.h"

#include <string.h>

#include "common/base/macro.h"

enum port { PORT_MANAGER, PORT_PEER, PORT_DATA, PORT_COUNT };

/* Return: release with sw_free(); NULL if that port is not tested. */
static char *probe_of(const struct paths *p, const struct path_end *from, const struct path_end *to,
                      enum port port)
{
    const struct sw_ip_text address = sw_ip_text(to->address);

    if (from == to || to->address.len == 0 || (from->member && to->member) ||
        (!from->manager && !to->manager))
        return NULL;
    if (port == PORT_MANAGER)
        return to->manager ? cli_printf("%s/%u/tcp", address.s, to->port) : NULL;
    if (to->port != PATHS_MANAGER_PORT) /* swarmd may then move its other ports too */
        return NULL;
    if (port == PORT_PEER)
        return cli_printf("%s/%d/tcp", address.s, PATHS_PEER_PORT);
    /* A member listens on the data port, and does not answer unauthenticated packets. */
    if (to->member || p->separate_data_path)
        return NULL;
    return cli_printf("%s/%u/udp", address.s, p->data_port);
}

void paths_probes(const struct paths *p, size_t from, struct strv *probes)
{
    for (size_t to = 0; to < p->n; to++) {
        for (enum port port = 0; port < PORT_COUNT; port++) {
            char *probe = probe_of(p, &p->ends[from], &p->ends[to], port);

            if (probe != NULL)
                strv_take(probes, probe);
        }
    }
}

/* Machines in separate private networks can have the same address. Each then answers its own probe. */
static bool is_blocked(const struct path_end *from, const struct path_end *to, const char *probe)
{
    return strv_has(&from->blocked, probe) ||
           (sw_ip_equal(from->address, to->address) && from->port == to->port);
}

enum paths_result paths_describe(const struct paths *p, size_t to, struct sw_buf *text)
{
    const struct path_end *target = &p->ends[to];
    SW_CLEANUP(strv_fini) struct strv sources = { 0 };
    SW_CLEANUP(strv_fini) struct strv ports = { 0 };
    SW_CLEANUP(sw_free_ptr) char *list = NULL;
    bool join_fails = false;

    for (enum port port = 0; port < PORT_COUNT; port++) {
        for (size_t i = 0; i < p->n; i++) {
            const struct path_end *from = &p->ends[i];
            SW_CLEANUP(sw_free_ptr) char *probe = probe_of(p, from, target, port);

            if (probe == NULL || !is_blocked(from, target, probe))
                continue;
            join_fails |= port == PORT_MANAGER && (from->leader || target->leader);
            if (!strv_has(&ports, strchr(probe, '/') + 1))
                strv_add(&ports, strchr(probe, '/') + 1);
            if (!strv_has(&sources, from->name))
                strv_add(&sources, from->name);
        }
    }
    if (sources.n == 0)
        return PATHS_OPEN;
    list = strv_join(&ports, ", ");
    sw_buf_printf(text, "  %s of %s (%s), from %s", list, target->name,
                  sw_ip_text(target->address).s, sources.v[0]);
    if (sources.n > 1)
        sw_buf_printf(text, " and %zu more", sources.n - 1);
    sw_buf_putc(text, '\n');
    return join_fails ? PATHS_JOIN_FAILS : PATHS_PARTLY_OPEN;
}

void paths_print_rules(const struct paths *p, struct sw_buf *text)
{
    SW_CLEANUP(strv_fini) struct strv ports = { 0 };
    SW_CLEANUP(sw_free_ptr) char *list = NULL;

    for (size_t i = 0; i < p->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *port = cli_printf("%u/tcp", p->ends[i].port);

        if (p->ends[i].manager && !strv_has(&ports, port))
            strv_add(&ports, port);
    }
    list = strv_join(&ports, ", ");
    sw_buf_printf(text,
                  "In your provider's firewall or security group, allow:\n"
                  "  %s, %d/tcp, %u/udp between all machines of the swarm\n"
                  "  80/tcp, 443/tcp from anywhere, if they are to serve a site\n",
                  list, PATHS_PEER_PORT, p->data_port);
}

bool paths_is_public(struct sw_ip ip)
{
    static const char *const ranges[] = { "0.0.0.0/8",   "10.0.0.0/8",    "100.64.0.0/10",
                                          "127.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16",
                                          "::/127",      "fc00::/7" };
    struct sw_prefix range;

    for (size_t i = 0; i < SW_ARRAY_LEN(ranges); i++) {
        if (sw_prefix_parse(ranges[i], &range) && sw_prefix_has(range, ip))
            return false;
    }
    return ip.len > 0 && !sw_ip_is_link_local(ip);
}
