/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-netd: encrypted overlay data plane and the containers' resolver. */
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <unistd.h>

#include <uv.h>

#include "agent/net/netd/control.h"
#include "agent/net/netd/netd_client.h"
#include "agent/net/netd/sandbox.h"
#include "agent/net/netd/worker.h"
#include "common/base/alloc.h"
#include "common/base/loaded.h"
#include "common/base/macro.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/confine/confine.h"
#include "common/crypto/aead.h"
#include "common/io/loop.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

struct options {
    const char *socket;
    const char *user;
    int64_t listen_fd;
    int64_t log_level;
    const char *config;
    bool no_sandbox;
};

static const struct sw_opt rows[] = {
    { .name = "socket",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, socket),
      .arg = "PATH",
      .def = NETD_SOCKET_PATH,
      .help = "Where swarmd connects" },
    { .name = "listen-fd",
      .type = SW_OPT_INT,
      .at = offsetof(struct options, listen_fd),
      .arg = "N",
      .def = "-1",
      .min = -1,
      .max = 65535,
      .help = "An inherited listening socket to use instead" },
    { .name = "user",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, user),
      .arg = "NAME",
      .help = "Run as this user once the socket is there" },
    { .name = "log-level",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, log_level),
      .arg = "LEVEL",
      .def = "info",
      .choices = sw_log_levels,
      .help = "What is worth a line" },
    { .name = "no-sandbox",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, no_sandbox),
      .help = "Leave system calls unfiltered, to debug" },
    { .name = "config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, config),
      .arg = "FILE",
      .def = "/etc/swarm/swarm-netd.conf",
      .help = "Lines of name = value, with the names above; the default may be absent" },
};

static const struct sw_conf conf = {
    .program = "swarm-netd",
    .usage = "[OPTIONS]",
    .summary = "Encrypted overlay data plane and resolver of this node's containers. Started by "
               "swarmd.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
    .env_prefix = "SWARM_NETD_",
};

static void on_signal(uv_signal_t *h, int signum)
{
    bool *stop = h->data;

    (void)signum;
    *stop = true;
}

static void close_handle(uv_handle_t *h, void *arg)
{
    (void)arg;
    if (!uv_is_closing(h))
        uv_close(h, NULL);
}

static int serve(uv_loop_t *loop, int listen_fd, const struct options *o, struct sw_err *err)
{
    struct netd_control *control = NULL;
    uv_signal_t term, intr;
    uv_tcp_t first; /* libuv opens a spare descriptor with the first stream: before the filter */
    unsigned cpus = (unsigned)sysconf(_SC_NPROCESSORS_ONLN);
    bool stop = false;
    int r;

    sw_loop_stats_publish();
    (void)uv_tcp_init(loop, &first);
    (void)uv_signal_init(loop, &term);
    (void)uv_signal_init(loop, &intr);
    term.data = intr.data = &stop;
    (void)uv_signal_start(&term, on_signal, SIGTERM);
    (void)uv_signal_start(&intr, on_signal, SIGINT);
    r = netd_control_new(&control, loop, listen_fd, cpus, err);
    if (r == 0 && !o->no_sandbox && (r = netd_sandbox_seal(err)) < 0)
        netd_control_free(control);
    if (r == 0) {
        log_info("ready cipher=\"%s\" workers=%u",
                 sw_aead_best(sw_aead_suites(), sw_aead_suites())->name, netd_workers_count(cpus));
        sw_loop_run(loop, &stop);
        netd_control_free(control);
    }
    uv_close((uv_handle_t *)&first, NULL);
    uv_close((uv_handle_t *)&term, NULL);
    uv_close((uv_handle_t *)&intr, NULL);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    uv_walk(loop, close_handle, NULL);
    (void)uv_run(loop, UV_RUN_DEFAULT);
    return r;
}

static int run(const struct options *o, struct sw_err *err)
{
    uv_loop_t loop;
    int fd = (int)o->listen_fd;
    int r = sw_aead_init(err);

    sw_user_ns_detect();
    if (r == 0 && fd < 0)
        r = sw_unix_listen(o->socket, 0600, &fd, err);
    if (r == 0)
        r = netd_sandbox_enter(o->user, err);
    if (r == 0 && !o->no_sandbox)
        r = sw_confine_no_io_uring(err);
    if (r < 0)
        return r;
    r = uv_loop_init(&loop);
    if (r < 0)
        return sw_err_set(err, r, "event loop");
    r = serve(&loop, fd, o, err);
    (void)uv_loop_close(&loop);
    return r;
}

int main(int argc, char **argv)
{
    struct options o;
    struct sw_err err;
    int status;

    if (!sw_conf_program(&conf, sw_version, argc, argv, &o, &status))
        return status;
    sw_log_init("swarm-netd", (enum sw_log_level)o.log_level);
    sw_heap_frugal();
    sw_loaded_release();
    (void)signal(SIGPIPE, SIG_IGN);
    if (run(&o, &err) < 0) {
        log_error("can't start: %s", err.msg);
        return 1;
    }
    return 0;
}
