/* SPDX-License-Identifier: Apache-2.0
 * net_watchdog.h - when a swarm-netd that does not answer has to go.
 *
 * A look every NET_WATCHDOG_MS. Looks are counted, not time: between two of them the loop has read
 * whatever answer there was, so that a swarmd that was itself kept from running accuses nobody. */
#ifndef SWARM_AGENT_NET_NET_WATCHDOG_H
#define SWARM_AGENT_NET_NET_WATCHDOG_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define NET_WATCHDOG_MS 500

struct net_watchdog {
    uint64_t asked; /* number of the request that waits; 0: none did */
    unsigned looks; /* that found it waiting, after the first */
};

/**
 * net_watchdog_look() - pure
 * @unanswered: number of the oldest request without an answer, 0: none
 * @state:      of the process, a letter as in proc(5)
 *
 * Return: true when the process hangs: end it.
 */
bool net_watchdog_look(struct net_watchdog *w, uint64_t unanswered, char state);

/** net_watchdog_process_state() - the state letter in /proc/@pid/stat; 'X' if the process is gone. */
char net_watchdog_process_state(pid_t pid);

#endif
