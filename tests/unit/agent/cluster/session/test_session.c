/* SPDX-License-Identifier: Apache-2.0
 * A node's session with the leader, against managers that say what a test wants. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/session/session.h"
#include "agent/cluster/session/task_receiver.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

enum { MANAGERS = 3, FAITH_MS = 200 };

struct manager {
    struct sw_rpc_server *server;
    struct sw_rpc_method methods[2];
    struct manager *leader; /* its answer to METHOD_FIND_LEADER */
    unsigned asked;
    int close_code; /* of the last session */
    char address[64];
    struct sw_rpc_stream *stream; /* of the session that is open */
    unsigned opened, requests, closed, beats, batches, statuses;
    unsigned file_systems;
    uint64_t time_ns;
    uint64_t last_task;
    size_t largest_bytes;
};

struct meeting {
    struct world w;
    struct manager m[MANAGERS];
    struct session *s;
    unsigned ups, downs, refusals, messages, complete;
    unsigned tasks, kept;
    uint64_t first_task;
    bool on_manager;
    struct sw_err why;
};

static bool manager_pings;
static uint64_t dial_timeout_ms; /* of the last dial */

uint64_t __real_sw_rpc_conn_silent_ms(const struct sw_rpc_conn *conn);
uint64_t __wrap_sw_rpc_conn_silent_ms(const struct sw_rpc_conn *conn);
int __real_sw_rpc_dial(struct sw_rpc_conn **out, const struct sw_rpc_dial *d, struct sw_err *err);
int __wrap_sw_rpc_dial(struct sw_rpc_conn **out, const struct sw_rpc_dial *d, struct sw_err *err);

uint64_t __wrap_sw_rpc_conn_silent_ms(const struct sw_rpc_conn *conn)
{
    return manager_pings ? 0 : __real_sw_rpc_conn_silent_ms(conn);
}

int __wrap_sw_rpc_dial(struct sw_rpc_conn **out, const struct sw_rpc_dial *d, struct sw_err *err)
{
    dial_timeout_ms = d->timeout_ms;
    return __real_sw_rpc_dial(out, d, err);
}

static int64_t frozen_ns; /* 0: the clock runs */

int64_t __real_sw_mono_ns(void);
int64_t __wrap_sw_mono_ns(void);
int64_t __wrap_sw_mono_ns(void)
{
    return frozen_ns != 0 ? frozen_ns : __real_sw_mono_ns();
}

/* ---- a manager ---- */

static void take(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__NodeUp *up = NULL;
    struct manager *m = arg;
    struct sw_err err;

    (void)s;
    if (m->requests < m->opened) { /* what a session begins with */
        m->requests++;
        return;
    }
    assert_int_equal(pb_unpack(&swarm__v1__node_up__descriptor, bytes, len, &up, &err), 0);
    if (up->what_case == SWARM__V1__NODE_UP__WHAT_HEARTBEAT) {
        m->beats++;
        m->file_systems += (unsigned)up->heartbeat->n_file_systems;
        m->time_ns = up->heartbeat->time_ns;
    }
    if (up->what_case == SWARM__V1__NODE_UP__WHAT_STATUS) {
        m->batches++;
        m->largest_bytes = len > m->largest_bytes ? len : m->largest_bytes;
        m->statuses += (unsigned)up->status->n_tasks;
        m->last_task = up->status->tasks[up->status->n_tasks - 1]->task;
    }
    pb_free(up);
}

static void closed(struct sw_rpc_stream *s, const struct sw_err *err, void *arg)
{
    struct manager *m = arg;

    m->close_code = err != NULL ? err->code : 0;
    if (m->stream == s)
        m->stream = NULL;
    m->closed++;
}

static void opened(struct sw_rpc_stream *s, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_message = take, .on_close = closed };
    struct manager *m = arg;

    sw_rpc_stream_set_cb(s, &cb, m);
    m->stream = s;
    m->opened++;
}

