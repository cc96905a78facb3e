/* SPDX-License-Identifier: Apache-2.0
 * manager_process_priv.h - shared by manager_process.c, manager_spawn.c and manager_unlock.c. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MANAGER_PROCESS_PRIV_H
#define SWARM_AGENT_CLUSTER_MEMBER_MANAGER_PROCESS_PRIV_H

#include <uv.h>

#include "agent/cluster/member/manager_process.h"
#include "common/io/helper.h"
#include "common/rpc/rpc.h"

struct manager_unlock {
    bool locked;                      /* according to the last status of the process */
    bool pass_on;                     /* send @key to the next process that reports being locked */
    uint8_t key[SW_UNLOCK_KEY_BYTES]; /* entered by the user, or reported by the process */
    struct sw_rpc_method news;
};

struct manager_process {
    struct manager_process_options o;
    bool wanted;
    struct sw_helper *child; /* NULL if there is no process, or an earlier swarmd started it */
    int64_t spawned_ns;      /* monotonic */
    int started_pid;         /* as last passed to on_started() */
    int exit_pidfd;          /* pidfd of a signalled process whose exit is awaited; < 0: none */
    bool leaving;            /* that process is outdated and transfers leadership before it exits */
    bool replaced;           /* it was killed, but its state is kept for the next process */
    bool ending;             /* it was killed, and its state is removed when it has exited */
    bool keeps_state;        /* unless this is set */
    uint64_t leaving_since_ms; /* loop time */
    struct sw_rpc_conn *conn;
    struct sw_rpc_method methods[3]; /* what the manager may call on @conn */
    struct sw_restart retry;
    unsigned tries;
    bool running;          /* the setup has completed */
    bool was_running;      /* it had, but the control socket has closed since */
    bool unanswered;       /* the setup or unlock was not confirmed: query the status again */
    struct sw_err trouble; /* why the last start failed */
    Swarm__V1__ManagerSetup *setup;
    Swarm__V1__VisualizerSetup *visualizer;
    manager_process_done *done;
    void (*stopped)(void *arg);
    struct manager_unlock unlock;
};

/* manager_spawn.c */
/** manager_paths() - the manager's state directory and run directory. */
void manager_paths(const struct manager_process *p, char dir[512], char run[512]);
/** manager_spawn() - start the program as p->child.
 *
 * Return: 0; SW_E_INVALID if the configured user does not exist; -errno. */
int manager_spawn(struct manager_process *p, void (*on_exit)(void *arg, int64_t status, int signo),
                  struct sw_err *err);

/* manager_unlock.c */
void manager_unlock_init(struct manager_process *p);
/** manager_unlock_on_status() - record the lock state in @st, and call on_open() if it is unlocked. */
void manager_unlock_on_status(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st);
/** manager_unlock_try() - send the pending unlock key to a locked process, then query its status.
 *
 * Return: false if there is no key to send. */
bool manager_unlock_try(struct manager_process *p);

#endif
