/* SPDX-License-Identifier: Apache-2.0
 * kern.c - lifecycle, tables, sweep. Containers are in attach.c.
 *
 * A change goes into the network's index first. Then the links and entries of every network are
 * updated, then the rules of the node's and the overlay namespace. What fails is marked dirty and is
 * later rebuilt from the index, so that nothing depends on how far it had got.
 *
 * Only a new container and a repair read the complete lists of an index. These costs of a change
 * also grow with the network:
 *
 * - The index lists all backends of a changed service, although only the changed ones reach the
 *   kernel.
 * - Deleting the connections to a removed backend walks the kernel's conntrack table (flush.c).
 * - When a round-robin chain is added, the kernel validates all others of its table.
 *
 * The nftables tables, by namespace:
 *
 *   node       ip swarm                          model/rules_node.c
 *              ip6 swarm                         model/rules_mesh.c
 *              ip6 swarm_local                   ip6_rules.c
 *              inet swarm_vxlan                  guard.c
 *              inet swarm_pass                   failclosed.c
 *              netdev swarm_handover_<address>   address/handover.c
 *   overlay    netdev swarm_refuse_<key>         refuse.c; or else bridge swarm_refuse
 *              bridge swarm_ports                antispoof.c
 *              bridge swarm_flood                flood.c
 *              bridge, ip and ip6 swarm_vips     model/rules_vip.c
 *              bridge swarm_mesh                 model/rules_mesh.c
 *   container  ip, ip6 and netdev swarm          model/rules_task.c
 *              ip swarm_dns, inet swarm_zones    model/rules_task.c
 *              ip6 swarm_proxy                   proxy.c
 *              inet swarm_https                  model/rules_https.c; only in the HTTPS proxy
 *
 * A node in a user namespace cannot load eBPF programs, and recent kernels do not let its
 * nftables rules write to packets. It uses these alternatives on every kernel. Other nodes need
 * not know about them.
 *
 * - For the replies of VIPs, the bridge is in promiscuous mode, so every frame is cloned
 *   (model/rules_vip.c).
 * - swarm-netd restores the source MAC of a VIP's client, with one lookup per frame. Unencrypted
 *   networks do not check it.
 * - Each published task has a route for each node, so a new node visits those tasks
 *   (routing/return_routes.h).
 * - No frames are redirected past the ingress bridge.
 * - The fail-closed filter is classic BPF. A flush of the ruleset does not stop routing, and
 *   swarmd warns of that. */
#include "agent/net/kernel/kern.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/net/kernel/ip6.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netd/netd_open.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/routing/return_routes.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"
#include "common/log/log.h"

#define KERN_MTU_DEFAULT 1500
#define KERN_MTU_MAX     9000 /* loopback's MTU of 65536 is too large for a veth pair */

int kern_nft(struct kern *k, struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    int r;

    if (text->len == 0 && !sw_buf_failed(text))
        return 0;
    r = nft_run(c, text, err);
    k->nft_runs++;
    k->nft_failures += r < 0;
    return r;
}

int kern_nft_here(struct kern *k, const struct sw_buf *text, struct sw_err *err)
{
    SW_CLEANUP(nft_close_ptr) struct nft_ctx *c = nft_open();

    return kern_nft(k, c, text, err);
}

int kern_new(struct kern **out, const struct kern_options *o, struct sw_err *err)
{
    struct kern *k = sw_calloc(1, sizeof(*k));
    int r;

    k->overlay = -1;
    k->home = -1;
    k->probe_socket = -1;
    sw_list_init(&k->resets);
    failclosed_init(k);
    k->defaults = o->defaults;
    k->node_dirty = true;
    k->drop_link_local = o->drop_link_local;
    k->state_dir = sw_strdup(o->state_dir);
    k->nft = nft_open();
    r = k->nft == NULL ? sw_err_set(err, -ENOMEM, "node network") : 0;
    if (r == 0)
        r = k->home = ns_open_self(err);
    if (r >= 0)
        r = nlk_open(&k->node, NETLINK_ROUTE, err);
    if (r == 0)
        r = egress_init(k, o, err);
    if (r < 0) {
        kern_free(k);
        return sw_err_wrap(err, "node network");
    }
    ip6_init(k);
    listeners_load(k);
    *out = k;
    return 0;
}

