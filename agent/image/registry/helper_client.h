/* SPDX-License-Identifier: Apache-2.0
 * helper_client.h - start swarm-registry for one operation, and send requests to it.
 *
 * The process dies with the thread that started it. All functions block, so call them on the
 * operation's threads. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_CLIENT_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_CLIENT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "agent/image/registry/protocol.h"
#include "common/base/buf.h"
#include "common/base/err.h"

struct run {
    pid_t pid; /* 0 if it is not running */
    int socket;
    /* sockets, each used by one thread at a time; -1 until first needed */
    int lanes[REGISTRY_CHANNELS];
    int cancel_fd;
    /* endpoint and token from the first reply, sent with later requests; then constant */
    json_t *pass;
    atomic_bool *connected; /* set when the registry accepts a connection; may be NULL */
};

/** helper_client_open() - start the program @path and send it the @setup message (protocol.h).
 * @cancel_fd is borrowed.
 * Return: 0; -errno. */
[[nodiscard]] int helper_client_open(struct run *r, const char *path, const json_t *setup,
                                     int cancel_fd, struct sw_err *err);
/** helper_client_close() - kill the process. Safe after a failed helper_client_open(). */
void helper_client_close(struct run *r);

struct helper_request {
    unsigned lane;
    json_t *request; /* owned */
    int file;        /* file to upload, or -1 */
    /** take() - receives the data in pieces; may be NULL. Return: 0; < 0 with @err. */
    int (*take)(void *arg, const void *data, size_t n, struct sw_err *err);
    void *arg;
    struct sw_buf *text; /* if not NULL, receives the data in place of take() */
    size_t text_max;
    bool pull; /* return the codes of enum image_remote_error where they apply */
};
/** helper_client_call() - send one request and wait for its result. @out, unless it is NULL,
 * receives the final object; release it with json_decref().
 * Return: 0; the error that swarm-registry reported; SW_E_CANCELED; SW_E_PROTOCOL. */
[[nodiscard]] int helper_client_call(struct run *r, const struct helper_request *o, json_t **out,
                                     struct sw_err *err);

#endif