/* One message of the leader: @complete assignments of one task with @sequence as its key. */
static void say(struct manager *m, uint64_t sequence, bool complete, uint64_t heartbeat_ms)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    struct sw_err err;

    a.complete = complete;
    info.heartbeat_ms = heartbeat_ms;
    down.sequence = sequence;
    down.differences = sequence == 1;
    down.assignments = &a;
    down.info = &info;
    assert_true(sw_rpc_stream_send_msg(m->stream, &down.base, &err) >= 0);
}

/* Who leads, said by whom: a follower refuses then, the leader begins the session. */
static void name_leader(struct manager *m, const struct manager *leader, struct manager *all)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__ManagerPeer peers[MANAGERS];
    Swarm__V1__ManagerPeer *list[MANAGERS];
    struct sw_err err;

    for (unsigned i = 0; i < MANAGERS; i++) {
        peers[i] = (Swarm__V1__ManagerPeer)SWARM__V1__MANAGER_PEER__INIT;
        peers[i].addr = all[i].address;
        peers[i].leader = &all[i] == leader;
        list[i] = &peers[i];
    }
    info.managers = list;
    info.n_managers = MANAGERS;
    down.info = &info;
    down.sequence = down.differences = m == leader;
    assert_true(sw_rpc_stream_send_msg(m->stream, &down.base, &err) >= 0);
    if (m == leader)
        return;
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "not the leader");
    sw_rpc_stream_fail(m->stream, &err);
    m->stream = NULL;
}

static void on_find_leader(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__ManagerPeer peer = SWARM__V1__MANAGER_PEER__INIT;
    Swarm__V1__ManagerPeer *list[] = { &peer };
    struct manager *m = arg;

    (void)bytes;
    (void)len;
    m->asked++;
    if (m->leader != NULL) {
        peer.addr = m->leader->address;
        peer.leader = true;
        info.managers = list;
        info.n_managers = 1;
    }
    sw_rpc_reply_msg(s, &info.base);
}

/* ---- the node ---- */

static struct sw_identity *identity(void *arg)
{
    const struct meeting *t = arg;

    return t->on_manager ? t->w.manager : t->w.worker;
}

#define SELF "127.0.0.1:2"

static const char *self(void *arg)
{
    (void)arg;
    return SELF;
}

static Swarm__V1__NodeDescription *describe(void *arg)
{
    (void)arg;
    return pb_new(&swarm__v1__node_description__descriptor);
}

static void on_down(void *arg, const Swarm__V1__SessionDown *down)
{
    struct meeting *t = arg;

    t->messages++;
    t->complete += down->assignments != NULL && down->assignments->complete;
    if (down->assignments == NULL || down->assignments->n_tasks == 0)
        return;
    assert_true(down->assignments->n_tasks <= TASK_SLICE_MAX);
    assert_string_equal(down->assignments->tasks[0]->service_name, "web");
    if (t->tasks == 0)
        t->first_task = down->assignments->tasks[0]->key;
    t->tasks += (unsigned)down->assignments->n_tasks;
    t->kept += (unsigned)down->assignments->n_kept;
}

static void on_state(void *arg, bool up, const struct sw_err *err)
{
    struct meeting *t = arg;

    if (up) {
        t->ups++;
    } else {
        t->downs++;
        t->why = *err;
    }
}

static void on_refused(void *arg, const struct sw_err *err)
{
    struct meeting *t = arg;

    assert_int_equal(err->code, SW_E_UNSUPPORTED);
    t->refusals++;
    t->why = *err;
}

