/* SPDX-License-Identifier: Apache-2.0
 * manager_process.h - the process swarm-manager on this node.
 *
 *   start: connect to its control socket -> (nobody there: spawn, connect again)
 *     -> ask its status -> (locked: wait for the key) -> (not set up: hand the setup over) -> done
 *
 * It is no child in the usual sense: its own session, not ended with us, found again by its socket.
 * One that ends by itself while it is wanted is started again, and so is one that could not open
 * what it has: its port may be free later. One loop thread. */
#ifndef SWARM_AGENT_MEMBER_MANAGER_PROCESS_H
#define SWARM_AGENT_MEMBER_MANAGER_PROCESS_H

#include <stdbool.h>

#include "agent/member/page.h"
#include "common/crypto/identity.h"
#include "common/crypto/token.h"
#include "swarm/v1/local.pb-c.h"

struct event_swarm;
struct uv_loop_s;
struct manager_process; /* opaque */

struct manager_process_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;   /* its own is manager/ in it, and so for the next */
    const char *run_dir;     /* its sockets */
    const char *libexec_dir; /* where the program is */
    const char *user;        /* NULL or "": as swarmd itself */
    const char *log_level;
    struct page_options page;
    struct event_swarm *events; /* told when there is one to listen to; NULL: nobody is */
    /** setup_again() - what one needs that ended by itself, to open what it has. @out: returned. */
    int (*setup_again)(void *arg, Swarm__V1__ManagerSetup **out, struct sw_err *err);
    /** identity(), address() - of this node as of now; borrowed. */
    const struct sw_identity *(*identity)(void *arg);
    const char *(*address)(void *arg);
    /** on_started() - it has been spawned. */
    void (*on_started)(void *arg, int pid);
    /** on_open() - it is not locked, or no more; again when the unlock key changes. */
    void (*on_open)(void *arg, const Swarm__V1__ManagerLocalStatus *st);
    /** on_key_refused() - the key that it was given does not unlock it. */
    void (*on_key_refused)(void *arg, const struct sw_err *err);
    /** on_erase() - its state is about to go. */
    void (*on_erase)(void *arg);
    void *arg;
};

/** The outcome of a start, once. @err: code 0 when it runs. */
typedef void manager_process_done(void *arg, const Swarm__V1__ManagerLocalStatus *st,
                                  const struct sw_err *err);

int manager_process_new(struct manager_process **out, const struct manager_process_options *o,
                        struct sw_err *err);
void manager_process_stop(struct manager_process *p); /* look after it no more; it lives on */
void manager_process_free(struct manager_process *p); /* after the loop has ended */

/** manager_process_start() - spawn or find again, hand over @setup (owned), tell @done. Without
 * @done it is tried until it runs. Without @setup it opens what it has. */
void manager_process_start(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                           manager_process_done *done);
/** manager_process_replace() - the same with a new process, whatever the one there does now. */
void manager_process_replace(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                             manager_process_done *done);
/** manager_process_end() - stop it and, when it is gone, remove its state. A start meanwhile waits
 * for that. @stopped: once, may be NULL. */
void manager_process_end(struct manager_process *p, void (*stopped)(void *arg));
/** manager_process_set_identity() - hand over the node's certificate as of now, and the page's
 * options, if it runs. */
void manager_process_set_identity(struct manager_process *p);

/** manager_process_unlock() - try @key (copied) as soon as the process is there. on_open() or
 * on_key_refused() follows, unless it never answers. */
void manager_process_unlock(struct manager_process *p, const uint8_t key[SW_UNLOCK_KEY_BYTES]);
bool manager_process_is_locked(const struct manager_process *p);

/** manager_process_is_wanted() - started, and not ended since. */
bool manager_process_is_wanted(const struct manager_process *p);
/** manager_process_trouble() - why it does not run, as the last attempt told; code 0: none. */
const struct sw_err *manager_process_trouble(const struct manager_process *p);

#endif
