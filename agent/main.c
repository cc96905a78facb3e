/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarmd: parse options, look at the machine, build the agent, run the loop. */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>
#include <uv.h>

#include "agent/container/policy.h"
#include "agent/daemon/agent.h"
#include "agent/daemon/daemon_json.h"
#include "agent/daemon/options.h"
#include "agent/daemon/preflight/preflight.h"
#include "agent/daemon/stop_all.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/loaded.h"
#include "common/base/macro.h"
#include "common/base/private.h"
#include "common/base/text.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"
#include "common/conf/program.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"
#include "common/io/loop.h"
#include "common/io/ready.h"
#include "common/log/log.h"

#define FILES        65536 /* each container takes three */
#define LOCK_POLL_MS 50
#define STOP_WAIT_MS 5000 /* how long --stop-all waits for a swarmd that is exiting */

/* Lock the state directory, because two agents would destroy each other's containers. Wait up to
 * @wait_ms for a swarmd that is exiting. */
static int lock_state(const char *dir, int wait_ms, struct sw_err *err)
{
    char path[PATH_MAX];
    int fd;

    if (sw_dir_make(dir, 0711, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/lock", dir);
    /* A swarm-socket before 2.0 has a lease on the file, and exits when it is opened for writing.
     * upgrade_check() needs that process to see that the running release is too old. */
    fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return sw_err_errno(err, errno, "open %s", path);
    while (flock(fd, LOCK_EX | LOCK_NB) < 0 && (wait_ms -= LOCK_POLL_MS) >= 0)
        (void)usleep(LOCK_POLL_MS * 1000);
    if (wait_ms < 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "another swarmd uses the state directory %s: end it, or give this one "
                          "another by --state-dir, --run-dir and --cgroup-parent",
                          dir);
    return 0; /* held until the process ends */
}

static void run_preflight(const struct agent_options *o, struct preflight_report *out)
{
    const struct preflight_options po = { .state_dir = o->state_dir,
                                          .run_dir = o->run_dir,
                                          .libexec_dir = o->libexec_dir,
                                          .manager_user = o->manager_user };
    struct preflight_facts facts;

    preflight_probe(&facts, &po, sw_version);
    preflight_judge(&facts, out);
}

/* All that is wrong, not the first alone. Return: false when starting is no use. */
static bool machine_will_do(const struct agent_options *o)
{
    struct preflight_report report;

    run_preflight(o, &report);
    for (size_t i = 0; i < report.n; i++) {
        if (report.items[i].fatal)
            log_error("can't start: %s", report.items[i].text);
        else
            log_warn("%s", report.items[i].text);
    }
    /* Not part of the report, because "swarm doctor" would then never find the node healthy. */
    if (sw_in_user_ns())
        log_warn("this node runs in a user namespace, where eBPF is not permitted: a container can "
                 "use any device of the node that is mounted into it, and networks are not "
                 "isolated while the nftables rules are flushed");
    return !report.fatal;
}

/* Validate the options and add daemon.json. Return: false if an option of swarmd is invalid. */
static bool load_options(struct options *o)
{
    struct sw_err err;

    if (options_settle(o, &err) < 0 || daemon_json_apply(o, &err) < 0) {
        log_error("can't start: %s", err.msg);
        return false;
    }
    for (size_t i = 0; i < o->a.n_warnings; i++)
        log_warn("%s", o->a.warnings[i]);
    sw_log_init("swarmd", (enum sw_log_level)o->log_level);
    return true;
}

static void add_item(json_t *items, const char *kind, const char *subject, bool fatal,
                     const char *text)
{
    char message[PREFLIGHT_TEXT_MAX];

    (void)snprintf(message, sizeof(message), "%s", text);
    sw_text_repair(message);
    (void)json_array_append_new(items, json_pack("{s:s,s:s,s:b,s:s}", "Kind", kind, "Subject",
                                                 subject, "Fatal", fatal, "Message", message));
}

/* --check: print the results of the startup checks. Return: the exit status. */
static int check(struct options *o)
{
    json_auto_t *items = json_array();
    struct preflight_report report;
    struct sw_err err;
    bool valid = options_settle(o, &err) == 0 && daemon_json_apply(o, &err) == 0;

    if (!valid)
        add_item(items, "configuration", "", true, err.msg);
    for (size_t i = 0; i < o->a.n_warnings; i++)
        add_item(items, "configuration", "", false, o->a.warnings[i]);
    run_preflight(&o->a, &report);
    for (const struct preflight_item *i = report.items; i < report.items + report.n; i++)
        add_item(items, i->kind, i->subject, i->fatal, i->text);
    if (json_dumpf(items, stdout, JSON_INDENT(2)) < 0 || puts("") < 0)
        return 1;
    return valid && !report.fatal ? 0 : 1;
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

    if (lock_state(o->state_dir, STOP_WAIT_MS, &err) == 0 && agent_stop_all(o, &err) == 0)
        return 0;
    if (err.code == SW_E_CONFLICT)
        (void)sw_err_set(&err, SW_E_CONFLICT, "swarmd is still running with %s: stop it first",
                         o->state_dir);
    log_error("can't stop all: %s", err.msg);
    return 1;
}

int main(int argc, char **argv)
{
    static char self[PATH_MAX];
    static const int known[] = { SIGTERM, SIGINT, SIGHUP };
    struct options o = { 0 };
    uv_signal_t signals[SW_ARRAY_LEN(known)];
    struct sw_err err = { 0 };
    struct agent *a = NULL;
    uv_loop_t loop;
    int status;

    if (!sw_conf_program(&options_conf, sw_version, argc, argv, &o, &status))
        return status;
    o.a.image_gc_min_age_set =
        sw_conf_said(&options_conf, sw_conf_find(&options_conf, "image-gc-min-age"), &o);
    if (o.a.cgroup_parent == NULL)
        o.a.cgroup_parent = getenv("SWARM_CGROUP"); /* set by the systemd units */
    if (o.a.cgroup_parent == NULL)
        o.a.cgroup_parent = "swarm";
    if (o.a.libexec_dir == NULL && readlink("/proc/self/exe", self, sizeof(self) - 1) > 0)
        o.a.libexec_dir = dirname(self);
    sw_log_init("swarmd", (enum sw_log_level)o.log_level);
    sw_user_ns_detect();
    sw_heap_frugal();
    json_set_alloc_funcs(sw_malloc, sw_free); /* jansson would omit what it cannot allocate */
    sw_loaded_release();
    sw_private_memory();
    (void)signal(SIGPIPE, SIG_IGN);
    sw_fd_allow(FILES);
    if (o.stop_all)
        return stop_all(&o.a);
    if (o.check)
        return check(&o);
    if (!load_options(&o) || !machine_will_do(&o.a))
        return 1;
    if (start(&o.a, &loop, &a, &err) < 0) {
        log_error("can't start: %s", err.msg);
        return 1;
    }
    if (policy_check(o.a.policy, NULL, &err) < 0)
        log_error("no task will start: %s", err.msg);
    if (sw_ready(&err) < 0)
        log_warn("%s", err.msg);
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        (void)uv_signal_init(&loop, &signals[i]);
        signals[i].data = a;
        (void)uv_signal_start(&signals[i], on_signal, known[i]);
        uv_unref((uv_handle_t *)&signals[i]);
    }
    sw_loop_stats_publish();
    sw_loop_run(&loop, NULL);
    agent_free(a);
    return 0;
}
