/* SPDX-License-Identifier: Apache-2.0
 * local_child.h - access the files of a volume in a child process.
 *
 * A process cannot exit while one of its threads waits for a suspended block device. Only swarmd can resume the
 * device of a replicated volume, so such a thread would prevent the very restart that ends its wait. */
#ifndef SWARM_AGENT_VOLUME_COPY_LOCAL_CHILD_H
#define SWARM_AGENT_VOLUME_COPY_LOCAL_CHILD_H

#include "common/base/err.h"

/** local_call_in_child() - call @run(@data) in a child process, and wait for it; not on the loop. The child has none
 * of the caller's descriptors, and its changes to memory are lost.
 * Return: 0; the error of @run; -errno; SW_E_INTERNAL if the child has died. */
[[nodiscard]] int local_call_in_child(int (*run)(void *data, struct sw_err *err), void *data,
                                      struct sw_err *err);

#endif
