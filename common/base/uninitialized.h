/* SPDX-License-Identifier: Apache-2.0
 * uninitialized.h - exempts a local variable from -ftrivial-auto-var-init=zero.
 *
 * The compiler fills every local variable with zeros, each time that its scope is entered. Exempt a large
 * buffer only if that happens for each packet, read or file, and if nothing reads more of it than was written:
 *
 *     SW_UNINITIALIZED uint8_t chunk[32768];
 *     ssize_t n = read(fd, chunk, sizeof(chunk));
 */
#ifndef SWARM_COMMON_BASE_UNINITIALIZED_H
#define SWARM_COMMON_BASE_UNINITIALIZED_H

#define SW_UNINITIALIZED __attribute__((uninitialized))

#endif
