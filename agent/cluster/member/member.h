/* SPDX-License-Identifier: Apache-2.0
 * member.h - this node's membership in a swarm: init, join, leave, unlock and restore.
 *
 * Images, containers and local networks work without a membership. Its states are:
 *
 *   INACTIVE --init, join--> ENTERING --files saved--> IN --leave--> LEAVING --> INACTIVE
 *      ^------ failure: nothing is kept ---/
 *
 * A member stores identity.pb and node.pb. With them a restarted swarmd resumes where it stopped:
 * the containers, their networks and swarm-manager have kept running.
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MEMBER_H
#define SWARM_AGENT_CLUSTER_MEMBER_MEMBER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "agent/cluster/member/visualizer.h"
#include "common/base/err.h"
#include "common/base/id.h"
#include "common/rpc/rpc.h"

struct event_swarm;
struct https_health;
struct image_fetcher;
struct image_store;
struct net;
struct net_data_key;
struct session;
struct software_monitor;
struct uv_loop_s;
struct worker;
struct member; /* opaque */

#define MEMBER_MANAGER_PORT 2377 /* default listen port of managers */
#define MEMBER_PEER_PORT    7946
#define MEMBER_DISK_METHODS 5

enum member_state { MEMBER_INACTIVE, MEMBER_ENTERING, MEMBER_IN, MEMBER_LEAVING, MEMBER_STATES };

struct member_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;       /* contains identity.pb, node.pb and manager/ */
    const char *run_dir;         /* contains manager/ with the manager's sockets */
    const char *libexec_dir;     /* contains swarm-manager */
    const char *manager_user;    /* user of swarm-manager; NULL or "": the same as swarmd */
    const char *visualizer_addr; /* "": disabled */
    struct visualizer_options visualizer;
    const char *metrics_addr; /* NULL or "": disabled */
    const char *policy;       /* path of the node's policy, or NULL */
    const char *log_level;
    const char *hostname;
    const char *const *labels; /* engine labels, "name=value" */
    size_t n_labels;
    int64_t system_memory_bytes; /* memory of the node that tasks cannot reserve */
    struct event_swarm *events;  /* notified when the manager is started or ended; may be NULL */
    struct sw_rpc_method webhook_method; /* served to the local manager and over the session */
    struct sw_rpc_method acme_method;    /* likewise */
    /** on_manager_started() - swarm-manager has created its threads. It outlives swarmd. */
    void (*on_manager_started)(void *arg, int pid);
    void *arg;
};

/* The modules that a member uses; borrowed until member_stop(). */
struct member_proxy {    /* the controller of the HTTPS proxy; see agent/https/proxy/proxy.h */
    struct proxy *proxy; /* may be NULL */
    struct sw_rpc_method method; /* served over the session */
    void (*when_applied)(struct proxy *proxy, void (*done)(void *arg), void *arg);
};

struct member_modules {
    struct image_store *images;
    struct net *net;
    struct worker *worker;
    struct volumes *volumes;
    struct task_mounts *mounts;              /* may be NULL */
    const struct software_monitor *software; /* may be NULL */
    struct member_proxy proxy;
    const struct https_health *https_health;                /* may be NULL */
    struct plugins *plugins;                                /* may be NULL */
    struct sw_rpc_method disk_methods[MEMBER_DISK_METHODS]; /* served over the session */
    struct sw_rpc_method backup_method;                     /* likewise */
    struct sw_rpc_method task_api_method;                   /* likewise */
};

/** member_new() - load the membership files, if there are any. Release @out with member_free().
 *
 * Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int member_new(struct member **out, const struct member_options *o,
                             struct sw_err *err);
/**
 * member_open() - connect the other modules. Call it before the worker adopts existing containers.
 * @wish: address or interface to advertise from now on; if NULL, the address changes only if the
 *        machine has moved (see address_update())
 *
 * Return: 0; -ENOMEM; the errors of visualizer_setup_new().
 */
[[nodiscard]] int member_open(struct member *m, const struct member_modules *modules,
                              const char *wish, struct sw_err *err);
/** member_start() - the existing containers have been adopted: resume the membership, or start an
 * init or join that was waiting. */
void member_start(struct member *m);
/** member_stop() - close the session and all connections. swarm-manager keeps running. */
void member_stop(struct member *m);
void member_free(struct member *m); /* after the loop has ended; NULL is legal */

/* ---- requests ----------------------------------------------------------------------------------
 * One runs at a time, and it succeeds completely or changes nothing. @body is the body of
 * POST /swarm/init or /swarm/join; borrowed. */

/** Called once with the result, possibly before the request function returns, but never after
 * member_stop(). @text is this node's ID; after a leave, a warning for the user or NULL; and NULL
 * after an error. @err is NULL on success. */
