/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/manager_process.h"

#include <errno.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/base/event/swarm.h"
#include "agent/cluster/member/files.h"
#include "agent/cluster/member/left/kept_state.h"
#include "common/base/alloc.h"
#include "common/base/process.h"
#include "common/base/time.h"
#include "common/crypto/token.h"
#include "common/io/exe.h"
#include "common/io/file.h"
#include "common/io/helper.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/rpc/rpc.h"
#include "common/rules/node/manager_removed.h"
#include "proto/pb.h"

#define TRY_MS   50
#define TRIES    120 /* the control socket must answer within 6 s */
#define SETUP_MS 30000
#define LEAVE_MS 10000 /* time for an outdated process to transfer leadership and exit */
#define GONE_MS  20    /* poll interval for the exit of a process that is not our child */

/* How long a demoted node may take to get its worker certificate. Without one, the manager is
 * started again, because the node may have been promoted again. */
#define DEMOTION_MS 10000

struct manager_unlock {
    bool locked;                      /* according to the last status of the process */
    bool pass_on;                     /* send @key to the next process that reports being locked */
    uint8_t key[SW_UNLOCK_KEY_BYTES]; /* entered by the user, or reported by the process */
};

struct manager_process {
    struct manager_process_options o;
    bool wanted;
    struct sw_helper *child; /* NULL if there is no process, or an earlier swarmd started it */
    int64_t spawned_ns;      /* monotonic */
    int started_pid;         /* as last passed to on_started() */
    int exit_pidfd;          /* pidfd of a signalled process whose exit is awaited; < 0: none */
    bool leaving;            /* that process is outdated and transfers leadership before it exits */
    bool replaced;           /* it was killed, but its state is kept for the next process */
    bool ending;             /* it was killed, and its state is removed when it has exited */
    bool keeps_state;        /* unless this is set */
    uint64_t leaving_since_ms; /* loop time */
    struct sw_rpc_conn *conn;
    struct sw_rpc_method methods[3]; /* what the manager may call on @conn */
    struct sw_restart retry;
    unsigned tries;
    bool running;          /* the setup has completed */
    bool was_running;      /* it had, but the control socket has closed since */
    bool unanswered;       /* the setup or unlock was not confirmed: query the status again */
    struct sw_err trouble; /* why the last start failed */
    Swarm__V1__ManagerSetup *setup;
    Swarm__V1__VisualizerSetup *visualizer;
    manager_process_done *done;
    void (*stopped)(void *arg);
    struct manager_unlock unlock;
};

static const struct sw_restart_policy policy = { .first_ms = 500,
                                                 .longest_ms = 8000,
                                                 .stable_ms = 3000 };

static void attempt(void *arg);

/* ---- the unlock key -------------------------------------------------------------------------- */

/* A manager that crashed or was killed restarts locked. When swarmd replaces it on purpose (for an
 * upgrade, a new address or --force-new-cluster), swarmd passes the key on to the new process. */

#define UNLOCK_MS 5000

static void query_status(struct manager_process *p)
{
    p->unanswered = true;
    sw_timer_start(&p->retry.timer, 0);
}

static void manager_unlock_on_status(struct manager_process *p,
                                     const Swarm__V1__ManagerLocalStatus *st)
{
    /* A replacement that is about to receive the key is not reported as locked. */
    p->unlock.locked = st->locked && (p->unlock.locked || !p->unlock.pass_on);
    if (st->locked)
        return;
    p->unlock.pass_on = false;
    if (st->unlock_key.len == sizeof(p->unlock.key))
        memcpy(p->unlock.key, st->unlock_key.data, sizeof(p->unlock.key));
    p->o.on_open(p->o.arg, st);
}

/* The manager pushes its status when autolock or the unlock key changes. */
static void on_news(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct manager_process *p = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    sw_rpc_reply_msg(s, &empty.base);
    manager_unlock_on_status(p, st);
}

static void on_unlock_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct manager_process *p = arg;

    (void)bytes;
    (void)len;
    if (!p->wanted)
        return;
    query_status(p);
    if (err != NULL)
        p->o.on_key_refused(p->o.arg, err);
}

/* Sends the pending key to a locked process, and then queries its status. Return: false if there is
 * no key to send. */
