/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/servers.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/base/ip.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/crypto/secret.h"
#include "common/rules/service/update.h"

#define HASH_BYTES 4

struct service { /* exists while it has endpoints or targets, or is being replaced */
    uint64_t key;
    bool replacing;
    int64_t wait_until_s; /* wall clock; 0: its requests do not wait */
    uint32_t stop_s;      /* the part of that time which is for tasks that are stopping */
    struct sw_list endpoints;
    struct sw_strs targets;
    struct proxy_group group;
};

struct endpoint {
    struct sw_list link; /* service.endpoints */
    uint64_t service, node, task;
    uint32_t addr, stop_s;
    bool serving;
    enum proxy_server_state state;
    char hash[2 * HASH_BYTES + 1];
    char task_id[];
};

static struct service *mark_stale(struct proxy_servers *s, uint64_t key)
{
    struct service *service = sw_map_get(&s->services, key);

    if (service == NULL) {
        service = sw_calloc(1, sizeof(*service));
        service->key = key;
        sw_list_init(&service->endpoints);
        sw_map_set(&s->services, key, service);
    }
    sw_map_set(&s->stale, key, service);
    return service;
}

static void remove_endpoint(struct proxy_servers *s, const char *task_id)
{
    struct endpoint *e = sw_strmap_del(&s->endpoints, task_id);

    if (e == NULL)
        return;
    (void)mark_stale(s, e->service);
    sw_list_del(&e->link);
    sw_free(e);
}

static void set_replacing(struct proxy_servers *s, uint64_t key, bool replacing)
{
    const struct service *service = sw_map_get(&s->services, key);

    if (replacing != (service != NULL && service->replacing))
        mark_stale(s, key)->replacing = replacing;
}

static void forget_table(struct proxy_servers *s)
{
    const struct service *service;
    const struct endpoint *e;

    for (size_t it = 0; (e = sw_map_next(&s->endpoints, &it)) != NULL;)
        remove_endpoint(s, e->task_id);
    for (size_t it = 0; (service = sw_map_next(&s->services, &it)) != NULL;)
        set_replacing(s, service->key, false);
}

static void put_endpoint(struct proxy_servers *s, const Swarm__V1__NetworkEndpoint *from)
{
    SW_CLEANUP(sw_free_ptr) char *identity = sw_asprintf("%s %u", from->task_id, from->addr);
    struct endpoint *e = sw_calloc(1, sizeof(*e) + strlen(from->task_id) + 1);
    uint8_t digest[SW_SHA256_BYTES];

    remove_endpoint(s, from->task_id);
    e->service = from->service;
    e->node = from->node;
    e->task = from->task;
    e->addr = from->addr;
    e->serving = from->serving;
    e->stop_s = SW_MIN(from->stop_s, SW_UPDATE_STOP_MAX_S);
    /* A server never changes its address, even if restored managers use the task's key again. */
    sw_sha256(identity, strlen(identity), digest);
    sw_hex(digest, HASH_BYTES, e->hash);
    memcpy(e->task_id, from->task_id, strlen(from->task_id) + 1);
    sw_strmap_set(&s->endpoints, e->task_id, e);
    sw_list_push_back(&mark_stale(s, e->service)->endpoints, &e->link);
}

static void set_node(struct proxy_servers *s, struct sw_map *set, uint64_t node, bool member)
{
    const struct endpoint *e;

    if ((sw_map_get(set, node) != NULL) == member)
        return;
    if (member)
        sw_map_set(set, node, s);
    else
        (void)sw_map_del(set, node);
    for (size_t it = 0; (e = sw_map_next(&s->endpoints, &it)) != NULL;)
        if (e->node == node)
            (void)mark_stale(s, e->service);
}

void proxy_servers_on_table(struct proxy_servers *s, const Swarm__V1__NetworkTableDiff *diff)
{
    if (diff->complete)
        forget_table(s);
    for (size_t i = 0; i < diff->n_removed_endpoints; i++)
        remove_endpoint(s, diff->removed_endpoints[i]);
    for (size_t i = 0; i < diff->n_removed_services; i++)
        set_replacing(s, diff->removed_services[i], false);
    for (size_t i = 0; i < diff->n_services; i++)
        set_replacing(s, diff->services[i]->key, diff->services[i]->replacing);
    for (size_t i = 0; i < diff->n_removed_nodes; i++)
        set_node(s, &s->down, diff->removed_nodes[i], false);
    for (size_t i = 0; i < diff->n_nodes; i++)
        set_node(s, &s->down, diff->nodes[i]->key, diff->nodes[i]->down);
    for (size_t i = 0; i < diff->n_endpoints; i++)
        put_endpoint(s, diff->endpoints[i]);
}

void proxy_servers_on_silent(struct proxy_servers *s, uint64_t node, bool silent)
{
    set_node(s, &s->silent, node, silent);
}

