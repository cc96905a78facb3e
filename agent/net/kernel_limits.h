/* SPDX-License-Identifier: Apache-2.0
 * kernel_limits.h - raises the sizes of the kernel's neighbor and conntrack tables.
 *
 * Both limits apply to the whole machine, and only the initial network namespace can change them.
 * They are never lowered. The functions read and write a few sysctls and may run on any thread. */
#ifndef SWARM_AGENT_NET_KERNEL_LIMITS_H
#define SWARM_AGENT_NET_KERNEL_LIMITS_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

/* Numbers of entries. They are powers of two, so that they seldom change. */
struct kernel_limits {
    long neighbors;
    long connections;
};

/** kernel_limits_needed() - the limits for a node with @peers other nodes, whose networks have
 * @addrs nodes and endpoints and @services services in total. */
struct kernel_limits kernel_limits_needed(size_t peers, size_t addrs, size_t services);

/**
 * kernel_limits_raise_neighbors() - make room for @entries in the neighbor table
 * @dir:  "/proc/sys"
 * @ipv6: the table of IPv6 instead of that of IPv4
 *
 * Return: 0; SW_E_EXHAUSTED if the limit is too low and cannot be raised. @err then names the
 * sysctl and the value that it needs.
 */
[[nodiscard]] int kernel_limits_raise_neighbors(const char *dir, bool ipv6, long entries,
                                                struct sw_err *err);
/** kernel_limits_raise_conntrack() - the same for the conntrack table. */
[[nodiscard]] int kernel_limits_raise_conntrack(const char *dir, long entries, struct sw_err *err);

#endif
