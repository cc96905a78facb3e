/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/ssh_session.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/mux.h"
#include "cli/client/os.h"
#include "cli/client/ssh.h"
#include "cli/client/ssh_masters.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define LOGIN_TIMEOUT_S 300
#define JUMP_TIMEOUT_S  15u /* ConnectTimeout includes the login to a jump host */
#define EXIT_WAIT_MS    2000
#define TEXT_MAX        (1u << 20) /* bytes before the first response */
#define SSH_FAILED      255        /* ssh's own exit status */
#define STATUS_LINE     "HTTP/1."

/* ---- processes ------------------------------------------------------------------------------- */

/* ssh stays in the foreground process group for its prompts, so it would get the SIGINT that the
 * client passes on to a container. As the client of a control master, it installs handlers even for
 * ignored signals, so they are blocked too. */
static void set_child_signals(void)
{
    struct sigaction hangup;
    sigset_t blocked;

    (void)signal(SIGTERM, SIG_DFL);
    (void)signal(SIGINT, SIG_IGN);
    (void)sigemptyset(&blocked);
    (void)sigaddset(&blocked, SIGINT);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler == SIG_IGN) /* nohup */
        (void)sigaddset(&blocked, SIGHUP);
    (void)sigprocmask(SIG_SETMASK, &blocked, NULL);
}

/* @option: may be NULL. It precedes, and so overrides, those of @t. */
static _Noreturn void exec_ssh(const struct ssh_target *t, const char *option, const int stdio[3])
{
    struct strv argv = { 0 };
    struct sw_err ignored;

    strv_add(&argv, "ssh");
    if (option != NULL)
        strv_add(&argv, option);
    if (t->policy.connect_timeout_s != 0)
        strv_take(&argv, cli_printf("-oConnectTimeout=%u", t->policy.connect_timeout_s));
    if (t->policy.known_host_only)
        strv_add(&argv, "-oStrictHostKeyChecking=yes");
    for (size_t i = 0; i < t->options.n; i++)
        strv_add(&argv, t->options.v[i]);
    (void)ssh_add_destination(&argv, t->destination, &ignored);
    strv_add(&argv, t->command);
    set_child_signals();
    if (dup2(stdio[2], 2) == 2 && dup2(stdio[1], 1) == 1 && dup2(stdio[0], 0) == 0)
        (void)execvp("ssh", argv.v);
    (void)dprintf(STDERR_FILENO, "ssh: %s\n", strerror(errno));
    _exit(126);
}

/* If that fails, @s has no process and reads as closed. */
static void start_session(const struct ssh_target *t, const char *option, bool collect_errors,
                          struct ssh_session *s)
{
    int pair[2] = { -1, -1 };

    s->errors = collect_errors ? os_temporary_file() : -1;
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
    return status;
}

/* ---- ssh's output ---------------------------------------------------------------------------- */

static bool is_cancelled(const struct ssh_target *t)
{
    return poll(&(struct pollfd){ .fd = t->cancel_fd, .events = POLLIN }, 1, 0) > 0;
}

