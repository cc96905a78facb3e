/* SPDX-License-Identifier: Apache-2.0
 * member_priv.h - shared by the files of agent/member. Each uses only what stands below it:
 *
 *   member.c                          built, opened, ended
 *   restore.c                         init, from a backup
 *   init_join.c  leave.c  lock.c          orders
 *   force_new_cluster.c  bootstrap.c  withdraw.c  parts of them
 *   active.c                            as a member: session, peers
 *   renew.c  peers.c                  certificate; who is heard
 *   promote.c                         this node's manager
 *   describe.c  request.c
 *
 * The other files know nothing of struct member. */
#ifndef SWARM_AGENT_MEMBER_MEMBER_PRIV_H
#define SWARM_AGENT_MEMBER_MEMBER_PRIV_H

#include <uv.h>

#include "agent/image/peer/peer.h"
#include "agent/member/ask.h"
#include "agent/member/files.h"
#include "agent/member/join.h"
#include "agent/member/manager_process.h"
#include "agent/member/member.h"
#include "agent/net/net.h"
#include "agent/session/session.h"
#include "agent/worker/worker.h"
#include "common/crypto/identity.h"
#include "common/io/timer.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/local.pb-c.h"

/* The order under way: init, join or leave. */
struct member_request {
    member_answer *answer; /* NULL: nobody waits */
    void *answer_arg;
    struct sw_timer limit;
    /* What comes next when its limit has passed, or a session is up before. NULL: the answer is
     * this node's id, if it is a member by then. */
    void (*late)(struct member *m);
    void (*up)(struct member *m);
    /* Set while it waits for the worker. */
    int (*begin)(struct member *m, const json_t *body, struct sw_err *err);
    json_t *body;

    struct join *join;
    Swarm__V1__JoinRequest *request; /* description and availability */
    Swarm__V1__NodeFile *entering;
    char **remotes;
    size_t n_remotes, next_remote;
    char *token;
    bool vouches; /* the remotes are managers of this swarm, says the user */

    struct sw_err why; /* it is refused, while the withdrawal is under way */
    struct ask *withdrawal;
    void (*withdrawn)(struct member *m);
};

struct member {
    struct member_options o;
    struct member_modules with;
    char manager_socket[600];
    enum member_state state;
    struct sw_err trouble; /* why the membership is in trouble */
    bool stopping;
    bool worker_ready;
    bool seal_unsaved; /* files' seal has changed, identity.pb not yet */

    struct member_files files;
    struct sw_identity *identity; /* NULL: alone, or sealed */
    Swarm__V1__NodeFile *node;    /* NULL: alone */
    struct manager_process *manager;
    struct sw_timer rejoin; /* its manager could not be started: again */

    struct session *session;
    struct sw_rpc_method session_methods[1];
    bool networks_complete; /* the next message of the session lists every network */
    struct image_fetcher *fetcher;
    struct sw_rpc_server *peers; /* 7946 */
    struct sw_rpc_method peer_methods[IMAGE_PEER_METHODS + 1];
    Swarm__V1__NodeList *node_list; /* NULL: not told since this process began */
    bool rosterless;                /* the leader is of a build that tells none */
    struct sw_timer resume;         /* member_active_resume() failed: again */
    struct sw_timer describe;       /* it looks at itself from time to time */

    struct sw_timer renew;
    int64_t renew_at_ns; /* wall clock: its certificate is due */
    bool renewing;
    bool renew_pauses;         /* the last answer was of no use: not again before the timer */
    bool keeps_keys;           /* new ones could not be saved: the next try is with the old */
    struct sw_identity *fresh; /* the keys that a certificate is asked for */
    struct ask *renewal;       /* without a session */

    struct member_request member_request;
    struct restore *restore; /* NULL: the order is none */
};

/* ---- request.c: one at a time ---- */

/** member_request_take() - @answer is owed from now on. Its limit does not run yet. */
int member_request_take(struct member *m, member_answer *answer, void *arg, struct sw_err *err);
/** member_request_wait() - @answer gets this node's id as soon as it has a session, or after a while
 * without. Return: 0, < 0: it is the caller's still. */
int member_request_wait(struct member *m, member_answer *answer, void *arg, struct sw_err *err);
/** member_request_continue() - it is a member now: the answer waits for the first session, so that `node ls` is
 * right. */
void member_request_continue(struct member *m);
void member_request_session_up(struct member *m);
/** member_request_end() - forget it, then answer as of member_answer. */
void member_request_end(struct member *m, const char *node_id, const struct sw_err *err);
void member_request_clear(struct member *m); /* without an answer */

/* ---- describe.c ---- */

/** describe_node() - session_options.describe; @arg: the member. */
Swarm__V1__NodeDescription *describe_node(void *arg);

/* ---- promote.c: this node's manager ---- */

int promote_setup(struct member *m, Swarm__V1__ManagerSetup__Mode mode,
                  Swarm__V1__ManagerSetup **out, struct sw_err *err);
/** promote_follow() - what the certificate says this node must be: start or end its manager. */
void promote_follow(struct member *m);
/** promote_again() - this node must have a manager: start it, join if it never did. */
void promote_again(void *arg);

