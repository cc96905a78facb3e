/* SPDX-License-Identifier: Apache-2.0
 * net_table.c - adds, changes and removes the tables of networks.
 *
 * A change only goes into the network's replica here. The kernel, the disk and swarm-netd each read
 * it from there when they are ready. */

#include "agent/net/net_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

/* Until the node is a member of a swarm, only local networks can be set up. */
bool net_table_is_usable(const struct net *net, const struct net_table *t)
{
    return net->data_addr != NULL || t->msg->local != NULL;
}

bool net_has_table(const struct net *net, uint64_t key)
{
    const struct net_table *t = sw_map_get(&net->tables, key);

    return t != NULL && !t->creating && net_table_is_usable(net, t);
}

const struct net_table *net_table_ingress(const struct net *net)
{
    const struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (t->msg->ingress)
            return t;
    return NULL;
}

void net_table_nodes(const struct net *net, uint64_t key,
                     void (*visit)(void *arg, const void *node), void *arg)
{
    const struct net_table *t = sw_map_get(&net->tables, key);

    if (t != NULL)
        replica_each(t->replica, REPLICA_NODES, visit, arg);
}

void net_table_add(struct net *net, struct replica *replica)
{
    struct net_table *t = sw_calloc(1, sizeof(*t));

    t->replica = replica;
    t->msg = replica_settings(replica);
    t->key = t->msg->key;
    sw_list_init(&t->to_netd);
    sw_map_set(&net->tables, t->key, t);
}

void net_table_drop(struct net *net, struct net_table *t)
{
    if (t->msg->ingress)
        net_ports_forget(net);
    net_problem_forget(t->key);
    (void)sw_map_del(&net->tables, t->key);
    sw_list_del(&t->to_netd);
    replica_free(t->replica);
    sw_free(t);
}

static void copy_drop(struct net *net, uint64_t key)
{
    net_problem_forget(key);
    replica_free(sw_map_del(&net->copies, key));
}

void net_table_drop_copies(struct net *net)
{
    uint64_t key;

    for (size_t it = 0; sw_map_next_key(&net->copies, &it, &key) != NULL;)
        copy_drop(net, key);
}

/* Apply @d to a network that has no table yet, and add the table when its copy is complete. */
static int apply_to_copy(struct net *net, const Swarm__V1__NetworkTableDiff *d, struct sw_err *err)
{
    struct replica *replica = sw_map_get(&net->copies, d->key);

    if (replica == NULL) {
        replica = replica_new_table(d->key);
        sw_map_set(&net->copies, d->key, replica);
    }
    if (replica_apply_table(replica, d, err) < 0)
        return err->code;
    if (!d->more)
        net_table_add(net, sw_map_del(&net->copies, d->key));
    return 0;
}

/* @d has completed a change of @t, which is NULL for a new table. */
static void check_ports(struct net *net, struct net_table *t, const Swarm__V1__NetworkTableDiff *d)
{
    bool whole = t == NULL || t->copying;

    if (t != NULL)
        t->copying = false;
    if (!net_table_of(net, d->key)->ingress)
        return;
    if (whole)
        net_ports_check_all(net);
    else
        net_ports_check_diff(net, d);
}

int net_apply_network_diff(struct net *net, const Swarm__V1__NetworkTableDiff *d,
                           struct sw_err *err)
{
    struct net_table *t = sw_map_get(&net->tables, d->key);
    int r = t != NULL ? replica_apply_table(t->replica, d, err) : apply_to_copy(net, d, err);

    /* The caller resolves a conflict with a complete copy, and a local network is refused. */
    if (r < 0 && d->settings != NULL && d->settings->local != NULL)
        copy_drop(net, d->key);
    else if (r < 0 && r != SW_E_CONFLICT)
        net_problem_table(d->key, err);
    if (r == 0 && t != NULL)
        t->copying = t->copying || d->complete;
    if (t != NULL)
        t->unlisted = false;
    if (r < 0 || d->more)
        return r;
    net_problem_table(d->key, NULL);
    if (t != NULL)
        t->msg = replica_settings(t->replica);
    else
        net_table_sweep(net); /* an unlisted network may have its VNI */
    check_ports(net, t, d);
    net_save_soon(net);
    net_flush_soon(net);
    net_cont_poll(net);
    return 0;
}

