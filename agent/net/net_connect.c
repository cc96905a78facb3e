/* SPDX-License-Identifier: Apache-2.0
 * net_connect.c - the event loop's side of "docker network connect" and "disconnect", of renaming a
 * container, and of net_let_route(). */
#include <string.h>

#include "agent/net/kernel/proxy.h"
#include "agent/net/net_priv.h"
#include "common/base/alloc.h"

/* ---- results --------------------------------------------------------------------------------- */

struct net_result *net_result_copy(const struct net_result *r)
{
    struct net_result *copy = sw_memdup(r, sizeof(*r));

    copy->ports = sw_memdup(r->ports, r->n_ports * sizeof(*r->ports));
    copy->resolv_conf = sw_strdup(r->resolv_conf);
    copy->hosts = sw_strdup(r->hosts);
    return copy;
}

void net_result_free(struct net_result *r)
{
    if (r == NULL)
        return;
    kern_proxy_close(r);
    sw_free(r->ports);
    sw_free(r->resolv_conf);
    sw_free(r->hosts);
    sw_free(r);
}

/* ---- change ---------------------------------------------------------------------------------- */

#define CHANGE_WAIT_STEP_MS 100

struct change_job {
    struct net_job job;
    struct sw_list link; /* in net.changes, while waiting for the managers */
    uint64_t deadline_ms;
    struct net_announcement announcement;
    struct net_attach a; /* a copy */
    struct net_result *result;
    net_attach_cb cb;
    void *arg;
};

static void change_run(struct net_job *job)
{
    struct change_job *j = (struct change_job *)job;
    struct kern_cont *c = NULL;

    job->result = kern_change(job->net->kern, &j->a, &c, &job->err);
    if (job->result >= 0)
        j->result = net_result_copy(&c->result);
}

/* Swap the new configuration into @c. The container ID stays, because the map uses that string as
 * its key. */
static void change_commit(struct net_cont *c, struct change_job *j)
{
    const char *id = c->a.container_id;
    struct net_attach old = c->a;

    c->a = j->a;
    old.container_id = j->a.container_id;
    c->a.container_id = id;
    j->a = old;
    net_result_free(c->result);
    c->result = sw_steal(j->result);
}

static void change_done(struct net_job *job)
{
    struct change_job *j = (struct change_job *)job;
    struct net_cont *c = sw_strmap_get(&job->net->conts, j->a.container_id);
    struct sw_err none = { 0 };
    bool good = job->result == 0;

    if (good && (c == NULL || c->state != CONT_ATTACHED))
        good = sw_err_set(&job->err, SW_E_CANCELED, "the container has ended") == 0;
    if (good) {
        change_commit(c, j);
        net_netd_dns_again(job->net, c);
        net_local_changed(job->net, &j->a);
        net_local_changed(job->net, &c->a);
        net_standalone_changed(job->net, &j->a);
    }
    net_instance_sweep_soon(job->net);
    j->cb(j->arg, good ? c->result : NULL, good ? &none : &job->err);
    net_result_free(j->result);
    net_spec_free(&j->a);
}

/* ---- waiting for the managers ---------------------------------------------------------------- */

static void change_submit(struct net *net, struct change_job *j)
{
    net_flush_now(net); /* its networks must reach the kernel first */
    net_job_submit(net, &j->job, change_run, change_done);
}

/* For a change whose networks are resolved. */
static bool change_is_announced(struct net *net, struct change_job *j)
{
    const struct net_cont *c = sw_strmap_get(&net->conts, j->a.container_id);

    return c == NULL || net_announce_is_done(net, &j->announcement, &j->a, &c->a);
}

static void change_fail(struct net *net, struct change_job *j, const struct sw_err *err)
{
    sw_list_del(&j->link);
    net_standalone_changed(net, &j->a);
    net_instance_sweep_soon(net);
    j->cb(j->arg, NULL, err);
    net_spec_free(&j->a);
    sw_free(j);
}

const struct net_attach *net_change_of(const struct net *net, const char *container_id)
{
    sw_list_each(l, &net->changes)
    {
        const struct change_job *j = sw_list_entry(l, struct change_job, link);

        if (strcmp(j->a.container_id, container_id) == 0)
            return &j->a;
    }
    return NULL;
}

