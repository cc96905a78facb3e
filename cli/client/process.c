/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/process.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define OUTPUT_MAX     (256u << 20)
#define ASK_OUTPUT_MAX (1u << 20)
#define ASK_TIMEOUT_S  300
#define LINE_MAX_LEN   4096
#define POLL_MS        100 /* how soon an exit is noticed while a grandchild keeps the pipes open */
#define EXIT_POLL_MS   2   /* the same, once they are closed */
#define TERM_WAIT_MS   2000

int process_start(struct process *p, const char *const *argv, struct process_options o,
                  struct sw_err *err)
{
    int in[2] = { -1, -1 }, out[2] = { -1, -1 }, errors[2] = { -1, -1 };
    bool piped = os_pipe(in, 0) == 0 && os_pipe(out, 0) == 0 &&
                 (o.share_errors || (o.errors_terminal && os_terminal_pipe(errors) == 0) ||
                  os_pipe(errors, 0) == 0) &&
                 fcntl(in[1], F_SETFL, O_NONBLOCK) == 0;
    struct watchdog watchdog = { 0 };
    pid_t pid = piped ? watchdog_fork(&watchdog) : -1;
    int r = pid < 0 ? sw_err_errno(err, errno, "start %s", argv[0]) : 0;

    if (pid == 0) {
        if (o.no_terminal)
            (void)setsid();
        if (o.variable != NULL)
            (void)putenv(cli_strdup(o.variable));
        if (dup2(in[0], STDIN_FILENO) >= 0 && dup2(out[1], STDOUT_FILENO) >= 0 &&
            (o.share_errors || dup2(errors[1], STDERR_FILENO) >= 0))
            (void)execvp(argv[0], (char *const *)(uintptr_t)argv);
        if (!o.share_errors)
            (void)dprintf(STDERR_FILENO, "%s: %s\n", argv[0], strerror(errno));
        _exit(PROCESS_ABSENT);
    }
    sw_close_ptr(&in[0]);
    sw_close_ptr(&out[1]);
    sw_close_ptr(&errors[1]);
    *p = (struct process){
        .pid = SW_MAX(pid, 0), .in = in[1], .out = out[0], .errors = errors[0], .watchdog = watchdog
    };
    if (r < 0)
        process_fini(p);
    return r;
}

static void send_input(struct process *p, const struct sw_buf *input, size_t *sent)
{
    void (*before)(int) = signal(SIGPIPE, SIG_IGN); /* the child may exit without reading */
    ssize_t n = write(p->in, sw_buf_str(input) + *sent, input->len - *sent);
    bool failed = n < 0 && errno != EAGAIN && errno != EINTR;

    (void)signal(SIGPIPE, before);
    *sent += n > 0 ? (size_t)n : 0;
    if (failed || *sent == input->len)
        sw_close_ptr(&p->in);
}

/* Closes @fd at EOF. */
static void receive(int *fd, struct sw_buf *into)
{
    char block[65536];
    ssize_t n = read(*fd, block, sizeof(block));

    if (n > 0)
        sw_buf_add(into, block, (size_t)n);
    else if (n == 0 || errno != EINTR)
        sw_close_ptr(fd);
}

/* Passes on the complete lines of @text, or with @all everything. */
static void report_lines(struct sw_buf *text, const struct process_io *io, bool all)
{
    while (io->on_error_line != NULL && text->len > 0) {
        const uint8_t *end = memchr(text->data, '\n', text->len);
        size_t len = end != NULL ? (size_t)(end - text->data) : text->len;
        SW_CLEANUP(sw_free_ptr) char *line = NULL;

        if (end == NULL && !all && len < LINE_MAX_LEN)
            return;
        line =
            cli_strndup(sw_buf_str(text), len > 0 && text->data[len - 1] == '\r' ? len - 1 : len);
        sw_buf_consume(text, len + (end != NULL));
        io->on_error_line(io->arg, line + strspn(line, "\r"));
    }
}

int process_wait(struct process *p, const struct process_io *io, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf errors = SW_BUF_INIT;
    int64_t deadline_ns = sw_mono_ns() + io->timeout_s * SW_NS_PER_S;
    size_t sent = 0;
    int status = 0;

    while (sw_mono_ns() < deadline_ns) {
        struct pollfd fds[] = {
            { .fd = io->input != NULL ? p->in : -1, .events = POLLOUT },
            { .fd = p->out, .events = POLLIN },
            { .fd = p->errors, .events = POLLIN },
        };
        int wait_ms = p->pid == 0 ? 0 : p->out < 0 && p->errors < 0 ? EXIT_POLL_MS : POLL_MS;

        /* After the exit, the pipes are read until they are empty. */
        if (os_poll(fds, SW_ARRAY_LEN(fds), wait_ms) == 0 && p->pid == 0) {
            report_lines(&errors, io, true);
            return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
        }
        if (io->input != NULL && fds[0].revents != 0)
            send_input(p, io->input, &sent);
        if (fds[1].revents != 0)
            receive(&p->out, io->output);
        if (fds[2].revents != 0)
            receive(&p->errors, &errors);
        report_lines(&errors, io, false);
        if (io->output->len > (io->max_bytes > 0 ? io->max_bytes : OUTPUT_MAX) ||
            sw_buf_failed(io->output))
            return sw_err_set(err, -EFBIG, "the command produced too much output");
        if (io->until != NULL && strstr(sw_buf_str(io->output), io->until) != NULL)
            return PROCESS_RUNNING;
        if (p->pid > 0 && waitpid(p->pid, &status, WNOHANG) == p->pid) {
            watchdog_stop(&p->watchdog);
            p->pid = 0;
        }
    }
    return sw_err_set(err, SW_E_DEADLINE, "no result within %u seconds", io->timeout_s);
}

void process_fini(struct process *p)
{
    sw_close_ptr(&p->in);
    sw_close_ptr(&p->out);
    sw_close_ptr(&p->errors);
    if (p->pid > 0)
        (void)kill(p->pid, SIGTERM);
    for (int ms = 0; p->pid > 0 && waitpid(p->pid, NULL, WNOHANG) == 0; ms += EXIT_POLL_MS) {
        /* A child that has become root ignores us, so it is not waited for any longer. */
        if (ms >= TERM_WAIT_MS) {
            (void)kill(p->pid, SIGKILL);
            break;
        }
        (void)usleep(EXIT_POLL_MS * 1000);
    }
    watchdog_stop(&p->watchdog);
    p->pid = 0;
}

int process_ask(const char *const *argv, const char *variable, const char *input,
                struct sw_buf *output, struct sw_err *err)
{
    SW_CLEANUP(process_fini) struct process p = PROCESS_INIT;
    /* Not a copy, because it may be a password. */
    const struct sw_buf text = { .data = (uint8_t *)(uintptr_t)input, .len = strlen(input) };
    const struct process_options o = { .variable = variable, .share_errors = true };
    const struct process_io io = {
        .input = &text, .output = output, .max_bytes = ASK_OUTPUT_MAX, .timeout_s = ASK_TIMEOUT_S
    };
    int r = process_start(&p, argv, o, err);

    if (r < 0)
        return r;
    r = process_wait(&p, &io, err);
    if (r < 0)
        return sw_err_set(err, SW_E_DEADLINE, "%s timed out or produced too much output", argv[0]);
    return r;
}
