/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/duplicate.h"

#include <string.h>

#include "agent/base/problem/problem.h"
#include "agent/cluster/member/address.h"
#include "agent/cluster/member/member_priv.h"
#include "common/io/file.h"
#include "common/log/log.h"
#include "proto/machine.h"
#include "proto/pb.h"

#define PROBLEM_KIND "duplicate-node"
#define CALL_MS      1500 /* for the connection, and again for the answer */
#define REMIND_MS    15000
#define EXPIRE_MS    50000

static void format_peer_addr(const Swarm__V1__NodeFile *node, char *out, size_t cap)
{
    char host[256];

    address_host(node->advertise_addr, host, sizeof(host));
    address_join(host, address_peer_port(node), out, cap);
}

static Swarm__V1__Machine *this_machine(const struct member *m)
{
    char addr[sizeof(m->duplicate.peer_addr)];

    format_peer_addr(m->node, addr, sizeof(addr));
    return machine_new(m->duplicate.boot_id, addr, m->o.hostname);
}

/* ---- the first machine ---- */

static void clear_problem(void *arg)
{
    (void)arg;
    problem_clear(PROBLEM_KIND, 0);
}

static void on_compare(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct member *m = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *other = machine_unpack(bytes, len);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *own = this_machine(m);
    const struct sw_rpc_peer *peer = sw_rpc_stream_peer(s);
    struct sw_err err = { 0 };

    if (peer->kind != SW_RPC_MANAGER && !sw_id_equal(&peer->node_id, member_active_node_id(m)))
        (void)sw_err_set(&err, SW_E_PERMISSION, "the caller is neither a manager nor this node");
    else if (other == NULL)
        (void)sw_err_set(&err, SW_E_PROTOCOL, "malformed description of a machine");
    if (other == NULL || err.code != 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    if (!machine_equal(own, other)) {
        problem_set(PROBLEM_KIND, 0, PROBLEM_WARNING,
                    "a second machine, %s (%s), has a copy of its identity and was refused: run "
                    "\"swarm leave --force\" on that machine, and join it as a new node",
                    other->hostname, other->peer_addr);
        sw_timer_start(&m->duplicate.expire, EXPIRE_MS);
    }
    sw_rpc_reply_msg(s, &own->base);
}

struct sw_rpc_method duplicate_method(struct member *m)
{
    return (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_COMPARE_MACHINE,
                                   .name = "node.compare-machine",
                                   .allow = SW_RPC_MEMBER | SW_RPC_ANONYMOUS, /* see peers.c */
                                   .on_call = on_compare,
                                   .arg = m };
}

/* ---- calling the other machine ---- */

static void end_call(struct member *m)
{
    void (*checked)(struct member *) = m->duplicate.checked;

    m->duplicate.checked = NULL;
    sw_rpc_conn_close(sw_steal(m->duplicate.conn));
    if (checked != NULL)
        checked(m);
}

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *first = NULL;
    struct member *m = arg;

    if (m->duplicate.conn == NULL)
        return; /* cancelled */
    if (err == NULL)
        first = machine_unpack(bytes, len);
    if (first != NULL)
        duplicate_refuse(m, first);
    end_call(m);
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct member *m = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *own = this_machine(m);
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_COMPARE_MACHINE,
                                      .deadline_ms = CALL_MS,
                                      .msg = &own->base,
                                      .done = on_reply,
                                      .arg = m };
    struct sw_err err;

    /* An older certificate may be revoked, so its holder must not be able to stop this node. */
    if (sw_rpc_conn_peer(conn)->serial < m->identity->cert.serial ||
        sw_rpc_call(conn, &call, &err) < 0)
        end_call(m);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct member *m = arg;

    (void)conn;
    log_debug("no other machine answers as this node: %s", err->msg);
    m->duplicate.conn = NULL;
    end_call(m);
}

static void call_machine(struct member *m, const char *address)
{
    const struct sw_rpc_dial d = { .loop = m->o.loop,
                                   .address = address,
                                   .purpose = SW_RPC_NODE,
                                   .identity = m->identity,
                                   .expect_node = member_active_node_id(m),
                                   .timeout_ms = CALL_MS,
                                   .on_up = on_up,
                                   .on_down = on_down,
                                   .arg = m };
    struct sw_err err;

    sw_rpc_conn_close(sw_steal(m->duplicate.conn));
    if (sw_rpc_dial(&m->duplicate.conn, &d, &err) < 0)
        on_down(NULL, &err, m);
}

