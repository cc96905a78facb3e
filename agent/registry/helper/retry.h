/* SPDX-License-Identifier: Apache-2.0
 * retry.h - questions to a registry, until they are answered or it is no use.
 *
 * How it works: the ends of the site are tried in their order, and one that fails is left behind
 * for good: a mirror when it fails in any way, others when they never answered. A registry that
 * wants to know who asks is told, by a token if it names a place that has them. What may pass, a
 * broken connection, 429 or a server's own failure, is tried again, later each time; an answer that
 * broke off is continued where it ended. One thread owns a lane. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_RETRY_H
#define SWARM_AGENT_REGISTRY_HELPER_RETRY_H

#include "agent/registry/helper/http.h"

#define LANE_TRIES 6 /* without any progress */

struct lane {
    const struct endpoints *endpoints;
    struct http_client http_client;
    size_t end;      /* of the site: who is asked */
    bool answered;   /* that one speaks our protocol */
    char *pass;      /* what it gets as authorization; NULL: nothing */
    int report;      /* pipe of the order under way */
    int64_t told_ns; /* when something was last written there */
    /* errors[0].code of the registry's response that made the call fail; "" if there is none */
    char error_code[32];
};

struct lane_call {
    const char *method;
    const char *path; /* "/v2/library/web/manifests/1"; or an absolute address */
    const char *accept;
    const char *type;
    const char *actions; /* "pull", "pull,push": what a token is to allow */
    const char *repo;    /* NULL: none in particular */
    const char *also;    /* another repository to read from; NULL: none */
    const char *form;
    int file;
    uint64_t file_from, file_size;
    bool ranged;   /* as http_client_call.ranged */
    uint64_t from; /* GET: bytes that are there already */
    uint64_t size; /* GET: of the whole; 0: as much as comes */
    /** take() - as http_client_call.take; nothing comes twice. */
    int (*take)(void *arg, const void *data, size_t n);
    void *arg;
    char **refresh; /* returned, if the registry has one: a token instead of the password */
    bool once;      /* not to be repeated as it is: its answer is for the caller, whatever it is */
    struct http_client_call http_client; /* the last answer; lane_call_fini() */
};

/**
 * lane_ask() - blocks
 *
 * Return: 0 after an answer of 2xx; SW_E_NOT_FOUND, SW_E_UNAUTHORIZED, SW_E_PERMISSION with the
 * registry's words as docker shows them ("manifest unknown: manifest unknown"); SW_E_UNAVAILABLE;
 * SW_E_CANCELED.
 */
int lane_ask(struct lane *l, struct lane_call *c, struct sw_err *err);
void lane_call_fini(struct lane_call *c);
/** lane_forget() - what it gets as authorization: the next question is for more than that allows. */
void lane_forget(struct lane *l);

/** token_get() - what the registry asks for, into l->pass. @c: that was answered by 401.
 * Return: 0; SW_E_UNAUTHORIZED. */
int token_get(struct lane *l, const struct lane_call *c, struct sw_err *err);
/** refusal_err() - an answer that is none of 2xx, in the registry's words. Sets l->error_code.
 * Return: < 0. */
int refusal_err(struct lane *l, const struct http_client_call *c, struct sw_err *err);

#endif
