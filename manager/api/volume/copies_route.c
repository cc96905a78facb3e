/* SPDX-License-Identifier: Apache-2.0
 * copies_route.c - GET /nodes/volumes/copies: what the store knows about each copy of a volume.
 *
 * No node is asked. The list has the copies in the records, and the other volumes that disconnected
 * nodes last reported. With the parameter "name", it has only the copies in that volume's record. */

#include <string.h>

#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/status/why/text.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/restored.h"

struct copy_list {
    struct api_list list;
    struct view_cursor nodes; /* opened after the last record */
    struct volume_use_index uses;
};

static json_t *location_json(const char *name, const struct view_node *node, const char *hostname)
{
    return json_pack("{s:o,s:s,s:o}", "Name", why_text(name), "NodeID",
                     node != NULL ? node->o->id : "", "Hostname", why_text(hostname));
}

static bool is_reported_empty(const struct view_node *node, const char *name)
{
    const Swarm__V1__NodeVolume *reported = local_volume_on(node, name);

    return reported != NULL && reported->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY;
}

static json_t *copy_json(const struct view *v, struct volume_use_index *uses,
                         const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);
    int64_t now_ns = sw_now_ns();
    int64_t used_ns = volume_use_index_last_ns(uses, v, record, copy, now_ns);
    json_t *j = location_json(record->name, node, copy->hostname);
    const char *state = volume_copy_state(copy);
    json_t *services = json_array();

    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL)
            (void)json_array_append_new(services, why_text(s->s->spec->annotations->name));
    }
    /* It stays the home, in case one of its services is created again. */
    if (copy->n_users > 0 && json_array_size(services) == 0)
        state = "unused";
    (void)json_object_set_new(j, "State", json_string(node != NULL ? state : "lost"));
    (void)json_object_set_new(j, "Services", services);
    (void)json_object_set_new(j, "InUse", json_boolean(used_ns == now_ns));
    api_put_flag(j, "NoData",
                 !copy->has_data && ((copy->n_users > 0 && !record->ties_nothing) ||
                                     is_reported_empty(node, record->name)));
    /* Until a task runs with a restored copy, its stored time is a marker and not a real use. */
    if (used_ns > (volume_restored_is_unused(v, copy) ? (int64_t)copy->used_ns : 0))
        api_set_time(j, "LastUsedAt", (uint64_t)used_ns);
    return j;
}

static void add_record(struct api_list *l, const Swarm__V1__Volume *record)
{
    struct volume_use_index *uses = &sw_container_of(l, struct copy_list, list)->uses;
    const size_t n_tasks = uses->n_tasks;

    for (size_t i = 0; record != NULL && !folder_is_name(record->name) && i < record->n_copies;
         i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        /* No command can remove such an entry. It is kept only in case its machine joins again. */
        if (copy->node != 0 || !copy->outdated)
            api_list_add(l, copy_json(l->a->view, uses, record, copy));
    }
    l->work += (uses->n_tasks - n_tasks) * API_WORK_OBJECT;
}

static void add_unrecorded(struct api_list *l, const struct view_node *node)
{
    const Swarm__V1__NodeDescription *d = node->n->description;
    const bool is_connected = node_conn(l->a->o.conns, node->o->key) != NULL;
    const char *prefix = is_connected ? http_query(l->req, "unrecorded") : "";

    for (size_t i = 0; prefix != NULL && d != NULL && i < d->n_volumes; i++) {
        if (strncmp(d->volumes[i]->name, prefix, strlen(prefix)) != 0 ||
            (is_connected && d->volumes[i]->content == SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY))
            continue;
        if (volume_copy_on(volume_record(l->a->view, d->volumes[i]->name), node->o->key) == NULL)
            api_list_add(l, location_json(d->volumes[i]->name, node, d->hostname));
    }
}

/* A deploy must know that these have data, and which node can compare their files. */
static void add_replicated(struct api_list *l)
{
    const char *prefix = http_query(l->req, "unrecorded");
    const struct view *v = l->a->view;

    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);

        if (prefix != NULL && r->name[0] != '/' && strncmp(r->name, prefix, strlen(prefix)) == 0)
            api_list_add(l, location_json(r->name, view_node(v, record->config->primary),
                                          record->primary_hostname));
    }
}

static int step(struct api_list *l, struct sw_err *err)
{
    struct view_cursor *nodes = &sw_container_of(l, struct copy_list, list)->nodes;
    const char *name = http_query(l->req, "name");
    const struct view_object *o;

    (void)err;
    if (name != NULL) {
        add_record(l, volume_record(l->a->view, name));
        return API_LIST_END;
    }
    if (nodes->view == NULL) {
        o = api_list_next(l, VIEW_VOLUME);
        if (o != NULL)
            add_record(l, o->msg);
        else
            view_cursor_open(nodes, l->a->view, VIEW_NODE);
        return API_LIST_MORE;
    }
    o = api_list_advance(l, nodes);
    if (o != NULL)
        add_unrecorded(l, view_as_node(o));
    else
        add_replicated(l);
    return o != NULL ? API_LIST_MORE : API_LIST_END;
}

static void fini(struct api_list *l)
{
    struct copy_list *copies = sw_container_of(l, struct copy_list, list);

    view_cursor_close(&copies->nodes);
    volume_use_index_fini(&copies->uses);
}

void api_on_volume_copies(struct http_request *req, void *arg)
{
    static const char *const no_filters[] = { NULL };
    static const struct api_list_ops ops = { sizeof(struct copy_list), no_filters, step, fini };
    struct api *a = arg;
    struct api_list *l = api_enter(a, req) ? api_list_new(a, req, &ops) : NULL;

    if (l != NULL)
        api_list_start(l, http_query(req, "name") != NULL ? 1 : view_count(a->view, VIEW_VOLUME));
}
