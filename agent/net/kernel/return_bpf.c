/* SPDX-License-Identifier: Apache-2.0
 * return_bpf.c - tc filters that do the work of rules_return_link() where nftables cannot.
 *
 * Recent kernels do not let nftables change packets in a network namespace that belongs to a user
 * namespace, and kernels before 5.16 have no egress hook.
 *
 * The mark holds the last four bytes of a gateway's MAC, in network byte order. All MACs on the
 * ingress network begin with the same two bytes. */
#include <linux/if_ether.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/kernel/tc_bpf.h"
#include "agent/net/model/rules.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define DESTINATION_TAIL 2
#define SOURCE_TAIL      (ETH_ALEN + 2)

static int load_received(struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),  READ_WORD(SOURCE_TAIL), INSN(BPF_ALU | BPF_END | BPF_TO_BE, 0, 0, 0, 32),
        WRITE(mark), RETURN(CONTINUE),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

static int load_sent(struct sw_err *err)
{
    const struct bpf_insn insns[] = {
        COPY(6, 1),
        READ_WORD(DESTINATION_TAIL),
        INSN(BPF_JMP32 | BPF_JEQ | BPF_K, 0, 0, 2, (int32_t)RULES_RETURN_GATEWAY),
        RETURN(CONTINUE),
        READ(mark),
        COPY(1, 6),
        SET(2, DESTINATION_TAIL),
        PUSH_WORD(3),
        SET(4, 4),
        SET(5, 0),
        CALL(BPF_FUNC_skb_store_bytes),
        RETURN(CONTINUE),
    };

    return tc_bpf_load(insns, SW_ARRAY_LEN(insns), err);
}

int return_bpf_attach(int index, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int received = -1;
    SW_CLEANUP(sw_close_ptr) int sent = -1;
    SW_CLEANUP(nlk_close) struct nlk nl = { 0 };

    received = load_received(err);
    if (received < 0)
        return received;
    sent = load_sent(err);
    if (sent < 0)
        return sent;
    if (nlk_open(&nl, NETLINK_ROUTE, err) < 0)
        return err->code;
    return tc_bpf_attach(&nl, index, received, sent, err);
}
