/* SPDX-License-Identifier: Apache-2.0
 * api_priv.h - declarations shared by the files of agent/api. Each file that implements routes
 * exports them as one struct api_table. */
#ifndef SWARM_AGENT_API_API_PRIV_H
#define SWARM_AGENT_API_API_PRIV_H

#include "agent/api/api.h"
#include "agent/cluster/worker/worker.h"
#include "agent/image/image.h"
#include "agent/sandbox/container.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/http/proxy.h"
#include "common/io/size.h"

struct event_attribute;

/** api_reported_version() - the version for Docker's clients; borrowed from @a. */
const char *api_reported_version(const struct agent_api *a);

/** api_engine_version() - the version to tell the sender of @req; borrowed from @a. The program
 * "swarm" always gets the real one, from which it chooses what to install on other nodes. */
const char *api_engine_version(const struct agent_api *a, const struct http_request *req);

struct api_table {
    const struct http_route *routes;
    size_t n;
};
extern const struct api_table api_system, api_images, api_transfer, api_registry, api_search,
    api_distribution, api_build, api_build_cache, api_containers, api_lifecycle,
    api_container_prune, api_commit, api_logs_stats, api_attach, api_archive, api_top_resize,
    api_execs, api_services, api_swarm, api_networks, api_network_connect, api_network_prune,
    api_volumes, api_system_df, api_events, api_audit, api_plugins, api_one_off, api_port_forward,
    api_absent;

/** api_table_find() - the row of @table with exactly this @method and @pattern, which must exist. */
const struct http_route *api_table_find(const struct api_table *table, const char *method,
                                        const char *pattern);

/** api_reply_ok(), api_reply_no_content() - callbacks of an operation that finish the request @req
 * with @err, or if that is NULL with an empty response of status 200 or 204. */
void api_reply_ok(void *req, const struct sw_err *err);
void api_reply_no_content(void *req, const struct sw_err *err);

SW_DEFINE_CLEANUP(docker_filters_free, struct docker_filters *);
/** api_has_filter() - whether the filter @key has a value. */
bool api_has_filter(const struct docker_filters *f, const char *key);
/** api_prunes_labels() - whether the filters "label" and "label!" of a prune select an object.
 * @lookup, @labels: as for docker_filters_labels(). */
bool api_prunes_labels(const struct docker_filters *f,
                       const char *(*lookup)(const void *labels, const char *name),
                       const void *labels);

/** api_audit_watch() - log the requests of @a->router and @a->task_router, if there is @a->audit. */
void api_audit_watch(struct agent_api *a);

/** api_hold_replies_until_synced() - make @a->router delay the reply to a change of a container or
 * volume until the change is on disk. */
void api_hold_replies_until_synced(struct agent_api *a);

/** api_proxy() - an http_handler that forwards the request to the manager on this node, or refuses
 * it with Docker's message if there is none. */
void api_proxy(struct http_request *req, void *arg);
/** api_has_manager() - whether this node has a manager that requests can be forwarded to. */
bool api_has_manager(const struct agent_api *a);
/** api_manager() - get the address of this node's manager. Calls made with @out wait for a manager
 * that is still starting. Return: false with SW_E_UNAVAILABLE in @err if there is none or it is
 * locked. */
bool api_manager(const struct agent_api *a, struct http_daemon *out, struct sw_err *err);

/** api_stream_log() - answer a request for logs from the sandbox in @bundle. @attributes is what
 * "details" adds to each line; it is copied and may be NULL. */
void api_stream_log(struct http_request *req, const struct agent_api *a, const char *bundle,
                    bool tty, const char *attributes);

/** api_pull() - handle POST /images/create when it pulls from a registry. */
void api_pull(struct http_request *req, const struct agent_api *a);
/** api_images_usage() - list all images as in GET /images/json, with their shared size and the
 * number of containers that use each. Return: a new array. */
json_t *api_images_usage(const struct agent_api *a, const struct http_request *req);
/* ---- sizes.c ---- */
/** api_sizes_start() - measure the writable layer of each of @containers (from
 * api_container_list()). The callback is that of sw_sizes_start(). */
void api_sizes_start(struct sw_sizes **out, const struct agent_api *a, const json_t *containers,
                     void (*done)(void *arg, const uint64_t *bytes), void *arg);
