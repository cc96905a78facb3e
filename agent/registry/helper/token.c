/* SPDX-License-Identifier: Apache-2.0
 * token.c - authenticate to a registry, with Basic authentication or a bearer token.
 *
 * Source: distribution docs/spec/auth/{token,oauth}.md. */
#include <errno.h>
#include <string.h>

#include <curl/curl.h>
#include <jansson.h>

#include "agent/registry/helper/retry.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/crypto/secret.h"
#include "common/rules/shown_url.h"

#define TOKEN_MAX ((size_t)128 << 10)
#define CLIENT_ID "docker" /* token servers recognize this ID */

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
    text = pair == NULL ? NULL : sw_base64_encode((const uint8_t *)pair, strlen(pair));
    return text == NULL ? NULL : sw_asprintf("Basic %s", text);
}

static void set_pass(struct lane *l, char *pass)
{
    drop(l->pass);
    l->pass = pass;
}

/* ---- the request to the token server --------------------------------------------------------- */

static void add(struct sw_buf *to, const char *name, const char *value)
{
    char *safe = value == NULL || *value == '\0' ? NULL : curl_easy_escape(NULL, value, 0);

    if (safe != NULL)
        sw_buf_printf(to, "%s%s=%s", to->len > 0 ? "&" : "", name, safe);
    curl_free(safe);
}

static void add_scopes(struct sw_buf *to, const struct lane_call *c, const char *asked)
{
    char scope[CHALLENGE_TEXT_MAX];

    if (c->repo != NULL && c->actions != NULL) {
        (void)snprintf(scope, sizeof(scope), "repository:%s:%s", c->repo, c->actions);
        add(to, "scope", scope);
    } else {
        add(to, "scope", asked);
    }
    if (c->also != NULL && *c->also != '\0') {
        (void)snprintf(scope, sizeof(scope), "repository:%s:pull", c->also);
        add(to, "scope", scope);
    }
}

static int on_token(void *arg, const void *data, size_t n)
{
    struct sw_buf *b = arg;

    if (b->len + n > TOKEN_MAX)
        return -1;
    sw_buf_add(b, data, n);
    return 0;
}

static int read_token(struct lane *l, const struct sw_buf *text, char **refresh, struct sw_err *err)
{
    json_t *o = json_loadb(sw_buf_str(text), text->len, 0, NULL);
    const char *token = json_string_value(json_object_get(o, "token"));
    const char *later = json_string_value(json_object_get(o, "refresh_token"));

    if (token == NULL || *token == '\0')
        token = json_string_value(json_object_get(o, "access_token"));
    set_pass(l, token == NULL ? NULL : sw_asprintf("Bearer %s", token));
    if (refresh != NULL && later != NULL)
        *refresh = sw_strdup(later);
    json_decref(o);
    return l->pass != NULL ? 0
                           : sw_err_set(err, SW_E_UNAUTHORIZED,
                                        "authorization server did not include a token in the "
                                        "response");
}

/* For a mirror, the token is requested anonymously. */
static int ask_token(struct lane *l, const struct lane_call *c, struct sw_err *err)
{
    const struct endpoints *s = l->endpoints;
    const struct endpoint *e = &s->ends[l->end];
    const struct challenge *wanted = &c->http_client.challenge;
    const char *identity = e->mirror ? NULL : s->identity;
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf query = SW_BUF_INIT;
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(drop_ptr) char *who = e->mirror || identity != NULL ? NULL : basic(s);
    SW_CLEANUP(sw_free_ptr) char *url = NULL;
    struct http_client_call ask = { .method = identity != NULL ? "POST" : "GET",
                                    .authorization = who,
                                    .file = -1,
                                    .take = on_token,
                                    .arg = &text };
    int r;

    add(&query, "service", wanted->service);
    add_scopes(&query, c, wanted->scope);
    if (identity != NULL) {
        add(&query, "grant_type", "refresh_token");
        add(&query, "client_id", CLIENT_ID);
        add(&query, "refresh_token", identity);
        ask.form = sw_buf_str(&query);
        ask.type = "application/x-www-form-urlencoded";
        url = sw_strdup(wanted->realm);
    } else {
        if (who != NULL)
            add(&query, "account", s->user);
        if (c->refresh != NULL) {
            add(&query, "offline_token", "true");
            add(&query, "client_id", CLIENT_ID);
        }
        url = sw_asprintf("%s%s%s", wanted->realm, strchr(wanted->realm, '?') != NULL ? "&" : "?",
                          sw_buf_str(&query));
    }
    if (url == NULL || sw_buf_failed(&query))
        return sw_err_set(err, -ENOMEM, "ask for a token");
    ask.url = url;
    r = http_client_send(&l->http_client, s, e, &ask, err);
    if (r == 0 && ask.status >= 300) {
        if (ask.status == 401 || ask.status == 403)
            r = sw_err_set(err, SW_E_UNAUTHORIZED, "unauthorized: incorrect username or password");
        else
            r = refusal_err(l, &ask, err);
    }
    sw_buf_fini(&ask.refusal);
    return r == 0 ? read_token(l, &text, c->refresh, err) : r;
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
        if (strncmp(e->url, "https:", 6) == 0 && !e->insecure &&
            strncmp(wanted->realm, "https:", 6) != 0)
            return sw_err_set(err, SW_E_UNAUTHORIZED,
                              "the registry wants a token from %.200s, which is not secure",
                              wanted->realm);
        return ask_token(l, c, err);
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
