/* SPDX-License-Identifier: Apache-2.0
 * node_disk.c - "system df --all-nodes" and "system prune --all-nodes". Both routes take and return
 * a list of nodes, as node_batch.h describes. Sizes are in bytes. */

#include "common/base/macro.h"
#include "common/json/member.h"
#include "manager/api/api_priv.h"
#include "manager/api/node/node_batch.h"
#include "proto/pb.h"
#include "swarm/v1/disk.pb-c.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define DEADLINE_MS 300000 /* a node reads or removes every file of its volumes and containers */
#define REPLY_MAX   4096u

/* ---- df ---- */

static json_t *usage_json(const Swarm__V1__ObjectUsage *u)
{
    static const Swarm__V1__ObjectUsage none = SWARM__V1__OBJECT_USAGE__INIT;

    if (u == NULL)
        u = &none;
    return json_pack("{s:I,s:I,s:I,s:I}", "TotalCount", (json_int_t)u->count, "ActiveCount",
                     (json_int_t)u->active, "TotalSize", (json_int_t)u->bytes, "Reclaimable",
                     (json_int_t)u->reclaimable_bytes);
}

static int decode_usage(const struct node_answer *a, struct sw_err *err)
{
    const Swarm__V1__DiskUsageReply *r = a->reply;

    (void)err;
    (void)json_object_update_new(
        a->result,
        json_pack("{s:{s:I,s:I},s:o,s:o,s:o,s:o}", "Disk", "Size", (json_int_t)r->disk_bytes,
                  "Used", (json_int_t)r->disk_used_bytes, "Images", usage_json(r->images),
                  "Containers", usage_json(r->containers), "Volumes", usage_json(r->volumes),
                  "BuildCache", usage_json(r->build_cache)));
    return 0;
}

/* POST /nodes/df. A node's element has "Disk" with
 * "Size" and "Used", and "Images", "Containers", "Volumes" and "BuildCache", each with
 * "TotalCount", "ActiveCount", "TotalSize" and "Reclaimable". */
void api_on_node_df(struct http_request *req, void *arg)
{
    static const struct node_batch_kind kind = { .method = SWARM__V1__METHOD__METHOD_DISK_USAGE,
                                                 .deadline_ms = DEADLINE_MS,
                                                 .reply = &swarm__v1__disk_usage_reply__descriptor,
                                                 .reply_max_bytes = REPLY_MAX,
                                                 .decode = decode_usage };

    node_batch_serve(arg, req, &kind);
}

/* ---- prune ---- */

static int check_prune(const json_t *body, struct sw_err *err)
{
    static const char *const flags[] = { "All", "Volumes" };

    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++) {
        const json_t *value = docker_json_get(body, flags[i]);

        if (value != NULL && !json_is_boolean(value))
            return sw_err_set(err, SW_E_INVALID, "%s must be true or false", flags[i]);
    }
    return 0;
}

static int encode_prune(const struct node_question *q, struct sw_buf *out)
{
    Swarm__V1__NodePruneRequest m = SWARM__V1__NODE_PRUNE_REQUEST__INIT;

    m.all = docker_json_bool(q->body, "All", false);
    m.volumes = docker_json_bool(q->body, "Volumes", false);
    return pb_pack(&m, out);
}

static int decode_pruned(const struct node_answer *a, struct sw_err *err)
{
    const Swarm__V1__NodePruneReply *r = a->reply;
    json_t *warnings = json_array();

    (void)err;
    for (size_t i = 0; i < r->n_warnings; i++)
        (void)json_array_append_new(warnings, node_batch_text(r->warnings[i]));
    (void)json_object_set_new(
        a->result, "Deleted",
        json_pack("{s:I,s:I,s:I,s:I,s:I}", "Containers", (json_int_t)r->containers, "Networks",
                  (json_int_t)r->networks, "Volumes", (json_int_t)r->volumes, "Images",
                  (json_int_t)r->images, "BuildCache", (json_int_t)r->build_cache));
    (void)json_object_set_new(a->result, "SpaceReclaimed", json_integer(r->reclaimed_bytes));
    (void)json_object_set_new(a->result, "Warnings", warnings);
    return 0;
}

/* POST /nodes/prune. The request may set "All"
 * and "Volumes". A node's element has "SpaceReclaimed", "Warnings", and "Deleted" with the numbers
 * of "Containers", "Networks", "Volumes", "Images" and "BuildCache" records. */
void api_on_node_prune(struct http_request *req, void *arg)
{
    static const struct node_batch_kind kind = { .method = SWARM__V1__METHOD__METHOD_PRUNE,
                                                 .deadline_ms = DEADLINE_MS,
                                                 .reply = &swarm__v1__node_prune_reply__descriptor,
                                                 .reply_max_bytes = REPLY_MAX,
                                                 .check = check_prune,
                                                 .encode = encode_prune,
                                                 .decode = decode_pruned };

    node_batch_serve(arg, req, &kind);
}
