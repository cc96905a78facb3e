/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/member/manager_process.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/event/swarm.h"
#include "agent/member/files.h"
#include "agent/member/manager_process_priv.h"
#include "common/base/alloc.h"
#include "common/base/process.h"
#include "common/base/time.h"
#include "common/crypto/token.h"
#include "common/io/exe.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"

#define TRY_MS   50
#define TRIES    120 /* 6 s until its socket must answer */
#define SETUP_MS 30000
#define LEAVE_MS 10000 /* an old one takes no longer to hand over and end */
#define GONE_MS  20    /* between looks whether a process that is no child of ours is gone */

static const struct sw_restart_policy policy = { .first_ms = 500,
                                                 .longest_ms = 8000,
                                                 .stable_ms = 3000 };

static void attempt(void *arg);

static void respawn(struct manager_process *p)
{
    p->tries = 0;
    (void)sw_restart_later(&p->retry);
}

static void in_trouble(struct manager_process *p, const struct sw_err *err)
{
    if (strcmp(err->msg, p->trouble.msg) != 0) /* once, however often it is tried */
        log_error("the manager of this node does not run: %s", err->msg);
    p->trouble = *err;
}

static void report(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st,
                   const struct sw_err *err)
{
    manager_process_done *done = p->done;

    p->done = NULL;
    pb_free(p->setup);
    p->setup = NULL;
    sw_timer_stop(&p->retry.timer);
    if (done == NULL && err->code != 0) {
        in_trouble(p, err);
        if (p->wanted)
            respawn(p);
        return;
    }
    p->trouble = *err;
    if (p->running) /* there may be a new certificate since the setup was made */
        manager_process_set_identity(p);
    if (done != NULL)
        done(p->o.arg, st, err);
}

/* ---- the process ----------------------------------------------------------------------------- */

/* The one that runs, if any, is waited for from now on. No signal goes by a number that its socket
 * told: that may be another process's by now. */
static void tell_to_go(struct manager_process *p, int signal)
{
    if (p->going < 0 && p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        p->going = sw_rpc_conn_open_peer(p->conn);
    if (p->going >= 0)
        (void)sw_process_signal(p->going, signal);
    if (p->child != NULL && (p->going < 0 || signal == SIGKILL))
        sw_helper_kill(p->child, signal);
}

static void forget_going(struct manager_process *p)
{
    sw_close_ptr(&p->going);
    p->leaving = p->replaced = false;
}

/* It is gone, and nothing of it is written any more. */
static void ended(struct manager_process *p)
{
    void (*stopped)(void *arg) = p->stopped;
    char dir[512];
    char run[512];

    p->ending = false;
    forget_going(p);
    p->stopped = NULL;
    manager_paths(p, dir, run);
    (void)member_remove_tree(dir);
    if (p->wanted)
        sw_timer_start(&p->retry.timer, 0);
    if (stopped != NULL)
        stopped(p->o.arg);
}

static void on_unexpected_exit(struct manager_process *p, int64_t status, int signal)
{
    bool had_started = p->running;
    struct sw_err err;

    log_warn("manager process ended status=%lld signal=%d", (long long)status, signal);
    p->running = false;
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    (void)sw_err_set(&err, SW_E_INTERNAL,
                     "the manager process ended while it was starting "
                     "(status %lld, signal %d); its log tells more",
                     (long long)status, signal);
    if (p->done != NULL) {
        p->wanted = false;
        report(p, NULL, &err);
    } else if (!had_started && !p->unlock.locked &&
               signal != SIGKILL) { /* that one came from outside */
        in_trouble(p, &err);
    }
}

static void on_process_exit(void *arg, int64_t status, int signal)
{
    struct manager_process *p = arg;

    if (!p->ending && !p->replaced)
        on_unexpected_exit(p, status, signal); /* its callback may set p->ending */
    if (p->ending)
        ended(p);
    else if (p->wanted && !p->replaced) /* attempt() polls for the end of a replaced one */
        respawn(p);
}

/* ---- the control socket ---------------------------------------------------------------------- */

/* Kill it; ended() follows. Return: false: there is none. */
static bool end_process(struct manager_process *p)
{
    tell_to_go(p, SIGKILL); /* its state goes at once: what it still writes is lost */
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    p->ending = p->child != NULL || p->going >= 0;
    if (p->ending && p->child == NULL)
        sw_timer_start(&p->retry.timer, GONE_MS);
    return p->ending;
}

static void on_setup_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    struct manager_process *p = arg;
    struct sw_err local = { 0 };

    if (err != NULL && p->done == NULL) {
        p->unanswered = true; /* refused, or there is no leader for long */
        sw_timer_start(&p->retry.timer, TRY_MS);
        return;
    }
    if (err != NULL)
        local = *err;
    else if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) == 0)
        p->running = true;
    if (st != NULL)
        manager_unlock_heed(p, st);
    report(p, st, &local);
}

