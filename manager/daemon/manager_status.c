/* SPDX-License-Identifier: Apache-2.0
 * manager_status.c - the status that the manager reports to swarmd. */
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "proto/pb.h"

bool manager_votes(const struct manager *m)
{
    struct consensus_status st;

    if (m->consensus == NULL)
        return false;
    consensus_status(m->consensus, &st);
    return st.voter;
}

static void fill_status(const struct manager *m, Swarm__V1__ManagerLocalStatus *s)
{
    const struct view_node *n;

    s->running = m->state == MANAGER_STARTING || m->state == MANAGER_RUNNING;
    s->leader = m->leading;
    s->has_leader = m->leader_id != 0;
    s->voter = manager_votes(m);
    pb_set_string(&s->log_level, sw_log_levels[sw_log_threshold()]);
    if (m->file != NULL) {
        pb_set_string(&s->visualizer_addr, m->file->visualizer_addr);
        s->raft_id = m->file->raft_id;
        pb_set_string(&s->advertise_addr, m->file->advertise_addr);
    }
    if (m->identity != NULL && m->view != NULL) {
        n = view_node_by_id(m->view, m->identity->cert.node_id.b);
        s->node_key = n != NULL ? n->o->key : 0;
    }
    if (m->state == MANAGER_FAILED)
        pb_set_string(&s->failure, m->setup_err.msg);
    manager_autolock_status(m, s);
    pb_set_string(&s->leader_addr, m->leader_addr);
}

void manager_reply_status(const struct manager *m, struct sw_rpc_stream *s)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManagerLocalStatus *st = pb_new(&swarm__v1__manager_local_status__descriptor);

    fill_status(m, st);
    sw_rpc_reply_msg(s, &st->base);
}

void manager_on_status(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct manager *m = arg;
    struct sw_err later; /* a setup that needs the keys reports the error */

    (void)bytes;
    (void)len;
    /* the file may have been restored since startup */
    if (m->state == MANAGER_WAITING && !m->keys.locked)
        (void)manager_autolock_open(m, NULL, &later);
    manager_reply_status(m, s);
}

static void on_status_sent(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    (void)bytes;
    (void)len;
    (void)arg;
    if (err != NULL) /* a restarted swarmd asks for the status itself */
        log_warn("cannot send the status to swarmd: %s", err->msg);
}

static void send_status(struct sw_rpc_conn *conn, void *arg)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ManagerLocalStatus *st = pb_new(&swarm__v1__manager_local_status__descriptor);
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_NEWS,
                                .msg = &st->base,
                                .done = on_status_sent };
    struct sw_err err;

    fill_status(arg, st);
    if (sw_rpc_call(conn, &call, &err) < 0)
        on_status_sent(NULL, 0, &err, NULL);
}

void manager_push_status(struct manager *m)
{
    if (m->local != NULL)
        sw_rpc_server_each(m->local, send_status, m);
}
