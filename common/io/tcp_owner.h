/* SPDX-License-Identifier: Apache-2.0
 * tcp_owner.h - who is at the other end of a TCP connection within this machine; see sock_diag(7). */
#ifndef SWARM_COMMON_IO_TCP_OWNER_H
#define SWARM_COMMON_IO_TCP_OWNER_H

#include <stdint.h>
#include <sys/types.h>

struct sw_tcp_owner { /* of the process that created the socket */
    uid_t uid;
    uint64_t cgroup; /* the inode number of its cgroup of version 2; 0 if it is unknown */
};

/**
 * sw_tcp_owner() - the owner of the socket that @fd is connected to, or of @fd if that listens
 *
 * Any thread; does not block. syscalls: socket(AF_NETLINK, NETLINK_SOCK_DIAG)
 * Return: 0; -ENOENT if this network namespace has no such socket, or if the kernel lacks tcp_diag;
 * -ECONNRESET if its process has closed it; -ENOSYS on other systems than Linux; -errno.
 */
[[nodiscard]] int sw_tcp_owner(int fd, struct sw_tcp_owner *out);

#endif
