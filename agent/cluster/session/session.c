/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/session/session.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/session/session_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/node/release.h"
#include "proto/pb.h"

#define DIAL_MS 4000
/* After an election, thousands of nodes wait in the leader's accept queue. With a short timeout, most
 * would give up just before their turn. The leader search finds out if the manager is dead. */
#define LARGE_DIAL_MS 30000
#define LARGE_SEARCH_MS                                                                            \
    10000 /* for a manager that was just named as the leader; below the grace period */
#define SMALL_HEARTBEAT_MS  1000 /* the leader asks for a longer interval above 2500 nodes */
#define BACKOFF_MS          100
#define BACKOFF_MAX         4000 /* below the full lease and the grace period after an election */
#define MANAGER_BACKOFF_MAX 500  /* managers are few, and may have a short grace period */
#define FLUSH_MS            1    /* statuses of one burst travel together */
#define HEARTBEAT_MS        2000 /* until the leader says otherwise */
#define PING_MIN_MS         1000
#define PING_MAX_MS         10000
#define LINGER_MS           10000
#define ANNOUNCE_GRACE_MS   10000
#define CALL_SILENCE_MS     250
#define SKIP_BACKOFF_NS     (50 * SW_NS_PER_MS)

static void lost(struct session *s, const struct sw_err *err);

/* ---- sending --------------------------------------------------------------------------------- */

static void send_up(struct session *s, Swarm__V1__NodeUp *up)
{
    struct sw_err err;

    if (s->state == UP && sw_rpc_stream_send_msg(s->stream, &up->base, &err) < 0)
        lost(s, &err);
}

static void on_flush(void *arg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf message = SW_BUF_INIT;
    struct session *s = arg;
    struct sw_err err;

    while (!s->full && !report_queue_is_empty(&s->reports)) {
        int r;

        sw_buf_clear(&message);
        if (report_queue_take(&s->reports, &message) < 0)
            r = sw_err_set(&err, -ENOMEM, "report a status");
        else
            r = sw_rpc_stream_send(s->stream, message.data, message.len, &err);
        if (r < 0) {
            lost(s, &err);
            return;
        }
        s->full = r == SW_RPC_FULL;
    }
}

static void on_writable(struct sw_rpc_stream *stream, void *arg)
{
    struct session *s = arg;

    (void)stream;
    s->full = false;
    on_flush(s);
}

void session_report(struct session *s, uint64_t task, const Swarm__V1__TaskStatus *status)
{
    struct sw_err err;

    if (s->state != UP)
        return;
    if (report_queue_add(&s->reports, task, status) < 0) {
        (void)sw_err_set(&err, -ENOMEM, "report a status"); /* the next session reports all */
        lost(s, &err);
        return;
    }
    if (!s->full && !sw_timer_is_running(&s->flush))
        sw_timer_start(&s->flush, FLUSH_MS);
}

static void request_failed_tables(struct session *s)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    Swarm__V1__TableState table = SWARM__V1__TABLE_STATE__INIT;

    up.what_case = SWARM__V1__NODE_UP__WHAT_RESEND;
    up.resend = &table;
    while (table_receiver_next_resend(&s->tables, &table.key))
        send_up(s, &up);
}

/* A table that could not be applied delays the request until its new copy has arrived. */
static void pass_acknowledge(struct session *s)
{
    if (s->to_acknowledge == 0 || s->acknowledging || !table_receiver_is_current(&s->tables))
        return;
    s->acknowledging = true;
    s->o.on_acknowledge(s->o.arg);
}

void session_acknowledge(struct session *s)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    if (!s->acknowledging)
        return;
    up.what_case = SWARM__V1__NODE_UP__WHAT_APPLIED;
    up.applied = s->to_acknowledge;
    s->to_acknowledge = 0;
    s->acknowledging = false;
    send_up(s, &up);
}

bool session_announce(struct session *s, uint64_t number, const uint64_t *networks, size_t n)
{
    Swarm__V1__Announcement a = SWARM__V1__ANNOUNCEMENT__INIT;
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    a.number = number;
    a.n_networks = n;
    a.networks = (uint64_t *)(uintptr_t)networks;
    up.what_case = SWARM__V1__NODE_UP__WHAT_ANNOUNCEMENT;
    up.announcement = &a;
    send_up(s, &up);
    return s->state == UP;
}