/** api_sizes_put() - set SizeRw and SizeRootFs of each container from the measured @bytes. */
void api_sizes_put(const struct agent_api *a, json_t *containers, const uint64_t *bytes);
/** api_reply_sized() - reply 200 with @answer (owned), which is one container or a list. With
 * size=1 in the query, the sizes are measured and added first. */
void api_reply_sized(struct http_request *req, const struct agent_api *a, json_t *answer);

/** api_anonymous_volumes_each() - visit the anonymous volumes until @visit returns false. @volume
 * is as in GET /volumes and @user is the ID of a container that mounts it; both are borrowed for
 * the call. Return: 0; -ENOMEM, before the first visit. */
[[nodiscard]] int api_anonymous_volumes_each(const struct agent_api *a,
                                             bool (*visit)(void *arg, const json_t *volume,
                                                           const char *user),
                                             void *arg, struct sw_err *err);

struct api_event_source {
    struct uv_loop_s *loop;
    struct event_log *log;   /* borrowed; freeing it cuts the response off */
    void (*done)(void *arg); /* called once, just before the request is finished; may be NULL */
    void *arg;
    int64_t listed_ns; /* when the client has listed the containers, or 0 */
};
/** api_events_note_listing() - remember that the client of @req lists the containers now. */
void api_events_note_listing(struct agent_api *a, const struct http_request *req);
/** api_events_serve() - answer GET /events from @source, which is copied, and finish @req. */
void api_events_serve(struct http_request *req, const struct api_event_source *source);

/** api_container_event() - emit an event for the container @id, if it still exists. */
void api_container_event(const struct agent_api *a, const char *id, const char *action,
                         const struct event_attribute *more, size_t n);

/** api_terminal_size() - parse the query parameters h and w of a resize request. Return: 0;
 * SW_E_INVALID. */
[[nodiscard]] int api_terminal_size(const struct http_request *req, unsigned *rows, unsigned *cols,
                                    struct sw_err *err);

/* ---- exec.c: the table of exec instances ---- */

struct execs; /* opaque */
/** execs_new() - @a: borrowed, not used before the first request. Release with execs_free(). */
struct execs *execs_new(const struct agent_api *a);
void execs_free(struct execs *all);
/** execs_of() - Return: a new array of the IDs of a container's running execs, or JSON null if
 * there are none. */
json_t *execs_of(const struct execs *all, const char *container_id);
/** execs_container() - Return: the ID of the container of the exec instance @id, borrowed; NULL if
 * there is no such instance on this node. */
const char *execs_container(const struct execs *all, const char *id);
/** execs_task_of_id() - get the task's ID from the ID of an exec instance in a task's container. Any
 * other exec ID gives the ID of no task. Return: false if @id is not an exec ID. */
bool execs_task_of_id(const char *id, char out[SW_ID_CHARS + 1]);

/** api_task_of_name() - get the task's ID from the name of its container, "SERVICE.SLOT.ID". Return:
 * false if @name does not end with a dot and an ID. */
bool api_task_of_name(const char *name, struct sw_id *out);

struct api_import_query {
    struct image_ref ref;
    const char *changes[128];
};
/** api_import_query_read() - set the name and the changes in @what from the parameters of an import
 * or a commit. @what then borrows from @q and @req. */
[[nodiscard]] int api_import_query_read(struct api_import_query *q, const struct http_request *req,
                                        struct image_import *what, struct sw_err *err);

/**
 * api_image_tagged() - record that a user has assigned the image name @name on this node, even if
 * the image already had it. Does nothing unless this node is a manager.
 * @written: the image store has already reported the change, so the node's description is sent
 *           again
 */
void api_image_tagged(const struct agent_api *a, const char *name, bool written);

/* ---- view.c ---- */

/* A container as clients see it. The struct and @bundle are borrowed for the call; the other
 * pointers are valid until the container or its task changes. */
