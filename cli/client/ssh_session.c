/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_session.h"

#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/mux.h"
#include "cli/client/os.h"
#include "cli/client/ssh.h"
#include "cli/client/ssh_config.h"
#include "cli/client/ssh_masters.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define LOGIN_TIMEOUT_S   300
#define BATCH_TIMEOUT_S   20  /* for an unattended login */
#define JUMP_TIMEOUT_S    15u /* ConnectTimeout includes the login to a jump host */
#define SESSION_TIMEOUT_S 5u  /* on a master that is already logged in */
#define EXIT_WAIT_MS      2000
#define PROXY_LOG_MS      100        /* between two looks at the proxy's messages */
#define TEXT_MAX          (1u << 20) /* bytes before the first response */
#define SSH_FAILED        255        /* ssh's own exit status */
#define STATUS_LINE       "HTTP/1."

/* The standard error of the jump host's ssh or of the ProxyCommand, during a login that creates our own
 * master. It may ask the user to open a URL, so it is printed as it arrives. It is a file because the
 * proxy outlives this process: it would hold our standard error open, and get SIGPIPE from a pipe. */
struct ssh_proxy_log {
    char *path;
    int fd;
};

/* ---- processes ------------------------------------------------------------------------------- */

/* ssh stays in the foreground process group for its prompts, so it would get the SIGINT that the
 * client passes on to a container. As the client of a control master, it installs handlers even for
 * ignored signals, so they are blocked too. The proxy is not stopped by Ctrl-Z, and would take a stopped
 * ssh or ProxyCommand for a silent server. */
static void set_child_signals(void)
{
    struct sigaction hangup;
    sigset_t blocked;

    (void)signal(SIGTERM, SIG_DFL);
    (void)signal(SIGINT, SIG_IGN);
    (void)signal(SIGTSTP, SIG_IGN);
    (void)sigemptyset(&blocked);
    (void)sigaddset(&blocked, SIGINT);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN) /* nohup */
        (void)sigaddset(&blocked, SIGHUP);
    (void)sigprocmask(SIG_SETMASK, &blocked, NULL);
}

static unsigned login_timeout_s(const struct ssh_target *t)
{
    return t->policy.unattended ? BATCH_TIMEOUT_S : LOGIN_TIMEOUT_S;
}

/* ssh does not pass BatchMode on to the ssh for a jump host, which would prompt on the controlling
 * terminal or with ssh-askpass. */
static void prevent_prompts(struct strv *argv)
{
    strv_add(argv, "-oBatchMode=yes");
    (void)setsid();
    (void)setenv("SSH_ASKPASS_REQUIRE", "never", 1);
}

/* @option: may be NULL. It precedes, and so overrides, those of @t. */
static _Noreturn void exec_ssh(const struct ssh_target *t, const char *option, const int stdio[3])
{
    const int errors = t->policy.unattended ? open("/dev/null", O_WRONLY | O_CLOEXEC) : stdio[2];
    struct strv argv = { 0 };
    struct sw_err ignored;

    strv_add(&argv, "ssh");
    if (option != NULL)
        strv_add(&argv, option);
    if (t->policy.connect_timeout_s != 0)
        strv_take(&argv, cli_printf("-oConnectTimeout=%u", t->policy.connect_timeout_s));
    if (t->policy.unattended) {
        prevent_prompts(&argv);
        strv_add(&argv, "-a"); /* the user has not asked for this login, so it gets no agent */
    }
    if (t->policy.known_host_only || t->policy.unattended)
        strv_add(&argv, "-oStrictHostKeyChecking=yes");
    for (size_t i = 0; i < t->options.n; i++)
        strv_add(&argv, t->options.v[i]);
    (void)ssh_add_destination(&argv, t->destination, &ignored);
    strv_add(&argv, t->command);
    set_child_signals();
    if (dup2(errors, 2) == 2 && dup2(stdio[1], 1) == 1 && dup2(stdio[0], 0) == 0)
        (void)execvp("ssh", argv.v);
    (void)dprintf(STDERR_FILENO, "ssh: %s\n", strerror(errno));
    _exit(126);
}

