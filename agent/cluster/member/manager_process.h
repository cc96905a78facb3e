/* SPDX-License-Identifier: Apache-2.0
 * manager_process.h - start and supervise the local swarm-manager process.
 *
 *   start: connect to its control socket -> (no listener: spawn it, connect again)
 *          -> get its status -> (locked: wait for the key) -> (not set up: send the setup) -> done
 *
 * The process has its own session and outlives swarmd; the next swarmd finds it by its control
 * socket. While it is wanted, it is restarted after an exit. It is also restarted if it fails to
 * open its state, because the cause may be temporary, such as a port in use. A process of an earlier
 * version, or with another log level or visualizer address, is replaced. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MANAGER_PROCESS_H
#define SWARM_AGENT_CLUSTER_MEMBER_MANAGER_PROCESS_H

#include <stdbool.h>

#include "agent/cluster/member/visualizer.h"
#include "common/crypto/identity.h"
#include "common/crypto/token.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/local.pb-c.h"

struct event_swarm;
struct uv_loop_s;
struct manager_process; /* opaque */

struct manager_process_options { /* all borrowed */
    struct uv_loop_s *loop;
    const char *state_dir;   /* the manager uses the subdirectory manager/ */
    const char *run_dir;     /* its sockets are in the subdirectory manager/ */
    const char *libexec_dir; /* contains swarm-manager */
    const char *user;        /* NULL or "": the same user as swarmd */
    const char *log_level;
    const char *visualizer_addr;
    struct visualizer_options visualizer;
    struct event_swarm *events; /* notified when the manager is started or ended; may be NULL */
    struct sw_rpc_method webhook_method; /* served to the manager */
    struct sw_rpc_method acme_method;    /* likewise */
    /** setup_again() - build the setup with which a restarted process opens its existing state. The
     * caller owns @out. */
    int (*setup_again)(void *arg, Swarm__V1__ManagerSetup **out, struct sw_err *err);
    /** identity(), address() - the node's current identity and advertise address; borrowed. */
    const struct sw_identity *(*identity)(void *arg);
    const char *(*address)(void *arg);
    /** on_started() - a process answers for the first time, so it has created its threads. */
    void (*on_started)(void *arg, int pid);
    /** on_open() - the manager reports that it is unlocked. Called again when the unlock key
     * changes. */
    void (*on_open)(void *arg, const Swarm__V1__ManagerLocalStatus *st);
    /** on_key_refused() - the manager rejected the unlock key. */
    void (*on_key_refused)(void *arg, const struct sw_err *err);
    /** on_erase() - the manager's state is about to be removed. */
    void (*on_erase)(void *arg);
    void *arg;
};

/** Called once with the result of a start. @err->code is 0 if the manager is running. */
typedef void manager_process_done(void *arg, const Swarm__V1__ManagerLocalStatus *st,
                                  const struct sw_err *err);

/** manager_process_new() - create the supervisor; no process is started yet. Return: 0; -ENOMEM;
 * the errors of visualizer_setup_new(). */
[[nodiscard]] int manager_process_new(struct manager_process **out,
                                      const struct manager_process_options *o, struct sw_err *err);
/* stop supervising; the process keeps running */
void manager_process_stop(struct manager_process *p);
void manager_process_free(struct manager_process *p); /* after the loop has ended */

/** manager_process_start() - spawn the process or reconnect to it, send it @setup, and call @done.
 * Takes ownership of @setup; if it is NULL, the manager opens its existing state. If @done is
 * NULL, the start is retried until it succeeds. */
void manager_process_start(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                           manager_process_done *done);
/** manager_process_replace() - like manager_process_start(), but kill the current process first.
 * Its state is kept. */
void manager_process_replace(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                             manager_process_done *done);
/** manager_process_end() - kill the process and remove its state once it has exited. A start in the
 * meantime waits for that. @stopped is called once and may be NULL. */
void manager_process_end(struct manager_process *p, void (*stopped)(void *arg));
/** manager_process_end_keeping_state() - the same, but the state stays; @stopped may move it. */
void manager_process_end_keeping_state(struct manager_process *p, void (*stopped)(void *arg));
/** manager_process_set_identity() - send the node's current certificate and the visualizer's
 * options to the process, if it is running. */
void manager_process_set_identity(struct manager_process *p);
/** manager_process_check_address() - the node's address has changed: replace a running process if
 * it still advertises the old one. */
void manager_process_check_address(struct manager_process *p);

/** manager_process_unlock() - try @key (copied) as soon as the process is connected. on_open() or
 * on_key_refused() follows, unless the process never answers. */
void manager_process_unlock(struct manager_process *p, const uint8_t key[SW_UNLOCK_KEY_BYTES]);
bool manager_process_is_locked(const struct manager_process *p);

/** manager_process_conn() - the connection to the control socket, which may not be up yet. Borrowed
 * until control returns to the loop; NULL if there is none. */
struct sw_rpc_conn *manager_process_conn(const struct manager_process *p);
/** manager_process_is_wanted() - true between manager_process_start() and manager_process_end(). */
bool manager_process_is_wanted(const struct manager_process *p);
/** manager_process_spawned_ns() - the monotonic time at which this swarmd last started a process, or 0. */
int64_t manager_process_spawned_ns(const struct manager_process *p);
/** manager_process_trouble() - why the last start failed; the code is 0 if it did not. Borrowed. */
const struct sw_err *manager_process_trouble(const struct manager_process *p);

#endif
