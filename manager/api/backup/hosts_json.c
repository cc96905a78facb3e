/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/backup/hosts_json.h"

#include <string.h>

#include "common/rules/route.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/record.h"

static void add(json_t *hosts, const char *text, size_t len)
{
    if (len > 0)
        (void)json_array_append_new(hosts, json_stringn(text, len));
}

/* Many clusters have Traefik as their proxy, with rules such as Host(`registry.example.com`). */
static void add_traefik_hosts(json_t *hosts, const char *rule)
{
    static const char start[] = "Host(`";

    while ((rule = strstr(rule, start)) != NULL) {
        rule += strlen(start);
        add(hosts, rule, strcspn(rule, "`"));
    }
}

static void add_routes(json_t *hosts, const Swarm__V1__Annotations *service)
{
    struct sw_route route;
    struct sw_err ignored;

    for (size_t i = 0; i < service->n_labels; i++) {
        const Swarm__V1__Label *l = service->labels[i];

        if (sw_route_is_label(l->key) && sw_route_parse(l->value, &route, &ignored) == 0 &&
            !sw_route_has_any_host(&route))
            add(hosts, route.name, route.host_len);
        else if (strncmp(l->key, "traefik.", strlen("traefik.")) == 0)
            add_traefik_hosts(hosts, l->value);
    }
}

json_t *api_backup_hosts_json(const struct view *v)
{
    json_t *hosts = json_array();

    view_each_node(node, v)
    {
        add(hosts, view_node_name(node), strlen(view_node_name(node)));
        if (node->n->status != NULL)
            add(hosts, node->n->status->addr, strlen(node->n->status->addr));
    }
    resource_each(r, v, RESOURCE_FLOATING_ADDRESS)
    {
        add(hosts, r->name, strlen(r->name));
    }
    view_each_service(s, v)
    {
        add_routes(hosts, s->s->spec->annotations);
    }
    return hosts;
}