/* If that fails, @s has no process and reads as closed. */
static void start_session(const struct ssh_target *t, const char *option, bool collect_errors,
                          struct ssh_session *s)
{
    int pair[2] = { -1, -1 };

    *s = (struct ssh_session){ .errors = collect_errors ? os_temporary_file() : -1 };
    s->pid = os_socketpair(pair) == 0 ? fork() : -1;
    if (s->pid == 0)
        exec_ssh(t, option, (int[]){ pair[1], pair[1], s->errors >= 0 ? s->errors : 2 });
    if (s->pid < 0)
        (void)dprintf(STDERR_FILENO, "ssh: %s\n", strerror(errno));
    sw_close_ptr(&pair[1]);
    s->fd = pair[0];
    (void)fcntl(s->fd, F_SETFL, O_NONBLOCK);
}

int ssh_stop(pid_t pid, int wait_ms)
{
    for (int ms = 0, status; pid > 0; ms++) {
        pid_t ended = waitpid(pid, &status, WNOHANG);

        if (ended > 0 && ms <= wait_ms && WIFEXITED(status))
            return WEXITSTATUS(status);
        if (ended != 0 || ms > wait_ms + 2 * EXIT_WAIT_MS)
            break;
        /* SIGTERM lets ssh restore the terminal if it is asking for a password. */
        if (ms == wait_ms || ms == wait_ms + EXIT_WAIT_MS)
            (void)kill(pid, ms == wait_ms ? SIGTERM : SIGKILL);
        (void)usleep(1000);
    }
    return SSH_NO_STATUS;
}

static int stop_session(struct ssh_session *s, int wait_ms)
{
    int status;

    (void)shutdown(s->fd, SHUT_WR);
    status = ssh_stop(s->pid, wait_ms);
    sw_close_ptr(&s->fd);
    s->pid = 0;
    return status;
}

static void print_errors(struct ssh_session *s)
{
    char text[4096];
    ssize_t n = s->errors >= 0 ? pread(s->errors, text, sizeof(text), 0) : 0;

    if (n > 0)
        (void)dprintf(STDERR_FILENO, "%.*s", (int)n, text);
    sw_close_ptr(&s->errors);
}

int ssh_session_end(struct ssh_session *s, int wait_ms)
{
    int status = stop_session(s, wait_ms);

    print_errors(s);
    sw_buf_fini(&s->received);
    return status;
}

/* ---- ssh's output ---------------------------------------------------------------------------- */

static bool is_cancelled(const struct ssh_target *t)
{
    return poll(&(struct pollfd){ .fd = t->cancel_fd, .events = POLLIN }, 1, 0) > 0;
}

static void print_proxy_log(const struct ssh_target *t)
{
    char text[16384];
    const ssize_t n = t->proxy_log != nullptr ? read(t->proxy_log->fd, text, sizeof(text)) : 0;

    if (n > 0)
        (void)dprintf(STDERR_FILENO, "%.*s", (int)n, text);
}

/* Appends to @text. Return: false at EOF, at a limit, or if the login is cancelled. */
static bool read_more(const struct ssh_target *t, int fd, int64_t deadline_ns, struct sw_buf *text)
{
    struct pollfd p[] = { { .fd = fd, .events = POLLIN },
                          { .fd = t->cancel_fd, .events = POLLIN } };
    char block[4096];
    int ready = 0;
    ssize_t n;

    while (ready == 0) {
        const int left_ms = (int)((deadline_ns - sw_mono_ns()) / SW_NS_PER_MS);

        if (fd < 0 || left_ms <= 0)
            return false;
        ready = poll(p, SW_ARRAY_LEN(p),
                     t->proxy_log != nullptr ? SW_MIN(left_ms, PROXY_LOG_MS) : left_ms);
        print_proxy_log(t);
    }
    if (ready < 0 || p[1].revents != 0)
        return false;
    n = read(fd, block, sizeof(block));
    if (n > 0)
        sw_buf_add(text, block, (size_t)n);
    return n > 0 && text->len < TEXT_MAX;
}

static const char *find_response(const struct sw_buf *text)
{
    return sw_memmem(sw_buf_str(text), text->len, STATUS_LINE, strlen(STATUS_LINE));
}

