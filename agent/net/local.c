/* SPDX-License-Identifier: Apache-2.0
 * local.c - creates, finds and removes local networks on the event loop, and builds their DNS
 * tables. */
#include "agent/net/local.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/host_routes.h"
#include "agent/net/net_priv.h"
#include "agent/net/table_journal.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define KEY_LOCAL    ((uint64_t)1 << 61) /* set in local keys; the managers' keys are small */
#define ID_BYTES     32
#define SHORT_ID_LEN 12

/* ---- finding --------------------------------------------------------------------------------- */

struct search {
    const char *what;
    const Swarm__V1__NetworkTable *by_id, *by_name, *by_prefix;
    size_t n_prefixes;
};

static void search_visit(void *arg, const Swarm__V1__NetworkTable *t)
{
    struct search *s = arg;

    if (t->ingress)
        return;
    if (strcmp(t->id, s->what) == 0)
        s->by_id = t;
    if (strcmp(t->name, s->what) == 0 && (s->by_name == NULL || t->local != NULL))
        s->by_name = t;
    if (s->what[0] != '\0' && strncmp(t->id, s->what, strlen(s->what)) == 0)
        s->by_prefix = s->n_prefixes++ == 0 ? t : NULL;
}

const Swarm__V1__NetworkTable *net_table_find(const struct net *net, const char *what)
{
    struct search s = { .what = what };

    net_tables(net, search_visit, &s);
    if (s.by_id != NULL)
        return s.by_id;
    return s.by_name != NULL ? s.by_name : s.by_prefix;
}

const Swarm__V1__NetworkTable *net_local_find(const struct net *net, const char *what)
{
    const Swarm__V1__NetworkTable *t = net_table_find(net, what);

    return t != NULL && t->local != NULL ? t : NULL;
}

int net_local_resolve(struct net *net, struct net_attach *a, struct sw_err *err)
{
    struct net_attachment *at = (struct net_attachment *)(uintptr_t)a->attachments;

    for (size_t i = 0; i < a->n_attachments; i++) {
        const Swarm__V1__NetworkTable *t;

        if (at[i].local != NULL &&
            net_instance_get(net, sw_steal(at[i].local), &at[i].network, err) < 0)
            return err->code;
        if (at[i].network != 0 || at[i].name == NULL)
            continue;
        at[i].requested_addr = at[i].addr;
        t = net_local_find(net, at[i].name);
        if (t == NULL && net->data_addr != NULL)
            continue; /* it may be an overlay network that the managers know */
        if (t == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "network %s not found", at[i].name);
        if (t->local->config_only)
            return sw_err_set(err, SW_E_FORBIDDEN,
                              "cannot create endpoint on configuration-only network");
        if (t->local->swarm_scope && !t->local->attachable)
            return sw_err_set(err, SW_E_FORBIDDEN, "network %s not manually attachable", t->name);
        if (at[i].addr != 0 && t->local->chosen)
            return sw_err_set(err, SW_E_INVALID,
                              "user specified IP address is supported only when connecting to "
                              "networks with user configured subnets");
        at[i].network = t->key;
    }
    return 0;
}

static const struct net_iface *iface_on(const struct net_cont *c, uint64_t key)
{
    for (size_t i = 0; c->state == CONT_ATTACHED && i < c->result->n_ifaces; i++)
        if (c->result->ifaces[i].network == key)
            return &c->result->ifaces[i];
    return NULL;
}

size_t net_local_members(const struct net *net, uint64_t key,
                         void (*visit)(void *arg, const struct net_local_member *m), void *arg)
{
    const struct net_cont *c;
    size_t it = 0;
    size_t n = 0;

    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        struct net_local_member m = { c->a.container_id, c->a.container_name, iface_on(c, key) };

        if (m.iface == NULL || (key == 0 && !c->a.bridge))
            continue;
        n++;
        if (visit != NULL)
            visit(arg, &m);
    }
    return n;
}

/* ---- names ----------------------------------------------------------------------------------- */

struct net_local_alias {
    char id[SHORT_ID_LEN + 1];
    char **list; /* the container's aliases, followed by its short ID */
};

