/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/target.h"

#include <stdio.h>
#include <string.h>

#include "common/base/ip.h"
#include "common/base/text.h"
#include "common/io/hostport.h"
#include "common/rules/host_ip.h"
#include "manager/api/metrics/cluster.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"

static bool is_loopback(struct sw_ip ip)
{
    return ip.len == 4 ? ip.b[0] == 127 : strcmp(sw_ip_text(ip).s, "::1") == 0;
}

/* The address comes from the node. It must not send Prometheus to a host name, or to the loopback
 * and link-local addresses of Prometheus' own machine. */
bool metrics_target_address(const Swarm__V1__Node *n, bool is_self, char out[METRICS_TARGET_MAX])
{
    struct sw_ip ip = { 0 };
    struct sw_hostport listener;
    struct sw_err ignored;

    if (n->description == NULL || n->description->metrics_addr[0] == '\0' ||
        sw_hostport_parse(n->description->metrics_addr, 0, &listener, &ignored) < 0 ||
        (listener.host[0] != '\0' && !sw_ip_parse(listener.host, &ip)))
        return false;
    if (sw_host_ip_is_unspecified(ip) && (n->status == NULL || !sw_ip_parse(n->status->addr, &ip)))
        return false;
    if (strncmp(sw_ip_text(ip).s, "::ffff:", 7) == 0 || sw_ip_is_link_local(ip) ||
        (is_loopback(ip) && !is_self))
        return false;
    (void)snprintf(out, METRICS_TARGET_MAX, ip.len == 16 ? "[%s]:%u" : "%s:%u", sw_ip_text(ip).s,
                   listener.port);
    return true;
}

/* Prometheus drops labels that begin with "__" after relabeling. A role or availability that changes
 * therefore does not start new series. */
json_t *metrics_target_json(const struct view_node *n, const char *address)
{
    char hostname[256];

    (void)snprintf(hostname, sizeof(hostname), "%s", node_hostname(n->n));
    sw_text_repair(hostname);
    return json_pack("{s:[s],s:{s:s,s:s,s:s,s:s}}", "targets", address, "labels", "hostname",
                     hostname, "__meta_swarm_node_id", n->o->id, "__meta_swarm_node_role",
                     node_role_name(n->n), "__meta_swarm_node_availability",
                     node_availability_name(n->n));
}