/* Runs ssh without input. @logs_in: it may prompt and print. Return: as ssh_stop(). */
static int run_ssh(const struct ssh_target *t, const char *option, bool logs_in,
                   struct sw_buf *output)
{
    /* Match exec may prompt, even without a login. */
    int64_t deadline_ns = sw_mono_ns() + login_timeout_s(t) * SW_NS_PER_S;
    struct ssh_session s;

    start_session(t, option, !logs_in, &s);
    sw_close_ptr(&s.errors);
    (void)shutdown(s.fd, SHUT_WR);
    while (read_more(t, s.fd, deadline_ns, output))
        continue;
    return stop_session(&s, logs_in && is_cancelled(t) ? 0 : EXIT_WAIT_MS);
}

/* ---- the user's configuration ---------------------------------------------------------------- */

/* The timeout and BatchMode are left out, so that logins with and without them share a master. */
static bool read_config(const struct ssh_target *t, struct sw_buf *config)
{
    struct ssh_target same = *t;

    same.policy.connect_timeout_s = 0;
    same.policy.unattended = false;
    return run_ssh(&same, "-G", false, config) == 0;
}

/* With BatchMode, Debian's ssh has a default of 300 seconds. */
static bool has_keepalive(const char *config)
{
    return !ssh_config_has(config, "serveraliveinterval 0\n") &&
           !(ssh_config_has(config, "serveraliveinterval 300\n") &&
             ssh_config_has(config, "batchmode yes\n"));
}

static enum ssh_sharing probe_sharing(const struct ssh_target *t)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s.conf", t->control_path);
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    struct ssh_target probe = *t;

    if (*t->control_path == '\0')
        return SSH_SHARING_CONFIGURED;
    ssh_config_write_probe(path);
    probe.options = (struct strv){ 0 };
    strv_take(&probe.options, cli_printf("-F%s", path));
    (void)read_config(&probe, &config);
    (void)unlink(path);
    strv_fini(&probe.options);
    return ssh_config_sharing(sw_buf_str(&config));
}

/* A master would keep forwarded ports and the forwarded agent open after the command. Before OpenSSH
 * 8.4, one started with -N keeps its standard input and error open; SessionType is new in 8.7. */
static bool may_keep_master(const char *config)
{
    return ssh_config_has(config, "sessiontype default\n") &&
           !ssh_config_has(config, "controlpath ") && ssh_config_has(config, "forwardagent no\n") &&
           ssh_config_has(config, "tunnel false\n") && !ssh_config_has(config, "localforward ") &&
           !ssh_config_has(config, "remoteforward ") && !ssh_config_has(config, "dynamicforward ");
}

/* ---- the control master ---------------------------------------------------------------------- */

enum master {
    MASTER_NEW,     /* ssh may have to log in */
    MASTER_KEPT,    /* of an earlier command */
    MASTER_USER,    /* at the user's ControlPath */
    MASTER_ASKING,  /* likewise, but the user has to confirm each session */
    MASTER_PROCESS, /* of ssh_masters.h */
};

static void reset_options(struct ssh_target *t)
{
    strv_fini(&t->options);
    strv_add(&t->options, "-oRemoteCommand=none");
}

/* Selects @t->master, or a new one if that is NULL and the user allows one. */
static void use_own_master(struct ssh_target *t)
{
    if (t->master == NULL && t->link != NULL)
        t->master = ssh_persist_new_socket(t->link);
    else if (t->master == NULL && *t->control_path != '\0' && !t->forbids_master)
        t->master = cli_printf("%s.socket", t->control_path);
    reset_options(t);
    text_split("-oControlMaster=auto -oControlPersist=" SSH_PERSIST_S " -x", ' ', &t->options);
    strv_take(&t->options, cli_printf("-oControlPath=%s", t->master != NULL ? t->master : "none"));
    if (!t->has_keepalive)
        text_split("-oServerAliveInterval=15 -oServerAliveCountMax=4", ' ', &t->options);
    if (t->master != NULL && symlink(t->master, t->control_path) < 0)
        return; /* it exists already, or installation steps will log in themselves */
}

