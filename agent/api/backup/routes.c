/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/forecast.h"
#include "agent/api/backup/hooks.h"
#include "agent/api/backup/priv.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"

static const struct http_route routes[] = {
    { "GET", "/nodes/{id}/files", backup_on_node_files, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/hooks", backup_on_add_hook, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/install", backup_on_install, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/captures/plan", backup_on_plan, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures", backup_on_capture, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/volumes/{name}/export", backup_on_capture_export,
      HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/captures/{capture}/confirm", backup_on_capture_confirm, HTTP_BODY_WHOLE,
      0 },
    { "DELETE", "/nodes/{id}/captures/{capture}", backup_on_capture_delete, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/check-archive", backup_on_check_archive, HTTP_BODY_WHOLE,
      0 },
    { "POST", "/nodes/{id}/restores/{restore}/room", backup_on_restore_room, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/stage", backup_on_stage, HTTP_BODY_STREAM, 0 },
    { "POST", "/nodes/{id}/volumes/{name}/download", backup_on_stage, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/repository/save", backup_on_save, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/repository/probe", backup_on_probe, HTTP_BODY_WHOLE, 0 },
    { "GET", "/nodes/{id}/restores/{restore}", backup_on_restore_inspect, HTTP_BODY_WHOLE, 0 },
    { "POST", "/nodes/{id}/restores/{restore}/commit", backup_on_restore_commit, HTTP_BODY_WHOLE,
      0 },
    { "DELETE", "/nodes/{id}/restores/{restore}", backup_on_restore_delete, HTTP_BODY_WHOLE, 0 },
};

bool backup_check_policy(const struct node_backup *b, struct http_request *req)
{
    struct sw_err err;

    if (policy_check_volume_transfer(b->a->policy, &err) == 0)
        return true;
    http_reply_error(req, 403, "node %s: %s", b->a->hostname, err.msg);
    return false;
}

int backup_read_body(const struct http_request *req, const struct codec *c, void *out,
                     struct sw_err *err)
{
    json_auto_t *body = NULL;

    return http_body_json(req, false, &body, err) < 0 ? err->code : codec_decode(c, body, out, err);
}

int node_backup_new(struct node_backup **out, const struct agent_api *a, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct node_backup *b = sw_calloc(1, sizeof(*b));

    if (http_router_add(a->task_router, routes, SW_ARRAY_LEN(routes), b, err) < 0)
        return err->code;
    b->a = a;
    b->volumes_dir = sw_asprintf("%s/volumes", a->state_dir);
    b->dropped = json_object();
    sw_list_init(&b->captures);
    sw_list_init(&b->forecasts);
    sw_list_init(&b->restores);
    sw_list_init(&b->plans);
    sw_list_init(&b->transfers);
    *out = sw_steal(b);
    return 0;
}

void node_backup_start(struct node_backup *b)
{
    hooks_recover(b);
}

void node_backup_stop(struct node_backup *b)
{
    forecasts_stop(b);
    backup_drop_captures(b, NULL, "swarmd is stopping");
    hooks_stop(b);
    backup_drop_transfers(b);
    backup_drop_restores(b);
    backup_drop_plans(b);
    backup_drop_install(b);
    backup_drop_archive_check(b);
}

void node_backup_free(struct node_backup *b)
{
    if (b == NULL)
        return;
    json_decref(b->dropped);
    sw_free(b->volumes_dir);
    sw_free(b);
}
