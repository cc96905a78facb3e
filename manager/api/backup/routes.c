/* SPDX-License-Identifier: Apache-2.0
 * routes.c - /snapshots, an extension: scheduled backups. */

#include <string.h>

#include "common/backup/messages.h"
#include "common/base/alloc.h"
#include "common/http/object_name.h"
#include "manager/api/api_priv.h"
#include "manager/api/backup/hosts_json.h"
#include "manager/api/backup/lines.h"
#include "manager/api/backup/status_json.h"
#include "manager/backup/scheduled/policy/record.h"
#include "manager/backup/scheduled/scheduled.h"

/* Like api_enter(), but responds with 404 if there is no schedule. */
static bool enter(struct api *a, struct http_request *req)
{
    if (!api_enter(a, req))
        return false;
    if (backup_schedule(a->view) != NULL)
        return true;
    http_reply_error(req, 404, BACKUP_NO_SCHEDULE);
    return false;
}

static void get_status(struct http_request *req, void *arg)
{
    if (enter(arg, req))
        http_reply_json(req, 200, api_backup_status_json(arg));
}

static void get_key(struct http_request *req, void *arg)
{
    struct api *a = arg;

    if (enter(a, req))
        http_reply_json(req, 200, backup_schedule_key(backup_schedule(a->view)));
}

static void get_images(struct http_request *req, void *arg)
{
    struct api *a = arg;

    if (enter(a, req))
        http_reply_json(req, 200, a->o.unpublished_images(a->o.arg));
}

/* The setup asks before there is a schedule. */
static void get_hosts(struct http_request *req, void *arg)
{
    struct api *a = arg;

    if (api_enter(a, req))
        http_reply_json(req, 200, api_backup_hosts_json(a->view));
}

static void get_node(struct http_request *req, void *arg)
{
    struct api *a = arg;
    const struct view_object *o = enter(a, req) ? api_find(a, req, VIEW_NODE) : NULL;

    if (o != NULL)
        http_reply_json(req, 200, api_backup_node_json(a->view, view_as_node(o)));
}

static void get_lost_volumes(struct http_request *req, void *arg)
{
    struct api *a = arg;

    if (enter(a, req))
        http_reply_json(req, 200, api_backup_lost_json(a->view));
}

static void on_removed(void *arg, uint64_t index, const struct sw_err *err)
{
    (void)index;
    api_done(arg, "", err);
}

static void remove_schedule(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct api_write *w = enter(a, req) ? api_write_new(a, req, api_ok_no_content) : NULL;
    struct sw_err err;
    struct txn *x;

    if (w == NULL)
        return;
    x = control_txn(a->control);
    backup_record_removal(a->view, x);
    if (proposer_propose_all(a->control->proposer, x, on_removed, w, &err) < 0)
        api_refuse(w, &err);
}

/* ---- a backup, which continues without its client ---- */

struct creation {
    struct backup_waiter waiter;
    struct http_request *req;
};

static void on_create_progress(void *arg, json_t *line)
{
    api_lines_progress(((struct creation *)arg)->req, line);
}

static void on_created(void *arg, json_t *result, const struct sw_err *failed)
{
    api_lines_done(((struct creation *)arg)->req, result, failed);
    sw_free(arg);
}

static void on_creator_gone(struct http_request *req, void *arg)
{
    sw_list_del(&((struct creation *)arg)->waiter.link);
    sw_free(arg);
    http_abort(req);
}

static void create(struct http_request *req, void *arg)
{
    struct api *a = arg;
    struct creation *c;

    if (!enter(a, req))
        return;
    c = sw_malloc(sizeof(*c));
    *c = (struct creation){ { .on_progress = on_create_progress, .done = on_created, .arg = c },
                            req };
    http_on_close(req, on_creator_gone, c);
    http_stream_start(req, 200, API_LINES_TYPE);
    backups_request(a->o.backups, &c->waiter);
}

/* ---- the other operations, which end with their client ---- */