static void fill_endpoint(Swarm__V1__NetworkEndpoint *e, struct net_local_alias *own,
                          const struct net_cont *c, const struct net_iface *i)
{
    const struct net_attachment *at = c->a.attachments;

    while (at->network != i->network)
        at++;
    own->list = sw_calloc(at->n_aliases + 1, sizeof(*own->list));
    (void)snprintf(own->id, sizeof(own->id), "%s", c->a.container_id);
    for (size_t k = 0; k < at->n_aliases; k++)
        own->list[k] = (char *)(uintptr_t)at->aliases[k];
    own->list[at->n_aliases] = own->id;
    swarm__v1__network_endpoint__init(e);
    e->node = c->net->node_key;
    e->addr = i->addr;
    e->addr6.data = (uint8_t *)(uintptr_t)i->ip6.ip.b;
    e->addr6.len = i->ip6.ip.len;
    e->container_name = (char *)(uintptr_t)c->a.container_name;
    e->hostname = (char *)(uintptr_t)c->a.hostname;
    e->aliases = own->list;
    e->n_aliases = at->n_aliases + 1;
    e->serving = true;
}

void net_local_names(const struct net *net, const struct net_table *t, struct net_local_names *out)
{
    size_t room = net->conts.len + 1;
    Swarm__V1__NetworkEndpoint **list = sw_calloc(room, sizeof(*list));
    const struct net_cont *c;
    size_t it = 0;

    *out = (struct net_local_names){ .table = *t->msg };
    out->table.n_endpoints = 0;
    out->table.endpoints = list;
    out->all = sw_calloc(room, sizeof(*out->all));
    out->ids = sw_calloc(room, sizeof(*out->ids));
    while ((c = sw_map_next(&net->conts, &it)) != NULL) {
        const struct net_iface *i = iface_on(c, t->key);
        size_t n = out->table.n_endpoints;

        if (i == NULL)
            continue;
        fill_endpoint(&out->all[n], &out->ids[n], c, i);
        list[n] = &out->all[n];
        if (i->addr == 0) /* netd identifies an endpoint by this field; it serves no A record */
            out->all[n].addr = (uint32_t)n + 1;
        out->table.n_endpoints++;
    }
}

void net_local_names_fini(struct net_local_names *n)
{
    for (size_t i = 0; i < n->table.n_endpoints; i++)
        sw_free(n->ids[i].list);
    sw_free(n->table.endpoints);
    sw_free(n->all);
    sw_free(n->ids);
}

void net_local_changed(struct net *net, const struct net_attach *a)
{
    for (size_t i = 0; i < a->n_attachments; i++) {
        struct net_table *t = sw_map_get(&net->tables, a->attachments[i].network);

        if (t == NULL || t->msg->local == NULL)
            continue;
        replica_rewind(t->replica, REPLICA_NETD);
        net_netd_table(net, t);
    }
}

/* ---- subnets in use -------------------------------------------------------------------------- */

struct taken {
    struct sw_buf networks, routes, nearby; /* arrays of struct sw_prefix */
};

static void add_prefix(struct sw_buf *b, uint32_t subnet, uint32_t len)
{
    struct sw_prefix p = sw_prefix4(subnet, len);

    sw_buf_add(b, &p, sizeof(p));
}

/* Collect the subnets that a new network has to avoid. An overlay network's subnet conflicts only
 * in containers that are on both networks, so the user may request it; the ingress network is the
 * exception. */
