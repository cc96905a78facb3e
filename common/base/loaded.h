/* SPDX-License-Identifier: Apache-2.0
 * loaded.h - pages that only the start of a program has needed.
 *
 * Before main() the loader reads symbols and relocations of every library and runs its constructors,
 * also of those that nobody will call: libmicrohttpd alone brings eight for TLS. These pages stay
 * mapped for the life of a daemon. Unmapped they are plain page cache, which the kernel takes first. */
#ifndef SWARM_COMMON_BASE_LOADED_H
#define SWARM_COMMON_BASE_LOADED_H

/** sw_loaded_release() - unmap the libraries' read-only pages; those in use come back by themselves.
 * For daemons, once at the start. A debugger's breakpoints in libraries must be set after it.
 * syscalls: madvise */
void sw_loaded_release(void);

#endif