void duplicate_check(struct member *m, void (*done)(struct member *m))
{
    struct duplicate *d = &m->duplicate;
    char former[sizeof(d->peer_addr)];

    memcpy(former, d->peer_addr, sizeof(former));
    if (m->identity != NULL)
        format_peer_addr(m->node, d->peer_addr, sizeof(d->peer_addr));
    if (former[0] != '\0' && strcmp(former, d->peer_addr) != 0) {
        d->checked = done;
        call_machine(m, former);
    } else if (done != NULL) {
        done(m);
    }
}

/* The node may have been unlocked or have moved since swarmd started. The leader has admitted this
 * machine, but that proves nothing if it is the only manager. */
void duplicate_on_session(struct member *m)
{
    struct sw_err err;

    if (machine_identity_note_member(&m->machine, &err) < 0)
        log_error("%s", err.msg);
    if (!m->node->manager || m->node->n_managers > 1)
        m->duplicate.peer_addr[0] = '\0';
    duplicate_check(m, NULL);
}

/* ---- the second machine ---- */

static void on_remind(void *arg)
{
    struct member *m = arg;

    sw_timer_start(&m->duplicate.remind, REMIND_MS);
    call_machine(m, m->node->duplicate_of->peer_addr);
}

static void save(struct member *m)
{
    struct sw_err err;

    if (member_files_save(&m->files, NULL, m->node, &err) < 0)
        log_error("%s", err.msg);
}

void duplicate_enforce(struct member *m)
{
    Swarm__V1__Assignments none = SWARM__V1__ASSIGNMENTS__INIT;

    (void)machine_duplicate_error(m->node->duplicate_of, m->node->manager, &m->trouble);
    log_error("%s", m->trouble.msg);
    none.complete = true;
    worker_assign(m->with.worker, &none);
    net_retain_networks(m->with.net, &(uint64_t){ 0 }, 0);
    member_end_topics(m);
    sw_timer_start(&m->duplicate.remind, REMIND_MS);
}

void duplicate_refuse(void *arg, const Swarm__V1__Machine *first)
{
    struct member *m = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Machine *own = this_machine(m);
    struct sw_err err;

    if (member_is_duplicate(m) || machine_equal(own, first))
        return;
    /* Otherwise its next join would replace the other machine, if that happens to be off. If it
     * was refused before, the leader may already know it by its present key. */
    if (!m->machine.is_copy && machine_identity_renew(&m->machine, &err) < 0)
        log_error("cannot give this machine an identity of its own: %s", err.msg);
    m->node->duplicate_of = pb_clone(first);
    save(m);
    m->state = MEMBER_INACTIVE;
    member_active_end(m);
    /* The next process gets no setup (member.c), so it does not open the Raft log. */
    if (manager_process_is_wanted(m->manager))
        manager_process_replace(m->manager, NULL, NULL);
    if (!m->worker_ready)
        return; /* member_start() does the rest */
    duplicate_enforce(m);
    member_request_end(m, NULL, &m->trouble);
}

void duplicate_override(struct member *m)
{
    log_warn("resuming the membership of this refused machine on request");
    duplicate_reset(m);
    pb_free(sw_steal(m->node->duplicate_of));
    memset(&m->trouble, 0, sizeof(m->trouble));
    save(m);
    member_active_resume(m);
}

/* ---- start and stop ---- */

void duplicate_init(struct member *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf id = SW_BUF_INIT;
    struct duplicate *d = &m->duplicate;
    struct sw_err ignored; /* machines are then told apart by their addresses only */

    if (sw_file_read("/proc/sys/kernel/random/boot_id", sizeof(d->boot_id) - 1, &id, &ignored) ==
            0 &&
        id.len > 0)
        memcpy(d->boot_id, id.data, id.len);
    d->boot_id[strcspn(d->boot_id, "\n")] = '\0';
    if (m->node != NULL)
        format_peer_addr(m->node, d->peer_addr, sizeof(d->peer_addr));
    sw_timer_init(&d->remind, m->o.loop, on_remind, m);
    sw_timer_init(&d->expire, m->o.loop, clear_problem, NULL);
}

void duplicate_reset(struct member *m)
{
    m->duplicate.checked = NULL;
    m->duplicate.peer_addr[0] = '\0';
    end_call(m);
    sw_timer_stop(&m->duplicate.remind);
    clear_problem(NULL);
}

void duplicate_fini(struct member *m)
{
    duplicate_reset(m);
    sw_timer_fini(&m->duplicate.remind);
    sw_timer_fini(&m->duplicate.expire);
}