void session_report_usage(struct session *s, Swarm__V1__TaskUsageReport *report)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    up.what_case = SWARM__V1__NODE_UP__WHAT_USAGE;
    up.usage = report;
    send_up(s, &up);
}

void session_report_move(struct session *s, Swarm__V1__VolumeMoveReport *report)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    up.what_case = SWARM__V1__NODE_UP__WHAT_VOLUME_MOVE;
    up.volume_move = report;
    send_up(s, &up);
}

void session_report_topic(struct session *s, Swarm__V1__TopicMessage *message)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    up.what_case = SWARM__V1__NODE_UP__WHAT_TOPIC;
    up.topic = message;
    send_up(s, &up);
}

bool session_cluster_is_large(const struct session *s)
{
    /* If the user has raised the heartbeat period, the interval says nothing about the size. */
    return s->fast_heartbeat_ms > SMALL_HEARTBEAT_MS && s->heartbeat_ms <= HEARTBEAT_MS;
}

/* How long a manager may be silent before the others are asked who leads. The interval grows with
 * the cluster, and so does the cost of asking in vain. */
static uint64_t silence_ms(const struct session *s)
{
    return SW_MIN(s->fast_heartbeat_ms != 0 ? s->fast_heartbeat_ms : HEARTBEAT_MS, HEARTBEAT_MS) *
           3 / 4;
}

static void on_beat(void *arg)
{
    struct session *s = arg;
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;
    Swarm__V1__Heartbeat beat = SWARM__V1__HEARTBEAT__INIT;
    uint64_t interval_ms = s->fast_heartbeat_ms != 0 ? s->fast_heartbeat_ms : s->heartbeat_ms;
    /* The jitter of 10 % keeps thousands of nodes from sending at the same time. */
    uint64_t next_ms = (uint64_t)((double)interval_ms * (0.9 + 0.2 * sw_random_unit()));

    up.what_case = SWARM__V1__NODE_UP__WHAT_HEARTBEAT;
    up.heartbeat = &beat;
    if (s->fast_heartbeat_ms != 0) {
        beat.next_ms = (uint32_t)next_ms;
        leader_search_arm(s, silence_ms(s));
    }
    usage_sample(&s->usage, &beat.used_nano_cpus, &beat.used_memory_bytes);
    if (s->disks != NULL && !s->disks_sent) {
        beat.n_file_systems = s->disks->n_file_systems;
        beat.file_systems = s->disks->file_systems;
        s->disks_sent = true;
    }
    beat.time_ns = (uint64_t)sw_now_ns();
    send_up(s, &up);
    table_receiver_tick(&s->tables);
    request_failed_tables(s);
    if (s->state == UP)
        sw_timer_start(&s->beat, next_ms);
}

void session_set_file_systems(struct session *s, const Swarm__V1__NodeUsage *usage)
{
    pb_free(s->disks);
    s->disks = pb_clone(usage);
    s->disks_sent = false;
}

void session_tell_names(struct session *s, Swarm__V1__ImageNames *(*names)(void *arg), void *arg)
{
    s->names = names;
    s->names_arg = arg;
}

static Swarm__V1__ImageNames *names_now(const struct session *s)
{
    if (s->names == NULL || s->o.identity(s->o.arg)->cert.role != SW_ROLE_MANAGER)
        return NULL;
    return s->names(s->names_arg);
}

void session_describe(struct session *s)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    s->description_late = s->state == OPENING;
    if (s->state != UP)
        return;
    up.what_case = SWARM__V1__NODE_UP__WHAT_DESCRIPTION;
    up.description = s->o.describe(s->o.arg);
    up.names = names_now(s);
    if (up.description != NULL)
        send_up(s, &up);
    pb_free(up.description);
    pb_free(up.names);
}

static void send_keys(struct session *s)
{
    Swarm__V1__NodeUp up = SWARM__V1__NODE_UP__INIT;

    if (s->keys == NULL)
        return;
    s->keys_late = s->state == OPENING;
    up.what_case = SWARM__V1__NODE_UP__WHAT_DATA_KEYS;
    up.data_keys = s->keys;
    send_up(s, &up);
}

