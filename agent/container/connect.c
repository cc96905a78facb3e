/* SPDX-License-Identifier: Apache-2.0
 * connect.c - docker network connect and disconnect for standalone containers.
 *
 * Changes are queued and applied one at a time. For a container with a network, net_change() runs
 * first, and then the configuration, /etc/hosts and /etc/resolv.conf are updated and an event is
 * emitted. If the configuration cannot be saved, the change is reverted. For a container without a
 * network only the configuration changes, and the next start applies it. */
#include <string.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/publish.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

struct ctr_connect {
    struct sw_list link; /* ctr.connects */
    struct ctr *ctr;
    struct ctr_network net;           /* the strings are owned, and "" for a refresh */
    Swarm__V1__NetworkAttachment *at; /* NULL for a disconnect */
    bool in_progress;                 /* net_change() has not called back yet */
    struct ctr_net_files files;       /* as generated before the change; owned */
    uint32_t port_addr;               /* net_result.port_addr before the change */
    struct sw_err failure;            /* code not 0: the change is being reverted, and why */
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
};

static void connect_free(struct ctr_connect *j)
{
    sw_free((void *)(uintptr_t)j->net.name);
    sw_free((void *)(uintptr_t)j->net.id);
    sw_free((void *)(uintptr_t)j->net.driver);
    sw_free(j->files.hosts);
    sw_free(j->files.resolv_conf);
    pb_free(j->at);
    sw_free(j);
}

/* ---- the list of networks in the configuration ----------------------------------------------- */

static bool is_bridge(const struct ctr_network *n)
{
    return strcmp(n->name, "bridge") == 0;
}

static bool is_refresh(const struct ctr_connect *j)
{
    return j->net.name[0] == '\0' || j->failure.code != 0;
}

static bool is_attachment_to(const Swarm__V1__NetworkAttachment *a, const struct ctr_network *n)
{
    if (a->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE)
        return is_bridge(n);
    return strcmp(a->name, n->name) == 0 ||
           (strlen(a->name) > n->shadowed_len && strncmp(a->name, n->id, strlen(a->name)) == 0);
}

bool ctr_is_connected(const Swarm__V1__ContainerConfig *s, const struct ctr_network *n)
{
    if (s->n_networks == 0)
        return is_bridge(n) && !s->options->disconnected;
    for (size_t i = 0; i < s->n_networks; i++)
        if (is_attachment_to(s->networks[i], n))
            return true;
    return false;
}

static void add_bridge(Swarm__V1__ContainerConfig *s)
{
    Swarm__V1__NetworkAttachment *a = pb_new(&swarm__v1__network_attachment__descriptor);

    pb_add(&s->n_networks, &s->networks, a);
    a->kind = SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
}

static void drop_attachment(Swarm__V1__ContainerConfig *s, const struct ctr_network *n)
{
    size_t kept = 0;

    for (size_t i = 0; i < s->n_networks; i++) {
        if (is_attachment_to(s->networks[i], n))
            pb_free(s->networks[i]);
        else
            s->networks[kept++] = s->networks[i];
    }
    s->n_networks = kept;
}

/* Return: the container's current configuration with the change applied; release with pb_free(). */
static Swarm__V1__ContainerConfig *changed_config(const struct ctr_connect *j)
{
    Swarm__V1__ContainerConfig *s = pb_clone(ctr_spec(j->ctr));

    if (is_refresh(j))
        return s;
    /* An empty list means the default bridge, unless the container was disconnected from it. */
    if (s->n_networks == 0 && !s->options->disconnected)
        add_bridge(s);
    drop_attachment(s, &j->net);
    if (j->at != NULL)
        pb_add(&s->n_networks, &s->networks, pb_clone(j->at));
    s->options->disconnected = s->n_networks == 0;
    return s;
}

/* ---- the queue ------------------------------------------------------------------------------- */

static void finish(struct ctr_connect *j, const struct sw_err *err)
{
    struct ctr *ctr = j->ctr;

    sw_list_del(&j->link);
    j->done(j->arg, err != NULL && err->code != 0 ? err : NULL);
    connect_free(j);
    ctr_connects_resume(ctr);
}

static void begin(struct ctr_connect *j);

static void reset(struct ctr_connect *j)
{
    j->in_progress = false;
    sw_free(sw_steal(j->files.hosts));
    sw_free(sw_steal(j->files.resolv_conf));
}

/* Turn @j into a refresh, so that the interfaces match the saved configuration again. */
static void revert(struct ctr_connect *j, const struct sw_err *why)
{
    j->failure = *why;
    reset(j);
    begin(j);
}

/* The configuration is copied again here, because a rename or an update may have replaced it while
 * net_change() was in progress. @r: NULL if the container has no network now. */
