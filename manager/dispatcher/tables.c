/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/tables.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/rules/label.h"
#include "common/rules/service/update.h"
#include "common/rules/settings/settings.h"
#include "manager/dispatcher/assign.h"
#include "manager/dispatcher/hostname.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/names.h"
#include "manager/view/network/static_vip.h"
#include "manager/view/network/subnets.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/rollout.h"
#include "manager/view/stack/compose.h"
#include "manager/view/stack/state.h"
#include "manager/view/status.h"
#include "proto/pb.h"

bool tables_task_is_live(const Swarm__V1__Task *t)
{
    return t->node != 0 && t->status != NULL &&
           t->status->state >= SWARM__V1__TASK_STATE__TASK_ASSIGNED &&
           t->status->state <= SWARM__V1__TASK_STATE__TASK_RUNNING;
}

bool tables_task_serves(const Swarm__V1__Task *t)
{
    return t->status != NULL && t->status->state == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           !t->status->stopping && t->desired <= SWARM__V1__TASK_STATE__TASK_COMPLETE;
}

static bool task_is_starting(const Swarm__V1__Task *t)
{
    return status_current_state(t) == SWARM__V1__TASK_STATE__TASK_STARTING &&
           t->desired <= SWARM__V1__TASK_STATE__TASK_COMPLETE;
}

static bool listens_while_starting(const Swarm__V1__Task *t)
{
    return task_is_starting(t) && t->status->n_listening > 0;
}

bool tables_differ(const Swarm__V1__Task *before, const Swarm__V1__Task *after)
{
    if (before == NULL || after == NULL)
        return true;
    return tables_task_is_live(before) != tables_task_is_live(after) ||
           tables_task_serves(before) != tables_task_serves(after) ||
           task_is_starting(before) != task_is_starting(after) ||
           listens_while_starting(before) != listens_while_starting(after) ||
           assign_differs(before, after);
}

bool tables_node_takes_part(const struct view_node *n, const Swarm__V1__Network *net)
{
    if (net->spec != NULL && net->spec->ingress)
        return true;
    for (size_t i = 0; i < n->n->n_standalone_endpoints; i++) {
        if (n->n->standalone_endpoints[i]->network == net->meta->key)
            return true;
    }
    node_each_task(t, n)
    {
        if (!tables_task_is_live(t->t))
            continue;
        for (size_t i = 0; i < t->t->n_networks; i++) {
            if (t->t->networks[i]->network == net->meta->key)
                return true;
        }
    }
    return false;
}

static void copy_strings(size_t n, char *const *src, size_t *out_n, char ***out)
{
    for (size_t i = 0; i < n; i++)
        pb_add(out_n, out, sw_strdup(src[i]));
}

/* The only task of a service keeps its traffic for as long as it runs. */
static bool is_about_to_stop(const struct view_task *t)
{
    const Swarm__V1__ServiceSpec *spec = t->service != NULL ? t->service->s->spec : NULL;

    return t->node != NULL && node_reboot_is_stopping(t->node->n) && spec != NULL &&
           (!mode_is_replicated(spec) || spec->replicated->replicas > 1);
}

/* Adds the name that Compose gives the container of a replica: PROJECT-SERVICE-NUMBER. */
static void add_container_name(const Swarm__V1__ServiceSpec *spec, uint64_t slot, size_t *n,
                               char ***names)
{
    const char *stack =
        compose_applies(spec) ? view_label(spec->annotations, SW_LABEL_STACK) : NULL;

    if (stack != NULL && strlen(spec->annotations->name) > strlen(stack))
        pb_add(n, names,
               sw_asprintf("%s-%s-%llu", stack, spec->annotations->name + strlen(stack) + 1,
                           (unsigned long long)slot));
}

static bool is_network_of_stack(const Swarm__V1__Network *net, const Swarm__V1__ServiceSpec *spec)
{
    const char *stack = view_label(spec->annotations, SW_LABEL_STACK);
    const char *owner =
        net != NULL ? view_label(view_annotations(VIEW_NETWORK, net), SW_LABEL_STACK) : NULL;

    return stack != NULL && owner != NULL && strcmp(stack, owner) == 0;
}

