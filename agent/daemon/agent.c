/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/agent.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/api.h"
#include "agent/api/audit/audit.h"
#include "agent/api/backup/backup.h"
#include "agent/api/backup_repository.h"
#include "agent/api/create/codec.h"
#include "agent/api/disk_requests.h"
#include "agent/api/engine_id.h"
#include "agent/api/metrics/metrics.h"
#include "agent/api/socket/holder.h"
#include "agent/api/socket_mounts.h"
#include "agent/api/tls/supervisor.h"
#include "agent/base/disk/disk.h"
#include "agent/base/event/event.h"
#include "agent/base/event/swarm.h"
#include "agent/base/software/software.h"
#include "agent/build/build.h"
#include "agent/build/buildkit/buildkit.h"
#include "agent/cluster/adapters/floating_addresses.h"
#include "agent/cluster/adapters/health.h"
#include "agent/cluster/adapters/https_health.h"
#include "agent/cluster/adapters/https_proxy.h"
#include "agent/cluster/adapters/image_source.h"
#include "agent/cluster/adapters/standby_images.h"
#include "agent/cluster/adapters/volume_mover.h"
#include "agent/cluster/adapters/volume_needs.h"
#include "agent/cluster/adapters/webhook_requests.h"
#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/cluster/mounts/mounts.h"
#include "agent/cluster/session/content.h"
#include "agent/cluster/session/session.h"
#include "agent/cluster/worker/worker.h"
#include "agent/container/ctr.h"
#include "agent/container/log/log_driver.h"
#include "agent/container/policy.h"
#include "agent/container/standalone.h"
#include "agent/daemon/listeners.h"
#include "agent/daemon/upgrade/upgrade.h"
#include "agent/https/acme/acme.h"
#include "agent/image/gc/gc.h"
#include "agent/image/image.h"
#include "agent/image/peer/locate.h"
#include "agent/image/registry/registry.h"
#include "agent/net/net.h"
#include "agent/sandbox/container.h"
#include "agent/sandbox/core/cgroup.h"
#include "agent/storage/plugin/managed.h"
#include "agent/storage/replication/replication.h"
#include "agent/volume/plugin/client/plugin.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/http/server.h"
#include "common/io/file.h"
#include "common/io/syncer.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define TIDY_MS     2000  /* delay of the heap trim after the last change of a task or image */
#define HOLD_MS     30000 /* the API answers after this time even if adoption is not complete */
#define CONNECTIONS 16384 /* an attached "docker run" uses three connections */

#define READ_ONLY_CONNECTIONS 256

struct agent {
    uv_loop_t *loop;
    struct sw_timer tidy; /* returns free heap memory to the kernel after a burst of work */
    struct sw_timer end;
    struct sw_timer hold; /* runs while API requests wait for the adoption of containers */
    struct agent_options o;
    char hostname[256];
    char socket[512]; /* path of the API socket */
    bool stopping;

    struct sw_syncer *syncer; /* for the state directory */
    struct event_log *events;
    struct event_swarm *swarm_events;
    struct container_host *host;
    struct image_store *images;
    char registry_program[512];
    struct registry_settings registry;
    struct image_swarm swarm; /* access to the images of other nodes */
    struct puller puller;
    struct image_gc *image_gc;
    struct disk_requests disk_requests;
    struct webhook_requests webhook_requests;
    struct acme_runner acme;
    struct net *net;
    struct plugins *plugins;
    struct volumes *volumes;
    struct volume_mover mover;
    struct volume_needs_link *volume_needs;
    struct replication *replication;
    struct standby_images *standby_images;
    struct ctr_table *ctr_table;
    struct standalone_table *standalone_table;
    struct builds *builds;
    struct buildkit *buildkit;
    struct proxy *proxy;
    struct worker *worker;
    struct task_mounts *mounts;
    struct member *member;
    struct managed_plugins *managed_plugins;
    struct health *health;
    struct software_monitor *software;
    struct addresses *addresses;
    struct floating_addresses_link addresses_link;
    struct https_health *https_health;
    struct audit *audit;
    struct agent_api api;
    struct node_backup *backup;
    struct http_server *http;
    struct http_server *read_only_http;
    struct listeners *listeners;
    struct metrics_server *metrics;         /* NULL: disabled */
    char metrics_addr[METRICS_ADDRESS_MAX]; /* of @metrics, or "" */
    struct socket_holder *sockets;
    struct sw_work *socket_repair;
};

/* ---- callbacks between the modules; @arg is the agent ---- */

