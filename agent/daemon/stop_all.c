/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/stop_all.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

#include "agent/api/socket/holder.h"
#include "agent/https/health/shutdown.h"
#include "agent/net/address/address.h"
#include "agent/net/kernel/kern.h"
#include "agent/net/netd/netd_pipe.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/sandbox/stop_all.h"
#include "agent/storage/plugin/managed.h"
#include "agent/storage/replication/shutdown.h"
#include "agent/volume/plugin/client/plugin.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "common/base/alloc.h"
#include "common/base/process.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "swarm/v1/netd.pb-c.h"

/* TimeoutStopSec= in swarm-node.service must be longer than these timeouts and
 * SW_SHUTDOWN_DELAY_MAX_S together. */
#define CONTAINERS_MS 300000
#define UNMOUNT_MS    60000
#define PROGRAM_MS    10000
/* For requests that the new holder of a floating address forwards, and this node passes on to others. */
#define HANDOVER_NS (5 * SW_NS_PER_S)

static void sleep_until(int64_t mono_ns)
{
    for (int64_t left_ns; (left_ns = mono_ns - sw_mono_ns()) > 0;)
        (void)poll(NULL, 0, (int)(left_ns / SW_NS_PER_MS) + 1);
}

/* The node serves as usual meanwhile. swarm-netd still answers, so the leader keeps its tasks. */
static void redirect_clients(const struct agent_options *o)
{
    int64_t until_ns = https_health_shutdown(o->run_dir);

    if (addresses_hand_over(o->state_dir))
        until_ns = SW_MAX(until_ns, sw_mono_ns() + HANDOVER_NS);
    sleep_until(until_ns);
    addresses_remove_all(o->state_dir, false); /* a standby takes over while the containers stop */
}

/* Stop the process that listens on @path with SIGTERM, or with SIGKILL after PROGRAM_MS. */
static void end_listener(const char *path, const char *name)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    SW_CLEANUP(sw_close_ptr) int process = -1;
    struct pollfd p = { .events = POLLIN };
    struct sw_unix_cred cred;
    struct sw_err err;

    if (sw_unix_connect(path, &fd, &err) < 0 || sw_unix_cred(fd, &cred, &err) < 0)
        return;
    process = p.fd = sw_unix_open_peer(fd);
    if (process < 0)
        return;
    log_info("stopping %s pid=%d", name, (int)cred.pid);
    if (sw_process_signal(process, SIGTERM) == 0 && poll(&p, 1, PROGRAM_MS) == 0) {
        log_warn("%s did not stop in time: killing it", name);
        (void)sw_process_signal(process, SIGKILL);
        (void)poll(&p, 1, PROGRAM_MS);
    }
}

/* swarm-netd runs until the last container has stopped. The leader must not take its answers for a
 * restart of swarmd, or it would replace the tasks only then. */
static void announce_stopping(const char *netd_path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf frame = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    Swarm__V1__NetdRequest request = SWARM__V1__NETD_REQUEST__INIT;
    Swarm__V1__NetdHello hello = SWARM__V1__NETD_HELLO__INIT;
    struct netd_pipe out;
    struct sw_err err;

    hello.version = 1;
    hello.stopping = true;
    request.seq = 1;
    request.what_case = SWARM__V1__NETD_REQUEST__WHAT_HELLO;
    request.hello = &hello;
    if (sw_unix_connect(netd_path, &fd, &err) < 0 || pb_pack(&request, &frame) < 0)
        return;
    netd_pipe_init(&out, fd);
    if (netd_pipe_write(&out, frame.data, frame.len, NULL, 0, &err) < 0 ||
        netd_pipe_flush(&out, &err) < 0)
        log_warn("cannot notify swarm-netd of the shutdown: %s", err.msg);
    netd_pipe_fini(&out);
}

/* A plugin flushes its cache and detaches its disk on Unmount, not necessarily on SIGTERM. */
static int unmount_plugin_volumes(const struct agent_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/volumes", o->state_dir);
    uv_loop_t *loop = uv_default_loop();
    const struct plugins_options po = {
        .loop = loop, .dirs = o->plugin_dirs.items, .n_dirs = o->plugin_dirs.n, .default_dirs = true
    };
    struct plugins *plugins;
    int r;

    if (loop == NULL)
        return sw_err_set(err, SW_E_INTERNAL, "cannot create an event loop");
    if (sw_crypto_init(err) < 0)
        return err->code;
    plugins = plugins_new(&po);
    managed_register_stored(o->state_dir, o->run_dir, plugins);
    r = plugin_volumes_unmount_all(loop, plugins, dir, UNMOUNT_MS, err);
    plugins_free(plugins);
    (void)uv_run(loop, UV_RUN_NOWAIT); /* releases the closed handles */
    return r;
}

static int remove_networks(const struct agent_options *o, struct sw_err *err)
{
    const struct kern_options ko = { .state_dir = o->state_dir };
    struct kern *k;
    int r = kern_new(&k, &ko, err);

    if (r < 0)
        return r;
    r = kern_purge(k, true, err);
    kern_free(k);
    return r;
}

int agent_stop_all(const struct agent_options *o, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *bundles = sw_asprintf("%s/containers", o->state_dir);
    SW_CLEANUP(sw_free_ptr)
    char *manager = sw_asprintf("%s/manager/manager-control.sock", o->run_dir);
    SW_CLEANUP(sw_free_ptr) char *netd = sw_asprintf("%s/netd.sock", o->run_dir);
    struct replication_shutdown *replicas;
    struct cgroup parent;
    struct sw_err later;
    int r;

    socket_holder_stop(o->run_dir); /* first, so that no container waits for the API */
    redirect_clients(o);
    announce_stopping(netd);
    replicas = replication_shutdown_begin(o->state_dir, o->run_dir, o->cgroup_parent);
    r = container_stop_all(bundles, o->cgroup_parent, CONTAINERS_MS, err);
    replication_shutdown_end(replicas);
    /* after the containers, which write to the plugins' volumes until they exit */
    if (r >= 0 && unmount_plugin_volumes(o, &later) < 0)
        log_warn("cannot unmount the volumes of plugins: %s", later.msg);
    if (managed_stop_all(o->state_dir, o->cgroup_parent, &later) < 0)
        log_warn("cannot stop the plugins: %s", later.msg);
    /* The provider routes an address to this node until the hook of the next holder has run. */
    addresses_remove_all(o->state_dir, true);
    end_listener(manager, "swarm-manager");
    end_listener(netd, "swarm-netd");
    if (cgroup_init(&parent, CGROUP_ROOT, o->cgroup_parent, "", &later) == 0)
        cgroup_remove_own(&parent);
    if (remove_networks(o, &later) < 0 && r >= 0) {
        *err = later;
        r = later.code;
    }
    if (r >= 0)
        log_info("all containers and helper processes have stopped containers=%d", r);
    return r < 0 ? r : 0;
}