static void kern_net_free(struct kern *k, struct kern_net *n)
{
    sw_map_del(&k->nets, n->key);
    if (k->mesh == n)
        k->mesh = NULL;
    k->guard_stale = k->guard_stale || (n->t != NULL && n->t->local == NULL && !n->t->encrypted);
    flood_forget(n);
    refuse_forget(n);
    mesh_redirect_free(n->redirect);
    table_index_free(n->index);
    table_free(n->t);
    sw_free(n);
}

/* Leaves the namespace as it is. */
static void kern_overlay_close(struct kern *k)
{
    nft_close(sw_steal(k->overlay_nft));
    nlk_close(&k->over);
    sw_close_ptr(&k->overlay);
    k->antispoof = (struct kern_antispoof){ 0 };
    rules_balancers_fini(&k->vips.balancers);
    k->vips.installed = k->mesh_rules.isolation_installed = false;
}

void kern_free(struct kern *k)
{
    struct kern_cont *c;
    struct kern_net *n;
    size_t it = 0;

    if (k == NULL)
        return;
    while ((c = sw_map_next(&k->conts, &it)) != NULL)
        kern_cont_free(c);
    for (it = 0; (n = sw_map_next(&k->nets, &it)) != NULL;)
        kern_net_free(k, n);
    sw_map_fini(&k->conts);
    sw_strs_fini(&k->detached);
    sw_map_fini(&k->nets);
    nft_close(k->nft);
    kern_overlay_close(k);
    rules_balancers_fini(&k->mesh_rules.balancers);
    failclosed_fini(k);
    listeners_fini(&k->listeners);
    reset_forget(k);
    nlk_close(&k->node);
    sw_close_ptr(&k->home);
    sw_free(k->state_dir);
    guard_fini(k);
    sw_map_fini(&k->silent);
    sw_map_fini(&k->silent_plain);
    sw_free(k->foreign);
    sw_free(k->replication.links);
    sw_free(k);
}

/* ----------------------------------------------------------------------------------- identity */

struct underlay_find {
    const struct sw_ip *ip;
    int index;
    uint32_t mtu;
};

static void underlay_addr(void *arg, int index, const struct sw_ip *ip, uint8_t prefix_len)
{
    struct underlay_find *f = arg;

    (void)prefix_len;
    if (sw_ip_equal(*ip, *f->ip))
        f->index = index;
}

static void underlay_link(void *arg, const struct link_info *l)
{
    struct underlay_find *f = arg;

    if (l->index == f->index)
        f->mtu = SW_MIN(l->mtu, KERN_MTU_MAX);
}

int kern_identity(struct kern *k, uint64_t node_key, const struct sw_ip *addr, uint16_t port,
                  struct sw_err *err)
{
    struct underlay_find f = { addr, 0, KERN_MTU_DEFAULT };
    int r = link_addr_list(&k->node, underlay_addr, &f, err);

    if (r == 0 && f.index != 0)
        r = link_list(&k->node, underlay_link, &f, err);
    if (r < 0)
        return r;
    if (f.index == 0)
        log_warn("data path address is none of this node's: assuming mtu=%u", f.mtu);
    k->node_key = node_key;
    k->data_addr = *addr;
    k->data_addr_here = f.index != 0;
    k->data_port = port != 0 ? port : NET_DATA_PORT;
    k->underlay_mtu = f.mtu;
    return 0;
}

/* ------------------------------------------------------------------------------------- tables */

struct kern_net *kern_net_find(const struct kern *k, uint64_t key)
{
    return sw_map_get(&k->nets, key);
}

static struct kern_net *kern_net_get(struct kern *k, uint64_t key)
{
    struct kern_net *n = kern_net_find(k, key);

    if (n == NULL) {
        n = sw_calloc(1, sizeof(*n));
        sw_map_set(&k->nets, key, n);
        n->key = key;
        refuse_forget(n);
        n->dirty = true;
    }
    n->gone = false;
    return n;
}

/* Remember the first failure of several steps that are all tried. */
static void kern_note(int r, const struct sw_err *one, int *first, struct sw_err *err)
{
    if (r < 0 && *first == 0) {
        *first = r;
        *err = *one;
    }
}