static int find_taken(const struct net *net, struct taken *out, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeDescription *site = pb_new(&swarm__v1__node_description__descriptor);
    const struct net_table *t;
    size_t it = 0;
    int r = host_routes_list(site);

    if (r < 0)
        return sw_err_errno(err, -r, "list the host's routes");
    add_prefix(&out->networks, net->kern->bridge_subnet, net->kern->bridge_len);
    while ((t = sw_map_next(&net->tables, &it)) != NULL) {
        const Swarm__V1__LocalNetwork *l = t->msg->local;

        add_prefix(l != NULL || t->msg->ingress ? &out->networks : &out->routes, t->msg->subnet,
                   t->msg->subnet_len);
        for (size_t i = 0; i < t->msg->n_more_subnets; i++)
            add_prefix(&out->networks, t->msg->more_subnets[i]->addr, t->msg->more_subnets[i]->len);
        for (size_t i = 0; l != NULL && i < l->n_subnets; i++) {
            struct sw_prefix p;

            if (sw_prefix_parse(l->subnets[i]->subnet, &p) && p.ip.len == 16)
                sw_buf_add(&out->networks, &p, sizeof(p));
        }
    }
    for (size_t i = 0; i < site->n_site_subnets; i++)
        add_prefix(&out->routes, site->site_subnets[i]->subnet, site->site_subnets[i]->subnet_len);
    for (size_t i = 0; i < site->n_nearby_subnets; i++)
        add_prefix(&out->nearby, site->nearby_subnets[i]->subnet,
                   site->nearby_subnets[i]->subnet_len);
    return sw_buf_failed(&out->nearby) || sw_buf_failed(&out->networks) ||
                   sw_buf_failed(&out->routes)
               ? sw_err_set(err, -ENOMEM, "create a network")
               : 0;
}

/* ---- create ---------------------------------------------------------------------------------- */

struct local_job {
    struct net_job job;
    uint64_t key;
    struct sw_buf table; /* the encoded table to save */
    bool apply;          /* false: it is applied to the kernel later, after readoption */
    uint32_t mtu;        /* result */
    net_local_cb done;
    void *arg;
};

static int create_apply(struct local_job *j, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *t = NULL;
    Swarm__V1__NetworkTableDiff diff;
    Swarm__V1__NetworkTableDiff *diffs[] = { &diff };
    struct kern *k = j->job.net->kern;

    if (pb_unpack_exact(&swarm__v1__network_table__descriptor, j->table.data, j->table.len, &t,
                        err) < 0)
        return err->code;
    diff = table_as_diff(t);
    if (kern_apply(k, diffs, 1, err) < 0)
        return err->code;
    j->mtu = kern_net_find(k, j->key)->mtu;
    return 0;
}

static void create_run(struct net_job *job)
{
    struct local_job *j = (struct local_job *)job;
    struct sw_err ignored;

    job->result = table_journal_write(job->net->save_dir, j->key, &j->table, &job->err);
    if (job->result == 0 && j->apply)
        job->result = create_apply(j, &job->err);
    if (job->result < 0) {
        (void)kern_remove(job->net->kern, j->key, &ignored);
        (void)table_journal_remove(job->net->save_dir, j->key, &ignored);
    }
}

static void create_done(struct net_job *job)
{
    struct local_job *j = (struct local_job *)job;
    struct net_table *t = sw_map_get(&job->net->tables, j->key);

    if (t != NULL && job->result == 0) {
        t->creating = false;
        t->mtu = SW_MAX(t->mtu, j->mtu);
        net_netd_table(job->net, t);
        j->done(j->arg, t->msg, NULL);
    } else {
        if (t != NULL)
            net_table_drop(job->net, t);
        else if (job->result == 0)
            (void)sw_err_set(&job->err, SW_E_NOT_FOUND,
                             "the network was removed while it was being created");
        j->done(j->arg, NULL, &job->err);
    }
    sw_buf_fini(&j->table);
}

static int create_submit(struct net *net, struct net_table *t, net_local_cb done, void *arg)
{
    struct local_job *j = sw_calloc(1, sizeof(*j));

    if (replica_encode(t->replica, &j->table) < 0) {
        sw_buf_fini(&j->table);
        sw_free(j);
        return -ENOMEM;
    }
    t->creating = t->msg->local->swarm_scope;
    j->key = t->key;
    j->done = done;
    j->arg = arg;
    j->apply = net->adopted;
    replica_skip(t->replica, REPLICA_DISK);
    if (j->apply)
        replica_skip(t->replica, REPLICA_KERNEL);
    net_job_submit(net, &j->job, create_run, create_done);
    return 0;
}