int net_apply_network(struct net *net, const Swarm__V1__NetworkTable *t, struct sw_err *err)
{
    Swarm__V1__NetworkTableDiff d = table_as_diff(t);

    return net_apply_network_diff(net, &d, err);
}

/* ---- removal --------------------------------------------------------------------------------- */

struct remove_job {
    struct net_job job;
    uint64_t key;
};

static void remove_run(struct net_job *j)
{
    uint64_t key = ((struct remove_job *)j)->key;

    j->result = kern_remove(j->net->kern, key, &j->err);
    net_problem_kernel(j->net, NULL);
    net_problem_forget(key); /* a repair that ran before this job may have set one again */
}

void net_remove_network(struct net *net, uint64_t key)
{
    struct net_table *t = sw_map_get(&net->tables, key);
    struct remove_job *j;

    copy_drop(net, key);
    if (t == NULL)
        return;
    net_table_drop(net, t);
    net_save_remove(net, key);
    net_netd_table_gone(net, key);
    j = sw_calloc(1, sizeof(*j));
    j->key = key;
    j->job.failure = "network not removed";
    net_job_submit(net, &j->job, remove_run, NULL);
}

static bool key_in(const uint64_t *keys, size_t n, uint64_t key)
{
    for (size_t i = 0; i < n; i++)
        if (keys[i] == key)
            return true;
    return false;
}

/* Standalone containers, which name their networks, do not count: nothing makes them stop. */
static bool has_tasks(const struct net *net, uint64_t key)
{
    const struct net_cont *c;

    for (size_t it = 0; (c = sw_map_next(&net->conts, &it)) != NULL;)
        for (size_t i = 0; i < c->a.n_attachments; i++)
            if (c->a.attachments[i].network == key && c->a.attachments[i].name == NULL)
                return true;
    return false;
}

/* A node cannot have two networks with one VNI. */
static bool vni_is_listed(const struct net *net, uint32_t vni)
{
    const struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (!t->unlisted && t->msg->vni == vni)
            return true;
    return false;
}

void net_table_release(struct net *net, const struct net_attach *a)
{
    for (size_t i = 0; i < a->n_attachments; i++) {
        const struct net_table *t = sw_map_get(&net->tables, a->attachments[i].network);

        if (t != NULL && t->unlisted)
            net_cont_poll(net);
    }
}

void net_table_sweep(struct net *net)
{
    const struct net_table *t;

    for (size_t it = 0; (t = sw_map_next(&net->tables, &it)) != NULL;)
        if (t->unlisted &&
            (t->msg->ingress || !has_tasks(net, t->key) || vni_is_listed(net, t->msg->vni)))
            net_remove_network(net, t->key);
}

static void sweep_run(struct net_job *j)
{
    j->result = kern_sweep(j->net->kern, true, &j->err);
}

static void sweep_done(struct net_job *j)
{
    if (j->result < 0)
        log_warn("left-over networks not removed error=%s", j->err.msg);
    j->net->synced = true;
    net_https_synced(j->net);
}

void net_retain_networks(struct net *net, const uint64_t *keys, size_t n)
{
    struct net_table *t;
    size_t it = 0;
    uint64_t key;

    while (sw_map_next_key(&net->copies, &it, &key) != NULL)
        if (!key_in(keys, n, key))
            copy_drop(net, key);
    it = 0;
    while ((t = sw_map_next(&net->tables, &it)) != NULL)
        t->unlisted = !key_in(keys, n, t->key) && t->msg->local == NULL;
    net_table_sweep(net);
    if (!net->adopted || net->data_addr == NULL)
        return;
    net_flush_now(net); /* what is known must be in place before the unknown is removed */
    net_job_submit(net, NULL, sweep_run, sweep_done);
}