/* @request: the option that stops the master, unless it is kept */
static void leave_master(struct ssh_target *t, const char *request)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;

    if (t->master != NULL && !t->is_kept && access(t->master, F_OK) == 0) {
        use_own_master(t);
        strv_add(&t->options, "-F/dev/null");
        (void)run_ssh(t, request, false, &unused);
        (void)unlink(t->master);
    }
    (void)unlink(t->control_path);
    sw_free(sw_steal(t->master));
    t->is_kept = false;
}

void ssh_retire_master(struct ssh_target *t)
{
    if (t->is_kept)
        ssh_persist_remove(t->link, t->master);
    leave_master(t, "-Ostop");
}

void ssh_log_out(struct ssh_target *t)
{
    leave_master(t, "-Oexit");
    sw_free(sw_steal(t->link));
    sw_free(sw_steal(t->config));
    strv_fini(&t->options);
}

static enum master choose_own_master(struct ssh_target *t, const char *config)
{
    if (t->master == NULL) {
        const enum ssh_sharing sharing = probe_sharing(t);

        t->forbids_master = sharing == SSH_SHARING_FORBIDDEN;
        sw_free(t->link);
        t->link = sharing == SSH_SHARING_UNSET && may_keep_master(config)
                      ? ssh_persist_link(config, t->command)
                      : NULL;
        t->master = t->link != NULL ? ssh_persist_find(t->link) : NULL;
        t->is_kept = t->master != NULL;
    }
    use_own_master(t);
    return t->is_kept ? MASTER_KEPT : MASTER_NEW;
}

/* With a stale socket, ssh logs in, and the user may need longer for that than a session does. */
static bool is_running(const struct ssh_target *t, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;

    return access(path, F_OK) == 0 && run_ssh(t, "-Ocheck", false, &unused) == 0;
}

/* Sets @t->options. */
static enum master choose_master(struct ssh_target *t)
{
    const char *ours = ssh_masters_find(t->destination);
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *config;

    if (t->is_kept) /* it may have been retired since */
        leave_master(t, NULL);
    reset_options(t);
    if (!read_config(t, &output)) { /* not OpenSSH, or older than 7.6 */
        strv_fini(&t->options);
        return MASTER_NEW;
    }
    sw_free(t->config);
    config = t->config = cli_take(&output);
    t->has_keepalive = has_keepalive(config);
    if (t->policy.connect_timeout_s != 0 &&
        (ssh_config_has(config, "proxyjump ") || ssh_config_has(config, "proxycommand ")))
        t->policy.connect_timeout_s = SW_MAX(t->policy.connect_timeout_s, JUMP_TIMEOUT_S);
    if (ours != NULL) {
        text_split("-oControlMaster=no -oClearAllForwardings=yes -x -S", ' ', &t->options);
        strv_add(&t->options, ours);
        return MASTER_PROCESS;
    }
    path = ssh_config_value(config, "controlpath");
    if (path != NULL && is_running(t, path))
        return ssh_config_has(config, "controlmaster ask\n") ||
                       ssh_config_has(config, "controlmaster autoask\n")
                   ? MASTER_ASKING
                   : MASTER_USER;
    if (path == NULL || ssh_config_has(config, "controlmaster false\n") ||
        ssh_config_has(config, "controlpersist no\n"))
        return choose_own_master(t, config);
    return MASTER_NEW;
}

/* If the next login creates our own master through a proxy, sets @t->proxy_log and adds an option. */
static void open_proxy_log(struct ssh_target *t)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s.log", t->control_path);
    SW_CLEANUP(sw_free_ptr) char *option = nullptr;
    int fd;

    assert(t->proxy_log == nullptr);
    if (t->master == nullptr || t->policy.unattended)
        return;
    option = ssh_config_logged_proxy(t->config, path);
    fd = option != nullptr ? open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0600) : -1;
    if (fd < 0)
        return;
    strv_take(&t->options, sw_steal(option));
    t->proxy_log = cli_alloc(sizeof(*t->proxy_log));
    *t->proxy_log = (struct ssh_proxy_log){ sw_steal(path), fd };
}

