/* SPDX-License-Identifier: Apache-2.0
 * restore_routes.c - start, list and cancel restores of volumes (manager/backup/volume_restore). */

#include <string.h>

#include "common/backup/files.h"
#include "common/http/object_name.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/volumes.h"
#include "manager/backup/scheduled/volume_restores.h"
#include "manager/status/why/text.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

static json_t *restore_json(const struct api *a, const Swarm__V1__Resource *stored)
{
    static const char *const stages[] = { "planning", "restoring", "activating", "complete",
                                          "failed" };
    const Swarm__V1__VolumeRestore *r = volume_restore_of(a->view, stored);
    const bool waits =
        r->stage == RESTORE_STAGE(PLANNING) && stored != volume_restore_next(a->view);
    const struct view_node *node = view_node(a->view, r->node);
    json_t *volumes = json_array();
    json_t *j;

    for (size_t i = 0; i < r->n_volumes; i++) {
        json_t *volume = json_pack("{s:o,s:s}", "Name", why_text(r->volumes[i]->name), "Kept",
                                   r->volumes[i]->kept);

        api_put_time(volume, "SavedAt", (uint64_t)r->volumes[i]->saved_ns);
        (void)json_array_append_new(volumes, volume);
    }
    j = json_pack("{s:s,s:s,s:o,s:o,s:o,s:o,s:o,s:o,s:O*}", "ID", stored->name, "Stage",
                  waits ? "waiting" : stages[r->stage], "Requested",
                  why_texts(r->references, r->n_references), "Backup", why_text(r->backup_id),
                  "Node", why_text(r->hostname), "Volumes", volumes, "Notes",
                  why_texts(r->notes, r->n_notes), "Error", why_text(r->error), "Progress",
                  volume_restores_progress(a->o.volume_restores, stored->meta->key));
    api_put_text(j, "Path", r->path);
    if (r->n_warnings > 0)
        (void)json_object_set_new(j, "Warnings", why_texts(r->warnings, r->n_warnings));
    if (node != NULL)
        (void)json_object_set_new(j, "NodeID", json_string(node->o->id));
    api_set_time(j, "StartedAt", (uint64_t)r->started_ns);
    return j;
}

static void on_list(struct http_request *req, void *arg)
{
    struct api *a = arg;
    json_t *list;

    if (!api_enter(a, req))
        return;
    list = json_array();
    resource_each(r, a->view, RESOURCE_VOLUME_RESTORE)
    {
        (void)json_array_append_new(list, restore_json(a, r));
    }
    http_reply_json(req, 200, list);
}

/* Return: NULL if the request has been taken over or answered. */
static const Swarm__V1__Resource *find(struct api *a, struct http_request *req)
{
    const Swarm__V1__Resource *stored;

    if (!api_enter(a, req))
        return NULL;
    stored = resource_find(a->view, RESOURCE_VOLUME_RESTORE, http_arg(req, "id"));
    if (stored == NULL)
        http_reply_error(req, 404, "volume restore %.64s not found", http_arg(req, "id"));
    return stored;
}

static void on_inspect(struct http_request *req, void *arg)
{
    const Swarm__V1__Resource *stored = find(arg, req);

    if (stored != NULL)
        http_reply_json(req, 200, restore_json(arg, stored));
}

/* Takes the member Path out of @body. An empty one must not turn into a restore of the whole volume. */
static int read_path(json_t *body, Swarm__V1__VolumeRestore *out, struct sw_err *err)
{
    const json_t *given = json_object_get(body, "Path");
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (given == NULL)
        return 0;
    if (backup_path_clean(json_is_string(given) ? json_string_value(given) : "", &path, err) < 0)
        return err->code;
    if (*path == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "the path must name a file or directory in the volume");
    pb_set_string(&out->path, path);
    return json_object_del(body, "Path");
}

static int read_request(const struct view *v, json_t *body, Swarm__V1__VolumeRestore *out,
                        struct sw_err *err)
{
    const char *backup = "", *node = "", *name = "", *lost = "";
    struct view_object *target = NULL, *found;
    json_t *volumes = NULL, *volume;
    struct sw_err ignored;
    json_error_t why;
    int only = 0, discard = 0;
    size_t i;

    if (read_path(body, out, err) < 0)
        return err->code;
    if (json_unpack_ex(body, &why, JSON_STRICT, "{s?o,s?s,s?s,s?s,s?b,s?b,s?s}", "Volumes",
                       &volumes, "Backup", &backup, "Node", &node, "Name", &name, "Only", &only,
                       "Discard", &discard, "LostNode", &lost) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid request: %s", why.text);
    if (node[0] != '\0' && api_find_node(v, node, false, &target, err) < 0)
        return err->code;
    json_array_foreach(volumes, i, volume)
    {
        if (!json_is_string(volume) || i == VOLUME_RESTORE_VOLUMES_MAX)
            return sw_err_set(err, SW_E_INVALID, "Volumes must have 1 to %d strings",
                              VOLUME_RESTORE_VOLUMES_MAX);
        pb_add(&out->n_references, &out->references, sw_strdup(json_string_value(volume)));
    }
    /* A node that was removed is known only by the hostname in the records of its volumes. */
    if (lost[0] != '\0' && api_find_node(v, lost, false, &found, &ignored) == 0 &&
        strcmp(lost, view_node_name(view_as_node(found))) != 0)
        lost = found->id;
    pb_set_string(&out->lost_node, lost);
    pb_set_string(&out->backup_id, backup);
    pb_set_string(&out->new_name, name);
    out->node = target != NULL ? target->key : 0;
    out->only = only;
    out->discard = discard;
    return 0;
}

static void on_start(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRestore *r = pb_new(&swarm__v1__volume_restore__descriptor);
    json_auto_t *body = NULL;
    struct api *a = arg;
    json_t *lost = NULL;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0 || read_request(a->view, body, r, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    w = api_write_new(a, req, api_ok_created);
    if (r->lost_node[0] != '\0')
        api_write_created(w, lost = json_object());
    if (r->n_references > 0 || lost != NULL)
        http_set_object_name(req, lost != NULL ? r->lost_node : r->references[0]);
    if (control_volume_restore(a->control, r, lost, api_done, w, &err) < 0)
        api_done(w, "", err.code == SW_E_NOT_MODIFIED ? &(struct sw_err){ 0 } : &err);
}

static void on_cancel(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const Swarm__V1__Resource *stored = find(a, req);
    struct api_write *w;
    struct sw_err err;

    if (stored == NULL)
        return;
    if (volume_restore_of(a->view, stored)->stage > RESTORE_STAGE(RESTORING) ||
        volume_restores_may_have_committed(a->o.volume_restores, stored->meta->key)) {
        http_reply_error(req, 409, "the restore has ended, or is already replacing the files");
        return;
    }
    w = api_write_new(a, req, api_ok_no_content);
    if (control_volume_restore_cancel(a->control, stored, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_volume_restore_routes[] = {
    { "GET", "/nodes/volumes/restores", on_list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/volumes/restores", on_start, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/volumes/restores/{id}", on_inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/volumes/restores/{id}/cancel", on_cancel, HTTP_BODY_WHOLE, 0 },
    {},
};
