/* SPDX-License-Identifier: Apache-2.0
 * manager.c - runs the real manager/daemon as a simulated process.
 *
 * Only its two Unix sockets are left out. The setup call that swarmd would make goes over an
 * in-memory connection, and clients call the HTTP router directly. */
#include <stdio.h>
#include <string.h>

#include "common/base/time.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"
#include "tests/lib/test_rpc_pair.h"
#include "tests/sim/system/acme.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/disk.h"
#include "tests/sim/system/wrap.h"

#define STOP_NS SIM_S(5) /* from SIGTERM to SIGKILL */

static struct sw_root_key root;
static struct sw_rpc_listen control_socket; /* of the manager that is being created */

int __wrap_http_server_new(struct http_server **out, struct uv_loop_s *loop,
                           struct http_router *router, const struct http_server_options *opt,
                           struct sw_err *err)
{
    (void)loop;
    (void)router;
    (void)opt;
    (void)err;
    *out = NULL;
    return 0;
}

int __wrap_http_server_listen_unix(struct http_server *s, const char *path, mode_t mode, gid_t gid,
                                   struct sw_err *err)
{
    (void)s;
    (void)path;
    (void)mode;
    (void)gid;
    (void)err;
    return 0;
}

void __wrap_http_server_close(struct http_server *s, void (*done)(void *arg), void *arg)
{
    (void)s;
    if (done != NULL)
        (void)sim_post(sim.current, 0, done, arg);
}

int __wrap_sw_rpc_server_new(struct sw_rpc_server **out, const struct sw_rpc_listen *listen,
                             struct sw_err *err)
{
    if (strncmp(listen->address, "unix:", 5) != 0)
        return __real_sw_rpc_server_new(out, listen, err);
    control_socket = *listen;
    *out = NULL;
    return 0;
}

int __wrap_consensus_start(struct consensus **out, const struct consensus_options *o,
                           void (*done)(void *arg, const struct sw_err *err), void *arg,
                           struct sw_err *err)
{
    struct consensus_options checked = *o;

    check_log_attach(sim.current->owner, &checked.fsm);
    return __real_consensus_start(out, &checked, done, arg, err);
}

/* The real function looks for libraft's files. */
int __wrap_consensus_recover(const char *dir, uint64_t member, const char *address,
                             struct sw_err *err)
{
    struct node *n = sim.current->owner;

    (void)dir;
    (void)err;
    disk_recover(n->host.disk, member, address);
    n->forces_new_cluster = false;
    return 0;
}

/* The next three lower some thresholds, so that small clusters use the code for large ones. */
struct dispatcher *__wrap_dispatcher_new(const struct dispatcher_options *o)
{
    struct dispatcher_options lowered = *o;

    lowered.small_cluster = cluster.plan.small_cluster;
    return __real_dispatcher_new(&lowered);
}

int __wrap_subscriptions_write(struct subscriptions *all, struct sw_buf *out, size_t limit_bytes,
                               size_t *work)
{
    return __real_subscriptions_write(
        all, out, SW_MIN(limit_bytes, out->len + cluster.plan.piece_bytes), work);
}

int __wrap_task_stream_write(struct task_stream *ts, const struct task_stream_source *from,
                             struct sw_buf *out, size_t limit_bytes, size_t *work)
{
    return __real_task_stream_write(ts, from, out,
                                    SW_MIN(limit_bytes, out->len + cluster.plan.piece_bytes), work);
}

