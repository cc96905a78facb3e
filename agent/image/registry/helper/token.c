/* SPDX-License-Identifier: Apache-2.0
 * token.c - authenticate to a registry, with Basic authentication or a bearer token.
 *
 * Source: distribution docs/spec/auth/{token,oauth}.md. */
#include <errno.h>
#include <stdatomic.h>
#include <string.h>

#include <curl/curl.h>
#include <jansson.h>

#include "agent/image/registry/helper/retry.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/json/member.h"
#include "common/rules/shown_url.h"

#define TOKEN_MAX ((size_t)128 << 10)
#define CLIENT_ID "docker" /* token servers recognize this ID */

#define LIFETIME_S     60 /* of a token without "expires_in" */
#define LIFETIME_MAX_S 86400
#define RENEW_EARLY_MS 10000

struct refusal {
    struct sw_err err;
    char error_code[sizeof(((struct lane *)NULL)->error_code)];
};

/* Set once, if the token server refuses the login of this process for a pull. All lanes share it,
 * because more attempts could lock the account. */
static const struct refusal *_Atomic login_refusal;

static void drop(char *secret)
{
    if (secret != NULL)
        sw_wipe(secret, strlen(secret));
    sw_free(secret);
}

static void drop_ptr(void *p)
{
    drop(*(char **)p);
}

static char *basic(const struct endpoints *s)
{
    SW_CLEANUP(drop_ptr) char *pair = NULL;
    SW_CLEANUP(drop_ptr) char *text = NULL;

    if (s->user == NULL)
        return NULL;
    pair = sw_asprintf("%s:%s", s->user, s->password != NULL ? s->password : "");
    text = sw_base64_encode((const uint8_t *)pair, strlen(pair));
    return sw_asprintf("Basic %s", text);
}

static void set_pass(struct lane *l, char *pass)
{
    drop(l->pass);
    l->pass = pass;
    l->renew_ns = 0;
}

/* ---- the request to the token server --------------------------------------------------------- */

static void add(struct sw_buf *to, const char *name, const char *value)
{
    char *safe = value == NULL || *value == '\0' ? NULL : curl_easy_escape(NULL, value, 0);

    if (safe != NULL)
        sw_buf_printf(to, "%s%s=%s", to->len > 0 ? "&" : "", name, safe);
    curl_free(safe);
}

struct token_request {
    struct lane *lane;
    const struct lane_call *call;
    const struct challenge *challenge;
    bool anonymous;
    bool login_refused;
    struct sw_buf response;
    char *pass;       /* the result: "Bearer .." */
    int64_t renew_ns; /* and when to renew it */
};

/* A GET repeats the parameter. The OAuth form has one, with the scopes separated by spaces. */
static void add_scopes(struct sw_buf *to, const struct token_request *t, bool joined)
{
    const struct lane_call *c = t->call;
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    char *rest = NULL;

    if (c->repo != NULL && c->actions != NULL)
        sw_buf_printf(&all, "repository:%s:%s", c->repo, c->actions);
    /* Docker Hub wants the resource class, and other registries the plain scope. dockerd sends both. */
    if (all.len > 0 && t->lane->endpoints->plugins)
        sw_buf_printf(&all, " repository(plugin):%s:%s", c->repo, c->actions);
    if (c->also != NULL && *c->also != '\0')
        sw_buf_printf(&all, " repository:%s:pull", c->also);
    /* A registry that maps repositories to other names says so in its challenge. */
    if (t->challenge->scope[0] != '\0' && strstr(sw_buf_str(&all), t->challenge->scope) == NULL)
        sw_buf_printf(&all, "%s%s", all.len > 0 ? " " : "", t->challenge->scope);
    if (joined || all.len == 0) {
        add(to, "scope", sw_buf_str(&all));
        return;
    }
    for (char *scope = strtok_r((char *)all.data, " ", &rest); scope != NULL;
         scope = strtok_r(NULL, " ", &rest))
        add(to, "scope", scope);
}

static int on_token(void *arg, const void *data, size_t n)
{
    struct token_request *t = arg;

    if (t->response.len + n > TOKEN_MAX)
        return -1;
    sw_buf_add(&t->response, data, n);
    return 0;
}

static int on_alive(void *arg)
{
    const struct token_request *t = arg;

    return lane_report_alive(t->lane);
}