static void save(struct ctr_connect *j, const struct net_result *r)
{
    struct ctr *ctr = j->ctr;
    struct sw_err err = { 0 };

    if (r != NULL && ctr->container != NULL) {
        ctr_merge_net_files(ctr, &j->files, r);
        if (r->port_addr != j->port_addr)
            publish_moved(ctr->container, r);
    }
    if (is_refresh(j)) {
        finish(j, &j->failure);
        return;
    }
    if (ctr_update_config(ctr, changed_config(j)) < 0)
        (void)sw_err_set(&err, SW_E_INTERNAL, "the worker's database can't be written");
    else if (r != NULL)
        ctr_emit_network_event(ctr, j->at != NULL, &j->net);
    if (err.code != 0 && r != NULL)
        revert(j, &err);
    else
        finish(j, &err);
}

/* A refresh has nothing left to do in a container that was removed. */
static struct sw_err result_after_removal(const struct ctr_connect *j)
{
    struct sw_err err = j->failure;

    if (!is_refresh(j))
        (void)sw_err_set(&err, SW_E_CANCELED, "the container is gone");
    return err;
}

static void on_changed(void *arg, const struct net_result *r, const struct sw_err *err)
{
    struct ctr_connect *j = arg;
    struct ctr *ctr = j->ctr;

    if (ctr->stage == CTR_FREED) {
        const struct sw_err result = result_after_removal(j);

        finish(j, &result);
    } else if (err->code == 0) {
        save(j, r);
    } else if (net_result_of(ctr->table->o.net, ctr->id) == NULL) {
        /* It has exited meanwhile, so proceed as if the request had come after that. */
        reset(j);
        ctr_connects_resume(ctr);
    } else {
        finish(j, err);
    }
    ctr_unref(ctr);
}

static void begin(struct ctr_connect *j)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContainerConfig *spec = NULL;
    struct ctr *ctr = j->ctr;
    const struct net_result *now = net_result_of(ctr->table->o.net, ctr->id);
    struct ctr_attach a;
    struct sw_err err;

    if (now == NULL) {
        save(j, NULL);
        return;
    }
    j->files = (struct ctr_net_files){ sw_strdup(now->hosts), sw_strdup(now->resolv_conf) };
    j->port_addr = now->port_addr;
    spec = changed_config(j);
    ctr_attach_as(ctr, spec, &a);
    ctr_endpoint_avoid(ctr, &a);
    j->in_progress = ctr_check_net_files(&a.a, &err) == 0 &&
                     net_change(ctr->table->o.net, &a.a, on_changed, j, &err) == 0;
    ctr_attach_fini(&a);
    if (j->in_progress)
        ctr_ref(ctr);
    else
        finish(j, &err);
}

/* A change waits while agent/net attaches or adopts the networks of the old configuration. Otherwise
 * it would be saved, and the container would run without it. */
void ctr_connects_resume(struct ctr *ctr)
{
    struct ctr_connect *first;

    if (sw_list_empty(&ctr->connects) || ctr->network == CTR_NETWORK_ATTACHING ||
        ctr->work == CTR_WORK_ADOPT)
        return;
    first = sw_list_entry(ctr->connects.next, struct ctr_connect, link);
    if (!first->in_progress)
        begin(first);
}

void ctr_connect(struct ctr *ctr, const struct ctr_network *n, Swarm__V1__NetworkAttachment *at,
                 void (*done)(void *arg, const struct sw_err *err), void *arg)
{
    struct ctr_connect *j = sw_calloc(1, sizeof(*j));

    j->net = (struct ctr_network){ sw_strdup(n->name), sw_strdup(n->id), sw_strdup(n->driver),
                                   n->shadowed_len };
    j->at = at;
    j->ctr = ctr;
    j->done = done;
    j->arg = arg;
    sw_list_push_back(&ctr->connects, &j->link);
    ctr_connects_resume(ctr);
}

void ctr_disconnect(struct ctr *ctr, const struct ctr_network *n,
                    void (*done)(void *arg, const struct sw_err *err), void *arg)
{
    ctr_connect(ctr, n, NULL, done, arg);
}

void ctr_refresh_networks(struct ctr *ctr, void (*done)(void *arg, const struct sw_err *err),
                          void *arg)
{
    static const struct ctr_network none = { "", "", "", 0 };

    ctr_connect(ctr, &none, NULL, done, arg);
}

static void on_egress_released(void *arg, const struct sw_err *err)
{
    (void)arg;
    if (err != NULL)
        log_error("cannot allow outgoing connections: %s", err->msg);
}

void ctr_release_egress(struct ctr *ctr)
{
    if (!ctr_spec(ctr)->egress_held)
        return;
    ctr->record->spec->egress_held = false;
    if (ctr->id[0] != '\0')
        (void)ctr_save(ctr); /* if it fails, the next swarmd releases it again */
    ctr_refresh_networks(ctr, on_egress_released, NULL);
}

void ctr_connects_cancel(struct ctr *ctr)
{
    sw_list_each_safe(l, &ctr->connects)
    {
        struct ctr_connect *j = sw_list_entry(l, struct ctr_connect, link);
        const struct sw_err err = result_after_removal(j);

        if (j->in_progress)
            continue; /* on_changed() completes it */
        sw_list_del(&j->link);
        j->done(j->arg, err.code != 0 ? &err : NULL);
        connect_free(j);
    }
}
