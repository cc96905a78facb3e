/* SPDX-License-Identifier: Apache-2.0
 * restore_routes.c - /restore, an extension: the steps of "swarm snapshot restore" and its holds. */
#include <string.h>

#include "common/base/text.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/api/commit.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/service/scheduler/policy/restore_hold.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define REASON_BYTES_MAX 200

static void append(json_t *object, const char *array, json_t *item)
{
    (void)json_array_append_new(json_object_get(object, array), item);
}

static json_t *node_json(const struct view *v, uint64_t key)
{
    const struct view_node *n = view_node(v, key);

    return n != NULL ? json_pack("{s:s,s:s}", "NodeID", n->o->id, "Hostname", node_hostname(n->n))
                     : json_null();
}

static void add_plan(json_t *j, const struct view *v, const Swarm__V1__Restore *r)
{
    for (size_t i = 0; i < r->n_nodes; i++) {
        const Swarm__V1__FormerNode *n = r->nodes[i];

        append(j, "Nodes",
               json_pack("{s:b,s:s,s:s,s:b,s:o}", "ProxyLabel",
                         view_label(n->spec->annotations, "swarm.https") != NULL, "NodeID", n->id,
                         "Hostname", n->hostname, "Manager",
                         n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER, "Target",
                         node_json(v, n->replacement)));
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *e = r->volumes[i];

        if (e->state == RESTORE_VOLUME(SAVED))
            append(j, "Volumes",
                   json_pack("{s:s,s:s,s:o,s:s,s:I,s:s*,s:b}", "NodeID", e->node_id, "Name",
                             e->name, "Target", node_json(v, e->target), "TargetName",
                             e->target_name, "Generation", (json_int_t)e->generation, "TargetPath",
                             restore_install_path(e), "Installed",
                             e->mount != NULL && e->mount->installed));
    }
}

static void add_holds(json_t *j, const struct view *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf problem = SW_BUF_INIT;
    const Swarm__V1__Holds *h = holds_get(v);

    for (enum hold what = 0; what < HOLDS; what++) {
        if (holds_is_held(v, what))
            append(j, "Held", json_string(holds_name(what)));
    }
    for (size_t i = 0; h != NULL && i < h->n_missing; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf subject = SW_BUF_INIT;

        restore_hold_subject(h->missing[i], &subject);
        append(j, "Missing",
               json_pack("{s:s,s:s,s:s,s:s}", "Name", h->missing[i]->name, "Subject",
                         sw_buf_str(&subject), "Hostname", h->missing[i]->hostname, "Reason",
                         h->missing[i]->reason));
    }
    (void)restore_problem(v, &problem);
    (void)json_object_set_new(j, "Problem", json_string(sw_buf_str(&problem)));
}

static void inspect(struct http_request *req, void *arg)
{
    const Swarm__V1__Restore *r;
    struct api *a = arg;
    json_t *j;

    if (!api_enter(a, req))
        return;
    r = restore_get(a->view);
    if (r == NULL) {
        http_reply_error(req, 404, "this swarm was not created by \"swarm snapshot restore\"");
        return;
    }
    j = json_pack("{s:s,s:b,s:I,s:[],s:[],s:[],s:[],s:b,s:b}", "BackupID", r->backup_id, "Finished",
                  r->finished, "Generation", (json_int_t)r->generation, "Nodes", "Volumes", "Held",
                  "Missing", "HTTPS", https_settings(a->view) != NULL, "Replication",
                  replicated_volumes_exist(a->view));
    add_plan(j, a->view, r);
    add_holds(j, a->view);
    http_reply_json(req, 200, j);
}

