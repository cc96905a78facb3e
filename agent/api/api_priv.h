/* SPDX-License-Identifier: Apache-2.0
 * api_priv.h - shared by the files of agent/api. One table of routes per file. */
#ifndef SWARM_AGENT_API_API_PRIV_H
#define SWARM_AGENT_API_API_PRIV_H

#include "agent/api/api.h"
#include "agent/volume/volume.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/http/proxy.h"
#include "common/io/size.h"

struct agent_api {
    struct uv_loop_s *loop;
    struct image_store *images;
    const struct registry_settings *registry;
    struct volumes *volumes;
    struct net *net; /* NULL: no networks can be made here */
    struct event_log *events;
    const struct agent_api_ops *ops;
    void *arg;
    char *version;
    char *data_dir;
    char id[SW_ID_CHARS + 1];
    struct http_router *router;
    struct execs *execs;
};

struct api_table {
    const struct http_route *routes;
    size_t n;
};
extern const struct api_table api_system, api_images, api_transfer, api_registry, api_search,
    api_distribution, api_containers, api_services, api_swarm, api_networks, api_execs, api_inside,
    api_events, api_volumes, api_usage, api_absent;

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
/** api_volumes_unnamed() - those that go with their containers, as of GET /volumes, each with one that
 * has it, until @visit says false. Borrowed for the call. */
void api_volumes_unnamed(const struct agent_api *a,
                         bool (*visit)(void *arg, const json_t *volume, const char *user),
                         void *arg);

struct node_found;
/** api_container_find() - agent_api_ops.container_find, or that there is none. */
int api_container_find(const struct agent_api *a, const char *name, struct node_found *out,
                       struct sw_err *err);

/** api_container_event() - agent_api_ops.container_event, if there is one. */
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

/** api_image_given() - agent_api_ops.image_given, if this node is a manager. */
void api_image_given(const struct agent_api *a, const char *name, bool written);

#endif