static int meet(void **state)
{
    struct meeting *t = calloc(1, sizeof(*t));
    struct session_options o = { .identity = identity,
                                 .describe = describe,
                                 .on_down = on_down,
                                 .on_state = on_state,
                                 .on_refused = on_refused,
                                 .self = self,
                                 .faith_ms = FAITH_MS,
                                 .arg = t };

    assert_non_null(t);
    world_init(&t->w);
    for (unsigned i = 0; i < MANAGERS; i++) {
        struct manager *m = &t->m[i];
        struct sw_rpc_listen l = { .loop = &t->w.loop,
                                   .address = "127.0.0.1:0",
                                   .identity = t->w.manager,
                                   .methods = m->methods,
                                   .n_methods = 2 };

        m->methods[1] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_FIND_LEADER,
                                                .name = "find-leader",
                                                .allow = SW_RPC_MEMBER,
                                                .on_call = on_find_leader,
                                                .arg = m };
        m->methods[0] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_SESSION,
                                                .name = "session",
                                                .allow = SW_RPC_MEMBER,
                                                .on_open = opened,
                                                .arg = m };
        assert_int_equal(sw_rpc_server_new(&m->server, &l, &t->w.err), 0);
        (void)snprintf(m->address, sizeof(m->address), "127.0.0.1:%u",
                       sw_rpc_server_port(m->server));
    }
    o.loop = &t->w.loop;
    t->s = session_new(&o);
    *state = t;
    return 0;
}

static int part(void **state)
{
    struct meeting *t = *state;

    frozen_ns = 0;
    session_free(t->s);
    for (unsigned i = 0; i < MANAGERS; i++)
        sw_rpc_server_free(t->m[i].server);
    world_fini(&t->w);
    free(t);
    return 0;
}

static void begin(struct meeting *t, unsigned managers)
{
    const char *list[MANAGERS] = { t->m[0].address, t->m[1].address };

    session_start(t->s, list, managers);
    run_until(&t->w, &t->m[0].requests, 1);
}

static void up(struct meeting *t)
{
    begin(t, 1);
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 1);
    run_until(&t->w, &t->m[0].beats, 1); /* the one a session begins with */
}

static void report(struct meeting *t, uint64_t task)
{
    Swarm__V1__TaskStatus status = SWARM__V1__TASK_STATUS__INIT;

    status.state = SWARM__V1__TASK_STATE__TASK_RUNNING;
    session_report(t->s, task, &status);
}

/* ---- tests ---- */

static void it_is_up_with_the_leaders_first_message(void **state)
{
    struct meeting *t = *state;

    begin(t, 1);
    assert_false(session_is_up(t->s));
    say(&t->m[0], 1, true, 0);
    run_until(&t->w, &t->messages, 1);
    assert_true(session_is_up(t->s));
    assert_int_equal(t->ups, 1);
    assert_int_equal(t->complete, 1);
    say(&t->m[0], 2, false, 0);
    run_until(&t->w, &t->messages, 2);
    assert_int_equal(t->complete, 1);
    assert_int_equal(t->downs, 0);
}

static void leader_that_sends_whole_tables_is_refused(void **state)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    struct meeting *t = *state;

    begin(t, 1);
    a.complete = true;
    down.sequence = 1;
    down.assignments = &a;
    assert_true(sw_rpc_stream_send_msg(t->m[0].stream, &down.base, &t->w.err) >= 0);
    run_until(&t->w, &t->refusals, 1);
    assert_non_null(strstr(t->why.msg, "the leader runs a release before swarm "));
    assert_int_equal(t->ups + t->messages, 0);
    run_until(&t->w, &t->m[0].requests, 2); /* the leader may be upgraded */
}

static void a_missing_message_opens_a_new_session(void **state)
{
    struct meeting *t = *state;

    up(t);
    say(&t->m[0], 3, false, 0);
    run_until(&t->w, &t->downs, 1);
    assert_string_equal(t->why.msg, "message 2 of the session is missing");
    assert_int_equal(t->messages, 1); /* what came behind the gap is not acted on */
    run_until(&t->w, &t->m[0].requests, 2);
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 2);
    run_until(&t->w, &t->complete, 2);
}

static void a_message_said_twice_is_a_gap_too(void **state)
{
    struct meeting *t = *state;

    up(t);
    say(&t->m[0], 1, true, 0);
    run_until(&t->w, &t->downs, 1);
    assert_int_equal(t->messages, 1);
    run_until(&t->w, &t->m[0].requests, 2);
}

