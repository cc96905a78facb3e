/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/volume/replicated.h"

#include <string.h>

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/volume/plugin/client/plugin.h"
#include "agent/volume/replicated.h"
#include "common/base/alloc.h"

#define LIST_MAX_BYTES ((size_t)16 << 20)

/* In a cluster without replicated volumes, /volumes does not depend on the manager. */
static bool asks_manager(const struct agent_api *a)
{
    return a->member != NULL && member_has_topic(a->member, SW_TOPIC_REPLICATED_VOLUMES) &&
           api_has_manager(a);
}

static void append_copy(void *list, const struct volume_replica *v)
{
    json_t *labels = v->n_labels > 0 ? json_object() : json_null();

    for (size_t i = 0; i < v->n_labels; i++)
        (void)json_object_set_new(labels, v->labels[i]->key, json_string(v->labels[i]->value));
    (void)json_array_append_new(
        list,
        json_pack("{s:s,s:o,s:s,s:s,s:{s:o},s:s,s:{s:s,s:s}}", "Driver", VOLUME_REPLICATED_DRIVER,
                  "Labels", labels, "Mountpoint", v->primary ? v->path : "", "Name", v->name,
                  "Options", "size",
                  json_sprintf("%lluM", (unsigned long long)(v->size_bytes >> 20)), "Scope",
                  "global", "Status", "Role", v->primary ? "primary" : "standby", "Peer", v->peer));
}

bool api_replicated_create(struct http_request *req, const struct agent_api *a, const char *driver)
{
    struct member_facts facts;

    if (driver == NULL || strcmp(driver, VOLUME_REPLICATED_DRIVER) != 0 || a->member == NULL ||
        (a->plugins != NULL && plugins_state(a->plugins, driver) != PLUGIN_UNKNOWN))
        return false;
    member_facts(a->member, &facts);
    if (facts.belongs)
        api_proxy(req, (void *)(uintptr_t)a);
    return facts.belongs;
}

bool api_replicated_serve(struct http_request *req, const struct agent_api *a, const char *name)
{
    const struct volume_replica *v = volume_replica_find(a->volumes, name);
    /* "NODE/NAME" arrives through the leader, and means one copy, not the volume. */
    bool is_for_copy = strstr(http_path(req), "/nodes/") != NULL;
    json_auto_t *list = NULL;

    if (!is_for_copy && asks_manager(a)) {
        api_proxy(req, (void *)(uintptr_t)a);
        return true;
    }
    if (v == NULL)
        return false;
    list = json_array();
    append_copy(list, v);
    if (strcmp(http_method(req), "DELETE") == 0)
        http_reply_error(
            req, 409,
            "remove %s: the volume is replicated; remove it on a manager, by its name alone", name);
    else
        http_reply_json(req, 200, json_incref(json_array_get(list, 0)));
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

        volume_replicas_each(a->volumes, append_copy, list);
        done(req, a, list);
        return;
    }
    l = sw_malloc(sizeof(*l));
    *l = (struct listing){ req, a, done };
    if (!api_manager(a, &manager, &err) ||
        http_fetch(a->loop, &manager, "/volumes", LIST_MAX_BYTES, on_fetched, l, &err) < 0)
        on_fetched(0, NULL, 0, &err, l);
}
