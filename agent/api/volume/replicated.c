/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/replicated.h"

#include <string.h>

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/volume/plugin/client/plugin.h"
#include "common/base/alloc.h"

#define LIST_MAX_BYTES ((size_t)16 << 20)

/* In a cluster without replicated volumes, /volumes does not depend on the manager. */
static bool asks_manager(const struct agent_api *a)
{
    return a->member != NULL && member_has_topic(a->member, SW_TOPIC_REPLICATED_VOLUMES) &&
           api_has_manager(a);
}

static void append_copy(void *list, const struct volume *v)
{
    (void)json_array_append_new(list, v->driver->inspect(v));
}

bool api_replicated_create(struct http_request *req, const struct agent_api *a,
                           const struct volume_wish *w)
{
    const struct volume *v = volume_find(a->volumes, w->name, VOLUME_FOR_COMMAND);
    struct member_facts facts;

    if (w->driver == NULL || strcmp(w->driver, volume_driver_replicated.name) != 0 ||
        a->member == NULL || (v != NULL && v->driver == &volume_driver_plugin) ||
        (a->plugins != NULL && plugins_state(a->plugins, w->driver) != PLUGIN_UNKNOWN))
        return false;
    member_facts(a->member, &facts);
    if (facts.belongs)
        api_proxy(req, (void *)(uintptr_t)a);
    return facts.belongs;
}

bool api_replicated_serve(struct http_request *req, const struct agent_api *a, const char *name)
{
    const struct volume *v = volume_get(a->volumes, &volume_driver_replicated, name);
    /* "NODE/NAME" arrives through the leader, and means one copy, not the volume. */
    bool is_for_copy = strstr(http_path(req), "/nodes/") != NULL;

    if (!is_for_copy && asks_manager(a)) {
        api_proxy(req, (void *)(uintptr_t)a);
        return true;
    }
    if (v == NULL)
        return false;
    if (strcmp(http_method(req), "DELETE") == 0)
        http_reply_error(
            req, 409,
            "remove %s: the volume is replicated; remove it on a manager, by its name alone", name);
    else
        http_reply_json(req, 200, v->driver->inspect(v));
    return true;
}

struct listing {
    struct http_request *req;
    const struct agent_api *a;
    api_replicated_listed *done;
};

static void on_fetched(int status, const char *body, size_t len, const struct sw_err *err,
                       void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct listing *l = arg;
    json_auto_t *list = status == 200 ? json_loadb(body, len, 0, NULL) : NULL;

    (void)err;
    l->done(l->req, l->a, list);
}

void api_replicated_list(struct http_request *req, const struct agent_api *a,
                         api_replicated_listed *done)
{
    struct http_daemon manager;
    struct listing *l;
    struct sw_err err;

    if (!asks_manager(a)) {
        json_auto_t *list = json_array();

        volumes_each(a->volumes, &volume_driver_replicated, append_copy, list);
        done(req, a, list);
        return;
    }
    l = sw_malloc(sizeof(*l));
    *l = (struct listing){ req, a, done };
    if (!api_manager(a, &manager, &err) ||
        http_fetch(a->loop, &manager, "/volumes", LIST_MAX_BYTES, on_fetched, l, &err) < 0)
        on_fetched(0, NULL, 0, &err, l);
}