static void kern_apply_links(struct kern *k, struct kern_net *n, const struct table *old,
                             const struct table *t, int *first, struct sw_err *err)
{
    struct sw_err one;
    uint32_t mtu = n->mtu;
    uint32_t own = n->t != NULL ? n->t->own_addr : 0;
    size_t n_more = n->t != NULL ? n->t->n_more : 0;
    bool was_dirty = n->dirty; /* then the leg may not match n->t */
    int r = t->local != NULL ? local_apply(k, n, t, &one)
            : t->encrypted || k->guard != NULL
                ? overlay_apply(k, n, old, t, &one)
                : sw_err_set(&one, SW_E_UNAVAILABLE, "network %llu: not without its rules",
                             (unsigned long long)n->key);

    mesh_redirect_remove_remotes(n, t);
    n->dirty = n->dirty || r < 0;
    n->has_ip6 = ip6_is_usable(k, t, n->mtu);

    kern_note(r, &one, first, err);
    if (r < 0 || !t->ingress)
        return;
    /* The rules have not followed the changes of a network that was not the mesh. */
    k->node_dirty = k->node_dirty || (k->mesh != n && (old != NULL || n->t != NULL));
    k->mesh = n;
    if (!was_dirty && n->has_leg && own == t->own_addr && n_more == t->n_more && mtu == n->mtu)
        return;
    kern_note(mesh_leg(k, n, t, &one), &one, first, err);
    if (n->has_leg)
        mesh_redirect_add_gateway(k, n, t->own_addr);
}

/* Whether a failure of the IPv6 rules is an error: during a repair (@n is 0), or if one of the
 * networks has IPv6. */
static bool kern_needs_ip6(const struct inside_delta *d, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (d[i].new->local != NULL && d[i].new->subnet6.ip.len != 0)
            return true;
    return n == 0;
}

static int kern_apply_deltas(struct kern *k, struct inside_delta *d, size_t n, struct sw_err *err)
{
    const struct inside_delta *mesh = k->mesh != NULL ? inside_delta_of(d, n, k->mesh) : NULL;
    bool anew = !k->node_hold && k->node_dirty;
    struct sw_err one;
    int first = 0;

    if (anew)
        kern_note(mesh_rules(k, NULL, NULL, &one), &one, &first, err);
    else if (!k->node_hold && mesh != NULL)
        kern_note(mesh_rules(k, mesh->old, mesh->new, &one), &one, &first, err);
    if (local_rules6(k, &one) < 0 && kern_needs_ip6(d, n))
        kern_note(one.code, &one, &first, err);
    kern_note(failclosed_update(k, &one), &one, &first, err);
    kern_note(mesh_forward_ip6(k, &one), &one, &first, err);
    if (mesh != NULL && sw_in_user_ns())
        kern_note(return_routes_update(k, mesh, &one), &one, &first, err);
    kern_note(mesh_isolate(k, mesh, &one), &one, &first, err);
    kern_note(vip_update(k, d, n, &one), &one, &first, err);
    flush_conntrack(k, d, n);
    if (anew && !k->node_dirty)
        flush_published(k);
    return first;
}

/* Mark everything that depends on the entries of @n for rebuilding. */
static void kern_net_distrust(struct kern *k, struct kern_net *n)
{
    n->dirty = true;
    k->guard_stale = true;
    k->node_dirty = k->node_dirty || n == k->mesh;
    k->vips.installed = k->mesh_rules.isolation_installed = false;
}

/* Replace the index of a network, which may be new, by the complete copy @diff. */
static int kern_index_replace(struct kern *k, const Swarm__V1__NetworkTableDiff *diff,
                              struct inside_delta *out, struct sw_err *err)
{
    struct table_index *index;
    struct kern_net *n = kern_net_find(k, diff->key);
    const struct sw_map *silent = diff->settings->encrypted ? &k->silent : &k->silent_plain;

    if (table_index_new(&index, diff, k->node_key, silent, err) < 0)
        return err->code;
    out->old = n != NULL ? table_index_view(n->index, TABLE_ALL) : NULL;
    out->new = table_index_view(index, TABLE_ALL);
    out->net = n = kern_net_get(k, diff->key);
    if (n->needs_copy)
        kern_net_distrust(k, n);
    n->needs_copy = false;
    table_index_free(n->index);
    n->index = index;
    return 0;
}

static int kern_index_change(struct kern *k, const Swarm__V1__NetworkTableDiff *diff,
                             struct inside_delta *out, struct sw_err *err)
{
    struct kern_net *n = kern_net_find(k, diff->key);
    int r = 0;