static void report(void *arg, uint64_t task, const Swarm__V1__TaskStatus *status)
{
    struct agent *a = arg;

    session_report(member_session(a->member), task, status);
    if (a->health != NULL && (status->state == SWARM__V1__TASK_STATE__TASK_FAILED ||
                              status->state == SWARM__V1__TASK_STATE__TASK_REJECTED))
        health_task_failed(a->health);
    task_mounts_refresh(a->mounts);
    sw_timer_start(&a->tidy, TIDY_MS);
}

static struct sw_rpc_conn *leader_conn(void *arg)
{
    const struct agent *a = arg;

    return a->member != NULL ? session_conn(member_session(a->member)) : NULL;
}

static int ask_content(void *arg, const Swarm__V1__ContentRequest *req,
                       void (*done)(void *done_arg, const Swarm__V1__ContentReply *reply,
                                    const struct sw_err *err),
                       void *done_arg, struct sw_err *err)
{
    const struct agent *a = arg;

    return session_ask_content(member_session(a->member), req, done, done_arg, err);
}

static void fetch_image(void *arg, const char *reference,
                        void (*done)(void *done_arg, const struct sw_err *err), void *done_arg)
{
    const struct agent *a = arg;

    image_locate_and_fetch(&a->swarm, reference, NULL, done, done_arg);
}

static void pull_image(void *arg, const char *reference, uint64_t task,
                       void (*done)(void *done_arg, const struct sw_err *err), void *done_arg)
{
    const struct agent *a = arg;

    pull_for_task(&a->puller, reference, task, done, done_arg);
}

static int pull_base(void *arg, const char *reference, const char *auth, bool newest,
                     void (*done)(void *done_arg, const struct sw_err *err), void *done_arg,
                     struct sw_err *err)
{
    const struct agent *a = arg;

    return pull_for_build(&a->puller, reference, auth, newest, done, done_arg, err);
}

static int ask_leader(void *arg, const struct sw_rpc_call *call, struct sw_err *err)
{
    const struct agent *a = arg;

    return member_call(a->member, call, err);
}

static bool is_telling(void *arg)
{
    const struct session *s = member_session(((const struct agent *)arg)->member);

    return s != NULL && session_is_sending(s);
}

static struct image_fetcher *fetcher(void *arg)
{
    const struct agent *a = arg;

    return member_fetcher(a->member);
}

static const char *in_use(const char *id, bool *running, void *arg)
{
    const struct agent *a = arg;

    *running = a->builds != NULL && builds_use(a->builds, id);
    if (*running)
        return "of a build"; /* takes the place of a container's ID in the error message */
    return a->ctr_table != NULL ? ctr_table_image_user(a->ctr_table, id, running) : NULL;
}

static bool volume_users_of(void *arg, const char *name,
                            void (*seen)(void *seen_arg, const char *id), void *seen_arg)
{
    const struct agent *a = arg;

    return a->ctr_table != NULL && ctr_table_volume_users(a->ctr_table, name, seen, seen_arg);
}

static void on_images_changed(void *arg)
{
    struct agent *a = arg;

    member_describe(a->member); /* other nodes can now fetch the new images */
    sw_timer_start(&a->tidy, TIDY_MS);
}

static void on_data_keys(void *arg, const struct net_data_key *keys, size_t n)
{
    const struct agent *a = arg;

    member_data_keys(a->member, keys, n);
}

static void on_rollback(void *arg)
{
    const struct agent *a = arg;

    if (a->replication != NULL)
        replication_note_rollback(a->replication);
    member_reconnect(a->member);
}

static bool announce(void *arg, uint64_t number, const uint64_t *networks, size_t n)
{
    struct agent *a = arg;

    return a->member != NULL && member_announce(a->member, number, networks, n);
}

static void on_epoch_installed(void *arg, uint64_t epoch)
{
    const struct agent *a = arg;

    member_epoch_installed(a->member, epoch);
}

static struct software_pids get_server_pids(void *arg)
{
    const struct agent *a = arg;

    return (struct software_pids){ .proxy = proxy_pid(a->proxy),
                                   .tls = tls_supervisor_pid(listeners_tls(a->listeners)) };
}

static void describe_again(void *arg)
{
    const struct agent *a = arg;

    if (a->member != NULL)
        member_describe(a->member);
}

static void on_volumes_changed(void *arg)
{
    describe_again(arg);
    task_mounts_refresh(((struct agent *)arg)->mounts);
    volume_needs_link_report(((struct agent *)arg)->volume_needs);
}

/* A helper that outlives swarmd must leave the cgroup of its unit. */
static void on_program_started(void *arg, int pid)
{
    const struct agent *a = arg;

    container_host_shelter(a->host, pid);
}

/* With cgroup v2, both daemons get the containers' pids.max, which does not prevent the move itself. */
static void on_netd_process(void *arg, int pid)
{
    const struct agent *a = arg;

    container_host_prioritize(a->host, CGROUP_NETD, pid);
}

