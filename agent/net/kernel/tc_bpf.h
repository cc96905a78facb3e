/* SPDX-License-Identifier: Apache-2.0
 * tc_bpf.h - write small eBPF programs, and attach them to an interface as tc filters. */
#ifndef SWARM_AGENT_NET_KERNEL_TC_BPF_H
#define SWARM_AGENT_NET_KERNEL_TC_BPF_H

#include <linux/bpf.h>
#include <linux/filter.h>
#include <linux/pkt_cls.h>
#include <stddef.h>

#include "agent/net/netlink/nlk.h"
#include "common/base/err.h"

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
#define READ_HALF(at)           INSN(BPF_LD | BPF_ABS | BPF_H, 0, 0, 0, at) /* in host byte order */
#define READ_WORD(at)           INSN(BPF_LD | BPF_ABS | BPF_W, 0, 0, 0, at) /* in host byte order */
#define SKIP_IF(test, value, n) INSN(BPF_JMP | (test) | BPF_K, 0, 0, n, value)
#define CALL(helper)            INSN(BPF_JMP | BPF_CALL, 0, 0, 0, helper)
#define EXIT                    INSN(BPF_JMP | BPF_EXIT, 0, 0, 0, 0)
#define RETURN(verdict)         SET(0, verdict), EXIT
/* Each of these two expands to three instructions. */
#define RETURN_IF(value, verdict)     SKIP_IF(BPF_JNE, value, 2), RETURN(verdict)
#define RETURN_UNLESS(value, verdict) SKIP_IF(BPF_JEQ, value, 2), RETURN(verdict)
/* Register @dst = the map with the file descriptor @fd. Two instructions. */
#define SET_MAP(dst, fd)                                                                           \
    INSN(BPF_LD | BPF_DW | BPF_IMM, dst, BPF_PSEUDO_MAP_FD, 0, fd), INSN(0, 0, 0, 0, 0)
/* Store 32 bits of register 0 on the stack, and their address in register @dst. Three instructions. */
#define PUSH_WORD(dst)                                                                             \
    INSN(BPF_STX | BPF_MEM | BPF_W, 10, 0, -4, 0), COPY(dst, 10),                                  \
        INSN(BPF_ALU64 | BPF_ADD | BPF_K, dst, 0, 0, -4)

#define CONTINUE TC_ACT_UNSPEC /* continue with other software's filters */
#define DROP     TC_ACT_SHOT

/** tc_bpf_load() - load the @n instructions at @insns into the kernel.
 * Return: a file descriptor, which the caller closes; -errno.
 * syscalls: bpf */
[[nodiscard]] int tc_bpf_load(const struct bpf_insn *insns, size_t n, struct sw_err *err);

/**
 * tc_bpf_attach() - attach filters to interface @index, replacing earlier ones
 * @in:  borrowed; the program for received packets
 * @out: borrowed; the program for sent packets, or -1 for none
 *
 * The filters stay attached until the interface is deleted.
 *
 * Return: 0 or -errno.
 * Source: tc-bpf(8).
 */
[[nodiscard]] int tc_bpf_attach(struct nlk *nl, int index, int in, int out, struct sw_err *err);

/** tc_bpf_attach_classic() - likewise, with the @n borrowed classic BPF instructions at @in for
 * received packets. That is permitted in a user namespace. Return: 0 or -errno. */
[[nodiscard]] int tc_bpf_attach_classic(struct nlk *nl, int index, const struct sock_filter *in,
                                        uint16_t n, struct sw_err *err);

#endif
