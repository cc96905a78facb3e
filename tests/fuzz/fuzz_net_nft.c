/* SPDX-License-Identifier: Apache-2.0
 * fuzz_net_nft.c - the translator of nftables commands, and the decoder of the kernel's replies. */
// uses: agent_net
#include <assert.h>
#include <string.h>

#include "agent/net/nft/translate.h"
#include "common/base/alloc.h"

static void on_chain(void *arg, const struct nft_base_chain *c)
{
    assert(strlen(c->table) + strlen(c->name) < *(size_t *)arg);
    assert(c->family != NULL && c->hook != NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup((const char *)data, size);
    SW_CLEANUP(nft_schema_fini) struct nft_schema schema = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf batch = SW_BUF_INIT;
    struct nft_reply reply = { 0 };
    struct sw_err err;

    if (nft_translate(&schema, text, true, &batch, &err) < 0)
        assert(batch.len == 0);
    /* Requests have the same framing as replies. */
    nft_reply_decode(&reply, batch.data, batch.len, on_chain, &batch.len);
    assert(reply.error == 0);
    nft_reply_decode(&reply, data, size, on_chain, &size);
    assert(reply.error >= 0);
    return 0;
}
