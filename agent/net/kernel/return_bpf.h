/* SPDX-License-Identifier: Apache-2.0
 * return_bpf.h - tc filters that do the work of rules_return_link() where nftables cannot.
 *
 * Recent kernels do not let nftables change packets in a network namespace that belongs to a user
 * namespace, and kernels before 5.16 have no egress hook. */
#ifndef SWARM_AGENT_NET_KERNEL_RETURN_BPF_H
#define SWARM_AGENT_NET_KERNEL_RETURN_BPF_H

#include "common/base/err.h"

/** return_bpf_attach() - attach the filters to interface @index of the thread's network namespace,
 * replacing earlier ones. Blocks. Return: 0 or -errno. */
int return_bpf_attach(int index, struct sw_err *err);

#endif
