/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/nft.h"

#include <errno.h>
#include <limits.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

#define REPLY_BYTES 8192 /* the kernel sends no larger datagram unless the reader offers more */

struct nft_ctx {
    int fd;
    struct nft_schema schema;
};

struct nft_ctx *nft_open(void)
{
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
    const int on = 1;
    struct nft_ctx *c;

    if (fd < 0)
        return NULL;
    /* Otherwise an error contains the whole request, which may exceed REPLY_BYTES. */
    (void)setsockopt(fd, SOL_NETLINK, NETLINK_CAP_ACK, &on, sizeof(on));
    c = sw_calloc(1, sizeof(*c));
    c->fd = fd;
    return c;
}

void nft_close(struct nft_ctx *c)
{
    if (c == NULL)
        return;
    close(c->fd);
    nft_schema_fini(&c->schema);
    sw_free(c);
}

/* A batch must be one datagram, and thus fit into the send buffer. In a user namespace, that cannot
 * exceed twice net.core.wmem_max. */
static int send_request(int fd, const void *data, size_t len, struct sw_err *err)
{
    const int size = (int)SW_MIN(len, (size_t)INT_MAX);
    ssize_t n = send(fd, data, len, 0);

    if (n < 0 && errno == EMSGSIZE) {
        if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size)) < 0)
            (void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &size, sizeof(size));
        n = send(fd, data, len, 0);
    }
    if (n < 0 && errno == EMSGSIZE)
        return sw_err_set(err, -EMSGSIZE,
                          "nftables: the transaction is too large; raise net.core.wmem_max to %zu",
                          len);
    return n < 0 ? sw_err_errno(err, errno, "nftables: send a request") : 0;
}

/* The kernel handles a request within send(), and continues a dump within recv(), so there is never
 * anything to wait for. The socket is left empty. */
static struct nft_reply receive_reply(int fd, nft_chain_fn *fn, void *arg)
{
    struct nft_reply reply = { 0 };
    uint8_t data[REPLY_BYTES];
    bool overflow = false;

    for (;;) {
        ssize_t n = recv(fd, data, sizeof(data), MSG_DONTWAIT);

        if (n > 0)
            nft_reply_decode(&reply, data, (size_t)n, fn, arg);
        else if (n < 0 && errno == ENOBUFS && !overflow)
            overflow = true; /* too many errors; the first ones are still queued */
        else
            break;
    }
    if (reply.error == 0 && (overflow || !reply.done))
        reply.error = ENOMEM; /* the kernel could not allocate its reply */
    return reply;
}

static int transact(struct nft_ctx *c, const struct sw_buf *text, bool commit, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf batch = SW_BUF_INIT;
    struct nft_reply reply;

    if (c == NULL || sw_buf_failed(text))
        return sw_err_set(err, -ENOMEM, "nftables transaction");
    if (nft_translate(&c->schema, sw_buf_str(text), commit, &batch, err) < 0)
        return err->code;
    if (batch.len == 0)
        return 0;
    if (send_request(c->fd, batch.data, batch.len, err) < 0)
        return err->code;
    reply = receive_reply(c->fd, NULL, NULL);
    if (reply.error == 0)
        return 0;
    return nft_error_at(sw_buf_str(text), reply.line, reply.error == ENOMEM ? -ENOMEM : -EINVAL,
                        strerror(reply.error), err);
}

int nft_run(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    return transact(c, text, true, err);
}

int nft_check(struct nft_ctx *c, const struct sw_buf *text, struct sw_err *err)
{
    return transact(c, text, false, err);
}

int nft_base_chains(struct nft_ctx *c, nft_chain_fn *fn, void *arg, struct sw_err *err)
{
    const struct {
        struct nlmsghdr header;
        struct nfgenmsg all_families;
    } request = { .header = { .nlmsg_len = sizeof(request),
                              .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN,
                              .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP } };
    int error;

    if (send_request(c->fd, &request, sizeof(request), err) < 0)
        return err->code;
    error = receive_reply(c->fd, fn, arg).error;
    return error != 0 ? sw_err_errno(err, error, "cannot list the nftables chains") : 0;
}
