/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup_repository.h"

#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/backup/list_archive.h"
#include "agent/api/volume/archive.h"
#include "agent/container/policy.h"
#include "agent/image/peer/locate.h"
#include "agent/storage/backup/process.h"
#include "common/backup/key.h"
#include "common/backup/messages.h"
#include "common/backup/request.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "swarm/v1/snapshot.pb-c.h"

static struct backup_process_options options_for(const struct agent_api *a, const json_t *request)
{
    return (struct backup_process_options){ .loop = a->loop,
                                            .libexec_dir = a->libexec_dir,
                                            .state_dir = a->state_dir,
                                            .api_socket = a->socket,
                                            .request = request };
}

/* ---- POST /snapshots/local/OPERATION ---- */

static void on_client_line(void *arg, const char *line, size_t len)
{
    (void)http_stream_write(arg, line, len);
}

static void on_client_end(void *arg)
{
    http_stream_end(arg);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    backup_process_cancel(arg);
    http_abort(req);
}

static void on_local(struct http_request *req, void *arg)
{
    struct backup_process *process = NULL;
    struct backup_process_options o;
    json_auto_t *body = NULL;
    struct sw_err err;

    if (http_body_json(req, false, &body, &err) < 0) { /* its message may quote the key */
        http_reply_error(req, 400, "the body must be a JSON object of type application/json");
        return;
    }
    (void)json_object_set_new(body, "Operation",
                              json_string(http_path(req) + strlen("/snapshots/local/")));
    o = options_for(arg, body);
    o.on_line = on_client_line;
    o.on_end = on_client_end;
    o.arg = req;
    if (backup_key_check(json_object_get(body, "Key"), &err) < 0 ||
        backup_process_start(&process, &o, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, on_client_gone, process);
    http_stream_start(req, 200, "application/x-ndjson");
}

/* The helper has restored files for a node that needs an archive. */
static void on_scratch_export(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *name = http_arg(req, "name");
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s/snapshot/" BACKUP_SCRATCH_DIR "/%s/" BACKUP_SCRATCH_FILES,
                             a->state_dir, name);

    if (strpbrk(name, "./") != NULL)
        http_reply_error(req, 400, "invalid name of a scratch directory");
    else
        volume_export_from(req, a, &(struct volume_export_source){ .path = path });
}

/* ---- SNAPSHOT_METHOD_RUN ---- */

static void on_leader_line(void *arg, const char *line, size_t len)
{
    struct sw_err ignored; /* the leader treats a missing result as a failure */

    (void)sw_rpc_stream_send(arg, line, len, &ignored);
}

static void on_leader_end(void *arg)
{
    sw_rpc_stream_set_cb(arg, NULL, NULL);
    sw_rpc_stream_end(arg);
}

static void on_leader_gone(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    backup_process_cancel(arg);
}

/* The helper uses this node's socket, to which the node's policy does not apply. */
static int authorize(const struct agent_api *a, const json_t *request, struct sw_err *err)
{
    const json_t *key = json_object_get(request, "Key");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupRequest *r = NULL;

    if (!api_has_manager(a))
        return sw_err_set(err, SW_E_PERMISSION, "only a manager can open the repository");
    if (codec_decode(&backup_request_codec, request, &r, err) < 0)
        return err->code;
    if (strcmp(r->operation, BACKUP_COPY) == 0) /* the nodes of the volumes apply their policy */
        return 0;
    if (backup_key_check(key, err) < 0)
        return err->code;
    if (strcmp(r->operation, BACKUP_SAVE_FILES) == 0 ||
        strcmp(r->operation, BACKUP_STAGE_FILES) == 0 ||
        strcmp(r->operation, BACKUP_PROBE_FILES) == 0)
        return sw_err_set(err, SW_E_PERMISSION, "the leader cannot name a directory of this node");
    if (strcmp(r->operation, "restore") == 0 && policy_check_volume_transfer(a->policy, err) < 0)
        return err->code;
    if (backup_key_backend(key) == BACKUP_DIRECTORY)
        return policy_check_directory(a->policy, sw_json_text(key, BACKUP_KEY_REPOSITORY), err);
    return 0;
}

