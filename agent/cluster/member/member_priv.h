/* SPDX-License-Identifier: Apache-2.0
 * member_priv.h - state shared by the files of agent/cluster/member. A file calls only those below it:
 *
 *   member.c                                      start, stop, status
 *   restore.c                                     init from a backup
 *   init_join.c  leave.c  lock.c                  requests
 *   force_new_cluster.c  bootstrap.c  withdraw.c  steps of requests
 *   find_managers.c                               join on a manager without a leader
 *   active.c with duplicate.c                     session and peer port; copied machines
 *   renew.c  peers.c                              certificate renewal; peer authorization
 *   promote.c                                     promotion and demotion
 *   describe.c  request.c                         node description; the pending request
 *
 * The other files do not use struct member. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MEMBER_PRIV_H
#define SWARM_AGENT_CLUSTER_MEMBER_MEMBER_PRIV_H

#include <uv.h>

#include "agent/cluster/member/ask.h"
#include "agent/cluster/member/duplicate.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/join.h"
#include "agent/cluster/member/machine_identity.h"
#include "agent/cluster/member/manager_process.h"
#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/cluster/session/session.h"
#include "agent/cluster/worker/worker.h"
#include "agent/image/peer/peer.h"
#include "agent/net/net.h"
#include "common/crypto/identity.h"
#include "common/io/timer.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/local.pb-c.h"

/* How long a request waits for the adoption of existing containers. */
#define MEMBER_START_WAIT_MS  10000
#define MEMBER_STILL_STARTING "this node is still starting: try again in a moment"

typedef void member_handler(struct member *m, const json_t *body, member_answer *answer, void *arg);

/* The request in progress: init, join, leave, unlock or restore. */
struct member_request {
    member_answer *answer; /* NULL if there is no request */
    void *answer_arg;
    struct sw_timer limit;
    /* Called when @limit expires, or when a session comes up before that. If NULL, the request is
     * answered with the node's ID, provided that the node is a member by then. */
    void (*on_timeout)(struct member *m);
    void (*on_session_up)(struct member *m);
    /* One of these is set while the request waits for the worker to adopt the existing containers:
     * @begin outside a swarm, @deferred in a swarm. */
    int (*begin)(struct member *m, const json_t *body, struct sw_err *err);
    member_handler *deferred;
    json_t *body;

    struct join *join;
    Swarm__V1__JoinRequest *request; /* description and availability */
    Swarm__V1__NodeFile *entering;
    char **remotes;
    size_t n_remotes, next_remote;
    char *token;
    bool trust_remotes;  /* the user named @remotes as managers, so the node list is not checked */
    bool awaits_ingress; /* init: the node's version changes when it gets its ingress address */

    struct sw_timer find_timer; /* see find_managers.c */
    struct sw_rpc_stream *find_call;

    struct sw_err why; /* the error to answer with when the withdrawal has finished */
    struct ask *withdrawal;
    void (*withdrawn)(struct member *m, int status);
};

struct member {
    struct member_options o;
    struct member_modules with;
    char manager_socket[600];
    enum member_state state;
    struct sw_err trouble; /* the current error, shown by "docker info" */
    bool stopping;
    bool worker_ready;
    bool seal_unsaved; /* identity.pb must be rewritten, because autolock has changed */

    /* During a leave that may remove the last copy of the cluster's state; see leave.c. */
    bool keeps_state;
    bool keeps_vote;        /* the leader has not confirmed this manager's removal from Raft */
    bool keeps_files;       /* identity.pb and node.pb could not be linked or renamed */
    struct sw_err kept_err; /* why the state is not in @kept_dir */
    char *kept_dir;         /* NULL if it could not be created */

    struct member_files files;
    struct machine_identity machine;
    struct sw_identity *identity; /* NULL outside a swarm, or while sealed */
    Swarm__V1__NodeFile *node;    /* NULL outside a swarm */
    struct manager_process *manager;
    struct sw_timer rejoin; /* retries a failed start of the manager */

