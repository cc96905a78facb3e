/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/ask.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "agent/build/buildkit/session.h"
#include "agent/image/ref.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/crypto/secret.h"
#include "common/grpc/field.h"
#include "common/grpc/grpc.h"

#define HUB          "docker.io"
#define HUB_REGISTRY "registry-1.docker.io" /* the host under which clients keep Hub credentials */

struct ask {
    struct grpc_call *call;
    struct sw_buf answer;
    char *host; /* the registry, for a credentials request; otherwise NULL */
    bool policy;
    bool presence_check; /* CheckAgent: any error except a disconnect means "no such agent" */
    ask_done *done;
    void *arg;
};

static void ask_free(struct ask *a)
{
    sw_secret_buf_fini(&a->answer);
    sw_free(a->host);
    sw_free(a);
}

void ask_end(struct ask *a)
{
    if (a == NULL)
        return;
    grpc_cancel(a->call);
    ask_free(a);
}

static void on_message(void *arg, const void *p, size_t len)
{
    struct ask *a = arg;

    sw_buf_clear(&a->answer);
    sw_buf_add(&a->answer, p, len);
}

/* ---- registry credentials -------------------------------------------------------------------- */

static json_t *text(const struct sw_buf *answer, unsigned no)
{
    struct field f = { 0 };

    if (field_find(answer->data, answer->len, no, &f) <= 0 || f.p == NULL || f.len == 0)
        return NULL;
    return json_stringn((const char *)f.p, f.len);
}

/* Encodes the response as X-Registry-Auth. A secret without a user name is an identity token. */
static char *login_of(const struct ask *a)
{
    json_t *user = text(&a->answer, 1);
    json_t *secret = text(&a->answer, 2);
    json_t *login = json_pack("{s:s, s:o*, s:o*}", "serveraddress", a->host, "username", user,
                              user != NULL ? "password" : "identitytoken", secret);
    char *json = json_dumps(login, JSON_COMPACT);
    char *coded = json != NULL ? sw_base64_encode((const uint8_t *)json, strlen(json)) : NULL;

    if (json != NULL)
        sw_wipe(json, strlen(json));
    free(json);
    json_decref(login);
    return coded;
}

static void answer_login(const struct ask *a)
{
    struct field f = { 0 };
    struct sw_err err;
    char *login;

    if (field_find(a->answer.data, a->answer.len, 2, &f) <= 0 || f.len == 0) {
        a->done(a->arg, NULL, 0, NULL);
        return;
    }
    login = login_of(a);
    if (login != NULL) {
        a->done(a->arg, login, strlen(login), NULL);
        sw_wipe(login, strlen(login));
    } else {
        (void)sw_err_set(&err, -ENOMEM, "a login for %s", a->host);
        a->done(a->arg, NULL, 0, &err);
    }
    sw_free(login);
}

/* ---- responses ------------------------------------------------------------------------------- */

static void answer_bytes(const struct ask *a)
{
    struct field f = { 0 };

    if (field_find(a->answer.data, a->answer.len, 1, &f) > 0 && f.p != NULL)
        a->done(a->arg, f.p, f.len, NULL);
    else
        a->done(a->arg, "", 0, NULL);
}

/* The request names no source. A client without a policy allows it anyway, whereas one with rules
 * needs a source to evaluate them. So only a bare "allow" (field 1, empty) shows that there is no
 * policy. */
static void answer_policy(const struct ask *a, int status)
{
    struct field f = { 0 };
    struct sw_err err;

    if (status == GRPC_OK && !sw_buf_failed(&a->answer) &&
        field_find(a->answer.data, a->answer.len, 1, &f) > 0 && f.p != NULL && f.len == 0) {
        a->done(a->arg, "", 0, NULL);
        return;
    }
    (void)sw_err_set(&err, SW_E_UNSUPPORTED,
                     "a source policy of a build is not supported by swarmd");
    a->done(a->arg, NULL, 0, &err);
}

static void on_end(void *arg, int status, const char *why)
{
    struct ask *a = arg;
    struct sw_err err;

    if (a->policy) {
        answer_policy(a, status);
    } else if (status == GRPC_OK && sw_buf_failed(&a->answer)) {
        (void)sw_err_set(&err, -ENOMEM, "ask the client");
        a->done(a->arg, NULL, 0, &err);
    } else if (status == GRPC_OK && a->host != NULL) {
        answer_login(a);
    } else if (status == GRPC_OK) {
        answer_bytes(a);
    } else if (status == GRPC_NOT_FOUND || status == GRPC_UNIMPLEMENTED ||
               (a->presence_check && status != GRPC_UNAVAILABLE)) {
        a->done(a->arg, NULL, 0, NULL);
    } else {
        (void)grpc_failure(status, why, "the client does not answer", &err);
        a->done(a->arg, NULL, 0, &err);
    }
    ask_free(a);
}

/* ---- requests -------------------------------------------------------------------------------- */

static struct ask *ask_new(ask_done *done, void *arg)
{
    struct ask *a = sw_calloc(1, sizeof(*a));

    a->done = done;
    a->arg = arg;
    return a;
}

/* Every request consists of one string, @what. @a is owned. */
static int start(struct ask **out, struct ask *a, struct session *s, const char *method,
                 const char *what, struct sw_err *err)
{
    static const struct grpc_events events = { .message = on_message, .end = on_end };
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct grpc *g = session_grpc(s);
    int r;

    field_put(&b, 1, what, strlen(what));
    if (g == NULL)
        r = sw_err_set(err, SW_E_UNAVAILABLE, "the client is gone");
    else if (sw_buf_failed(&b))
        r = sw_err_set(err, -ENOMEM, "ask the client");
    else
        r = grpc_call_new(&a->call, g, method, NULL, 0, &events, a, err);
    if (r < 0) {
        ask_free(a);
        return r;
    }
    (void)grpc_send(a->call, b.data, b.len);
    grpc_send_end(a->call);
    *out = a;
    return 0;
}

int ask_login(struct ask **out, struct session *s, const char *reference, ask_done *done, void *arg,
              struct sw_err *err)
{
    struct image_ref ref;
    struct ask *a;

    if (image_ref_parse(&ref, reference, err) < 0)
        return err->code;
    ref.name[strcspn(ref.name, "/")] = '\0';
    a = ask_new(done, arg);
    a->host = sw_strdup(strcmp(ref.name, HUB) == 0 ? HUB_REGISTRY : ref.name);
    return start(out, a, s, "/moby.filesync.v1.Auth/Credentials", a->host, err);
}

int ask_secret(struct ask **out, struct session *s, const char *id, ask_done *done, void *arg,
               struct sw_err *err)
{
    return start(out, ask_new(done, arg), s, "/moby.buildkit.secrets.v1.Secrets/GetSecret", id,
                 err);
}

int ask_agent(struct ask **out, struct session *s, const char *id, ask_done *done, void *arg,
              struct sw_err *err)
{
    struct ask *a = ask_new(done, arg);

    a->presence_check = true;
    return start(out, a, s, "/moby.sshforward.v1.SSH/CheckAgent", id, err);
}

int ask_no_policy(struct ask **out, struct session *s, ask_done *done, void *arg,
                  struct sw_err *err)
{
    struct ask *a = ask_new(done, arg);

    a->policy = true;
    return start(out, a, s,
                 "/moby.buildkit.v1.sourcepolicy.policysession.PolicyVerifier/CheckPolicy", "",
                 err);
}
