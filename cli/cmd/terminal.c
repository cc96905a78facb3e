/* SPDX-License-Identifier: Apache-2.0
 * terminal.c - the poll loop for attached streams, signals and window size changes. */
#include "cli/cmd/terminal.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include "cli/client/config.h"
#include "cli/client/frames.h"
#include "cli/client/os.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/rules/detach_keys.h"

/* The daemon expects the numbers of Linux (signal(7)). */
static const struct {
    int local, remote;
} forwarded[] = { { SIGHUP, 1 },   { SIGINT, 2 },   { SIGQUIT, 3 },
                  { SIGUSR1, 10 }, { SIGUSR2, 12 }, { SIGTERM, 15 } };

struct running {
    struct cli *cli;
    const struct terminal *s;
    struct frames frames;
    struct client *other; /* second connection, for resize and kill requests */
    struct sw_buf typed;  /* input that has not been sent yet */
    bool input_ended;
    struct sw_detach_keys keys;
    bool detached; /* the user typed the detach keys */
    int signals;
};

char *terminal_keys(const struct args *args)
{
    json_auto_t *config = args_set(args, "detach-keys") ? NULL : config_load();

    return cli_strdup(config != NULL ? js_str(config, "detachKeys")
                                     : args_str(args, "detach-keys"));
}

int terminal_check(bool in, bool tty, struct sw_err *err)
{
    return in && tty && !isatty(0) ? sw_err_set(err, SW_E_INVALID, "the input device is not a TTY")
                                   : 0;
}

static int put_frame(void *arg, enum frame_stream stream, const char *data, size_t n,
                     struct sw_err *err)
{
    const struct terminal *s = ((struct running *)arg)->s;
    int r = sw_write_all(stream == FRAME_STDERR ? 2 : 1, data, n);

    if (s->n_output != NULL)
        *s->n_output += n;
    return r < 0 ? sw_err_errno(err, -r, "write") : 0;
}

/* ---- resize and signals ---------------------------------------------------------------------- */

static void post(struct running *r, struct sw_buf *url)
{
    struct client *c = NULL;
    struct sw_err ignored;

    if (r->other == NULL && cli_client(r->cli, &c, &ignored) == 0)
        (void)client_clone(&r->other, c, &ignored);
    if (r->other != NULL)
        (void)client_call(r->other, "POST", sw_buf_str(url), NULL, NULL, &ignored);
}

static void send_size(struct running *r, unsigned more)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct winsize size;

    if (!r->s->tty || r->s->resize == NULL || ioctl(1, TIOCGWINSZ, &size) < 0 || size.ws_row == 0)
        return;
    sw_buf_printf(&url, "%s?h=%u&w=%u", r->s->resize, size.ws_row + more, size.ws_col + more);
    post(r, &url);
}

static void on_signal(struct running *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    unsigned char signo;

    if (read(r->signals, &signo, 1) != 1)
        return;
    if (signo == SIGWINCH)
        send_size(r, 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(forwarded); i++) {
        if (forwarded[i].local != signo)
            continue;
        sw_buf_printf(&url, "%s?signal=%d", r->s->kill, forwarded[i].remote);
        post(r, &url);
    }
}

static sigset_t watched(const struct terminal *s)
{
    sigset_t set;

    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGWINCH);
    for (size_t i = 0; s->kill != NULL && i < SW_ARRAY_LEN(forwarded); i++)
        (void)sigaddset(&set, forwarded[i].local);
    return set;
}

void terminal_hold_signals(const struct terminal *s)
{
    sigset_t set = watched(s);

    (void)sigprocmask(SIG_BLOCK, &set, NULL);
}

/* ---- streams --------------------------------------------------------------------------------- */

static void read_typed(struct running *r)
{
    char block[32768];
    ssize_t n = read(0, block, sizeof(block));

    if (n > 0 && r->s->tty && r->s->keys != NULL)
        r->detached = sw_detach_keys_filter(&r->keys, (const uint8_t *)block, (size_t)n, &r->typed);
    else if (n > 0)
        sw_buf_add(&r->typed, block, (size_t)n);
    else if (n == 0 || errno != EINTR)
        r->input_ended = true;
    if (r->input_ended && r->typed.len == 0)
        hijack_send_end(r->s->h);
}

/* Copies the available output. Return: 0; 1 at EOF; < 0 on errors. */
static int receive(struct running *r, struct sw_err *err)
{
    char block[32768];
    ssize_t n;

    while ((n = hijack_receive(r->s->h, block, sizeof(block))) > 0) {
        int failed = r->s->tty ? put_frame(r, FRAME_STDOUT, block, (size_t)n, err)
                               : frames_push(&r->frames, block, (size_t)n, err);

        if (failed < 0)
            return failed;
    }
    return n == 0;
}

static int relay(struct running *r, struct sw_err *err)
{
    int done = receive(r, err); /* data that arrived with the response headers */

    while (done == 0 && !r->detached) {
        bool wants_input = r->s->in && !r->input_ended && r->typed.len == 0;
        struct pollfd p[] = {
            { .fd = hijack_fd(r->s->h),
              .events = (short)(POLLIN | (r->typed.len > 0 ? POLLOUT : 0)) },
            { .fd = r->signals, .events = POLLIN },
            { .fd = wants_input ? 0 : -1, .events = POLLIN },
        };

        if (os_poll(p, SW_ARRAY_LEN(p), -1) < 0)
            continue;
        if (p[1].revents != 0)
            on_signal(r);
        if (p[2].revents != 0)
            read_typed(r);
        if ((p[0].revents & POLLOUT) != 0 && r->typed.len > 0) {
            ssize_t n = hijack_send(r->s->h, r->typed.data, r->typed.len);

            if (n < 0)
                r->input_ended = true; /* not fatal: the remaining output must still be read */
            sw_buf_consume(&r->typed, n < 0 ? r->typed.len : (size_t)n);
        }
        if ((p[0].revents & ~POLLOUT) != 0)
            done = receive(r, err);
    }
    return done < 0 ? done : r->detached ? TERMINAL_DETACHED : 0;
}

int terminal_run(struct cli *cli, const struct terminal *s, struct sw_err *err)
{
    struct running r = { .cli = cli, .s = s, .frames = { .on_frame = put_frame, .arg = &r } };
    sigset_t signals = watched(s);
    struct termios was;
    bool raw = s->tty && s->in && tcgetattr(0, &was) == 0;
    int result;

    if (s->keys != NULL && sw_detach_keys_parse(&r.keys, s->keys, err) < 0)
        return err->code;
    terminal_hold_signals(s);
    r.signals = os_signals_open(&signals);
    (void)fflush(stdout);
    if (raw) {
        struct termios now = was;

        cfmakeraw(&now);
        (void)tcsetattr(0, TCSADRAIN, &now);
    }
    if (s->redraw)
        send_size(&r, 1);
    send_size(&r, 0);
    if (!s->in)
        hijack_send_end(s->h);
    result = relay(&r, err);
    if (raw)
        (void)tcsetattr(0, TCSADRAIN, &was);
    os_signals_close(&signals);
    client_free(r.other);
    frames_fini(&r.frames);
    sw_buf_fini(&r.typed);
    return result;
}
