/* SPDX-License-Identifier: Apache-2.0
 * net_netd.c - finds, starts and restarts swarm-netd.
 *
 * swarm-netd outlives swarmd. The client keeps trying to connect; if nothing listens on the socket,
 * a new process is started, with exponential back-off while it keeps exiting. A process that hangs
 * is killed. net_tell.c sends it its configuration. */
#include <errno.h>
#include <signal.h>

#include "agent/net/net_paths.h"
#include "agent/net/net_priv.h"
#include "agent/net/net_watchdog.h"
#include "common/base/alloc.h"
#include "common/io/exe.h"
#include "common/io/file.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define NETD_GREET_MS 1000 /* time for a running process to answer before another is started */

static const struct sw_restart_policy policy = { .first_ms = 100,
                                                 .longest_ms = 10000,
                                                 .stable_ms = 2000 };

static char *netd_socket(const struct net *net)
{
    return sw_asprintf("%s/netd.sock", net->run_dir);
}

/* Is there a process behind the socket? A Unix socket connects or fails at once. */
static bool netd_listens(const struct net *net)
{
    SW_CLEANUP(sw_free_ptr) char *path = netd_socket(net);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    struct sw_err ignored;
    int r = sw_unix_connect(path, &fd, &ignored);

    return r == 0 || r == -EAGAIN;
}

/* ------------------------------------------------------------------------------------- process */

static void start_later(struct net *net)
{
    struct net_netd *d = &net->netd;

    if (!net->closing && d->client != NULL && !sw_timer_is_running(&d->restart.timer))
        (void)sw_restart_later(&d->restart);
}

static void process_on_exit(void *arg, int64_t status, int sig)
{
    log_warn("swarm-netd ended status=%lld signal=%d", (long long)status, sig);
    net_problem_netd_exited(arg, status, sig);
    start_later(arg);
}

static int process_start(struct net *net, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = netd_socket(net);
    const char *argv[] = { net->netd_path, "--socket",
                           path,           net->netd_user != NULL ? "--user" : NULL,
                           net->netd_user, NULL };
    const struct sw_helper_options o = {
        .loop = net->loop, .argv = argv, .stdin_fd = -1, .on_exit = process_on_exit, .arg = net
    };
    int pid;

    if (sw_helper_spawn(&net->netd.process, &o, err) < 0)
        return err->code;
    pid = sw_helper_pid(net->netd.process);
    net->netd_starts++;
    log_info("swarm-netd started pid=%d", pid);
    return 0;
}

static void start_fire(void *arg)
{
    struct net *net = arg;
    struct sw_err err;

    if (net->closing || net->netd.up || net->netd.process != NULL)
        return;
    if (!netd_listens(net) && process_start(net, &err) < 0)
        log_error("%s", err.msg);
    start_later(net); /* look again: it may die before it listens */
}

/* ---------------------------------------------------------------------------------- connection */

static void netd_on_up(void *ctx, const Swarm__V1__NetdHelloReply *hello)
{
    struct net *net = ctx;
    struct net_netd *d = &net->netd;
    const int pid = netd_client_pid(d->client); /* 0 if it is in another PID namespace */

    sw_timer_stop(&d->restart.timer);
    d->up = true;
    d->round++;
    sw_restart_started(&d->restart);
    d->workers = hello->workers;
    log_info("swarm-netd connected pid=%d workers=%u cipher=\"%s\"", pid, d->workers,
             hello->cipher);
    if (pid > 0 && net->cb.on_netd_process != NULL)
        net->cb.on_netd_process(net->cb.arg, pid);
    net_tell_all(net, hello);
}

static void netd_on_down(void *ctx, const struct sw_err *why)
{
    struct net *net = ctx;
    struct net_netd *d = &net->netd;

    d->up = false;
    if (net->closing)
        return;
    net_paths_changed(net, NULL);
    log_warn("swarm-netd lost error=%s", why->msg);
    start_later(net);
    net_applied_check(net);
}

static void log_event(const struct net *net, const Swarm__V1__NetdEvent *e)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__DataPeer *peer = net_find_peer(net, e->node);
    const char *name = "";

    if (peer != NULL)
        name = peer->hostname[0] != '\0' ? peer->hostname : peer->data_addr;
    log_warn("data plane event kind=%d%s%s value=%llu text=\"%s\"", (int)e->kind,
             peer != NULL ? " node=" : "", name, (unsigned long long)e->value, e->text);
}

static void replace_after_rollback(struct net *net)
{
    struct sw_err err;

    log_warn("this machine was rolled back to a snapshot; replacing swarm-netd and its keys");
    if (net->cb.on_rollback != NULL)
        net->cb.on_rollback(net->cb.arg);
    if (netd_client_signal(net->netd.client, SIGTERM, &err) < 0)
        log_warn("cannot replace swarm-netd error=%s", err.msg);
}

