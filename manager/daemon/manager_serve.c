/* SPDX-License-Identifier: Apache-2.0
 * manager_serve.c - what this manager answers: the table of methods on port 2377. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/hostport.h"
#include "common/log/log.h"
#include "common/rpc/server_turns.h"
#include "common/tunnel/tunnel.h"
#include "manager/api/forward.h"
#include "manager/daemon/manager_members.h"
#include "manager/daemon/manager_priv.h"
#include "manager/dispatcher/content.h"
#include "manager/dispatcher/image/copies.h"
#include "manager/dispatcher/image/holders.h"
#include "manager/dispatcher/image/relay.h"
#include "manager/dispatcher/image/release.h"
#include "manager/status/problems/monitor.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"
#include "swarm/v1/volume_need.pb-c.h"

#define SWEEP_MS 5000

static const char no_leader[] =
    "rpc error: code = Unknown desc = The swarm does not have a leader. It's "
    "possible that too few managers are online. Make sure more than half of the managers are "
    "online.";

void manager_refuse(struct sw_rpc_stream *s, int code, const char *why)
{
    struct sw_err err;

    (void)sw_err_set(&err, code, "%s", why);
    sw_rpc_stream_fail(s, &err);
}

static void on_raft(struct sw_rpc_stream *s, void *arg)
{
    struct manager *m = arg;

    if (m->consensus != NULL)
        raft_peers_on_open(s, m->peers);
    else
        manager_refuse(s, SW_E_UNAVAILABLE, "this manager is still joining");
}

static void on_api(struct sw_rpc_stream *s, void *arg)
{
    struct manager *m = arg;

    if (m->leading)
        forward_on_open(s, m->router);
    else
        manager_refuse(s, SW_E_NO_LEADER, no_leader);
}

static void on_task_api(struct sw_rpc_stream *s, void *arg)
{
    struct manager *m = arg;

    if (m->leading)
        tunnel_serve(s, m->loop, m->router);
    else
        manager_refuse(s, SW_E_NO_LEADER, no_leader);
}

static void on_read_only_api(struct sw_rpc_stream *s, void *arg)
{
    const struct manager *m = arg;

    if (m->leading)
        api_on_read_only_stream(s, m->api);
    else
        manager_refuse(s, SW_E_NO_LEADER, no_leader);
}

static void on_pull_slot(struct sw_rpc_stream *s, void *arg)
{
    const struct manager *m = arg;

    if (m->leading)
        pull_queue_on_open(s, m->pull_queue);
    else
        manager_refuse(s, SW_E_NO_LEADER, "this manager does not lead");
}

/* Resolves an image name and lists the peers from which to fetch the image. */
static void on_locate_image(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__LocateImageRequest *req = NULL;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__LocateImageReply *reply = pb_new(&swarm__v1__locate_image_reply__descriptor);
    struct manager *m = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__locate_image_request__descriptor, bytes, len, &req, &err) < 0 ||
        holders_of(m->dispatcher, req, m->located++, reply, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    sw_rpc_reply_msg(s, &reply->base);
}

