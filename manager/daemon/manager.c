/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/daemon/manager.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/turn_queue.h"
#include "common/log/log.h"
#include "manager/api/metrics/metrics.h"
#include "manager/backup/scheduled/volume_restores.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/status/problems/monitor.h"
#include "manager/trust/ca/cert_status.h"
#include "manager/trust/machine/machine.h"
#include "manager/volume/prune/needs.h"
#include "proto/pb.h"

/* ---- what the modules ask of each other ------------------------------------------------------ */

static bool is_leader(void *arg)
{
    return ((struct manager *)arg)->leading;
}

static bool has_leader(void *arg)
{
    return ((struct manager *)arg)->leader_id != 0;
}

static uint64_t leader(void *arg)
{
    return ((struct manager *)arg)->leader_id;
}

struct sw_identity *manager_identity(void *arg)
{
    return ((struct manager *)arg)->identity;
}

static struct sw_id self(void *arg)
{
    const struct manager *m = arg;

    /* The API is served before swarmd has sent the identity. */
    return m->identity != NULL ? m->identity->cert.node_id : (struct sw_id){ 0 };
}

static const char *reachability(void *arg, uint64_t raft_id)
{
    struct consensus_member member = manager_raft_member(arg, raft_id);

    if (!member.self && !member.reachable)
        return "unreachable";
    return member.voter ? "reachable" : "unknown";
}

static const char *trouble(void *arg, uint64_t raft_id)
{
    return manager_raft_member(arg, raft_id).disk_low ? "disk nearly full" : NULL;
}

static struct sw_rpc_conn *leader_conn(void *arg, struct sw_err *err)
{
    struct manager *m = arg;

    if (m->link != NULL)
        return leader_link_conn(m->link, err);
    (void)sw_err_set(err, SW_E_NO_LEADER, "this manager is stopping");
    return NULL;
}

int manager_read_barrier(void *arg, consensus_done_cb *done, void *done_arg, struct sw_err *err)
{
    return consensus_read_barrier(((struct manager *)arg)->consensus, done, done_arg, err);
}

static void on_link_up(void *arg)
{
    api_leader_found(((struct manager *)arg)->api);
}

static const char *visualizer_addr(void *arg)
{
    const struct manager *m = arg;

    return m->visualizer != NULL && visualizer_port(m->visualizer) != 0 ? m->file->visualizer_addr
                                                                        : "";
}

static bool has_session(void *arg, uint64_t node)
{
    return dispatcher_conn(((struct manager *)arg)->dispatcher, node) != NULL;
}

static Swarm__V1__NodeList *node_list(void *arg)
{
    return cert_status_node_list(((struct manager *)arg)->view, true);
}

static int ca_forward(void *arg, uint32_t method, const ProtobufCMessage *msg,
                      void (*done)(const uint8_t *bytes, size_t len, const struct sw_err *err,
                                   void *done_arg),
                      void *done_arg, struct sw_err *err)
{
    struct manager *m = arg;
    struct sw_rpc_conn *conn = leader_link_conn(m->link, err);
    struct sw_rpc_call call = { .method = method, .msg = msg, .done = done, .arg = done_arg };

    return conn != NULL ? sw_rpc_call(conn, &call, err) : err->code;
}

static void on_store_fatal(void *arg, const struct sw_err *err)
{
    (void)arg;
    log_error("the store can't follow the log, ending: %s", err->msg);
    _Exit(70);
}

/* ---- building -------------------------------------------------------------------------------- */

static void on_described(void *arg)
{
    pull_queue_review(((struct manager *)arg)->pull_queue);
}

static bool is_connected(void *arg, uint64_t node)
{
    return dispatcher_is_connected(((struct manager *)arg)->dispatcher, node);
}

static void request_usage(void *arg, uint64_t node, uint64_t task)
{
    dispatcher_request_usage(((struct manager *)arg)->dispatcher, node, task);
}

static void on_usage(void *arg, uint64_t node, const Swarm__V1__TaskUsageReport *report)
{
    driver_report_usage(((struct manager *)arg)->driver, node, report);
}

static bool is_reachable(void *arg, uint64_t raft_id)
{
    return manager_raft_member(arg, raft_id).reachable;
}

