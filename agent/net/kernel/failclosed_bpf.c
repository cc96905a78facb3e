/* SPDX-License-Identifier: Apache-2.0
 * failclosed_bpf.c - the eBPF programs of the tc filters that failclosed.h describes. */
#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <stdbool.h>

#include "agent/net/kernel/failclosed.h"
#include "agent/net/kernel/tc_bpf.h"
#include "common/base/macro.h"

#define IP_TARGET (ETH_HLEN + 16)

/* Protocols other than ARP and IP are dropped. Otherwise an IP packet behind two VLAN tags with ID
 * 0 would reach the IP stack without being inspected here. */
static int load_from(bool ip6, struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        SET(0, 0),
        WRITE(priority),
        READ(protocol),
        RETURN_IF(htons(ETH_P_ARP), CONTINUE),
        SET(7, FAILCLOSED_HELD6),
        SKIP_IF(BPF_JEQ, htons(ETH_P_IPV6), ip6 ? 8 : 0), /* to pkt_type */
        SET(7, FAILCLOSED_HELD),
        RETURN_UNLESS(htons(ETH_P_IP), DROP),
        READ_BYTE(IP_TARGET),
        RETURN_IF(IN_LOOPBACKNET, DROP),
        READ(pkt_type),
        RETURN_UNLESS(PACKET_HOST, CONTINUE),
        COPY(0, 7),
        WRITE(priority),
        COPY(1, 6),
        SET(2, PACKET_BROADCAST),
        CALL(BPF_FUNC_skb_change_type),
        RETURN_UNLESS(0, DROP),
        RETURN(CONTINUE),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

int failclosed_attach_classic(struct nlk *nl, int index, enum failclosed_program which,
                              struct sw_err *err)
{
    const struct sock_filter insns[] = {
        BPF_STMT(BPF_LD | BPF_H | BPF_ABS, (uint32_t)(SKF_AD_OFF + SKF_AD_PROTOCOL)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_ARP, 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IPV6, which == FAILCLOSED_FROM6 ? 3 : 4, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ETH_P_IP, 0, 3),
        BPF_STMT(BPF_LD | BPF_B | BPF_ABS, IP_TARGET),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, IN_LOOPBACKNET, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, (uint32_t)CONTINUE),
        BPF_STMT(BPF_RET | BPF_K, DROP),
    };

    return tc_bpf_attach_classic(nl, index, insns, SW_ARRAY_LEN(insns), err);
}

static int load_to(struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ(priority),
        RETURN_IF(FAILCLOSED_OUT6, CONTINUE),
        SKIP_IF(BPF_JNE, FAILCLOSED_OUT, 4), /* to ingress_ifindex */
        READ(protocol),
        RETURN_IF(htons(ETH_P_IP), CONTINUE),
        READ(ingress_ifindex),
        RETURN_IF(0, CONTINUE), /* sent by the node itself */
        RETURN(DROP),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

static int load_vxlan(struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ(priority),
        RETURN_IF(FAILCLOSED_VXLAN, CONTINUE),
        RETURN(DROP),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

int failclosed_program_load(enum failclosed_program which, struct sw_err *err)
{
    if (which == FAILCLOSED_FROM || which == FAILCLOSED_FROM6)
        return load_from(which == FAILCLOSED_FROM6, err);
    return which == FAILCLOSED_TO ? load_to(err) : load_vxlan(err);
}