static void on_manager_started(void *arg, int pid)
{
    const struct agent *a = arg;

    container_host_prioritize(a->host, CGROUP_MANAGER, pid);
}

static void release_api(void *arg)
{
    struct agent *a = arg;

    sw_timer_stop(&a->hold);
    if (a->stopping)
        return;
    http_server_hold(a->http, false);
    http_server_hold(a->read_only_http, false);
    metrics_server_start(a->metrics);
}

static void on_worker_started(void *arg)
{
    struct agent *a = arg;

    socket_mounts_repair(&a->socket_repair, a->loop, a->ctr_table, a->sockets);
    standalone_table_ready(a->standalone_table);
    node_backup_start(a->backup);
    https_health_start(a->https_health);
    a->addresses_link = (struct floating_addresses_link){ a->member, a->https_health };
    a->addresses = floating_addresses_start(a->loop, a->o.state_dir, a->o.hook_dir, a->o.policy,
                                            &a->addresses_link);
    task_mounts_start(a->mounts, a->worker);
    member_start(a->member);
    release_api(a);
    sw_timer_start(&a->tidy, TIDY_MS);
}

static void on_tidy(void *arg)
{
    (void)arg;
    sw_heap_trim();
}

static void on_end(void *arg);

/* ---- start ---- */

static void take_over_sockets(struct agent *a)
{
    const struct socket_holder_options o = { .loop = a->loop,
                                             .libexec_dir = a->o.libexec_dir,
                                             .run_dir = a->o.run_dir,
                                             .on_started = on_program_started,
                                             .arg = a };

    a->sockets = socket_holder_new(&o);
}

static void build_events(struct agent *a)
{
    char manager[512];

    a->events = event_log_new(sw_now_ns);
    (void)snprintf(manager, sizeof(manager), "%s/manager/manager.sock", a->o.run_dir);
    a->swarm_events = event_swarm_new(a->loop, a->events, manager);
}

static int build_member(struct agent *a, struct sw_err *err)
{
    const struct visualizer_options visualizer = { .output = a->o.visualizer_output,
                                                   .hosts = a->o.visualizer_hosts.items,
                                                   .n_hosts = a->o.visualizer_hosts.n,
                                                   .password_file = a->o.visualizer_password_file,
                                                   .groups = { a->o.socket_group,
                                                               a->o.read_only_socket_group },
                                                   .cgroup_parent = a->o.cgroup_parent };
    const struct member_options o = { .loop = a->loop,
                                      .state_dir = a->o.state_dir,
                                      .run_dir = a->o.run_dir,
                                      .libexec_dir = a->o.libexec_dir,
                                      .manager_user = a->o.manager_user,
                                      .visualizer_addr = a->o.visualizer_addr,
                                      .visualizer = visualizer,
                                      .metrics_addr = a->metrics_addr,
                                      .policy = a->o.policy,
                                      .log_level = a->o.log_level,
                                      .hostname = a->hostname,
                                      .labels = a->o.labels.items,
                                      .n_labels = a->o.labels.n,
                                      .system_memory_bytes = a->o.system_memory_bytes,
                                      .events = a->swarm_events,
                                      .acme_method = acme_method(&a->acme),
                                      .webhook_method =
                                          webhook_request_method(&a->webhook_requests),
                                      .on_manager_started = on_manager_started,
                                      .arg = a };

    a->swarm = (struct image_swarm){ .loop = a->loop,
                                     .ask_leader = ask_leader,
                                     .is_telling = is_telling,
                                     .fetcher = fetcher,
                                     .arg = a };
    a->acme = (struct acme_runner){ a->loop, a->o.libexec_dir, a->o.hook_dir };
    a->webhook_requests = (struct webhook_requests){ a->loop, &a->registry };
    return member_new(&a->member, &o, err);
}

static int check_volume_transfer(void *arg, struct sw_err *err)
{
    return policy_check_volume_transfer(((const struct agent *)arg)->o.policy, err);
}

static void report_replicas(void *arg, const Swarm__V1__ReplicaReports *reports)
{
    member_report_topic(((const struct agent *)arg)->member, SW_TOPIC_REPLICATED_VOLUMES, reports);
}

static void assign_replicas(void *arg, const void *orders, bool new_session)
{
    const struct agent *a = arg;

    (void)new_session;
    if (a->replication != NULL)
        replication_assign(a->replication, orders);
    if (a->standby_images != NULL)
        standby_images_assign(a->standby_images, orders);
}

static void end_replicas(void *arg)
{
    assign_replicas(arg, NULL, false);
}

