/* SPDX-License-Identifier: Apache-2.0
 * node_priv.h - what struct agent_api_node's operations are made of. */
#ifndef SWARM_AGENT_API_NODE_PRIV_H
#define SWARM_AGENT_API_NODE_PRIV_H

#include "agent/api/node.h"
#include "agent/sandbox/container.h"
#include "agent/worker/worker.h"

/* ---- info.c ---- */

/** node_swarm_state(), node_info() - agent_api_ops.swarm_state, .info */
const char *node_swarm_state(void *arg);
void node_info(json_t *info, void *arg);

/* ---- view.c ---- */

struct container_view { /* a container as clients see it; borrowed for the call */
    const Swarm__V1__ContainerConfig *spec;
    bool standalone; /* run by hand; else a task's */
    const char *name, *container_id, *image_id, *bundle;
    const char *state;       /* "created", "running", "paused", "restarting", "exited" */
    bool running;            /* also while it is paused */
    bool paused, restarting; /* its node starts it again in a moment */
    unsigned restarts;       /* by its node */
    int exit_code;           /* of the last end */
    const char *error;       /* why it could not be started; "": it could */
    bool oom_killed;
    struct container *container; /* NULL: none, or it has ended and is forgotten */
    int64_t created_ns, started_ns, finished_ns;
    const char *health; /* "starting", "healthy", "unhealthy", also of a dead one; NULL: no check */
    unsigned health_failures;       /* in a row */
    const struct ctr_probe *probes; /* the last ones, oldest first */
    size_t n_probes;
    Swarm__V1__PortConfig *const *asked; /* to publish, also by the mesh */
    size_t n_asked;
    Swarm__V1__PortConfig *const *ports; /* of this node, as they were chosen */
    size_t n_ports;
};
/** node_each() - all that have been made, the oldest first among their kind. */
void node_each(const struct agent_api_node *n,
               void (*visit)(void *arg, const struct container_view *b), void *arg);
/** node_standalone() - the same for one alone, by its whole id. Return: false: it is none that people run
 * by hand. */
bool node_standalone(const struct agent_api_node *n, const char *id,
                     void (*visit)(void *arg, const struct container_view *b), void *arg);

/* ---- inspect.c: containers as docker ps and docker inspect show them ---- */

/** node_containers(), node_container_inspect() - agent_api_ops.containers, .container_inspect */
json_t *node_containers(bool all, void *arg);
int node_container_inspect(const char *name, json_t **out, void *arg, struct sw_err *err);
struct node_found { /* one container by id, unique prefix or name */
    char id[CONTAINER_ID_CHARS + 1];
    char name[300];
    char bundle[512];
    struct container *container; /* borrowed until the loop's next turn; NULL: it has ended */
    bool tty;
    bool standalone; /* run by hand; else a task's */
};
int node_container_find(const struct agent_api_node *n, const char *name, struct node_found *out,
                        struct sw_err *err);

/* ---- build.c ---- */

/** node_build() - a http_handler; @arg: struct agent_api_node. HTTP_BODY_STREAM. */
void node_build(struct http_request *req, void *arg);

/* ---- buildkit.c: the same for clients of BuildKit ---- */

/** node_build_any() - the classic builder's, or BuildKit's; as node_build(). */
void node_build_any(struct http_request *req, void *arg);
/** node_session(), node_grpc(), node_build_cancel() - http_handlers; @arg: struct agent_api_node */
void node_session(struct http_request *req, void *arg);
void node_grpc(struct http_request *req, void *arg);
void node_build_cancel(struct http_request *req, void *arg);

/* ---- build_cache.c ---- */

/** node_build_cache(), node_build_prune() - see agent_api_ops.build_cache; a http_handler. */
int node_build_cache(void (*done)(void *done_arg, json_t *list), void *done_arg, void *arg,
                     struct sw_err *err);
void node_build_prune(struct http_request *req, void *arg);

/* ---- prune.c ---- */

/** node_containers_prune() - a http_handler; @arg: struct agent_api_node */
void node_containers_prune(struct http_request *req, void *arg);

/* ---- connect.c ---- */

/** node_network_connect(), _disconnect() - http_handlers; @arg: struct agent_api_node */
void node_network_connect(struct http_request *req, void *arg);
void node_network_disconnect(struct http_request *req, void *arg);

/* ---- logs_stats.c ---- */

/** node_container_logs(), node_container_stats() - agent_api_ops.container_logs and _stats */
void node_container_logs(struct http_request *req, const char *name, void *arg);
void node_container_stats(struct http_request *req, const char *name, void *arg);

/* ---- attach.c ---- */

/** node_container_attach() - agent_api_ops.container_attach */
void node_container_attach(struct http_request *req, const char *name, void *arg);

/* ---- archive.c ---- */

/** node_container_archive(), _export(), _changes() - agent_api_ops.container_archive and so on */
void node_container_archive(struct http_request *req, const char *name, void *arg);
void node_container_export(struct http_request *req, const char *name, void *arg);
void node_container_changes(struct http_request *req, const char *name, void *arg);

/* ---- commit.c ---- */

/** node_commit() - POST /commit; a http_handler; @arg: struct agent_api_node */
void node_commit(struct http_request *req, void *arg);

/* ---- overlay.c: this node's part of the overlay networks ---- */

/** node_networks(), node_network_members() - agent_api_ops.networks, .network_members */
json_t *node_networks(void *arg);
void node_network_members(json_t *network, void *arg);

/* ---- locate.c ---- */

/** node_distribution(), node_image_digest() - agent_api_ops.distribution, .image_digest */
int node_distribution(const char *name,
                      void (*done)(void *done_arg, const struct image_facts *facts,
                                   const char *why),
                      void *done_arg, void *arg, struct sw_err *err);
int node_image_digest(const char *name, void (*done)(void *done_arg, const char *digest),
                      void *done_arg, void *arg);
void node_image_given(const char *name, bool written, void *arg); /* .image_given */

#endif
