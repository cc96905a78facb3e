/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/retry.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <jansson.h>

#include "agent/image/registry/protocol.h"
#include "agent/image/unpack/frame.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/crypto/secret.h"
#include "common/io/backoff.h"
#include "common/rules/shown_url.h"

#define SENT_MS       100
#define WAIT_FIRST_MS 300
#define WAIT_MAX_MS   15000
#define WAIT_ASKED_S  60 /* a longer Retry-After fails the request instead */

const char *lane_next_page(const struct lane *l, const struct lane_call *c)
{
    return http_same_server(c->http_client.where, l->endpoints->ends[l->end].url)
               ? c->http_client.where
               : "";
}

void lane_forget(struct lane *l)
{
    if (l->pass != NULL)
        sw_wipe(l->pass, strlen(l->pass));
    sw_free(l->pass);
    l->pass = NULL;
    l->renew_ns = 0;
}

static void leave_endpoint(struct lane *l)
{
    l->end++;
    l->answered = false;
    l->connected = false;
    lane_forget(l);
}

void lane_skip_mirrors(struct lane *l)
{
    while (l->endpoints->ends[l->end].mirror) /* the last endpoint is never a mirror */
        leave_endpoint(l);
}

/* ---- error responses ------------------------------------------------------------------------- */

/* MANIFEST_UNKNOWN -> "manifest unknown", as Docker prints it. */
static void format_code(const char *code, char out[64])
{
    size_t n = 0;

    for (; code[n] != '\0' && n < 63; n++)
        out[n] = code[n] == '_' ? ' ' : (char)tolower((unsigned char)code[n]);
    out[n] = '\0';
}

static int code_of(long status)
{
    switch (status) {
    case 401:
        return SW_E_UNAUTHORIZED;
    case 403:
        return SW_E_PERMISSION;
    case 404:
        return SW_E_NOT_FOUND;
    default:
        return status >= 500 || status == 429 ? SW_E_UNAVAILABLE : SW_E_PROTOCOL;
    }
}

/* After a redirect to another server the body is not shown, because it could reveal the content of
 * a service that only this node can reach. */
int refusal_err(struct lane *l, const struct http_client_call *c, struct sw_err *err)
{
    json_t *o = c->elsewhere ? NULL : json_loadb(sw_buf_str(&c->refusal), c->refusal.len, 0, NULL);
    const json_t *first = json_array_get(json_object_get(o, "errors"), 0);
    const char *code = json_string_value(json_object_get(first, "code"));
    const char *message = json_string_value(json_object_get(first, "message"));
    char words[64] = "";
    int r = code_of(c->status);

    if (c->status == 401 && c->challenge.insufficient_scope && !c->elsewhere) {
        code = "DENIED"; /* Docker Hub's response for a private or unknown repository */
        message = "requested access to the resource is denied";
    } else if (code == NULL && c->status == 401 && json_is_string(json_object_get(o, "details"))) {
        code = "UNAUTHORIZED"; /* the format of Docker Hub's token server */
        message = json_string_value(json_object_get(o, "details"));
    }
    (void)snprintf(l->error_code, sizeof(l->error_code), "%s", code != NULL ? code : "");
    if (code != NULL)
        format_code(code, words);
    if (words[0] != '\0')
        (void)sw_err_set(err, r, "%s: %.300s", words, message != NULL ? message : words);
    else
        (void)sw_err_set(err, r, "%s \"%s\": the server answers with status %ld", c->method,
                         sw_shown_url(c->url).s, c->status);
    json_decref(o);
    return r;
}

/* ---- retries --------------------------------------------------------------------------------- */

struct asking {
    struct lane *lane;
    struct lane_call *call;
    uint64_t got;  /* offset in the body, including @from */
    uint64_t skip; /* bytes to discard because the server ignored Range */
    bool begun;    /* the current response has delivered data */
    struct sw_backoff pause;
    unsigned tries;
    bool auth_tried; /* a token has been obtained, and nothing has been received with it yet */
    bool redirect_auth_tried;
};

