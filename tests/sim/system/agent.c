/* SPDX-License-Identifier: Apache-2.0
 * agent.c - a simulated swarmd: the real join, session and worker, connected as agent/cluster/member does.
 * Network tables and keys are recorded (tables.h) instead of being applied to a kernel. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/member/join.h"
#include "agent/cluster/session/content.h"
#include "agent/cluster/worker/resources.h"
#include "agent/cluster/worker/sample.h"
#include "agent/net/netd/netd_client.h"
#include "common/base/version.h"
#include "common/crypto/machine_proof.h"
#include "common/crypto/token.h"
#include "common/rules/node/release.h"
#include "proto/machine.h"
#include "proto/pb.h"
#include "tests/sim/system/acme.h"
#include "tests/sim/system/backups.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/data_plane.h"
#include "tests/sim/system/driven/mounts.h"
#include "tests/sim/system/https.h"
#include "tests/sim/system/loops.h"
#include "tests/sim/system/recovery.h"
#include "tests/sim/system/volume/moves.h"
#include "tests/sim/system/volume/tasks.h"
#include "tests/sim/system/wrap.h"

#define DATA_PORT 4789

/* The real function reads /proc. */
void __wrap_usage_sample(struct usage *u, int64_t *nano_cpus, int64_t *memory_bytes)
{
    (void)u;
    *nano_cpus = 1000000;
    *memory_bytes = 1 << 20;
}

static void add_plugin(Swarm__V1__NodeDescription *d, const char *type, const char *name)
{
    Swarm__V1__Plugin *p = pb_new(&swarm__v1__plugin__descriptor);

    (void)pb_set_string(&p->type, type);
    (void)pb_set_string(&p->name, name);
    (void)pb_add(&d->n_plugins, &d->plugins, p);
}

bool agent_has_volume_plugin(const struct node *n)
{
    return cluster.plan.combinations && n->host.index % 3 != sim.seed % 2;
}

Swarm__V1__NodeDescription *agent_describe(void *node)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);
    struct node *n = node;
    const char *const *generic;
    const size_t n_generic = exclusive_resources(n, &generic);
    struct sw_err err;
    char peer[32];

    (void)snprintf(peer, sizeof(peer), "%s:7946", n->host.address);
    (void)pb_set_string(&d->peer_addr, peer);
    if (resources_parse(&d->resources, generic, n_generic, &err) < 0)
        sim_fail("%s", err.msg);
    d->resources->nano_cpus = SIM_S(2 + n->host.index % 5);
    d->resources->memory_bytes = (int64_t)(2 + n->host.index % 7) << 30;
    d->data_port = DATA_PORT;
    d->data_workers = 1;
    d->ports_at_start = true;
    d->release = SW_RELEASE;
    d->machine_id =
        machine_of_key((ProtobufCBinaryData){ SW_KEY_BYTES, n->machine_key.public_key });
    (void)pb_set_string(&d->hostname, n->host.name);
    (void)pb_set_string(&d->os, "linux");
    (void)pb_set_string(&d->arch, "x86_64");
    (void)pb_set_string(&d->engine_version, sw_version);
    (void)pb_set_string(&d->data_addr, n->host.address);
    add_plugin(d, "Log", "json-file");
    add_plugin(d, "Network", "overlay");
    if (agent_has_volume_plugin(n))
        add_plugin(d, "Volume", VOLUME_PLUGIN ":latest");
    copies_describe(n, d);
    tasks_describe(n, d);
    driven_describe(n, d);
    if (n->host.index % 3 != 0)
        (void)pb_add(&d->n_images, &d->images, sw_strdup("base:latest"));
    if (n->identity != NULL)
        (void)pb_set_bytes(&d->trust_root, n->identity->roots[0].record,
                           n->identity->roots[0].record_len);
    return d;
}