struct operation {
    struct backups *backups;
    struct http_request *req;
    struct backup_job *job; /* NULL once it has ended */
    /* The response ends when the status shows what the operation has reported. */
    struct backup_waiter waiter;
    json_t *result;
    struct sw_err failure;
};

static void operation_free(struct operation *op)
{
    json_decref(op->result);
    sw_free(op);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct operation *op = arg;

    if (op->job != NULL)
        backup_job_cancel(op->job);
    else
        sw_list_del(&op->waiter.link);
    operation_free(op);
    http_abort(req);
}

static void on_operation_progress(void *arg, json_t *line)
{
    api_lines_progress(((struct operation *)arg)->req, line);
}

static void on_operation_report(void *arg, Swarm__V1__BackupReport *report,
                                const Swarm__V1__SnapshotDamage *known)
{
    backups_report(((struct operation *)arg)->backups, report, known);
}

static void on_reports_stored(void *arg, json_t *result, const struct sw_err *failed)
{
    struct operation *op = arg;

    (void)result;
    (void)failed;
    api_lines_done(op->req, op->result, op->failure.code != 0 ? &op->failure : NULL);
    operation_free(op);
}

static void on_operation_done(void *arg, json_t *result, const struct sw_err *failed)
{
    struct operation *op = arg;

    op->job = NULL;
    op->result = json_incref(result);
    if (failed != NULL)
        op->failure = *failed;
    op->waiter = (struct backup_waiter){ .done = on_reports_stored, .arg = op };
    backups_await_reports(op->backups, &op->waiter);
}

static int start_operation(const struct api *a, struct http_request *req, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct operation *op = sw_calloc(1, sizeof(*op));
    struct backup_job_options o = { .operation = http_path(req) + strlen("/snapshots/"),
                                    .on_progress = on_operation_progress,
                                    .on_report = on_operation_report,
                                    .done = on_operation_done,
                                    .arg = op };
    const bool writes = strcmp(o.operation, "remove") == 0 || strcmp(o.operation, "check") == 0;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);
    json_auto_t *body = NULL;

    if (http_body_json(req, true, &body, err) < 0 ||
        (json_is_object(body) && codec_read(&backup_request_codec, request, body, err) < 0) ||
        (writes && backups_check_writable(a->view, err) < 0))
        return err->code;
    o.parameters = request;
    if (strcmp(o.operation, "probe") == 0) {
        o.node = view_as_node(view_by_id(a->view, VIEW_NODE, request->node_id));
        if (o.node == NULL)
            return sw_err_set(err, SW_E_INVALID, "NodeID is not the ID of a node");
    }
    op->backups = a->o.backups;
    op->req = req;
    if (api_backup_job(a, &op->job, &o, err) < 0)
        return err->code;
    if (*request->id != '\0')
        http_set_object_name(req, request->id);
    http_on_close(req, on_client_gone, sw_steal(op));
    http_stream_start(req, 200, API_LINES_TYPE);
    return 0;
}

static void run_operation(struct http_request *req, void *arg)
{
    struct sw_err err;

    if (enter(arg, req) && start_operation(arg, req, &err) < 0)
        http_reply_err(req, &err);
}

const struct http_route api_backup_routes[] = {
    { "GET", "/snapshots/schedule", get_status, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/schedule", api_on_backup_setup, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/snapshots/schedule", remove_schedule, HTTP_BODY_WHOLE, 0 },
    { "GET", "/snapshots/key", get_key, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/key", api_on_backup_new_key, HTTP_BODY_WHOLE, 0 },
    { "GET", "/snapshots/images", get_images, HTTP_BODY_WHOLE, 0 },
    { "GET", "/snapshots/hosts", get_hosts, HTTP_BODY_WHOLE, 0 },
    { "GET", "/snapshots/nodes/{id}", get_node, HTTP_BODY_WHOLE, 0 },
    { "GET", "/snapshots/lost-volumes", get_lost_volumes, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/create", create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/probe", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/list", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/files", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/history", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/manifest", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/verify", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/check", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/restore", run_operation, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/remove", run_operation, HTTP_BODY_WHOLE, 0 },
    {},
};
