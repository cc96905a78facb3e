/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/control_socket.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/base/mem.h"
#include "common/base/macro.h"

#define TEMPLATE "/tmp/swarm-ssh-XXXXXX" /* $TMPDIR may be too long for a socket's path */
#define NAME     "/control"

struct control_socket {
    struct control_socket *next;
    char dir[sizeof(TEMPLATE)];
    char path[sizeof(TEMPLATE NAME)];
};

static const int fatal_signals[] = { SIGHUP, SIGINT, SIGPIPE, SIGTERM };
static struct control_socket *all; /* changed only while those signals are blocked */

static void remove_files(const struct control_socket *s)
{
    (void)unlink(s->path);
    (void)rmdir(s->dir);
}

static void on_fatal_signal(int signo)
{
    for (const struct control_socket *s = all; s != NULL; s = s->next)
        remove_files(s);
    (void)signal(signo, SIG_DFL);
    (void)raise(signo);
}

static void handle_signals(void)
{
    struct sigaction current;

    for (size_t i = 0; i < SW_ARRAY_LEN(fatal_signals); i++)
        if (sigaction(fatal_signals[i], NULL, &current) == 0 && current.sa_handler == SIG_DFL)
            (void)signal(fatal_signals[i], on_fatal_signal);
}

/* Return: the previous signal mask. */
static sigset_t block_signals(void)
{
    sigset_t blocked, previous;

    (void)sigemptyset(&blocked);
    for (size_t i = 0; i < SW_ARRAY_LEN(fatal_signals); i++)
        (void)sigaddset(&blocked, fatal_signals[i]);
    (void)sigprocmask(SIG_BLOCK, &blocked, &previous);
    return previous;
}

int control_socket_new(struct control_socket **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct control_socket *s = cli_alloc(sizeof(*s));
    const sigset_t previous = block_signals();
    int r = 0;

    *s = (struct control_socket){ .next = all, .dir = TEMPLATE };
    if (mkdtemp(s->dir) == NULL) {
        r = sw_err_errno(err, errno, "create a directory in /tmp");
    } else {
        (void)snprintf(s->path, sizeof(s->path), "%s" NAME, s->dir);
        handle_signals();
        *out = all = sw_steal(s);
    }
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
    return r;
}

const char *control_socket_path(const struct control_socket *s)
{
    return s->path;
}

void control_socket_forget_all(void)
{
    const sigset_t previous = block_signals();

    all = NULL;
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
}

void control_socket_free(struct control_socket *s)
{
    struct control_socket **link = &all;
    sigset_t previous;

    if (s == NULL)
        return;
    previous = block_signals();
    remove_files(s);
    while (*link != s)
        link = &(*link)->next;
    *link = s->next;
    (void)sigprocmask(SIG_SETMASK, &previous, NULL);
    sw_free(s);
}
