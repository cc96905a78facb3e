/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/member/manager_process.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/event/swarm.h"
#include "agent/member/files.h"
#include "agent/member/spawn_bare.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/exe.h"
#include "common/io/file.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "proto/pb.h"

#define TRY_MS         50
#define TRIES          120 /* 6 s until its socket must answer */
#define SETUP_MS       30000
#define RESPAWN_MS     500
#define RESPAWN_MAX_MS 8000 /* one that ends as soon as it was started is started less often */
#define LIVED_MS       3000
#define LEAVE_MS       10000 /* an old one takes no longer to hand over and end */
#define GONE_MS        20    /* between looks whether a process that is no child of ours is gone */

struct manager_process {
    struct manager_process_options o;
    bool wanted;
    uv_process_t process;
    bool spawned;   /* by us: the handle is open */
    pid_t leaving;  /* ended for a newer program, which waits until it is gone; else 0 */
    pid_t foreign;  /* not our child, told to end: its pid, else 0 */
    pid_t replaced; /* killed, its state stays: the next one waits until it is gone; else 0 */
    bool ending;    /* told to end and not gone yet; a start waits for that */
    uint64_t respawn_ms;
    uint64_t up_since_ms; /* loop time of the last start */
    struct sw_rpc_conn *conn;
    struct sw_timer retry;
    unsigned tries;
    bool running;          /* its setup is done */
    bool unanswered;       /* its setup was not confirmed: the status tells more */
    struct sw_err trouble; /* why it does not run, as far as the last attempt told */
    Swarm__V1__ManagerSetup *setup;
    Swarm__V1__VisualizerSetup *page;
    manager_process_done *done;
    void (*stopped)(void *arg);
};

static void attempt(void *arg);

static void paths(const struct manager_process *p, char dir[512], char run[512])
{
    (void)snprintf(dir, 512, "%s/manager", p->o.state_dir);
    (void)snprintf(run, 512, "%s/manager", p->o.run_dir);
}

static void respawn(struct manager_process *p)
{
    bool lived = uv_now(p->o.loop) - p->up_since_ms >= LIVED_MS;

    if (lived || p->respawn_ms == 0)
        p->respawn_ms = RESPAWN_MS;
    p->tries = 0;
    sw_timer_start(&p->retry, p->respawn_ms);
    p->respawn_ms = SW_MIN(p->respawn_ms * 2, (uint64_t)RESPAWN_MAX_MS);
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
    sw_timer_stop(&p->retry);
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

/* It is gone, and nothing of it is written any more. */
static void ended(struct manager_process *p)
{
    void (*stopped)(void *arg) = p->stopped;
    char dir[512];
    char run[512];

    p->ending = false;
    p->foreign = 0;
    p->stopped = NULL;
    paths(p, dir, run);
    (void)member_remove_tree(dir);
    if (p->wanted)
        sw_timer_start(&p->retry, 0);
    if (stopped != NULL)
        stopped(p->o.arg);
}

static void on_handle_closed(uv_handle_t *h)
{
    struct manager_process *p = h->data;

    p->spawned = false;
    if (p->replaced != 0)
        return; /* attempt() looks for that */
    if (p->ending)
        ended(p);
    else if (p->wanted)
        respawn(p);
}

static void on_process_exit(uv_process_t *process, int64_t status, int signal)
{
    struct manager_process *p = process->data;
    bool had_started = p->running;
    struct sw_err err;

    uv_close((uv_handle_t *)process, on_handle_closed);
    if (p->ending || p->replaced != 0)
        return;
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
    } else if (!had_started && signal != SIGKILL) { /* that one came from outside */
        in_trouble(p, &err);
    }
}

/* Its directories belong to the user it runs as. */
static int prepare_dirs(const struct manager_process *p, uv_process_options_t *o,
                        struct sw_err *err)
{
    const struct passwd *pw;
    char dir[512];
    char run[512];
    int r;

