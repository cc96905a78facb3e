/* SPDX-License-Identifier: Apache-2.0
 * nft.h - runs nftables transactions over a netlink socket. agent/net/nft translates their text.
 * The calls block while the kernel works. One thread at a time may use a context. */
#ifndef SWARM_AGENT_NET_NETLINK_NFT_H
#define SWARM_AGENT_NET_NETLINK_NFT_H

#include "agent/net/nft/translate.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/err.h"

struct nft_ctx;

/**
 * nft_open() - create a context for the network namespace that the calling thread is in now
 *
 * Closing one takes some milliseconds after a deletion, because the kernel waits for an RCU grace
 * period.
 *
 * Return: the context, for nft_close(); NULL if the socket cannot be created.
 */
struct nft_ctx *nft_open(void);
void nft_close(struct nft_ctx *c);
SW_DEFINE_CLEANUP(nft_close, struct nft_ctx *);

/**
 * nft_run() - apply all commands of @text, or none
 *
 * A set that @text uses must have been declared through the same context.
 *
 * Return: 0; -EINVAL if the kernel rejects a command; SW_E_INTERNAL if one cannot be translated;
 * -ENOMEM, also if @c is NULL or @text has failed; an error of the socket. The message quotes the
 * command.
 */
[[nodiscard]] int nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err);

/** nft_check() - like nft_run(), but as a dry run. */
[[nodiscard]] int nft_check(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err);

/** nft_base_chains() - call @fn, which must not use @c, for each base chain of the families ip, ip6
 * and inet. Return: 0 or -errno. */
[[nodiscard]] int nft_base_chains(struct nft_ctx *c, nft_chain_fn *fn, void *arg,
                                  struct sw_err *err);

#endif
