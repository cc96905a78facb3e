/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/service/runtime_filter.h"

#include <string.h>

#include "common/rules/route.h"

static bool has_value(const struct api_list *l, const char *name, const char *value)
{
    return api_list_has_filter(l, name) && docker_filters_match(l->filters, name, value);
}

static bool is_proxy(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && strcmp(spec->runtime, SW_PROXY_RUNTIME) == 0;
}

static bool includes_containers(const struct api_list *l)
{
    return docker_filters_match(l->filters, "runtime", "container") ||
           docker_filters_match(l->filters, "runtime", "");
}

static bool includes_proxy(const struct api_list *l, bool is_named)
{
    if (api_list_has_filter(l, "runtime"))
        return docker_filters_match(l->filters, "runtime", SW_PROXY_RUNTIME);
    return is_named || http_is_from_own_client(l->req);
}

bool runtime_filter_service(const struct api_list *l, const struct view_service *s)
{
    if (!is_proxy(s->s->spec->task))
        return includes_containers(l);
    return includes_proxy(l, has_value(l, "name", s->o->name) || has_value(l, "id", s->o->id));
}

bool runtime_filter_task(const struct api_list *l, const struct view_task *t)
{
    if (!is_proxy(t->service != NULL ? t->service->s->spec->task : view_task_spec(t, NULL)))
        return includes_containers(l);
    return includes_proxy(l, api_list_has_filter(l, "service") || has_value(l, "id", t->o->id));
}