/* As swarm-netd does: publish a key for each epoch, and confirm the newest one. */
static void follow_epochs(struct node *n, const Swarm__V1__DataPlaneKeys *plane)
{
    Swarm__V1__NodeDataKey keys[2];
    Swarm__V1__NodeDataKey *list[2] = { &keys[0], &keys[1] };
    uint64_t epochs[2] = { 0, 0 };
    uint64_t material[2][8] = { { 0 } };
    size_t count = SW_MIN(plane->n_epochs, SW_ARRAY_LEN(keys));

    for (size_t i = 0; i < count; i++) {
        epochs[i] = plane->epochs[plane->n_epochs - count + i]->epoch;
        material[i][0] = epochs[i];
        material[i][1] = n->host.index;
        swarm__v1__node_data_key__init(&keys[i]);
        keys[i].epoch = epochs[i];
        keys[i].start_key = (ProtobufCBinaryData){ 32, (uint8_t *)material[i] };
        keys[i].signature = (ProtobufCBinaryData){ 64, (uint8_t *)material[i] };
    }
    if (memcmp(epochs, n->key_epochs, sizeof(epochs)) != 0)
        session_data_keys(n->session, count, list);
    memcpy(n->key_epochs, epochs, sizeof(epochs));
    n->has_data_plane = count > 0;
    if (count > 0)
        session_epoch_installed(n->session, epochs[count - 1]);
}

static void save_managers(struct node *n)
{
    const char *const *managers;
    size_t count = session_managers(n->session, &managers);

    sw_strs_fini(&n->managers);
    n->managers = (struct sw_strs){ 0 };
    for (size_t i = 0; i < count; i++)
        sw_strs_add(&n->managers, managers[i]);
}

static void on_down(void *arg, const Swarm__V1__SessionDown *down)
{
    struct node *n = arg;
    struct worker_samples samples;

    for (size_t i = 0; i < down->n_networks_gone; i++)
        tables_remove_network(&n->tables, down->networks_gone[i]);
    worker_drain(n->worker, down);
    if (down->assignments != NULL)
        worker_assign(n->worker, down->assignments);
    if (down->volume_moves != NULL)
        moves_follow(n, down->volume_moves);
    if (down->info != NULL) {
        save_managers(n);
        role_follow(n, down->info);
    }
    if (down->n_sample > 0)
        session_report_usage(n->session,
                             worker_sample(n->worker, down->sample, down->n_sample, &samples));
}

/* A node that cannot apply a change asks for a complete copy. */
static int on_network(void *arg, const Swarm__V1__NetworkTableDiff *diff)
{
    struct node *n = arg;

    if (n->failing_updates > 0) {
        n->failing_updates--;
        return -ENOMEM;
    }
    tables_apply_network(&n->tables, diff);
    return 0;
}

static int on_keys(void *arg, const Swarm__V1__DataPlaneKeysDiff *diff)
{
    struct node *n = arg;

    tables_apply_keys(&n->tables, diff);
    if (diff->settings != NULL)
        follow_epochs(n, diff->settings);
    return 0;
}

static int on_node_list(void *arg, const Swarm__V1__TableUpdate *update)
{
    tables_apply_node_list(&((struct node *)arg)->tables, update);
    return 0;
}

static void on_synced(void *arg, const uint64_t *networks, size_t count)
{
    tables_retain_networks(&((struct node *)arg)->tables, networks, count);
}

/* A change of a table is in effect at once here. */
static void on_acknowledge(void *arg)
{
    session_acknowledge(((struct node *)arg)->session);
}

static void on_state(void *arg, bool up, const struct sw_err *err)
{
    struct node *n = arg;

    (void)err;
    if (!up) {
        worker_on_session_lost(n->worker);
        check_session_lost(n);
        return;
    }
    check_session_up(n);
    /* The first message of a session may still come from the manager that a restore has replaced. */
    if (n->session_served_ns >= cluster.restored_ns)
        containers_check_interrupted(n->containers);
    sim_note("session is up");
    cluster.count.sessions++;
    worker_report_all(n->worker);
}

static void complete_request(void *arg, Swarm__V1__SessionRequest *request)
{
    const struct node *n = arg;

    worker_list_restarting(n->worker, request);
    request->machine = sw_machine_proof_new(&n->machine_key, n->identity->sign.public_key);
    request->spare = sw_machine_proof_new(&n->spare_key, n->identity->sign.public_key);
}

