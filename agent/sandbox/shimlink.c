/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/shimlink.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "agent/sandbox/core/wire.h"
#include "agent/sandbox/fdio.h"
#include "common/base/alloc.h"
#include "common/io/unixsock.h"

struct shimlink {
    struct fdio *io;
    struct sw_buf rx;
    struct shimlink_events events;
    bool busy, dead; /* freed from within a callback: later */
};

static void shimlink_destroy(struct shimlink *l)
{
    fdio_free(l->io);
    sw_buf_fini(&l->rx);
    sw_free(l);
}

void shimlink_free(struct shimlink *l)
{
    if (l == NULL || l->dead)
        return;
    l->dead = true;
    if (!l->busy)
        shimlink_destroy(l);
}

/* Return: false when the peer does not speak our protocol. */
static bool take_events(struct shimlink *l)
{
    size_t at = 0;
    long n = 0;

    while (!l->dead && (n = wire_take(l->rx.data + at, l->rx.len - at)) > 0) {
        Swarm__V1__ShimEvent *ev;

        errno = 0;
        ev = swarm__v1__shim_event__unpack(NULL, (size_t)n, l->rx.data + at + WIRE_HEAD);
        /* An event must not be dropped, and ending the link would kill the container as lost. The
         * next swarmd asks the shim for its state. */
        if (ev == NULL && errno == ENOMEM)
            sw_out_of_memory();
        if (ev == NULL)
            return false;
        at += WIRE_HEAD + (size_t)n;
        l->events.event(ev, l->events.arg);
        swarm__v1__shim_event__free_unpacked(ev, NULL);
    }
    if (at > 0)
        sw_buf_consume(&l->rx, at);
    if (l->rx.len == 0)
        sw_buf_fini(&l->rx);
    return n >= 0;
}

static void on_data(struct fdio *io, const uint8_t *p, size_t len, void *arg)
{
    struct shimlink *l = arg;

    (void)io;
    l->busy = true;
    sw_buf_add(&l->rx, p, len);
    if (sw_buf_failed(&l->rx))
        sw_out_of_memory(); /* see take_events() */
    if ((l->rx.len > WIRE_FRAME_MAX || !take_events(l)) && !l->dead)
        l->events.end(l->events.arg);
    l->busy = false;
    if (l->dead)
        shimlink_destroy(l);
}

static void on_end(struct fdio *io, int status, void *arg)
{
    struct shimlink *l = arg;

    (void)io;
    (void)status;
    l->events.end(l->events.arg);
}

int shimlink_new(struct shimlink **out, struct uv_loop_s *loop, int fd,
                 const struct shimlink_events *events, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct shimlink *l = sw_calloc(1, sizeof(*l));
    struct fdio_events ev = { .data = on_data, .end = on_end, .arg = l };

    l->events = *events;
    if (fdio_new(&l->io, loop, fd, true, &ev, err) < 0)
        return err->code;
    *out = sw_steal(l);
    return 0;
}

int shimlink_send(struct shimlink *l, ProtobufCMessage *req, const int *fds, size_t n_fds,
                  struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (wire_add_request(&b, req) < 0) {
        for (size_t i = 0; i < n_fds; i++)
            (void)close(fds[i]);
        return sw_err_set(err, -ENOMEM, "send to swarm-shim");
    }
    return fdio_write(l->io, b.data, b.len, fds, n_fds, err);
}

pid_t shimlink_peer(const struct shimlink *l)
{
    struct sw_unix_cred cred;
    struct sw_err ignored;

    return sw_unix_cred(fdio_fd(l->io), &cred, &ignored) == 0 ? cred.pid : 0;
}

int shimlink_connect(int dir)
{
    struct sockaddr_un sa = { .sun_family = AF_UNIX };
    SW_CLEANUP(sw_close_ptr)
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0)
        return -errno;
    wire_address(dir, sa.sun_path);
    return connect(fd, (struct sockaddr *)&sa, sizeof(sa)) < 0 ? -errno : sw_steal_fd(&fd);
}