static bool manager_unlock_try(struct manager_process *p)
{
    Swarm__V1__UnlockKey msg = SWARM__V1__UNLOCK_KEY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_UNLOCK,
                                .deadline_ms = UNLOCK_MS,
                                .msg = &msg.base,
                                .done = on_unlock_reply,
                                .arg = p };
    struct sw_err err;

    if (!p->unlock.pass_on)
        return false;
    p->unlock.pass_on = false;
    msg.key = (ProtobufCBinaryData){ sizeof(p->unlock.key), p->unlock.key };
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        on_unlock_reply(NULL, 0, &err, p);
    return true;
}

void manager_process_unlock(struct manager_process *p, const uint8_t key[SW_UNLOCK_KEY_BYTES])
{
    memcpy(p->unlock.key, key, sizeof(p->unlock.key));
    p->unlock.pass_on = true;
    if (p->unlock.locked) /* otherwise the key is sent after the first status */
        query_status(p);
}

bool manager_process_is_locked(const struct manager_process *p)
{
    return p->wanted && p->unlock.locked;
}

static void respawn(struct manager_process *p)
{
    p->tries = 0;
    (void)sw_restart_later(&p->retry);
}

static void set_trouble(struct manager_process *p, const struct sw_err *err)
{
    if (strcmp(err->msg, p->trouble.msg) != 0) /* log a repeated error only once */
        log_error("the manager of this node is not running: %s", err->msg);
    p->trouble = *err;
}

/* Complete a start: call done(), or schedule a retry if the start failed and nobody waits for
 * it. */
static void report(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st,
                   const struct sw_err *err)
{
    manager_process_done *done = p->done;

    p->done = NULL;
    pb_free(p->setup);
    p->setup = NULL;
    sw_timer_stop(&p->retry.timer);
    if (done == NULL && err->code != 0) {
        set_trouble(p, err);
        if (p->wanted)
            respawn(p);
        return;
    }
    p->trouble = *err;
    if (p->running) /* the certificate may have been renewed since the setup was built */
        manager_process_set_identity(p);
    if (done != NULL)
        done(p->o.arg, st, err);
}

/* ---- the process ----------------------------------------------------------------------------- */

/* A manager allocates and frees small objects by the thousand, and glibc's per-thread cache keeps only
 * seven of each size. A process cannot change that once it runs. The cache takes at most 2 MiB
 * in each thread, and fills slowly in those that rarely free a block. */
#define TUNABLES "GLIBC_TUNABLES=glibc.malloc.tcache_count=1000:glibc.malloc.tcache_max=232"

static void manager_paths(const struct manager_process *p, char dir[512], char run[512])
{
    (void)snprintf(dir, 512, "%s/manager", p->o.state_dir);
    (void)snprintf(run, 512, "%s/manager", p->o.run_dir);
}

/* Create the manager's directories, owned by the user that it runs as. */
static int prepare_dirs(const struct manager_process *p, struct sw_helper_options *o,
                        struct sw_err *err)
{
    const struct passwd *pw;
    char dir[512];
    char run[512];
    int r;

    manager_paths(p, dir, run);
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
    o->user = pw;
    /* On a read-only file system the manager is started nevertheless, because it sends the alert. */
    if ((chown(dir, pw->pw_uid, pw->pw_gid) < 0 && errno != EROFS) ||
        chown(run, pw->pw_uid, pw->pw_gid) < 0)
        return sw_err_errno(err, errno, "chown %s", dir);
    return 0;
}

/* Return: this process's environment with TUNABLES, unless it sets GLIBC_TUNABLES itself. Only the
 * array is returned; release it with sw_free(). */
static const char **environment(void)
{
    const char **env;
    size_t n = 0;

    while (environ[n] != NULL)
        n++;
    env = sw_calloc(n + 2, sizeof(*env));
    memcpy(env, environ, n * sizeof(*env));
    if (getenv("GLIBC_TUNABLES") == NULL)
        env[n] = TUNABLES;
    return env;
}

