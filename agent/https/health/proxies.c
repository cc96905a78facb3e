/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/proxies.h"

#include <stdlib.h>

#include "common/base/alloc.h"
#include "proto/network_subnets.h"

enum group { REMOTE, LOCAL, SILENT };

struct endpoint {
    char *task_id;
    uint64_t node;
    uint32_t addr;
};

struct ranked {
    enum group group;
    uint64_t hash;
    uint32_t addr;
};

static bool remove_endpoint(struct health_proxies *p, const char *task_id)
{
    struct endpoint *e = sw_strmap_del(&p->by_task, task_id);

    if (e == NULL)
        return false;
    sw_free(e->task_id);
    sw_free(e);
    return true;
}

static void remove_all(struct health_proxies *p)
{
    const struct endpoint *e;

    for (size_t it = 0; (e = sw_map_next(&p->by_task, &it)) != NULL;)
        (void)remove_endpoint(p, e->task_id);
}

void health_proxies_fini(struct health_proxies *p)
{
    remove_all(p);
    sw_map_fini(&p->by_task);
    sw_map_fini(&p->silent);
    *p = (struct health_proxies){ 0 };
}

bool health_proxies_on_table(struct health_proxies *p, const Swarm__V1__NetworkTableDiff *diff)
{
    bool changed = diff->complete;

    if (diff->complete)
        remove_all(p);
    if (diff->settings != NULL)
        p->subnet6 = table_subnet6(diff->settings);
    for (size_t i = 0; i < diff->n_removed_endpoints; i++)
        changed |= remove_endpoint(p, diff->removed_endpoints[i]);
    for (size_t i = 0; i < diff->n_endpoints; i++) {
        const Swarm__V1__NetworkEndpoint *from = diff->endpoints[i];
        struct endpoint *e;

        changed |= remove_endpoint(p, from->task_id);
        if (from->service != p->service || !from->serving)
            continue;
        e = sw_malloc(sizeof(*e));
        *e = (struct endpoint){ sw_strdup(from->task_id), from->node, from->addr };
        sw_strmap_set(&p->by_task, e->task_id, e);
        changed = true;
    }
    return changed;
}

bool health_proxies_on_silent(struct health_proxies *p, uint64_t node, bool silent)
{
    const struct endpoint *e;

    if (silent)
        sw_map_set(&p->silent, node, p);
    else
        (void)sw_map_del(&p->silent, node);
    for (size_t it = 0; (e = sw_map_next(&p->by_task, &it)) != NULL;) {
        if (e->node == node)
            return true;
    }
    return false;
}

static int compare(const void *left, const void *right)
{
    const struct ranked *a = left;
    const struct ranked *b = right;

    if (a->group != b->group)
        return a->group < b->group ? -1 : 1;
    return (a->hash > b->hash) - (a->hash < b->hash);
}

static enum group group_of(const struct health_proxies *p, const struct endpoint *e)
{
    if (e->node == p->node)
        return LOCAL;
    return sw_map_get(&p->silent, e->node) != NULL ? SILENT : REMOTE;
}

struct health_proxy_list health_proxies_list(const struct health_proxies *p)
{
    SW_CLEANUP(sw_free_ptr) struct ranked *all = sw_calloc(p->by_task.len + 1, sizeof(*all));
    struct health_proxy_list list = { 0 };
    const struct endpoint *e;
    size_t n = 0;

    for (size_t it = 0; (e = sw_map_next(&p->by_task, &it)) != NULL;)
        all[n++] = (struct ranked){ group_of(p, e), sw_hash_u64(p->node << 32 ^ e->addr), e->addr };
    qsort(all, n, sizeof(*all), compare);
    for (; list.n < n && list.n < HEALTH_PROXIES_MAX; list.n++) {
        const uint32_t addr = all[list.n].addr;

        list.v[list.n] = (struct health_proxy){ sw_ip4(addr), sw_ip6_embed(p->subnet6, addr) };
        list.n_remote += all[list.n].group == REMOTE;
    }
    return list;
}
