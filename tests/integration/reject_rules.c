/* SPDX-License-Identifier: Apache-2.0
 * reject_rules.c - an LD_PRELOAD library that fails the nftables transactions which contain a text.
 * The text is the target of the symbolic link $REJECT_RULES. */
#include <errno.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

ssize_t send(int fd, const void *data, size_t len, int flags)
{
    const struct nlmsghdr *header = data;
    const char *path = getenv("REJECT_RULES");
    ssize_t text_len = 0;
    char text[64];

    if (path != NULL && len > sizeof(*header) && header->nlmsg_type == NFNL_MSG_BATCH_BEGIN)
        text_len = readlink(path, text, sizeof(text));
    if (text_len > 0 && memmem(data, len, text, (size_t)text_len) != NULL) {
        errno = EOPNOTSUPP;
        return -1;
    }
    return sendto(fd, data, len, flags, NULL, 0);
}
