/* SPDX-License-Identifier: Apache-2.0
 * failclosed_bpf.c - the eBPF programs of the tc filters that failclosed.h describes. */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <stdbool.h>
#include <stddef.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "agent/net/kernel/failclosed.h"
#include "common/base/macro.h"

#define FILTER_PREF   1u
#define FILTER_HANDLE 0x5357u
#define IP_TARGET     (ETH_HLEN + 16)

/* Register 6 holds the __sk_buff pointer. The offset of a jump is the number of instructions that
 * it skips. */
#define INSN(op, dst, src, offset, value)                                                          \
    {                                                                                              \
        .code = (op), .dst_reg = (dst), .src_reg = (src), .off = (offset), .imm = (value)          \
    }
#define COPY(dst, src)          INSN(BPF_ALU64 | BPF_MOV | BPF_X, dst, src, 0, 0)
#define SET(dst, value)         INSN(BPF_ALU64 | BPF_MOV | BPF_K, dst, 0, 0, value)
#define FIELD(name)             offsetof(struct __sk_buff, name)
#define READ(name)              INSN(BPF_LDX | BPF_MEM | BPF_W, 0, 6, FIELD(name), 0)
#define WRITE(name)             INSN(BPF_STX | BPF_MEM | BPF_W, 6, 0, FIELD(name), 0)
#define READ_BYTE(at)           INSN(BPF_LD | BPF_ABS | BPF_B, 0, 0, 0, at)
#define SKIP_IF(test, value, n) INSN(BPF_JMP | (test) | BPF_K, 0, 0, n, value)
#define CALL(helper)            INSN(BPF_JMP | BPF_CALL, 0, 0, 0, helper)
#define RETURN(verdict)         SET(0, verdict), INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0)
/* Each of these two expands to three instructions. */
#define RETURN_IF(value, verdict)     SKIP_IF(BPF_JNE, value, 2), RETURN(verdict)
#define RETURN_UNLESS(value, verdict) SKIP_IF(BPF_JEQ, value, 2), RETURN(verdict)

#define CONTINUE TC_ACT_UNSPEC /* continue with other software's filters */
#define DROP     TC_ACT_SHOT

static int load(const struct bpf_insn *insns, size_t n, struct sw_err *err)
{
    union bpf_attr attr;
    long fd;

    memset(&attr, 0, sizeof(attr));
    attr.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    attr.insns = (uintptr_t)insns;
    attr.insn_cnt = (uint32_t)n;
    attr.license = (uintptr_t) "Apache-2.0";
    fd = syscall(SYS_bpf, BPF_PROG_LOAD, &attr, sizeof(attr));
    return fd >= 0 ? (int)fd : sw_err_errno(err, errno, "load tc filter");
}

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

    return load(insns, SW_ARRAY_LEN(insns), err);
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

    return load(insns, SW_ARRAY_LEN(insns), err);
}

static int load_vxlan(struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ(priority),
        RETURN_IF(FAILCLOSED_VXLAN, CONTINUE),
        RETURN(DROP),
    };

    return load(insns, SW_ARRAY_LEN(insns), err);
}

int failclosed_program_load(enum failclosed_program which, struct sw_err *err)
{
    if (which == FAILCLOSED_FROM || which == FAILCLOSED_FROM6)
        return load_from(which == FAILCLOSED_FROM6, err);
    return which == FAILCLOSED_TO ? load_to(err) : load_vxlan(err);
}

static void queue_filter(struct nlk *nl, int index, uint32_t side, int program)
{
    struct tcmsg tc = { .tcm_ifindex = index,
                        .tcm_handle = FILTER_HANDLE,
                        .tcm_parent = TC_H_MAKE(TC_H_CLSACT, side),
                        .tcm_info = TC_H_MAKE(FILTER_PREF << 16, htons(ETH_P_ALL)) };
    struct nl_msg *m = nlk_msg(RTM_NEWTFILTER, NLM_F_CREATE, &tc, sizeof(tc));
    struct nlattr *options;

    if (m != NULL) {
        nla_put_string(m, TCA_KIND, "bpf");
        options = nla_nest_start(m, TCA_OPTIONS);
        nla_put_u32(m, TCA_BPF_FD, (uint32_t)program);
        nla_put_string(m, TCA_BPF_NAME, "swarm");
        nla_put_u32(m, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
        nla_nest_end(m, options);
    }
    nlk_queue(nl, m, 0, "tc filter");
}

int failclosed_program_attach(struct nlk *nl, int index, int in, int out, struct sw_err *err)
{
    struct tcmsg tc = { .tcm_ifindex = index,
                        .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
                        .tcm_parent = TC_H_CLSACT };
    struct nl_msg *m = nlk_msg(RTM_NEWQDISC, NLM_F_CREATE, &tc, sizeof(tc));
    int r;

    if (m != NULL)
        nla_put_string(m, TCA_KIND, "clsact");
    nlk_queue(nl, m, 0, "clsact qdisc");
    /* Commit the qdisc first. If the interface already has an "ingress" qdisc, this fails; that
     * qdisc would apply both filters to received packets. */
    r = nlk_commit(nl, err);
    if (r < 0)
        return r;
    queue_filter(nl, index, TC_H_MIN_INGRESS, in);
    if (out >= 0)
        queue_filter(nl, index, TC_H_MIN_EGRESS, out);
    return nlk_commit(nl, err);
}
