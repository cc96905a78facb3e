/* SPDX-License-Identifier: Apache-2.0
 * loaded.h - release the library pages that were only needed at program startup.
 *
 * Before main(), the dynamic loader reads the symbols and relocations of every library and runs its
 * constructors, even if the library is never called (libmicrohttpd alone pulls in eight TLS
 * libraries). Those pages would stay resident for the life of the daemon. Once unmapped they are
 * ordinary page cache, which the kernel reclaims first. */
#ifndef SWARM_COMMON_BASE_LOADED_H
#define SWARM_COMMON_BASE_LOADED_H

/** sw_loaded_release() - drop the read-only pages of all shared libraries. Pages that are still
 * used are faulted in again. Daemons call this once at startup. It discards a debugger's
 * breakpoints in libraries, so set those afterwards.
 * syscalls: madvise */
void sw_loaded_release(void);

#endif
