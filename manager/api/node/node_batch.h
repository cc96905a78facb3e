/* SPDX-License-Identifier: Apache-2.0
 * node_batch.h - a request that the leader passes on to several nodes at once, over their sessions.
 *
 * The request is {"Nodes": [{"ID"}...]}. The response is {"Nodes": [...]}, in the same order. An
 * element has "ID", and either the node's reply, or "Error" and a "Reason": "disconnected" or
 * "failed". */
#ifndef SWARM_MANAGER_API_NODE_NODE_BATCH_H
#define SWARM_MANAGER_API_NODE_NODE_BATCH_H

#include <jansson.h>

#include "common/http/http.h"
#include "common/rpc/rpc.h"
#include "manager/view/view.h"

#define NODE_BATCH_MAX 64u /* nodes in one request */

struct api;

struct node_question { /* all borrowed for the call */
    const struct view *view;
    const struct view_node *node;
    const json_t *body;  /* of the request */
    const json_t *entry; /* the node's element of "Nodes" */
};

struct node_answer { /* all borrowed for the call */
    const struct view *view;
    const void *reply; /* the decoded message; a worker may have chosen every field */
    int64_t sent_ns;   /* the leader's wall clock when it asked */
    json_t *result;    /* the node's element of the response */
};

struct node_batch_kind {
    uint32_t method;
    uint64_t deadline_ms;
    const ProtobufCMessageDescriptor *reply;
    size_t reply_max_bytes;
    /** check() - validate the rest of the request. May be NULL. Return: 0; SW_E_INVALID. */
    int (*check)(const json_t *body, struct sw_err *err);
    /** encode() - append the message for one node to @out. NULL: the message is empty.
     * Return: 0; -ENOMEM. */
    int (*encode)(const struct node_question *q, struct sw_buf *out);
    /** decode() - add the reply to @a->result. Return: 0; SW_E_PROTOCOL. */
    int (*decode)(const struct node_answer *a, struct sw_err *err);
};

/** node_batch_serve() - handle and finish @req; a follower forwards it. @kind must be static. */
void node_batch_serve(struct api *a, struct http_request *req, const struct node_batch_kind *kind);

/** node_batch_find() - the node whose full ID is the JSON string @id; NULL if there is none. */
const struct view_node *node_batch_find(const struct view *v, const json_t *id);

/** node_batch_text() - a JSON string of @text, with invalid UTF-8 replaced. Returned. */
json_t *node_batch_text(const char *text);

#endif