static void assign_id(Swarm__V1__NetworkTable *t)
{
    uint8_t id[ID_BYTES];
    char text[2 * ID_BYTES + 1];

    sw_random(id, sizeof(id));
    sw_hex(id, sizeof(id), text);
    memcpy(&t->key, id, sizeof(t->key));
    t->key = KEY_LOCAL | (t->key & (KEY_LOCAL - 1));
    t->local->created_ns = sw_now_ns();
    if (!t->local->swarm_scope) /* otherwise it has the cluster's ID */
        pb_set_string(&t->id, text);
}

static int plan(const struct net *net, Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    struct taken taken = { SW_BUF_INIT, SW_BUF_INIT, SW_BUF_INIT };
    int r = find_taken(net, &taken, err);

    if (r == 0) {
        const struct net_local_taken list = { (const void *)taken.networks.data,
                                              taken.networks.len / sizeof(struct sw_prefix),
                                              (const void *)taken.routes.data,
                                              taken.routes.len / sizeof(struct sw_prefix),
                                              &net->kern->defaults,
                                              (const void *)taken.nearby.data,
                                              taken.nearby.len / sizeof(struct sw_prefix) };

        r = net_local_plan(t, &list, err);
    }
    sw_buf_fini(&taken.networks);
    sw_buf_fini(&taken.routes);
    sw_buf_fini(&taken.nearby);
    return r;
}

int net_local_create(struct net *net, Swarm__V1__NetworkTable *t, net_local_cb done, void *arg,
                     struct sw_err *err)
{
    const Swarm__V1__NetworkTable *same = net_table_find(net, t->name);
    struct net_table *kept;
    uint64_t key;
    int r = 0;

    if (same != NULL && strcmp(same->name, t->name) == 0)
        r = sw_err_set(err, SW_E_CONFLICT, "network with name %s already exists", t->name);
    else
        assign_id(t);
    if (r == 0 && t->local->config_only)
        return net_config_create(net, t, done, arg, err);
    if (r == 0 && t->local->config_from[0] != '\0')
        r = net_config_apply(net, t, err);
    if (r == 0)
        r = plan(net, t, err);
    if (r == 0)
        r = net_apply_network(net, t, err);
    key = t->key;
    pb_free(t);
    if (r < 0)
        return r;
    kept = sw_map_get(&net->tables, key);
    if (create_submit(net, kept, done, arg) == 0)
        return 0;
    net_table_drop(net, kept);
    return sw_err_set(err, -ENOMEM, "create a network");
}

/* ---- remove ---------------------------------------------------------------------------------- */

static bool is_used(const struct net *net, uint64_t key)
{
    const struct net_cont *c;
    size_t it = 0;

    while ((c = sw_map_next(&net->conts, &it)) != NULL)
        for (size_t i = 0; i < c->a.n_attachments; i++)
            if (c->a.attachments[i].network == key)
                return true;
    return false;
}

static void remove_run(struct net_job *job)
{
    struct local_job *j = (struct local_job *)job;
    struct sw_err err;

    /* The network is already gone from memory, so neither failure can undo the removal. */
    if (table_journal_remove(job->net->save_dir, j->key, &job->err) < 0)
        job->result =
            sw_err_wrap(&job->err, "the change was made, but is not saved on disk and may be lost");
    if (kern_remove(job->net->kern, j->key, &err) < 0)
        log_warn("cannot remove the links of a network error=%s", err.msg);
}

static void remove_done(struct net_job *job)
{
    struct local_job *j = (struct local_job *)job;

    j->done(j->arg, NULL, job->result < 0 ? &job->err : NULL);
}

int net_local_remove(struct net *net, const Swarm__V1__NetworkTable *t, net_local_cb done,
                     void *arg, struct sw_err *err)
{
    struct local_job *j;
    uint64_t key = t->key;

    if (t->local->config_only)
        return net_config_remove(net, t, done, arg, err);
    if (is_used(net, key))
        return sw_err_set(err, SW_E_FORBIDDEN,
                          "error while removing network: network %s id %s has active endpoints",
                          t->name, t->id);
    j = sw_calloc(1, sizeof(*j));
    j->key = key;
    j->done = done;
    j->arg = arg;
    net_table_drop(net, sw_map_get(&net->tables, key));
    net_netd_table_gone(net, key);
    net_job_submit(net, &j->job, remove_run, remove_done);
    return 0;
}
