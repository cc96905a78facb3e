/* SPDX-License-Identifier: Apache-2.0
 * files.c - run restic on this node, on the directories of captures or on a staging directory.
 *
 * The request has the key, which is passed to swarm-snapshot and not stored. It names captures and volumes,
 * never a path. The response is the helper's lines (agent/storage/backup/README.md). The last one is held
 * back until the helper has exited, and the directories have been checked once more. */
#include <string.h>

#include "agent/api/backup/priv.h"
#include "agent/api/volume/archive.h"
#include "agent/container/policy.h"
#include "agent/storage/backup/process.h"
#include "agent/volume/staging.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/backup/request.h"
#include "common/io/timer.h"
#include "common/json/member.h"

#define CHECK_MS 1000

struct transfer {
    struct sw_list link; /* node_backup.transfers */
    struct node_backup *b;
    struct http_request *req; /* NULL once it has failed, while the helper stops */
    json_t *body;             /* until the helper has started */
    Swarm__V1__BackupRequest *request;
    struct backup_process *process;
    struct sw_timer check;
    json_t *last; /* the helper's result or error */
    /* A download. */
    struct volume_stage_events events;
    struct volume_staging *staging;
};

static void transfer_free(struct transfer *t)
{
    if (t->process != NULL)
        backup_process_cancel(t->process);
    volume_staging_free(t->staging);
    sw_timer_fini(&t->check);
    sw_list_del(&t->link);
    pb_free(t->request);
    json_decref(t->body);
    json_decref(t->last);
    sw_free(t);
}

/* @line is owned. */
static void respond(struct transfer *t, json_t *line)
{
    (void)http_stream_json(t->req, line);
    http_stream_end(sw_steal(t->req));
}

static void respond_with_error(struct transfer *t, struct sw_err *err)
{
    respond(t, BACKUP_LINE(.error = err->msg, .code = err->code));
}

void backup_drop_transfers(struct node_backup *b)
{
    sw_list_each_safe(l, &b->transfers)
    {
        struct transfer *t = sw_list_entry(l, struct transfer, link);

        if (t->req != NULL)
            http_abort(t->req);
        transfer_free(t);
    }
}

/* It also keeps the captures, or the other staged volumes, from expiring. */
static int check_directories(const struct transfer *t, struct sw_err *err)
{
    if (t->staging != NULL)
        return t->events.check(t->req, t->events.arg, err);
    for (size_t i = 0; i < t->request->n_volumes; i++) {
        Swarm__V1__BackupRequestVolume *v = t->request->volumes[i];
        struct capture_directory directory;

        if (backup_capture_directory(t->b, v->capture, v->name, &directory, err) < 0)
            return err->code = SW_E_CONFLICT;
        pb_set_string(&v->directory, directory.path);
        pb_set_string(&v->copies, directory.copies != NULL ? directory.copies : "");
        v->no_links = directory.no_links;
    }
    return 0;
}

/* The staging directory can be removed only when restic no longer writes to it. */
static void stop(struct transfer *t)
{
    sw_timer_stop(&t->check);
    backup_process_stop(t->process);
}

static void on_check(void *arg)
{
    struct transfer *t = arg;
    struct sw_err err;

    sw_timer_start(&t->check, CHECK_MS);
    if (check_directories(t, &err) < 0) {
        respond_with_error(t, &err);
        stop(t);
    }
}

static void on_client_gone(struct http_request *req, void *arg)
{
    struct transfer *t = arg;

    t->req = NULL;
    stop(t);
    for (size_t i = 0; i < t->request->n_volumes; i++)
        backup_capture_reader_gone(t->b, t->request->volumes[i]->capture);
    http_abort(req);
}

static void on_line(void *arg, const char *line, size_t len)
{
    struct transfer *t = arg;
    json_auto_t *object = json_loadb(line, len, 0, NULL);
    const struct backup_line parsed = backup_line_read(object);

    if (parsed.result != NULL || parsed.error != NULL) {
        json_decref(t->last);
        t->last = json_incref(object);
    } else if (t->req != NULL) {
        (void)http_stream_write(t->req, line, len);
    }
}