static void build_replication(struct agent *a)
{
    const struct replication_options o = { .loop = a->loop,
                                           .state_dir = a->o.state_dir,
                                           .run_dir = a->o.run_dir,
                                           .cgroup_parent = a->o.cgroup_parent,
                                           .net = a->net,
                                           .volumes = a->volumes,
                                           .ctr_table = a->ctr_table,
                                           .check_policy = check_volume_transfer,
                                           .report = report_replicas,
                                           .arg = a };
    const struct member_topic topic = { .on_desired = assign_replicas,
                                        .on_left = end_replicas,
                                        .desired_type = &swarm__v1__replica_orders__descriptor,
                                        .arg = a };

    a->replication = replication_new(&o);
    a->standby_images = standby_images_new(a->loop, &a->puller);
    member_set_topic(a->member, SW_TOPIC_REPLICATED_VOLUMES, &topic);
}

static int open_member(struct agent *a, struct sw_err *err)
{
    struct member_modules with = {
        .images = a->images,
        .net = a->net,
        .worker = a->worker,
        .volumes = a->volumes,
        .mounts = a->mounts,
        .software = a->software,
        .plugins = a->plugins,
        .proxy = https_proxy_hooks(a->proxy),
        .https_health = a->https_health,
        .backup_method = api_backup_method(&a->api),
        .task_api_method = { .method = SWARM__V1__METHOD__METHOD_TASK_API,
                             .name = "node.task-api",
                             .allow = SW_RPC_MANAGER,
                             .on_open = agent_api_on_task_stream,
                             .arg = &a->api },
    };
    char engine[SW_ID_CHARS + 1];

    engine_id(a->o.state_dir, engine);
    disk_request_methods(&a->disk_requests, with.disk_methods);
    a->swarm.names = image_names_new(a->images, engine);
    if (member_open(a->member, &with, a->o.advertise_addr, err) < 0)
        return err->code;
    session_tell_names(member_session(a->member), image_names_list, a->swarm.names);
    a->mover =
        (struct volume_mover){ a->loop, a->volumes, a->ctr_table, &a->puller, a->o.policy, NULL };
    volume_mover_init(&a->mover);
    a->volume_needs = volume_needs_link_new(a->loop, a->volumes, a->mounts, a->member);
    build_replication(a);
    return 0;
}

static int build_images(struct agent *a, struct sw_err *err)
{
    struct image_store_options o = {
        .events = a->events, .in_use = in_use, .on_change = on_images_changed, .arg = a
    };
    char dir[512];
    char program[512];

    (void)snprintf(dir, sizeof(dir), "%s/image", a->o.state_dir);
    o.dir = dir;
    (void)snprintf(program, sizeof(program), "%s/swarm-unpack", a->o.libexec_dir);
    o.unpack_path = program;
    (void)snprintf(a->registry_program, sizeof(a->registry_program), "%s/swarm-registry",
                   a->o.libexec_dir);
    a->registry =
        (struct registry_settings){ .program = a->registry_program,
                                    .config_dir = a->o.registry_config,
                                    .mirrors = a->o.registry_mirrors.items,
                                    .n_mirrors = a->o.registry_mirrors.n,
                                    .insecure = a->o.insecure_registries.items,
                                    .n_insecure = a->o.insecure_registries.n,
                                    .no_metadata = a->o.drop_link_local,
                                    .timeout_ms = a->o.registry_timeout_ns / SW_NS_PER_MS };
    return image_store_open(&a->images, a->loop, &o, err);
}

static void build_image_gc(struct agent *a)
{
    const int64_t superseded_ns =
        a->o.image_gc_min_age_set ? a->o.image_gc_min_age_ns : 15 * SW_NS_PER_S;
    const struct image_gc_options o = { .swarm = &a->swarm,
                                        .threshold_percent = (unsigned)a->o.image_gc_threshold,
                                        .min_age_ns = a->o.image_gc_min_age_ns,
                                        .superseded_min_age_ns = superseded_ns,
                                        .on_removed = describe_again,
                                        .pull = pull_image,
                                        .arg = a };

    a->swarm.images = a->images;
    a->image_gc = image_gc_new(&o);
    a->disk_requests =
        (struct disk_requests){ a->loop, a->socket, a->o.policy, a->image_gc, &a->api };
}

static int build_net(struct agent *a, struct sw_err *err)
{
    char netd[512];
    struct net_options o = { .state_dir = a->o.state_dir, .run_dir = a->o.run_dir };
    struct net_callbacks cb = {
        a, on_data_keys, on_epoch_installed, on_netd_process, describe_again, announce, on_rollback
    };

    (void)snprintf(netd, sizeof(netd), "%s/swarm-netd", a->o.libexec_dir);
    o.drop_link_local = a->o.drop_link_local;
    o.netd_path = netd;
    o.defaults = a->o.networks;
    o.netd_user = a->o.manager_user;
    return net_new(&a->net, a->loop, &o, &cb, err);
}

