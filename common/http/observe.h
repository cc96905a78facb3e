/* SPDX-License-Identifier: Apache-2.0
 * observe.h - follow the requests of a router from their arrival to their end, whatever their route.
 *
 * Everything runs on the loop thread. No callback may answer or finish the request. */
#ifndef SWARM_COMMON_HTTP_OBSERVE_H
#define SWARM_COMMON_HTTP_OBSERVE_H

#include "common/http/exchange.h"

enum http_outcome {
    HTTP_OUTCOME_COMPLETE,
    HTTP_OUTCOME_STREAM_ERROR, /* a progress stream reported an error after its status was sent */
    HTTP_OUTCOME_CUT,          /* the client disconnected, or the handler aborted */
};

struct http_observer {
    /** begin() - @req has a route, and its handler has not run yet. Return: the context for the
     * other callbacks, or NULL if they are not wanted for this request. */
    void *(*begin)(void *arg, struct http_request *req);
    /** answered() - the response begins; at most once. A whole response is reported even if the
     * client has disconnected. @head is borrowed and may lack its headers. */
    void (*answered)(void *context, const struct http_answer_head *head);
    /** end() - the request is finished; the last call. */
    void (*end)(void *context, enum http_outcome outcome);
};

/** http_router_observe() - set the one observer of @r, before its first request. @observer and
 * @arg are borrowed until the last request is finished. */
void http_router_observe(struct http_router *r, const struct http_observer *observer, void *arg);

/**
 * http_replace_request_header() - make it look as if the client had sent this header exactly once
 * @value: copied; NULL only removes the header
 *
 * Call it from begin(), or first in a handler: it invalidates what http_header() and http_headers() have returned.
 */
void http_replace_request_header(struct http_request *req, const char *name, const char *value);

#endif
