/* SPDX-License-Identifier: Apache-2.0
 * dial.c - "system dial-stdio": the remote end of an ssh:// connection. Relays standard input and
 * output to the daemon until the daemon closes the connection. If the input begins with
 * MUX_REQUEST, it carries any number of connections instead (cli/client/mux.h).
 *
 * The two directions are independent. Otherwise a client that sends a lot of data before it reads
 * would deadlock. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/hijack.h"
#include "cli/client/mux.h"
#include "cli/client/ssh_persist.h"
#include "cli/cmd/system/socket_group.h"
#include "cli/cmd/system/system.h"
#include "common/base/macro.h"

struct direction {
    size_t at, len; /* the part of @data that has not been written yet */
    bool ended;
    char data[32768];
};

/* Returns false if the connection is lost. */
static bool send_input(struct hijack *h, struct direction *up)
{
    ssize_t n = hijack_send(h, up->data + up->at, up->len);

    if (n < 0)
        return false;
    up->at += (size_t)n;
    up->len -= (size_t)n;
    return true;
}

static void read_input(struct hijack *h, struct direction *up)
{
    ssize_t n = read(STDIN_FILENO, up->data, sizeof(up->data));

    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    up->at = 0;
    up->len = n > 0 ? (size_t)n : 0;
    up->ended = n <= 0;
    if (up->ended)
        hijack_send_end(h);
}

static void receive(struct hijack *h, struct direction *down)
{
    ssize_t n = hijack_receive(h, down->data, sizeof(down->data));

    if (n < 0)
        return;
    down->at = 0;
    down->len = (size_t)n;
    down->ended = n == 0;
}

static int write_output(struct direction *down, struct sw_err *err)
{
    ssize_t n = write(STDOUT_FILENO, down->data + down->at, down->len);

    if (n < 0 && errno != EAGAIN && errno != EINTR)
        return sw_err_errno(err, errno, "write");
    down->at += n > 0 ? (size_t)n : 0;
    down->len -= n > 0 ? (size_t)n : 0;
    return 0;
}

static int relay(struct hijack *h, struct direction *up, struct direction *down, struct sw_err *err)
{
    int r = 0;

    receive(h, down); /* TLS may have buffered data that poll(2) does not see */
    while (r == 0 && (!down->ended || down->len > 0)) {
        bool reads = up->len == 0 && !up->ended;
        struct pollfd p[] = {
            { .fd = hijack_fd(h),
              .events = (short)((down->len == 0 ? POLLIN : 0) | (up->len > 0 ? POLLOUT : 0)) },
            { .fd = reads ? STDIN_FILENO : -1, .events = POLLIN },
            { .fd = down->len > 0 ? STDOUT_FILENO : -1, .events = POLLOUT },
        };

        if (p[0].events == 0)
            p[0].fd = -1;
        if (poll(p, SW_ARRAY_LEN(p), -1) < 0)
            continue;
        if (p[1].revents != 0)
            read_input(h, up);
        if (up->len > 0 && !send_input(h, up))
            up->len = 0;
        if (p[2].revents != 0)
            r = write_output(down, err);
        if (down->len == 0 && !down->ended)
            receive(h, down);
    }
    return r;
}

/* Reads input into @up for as long as it matches MUX_REQUEST and the daemon is silent. */
static bool read_mux_request(const struct hijack *h, struct direction *up)
{
    while (up->len < strlen(MUX_REQUEST)) {
        struct pollfd p[] = { { .fd = STDIN_FILENO, .events = POLLIN },
                              { .fd = hijack_fd(h), .events = POLLIN } };
        ssize_t n = 0;

        if (poll(p, SW_ARRAY_LEN(p), -1) > 0 && p[0].revents != 0)
            n = read(STDIN_FILENO, up->data + up->len, strlen(MUX_REQUEST) - up->len);
        if (n <= 0)
            return false;
        up->len += (size_t)n;
        if (memcmp(up->data, MUX_REQUEST, up->len) != 0)
            return false;
    }
    return true;
}

static int connect_stream(void *client)
{
    struct hijack *h = NULL;
    struct sw_err err;
    int fd;

    if (hijack_dial(&h, client, &err) < 0) {
        /* The client reports a daemon that has stopped, unless it can go on with another manager. */
        if (err.code != SW_E_UNAVAILABLE)
            fprintf(stderr, "%s\n", err.msg);
        return err.code;
    }
    fd = fcntl(hijack_fd(h), F_DUPFD_CLOEXEC, 0);
    hijack_close(h);
    return fd;
}

static int serve_mux(struct client *c, struct sw_err *err)
{
    SW_CLEANUP(mux_free_ptr)
    struct mux *m = mux_new(STDIN_FILENO, STDOUT_FILENO, connect_stream, c);
    SW_CLEANUP(sw_buf_fini) struct sw_buf account = SW_BUF_INIT;
    int r = 0;

    /* It precedes the response, which clients compare as a whole. */
    ssh_persist_print_account(&account);
    mux_respond(m, sw_buf_str(&account));
    while (r == 0)
        r = mux_poll(m, NULL, 0, MUX_POLL_MS, err);
    return r == MUX_ENDED ? 0 : r;
}

int system_run_dial(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static struct direction up, down;
    struct hijack *h = NULL;
    struct client *c = NULL;
    int out = fcntl(STDOUT_FILENO, F_GETFL);
    bool local;
    int r;

    (void)args;
    if (cli_client(cli, &c, err) < 0)
        return err->code;
    local = text_prefix(cli->host, "unix://");
    if (local)
        socket_group_exec_dial(cli->host + strlen("unix://"));
    if (hijack_dial(&h, c, err) < 0)
        return err->code;
    if (local && read_mux_request(h, &up))
        hijack_close(sw_steal(h));
    (void)fcntl(STDOUT_FILENO, F_SETFL, out | O_NONBLOCK);
    r = h != NULL ? relay(h, &up, &down, err) : serve_mux(c, err);
    (void)fcntl(STDOUT_FILENO, F_SETFL, out);
    hijack_close(h);
    return r;
}
