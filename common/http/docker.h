/* SPDX-License-Identifier: Apache-2.0
 * docker.h - rules that every Docker Engine API endpoint shares.
 *
 * Source: Docker Engine API 1.51; moby daemon/server/httputils and api/types/filters. */
#ifndef SWARM_COMMON_HTTP_DOCKER_H
#define SWARM_COMMON_HTTP_DOCKER_H

#include <jansson.h>

#include "common/base/buf.h"
#include "common/http/http.h"

#define DOCKER_API_VERSION     "1.51"
#define DOCKER_API_VERSION_MIN "1.24"
#define DOCKER_API_MAX         151u
/* From swarmd to its manager, beside a service's specification: what its image's name stands for.
 */
#define DOCKER_IMAGE_DIGEST_HEADER "X-Swarm-Image-Digest"
/* Likewise, if the node has that image: the paths of its VOLUME instructions, as a JSON array. */
#define DOCKER_IMAGE_VOLUMES_HEADER "X-Swarm-Image-Volumes"
/* From swarmd to its manager: the ID of the task to whose node a request is passed. */
#define DOCKER_TASK_HEADER "X-Swarm-Task"
/* From swarmd to its manager, and from there to the leader and to a task's node: who has sent the
 * request, as one line of text. swarmd removes this header from the requests of clients. */
#define DOCKER_AUTHOR_HEADER "X-Swarm-Author"
/* From swarmd to its manager, and from there to the leader: the number that all requests of one "docker stack deploy" have. */
#define DOCKER_DEPLOY_HEADER "X-Swarm-Deploy"
/* The Warning header of an answer that no leader has confirmed (RFC 7234, 5.5.1). */
#define DOCKER_STALE_WARNING "110 swarm \"no leader responds: this answer may be stale\""
/* Registry credentials, as base64-encoded JSON. */
#define DOCKER_AUTH_HEADER "X-Registry-Auth"
#define DOCKER_API_MIN     124u

/* ---- JSON ---------------------------------------------------------------------------------- */

/** http_json_append() - append the compact text of @value, which is owned, to @out. If @value is
 * NULL or memory runs out, @out is marked as failed. */
void http_json_append(struct sw_buf *out, json_t *value);
/** http_reply_json() - finish with @value and a newline. @value is owned (json_decref). */
void http_reply_json(struct http_request *req, int status, json_t *value);
/** http_stream_json() - one object and "\r\n" on a started stream. @value is owned. */
size_t http_stream_json(struct http_request *req, json_t *value);
/**
 * http_body_json() - the body as JSON
 * @out: returned, json_decref(); NULL for an empty body when @may_be_empty
 *
 * Return: 0; SW_E_INVALID with Go's wording ("unexpected EOF", ...); see also sw_json_check_size().
 */
[[nodiscard]] int http_body_json(const struct http_request *req, bool may_be_empty, json_t **out,
                                 struct sw_err *err);

/* ---- filters=... --------------------------------------------------------------------------- */

struct docker_filters; /* opaque, filters.c */

/**
 * docker_filters_parse() - both {"label":{"a=b":true}} and {"label":["a=b"]}
 * @out:     returned, docker_filters_free(); never NULL on success, empty for NULL or "" text
 * @allowed: NULL-terminated names, NULL: any
 *
 * Return: 0; SW_E_INVALID with docker's text ("Invalid filter 'foo'", "invalid character ...").
 */
[[nodiscard]] int docker_filters_parse(struct docker_filters **out, const char *text,
                                       const char *const *allowed, struct sw_err *err);
/** docker_filters_of() - from the request's "filters" parameter. */
[[nodiscard]] int docker_filters_of(struct docker_filters **out, const struct http_request *req,
                                    const char *const *allowed, struct sw_err *err);
void docker_filters_free(struct docker_filters *f);
/** docker_filters_get() - the values of one key; NULL and *n == 0 when the key is not given. */
const char *const *docker_filters_get(const struct docker_filters *f, const char *key, size_t *n);
/** docker_filters_match() - key absent, or @value equals one of its values. */
bool docker_filters_match(const struct docker_filters *f, const char *key, const char *value);
/** docker_filters_prefix() - the same, a value of the key may be a prefix of @value. */
bool docker_filters_prefix(const struct docker_filters *f, const char *key, const char *value);
/** docker_filters_part() - like docker_filters_match(), but match any substring of @value. */
bool docker_filters_part(const struct docker_filters *f, const char *key, const char *value);
/**
 * docker_filters_labels() - every "k" or "k=v" under @key must hold; lookup() returns a label's
 * value or NULL. Without lookup(), @labels is a JSON object.
 */
bool docker_filters_labels(const struct docker_filters *f, const char *key,
                           const char *(*lookup)(const void *labels, const char *name),
                           const void *labels);
/**
 * docker_filters_bool() - a key with one of 1, 0, true, false
 * Return: 0, @out is @absent when not given; SW_E_INVALID "Invalid filter 'x=[y]'".
 */
[[nodiscard]] int docker_filters_bool(const struct docker_filters *f, const char *key, bool absent,
                                      bool *out, struct sw_err *err);

/** docker_filters_until() - parse the "until" filter with sw_timestamp_parse(). @out is set to the
 * earliest of its values in nanoseconds since the epoch, or to INT64_MAX if the filter is absent.
 * Return: 0; SW_E_INVALID "invalid filter 'until=x'". */
[[nodiscard]] int docker_filters_until(const struct docker_filters *f, int64_t *out,
                                       struct sw_err *err);

#endif
