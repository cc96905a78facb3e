/* SPDX-License-Identifier: Apache-2.0
 * client.h - requests to a Docker Engine API over a unix socket, TCP with or without TLS, or SSH.
 *
 * The version spoken is the lower of CLIENT_API_VERSION and what the daemon's _ping says; it is
 * asked for once, before the first request. Paths are written without it: "/services/create".
 * Single-threaded and blocking. */
#ifndef SWARM_CLI_CLIENT_CLIENT_H
#define SWARM_CLI_CLIENT_CLIENT_H

#include <stdio.h>

#include "cli/base/js.h"
#include "common/base/err.h"

#define CLIENT_API_VERSION "1.51"

struct client;

struct client_tls {
    bool on;          /* use TLS for tcp:// hosts */
    bool verify;      /* verify the daemon's certificate */
    bool system_cas;  /* a default directory of the system's CAs is trusted beside @ca */
    const char *ca;   /* PEM file; NULL: the system's trusted CAs */
    const char *cert; /* PEM file of the client certificate, or NULL */
    const char *key;
};

struct client_options {
    const char *host;    /* unix:///path, tcp://host:port or ssh://user@host:port; copied */
    const char *product; /* "swarm" or "docker": whose words to use when nobody answers */
    const char *version; /* overrides the negotiation (DOCKER_API_VERSION), or NULL */
    struct client_tls tls;
};

/** client_new() - connects to nothing yet. @out: returned, release with client_free().
 * Return: 0; SW_E_INVALID for a host of unknown form. */
[[nodiscard]] int client_new(struct client **out, const struct client_options *opt,
                             struct sw_err *err);
/** client_clone() - a second connection to the same daemon, for requests while a stream is open. If
 * @c has failover, it may first block to select a manager; the clone stays with that one.
 * @out: returned, release with client_free(). Return: 0; as client_new() and failover_connect(). */
[[nodiscard]] int client_clone(struct client **out, struct client *c, struct sw_err *err);
void client_free(struct client *c);
SW_DEFINE_CLEANUP(client_free, struct client *);

/** client_set_timeout() - let each later request of @c fail with SW_E_UNAVAILABLE after @timeout_ms
 * milliseconds. 0, the default, means no limit. Clones do not inherit it. */
void client_set_timeout(struct client *c, unsigned timeout_ms);

/** client_negotiate() - ask _ping once. Return: 0; SW_E_UNAVAILABLE when nobody answers. */
[[nodiscard]] int client_negotiate(struct client *c, struct sw_err *err);
const char *client_api_version(const struct client *c);
/** client_is_remote() - whether the host of @c is not a unix socket. */
bool client_is_remote(const struct client *c);
/** client_has_answered() - whether a daemon has answered any request of @c. */
bool client_has_answered(const struct client *c);
/** client_may_be_dockerd() - false if the last answer shows that the daemon is not dockerd. */
bool client_may_be_dockerd(const struct client *c);
/** client_daemon_is_older() - true if the last answer shows a swarmd of an earlier release than this client's. */
bool client_daemon_is_older(const struct client *c);
/** client_allow_any_release() - do not refuse a swarmd that is more than one release away. Without this,
 * only /version and /info are requested from it, and all else fails with SW_E_PRECONDITION. */
void client_allow_any_release(struct client *c);
/** client_message() - the last error in full: sw_err holds its first SW_ERR_MSG_MAX bytes. */
const char *client_message(const struct client *c);

/** client_path_stat() - decode the X-Docker-Container-Path-Stat header of the last response: {name,
 * size, mode, mtime, linkTarget}. It is available as soon as the body starts to arrive.
 * Return: release with json_decref(); NULL if there was no such header. */
json_t *client_path_stat(const struct client *c);

/** client_call() - one request with JSON in and out.
 * @path: with query, already escaped (see url.h)
 * @body: borrowed, NULL for none
 * @out:  returned, release with json_decref(); NULL when not wanted. JSON null for an empty answer
 * Return: 0; the error class of the status (404 SW_E_NOT_FOUND, 409 SW_E_CONFLICT, 503
 * SW_E_UNAVAILABLE ...) with "Error response from daemon: <message>"; an error of
 * api_fields_check(). */
[[nodiscard]] int client_call(struct client *c, const char *method, const char *path,
                              const json_t *body, json_t **out, struct sw_err *err);
/** client_raw() - GET @path; the answer's bytes are appended to @out. */
[[nodiscard]] int client_raw(struct client *c, const char *path, struct sw_buf *out,
                             struct sw_err *err);

/* What a streaming request reads and where its answer goes. */
struct client_stream {
    const char *method;
    const char *path;
    int upload_fd; /* body, -1 for none */
    /* Supplies the body in pieces, instead of upload_fd. Return: the number of bytes; 0 at the end;
     * -1 to abort the request. */
    ssize_t (*on_upload)(void *arg, char *out, size_t room);
    const char *content_type;
    const char *registry_auth;   /* X-Registry-Auth, NULL for none */
    const char *registry_config; /* X-Registry-Config, NULL for none */
    const char *header, *value;  /* one additional header; NULL for none */
    const json_t *json;          /* body, instead of upload_fd */
    /* Called for each piece of a successful answer. Return: 0, or < 0 with @err filled to stop. */
    int (*on_data)(void *arg, const char *data, size_t n, struct sw_err *err);
    void *arg;           /* passed to both callbacks */
    const char *version; /* of the API, for this request only; NULL: the negotiated one */
};

/** client_stream() - Return: 0 when the answer ended; else as client_call(). */
[[nodiscard]] int client_stream(struct client *c, const struct client_stream *s,
                                struct sw_err *err);

/**
 * client_together() - send one request without a body for each of @paths, concurrently
 * @errs:    one entry per path; code 0 means success
 * @answers: one entry per path, NULL if the response is not JSON; release with json_decref(). The
 *           array may be NULL.
 *
 * Return: 0 once all requests have finished, whatever their results; < 0 if they could not be sent.
 */
[[nodiscard]] int client_together(struct client *c, const char *method, const struct strv *paths,
                                  struct sw_err *errs, json_t **answers, struct sw_err *err);

struct later; /* opaque */

/**
 * client_later() - start a long-polling request, such as a wait for a container
 * @out: returned; release with later_free()
 * @c:   selects the daemon; remains usable, because the request has its own connection
 *
 * Returns when the response headers have arrived, that is, once the daemon has registered the
 * request.
 */
[[nodiscard]] int client_later(struct later **out, struct client *c, const char *method,
                               const char *path, struct sw_err *err);
/** later_get() - wait for the response body. @out: returned, release with json_decref(). */
[[nodiscard]] int later_get(struct later *l, json_t **out, struct sw_err *err);
void later_free(struct later *l);
SW_DEFINE_CLEANUP(later_free, struct later *);

#endif
