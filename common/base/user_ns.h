/* SPDX-License-Identifier: Apache-2.0
 * user_ns.h - whether the node itself runs in a user namespace, as in an unprivileged LXC container.
 *
 * Root in such a namespace cannot create device nodes, use trusted.* attributes or load eBPF
 * programs, and has only the IDs that are mapped. For the user namespaces that swarmd creates for
 * containers, see agent/sandbox/core/userns.h. Source: user_namespaces(7). */
#ifndef SWARM_COMMON_BASE_USER_NS_H
#define SWARM_COMMON_BASE_USER_NS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

/** sw_user_ns_detect() - examine /proc. Call it in main(), before threads start and before the
 * process confines itself. Without it, the other functions assume the initial namespace. */
void sw_user_ns_detect(void);

/** sw_in_user_ns() - whether the program was started outside the initial user namespace. */
bool sw_in_user_ns(void);

/** sw_overlay_opaque_xattr() - the static name of the attribute that marks a directory as opaque
 * in the overlayfs mounts of this node. */
const char *sw_overlay_opaque_xattr(void);

/** sw_node_memory_bytes() - the size of the node's memory. In a user namespace it is read from
 * /proc/meminfo, where LXCFS shows the container's limit; sysinfo(2) reports the host's. */
uint64_t sw_node_memory_bytes(void);

/* Operations that a user namespace restricts. */
enum sw_user_ns_op {
    SW_USER_NS_SET_ID, /* chown(2), setuid(2) and their relatives */
    SW_USER_NS_MKNOD,
    SW_USER_NS_XATTR,
    SW_USER_NS_MOUNT,
    SW_USER_NS_RLIMIT,
    SW_USER_NS_OOM_SCORE,
};

/** sw_user_ns_hint() - the reason and the remedy to append to a message after @op has failed with
 * the positive @errnum. Return: static text; "" unless a user namespace causes that error. */
const char *sw_user_ns_hint(enum sw_user_ns_op op, int errnum);

/** sw_user_ns_explain() - append that hint to @err, whose code is -errno. Return: the code. */
[[nodiscard]] int sw_user_ns_explain(enum sw_user_ns_op op, struct sw_err *err);

#endif
