/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarmd: parse options, look at the machine, build the agent, run the loop. */
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>
#include <uv.h>

#include "agent/agent.h"
#include "agent/api/node.h"
#include "agent/halt.h"
#include "agent/preflight/preflight.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/loaded.h"
#include "common/base/macro.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/ready.h"
#include "common/log/log.h"

#define FILES        65536 /* each container takes three */
#define LOCK_POLL_MS 50
#define STOP_WAIT_MS 5000 /* --stop-all: for a swarmd that is ending */

struct options {
    struct agent_options a;
    struct sw_opt_list log_opts;
    const char *config;
    int64_t log_level;
    bool stop_all;
};

static const struct sw_opt rows[] = {
    { .name = "state-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.state_dir),
      .arg = "DIR",
      .def = "/var/lib/swarm",
      .help = "Identity, images, containers, Raft log" },
    { .name = "run-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.run_dir),
      .arg = "DIR",
      .def = "/run/swarm",
      .help = "Sockets" },
    { .name = "socket",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.socket),
      .arg = "PATH",
      .help = "API socket (default: swarm.sock in the run directory)" },
    { .name = "socket-group",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.socket_group),
      .arg = "GROUP",
      .def = AGENT_API_GROUP,
      .help = "Its members may use the API socket, which is as much as being root; '' for root "
              "alone" },
    { .name = "host",
      .letter = 'H',
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.hosts),
      .arg = "ADDR",
      .help =
          "The API is found there as well: tcp://ADDR:PORT, for others than this machine only with "
          "--tlsverify, or unix://PATH; may be given more than once" },
    { .name = "tlsverify",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, a.tlsverify),
      .help = "At tcp:// addresses speak TLS, with clients that show a certificate" },
    { .name = "tlscacert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlscacert),
      .arg = "FILE",
      .def = "/etc/swarm/tls/ca.pem",
      .help =
          "Authority that signs the certificates of clients: whoever has one is as good as root" },
    { .name = "tlscert",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlscert),
      .arg = "FILE",
      .def = "/etc/swarm/tls/cert.pem",
      .help = "Certificate that this node shows" },
    { .name = "tlskey",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.tlskey),
      .arg = "FILE",
      .def = "/etc/swarm/tls/key.pem",
      .help = "Key of that certificate. All three files are read again when they change, and at "
              "SIGHUP" },
    { .name = "libexec-dir",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.libexec_dir),
      .arg = "DIR",
      .help = "Where swarm-manager, swarm-netd and the other programs are (default: beside "
              "swarmd)" },
    { .name = "manager-user",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.manager_user),
      .arg = "USER",
      .def = "swarm",
      .help = "User that swarm-manager runs as, '' for root" },
    { .name = "visualizer-addr",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.visualizer_addr),
      .arg = "ADDR",
      .def = "127.0.0.1:8080",
      .help = "Where managers show the cluster, '' for nowhere" },
    { .name = "advertise-addr",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.advertise_addr),
      .arg = "ADDR",
      .help = "Address or interface where other nodes find this one from now on (default: as at "
              "init or join, or the machine's new one when that is gone)" },
    { .name = "hostname",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.hostname),
      .arg = "NAME",
      .help = "Name of this node (default: the machine's)" },
    { .name = "cgroup-parent",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.cgroup_parent),
      .arg = "NAME",
      .help = "Below it lie the containers' cgroups (default: that of swarm-node.service, where "
              "systemd starts swarmd; else swarm)" },
    { .name = "log-driver",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.log_driver),
      .arg = "DRIVER",
      .def = "json-file",
      .help = "Log driver of containers that name none" },
    { .name = "log-opt",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, log_opts),
      .arg = "NAME=VALUE",
      .help = "One of its options, for all containers that use it" },
    { .name = "registry-mirror",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.registry_mirrors),
      .arg = "URL",
      .help = "Asked for images of docker.io first; may be given more than once" },
    { .name = "insecure-registry",
      .type = SW_OPT_LIST,
      .at = offsetof(struct options, a.insecure_registries),
      .arg = "HOST",
      .help = "Registry, or network as 10.0.0.0/8, that may do without a certificate or https; may "
              "be given more than once" },
    { .name = "registry-config",
      .type = SW_OPT_STRING,
      .at = offsetof(struct options, a.registry_config),
      .arg = "DIR",
      .def = "/etc/docker",
      .help = "Docker's settings for registries count here as well: certs.d, and daemon.json's "
              "registry-mirrors, insecure-registries and proxies" },
    { .name = "build-cache",
      .type = SW_OPT_SIZE,
      .at = offsetof(struct options, a.build_cache),
      .arg = "SIZE",
      .help = "Builds leave at most so much for the next ones; what was not used for longest goes "
              "first (default: a tenth of the disk)" },
    { .name = "stop-all",
      .type = SW_OPT_FLAG,
      .at = offsetof(struct options, stop_all),
      .help = "Instead of running: end containers (each by its stop signal, with its grace "
              "period), manager and networks that live on without swarmd; the next start brings "
              "them back" },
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
      .def = "/etc/swarm/swarmd.conf",
      .help = "Lines of name = value, with the names above; the default may be absent" },
};

