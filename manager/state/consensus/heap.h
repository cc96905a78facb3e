/* SPDX-License-Identifier: Apache-2.0
 * heap.h - libraft's allocator (private to the folder).
 *
 * libraft does not initialize the body of a barrier entry or the padding of an encoded
 * configuration. Both are written to the log unencrypted and sent to the other managers, so they
 * must not contain what an earlier allocation has left there. */
#ifndef SWARM_MANAGER_STATE_CONSENSUS_HEAP_H
#define SWARM_MANAGER_STATE_CONSENSUS_HEAP_H

/** cons_heap_install() - make libraft's small allocations zeroed, in the whole process. It may be
 * called again, and memory that libraft has allocated before stays valid. */
void cons_heap_install(void);

#endif