static void renew_machine(struct node *n)
{
    sim_note("the machine gets a new identity");
    n->machine_key = n->spare_key;
    n->is_copy = true;
    sw_sign_key_make(&n->spare_key);
}

static void on_rejoin(void *arg)
{
    struct node *n = arg;

    if (n->identity != nullptr && node_object(n) == nullptr)
        recovery_rejoin(n);
}

/* The operator follows the advice of the error. */
static void on_refused(void *arg, const struct sw_err *err)
{
    struct node *n = arg;

    sim_note("refused by the cluster: %s", err->msg);
    if (n->twin != nullptr)
        (void)sim_post(nullptr, sim_spread(SIM_MS(100), SIM_S(20)), on_rejoin, n);
}

static void on_duplicate(void *arg, const Swarm__V1__Machine *)
{
    struct node *n = arg;

    if (n->twin == nullptr)
        sim_fail("O11: %s is refused as a copy, but has none", n->host.name);
    if (!n->is_copy)
        renew_machine(n);
}

static struct sw_identity *identity(void *arg)
{
    return ((struct node *)arg)->identity;
}

static void report(void *arg, uint64_t task, const Swarm__V1__TaskStatus *status)
{
    const struct node *n = arg;

    if (n->session != NULL)
        session_report(n->session, task, status);
}

static struct sw_rpc_conn *leader_conn(void *arg)
{
    const struct node *n = arg;

    return n->session != NULL ? session_conn(n->session) : NULL;
}

static int ask_content(void *arg, const Swarm__V1__ContentRequest *request,
                       void (*done)(void *done_arg, const Swarm__V1__ContentReply *reply,
                                    const struct sw_err *err),
                       void *done_arg, struct sw_err *err)
{
    const struct node *n = arg;

    if (n->session == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "there is no session yet");
    return session_ask_content(n->session, request, done, done_arg, err);
}

static void on_announced(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionInfo *info = NULL;
    const struct node *n = sim.current->owner;
    struct sw_err err;

    (void)arg;
    if (pb_unpack(&swarm__v1__session_info__descriptor, bytes, len, &info, &err) < 0)
        sim_fail("the leader's announcement: %s", err.msg);
    session_told(n->session, info);
    sw_rpc_reply(s, "", 0);
}

/* The leader calls this port if the node knows only former managers. */
static int listen_for_leader(const struct node *n, struct sw_err *err)
{
    static const struct sw_rpc_method announce = { .method = SWARM__V1__METHOD__METHOD_RALLY,
                                                   .name = "node.rally",
                                                   .allow = SW_RPC_MANAGER,
                                                   .on_call = on_announced };
    const struct sw_rpc_listen listen = { .loop = &sim.current->loop,
                                          .address = "0.0.0.0:7946",
                                          .identity = n->identity,
                                          .methods = &announce,
                                          .n_methods = 1 };
    struct sw_rpc_server *server;

    return sw_rpc_server_new(&server, &listen, err);
}

static const char *own_address(void *arg)
{
    struct node *n = arg;

    (void)snprintf(n->manager_address, sizeof(n->manager_address), "%s:2377", n->host.address);
    return n->manager_address;
}

static void open_session(void *arg)
{
    static struct sw_rpc_method methods[5];
    struct node *n = arg;
    const struct session_options options = { .loop = &sim.current->loop,
                                             .identity = identity,
                                             .describe = agent_describe,
                                             .complete_request = complete_request,
                                             .on_down = on_down,
                                             .tables = { on_network, on_keys, on_node_list,
                                                         on_synced },
                                             .on_acknowledge = on_acknowledge,
                                             .on_state = on_state,
                                             .on_refused = on_refused,
                                             .on_duplicate = on_duplicate,
                                             .self = own_address,
                                             .methods = methods,
                                             .n_methods = SW_ARRAY_LEN(methods),
                                             .arg = n };
    struct sw_err err;

    check_session_lost(n);
    methods[0] = data_plane_ping;
    methods[1] = https_method;
    methods[2] = backups_method;
    methods[3] = acme_method;
    methods[4] = loops_webhook_method;
    https_agent_started(n);
    memset(n->key_epochs, 0, sizeof(n->key_epochs));
    n->session = session_new(&options);
    if (listen_for_leader(n, &err) < 0)
        sim_fail("start a session: %s", err.msg);
    session_start(n->session, (const char *const *)n->managers.v, n->managers.n);
}

