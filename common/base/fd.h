/* SPDX-License-Identifier: Apache-2.0
 * fd.h - descriptors: writing all of something, how many there may be, which numbers they have. */
#ifndef SWARM_COMMON_BASE_FD_H
#define SWARM_COMMON_BASE_FD_H

#include <stddef.h>

/** sw_write_all() - write(2) until all of it is written, whatever interrupts it. For descriptors
 * that block. Return: 0 or -errno; part of it may then be written. */
[[nodiscard]] int sw_write_all(int fd, const void *bytes, size_t n);

/** sw_fd_allow() - let this process have @n descriptors, or as many as it may. */
void sw_fd_allow(unsigned n);

/**
 * sw_fd_aside() - give @fd a number of at least 1024
 *
 * For a descriptor that must survive while a child process assigns its low numbers with dup2().
 * @fd: owned; < 0 is passed on
 * Return: the new descriptor (close-on-exec), or @fd as it was when the process may have none
 * there.
 */
[[nodiscard]] int sw_fd_aside(int fd);

#endif