int lane_report_alive(struct lane *l)
{
    int64_t now = sw_mono_ns();

    if (now - l->reported_ns < REGISTRY_ALIVE_MS * SW_NS_PER_MS)
        return 0;
    l->reported_ns = now;
    return frame_write(l->report, FRAME_ALIVE, NULL, 0);
}

/* Reports the progress of an upload. */
static int report_sent(struct lane *l, const struct lane_call *c)
{
    int64_t now = sw_mono_ns();
    char text[32];

    if (now - l->reported_ns < SENT_MS * SW_NS_PER_MS)
        return 0;
    l->reported_ns = now;
    (void)snprintf(text, sizeof(text), "%llu",
                   (unsigned long long)c->file_from + c->http_client.sent);
    return frame_write(l->report, FRAME_DATA, text, strlen(text));
}

static void note_connection(struct lane *l, const struct http_client_call *c)
{
    if (!c->connected || l->connected)
        return;
    l->connected = true;
    (void)frame_write(l->report, FRAME_READY, NULL, 0); /* the next frame notices a failure */
}

static int on_alive(void *arg)
{
    const struct asking *a = arg;

    note_connection(a->lane, &a->call->http_client);
    return a->call->file >= 0 ? report_sent(a->lane, a->call) : lane_report_alive(a->lane);
}

static int on_take(void *arg, const void *data, size_t n)
{
    struct asking *a = arg;
    const char *p = data;
    size_t drop;

    if (!a->begun) { /* a server without Range support starts at byte 0 */
        a->begun = true;
        a->skip = a->call->http_client.status == 206 ? 0 : a->got;
    }
    drop = (size_t)SW_MIN(a->skip, (uint64_t)n);
    a->skip -= drop;
    a->got += n - drop;
    if (n > drop) { /* discarded bytes are not progress */
        a->tries = 0;
        a->auth_tried = a->redirect_auth_tried = false;
        sw_backoff_reset(&a->pause);
    }
    a->lane->reported_ns = sw_mono_ns();
    if (n > drop && a->call->text != NULL) {
        if (a->call->text->len + n - drop > a->call->text_max)
            return -1;
        sw_buf_add(a->call->text, p + drop, n - drop);
    }
    return n == drop || a->call->take == NULL ? 0 : a->call->take(a->call->arg, p + drop, n - drop);
}

static int pause_ms(struct asking *a, uint64_t ms, struct sw_err *err)
{
    int64_t end = sw_mono_ns() + (int64_t)ms * SW_NS_PER_MS;

    while (sw_mono_ns() < end) {
        const struct timespec t = { 0, 50 * SW_NS_PER_MS };

        if (lane_report_alive(a->lane) < 0)
            return sw_err_set(err, SW_E_CANCELED, "canceled");
        (void)nanosleep(&t, NULL);
    }
    return 0;
}