bool net_change_is_pending(const struct net *net)
{
    sw_list_each(l, &net->jobs)
    {
        if (sw_list_entry(l, struct net_job, link)->run == change_run)
            return true;
    }
    return !sw_list_empty(&net->changes) ||
           (net->running != NULL && net->running->run == change_run);
}

void net_change_check(struct net *net)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_NOT_FOUND, "network not found");
    sw_list_each_safe(l, &net->changes)
    {
        struct change_job *j = sw_list_entry(l, struct change_job, link);

        if (!net_standalone_resolve(net, &j->a)) {
            if (uv_now(net->loop) >= j->deadline_ms)
                change_fail(net, j, &err);
        } else if (change_is_announced(net, j)) {
            sw_list_del(l);
            change_submit(net, j);
        }
    }
    if (!sw_list_empty(&net->changes) && !net->closing && !sw_timer_is_running(&net->wait))
        sw_timer_start(&net->wait, CHANGE_WAIT_STEP_MS);
}

void net_change_announced(struct net *net, uint64_t number)
{
    sw_list_each(l, &net->changes)
    {
        struct change_job *j = sw_list_entry(l, struct change_job, link);

        if (j->announcement.number != number)
            continue;
        j->announcement.until_ms = 0;
        net_cont_poll(net);
    }
}

bool net_change_refused(struct net *net, const char *container_id, const struct sw_err *why)
{
    sw_list_each_safe(l, &net->changes)
    {
        struct change_job *j = sw_list_entry(l, struct change_job, link);

        if (strcmp(j->a.container_id, container_id) != 0)
            continue;
        change_fail(net, j, why);
        return true;
    }
    return false;
}

void net_change_end(struct net *net)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_CANCELED, "shutting down");
    sw_list_each_safe(l, &net->changes)
        change_fail(net, sw_list_entry(l, struct change_job, link), &err);
}

void net_rename(struct net *net, const char *container_id, const char *name)
{
    struct net_cont *c = sw_strmap_get(&net->conts, container_id);

    if (c == NULL)
        return;
    sw_free((void *)(uintptr_t)c->a.container_name);
    c->a.container_name = sw_strdup(name);
    if (c->state == CONT_ATTACHED)
        net_local_changed(net, &c->a);
    net_standalone_changed(net, &c->a);
}

int net_change(struct net *net, const struct net_attach *a, net_attach_cb cb, void *arg,
               struct sw_err *err)
{
    const struct net_cont *c = sw_strmap_get(&net->conts, a->container_id);
    struct change_job *j;
    int r;

    if (c == NULL || c->state != CONT_ATTACHED || net->closing)
        return sw_err_set(err, SW_E_NOT_FOUND, "container %s is not attached", a->container_id);
    j = sw_calloc(1, sizeof(*j));
    net_spec_copy(&j->a, a);
    r = net_local_resolve(net, &j->a, err);
    if (r == 0 && j->a.n_attachments > c->a.n_attachments)
        r = net_standalone_admit(net, &j->a, err);
    if (r < 0) {
        net_spec_free(&j->a);
        sw_free(j);
        return r;
    }
    j->cb = cb;
    j->arg = arg;
    if (net_standalone_resolve(net, &j->a) && change_is_announced(net, j)) {
        change_submit(net, j);
        return 0;
    }
    j->deadline_ms = uv_now(net->loop) + NET_TABLE_WAIT_MS;
    sw_list_push_back(&net->changes, &j->link);
    net_standalone_changed(net, &j->a);
    net_cont_poll(net);
    return 0;
}

/* ---- routers --------------------------------------------------------------------------------- */

struct route_job {
    struct net_job job;
    char id[];
};

static void route_run(struct net_job *j)
{
    j->result = kern_let_route(j->net->kern, ((struct route_job *)j)->id, &j->err);
}

void net_let_route(struct net *net, const char *container_id)
{
    size_t size = strlen(container_id) + 1;
    struct route_job *j;

    if (net->closing)
        return;
    j = sw_calloc(1, sizeof(*j) + size);
    memcpy(j->id, container_id, size);
    j->job.failure = "cannot exempt a container from anti-spoofing";
    net_job_submit(net, &j->job, route_run, NULL);
}
