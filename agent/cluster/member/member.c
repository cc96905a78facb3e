/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/member.h"

#include <stdio.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/member_priv.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/machine.h"
#include "proto/pb.h"

#define DESCRIBE_MS 20000 /* interval of the periodic checks in on_describe() */

/* ---- callbacks of manager_process ---- */

static int setup_again(void *arg, Swarm__V1__ManagerSetup **out, struct sw_err *err)
{
    struct member *m = arg;

    if (member_is_duplicate(m))
        return machine_duplicate_error(m->node->duplicate_of, true, err);
    if (m->identity == NULL) /* the identity could not be unsealed */
        return sw_err_set(err, SW_E_CORRUPT, "%s", m->trouble.msg);
    return promote_setup(m, SWARM__V1__MANAGER_SETUP__MODE__OPEN, out, err);
}

static const struct sw_identity *identity(void *arg)
{
    return ((struct member *)arg)->identity;
}

static const char *address(void *arg)
{
    return ((struct member *)arg)->node->advertise_addr;
}

static void on_started(void *arg, int pid)
{
    const struct member *m = arg;

    m->o.on_manager_started(m->o.arg, pid);
}

static int new_manager(struct member *m, struct sw_err *err)
{
    const struct manager_process_options o = { .loop = m->o.loop,
                                               .state_dir = m->o.state_dir,
                                               .run_dir = m->o.run_dir,
                                               .libexec_dir = m->o.libexec_dir,
                                               .user = m->o.manager_user,
                                               .log_level = m->o.log_level,
                                               .visualizer_addr = m->o.visualizer_addr,
                                               .visualizer = m->o.visualizer,
                                               .events = m->o.events,
                                               .acme_method = m->o.acme_method,
                                               .webhook_method = m->o.webhook_method,
                                               .setup_again = setup_again,
                                               .identity = identity,
                                               .address = address,
                                               .on_started = on_started,
                                               .on_open = lock_on_open,
                                               .on_key_refused = lock_answer,
                                               .on_erase = lock_on_erase,
                                               .arg = m };

    return manager_process_new(&m->manager, &o, err);
}

/* ---- start and stop ---- */

int member_new(struct member **out, const struct member_options *o, struct sw_err *err)
{
    struct member *m = sw_calloc(1, sizeof(*m));
    int r;

    m->o = *o;
    (void)snprintf(m->manager_socket, sizeof(m->manager_socket), "%s/manager/manager.sock",
                   o->run_dir);
    m->files.dir = o->state_dir;
    r = member_files_load(&m->files, &m->identity, &m->node, err);
    if (r < 0) {
        sw_free(m);
        return r;
    }
    machine_identity_init(&m->machine, o->state_dir);
    *out = m;
    return 0;
}

static void on_describe(void *arg)
{
    struct member *m = arg;

    volumes_refresh(m->with.volumes);
    session_describe(m->session);
    lock_save(m);
    /* Without a session, a new swarm-netd could not publish its keys, and would reach no peer. */
    if (session_is_up(m->session) || !member_active_belongs(m))
        net_netd_upgrade(m->with.net);
    sw_timer_start(&m->describe, DESCRIBE_MS);
}

/* The node's address may have changed while swarmd was not running. */
static void refresh_address(struct member *m, const char *wish)
{
    struct sw_err err;

    if (address_update(m->node, wish, &err) < 0 ||
        member_files_save(&m->files, m->identity, m->node, &err) < 0)
        log_error("%s", err.msg);
    if (member_active_configure_net(m, &err) < 0)
        log_error("can't adopt the networks of running containers: %s", err.msg);
}

int member_open(struct member *m, const struct member_modules *modules, const char *wish,
                struct sw_err *err)
{
    int r;

    m->with = *modules;
    restore_clear(m);
    sw_timer_init(&m->renew, m->o.loop, renew_check, m);
    sw_timer_init(&m->rejoin, m->o.loop, promote_retry, m);
    sw_timer_init(&m->resume, m->o.loop, member_active_resume, m);
    sw_timer_init(&m->describe, m->o.loop, on_describe, m);
    duplicate_init(m);
    member_active_new_session(m);
    r = new_manager(m, err);
    if (r < 0)
        return r;
    sw_timer_start(&m->describe, DESCRIBE_MS);
    if (m->node != NULL)
        refresh_address(m, wish);
    if (m->node != NULL && m->files.sealed) {
        m->node->manager = true; /* even during a demotion: the manager has the identity key */
        manager_process_start(m->manager, NULL, NULL);
    }
    return 0;
}

static void start(struct member *m)
{
    m->worker_ready = true;
    if (m->identity == NULL) {
        if (m->node == NULL && !m->files.sealed) /* after a crash during "swarm leave" */
            member_end_topics(m);
        enter_ready(m);
    } else {
        if (m->node->manager && !manager_process_is_wanted(m->manager))
            manager_process_start(m->manager, NULL, NULL);
        member_active_resume(m);
        lock_save(m);
    }
    member_request_resume(m);
}

void member_start(struct member *m)
{
    duplicate_check(m, start);
}

