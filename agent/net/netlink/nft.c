/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/nft.h"

#include <errno.h>
#include <nftables/libnftables.h>
#include <string.h>

#include "agent/net/netlink/nft_select.h"
#include "common/log/log.h"

struct nft_ctx *nft_open(void)
{
    struct nft_ctx *c = nft_ctx_new(NFT_CTX_DEFAULT);

    nft_select_reserve();
    if (c != NULL && (nft_ctx_buffer_error(c) != 0 || nft_ctx_buffer_output(c) != 0)) {
        nft_ctx_free(c);
        return NULL;
    }
    return c;
}

void nft_close(struct nft_ctx *c)
{
    nft_select_release();
    if (c != NULL)
        nft_ctx_free(c);
}

int nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    const char *complaint;

    if (c == NULL || sw_buf_failed(text))
        return sw_err_set(err, -ENOMEM, "nftables transaction");
    if (nft_run_cmd_from_buffer(c, sw_buf_str(text)) == 0)
        return 0;
    complaint = nft_ctx_get_error_buffer(c);
    if (complaint == NULL)
        complaint = "";
    log_debug("nftables transaction refused text=%s complaint=%s", sw_buf_str(text), complaint);
    return sw_err_set(err, -EINVAL, "nftables: %.*s", (int)strcspn(complaint, "\n"), complaint);
}

int nft_check(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    int r;

    nft_ctx_set_dry_run(c, true);
    r = nft_run(c, text, err);
    nft_ctx_set_dry_run(c, false);
    return r;
}

int nft_list(struct nft_ctx *c, const struct sw_buf *text, struct sw_buf *answer)
{
    const char *said;

    if (c == NULL || sw_buf_failed(text))
        return -ENOMEM;
    if (nft_run_cmd_from_buffer(c, sw_buf_str(text)) != 0)
        return -EINVAL;
    said = nft_ctx_get_output_buffer(c);
    sw_buf_puts(answer, said != NULL ? said : "");
    return sw_buf_failed(answer) ? -ENOMEM : 0;
}

/* libnftables throws it away at the end of a trial run, also of one without commands. */
void nft_forget(struct nft_ctx *c)
{
    nft_ctx_set_dry_run(c, true);
    (void)nft_run_cmd_from_buffer(c, "");
    nft_ctx_set_dry_run(c, false);
}
