/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/runtime.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/time.h"
#include "common/io/unixsock.h"

#define DEADLINE_NS     (5 * SW_NS_PER_S)
#define REPLY_MAX_BYTES ((size_t)32 << 20) /* 100,000 routes or servers */
#define READ_BYTES      16384

int proxy_runtime_open(int proc_fd, struct sw_err *err)
{
    /* HAProxy can write to the directory, and a symbolic link would lead to a socket of the node. */
    int fd = openat(proc_fd, "root" PROXY_SOCKET, O_PATH | O_NOFOLLOW | O_CLOEXEC);

    return fd >= 0 ? fd : sw_err_errno(err, errno, "open HAProxy's runtime socket");
}

static int await(int fd, short events, int64_t deadline_ns, struct sw_err *err)
{
    struct pollfd p = { .fd = fd, .events = events };
    int64_t left_ms = (deadline_ns - sw_mono_ns()) / SW_NS_PER_MS;

    if (left_ms <= 0 || poll(&p, 1, (int)left_ms) == 0)
        return sw_err_set(err, SW_E_DEADLINE, "HAProxy does not answer on its runtime socket");
    return 0;
}

static int send_all(int fd, const char *text, int64_t deadline_ns, struct sw_err *err)
{
    while (*text != '\0') {
        ssize_t n = send(fd, text, strlen(text), MSG_NOSIGNAL);

        if (n >= 0)
            text += n;
        else if (errno != EAGAIN)
            return sw_err_errno(err, errno, "write to HAProxy's runtime socket");
        else if (await(fd, POLLOUT, deadline_ns, err) < 0)
            return err->code;
    }
    return 0;
}

int proxy_runtime_call(int path_fd, const char *command, char **reply, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    const int64_t deadline_ns = sw_mono_ns() + DEADLINE_NS;
    char chunk[READ_BYTES];
    char path[32];

    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", path_fd);
    if (sw_unix_connect(path, &fd, err) < 0)
        return sw_err_wrap(err, "HAProxy's runtime socket");
    if (send_all(fd, command, deadline_ns, err) < 0)
        return err->code;
    for (ssize_t n = -1; n != 0;) {
        if (await(fd, POLLIN, deadline_ns, err) < 0)
            return err->code;
        n = recv(fd, chunk, sizeof(chunk), 0);
        if (n < 0 && errno != EAGAIN)
            return sw_err_errno(err, errno, "read from HAProxy's runtime socket");
        if (n > 0)
            sw_buf_add(&text, chunk, (size_t)n);
        if (text.len > REPLY_MAX_BYTES || sw_buf_failed(&text))
            return sw_err_set(err, SW_E_EXHAUSTED, "HAProxy's reply is too long");
    }
    *reply = sw_allocated(sw_buf_steal(&text));
    return 0;
}

/* The message has only the first two words of the command, because the others may be secret. */
static int refused(const struct proxy_command *c, struct sw_err *err)
{
    size_t verb = strcspn(c->text, " ") + 1;
    int shown = 0;

    while (isprint((unsigned char)c->reply[shown]))
        shown++;
    return sw_err_set(err, SW_E_PROTOCOL, "HAProxy refused \"%.*s\": %.*s",
                      (int)(verb + strcspn(c->text + verb, " ")), c->text, shown, c->reply);
}

int proxy_runtime_run(int path_fd, struct proxy_batch *batch, struct sw_err *err)
{
    for (size_t i = 0; i < batch->n; i++) {
        struct proxy_command *c = &batch->commands[i];

        if (proxy_runtime_call(path_fd, c->text, &c->reply, err) < 0)
            return err->code;
        if (proxy_command_failed(c))
            return refused(c, err);
    }
    return 0;
}