    out->net = n;
    if (diff->complete)
        r = kern_index_replace(k, diff, out, err);
    else if (n == NULL || n->needs_copy)
        r = sw_err_set(err, SW_E_CONFLICT, "network %llu needs a complete copy of its table",
                       (unsigned long long)diff->key);
    else
        table_index_change(n->index, diff, &out->old, &out->new);
    if (r < 0 && n != NULL)
        n->needs_copy = true;
    return r;
}

/* Put the changes @d, which the indexes contain already, into the kernel. Takes their tables. */
static void kern_commit(struct kern *k, struct inside_delta *d, size_t n, int *first,
                        struct sw_err *err)
{
    struct sw_err one;

    kern_note(guard_apply(k, d, n, &one), &one, first, err);
    for (size_t i = 0; i < n; i++) {
        struct kern_net *net = d[i].net;

        if (d[i].new->ingress)
            listeners_follow(k, &d[i]);
        kern_apply_links(k, net, d[i].old, d[i].new, first, err);
        if (net->t == NULL && d[i].new->local != NULL)
            local_admit(k, d[i].new, true);
        table_free(net->t);
        net->t = d[i].new;
        if (d[i].old == NULL && net_has_own_link(net) && !k->node_hold)
            kern_firewall_link(net->t->local->link, true);
    }
    if (n > 0 || k->node_dirty)
        kern_note(kern_apply_deltas(k, d, n, &one), &one, first, err);
    for (size_t i = 0; i < n; i++) {
        table_free(d[i].old);
        table_drop_lists(d[i].new);
    }
}

int kern_apply(struct kern *k, Swarm__V1__NetworkTableDiff *const *diffs, size_t n,
               struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct inside_delta *d = sw_calloc(n + 1, sizeof(*d));
    struct sw_err one;
    size_t n_d = 0;
    int first = 0;

    for (size_t i = 0; i < n; i++) {
        int r = kern_index_change(k, diffs[i], &d[n_d], &one);

        kern_note(r, &one, &first, err);
        n_d += r == 0;
    }
    kern_commit(k, d, n_d, &first, err);
    return first;
}

void kern_net_needs_copy(struct kern *k, uint64_t key)
{
    struct kern_net *n = kern_net_find(k, key);

    if (n != NULL)
        n->needs_copy = true;
}

int kern_silence(struct kern *k, const uint64_t *nodes, const enum kern_reach *reach, size_t n,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct inside_delta *d = sw_calloc(k->nets.len + 1, sizeof(*d));
    struct kern_net *net;
    size_t n_d = 0;
    int first = 0;

    for (size_t i = 0; i < n; i++) {
        (void)sw_map_del(&k->silent, nodes[i]);
        (void)sw_map_del(&k->silent_plain, nodes[i]);
        if (reach[i] != KERN_REACHABLE)
            sw_map_set(&k->silent, nodes[i], k);
        if (reach[i] == KERN_SILENT)
            sw_map_set(&k->silent_plain, nodes[i], k);
    }
    for (size_t it = 0; (net = sw_map_next(&k->nets, &it)) != NULL;) {
        if (net->gone || net->needs_copy)
            continue;
        table_index_silence(net->index, nodes, n, &d[n_d].old, &d[n_d].new);
        if (d[n_d].new != NULL)
            d[n_d++].net = net;
    }
    if (n_d > 0)
        kern_commit(k, d, n_d, &first, err);
    return first;
}

/* Remove the rules that admitted a deleted network's nodes and interface. A step that fails does
 * not prevent the others. */
static void kern_rules_after_remove(struct kern *k)
{
    struct sw_err one;
    struct sw_err err;
    int first = 0;

    kern_note(guard_apply(k, NULL, 0, &one), &one, &first, &err);
    kern_note(local_rules6(k, &one), &one, &first, &err);
    kern_note(failclosed_update(k, &one), &one, &first, &err);
    if (first < 0)
        log_warn("cannot remove the rules of a network error=%s", err.msg);
}