static void statuses_above_the_message_limit_travel_in_pieces(void **state)
{
    Swarm__V1__TaskStatus status = SWARM__V1__TASK_STATUS__INIT;
    struct meeting *t = *state;
    char text[3000] = { 0 };

    memset(text, 'x', sizeof(text) - 1);
    status.message = text;
    up(t);
    for (uint64_t task = 1; task <= 3000; task++)
        session_report(t->s, task, &status);
    run_until(&t->w, &t->m[0].statuses, 3000);
    assert_true(t->m[0].largest_bytes < 64 * 1024);
    assert_int_equal(t->m[0].last_task, 3000);
    assert_int_equal(t->downs, 0);
}

/* Piece @sequence of a complete assignment of three pieces with 50 tasks each. The very last task
 * must stop. */
static void say_piece(struct manager *m, uint64_t sequence)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__Assignments a = SWARM__V1__ASSIGNMENTS__INIT;
    Swarm__V1__AssignedTask common = SWARM__V1__ASSIGNED_TASK__INIT;
    Swarm__V1__AssignedTask *commons = &common;
    Swarm__V1__AssignedTask tasks[50];
    Swarm__V1__AssignedTask *list[50];
    char name[] = "web";
    struct sw_err err;

    common.key = 9;
    common.service_name = name;
    for (; a.n_tasks < 50; a.n_tasks++) {
        list[a.n_tasks] = &tasks[a.n_tasks];
        swarm__v1__assigned_task__init(&tasks[a.n_tasks]);
        tasks[a.n_tasks].key = sequence * 100 + a.n_tasks;
        tasks[a.n_tasks].common = 9;
    }
    if (sequence == 3)
        tasks[49].desired = SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
    a.tasks = list;
    a.common = &commons;
    a.n_common = sequence == 1;
    a.complete = down.differences = sequence == 1;
    a.more = sequence < 3;
    down.sequence = sequence;
    down.assignments = &a;
    assert_true(sw_rpc_stream_send_msg(m->stream, &down.base, &err) >= 0);
}

static void assignment_is_passed_on_in_slices_once_it_is_whole(void **state)
{
    struct meeting *t = *state;

    begin(t, 1);
    say_piece(&t->m[0], 1);
    say_piece(&t->m[0], 2);
    run_until(&t->w, &t->messages, 2);
    assert_int_equal(t->complete + t->tasks, 0);
    say_piece(&t->m[0], 3);
    say(&t->m[0], 4, true, 0);
    run_until(&t->w, &t->complete, 2);
    assert_int_equal(t->tasks, 150);
    assert_int_equal(t->kept, 150 - TASK_SLICE_MAX);
    assert_int_equal(t->first_task, 349);
}

static void statuses_of_one_moment_travel_together(void **state)
{
    struct meeting *t = *state;

    up(t);
    for (uint64_t task = 1; task <= 100; task++)
        report(t, task);
    run_until(&t->w, &t->m[0].batches, 1);
    assert_int_equal(t->m[0].batches, 1);
    assert_int_equal(t->m[0].statuses, 100);
    report(t, 7);
    run_until(&t->w, &t->m[0].batches, 2);
    assert_int_equal(t->m[0].last_task, 7);
}

static void nothing_is_kept_while_it_is_down(void **state)
{
    struct meeting *t = *state;

    begin(t, 1);
    report(t, 1); /* the owner reports all when it comes up */
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 1);
    report(t, 2);
    run_until(&t->w, &t->m[0].batches, 1);
    assert_int_equal(t->m[0].statuses, 1);
    assert_int_equal(t->m[0].last_task, 2);
}

static void the_heart_beats_as_often_as_the_leader_says(void **state)
{
    struct meeting *t = *state;

    begin(t, 1);
    say(&t->m[0], 1, true, 20);
    run_until(&t->w, &t->m[0].beats, 5);
    assert_int_equal(t->downs, 0);
}