/* Other stacks reach a starting task only if its own stack has no other way to reach it. */
static bool is_way_of_stack(const struct view *v, const struct view_task *t, uint64_t network)
{
    bool has_own = false;

    for (size_t i = 0; i < t->t->n_networks; i++)
        has_own |=
            is_network_of_stack(view_network(v, t->t->networks[i]->network), t->service->s->spec);
    return !has_own || is_network_of_stack(view_network(v, network), t->service->s->spec);
}

static uint32_t stop_s(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);

    if (status_wanted(t->t) || status_state(t->t) < SWARM__V1__TASK_STATE__TASK_STARTING ||
        view_task_is_away(t) || spec == nullptr)
        return 0;
    return (uint32_t)SW_MIN(status_longest_stop_ns(view_task_service(t), spec->container) /
                                SW_NS_PER_S,
                            SW_UPDATE_STOP_MAX_S);
}

Swarm__V1__NetworkEndpoint *tables_endpoint(const struct view *v, const struct view_task *t,
                                            const Swarm__V1__NetworkAttachment *at)
{
    Swarm__V1__NetworkEndpoint *e = pb_new(&swarm__v1__network_endpoint__descriptor);
    SW_CLEANUP(sw_free_ptr) char *hostname = NULL;
    char name[256];
    struct sw_err err;

    task_name(t, name, sizeof(name));
    e->task = t->o->key;
    e->service = t->t->service;
    e->node = t->t->node;
    e->addr = at->addr;
    e->serving = tables_task_serves(t->t) && !view_task_is_away(t) && !is_about_to_stop(t);
    e->starting = task_is_starting(t->t) && !view_task_is_away(t);
    e->stop_s = stop_s(t);
    e->awaits_ports = !e->serving && status_wanted(t->t) &&
                      (t->t->n_awaited_ports > 0 || t->t->status->n_listening > 0);
    if (hostname_of_task(t, &hostname, &err) == -ENOMEM)
        sw_out_of_memory();
    if (hostname != NULL && one_off_of(t->t) == NULL) /* it is the replica's name too */
        pb_set_string(&e->hostname, hostname);
    pb_set_string(&e->task_id, t->o->id);
    pb_set_string(&e->container_name, name);
    copy_strings(at->n_aliases, at->aliases, &e->n_aliases, &e->aliases);
    /* An attachment to the ingress network has no aliases, so clients from outside reach only healthy tasks. */
    if (at->n_aliases == 0 || t->service == NULL)
        return e;
    e->fallback =
        e->starting && compose_applies(t->service->s->spec) && is_way_of_stack(v, t, at->network);
    e->listens = e->fallback && listens_while_starting(t->t);
    if (mode_is_replicated(t->service->s->spec))
        add_container_name(t->service->s->spec, t->t->slot, &e->n_aliases, &e->aliases);
    return e;
}

static const Swarm__V1__NetworkAttachmentSpec *attachment_spec(const Swarm__V1__Service *s,
                                                               uint64_t network)
{
    const Swarm__V1__TaskSpec *spec = s->spec != NULL ? s->spec->task : NULL;

    for (size_t i = 0; spec != NULL && i < spec->n_networks; i++) {
        if (spec->networks[i]->network == network)
            return spec->networks[i];
    }
    return NULL;
}

static uint32_t vip_on(const Swarm__V1__Service *s, uint64_t network)
{
    for (size_t i = 0; s->endpoint != NULL && i < s->endpoint->n_vips; i++) {
        if (s->endpoint->vips[i]->network == network)
            return s->endpoint->vips[i]->addr;
    }
    return 0;
}

/* The stack's state covers the time from a failed update to the start of its withdrawal. */
bool tables_service_is_replacing(const struct view *v, const Swarm__V1__Service *s)
{
    if (s->stopped_ns != 0 || mode_is_job(s->spec) ||
        (!mode_is_global(s->spec) && mode_replicas(s->spec) == 0))
        return false;
    return rollout_is_active(s) || stack_is_replacing(v, s);
}

