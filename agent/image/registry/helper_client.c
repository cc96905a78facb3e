/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper_client.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/image/child.h"
#include "agent/image/remote.h"
#include "agent/image/unpack/frame.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/unixsock.h"
#include "common/rules/shown_text.h"

/* The proxy variables are the only part of the environment that the program inherits. */
static void fill_env(char *env[])
{
    static const char *const names[] = { "http_proxy=",  "HTTP_PROXY=", "https_proxy=",
                                         "HTTPS_PROXY=", "no_proxy=",   "NO_PROXY=" };
    size_t n = 0;

    for (char **e = environ; *e != NULL; e++)
        for (size_t i = 0; i < SW_ARRAY_LEN(names); i++)
            if (strncmp(*e, names[i], strlen(names[i])) == 0 && n < SW_ARRAY_LEN(names))
                env[n++] = *e;
    env[n] = NULL;
}

static int send_json(int socket, const json_t *o, const int *fds, size_t n, struct sw_err *err)
{
    char *text = json_dumps(o, JSON_COMPACT);
    size_t len = text == NULL ? 0 : strlen(text);
    const struct iovec message = { text, len };
    ssize_t r = text == NULL                 ? -EILSEQ
                : len > REGISTRY_REQUEST_MAX ? -EMSGSIZE
                                             : sw_unix_send(socket, &message, 1, fds, n);

    if (text != NULL)
        explicit_bzero(text, len); /* it may contain credentials */
    free(text);                    /* allocated by jansson */
    return r < 0 ? sw_err_errno(err, (int)-r, "send a request to swarm-registry") : 0;
}

int helper_client_open(struct run *r, const char *path, const json_t *setup, int cancel_fd,
                       struct sw_err *err)
{
    char *env[8];
    int ends[2];
    int rc;

    *r = (struct run){ .socket = -1, .cancel_fd = cancel_fd };
    for (size_t i = 0; i < REGISTRY_CHANNELS; i++)
        r->lanes[i] = -1;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return sw_err_errno(err, errno, "start swarm-registry");
    r->socket = ends[0];
    fill_env(env);
    rc = child_spawn(path, env, ends[1], &r->pid);
    (void)close(ends[1]);
    if (rc != 0)
        return sw_err_errno(err, rc, "start '%s'", path);
    return send_json(r->socket, setup, NULL, 0, err);
}

void helper_client_close(struct run *r)
{
    if (r->pid > 0) {
        (void)kill(r->pid, SIGKILL);
        while (waitpid(r->pid, NULL, 0) < 0 && errno == EINTR)
            continue;
    }
    for (size_t i = 0; i < REGISTRY_CHANNELS; i++)
        sw_close_ptr(&r->lanes[i]);
    sw_close_ptr(&r->socket);
    json_decref(r->pass);
    r->pass = NULL;
    r->pid = 0;
}

static int open_lane(struct run *r, unsigned lane, struct sw_err *err)
{
    const struct iovec message = { (char[]){ "l" }, 1 };
    int ends[2];
    ssize_t n;

    if (r->lanes[lane] >= 0)
        return 0;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return sw_err_errno(err, errno, "send a request to swarm-registry");
    n = sw_unix_send(r->socket, &message, 1, &ends[1], 1);
    (void)close(ends[1]);
    if (n < 0) {
        (void)close(ends[0]);
        return sw_err_errno(err, (int)-n, "send a request to swarm-registry");
    }
    r->lanes[lane] = ends[0];
    return 0;
}

/* Source: OCI distribution specification, "Error Codes". */
static long pull_error(long code, const char *registry_code)
{
    if (code == SW_E_NOT_FOUND && strcasecmp(registry_code, "MANIFEST_UNKNOWN") == 0)
        return IMAGE_E_MANIFEST_UNKNOWN;
    if (code == SW_E_NOT_FOUND && strcasecmp(registry_code, "NAME_UNKNOWN") == 0)
        return IMAGE_E_NAME_UNKNOWN;
    return strcasecmp(registry_code, "DENIED") == 0 ? IMAGE_E_DENIED : code;
}

/* Parses an ERROR frame, such as "-10001 manifest unknown: ..\0MANIFEST_UNKNOWN" */
static int take_error(const struct frame *f, const struct helper_request *o, struct sw_err *err)
{
    const char *text = (const char *)f->payload;
    size_t len = strlen(text);
    const char *words = text;
    int64_t code = 0;

    (void)sw_int_scan(&words, 10, &code);
    if (o->pull && len < f->len)
        code = pull_error(code, text + len + 1);
    (void)sw_err_set(err, code < 0 ? (int)code : SW_E_PROTOCOL, "%.500s", words + (*words == ' '));
    sw_shown_text(err->msg, sizeof(err->msg));
    return err->code;
}

static int take_data(const struct frame *f, const struct helper_request *o, struct sw_err *err)
{
    if (o->text == NULL)
        return o->take != NULL ? o->take(o->arg, f->payload, f->len, err) : 0;
    if (o->text->len + f->len > o->text_max)
        return sw_err_set(err, SW_E_INVALID, "the registry's answer is too large");
    sw_buf_add(o->text, f->payload, f->len);
    return sw_buf_failed(o->text) ? sw_err_set(err, -ENOMEM, "read the registry's answer") : 0;
}

static int read_report(const struct run *r, int report, struct frame *f,
                       const struct helper_request *o, struct sw_err *err)
{
    const struct frame_wait wait = { r->cancel_fd, REGISTRY_SILENCE_MS };

    for (;;) {
        int rc = frame_read(report, &wait, f, err);

        if (rc < 0)
            return rc == SW_E_CANCELED
                       ? rc
                       : sw_err_set(err, SW_E_PROTOCOL, "swarm-registry %s",
                                    rc == SW_E_DEADLINE ? "does not answer" : "ended");
        if (f->type == FRAME_ERROR)
            return take_error(f, o, err);
        if (f->type == FRAME_DONE)
            return 0;
        if (f->type == FRAME_READY && r->connected != NULL)
            atomic_store(r->connected, true);
        if (f->type == FRAME_DATA && take_data(f, o, err) < 0)
            return err->code;
    }
}

int helper_client_call(struct run *r, const struct helper_request *o, json_t **out,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct frame *f = sw_malloc(sizeof(*f));
    int report[2] = { -1, -1 };
    json_t *answer = NULL;
    int rc = open_lane(r, o->lane, err);

    if (rc == 0 && pipe2(report, O_CLOEXEC) < 0)
        rc = sw_err_errno(err, errno, "send a request to swarm-registry");
    if (rc == 0) {
        const int fds[] = { report[1], o->file };

        if (r->pass != NULL)
            (void)json_object_set(o->request, "pass", r->pass);
        rc = send_json(r->lanes[o->lane], o->request, fds, o->file >= 0 ? 2 : 1, err);
    }
    json_decref(o->request);
    sw_close_ptr(&report[1]);
    if (rc == 0)
        rc = read_report(r, report[0], f, o, err);
    sw_close_ptr(&report[0]);
    if (rc < 0)
        return rc;
    answer = json_loadb((const char *)f->payload, f->len, 0, NULL);
    if (r->pass == NULL && o->lane == 0)
        r->pass = json_incref(json_object_get(answer, "pass"));
    if (out != NULL)
        *out = answer;
    else
        json_decref(answer);
    return 0;
}
