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

#define CLIENT_API_VERSION "1.44"

struct client;

struct client_tls {
    bool on;          /* for tcp:// */
    bool verify;      /* the daemon's certificate */
    const char *ca;   /* PEM files; NULL: none, or the system's authorities */
    const char *cert; /* ours */
    const char *key;
};

struct client_options {
    const char *host;    /* unix:///path, tcp://host:port, ssh://user@host:port; all is copied */
    const char *product; /* "swarm" or "docker": whose words to use when nobody answers */
    const char *version; /* overrides the negotiation (DOCKER_API_VERSION), or NULL */
    struct client_tls tls;
};

/** client_new() - connects to nothing yet. @out: returned, release with client_free().
 * Return: 0; SW_E_INVALID for a host of unknown form. */
int client_new(struct client **out, const struct client_options *opt, struct sw_err *err);
/** client_clone() - a second connection to the same daemon, for requests while a stream is open. */
int client_clone(struct client **out, const struct client *c, struct sw_err *err);
void client_free(struct client *c);
SW_DEFINE_CLEANUP(client_free, struct client *);

/** client_negotiate() - ask _ping once. Return: 0; SW_E_UNAVAILABLE when nobody answers. */
int client_negotiate(struct client *c, struct sw_err *err);
const char *client_api_version(const struct client *c);
/** client_server_version() - what the daemon offered, "" before the negotiation. */
const char *client_server_version(const struct client *c);
/** client_message() - the last error in full: sw_err holds its first SW_ERR_MSG_MAX bytes. */
const char *client_message(const struct client *c);

/** client_path_stat() - what the last answer's head said of a path in a container, known from the
 * first byte of its body on: {name, size, mode, mtime, linkTarget}; NULL: nothing. Returned, release
 * with json_decref(). */
json_t *client_path_stat(const struct client *c);

/** client_call() - one request with JSON in and out.
 * @path: with query, already escaped (see url.h)
 * @body: borrowed, NULL for none
 * @out:  returned, release with json_decref(); NULL when not wanted. JSON null for an empty answer
 * Return: 0; the error class of the status (404 SW_E_NOT_FOUND, 409 SW_E_CONFLICT, 503
 * SW_E_UNAVAILABLE ...) with "Error response from daemon: <message>". */
int client_call(struct client *c, const char *method, const char *path, const json_t *body,
                json_t **out, struct sw_err *err);
/** client_raw() - GET @path; the answer's bytes are appended to @out. */
int client_raw(struct client *c, const char *path, struct sw_buf *out, struct sw_err *err);

/* What a streaming request reads and where its answer goes. */
struct client_stream {
    const char *method;
    const char *path;
    int upload_fd; /* body, -1 for none */
    /* The body piece by piece, instead of upload_fd. Return: bytes; 0: the end; -1: break off. */
    ssize_t (*on_upload)(void *arg, char *out, size_t room);
    const char *content_type;
    const char *registry_auth;   /* X-Registry-Auth, NULL for none */
    const char *registry_config; /* X-Registry-Config, NULL for none */
    const char *header, *value;  /* one more; NULL for none */
    const json_t *json;          /* body, instead of upload_fd */
    /* Called for each piece of a successful answer. Return: 0, or < 0 with @err filled to stop. */
    int (*on_data)(void *arg, const char *data, size_t n, struct sw_err *err);
    void *arg; /* of both */
};

/** client_stream() - Return: 0 when the answer ended; else as client_call(). */
int client_stream(struct client *c, const struct client_stream *s, struct sw_err *err);

/** client_together() - a request without a body for each of @paths, all at the same time.
 * @errs:    one each; code 0: it was done
 * @answers: one each, NULL where there is none, release with json_decref(); may be NULL */
int client_together(struct client *c, const char *method, const struct strv *paths,
                    struct sw_err *errs, json_t **answers, struct sw_err *err);

struct later; /* opaque */

/** client_later() - a request whose answer comes when something has happened: the daemon has taken
 * it when this returns. @c: says which daemon; free for other requests meanwhile.
 * @out: returned, release with later_free() */
int client_later(struct later **out, struct client *c, const char *method, const char *path,
                 struct sw_err *err);
/** later_get() - wait for the answer. @out: returned, release with json_decref() */
int later_get(struct later *l, json_t **out, struct sw_err *err);
void later_free(struct later *l);
SW_DEFINE_CLEANUP(later_free, struct later *);

#endif