bool tables_service_attaches(const struct view *v, const Swarm__V1__Service *s, uint64_t network,
                             bool ingress)
{
    return attachment_spec(s, network) != NULL || vip_on(s, network) != 0 ||
           (ingress &&
            (s->n_routes > 0 || (s->spec->endpoint != NULL && s->spec->endpoint->routed)) &&
            tables_service_is_replacing(v, s));
}

Swarm__V1__NetworkService *tables_handover(const Swarm__V1__StackHandover *h)
{
    Swarm__V1__NetworkService *out = pb_new(&swarm__v1__network_service__descriptor);

    out->key = h->service;
    out->replacing = true;
    pb_set_string(&out->name, h->name);
    for (size_t i = 0; i < h->n_ports; i++)
        pb_add(&out->n_ports, &out->ports, pb_clone(h->ports[i]));
    return out;
}

Swarm__V1__NetworkService *tables_service(const struct view *v, const struct view_service *svc,
                                          uint64_t network, bool ingress)
{
    Swarm__V1__NetworkService *out = pb_new(&swarm__v1__network_service__descriptor);
    const Swarm__V1__NetworkAttachmentSpec *as = attachment_spec(svc->s, network);
    const Swarm__V1__Annotations *a = view_annotations(VIEW_SERVICE, svc->s);
    const char *stack = ingress ? NULL : view_label(a, SW_LABEL_STACK);
    const char *prefer_local = view_label(a, SW_LABEL_PREFER_LOCAL);

    pb_set_string(&out->name, a != NULL ? a->name : "");
    if (stack != NULL)
        pb_set_string(&out->stack, stack);
    if (stack != NULL && stack_find(v, stack) != NULL)
        pb_set_string(&out->project, stack_find(v, stack)->project);
    out->key = svc->o->key;
    out->vip = vip_on(svc->s, network);
    out->replacing = tables_service_is_replacing(v, svc->s);
    out->prefer_local = sw_setting_value(SW_LABEL_PREFER_LOCAL, prefer_local) != 0;
    if (as != NULL)
        copy_strings(as->n_aliases, as->aliases, &out->n_aliases, &out->aliases);
    /* Unlike the address of a task, the VIP stays valid for a client that has cached it. */
    if (as != NULL && mode_is_replicated(svc->s->spec) && mode_replicas(svc->s->spec) <= 1)
        add_container_name(svc->s->spec, 1, &out->n_aliases, &out->aliases);
    if (as != NULL && out->vip != 0) {
        const struct sw_ip vip6 = static_vip_on(svc->s->spec, view_network(v, network)).ip6;

        if (vip6.len != 0)
            pb_set_bytes(&out->vip6, vip6.b, vip6.len);
    }
    for (size_t i = 0; ingress && svc->s->endpoint != NULL && i < svc->s->endpoint->n_ports; i++) {
        const Swarm__V1__PortConfig *p = svc->s->endpoint->ports[i];

        if (p->mode == SWARM__V1__PORT_CONFIG__MODE__INGRESS && p->published != 0)
            pb_add(&out->n_ports, &out->ports, pb_clone(p));
    }
    return out;
}

static const Swarm__V1__StandaloneEndpoint *
standalone_of(const Swarm__V1__Node *n, const Swarm__V1__StandaloneEndpointAddr *a)
{
    for (size_t i = 0; n->description != NULL && i < n->description->n_standalone_endpoints; i++) {
        const Swarm__V1__StandaloneEndpoint *g = n->description->standalone_endpoints[i];

        if (strcmp(g->container_id, a->container_id) == 0 && strcmp(g->network, a->asked) == 0)
            return g;
    }
    return NULL;
}

Swarm__V1__NetworkEndpoint *tables_standalone_endpoint(const struct view_node *n,
                                                       const Swarm__V1__StandaloneEndpointAddr *a)
{
    Swarm__V1__NetworkEndpoint *e;
    const Swarm__V1__StandaloneEndpoint *g = standalone_of(n->n, a);

    if (g == NULL || g->container_id[0] == '\0') /* nodes refuse a table with an empty ID */
        return NULL;
    e = pb_new(&swarm__v1__network_endpoint__descriptor);
    pb_set_string(&e->task_id, g->container_id);
    pb_set_string(&e->container_name, g->container_name);
    pb_set_string(&e->hostname, g->hostname);
    copy_strings(g->n_aliases, g->aliases, &e->n_aliases, &e->aliases);
    e->node = n->o->key;
    e->addr = a->addr;
    e->serving = !node_is_down(n->n);
    return e;
}

