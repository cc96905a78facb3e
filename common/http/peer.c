/* SPDX-License-Identifier: Apache-2.0 */
#include "common/http/peer.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/http/docker.h"
#include "common/http/listener.h"
#include "common/http/request.h"
#include "common/io/hostport.h"
#include "common/io/unixsock.h"

struct adopted_peer {
    struct sw_list link; /* in http_server.adopted_peers */
    int fd;
    /* libmicrohttpd may close a socket that it has accepted for later without a notification. The
     * inode keeps the next socket with the same descriptor from inheriting the identity. */
    ino_t inode;
    struct http_peer peer;
};

static struct adopted_peer *find_adopted(const struct http_server *s, int fd)
{
    sw_list_each(l, &s->adopted_peers)
    {
        struct adopted_peer *a = sw_list_entry(l, struct adopted_peer, link);

        if (a->fd == fd)
            return a;
    }
    return NULL;
}

static void free_adopted(struct adopted_peer *a)
{
    if (a != NULL)
        sw_list_del(&a->link);
    sw_free(a);
}

void peer_forget(struct http_server *s, int fd)
{
    free_adopted(find_adopted(s, fd));
}

void peer_forget_all(struct http_server *s)
{
    sw_list_each_safe(l, &s->adopted_peers)
    {
        free_adopted(sw_list_entry(l, struct adopted_peer, link));
    }
}

int peer_remember(struct http_server *s, int fd, const struct http_peer *peer, struct sw_err *err)
{
    struct adopted_peer *a;
    struct stat st;

    if (fstat(fd, &st) < 0)
        return sw_err_errno(err, errno, "examine the connection");
    a = sw_malloc(sizeof(*a));
    peer_forget(s, fd);
    *a = (struct adopted_peer){ .fd = fd, .inode = st.st_ino, .peer = *peer };
    sw_list_push_back(&s->adopted_peers, &a->link);
    return 0;
}

static void identify_tcp(int fd, struct http_peer *out)
{
    struct sockaddr_storage a = { 0 };

    out->kind = HTTP_PEER_TCP;
    out->fd = fd;
    if (getpeername(fd, (struct sockaddr *)&a, &(socklen_t){ sizeof(a) }) == 0)
        (void)snprintf(out->address, sizeof(out->address), "%.45s",
                       sw_ip_text(sw_ip_of_sockaddr((struct sockaddr *)&a)).s);
}

void peer_identify(const struct listener *l, int fd, struct http_peer *out)
{
    const struct adopted_peer *a = find_adopted(l->server, fd);
    struct sw_unix_cred cred;
    struct sw_err ignored;
    struct stat st;

    if (a != NULL && fstat(fd, &st) == 0 && st.st_ino == a->inode)
        *out = a->peer;
    else if (!l->is_unix)
        identify_tcp(fd, out);
    else if (sw_unix_cred(fd, &cred, &ignored) == 0)
        *out = (struct http_peer){ .kind = HTTP_PEER_UNIX, .pid = cred.pid, .uid = cred.uid };
}

void http_peer(const struct http_request *req, struct http_peer *out)
{
    *out = (struct http_peer){ .kind = HTTP_PEER_NONE };
    if (req->identify != NULL)
        req->identify(req->transport, out);
}

uint64_t *http_connection_note(const struct http_request *req)
{
    return req->note != nullptr ? req->note(req->transport) : nullptr;
}

const char *http_author(const struct http_request *req)
{
    const char *text = http_header(req, DOCKER_AUTHOR_HEADER);

    return text != NULL && strlen(text) <= HTTP_AUTHOR_MAX && sw_text_is_utf8(text) ? text : NULL;
}
