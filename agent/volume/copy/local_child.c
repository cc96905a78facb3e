/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/copy/local_child.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/volume/copy/local_priv.h"
#include "common/base/fd.h"

#define CANCEL_POLL_MS 50

struct outcome {
    struct local_copy_result result;
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_err err; /* its code is 0 on success */
};
static_assert(sizeof(struct outcome) <= PIPE_BUF, "one read(2) gets all of it");

struct call {
    int (*run)(void *data, struct sw_err *err);
    void *data;
    /* Only for a pass. */
    struct local_copy *c;
    struct local_volume *v;
    enum local_pass kind;
};

static _Noreturn void run_child(const struct call *call, pid_t parent, int output)
{
    struct outcome outcome = { 0 };

    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent ||
        dup2(output, STDOUT_FILENO) < 0)
        _exit(1);
    closefrom(STDERR_FILENO + 1); /* above all, the lock of the state directory */
    outcome.err.code = call->run(call->data, &outcome.err);
    if (call->v != NULL) {
        outcome.result = call->v->result;
        memcpy(outcome.digest, call->v->digest, sizeof(outcome.digest));
    }
    _exit(sw_write_all(STDOUT_FILENO, &outcome, sizeof(outcome)) < 0);
}

static int read_outcome(const struct local_copy *c, int input, struct outcome *out,
                        struct sw_err *err)
{
    while (poll(&(struct pollfd){ .fd = input, .events = POLLIN }, 1, CANCEL_POLL_MS) <= 0) {
        if (c != NULL && local_check_cancel(c, err) < 0)
            return err->code;
    }
    if (read(input, out, sizeof(*out)) != sizeof(*out))
        return sw_err_set(err, SW_E_INTERNAL, "the process that reads the volume has died");
    if (out->err.code < 0)
        *err = out->err;
    return out->err.code;
}

static int call_in_child(const struct call *call, struct outcome *out, struct sw_err *err)
{
    const pid_t parent = getpid();
    int ends[2];
    pid_t child;
    int r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "create a pipe");
    child = fork();
    if (child == 0)
        run_child(call, parent, ends[1]);
    r = child < 0 ? sw_err_errno(err, errno, "start a process") : 0;
    (void)close(ends[1]);
    if (child > 0) {
        r = read_outcome(call->c, ends[0], out, err);
        (void)kill(child, SIGKILL);
        (void)TEMP_FAILURE_RETRY(waitpid(child, NULL, 0));
    }
    (void)close(ends[0]);
    return r;
}

int local_call_in_child(int (*run)(void *data, struct sw_err *err), void *data, struct sw_err *err)
{
    struct outcome outcome = { 0 };

    return call_in_child(&(struct call){ .run = run, .data = data }, &outcome, err);
}

static int run_pass(void *data, struct sw_err *err)
{
    const struct call *call = data;

    return local_pass(call->c, call->v, call->kind, err);
}

int local_pass_in_child(struct local_copy *c, struct local_volume *v, enum local_pass kind,
                        struct sw_err *err)
{
    struct call call = { .run = run_pass, .data = &call, .c = c, .v = v, .kind = kind };
    struct outcome outcome = { 0 };
    const int r = call_in_child(&call, &outcome, err);

    v->result = outcome.result;
    memcpy(v->digest, outcome.digest, sizeof(v->digest));
    return r;
}
