/* SPDX-License-Identifier: Apache-2.0
 * manager_process_priv.h - shared by manager_process.c, manager_spawn.c and manager_unlock.c. */
#ifndef SWARM_AGENT_MEMBER_MANAGER_PROCESS_PRIV_H
#define SWARM_AGENT_MEMBER_MANAGER_PROCESS_PRIV_H

#include <uv.h>

#include "agent/member/manager_process.h"
#include "common/io/helper.h"
#include "common/rpc/rpc.h"

struct manager_unlock {
    bool locked;                      /* as the process said last */
    bool pass_on;                     /* the next process that says so gets @key */
    uint8_t key[SW_UNLOCK_KEY_BYTES]; /* as a user typed it, or the process told it */
    struct sw_rpc_method news;
};

struct manager_process {
    struct manager_process_options o;
    bool wanted;
    struct sw_helper *child; /* NULL: none runs, or an earlier swarmd started it */
    int going;     /* descriptor of one that was told to end, and is waited for; < 0: none */
    bool leaving;  /* that one hands over first, for a newer program */
    bool replaced; /* killed, its state stays: the next one waits until it is gone */
    bool ending;   /* told to end and not gone yet; a start waits for that */
    uint64_t leaving_since_ms; /* loop time */
    struct sw_rpc_conn *conn;
    struct sw_restart retry;
    unsigned tries;
    bool running;          /* its setup is done */
    bool unanswered;       /* its setup was not confirmed: the status tells more */
    struct sw_err trouble; /* why it does not run, as far as the last attempt told */
    Swarm__V1__ManagerSetup *setup;
    Swarm__V1__VisualizerSetup *page;
    manager_process_done *done;
    void (*stopped)(void *arg);
    struct manager_unlock unlock;
};

/* manager_spawn.c */
void manager_paths(const struct manager_process *p, char dir[512], char run[512]);
/** manager_spawn() - start the program as p->child. Return: 0; SW_E_INVALID: no such user; -errno. */
int manager_spawn(struct manager_process *p, void (*on_exit)(void *arg, int64_t status, int signo),
                  struct sw_err *err);

/* manager_unlock.c */
void manager_unlock_init(struct manager_process *p);
/** manager_unlock_heed() - what a status says about the lock. */
void manager_unlock_heed(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st);
/** manager_unlock_try() - it is locked. Return: true: there was a key to hand over, and its status
 * is asked again afterwards. */
bool manager_unlock_try(struct manager_process *p);

#endif