static void on_end(void *arg)
{
    struct transfer *t = arg;
    struct sw_err err;

    t->process = NULL;
    if (t->req != NULL && check_directories(t, &err) < 0)
        respond_with_error(t, &err);
    if (t->req != NULL && t->staging != NULL && backup_line_read(t->last).result != NULL)
        t->events.staged(t->req, t->events.arg, sw_steal(t->staging));
    if (t->req != NULL)
        respond(t, t->last != NULL ? json_incref(t->last) : json_object());
    transfer_free(t);
}

static struct transfer *transfer_new(struct node_backup *b, struct http_request *req)
{
    struct transfer *t = sw_calloc(1, sizeof(*t));

    t->b = b;
    t->req = req;
    sw_timer_init(&t->check, b->a->loop, on_check, t);
    sw_list_push_back(&b->transfers, &t->link);
    return t;
}

static int read_request(struct transfer *t, const char *operation, struct sw_err *err)
{
    const json_t *key;

    if (http_body_json(t->req, false, &t->body, err) < 0) /* its message may quote the key */
        return sw_err_set(err, SW_E_INVALID, "the body must be a JSON object");
    key = json_object_get(t->body, "Key");
    if (backup_key_check(key, err) < 0 ||
        codec_decode(&backup_request_codec, t->body, &t->request, err) < 0)
        return err->code;
    pb_set_string(&t->request->operation, operation);
    pb_set_string(&t->request->node_id, http_arg(t->req, "id"));
    pb_set_string(&t->request->hostname, t->b->a->hostname);
    if (backup_key_backend(key) != BACKUP_DIRECTORY)
        return 0;
    return policy_check_directory(t->b->a->policy, sw_json_text(key, BACKUP_KEY_REPOSITORY), err);
}

static int start(struct transfer *t, struct sw_err *err)
{
    const struct agent_api *a = t->b->a;
    json_auto_t *request = backup_request_json(t->request, json_object_get(t->body, "Key"));
    const struct backup_process_options o = { .loop = a->loop,
                                              .libexec_dir = a->libexec_dir,
                                              .state_dir = a->state_dir,
                                              .api_socket = a->socket,
                                              .request = request,
                                              .on_line = on_line,
                                              .on_end = on_end,
                                              .arg = t };

    if (backup_process_start(&t->process, &o, err) < 0)
        return err->code;
    json_decref(sw_steal(t->body));
    http_on_close(t->req, on_client_gone, t);
    http_stream_start(t->req, 200, "application/x-ndjson");
    sw_timer_start(&t->check, CHECK_MS);
    return 0;
}

static void run_operation(struct http_request *req, struct node_backup *b, const char *operation)
{
    struct transfer *t;
    struct sw_err err;

    if (!backup_check_policy(b, req))
        return;
    t = transfer_new(b, req);
    if (read_request(t, operation, &err) < 0 || check_directories(t, &err) < 0 ||
        start(t, &err) < 0) {
        http_reply_err(req, &err);
        transfer_free(t);
    }
}

void backup_on_save(struct http_request *req, void *arg)
{
    run_operation(req, arg, BACKUP_SAVE_FILES);
}

void backup_on_probe(struct http_request *req, void *arg)
{
    run_operation(req, arg, BACKUP_PROBE_FILES);
}

static int prepare_download(struct transfer *t, struct sw_err *err)
{
    Swarm__V1__BackupRequest *r = t->request;
    const char *name = http_arg(t->req, "name");
    const char *path;

    if (volume_check_importable(t->b->a, name, err) < 0 ||
        volume_staging_new(&t->staging, t->b->a->volumes, name, true, err) < 0)
        return err->code;
    pb_set_string(&r->directory, volume_staging_path(t->staging));
    for (size_t i = 0; (path = http_query_nth(t->req, "path", i)) != NULL; i++)
        pb_add(&r->n_paths, &r->paths, sw_strdup(path));
    return check_directories(t, err);
}

void backup_download(struct http_request *req, struct node_backup *b,
                     const struct volume_stage_events *events)
{
    struct transfer *t = transfer_new(b, req);
    struct sw_err err;

    t->events = *events;
    if (read_request(t, BACKUP_STAGE_FILES, &err) < 0 || prepare_download(t, &err) < 0 ||
        start(t, &err) < 0) {
        http_reply_err(req, &err);
        transfer_free(t);
    }
}
