/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/kernel/tc_bpf.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define FILTER_PREF   1u
#define FILTER_HANDLE 0x5357u

int tc_bpf_load(const struct bpf_insn *insns, size_t n, struct sw_err *err)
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

struct program {
    int fd; /* of an eBPF program, unless @classic is set */
    const struct sock_filter *classic;
    uint16_t n;
};

static void queue_filter(struct nlk *nl, int index, uint32_t side, struct program p)
{
    struct tcmsg tc = { .tcm_ifindex = index,
                        .tcm_handle = FILTER_HANDLE,
                        .tcm_parent = TC_H_MAKE(TC_H_CLSACT, side),
                        .tcm_info = TC_H_MAKE(FILTER_PREF << 16, htons(ETH_P_ALL)) };
    struct nl_msg *m = nlk_msg(RTM_NEWTFILTER, NLM_F_CREATE, &tc, sizeof(tc));
    struct nlattr *options;

    nla_put_string(m, TCA_KIND, "bpf");
    options = nla_nest_start(m, TCA_OPTIONS);
    if (p.classic != NULL) {
        nla_put_u16(m, TCA_BPF_OPS_LEN, p.n);
        nla_put(m, TCA_BPF_OPS, (int)(p.n * sizeof(*p.classic)), p.classic);
    } else {
        nla_put_u32(m, TCA_BPF_FD, (uint32_t)p.fd);
    }
    nla_put_string(m, TCA_BPF_NAME, "swarm");
    nla_put_u32(m, TCA_BPF_FLAGS, TCA_BPF_FLAG_ACT_DIRECT);
    nla_nest_end(m, options);
    nlk_queue(nl, m, 0, "tc filter");
}

static int attach(struct nlk *nl, int index, struct program in, int out, struct sw_err *err)
{
    struct tcmsg tc = { .tcm_ifindex = index,
                        .tcm_handle = TC_H_MAKE(TC_H_CLSACT, 0),
                        .tcm_parent = TC_H_CLSACT };
    struct nl_msg *m = nlk_msg(RTM_NEWQDISC, NLM_F_CREATE, &tc, sizeof(tc));
    int r;

    nla_put_string(m, TCA_KIND, "clsact");
    nlk_queue(nl, m, 0, "clsact qdisc");
    /* Commit the qdisc first. If the interface already has an "ingress" qdisc, this fails; that
     * qdisc would apply both filters to received packets. */
    r = nlk_commit(nl, err);
    if (r < 0)
        return r;
    queue_filter(nl, index, TC_H_MIN_INGRESS, in);
    if (out >= 0)
        queue_filter(nl, index, TC_H_MIN_EGRESS, (struct program){ .fd = out });
    return nlk_commit(nl, err);
}

int tc_bpf_attach(struct nlk *nl, int index, int in, int out, struct sw_err *err)
{
    return attach(nl, index, (struct program){ .fd = in }, out, err);
}

int tc_bpf_attach_classic(struct nlk *nl, int index, const struct sock_filter *in, uint16_t n,
                          struct sw_err *err)
{
    return attach(nl, index, (struct program){ .classic = in, .n = n }, -1, err);
}
