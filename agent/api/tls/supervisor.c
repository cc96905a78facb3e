/* SPDX-License-Identifier: Apache-2.0
 * supervisor.c - start swarm-tls, and replace it when its certificate files change.
 *
 *   next --reports ready--> serving --a newer one is ready--> retired --last connection--> exited
 *     \---invalid files---> exited (the serving process continues)
 *
 * All processes share the listening sockets, so no connection is refused during a replacement. */
#include "agent/api/tls/supervisor.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/api/tls/expiry.h"
#include "agent/api/tls/protocol.h"
#include "common/base/alloc.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/helper.h"
#include "common/io/timer.h"
#include "common/io/unixsock.h"
#include "common/log/log.h"

#define START_MS 15000 /* to read the files on a busy machine */
#define FILES    4
#define CHECK_MS 30000 /* between checks for changed files */

static const struct sw_restart_policy policy = { .first_ms = 200,
                                                 .longest_ms = 30000,
                                                 .stable_ms = 60000 };
static_assert(TLS_FIRST_FD == 3 && TLS_SOCKETS_MAX <= SW_HELPER_FDS_MAX, "see sw_helper_spawn()");

struct run { /* one swarm-tls process; freed when its poll handle has closed */
    struct tls_supervisor *d;
    struct sw_list link; /* in tls_supervisor.runs */
    struct sw_helper *process;
    uv_poll_t control;
    int socket; /* the other end is its standard input */
    uint64_t since_ms;
    struct tls_validity validity[TLS_CERT_FILES];
};

struct stamp {
    struct timespec changed;
    ino_t inode;
    off_t size;
};

struct tls_supervisor {
    struct tls_supervisor_options o;
    char *program;
    int sockets[TLS_SOCKETS_MAX];
    size_t n_sockets;
    struct sw_list runs; /* all processes, including retired ones */
    struct run *serving;
    struct run *next;
    struct stamp stamps[FILES]; /* of the files that the newest process loaded */
    struct sw_timer check;
    struct sw_restart restart;
};

/* ---- the files ------------------------------------------------------------------------------- */

static void take_stamps(const struct tls_supervisor *d, struct stamp out[FILES])
{
    const char *const paths[FILES] = { d->o.ca, d->o.cert, d->o.key, d->o.read_only_ca };

    memset(out, 0, FILES * sizeof(*out));
    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++) {
        struct stat st;

        if (paths[i] != NULL && stat(paths[i], &st) == 0) {
            out[i].changed = st.st_mtim;
            out[i].inode = st.st_ino;
            out[i].size = st.st_size;
        }
    }
}

/* ---- one process ----------------------------------------------------------------------------- */

static void on_run_closed(uv_handle_t *h)
{
    sw_free(h->data);
}

/* A process that still runs exits when it sees the end of its standard input. */
static void run_free(struct run *r)
{
    sw_list_del(&r->link);
    sw_helper_detach(r->process);
    uv_close((uv_handle_t *)&r->control, on_run_closed);
    sw_close_ptr(&r->socket);
}

static void on_process_exit(void *arg, int64_t status, int sig)
{
    struct run *r = arg;
    struct tls_supervisor *d = r->d;

    if (d->serving == r) {
        log_warn("swarm-tls ended status=%lld signal=%d", (long long)status, sig);
        d->serving = NULL;
        (void)sw_restart_later(&d->restart);
    } else if (d->next == r) {
        d->next = NULL;
        if (d->serving == NULL)
            (void)sw_restart_later(&d->restart);
        else
            log_error("reload failed: tcp:// addresses keep using the previous certificate");
    }
    run_free(r);
}

/* @text follows the message type. */
static void on_ready(struct run *r, const char *text)
{
    const struct iovec retire = { (char[]){ TLS_RETIRE }, 1 };
    struct tls_supervisor *d = r->d;

    if (d->next != r)
        return;
    for (size_t i = 0; i < TLS_CERT_FILES; i++) {
        (void)sw_int_scan(&text, 10, &r->validity[i].not_before_s);
        (void)sw_int_scan(&text, 10, &r->validity[i].not_after_s);
    }
    if (d->serving != NULL)
        (void)sw_unix_send(d->serving->socket, &retire, 1, NULL, 0);
    d->next = NULL;
    d->serving = r;
    sw_restart_started(&d->restart);
    sw_timer_stop(&d->restart.timer); /* the previous process may have exited meanwhile */
    log_info("swarm-tls serves tcp:// addresses pid=%d", sw_helper_pid(r->process));
}

