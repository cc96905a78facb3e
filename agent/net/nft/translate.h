/* SPDX-License-Identifier: Apache-2.0
 * translate.h - translates nft commands into a netlink batch, and decodes the kernel's replies.
 * Does no I/O. README.md lists the syntax that is supported. */
#ifndef SWARM_AGENT_NET_NFT_TRANSLATE_H
#define SWARM_AGENT_NET_NFT_TRANSLATE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/map.h"

/* The types of the sets and maps that have been declared so far. It starts zeroed. */
struct nft_schema {
    struct sw_map sets;
};
void nft_schema_fini(struct nft_schema *schema);

/**
 * nft_translate() - encode the commands in @text, one on each line
 * @schema: gains the declarations in @text, even on failure
 * @commit: if false, the batch has no end, so the kernel checks it and rolls it back
 * @batch:  must be empty, and stays so if @text has no command. The sequence number of a message is
 *          its line number. Only the last command asks for an acknowledgement.
 *
 * Return: 0; -ENOMEM; SW_E_INTERNAL, naming the line, if @text is not in the supported subset.
 */
[[nodiscard]] int nft_translate(struct nft_schema *schema, const char *text, bool commit,
                                struct sw_buf *batch, struct sw_err *err);

/* The outcome of a request. It starts zeroed. */
struct nft_reply {
    bool done;     /* an acknowledgement or the end of a dump has arrived */
    int error;     /* the first error, as a positive errno; EBADMSG for a malformed reply */
    uint32_t line; /* of the command that caused @error; 0 for the batch as a whole */
};

struct nft_base_chain {
    const char *family; /* "ip", "ip6" or "inet" */
    const char *table;
    const char *name;
    const char *hook; /* static: "input", "forward" and so on */
    bool policy_drop;
};
/* @chain is borrowed for the call. */
typedef void nft_chain_fn(void *arg, const struct nft_base_chain *chain);

/** nft_reply_decode() - update @reply from one datagram of @len bytes. @on_chain, which may be NULL,
 * is called for each base chain of the IP families in it. */
void nft_reply_decode(struct nft_reply *reply, const uint8_t *data, size_t len,
                      nft_chain_fn *on_chain, void *arg);

/** nft_error_at() - fill @err with @reason and line @line of @text, from 1. Return: @code. */
[[nodiscard]] int nft_error_at(const char *text, uint32_t line, int code, const char *reason,
                               struct sw_err *err);

#endif