/* ---- renew.c: the node's certificate ---- */

void renew_set_identity(struct member *m, struct sw_identity *id);
/** renew_in_time() - from now on, and at once when it is not valid now. */
void renew_in_time(struct member *m);
void renew_look(void *arg); /* callback of member.renew */
void renew_now(struct member *m);
void renew_stop(struct member *m);
/** renew_take_roots() - trust what the leader says, as far as it follows from what is trusted. */
void renew_take_roots(struct member *m, const Swarm__V1__SessionInfo *i);
/** renew_sign_data_key() - into the room that @key has; @arg: the member. Return: 0, -ENOMEM. */
int renew_sign_data_key(void *arg, Swarm__V1__NodeDataKey *key);

/* ---- peers.c: which other nodes are heard ---- */

/** peers_take() - @node_list: copied; NULL: the leader tells none. Who is not on it is cut off. */
void peers_take(struct member *m, const Swarm__V1__NodeList *node_list);
void peers_forget(struct member *m);
/** peers_verify() - sw_rpc_listen.verify of port 7946; @arg: the member. */
int peers_verify(struct sw_rpc_peer *peer, void *arg, struct sw_err *err);
/** peers_verify_manager() - session_options.verify. */
int peers_verify_manager(void *arg, const struct sw_rpc_peer *peer, struct sw_err *err);

/* ---- active.c: as a member ---- */

int member_active_new_session(struct member *m, struct sw_err *err);
int member_active_begin(struct member *m, struct sw_err *err);
/** member_active_resume() - after a restart; tries until it succeeds or the node leaves. */
void member_active_resume(void *arg);
/** member_active_listen() - the part of it that others can be in the way of. */
int member_active_listen(struct member *m, struct sw_err *err);
/** member_active_configure_net() - who we are; before containers of an earlier run are taken over. */
int member_active_configure_net(struct member *m, struct sw_err *err);
void member_active_end(struct member *m);
bool member_active_belongs(const struct member *m);     /* member_facts.belongs */
bool member_active_is_stranded(const struct member *m); /* member_facts.stranded */
/** member_active_node_id() - of a node that belongs, also while its identity is sealed. */
const struct sw_id *member_active_node_id(const struct member *m);

/* ---- bootstrap.c: the first node ---- */

int bootstrap_availability(const json_t *body, Swarm__V1__NodeAvailability *out,
                           struct sw_err *err);
/** bootstrap_cluster() - a new root; this node certifies itself, as the first of its cluster. */
int bootstrap_cluster(struct member *m, const json_t *body, struct sw_root_key *root,
                      struct sw_err *err);
int bootstrap_fill(struct member *m, const json_t *body, const struct sw_root_key *root,
                   Swarm__V1__Bootstrap *b, struct sw_err *err);

/* ---- withdraw.c ---- */

/** withdraw() - this node was admitted and can't go on: take its record back from the cluster.
 * Takes
 * @m's identity and managers as they are. @done: once, later or at once, whatever came of it. */
void withdraw(struct member *m, void (*done)(struct member *m));
void withdraw_cancel(struct member *m); /* @done is not called; also when there is none */

/* ---- force_new_cluster.c: a swarm that lost most of its managers ---- */

/** force_new_cluster_start() - `swarm init --force-new-cluster` on a node that belongs to one. */
void force_new_cluster_start(struct member *m, const json_t *body, member_answer *answer,
                             void *arg);

/* ---- lock.c: autolock ---- */

bool lock_is_closed(const struct member *m); /* member_facts.locked */
/** lock_is_certain() - it is closed, and not just until a manager that lived on has answered. */
bool lock_is_certain(const struct member *m);
/** lock_save() - seal or unseal identity.pb, and replace exposed keys, if that is due. */
void lock_save(struct member *m);
/* For manager_process_options; @arg: the member. */
void lock_on_open(void *arg, const Swarm__V1__ManagerLocalStatus *st);
void lock_on_erase(void *arg);
void lock_answer(void *arg, const struct sw_err *err);

/* ---- init_join.c ---- */

/** enter_check() - Return: 0; SW_E_UNAVAILABLE: it is in a swarm, or on its way in or out. */
int enter_check(const struct member *m, struct sw_err *err);
/** enter_begin() - take the order. @how: at once, or when containers of an earlier run are known. */
void enter_begin(struct member *m, const json_t *body, member_answer *answer, void *arg,
                 int (*how)(struct member *m, const json_t *body, struct sw_err *err));
/** enter_as_first() - make m->node that of a swarm's only manager, at the addresses in @body. */
int enter_as_first(struct member *m, const json_t *body, struct sw_err *err);
/** enter_start_first() - start that manager; the order ends by itself. @setup: owned. */
void enter_start_first(struct member *m, Swarm__V1__ManagerSetup *setup);
/** enter_ready() - the worker is ready: an order that waited for it goes on. */
void enter_ready(struct member *m);

/* ---- restore.c ---- */

void restore_clear(struct member *m); /* also what a crash has left */

#endif