static void set_up(struct manager_process *p)
{
    Swarm__V1__ManagerSetup setup;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_SETUP,
                                .deadline_ms = SETUP_MS,
                                .msg = &setup.base,
                                .done = on_setup_reply,
                                .arg = p };
    struct sw_err err;

    if (p->setup == NULL && /* open what it has */
        p->o.setup_again(p->o.arg, &p->setup, &err) < 0) {
        report(p, NULL, &err);
        return;
    }
    setup = *p->setup;
    setup.visualizer = p->page;
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        report(p, NULL, &err);
    else /* no leader would hear it with keys that have ended since the setup was made */
        manager_process_set_identity(p);
}

static void drop_conn(struct manager_process *p, uint64_t again_ms)
{
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    sw_timer_start(&p->retry.timer, again_ms);
}

/* Kill the one that runs, if any; its state stays, and attempt() waits until it is gone. */
static void make_way(struct manager_process *p)
{
    tell_to_go(p, SIGKILL);
    p->replaced = p->child != NULL || p->going >= 0;
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    p->running = p->unanswered = false;
    p->unlock.pass_on = true;
}

/* The next one goes on with its state, and gets its unlock key. */
static void dismiss(struct manager_process *p, int signal)
{
    p->unlock.pass_on = true;
    tell_to_go(p, signal);
}

static bool opens_state(const Swarm__V1__ManagerSetup *s)
{
    return s == NULL || s->mode == SWARM__V1__MANAGER_SETUP__MODE__OPEN ||
           s->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW;
}

static void wait_for_key(struct manager_process *p)
{
    struct sw_err err;

    if (manager_unlock_try(p))
        return;
    log_warn("the manager of this node is locked: run \"swarm unlock\"");
    p->tries = 0;
    pb_free(sw_steal(p->setup)); /* its certificate would be old by then */
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "%s", SW_LOCKED_TEXT);
    if (p->done != NULL)
        report(p, NULL, &err);
}

static void act_on(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st)
{
    struct sw_err local = { 0 };
    char program[512];

    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    if (st->running && p->setup != NULL &&
        p->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW) {
        /* It was not known when the order came: its state is what the order is about. */
        make_way(p);
        sw_timer_start(&p->retry.timer, GONE_MS);
    } else if (st->running && p->setup != NULL &&
               p->setup->mode != SWARM__V1__MANAGER_SETUP__MODE__OPEN) {
        if (!end_process(p)) /* left by an order that a crash broke off */
            sw_timer_start(&p->retry.timer, TRY_MS);
    } else if ((st->running || st->unlock_key.len > 0) &&
               sw_exe_is_replaced(sw_rpc_conn_peer(p->conn)->pid, program)) {
        log_info("the manager process is of an earlier version: replaced");
        p->leaving = true;
        p->leaving_since_ms = uv_now(p->o.loop);
        dismiss(p, SIGTERM); /* it hands over leadership first */
        drop_conn(p, GONE_MS);
    } else if (st->running && strcmp(st->advertise_addr, p->o.address(p->o.arg)) != 0) {
        /* This node has moved: the next one tells the others. */
        dismiss(p, SIGKILL);
        drop_conn(p, TRY_MS);
    } else if (st->running) {
        p->running = true;
        report(p, st, &local);
    } else if (st->failure[0] != '\0') { /* the next process may have more luck */
        dismiss(p, SIGKILL);
        sw_rpc_conn_close(p->conn);
        p->conn = NULL;
        (void)sw_err_set(&local, SW_E_UNAVAILABLE, "%s", st->failure);
        in_trouble(p, &local);
        respawn(p);
    } else if (st->locked && opens_state(p->setup)) {
        wait_for_key(p);
    } else {
        set_up(p);
    }
}

static void on_status(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    struct manager_process *p = arg;
    struct sw_err local;

    if (err != NULL) { /* it ended meanwhile */
        local = *err;
        drop_conn(p, TRY_MS);
        if (++p->tries > TRIES)
            report(p, NULL, &local);
    } else if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) <
               0) {
        report(p, NULL, &local);
    } else {
        if (opens_state(p->setup)) /* else its keys are those of an earlier swarm */
            manager_unlock_heed(p, st);
        act_on(p, st);
    }
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    struct manager_process *p = arg;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_STATUS,
                                .deadline_ms = 5000,
                                .msg = &empty.base,
                                .done = on_status,
                                .arg = p };
    struct sw_err err;

    if (sw_rpc_call(conn, &call, &err) < 0)
        report(p, NULL, &err);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct manager_process *p = arg;
    struct sw_err local = *err;

    (void)conn;
    p->conn = NULL;
    if (p->running) { /* it ended; one that is not our child is noticed here */
        p->running = false;
        log_warn("manager control socket closed: %s", local.msg);
        if (p->wanted && p->child == NULL)
            respawn(p);
        return;
    }
    if (!p->wanted)
        return;
    if (p->child == NULL) { /* nobody is there */
        if (manager_spawn(p, on_process_exit, &local) < 0) {
            p->wanted = p->done == NULL;
            report(p, NULL, &local);
            return;
        }
    }
    if (++p->tries > TRIES) {
        (void)sw_err_wrap(&local, "the manager process does not answer");
        report(p, NULL, &local);
        return;
    }
    sw_timer_start(&p->retry.timer, TRY_MS);
}