static int read_volume(const json_t *entry, Swarm__V1__Restore *given, struct sw_err *err)
{
    static const char *const states[] = { [RESTORE_VOLUME(MISSING)] = "missing",
                                          [RESTORE_VOLUME(SAVED)] = "saved",
                                          [RESTORE_VOLUME(DISPOSABLE)] = "disposable",
                                          [RESTORE_VOLUME(EXTERNAL)] = "external" };
    Swarm__V1__RestoreVolume *volume = pb_new(&swarm__v1__restore_volume__descriptor);

    pb_add(&given->n_volumes, &given->volumes, volume);
    pb_set_string(&volume->name, docker_json_text(entry, "Name"));
    pb_set_string(&volume->node_id, docker_json_text(entry, "NodeID"));
    pb_set_string(&volume->hostname, docker_json_text(entry, "Hostname"));
    volume->reason = sw_asprintf("%.*s", REASON_BYTES_MAX, docker_json_text(entry, "Reason"));
    sw_text_repair(volume->reason);
    volume->size_bytes = (uint64_t)docker_json_int(entry, "Size", 0);
    volume->current = docker_json_bool(entry, "Current", false);
    while (volume->state < SW_ARRAY_LEN(states) &&
           strcmp(states[volume->state], docker_json_text(entry, "State")) != 0)
        volume->state++;
    if (volume->state == SW_ARRAY_LEN(states) || volume->name[0] == '\0' ||
        volume->node_id[0] == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "each volume needs a Name, a NodeID and a valid State");
    return 0;
}

static int read_map(const struct api_change *c, Swarm__V1__Restore *given, struct sw_err *err)
{
    json_t *map = docker_json_get(c->body, "Map");
    const json_t *target;
    const char *name;

    json_object_foreach(map, name, target)
    {
        Swarm__V1__FormerNode *former = pb_new(&swarm__v1__former_node__descriptor);
        struct view_object *node;

        pb_add(&given->n_nodes, &given->nodes, former);
        pb_set_string(&former->hostname, name);
        if (json_string_length(target) == 0)
            return sw_err_set(err, SW_E_INVALID, "the values of Map must be names of nodes");
        if (api_find_node(c->view, json_string_value(target), true, &node, err) < 0)
            return err->code;
        former->replacement = node->key;
    }
    return docker_json_check(c->body, "Map", JSON_OBJECT, "Map", err);
}

static int make_plan(const struct api_change *c, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *given = pb_new(&swarm__v1__restore__descriptor);
    const json_t *volumes = docker_json_get(c->body, "Volumes");

    if (docker_json_check(c->body, "Volumes", JSON_ARRAY, "Volumes", err) < 0 ||
        read_map(c, given, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        if (read_volume(json_array_get(volumes, i), given, err) < 0)
            return err->code;
    }
    return restore_plan(c->view, given, c->txn, err);
}

static int make_installed(const struct api_change *c, struct sw_err *err)
{
    return restore_note_installed(c->view, docker_json_text(c->body, "NodeID"),
                                  docker_json_text(c->body, "Name"), c->txn, err);
}

static int make_finish(const struct api_change *c, struct sw_err *err)
{
    return restore_finish(c->view, (uint32_t)docker_json_int(c->body, "Generation", 0), sw_now_ns(),
                          c->txn, err);
}

static int make_release(const struct api_change *c, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    if (api_read_strings(c->body, "Holds", &names, err) < 0)
        return err->code;
    return restore_release(c->view, names.v, names.n, c->txn, err);
}

static void plan(struct http_request *req, void *arg)
{
    api_commit(arg, req, (const char *const[]){ "Volumes", "Map", NULL }, make_plan);
}

static void installed(struct http_request *req, void *arg)
{
    api_commit(arg, req, (const char *const[]){ "NodeID", "Name", NULL }, make_installed);
}

static void finish(struct http_request *req, void *arg)
{
    api_commit(arg, req, (const char *const[]){ "Generation", NULL }, make_finish);
}

static void release(struct http_request *req, void *arg)
{
    api_commit(arg, req, (const char *const[]){ "Holds", NULL }, make_release);
}

const struct http_route api_restore_routes[] = {
    { "GET", "/restore", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/restore/plan", plan, HTTP_BODY_WHOLE, 0 },
    { "POST", "/restore/installed", installed, HTTP_BODY_WHOLE, 0 },
    { "POST", "/restore/finish", finish, HTTP_BODY_WHOLE, 0 },
    { "POST", "/restore/release", release, HTTP_BODY_WHOLE, 0 },
    {},
};