/* A node asks which of its unused images it may remove. */
static void on_release_images(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReleaseImagesRequest *req = NULL;
    Swarm__V1__ReleaseImagesReply reply = SWARM__V1__RELEASE_IMAGES_REPLY__INIT;
    protobuf_c_boolean removable[RELEASE_IMAGES_MAX];
    struct manager *m = arg;
    const struct view_node *n = view_node_by_id(m->view, sw_rpc_stream_peer(s)->node_id.b);
    struct sw_err err;
    int r = m->leading ? 0 : sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");

    if (r == 0)
        r = pb_unpack(&swarm__v1__release_images_request__descriptor, bytes, len, &req, &err);
    if (r == 0)
        r = release_images(m->dispatcher, n != NULL ? n->o->key : 0, req, removable, &err);
    if (r != 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    reply.state_id = release_state_id(m->view);
    reply.removable = removable;
    reply.n_removable = req->n_images;
    sw_rpc_reply_msg(s, &reply.base);
}

static void on_image_get(struct sw_rpc_stream *s, void *arg)
{
    struct manager *m = arg;

    image_relay_open(m->loop, m->dispatcher, s, SWARM__V1__METHOD__METHOD_IMAGE_GET);
}

static void on_blob_get(struct sw_rpc_stream *s, void *arg)
{
    struct manager *m = arg;

    image_relay_open(m->loop, m->dispatcher, s, SWARM__V1__METHOD__METHOD_BLOB_GET);
}

/* A node asks for a secret or config because it is creating a container that uses it. */
static void on_content(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ContentRequest *req = NULL;
    Swarm__V1__ContentReply *reply = NULL;
    struct manager *m = arg;
    const struct view_node *n = view_node_by_id(m->view, sw_rpc_stream_peer(s)->node_id.b);
    struct sw_err err;
    int r = m->leading ? 0 : sw_err_set(&err, SW_E_NO_LEADER, "this manager does not lead");

    if (r == 0)
        r = pb_unpack(&swarm__v1__content_request__descriptor, bytes, len, &req, &err);
    if (r == 0 && req->registry_auth && n != NULL &&
        image_copies_is_pulling(m->dispatcher, n->o->key, req->task))
        reply = content_registry_auth(m->view, req->task);
    else if (r == 0)
        r = content_for(m->view, n != NULL ? n->o->key : 0, req, &reply, &err);
    if (r < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    sw_rpc_reply_msg(s, &reply->base);
    content_free(reply);
}

static void on_renew(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct manager *m = arg;
    struct sw_err err;

    if (dispatcher_admit_renewal(m->dispatcher, &sw_rpc_stream_peer(s)->node_id, &err) < 0)
        sw_rpc_stream_fail(s, &err);
    else
        ca_on_renew(s, bytes, len, m->ca);
}

/* A node calls twice: before it stops its tasks, and afterwards. It repeats the second call until it succeeds. */
static void finish_leave(struct manager *m, struct sw_rpc_stream *s, const struct view_node *n)
{
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;

    dispatcher_end_lease(m->dispatcher, n->o->key);
    if (n->n->manager != nullptr)
        manager_refuse(s, SW_E_UNAVAILABLE, "the node is still a member of Raft");
    else if (!node_is_down(n->n))
        manager_refuse(s, SW_E_UNAVAILABLE, "the node is not down yet");
    else
        sw_rpc_reply_msg(s, &empty.base);
}

static void on_leave(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct manager *m = arg;
    const struct view_node *n = view_node_by_id(m->view, sw_rpc_stream_peer(s)->node_id.b);

    /* The caller has ended its session. If one remains, a clone of its machine may have it. */
    if (n != NULL && dispatcher_conn(m->dispatcher, n->o->key) != NULL)
        manager_refuse(s, SW_E_UNAVAILABLE, "the node still has a session");
    else if (n != nullptr && m->leading && node_reason(n->n) == NODE_REASON(LEFT))
        finish_leave(m, s, n);
    else
        ca_on_leave(s, bytes, len, m->ca);
}

static void on_find_leader(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionInfo *info = pb_new(&swarm__v1__session_info__descriptor);

    (void)bytes;
    (void)len;
    manager_list_managers(arg, &info->n_managers, &info->managers);
    sw_rpc_reply_msg(s, &info->base);
}

static int verify(struct sw_rpc_peer *peer, void *arg, struct sw_err *err)
{
    struct manager *m = arg;

    if (m->loading != NULL) /* the store is still empty, so it knows of no revocation */
        return sw_err_set(err, SW_E_UNAVAILABLE, "this manager is loading its state");
    manager_excluded_check_peer(m, peer);
    /* It may only ask for a session, and is then told that it was replaced (manager/dispatcher/returned.h). */
    if (peer->purpose == SW_RPC_NODE && peer->kind != SW_RPC_ANONYMOUS && !peer->outdated &&
        node_replacement_by_id(m->view, &peer->node_id) != nullptr) {
        peer->kind = SW_RPC_REPLACED;
        return 0;
    }
    return manager_members_verify(m->view, m->file, manager_is_current(m), peer, err);
}

/* Until the store has been received, any address may belong to a member. */
static bool knows(const char *host, void *arg)
{
    const struct manager *m = arg;

    return view_has_node_at(m->view, host) || view_cluster(m->view) == NULL ||
           strcmp(host, "127.0.0.1") == 0;
}

/* After an election, the managers must not wait behind thousands of reconnecting nodes. The leader's
 * own swarmd connects over loopback. */
static bool is_manager_host(const char *host, void *arg)
{
    const struct manager *m = arg;

    if (strcmp(host, "127.0.0.1") == 0)
        return true;
    view_each_manager(n, m->view)
    {
        struct sw_hostport advertised;
        struct sw_err err;

        if (n->n->status != NULL && strcmp(n->n->status->addr, host) == 0)
            return true;
        if (n->n->manager != NULL &&
            sw_hostport_parse(n->n->manager->addr, 0, &advertised, &err) == 0 &&
            strcmp(advertised.host, host) == 0)
            return true;
    }
    return false;
}

enum { METHODS = 21 };

static void fill_methods(struct manager *m)
{
    const struct sw_rpc_method table[METHODS] = {
        { SWARM__V1__METHOD__METHOD_JOIN, "ca.join", SW_RPC_ANONYMOUS, SW_BIT(SW_RPC_JOIN), NULL,
          ca_on_join, m->ca },
        { SWARM__V1__METHOD__METHOD_JOIN_FORWARD, "ca.join-forward", SW_RPC_MANAGER, 0, NULL,
          ca_on_join_forward, m->ca },
        { SWARM__V1__METHOD__METHOD_RENEW, "ca.renew", SW_RPC_MEMBER | SW_RPC_OUTDATED, 0, NULL,
          on_renew, m },
        { SWARM__V1__METHOD__METHOD_LEAVE, "ca.leave", SW_RPC_MEMBER, 0, NULL, on_leave, m },
        { SWARM__V1__METHOD__METHOD_SESSION, "dispatcher.session", SW_RPC_MEMBER | SW_RPC_REPLACED,
          0, manager_on_session, NULL, m },
        { SWARM__V1__METHOD__METHOD_FIND_LEADER, "manager.find-leader", SW_RPC_MEMBER, 0, NULL,
          on_find_leader, m },
        { SWARM__V1__METHOD__METHOD_LOCATE_IMAGE, "image.locate", SW_RPC_MEMBER, 0, NULL,
          on_locate_image, m },
        { SWARM__V1__METHOD__METHOD_IMAGE_GET, "image.get", SW_RPC_MEMBER, 0, on_image_get, NULL,
          m },
        { SWARM__V1__METHOD__METHOD_BLOB_GET, "image.blob", SW_RPC_MEMBER, 0, on_blob_get, NULL,
          m },
        { SWARM__V1__METHOD__METHOD_CONTENT, "content", SW_RPC_MEMBER, 0, NULL, on_content, m },
        { SWARM__V1__METHOD__METHOD_TASK_LEASES, "task.leases", SW_RPC_MEMBER, 0, NULL,
          manager_on_task_leases, m },
        { SWARM__V1__METHOD__METHOD_IMAGE_TURN, "image.turn", SW_RPC_MEMBER, 0, on_pull_slot, NULL,
          m },
        { SWARM__V1__METHOD__METHOD_RELEASE_IMAGES, "image.release", SW_RPC_MEMBER, 0, NULL,
          on_release_images, m },
        { SWARM__V1__VOLUME_NEED_METHOD__METHOD_FIND_VOLUMES, "volume.find", SW_RPC_MEMBER, 0, NULL,
          manager_on_find_volumes, m },
        { SWARM__V1__METHOD__METHOD_RAFT, "raft", SW_RPC_MANAGER | SW_RPC_OUTDATED,
          SW_BIT(SW_RPC_RAFT), on_raft, NULL, m },
        { SWARM__V1__METHOD__METHOD_RAFT_JOIN, "raft.join", SW_RPC_MANAGER, 0, NULL,
          roles_on_raft_join, m->roles },
        { SWARM__V1__METHOD__METHOD_API, "api", SW_RPC_MANAGER, 0, on_api, NULL, m },
        { SWARM__V1__METHOD__METHOD_TASK_API, "api.task", SW_RPC_MANAGER, 0, on_task_api, NULL, m },
        { SWARM__V1__METHOD__METHOD_READ_ONLY_API, "api.read-only", SW_RPC_MEMBER, 0,
          on_read_only_api, NULL, m },
        { SWARM__V1__METHOD__METHOD_USAGE, "dispatcher.usage", SW_RPC_MANAGER, 0, NULL,
          manager_on_usage, m },
        { SWARM__V1__METHOD__METHOD_STATUS, "manager.index", SW_RPC_MANAGER, 0, NULL,
          manager_on_index, m },
    };

    memcpy(m->methods, table, sizeof(table));
}

/* ---- keys and roots that were replaced ------------------------------------------------------- */

static void sweep_soon(struct manager *m)
{
    if (m->server != NULL && !sw_timer_is_running(&m->sweep_timer))
        sw_timer_start(&m->sweep_timer, SWEEP_MS);
}

/* A connection whose key has been revoked is first marked and then closed at the next sweep. Its
 * node has already reconnected, and the delay lets its pending requests finish. */
static void sweep(struct sw_rpc_conn *conn, void *arg)
{
    struct manager *m = arg;
    struct sw_err why;

    if (manager_members_keeps(m->view, m->file, manager_is_current(m), sw_rpc_conn_peer(conn)))
        return;
    if (sw_rpc_conn_data(conn) == NULL) {
        sw_rpc_conn_set_data(conn, m);
        sweep_soon(m);
        return;
    }
    (void)sw_err_set(&why, SW_E_UNAVAILABLE, "the node's certificate was replaced");
    sw_rpc_conn_fail(conn, &why);
}

static void on_sweep(void *arg)
{
    struct manager *m = arg;

    sw_rpc_server_each(m->server, sweep, m);
}

void manager_set_identity(struct manager *m, struct sw_identity *id)
{
    bool renewed;

    if (m->identity == NULL) { /* not set up yet; swarmd sends it again afterwards */
        sw_identity_unref(id);
        return;
    }
    renewed = m->identity->cert.serial != id->cert.serial;
    sw_identity_unref(m->identity);
    m->identity = id;
    if (m->server == NULL)
        return;
    sw_rpc_server_set_identity(m->server, id);
    sweep_soon(m);
    if (renewed && m->peers != NULL) {
        raft_peers_redial(m->peers);
        leader_link_redial(m->link);
    }
}

/* ---- nodes that lost rights ------------------------------------------------------------------ */

static void on_outcasts(void *arg)
{
    struct manager *m = arg;
    struct sw_err why;
    struct sw_id id;

    (void)sw_err_set(&why, SW_E_PERMISSION, "this node's rights changed: connect again");
    for (size_t at = 0; at + SW_ID_BYTES <= m->outcasts.len; at += SW_ID_BYTES) {
        memcpy(id.b, m->outcasts.data + at, SW_ID_BYTES);
        if (m->server != NULL && !sw_id_equal(&id, &m->identity->cert.node_id))
            (void)sw_rpc_server_close_node(m->server, &id, &why);
    }
    m->outcasts.len = 0;
}

static uint64_t min_serial(const Swarm__V1__Node *n)
{
    return n->certificate != NULL ? n->certificate->min_serial : 0;
}

void manager_watch_node(struct manager *m, const Swarm__V1__Node *before,
                        const Swarm__V1__Node *after)
{
    bool lost = before != NULL &&
                (after == NULL || min_serial(after) > min_serial(before) ||
                 (before->role == SWARM__V1__NODE_ROLE__MANAGER && after->role != before->role));
    struct sw_id id;

    if (before == NULL || after == NULL || before->role != after->role ||
        !pb_equal(before->certificate, after->certificate)) {
        manager_keep_members(m);
        sweep_soon(m);
    }
    if (!lost)
        return;
    memcpy(id.b, before->meta->id.data, SW_ID_BYTES);
    /* What happened long ago must not cut off the leader that tells of it. */
    if (!manager_is_current(m) && m->file != NULL && manager_members_listed(m->file, &id) != 0)
        return;
    manager_cast_out(m, id.b);
}

void manager_cast_out(struct manager *m, const uint8_t *node_id)
{
    if (m->server == NULL)
        return;
    /* Not now: the log is being applied, and a connection's end calls many. */
    sw_buf_add(&m->outcasts, node_id, SW_ID_BYTES);
    sw_timer_start(&m->outcast_timer, 0);
}

static void judge(struct sw_rpc_conn *conn, void *arg)
{
    const struct sw_rpc_peer *peer = sw_rpc_conn_peer(conn);
    struct manager *m = arg;

    if (!manager_members_keeps(m->view, m->file, manager_is_current(m), peer))
        manager_cast_out(m, peer->node_id.b);
}

void manager_judge_again(struct manager *m)
{
    if (m->server != NULL)
        sw_rpc_server_each(m->server, judge, m);
}

static void serve_api(struct http_request *req, void *arg)
{
    api_serve_overview(((struct manager *)arg)->api, req);
}

static void on_visualizer(struct manager *m)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/visualizer.sock", m->run_dir);
    SW_CLEANUP(sw_free_ptr) char *full_path = sw_asprintf("%s/page-full.sock", m->run_dir);
    struct visualizer_options o = { .loop = m->loop,
                                    .turns = m->turns,
                                    .view = m->view,
                                    .address = m->file->visualizer_addr,
                                    .socket = path,
                                    .full_socket = full_path,
                                    .serve_api = serve_api,
                                    .setup = m->setup->visualizer,
                                    .poll = manager_poll_usage,
                                    .is_loaded = manager_is_loaded,
                                    .arg = m };
    struct sw_err err;

    if (m->file->visualizer_addr[0] == '\0' || m->visualizer != NULL)
        return;
    if (visualizer_new(&m->visualizer, &o, &err) < 0) {
        log_error("visualizer not started: %s", err.msg); /* the cluster works without it */
        return;
    }
    visualizer_set_raft(m->visualizer, m->file->raft_id, m->leader_id);
    visualizer_set_unconfirmed(m->visualizer, problem_monitor_unconfirmed(m->problems));
}

int manager_serve(struct manager *m, struct sw_err *err)
{
    struct sw_rpc_listen l = {
        .loop = m->loop,
        .address = m->file->listen_addr,
        .identity = m->identity,
        .allow_join = true,
        .allow_outdated = true,
        .methods = m->methods,
        .n_methods = METHODS,
        .verify = verify,
        .knows = knows,
        .arg = m,
    };
    int r;

    if (m->server != NULL)
        return 0;
    fill_methods(m);
    sw_timer_init(&m->outcast_timer, m->loop, on_outcasts, m);
    sw_timer_init(&m->sweep_timer, m->loop, on_sweep, m);
    r = sw_rpc_server_new(&m->server, &l, err);
    if (r < 0) {
        sw_timer_fini(&m->outcast_timer);
        sw_timer_fini(&m->sweep_timer);
        return r;
    }
    sw_rpc_server_share_turns(m->server, m->turns);
    sw_rpc_server_prefer(m->server, is_manager_host);
    on_visualizer(m);
    return 0;
}