void manager_first_identity(struct node *n)
{
    struct sw_cert_grant grant = { .role = SW_ROLE_MANAGER, .serial = 1, .now_ns = sw_now_ns() };
    struct sw_cert_request request;
    struct sw_identity *keys;
    struct sw_id cluster_id;
    struct sw_cert cert;
    struct sw_err err;
    char address[32];

    sw_id_random(&cluster_id);
    sw_id_random(&grant.node_id);
    if (sw_root_key_make(&root, &cluster_id, grant.now_ns, &err) < 0 ||
        sw_identity_new(&keys, &err) < 0)
        sim_fail("create the cluster: %s", err.msg);
    memcpy(request.public_key, keys->sign.public_key, SW_KEY_BYTES);
    memcpy(request.static_key, keys->dh.public_key, SW_KEY_BYTES);
    if (sw_cert_issue(&cert, &root, &request, &grant, &err) < 0 ||
        sw_identity_renew(&n->identity, keys, &cert, &root.root, 1, &err) < 0)
        sim_fail("create the cluster: %s", err.msg);
    sw_identity_unref(keys);
    (void)snprintf(address, sizeof(address), "%s:2377", n->host.address);
    sw_strs_add(&n->managers, address);
}

const struct sw_root *manager_root(void)
{
    return &root.root;
}

static Swarm__V1__Bootstrap *bootstrap_of(struct node *n)
{
    Swarm__V1__Bootstrap *b = pb_new(&swarm__v1__bootstrap__descriptor);
    char spec[128];

    (void)snprintf(spec, sizeof(spec),
                   "{\"Raft\":{\"SnapshotInterval\":%u,\"LogEntriesForSlowFollowers\":%u}}",
                   cluster.plan.snapshot_entries, cluster.plan.trailing_entries);
    b->description = agent_describe(n);
    b->data_path_port = b->description->data_port;
    (void)pb_set_string(&b->spec_json, spec);
    (void)pb_set_bytes(&b->root_record, root.root.record, root.root.record_len);
    (void)pb_set_bytes(&b->root_key, root.key.secret, sizeof(root.key.secret));
    (void)pb_set_bytes(&b->node_id, n->identity->cert.node_id.b, SW_ID_BYTES);
    return b;
}

static Swarm__V1__ManagerSetup *setup_of(struct node *n)
{
    Swarm__V1__ManagerSetup *s = pb_new(&swarm__v1__manager_setup__descriptor);
    SW_CLEANUP(sw_buf_fini) struct sw_buf identity = SW_BUF_INIT;
    struct sw_err err;
    char address[32];

    (void)snprintf(address, sizeof(address), "%s:2377", n->host.address);
    (void)sw_identity_encode(n->identity, &identity, &err);
    (void)pb_set_bytes(&s->identity, identity.data, identity.len);
    (void)pb_set_string(&s->listen_addr, "0.0.0.0:2377");
    (void)pb_set_string(&s->advertise_addr, address);
    for (size_t i = 0; i < n->managers.n; i++) {
        Swarm__V1__ManagerPeer *peer = pb_new(&swarm__v1__manager_peer__descriptor);

        (void)pb_set_string(&peer->addr, n->managers.v[i]);
        (void)pb_add(&s->n_managers, &s->managers, peer);
    }
    if (n->forces_new_cluster)
        s->mode = SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW;
    if (n->manager_starts++ > 0)
        return s;
    s->mode = SWARM__V1__MANAGER_SETUP__MODE__JOIN;
    if (n->host.index == 0 && n->promotions == 0) {
        s->mode = SWARM__V1__MANAGER_SETUP__MODE__BOOTSTRAP;
        s->bootstrap = bootstrap_of(n);
    }
    return s;
}

/* As swarmd does, start a manager again after it has ended. */
static void restart(struct process *p, bool power)
{
    struct node *n = p->owner;

    if (p->dead)
        return;
    if (power)
        node_power_off(n);
    else
        node_kill_manager(n);
    node_start_after(n, sim_spread(SIM_MS(20), SIM_S(4)));
}

static void on_ended(void *arg)
{
    restart(arg, false);
}

static void on_exit_called(struct process *p)
{
    if (disk_take_failures(p->host->disk) == 0 && !p->crashed)
        sim_fail("the manager on %s exited, although its disk works: %s", p->host->name,
                 p->last_error);
    restart(p, p->crashed && p->power_fails);
}

