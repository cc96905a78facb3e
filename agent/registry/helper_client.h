/* SPDX-License-Identifier: Apache-2.0
 * helper_client.h - a run of swarm-registry, for one operation with one registry.
 *
 * The program ends with the thread that started it. Everything blocks: for threads of operations. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_CLIENT_H
#define SWARM_AGENT_REGISTRY_HELPER_CLIENT_H

#include <stdbool.h>
#include <sys/types.h>

#include <jansson.h>

#include "agent/registry/protocol.h"
#include "common/base/err.h"

struct run {
    pid_t pid; /* 0: does not run */
    int socket;
    int lanes[REGISTRY_CHANNELS]; /* each for one thread at a time; -1: not needed so far */
    int cancel_fd;
    json_t *pass; /* what the first answer told, for all that come later; then constant */
};

/** helper_client_open() - @path: the program. @setup: protocol.h's first message. @cancel_fd: borrowed. */
int helper_client_open(struct run *r, const char *path, const json_t *setup, int cancel_fd,
                       struct sw_err *err);
/** helper_client_close() - end the program and whatever it does. Fine after a helper_client_open() that failed. */
void helper_client_close(struct run *r);

struct helper_request {
    unsigned lane;
    json_t *request; /* stolen */
    int file;        /* to be sent, -1: none */
    /** take() - what comes, in pieces; may be NULL. Return: 0; < 0 with @err. */
    int (*take)(void *arg, const void *data, size_t n, struct sw_err *err);
    void *arg;
    bool pull; /* return the codes of enum image_remote_error where they apply */
};
/** helper_client_call() - @out: what the program says in the end, json_decref(); may be NULL. Return: 0; the
 * program's code and words; SW_E_CANCELED; SW_E_PROTOCOL. */
int helper_client_call(struct run *r, const struct helper_request *o, json_t **out,
                       struct sw_err *err);

#endif
