/* SPDX-License-Identifier: Apache-2.0
 * http.h - one HTTP request and its response, with redirects followed.
 *
 * Credentials go only to the server that was asked. When a redirect changes the scheme, host or
 * port, neither the Authorization header nor the client certificate is sent. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_HTTP_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/image/registry/helper/challenge.h"
#include "agent/image/registry/helper/endpoints.h"
#include "agent/image/registry/helper/gzip.h"
#include "common/base/buf.h"
#include "common/base/err.h"

#define HTTP_URL_MAX  8192
#define HTTP_STALL_MS 30000 /* how long a download may be without data */

struct http_client {
    void *easy; /* libcurl's handle, which keeps connections open */
};

struct http_client_call {
    const char *method; /* "GET" */
    const char *url;
    const char *authorization; /* "Bearer ..", only for the server of @url; may be NULL */
    /* Authorization for the server of @redirect_url, if a redirect leads there; both may be NULL */
    const char *redirect_url, *redirect_authorization;
    const char *accept;            /* NULL: anything */
    const char *type;              /* Content-Type of the request body */
    uint64_t from;                 /* offset for a Range request; 0: the whole body */
    const char *form;              /* the request body as a string, or NULL */
    uint64_t file_from, file_size; /* the part of @file to send */
    struct gzip_stream *gzip;      /* if not NULL, sent instead of @file, without a length */
    int file;                      /* PUT, PATCH: the request body as a file, or -1 */
    bool ranged;                   /* send Content-Range with it */
    bool slow; /* the response may take the registry's whole timeout, not just HTTP_STALL_MS */
    /** take() - receives the body of a 2xx response in pieces. Return: 0; < 0 to abort. */
    int (*take)(void *arg, const void *data, size_t n);
    /** alive() - called periodically. Return: 0; < 0 to abort. */
    int (*alive)(void *arg);
    void *arg;

    uint64_t sent;                /* bytes of the file sent so far */
    long status;                  /* this and the following fields describe the response */
    int64_t modified_s;           /* Last-Modified in seconds since 1970; 0 if absent */
    char final_url[HTTP_URL_MAX]; /* after redirects */
    char media_type[256];
    char digest[128];
    char where[HTTP_URL_MAX]; /* absolute URL from Location, or the next page from Link */
    long retry_after_s;       /* -1 if absent */
    uint64_t received;        /* bytes of an upload that the server has; 0 if none or unknown */
    struct challenge challenge;
    struct sw_buf refusal; /* start of the body of a non-2xx response; needs sw_buf_fini() */
    bool elsewhere;        /* a redirect led to another server */
    bool connected;        /* a connection was established, including its TLS handshake */
    bool no_answer;        /* the server was unreachable or did not speak this protocol */
};

[[nodiscard]] int http_client_init(struct http_client *w, struct sw_err *err);
void http_client_fini(struct http_client *w);
/**
 * http_client_send() - send the request and block until the response is complete
 * @e: provides the TLS settings
 *
 * Return: 0 for any HTTP status; SW_E_UNAVAILABLE if there is no response or it is cut short;
 * SW_E_DEADLINE if a connected server does not begin its response in time; SW_E_CANCELED if take()
 * or alive() aborted; SW_E_PROTOCOL for a redirect that is not followed, or a header value with
 * control characters.
 */
[[nodiscard]] int http_client_send(struct http_client *w, const struct endpoints *s,
                                   const struct endpoint *e, struct http_client_call *c,
                                   struct sw_err *err);

struct http_client_post { /* all borrowed */
    const char *url;
    const json_t *headers; /* an array of "Name: value" */
    const char *body;      /* if it is empty, the method is GET */
    long status;           /* this and the following field describe the response */
    long retry_after_s;    /* 0 if absent */
};
/** http_client_post() - send one POST to a secret URL, and block until the response begins or the
 * timeout of @s has passed. No redirect is followed, and the response's body is ignored.
 * Return: 0 for any HTTP status; SW_E_UNAVAILABLE if there is no response, with a message that names
 * no part of the URL; SW_E_PROTOCOL for a header with control characters. */
[[nodiscard]] int http_client_post(struct http_client *w, const struct endpoints *s,
                                   struct http_client_post *p, struct sw_err *err);

/** http_same_server() - whether two URLs have the same scheme, host and port. */
bool http_same_server(const char *a, const char *b);

#endif