    struct session *session;
    struct sw_rpc_method session_methods[IMAGE_PEER_METHODS + MEMBER_DISK_METHODS + 9];
    struct image_fetcher *fetcher;
    struct sw_rpc_server *peers; /* server on the peer port, 7946 by default */
    struct sw_rpc_method peer_methods[IMAGE_PEER_METHODS + 3];
    struct sw_rpc_method volume_copy_method; /* zero if the node has none */
    struct member_topic topics[SW_TOPICS];
    bool has_topic[SW_TOPICS];
    struct sw_map node_list;      /* NodeListEntry by the hash of its id; see peers.c */
    struct sw_map node_list_copy; /* likewise, while a complete copy is arriving */
    bool node_list_copying;
    struct sw_timer resume;              /* retries member_active_resume() */
    struct address_watch *address_watch; /* see moved.c; NULL unless the state is MEMBER_IN */
    struct sw_timer describe;            /* sends the node's description periodically */

    struct sw_timer renew;
    int64_t renew_at_ns; /* wall clock time at which to renew the certificate */
    bool renewing;
    bool renew_paused; /* the last reply was unusable: wait for the timer before a retry */
    bool keeps_keys;   /* new keys could not be saved: the next renewal reuses the old ones */
    struct sw_identity *fresh; /* new keys for which a certificate has been requested */
    struct ask *renewal;       /* a renewal in progress without a session */

    struct duplicate duplicate;
    struct member_request member_request;
    struct restore *restore; /* NULL unless the request is a restore */
};

/** member_is_duplicate() - true if this machine has been refused; see duplicate.h. */
static inline bool member_is_duplicate(const struct member *m)
{
    return m->node != NULL && m->node->duplicate_of != NULL;
}

/* ---- moved.c: a change of the node's address ---- */

/** moved_watch() - follow changes of the address until moved_unwatch(). Return: 0 or -errno. */
[[nodiscard]] int moved_watch(struct member *m, struct sw_err *err);
void moved_unwatch(struct member *m); /* legal without a watch */

/* ---- topic.c ---- */

/** member_deliver_topics() - pass the desired states in @down to their features. */
void member_deliver_topics(struct member *m, const Swarm__V1__SessionDown *down);
/** member_deliver_volume_moves() - likewise for the topic that has a field of its own. */
void member_deliver_volume_moves(struct member *m, const Swarm__V1__SessionDown *down);
/** member_end_topics() - notify the features that this node belongs to no swarm. */
void member_end_topics(struct member *m);

/* ---- ping.c ---- */

/** ping_on_call() - the handler of METHOD_PING_PEERS; @arg is the member. */
void ping_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/* ---- diagnose.c ---- */

/** diagnose_on_call() - the handler of METHOD_DIAGNOSE; @arg is the member. */
void diagnose_on_call(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg);

/* ---- request.c: the request in progress ---- */

/** member_request_take() - make @answer the pending request, without starting its timeout. */
void member_request_take(struct member *m, member_answer *answer, void *arg);
/** member_request_wait() - like member_request_take(), and answer with the node's ID when a session
 * is up or after a timeout. */
void member_request_wait(struct member *m, member_answer *answer, void *arg);
/** member_request_defer() - for a member of a swarm: if it is still adopting its containers, keep the
 * request and a copy of @body, and pass them to @handler when member_request_resume() is called.
 * After MEMBER_START_WAIT_MS the request fails instead.
 *
 * Return: true if the request has been kept or answered; false if the caller must handle it now. */
bool member_request_defer(struct member *m, member_handler *handler, const json_t *body,
                          member_answer *answer, void *arg);
void member_request_resume(struct member *m); /* legal without a deferred request */
/** member_request_continue() - the node has become a member. Delay the answer until the first
 * session or a timeout, so that a following `node ls` shows the node as ready. */