/* "issued_at" is ignored, because the server's clock may differ from ours. */
static int64_t renewal_time_ns(int64_t expires_in_s)
{
    int64_t life_ms =
        1000 * (expires_in_s > 0 ? SW_MIN(expires_in_s, (int64_t)LIFETIME_MAX_S) : LIFETIME_S);

    return sw_mono_ns() + (life_ms - SW_MIN(life_ms / 2, (int64_t)RENEW_EARLY_MS)) * SW_NS_PER_MS;
}

static int read_token(struct token_request *t, struct sw_err *err)
{
    json_t *o = json_loadb(sw_buf_str(&t->response), t->response.len, 0, NULL);
    const char *token = docker_json_str(o, "token");
    const char *refresh = docker_json_str(o, "refresh_token");

    if (token == NULL || *token == '\0')
        token = docker_json_str(o, "access_token");
    t->pass = token == NULL ? NULL : sw_asprintf("Bearer %s", token);
    t->renew_ns = renewal_time_ns(docker_json_int(o, "expires_in", 0));
    if (t->call->refresh != NULL && refresh != NULL && !t->anonymous) {
        drop(*t->call->refresh);
        *t->call->refresh = sw_strdup(refresh);
    }
    json_decref(o);
    return t->pass != NULL ? 0
                           : sw_err_set(err, SW_E_UNAUTHORIZED,
                                        "authorization server did not include a token in the "
                                        "response");
}

/* Prefers the server's own reason. @had_credentials selects the message if it gives none. */
static int token_refused(struct lane *l, const struct http_client_call *c, bool had_credentials,
                         struct sw_err *err)
{
    int r = refusal_err(l, c, err);

    if (c->status != 401 && c->status != 403)
        return r;
    if (l->error_code[0] == '\0')
        return sw_err_set(err, SW_E_UNAUTHORIZED, "unauthorized: %s",
                          had_credentials ? "incorrect username or password"
                                          : "authentication required");
    err->code = SW_E_UNAUTHORIZED;
    return err->code;
}

/* Return: the URL to request, for sw_free(). With @identity, @query is the form to POST. */
static char *token_url(const struct token_request *t, const char *identity, struct sw_buf *query)
{
    const char *realm = t->challenge->realm;

    add(query, "service", t->challenge->service);
    add_scopes(query, t, identity != NULL);
    if (identity != NULL) {
        add(query, "grant_type", "refresh_token");
        add(query, "client_id", CLIENT_ID);
        add(query, "refresh_token", identity);
        return sw_strdup(realm);
    }
    if (!t->anonymous)
        add(query, "account", t->lane->endpoints->user);
    if (t->call->refresh != NULL) {
        add(query, "offline_token", "true");
        add(query, "client_id", CLIENT_ID);
    }
    return sw_asprintf("%s%s%s", realm, strchr(realm, '?') != NULL ? "&" : "?", sw_buf_str(query));
}

static int ask_token(struct token_request *t, struct sw_err *err)
{
    struct lane *l = t->lane;
    const struct endpoints *s = l->endpoints;
    const struct endpoint *e = &s->ends[l->end];
    const char *identity = t->anonymous ? NULL : s->identity;
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf query = SW_BUF_INIT;
    SW_CLEANUP(drop_ptr) char *who = t->anonymous || identity != NULL ? NULL : basic(s);
    SW_CLEANUP(sw_free_ptr) char *url = token_url(t, identity, &query);
    struct http_client_call ask = { .method = identity != NULL ? "POST" : "GET",
                                    .url = url,
                                    .authorization = who,
                                    .file = -1,
                                    .take = on_token,
                                    .alive = on_alive,
                                    .arg = t };
    int r;

    if (sw_buf_failed(&query))
        return sw_err_set(err, -ENOMEM, "ask for a token");
    if (strncmp(e->url, "https:", 6) == 0 && !e->insecure && strncmp(url, "https:", 6) != 0)
        return sw_err_set(err, SW_E_UNAUTHORIZED,
                          "the registry wants a token from %.200s, which is not secure",
                          t->challenge->realm);
    if (identity != NULL) {
        ask.form = sw_buf_str(&query);
        ask.type = "application/x-www-form-urlencoded";
    }
    r = http_client_send(&l->http_client, s, e, &ask, err);
    if (r == 0)
        r = ask.status >= 300 ? token_refused(l, &ask, who != NULL || identity != NULL, err)
                              : read_token(t, err);
    t->login_refused =
        (who != NULL || identity != NULL) && (ask.status == 401 || ask.status == 403);
    sw_buf_fini(&ask.refusal);
    sw_secret_buf_fini(&t->response);
    return r;
}