/* Return: 0; SW_E_INVALID if the configured user does not exist; -errno. */
static int manager_spawn(struct manager_process *p,
                         void (*on_exit)(void *arg, int64_t status, int signo), struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) const char **env = environment();
    char program[512];
    char dir[512];
    char run[512];
    const char *argv[] = { program,       "--state-dir",  dir, "--run-dir", run,
                           "--log-level", p->o.log_level, NULL };
    struct sw_helper_options o = { .loop = p->o.loop,
                                   .argv = argv,
                                   .env = env,
                                   .stdin_fd = -1,
                                   .no_new_privs = true,
                                   .on_exit = on_exit,
                                   .arg = p };

    manager_paths(p, dir, run);
    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    if (prepare_dirs(p, &o, err) < 0 || sw_helper_spawn(&p->child, &o, err) < 0)
        return err->code;
    sw_restart_started(&p->retry);
    log_info("manager process started pid=%d", sw_helper_pid(p->child));
    p->started_pid = 0;
    return 0;
}

static char *removed_file(const struct manager_process *p)
{
    return sw_asprintf("%s/manager/" SW_MANAGER_REMOVED_FILE, p->o.run_dir);
}

static bool has_removed_file(const struct manager_process *p)
{
    SW_CLEANUP(sw_free_ptr) char *path = removed_file(p);

    return access(path, F_OK) == 0;
}

/* Return: true if it existed. */
static bool delete_removed_file(const struct manager_process *p)
{
    SW_CLEANUP(sw_free_ptr) char *path = removed_file(p);

    return unlink(path) == 0;
}

/* Signal the current process, if any, and watch for its exit. A process that is not our child is
 * signalled through a pidfd, because the pid that its socket reports may have been reused. */
static void signal_process(struct manager_process *p, int signal)
{
    if (p->exit_pidfd < 0 && p->conn != NULL && sw_rpc_conn_is_up(p->conn))
        p->exit_pidfd = sw_rpc_conn_open_peer(p->conn);
    if (p->exit_pidfd >= 0)
        (void)sw_process_signal(p->exit_pidfd, signal);
    if (p->child != NULL && (p->exit_pidfd < 0 || signal == SIGKILL))
        sw_helper_kill(p->child, signal);
}

static void clear_exiting(struct manager_process *p)
{
    sw_close_ptr(&p->exit_pidfd);
    p->leaving = p->replaced = false;
}

/* The process has exited and writes nothing more, so its state can be removed. */
static void ended(struct manager_process *p)
{
    void (*stopped)(void *arg) = p->stopped;
    char dir[512];
    char run[512];

    p->ending = false;
    clear_exiting(p);
    p->stopped = NULL;
    manager_paths(p, dir, run);
    if (!p->keeps_state) {
        (void)member_remove_tree(dir);
        kept_state_delete_in_place(p->o.state_dir);
    }
    p->keeps_state = false;
    (void)delete_removed_file(p);
    if (p->wanted)
        sw_timer_start(&p->retry.timer, 0);
    if (stopped != NULL)
        stopped(p->o.arg);
}

static void on_unexpected_exit(struct manager_process *p, int64_t status, int signal)
{
    bool removed = has_removed_file(p);
    bool had_started = p->running || p->was_running || removed;
    struct sw_err err;

    if (!removed)
        log_warn("manager process ended status=%lld signal=%d", (long long)status, signal);
    p->running = false;
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    (void)sw_err_set(&err, SW_E_INTERNAL,
                     "the manager process ended while it was starting "
                     "(status %lld, signal %d); see its log",
                     (long long)status, signal);
    if (p->done != NULL) {
        p->wanted = false;
        report(p, NULL, &err);
    } else if (!had_started && !p->unlock.locked &&
               signal != SIGKILL) { /* a SIGKILL is not a failure of the start */
        set_trouble(p, &err);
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

/* Kill the process; ended() follows when it has exited. Return: false if there is no process. */
static bool end_process(struct manager_process *p)
{
    signal_process(p, SIGKILL); /* no clean shutdown is needed: its state is about to be removed */
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    p->ending = p->child != NULL || p->exit_pidfd >= 0;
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
        p->unanswered = true; /* the setup was refused, or timed out for lack of a leader */
        sw_timer_start(&p->retry.timer, TRY_MS);
        return;
    }
    if (err != NULL)
        local = *err;
    else if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) == 0)
        p->running = true;
    if (st != NULL)
        manager_unlock_on_status(p, st);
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

    if (p->setup == NULL && /* open the existing state */
        p->o.setup_again(p->o.arg, &p->setup, &err) < 0) {
        report(p, NULL, &err);
        return;
    }
    setup = *p->setup;
    setup.visualizer = p->visualizer;
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        report(p, NULL, &err);
    else /* the keys in the setup may have been revoked since, and the leader would reject them */
        manager_process_set_identity(p);
}