static void on_setup_done(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct node *n = arg;

    (void)bytes;
    (void)len;
    if (err == NULL || n->manager->state != MANAGER_FAILED)
        return;
    if (err->code == SW_E_CORRUPT)
        sim_fail("O12: the manager on %s cannot start: %s", n->host.name, err->msg);
    (void)sim_post(NULL, 0, on_ended, sim.current);
}

static void on_control_up(struct sw_rpc_conn *conn, void *arg)
{
    Swarm__V1__ManagerSetup *setup = setup_of(arg);
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_SETUP,
                                .deadline_ms = 3600000,
                                .msg = &setup->base,
                                .done = on_setup_done,
                                .arg = arg };
    struct sw_err err;

    if (sw_rpc_call(conn, &call, &err) < 0)
        sim_fail("set up a manager: %s", err.msg);
    pb_free(setup);
}

static void manager_main(void *arg)
{
    struct node *n = arg;
    char *dir = sw_asprintf("%s.%u", n->host.name, n->promotions);
    const struct manager_options options = { .state_dir = dir, .run_dir = dir };
    struct test_rpc_end swarmd = { .sees = { .purpose = SW_RPC_UNIX, .kind = SW_RPC_LOCAL },
                                   .methods = &acme_method,
                                   .n_methods = 1,
                                   .on_up = on_control_up,
                                   .arg = n };
    struct test_rpc_end manager = { .sees = swarmd.sees };
    struct sw_rpc_conn *ends[2];
    struct sw_err err;

    if (manager_new(&n->manager, &sim.current->loop, &options, &err) < 0)
        sim_fail("start a manager: %s", err.msg);
    manager.methods = control_socket.methods;
    manager.n_methods = control_socket.n_methods;
    test_rpc_pair(&sim.current->loop, &swarmd, &manager, ends);
}

void manager_process_run(struct node *n)
{
    n->manager_process = process_new(&n->host, "manager", on_exit_called, n);
    (void)sim_post(n->manager_process, SIM_MS(5), manager_main, n);
}

static void on_new_identity(void *arg)
{
    const struct node *n = arg;

    if (n->manager != NULL && !n->manager->stopping)
        manager_set_identity(n->manager, sw_identity_ref(n->identity));
}

void manager_process_new_identity(struct node *n)
{
    if (n->manager_process != NULL)
        (void)sim_post(n->manager_process, SIM_MS(1), on_new_identity, n);
}

static void on_sigterm(void *arg)
{
    const struct node *n = arg;

    if (n->manager != NULL)
        manager_retire(n->manager);
}

void manager_process_terminate(struct node *n)
{
    (void)sim_post(n->manager_process, 0, on_sigterm, n);
    (void)sim_post(NULL, sim_spread(SIM_MS(50), STOP_NS), on_ended, n->manager_process);
}

struct node *manager_leader(void)
{
    struct node *leader = NULL;
    uint64_t term = 0;

    for (unsigned i = 0; i < cluster.n_managers; i++) {
        const struct manager *m = cluster.managers[i]->manager;
        struct consensus_status status;

        if (m == NULL || m->consensus == NULL || !m->leading)
            continue;
        consensus_status(m->consensus, &status);
        if (status.term == term)
            sim_fail("two managers lead in term %llu", (unsigned long long)term);
        if (status.term > term) {
            term = status.term;
            leader = cluster.managers[i];
        }
    }
    return leader;
}

bool manager_leads(const struct node *n)
{
    return n->manager != NULL && n->manager->leading;
}

bool manager_is_voter(const struct node *n)
{
    return n->manager != NULL && n->manager->state == MANAGER_RUNNING && manager_votes(n->manager);
}

struct http_router *manager_router(const struct node *n)
{
    const struct manager *m = n->manager;

    return m != NULL && m->consensus != NULL && !m->stopping ? m->router : NULL;
}
