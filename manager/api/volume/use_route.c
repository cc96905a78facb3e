/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/volume/use_route.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/http/object_name.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/volumes.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"

/* A node that was removed is known only by the hostname in the record. */
static const char *hostname_of(const struct view *v, const char *volume, const char *node)
{
    const Swarm__V1__Volume *record = volume_record(v, volume);
    struct view_object *o;
    struct sw_err ignored;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (strcmp(record->copies[i]->hostname, node) == 0)
            return node;
    }
    return api_find_node(v, node, false, &o, &ignored) == 0 ? view_node_name(view_as_node(o))
                                                            : node;
}

/* Also accepts NODE//PATH, for which the name is written to @folder. */
static int resolve(const struct view *v, const char *ref, char folder[FOLDER_NAME_BYTES],
                   struct resolved_volume *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = NULL;
    const char *slash = strchr(ref, '/');
    struct view_object *o = NULL;
    int r;

    if (slash == ref || !folder_is_name(slash + 1))
        return volume_resolve(v, ref, out, err);
    node = sw_strndup(ref, (size_t)(slash - ref));
    r = api_find_node(v, node, false, &o, err);
    if (r < 0)
        return r;
    *out = (struct resolved_volume){ view_as_node(o), folder_name(slash + 1, folder), NULL };
    return 0;
}

/* @out borrows from @body, @folder and @v. */
static int read_request(const struct view *v, json_t *body, char folder[FOLDER_NAME_BYTES],
                        struct volume_use_request *out, struct sw_err *err)
{
    struct resolved_volume volume;
    const char *from = "";
    const char *ref;
    json_error_t why;
    int empty = 0;
    int r;

    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s,s?s,s?b}", "Volume", &ref, "From", &from,
                       "Empty", &empty) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid request: %s", why.text);
    if (strchr(ref, '/') == NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid volume \"%.200s\": expected NODE/NAME", ref);
    r = resolve(v, ref, folder, &volume, err);
    if (r < 0)
        return r;
    *out = (struct volume_use_request){
        .volume = volume.name,
        .node = volume.node->o->key,
        .from = from[0] != '\0' ? hostname_of(v, volume.name, from) : NULL,
        .now_ns = sw_now_ns(),
        .empty = empty != 0,
    };
    return 0;
}

/* ---- imports --------------------------------------------------------------------------------- */

static int refuse_import(const char *name, const Swarm__V1__VolumeCopy *copy, const char *how,
                         struct sw_err *err)
{
    return sw_err_set(err, SW_E_CONFLICT,
                      "%svolume %.80s has data on %.40s: import there, or add --use to continue "
                      "with the imported data instead",
                      how, name, copy->hostname);
}

static int check_companions(const struct view *v, const Swarm__V1__Volume *record,
                            const Swarm__V1__VolumeUser *user, uint64_t node, struct sw_err *err)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const struct view_service *s = volume_user_service(v, record, user);
    const struct volume_slot slot = { user->service, user->slots[0] };

    if (s != NULL)
        local_data_of_slot(v, s->s->spec, s->o->id, slot.number, &data);
    for (size_t i = 0; i < data.n; i++) {
        const Swarm__V1__VolumeCopy *home = volume_copy_of(volume_record(v, data.names[i]), slot);

        if (home != NULL && home->has_data && home->node != node)
            return refuse_import(data.names[i], home, "the same tasks' ", err);
    }
    return 0;
}

/* A home that has lost its directory takes an import on its machine. */
static bool is_on(const Swarm__V1__VolumeCopy *copy, uint64_t node)
{
    return (copy->node != 0 ? copy->node : copy->former_node) == node;
}

int volume_check_import(const struct view *v, const struct resolved_volume *target,
                        struct sw_err *err)
{
    const Swarm__V1__Volume *record = volume_record(v, target->name);
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, target->name);
    const uint64_t node = target->node->o->key;
    const Swarm__V1__VolumeCopy *other = NULL;

    if (record == NULL || (replicated != NULL && !replicated->from_local))
        return 0;
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (is_on(copy, node) && copy->n_users > 0)
            return 0;
        if (!is_on(copy, node) && copy->has_data && (other == NULL || copy->n_users > 0))
            other = copy;
    }
    if (other != NULL)
        return refuse_import(target->name, other, "", err);
    for (size_t i = 0; i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_users; k++) {
            if (check_companions(v, record, record->copies[i]->users[k], node, err) < 0)
                return err->code;
        }
    }
    return volume_has_current_copy(record) ? VOLUME_IMPORT_NEEDS_USE : 0;
}

/* The node gets the volumes one by one, so those that it lacks do not count. */
int volume_check_import_use(const struct view *v, const struct resolved_volume *target,
                            const char *from, struct sw_err *err)
{
    struct volume_use_request request = {
        .volume = target->name,
        .node = target->node->o->key,
        .from = from != NULL && from[0] != '\0' ? hostname_of(v, target->name, from) : NULL,
        .now_ns = sw_now_ns(),
    };

    if (!volume_has_current_copy(volume_record(v, target->name)) ||
        volume_use(v, &request, NULL, NULL, err) == 0)
        return 0;
    request.empty = true;
    return volume_use(v, &request, NULL, NULL, err);
}

/* ---- the route ------------------------------------------------------------------------------- */

void api_on_volume_use(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs notes = { 0 };
    struct volume_use_request request = { 0 };
    json_auto_t *body = NULL;
    struct api *a = arg;
    char folder[FOLDER_NAME_BYTES];
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0 ||
        read_request(a->view, body, folder, &request, &err) < 0 ||
        volume_use(a->view, &request, NULL, &notes, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, json_string_value(json_object_get(body, "Volume")));
    w = api_write_new(a, req, api_ok_warnings);
    api_write_warn(w, api_warnings_json(&notes));
    if (control_volume_use(a->control, &request, api_done, w, &err) < 0)
        api_refuse(w, &err);
}