static void drop_conn(struct manager_process *p, uint64_t again_ms)
{
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    sw_timer_start(&p->retry.timer, again_ms);
}

/* Kill the current process, if any, but keep its state. attempt() waits for the exit. */
static void kill_for_replacement(struct manager_process *p)
{
    signal_process(p, SIGKILL);
    p->replaced = p->child != NULL || p->exit_pidfd >= 0;
    sw_rpc_conn_close(p->conn);
    p->conn = NULL;
    p->running = p->unanswered = false;
    p->unlock.pass_on = true;
}

/* Signal the process to exit. Its successor gets the same state and the unlock key. */
static void restart_process(struct manager_process *p, int signal)
{
    p->unlock.pass_on = true;
    signal_process(p, signal);
}

void manager_process_check_address(struct manager_process *p)
{
    if (p->running && p->conn != NULL)
        drop_conn(p, TRY_MS); /* handle_status() compares the addresses after reconnecting */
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
    pb_free(sw_steal(p->setup)); /* the certificate in it may be outdated by the unlock */
    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "%s", SW_LOCKED_TEXT);
    if (p->done != NULL)
        report(p, NULL, &err);
}

/* Return: why the process must be replaced, or NULL. */
static const char *why_outdated(const struct manager_process *p,
                                const Swarm__V1__ManagerLocalStatus *st)
{
    char program[512];

    (void)snprintf(program, sizeof(program), "%s/swarm-manager", p->o.libexec_dir);
    if (sw_exe_is_replaced(sw_rpc_conn_peer(p->conn)->pid, program))
        return "runs an earlier version";
    if (p->child == NULL && sw_exe_has_deleted_library(sw_rpc_conn_peer(p->conn)->pid))
        return "uses a library that was updated";
    if (p->child != NULL) /* it has our options */
        return NULL;
    if (strcmp(st->log_level, p->o.log_level) != 0)
        return "has another log-level";
    if (st->running && strcmp(st->visualizer_addr, p->o.visualizer_addr) != 0)
        return "has another visualizer-addr";
    return NULL;
}

/* Decide the next step from the status that the process reported. */
static void handle_status(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st)
{
    const char *outdated = st->running || st->unlock_key.len > 0 ? why_outdated(p, st) : NULL;
    struct sw_err local = { 0 };

    if (st->running && p->setup != NULL &&
        p->setup->mode == SWARM__V1__MANAGER_SETUP__MODE__FORCE_NEW) {
        /* This process was not connected yet when --force-new-cluster was requested. Its state is
         * needed, so it is only replaced. */
        kill_for_replacement(p);
        sw_timer_start(&p->retry.timer, GONE_MS);
    } else if (st->running && p->setup != NULL &&
               p->setup->mode != SWARM__V1__MANAGER_SETUP__MODE__OPEN) {
        if (!end_process(p)) /* left over from an init or join that a crash interrupted */
            sw_timer_start(&p->retry.timer, TRY_MS);
    } else if (outdated != NULL) {
        log_info("replacing the manager process, which %s", outdated);
        p->leaving = true;
        p->leaving_since_ms = uv_now(p->o.loop);
        restart_process(p, SIGTERM); /* it transfers leadership first */
        drop_conn(p, GONE_MS);
    } else if (st->running && strcmp(st->advertise_addr, p->o.address(p->o.arg)) != 0) {
        /* The node's address has changed. The next process announces the new one. */
        restart_process(p, SIGKILL);
        drop_conn(p, TRY_MS);
    } else if (st->running) {
        p->running = true;
        report(p, st, &local);
    } else if (st->failure[0] != '\0') { /* the cause may be temporary: try a new process */
        restart_process(p, SIGKILL);
        sw_rpc_conn_close(p->conn);
        p->conn = NULL;
        (void)sw_err_set(&local, SW_E_UNAVAILABLE, "%s", st->failure);
        set_trouble(p, &local);
        respawn(p);
    } else if (st->locked && opens_state(p->setup)) {
        wait_for_key(p);
    } else {
        set_up(p);
    }
}

