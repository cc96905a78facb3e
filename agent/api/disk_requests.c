/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/disk_requests.h"

#include <errno.h>
#include <sys/stat.h>

#include "agent/api/volume/leader_list.h"
#include "agent/image/gc/gc.h"
#include "agent/image/gc/needed.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/http/client.h"
#include "common/json/disk_usage.h"
#include "common/json/member.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"

#define API_PREFIX   "/v1.44"
#define RESPONSE_MAX ((size_t)64 << 20)

/* In the order of "system prune": containers first, because they keep the others in use. */
enum prune_step { STEP_CONTAINERS, STEP_NETWORKS, STEP_VOLUMES, STEP_BUILD_CACHE, STEP_IMAGES };

/* The leader's deadline for the call closes the stream, and so ends whatever it waits for. */
struct request {
    const struct disk_requests *with;
    struct sw_rpc_stream *stream;
    struct http_call *call;   /* to the API, or NULL */
    struct image_gc_run *run; /* or NULL */
    /** on_response() - the API has answered; @response is borrowed, and NULL if @err is set. */
    void (*on_response)(struct request *q, const json_t *response, const struct sw_err *err);
    int status;
    bool has_policy;
    struct sw_buf body;

    Swarm__V1__NodePruneRequest *asked;
    Swarm__V1__NodePruneReply *pruned;
    enum prune_step step;
};

static void request_free(struct request *q)
{
    if (q->call != NULL)
        http_call_cancel(q->call);
    image_gc_cancel(q->run);
    sw_buf_fini(&q->body);
    pb_free(q->asked);
    pb_free(q->pruned);
    sw_free(q);
}

static void on_stream_closed(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    (void)s;
    (void)err;
    request_free(arg);
}

static struct request *request_new(const struct disk_requests *with, struct sw_rpc_stream *s)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_stream_closed };
    struct request *q = sw_calloc(1, sizeof(*q));

    q->with = with;
    q->stream = s;
    q->body = (struct sw_buf)SW_BUF_INIT;
    sw_rpc_stream_set_cb(s, &cb, q);
    return q;
}

/* Sends @reply, or @err if @reply is NULL, and frees @q. */
static void request_end(struct request *q, const ProtobufCMessage *reply, const struct sw_err *err)
{
    sw_rpc_stream_set_cb(q->stream, NULL, NULL);
    if (reply != NULL)
        sw_rpc_reply_msg(q->stream, reply);
    else
        sw_rpc_stream_fail(q->stream, err);
    request_free(q);
}

/* ---- the node's own API ---- */

static void on_head(struct http_call *c, const struct http_call_head *head, void *arg)
{
    (void)c;
    ((struct request *)arg)->status = head->status;
}

/* A response that is cut here fails to parse. */
static void on_body(struct http_call *c, const void *data, size_t len, void *arg)
{
    struct request *q = arg;

    (void)c;
    if (q->body.len < RESPONSE_MAX)
        sw_buf_add(&q->body, data, len);
}

static void on_end(struct http_call *c, const struct sw_err *failed, void *arg)
{
    struct request *q = arg;
    json_auto_t *response = json_loadb(sw_buf_str(&q->body), q->body.len, 0, NULL);
    const char *message = docker_json_str(response, "message");
    struct sw_err err;

    (void)c;
    q->call = NULL;
    sw_buf_fini(&q->body);
    if (failed == NULL && q->status == 200 && response != NULL) {
        q->on_response(q, response, NULL);
        return;
    }
    (void)sw_err_set(&err, SW_E_INTERNAL, "%s",
                     failed != NULL    ? failed->msg
                     : message != NULL ? message
                                       : "the response of the node's API is too long or malformed");
    q->on_response(q, NULL, &err);
}

static int call_api(struct request *q, const char *method, const char *target, struct sw_err *err)
{
    static const struct http_call_ops ops = { .on_head = on_head,
                                              .on_body = on_body,
                                              .on_end = on_end };
    const struct http_call_options o = { .to = { .socket_path = q->with->socket },
                                         .method = method,
                                         .target = target };

    return http_call_start(&q->call, q->with->loop, &o, &ops, q, err);
}

/* ---- METHOD_DISK_USAGE ---- */

static void on_usage(struct request *q, const json_t *response, const struct sw_err *failed)
{
    Swarm__V1__DiskUsageReply reply = SWARM__V1__DISK_USAGE_REPLY__INIT;
    Swarm__V1__ObjectUsage kinds[DISK_USAGE_KINDS];
    struct image_disk disk = { 0 };
    struct sw_err err;

    if (failed != NULL || image_gc_disk(q->with->gc, &disk, &err) < 0) {
        request_end(q, NULL, failed != NULL ? failed : &err);
        return;
    }
    for (enum disk_usage_kind k = 0; k < DISK_USAGE_KINDS; k++) {
        struct disk_usage_total total = disk_usage_total(response, k);

        swarm__v1__object_usage__init(&kinds[k]);
        kinds[k].count = total.count;
        kinds[k].active = total.active;
        kinds[k].bytes = total.bytes;
        kinds[k].reclaimable_bytes = total.reclaimable_bytes;
    }
    reply.images = &kinds[DISK_USAGE_IMAGES];
    reply.containers = &kinds[DISK_USAGE_CONTAINERS];
    reply.volumes = &kinds[DISK_USAGE_VOLUMES];
    reply.build_cache = &kinds[DISK_USAGE_BUILD_CACHE];
    reply.disk_bytes = (int64_t)disk.bytes;
    reply.disk_used_bytes = (int64_t)disk.used_bytes;
    request_end(q, &reply.base, NULL);
}

