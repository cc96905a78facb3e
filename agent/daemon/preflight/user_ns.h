/* SPDX-License-Identifier: Apache-2.0
 * user_ns.h - the probes for a node that runs in a user namespace. */
#ifndef SWARM_AGENT_DAEMON_PREFLIGHT_USER_NS_H
#define SWARM_AGENT_DAEMON_PREFLIGHT_USER_NS_H

#include "agent/daemon/preflight/preflight.h"

/** preflight_probe_user_ns() - fill in @out. Call it last in the child that has unshared its
 * namespaces, because it changes the caller's user. syscalls: fork, mount, fsopen, setresuid */
void preflight_probe_user_ns(struct preflight_user_ns *out);

#endif