void member_request_continue(struct member *m);
void member_request_session_up(struct member *m);
void member_request_network_received(struct member *m);
/** member_request_end() - clear the request, then call its member_answer. */
void member_request_end(struct member *m, const char *node_id, const struct sw_err *err);
void member_request_clear(struct member *m); /* does not answer */

/* ---- describe.c ---- */

/** describe_node() - implements session_options.describe; @arg is the member.
 *
 * Return: the description, to be released with pb_free(). */
Swarm__V1__NodeDescription *describe_node(void *arg);

/* ---- promote.c: promotion and demotion ---- */

/** promote_setup() - build the setup message for swarm-manager. Release @out with pb_free(). */
[[nodiscard]] int promote_setup(struct member *m, Swarm__V1__ManagerSetup__Mode mode,
                                Swarm__V1__ManagerSetup **out, struct sw_err *err);
/** promote_apply_role() - start or end the manager according to the role in the certificate. */
void promote_apply_role(struct member *m);
/** promote_retry() - retry a failed start of the manager, which joins Raft if it has not yet. */
void promote_retry(void *arg);

/* ---- renew.c: the node's certificate ---- */

/** renew_set_identity() - replace the node's identity. Takes the reference to @id; may be NULL. */
void renew_set_identity(struct member *m, struct sw_identity *id);
/** renew_schedule() - schedule the renewal; it starts at once if the certificate is not valid
 * now. */
void renew_schedule(struct member *m);
void renew_check(void *arg); /* callback of the timer member.renew */
void renew_now(struct member *m);
void renew_stop(struct member *m);
/** renew_update_roots() - trust the root CAs that the leader sent, if they descend from a root that
 * is already trusted. */
void renew_update_roots(struct member *m, const Swarm__V1__SessionInfo *i);
/** renew_sign_data_key() - sign @key into its signature buffer, which the caller provides. @arg is
 * the member. Return: 0; -ENOMEM. */
[[nodiscard]] int renew_sign_data_key(void *arg, Swarm__V1__NodeDataKey *key);

/* ---- peers.c: authorization of other nodes ---- */

/** peers_on_node_list() - implements table_sink.on_node_list; @arg is the member. @update is borrowed. */
[[nodiscard]] int peers_on_node_list(void *arg, const Swarm__V1__TableUpdate *update);
/** peers_set_revoked() - store the `removed` of @list in node.pb, if they have changed. */
void peers_set_revoked(struct member *m, const Swarm__V1__NodeList *list);
void peers_forget(struct member *m);
/** peers_verify() - implements sw_rpc_listen.verify for the peer port; @arg is the member. */
[[nodiscard]] int peers_verify(struct sw_rpc_peer *peer, void *arg, struct sw_err *err);
/** peers_verify_manager() - implements session_options.verify. */
[[nodiscard]] int peers_verify_manager(void *arg, const struct sw_rpc_peer *peer,
                                       struct sw_err *err);

/* ---- active.c: the node while it is in a swarm ---- */

void member_active_new_session(struct member *m);
/** member_active_begin() - open the peer port, start the session and enter MEMBER_IN. After an
 * error nothing is left running. */
[[nodiscard]] int member_active_begin(struct member *m, struct sw_err *err);
/** member_active_resume() - member_active_begin() after a restart, retried until it succeeds or the
 * node leaves. */
void member_active_resume(void *arg);
/** member_active_listen() - open the peer port, unless it is open. It is a separate step so that a
 * join can fail early if the port is in use. */
[[nodiscard]] int member_active_listen(struct member *m, struct sw_err *err);
/** member_active_configure_net() - give agent/net the node's ID and data path address. It needs
 * them before existing containers are adopted. */