/* Appends to @text. Return: false at EOF, at a limit, or if @cancel_fd is readable. */
static bool read_more(int fd, int cancel_fd, int64_t deadline_ns, struct sw_buf *text)
{
    struct pollfd p[] = { { .fd = fd, .events = POLLIN }, { .fd = cancel_fd, .events = POLLIN } };
    int64_t left_ms = (deadline_ns - sw_mono_ns()) / SW_NS_PER_MS;
    char block[4096];
    ssize_t n;

    if (fd < 0 || left_ms <= 0 || poll(p, SW_ARRAY_LEN(p), (int)left_ms) <= 0 || p[1].revents != 0)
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

/* Runs ssh with an @option that makes it exit without a login. Return: whether it succeeded. */
static bool run_local(const struct ssh_target *t, const char *option, struct sw_buf *output)
{
    int64_t deadline_ns = sw_mono_ns() + LOGIN_TIMEOUT_S * SW_NS_PER_S; /* Match exec may prompt */
    struct ssh_session s;

    start_session(t, option, true, &s);
    sw_close_ptr(&s.errors);
    (void)shutdown(s.fd, SHUT_WR);
    while (read_more(s.fd, t->cancel_fd, deadline_ns, output))
        continue;
    return stop_session(&s, EXIT_WAIT_MS) == 0;
}

/* ---- the control master ---------------------------------------------------------------------- */

static void reset_options(struct ssh_target *t)
{
    strv_fini(&t->options);
    strv_add(&t->options, "-oRemoteCommand=none");
}

/* @config: the output of "ssh -G" */
static void use_own_master(struct ssh_target *t, const char *config)
{
    reset_options(t);
    /* ssh_log_out() stops the master. It has to outlast the pauses between plain sessions. */
    text_split("-oControlMaster=auto -oControlPersist=120 -x", ' ', &t->options);
    strv_take(&t->options,
              cli_printf("-oControlPath=%s", *t->control_path != '\0' ? t->control_path : "none"));
    if (strstr(config, "\nserveraliveinterval 0\n") != NULL)
        text_split("-oServerAliveInterval=15 -oServerAliveCountMax=4", ' ', &t->options);
}

/* Sets @t->options and fills @config. Return: true if they select a master that someone else has
 * already started. */
static bool choose_master(struct ssh_target *t, struct sw_buf *config)
{
    const char *ours = ssh_masters_find(t->destination);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *text, *line;

    reset_options(t);
    if (!run_local(t, "-G", config)) { /* not OpenSSH, or older than 7.6 */
        strv_fini(&t->options);
        return false;
    }
    text = sw_buf_str(config);
    if (t->policy.connect_timeout_s != 0 &&
        (strstr(text, "\nproxyjump ") != NULL || strstr(text, "\nproxycommand ") != NULL))
        t->policy.connect_timeout_s = SW_MAX(t->policy.connect_timeout_s, JUMP_TIMEOUT_S);
    if (ours != NULL) {
        text_split("-oControlMaster=no -oClearAllForwardings=yes -x -S", ' ', &t->options);
        strv_add(&t->options, ours);
        return true;
    }
    line = strstr(text, "\ncontrolpath ");
    if (line != NULL) {
        line += strlen("\ncontrolpath ");
        path = cli_strndup(line, strcspn(line, "\n"));
        if (access(path, F_OK) == 0)
            return true;
    }
    if (path == NULL || strstr(text, "\ncontrolmaster false\n") != NULL ||
        strstr(text, "\ncontrolpersist no\n") != NULL)
        use_own_master(t, text);
    return false;
}

void ssh_log_out(struct ssh_target *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;

    if (access(t->control_path, F_OK) == 0) {
        use_own_master(t, "");
        strv_add(&t->options, "-F/dev/null");
        (void)run_local(t, "-Oexit", &unused);
        (void)unlink(t->control_path);
    }
    strv_fini(&t->options);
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

static enum ssh_login negotiate(struct ssh_target *t, int fd, int64_t deadline_ns,
                                struct sw_buf *text)
{
    sw_buf_clear(text);
    (void)send(fd, MUX_REQUEST, strlen(MUX_REQUEST), MSG_NOSIGNAL);
    while (read_more(fd, t->cancel_fd, deadline_ns, text)) {
        const char *response = find_response(text);

        if (response == NULL || strstr(response, "\r\n\r\n") == NULL)
            continue;
        t->prints_text = response != sw_buf_str(text);
        return text_suffix(response, MUX_RESPONSE) ? SSH_LOGIN_MUX : SSH_LOGIN_PLAIN;
    }
    return SSH_LOGIN_FAILED;
}

enum ssh_login ssh_log_in(struct ssh_target *t, struct ssh_session *out, int *status)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    enum ssh_login result;

    for (bool shared = choose_master(t, &config);; shared = false) {
        /* ConnectTimeout does not apply to a running master, whose server may be gone. */
        bool limited = shared && t->policy.connect_timeout_s != 0;
        int64_t deadline_ns =
            sw_mono_ns() + (limited ? t->policy.connect_timeout_s : LOGIN_TIMEOUT_S) * SW_NS_PER_S;
        bool silent;

        start_session(t, NULL, shared, out);
        result = negotiate(t, out->fd, deadline_ns, &text);
        if (result == SSH_LOGIN_MUX)
            return result;
        silent =
            limited && sw_mono_ns() + SW_NS_PER_MS >= deadline_ns; /* poll(2) has milliseconds */
        *status = stop_session(out, silent || is_cancelled(t) ? 0 : EXIT_WAIT_MS);
        if (result == SSH_LOGIN_PLAIN || !shared ||
            (!silent && (*status == SSH_FAILED || *status == SSH_NO_STATUS)))
            break;
        /* The sessions of a master have the groups that the user had at its login, and the group of
         * the API socket may have been added since. */
        sw_close_ptr(&out->errors);
        use_own_master(t, sw_buf_str(&config));
    }
    print_errors(out);
    if (result == SSH_LOGIN_FAILED && !is_cancelled(t))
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
