/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/health.h"

#include "common/base/time.h"
#include "common/rules/https/health.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/https/settings.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"

/* ---- orders ---------------------------------------------------------------------------------- */

int64_t https_shutdown_delay_ns(const Swarm__V1__HttpsSettings *s)
{
    if (s->shutdown_delay_ns == NULL)
        return SW_SHUTDOWN_DELAY_DEFAULT_S * SW_NS_PER_S;
    return SW_MIN(SW_MAX(s->shutdown_delay_ns->value, 0), SW_SHUTDOWN_DELAY_MAX_S * SW_NS_PER_S);
}

static bool must_drain(const Swarm__V1__Node *n)
{
    return n != NULL && n->spec != NULL && (node_is_drained(n) || node_reboot_is_planned(n));
}

Swarm__V1__HttpsHealthOrder *https_health_order(const struct view *v, uint64_t node)
{
    const Swarm__V1__HttpsSettings *settings = https_settings(v);
    const struct view_service *proxy = settings != NULL ? https_proxy_service(v) : NULL;
    const struct view_node *n = view_node(v, node);
    Swarm__V1__HttpsHealthOrder *order;

    if (proxy == NULL || n == NULL)
        return NULL;
    order = pb_new(&swarm__v1__https_health_order__descriptor);
    order->service = proxy->o->key;
    order->node = node;
    order->drain = must_drain(n->n);
    order->shutdown_delay_ms = (uint32_t)(https_shutdown_delay_ns(settings) / SW_NS_PER_MS);
    order->interval_ms = https_check_interval_ms(v);
    for (size_t i = 0; i < settings->n_host_ips; i++)
        pb_add(&order->n_host_ips, &order->host_ips, sw_strdup(settings->host_ips[i]));
    return order;
}

static const Swarm__V1__HttpsSettings *settings_of(const Swarm__V1__Cluster *c)
{
    return c != NULL ? c->https : NULL;
}

enum https_health_scope https_health_scope(const struct view *v, const struct view_change *c)
{
    if (c->kind == VIEW_CLUSTER && !pb_equal(settings_of(c->before), settings_of(c->after)))
        return HTTPS_HEALTH_ALL_NODES;
    if (c->kind != VIEW_NODE || https_settings(v) == NULL)
        return HTTPS_HEALTH_NO_NODE;
    if (c->before == NULL && view_count(v, VIEW_NODE) % HTTPS_INTERVAL_NODES == 0)
        return HTTPS_HEALTH_ALL_NODES;
    return must_drain(c->before) != must_drain(c->after) ? HTTPS_HEALTH_THAT_NODE
                                                         : HTTPS_HEALTH_NO_NODE;
}

/* ---- what users are told --------------------------------------------------------------------- */

static struct https_ports unknown_ports(const Swarm__V1__Node *n)
{
    const Swarm__V1__HttpsHealth *h = n->description != NULL ? n->description->https_health : NULL;
    struct https_ports p = { .state = "unknown" };

    if (!node_is_ready(n))
        p.error = "the node is not ready";
    else
        p.error = h != NULL ? h->error : "";
    p.pending = p.error[0] == '\0';
    return p;
}

struct https_ports https_ports_of(const Swarm__V1__Node *n, bool has_proxy)
{
    const Swarm__V1__HttpsHealth__State state = https_node_health(n);
    struct https_ports p = { .state = "failing", .error = "" };

    if (state == HTTPS_HEALTH(UNKNOWN))
        return unknown_ports(n);
    if (state == HTTPS_HEALTH(FAILING))
        p.error = n->description->https_health->error;
    else if (state == HTTPS_HEALTH(NO_PROXY) || !has_proxy)
        p.error = "no proxy is running";
    else if (state == HTTPS_HEALTH(UNUSED))
        p.state = "unused";
    else
        p.state = state == HTTPS_HEALTH(DRAINING) ? "draining" : "serving";
    return p;
}

bool https_address_is_missing(const struct view *v)
{
    const Swarm__V1__HttpsSettings *s = https_settings(v);
    bool missing = false;

    if (s == NULL || s->n_host_ips == 0)
        return false;
    for (size_t i = 0; i < s->n_host_ips; i++) {
        if (resource_find(v, RESOURCE_FLOATING_ADDRESS, s->host_ips[i]) != NULL)
            return false;
    }
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (https_node_health(n) == HTTPS_HEALTH(UNUSED))
            missing = true;
        else if (n->status != NULL && n->status->state != SWARM__V1__NODE_STATE__NODE_DOWN)
            return false;
    }
    return missing;
}

char *https_health_problem(const struct view *v)
{
    const Swarm__V1__Node *failing = NULL;

    if (proxy_service_condition(v, 0).serving == 0) {
        SW_CLEANUP(sw_free_ptr) char *error = proxy_service_error(v, 0);

        return sw_asprintf("no proxy is running: %s",
                           error[0] != '\0' ? error : "see \"swarm https status\"");
    }
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;
        const Swarm__V1__HttpsHealth__State state = https_node_health(n);

        if (state == HTTPS_HEALTH(SERVING) || state == HTTPS_HEALTH(DRAINING))
            return NULL;
        if (state == HTTPS_HEALTH(FAILING) && failing == NULL)
            failing = n;
    }
    if (failing == NULL)
        return https_address_is_missing(v) ? sw_strdup(HTTPS_ADDRESS_MISSING) : NULL;
    return sw_asprintf("no node is known to serve ports 80 and 443; %s: %s", node_hostname(failing),
                       https_ports_of(failing, true).error);
}
