/* SPDX-License-Identifier: Apache-2.0
 * offer.c - dispatch the session's calls; serve credentials, secrets, standard input and output. */
#include "cli/buildkit/offer.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/base64.h"
#include "cli/client/digest.h"
#include "cli/client/logins.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"
#include "common/grpc/field.h"

#define SESSION "X-Docker-Expose-Session-"

/* Handles a unary call whose request is a single string. Returns a gRPC status. */
typedef int answer_fn(const struct solve_request *o, const char *request, struct sw_buf *reply);

struct served {
    struct offer *offer;
    struct grpc_call *call;
    answer_fn *answer;
};

static struct served *serve(struct offer *o, struct grpc_call *call,
                            const struct grpc_events *events)
{
    struct served *s = cli_alloc(sizeof(*s));

    s->offer = o;
    s->call = call;
    grpc_serve(call, events, s);
    return s;
}

static void finish(struct served *s, int status)
{
    grpc_end(s->call, status, status == GRPC_NOT_FOUND ? "not found" : s->offer->failed.msg, NULL,
             0);
    sw_free(s);
}

static void on_aborted(void *arg, int status, const char *text)
{
    (void)status;
    (void)text;
    sw_free(arg);
}

size_t offer_bytes(struct grpc_call *call, const void *p, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf m = SW_BUF_INIT;

    field_put(&m, 1, p, n);
    return grpc_send(call, m.data, m.len);
}

/* ---- unary calls ----------------------------------------------------------------------------- */

static int answer_login(const struct solve_request *o, const char *host, struct sw_buf *reply)
{
    SW_CLEANUP(sw_free_ptr) char *server = logins_server(host);
    json_auto_t *login = logins_get(server);
    const char *token = js_str(login, "identitytoken");
    const char *user = *token != '\0' ? "" : js_str(login, "username");
    const char *secret = *token != '\0' ? token : js_str(login, "password");

    (void)o;
    field_put(reply, 1, user, strlen(user));
    field_put(reply, 2, secret, strlen(secret));
    return GRPC_OK;
}

