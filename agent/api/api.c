/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/api.h"

#include <assert.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/backup_repository.h"
#include "agent/api/engine_id.h"
#include "agent/api/read_only/read_only.h"
#include "agent/api/task/access.h"
#include "agent/api/volume/archive.h"
#include "agent/container/ctr.h"
#include "common/base/alloc.h"

/* The first route that matches is taken, so the order matters where patterns overlap: api_services
 * comes before the wildcards of api_swarm, and api_absent comes last. */
static const struct api_table *const tables[] = {
    &api_system,          &api_images,        &api_transfer,        &api_registry,
    &api_search,          &api_distribution,  &api_build,           &api_build_cache,
    &api_containers,      &api_lifecycle,     &api_container_prune, &api_commit,
    &api_logs_stats,      &api_attach,        &api_archive,         &api_top_resize,
    &api_execs,           &api_services,      &api_swarm,           &api_networks,
    &api_network_connect, &api_network_prune, &api_volumes,         &api_system_df,
    &api_events,          &api_audit,         &api_plugins,         &api_backup_repository,
    &api_port_forward,    &api_one_off,       &api_absent,
};

const struct http_route *api_table_find(const struct api_table *table, const char *method,
                                        const char *pattern)
{
    const struct http_route *route = table->routes;

    while (strcmp(route->method, method) != 0 || strcmp(route->pattern, pattern) != 0) {
        route++;
        assert(route < table->routes + table->n);
    }
    return route;
}

int agent_api_init(struct agent_api *a, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *server = sw_asprintf("Docker/%s (linux)", api_reported_version(a));
    struct http_router_options ropt = { .engine = true, .server = server };
    int r;

    a->execs = execs_new(a);
    a->registry_volumes = json_object();
    engine_id(a->state_dir, a->id);
    r = http_router_new(&a->router, &ropt, err);
    if (r == 0)
        r = task_access_init(a, err);
    if (r == 0)
        r = read_only_init(a, &ropt, err);
    if (r == 0)
        r = volume_archive_add_routes(a, err);
    for (size_t i = 0; r == 0 && i < SW_ARRAY_LEN(tables); i++)
        r = http_router_add(a->router, tables[i]->routes, tables[i]->n, a, err);
    if (r < 0)
        return r;
    api_hold_replies_until_synced(a);
    api_audit_watch(a);
    return 0;
}

void agent_api_fini(struct agent_api *a)
{
    http_router_free(sw_steal(a->router));
    http_router_free(sw_steal(a->task_router));
    sw_free(sw_steal(a->task_routes));
    sw_free(sw_steal(a->closed_execs));
    sw_map_fini(&a->one_offs);
    json_decref(sw_steal(a->registry_volumes));
    http_router_free(sw_steal(a->read_only_router));
    http_router_free(sw_steal(a->leader_events_router));
    execs_free(sw_steal(a->execs));
}

void api_reply_ok(void *req, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_err(req, err);
    else
        http_reply_empty(req, 200);
}

void api_reply_no_content(void *req, const struct sw_err *err)
{
    if (err != NULL)
        http_reply_err(req, err);
    else
        http_reply_empty(req, 204);
}

bool api_has_filter(const struct docker_filters *f, const char *key)
{
    size_t n;

    (void)docker_filters_get(f, key, &n);
    return n > 0;
}

bool api_prunes_labels(const struct docker_filters *f,
                       const char *(*lookup)(const void *labels, const char *name),
                       const void *labels)
{
    return docker_filters_labels(f, "label", lookup, labels) &&
           !(api_has_filter(f, "label!") && docker_filters_labels(f, "label!", lookup, labels));
}

void api_container_event(const struct agent_api *a, const char *id, const char *action,
                         const struct event_attribute *more, size_t n)
{
    const struct ctr *ctr = ctr_table_find(a->ctr_table, id);

    if (ctr != NULL)
        ctr_emit_event(ctr, action, more, n);
}