Swarm__V1__NetworkNode *tables_node(const struct view_node *n, uint64_t network)
{
    Swarm__V1__NetworkNode *out = pb_new(&swarm__v1__network_node__descriptor);

    pb_set_string(&out->data_addr, n->n->description->data_addr);
    out->key = n->o->key;
    out->data_port = n->n->description->data_port;
    out->down = node_is_down(n->n);
    out->ipv6 = n->n->description->ipv6;
    for (size_t i = 0; i < n->n->n_network_addrs; i++) {
        if (n->n->network_addrs[i]->network == network)
            out->addr = n->n->network_addrs[i]->addr;
    }
    return out;
}

Swarm__V1__NetworkTable *tables_settings(const struct view *v, const Swarm__V1__Network *net)
{
    Swarm__V1__NetworkTable *tab = pb_new(&swarm__v1__network_table__descriptor);
    const struct view_object *o = view_object(v, net->meta->key);
    struct sw_prefix subnet6 = network_subnet6(net);

    tab->key = net->meta->key;
    tab->subnet = net->subnet;
    tab->subnet_len = net->subnet_len;
    tab->gateway = net->gateway;
    tab->vni = net->vni;
    tab->encrypted = net->spec != NULL && net->spec->encrypted;
    tab->internal = net->spec != NULL && net->spec->internal;
    tab->ingress = net->spec != NULL && net->spec->ingress;
    tab->mtu = net->spec != NULL ? net->spec->mtu : 0;
    for (size_t i = 0; i < net->n_more_subnets; i++)
        pb_add(&tab->n_more_subnets, &tab->more_subnets, pb_clone(net->more_subnets[i]));
    if (subnet6.ip.len != 0)
        pb_set_string(&tab->subnet6, sw_prefix_text(subnet6).s);
    pb_set_string(&tab->id, o->id);
    pb_set_string(&tab->name, net->spec != NULL && net->spec->annotations != NULL
                                  ? net->spec->annotations->name
                                  : "");
    return tab;
}

bool tables_node_has_keys(const Swarm__V1__Node *n)
{
    return n->n_data_keys > 0 && n->description != NULL && n->certificate != NULL;
}

Swarm__V1__DataPeer *tables_peer(const struct view_node *n)
{
    Swarm__V1__DataPeer *p = pb_new(&swarm__v1__data_peer__descriptor);
    const Swarm__V1__Node *node = n->n;
    char hostname[HOST_NAME_MAX + 1]; /* the node chose it, and every other node gets it */

    (void)snprintf(hostname, sizeof(hostname), "%.*s", HOST_NAME_MAX, node->description->hostname);
    pb_set_string(&p->hostname, hostname);
    pb_set_bytes(&p->node_id, node->meta->id.data, node->meta->id.len);
    pb_set_bytes(&p->public_key, node->certificate->public_key.data,
                 node->certificate->public_key.len);
    pb_set_string(&p->data_addr, node->description->data_addr);
    p->node = n->o->key;
    p->data_port = node->description->data_port;
    p->ready = !node_is_down(node);
    p->workers = node->description->data_workers;
    for (size_t i = 0; i < node->n_data_keys; i++)
        pb_add(&p->n_keys, &p->keys, pb_clone(node->data_keys[i]));
    return p;
}

Swarm__V1__DataPlaneKeys *tables_epochs(const struct view *v)
{
    Swarm__V1__DataPlaneKeys *k = pb_new(&swarm__v1__data_plane_keys__descriptor);
    const Swarm__V1__Cluster *c = view_cluster(v);

    for (size_t i = 0; c != NULL && i < c->n_epochs; i++) {
        pb_add(&k->n_epochs, &k->epochs, pb_clone(c->epochs[i]));
        if (i == 0 || c->epochs[i]->send_ns != 0)
            k->send_epoch = c->epochs[i]->epoch;
    }
    return k;
}
