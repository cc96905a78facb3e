/* SPDX-License-Identifier: Apache-2.0
 * active.c - the node while it is in a swarm: passes the leader's session messages to the other
 * modules, and serves other nodes on the peer port (7946). */
#include <string.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/cluster/member/role.h"
#include "agent/cluster/worker/sample.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/machine_proof.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define RESUME_MS 5000 /* interval between attempts to resume the membership */

/* Write the session's list of manager addresses to node.pb if it has changed. */
static void save_managers(struct member *m)
{
    const char *const *managers;
    size_t n = session_managers(m->session, &managers);
    bool same = n == m->node->n_managers;
    struct sw_err err;

    for (size_t i = 0; same && i < n; i++)
        same = strcmp(managers[i], m->node->managers[i]) == 0;
    if (same)
        return;
    for (size_t i = 0; i < m->node->n_managers; i++)
        sw_free(m->node->managers[i]);
    m->node->n_managers = 0;
    for (size_t i = 0; i < n; i++)
        pb_add(&m->node->n_managers, &m->node->managers, sw_strdup(managers[i]));
    if (member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
}

static void apply_info(struct member *m, const Swarm__V1__SessionInfo *i)
{
    struct role_news news;

    save_managers(m);
    renew_update_roots(m, i);
    for (size_t k = 0; k < i->n_refused; k++) {
        if (i->refused[k]->local != NULL)
            net_standalone_local(m->with.net, i->refused[k]);
        else
            net_standalone_refused(m->with.net, i->refused[k]->container_id, i->refused[k]->why);
    }
    news = role_by_leader(&m->identity->cert, m->node->manager, i);
    if (news.manager_ends) {
        log_info("this node was demoted: stopping its manager");
        m->node->manager = false;
        manager_process_end(m->manager, NULL);
    }
    if (news.renew)
        renew_now(m);
    else
        promote_apply_role(m);
}

/* ---- differences ----------------------------------------------------------------------------- */

static int on_network(void *arg, const Swarm__V1__NetworkTableDiff *diff)
{
    struct sw_err err;
    int r = net_apply_network_diff(((struct member *)arg)->with.net, diff, &err);

    if (r < 0)
        log_error("network update failed, requesting a complete copy key=%llu: %s",
                  (unsigned long long)diff->key, err.msg);
    member_request_network_received(arg);
    return r;
}

static int on_keys(void *arg, const Swarm__V1__DataPlaneKeysDiff *diff)
{
    struct sw_err err;
    int r = net_apply_keys_diff(((struct member *)arg)->with.net, diff, &err);

    if (r < 0)
        log_error("data plane keys: %s", err.msg);
    return r;
}

static void on_synced(void *arg, const uint64_t *networks, size_t n)
{
    net_retain_networks(((struct member *)arg)->with.net, networks, n);
}

/* ---- the session ----------------------------------------------------------------------------- */

static void on_down(void *arg, const Swarm__V1__SessionDown *down)
{
    struct member *m = arg;
    struct worker_samples samples;

    if (down->revoked != NULL)
        peers_set_revoked(m, down->revoked);
    for (size_t i = 0; i < down->n_networks_gone; i++)
        net_remove_network(m->with.net, down->networks_gone[i]);
    net_announced(m->with.net, down->announced, down->n_announced);
    member_deliver_topics(m, down);
    worker_drain(m->with.worker, down);
    if (down->assignments != NULL)
        worker_assign(m->with.worker, down->assignments);
    member_deliver_volume_moves(m, down);
    if (down->info != NULL)
        apply_info(m, down->info);
    if (down->n_sample > 0)
        session_report_usage(m->session,
                             worker_sample(m->with.worker, down->sample, down->n_sample, &samples));
}

static void on_tables_applied(void *arg)
{
    struct member *m = arg;

    if (m->session != NULL)
        session_acknowledge(m->session);
}

static void on_net_applied(void *arg)
{
    const struct member *m = arg;

    if (m->session != NULL && m->with.proxy.proxy != NULL)
        m->with.proxy.when_applied(m->with.proxy.proxy, on_tables_applied, arg);
    else
        on_tables_applied(arg);
}

static void on_acknowledge(void *arg)
{
    net_when_applied(((struct member *)arg)->with.net, on_net_applied, arg);
}

static void on_state(void *arg, bool up, const struct sw_err *err)
{
    struct member *m = arg;

    if (!up) {
        worker_on_session_lost(m->with.worker);
        m->trouble = *err;
        return;
    }
    memset(&m->trouble, 0, sizeof(m->trouble));
    log_info("session with the leader is up");
    worker_report_all(m->with.worker);
    duplicate_on_session(m);
    member_request_session_up(m);
}

static void complete_request(void *arg, Swarm__V1__SessionRequest *request)
{
    struct member *m = arg;
    const uint8_t *node_key = m->identity->sign.public_key;
    struct sw_err err;

    worker_list_restarting(m->with.worker, request);
    request->spare = sw_machine_proof_new(&m->machine.spare, node_key);
    if (machine_identity_load_as_member(&m->machine, &err) == 0)
        request->machine = sw_machine_proof_new(&m->machine.key, node_key);
    else /* the node's certificate suffices for a session */
        log_warn("cannot prove the identity of this machine: %s", err.msg);
}

static void on_refused(void *arg, const struct sw_err *err)
{
    struct member *m = arg;

    if (err->code == SW_E_PRECONDITION) { /* the node missed a rotation of the root CA */
        renew_now(m);
        return;
    }
    if (err->code == SW_E_UNSUPPORTED) { /* the releases do not work together */
        if (strcmp(err->msg, m->trouble.msg) != 0)
            log_error("no session with the leader: %s", err->msg);
        m->trouble = *err;
        return;
    }
    /* The node was removed from the cluster, or its certificate has expired. Keep retrying and
     * report the error in "docker info": only the operator ends a membership. */
    if (!sw_cert_is_current(&m->identity->cert, sw_now_ns()))
        return; /* renew.c reports the progress of the renewal */
    log_warn("refused by the cluster: %s", err->msg);
    for (enum sw_topic topic = 0; topic < SW_TOPICS; topic++) {
        if (m->topics[topic].on_refused != NULL)
            m->topics[topic].on_refused(m->topics[topic].arg);
    }
    m->trouble = *err;
}

static struct sw_identity *identity(void *arg)
{
    return ((struct member *)arg)->identity;
}

static const char *reach(void *arg, const char *address)
{
    return address_to_dial(((struct member *)arg)->node, address);
}

static const char *own_address(void *arg)
{
    return ((struct member *)arg)->node->advertise_addr;
}

static const char *leader_address(void *arg)
{
    return session_leader_address(((struct member *)arg)->session);
}

void member_active_new_session(struct member *m)
{
    struct session_options o = {
        .loop = m->o.loop,
        .identity = identity,
        .describe = describe_node,
        .complete_request = complete_request,
        .on_down = on_down,
        .tables = { on_network, on_keys, peers_on_node_list, on_synced },
        .on_acknowledge = on_acknowledge,
        .on_state = on_state,
        .on_refused = on_refused,
        .on_duplicate = duplicate_refuse,
        .boot_id = m->duplicate.boot_id,
        .verify = peers_verify_manager,
        .reach = reach,
        .self = own_address,
        .methods = m->session_methods,
        .n_methods = SW_ARRAY_LEN(m->session_methods),
        .arg = m,
    };

    m->session_methods[0] = (struct sw_rpc_method){
        .method = SWARM__V1__METHOD__METHOD_LOGS,
        .name = "node.logs",
        .allow = SW_RPC_MANAGER,
        .on_open = worker_on_logs,
        .arg = m->with.worker,
    };
    m->session_methods[1] = (struct sw_rpc_method){
        .method = SWARM__V1__METHOD__METHOD_PING_PEERS,
        .name = "node.ping",
        .allow = SW_RPC_MANAGER,
        .on_call = ping_on_call,
        .arg = m,
    };
    m->session_methods[2] = (struct sw_rpc_method){
        .method = SWARM__V1__METHOD__METHOD_DIAGNOSE,
        .name = "node.diagnose",
        .allow = SW_RPC_MANAGER,
        .on_call = diagnose_on_call,
        .arg = m,
    };
    m->session_methods[3] = m->with.task_api_method;
    image_peer_methods(m->with.images, m->session_methods + 4); /* for requests that it relays */
    for (size_t i = 0; i < MEMBER_DISK_METHODS; i++)
        m->session_methods[4 + IMAGE_PEER_METHODS + i] = m->with.disk_methods[i];
    m->session_methods[4 + IMAGE_PEER_METHODS + MEMBER_DISK_METHODS] = m->with.proxy.method;
    m->session_methods[SW_ARRAY_LEN(m->session_methods) - 4] = m->with.backup_method;
    m->session_methods[SW_ARRAY_LEN(m->session_methods) - 3] = m->o.acme_method;
    m->session_methods[SW_ARRAY_LEN(m->session_methods) - 2] = duplicate_method(m);
    m->session_methods[SW_ARRAY_LEN(m->session_methods) - 1] = m->o.webhook_method;
    m->session = session_new(&o);
}

/* The leader announces the managers' addresses. This reaches a node that knows no valid address,
 * because the managers have moved or were all replaced while it was down. */
static void on_leader_announce(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionInfo *info = NULL;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct member *m = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__session_info__descriptor, bytes, len, &info, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    if (m->state == MEMBER_IN)
        session_told(m->session, info);
    sw_rpc_reply_msg(s, &empty.base);
}

int member_active_listen(struct member *m, struct sw_err *err)
{
    char address[sizeof("0.0.0.0:65535")];
    struct sw_rpc_listen l = {
        .loop = m->o.loop,
        .address = address,
        .identity = m->identity,
        .methods = m->peer_methods,
        .n_methods = IMAGE_PEER_METHODS + 1,
        .verify = peers_verify,
        .arg = m,
    };

    if (m->peers != NULL)
        return 0;
    address_join(address_any(m->node), address_peer_port(m->node), address, sizeof(address));
    image_peer_methods(m->with.images, m->peer_methods);
    m->peer_methods[IMAGE_PEER_METHODS] =
        (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_RALLY,
                                .name = "node.rally",
                                .allow = SW_RPC_MANAGER | SW_RPC_ANONYMOUS, /* see peers.c */
                                .on_call = on_leader_announce,
                                .arg = m };
    m->peer_methods[l.n_methods++] = duplicate_method(m);
    if (m->volume_copy_method.on_open != NULL)
        m->peer_methods[l.n_methods++] = m->volume_copy_method;
    return sw_rpc_server_new(&m->peers, &l, err);
}

int member_active_configure_net(struct member *m, struct sw_err *err)
{
    struct net_identity ni = {
        .node_key = m->node->node_key,
        .node_id = *member_active_node_id(m),
        .data_addr = m->node->data_addr,
        .data_port = (uint16_t)m->node->data_port,
    };

    return net_set_identity(m->with.net, &ni, err);
}

int member_active_begin(struct member *m, struct sw_err *err)
{
    int r = member_active_listen(m, err);

    if (r == 0)
        r = member_active_configure_net(m, err);
    if (r == 0)
        r = moved_watch(m, err);
    if (r < 0) {
        member_active_end(m);
        return r;
    }
    m->fetcher = image_fetcher_new(m->o.loop, m->with.images, m->identity);
    session_start(m->session, (const char *const *)m->node->managers, m->node->n_managers);
    image_fetcher_set_leader(m->fetcher, leader_address, m);
    m->state = MEMBER_IN;
    renew_schedule(m);
    return 0;
}

void member_active_resume(void *arg)
{
    struct member *m = arg;
    struct sw_err err;

    if (member_is_duplicate(m)) {
        duplicate_enforce(m);
        return;
    }
    if (member_active_begin(m, &err) == 0)
        return;
    if (strcmp(err.msg, m->trouble.msg) != 0)
        log_error("can't rejoin the swarm, retrying every %d s: %s", RESUME_MS / 1000, err.msg);
    m->trouble = err;
    sw_timer_start(&m->resume, RESUME_MS);
}

void member_active_end(struct member *m)
{
    session_stop(m->session);
    renew_stop(m);
    moved_unwatch(m);
    sw_timer_stop(&m->rejoin);
    sw_timer_stop(&m->resume);
    image_fetcher_free(m->fetcher);
    m->fetcher = NULL;
    sw_rpc_server_free(m->peers);
    m->peers = NULL;
    peers_forget(m);
}

/* A restarted member stays in MEMBER_INACTIVE until its existing containers are adopted
 * and its identity is unsealed, but it already belongs to the swarm, and its manager may be
 * running. */
bool member_active_belongs(const struct member *m)
{
    return m->state == MEMBER_IN ||
           (m->state == MEMBER_INACTIVE && (m->identity != NULL || m->files.sealed));
}

const struct sw_id *member_active_node_id(const struct member *m)
{
    return m->identity != NULL ? &m->identity->cert.node_id : &m->files.node_id;
}

bool member_active_is_stranded(const struct member *m)
{
    return m->state == MEMBER_IN && !m->node->manager && !session_is_up(m->session);
}
