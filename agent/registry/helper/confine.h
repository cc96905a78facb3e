/* SPDX-License-Identifier: Apache-2.0
 * confine.h - what swarm-registry gives up before the first byte goes out. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_CONFINE_H
#define SWARM_AGENT_REGISTRY_HELPER_CONFINE_H

#include <stdint.h>

#define CONFINE_USER 65534 /* nobody, and its group */

/** confine() - user, rights and system calls; for good. Before there are threads. @file_bytes: 0; or
 * for git, which needs calls that nothing else does: the largest file that it may write. Return: 0;
 * < 0: it would have kept some. */
int confine(uint64_t file_bytes);

#endif