static const struct sw_conf conf = {
    .program = "swarmd",
    .usage = "[OPTIONS]",
    .summary = "The node agent of a swarm: runs tasks as containers, serves the Docker Engine API "
               "on a Unix socket, and starts swarm-manager and swarm-netd when this node needs "
               "them. Runs as root.",
    .rows = rows,
    .n_rows = SW_ARRAY_LEN(rows),
    .env_prefix = "SWARMD_",
};

/* Two agents on one state directory would ruin each other's containers. @patience_ms: for one that
 * is just ending. */
static int lock_state(const char *dir, int patience_ms, struct sw_err *err)
{
    char path[PATH_MAX];
    FILE *f;

    if (sw_dir_make(dir, 0711, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/lock", dir);
    f = fopen(path, "we");
    if (f == NULL)
        return sw_err_errno(err, errno, "open %s", path);
    while (flock(fileno(f), LOCK_EX | LOCK_NB) < 0 && (patience_ms -= LOCK_POLL_MS) >= 0)
        (void)usleep(LOCK_POLL_MS * 1000);
    if (patience_ms < 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "another swarmd uses the state directory %s: end it, or give this one "
                          "another by --state-dir, --run-dir and --cgroup-parent",
                          dir);
    return 0; /* held until the process ends */
}

/* All that is wrong, not the first alone. Return: false when starting is no use. */
static bool machine_will_do(const struct agent_options *o)
{
    const struct preflight_options po = { .state_dir = o->state_dir,
                                          .run_dir = o->run_dir,
                                          .libexec_dir = o->libexec_dir,
                                          .manager_user = o->manager_user };
    struct preflight_facts facts;
    struct preflight_report report;

    preflight_probe(&facts, &po, sw_version);
    preflight_judge(&facts, &report);
    for (size_t i = 0; i < report.n; i++) {
        if (report.items[i].fatal)
            log_error("can't start: %s", report.items[i].text);
        else
            log_warn("%s", report.items[i].text);
    }
    return !report.fatal;
}

static void on_signal(uv_signal_t *h, int signum)
{
    if (signum == SIGHUP)
        agent_renew(h->data);
    else
        agent_stop(h->data);
}

static int start(const struct agent_options *o, uv_loop_t *loop, struct agent **out,
                 struct sw_err *err)
{
    int r = sw_crypto_init(err);

    if (r == 0)
        r = lock_state(o->state_dir, 0, err);
    if (r == 0 && (r = uv_loop_init(loop)) < 0)
        return sw_err_set(err, r, "make an event loop: %s", uv_strerror(r));
    return r == 0 ? agent_new(out, loop, o, err) : r;
}

static int stop_all(const struct agent_options *o)
{
    struct sw_err err = { 0 };

    if (lock_state(o->state_dir, STOP_WAIT_MS, &err) == 0 && agent_halt(o, &err) == 0)
        return 0;
    if (err.code == SW_E_CONFLICT)
        (void)sw_err_set(&err, SW_E_CONFLICT, "swarmd still runs with %s: stop it first",
                         o->state_dir);
    log_error("can't stop all: %s", err.msg);
    return 1;
}

int main(int argc, char **argv)
{
    static char self[PATH_MAX];
    static const int known[] = { SIGTERM, SIGINT, SIGHUP };
    struct options o;
    uv_signal_t signals[SW_ARRAY_LEN(known)];
    struct sw_err err = { 0 };
    struct agent *a = NULL;
    uv_loop_t loop;
    int status;

    if (!sw_conf_program(&conf, sw_version, argc, argv, &o, &status))
        return status;
    o.a.log_level = sw_log_levels[o.log_level];
    o.a.log_opts = o.log_opts.items;
    o.a.n_log_opts = o.log_opts.n;
    if (o.a.cgroup_parent == NULL)
        o.a.cgroup_parent = getenv("SWARM_CGROUP"); /* set by our units */
    if (o.a.cgroup_parent == NULL)
        o.a.cgroup_parent = "swarm";
    if (o.a.libexec_dir == NULL && readlink("/proc/self/exe", self, sizeof(self) - 1) > 0)
        o.a.libexec_dir = dirname(self);
    sw_log_init("swarmd", (enum sw_log_level)o.log_level);
    sw_heap_frugal();
    sw_loaded_release();
    (void)signal(SIGPIPE, SIG_IGN);
    sw_fd_allow(FILES);
    if (o.stop_all)
        return stop_all(&o.a);
    if (!machine_will_do(&o.a))
        return 1;
    if (start(&o.a, &loop, &a, &err) < 0) {
        log_error("can't start: %s", err.msg);
        return 1;
    }
    if (sw_ready(&err) < 0)
        log_warn("%s", err.msg);
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        (void)uv_signal_init(&loop, &signals[i]);
        signals[i].data = a;
        (void)uv_signal_start(&signals[i], on_signal, known[i]);
        uv_unref((uv_handle_t *)&signals[i]);
    }
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    agent_free(a);
    return 0;
}
