/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rpc/intake.h"

#include <errno.h>

#include "common/base/alloc.h"
#include "common/rpc/conn.h"

/* Costs are roughly microseconds of processor time, including the work of the stream's owner. */
#define BUDGET         2000u
#define READ_COST      30u /* mostly the system call that sends the answer */
#define BYTES_PER_COST 16u
#define HANDSHAKE_COST 300u /* each of the server's two steps */
#define CLOSE_COST     40u
/* A long queue gets up to BUDGETS_MAX budgets per turn. Otherwise, while other work makes turns
 * long, heartbeats would arrive faster than they are served. */
#define WAITING_PER_BUDGET 256u
#define BUDGETS_MAX        3u
/* Beyond this, further input stays in the kernel. Below it, no system call is needed to defer. */
#define PAUSE_BYTES    (16u * 1024u)
#define PING_MS        1000u
#define PINGS_PER_TURN 128u
#define BEHIND_MS      10000u /* covers a node's back-off and its visit to another manager */

static size_t cost_of_bytes(const struct sw_rpc_conn *c, size_t n)
{
    return (c->state == CONN_HANDSHAKE ? HANDSHAKE_COST : READ_COST) + n / BYTES_PER_COST;
}

static void schedule_ping(struct intake *in, struct sw_rpc_conn *c)
{
    c->deferred.ping_ms = rpc_conn_now_ms(c) + PING_MS;
    sw_list_del(&c->deferred.ping_link);
    sw_list_push_back(&in->to_ping, &c->deferred.ping_link);
}

/* Return: true if @c is now in the queue. Otherwise @cost has been charged. */
static bool must_wait(struct sw_rpc_conn *c, size_t cost)
{
    struct intake *in = c->deferred.intake;

    if (!sw_list_empty(&c->deferred.link))
        return true;
    if (in == NULL ||
        (c->state == CONN_UP ? c->peer.kind == SW_RPC_MANAGER : c->deferred.preferred))
        return false;
    if (in->spent < BUDGET && sw_list_empty(&in->waiting)) {
        in->spent += cost;
        return false;
    }
    /* The budget is renewed only here, so that a quiet server needs no additional turns. */
    sw_list_push_back(&in->waiting, &c->deferred.link);
    in->n_waiting++;
    schedule_ping(in, c);
    sw_turn_ask(&in->turn);
    return true;
}

static void fail(struct sw_rpc_conn *c, int code)
{
    struct sw_err why;

    (void)sw_err_set(&why, code, "cannot receive from %s", c->peer.address);
    rpc_conn_die(c, &why, false, true);
}

bool rpc_intake_defer_bytes(struct sw_rpc_conn *c, const uint8_t *bytes, size_t n)
{
    struct deferred_input *d = &c->deferred;

    if (!must_wait(c, cost_of_bytes(c, n)))
        return false;
    sw_buf_add(&d->bytes, bytes, n);
    if (sw_buf_failed(&d->bytes)) {
        fail(c, -ENOMEM);
    } else if (d->bytes.len >= PAUSE_BYTES) {
        d->paused = true;
        rpc_transport_tcp_pause(c->transport);
    }
    return true;
}

bool rpc_intake_defer_close(struct sw_rpc_conn *c, int status)
{
    if (!must_wait(c, CLOSE_COST))
        return false;
    c->deferred.close_status = status;
    return true;
}

void rpc_intake_drop(struct sw_rpc_conn *c)
{
    if (!sw_list_empty(&c->deferred.link))
        c->deferred.intake->n_waiting--;
    sw_list_del(&c->deferred.link);
    sw_list_del(&c->deferred.ping_link);
    sw_buf_fini(&c->deferred.bytes);
}

static void serve(struct intake *in, struct sw_rpc_conn *c)
{
    struct deferred_input *d = &c->deferred;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = d->bytes;
    /* A dialer that has timed out in the queue is not worth a key exchange. */
    bool abandoned = d->close_status != 0 && c->state == CONN_HANDSHAKE;
    int r;

    sw_buf_init(&d->bytes);
    if (bytes.len > 0 && !abandoned) {
        in->spent += cost_of_bytes(c, bytes.len);
        rpc_conn_input(c, bytes.data, bytes.len);
    }
    if (c->state == CONN_DEAD)
        return;
    if (d->close_status != 0) {
        in->spent += CLOSE_COST;
        rpc_conn_closed(c, d->close_status);
    } else if (d->paused) {
        d->paused = false;
        r = rpc_transport_tcp_read(c->transport);
        if (r < 0)
            fail(c, r);
    }
}

void rpc_intake_note_behind(struct intake *in, uint64_t now_ms)
{
    in->behind_until_ms = now_ms + BEHIND_MS;
}

static void ping_waiting(struct intake *in)
{
    const struct frame ping = { .type = FRAME_PING };

    for (unsigned n = 0; n < PINGS_PER_TURN && !sw_list_empty(&in->to_ping); n++) {
        struct sw_rpc_conn *c =
            sw_list_entry(in->to_ping.next, struct sw_rpc_conn, deferred.ping_link);

        if (c->deferred.ping_ms > rpc_conn_now_ms(c))
            return;
        rpc_intake_note_behind(in, rpc_conn_now_ms(c));
        schedule_ping(in, c);
        if (c->state == CONN_UP && c->deferred.close_status == 0) {
            rpc_frame_put(&c->control, &ping);
            rpc_conn_kick(c);
        }
    }
}

static void on_turn(void *arg)
{
    struct intake *in = arg;
    size_t budget = BUDGET * SW_MIN(1 + in->n_waiting / WAITING_PER_BUDGET, (size_t)BUDGETS_MAX);
    struct sw_list *l;

    in->spent = 0;
    /* A callback may free the server, but its memory remains until a later turn. */
    while (in->spent < budget && (l = sw_list_pop_front(&in->waiting)) != NULL) {
        struct sw_rpc_conn *c = sw_list_entry(l, struct sw_rpc_conn, deferred.link);

        in->n_waiting--;
        sw_list_del(&c->deferred.ping_link);
        rpc_conn_hold(c);
        serve(in, c);
        rpc_conn_release(c);
    }
    ping_waiting(in);
    if (!sw_list_empty(&in->waiting))
        sw_turn_ask(&in->turn);
}

void rpc_intake_init(struct intake *in, struct uv_loop_s *loop)
{
    sw_list_init(&in->waiting);
    sw_list_init(&in->to_ping);
    in->n_waiting = 0;
    in->behind_until_ms = 0;
    in->spent = 0;
    sw_turn_init(&in->turn, loop, on_turn, in);
}

void rpc_intake_fini(struct intake *in)
{
    sw_turn_fini(&in->turn);
}