static void notify_started(struct manager_process *p)
{
    int pid = sw_rpc_conn_peer(p->conn)->pid; /* 0 if it is in another PID namespace */

    if (pid > 0 && pid != p->started_pid)
        p->o.on_started(p->o.arg, pid);
    p->started_pid = pid;
}

static void on_status(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    struct manager_process *p = arg;
    struct sw_err local;

    if (err != NULL) { /* the process has exited in the meantime */
        local = *err;
        drop_conn(p, TRY_MS);
        if (++p->tries > TRIES)
            report(p, NULL, &local);
    } else if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &local) <
               0) {
        report(p, NULL, &local);
    } else {
        notify_started(p);
        if (opens_state(p->setup)) /* otherwise its keys belong to an earlier swarm */
            manager_unlock_on_status(p, st);
        handle_status(p, st);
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
    if (p->running) { /* it has exited; this is the only notice if it is not our child */
        p->running = false;
        p->was_running = true;
        if (!has_removed_file(p))
            log_warn("manager control socket closed: %s", local.msg);
        if (p->wanted && p->child == NULL)
            respawn(p);
        return;
    }
    if (!p->wanted)
        return;
    if (p->child == NULL) { /* nothing listens on the socket */
        if (delete_removed_file(p) && p->done == NULL) {
            sw_timer_start(&p->retry.timer, DEMOTION_MS);
            return;
        }
        p->was_running = false;
        p->spawned_ns = sw_mono_ns();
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
        .methods = p->methods,
        .n_methods = SW_ARRAY_LEN(p->methods),
        .on_up = on_up,
        .on_down = on_down,
        .arg = p,
    };
    struct sw_err err;

    if ((p->replaced && p->child != NULL) ||
        (p->exit_pidfd >= 0 && !sw_process_has_ended(p->exit_pidfd))) {
        if (p->leaving && uv_now(p->o.loop) - p->leaving_since_ms > LEAVE_MS)
            signal_process(p, SIGKILL);
        sw_timer_start(&p->retry.timer, GONE_MS);
        return;
    }
    clear_exiting(p);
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
    kill_for_replacement(p);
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

void manager_process_end_keeping_state(struct manager_process *p, void (*stopped)(void *arg))
{
    p->keeps_state = true;
    manager_process_end(p, stopped);
}

static void on_identity_taken(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    (void)bytes;
    (void)len;
    (void)arg;
    if (err != NULL)
        log_warn("manager did not accept the new certificate: %s", err->msg);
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
    own = p->o.identity(p->o.arg); /* NULL if the identity could not be unsealed */
    if (own == NULL || sw_identity_encode(own, &id, &err) < 0)
        return;
    m.identity.data = id.data;
    m.identity.len = id.len;
    m.visualizer = p->visualizer;
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        log_warn("manager did not accept the new certificate: %s", err.msg);
    sw_wipe(id.data, id.len);
}

struct sw_rpc_conn *manager_process_conn(const struct manager_process *p)
{
    return p->conn;
}

int64_t manager_process_spawned_ns(const struct manager_process *p)
{
    return p->spawned_ns;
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

    p->o = *o;
    p->exit_pidfd = -1;
    p->methods[0] = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_LOCAL_NEWS,
                                            .name = "local.news",
                                            .allow = SW_RPC_LOCAL,
                                            .on_call = on_news,
                                            .arg = p };
    p->methods[1] = o->webhook_method;
    p->methods[2] = o->acme_method;
    if (visualizer_setup_new(&p->visualizer, &o->visualizer, err) < 0) {
        manager_process_free(p);
        return err->code;
    }
    sw_restart_init(&p->retry, o->loop, &policy, attempt, p);
    *out = p;
    return 0;
}

void manager_process_stop(struct manager_process *p)
{
    p->wanted = false;
    p->done = NULL;
    p->stopped = NULL;
    sw_rpc_conn_close(p->conn); /* this fails any pending call, which starts the timer */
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
    sw_close_ptr(&p->exit_pidfd);
    pb_free(p->visualizer);
    sw_free(p);
}
