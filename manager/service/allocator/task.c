/* SPDX-License-Identifier: Apache-2.0
 * task.c - addresses of a task: NEW becomes PENDING. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/service/allocator/alloc_private.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/status.h"
#include "proto/pb.h"

struct attachments {
    Swarm__V1__NetworkAttachment **v;
    size_t n;
};

static void attachments_free(struct alloc_step *s, struct attachments *a)
{
    s->a->recheck = true;
    for (size_t i = 0; i < a->n; i++) {
        struct net *n = alloc_net(s->a, a->v[i]->network);

        if (n != NULL && a->v[i]->addr != 0)
            pool_give(alloc_pool_of(n, a->v[i]->addr), a->v[i]->addr);
        pb_free(a->v[i]);
    }
    sw_free(a->v);
}

static Swarm__V1__NetworkAttachment__Kind kind_of(const Swarm__V1__Network *n)
{
    const char *driver = n != NULL && n->spec != NULL ? n->spec->driver : "";

    if (n != NULL && n->spec != NULL && n->spec->node_local)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__LOCAL;
    if (strcmp(driver, "host") == 0)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST;
    if (strcmp(driver, "null") == 0)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__NONE;
    if (strcmp(driver, "bridge") == 0)
        return SWARM__V1__NETWORK_ATTACHMENT__KIND__BRIDGE;
    return SWARM__V1__NETWORK_ATTACHMENT__KIND__OVERLAY;
}

/* Return: false if it is not possible now, with the reason in @why. */
static bool attach(struct alloc_step *s, const struct view_task *vt, uint64_t network,
                   const Swarm__V1__NetworkAttachmentSpec *spec, struct attachments *out,
                   struct sw_buf *why)
{
    const Swarm__V1__Network *n = view_network(s->view, network);
    Swarm__V1__NetworkAttachment *at;
    uint32_t addr = 0;

    for (size_t i = 0; i < out->n; i++) {
        if (out->v[i]->network == network)
            return true;
    }
    if (n == NULL || alloc_is_addressed(n)) {
        addr = alloc_addr(s, network, vt->o->key, why);
        if (addr == 0)
            return false;
    }
    at = pb_new(&swarm__v1__network_attachment__descriptor);
    pb_add(&out->n, &out->v, at);
    at->network = network;
    at->addr = addr;
    at->kind = kind_of(n);
    if (at->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__LOCAL)
        at->local = pb_clone(n);
    for (size_t i = 0; spec != NULL && i < spec->n_aliases; i++)
        pb_add(&at->n_aliases, &at->aliases, sw_strdup(spec->aliases[i]));
    return true;
}

static bool attach_all(struct alloc_step *s, const struct view_task *vt, struct attachments *out,
                       struct sw_buf *why)
{
    const Swarm__V1__EndpointSpec *endpoint = NULL;
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, &endpoint);

    for (size_t i = 0; spec != NULL && i < spec->n_networks; i++) {
        if (!alloc_has_room(s, spec->networks[i]->network, vt->o->key, why))
            return false;
    }
    if (endpoint_needs_ingress(endpoint) && !alloc_has_room(s, s->a->ingress, vt->o->key, why))
        return false;
    for (size_t i = 0; spec != NULL && i < spec->n_networks; i++) {
        if (!attach(s, vt, spec->networks[i]->network, spec->networks[i], out, why))
            return false;
    }
    return !endpoint_needs_ingress(endpoint) || attach(s, vt, s->a->ingress, NULL, out, why);
}

/* Ports of the endpoint as they are now; of an older specification those it names itself. */
static void copy_ports(struct alloc_step *s, const struct view_task *vt, Swarm__V1__Task *t)
{
    const Swarm__V1__Service *svc = txn_current(s->txn, vt->service->o);
    const Swarm__V1__EndpointSpec *spec = NULL;
    Swarm__V1__PortConfig **from = NULL;
    size_t n = 0;

    (void)view_task_spec(vt, &spec);
    if (svc->endpoint != NULL &&
        (t->spec_version == svc->spec_version || spec_same_endpoint(spec, svc->spec->endpoint))) {
        from = svc->endpoint->ports;
        n = svc->endpoint->n_ports;
    } else if (spec != NULL) {
        from = spec->ports;
        n = spec->n_ports;
    }
    for (size_t i = 0; i < n; i++)
        pb_add(&t->n_ports, &t->ports, pb_clone(from[i]));
}

static void tell_why(struct alloc_step *s, const struct view_task *vt, const char *why)
{
    const Swarm__V1__Task *cur = txn_current(s->txn, vt->o);
    Swarm__V1__Task *t;

    if (cur->status != NULL && strcmp(cur->status->err, why) == 0)
        return;
    t = txn_edit_task(s->txn, vt);
    status_write(t, SWARM__V1__TASK_STATE__TASK_NEW, s->now_ns, "waiting for network resources",
                 why);
    txn_mark(s->txn);
}

static bool service_is_allocated(struct alloc_step *s, const struct view_service *vs)
{
    if (s->service != vs->o->key) {
        sw_buf_clear(&s->service_why);
        s->service = vs->o->key;
        s->service_ok = alloc_service(s, vs, &s->service_why);
    }
    return s->service_ok;
}

void alloc_task(struct alloc_step *s, const struct view_task *vt)
{
    const Swarm__V1__Task *cur = txn_current(s->txn, vt->o);
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    struct attachments got = { NULL, 0 };
    Swarm__V1__Task *t;

    if (status_state(cur) != SWARM__V1__TASK_STATE__TASK_NEW || !status_wanted(cur) ||
        (vt->service == NULL && one_off_of(cur) == NULL))
        return;
    if (vt->service != NULL && !service_is_allocated(s, vt->service)) {
        alloc_wait_for_service(s->a, vt->service->o->key, vt->o->key);
        tell_why(s, vt, sw_buf_str(&s->service_why));
        return;
    }
    if (!attach_all(s, vt, &got, &why)) {
        const struct view_task *old;

        attachments_free(s, &got);
        old = view_task(s->view, vt->t->replaces);
        if (old != NULL && !status_ended(old->t))
            sw_map_set(&s->a->replacements, old->o->key, (void *)(uintptr_t)vt->o->key);
        tell_why(s, vt, sw_buf_str(&why));
        return;
    }
    t = txn_edit_task(s->txn, vt);
    if (vt->service != NULL)
        copy_ports(s, vt, t);
    status_write(t, SWARM__V1__TASK_STATE__TASK_PENDING, s->now_ns, "pending task scheduling", "");
    for (size_t i = 0; i < t->n_networks; i++)
        pb_free(t->networks[i]);
    sw_free(t->networks);
    t->networks = got.v;
    t->n_networks = got.n;
    txn_mark(s->txn);
}

/* A change of the service may end up in another transaction than the task, and be refused. */
void alloc_draft(struct alloc_step *s, const struct view_task *draft)
{
    if (draft->service != NULL && service_is_allocated(s, draft->service) &&
        txn_peek(s->txn, draft->service->o->key) == NULL)
        alloc_task(s, draft);
}
