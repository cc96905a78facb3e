/* SPDX-License-Identifier: Apache-2.0
 * api_priv.h - shared by the files of agent/api. One table of routes per file. */
#ifndef SWARM_AGENT_API_API_PRIV_H
#define SWARM_AGENT_API_API_PRIV_H

#include "agent/api/api.h"
#include "agent/sandbox/container.h"
#include "agent/volume/volume.h"
#include "agent/worker/worker.h"
#include "common/base/macro.h"
#include "common/http/proxy.h"
#include "common/io/size.h"

struct event_attribute;

struct api_table {
    const struct http_route *routes;
    size_t n;
};
extern const struct api_table api_system, api_images, api_transfer, api_registry, api_search,
    api_distribution, api_build, api_build_cache, api_containers, api_lifecycle,
    api_container_prune, api_commit, api_logs_stats, api_attach, api_archive, api_top_resize,
    api_execs, api_services, api_swarm, api_networks, api_network_connect, api_volumes,
    api_system_df, api_events, api_absent;

/** api_proxy() - pass on to the manager, or refuse as docker does. A http_handler. */
void api_proxy(struct http_request *req, void *arg);
/** api_has_manager() - does this node have one to ask? */
bool api_has_manager(const struct agent_api *a);
/** api_manager() - how to reach it; one that is starting is waited for. Return: false with @err. */
bool api_manager(const struct agent_api *a, struct http_daemon *out, struct sw_err *err);

/** api_pull() - POST /images/create of an image that a registry has. */
void api_pull(struct http_request *req, const struct agent_api *a);
/** api_images_usage() - all images as of GET /images/json, with what they share and how many of
 * @containers (as of GET /containers/json) use each. */
json_t *api_images_usage(const struct agent_api *a, const struct http_request *req,
                         const json_t *containers);
/* sizes.c */
/** api_sizes_start() - count what each of @containers (as of GET /containers/json) has written; as
 * sw_sizes_start(). */
int api_sizes_start(struct sw_sizes **out, const struct agent_api *a, const json_t *containers,
                    void (*done)(void *arg, const uint64_t *bytes), void *arg, struct sw_err *err);
/** api_sizes_put() - SizeRw and SizeRootFs of each. */
void api_sizes_put(const struct agent_api *a, json_t *containers, const uint64_t *bytes);
/** api_reply_sized() - 200 with @answer, owned: one container or a list; with size=1 as soon as
 * their sizes are counted. */
void api_reply_sized(struct http_request *req, const struct agent_api *a, json_t *answer);

/** api_volume() - one as of GET /volumes. */
json_t *api_volume(const struct volume *v);
/** api_anonymous_volumes_each() - those that go with their containers, as of GET /volumes, each with one that
 * has it, until @visit says false. Borrowed for the call. */
void api_anonymous_volumes_each(const struct agent_api *a,
                                bool (*visit)(void *arg, const json_t *volume, const char *user),
                                void *arg);

/** api_container_event() - emit an event for the container @id, if it still exists. */
void api_container_event(const struct agent_api *a, const char *id, const char *action,
                         const struct event_attribute *more, size_t n);

/** api_terminal_size() - h and w of a resize. Return: 0; SW_E_INVALID. */
int api_terminal_size(const struct http_request *req, unsigned *rows, unsigned *cols,
                      struct sw_err *err);

/* ---- exec.c: processes that clients start in containers ---- */

struct execs; /* opaque */
/** execs_new() - @a: borrowed, not looked at before a request. */
struct execs *execs_new(const struct agent_api *a);
void execs_free(struct execs *all);
/** execs_of() - ids of those that run in a container. Return: new array, or null. */
json_t *execs_of(const struct execs *all, const char *container_id);

/** api_names() - new array of image names as docker shows them. */
json_t *api_names(char *const *full, size_t n);

/** api_image_tagged() - a user of this manager has given @name, perhaps to the image that had it.
 * @written: the store has told of that change already. Does nothing on other nodes. */
void api_image_tagged(const struct agent_api *a, const char *name, bool written);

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
/** container_view_each() - all that have been made, the oldest first among their kind. */
void container_view_each(const struct agent_api *n,
                         void (*visit)(void *arg, const struct container_view *b), void *arg);
/** container_view_standalone() - the same for one alone, by its whole id. Return: false: it is none that people run
 * by hand. */
bool container_view_standalone(const struct agent_api *n, const char *id,
                               void (*visit)(void *arg, const struct container_view *b), void *arg);

/* ---- inspect.c: containers as docker ps and docker inspect show them ---- */

/** api_container_list() - Return: a new array, as of GET /containers/json, unfiltered but for @all. */
json_t *api_container_list(const struct agent_api *a, bool all);
/** api_container_inspect() - @name: ID, unique ID prefix or name. Return: 0 and a new object;
 * SW_E_NOT_FOUND. */
int api_container_inspect(const struct agent_api *a, const char *name, json_t **out,
                          struct sw_err *err);
struct container_ref { /* one container by id, unique prefix or name */
    char id[CONTAINER_ID_CHARS + 1];
    char name[300];
    char bundle[512];
    struct container *container; /* borrowed until the loop's next turn; NULL: it has ended */
    bool tty;
    bool standalone; /* run by hand; else a task's */
};
int api_container_find(const struct agent_api *n, const char *name, struct container_ref *out,
                       struct sw_err *err);

/* ---- build_cache.c ---- */

/** api_build_cache_list() - list the build cache as in GET /system/df. @done: called once, later; it owns
 * @list. Return: 0; < 0: @done is not called. */
int api_build_cache_list(const struct agent_api *a, void (*done)(void *arg, json_t *list),
                         void *arg, struct sw_err *err);

/* ---- overlay.c ---- */

/** api_overlay_list() - Return: a new array of the overlay networks in use here, as in GET /networks. */
json_t *api_overlay_list(const struct agent_api *a);
/** api_overlay_add_members() - add this node's containers on @network, and the peer nodes, to the
 * manager's response to GET /networks/{id}. */
void api_overlay_add_members(const struct agent_api *a, json_t *network);

#endif