static bool is_pull(const struct lane_call *c)
{
    return c->actions != NULL && strcmp(c->actions, "pull") == 0;
}

static void keep_refusal(const struct lane *l, const struct sw_err *err)
{
    struct refusal *refusal = sw_calloc(1, sizeof(*refusal));
    const struct refusal *none = NULL;

    refusal->err = *err;
    memcpy(refusal->error_code, l->error_code, sizeof(refusal->error_code));
    if (!atomic_compare_exchange_strong(&login_refusal, &none, refusal))
        sw_free(refusal);
}

/* Whether @c is a pull, and is anonymous because the login was refused. */
static bool token_login_is_refused(const struct lane_call *c)
{
    return is_pull(c) && login_refusal != NULL;
}

int token_explain(struct lane *l, const struct lane_call *c, int r, struct sw_err *err)
{
    if (!token_login_is_refused(c))
        return r;
    if (r == SW_E_NOT_FOUND) /* some registries answer so for a private repository */
        return sw_err_wrap(err, "the login was refused, and without it");
    if (r != SW_E_UNAUTHORIZED && r != SW_E_PERMISSION)
        return r;
    memcpy(l->error_code, login_refusal->error_code, sizeof(l->error_code));
    *err = login_refusal->err;
    return err->code;
}

/* The token is requested anonymously for a mirror, and for a pull whose login is refused, because
 * the image may be public. */
static int get_bearer(struct lane *l, const struct lane_call *c, struct sw_err *err)
{
    struct token_request t = { .lane = l,
                               .call = c,
                               .challenge = &l->challenge,
                               .anonymous =
                                   l->endpoints->ends[l->end].mirror || token_login_is_refused(c) };
    int r = ask_token(&t, err);

    if (r < 0 && t.login_refused && is_pull(c)) {
        keep_refusal(l, err);
        t.anonymous = true;
        r = ask_token(&t, err);
    }
    if (r < 0)
        return r;
    set_pass(l, t.pass);
    l->renew_ns = t.renew_ns;
    return 0;
}

void token_renew(struct lane *l, const struct lane_call *c)
{
    struct sw_err ignored;

    if (l->renew_ns == 0 || sw_mono_ns() < l->renew_ns)
        return;
    l->renew_ns = 0;
    (void)get_bearer(l, c, &ignored);
}

int token_get_for_redirect(struct lane *l, const struct lane_call *c, struct sw_err *err)
{
    struct token_request t = {
        .lane = l, .call = c, .challenge = &c->http_client.challenge, .anonymous = true
    };
    int r = ask_token(&t, err);

    if (r < 0)
        return r;
    drop(l->redirect_pass);
    l->redirect_pass = t.pass;
    sw_free(l->redirect_url);
    l->redirect_url = sw_strdup(c->http_client.final_url);
    return 0;
}

int token_get(struct lane *l, const struct lane_call *c, struct sw_err *err)
{
    const struct endpoint *e = &l->endpoints->ends[l->end];
    const struct challenge *wanted = &c->http_client.challenge;
    char *who;

    l->error_code[0] = '\0';
    if (l->endpoints->token != NULL && !e->mirror && l->pass == NULL) {
        set_pass(l, sw_asprintf("Bearer %s", l->endpoints->token));
        return 0;
    }
    if (wanted->bearer && wanted->realm[0] != '\0') {
        l->challenge = *wanted;
        return get_bearer(l, c, err);
    }
    who = !wanted->basic || e->mirror ? NULL : basic(l->endpoints);
    if (who == NULL || (l->pass != NULL && strcmp(who, l->pass) == 0)) {
        bool known = who != NULL;

        drop(who);
        return known ? refusal_err(l, &c->http_client, err)
                     : sw_err_set(err, SW_E_UNAUTHORIZED, "%s \"%s\": no basic auth credentials",
                                  c->method, sw_shown_url(c->path).s);
    }
    set_pass(l, who);
    return 0;
}