static void file_systems_are_sent_once_in_each_session(void **state)
{
    Swarm__V1__NodeUsage usage = SWARM__V1__NODE_USAGE__INIT;
    Swarm__V1__FileSystemUsage fs = SWARM__V1__FILE_SYSTEM_USAGE__INIT;
    struct meeting *t = *state;

    usage.file_systems = (Swarm__V1__FileSystemUsage *[]){ &fs };
    usage.n_file_systems = 1;
    session_set_file_systems(t->s, &usage);
    begin(t, 1);
    say(&t->m[0], 1, true, 20);
    run_until(&t->w, &t->m[0].beats, 3);
    assert_int_equal(t->m[0].file_systems, 1);
    assert_int_not_equal(t->m[0].time_ns, 0);
    session_set_file_systems(t->s, &usage);
    run_until(&t->w, &t->m[0].file_systems, 2);
    session_again(t->s);
    run_until(&t->w, &t->m[0].opened, 2);
    say(&t->m[0], 1, true, 20);
    run_until(&t->w, &t->m[0].file_systems, 3);
}

static void an_ended_session_is_opened_again(void **state)
{
    struct meeting *t = *state;

    up(t);
    sw_rpc_stream_end(t->m[0].stream);
    run_until(&t->w, &t->downs, 1);
    run_until(&t->w, &t->m[0].requests, 2);
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 2);
}

static void a_follower_sends_it_to_the_leader(void **state)
{
    struct meeting *t = *state;
    const char *const *known;

    begin(t, 2);
    name_leader(&t->m[0], &t->m[2], t->m);
    run_until(&t->w, &t->m[2].requests, 1);
    assert_int_equal(t->ups, 0);
    say(&t->m[2], 1, true, 60000);
    run_until(&t->w, &t->ups, 1);
    assert_int_equal(t->m[0].opened, 1);
    /* the reported leader is dialed, not the next in the list */
    assert_int_equal(t->m[1].opened, 0);
    assert_int_equal(session_managers(t->s, &known), MANAGERS);
    assert_string_equal(known[1], t->m[1].address);
}

static void list_from_a_follower_does_not_remove_the_own_manager(void **state)
{
    struct meeting *t = *state;
    const char *const *known;

    t->on_manager = true;
    begin(t, 2);
    name_leader(&t->m[0], &t->m[2], t->m);
    run_until(&t->w, &t->m[2].requests, 1);
    assert_int_equal(session_managers(t->s, &known), MANAGERS + 1);
    assert_string_equal(known[MANAGERS], SELF);
}

/* The cluster learns of an address change late. If the session kept the old address, it could not
 * reach this node's own manager, which may be the only one. */
static void own_address_overrides_the_reported_one(void **state)
{
    struct meeting *t = *state;
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__ManagerPeer own = SWARM__V1__MANAGER_PEER__INIT;
    Swarm__V1__ManagerPeer *list[] = { &own };
    const char *const *known;

    begin(t, 1);
    own.addr = (char[]){ "192.0.2.1:2377" };
    own.node_id.data = t->w.worker->cert.node_id.b;
    own.node_id.len = SW_ID_BYTES;
    info.managers = list;
    info.n_managers = 1;
    down.info = &info;
    down.sequence = down.differences = 1;
    assert_true(sw_rpc_stream_send_msg(t->m[0].stream, &down.base, &t->w.err) >= 0);
    run_until(&t->w, &t->ups, 1);
    assert_int_equal(session_managers(t->s, &known), 1);
    assert_string_equal(known[0], SELF);
}

/* The only manager has changed its address and announces it. Once the session is up, announcements
 * are ignored, since they may come from a partitioned manager. */
static void announced_manager_is_dialed(void **state)
{
    struct meeting *t = *state;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__ManagerPeer peer = SWARM__V1__MANAGER_PEER__INIT;
    Swarm__V1__ManagerPeer *list[] = { &peer };
    const char *const nowhere[] = { "127.0.0.1:1" };

    session_start(t->s, nowhere, 1);
    run_for(&t->w, FAITH_MS + 1);
    info.managers = list;
    info.n_managers = 1;
    peer.addr = t->m[0].address;
    session_told(t->s, &info);
    run_until(&t->w, &t->m[0].requests, 1);
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 1);
    peer.addr = t->m[1].address;
    session_told(t->s, &info);
    run_for(&t->w, 50);
    assert_int_equal(t->m[1].opened, 0);
    assert_true(session_is_up(t->s));
}