static bool task_has_ended(void *arg, const char *container_id)
{
    const struct agent *a = arg;

    return a->worker != NULL && worker_task_has_ended(a->worker, container_id);
}

static size_t count_plugin_volumes(void *arg, const char *name)
{
    const struct agent *a = arg;

    return a->volumes != NULL ? plugin_volumes_count(a->volumes, name) : 0;
}

static void on_plugins_changed(void *arg)
{
    struct agent *a = arg;

    if (a->stopping || a->volumes == NULL)
        return;
    plugin_volumes_on_plugins_changed(a->volumes);
    describe_again(a);
}

static void build_plugins(struct agent *a)
{
    const struct plugins_options o = { .loop = a->loop,
                                       .dirs = a->o.plugin_dirs.items,
                                       .n_dirs = a->o.plugin_dirs.n,
                                       .default_dirs = true,
                                       .count_volumes = count_plugin_volumes,
                                       .on_change = on_plugins_changed,
                                       .arg = a };

    a->plugins = plugins_new(&o);
}

static int build_volumes(struct agent *a, struct sw_err *err)
{
    char dir[512];
    struct volumes_options o = { .loop = a->loop,
                                 .events = a->events,
                                 .syncer = a->syncer,
                                 .plugins = a->plugins,
                                 .users = volume_users_of,
                                 .has_ended = task_has_ended,
                                 .on_change = on_volumes_changed,
                                 .arg = a };

    (void)snprintf(dir, sizeof(dir), "%s/volumes", a->o.state_dir);
    o.dir = dir;
    return volumes_new(&a->volumes, &o, err);
}

static int check_volume(void *arg, const char *name, struct sw_err *err)
{
    return volume_check_not_moved_away(((struct agent *)arg)->volumes, name, err);
}

static int check_claim(void *arg, const Swarm__V1__VolumeClaim *claim, struct sw_err *err)
{
    const struct agent *a = arg;

    return volume_check_claim(a->volumes, claim, task_mounts_is_unwritten(a->mounts, claim->name),
                              err);
}

static void store_claim(void *arg, const Swarm__V1__VolumeClaim *claim)
{
    volume_store_claim(((struct agent *)arg)->volumes, claim);
}

static int await_token(void *arg, const char *name, struct sw_err *err)
{
    return volume_await_token(((struct agent *)arg)->volumes, name, err);
}

static bool may_start(void *arg, const struct worker_task *t, uint64_t waited_ms)
{
    return task_mounts_may_start(((struct agent *)arg)->mounts, t, waited_ms);
}

static bool find_written(void *arg, const struct worker_task *t, int64_t since_ns,
                         struct sw_strs *out)
{
    return task_mounts_find_written(((struct agent *)arg)->mounts, t, since_ns, out);
}

static bool list_data(void *arg, const struct worker_task *t, struct sw_strs *out)
{
    return task_mounts_list_data(((struct agent *)arg)->mounts, t, out);
}

static void build_mounts(struct agent *a)
{
    const struct task_mounts_options o = { .loop = a->loop,
                                           .state_dir = a->o.state_dir,
                                           .volumes = a->volumes,
                                           .on_change = describe_again,
                                           .arg = a };

    a->mounts = task_mounts_new(&o);
}

static bool is_plugin_sandbox(void *arg, const char *id)
{
    return managed_has_sandbox(((struct agent *)arg)->managed_plugins, id);
}