[[nodiscard]] int member_active_configure_net(struct member *m, struct sw_err *err);
void member_active_end(struct member *m);
bool member_active_belongs(const struct member *m);     /* member_facts.belongs */
bool member_active_is_stranded(const struct member *m); /* member_facts.stranded */
/** member_active_node_id() - the ID of a node that is in a swarm, even if its identity is
 * sealed. */
const struct sw_id *member_active_node_id(const struct member *m);

/* ---- bootstrap.c: the first node ---- */

[[nodiscard]] int bootstrap_availability(const json_t *body, Swarm__V1__NodeAvailability *out,
                                         struct sw_err *err);
/** bootstrap_cluster() - create the root CA in @root and issue this node's manager certificate. */
[[nodiscard]] int bootstrap_cluster(struct member *m, const json_t *body, struct sw_root_key *root,
                                    struct sw_err *err);
[[nodiscard]] int bootstrap_fill(struct member *m, const json_t *body,
                                 const struct sw_root_key *root, Swarm__V1__Bootstrap *b,
                                 struct sw_err *err);

/* ---- find_managers.c ---- */

/** find_managers_start() - have the local manager look for the others at the addresses of the pending
 * request. When it has found one, the request's on_timeout is cleared. */
void find_managers_start(struct member *m);

/* ---- withdraw.c ---- */

/** withdraw() - tell the leader after a failed join or during a leave that this node is gone, using the
 * current identity. @done is called once, possibly at once, whether or not that has succeeded.
 * Its @status is 0, SW_E_PRECONDITION if no cluster remains that has this node, or another error. */
void withdraw(struct member *m, void (*done)(struct member *m, int status));
void withdraw_cancel(struct member *m); /* @done is not called; a no-op without a withdrawal */

/* ---- force_new_cluster.c: recovery from lost quorum ---- */

/** force_new_cluster_start() - handle `swarm init --force-new-cluster` on a member. */
void force_new_cluster_start(struct member *m, const json_t *body, member_answer *answer,
                             void *arg);

/* ---- lock.c: autolock ---- */

bool lock_is_locked(const struct member *m); /* member_facts.locked */
/** lock_is_confirmed() - true if the node is known to be locked. lock_is_locked() is also true after
 * a restart of swarmd, until a manager that is still unlocked has sent the identity key. */
bool lock_is_confirmed(const struct member *m);
/** lock_save() - seal or unseal identity.pb if autolock has changed, and replace exposed keys. */
void lock_save(struct member *m);
/* Callbacks for manager_process_options; @arg is the member. */
void lock_on_open(void *arg, const Swarm__V1__ManagerLocalStatus *st);
void lock_on_erase(void *arg);
void lock_answer(void *arg, const struct sw_err *err);

/* ---- init_join.c ---- */

/** enter_check() - Return: 0; SW_E_UNAVAILABLE if the node is in a swarm, joining or leaving. */
[[nodiscard]] int enter_check(const struct member *m, struct sw_err *err);
/** enter_begin() - accept an init, join or restore. @how runs at once, or as soon as the existing
 * containers have been adopted. */
void enter_begin(struct member *m, const json_t *body, member_answer *answer, void *arg,
                 int (*how)(struct member *m, const json_t *body, struct sw_err *err));
/** enter_as_first() - create m->node for a swarm's only manager, with the addresses in @body. */
[[nodiscard]] int enter_as_first(struct member *m, const json_t *body, struct sw_err *err);
/** enter_start_first() - start that manager and complete the request when it runs. Takes ownership
 * of @setup. */
void enter_start_first(struct member *m, Swarm__V1__ManagerSetup *setup);
/** enter_cancel_join() - fail a join that waits for a manager's answer, or for its first session. In the second case the node
 * stays a member. Return: false if there is no such join. */
bool enter_cancel_join(struct member *m);
/** enter_ready() - the worker is ready: run the request that was waiting for it, if any. */
void enter_ready(struct member *m);

/* ---- restore.c ---- */

void restore_clear(struct member *m); /* also removes a copy of a backup left by a crash */

#endif
