/* SPDX-License-Identifier: Apache-2.0
 * member.h - this node's membership in a swarm.
 *
 * How it works. Images, containers and the local network serve without it. On top of that:
 *
 *   ALONE --init or join ordered--> ENTERING --identity kept--> IN --left--> LEAVING --> ALONE
 *     ^---------- failed: nothing is kept -----/
 *
 * A member keeps identity.pb and node.pb; with them a restarted agent goes on as if nothing had
 * happened: containers, their network and, on managers, swarm-manager have lived on.
 *
 * One loop thread. */
#ifndef SWARM_AGENT_MEMBER_MEMBER_H
#define SWARM_AGENT_MEMBER_MEMBER_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "agent/member/page.h"
#include "common/base/err.h"
#include "common/base/id.h"

struct event_swarm;
struct image_fetcher;
struct image_store;
struct net;
struct net_data_key;
struct session;
struct sw_rpc_call;
struct uv_loop_s;
struct worker;
struct member; /* opaque */

#define MEMBER_MANAGER_PORT 2377 /* where managers listen unless told otherwise */
#define MEMBER_PEER_PORT    7946

enum member_state {
    MEMBER_FORCE_NEW_CLUSTER,
    MEMBER_ENTERING,
    MEMBER_IN,
    MEMBER_LEAVING,
    MEMBER_STATES
};

struct member_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;       /* identity.pb, node.pb and manager/ are in it */
    const char *run_dir;         /* manager/ with its sockets */
    const char *libexec_dir;     /* where swarm-manager is */
    const char *manager_user;    /* whom it becomes; NULL or "": stays as swarmd is */
    const char *visualizer_addr; /* "": none */
    struct page_options page;
    const char *log_level;
    const char *hostname;
    const char *const *labels; /* of the engine: "name=value" */
    size_t n_labels;
    struct event_swarm *events; /* told whether there is a manager to listen to; NULL: nobody is */
    /** on_manager_started() - the process swarm-manager, which lives on beside us. */
    void (*on_manager_started)(void *arg, int pid);
    void *arg;
};

/* What a member works with; borrowed until member_stop(). */
struct member_modules {
    struct image_store *images;
    struct net *net;
    struct worker *worker;
    struct volumes *volumes;
};

/** member_new() - read who this node is. Return: 0; SW_E_CORRUPT; -errno. */
int member_new(struct member **out, const struct member_options *o, struct sw_err *err);
/**
 * member_open() - with its modules at hand; before the worker takes over containers of earlier
 * @wish: address or interface to advertise from now on; NULL: as before, or where this machine has
 *        moved to (address_follow())
 */
int member_open(struct member *m, const struct member_modules *modules, const char *wish,
                struct sw_err *err);
/** member_go_on() - the containers of an earlier run are known: take part again, if it is one. */
void member_go_on(struct member *m);
/** member_stop() - end this process' part; the manager lives on. */
void member_stop(struct member *m);
void member_free(struct member *m); /* after the loop has ended; NULL is legal */

/* ---- orders ------------------------------------------------------------------------------------
 * One at a time, all or nothing. @body: as of POST /swarm/init and /swarm/join; borrowed. */

/** The outcome, once, maybe inside the call. @node_id: of this node, NULL when it has left; @err:
 * NULL when all went well. Not called after member_stop(). */
typedef void member_answer(void *arg, const char *node_id, const struct sw_err *err);

void member_init(struct member *m, const json_t *body, member_answer *answer, void *arg);
void member_join(struct member *m, const json_t *body, member_answer *answer, void *arg);

struct member_backup { /* all borrowed for the call */
    const void *file;  /* common/crypto/backup.h */
    size_t len;
    const char *key;            /* as text */
    const char *advertise_addr; /* these three as for init; NULL: not given */
    const char *listen_addr;
    const char *data_path_addr;
};
/** member_restore() - become the only manager of the swarm in @b. Blocks while @b is read. */
void member_restore(struct member *m, const struct member_backup *b, member_answer *answer,
                    void *arg);

/** member_unlock() - @text: the unlock key as typed. The answer has no node id. Errors:
 * SW_E_INVALID no key; SW_E_UNAUTHORIZED not this one; SW_E_CONFLICT not locked. */
void member_unlock(struct member *m, const char *text, member_answer *answer, void *arg);
/** member_leave() - @force: also when that costs the swarm a manager, or its state. */
void member_leave(struct member *m, bool force, member_answer *answer, void *arg);

/* ---- how it is ------------------------------------------------------------------------------- */

/* Strings are borrowed until the loop's next turn. */
struct member_facts {
    enum member_state state;
    bool belongs; /* it is part of a swarm, also while it is still starting as such */
    bool manager; /* and a manager belongs here */
    bool locked;  /* which waits for the unlock key */
    /* A worker without a session: it may look for managers where none is now. */
    bool stranded;
    const char *trouble; /* "": none */
    /* Those of a node that belongs: */
    char id[SW_ID_CHARS + 1];
    char host[256]; /* the address it advertises */
    const char *const *managers;
    size_t n_managers;
    const char *manager_socket; /* of the manager's API; NULL: none belongs here, or it is locked */
};
void member_facts(const struct member *m, struct member_facts *out);
/** member_manager_is_expected() - it does not listen: will it soon? Return: false; @err may say why
 * not. */
bool member_manager_is_expected(const struct member *m, struct sw_err *err);

/* ---- for the modules beside it --------------------------------------------------------------- */

/** member_session() - NULL before member_open() and after member_stop(). */
struct session *member_session(const struct member *m);
/** member_call() - one call of the leader. Return: as session_call(); SW_E_NOT_FOUND: this node is
 * in no swarm. */
int member_call(struct member *m, const struct sw_rpc_call *call, struct sw_err *err);
/** member_fetcher() - images of other nodes; NULL: takes no part in a swarm now. */
struct image_fetcher *member_fetcher(const struct member *m);
/** member_describe() - something about this node has changed: tell the managers. */
void member_describe(struct member *m);
/** member_data_keys() - swarm-netd made new start keys: sign them, tell the managers. */
void member_data_keys(struct member *m, const struct net_data_key *keys, size_t n);
/** member_epoch_installed() - net_callbacks.on_epoch_installed */
void member_epoch_installed(struct member *m, uint64_t epoch);

#endif