static int build_containers(struct agent *a, struct sw_err *err)
{
    char shim[512];
    char logger[512];
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LogDriver *log_driver = NULL;
    char dir[512];
    struct container_host_options o = { .cgroup_parent = a->o.cgroup_parent,
                                        .userns_remap = a->o.userns_remap };
    struct ctr_table_options b = {
        .loop = a->loop,
        .images = a->images,
        .net = a->net,
        .volumes = a->volumes,
        .events = a->events,
        .syncer = a->syncer,
        .data_dir = a->o.state_dir,
        .hostname = a->hostname,
        .defaults = a->o.containers,
        .fetch_image = fetch_image,
        .pull_image = pull_image,
        .is_other_sandbox = is_plugin_sandbox,
        .arg = a,
    };
    struct worker_options w = {
        .loop = a->loop,
        .hostname = a->hostname,
        .policy = a->o.policy,
        .resources = a->o.resources.items,
        .n_resources = a->o.resources.n,
        .cdi_dirs = a->o.containers.cdi_dirs,
        .report = report,
        .leader = leader_conn,
        .ask_content = ask_content,
        .check_volume = check_volume,
        .check_claim = check_claim,
        .store_claim = store_claim,
        .await_token = await_token,
        .may_start = may_start,
        .find_written = find_written,
        .list_data = list_data,
        .arg = a,
    };
    int r;

    (void)snprintf(shim, sizeof(shim), "%s/swarm-shim", a->o.libexec_dir);
    o.shim_path = shim;
    (void)snprintf(dir, sizeof(dir), "%s/sandbox", a->o.state_dir);
    o.dir = dir;
    r = container_host_new(&a->host, a->loop, &o, err);
    if (r < 0)
        return r;
    b.host = a->host;
    b.defaults.host_cgroup_ns = container_host_cgroup_version(a->host) == 1; /* as Docker */
    (void)snprintf(logger, sizeof(logger), "%s/swarm-logger", a->o.libexec_dir);
    b.logger_path = logger;
    r = log_driver_parse(a->o.log_driver, a->o.log_opts, a->o.n_log_opts, &log_driver, err);
    if (r < 0)
        return r;
    b.log_driver = log_driver;
    a->puller = (struct puller){ a->images, &a->swarm, &a->registry, &a->member };
    r = ctr_table_new(&a->ctr_table, &b, err);
    if (r < 0)
        return r;
    a->standalone_table = standalone_table_new(a->loop, a->ctr_table);
    w.ctr_table = a->ctr_table;
    w.libexec_dir = a->o.libexec_dir;
    a->https_health = https_health_link(a->loop, a->net, a->o.run_dir, a->o.libexec_dir, a->member);
    w.proxy = a->proxy = https_proxy_new(a->loop, a->net, a->member);
    return worker_new(&a->worker, &w, err);
}

/* Claim the tag in the cluster after every build. A cached build does not change the local tag, but
 * another manager may have pointed the cluster's tag at another image since. */
static void on_built(void *arg, const char *name)
{
    struct agent *a = arg;
    struct member_facts f;

    member_facts(a->member, &f);
    if (f.manager_socket == NULL)
        return;
    image_names_given(a->swarm.names, name);
    member_describe(a->member);
}

static int decode_host_config(void *arg, json_t *host_config, json_t *warnings,
                              Swarm__V1__ContainerConfig **out, struct sw_err *err)
{
    const struct agent *a = arg;

    return create_build_step(a->host, host_config, warnings, out, err);
}

static int build_builds(struct agent *a, struct sw_err *err)
{
    char dir[512];
    const struct builds_options o = { .loop = a->loop,
                                      .images = a->images,
                                      .ctr_table = a->ctr_table,
                                      .dir = dir,
                                      .keep_bytes = (uint64_t)a->o.build_cache,
                                      .fetch_image = pull_base,
                                      .standalone_table = a->standalone_table,
                                      .decode_host_config = decode_host_config,
                                      .named = on_built,
                                      .arg = a,
                                      .registry = &a->registry };

    struct buildkit_options k = {
        .loop = a->loop, .images = a->images, .dir = dir, .keep_bytes = o.keep_bytes
    };

    (void)snprintf(dir, sizeof(dir), "%s/build", a->o.state_dir);
    a->builds = builds_new(&o);
    k.builds = a->builds;
    (void)snprintf(dir, sizeof(dir), "%s/build/clients", a->o.state_dir);
    return buildkit_new(&a->buildkit, &k, err);
}

static void build_managed_plugins(struct agent *a)
{
    const struct managed_options o = { .loop = a->loop,
                                       .state_dir = a->o.state_dir,
                                       .run_dir = a->o.run_dir,
                                       .libexec_dir = a->o.libexec_dir,
                                       .policy = a->o.policy,
                                       .registry = &a->registry,
                                       .host = a->host,
                                       .plugins = a->plugins,
                                       .events = a->events };

    a->managed_plugins = managed_new(&o);
}

static void on_disk_usage(void *arg)
{
    const struct agent *a = arg;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NodeUsage *usage = disk_monitor_usage(health_disks(a->health));

    session_set_file_systems(member_session(a->member), usage);
}

static void build_health(struct agent *a)
{
    const struct health_options o = { .loop = a->loop,
                                      .state_dir = a->o.state_dir,
                                      .policy = a->o.policy,
                                      .host = a->host,
                                      .containers = a->ctr_table,
                                      .db = ctr_table_db(a->ctr_table),
                                      .volumes = a->volumes,
                                      .worker = a->worker,
                                      .disk_threshold_percent =
                                          (unsigned)a->o.disk_warning_threshold,
                                      .on_change = describe_again,
                                      .on_disk_usage = on_disk_usage,
                                      .arg = a };

    a->health = health_new(&o);
}