int kern_remove(struct kern *k, uint64_t key, struct sw_err *err)
{
    struct kern_net *n = kern_net_find(k, key);
    int r = 0;

    if (n == NULL)
        return 0;
    n->gone = true;
    if (key == k->listeners.network)
        listeners_clear(k);
    if (n->t != NULL && n->t->local != NULL) {
        local_admit(k, n->t, false);
        if (net_has_own_link(n))
            kern_firewall_link(n->t->local->link, false);
    }
    if (n == k->mesh) {
        SW_CLEANUP(table_free_ptr) struct table *all = table_index_view(n->index, TABLE_SERVICES);

        k->mesh = NULL;
        k->mesh_rules.isolation_installed = false;
        r = mesh_rules(k, all, NULL, err);
        mesh_leg_delete(k, n);
        k->node_dirty = true; /* should it come back, its old table is no base for a difference */
    }
    if (n->users == 0) {
        overlay_delete(k, n);
        kern_net_free(k, n);
    }
    kern_rules_after_remove(k);
    return r;
}

void kern_net_release(struct kern *k, struct kern_net *n)
{
    if (--n->users > 0 || !n->gone)
        return;
    overlay_delete(k, n);
    kern_net_free(k, n);
}

static int repair_container_rules(struct kern *k, struct sw_err *err)
{
    int r = antispoof_build(k, err);

    if (r == 0 && k->container_rules_failed)
        r = probe_container_rules(k, err);
    k->container_rules_failed = r < 0;
    return r;
}

int kern_repair(struct kern *k, struct sw_err *err)
{
    struct sw_err one;
    struct kern_net *n;
    size_t it = 0;
    int first = 0;

    kern_note(guard_apply(k, NULL, 0, &one), &one, &first, err);
    while ((n = sw_map_next(&k->nets, &it)) != NULL) {
        if (n->gone || n->t == NULL)
            continue;
        if (n->dirty || (n->t->ingress && n->t->own_addr != 0 && !n->has_leg))
            kern_apply_links(k, n, NULL, n->t, &first, err);
    }
    kern_note(kern_apply_deltas(k, NULL, 0, &one), &one, &first, err);
    if (!k->node_hold)
        kern_note(inside_repair(k, &one), &one, &first, err);
    kern_note(repair_container_rules(k, &one), &one, &first, err);
    return first;
}

void kern_hold(struct kern *k)
{
    k->node_hold = true;
}

int kern_release(struct kern *k, struct sw_err *err)
{
    k->node_hold = false;
    if (k->guard != NULL && ruleset_check_is_missing(k, KERN_RULES_VXLAN))
        guard_forget(k);
    kern_firewall(k, true);
    return kern_repair(k, err);
}

/* -------------------------------------------------------------------------------------- sweep */

struct sweep {
    struct kern *k;
    bool overlay;
    bool networks;
    struct sw_buf gone; /* array of struct link_info */
};

static bool sweep_container_known(const struct kern *k, const char *name)
{
    char have[NET_IFNAME_MAX];
    struct kern_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&k->conts, &it)) != NULL) {
        name_of_port(have, c->id, 0);
        if (c->egress_addr != 0 && strcmp(have, name) == 0)
            return true;
        for (size_t i = 0; i < c->n_ports; i++) {
            name_of_port(have, c->id, c->ports[i].net->key);
            if (strcmp(have, name) == 0)
                return true;
        }
    }
    return false;
}

static bool sweep_network_known(const struct kern *k, const char *name)
{
    char have[NET_IFNAME_MAX];
    struct kern_net *n;
    size_t it = 0;

    while ((n = sw_map_next(&k->nets, &it)) != NULL) {
        name_of_net(have, name[2], n->key);
        if (strcmp(have, name) == 0)
            return true;
    }
    return false;
}

static void sweep_link(void *arg, const struct link_info *l)
{
    struct sweep *s = arg;
    bool gone = false;

    if (!s->overlay)
        gone = strcmp(l->kind, "veth") == 0 && name_is_egress(l->name) &&
               !sweep_container_known(s->k, l->name);
    else if (name_is_container(l->name))
        gone = !sweep_container_known(s->k, l->name);
    else if ((s->networks || l->name[2] == 'b' || l->name[2] == 'l') &&
             strncmp(l->name, "sw", 2) == 0) /* local networks are already known at startup */
        gone = !sweep_network_known(s->k, l->name);
    if (gone) {
        log_info("removing left-over link name=%s", l->name);
        sw_buf_add(&s->gone, l, sizeof(*l));
    }
}