/* @text is the whole message, and is modified. */
static void pass_client(const struct tls_supervisor *d, int fd, char *text)
{
    char *space = strchr(text, ' ');
    const struct tls_client client = { .address = text + 1,
                                       .name = space != NULL ? space + 1 : "",
                                       .read_only = text[0] != TLS_CLIENT };

    if (space != NULL)
        *space = '\0';
    d->o.on_client(d->o.arg, fd, &client);
}

/* Return: 1 if a message was handled; 0 if there is none; SW_E_INVALID if the process could not
 * load its files. */
static int take_message(struct run *r, struct sw_err *err)
{
    char text[TLS_TEXT_MAX + 1];
    int fds[SW_UNIX_FDS_MAX];
    size_t n_fds = 0;
    ssize_t n = sw_unix_recv(r->socket, text, TLS_TEXT_MAX, fds, &n_fds);

    if (n <= 0) {
        if (n == 0 || (n != -EAGAIN && n != -EMFILE))
            uv_poll_stop(&r->control); /* on_process_exit() handles the exit */
        return 0;
    }
    text[n] = '\0';
    if ((text[0] == TLS_CLIENT || text[0] == TLS_READ_ONLY_CLIENT) && n_fds == 1) {
        pass_client(r->d, fds[0], text);
        return 1;
    }
    for (size_t i = 0; i < n_fds; i++)
        (void)close(fds[i]);
    if (text[0] == TLS_READY)
        on_ready(r, text + 1);
    return text[0] == TLS_FAILED ? sw_err_set(err, SW_E_INVALID, "%s", text + 1) : 1;
}

static void on_control(uv_poll_t *p, int status, int events)
{
    struct sw_err err;
    int left = 64; /* do not starve the rest of the loop */
    int r = 1;

    (void)status;
    (void)events;
    while (r > 0 && left-- > 0)
        r = take_message(p->data, &err);
    if (r < 0)
        log_error("%s", err.msg);
}

static int spawn(struct run *r, int theirs, struct sw_err *err)
{
    const struct tls_supervisor *d = r->d;
    char count[16];
    const char *read_only = d->o.read_only_ca != NULL ? "--tlscacert-read-only" : NULL;
    const char *argv[] = { d->program,        "--sockets",   count,          "--tlscacert",
                           d->o.ca,           "--tlscert",   d->o.cert,      "--tlskey",
                           d->o.key,          "--log-level", d->o.log_level, read_only,
                           d->o.read_only_ca, NULL };
    const char *journal = getenv("JOURNAL_STREAM"); /* selects the format of log lines */
    SW_CLEANUP(sw_free_ptr) char *stream = sw_asprintf("JOURNAL_STREAM=%s", journal ? journal : "");
    const char *env[] = { stream, NULL };
    const struct sw_helper_options o = { .loop = d->o.loop,
                                         .argv = argv,
                                         .env = env,
                                         .stdin_fd = theirs,
                                         .fds = d->sockets,
                                         .n_fds = d->n_sockets,
                                         .on_exit = on_process_exit,
                                         .arg = r };

    (void)snprintf(count, sizeof(count), "%zu", d->n_sockets);
    return sw_helper_spawn(&r->process, &o, err);
}

static int start(struct tls_supervisor *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct run *allocated = sw_calloc(1, sizeof(*allocated));
    SW_CLEANUP(sw_close_ptr) int theirs = -1;
    struct run *r;
    int ends[2];
    int rc;

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return sw_err_errno(err, errno, "start swarm-tls");
    theirs = ends[1];
    rc = uv_poll_init(d->o.loop, &allocated->control, ends[0]);
    if (rc < 0) {
        (void)close(ends[0]);
        return sw_err_set(err, rc, "start swarm-tls: %s", uv_strerror(rc));
    }
    r = sw_steal(allocated);
    r->d = d;
    r->socket = ends[0];
    r->since_ms = uv_now(d->o.loop);
    r->control.data = r;
    sw_list_push_back(&d->runs, &r->link);
    take_stamps(d, d->stamps);
    rc = spawn(r, theirs, err);
    if (rc < 0) {
        run_free(r);
        return rc;
    }
    (void)uv_poll_start(&r->control, UV_READABLE, on_control);
    uv_unref((uv_handle_t *)&r->control);
    d->next = r;
    return 0;
}