static unsigned observe_node(void *arg, const struct view_node *node)
{
    const struct manager *m = arg;
    unsigned signs = 0;

    if (dispatcher_is_responsive(m->dispatcher, node->o->key))
        signs |= MACHINE_HAS_SESSION;
    if (node->n->manager != nullptr && is_reachable(arg, node->n->manager->raft_id))
        signs |= MACHINE_IN_RAFT;
    return signs;
}

static bool is_behind(void *arg)
{
    const struct manager *m = arg;

    return m->server != NULL && sw_rpc_server_is_behind(m->server);
}

void *manager_driver_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;

    m->driver = driver_new(loop, m->view, m->proposer);
    driver_set_sessions(m->driver, &(struct orchestrator_sessions){ is_connected, m });
    driver_set_usage_source(m->driver, &(struct autoscaler_source){ request_usage, m });
    manager_volumes_init(m);
    return m->driver;
}

void *manager_roles_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;
    const struct roles_options o = { .loop = m->loop,
                                     .view = m->view,
                                     .proposer = m->proposer,
                                     .consensus = &m->consensus,
                                     .identity = manager_identity,
                                     .managers = manager_list_managers,
                                     .node_list = node_list,
                                     .data_key = manager_keys_hand_out,
                                     .arg = m };

    m->roles = roles_new(loop, &o);
    return m->roles;
}

void *manager_backups_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;

    m->backups = backups_new(loop, &(struct backup_sessions){ m->view, &m->conns, self, m });
    return m->backups;
}

static int build_core(struct manager *m, struct sw_err *err)
{
    struct dispatcher_options d = { .loop = m->loop,
                                    .turns = m->turns,
                                    .managers = manager_list_managers,
                                    .is_reachable = is_reachable,
                                    .is_behind = is_behind,
                                    .on_described = on_described,
                                    .on_usage = on_usage,
                                    .arg = m };
    struct leader_link_options l = {
        .loop = m->loop, .identity = manager_identity, .on_up = on_link_up, .arg = m
    };
    struct leader_announce_options y = { .loop = m->loop,
                                         .identity = manager_identity,
                                         .has_session = has_session,
                                         .managers = manager_list_managers,
                                         .arg = m };
    struct ca_options c = { .is_leader = is_leader,
                            .managers = manager_list_managers,
                            .observe = observe_node,
                            .forward = ca_forward,
                            .arg = m };

    m->view = view_new();
    if (m->view == NULL)
        return sw_err_set(err, -ENOMEM, "start the manager");
    if (store_new(&m->store, m->view, err) < 0)
        return err->code;
    m->proposer = proposer_new(m->store, m->view, on_store_fatal, m);
    d.view = y.view = c.view = m->control.view = m->view;
    d.proposer = c.proposer = m->control.proposer = m->proposer;
    m->control.prepare_lock = manager_autolock_prepare;
    m->control.arg = m;
    m->dispatcher = dispatcher_new(&d);
    manager_conns_init(m);
    m->pull_queue = pull_queue_new(m->loop, m->view, m->dispatcher);
    m->ca = ca_new(&c);
    m->link = leader_link_new(&l);
    m->leader_announce = leader_announce_new(&y);
    m->problems = problem_monitor_new(m->view);
    problem_monitor_set_leader(m->problems, false, sw_now_ns() / SW_NS_PER_MS);
    manager_unconfirmed_init(m);
    manager_loops_new(m);
    m->migration = manager_migration_new(m);
    return 0;
}

static bool images_only_on(void *arg, uint64_t node, struct sw_strs *out)
{
    return image_copies_only_on(((struct manager *)arg)->dispatcher, node, out);
}

static json_t *unpublished_images(void *arg)
{
    return image_copies_unpublished(((struct manager *)arg)->dispatcher);
}

static const Swarm__V1__NodeUsage *node_usage(void *arg, uint64_t node)
{
    return dispatcher_node_usage(((struct manager *)arg)->dispatcher, node);
}

static bool image_is_missing(void *arg, const char *digest)
{
    return image_copies_is_missing(((struct manager *)arg)->dispatcher, digest);
}

static bool image_needs_node(void *arg, uint64_t service, uint64_t node)
{
    return image_copies_needs_node(((struct manager *)arg)->dispatcher, service, node);
}

static struct scheduler *scheduler(void *arg)
{
    return driver_scheduler(((struct manager *)arg)->driver);
}

void *manager_volume_restores_new(void *manager, struct leader_loop *loop)
{
    struct manager *m = manager;

    m->volume_restores =
        volume_restores_new(loop, &(struct backup_sessions){ m->view, &m->conns, self, m },
                            &(struct restore_capacity){ scheduler, node_usage, m });
    return m->volume_restores;
}