void session_data_keys(struct session *s, size_t n, Swarm__V1__NodeDataKey *const *keys)
{
    Swarm__V1__DataKeyUpdate *u = pb_new(&swarm__v1__data_key_update__descriptor);

    for (size_t i = 0; i < n; i++)
        pb_add(&u->n_keys, &u->keys, pb_clone(keys[i]));
    if (s->keys != NULL)
        u->installed_epoch = s->keys->installed_epoch;
    pb_free(s->keys);
    s->keys = u;
    send_keys(s);
}

int session_sign_keys(struct session *s, int (*sign)(void *arg, Swarm__V1__NodeDataKey *key),
                      void *arg)
{
    int r = 0;

    for (size_t i = 0; r == 0 && s->keys != NULL && i < s->keys->n_keys; i++)
        r = sign(arg, s->keys->keys[i]);
    return r;
}

void session_epoch_installed(struct session *s, uint64_t epoch)
{
    if (s->keys == NULL || s->keys->installed_epoch == epoch)
        return;
    s->keys->installed_epoch = epoch;
    send_keys(s);
}

/* ---- the stream ------------------------------------------------------------------------------ */

static void become_up(struct session *s)
{
    s->state = UP;
    sw_backoff_reset(&s->backoff);
    (void)snprintf(s->tried_leader, sizeof(s->tried_leader), "%s", s->search.silent);
    s->disks_sent = false;
    on_beat(s);
    if (s->keys_late)
        send_keys(s);
    if (s->description_late)
        session_describe(s);
    if (s->state == UP)
        s->o.on_state(s->o.arg, true, NULL);
}

/* Passes @down to the owner, with the next slice of assignments if one is ready. No further message
 * is read until the last slice has been passed on, which holds the leader back as well. */
static void pass_down(struct session *s, const Swarm__V1__SessionDown *down)
{
    SW_CLEANUP(task_slice_fini) struct task_slice slice = { 0 };
    Swarm__V1__SessionDown with_slice = *down;

    with_slice.assignments = task_receiver_has_slice(&s->tasks) ? &slice.assignments : NULL;
    if (with_slice.assignments != NULL)
        task_receiver_slice(&s->tasks, &slice);
    if (task_receiver_has_slice(&s->tasks)) {
        sw_rpc_stream_pause(s->stream);
        sw_turn_ask(&s->slice);
    } else {
        sw_rpc_stream_resume(s->stream);
    }
    s->o.on_down(s->o.arg, &with_slice);
}

static void on_slice(void *arg)
{
    const Swarm__V1__SessionDown nothing = SWARM__V1__SESSION_DOWN__INIT;
    struct session *s = arg;

    if (!task_receiver_has_slice(&s->tasks))
        return;            /* the session has ended */
    leader_search_stop(s); /* the leader's answers are not being read */
    pass_down(s, &nothing);
}

static void receive(struct session *s, Swarm__V1__SessionDown *down)
{
    struct sw_err err;

    if ((down->assignments != NULL && task_receiver_take(&s->tasks, down->assignments, &err) < 0) ||
        table_receiver_take(&s->tables, down, &err) < 0) {
        lost(s, &err);
        return;
    }
    if (down->acknowledge) {
        s->to_acknowledge = down->sequence;
        s->acknowledging = false;
    }
    request_failed_tables(s);
    pass_acknowledge(s);
    if (s->state == UP)
        pass_down(s, down);
}

static void on_message(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__SessionDown *down = NULL;
    struct session *s = arg;
    struct sw_err err;

    (void)stream;
    leader_search_stop(s);
    if (pb_unpack(&swarm__v1__session_down__descriptor, bytes, len, &down, &err) < 0) {
        lost(s, &err);
        return;
    }
    /* A leader before 2.0 accepts this node, but sends its tables in a form that it cannot read. */
    if (down->sequence == 1 && !down->differences) {
        (void)sw_release_admit("the leader", 0, 0, &err);
        err.code = SW_E_UNSUPPORTED; /* SW_E_PRECONDITION would start a renewal */
        lost(s, &err);
        return;
    }
    if (down->info != NULL) {
        session_learn_managers(s, down->info);
        if (down->info->heartbeat_ms != 0) {
            s->heartbeat_ms = down->info->heartbeat_ms;
            s->fast_heartbeat_ms = down->info->fast_heartbeat_ms;
        }
    }
    if (down->duplicate_of != NULL && s->o.on_duplicate != NULL) {
        s->o.on_duplicate(s->o.arg, down->duplicate_of);
        return;
    }
    if (down->sequence == 0)
        return; /* the answer to a heartbeat, or a manager that is about to refuse the session */
    if (s->leader >= 0) {
        s->next = (size_t)s->leader + 1;
        s->leader = -1; /* it is who speaks: when it is lost, it is no place to go to */
    }
    if (down->sequence != s->sequence + 1) {
        (void)sw_err_set(&err, SW_E_PROTOCOL, "message %llu of the session is missing",
                         (unsigned long long)s->sequence + 1);
        lost(s, &err);
        return;
    }
    s->sequence = down->sequence;
    if (s->state == OPENING)
        become_up(s);
    if (s->state == UP)
        receive(s, down);
}

