/* SPDX-License-Identifier: Apache-2.0
 * failclosed.h - our links are shut unless our nftables rules hold them open.
 *
 * Anybody's "nft flush ruleset" takes all our tables, also while no swarmd runs. It does not take tc
 * filters. So each link that those tables guard has filters that let nothing be routed, and table
 * "inet swarm_pass", which stands only while the others do, undoes that for each packet:
 *
 *                      the link's filter                         swarm_pass
 *   from a container   calls it a broadcast, which the kernel    sees FAILCLOSED_HELD, calls it
 *                      does not forward, and notes FAILCLOSED_HELD;    this host's again
 *                      drops what is for 127.0.0.0/8
 *   to a container     drops what was routed, but for FAILCLOSED_OUT   notes FAILCLOSED_OUT, last of all
 *   out of VXLAN       drops all but FAILCLOSED_VXLAN                  notes that on the outer packet
 *
 * The note is the packet's priority, not its mark: no bit of the mark is free on every host, and the
 * mark is lost between namespaces. A container cannot forge it: the first filter overwrites it. */
#ifndef SWARM_AGENT_NET_KERNEL_FAILCLOSED_H
#define SWARM_AGENT_NET_KERNEL_FAILCLOSED_H

#include "agent/net/netlink/nlk.h"
#include "common/base/err.h"

/* Where a note is left on a packet, the last four bits choose its queue: 0 is the usual one. */
enum failclosed_note {
    FAILCLOSED_HELD = 0x53570010,
    FAILCLOSED_HELD6 = 0x53570020,
    FAILCLOSED_OUT = 0x53570030,  /* IPv4 may */
    FAILCLOSED_OUT6 = 0x53570040, /* both may */
    FAILCLOSED_VXLAN = 0x53570050,
};

enum failclosed_program {
    FAILCLOSED_FROM, /* drops IPv6 */
    FAILCLOSED_FROM6,
    FAILCLOSED_TO,
    FAILCLOSED_UNWRAPPED,
    FAILCLOSED_PROGRAMS
};

/**
 * failclosed_program_load() - one of the filters above
 *
 * Return: a descriptor, returned; -errno.
 * syscalls: bpf
 */
int failclosed_program_load(enum failclosed_program which, struct sw_err *err);

/**
 * failclosed_program_attach() - put filters on link @index, in the place of ours of before
 * @in, @out: borrowed descriptors, for what the link receives and sends; @out -1: none
 *
 * They stay as long as the link. Return: 0 or -errno.
 * Source: tc-bpf(8).
 */
int failclosed_program_attach(struct nlk *nl, int index, int in, int out, struct sw_err *err);

#endif