void proxy_servers_on_target(struct proxy_servers *s, const char *target, bool exists)
{
    struct proxy_target parsed;
    struct sw_strs *targets;

    if (!proxy_target_parse(target, &parsed))
        return;
    targets = &mark_stale(s, parsed.service)->targets;
    if (exists)
        sw_strs_insert(targets, target);
    else
        sw_strs_remove(targets, sw_strs_index(targets, target));
}

/* As in the routing mesh, tasks on silent nodes are used if the service has no others. */
static void choose_states(const struct proxy_servers *s, struct service *service)
{
    bool any_reachable = false;

    sw_list_each(l, &service->endpoints)
    {
        const struct endpoint *e = sw_list_entry(l, struct endpoint, link);

        any_reachable = any_reachable || (e->serving && sw_map_get(&s->silent, e->node) == NULL);
    }
    sw_list_each(l, &service->endpoints)
    {
        struct endpoint *e = sw_list_entry(l, struct endpoint, link);
        bool silent = sw_map_get(&s->silent, e->node) != NULL;

        if (silent && sw_map_get(&s->down, e->node) != NULL)
            e->state = PROXY_LOST;
        else if (silent && any_reachable)
            e->state = PROXY_SILENT;
        else
            e->state = e->serving ? PROXY_SERVING : PROXY_NOT_SERVING;
    }
}

static void choose_wait(const struct proxy_servers *s, struct service *service)
{
    bool waits = service->replacing;
    uint32_t stop_s = 0;

    sw_list_each(l, &service->endpoints)
    {
        const struct endpoint *e = sw_list_entry(l, struct endpoint, link);

        waits = waits && !e->serving;
        stop_s = SW_MAX(stop_s, e->stop_s);
    }
    if (!waits)
        service->wait_until_s = 0;
    else if (service->wait_until_s == 0 || stop_s != service->stop_s)
        service->wait_until_s = s->wall_s + stop_s + SW_UPDATE_WAIT_S;
    service->stop_s = stop_s;
}

static void put_servers(struct proxy_items *items, struct service *service, const char *target)
{
    struct proxy_target parsed = { 0 };
    char key[128];
    char value[64];

    if (service->wait_until_s != 0) {
        (void)snprintf(value, sizeof(value), "%" PRId64, service->wait_until_s);
        proxy_items_put(items, &service->group, PROXY_VALUE, target, value);
    }
    (void)proxy_target_parse(target, &parsed);
    sw_list_each(l, &service->endpoints)
    {
        const struct endpoint *e = sw_list_entry(l, struct endpoint, link);
        const struct sw_ip_text addr = sw_ip4_text(e->addr);

        (void)snprintf(key, sizeof(key), "%s . %u", addr.s, parsed.port);
        proxy_items_put(items, &service->group, PROXY_DESTINATION, key, "");
        (void)snprintf(key, sizeof(key), "%s/%" PRIu64 "-%s", target, e->task, e->hash);
        (void)snprintf(value, sizeof(value), "%c%s:%u", e->state, addr.s, parsed.port);
        proxy_items_put(items, &service->group, PROXY_SERVER, key, value);
    }
}

void proxy_servers_refresh(struct proxy_servers *s, struct proxy_items *items)
{
    struct service *service;

    for (size_t it = 0; (service = sw_map_next(&s->stale, &it)) != NULL;) {
        struct proxy_group old = service->group;

        service->group = (struct proxy_group){ 0 };
        choose_wait(s, service);
        if (service->targets.n > 0)
            choose_states(s, service);
        for (size_t i = 0; i < service->targets.n; i++)
            put_servers(items, service, service->targets.v[i]);
        proxy_items_release(items, &old);
        if (service->targets.n == 0 && sw_list_empty(&service->endpoints) && !service->replacing) {
            sw_strs_fini(&service->targets);
            sw_free(sw_map_del(&s->services, service->key));
        }
    }
    sw_map_fini(&s->stale);
}

size_t proxy_servers_addresses(const struct proxy_servers *s, uint64_t key, uint32_t *out,
                               size_t max)
{
    const struct service *service = sw_map_get(&s->services, key);
    size_t n = 0;

    if (service == NULL)
        return 0;
    for (struct sw_list *l = service->endpoints.next; l != &service->endpoints && n < max;
         l = l->next) {
        const struct endpoint *e = sw_list_entry(l, struct endpoint, link);

        if (e->state == PROXY_SERVING)
            out[n++] = e->addr;
    }
    return n;
}

void proxy_servers_fini(struct proxy_servers *s, struct proxy_items *items)
{
    forget_table(s);
    proxy_servers_refresh(s, items);
    sw_map_fini(&s->endpoints);
    sw_map_fini(&s->services);
    sw_map_fini(&s->silent);
    sw_map_fini(&s->down);
}