/* These clients have a server of their own, so they cannot use up the connections of the full API. */
static int listen_read_only(struct agent *a, struct sw_err *err)
{
    const struct http_server_options server = { .max_connections = READ_ONLY_CONNECTIONS };
    const char *group = a->o.read_only_socket_group;
    char path[512];

    (void)snprintf(path, sizeof(path), "%s/read-only.sock", a->o.run_dir);
    if (http_server_new(&a->read_only_http, a->loop, a->api.read_only_router, &server, err) < 0)
        return err->code;
    if (agent_api_listen(a->read_only_http, a->sockets, path,
                         group != NULL ? group : a->o.socket_group, err) < 0)
        return sw_err_wrap(err, "read-only socket");
    return 0;
}

static int build_audit(struct agent *a, struct sw_err *err)
{
    const struct audit_options o = { .loop = a->loop,
                                     .state_dir = a->o.state_dir,
                                     .hostname = a->hostname,
                                     .containers = a->ctr_table,
                                     .max_bytes = a->o.audit_log_bytes };

    return audit_new(&a->audit, &o, err);
}

static int build_api(struct agent *a, struct sw_err *err)
{
    const struct http_server_options server = { .max_connections = CONNECTIONS };

    a->api = (struct agent_api){ .loop = a->loop,
                                 .version = sw_version,
                                 .reported_version = a->o.reported_version,
                                 .hostname = a->hostname,
                                 .state_dir = a->o.state_dir,
                                 .policy = a->o.policy,
                                 .config = a->o.config,
                                 .hook_dir = a->o.hook_dir,
                                 .mounts = a->mounts,
                                 .labels = a->o.labels.items,
                                 .n_labels = a->o.labels.n,
                                 .libexec_dir = a->o.libexec_dir,
                                 .socket = a->socket,
                                 .cdi_dirs = a->o.containers.cdi_dirs,
                                 .warnings = a->o.warnings,
                                 .n_warnings = a->o.n_warnings,
                                 .host = a->host,
                                 .ctr_table = a->ctr_table,
                                 .standalone_table = a->standalone_table,
                                 .builds = a->builds,
                                 .buildkit = a->buildkit,
                                 .managed_plugins = a->managed_plugins,
                                 .images = a->images,
                                 .swarm = &a->swarm,
                                 .registry = &a->registry,
                                 .volumes = a->volumes,
                                 .plugins = a->plugins,
                                 .events = a->events,
                                 .syncer = a->syncer,
                                 .audit = a->audit,
                                 .net = a->net,
                                 .worker = a->worker,
                                 .member = a->member };
    if (agent_api_init(&a->api, err) < 0 || node_backup_new(&a->backup, &a->api, err) < 0 ||
        http_server_new(&a->http, a->loop, a->api.router, &server, err) < 0 ||
        agent_api_listen(a->http, a->sockets, a->socket, a->o.socket_group, err) < 0 ||
        listen_read_only(a, err) < 0 ||
        listeners_open(&a->listeners,
                       &(struct listeners_with){ a->loop, a->http, a->read_only_http, a->sockets },
                       &a->o, a->socket, err) < 0)
        return err->code;
    socket_holder_start(a->sockets);
    return 0;
}

static int build_metrics(struct agent *a, struct sw_err *err)
{
    const struct metrics_sources sources = { .loop = a->loop,
                                             .engine_id = a->api.id,
                                             .member = a->member,
                                             .ctr_table = a->ctr_table,
                                             .events = a->events,
                                             .net = a->net,
                                             .proxy = a->proxy,
                                             .disks = health_disks(a->health),
                                             .tls = listeners_tls(a->listeners) };

    if (a->o.metrics_addr == NULL || a->o.metrics_addr[0] == '\0')
        return 0;
    if (metrics_address_parse(a->o.metrics_addr, a->metrics_addr, err) == 0 &&
        metrics_server_new(&a->metrics, a->metrics_addr, &sources, err) == 0) {
        log_info("serving metrics addr=%s", a->metrics_addr);
        return 0;
    }
    a->metrics_addr[0] = '\0';
    if (!a->o.metrics_from_daemon_json)
        return sw_err_wrap(err, "metrics-addr");
    /* A dockerd that reads the same file may have the port. */
    log_warn("metrics-addr of daemon.json is not served: %s", err->msg);
    return 0;
}

static int build_modules(struct agent *a, struct sw_err *err)
{
    const struct upgrade_node node = { a->hostname, a->o.state_dir, a->o.run_dir,
                                       a->o.libexec_dir };

    if (upgrade_check(&node, err) < 0 || net_probe(err) < 0 ||
        sw_dir_make(a->o.state_dir, 0711, err) < 0 || sw_dir_make(a->o.run_dir, 0711, err) < 0)
        return err->code;
    take_over_sockets(a);
    if (upgrade_migrate(&node, err) < 0)
        return err->code;
    a->syncer = sw_syncer_new(a->loop);
    build_events(a);
    if (build_member(a, err) < 0 || build_images(a, err) < 0)
        return err->code;
    build_image_gc(a);
    if (build_net(a, err) < 0)
        return err->code;
    build_plugins(a);
    if (build_volumes(a, err) < 0)
        return err->code;
    build_mounts(a);
    if (build_containers(a, err) < 0 || build_builds(a, err) < 0)
        return err->code;
    a->software = software_monitor_new(a->loop, describe_again, get_server_pids, a);
    if (open_member(a, err) < 0)
        return err->code;
    build_health(a);
    build_managed_plugins(a);
    if (build_audit(a, err) < 0 || build_api(a, err) < 0)
        return err->code;
    return build_metrics(a, err);
}