void tls_supervisor_renew(struct tls_supervisor *d)
{
    struct sw_err err;

    if (d->next != NULL)
        return; /* on_check() notices any change that this process has missed */
    sw_timer_stop(&d->restart.timer);
    if (start(d, &err) == 0)
        return;
    log_error("%s", err.msg);
    if (d->serving == NULL)
        (void)sw_restart_later(&d->restart);
}

struct tls_validity tls_supervisor_validity(const struct tls_supervisor *d, enum tls_cert_file file)
{
    return d != NULL && d->serving != NULL ? d->serving->validity[file]
                                           : (struct tls_validity){ 0 };
}

static void on_restart(void *arg)
{
    tls_supervisor_renew(arg);
}

static void on_check(void *arg)
{
    struct tls_supervisor *d = arg;
    struct stamp now[FILES];

    /* A process that hangs while it loads its files would block all later reloads. */
    if (d->next != NULL && uv_now(d->o.loop) - d->next->since_ms > START_MS) {
        sw_helper_kill(d->next->process, SIGKILL);
        memset(d->stamps, 0, sizeof(d->stamps)); /* retry at the next check */
    }
    take_stamps(d, now);
    if (d->serving != NULL && memcmp(now, d->stamps, sizeof(now)) != 0)
        tls_supervisor_renew(d);
    if (d->serving != NULL)
        tls_expiry_check(d->serving->validity, sw_now_ns() / SW_NS_PER_S);
    sw_timer_start(&d->check, CHECK_MS);
}

/* ---- start and stop -------------------------------------------------------------------------- */

/* Wait for the first process, so that swarmd fails to start if the files are invalid. */
static int await_first(struct tls_supervisor *d, struct sw_err *err)
{
    struct run *r = d->next;
    struct pollfd p = { .fd = r->socket, .events = POLLIN };
    int rc = 1;

    while (rc == 1 && d->serving == NULL) {
        rc = poll(&p, 1, START_MS);
        if (rc < 0 && errno == EINTR)
            rc = 1;
        else if (rc == 1)
            rc = take_message(r, err);
    }
    if (d->serving != NULL)
        return 0;
    return rc < 0 ? rc : sw_err_set(err, SW_E_UNAVAILABLE, "%s does not answer", d->program);
}

int tls_supervisor_start(struct tls_supervisor **out, const struct tls_supervisor_options *o,
                         const int *sockets, size_t n, struct sw_err *err)
{
    struct tls_supervisor *d = sw_calloc(1, sizeof(*d));
    int r;

    assert(n > 0 && n <= TLS_SOCKETS_MAX);
    d->o = *o;
    memcpy(d->sockets, sockets, n * sizeof(*sockets));
    d->n_sockets = n;
    sw_list_init(&d->runs);
    d->program = sw_strdup(o->program);
    sw_timer_init(&d->check, o->loop, on_check, d);
    sw_restart_init(&d->restart, o->loop, &policy, on_restart, d);
    r = start(d, err);
    if (r == 0)
        r = await_first(d, err);
    if (r < 0) {
        tls_supervisor_stop(d);
        return r;
    }
    sw_timer_start(&d->check, CHECK_MS);
    sw_timer_unref(&d->check);
    *out = d;
    return 0;
}

int tls_supervisor_pid(const struct tls_supervisor *d)
{
    return d != NULL && d->serving != NULL ? sw_helper_pid(d->serving->process) : 0;
}

void tls_supervisor_stop(struct tls_supervisor *d)
{
    if (d == NULL)
        return;
    sw_list_each_safe(i, &d->runs) run_free(sw_list_entry(i, struct run, link));
    for (size_t i = 0; i < d->n_sockets; i++)
        (void)close(d->sockets[i]);
    sw_timer_fini(&d->check);
    sw_timer_fini(&d->restart.timer);
    sw_free(d->program);
    sw_free(d);
}