static int build_api(struct manager *m, struct sw_err *err)
{
    static const struct http_route backup = { "GET", "/swarm/backup", manager_on_backup,
                                              HTTP_BODY_WHOLE, 0 };
    struct http_router_options ro = { .engine = true, .server = "swarm" };
    struct api_options a = { .loop = m->loop,
                             .turns = m->turns,
                             .control = &m->control,
                             .volume_moves = driver_volume_moves(m->driver),
                             .replicator = driver_replicator(m->driver),
                             .is_leader = is_leader,
                             .has_leader = has_leader,
                             .is_loaded = manager_is_loaded,
                             .leader_conn = leader_conn,
                             .read_barrier = manager_read_barrier,
                             .reachability = reachability,
                             .trouble = trouble,
                             .leader = leader,
                             .self = self,
                             .conns = &m->conns,
                             .images_only_on = images_only_on,
                             .image_is_missing = image_is_missing,
                             .image_needs_node = image_needs_node,
                             .scheduler = scheduler,
                             .node_usage = node_usage,
                             .unpublished_images = unpublished_images,
                             .backups = m->backups,
                             .volume_restores = m->volume_restores,
                             .alerts = m->alerts,
                             .problems = m->problems,
                             .visualizer_addr = visualizer_addr,
                             .lock = manager_autolock_state,
                             .unlock_key = manager_autolock_fetch,
                             .proxy_is_current = manager_proxy_is_current,
                             .port_is_suspect = manager_port_is_suspect,
                             .arg = m };
    char path[512];

    m->api = api_new(&a);
    if (http_router_new(&m->router, &ro, err) < 0 || api_add_routes(m->api, m->router, err) < 0 ||
        http_router_add(m->router, &backup, 1, m, err) < 0 ||
        http_server_new(&m->http, m->loop, m->router, NULL, err) < 0)
        return err->code;
    (void)snprintf(path, sizeof(path), "%s/manager.sock", m->run_dir);
    return http_server_listen_unix(m->http, path, 0600, (gid_t)-1, err);
}

static int build_metrics(struct manager *m, struct sw_err *err)
{
    const struct metrics_options o = { .view = m->view,
                                       .api = m->api,
                                       .problems = m->problems,
                                       .proposer = m->proposer,
                                       .driver = m->driver,
                                       .consensus = &m->consensus,
                                       .leading = &m->leading,
                                       .self = self,
                                       .arg = m };

    return metrics_new(&m->metrics, &o, m->router, err);
}

static int build_control(struct manager *m, struct sw_err *err)
{
    const struct sw_rpc_method table[] = {
        { SWARM__V1__METHOD__METHOD_LOCAL_SETUP, "local.setup", SW_RPC_LOCAL, 0, NULL,
          manager_on_setup, m },
        { SWARM__V1__METHOD__METHOD_LOCAL_STATUS, "local.status", SW_RPC_LOCAL, 0, NULL,
          manager_on_status, m },
        { SWARM__V1__METHOD__METHOD_LOCAL_IDENTITY, "local.identity", SW_RPC_LOCAL, 0, NULL,
          manager_on_identity, m },
        { SWARM__V1__METHOD__METHOD_LOCAL_UNLOCK, "local.unlock", SW_RPC_LOCAL, 0, NULL,
          manager_on_unlock, m },
        { SWARM__V1__METHOD__METHOD_LOCAL_DISCOVER, "local.discover", SW_RPC_LOCAL, 0, NULL,
          manager_on_discover, m },
    };
    struct sw_rpc_listen l = {
        .loop = m->loop, .methods = m->local_methods, .n_methods = SW_ARRAY_LEN(table), .arg = m
    };
    char address[512];

    memcpy(m->local_methods, table, sizeof(table));
    (void)snprintf(address, sizeof(address), "unix:%s/manager-control.sock", m->run_dir);
    l.address = address;
    return sw_rpc_server_new(&m->local, &l, err);
}

int manager_new(struct manager **out, uv_loop_t *loop, const struct manager_options *o,
                struct sw_err *err)
{
    struct manager *m = sw_calloc(1, sizeof(*m));
    struct sw_err later;