struct container_view {
    const Swarm__V1__ContainerConfig *spec;
    bool standalone; /* false: it belongs to a task */
    const char *name, *container_id, *image_id, *bundle;
    const char *state;       /* "created", "running", "paused", "restarting", "exited" */
    bool running;            /* also true while it is paused */
    bool paused, restarting; /* restarting: the node is about to restart it */
    unsigned restarts;       /* restarts made by this node */
    int exit_code;           /* of the last exit */
    const char *error;       /* why it failed to start, or the task's error; "" if none */
    bool oom_killed;
    struct container *container; /* NULL if it has no sandbox, or no longer */
    int64_t created_ns, started_ns, finished_ns;
    /* "starting", "healthy" or "unhealthy", also after the exit; NULL without a health check */
    const char *health;
    unsigned health_failures;       /* consecutive failed probes */
    const struct ctr_probe *probes; /* the most recent probes, oldest first */
    size_t n_probes;
    Swarm__V1__PortConfig *const *asked; /* ports to publish, including ingress ports */
    size_t n_asked;
    Swarm__V1__PortConfig *const *ports; /* host ports that were actually bound */
    size_t n_ports;
};
/** container_view_each() - visit every created container: those of tasks, then the standalone ones,
 * each oldest first. */
void container_view_each(const struct agent_api *n,
                         void (*visit)(void *arg, const struct container_view *b), void *arg);
/** container_view_standalone() - visit the standalone container with the full ID @id. Return: false
 * if there is none. */
bool container_view_standalone(const struct agent_api *n, const char *id,
                               void (*visit)(void *arg, const struct container_view *b), void *arg);

/* ---- list.c ---- */

/* @summary is as in GET /containers/json; borrowed, but it may be modified or referenced. The
 * function must not change any container. Return: false to stop. */
typedef bool api_summary_visit(void *arg, json_t *summary);
/** api_container_each() - visit the containers, newest first. Stopped containers are included only
 * with @all; no other filter is applied. Return: 0; -ENOMEM, possibly after some visits. */
[[nodiscard]] int api_container_each(const struct agent_api *a, bool all, api_summary_visit *visit,
                                     void *arg, struct sw_err *err);
/** api_container_list() - Return: a new array of the same summaries; NULL if out of memory. */
json_t *api_container_list(const struct agent_api *a, bool all);

/* ---- inspect.c ---- */

/** api_container_inspect() - @name: ID, unique ID prefix or name. Return: 0 and a new object;
 * SW_E_NOT_FOUND; SW_E_INVALID for an ambiguous prefix; -ENOMEM. */
[[nodiscard]] int api_container_inspect(const struct agent_api *a, const char *name, json_t **out,
                                        struct sw_err *err);
struct container_ref { /* the result of api_container_find() */
    char id[CONTAINER_ID_CHARS + 1];
    char name[300];
    char bundle[512];
    struct container *container; /* borrowed until the next loop iteration; NULL if not running */
    int64_t created_ns;
    bool tty;
    bool standalone; /* false: it belongs to a task */
};
/** api_container_find() - look up a container. @name and errors: see api_container_inspect(). */
[[nodiscard]] int api_container_find(const struct agent_api *n, const char *name,
                                     struct container_ref *out, struct sw_err *err);

/** api_container_by_kept_hostname() - whether the client of @req means by @name the running task that has kept this host
 * name. @id is then set to its container (kept_hostname.c). */
bool api_container_by_kept_hostname(const struct agent_api *a, const struct http_request *req,
                                    const char *name, char id[CONTAINER_ID_CHARS + 1]);

/** api_standalone_find() - the same for a standalone container. Return: NULL with @err, which is
 * SW_E_CONFLICT for the container of a task. */
struct standalone *api_standalone_find(const struct agent_api *n, const char *name,
                                       struct sw_err *err);

/** network_link_remove() - remove the link @path, such as "web/db" for the alias db in the container
 * web, and reply to @req, at once or later. @path is borrowed for the call. */
void network_link_remove(struct http_request *req, const struct agent_api *n, const char *path);

/* ---- build_cache.c ---- */

/** api_build_cache_list() - list the build cache as in GET /system/df. @done: called once, later; it owns
 * @list. Return: 0; < 0: @done is not called. */
[[nodiscard]] int api_build_cache_list(const struct agent_api *a,
                                       void (*done)(void *arg, json_t *list), void *arg,
                                       struct sw_err *err);

/* ---- overlay.c ---- */

/** api_overlay_list() - Return: a new array of the overlay networks in use here, as in GET /networks. */
json_t *api_overlay_list(const struct agent_api *a);
/** api_overlay_add_members() - add this node's containers on @network, and the peer nodes, to the
 * manager's response to GET /networks/{id}. */
void api_overlay_add_members(const struct agent_api *a, json_t *network);

#endif
