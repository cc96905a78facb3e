/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-socket: keeps the API's Unix sockets open while swarmd is not running. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/api/socket/protocol.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/confine/confine.h"
#include "common/io/unixsock.h"

#define CHECK_MS   500 /* interval of the checks for the deadline and for the control socket */
#define REQUEST_MS 100 /* how long a refused client has to send its request */

struct options {
    const char *control;
    int64_t sockets;
    int64_t wait_s;
};

static const struct sw_opt rows[] = {
    { .name = "control",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, control),
      .arg = "PATH",
      .help = "Path of the control socket, which is descriptor 3" },
    { .name = "sockets",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, sockets),
      .arg = "N",
      .def = "1",
      .min = 1,
      .max = SOCKET_HELD_MAX,
      .help = "Number of API sockets, from descriptor 4" },
    { .name = "wait",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, wait_s),
      .arg = "SECONDS",
      .def = "15",
      .min = 0,
      .max = 3600,
      .help = "How long requests wait for the next swarmd" },
};

static const struct sw_conf conf = {
    .program = "swarm-socket",
    .usage = "[OPTIONS]",
    .summary = "Keeps the API sockets open while swarmd restarts. Started by swarmd, which passes "
               "it the listening sockets.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
    .env_prefix = "SWARM_SOCKET_",
};

static int n_sockets;

static void wait_for_eof(int fd)
{
    char byte;
    ssize_t n;

    do {
        n = read(fd, &byte, 1);
    } while (n > 0 || (n < 0 && errno == EINTR));
}

/* Returns when the new swarmd has started its own swarm-socket, or has exited. */
static void hand_over(void)
{
    SW_CLEANUP(sw_close_ptr) int fd = accept4(SOCKET_CONTROL_FD, NULL, NULL, SOCK_CLOEXEC);
    char byte = 0;
    const struct iovec message = { &byte, 1 };
    int fds[SOCKET_HELD_MAX];

    for (int i = 0; i < n_sockets; i++)
        fds[i] = SOCKET_FIRST_FD + i;
    if (fd >= 0 && sw_unix_send(fd, &message, 1, fds, (size_t)n_sockets) == 1)
        wait_for_eof(fd);
}

static void refuse_client(int listener)
{
    static const char body[] = "{\"message\":\"swarmd is not running\"}\n";
    SW_CLEANUP(sw_close_ptr) int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
    struct pollfd request = { .fd = fd, .events = POLLIN };
    char discard[8192];

    /* Clients report a response that precedes their request as a protocol error. */
    if (fd < 0 || poll(&request, 1, REQUEST_MS) != 1 || read(fd, discard, sizeof(discard)) <= 0)
        return;
    (void)dprintf(fd,
                  "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\n"
                  "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
                  sizeof(body) - 1, body);
}

/* Until the deadline, clients wait in the listen queue. A swarmd that fails to start does not extend
 * it. Returns once @control_file has been removed. */
static void hold(int control_file, int64_t deadline_ns)
{
    struct pollfd fds[1 + SOCKET_HELD_MAX] = { { .fd = SOCKET_CONTROL_FD, .events = POLLIN } };
    struct stat st;

    for (int i = 0; i < n_sockets; i++)
        fds[1 + i] = (struct pollfd){ .fd = SOCKET_FIRST_FD + i, .events = POLLIN };
    while (fstat(control_file, &st) == 0 && st.st_nlink > 0) {
        int n = sw_mono_ns() < deadline_ns ? 1 : 1 + n_sockets;

        if (poll(fds, (nfds_t)n, CHECK_MS) <= 0)
            continue;
        if (fds[0].revents != 0) {
            hand_over();
            continue;
        }
        for (int i = 1; i < n; i++)
            if (fds[i].revents != 0)
                refuse_client(fds[i].fd);
    }
}

int main(int argc, char **argv)
{
    const struct sw_privileges nobody = {
        .change_user = geteuid() == 0, .uid = SW_NOBODY, .gid = SW_NOBODY, .no_ptrace = true
    };
    struct options o;
    struct sw_err err;
    int control_file;
    int status;

    if (!sw_conf_program(&conf, sw_version, argc, argv, &o, &status))
        return status;
    if (o.control == NULL) {
        (void)fputs("swarm-socket: this program is started by swarmd\n"
                    "See 'swarm-socket --help'.\n",
                    stderr);
        return SW_CONF_EXIT_USAGE;
    }
    n_sockets = (int)o.sockets;
    (void)signal(SIGPIPE, SIG_IGN);
    control_file = open(o.control, O_PATH | O_CLOEXEC);
    status = control_file < 0 ? sw_err_errno(&err, errno, "open '%s'", o.control)
                              : sw_confine_privileges(&nobody, &err);
    if (status < 0) {
        (void)fprintf(stderr, "swarm-socket: %s\n", err.msg);
        return 1;
    }
    wait_for_eof(STDIN_FILENO);
    hold(control_file, sw_mono_ns() + o.wait_s * SW_NS_PER_S);
    return 0;
}