static void attempt(void *arg)
{
    struct manager_process *p = arg;
    char address[600];
    struct sw_rpc_dial d = {
        .loop = p->o.loop,
        .address = address,
        .purpose = SW_RPC_UNIX,
        .expect = SW_RPC_LOCAL,
        .timeout_ms = 2000,
        .methods = &p->unlock.news,
        .n_methods = 1,
        .on_up = on_up,
        .on_down = on_down,
        .arg = p,
    };
    struct sw_err err;

    if ((p->replaced && p->child != NULL) || (p->going >= 0 && !sw_process_has_ended(p->going))) {
        if (p->leaving && uv_now(p->o.loop) - p->leaving_since_ms > LEAVE_MS)
            tell_to_go(p, SIGKILL);
        sw_timer_start(&p->retry.timer, GONE_MS);
        return;
    }
    forget_going(p);
    if (p->ending) {
        if (p->child == NULL)
            ended(p);
        return;
    }
    if (p->unanswered && p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        on_up(p->conn, p);
    p->unanswered = false;
    if (!p->wanted || p->conn != NULL)
        return;
    (void)snprintf(address, sizeof(address), "unix:%s/manager/manager-control.sock", p->o.run_dir);
    if (sw_rpc_dial(&p->conn, &d, &err) < 0) {
        p->conn = NULL;
        report(p, NULL, &err);
    }
}

void manager_process_start(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                           manager_process_done *done)
{
    pb_free(p->setup);
    p->setup = setup;
    p->done = done;
    p->wanted = true;
    p->tries = 0;
    event_swarm_begin(p->o.events);
    if (!p->ending)
        sw_timer_start(&p->retry.timer, 0);
}

void manager_process_replace(struct manager_process *p, Swarm__V1__ManagerSetup *setup,
                             manager_process_done *done)
{
    make_way(p);
    manager_process_start(p, setup, done);
}

void manager_process_end(struct manager_process *p, void (*stopped)(void *arg))
{
    p->wanted = false;
    p->running = false;
    p->done = NULL;
    p->stopped = stopped;
    p->unlock.locked = p->unlock.pass_on = false;
    p->o.on_erase(p->o.arg);
    event_swarm_end(p->o.events);
    pb_free(p->setup);
    p->setup = NULL;
    if (p->ending)
        return;
    sw_timer_stop(&p->retry.timer);
    if (!end_process(p))
        ended(p);
}

static void on_identity_taken(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    (void)bytes;
    (void)len;
    (void)arg;
    if (err != NULL)
        log_warn("manager did not take the new certificate: %s", err->msg);
}

void manager_process_set_identity(struct manager_process *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf id = SW_BUF_INIT;
    Swarm__V1__ManagerIdentity m = SWARM__V1__MANAGER_IDENTITY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_IDENTITY,
                                .msg = &m.base,
                                .done = on_identity_taken };
    const struct sw_identity *own;
    struct sw_err err;

    if (p->conn == NULL || !sw_rpc_conn_is_up(p->conn) || p->unlock.locked)
        return;
    own = p->o.identity(p->o.arg); /* NULL: it could not be unsealed */
    if (own == NULL || sw_identity_encode(own, &id, &err) < 0)
        return;
    m.identity.data = id.data;
    m.identity.len = id.len;
    m.visualizer = p->page;
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        log_warn("manager did not take the new certificate: %s", err.msg);
    sw_wipe(id.data, id.len);
}

bool manager_process_is_wanted(const struct manager_process *p)
{
    return p->wanted;
}

const struct sw_err *manager_process_trouble(const struct manager_process *p)
{
    return &p->trouble;
}

int manager_process_new(struct manager_process **out, const struct manager_process_options *o,
                        struct sw_err *err)
{
    struct manager_process *p = sw_calloc(1, sizeof(*p));

    if (p == NULL)
        return sw_err_set(err, -ENOMEM, "look after the manager process");
    p->o = *o;
    p->going = -1;
    manager_unlock_init(p);
    if (page_setup(&p->page, &o->page, err) < 0 ||
        sw_restart_init(&p->retry, o->loop, &policy, attempt, p, err) < 0) {
        manager_process_free(p);
        return err->code;
    }
    *out = p;
    return 0;
}

void manager_process_stop(struct manager_process *p)
{
    p->wanted = false;
    p->done = NULL;
    p->stopped = NULL;
    sw_rpc_conn_close(p->conn); /* a call that ends with it starts the timer */
    p->conn = NULL;
    sw_timer_fini(&p->retry.timer);
    pb_free(p->setup);
    p->setup = NULL;
    sw_helper_close(p->child);
}

void manager_process_free(struct manager_process *p)
{
    if (p == NULL)
        return;
    sw_close_ptr(&p->going);
    pb_free(p->page);
    sw_free(p);
}