void member_stop(struct member *m)
{
    m->stopping = true;
    duplicate_fini(m);
    withdraw_cancel(m);
    member_request_clear(m);
    restore_clear(m);
    member_active_end(m);
    manager_process_stop(m->manager);
    session_free(m->session);
    m->session = NULL;
    sw_timer_fini(&m->renew);
    sw_timer_fini(&m->rejoin);
    sw_timer_fini(&m->resume);
    sw_timer_fini(&m->describe);
}

void member_free(struct member *m)
{
    if (m == NULL)
        return;
    manager_process_free(m->manager);
    sw_identity_unref(m->identity);
    pb_free(m->node);
    sw_free(m->kept_dir);
    machine_identity_fini(&m->machine);
    sw_free(m);
}

/* ---- status ---- */

void member_facts(const struct member *m, struct member_facts *out)
{
    *out = (struct member_facts){ .state = m->state,
                                  .belongs = member_active_belongs(m),
                                  /* A leader of an unsupported release has answered. */
                                  .stranded = member_active_is_stranded(m) &&
                                              m->trouble.code != SW_E_UNSUPPORTED,
                                  .trouble = m->trouble.msg };
    if (!out->belongs)
        return;
    sw_id_format(member_active_node_id(m), out->id);
    address_host(m->node->advertise_addr, out->host, sizeof(out->host));
    out->managers = (const char *const *)m->node->managers;
    out->n_managers = m->node->n_managers;
    out->manager = m->node->manager;
    if (out->manager && !member_is_duplicate(m) && m->identity != NULL &&
        manager_process_is_wanted(m->manager) && manager_process_trouble(m->manager)->code != 0)
        out->trouble = manager_process_trouble(m->manager)->msg;
    out->locked = lock_is_locked(m);
    out->duplicate = member_is_duplicate(m) && !out->locked;
    if (m->identity != NULL) {
        out->cert_not_before_ns = m->identity->cert.not_before_ns;
        out->cert_not_after_ns = m->identity->cert.not_after_ns;
    }
    out->manager_socket =
        out->manager && !out->duplicate && !lock_is_confirmed(m) ? m->manager_socket : NULL;
    out->manager_spawned_ns = out->manager ? manager_process_spawned_ns(m->manager) : 0;
}

bool member_manager_is_expected(const struct member *m, struct sw_err *err)
{
    const struct sw_err *trouble = manager_process_trouble(m->manager);

    if (trouble->code != 0)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "the manager of this node is not running: %s",
                         trouble->msg);
    /* The manager is started only after the existing containers have been adopted. */
    return trouble->code == 0 && !m->stopping &&
           (manager_process_is_wanted(m->manager) || !m->worker_ready);
}

/* ---- for the other modules ---- */

struct session *member_session(const struct member *m)
{
    return m->session;
}

struct image_fetcher *member_fetcher(const struct member *m)
{
    return m->fetcher;
}

int member_call(struct member *m, const struct sw_rpc_call *call, struct sw_err *err)
{
    if (m->node == NULL || m->session == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "this node is not part of a swarm");
    return session_call(m->session, call, err);
}

void member_serve_volume_copies(struct member *m,
                                void (*on_open)(struct sw_rpc_stream *s, void *arg), void *arg)
{
    m->volume_copy_method = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_VOLUME_COPY,
                                                    .name = "node.volume-copy",
                                                    .allow = SW_RPC_MEMBER,
                                                    .on_open = on_open,
                                                    .arg = arg };
}

int member_dial(struct member *m, struct sw_rpc_conn **out, struct sw_rpc_dial *dial,
                struct sw_err *err)
{
    if (m->state != MEMBER_IN)
        return sw_err_set(err, SW_E_UNAVAILABLE, "this node is not part of a swarm");
    dial->identity = m->identity;
    return sw_rpc_dial(out, dial, err);
}

void member_describe(struct member *m)
{
    if (m->session != NULL)
        session_describe(m->session);
}

void member_reconnect(struct member *m)
{
    if (m->state != MEMBER_IN)
        return;
    worker_on_session_lost(m->with.worker);
    session_again(m->session);
}

void member_data_keys(struct member *m, const struct net_data_key *keys, size_t n)
{
    Swarm__V1__NodeDataKey made[8];
    Swarm__V1__NodeDataKey *list[8];
    uint8_t sig[8][SW_SIGNATURE_BYTES];

    if (m->identity == NULL || m->session == NULL)
        return;
    n = SW_MIN(n, SW_ARRAY_LEN(made));
    for (size_t i = 0; i < n; i++) {
        swarm__v1__node_data_key__init(&made[i]);
        made[i].epoch = keys[i].epoch;
        made[i].suites = keys[i].suites;
        made[i].start_key.data = (uint8_t *)(uintptr_t)keys[i].start_key;
        made[i].start_key.len = sizeof(keys[i].start_key);
        made[i].signature.data = sig[i];
        made[i].signature.len = sizeof(sig[i]);
        if (renew_sign_data_key(m, &made[i]) < 0)
            return;
        list[i] = &made[i];
    }
    session_data_keys(m->session, n, list);
    session_describe(m->session); /* the number of data plane workers is known now */
}

bool member_announce(struct member *m, uint64_t number, const uint64_t *networks, size_t n)
{
    return m->session != NULL && session_announce(m->session, number, networks, n);
}

void member_epoch_installed(struct member *m, uint64_t epoch)
{
    if (m->session != NULL)
        session_epoch_installed(m->session, epoch);
}