static int answer_secret(const struct solve_request *o, const char *id, struct sw_buf *reply)
{
    const json_t *coded = json_object_get(o->secrets, id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    if (coded == NULL || !base64_decode(js_text(coded), &bytes))
        return GRPC_NOT_FOUND;
    field_put(reply, 1, bytes.data, bytes.len);
    return GRPC_OK;
}

static int answer_agent(const struct solve_request *o, const char *id, struct sw_buf *reply)
{
    (void)reply;
    return json_object_get(o->agents, *id != '\0' ? id : "default") != NULL ? GRPC_OK
                                                                            : GRPC_NOT_FOUND;
}

/* dockerd closes a session whose health check does not return SERVING. */
static int answer_health(const struct solve_request *o, const char *service, struct sw_buf *reply)
{
    (void)o;
    (void)service;
    field_put_num(reply, 1, 1);
    return GRPC_OK;
}

static void on_unary_request(void *arg, const void *p, size_t len)
{
    struct served *s = arg;
    struct field f = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *request = field_find(p, len, 1, &f) > 0 && f.p != NULL
                        ? cli_strndup((const char *)f.p, f.len)
                        : cli_strdup("");
    SW_CLEANUP(sw_buf_fini) struct sw_buf reply = SW_BUF_INIT;
    int status = s->answer(s->offer->request, request, &reply);

    if (status == GRPC_OK)
        (void)grpc_send(s->call, sw_buf_str(&reply), reply.len);
    finish(s, status);
}

/* ---- an archive on standard input ------------------------------------------------------------ */

static void on_ignored(void *arg, const void *p, size_t len)
{
    (void)arg;
    (void)p;
    (void)len;
}

static void send_stdin(void *arg)
{
    struct served *s = arg;
    char block[OFFER_PIECE];
    ssize_t n;

    while ((n = read(STDIN_FILENO, block, sizeof(block))) > 0) {
        if (offer_bytes(s->call, block, (size_t)n) > GRPC_HIGH)
            return;
    }
    if (n < 0)
        (void)sw_err_errno(&s->offer->failed, errno, "read standard input");
    finish(s, n < 0 ? GRPC_UNKNOWN : GRPC_OK);
}

static void serve_stdin(struct offer *o, struct grpc_call *call)
{
    static const struct grpc_events events = { on_ignored, NULL, send_stdin, on_aborted };
    const struct sw_buf *head = &o->request->stdin_head;
    struct served *s = serve(o, call, &events);

    if (head->len == 0)
        finish(s, GRPC_NOT_FOUND);
    else if (offer_bytes(call, head->data, head->len) <= GRPC_HIGH)
        send_stdin(s);
}

/* ---- the result as an archive ---------------------------------------------------------------- */

static void on_output(void *arg, const void *p, size_t len)
{
    struct served *s = arg;
    const struct solve_request *o = s->offer->request;
    struct sw_err why;
    struct field f;

    if (field_find(p, len, 1, &f) > 0 && f.p != NULL &&
        o->on_output(o->arg, (const char *)f.p, f.len, &why) < 0) {
        s->offer->failed = why;
        finish(s, GRPC_UNKNOWN);
    }
}

static void on_output_end(void *arg)
{
    finish(arg, GRPC_OK);
}

static void serve_output(struct offer *o, struct grpc_call *call)
{
    static const struct grpc_events events = { on_output, on_output_end, NULL, on_aborted };
    struct served *s = serve(o, call, &events);

    if (o->request->on_output == NULL)
        finish(s, GRPC_NOT_FOUND);
}

/* ---- dispatch -------------------------------------------------------------------------------- */

static const struct {
    const char *path;
    answer_fn *answer;
    void (*stream)(struct offer *o, struct grpc_call *call);
} methods[] = {
    { "/grpc.health.v1.Health/Check", answer_health, NULL },
    { "/moby.buildkit.secrets.v1.Secrets/GetSecret", answer_secret, NULL },
    { "/moby.filesync.v1.Auth/Credentials", answer_login, NULL },
    { "/moby.filesync.v1.FileSend/DiffCopy", NULL, serve_output },
    { "/moby.filesync.v1.FileSync/DiffCopy", NULL, offer_files },
    { "/moby.sshforward.v1.SSH/CheckAgent", answer_agent, NULL },
    { "/moby.sshforward.v1.SSH/ForwardAgent", NULL, offer_ssh },
    { "/moby.upload.v1.Upload/Pull", NULL, serve_stdin },
};

void offer_call(void *offer, struct grpc_call *call)
{
    static const struct grpc_events unary = { on_unary_request, NULL, NULL, on_aborted };

    for (size_t i = 0; i < SW_ARRAY_LEN(methods); i++) {
        if (strcmp(methods[i].path, grpc_path(call)) != 0)
            continue;
        if (methods[i].stream != NULL)
            methods[i].stream(offer, call);
        else
            serve(offer, call, &unary)->answer = methods[i].answer;
        return;
    }
    grpc_end(call, GRPC_UNIMPLEMENTED, "unknown method", NULL, 0);
}

/* By default, the shared key is a hash of the host name and the context directories. The daemon uses it to find
 * the files that it cached from an earlier build, so that only changes are transferred. */
char *offer_headers(const struct offer *o, const char *session)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *key = NULL;
    char host[256] = "";

    (void)gethostname(host, sizeof(host) - 1);
    sw_buf_puts(&text, host);
    gojson_compact(&text, o->request->folders, true);
    key = digest_hex(o->request->shared_key != NULL ? o->request->shared_key : sw_buf_str(&text));
    sw_buf_clear(&text);
    sw_buf_printf(&text, SESSION "Uuid: %s\r\n" SESSION "Sharedkey: %s\r\n", session, key);
    for (size_t i = 0; i < SW_ARRAY_LEN(methods); i++)
        sw_buf_printf(&text, SESSION "Grpc-Method: %s\r\n", methods[i].path);
    return cli_take(&text);
}