/* The kernel keeps the rules that refer to a deleted link. */
static void sweep_rules(struct kern *k, const struct link_info *l)
{
    if (strncmp(l->name, "swB", 3) == 0)
        vip_delete_routing(k, l->index);
    else if (strncmp(l->name, "swR", 3) == 0)
        refuse_delete_rules(k, name_net_key(l->name));
}

static int sweep_ns(struct kern *k, struct nlk *nl, bool overlay, bool networks, struct sw_err *err)
{
    struct sweep s = { k, overlay, networks, SW_BUF_INIT };
    int r = link_list(nl, sweep_link, &s, err);
    const struct link_info *gone = (const void *)s.gone.data;
    size_t n = r == 0 ? s.gone.len / sizeof(*gone) : 0;

    for (size_t i = 0; overlay && i < n; i++)
        sweep_rules(k, &gone[i]);
    for (size_t i = 0; i < n; i++)
        link_del(nl, gone[i].index);
    sw_buf_fini(&s.gone);
    return r == 0 ? nlk_commit(nl, err) : r;
}

/* An earlier swarmd may have left the overlay namespace behind even if no network is known now. */
static bool overlay_is_pinned(const struct kern *k)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/netns/overlay", k->state_dir);

    return access(path, F_OK) == 0;
}

int kern_sweep(struct kern *k, bool networks, struct sw_err *err)
{
    int r = sweep_ns(k, &k->node, false, false, err);

    if (r == 0 && k->overlay < 0 && overlay_is_pinned(k))
        r = overlay_ns(k, err);

    if (r == 0 && k->overlay >= 0)
        r = sweep_ns(k, &k->over, true, networks, err);
    if (r == 0 && networks)
        r = guard_sweep(k, err);
    if (r == 0 && networks && k->mesh == NULL)
        r = kern_routing_check(k, err);
    return r < 0 ? sw_err_wrap(err, "remove left-over links") : 0;
}

/* --------------------------------------------------------------------------------------- rest */

int kern_taps(struct kern *k, uint64_t key, size_t n, int *fds, struct sw_err *err)
{
    char name[NET_IFNAME_MAX];
    struct kern_net *net = kern_net_find(k, key);
    int r;

    if (net == NULL || net->uplink == 0 || !net->t->encrypted)
        return sw_err_set(err, SW_E_NOT_FOUND, "network %llu has no TAP", (unsigned long long)key);
    name_of_net(name, 'T', key);
    r = ns_enter(k->overlay, err);
    if (r < 0)
        return r;
    r = netd_tap_open(name, n, fds, err);
    ns_leave(k->home);
    if (r == 0)
        link_settle(&k->over, name);
    return r;
}

int kern_purge(struct kern *k, bool egress_too, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/netns/overlay", k->state_dir);
    struct sw_err one;
    struct kern_net *n;
    size_t it = 0;
    int first = 0;
    bool local = false; /* local networks are kept, and so is the overlay namespace */

    kern_cont_forget(k, egress_too);
    while ((n = sw_map_next(&k->nets, &it)) != NULL) {
        if (n->t != NULL && n->t->local != NULL && !egress_too) {
            local = true;
            continue;
        }
        n->users = 0;
        kern_note(kern_remove(k, n->key, &one), &one, &first, err);
    }
    kern_note(kern_sweep(k, true, &one), &one, &first, err);
    if (egress_too) {
        bool ip6_table = k->has_ip6_table || (k->forwarding.record & FORWARDING_IP6);

        kern_note(forwarding_restore(k, &one), &one, &first, err);
        kern_firewall(k, false);
        kern_note(link_remove(&k->node, NET_BRIDGE_NAME, &one), &one, &first, err);
        sw_buf_puts(&b, "add table ip swarm\ndelete table ip swarm\n");
        if (k->ip6_in_kernel)
            sw_buf_puts(&b, "add table ip6 swarm\ndelete table ip6 swarm\n");
        if (ip6_table)
            sw_buf_puts(&b, "add table ip6 swarm_local\ndelete table ip6 swarm_local\n");
        rules_guard(&b, 0, NULL, 0);
        sw_buf_puts(&b, FAILCLOSED_EMPTY);
        kern_note(kern_nft(k, k->nft, &b, &one), &one, &first, err);
    }
    k->node_key = 0;
    reset_forget(k);
    sw_map_fini(&k->silent);
    sw_map_fini(&k->silent_plain);
    if (local)
        return first;
    kern_overlay_close(k);
    ns_unpin(path);
    return first;
}