static void on_end(struct sw_rpc_stream *stream, void *arg)
{
    struct sw_err err;

    (void)stream;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "the manager ended the session");
    lost(arg, &err);
}

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    struct session *s = arg;
    struct sw_err local;

    (void)stream;
    s->stream = NULL;
    (void)sw_err_set(&local, SW_E_UNAVAILABLE, "the manager ended the session");
    lost(s, err != NULL ? err : &local);
}

static const struct sw_rpc_stream_cb stream_cb = { on_message, on_end, on_writable, on_close };

static int open_stream(struct session *s, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__SessionRequest *req = pb_new(&swarm__v1__session_request__descriptor);
    struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_SESSION,
                                .cb = &stream_cb,
                                .arg = s };
    int r;

    table_receiver_open(&s->tables, req);
    req->description = s->o.describe(s->o.arg);
    req->names = names_now(s);
    if (s->o.boot_id != NULL)
        pb_set_string(&req->machine_boot_id, s->o.boot_id);
    if (s->o.complete_request != NULL)
        s->o.complete_request(s->o.arg, req);
    for (size_t i = 0; s->keys != NULL && i < s->keys->n_keys; i++)
        pb_add(&req->n_data_keys, &req->data_keys, pb_clone(s->keys->keys[i]));
    req->installed_epoch = s->keys != NULL ? s->keys->installed_epoch : 0;
    r = sw_rpc_stream_open(&s->stream, s->conn, &open, err);
    if (r == 0)
        r = sw_rpc_stream_send_msg(s->stream, &req->base, err);
    return r < 0 ? r : 0;
}

/* ---- the connection -------------------------------------------------------------------------- */

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct session *s = arg;
    struct sw_err err;

    s->state = OPENING;
    s->sequence = 0;
    if ((s->o.verify != NULL && s->o.verify(s->o.arg, sw_rpc_conn_peer(conn), &err) < 0) ||
        open_stream(s, &err) < 0)
        lost(s, &err);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct session *s = arg;

    if (conn == s->last) {
        s->last = NULL;
        return;
    }
    s->conn = NULL;
    s->stream = NULL;
    lost(s, err);
}

static void dial(void *arg)
{
    struct session *s = arg;
    /* The idle timeout is the last resort for a silent leader (see leader_search.h). It is shorter
     * than the grace period that the next leader gives to nodes. */
    uint64_t ping_ms = SW_MAX(PING_MIN_MS, SW_MIN(s->heartbeat_ms, PING_MAX_MS));
    /* Answers to heartbeats make pings unnecessary, even with the longest jitter. */
    const struct sw_rpc_limits limits = { .ping_ms = ping_ms * 5 / 4, .idle_ms = 3 * ping_ms };
    struct sw_rpc_dial d = {
        .loop = s->o.loop,
        .purpose = SW_RPC_NODE,
        .identity = s->o.identity(s->o.arg),
        .expect = SW_RPC_MANAGER,
        .timeout_ms = session_cluster_is_large(s) ? LARGE_DIAL_MS : DIAL_MS,
        .limits = &limits,
        .methods = s->o.methods,
        .n_methods = s->o.n_methods,
        .on_up = on_up,
        .on_down = on_down,
        .arg = s,
    };
    struct sw_err err;
    size_t at;

    if (s->managers.n == 0)
        return;
    at = s->leader >= 0 ? (size_t)s->leader : s->next % s->managers.n;
    s->next = at + 1; /* whoever this one fails, another is asked first */
    d.address = s->managers.v[at];
    (void)snprintf(s->search.silent, sizeof(s->search.silent), "%s", d.address);
    if (s->leader >= 0)
        (void)snprintf(s->tried_leader, sizeof(s->tried_leader), "%s", d.address);
    leader_search_arm(s, s->leader >= 0 && session_cluster_is_large(s) ? LARGE_SEARCH_MS
                                                                       : 2 * silence_ms(s));
    if (s->o.reach != NULL)
        d.address = s->o.reach(s->o.arg, d.address);
    s->leader = -1; /* one try; then the others */
    s->state = DIALING;
    if (sw_rpc_dial(&s->conn, &d, &err) < 0) {
        s->conn = NULL;
        lost(s, &err);
    }
}

