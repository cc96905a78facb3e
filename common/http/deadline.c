/* SPDX-License-Identifier: Apache-2.0
 * deadline.c - time limits for a client to send its request and to read the response.
 *
 * libmicrohttpd has only an idle timeout, which a slow client (slowloris) defeats by sending a byte
 * now and then. */
#include <sys/socket.h>

#include "common/base/alloc.h"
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

void deadline_on_connection(void *cls, struct MHD_Connection *mhd, void **context,
                            enum MHD_ConnectionNotificationCode what)
{
    const struct http_server *s = ((struct listener *)cls)->server;
    struct sw_timer *t;

    if (s->opt.request_ms == 0)
        return;
    if (what == MHD_CONNECTION_NOTIFY_CLOSED) {
        if (*context != NULL)
            sw_timer_fini(*context);
        sw_free(sw_steal(*context));
        return;
    }
    t = sw_calloc(1, sizeof(*t));
    sw_timer_init(t, s->loop, shutdown_connection, mhd);
    sw_timer_start(t, s->opt.request_ms);
    *context = t;
}

void deadline_set(struct MHD_Connection *mhd, unsigned ms)
{
    const union MHD_ConnectionInfo *i =
        mhd != NULL ? MHD_get_connection_info(mhd, MHD_CONNECTION_INFO_SOCKET_CONTEXT) : NULL;

    if (i == NULL || i->socket_context == NULL)
        return;
    if (ms > 0)
        sw_timer_start(i->socket_context, ms);
    else
        sw_timer_stop(i->socket_context);
}
