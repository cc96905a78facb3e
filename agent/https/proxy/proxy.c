/* SPDX-License-Identifier: Apache-2.0
 * proxy.c - passes changes to the instances, and finds out when all of them have applied one. */
#include <assert.h>

#include "agent/https/proxy/priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"

static struct proxy_instance *instance_at(struct sw_list *l)
{
    return sw_list_entry(l, struct proxy_instance, link);
}

/* ---- changes --------------------------------------------------------------------------------- */

static void on_item(void *arg, enum proxy_kind kind, const char *key)
{
    struct proxy *p = arg;

    sw_list_each(l, &p->instances) proxy_plan_mark(&instance_at(l)->plan, kind, key);
    if (kind == PROXY_SERVER && !sw_list_empty(&p->instances))
        proxy_probes_mark(p, key);
}

void proxy_changed(struct proxy *p)
{
    p->version++;
    p->desired.servers.wall_s = sw_now_ns() / SW_NS_PER_S;
    proxy_servers_refresh(&p->desired.servers, &p->desired.items);
    sw_list_each(l, &p->instances) proxy_instance_wake(instance_at(l));
}

static void on_table(void *arg, const Swarm__V1__NetworkTableDiff *diff)
{
    proxy_desired_on_table(&((struct proxy *)arg)->desired, diff);
    proxy_changed(arg);
}

static void on_silent(void *arg, uint64_t node, bool silent)
{
    proxy_servers_on_silent(&((struct proxy *)arg)->desired.servers, node, silent);
    proxy_changed(arg);
}

static void on_synced(void *arg)
{
    ((struct proxy *)arg)->has_table = true;
    proxy_changed(arg);
}

/* ---- acknowledgements ------------------------------------------------------------------------ */

static void send_busy(struct proxy *p)
{
    SW_CLEANUP(sw_free_ptr) uint64_t *tasks = sw_calloc(p->busy.len + 1, sizeof(*tasks));
    Swarm__V1__ProxyBusyTasks report = SWARM__V1__PROXY_BUSY_TASKS__INIT;

    for (size_t it = 0; sw_map_next_key(&p->busy, &it, &tasks[report.n_tasks]) != NULL;)
        report.n_tasks++;
    report.tasks = tasks;
    p->o.report_busy(p->o.arg, &report);
}

static void update_busy(struct proxy *p)
{
    struct sw_map busy = { 0 };
    uint64_t task;
    bool same;

    sw_list_each(l, &p->instances) proxy_plan_busy_tasks(&instance_at(l)->plan, &busy);
    same = busy.len == p->busy.len;
    for (size_t it = 0; same && sw_map_next_key(&busy, &it, &task) != NULL;)
        same = sw_map_get(&p->busy, task) != NULL;
    sw_map_fini(&p->busy);
    p->busy = busy;
    if (!same)
        send_busy(p);
}

void proxy_progressed(struct proxy *p)
{
    uint64_t applied = p->version;
    uint64_t uploaded = p->version;

    sw_list_each(l, &p->instances)
    {
        const struct proxy_instance *i = instance_at(l);

        if (!proxy_instance_is_awaited(i))
            continue;
        if (!i->plan.listed) /* its busy tasks are unknown */
            return;
        applied = SW_MIN(applied, i->applied);
        uploaded = SW_MIN(uploaded, i->uploaded);
    }
    update_busy(p);
    if (uploaded >= p->stream.version && p->stream.applied != p->stream.sequence) {
        p->stream.applied = p->stream.sequence;
        proxy_stream_report(p);
    }
    if (p->waiter.done != NULL && applied >= p->waiter.version)
        sw_steal(p->waiter.done)(p->waiter.arg);
}

void proxy_when_applied(struct proxy *p, void (*done)(void *arg), void *arg)
{
    p->waiter.done = done;
    p->waiter.arg = arg;
    p->waiter.version = p->version;
    proxy_progressed(p);
}

void proxy_on_session(struct proxy *p)
{
    p->waiter.done = NULL;
    if (!sw_list_empty(&p->instances))
        send_busy(p);
}

/* ---- lifetime -------------------------------------------------------------------------------- */

void proxy_forget(struct proxy *p)
{
    p->forgetting = !sw_list_empty(&p->instances); /* one that is stopping still has clients */
    if (p->forgetting)
        return;
    net_watch_ingress(p->o.net, NET_WATCHER_PROXY, NULL);
    p->watching = p->has_routes = p->has_table = false;
    proxy_desired_fini(&p->desired);
    proxy_desired_init(&p->desired, on_item, p);
}

void proxy_add(struct proxy *p, struct proxy_instance *i)
{
    if (sw_list_empty(&p->instances))
        proxy_probes_start(p);
    sw_list_push_front(&p->instances, &i->link);
    if (!p->watching)
        net_watch_ingress(p->o.net, NET_WATCHER_PROXY, &p->watch);
    p->watching = true;
}

void proxy_remove(struct proxy *p, struct proxy_instance *i)
{
    sw_list_del(&i->link);
    if (sw_list_empty(&p->instances))
        proxy_probes_stop(p);
    if (p->forgetting)
        proxy_forget(p);
    proxy_problems_check(p);
    proxy_progressed(p);
}

struct proxy_instance *proxy_serving(const struct proxy *p)
{
    sw_list_each(l, &p->instances)
    {
        if (instance_at(l)->ready)
            return instance_at(l);
    }
    return NULL;
}

struct proxy *proxy_new(const struct proxy_options *options)
{
    struct proxy *p = sw_calloc(1, sizeof(*p));

    p->o = *options;
    p->version = 1;
    p->watch = (struct net_ingress_watch){ on_table, on_silent, on_synced, p };
    sw_list_init(&p->instances);
    proxy_desired_init(&p->desired, on_item, p);
    return p;
}

void proxy_free(struct proxy *p)
{
    assert(sw_list_empty(&p->instances));
    proxy_stream_close(p);
    proxy_forget(p);
    sw_map_fini(&p->busy);
    sw_free(p);
}

int proxy_pid(const struct proxy *p)
{
    return p == NULL || sw_list_empty(&p->instances) ? 0 : instance_at(p->instances.next)->o.pid;
}