static void disconnect(struct session *s)
{
    struct sw_rpc_conn *conn = sw_steal(s->conn);
    struct sw_err why;

    s->stream = NULL;
    sw_timer_stop(&s->beat);
    sw_timer_stop(&s->flush);
    leader_search_stop(s);
    report_queue_clear(&s->reports);
    task_receiver_reset(&s->tasks);
    s->full = false;
    s->to_acknowledge = 0;
    s->acknowledging = false;
    /* The leader gives a longer lease to a node that closes its session in order. */
    (void)sw_err_set(&why, SW_E_CANCELED, "the node closed its session");
    if (conn != NULL && sw_rpc_conn_is_up(conn))
        sw_rpc_conn_fail(conn, &why);
    else
        sw_rpc_conn_close(conn);
}

static void close_last(void *arg)
{
    struct session *s = arg;

    sw_timer_stop(&s->linger);
    sw_rpc_conn_close(sw_steal(s->last));
}

static void go_idle(struct session *s)
{
    if (s->state == UP)
        s->down_ns = sw_mono_ns();
    s->state = IDLE;
}

static uint64_t retry_ms(struct session *s)
{
    uint64_t ms = sw_backoff_next(&s->backoff, sw_random_unit());
    const struct sw_identity *self = s->o.identity(s->o.arg);

    if (s->leader >= 0 &&
        (s->backoff.failures == 1 || strcmp(s->managers.v[s->leader], s->tried_leader) != 0))
        return 1; /* a manager has just named a new leader */
    if (self != NULL && self->cert.role == SW_ROLE_MANAGER)
        return SW_MIN(ms, MANAGER_BACKOFF_MAX);
    return ms;
}

static void lost(struct session *s, const struct sw_err *err)
{
    enum state was = s->state;
    struct sw_err why = *err;

    if (was == IDLE)
        return;
    go_idle(s);
    disconnect(s);
    if (was == UP) {
        log_info("session lost: %s", why.msg);
        s->o.on_state(s->o.arg, false, &why);
    } else {
        log_debug("session not opened: %s", why.msg);
    }
    if (why.code == SW_E_PERMISSION || why.code == SW_E_PRECONDITION ||
        why.code == SW_E_UNSUPPORTED)
        s->o.on_refused(s->o.arg, &why);
    if (s->state != IDLE || sw_timer_is_running(&s->retry))
        return; /* somebody started or stopped it meanwhile */
    sw_timer_start(&s->retry, retry_ms(s));
}

void session_move(struct session *s, const Swarm__V1__SessionInfo *info)
{
    struct sw_err err;

    session_learn_managers(s, info);
    (void)sw_err_set(&err, SW_E_NO_LEADER, "the manager is silent, and another one is the leader");
    lost(s, &err);
}

struct session *session_new(const struct session_options *o)
{
    struct session *s = sw_calloc(1, sizeof(*s));

    s->o = *o;
    if (s->o.faith_ms == 0)
        s->o.faith_ms = ANNOUNCE_GRACE_MS;
    table_receiver_init(&s->tables, &o->tables, o->arg);
    report_queue_init(&s->reports);
    s->leader = -1;
    s->heartbeat_ms = HEARTBEAT_MS;
    sw_backoff_init(&s->backoff, BACKOFF_MS, BACKOFF_MAX);
    sw_timer_init(&s->retry, o->loop, dial, s);
    sw_timer_init(&s->linger, o->loop, close_last, s);
    leader_search_init(s);
    sw_timer_init(&s->beat, o->loop, on_beat, s);
    sw_turn_init(&s->slice, o->loop, on_slice, s);
    sw_timer_init(&s->flush, o->loop, on_flush, s);
    return s;
}