static int ask_once(struct asking *a, struct sw_err *err)
{
    struct lane *l = a->lane;
    struct lane_call *c = a->call;
    const struct endpoint *e = &l->endpoints->ends[l->end];
    bool absolute = c->path[0] != '/';
    char url[HTTP_URL_MAX];
    int r;

    if (snprintf(url, sizeof(url), "%s%s", absolute ? "" : e->url, c->path) >= (int)sizeof(url))
        return sw_err_set(err, SW_E_PROTOCOL, "a registry URL is too long");
    token_renew(l, c);
    c->http_client.method = c->method;
    c->http_client.url = url;
    c->http_client.accept = c->accept;
    c->http_client.type = c->type;
    c->http_client.form = c->form;
    c->http_client.file = c->file;
    c->http_client.file_from = c->file_from;
    c->http_client.file_size = c->file_size;
    c->http_client.ranged = c->ranged;
    c->http_client.authorization = !absolute || http_same_server(url, e->url) ? l->pass : NULL;
    c->http_client.redirect_url = l->redirect_url;
    c->http_client.redirect_authorization = l->redirect_pass;
    c->http_client.gzip = c->gzip;
    c->http_client.slow = !e->mirror || c->size > 0; /* a mirror may have to fetch a blob first */
    c->http_client.from = a->got;
    c->http_client.take = on_take;
    c->http_client.alive = on_alive;
    c->http_client.arg = a;
    a->begun = false;
    l->error_code[0] = '\0';
    r = http_client_send(&l->http_client, l->endpoints, e, &c->http_client, err);
    note_connection(l, &c->http_client);
    if (r == 0 && c->http_client.status >= 300)
        r = refusal_err(l, &c->http_client, err);
    else if (r == 0 && c->size > 0 && a->got < c->size && strcmp(c->method, "GET") == 0)
        r = sw_err_set(err, SW_E_UNAVAILABLE, "the answer ends after %llu of %llu bytes",
                       (unsigned long long)a->got, (unsigned long long)c->size);
    c->http_client.url = c->path;
    if (!c->http_client.no_answer)
        l->answered = true;
    return r;
}

/* Switches to the next endpoint. Returns false if that is not allowed or there is none. */
static bool next_end(struct asking *a)
{
    struct lane *l = a->lane;

    if (l->end + 1 >= l->endpoints->n_ends || (l->answered && !l->endpoints->ends[l->end].mirror))
        return false;
    leave_endpoint(l);
    a->auth_tried = false;
    a->tries = 0;
    return true;
}

/* Responds to a 401. Return: 0 to try again; @r or the token server's error. */
static int authenticate(struct asking *a, int r, struct sw_err *err)
{
    const struct http_client_call *w = &a->call->http_client;
    bool *tried = w->elsewhere ? &a->redirect_auth_tried : &a->auth_tried;

    if (w->status != 401 || *tried || (w->elsewhere && !w->challenge.bearer))
        return r;
    r = w->elsewhere ? token_get_for_redirect(a->lane, a->call, err)
                     : token_get(a->lane, a->call, err);
    *tried = r != SW_E_UNAVAILABLE; /* a transient failure of the token server is retried */
    return r;
}

/* Handles a failed attempt. Return: 0 to try again; < 0 to give up. */
static int handle_failure(struct asking *a, int r, struct sw_err *err)
{
    const struct http_client_call *w = &a->call->http_client;
    struct sw_err why;
    uint64_t ms;

    if (r != SW_E_CANCELED)
        r = authenticate(a, r, err);
    if (r == 0 || r == SW_E_CANCELED)
        return r;
    if (next_end(a))
        return 0;
    why = *err;
    if (w->no_answer && !a->lane->answered)
        return a->lane->connected ? r : sw_err_set(err, -EHOSTUNREACH, "%s", why.msg);
    if (r != SW_E_UNAVAILABLE || a->call->once || ++a->tries >= LANE_TRIES)
        return r;
    ms = sw_backoff_next(&a->pause, sw_random_unit());
    if (w->status >= 400 && w->retry_after_s > WAIT_ASKED_S)
        return sw_err_set(err, r, "%.300s; it may be asked again in %ld s", why.msg,
                          w->retry_after_s);
    if (w->status >= 400 && w->retry_after_s >= 0)
        ms = (uint64_t)w->retry_after_s * 1000;
    return pause_ms(a, ms, err);
}

int lane_ask(struct lane *l, struct lane_call *c, struct sw_err *err)
{
    struct asking a = { .lane = l, .call = c, .got = c->from };
    int r;

    sw_backoff_init(&a.pause, WAIT_FIRST_MS, WAIT_MAX_MS);
    while ((r = ask_once(&a, err)) != 0 && (r = handle_failure(&a, r, err)) == 0)
        continue;
    sw_buf_fini(&c->http_client.refusal);
    return r == 0 ? 0 : token_explain(l, c, r, err);
}