/* During an election, a manager that was restarted with --force-new-cluster announces itself. */
static void announcement_is_ignored_just_after_losing_the_leader(void **state)
{
    struct meeting *t = *state;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    Swarm__V1__ManagerPeer peer = SWARM__V1__MANAGER_PEER__INIT;
    Swarm__V1__ManagerPeer *list[] = { &peer };
    const char *const *known;

    up(t);
    run_for(&t->w, FAITH_MS + 1);
    frozen_ns = __real_sw_mono_ns();
    sw_rpc_stream_cancel(t->m[0].stream);
    t->m[0].stream = NULL;
    run_until(&t->w, &t->downs, 1);
    info.managers = list;
    info.n_managers = 1;
    peer.addr = t->m[1].address;
    session_told(t->s, &info);
    assert_int_equal(session_managers(t->s, &known), 1);
    assert_string_equal(known[0], t->m[0].address);
}

static void when_the_leader_is_gone_the_other_is_tried(void **state)
{
    struct meeting *t = *state;

    begin(t, 2);
    say(&t->m[0], 1, true, 60000);
    run_until(&t->w, &t->ups, 1);
    sw_rpc_server_free(t->m[0].server);
    t->m[0].server = NULL;
    run_until(&t->w, &t->m[1].requests, 1);
    say(&t->m[1], 1, true, 60000);
    run_until(&t->w, &t->ups, 2);
}

/* Its machine may be gone, and then a call to it takes seconds. */
static void who_lost_the_leader_asks_another_first(void **state)
{
    struct meeting *t = *state;

    begin(t, 2);
    name_leader(&t->m[0], &t->m[1], t->m);
    run_until(&t->w, &t->m[1].requests, 1);
    name_leader(&t->m[1], &t->m[1], t->m);
    run_until(&t->w, &t->ups, 1);
    sw_rpc_stream_end(t->m[1].stream);
    run_until(&t->w, &t->m[2].requests, 1);
    assert_int_equal(t->m[1].opened, 1);
}

/* Without the calls, the back-off would grow to seconds by the last of these refusals. */
static void call_on_a_manager_skips_the_backoff(void **state)
{
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCATE_IMAGE };
    struct meeting *t = *state;

    t->on_manager = true;
    begin(t, 1);
    for (unsigned tries = 1; tries < 10; tries++) {
        sw_rpc_stream_end(t->m[0].stream);
        for (unsigned calls = 0; t->m[0].requests == tries; calls++) {
            assert_true(calls < 100);
            assert_int_equal(session_call(t->s, &call, &t->w.err), SW_E_UNAVAILABLE);
            run_for(&t->w, 10);
        }
    }
}

static void silent_leader_is_kept_until_another_one_is_named(void **state)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    struct meeting *t = *state;

    t->m[1].leader = &t->m[0];
    begin(t, 2);
    info.heartbeat_ms = 60000;
    info.fast_heartbeat_ms = 20;
    down.sequence = down.differences = 1;
    down.info = &info;
    assert_true(sw_rpc_stream_send_msg(t->m[0].stream, &down.base, &t->w.err) >= 0);
    run_until(&t->w, &t->ups, 1);
    run_until(&t->w, &t->m[1].asked, t->m[1].asked + 2);
    assert_int_equal(t->downs, 0);
    t->m[1].leader = &t->m[2];
    run_until(&t->w, &t->m[2].requests, 1);
    assert_int_equal(t->downs, 1);
    assert_int_equal(t->m[1].opened, 0);
}

static void up_with_intervals(struct meeting *t, unsigned managers, uint64_t heartbeat_ms,
                              uint64_t fast_heartbeat_ms)
{
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;

    begin(t, managers);
    info.heartbeat_ms = heartbeat_ms;
    info.fast_heartbeat_ms = fast_heartbeat_ms;
    down.sequence = down.differences = 1;
    down.info = &info;
    assert_true(sw_rpc_stream_send_msg(t->m[0].stream, &down.base, &t->w.err) >= 0);
    run_until(&t->w, &t->ups, 1);
}