int agent_new(struct agent **out, uv_loop_t *loop, const struct agent_options *o,
              struct sw_err *err)
{
    struct agent *a = sw_calloc(1, sizeof(*a));

    a->loop = loop;
    a->o = *o;
    if (o->hostname != NULL)
        (void)snprintf(a->hostname, sizeof(a->hostname), "%s", o->hostname);
    else
        (void)gethostname(a->hostname, sizeof(a->hostname) - 1);
    if (o->socket != NULL)
        (void)snprintf(a->socket, sizeof(a->socket), "%s", o->socket);
    else
        (void)snprintf(a->socket, sizeof(a->socket), "%s/swarm.sock", o->run_dir);
    sw_timer_init(&a->tidy, loop, on_tidy, a);
    sw_timer_init(&a->end, loop, on_end, a);
    sw_timer_init(&a->hold, loop, release_api, a);
    if (build_modules(a, err) < 0) {
        sw_free(a); /* the process exits, which releases the modules */
        return err->code;
    }
    /* Until its adoption, a running container would be shown as created. */
    http_server_hold(a->http, true);
    http_server_hold(a->read_only_http, true);
    sw_timer_start(&a->hold, HOLD_MS);
    worker_start(a->worker, on_worker_started, a);
    *out = a;
    return 0;
}

/* ---- shutdown ---- */

static void on_end(void *arg)
{
    struct agent *a = arg;

    audit_stop(a->audit);
    sw_work_abandon(a->socket_repair);
    socket_holder_free(a->sockets);
    health_free(sw_steal(a->health));
    image_gc_stop(a->image_gc);
    managed_free(sw_steal(a->managed_plugins));
    member_stop(a->member);
    software_monitor_free(sw_steal(a->software));
    addresses_free(sw_steal(a->addresses));
    https_health_free(sw_steal(a->https_health));
    volume_mover_fini(&a->mover);
    volume_needs_link_free(sw_steal(a->volume_needs));
    replication_free(sw_steal(a->replication));
    standby_images_free(sw_steal(a->standby_images));
    node_backup_stop(a->backup);
    event_swarm_free(sw_steal(a->swarm_events));
    worker_free(a->worker);
    a->worker = NULL;
    a->api.mounts = NULL;
    task_mounts_free(sw_steal(a->mounts));
    proxy_free(sw_steal(a->proxy));
    buildkit_free(a->buildkit);
    a->buildkit = NULL;
    builds_free(a->builds);
    a->builds = NULL;
    standalone_table_free(a->standalone_table);
    a->standalone_table = NULL;
    ctr_table_free(a->ctr_table);
    a->ctr_table = NULL;
    volumes_free(a->volumes);
    plugins_free(sw_steal(a->plugins));
    sw_timer_fini(&a->tidy);
    sw_timer_fini(&a->end);
    sw_timer_fini(&a->hold);
    container_host_free(a->host);
    net_free(a->net, NULL, NULL);
    image_store_close(a->images, NULL, NULL);
}

/* Close the HTTP server before the modules, because handlers use them when they learn that their
 * client is gone. The server notifies them in the next iteration of the loop, before a timer that
 * is started afterwards fires. */
void agent_stop(struct agent *a)
{
    if (a->stopping)
        return;
    a->stopping = true;
    log_info("node agent stopping; containers keep running");
    metrics_server_close(sw_steal(a->metrics));
    listeners_close(sw_steal(a->listeners));
    http_server_close(a->http, NULL, NULL);
    http_server_close(a->read_only_http, NULL, NULL);
    sw_timer_start(&a->end, 0);
}

void agent_renew(struct agent *a)
{
    if (!a->stopping)
        listeners_renew(a->listeners);
}

void agent_free(struct agent *a)
{
    if (a == NULL)
        return;
    agent_api_fini(&a->api);
    node_backup_free(a->backup);
    member_free(a->member);
    image_gc_free(a->image_gc);
    image_names_free(a->swarm.names);
    event_log_free(a->events);
    sw_syncer_free(a->syncer);
    audit_free(a->audit);
    sw_free(a);
}