void session_start(struct session *s, const char *const *managers, size_t n)
{
    session_stop(s);
    table_receiver_reset(&s->tables);
    session_keep_managers(s, managers, n);
    s->down_ns = sw_mono_ns();
    session_again(s);
}

void session_stop(struct session *s)
{
    go_idle(s);
    sw_timer_stop(&s->retry);
    disconnect(s);
    close_last(s);
}

void session_again(struct session *s)
{
    session_stop(s);
    sw_backoff_reset(&s->backoff);
    sw_timer_start(&s->retry, 1);
}

void session_renew(struct session *s)
{
    struct sw_rpc_conn *last = s->state == UP ? sw_steal(s->conn) : NULL;

    if (last != NULL) {
        sw_rpc_stream_cancel(s->stream);
        s->next--; /* the same manager again */
    }
    session_again(s);
    s->last = last;
    if (last != NULL)
        sw_timer_start(&s->linger, LINGER_MS);
}

void session_told(struct session *s, const Swarm__V1__SessionInfo *info)
{
    if (s->state == UP || s->managers.n == 0 || session_down_ms(s) < s->o.faith_ms)
        return;
    session_learn_managers(s, info);
    session_again(s);
}

void session_free(struct session *s)
{
    if (s == NULL)
        return;
    session_stop(s);
    sw_timer_fini(&s->retry);
    sw_timer_fini(&s->linger);
    sw_timer_fini(&s->beat);
    leader_search_fini(s);
    sw_timer_fini(&s->flush);
    sw_turn_fini(&s->slice);
    table_receiver_reset(&s->tables);
    sw_strs_fini(&s->managers);
    pb_free(s->disks);
    pb_free(s->keys);
    sw_free(s);
}

bool session_is_up(const struct session *s)
{
    return s->state == UP;
}

bool session_is_sending(const struct session *s)
{
    return s->state == UP && (sw_rpc_stream_queued(s->stream) > 0 || s->full);
}

uint64_t session_down_ms(const struct session *s)
{
    return s->state == UP ? 0 : (uint64_t)((sw_mono_ns() - s->down_ns) / SW_NS_PER_MS);
}

/* On a manager, a call usually means that a user is waiting, and the new leader could serve the
 * request at once. So the back-off is skipped, at most once per SKIP_BACKOFF_NS. Workers keep their
 * back-off, because there are many of them. */
static void skip_backoff(struct session *s)
{
    if (s->state != IDLE || !sw_timer_is_running(&s->retry) ||
        s->o.identity(s->o.arg)->cert.role != SW_ROLE_MANAGER ||
        sw_mono_ns() - s->hurried_ns < SKIP_BACKOFF_NS)
        return;
    s->hurried_ns = sw_mono_ns();
    sw_backoff_reset(&s->backoff);
    sw_timer_start(&s->retry, 1);
}

/* For the same reason, a manager sends its next heartbeat with the call, and asks the other
 * managers who leads if the answer does not come at once. */
static void check_leader(struct session *s)
{
    if (s->state != UP || s->fast_heartbeat_ms == 0 ||
        s->o.identity(s->o.arg)->cert.role != SW_ROLE_MANAGER ||
        sw_mono_ns() - s->hurried_ns < CALL_SILENCE_MS * SW_NS_PER_MS)
        return;
    s->hurried_ns = sw_mono_ns();
    sw_timer_start(&s->beat, 0);
    leader_search_arm(s, CALL_SILENCE_MS);
}

int session_call(struct session *s, const struct sw_rpc_call *call, struct sw_err *err)
{
    struct sw_rpc_conn *conn = s->state == UP ? s->conn : s->last;

    if (conn == NULL) {
        skip_backoff(s);
        return sw_err_set(err, SW_E_UNAVAILABLE, "this node has no session with a manager");
    }
    check_leader(s);
    return sw_rpc_call(conn, call, err);
}

struct sw_rpc_conn *session_conn(const struct session *s)
{
    return s->state == UP ? s->conn : NULL;
}

int session_open(struct session *s, struct sw_rpc_stream **out, const struct sw_rpc_open *open,
                 struct sw_err *err)
{
    struct sw_rpc_conn *conn = s->state == UP ? s->conn : s->last;

    if (conn == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "this node has no session with a manager");
    return sw_rpc_stream_open(out, conn, open, err);
}