typedef void member_answer(void *arg, const char *text, const struct sw_err *err);

void member_init(struct member *m, const json_t *body, member_answer *answer, void *arg);
void member_join(struct member *m, const json_t *body, member_answer *answer, void *arg);
/** member_renew_machine() - this machine is a copy of another one: give it an identity of its own for its next join.
 * Return: 0; SW_E_PRECONDITION in a swarm; SW_E_UNAVAILABLE during another request; -errno. */
[[nodiscard]] int member_renew_machine(struct member *m, struct sw_err *err);

struct member_backup { /* all borrowed for the call */
    const void *file;  /* format: common/crypto/backup.h */
    size_t len;
    const char *key;            /* the backup's key in text form */
    const char *advertise_addr; /* these three are as for init; NULL if not given */
    const char *listen_addr;
    const char *data_path_addr;
    const char
        *backup_id; /* not NULL: create a new cluster from the state of this scheduled backup */
};
/** member_restore() - become the only manager of the swarm that is saved in @b. Blocks while the
 * backup is decrypted and copied. */
void member_restore(struct member *m, const struct member_backup *b, member_answer *answer,
                    void *arg);

/** member_unlock() - unlock the manager with the key @text as the user entered it. The answer has
 * no node ID. Its errors are SW_E_INVALID for a malformed key, SW_E_UNAUTHORIZED for a wrong key,
 * and SW_E_CONFLICT if the swarm is not locked. */
void member_unlock(struct member *m, const char *text, member_answer *answer, void *arg);
/** member_leave() - leave the swarm. A manager needs @force, because its state is erased, or
 * only kept aside if it may be the last copy (left/kept_state.h). */
void member_leave(struct member *m, bool force, member_answer *answer, void *arg);

/* ---- status ---------------------------------------------------------------------------------- */

/* A snapshot of the membership. Strings are borrowed until the next iteration of the loop. */
struct member_facts {
    enum member_state state;
    bool belongs; /* the node is in a swarm, even if it is still starting */
    bool manager; /* it has the manager role */
    bool locked;  /* its manager waits for the unlock key */
    /* It is a worker without a session. The manager addresses that it knows may be outdated. */
    bool stranded;
    bool
        duplicate; /* this machine was refused because another one runs as the node; see @trouble */
    const char *trouble; /* the current error; "" if there is none */
    /* Valid only if @belongs is set: */
    char id[SW_ID_CHARS + 1];
    char host[256]; /* the advertise address */
    const char *const *managers;
    size_t n_managers;
    int64_t cert_not_before_ns, cert_not_after_ns; /* since 1970; 0 while the identity is locked */
    const char *manager_socket; /* the manager's API socket; NULL on a worker or if locked */
    int64_t manager_spawned_ns; /* see manager_process_spawned_ns() */
};
void member_facts(const struct member *m, struct member_facts *out);
/** member_manager_is_expected() - true if the manager, whose socket does not answer, is expected to
 * listen soon. If it failed to start, @err is set to the reason. */
bool member_manager_is_expected(const struct member *m, struct sw_err *err);

/* ---- for the other modules ------------------------------------------------------------------- */

/** member_session() - NULL before member_open() and after member_stop(). */
struct session *member_session(const struct member *m);
/** member_call() - send one RPC to the leader.
 *
 * Return: as session_call(); SW_E_NOT_FOUND if this node is not in a swarm. */
[[nodiscard]] int member_call(struct member *m, const struct sw_rpc_call *call, struct sw_err *err);
/** member_fetcher() - the client that fetches images from other nodes; borrowed. NULL unless the
 * membership is active. */
struct image_fetcher *member_fetcher(const struct member *m);
/** member_serve_volume_copies() - call @on_open when a member opens METHOD_VOLUME_COPY on the node
 * port. Call it before member_start(). */
void member_serve_volume_copies(struct member *m,
                                void (*on_open)(struct sw_rpc_stream *s, void *arg), void *arg);
/** member_dial() - sw_rpc_dial() with this node's identity. Return: as that; SW_E_UNAVAILABLE if the
 * membership is not active. */
[[nodiscard]] int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                              struct sw_err *err);
/** member_describe() - send the managers a new description of this node after a change. */
void member_describe(struct member *m);
/** member_reconnect() - open a new session, in which the leader sends all orders again. */
void member_reconnect(struct member *m);
/** member_data_keys() - sign the new start keys of swarm-netd and send them to the managers. */
void member_data_keys(struct member *m, const struct net_data_key *keys, size_t n);
/** member_announce() - see net_callbacks.announce. */
bool member_announce(struct member *m, uint64_t number, const uint64_t *networks, size_t n);
/** member_epoch_installed() - tell the leader that the data plane has the keys of @epoch. */
void member_epoch_installed(struct member *m, uint64_t epoch);

#endif
