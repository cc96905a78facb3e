/* SPDX-License-Identifier: Apache-2.0
 * api.h - the manager's endpoints of the Engine API, as routes for a router.
 *
 * The same routes serve the manager's Unix socket and requests that followers hand over. Whoever
 * runs the router sees to it that only the leader's handlers run: the others forward (forward.h).
 * One loop thread. */
#ifndef SWARM_MANAGER_API_API_H
#define SWARM_MANAGER_API_API_H

#include <stdbool.h>
#include <stdint.h>

#include "common/crypto/token.h"
#include "common/http/http.h"
#include "common/rpc/rpc.h"
#include "manager/api/control/control.h"
#include "manager/leader/node_request.h"
#include "manager/view/view.h"

struct alerts;
struct Swarm__V1__NodeUsage;
struct problem_monitor;
struct replicator;
struct scheduler;
struct json_t;
struct backups;
struct sw_strs;
struct sw_turn_queue;
struct volume_moves;
struct volume_restores;
struct api; /* opaque */

enum api_lock {
    API_UNLOCKED,
    API_LOCKED,     /* this manager is waiting for the unlock key */
    API_KEY_UNSEEN, /* there is a new unlock key that no user has fetched yet */
};

struct api_options {
    struct uv_loop_s *loop;            /* borrowed */
    struct control *control;           /* borrowed; its view is read */
    struct sw_turn_queue *turns;       /* borrowed for the call, may be NULL; see turn_queue.h */
    struct volume_moves *volume_moves; /* borrowed: the control loop of this manager */
    struct replicator *replicator;     /* likewise */
    const struct node_conns *conns;    /* borrowed */
    bool (*is_leader)(void *arg);
    /** has_leader() - does anybody lead, as far as is known here? */
    bool (*has_leader)(void *arg);
    /** is_loaded() - false while the view is older than what this manager had applied before it was
     * started, or has yet to catch up after a join. If the callback is NULL, it is always loaded. */
    bool (*is_loaded)(void *arg);
    /** leader_conn() - the connection to the leader, borrowed. Return: NULL with @err if there is
     * none now. */
    struct sw_rpc_conn *(*leader_conn)(void *arg, struct sw_err *err);
    /** read_barrier() - consensus_read_barrier(). If this is NULL, is_leader() is trusted. */
    int (*read_barrier)(void *arg, consensus_done_cb *done, void *done_arg, struct sw_err *err);
    /** reachability() - of a Raft member, as the API says it: "reachable": in touch with the
     * leader, and its vote counts; "unknown": it does not vote yet; "unreachable". */
    const char *(*reachability)(void *arg, uint64_t raft_id);
    /** trouble() - a short description of what impairs that manager, or NULL if nothing does. The
     * callback itself may be NULL. */
    const char *(*trouble)(void *arg, uint64_t raft_id);
    uint64_t (*leader)(void *arg);   /* raft id, 0: unknown */
    struct sw_id (*self)(void *arg); /* this node */
    /** images_only_on() - image_copies_only_on() of the dispatcher. May be NULL. */
    bool (*images_only_on)(void *arg, uint64_t node, struct sw_strs *out);
    /** image_is_missing() - image_copies_is_missing() of the dispatcher. May be NULL. */
    bool (*image_is_missing)(void *arg, const char *digest);
    /** image_needs_node() - image_copies_needs_node() of the dispatcher. May be NULL. */
    bool (*image_needs_node)(void *arg, uint64_t service, uint64_t node);
    /** scheduler() - driver_scheduler(). May be NULL. */
    struct scheduler *(*scheduler)(void *arg);
    /** node_usage() - dispatcher_node_usage(). May be NULL. */
    const struct Swarm__V1__NodeUsage *(*node_usage)(void *arg, uint64_t node);
    /** proxy_is_current() - true if @node has acknowledged all HTTPS routes and certificates. */
    bool (*proxy_is_current)(void *arg, uint64_t node);
    /** port_is_suspect() - https_port_is_suspect(). May be NULL. */
    bool (*port_is_suspect)(void *arg, uint64_t service, uint32_t port);
    /** unpublished_images() - image_copies_unpublished() of the dispatcher. */
    struct json_t *(*unpublished_images)(void *arg);
    struct backups *backups;                 /* borrowed */
    struct volume_restores *volume_restores; /* borrowed */
    const struct alerts *alerts;             /* borrowed; may be NULL */
    struct problem_monitor *problems;        /* borrowed */
    /** visualizer_addr() - "host:port" of this manager's visualizer, borrowed; "" if it is off. The
     * callback itself may be NULL. */
    const char *(*visualizer_addr)(void *arg);
    enum api_lock (*lock)(void *arg); /* may be NULL */
    /** unlock_key() - get the latest unlock key for a user, and record that a user now has it. The
     * result is "" without autolock. With @in_force, get the key that a user fetched earlier
     * instead. */
    int (*unlock_key)(void *arg, bool in_force, char out[SW_UNLOCK_KEY_CHARS + 1],
                      struct sw_err *err);
    void *arg;
    unsigned list_stall_ms; /* 0 for API_LIST_STALL_MS */
};

/** api_read_swarm() - apply the "Spec" of POST /swarm/init to @spec.
 * Return: 0; SW_E_INVALID or SW_E_UNSUPPORTED, naming the member; -ENOMEM. */
[[nodiscard]] int api_read_swarm(Swarm__V1__ClusterSpec *spec, const char *json,
                                 struct sw_err *err);

struct api *api_new(const struct api_options *o);
void api_free(struct api *a);
/**
 * api_leader_found() - this manager leads now, or its way to the leader is open
 *
 * Requests that came while there was none wait up to five seconds for this call. Reads that an
 * earlier leader has not answered yet are started again.
 */
void api_leader_found(struct api *a);
/** api_await_state() - call it before answering from this manager's own view.
 * Return: true if the view is loaded. Otherwise @req has been taken over: its handler runs again when
 * it is, or the request is answered with status 503. */
bool api_await_state(struct api *a, struct http_request *req);
/** api_put_off() - @req found no leader, and certainly nothing of it was done: it waits for one. */
void api_put_off(struct api *a, struct http_request *req, const struct sw_err *err);
/** api_stop() - no more waiting: answers those that wait, and fails lists in progress. */
void api_stop(struct api *a);
/** api_on_read_only_stream() - on the leader, serve a stream of METHOD_READ_ONLY_API, which any node
 * may open. Its connection must be closed before api_stop(). */
void api_on_read_only_stream(struct sw_rpc_stream *stream, struct api *a);
/** api_serve_overview() - finish @req, which another router has found to be GET /status or GET /stacks from a user
 * with full access. Its handler may run again. */
void api_serve_overview(struct api *a, struct http_request *req);
/** api_add_routes() - @router keeps pointers into @a. */
[[nodiscard]] int api_add_routes(struct api *a, struct http_router *router, struct sw_err *err);

#endif
