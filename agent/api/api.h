/* SPDX-License-Identifier: Apache-2.0
 * api.h - the Docker Engine API as this node serves it.
 *
 * How it works: there is one router, and every handler receives the struct agent_api, which points
 * to the modules of the node. Requests for swarm objects are streamed to the manager on this node
 * (the proxy waits for one that is starting), or refused with Docker's message. Routes of API 1.51
 * that are not implemented return 501 (absent.c).
 *
 * Everything runs on the loop thread. */
#ifndef SWARM_AGENT_API_API_H
#define SWARM_AGENT_API_API_H

#include <jansson.h>

#include "agent/container/cdi/cdi.h"
#include "agent/image/image.h"
#include "common/base/id.h"
#include "common/base/map.h"
#include "common/http/docker.h"
#include "common/json/member.h"

struct audit;
struct http_server;
struct sw_rpc_stream;

#define AGENT_API_GROUP "swarm-users" /* the default group of the socket; it need not exist */

/* Clients match on these messages, which are Docker's. */
#define AGENT_API_NO_SWARM                                                                         \
    "This node is not a swarm manager. Use \"docker swarm init\" or \"docker swarm join\" to "     \
    "connect this node to swarm and try again."
#define AGENT_API_WORKER                                                                           \
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster "      \
    "state. Please run this command on a manager node or promote the current node to a manager."

/* The engine version that Docker's clients are told by default. Testcontainers for Java rejects
 * versions below 1.6, and from 1.10 on cAdvisor expects files that only dockerd has. */
#define API_REPORTED_VERSION "1.9.0"

/* Of the JSON array in DOCKER_IMAGE_VOLUMES_HEADER. */
constexpr size_t API_VOLUMES_HEADER_MAX = 2048;

/** The last GET /containers/json of a local process; see events.c. */
struct api_listing {
    int pid;
    int64_t time_ns; /* by event_now(); 0: unused */
};

/* The context of every handler. The caller fills in the first part, all of which is borrowed. */
struct agent_api {
    struct uv_loop_s *loop;
    const char *version;          /* "0.1.0" */
    const char *reported_version; /* for Docker's clients; NULL: API_REPORTED_VERSION */
    const char *hostname;
    const char *state_dir; /* reported as DockerRootDir */
    const char *libexec_dir;
    const char *socket;        /* path of the API socket */
    const char *policy;        /* path of the node's policy file, or NULL */
    const char *config;        /* path of swarmd.conf, or NULL */
    const char *hook_dir;      /* or NULL */
    const char *const *labels; /* engine labels, "name=value" */
    size_t n_labels;
    const char *const *warnings; /* about the daemon's configuration, for GET /info */
    size_t n_warnings;
    struct cdi_dirs cdi_dirs;
    struct container_host *host;
    struct ctr_table *ctr_table;
    struct standalone_table *standalone_table;
    struct worker *worker;
    struct builds *builds;
    struct buildkit *buildkit;
    struct managed_plugins *managed_plugins;
    struct image_store *images;
    const struct image_swarm *swarm;
    const struct registry_settings *registry;
    struct volumes *volumes;
    struct task_mounts *mounts; /* may be NULL */
    struct plugins *plugins;    /* may be NULL */
    struct net *net;            /* NULL: local networks cannot be created */
    struct member *member;
    struct event_log *events;
    struct sw_syncer *syncer; /* NULL: replies do not wait for the disk */
    struct audit *audit;      /* NULL only in tests: requests are not logged */

    /* Set by agent_api_init(). */
    struct http_router *router;
    char id[SW_ID_CHARS + 1]; /* the engine ID */
    struct execs *execs;
    struct http_router *task_router; /* for requests from the leader; see task/access.h */
    struct task_route *task_routes;
    struct closed_execs *closed_execs;
    struct api_listing listings[16];
    json_t *registry_volumes; /* digest -> the VOLUMEs of an image; see image/distribution.c */
    struct sw_map one_offs;   /* see container/one_off.c */
    struct http_router *read_only_router;     /* see read_only/read_only.h */
    struct http_router *leader_events_router; /* for the requests of read_only/events.c */
};

/**
 * agent_api_init() - build @a->router and @a->read_only_router
 * @a: must not move afterwards; call agent_api_fini() after closing every server that uses the router
 *
 * Return: 0; -ENOMEM.
 */
[[nodiscard]] int agent_api_init(struct agent_api *a, struct sw_err *err);
/** agent_api_fini() - also accepts an @a that is zeroed or whose agent_api_init() failed. */
void agent_api_fini(struct agent_api *a);

/** agent_api_on_task_stream() - on_open of METHOD_TASK_API, which only managers may call. @arg is the
 * struct agent_api. */
void agent_api_on_task_stream(struct sw_rpc_stream *stream, void *arg);

struct socket_holder;
/** agent_api_listen() - listen on the Unix socket @path, which root and @group may use (NULL or "":
 * only root). Return: 0; < 0, also if a group other than AGENT_API_GROUP does not exist. */
[[nodiscard]] int agent_api_listen(struct http_server *s, struct socket_holder *holder,
                                   const char *path, const char *group, struct sw_err *err);

#endif
