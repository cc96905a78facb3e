/* SPDX-License-Identifier: Apache-2.0
 * join.c - a container that belongs to no service joins networks and leaves them, one after the other.
 *
 *   runs:   net_change() --done--> its specification, its hosts file, an event
 *   rests:  its specification alone: the next start does the rest */
#include <errno.h>
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

struct ctr_connect {
    struct sw_list link; /* box.joins; the first one is under way */
    struct ctr *ctr;
    struct ctr_network net;           /* texts are owned */
    Swarm__V1__NetworkAttachment *at; /* NULL: it leaves */
    Swarm__V1__ContainerConfig *spec; /* as it shall be */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

static void next(struct ctr *ctr);

static void join_free(struct ctr_connect *j)
{
    sw_free((void *)(uintptr_t)j->net.name);
    sw_free((void *)(uintptr_t)j->net.id);
    sw_free((void *)(uintptr_t)j->net.driver);
    pb_free(j->at);
    pb_free(j->spec);
    sw_free(j);
}

/* ---- what it is on --------------------------------------------------------------------------- */

static bool is_bridge(const struct ctr_network *n)
{
    return strcmp(n->name, "bridge") == 0;
}

static bool is_it(const Swarm__V1__NetworkAttachment *a, const struct ctr_network *n)
{
    if (a->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE)
        return is_bridge(n);
    return a->name[0] != '\0' &&
           (strcmp(a->name, n->name) == 0 || strncmp(a->name, n->id, strlen(a->name)) == 0);
}

bool ctr_is_connected(const Swarm__V1__ContainerConfig *s, const struct ctr_network *n)
{
    if (s->n_networks == 0)
        return is_bridge(n) && !s->options->parted;
    for (size_t i = 0; i < s->n_networks; i++)
        if (is_it(s->networks[i], n))
            return true;
    return false;
}

static int add_bridge(Swarm__V1__ContainerConfig *s)
{
    Swarm__V1__NetworkAttachment *a = pb_new(&swarm__v1__network_attachment__descriptor);

    if (a == NULL || pb_add(&s->n_networks, &s->networks, a) < 0) {
        pb_free(a);
        return -ENOMEM;
    }
    a->kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
    return 0;
}

static void drop(Swarm__V1__ContainerConfig *s, const struct ctr_network *n)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->n_networks; i++) {
        if (is_it(s->networks[i], n))
            pb_free(s->networks[i]);
        else
            s->networks[kept++] = s->networks[i];
    }
    s->n_networks = kept;
}

/* None means the node's bridge, unless it left that. */
static int change(Swarm__V1__ContainerConfig *s, struct ctr_connect *j)
{
    if (s->n_networks == 0 && !s->options->parted && add_bridge(s) < 0)
        return -ENOMEM;
    drop(s, &j->net);
    if (j->at != NULL && pb_add(&s->n_networks, &s->networks, j->at) < 0)
        return -ENOMEM;
    j->at = NULL;
    s->options->parted = s->n_networks == 0;
    return 0;
}

/* ---- doing it -------------------------------------------------------------------------------- */

static void finish(struct ctr_connect *j, const struct sw_err *err)
{
    struct ctr *ctr = j->ctr;

    sw_list_del(&j->link);
    j->done(j->arg, err != NULL && err->code != 0 ? err : NULL);
    join_free(j);
    if (ctr->freed)
        ctr_free(ctr);
    else
        next(ctr);
}

static void keep(struct ctr_connect *j, const struct net_result *r, bool joined)
{
    struct ctr *ctr = j->ctr;
    struct sw_err err = { 0 };

    if (r != NULL && ctr->container != NULL &&
        (container_set_hosts(ctr->container, r->hosts, &err) < 0 ||
         container_set_resolv_conf(ctr->container, r->resolv_conf, &err) < 0))
        log_warn("hosts and resolver of container=%.12s: %s", ctr->id, err.msg);
    err.code = 0;
    if (ctr_update_config(ctr, sw_steal(j->spec)) < 0)
        (void)sw_err_set(&err, SW_E_INTERNAL, "the worker's database can't be written");
    else if (r != NULL)
        ctr_emit_network_event(ctr, joined, &j->net);
    finish(j, &err);
}

static void on_changed(void *arg, const struct net_result *r, const struct sw_err *err)
{
    struct ctr_connect *j = arg;
    struct sw_err local = *err;

    j->ctr->joining = false;
    if (j->ctr->freed && err->code == 0)
        (void)sw_err_set(&local, SW_E_CANCELED, "the container is gone");
    if (local.code != 0)
        finish(j, &local);
    else
        keep(j, r, ctr_is_connected(j->spec, &j->net));
}

static void begin(struct ctr_connect *j)
{
    struct ctr *ctr = j->ctr;
    struct ctr_attach a;
    struct sw_err err;
    int r;

    (void)sw_err_set(&err, -ENOMEM, "out of memory");
    j->spec = pb_clone(ctr_spec(ctr));
    if (j->spec == NULL || change(j->spec, j) < 0) {
        finish(j, &err);
        return;
    }
    if (net_result_of(ctr->all->o.net, ctr->id) == NULL) {
        keep(j, NULL, false);
        return;
    }
    r = ctr_attach_as(ctr, j->spec, &a);
    if (r == 0) {
        r = net_change(ctr->all->o.net, &a.a, on_changed, j, &err);
        ctr_attach_fini(&a);
    }
    if (r < 0)
        finish(j, &err);
    else
        ctr->joining = true;
}

static void next(struct ctr *ctr)
{
    if (!ctr->joining && !sw_list_empty(&ctr->joins))
        begin(sw_list_entry(ctr->joins.next, struct ctr_connect, link));
}

static int add(struct ctr *ctr, const struct ctr_network *n, Swarm__V1__NetworkAttachment *at,
               void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err)
{
    struct ctr_connect *j = sw_calloc(1, sizeof(*j));

    if (j != NULL) {
        j->net = (struct ctr_network){ sw_strdup(n->name), sw_strdup(n->id), sw_strdup(n->driver) };
        j->at = at;
    }
    if (j == NULL || j->net.name == NULL || j->net.id == NULL || j->net.driver == NULL) {
        if (j != NULL)
            join_free(j);
        else
            pb_free(at);
        return sw_err_set(err, -ENOMEM, "out of memory");
    }
    j->ctr = ctr;
    j->done = done;
    j->arg = arg;
    sw_list_push_back(&ctr->joins, &j->link);
    next(ctr);
    return 0;
}

int ctr_connect(struct ctr *ctr, const struct ctr_network *n, Swarm__V1__NetworkAttachment *at,
                void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err)
{
    return add(ctr, n, at, done, arg, err);
}

int ctr_disconnect(struct ctr *ctr, const struct ctr_network *n,
                   void (*done)(void *arg, const struct sw_err *err), void *arg, struct sw_err *err)
{
    return add(ctr, n, NULL, done, arg, err);
}

void ctr_connects_cancel(struct ctr *ctr)
{
    struct sw_err err;
    struct sw_list *l = ctr->joining ? ctr->joins.next->next : ctr->joins.next;

    (void)sw_err_set(&err, SW_E_CANCELED, "the container is gone");
    while (l != &ctr->joins) {
        struct ctr_connect *j = sw_list_entry(l, struct ctr_connect, link);

        l = l->next;
        sw_list_del(&j->link);
        j->done(j->arg, &err);
        join_free(j);
    }
}