static void on_leader_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_leader_gone };
    json_auto_t *request = json_loadb((const char *)bytes, len, 0, NULL);
    struct backup_process_options o = options_for(arg, request);
    struct backup_process *process = NULL;
    struct sw_err err;

    o.on_line = on_leader_line;
    o.on_end = on_leader_end;
    o.arg = s;
    if (authorize(arg, request, &err) < 0 || backup_process_start(&process, &o, &err) < 0)
        sw_rpc_stream_fail(s, &err);
    else
        sw_rpc_stream_set_cb(s, &cb, process);
}

struct sw_rpc_method api_backup_method(struct agent_api *a)
{
    return (struct sw_rpc_method){ .method = SWARM__V1__SNAPSHOT_METHOD__SNAPSHOT_METHOD_RUN,
                                   .name = "node.snapshot",
                                   .allow = SW_RPC_MANAGER,
                                   .on_call = on_leader_call,
                                   .arg = a };
}

/* ---- POST /snapshots/images/fetch: get an image from another node, unless a registry has it ---- */

struct fetch {
    struct http_request *req;
    const struct agent_api *a;
    char *reference;
    bool known_local; /* a node has reported that no registry has it */
};

/* @answer: owned; NULL to respond with @err. */
static void fetch_end(struct fetch *f, json_t *answer, const struct sw_err *err)
{
    if (answer != NULL)
        http_reply_json(f->req, 200, answer);
    else
        http_reply_err(f->req, err);
    sw_free(f->reference);
    sw_free(f);
}

static json_t *describe_local(const struct fetch *f, struct sw_err *err)
{
    const struct image *img;

    if (image_find(f->a->images, f->reference, &img, err) < 0)
        return NULL;
    return sw_allocated(
        CODEC_WRITE(fetched_image_codec, Swarm__V1__FetchedImage, .id = CODEC_TEXT(img->id),
                    .in_registry = !f->known_local && image_can_be_pulled(img, f->reference)));
}

static void on_fetched(void *arg, const struct sw_err *result)
{
    struct sw_err err = *result;

    fetch_end(arg, err.code == 0 ? describe_local(arg, &err) : NULL, &err);
}

static void on_located(void *arg, const struct image_facts *facts, const char *why)
{
    struct fetch *f = arg;
    struct sw_err err;

    if (facts == NULL || http_is_gone(f->req)) {
        (void)sw_err_set(&err, SW_E_UNAVAILABLE, "%s", facts == NULL ? why : "canceled");
        fetch_end(f, NULL, &err);
    } else if (facts->in_registry && !f->known_local) {
        fetch_end(f,
                  sw_allocated(CODEC_WRITE(fetched_image_codec, Swarm__V1__FetchedImage,
                                           .in_registry = true)),
                  NULL);
    } else {
        image_locate_and_fetch(f->a->swarm, f->reference, NULL, on_fetched, f);
    }
}

static void on_fetch(struct http_request *req, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupImage *image = NULL;
    json_auto_t *body = NULL;
    struct sw_err err;
    struct fetch *f;
    json_t *answer;

    if (http_body_json(req, false, &body, &err) < 0 ||
        codec_decode(&backup_image_codec, body, &image, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    f = sw_malloc(sizeof(*f));
    *f = (struct fetch){ req, arg, sw_strdup(image->reference), image->local };
    answer = describe_local(f, &err);
    if (answer != NULL || image_locate(f->a->swarm, f->reference, on_located, f, &err) < 0)
        fetch_end(f, answer, &err);
}

static const struct http_route routes[] = {
    { "POST", "/snapshots/local/list", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/archive/list", backup_on_list_archive, HTTP_BODY_STREAM, 0 },
    { "POST", "/snapshots/local/files", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/local/history", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/local/manifest", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/local/verify", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/local/restore", on_local, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/local/scratch/{name}/export", on_scratch_export, HTTP_BODY_WHOLE, 0 },
    { "POST", "/snapshots/images/fetch", on_fetch, HTTP_BODY_WHOLE, 0 },
    { "*", "/snapshots/{rest:.*}", api_proxy, HTTP_BODY_STREAM, 0 },
};
const struct api_table api_backup_repository = { routes, SW_ARRAY_LEN(routes) };
