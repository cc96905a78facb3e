/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/acme.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/base/hook/hook.h"
#include "agent/https/acme/protocol.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/io/helper.h"
#include "common/rules/tls/acme.h"
#include "proto/pb.h"
#include "swarm/v1/certificate.pb-c.h"

struct step {
    struct sw_rpc_stream *stream;
    struct hook *hook; /* either this, or the following */
    struct sw_helper *helper;
    struct sw_timer deadline;
    int reply_fd;
};

static void step_free(struct step *s)
{
    hook_cancel(s->hook);
    if (s->helper != NULL)
        sw_helper_kill(s->helper, SIGKILL);
    sw_helper_detach(s->helper);
    sw_timer_fini(&s->deadline);
    sw_close_ptr(&s->reply_fd);
    sw_free(s);
}

/* Sends @err, or the encoded reply if that is NULL. */
static void finish(struct step *s, const uint8_t *reply, size_t len, const struct sw_err *err)
{
    sw_rpc_stream_set_cb(s->stream, NULL, NULL);
    if (err != NULL)
        sw_rpc_stream_fail(s->stream, err);
    else
        sw_rpc_reply(s->stream, reply, len);
    step_free(s);
}

/* ---- swarm-acme ------------------------------------------------------------------------------ */

static void on_helper_exit(void *arg, int64_t status, int signo)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *reply = sw_malloc(ACME_REPLY_MAX_BYTES);
    struct step *s = arg;
    ssize_t len = pread(s->reply_fd, reply, ACME_REPLY_MAX_BYTES, 0);
    struct sw_err err;

    if (status == 0 && signo == 0 && len > 0) {
        finish(s, reply, (size_t)len, NULL);
    } else {
        (void)sw_err_set(&err, SW_E_INTERNAL, "swarm-acme ended with %s %d",
                         signo != 0 ? "signal" : "status", signo != 0 ? signo : (int)status);
        finish(s, NULL, 0, &err);
    }
    explicit_bzero(reply, ACME_REPLY_MAX_BYTES);
}

static void on_deadline(void *arg)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_DEADLINE, "swarm-acme did not finish within %d s",
                     SW_ACME_STEP_MS / 1000);
    finish(arg, NULL, 0, &err);
}

/* The program inherits only the proxy variables. */
static void fill_env(struct sw_strs *env)
{
    sw_strs_add(env, "LC_ALL=C");
    for (char **e = environ; *e != NULL; e++) {
        if (strncasecmp(*e, "https_proxy=", strlen("https_proxy=")) == 0 ||
            strncasecmp(*e, "no_proxy=", strlen("no_proxy=")) == 0)
            sw_strs_add(env, *e);
    }
}

static int start_helper(const struct acme_runner *r, struct step *s, const uint8_t *request,
                        size_t len, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%s/swarm-acme", r->libexec_dir);
    SW_CLEANUP(sw_close_ptr) int request_fd = memfd_create("acme-request", MFD_CLOEXEC);
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };

    s->reply_fd = memfd_create("acme-reply", MFD_CLOEXEC);
    if (request_fd < 0 || s->reply_fd < 0)
        return sw_err_errno(err, errno, "create a memfd");
    if (len > ACME_REQUEST_MAX_BYTES || write(request_fd, request, len) != (ssize_t)len)
        return sw_err_errno(err, ENOMEM, "pass the request to swarm-acme");
    fill_env(&env);
    sw_timer_init(&s->deadline, r->loop, on_deadline, s);
    sw_timer_start(&s->deadline, SW_ACME_STEP_MS);
    return sw_helper_spawn(&s->helper,
                           &(struct sw_helper_options){ .loop = r->loop,
                                                        .argv = (const char *[]){ program, NULL },
                                                        .env = (const char *const *)env.v,
                                                        .stdin_fd = request_fd,
                                                        .fds = &s->reply_fd,
                                                        .n_fds = 1,
                                                        .on_exit = on_helper_exit,
                                                        .arg = s },
                           err);
}

/* ---- DNS hooks ------------------------------------------------------------------------------- */

static void on_hook_done(void *arg, const struct sw_err *err)
{
    Swarm__V1__AcmeReply reply = SWARM__V1__ACME_REPLY__INIT;
    struct step *s = arg;
    uint8_t bytes[8];

    s->hook = NULL;
    reply.outcome = SWARM__V1__ACME_REPLY__OUTCOME__OK;
    finish(s, bytes, swarm__v1__acme_reply__pack(&reply, bytes), err);
}

/* The arguments are those of the "exec" provider of lego and Traefik, so that their scripts work. */
static int start_hook(const struct acme_runner *r, struct step *s, const Swarm__V1__AcmeRequest *q,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *fqdn = sw_asprintf("%s.", q->txt->name);
    const char *verb = q->step == SWARM__V1__ACME_REQUEST__STEP__PRESENT ? "present" : "cleanup";
    const struct hook_options o = { .loop = r->loop,
                                    .dir = r->hook_dir,
                                    .name = sw_acme_hook(q->txt->provider),
                                    .args = (const char *[]){ verb, fqdn, q->txt->value, NULL },
                                    .timeout_ms = SW_ACME_STEP_MS,
                                    .done = on_hook_done,
                                    .arg = s };

    if (!sw_acme_is_record_name(q->txt->name) || !sw_acme_is_token(q->txt->value))
        return sw_err_set(err, SW_E_INVALID, "the TXT record is invalid");
    return hook_start(&s->hook, &o, err);
}

/* ---- the method ------------------------------------------------------------------------------ */

static void on_close(struct sw_rpc_stream *stream, const struct sw_err *err, void *arg)
{
    (void)stream;
    (void)err;
    step_free(arg);
}

static int start(const struct acme_runner *r, struct step *s, const uint8_t *bytes, size_t len,
                 struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *q = NULL;

    if (pb_unpack(&swarm__v1__acme_request__descriptor, bytes, len, &q, err) < 0)
        return err->code;
    if (q->txt != NULL && sw_acme_hook(q->txt->provider) != NULL)
        return start_hook(r, s, q, err);
    return start_helper(r, s, bytes, len, err);
}

static void on_call(struct sw_rpc_stream *stream, const uint8_t *bytes, size_t len, void *arg)
{
    static const struct sw_rpc_stream_cb cb = { .on_close = on_close };
    struct step *s = sw_malloc(sizeof(*s));
    struct sw_err err;

    *s = (struct step){ .stream = stream, .reply_fd = -1 };
    sw_rpc_stream_set_cb(stream, &cb, s);
    if (start(arg, s, bytes, len, &err) < 0)
        finish(s, NULL, 0, &err);
}

struct sw_rpc_method acme_method(struct acme_runner *r)
{
    return (struct sw_rpc_method){ .method = SWARM__V1__ACME_METHOD__METHOD_ACME,
                                   .name = "node.acme",
                                   .allow = SW_RPC_MANAGER | SW_RPC_LOCAL,
                                   .on_call = on_call,
                                   .arg = r };
}
