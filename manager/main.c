/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-manager: parse options, build the manager, run the loop. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <malloc.h>
#include <signal.h>
#include <stddef.h>
#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/loaded.h"
#include "common/base/macro.h"
#include "common/base/private.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/crypto/secret.h"
#include "common/io/loop.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "common/rules/node/manager_removed.h"
#include "manager/daemon/confine.h"
#include "manager/daemon/manager.h"

#define FILES 65536 /* one per session */

struct options {
    struct manager_options m;
    const char *config;
    int64_t log_level;
};

static const struct sw_opt rows[] = {
    { .name = "state-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, m.state_dir),
      .arg = "DIR",
      .def = "/var/lib/swarm/manager",
      .help = "Raft log and keys" },
    { .name = "run-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, m.run_dir),
      .arg = "DIR",
      .def = "/run/swarm",
      .help = "Sockets" },
    { .name = "log-level",
      .type = SW_OPT_CHOICE,
      .at = offsetof(struct options, log_level),
      .arg = "LEVEL",
      .def = "info",
      .choices = sw_log_levels,
      .help = "What is worth a line" },
    { .name = "config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, config),
      .arg = "FILE",
      .def = "/etc/swarm/swarm-manager.conf",
      .help = "Lines of name = value, with the names above; the default may be absent" },
};

static const struct sw_conf conf = {
    .program = "swarm-manager",
    .usage = "[OPTIONS]",
    .summary = "The control plane of a swarm on one manager node. Started by swarmd, which hands "
               "it the node's identity; it needs no privileges of its own.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
    .env_prefix = "SWARM_MANAGER_",
};

static void on_signal(uv_signal_t *h, int signum)
{
    struct manager *m = h->data;

    (void)signum;
    manager_retire(m);
}

static void create_removed_file(const char *run_dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" SW_MANAGER_REMOVED_FILE, run_dir);
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        log_warn("create '%s': %s", path, strerror(errno));
}

/* A manager allocates and frees millions of small objects. glibc merges all its fast bins whenever
 * a large block is requested, which takes time in proportion to what was freed since. */
static void tune_heap(void)
{
    sw_heap_frugal();
    (void)mallopt(M_MXFAST, 0);
}

int main(int argc, char **argv)
{
    struct options o;
    uv_signal_t signals[2];
    struct manager *m = NULL;
    struct sw_err err = { 0 };
    uv_loop_t loop;
    int status;
    int r;

    if (!sw_conf_program(&conf, sw_version, argc, argv, &o, &status))
        return status;
    sw_log_init("swarm-manager", (enum sw_log_level)o.log_level);
    o.m.on_removed = create_removed_file;
    tune_heap();
    /* A failed json_object_set_new() would otherwise omit a field without an error. */
    json_set_alloc_funcs(sw_malloc, sw_free);
    sw_loaded_release();
    sw_private_memory();
    (void)signal(SIGPIPE, SIG_IGN);
    sw_fd_allow(FILES);
    sw_loop_stats_publish();
    r = sw_crypto_init(&err);
    if (r == 0)
        r = manager_confine(&err);
    if (r == 0 && (r = uv_loop_init(&loop)) < 0)
        (void)sw_err_set(&err, r, "make an event loop: %s", uv_strerror(r));
    if (r == 0)
        r = manager_new(&m, &loop, &o.m, &err);
    if (r < 0) {
        log_error("can't start: %s", err.msg);
        return 1;
    }
    /* When the control socket answers, swarmd moves this process below the containers' pids.max. */
    sw_work_reserve_threads(&loop);
    for (int i = 0; i < 2; i++) {
        (void)uv_signal_init(&loop, &signals[i]);
        signals[i].data = m;
        (void)uv_signal_start(&signals[i], on_signal, i == 0 ? SIGTERM : SIGINT);
        uv_unref((uv_handle_t *)&signals[i]);
    }
    sw_loop_run(&loop, NULL);
    manager_free(m);
    return 0;
}
