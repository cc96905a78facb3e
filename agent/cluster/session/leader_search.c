/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/leader_search.h"

#include <string.h>

#include "agent/cluster/session/session_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/backoff.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define ANSWER_MS         2000 /* for the connection, and for each answer */
#define REPEAT_MS         200  /* between questions to the same manager */
#define MANAGER_REPEAT_MS 50   /* managers are few, and a user may be waiting */
#define LARGE_REPEAT_MS   1000 /* in a large cluster */
#define BUSY_MS           1500 /* longer than the interval between the pings of a busy manager */
#define NEXT_MS           1000 /* at most, before the next manager is tried */

static void try_next_manager(struct session *s)
{
    sw_rpc_conn_close(sw_steal(s->search.conn));
    sw_timer_start(&s->search.timer, 1 + (uint64_t)(NEXT_MS * sw_random_unit()));
}

/* A leader with this node's identity may have been dialed at the local or the reported address. */
static bool names_other_leader(const struct session *s, const Swarm__V1__SessionInfo *info)
{
    for (size_t i = 0; i < info->n_managers; i++) {
        const char *address = session_manager_address(s, info->managers[i]);

        if (info->managers[i]->leader)
            return address[0] != '\0' && strcmp(address, s->search.silent) != 0 &&
                   strcmp(info->managers[i]->addr, s->search.silent) != 0;
    }
    return false;
}

static uint64_t repeat_ms(const struct session *s)
{
    if (s->o.identity(s->o.arg)->cert.role == SW_ROLE_MANAGER)
        return MANAGER_REPEAT_MS;
    return session_cluster_is_large(s) ? LARGE_REPEAT_MS : REPEAT_MS;
}

static void on_answer(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionInfo *info = NULL;
    struct session *s = arg;
    struct sw_err why;

    if (s->search.conn == NULL)
        return; /* the search is being stopped */
    if (err != NULL ||
        pb_unpack(&swarm__v1__session_info__descriptor, bytes, len, &info, &why) < 0) {
        try_next_manager(s);
    } else if (names_other_leader(s, info)) {
        session_move(s, info);
    } else {
        sw_timer_start(&s->search.timer, repeat_ms(s));
    }
}

static void ask(struct session *s)
{
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_FIND_LEADER,
                                      .deadline_ms = ANSWER_MS,
                                      .bytes = "",
                                      .done = on_answer,
                                      .arg = s };
    struct sw_err err;

    if (sw_rpc_call(s->search.conn, &call, &err) < 0)
        try_next_manager(s);
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct session *s = arg;
    struct sw_err err;

    if (s->o.verify != NULL && s->o.verify(s->o.arg, sw_rpc_conn_peer(conn), &err) < 0)
        try_next_manager(s);
    else
        ask(s);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct session *s = arg;

    (void)conn;
    log_debug("cannot ask for the leader: %s", err->msg);
    s->search.conn = NULL;
    try_next_manager(s);
}

/* Return: NULL if the silent manager is the only one. */
static const char *next_address(struct session *s)
{
    for (size_t i = 0; i < s->managers.n; i++) {
        const char *address = s->managers.v[s->search.next++ % s->managers.n];

        if (strcmp(address, s->search.silent) != 0)
            return s->o.reach != NULL ? s->o.reach(s->o.arg, address) : address;
    }
    return NULL;
}

/* Only workers: a manager's input is never deferred. */
static bool manager_is_busy(const struct session *s)
{
    return s->conn != NULL && sw_rpc_conn_is_up(s->conn) &&
           s->o.identity(s->o.arg)->cert.role != SW_ROLE_MANAGER &&
           (int64_t)sw_rpc_conn_silent_ms(s->conn) <
               SW_MIN((sw_mono_ns() - s->search.armed_ns) / SW_NS_PER_MS, BUSY_MS);
}

static void on_timer(void *arg)
{
    struct session *s = arg;
    struct sw_rpc_dial d = { .loop = s->o.loop,
                             .purpose = SW_RPC_NODE,
                             .identity = s->o.identity(s->o.arg),
                             .expect = SW_RPC_MANAGER,
                             .timeout_ms = ANSWER_MS,
                             .on_up = on_up,
                             .on_down = on_down,
                             .arg = s };
    struct sw_err err;

    if (manager_is_busy(s)) {
        leader_search_stop(s);
        leader_search_arm(s, BUSY_MS);
        return;
    }
    if (s->search.conn != NULL) {
        ask(s);
        return;
    }
    d.address = next_address(s);
    if (d.address != NULL && sw_rpc_dial(&s->search.conn, &d, &err) < 0) {
        s->search.conn = NULL;
        try_next_manager(s);
    }
}

void leader_search_init(struct session *s)
{
    s->search.next = (size_t)(sw_random_unit() * 1000); /* spreads the nodes over the managers */
    sw_timer_init(&s->search.timer, s->o.loop, on_timer, s);
}

void leader_search_fini(struct session *s)
{
    sw_timer_fini(&s->search.timer);
}

void leader_search_arm(struct session *s, uint64_t ms)
{
    int64_t start_ns = sw_mono_ns() + (int64_t)ms * SW_NS_PER_MS;

    if (s->search.conn != NULL ||
        (sw_timer_is_running(&s->search.timer) && s->search.start_ns <= start_ns))
        return;
    s->search.start_ns = start_ns;
    s->search.armed_ns = sw_mono_ns();
    sw_timer_start(&s->search.timer, ms);
}

void leader_search_stop(struct session *s)
{
    sw_rpc_conn_close(sw_steal(s->search.conn));
    sw_timer_stop(&s->search.timer);
}