static void on_usage_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct request *q = request_new(arg, s);
    struct sw_err err;

    (void)bytes;
    (void)len;
    q->on_response = on_usage;
    if (call_api(q, "GET", API_PREFIX "/system/df", &err) < 0)
        request_end(q, NULL, &err);
}

/* ---- METHOD_PRUNE ---- */

static const struct {
    const char *name;
    const char *target;
    const char *list; /* the member of the response that lists the removed objects */
    size_t count_at;  /* offset in the reply */
} steps[STEP_IMAGES] = {
    [STEP_CONTAINERS] = { "containers", API_PREFIX "/containers/prune", "ContainersDeleted",
                          offsetof(Swarm__V1__NodePruneReply, containers) },
    [STEP_NETWORKS] = { "networks", API_PREFIX "/networks/prune", "NetworksDeleted",
                        offsetof(Swarm__V1__NodePruneReply, networks) },
    [STEP_VOLUMES] = { "volumes", API_PREFIX "/volumes/prune", "VolumesDeleted",
                       offsetof(Swarm__V1__NodePruneReply, volumes) },
    [STEP_BUILD_CACHE] = { "build cache", API_PREFIX "/build/prune", "CachesDeleted",
                           offsetof(Swarm__V1__NodePruneReply, build_cache) },
};

/* A step that fails does not keep the others from freeing space. */
static void add_warning(struct request *q, const char *what, const char *why)
{
    char *text = sw_asprintf("%s not pruned: %s", what, why);

    pb_add(&q->pruned->n_warnings, &q->pruned->warnings, text);
}

static void on_collected(void *arg, const struct image_gc_result *result, const struct sw_err *err)
{
    struct request *q = arg;

    q->run = NULL;
    q->pruned->images = result->images;
    q->pruned->reclaimed_bytes += (int64_t)result->bytes;
    if (err != NULL)
        add_warning(q, "images", err->msg);
    request_end(q, &q->pruned->base, NULL);
}

static void start_step(struct request *q)
{
    struct sw_err err;

    for (; q->step < STEP_IMAGES; q->step++) {
        bool all = q->step == STEP_BUILD_CACHE && q->asked->all;

        if (q->step == STEP_VOLUMES && !q->asked->volumes)
            continue;
        if (call_api(q, "POST", all ? API_PREFIX "/build/prune?all=1" : steps[q->step].target,
                     &err) == 0)
            return;
        add_warning(q, steps[q->step].name, err.msg);
    }
    if (image_gc_collect(q->with->gc, q->has_policy, &q->run, on_collected, q, &err) < 0)
        on_collected(q, &(struct image_gc_result){ 0 }, &err);
}

static void on_pruned(struct request *q, const json_t *response, const struct sw_err *err)
{
    int64_t *count = (int64_t *)(void *)((char *)q->pruned + steps[q->step].count_at);

    if (err != NULL)
        add_warning(q, steps[q->step].name, err->msg);
    *count = (int64_t)json_array_size(docker_json_get(response, steps[q->step].list));
    q->pruned->reclaimed_bytes += docker_json_int(response, "SpaceReclaimed", 0);
    q->step++;
    start_step(q);
}

/* The owner of a node with a policy does not give the managers control of the whole machine. */
static bool has_policy(const struct disk_requests *with)
{
    struct stat st;

    return with->policy != NULL && (lstat(with->policy, &st) == 0 || errno != ENOENT);
}

static void on_prune_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct request *q = request_new(arg, s);
    struct sw_err err;

    q->pruned = pb_new(&swarm__v1__node_prune_reply__descriptor);
    if (pb_unpack(&swarm__v1__node_prune_request__descriptor, bytes, len, &q->asked, &err) < 0) {
        request_end(q, NULL, &err);
        return;
    }
    q->on_response = on_pruned;
    q->has_policy = has_policy(q->with);
    if (q->has_policy) {
        add_warning(q, "containers, networks, volumes and build cache",
                    "the node has a policy file; run \"swarm system prune\" on the node itself");
        q->step = STEP_IMAGES;
    }
    start_step(q);
}

void disk_request_methods(struct disk_requests *with, struct sw_rpc_method out[MEMBER_DISK_METHODS])
{
    out[0] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_DISK_USAGE,
                                     .name = "node.disk-usage",
                                     .allow = SW_RPC_MANAGER,
                                     .on_call = on_usage_call,
                                     .arg = with };
    out[1] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_PRUNE,
                                     .name = "node.prune",
                                     .allow = SW_RPC_MANAGER,
                                     .on_call = on_prune_call,
                                     .arg = with };
    out[2] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_LIST_VOLUMES,
                                     .name = "node.list-volumes",
                                     .allow = SW_RPC_MANAGER,
                                     .on_call = volume_on_leader_list,
                                     .arg = with->api };
    out[3] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_KEEP_IMAGES,
                                     .name = "node.keep-images",
                                     .allow = SW_RPC_MANAGER,
                                     .on_call = image_on_keep_call,
                                     .arg = with->gc };
    out[4] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_COPY_IMAGE,
                                     .name = "node.copy-image",
                                     .allow = SW_RPC_MANAGER,
                                     .on_call = image_on_copy_call,
                                     .arg = with->gc };
}
