/* SPDX-License-Identifier: Apache-2.0
 * api.h - the Docker Engine API as this node serves it.
 *
 * How it works: one router. Images, version, _ping and info are answered here; what concerns the
 * swarm goes to the manager on this node by a streaming proxy, which waits for one that is
 * starting, or is refused with docker's text; what needs the rest of the agent goes through struct
 * agent_api_ops. Whatever API 1.44 knows and nobody serves answers 501 and names itself (absent.c).
 *
 * Everything runs on the loop thread. */
#ifndef SWARM_AGENT_API_API_H
#define SWARM_AGENT_API_API_H

#include <jansson.h>

#include "agent/image/image.h"
#include "common/http/docker.h"
#include "common/json/member.h"

struct agent_api; /* opaque */
struct event_attribute;
struct event_log;
struct net;
struct image_facts;
struct node_found;
struct registry_settings;
struct uv_loop_s;
struct volumes;

/* Refusals that clients match on. */
#define AGENT_API_NO_SWARM                                                                         \
    "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to "     \
    "connect this node to swarm and try again."
#define AGENT_API_WORKER                                                                           \
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster "      \
    "state. Please run this command on a manager node or promote the current node to a manager."
#define AGENT_API_LOCKED                                                                           \
    "Swarm is encrypted and needs to be unlocked before it can be used. Please use \"docker "      \
    "swarm unlock\" to unlock it."

/* A handler takes the request over and finishes it (http.h). NULL members: see each. */
struct agent_api_ops {
    /** swarm_state() - of the "Swarm" header: "inactive", "pending", "error", "locked",
     * "active/worker", "active/manager". NULL: inactive. */
    const char *(*swarm_state)(void *arg);
    /** info() - set or replace members of the /info answer: "Swarm", "Containers",
     * "ContainersRunning", ... The manager's part is merged into "Swarm" behind this. May be NULL.
     */
    void (*info)(json_t *info, void *arg);
    /**
     * manager_socket() - HTTP socket of the manager on this node
     * Return: path, valid for the call; NULL with @err: SW_E_UNAVAILABLE and one of the texts
     * above. NULL member: AGENT_API_NO_SWARM.
     */
    const char *(*manager_socket)(void *arg, struct sw_err *err);
    /** manager_is_coming() - nobody listens there: http_daemon.is_coming. NULL: it isn't. */
    bool (*manager_is_coming)(void *arg, struct sw_err *err);

    /* @body is borrowed for the call (json_incref to keep). NULL: 501. */
    void (*swarm_init)(struct http_request *req, const json_t *body, void *arg);
    void (*swarm_join)(struct http_request *req, const json_t *body, void *arg);
    void (*swarm_unlock)(struct http_request *req, const json_t *body, void *arg);
    void (*swarm_restore)(struct http_request *req, void *arg);
    void (*swarm_leave)(struct http_request *req, bool force, void *arg);

    /**
     * containers() - objects as of GET /containers/json, newest first, unfiltered but for @all
     * Return: a new array. NULL member: an empty list.
     */
    json_t *(*containers)(bool all, void *arg);
    /** container_inspect() - @name: id, unique id prefix or name. Return: 0 and a new object;
     * SW_E_NOT_FOUND "No such container: x". NULL member: always that. */
    int (*container_inspect)(const char *name, json_t **out, void *arg, struct sw_err *err);
    /** container_find() - @name: the same; @out: borrowed until the loop's next turn. */
    int (*container_find)(const char *name, struct node_found *out, void *arg, struct sw_err *err);
    /** container_event() - a client does something with it, as of struct event. May be NULL. */
    void (*container_event)(const char *id, const char *action, const struct event_attribute *more,
                            size_t n, void *arg);
    /** container_privileged() - a process with all capabilities starts in it. May be NULL. */
    void (*container_privileged)(const char *id, void *arg);
    /** container_logs(), container_stats(), container_attach() - see their endpoints. NULL: 501. */
    void (*container_logs)(struct http_request *req, const char *name, void *arg);
    void (*container_stats)(struct http_request *req, const char *name, void *arg);
    void (*container_attach)(struct http_request *req, const char *name, void *arg);
    /** container_archive() - GET, HEAD and PUT; container_export(), _changes(). NULL: 501. */
    void (*container_archive)(struct http_request *req, const char *name, void *arg);
    void (*container_export)(struct http_request *req, const char *name, void *arg);
    void (*container_changes)(struct http_request *req, const char *name, void *arg);
    /** build_cache() - as of GET /system/df. @done: once, later; @list: owned. Return: 0; < 0: @done
     * is not called. NULL member: an empty list. */
    int (*build_cache)(void (*done)(void *done_arg, json_t *list), void *done_arg, void *arg,
                       struct sw_err *err);
    /** networks() - overlay networks in use on a worker, as of GET /networks. NULL: none. */
    json_t *(*networks)(void *arg);
    /** network_members() - add to the managers' answer of GET /networks/{id} which containers of
     * this node are on it, and the nodes that take part. May be NULL. */
    void (*network_members)(json_t *network, void *arg);
    /** distribution() - what a name stands for on the other nodes: image_locate(). NULL: there are
     * none. */
    int (*distribution)(const char *name,
                        void (*done)(void *done_arg, const struct image_facts *facts,
                                     const char *why),
                        void *done_arg, void *arg, struct sw_err *err);
    /** image_digest() - what a name stands for in the swarm. @done: once, later; @digest NULL:
     * nothing, or what it does here. Return: 0; < 0: @done is not called. NULL: there are no others. */
    int (*image_digest)(const char *name, void (*done)(void *done_arg, const char *digest),
                        void *done_arg, void *arg);
    /** image_given() - a user of this manager has given @name, perhaps to the image that had it.
     * @written: the store has told of that change already. May be NULL. */
    void (*image_given)(const char *name, bool written, void *arg);
};

struct agent_api_options {
    struct uv_loop_s *loop;                   /* borrowed */
    struct image_store *images;               /* borrowed */
    const struct registry_settings *registry; /* borrowed */
    struct volumes *volumes;                  /* borrowed */
    struct net *net;                          /* borrowed; NULL: no networks can be made here */
    struct event_log *events;                 /* borrowed */
    const struct agent_api_ops *ops;          /* borrowed, static */
    void *arg;                                /* for ops */
    const char *version;                      /* "0.1.0", copied */
    const char *data_dir;                     /* DockerRootDir, copied */
    const struct http_route *extra;           /* looked at first; borrowed, may be NULL */
    size_t n_extra;
    void *extra_arg;
};

/**
 * agent_api_new() - build the router
 * @out: returned; agent_api_free() after every server that uses its router
 *
 * Return: 0, -ENOMEM.
 */
int agent_api_new(struct agent_api **out, const struct agent_api_options *opt, struct sw_err *err);
void agent_api_free(struct agent_api *a);
struct http_router *agent_api_router(struct agent_api *a);

#endif