    paths(p, dir, run);
    r = sw_dir_make(dir, 0700, err);
    if (r == 0)
        r = sw_dir_make(run, 0700, err);
    if (r < 0 || p->o.user == NULL || p->o.user[0] == '\0')
        return r;
    pw = getpwnam(p->o.user);
    if (pw == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "user \"%s\" for swarm-manager does not exist: create it with \"useradd "
                          "--system %s\" or start swarmd with --manager-user ''",
                          p->o.user, p->o.user);
    o->uid = pw->pw_uid;
    o->gid = pw->pw_gid;
    o->flags |= UV_PROCESS_SETUID | UV_PROCESS_SETGID;
    if (chown(dir, pw->pw_uid, pw->pw_gid) < 0 || chown(run, pw->pw_uid, pw->pw_gid) < 0)
        return sw_err_errno(err, errno, "chown %s", dir);
    return 0;
}

static int spawn(struct manager_process *p, struct sw_err *err)
{
    uv_process_options_t o = { 0 };
    bool open;
    uv_stdio_container_t stdio[3];
    char program[512];
    char dir[512];
    char run[512];
    char *argv[] = { program,
                     (char[]){ "--state-dir" },
                     dir,
                     (char[]){ "--run-dir" },
                     run,
                     (char[]){ "--log-level" },
                     (char *)(uintptr_t)p->o.log_level,
                     NULL };
    int r;

    paths(p, dir, run);
    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    stdio[0].flags = UV_IGNORE;
    stdio[1].flags = stdio[2].flags = UV_INHERIT_FD;
    stdio[1].data.fd = stdio[2].data.fd = STDERR_FILENO;
    o.file = program;
    o.args = argv;
    o.exit_cb = on_process_exit;
    o.flags = UV_PROCESS_DETACHED;
    o.stdio = stdio;
    o.stdio_count = 3;
    r = prepare_dirs(p, &o, err);
    if (r < 0)
        return r;
    p->process.data = p;
    r = spawn_bare(p->o.loop, &p->process, &o, &open);
    p->spawned = open;
    p->up_since_ms = uv_now(p->o.loop);
    if (r < 0) {
        if (open)
            uv_close((uv_handle_t *)&p->process, on_handle_closed);
        return sw_err_set(err, r, "start %s: %s", program, uv_strerror(r));
    }
    uv_unref((uv_handle_t *)&p->process);
    log_info("manager process started pid=%d", p->process.pid);
    p->o.on_started(p->o.arg, p->process.pid);
    return 0;
}

/* ---- the control socket ---------------------------------------------------------------------- */

/* Kill it; ended() follows. Return: false: there is none. */
static bool end_process(struct manager_process *p)
{
    pid_t pid = 0;

    if (p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        pid = sw_rpc_conn_peer(p->conn)->pid;
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    if (p->spawned)
        pid = p->process.pid;
    if (pid <= 0)
        return false;
    p->ending = true;
    (void)kill(pid, SIGKILL); /* its state goes at once: what it still writes is lost */
    if (!p->spawned) {
        p->foreign = pid;
        sw_timer_start(&p->retry, GONE_MS);
    }
    return true;
}

static void on_setup_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    struct manager_process *p = arg;
    struct sw_err local = { 0 };

    if (err != NULL && p->done == NULL) {
        p->unanswered = true; /* refused, or there is no leader for long */
        sw_timer_start(&p->retry, TRY_MS);
        return;
    }
    if (err != NULL)
        local = *err;
    else if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) == 0)
        p->running = true;
    report(p, st, &local);
}

static void set_up(struct manager_process *p)
{
    Swarm__V1__ManagerSetup setup = *p->setup;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_SETUP,
                                .deadline_ms = SETUP_MS,
                                .msg = &setup.base,
                                .done = on_setup_reply,
                                .arg = p };
    struct sw_err err;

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
    sw_timer_start(&p->retry, again_ms);
}