/* ---- joining --------------------------------------------------------------------------------- */

static void join(void *arg);

static void on_joined(void *arg, struct sw_identity *id, const Swarm__V1__JoinReply *reply,
                      const struct sw_err *err)
{
    struct node *n = arg;

    if (err->code != 0) {
        sim_note("join failed: %s", err->msg);
        if (err->code == SW_E_PERMISSION && n->twin == nullptr)
            sim_fail("O11: %s may not join, but has no copy: %s", n->host.name, err->msg);
        if (err->code == SW_E_PERMISSION)
            renew_machine(n);
        (void)sim_post(sim.current, sim_between(SIM_MS(200), SIM_S(2)), join, n);
        return;
    }
    n->identity = id;
    n->is_copy = false;
    for (size_t i = 0; i < reply->n_managers; i++)
        sw_strs_add(&n->managers, reply->managers[i]->addr);
    open_session(n);
    node_start(n);
}

static void token_for(const struct node *n, char out[SW_TOKEN_CHARS + 1])
{
    const Swarm__V1__RootCa *ca = view_cluster(cluster.committed)->root_ca;
    struct sw_token token;

    memcpy(token.digest, manager_root()->digest, sizeof(token.digest));
    memcpy(token.secret, (n->is_manager ? ca->manager_token_secret : ca->worker_token_secret).data,
           sizeof(token.secret));
    sw_token_format(&token, out);
}

static void join(void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *description = agent_describe(arg);
    const struct node *n = arg;
    char token[SW_TOKEN_CHARS + 1];
    char address[32];
    const struct join_options options = { .loop = &sim.current->loop,
                                          .manager = address,
                                          .token = token,
                                          .description = description,
                                          .machine_key = &n->machine_key,
                                          .is_copy = n->is_copy,
                                          .done = on_joined,
                                          .arg = arg };
    struct sw_err err;
    struct join *j;

    token_for(arg, token);
    (void)snprintf(address, sizeof(address), "%s:2377", client_any_manager()->host.address);
    if (join_start(&j, &options, &err) < 0)
        sim_fail("join: %s", err.msg);
}

/* ---- the process ----------------------------------------------------------------------------- */

static void on_worker_started(void *arg)
{
    struct node *n = arg;

    if (n->identity != NULL)
        open_session(n);
    else
        join(n);
}

static void agent_main(void *arg)
{
    struct node *n = arg;
    struct worker_options options = { .loop = &sim.current->loop,
                                      .ctr_table = n->containers,
                                      .hostname = n->host.name,
                                      .report = report,
                                      .leader = leader_conn,
                                      .ask_content = ask_content,
                                      .check_volume = copies_check_not_moved,
                                      .check_claim = copies_check_claim,
                                      .store_claim = copies_store_claim,
                                      .await_token = copies_await_token,
                                      .find_written = cluster.plan.driven ? driven_find_written
                                                                          : tasks_find_written,
                                      .arg = n };
    struct sw_err err;

    options.n_resources = exclusive_resources(n, &options.resources);
    if (worker_new(&n->worker, &options, &err) < 0)
        sim_fail("start a worker: %s", err.msg);
    worker_start(n->worker, on_worker_started, n);
}

static void on_exit_called(struct process *p)
{
    sim_fail("the agent on %s exited: %s", p->host->name, p->last_error);
}

void agent_start(struct node *n)
{
    n->agent = process_new(&n->host, "agent", on_exit_called, n);
    (void)sim_post(n->agent, SIM_MS(5), agent_main, n);
}