static void no_search_while_a_busy_leader_sends_pings(void **state)
{
    struct meeting *t = *state;
    unsigned asked;

    manager_pings = true;
    up_with_intervals(t, 2, 60000, 20);
    run_until(&t->w, &t->m[0].beats, 3);
    asked = t->m[1].asked;
    run_until(&t->w, &t->m[0].beats, 20);
    assert_int_equal(t->m[1].asked, asked);
    manager_pings = false;
    run_until(&t->w, &t->m[1].asked, asked + 1);
}

static void dial_waits_longer_in_a_large_cluster(void **state)
{
    struct meeting *t = *state;

    up_with_intervals(t, 1, 2000, 2000);
    assert_int_equal(dial_timeout_ms, 4000);
    session_again(t->s);
    run_until(&t->w, &t->m[0].opened, 2);
    assert_int_equal(dial_timeout_ms, 30000);
}

static void ignore_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    (void)bytes;
    (void)len;
    (void)err;
    (void)arg;
}

static void call_on_a_manager_sends_a_heartbeat(void **state)
{
    const struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_FIND_LEADER,
                                      .bytes = "",
                                      .done = ignore_reply };
    Swarm__V1__SessionDown down = SWARM__V1__SESSION_DOWN__INIT;
    Swarm__V1__SessionInfo info = SWARM__V1__SESSION_INFO__INIT;
    struct meeting *t = *state;

    t->on_manager = true;
    begin(t, 1);
    info.heartbeat_ms = info.fast_heartbeat_ms = 600000;
    down.sequence = down.differences = 1;
    down.info = &info;
    assert_true(sw_rpc_stream_send_msg(t->m[0].stream, &down.base, &t->w.err) >= 0);
    run_until(&t->w, &t->m[0].beats, 1);
    assert_int_equal(session_call(t->s, &call, &t->w.err), 0);
    run_until(&t->w, &t->m[0].beats, 2);
}

static void stopped_it_stays_down(void **state)
{
    struct meeting *t = *state;

    up(t);
    session_stop(t->s);
    assert_false(session_is_up(t->s));
    run_until(&t->w, &t->m[0].closed, 1);
    assert_int_equal(t->m[0].close_code, SW_E_CANCELED); /* not the end of a killed process */
    run_for(&t->w, 300);
    assert_int_equal(t->m[0].opened, 1);
}

int main(void)
{
#define S(name) cmocka_unit_test_setup_teardown(name, meet, part)
    const struct CMUnitTest tests[] = {
        S(it_is_up_with_the_leaders_first_message),
        S(leader_that_sends_whole_tables_is_refused),
        S(a_missing_message_opens_a_new_session),
        S(a_message_said_twice_is_a_gap_too),
        S(statuses_of_one_moment_travel_together),
        S(statuses_above_the_message_limit_travel_in_pieces),
        S(assignment_is_passed_on_in_slices_once_it_is_whole),
        S(nothing_is_kept_while_it_is_down),
        S(the_heart_beats_as_often_as_the_leader_says),
        S(file_systems_are_sent_once_in_each_session),
        S(an_ended_session_is_opened_again),
        S(a_follower_sends_it_to_the_leader),
        S(list_from_a_follower_does_not_remove_the_own_manager),
        S(own_address_overrides_the_reported_one),
        S(announced_manager_is_dialed),
        S(announcement_is_ignored_just_after_losing_the_leader),
        S(when_the_leader_is_gone_the_other_is_tried),
        S(who_lost_the_leader_asks_another_first),
        S(call_on_a_manager_skips_the_backoff),
        S(silent_leader_is_kept_until_another_one_is_named),
        S(no_search_while_a_busy_leader_sends_pings),
        S(dial_waits_longer_in_a_large_cluster),
        S(call_on_a_manager_sends_a_heartbeat),
        S(stopped_it_stays_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
