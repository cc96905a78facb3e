/* SPDX-License-Identifier: Apache-2.0
 * http.h - one question to a web server and its answer, redirects followed.
 *
 * Who we are is told to the server that was asked, never to one it points to: neither the
 * authorization nor the client certificate goes along when scheme, host or port change. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_HTTP_H
#define SWARM_AGENT_REGISTRY_HELPER_HTTP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/registry/helper/challenge.h"
#include "agent/registry/helper/endpoints.h"
#include "common/base/buf.h"
#include "common/base/err.h"

#define HTTP_URL_MAX 8192

struct http_client {
    void *easy; /* libcurl's handle: keeps connections */
};

struct http_client_call {
    const char *method; /* "GET" */
    const char *url;
    const char *authorization;     /* "Bearer ..", for the server of @url alone; NULL: none */
    const char *accept;            /* NULL: anything */
    const char *type;              /* of what is sent */
    uint64_t from;                 /* of the body that is wanted: bytes to leave out */
    const char *form;              /* POST: what is sent, NULL: nothing */
    int file;                      /* PUT, PATCH: what is sent; -1: nothing */
    uint64_t file_from, file_size; /* of that */
    bool ranged;                   /* and is told which bytes these are */
    /** take() - a piece of a good answer. Return: 0; < 0: no more. */
    int (*take)(void *arg, const void *data, size_t n);
    /** alive() - called now and then. Return: 0; < 0: give up. */
    int (*alive)(void *arg);
    void *arg;

    uint64_t sent;      /* of the file, so far */
    long status;        /* filled from here on */
    int64_t modified_s; /* since 1970; 0: not said */
    char media_type[256];
    char digest[128];
    char where[HTTP_URL_MAX]; /* Location, absolute; Link's next page */
    long retry_after_s;       /* -1: not said */
    uint64_t received;        /* of an upload, so far; 0: nothing, or not said */
    struct challenge challenge;
    struct sw_buf refusal; /* the beginning of an answer that is none of 2xx; sw_buf_fini() */
    bool elsewhere;        /* it came from another server than was asked */
    bool no_answer;        /* could not be reached, or did not speak this protocol */
};

int http_client_init(struct http_client *w, struct sw_err *err);
void http_client_fini(struct http_client *w);
/**
 * http_client_send() - blocks until the answer is complete
 * @e: whom to trust
 *
 * Return: 0, whatever the status; SW_E_UNAVAILABLE when there is none or it breaks off;
 * SW_E_CANCELED after take() or alive(); SW_E_PROTOCOL for redirects that are not followed.
 */
int http_client_send(struct http_client *w, const struct endpoints *s, const struct endpoint *e,
                     struct http_client_call *c, struct sw_err *err);
/** http_same_server() - scheme, host and port of two addresses are the same. */
bool http_same_server(const char *a, const char *b);

#endif