static void netd_on_event(void *ctx, const Swarm__V1__NetdEvent *e)
{
    if (e->kind == SWARM__V1__NETD_EVENT__KIND__ROLLED_BACK)
        replace_after_rollback(ctx);
    else if (e->kind == SWARM__V1__NETD_EVENT__KIND__PEER_HEARD)
        net_node_silent(ctx, e->node, KERN_REACHABLE);
    else if (e->kind == SWARM__V1__NETD_EVENT__KIND__PEER_NO_PATH)
        net_node_silent(ctx, e->node, KERN_NO_PATH);
    else if (e->kind == SWARM__V1__NETD_EVENT__KIND__PEER_SILENT)
        net_node_silent(ctx, e->node, KERN_SILENT);
    else if (e->kind == SWARM__V1__NETD_EVENT__KIND__PATHS)
        net_paths_changed(ctx, e->paths);
    else
        log_event(ctx, e);
}

/* ------------------------------------------------------------------------------------ watchdog */

/* A process that hangs still holds the sockets. Kill it, so that it is replaced; otherwise send an
 * empty request as a ping. */
static void watchdog_fire(void *arg)
{
    struct net *net = arg;
    struct net_netd *d = &net->netd;
    Swarm__V1__NetdRequest ping = SWARM__V1__NETD_REQUEST__INIT;
    pid_t pid = netd_client_pid(d->client);
    uint64_t unanswered = netd_client_unanswered(d->client);
    struct sw_err err;

    sw_timer_start(&d->watchdog_timer, NET_WATCHDOG_MS);
    net_problem_netd(net);
    net_paths_check_nat(net);
    if (net_watchdog_check(&d->watchdog, unanswered,
                           pid > 0 ? net_watchdog_process_state(pid) : 'R')) {
        log_error("swarm-netd is not responding, killing it pid=%d", (int)pid);
        if (netd_client_signal(d->client, SIGKILL, &err) < 0)
            log_warn("%s", err.msg);
    } else if (d->up && unanswered == 0) {
        (void)netd_client_request(d->client, &ping, NULL, 0, NULL, NULL, &err);
    }
}

int net_netd_start(struct net *net, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = netd_socket(net);
    struct netd_client_watch watch = { net, netd_on_up, netd_on_down, netd_on_event };
    bool running;
    int r;

    if (net->netd_path == NULL)
        return 0;
    r = sw_dir_make(net->run_dir, 0755, err);
    if (r < 0)
        return r;
    sw_restart_init(&net->netd.restart, net->loop, &policy, start_fire, net);
    sw_timer_init(&net->netd.watchdog_timer, net->loop, watchdog_fire, net);
    sw_timer_init(&net->netd.send, net->loop, net_tell_send_fire, net);
    sw_timer_init(&net->netd.retry, net->loop, net_tell_retry_fire, net);
    sw_timer_init(&net->netd.sockets_retry, net->loop, net_tell_sockets_fire, net);
    /* Probe before the client connects, because swarm-netd serves only its latest connection. */
    running = netd_listens(net);
    r = netd_client_new(&net->netd.client, net->loop, path, &watch, err);
    if (r < 0)
        return r;
    sw_timer_start(&net->netd.restart.timer, running ? NETD_GREET_MS : 0);
    sw_timer_start(&net->netd.watchdog_timer, NET_WATCHDOG_MS);
    return 0;
}

static void netd_closed(void *ctx)
{
    struct net *net = ctx;

    net->closes--;
    net_idle(net);
}

void net_netd_close(struct net *net)
{
    struct net_netd *d = &net->netd;

    sw_timer_stop(&d->restart.timer);
    sw_timer_stop(&d->watchdog_timer);
    sw_timer_stop(&d->send);
    sw_timer_stop(&d->retry);
    sw_timer_stop(&d->sockets_retry);
    sw_helper_close(d->process);
    if (d->client == NULL)
        return;
    net->closes++;
    netd_client_close(d->client, netd_closed, net);
    d->client = NULL;
    d->up = false;
}

void net_netd_free(struct net *net)
{
    struct net_netd *d = &net->netd;

    sw_timer_fini(&d->restart.timer);
    sw_timer_fini(&d->watchdog_timer);
    sw_timer_fini(&d->send);
    sw_timer_fini(&d->retry);
    sw_timer_fini(&d->sockets_retry);
    sw_strs_fini(&d->dns);
    net_tell_forget_keys(net);
    sw_free(d->made);
}

void net_netd_end(struct net *net)
{
    struct net_netd *d = &net->netd;
    struct sw_err err;

    net_tell_forget_keys(net);
    d->n_made = 0;
    if (d->up && netd_client_signal(d->client, SIGTERM, &err) < 0)
        log_warn("cannot stop swarm-netd error=%s", err.msg);
}

void net_netd_upgrade(struct net *net)
{
    pid_t pid = net->netd.up ? netd_client_pid(net->netd.client) : 0;
    struct sw_err err;
    bool first = !net->netd.libraries_checked;

    if (pid <= 1 || net->netd_path == NULL)
        return;
    /* A replacement interrupts the data path, so an updated library waits for a restart of swarmd. */
    net->netd.libraries_checked = true;
    if (sw_exe_is_replaced(pid, net->netd_path))
        log_info("replacing swarm-netd of an earlier version pid=%d", (int)pid);
    else if (first && sw_exe_has_deleted_library(pid))
        log_info("replacing swarm-netd, which uses a library that was updated pid=%d", (int)pid);
    else
        return;
    if (netd_client_signal(net->netd.client, SIGTERM, &err) < 0)
        log_warn("cannot replace swarm-netd error=%s", err.msg);
}

uint32_t net_data_workers(const struct net *net)
{
    return net->netd.workers;
}
