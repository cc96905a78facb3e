/* SPDX-License-Identifier: Apache-2.0
 * failclosed.h - tc filters that block container traffic while swarmd's nftables tables are
 * missing.
 *
 * "nft flush ruleset" removes all of swarmd's tables, and may be run while swarmd is stopped. It
 * does not remove tc filters. Every interface that those tables protect therefore has filters that
 * prevent routing. The table "inet swarm_pass", which exists only while the other tables do,
 * overrides the filters for each packet:
 *
 *   direction         tc filter                              swarm_pass
 *   from a container  drops packets for 127.0.0.0/8; tags    resets the packet type to "host"
 *                     others FAILCLOSED_HELD and changes     if the tag is FAILCLOSED_HELD
 *                     their type to "broadcast", which the
 *                     kernel does not forward
 *   to a container    drops routed packets that are not      sets that tag, in the last
 *                     tagged FAILCLOSED_OUT                  postrouting chain
 *   from VXLAN        drops packets that are not tagged      sets that tag on the outer packet
 *                     FAILCLOSED_VXLAN
 *
 * The tag is stored in the packet's priority rather than its mark, because no bit of the mark is
 * unused on every host and the mark is cleared between namespaces. A container cannot forge a tag:
 * the first filter overwrites the priority. */
#ifndef SWARM_AGENT_NET_KERNEL_FAILCLOSED_H
#define SWARM_AGENT_NET_KERNEL_FAILCLOSED_H

#include "agent/net/netlink/nlk.h"
#include "common/base/err.h"

#define FAILCLOSED_EMPTY "add table inet swarm_pass\ndelete table inet swarm_pass\n"

/* If a tag stays on a packet, its low four bits select the transmit queue. They are 0, the default
 * queue. */
enum failclosed_tag {
    FAILCLOSED_HELD = 0x53570010,
    FAILCLOSED_HELD6 = 0x53570020,
    FAILCLOSED_OUT = 0x53570030,  /* IPv4 is allowed */
    FAILCLOSED_OUT6 = 0x53570040, /* IPv4 and IPv6 are allowed */
    FAILCLOSED_VXLAN = 0x53570050,
};

enum failclosed_program {
    FAILCLOSED_FROM,       /* from a container; drops IPv6 */
    FAILCLOSED_FROM6,      /* from a container on a network with IPv6 */
    FAILCLOSED_TO,         /* to a container */
    FAILCLOSED_FROM_VXLAN, /* from a VXLAN device, after decapsulation */
    FAILCLOSED_PROGRAMS
};

/** failclosed_program_load() - load one of the eBPF programs into the kernel
 *
 * Return: a file descriptor, which the caller closes; -errno.
 * syscalls: bpf */
[[nodiscard]] int failclosed_program_load(enum failclosed_program which, struct sw_err *err);

/** failclosed_attach_classic() - for a node in a user namespace, which cannot load eBPF: attach a
 * filter to interface @index that drops what @which, FAILCLOSED_FROM or FAILCLOSED_FROM6, always
 * drops. Classic BPF cannot tag packets, so it does not prevent routing. Return: 0 or -errno. */
[[nodiscard]] int failclosed_attach_classic(struct nlk *nl, int index,
                                            enum failclosed_program which, struct sw_err *err);

#endif
