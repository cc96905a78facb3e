/* SPDX-License-Identifier: Apache-2.0
 * software.h - keep the node's record of HAProxy, restic, DRBD and a pending reboot up to date.
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_BASE_SOFTWARE_SOFTWARE_H
#define SWARM_AGENT_BASE_SOFTWARE_SOFTWARE_H

#include <sys/types.h>

#include "swarm/v1/objects.pb-c.h"

struct software_monitor; /* opaque */
struct uv_loop_s;

/* The servers that have other libraries than swarmd; 0 if one does not run. */
struct software_pids {
    pid_t proxy;
    pid_t tls;
};

/**
 * software_monitor_new() - start the first check; release the result with software_monitor_free()
 * @loop:      borrowed
 * @on_change: called after software_monitor_record() has changed, never from inside this call
 * @get_pids:  called before each check, also from inside this call
 */
struct software_monitor *software_monitor_new(struct uv_loop_s *loop, void (*on_change)(void *arg),
                                              struct software_pids (*get_pids)(void *arg),
                                              void *arg);
/** software_monitor_free() - does not wait for a check that is still running. @m may be NULL. */
void software_monitor_free(struct software_monitor *m);
/** software_monitor_record() - Return: borrowed until the loop runs again; NULL until the first check has ended. */
const Swarm__V1__NodeSoftware *software_monitor_record(const struct software_monitor *m);

#endif