static void close_proxy_log(struct ssh_target *t)
{
    if (t->proxy_log == nullptr)
        return;
    print_proxy_log(t);
    strv_remove(&t->options, t->options.n - 1);
    (void)close(t->proxy_log->fd);
    (void)unlink(t->proxy_log->path);
    sw_free(t->proxy_log->path);
    sw_free(sw_steal(t->proxy_log));
}

/* A master holds the standard error of a session until the server has confirmed its end, and a pipe
 * would stay open for that long. So only the login gets ours, for its banners and instructions. */
static bool start_kept_master(const struct ssh_target *t, int *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;

    if (access(t->master, F_OK) == 0)
        return true;
    *status = run_ssh(t, "-N", true, &unused);
    return !is_cancelled(t) && (*status == 0 || access(t->master, F_OK) == 0);
}

/* ---- login ----------------------------------------------------------------------------------- */

/* Such as "Please login as the user ubuntu", from a forced command. */
static void print_remote_text(struct sw_buf *text)
{
    while (text->len > 0 && isspace(text->data[text->len - 1]))
        text->len--;
    for (size_t i = 0; i < text->len; i++)
        if (!isprint(text->data[i]) && text->data[i] != '\n')
            text->data[i] = ' ';
    if (text->len > 0)
        (void)dprintf(STDERR_FILENO, "%.*s\n", (int)SW_MIN(text->len, 1024u), sw_buf_str(text));
}

/* Return: the length of the request that waits in @fd, if that can safely be repeated; otherwise 0. */
static size_t peek_read_request(int fd, char *out, size_t size)
{
    const ssize_t n = recv(fd, out, size - 1, MSG_PEEK | MSG_DONTWAIT);
    const char *end;

    out[SW_MAX(n, 0)] = '\0';
    end = strstr(out, "\r\n\r\n");
    return end != NULL && (text_prefix(out, "GET ") || text_prefix(out, "HEAD "))
               ? (size_t)(end - out) + 4
               : 0;
}

/* @first: a connection whose request is sent with the offer, which saves a round trip; or -1 */
static enum ssh_login negotiate(struct ssh_target *t, int first, struct ssh_session *s,
                                int64_t deadline_ns, struct sw_buf *text)
{
    char request[1024];

    s->sent = peek_read_request(first, request, sizeof(request));
    sw_buf_clear(text);
    mux_request(text, request, s->sent);
    (void)send(s->fd, text->data, text->len, MSG_NOSIGNAL);
    sw_buf_clear(text);
    while (read_more(t, s->fd, deadline_ns, text)) {
        const char *response = find_response(text);

        if (response == NULL || strstr(response, "\r\n\r\n") == NULL)
            continue;
        t->prints_text = response != sw_buf_str(text);
        if (!text_prefix(response, MUX_RESPONSE))
            return SSH_LOGIN_PLAIN;
        s->account =
            ssh_persist_parse_account(sw_buf_str(text), (size_t)(response - sw_buf_str(text)));
        if (t->is_kept && !ssh_persist_is_current(t->link, t->master, &s->account))
            break;
        if (s->sent > 0 && recv(first, request, s->sent, 0) < 0)
            break;
        sw_buf_consume(text, (size_t)(response - sw_buf_str(text)) + strlen(MUX_RESPONSE));
        sw_buf_add(&s->received, sw_buf_str(text), text->len);
        return SSH_LOGIN_MUX;
    }
    return SSH_LOGIN_FAILED;
}

/* ConnectTimeout does not apply to a running master, whose server may be gone. */
static unsigned session_timeout_s(const struct ssh_target *t, enum master master)
{
    const unsigned policy_s = t->policy.connect_timeout_s;

    if (master == MASTER_NEW)
        return login_timeout_s(t);
    if (policy_s != 0)
        return master == MASTER_KEPT ? SW_MIN(policy_s, SESSION_TIMEOUT_S) : policy_s;
    return master == MASTER_KEPT || master == MASTER_USER ? SESSION_TIMEOUT_S : LOGIN_TIMEOUT_S;
}