    m->loop = loop;
    m->state_dir = o->state_dir;
    m->run_dir = o->run_dir;
    m->raft_dir = sw_asprintf("%s/raft", o->state_dir);
    m->on_removed = o->on_removed;
    sw_list_init(&m->observer.link);
    m->turns = sw_turn_queue_new(loop);
    if (sw_dir_make(m->state_dir, 0700, err) < 0 || build_core(m, err) < 0 ||
        build_api(m, err) < 0 || build_metrics(m, err) < 0 || build_control(m, err) < 0) {
        sw_free(m->raft_dir);
        sw_free(m); /* the process ends: the rest goes with it */
        return err->code;
    }
    /* a setup that needs the keys reports the error */
    (void)manager_autolock_open(m, NULL, &later);
    *out = m;
    return 0;
}

/* ---- ending ---------------------------------------------------------------------------------- */

static void on_raft_closed(void *arg)
{
    struct manager *m = arg;

    m->consensus = NULL;
    raft_peers_free(m->peers);
    m->peers = NULL;
}

void manager_stop(struct manager *m)
{
    if (m->stopping)
        return;
    m->stopping = true;
    log_info("manager stopping");
    manager_setup_cancel(m);
    sw_timer_fini(&m->excluded.timer);
    sw_timer_fini(&m->outcast_timer);
    sw_timer_fini(&m->sweep_timer);
    sw_timer_fini(&m->retired);
    sw_timer_fini(&m->restored_timer);
    sw_timer_fini(&m->keys.timer);
    sw_timer_fini(&m->write_timer);
    sw_timer_fini(&m->trim_timer);
    sw_timer_fini(&m->unconfirmed.timer);
    discovery_free(sw_steal(m->discovery));
    runner_stop(m->migration);
    runner_stop(m->runner);
    alerts_stop(m->alerts);
    leader_announce_free(m->leader_announce);
    m->leader_announce = NULL;
    dispatcher_stop(m->dispatcher);
    visualizer_free(m->visualizer);
    m->visualizer = NULL;
    sw_rpc_server_free(m->server);
    sw_rpc_server_free(m->local);
    m->server = m->local = NULL;
    pull_queue_free(m->pull_queue);
    m->pull_queue = NULL;
    api_stop(m->api);
    http_server_close(m->http, NULL, NULL);
    leader_link_free(m->link);
    m->link = NULL;
    proposer_attach(m->proposer, NULL);
    if (m->consensus != NULL)
        consensus_close(m->consensus, on_raft_closed, m);
    else if (m->loading != NULL)
        consensus_close(sw_steal(m->loading), on_raft_closed, m);
    else
        on_raft_closed(m); /* it was never opened, or that failed: only its network is there */
    volume_needs_free(sw_steal(m->volume_needs));
    dispatcher_free(m->dispatcher);
    sw_turn_queue_free(sw_steal(m->turns));
}

static void on_retired(void *arg)
{
    manager_stop(arg);
}

static void on_handed_over(void *arg, int status, uint64_t index, int result)
{
    struct manager *m = arg;

    (void)index;
    (void)result;
    log_info("leadership %s", status == 0 ? "handed over" : "not handed over");
    if (!m->stopping)
        sw_timer_start(&m->retired, 0); /* do not stop inside a consensus callback */
}

void manager_retire(struct manager *m)
{
    struct sw_err err;

    if (m->stopping)
        return;
    if (!m->retiring && m->consensus != NULL) {
        sw_timer_init(&m->retired, m->loop, on_retired, m);
        m->retiring = consensus_transfer(m->consensus, 0, on_handed_over, m, &err) == 0;
    } else {
        m->retiring = false;
    }
    if (!m->retiring)
        manager_stop(m); /* not the leader, the only member, or asked a second time */
}

void manager_free(struct manager *m)
{
    if (m == NULL)
        return;
    view_unobserve(&m->observer);
    http_router_free(m->router);
    metrics_free(m->metrics);
    api_free(m->api);
    ca_free(m->ca);
    proposer_free(m->proposer);
    runner_free(m->migration);
    runner_free(m->runner);
    problem_monitor_free(m->problems);
    store_free(m->store);
    control_fini(&m->control);
    view_free(m->view);
    pb_free(m->file);
    pb_free(m->alert_files.webhooks);
    sw_identity_unref(m->identity);
    sealer_free(m->keys.sealer);
    vault_free(m->keys.secrets);
    sw_buf_fini(&m->outcasts);
    sw_free(m->raft_dir);
    sw_free(m);
}