/* Kill the one that runs, if any; its state stays, and attempt() waits until it is gone. */
static void make_way(struct manager_process *p)
{
    if (p->spawned)
        p->replaced = p->process.pid;
    else if (p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        p->replaced = sw_rpc_conn_peer(p->conn)->pid;
    if (p->replaced != 0)
        (void)kill(p->replaced, SIGKILL);
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    p->running = p->unanswered = false;
}

static void on_status(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    struct manager_process *p = arg;
    struct sw_err local = { 0 };
    char program[512];

    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    if (err != NULL) { /* it ended meanwhile */
        local = *err;
        drop_conn(p, TRY_MS);
        if (++p->tries > TRIES)
            report(p, NULL, &local);
        return;
    }
    if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) < 0) {
        report(p, NULL, &local);
    } else if (st->running && p->setup != NULL &&
               p->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW) {
        /* It was not known when the order came: its state is what the order is about. */
        make_way(p);
        sw_timer_start(&p->retry, GONE_MS);
    } else if (st->running && p->setup != NULL &&
               p->setup->mode != SWARM__V1__MANAGER_SETUP__MODE__OPEN) {
        end_process(p); /* left by an order that a crash broke off */
    } else if (st->running && sw_exe_is_replaced(sw_rpc_conn_peer(p->conn)->pid, program)) {
        log_info("the manager process is of an earlier version: replaced");
        p->leaving = sw_rpc_conn_peer(p->conn)->pid;
        p->up_since_ms = uv_now(p->o.loop);
        (void)kill(p->leaving, SIGTERM); /* it hands over leadership first */
        drop_conn(p, GONE_MS);
    } else if (st->running && strcmp(st->advertise_addr, p->o.address(p->o.arg)) != 0) {
        /* This node has moved: the next one tells the others. */
        (void)kill(sw_rpc_conn_peer(p->conn)->pid, SIGKILL);
        drop_conn(p, TRY_MS);
    } else if (st->running) {
        p->running = true;
        report(p, st, &local);
    } else if (st->failure[0] != '\0') { /* the next process may have more luck */
        (void)kill(sw_rpc_conn_peer(p->conn)->pid, SIGKILL);
        sw_rpc_conn_close(p->conn);
        p->conn = NULL;
        (void)sw_err_set(&local, SW_E_UNAVAILABLE, "%s", st->failure);
        in_trouble(p, &local);
        respawn(p);
    } else {
        set_up(p);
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
        if (p->wanted && !p->spawned)
            respawn(p);
        return;
    }
    if (!p->wanted)
        return;
    if (!p->spawned) { /* nobody is there */
        if (spawn(p, &local) < 0) {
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
    sw_timer_start(&p->retry, TRY_MS);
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
        .on_up = on_up,
        .on_down = on_down,
        .arg = p,
    };
    struct sw_err err;

    if (p->ending) {
        if (p->foreign != 0 && kill(p->foreign, 0) < 0)
            ended(p);
        else if (p->foreign != 0)
            sw_timer_start(&p->retry, GONE_MS);
        return;
    }
    if (p->replaced != 0 && (p->spawned || kill(p->replaced, 0) == 0)) {
        sw_timer_start(&p->retry, GONE_MS);
        return;
    }
    p->replaced = 0;
    if (p->leaving != 0 && kill(p->leaving, 0) == 0) {
        if (uv_now(p->o.loop) - p->up_since_ms > LEAVE_MS)
            (void)kill(p->leaving, SIGKILL);
        sw_timer_start(&p->retry, GONE_MS);
        return;
    }
    p->leaving = 0;
    if (p->unanswered && p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        on_up(p->conn, p);
    p->unanswered = false;
    if (!p->wanted || p->conn != NULL)
        return;
    if (p->setup == NULL && /* it ended by itself: open what it had */
        p->o.setup_again(p->o.arg, &p->setup, &err) < 0) {
        report(p, NULL, &err);
        return;
    }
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
        sw_timer_start(&p->retry, 0);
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
    event_swarm_end(p->o.events);
    pb_free(p->setup);
    p->setup = NULL;
    if (p->ending)
        return;
    sw_timer_stop(&p->retry);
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
    struct sw_err err;

    if (p->conn == NULL || !sw_rpc_conn_is_up(p->conn) ||
        sw_identity_encode(p->o.identity(p->o.arg), &id, &err) < 0)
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
    if (page_setup(&p->page, &o->page, err) < 0 ||
        sw_timer_init(&p->retry, o->loop, attempt, p, err) < 0) {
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
    sw_timer_fini(&p->retry);
    pb_free(p->setup);
    p->setup = NULL;
    if (p->spawned && !uv_is_closing((uv_handle_t *)&p->process))
        uv_close((uv_handle_t *)&p->process, NULL);
}

void manager_process_free(struct manager_process *p)
{
    if (p != NULL)
        pb_free(p->page);
    sw_free(p);
}