enum ssh_login ssh_log_in(struct ssh_target *t, int first, struct ssh_session *out, int *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    enum ssh_login result;

    for (enum master master = choose_master(t);; master = MASTER_NEW) {
        const int64_t deadline_ns = sw_mono_ns() + session_timeout_s(t, master) * SW_NS_PER_S;
        const bool keeps = master == MASTER_NEW && t->master != NULL && t->link != NULL;
        /* Docker's "dial-stdio" would pass frames on to the daemon. */
        const bool expects_mux = master == MASTER_KEPT || text_prefix(t->command, "swarm ");
        bool silent;

        if (master == MASTER_NEW)
            open_proxy_log(t);
        if (keeps && !start_kept_master(t, status)) {
            close_proxy_log(t);
            return SSH_LOGIN_FAILED;
        }
        /* If a master refuses the session, ssh logs in itself, and would prompt under our deadline. */
        start_session(t, master == MASTER_KEPT ? "-oProxyCommand=false" : NULL,
                      master != MASTER_NEW || keeps, out);
        result = negotiate(t, expects_mux ? first : -1, out, deadline_ns, &text);
        close_proxy_log(t);
        if (result == SSH_LOGIN_MUX) {
            /* A plain session may never end on the server, and would keep its master running. */
            t->is_kept |= keeps && ssh_persist_add(t->link, t->master, &out->account);
            return result;
        }
        silent = sw_mono_ns() + SW_NS_PER_MS >= deadline_ns; /* poll(2) has milliseconds */
        *status = stop_session(out, silent || is_cancelled(t) ? 0 : EXIT_WAIT_MS);
        if (master == MASTER_NEW || is_cancelled(t))
            break;
        if (master != MASTER_KEPT &&
            (result == SSH_LOGIN_PLAIN ||
             (!silent && (*status == SSH_FAILED || *status == SSH_NO_STATUS))))
            break;
        /* The sessions of a master have the groups that the user had at its login, and the group of
         * the API socket may have been added since. */
        sw_close_ptr(&out->errors);
        if (master == MASTER_KEPT)
            ssh_retire_master(t);
        else
            t->forbids_master = probe_sharing(t) == SSH_SHARING_FORBIDDEN;
        use_own_master(t);
    }
    print_errors(out);
    if (result == SSH_LOGIN_FAILED && !is_cancelled(t) && !t->policy.unattended)
        print_remote_text(&text);
    return result;
}

/* ---- plain sessions -------------------------------------------------------------------------- */

/* Copies @from to @to, beginning with the first HTTP response. ssh makes @to non-blocking. */
static _Noreturn void copy_responses(int from, int to)
{
    struct sw_buf text = SW_BUF_INIT;
    bool found = false;
    char block[65536];
    ssize_t n;

    while (text.len < TEXT_MAX && (n = read(from, block, sizeof(block))) > 0) {
        sw_buf_add(&text, block, (size_t)n);
        if (!found && find_response(&text) != NULL) {
            found = true;
            sw_buf_consume(&text, (size_t)(find_response(&text) - sw_buf_str(&text)));
        }
        while (found && text.len > 0) {
            (void)poll(&(struct pollfd){ .fd = to, .events = POLLOUT }, 1, -1);
            n = write(to, text.data, text.len);
            if (n < 0 && errno != EAGAIN)
                _exit(0);
            sw_buf_consume(&text, n > 0 ? (size_t)n : 0);
        }
    }
    _exit(0);
}

pid_t ssh_start_plain(const struct ssh_target *t, int fd, bool new_login)
{
    int filter[2] = { -1, -1 };
    pid_t pid;

    if (t->prints_text && os_pipe(filter, 0) == 0 && fork() == 0) {
        os_close_inherited(filter[0], fd); /* so it ends at EOF, when ssh does */
        copy_responses(filter[0], fd);
    }
    pid = fork();
    if (pid == 0)
        exec_ssh(t, new_login && t->options.n > 0 ? "-oControlPath=none" : NULL,
                 (int[]){ fd, filter[1] >= 0 ? filter[1] : fd, STDERR_FILENO });
    sw_close_ptr(&filter[0]);
    sw_close_ptr(&filter[1]);
    return pid;
}
