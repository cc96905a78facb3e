/* SPDX-License-Identifier: Apache-2.0
 * move_routes.c - the routes under /nodes/volumes/moves: start, list, inspect and cancel. */

#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/http/object_name.h"
#include "manager/api/api_priv.h"
#include "manager/api/control/volumes.h"
#include "manager/api/volume/resolve.h"
#include "manager/status/why/text.h"
#include "manager/volume/replicated/record.h"

#define PAUSE_MAX_NS (SW_NS_PER_S * 3600 * 24)

/* ---- reading --------------------------------------------------------------------------------- */

static json_t *node_json(const struct view *v, uint64_t key, const char *hostname)
{
    const struct view_node *node = view_node(v, key);

    return json_pack("{s:s,s:o}", "NodeID", node != NULL ? node->o->id : "", "Hostname",
                     why_text(hostname));
}

static json_t *count_json(uint64_t n)
{
    return json_integer((json_int_t)SW_MIN(n, (uint64_t)INT64_MAX));
}

static json_t *move_json(const struct api *a, const Swarm__V1__VolumeMove *move)
{
    json_t *o = json_pack("{s:o,s:s,s:o,s:o,s:o,s:o,s:b,s:I,s:o,s:o}", "ID",
                          json_sprintf("%llu", (unsigned long long)move->id), "Stage",
                          volume_move_stage_name(move->stage), "Volumes",
                          why_texts(move->volumes, move->n_volumes), "Services",
                          why_texts(move->services, move->n_services), "Source",
                          node_json(a->view, move->source, move->source_hostname), "Target",
                          node_json(a->view, move->target, move->target_hostname), "Drain",
                          (int)move->for_drain, "MaxPause", (json_int_t)move->pause_limit_ns,
                          "Size", count_json(move->copied_bytes), "Error", why_text(move->error));
    struct volume_move_progress progress;

    api_set_time(o, "StartedAt", move->started_ns);
    api_set_time(o, "UpdatedAt", move->stage_ns);
    api_put_time(o, "PausedAt", move->stopped_ns);
    api_put_time(o, "ResumedAt", move->resumed_ns);
    if (!moving_volume_is_active(move))
        return o;
    volume_moves_progress(a->o.volume_moves, a->view, move, &progress);
    (void)json_object_set_new(o, "Progress",
                              json_pack("{s:o,s:o,s:o,s:o}", "Pass", count_json(progress.pass),
                                        "Current", count_json(progress.copied_bytes), "Total",
                                        count_json(progress.total_bytes), "Waiting",
                                        why_text(progress.waiting)));
    return o;
}

static void list(struct http_request *req, void *arg)
{
    const Swarm__V1__VolumeMove *move;
    struct api *a = arg;
    json_t *moves;

    if (!api_enter(a, req))
        return;
    moves = json_array();
    for (size_t i = 0; (move = moving_volume_at(a->view, i)) != NULL; i++)
        (void)json_array_append_new(moves, move_json(a, move));
    http_reply_json(req, 200, moves);
}

/* Return: NULL if the request has been answered. */
static const Swarm__V1__VolumeMove *find(struct api *a, struct http_request *req)
{
    const Swarm__V1__VolumeMove *move = NULL;
    const char *id;
    struct sw_err err;

    if (!api_enter(a, req))
        return NULL;
    id = http_arg(req, "id");
    if (id[strspn(id, "0123456789")] == '\0')
        move = volume_moves_find(a->view, sw_uint_or(id, 0));
    if (move == NULL) {
        (void)sw_err_set(&err, SW_E_NOT_FOUND, "volume move %.64s not found", id);
        http_reply_err(req, &err);
    } else if (move->n_volumes > 0) {
        http_set_object_name(req, move->volumes[0]);
    }
    return move;
}

static void inspect(struct http_request *req, void *arg)
{
    const Swarm__V1__VolumeMove *move = find(arg, req);

    if (move != NULL)
        http_reply_json(req, 200, move_json(arg, move));
}

/* ---- writing --------------------------------------------------------------------------------- */

/* @out borrows from @body. */
static int read_request(const struct api *a, json_t *body, struct volume_move_request *out,
                        struct sw_err *err)
{
    struct resolved_volume volume;
    struct view_object *target;
    const char *ref;
    const char *node;
    json_int_t pause_ns = 0;
    json_error_t why;

    if (json_unpack_ex(body, &why, JSON_STRICT, "{s:s,s:s,s?I}", "Volume", &ref, "Node", &node,
                       "MaxPause", &pause_ns) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid request: %s", why.text);
    if (pause_ns < 0 || pause_ns > PAUSE_MAX_NS)
        return sw_err_set(err, SW_E_INVALID, "MaxPause must be between 0 and 24 hours");
    if (node[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "Node must not be empty");
    if (volume_resolve_current(a->view, ref, &volume, err) < 0 ||
        api_find_node(a->view, node, false, &target, err) < 0)
        return err->code;
    if (replicated_volume_find(a->view, volume.name) != NULL)
        return sw_err_set(
            err, SW_E_INVALID,
            "volume %s is replicated: move it by its name alone, with a client of this release",
            volume.name);
    /* An anonymous volume is not listed either. */
    if (volume.listed == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s does not report a named volume %.200s",
                          api_node_name(volume.node), volume.name);
    *out = (struct volume_move_request){ .volume = volume.name,
                                         .source = volume.node->o->key,
                                         .target = target->key,
                                         .pause_limit_ns = pause_ns };
    return 0;
}

static void start(struct http_request *req, void *arg)
{
    struct volume_move_request request = { 0 };
    json_auto_t *body = NULL;
    struct api *a = arg;
    struct api_write *w;
    struct sw_err err;

    if (!api_enter(a, req))
        return;
    if (http_body_json(req, false, &body, &err) < 0 || read_request(a, body, &request, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    http_set_object_name(req, request.volume);
    w = api_write_new(a, req, api_ok_created);
    if (control_volume_move(a->control, a->o.volume_moves, &request, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

static void cancel(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const Swarm__V1__VolumeMove *move = find(a, req);
    struct api_write *w = move != NULL ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct sw_err err;

    if (w != NULL && control_volume_move_cancel(a->control, move->id, api_done, w, &err) < 0)
        api_refuse(w, &err);
}

const struct http_route api_volume_move_routes[] = {
    { "GET", "/nodes/volumes/moves", list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/volumes/moves", start, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/volumes/moves/{id}", inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/volumes/moves/{id}/cancel", cancel, HTTP_BODY_WHOLE, 0 },
    {},
};
