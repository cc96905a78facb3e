/* SPDX-License-Identifier: Apache-2.0
 * deadline.c - time limits for a client to send its request and to read the response.
 *
 * libmicrohttpd has only an idle timeout, which a slow client (slowloris) defeats by sending a byte
 * now and then. */
#include <sys/socket.h>

#include "common/http/listener.h"
#include "common/io/timer.h"

static void shutdown_connection(void *mhd)
{
    const union MHD_ConnectionInfo *i =
        MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_CONNECTION_FD);

    if (i != NULL)
        /* libmicrohttpd or the watcher in conn.c notices this and cleans up. */
        (void)shutdown(i->connect_fd, SHUT_RDWR);
}

void deadline_init(struct socket_state *s, const struct http_server *server,
                   struct MHD_Connection *mhd)
{
    s->has_deadline = server->opt.request_ms != 0;
    if (!s->has_deadline)
        return;
    sw_timer_init(&s->deadline, server->loop, shutdown_connection, mhd);
    sw_timer_start(&s->deadline, server->opt.request_ms);
}

void deadline_fini(struct socket_state *s)
{
    if (s->has_deadline)
        sw_timer_fini(&s->deadline);
}

void deadline_set(struct MHD_Connection *mhd, unsigned ms)
{
    struct socket_state *s = socket_state_of(mhd);

    if (s == NULL || !s->has_deadline)
        return;
    if (ms > 0)
        sw_timer_start(&s->deadline, ms);
    else
        sw_timer_stop(&s->deadline);
}
