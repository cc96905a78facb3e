/* SPDX-License-Identifier: Apache-2.0
 * net_watchdog.h - decides when an unresponsive swarm-netd is killed.
 *
 * swarmd checks every NET_WATCHDOG_MS. The limit is a number of checks rather than a time: the loop
 * reads pending replies between two checks, so a swarmd that was itself suspended does not blame
 * swarm-netd for the delay. */
#ifndef SWARM_AGENT_NET_NET_WATCHDOG_H
#define SWARM_AGENT_NET_NET_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define NET_WATCHDOG_MS 500

struct net_watchdog {
    uint64_t request; /* number of the unanswered request; 0: none */
    unsigned checks;  /* checks since it was first seen unanswered */
};

/**
 * net_watchdog_check() - record one check; does no I/O
 * @unanswered: number of the oldest unanswered request; 0 if there is none
 * @state:      the process state, a letter as in proc(5)
 *
 * Return: true if the process hangs and must be killed.
 */
bool net_watchdog_check(struct net_watchdog *w, uint64_t unanswered, char state);

/** net_watchdog_process_state() - the state letter in /proc/@pid/stat; 'X' if the process is
 * gone. */
char net_watchdog_process_state(pid_t pid);

#endif
