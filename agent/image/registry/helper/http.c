/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/http.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define CURL_DISABLE_DEPRECATION /* the successor of CURLOPT_PROTOCOLS needs libcurl 7.85 */
#include <curl/curl.h>

#include "agent/image/registry/helper/no_proxy.h"
#include "agent/image/registry/helper/response_headers.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/io/hostport.h"
#include "common/rules/node/metadata.h"
#include "common/rules/shown_url.h"

#define REFUSAL_MAX ((size_t)64 << 10)
#define CONNECT_MS  15000L
#define HOPS_MAX    5

int http_client_init(struct http_client *w, struct sw_err *err)
{
    w->easy = curl_easy_init();
    return w->easy != NULL ? 0 : sw_err_set(err, -ENOMEM, "create an HTTP client");
}

void http_client_fini(struct http_client *w)
{
    curl_easy_cleanup(w->easy);
}

struct exchange {
    struct http_client_call *call;
    CURL *easy;
    bool stopped;       /* by take() or alive() */
    int64_t timeout_ms; /* until the response begins */
    curl_off_t moved;   /* bytes sent and received */
    int64_t moved_ns;   /* when that number last changed */
    bool timed_out;
    bool polls_connected; /* libcurl before 7.80 does not call on_connected() */
};

/* ---- libcurl callbacks ----------------------------------------------------------------------- */

static size_t on_data(char *data, size_t one, size_t n, void *arg)
{
    struct exchange *x = arg;
    struct http_client_call *c = x->call;

    n *= one;
    (void)curl_easy_getinfo(x->easy, CURLINFO_RESPONSE_CODE, &c->status);
    if (c->status >= 200 && c->status < 300) {
        x->stopped = c->take != NULL && c->take(c->arg, data, n) < 0;
        return x->stopped ? CURL_WRITEFUNC_ERROR : n;
    }
    if (c->refusal.len + n > REFUSAL_MAX)
        return CURL_WRITEFUNC_ERROR; /* enough for the error message */
    sw_buf_add(&c->refusal, data, n);
    return n;
}

static size_t on_header(char *line, size_t one, size_t n, void *arg)
{
    return response_headers_add(arg, line, n * one) ? n * one : CURL_WRITEFUNC_ERROR;
}

/* There is deliberately no seek callback, so libcurl cannot resend. Part of an interrupted chunk
 * may have arrived, and the registry must be asked for its offset first. */
static size_t on_upload(char *to, size_t one, size_t n, void *arg)
{
    struct exchange *x = arg;
    uint64_t left = x->call->file_size - x->call->sent;
    ssize_t r = pread(x->call->file, to, (size_t)SW_MIN(left, (uint64_t)(n * one)),
                      (off_t)(x->call->file_from + x->call->sent));

    if (r < 0 || (r == 0 && left > 0))
        return CURL_READFUNC_ABORT;
    x->call->sent += (uint64_t)r;
    return (size_t)r;
}

static size_t on_upload_gzip(char *to, size_t one, size_t n, void *arg)
{
    struct exchange *x = arg;
    ssize_t r = gzip_stream_read(x->call->gzip, to, n * one);

    x->call->sent = gzip_stream_consumed(x->call->gzip);
    return r < 0 ? CURL_READFUNC_ABORT : (size_t)r;
}

static int on_connected(void *arg, char *remote_ip, char *local_ip, int remote_port, int local_port)
{
    struct exchange *x = arg;

    (void)remote_ip, (void)local_ip, (void)remote_port, (void)local_port;
    x->call->connected = true;
    return CURL_PREREQFUNC_OK;
}

/* Not usable with all versions: libcurl 8 also sets this time when it fails to connect. */
static void poll_connected(const struct exchange *x)
{
    curl_off_t us = 0;

    if (x->polls_connected &&
        curl_easy_getinfo(x->easy, CURLINFO_PRETRANSFER_TIME_T, &us) == CURLE_OK && us > 0)
        x->call->connected = true;
}

/* Registries are silent for minutes while they commit, fetch or scan a layer. A download that has
 * begun gets less time, because it can be resumed on a new connection. */
static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total,
                       curl_off_t up)
{
    struct exchange *x = arg;
    int64_t limit_ms = down > 0 ? SW_MIN(x->timeout_ms, (int64_t)HTTP_STALL_MS) : x->timeout_ms;
    int64_t now = sw_mono_ns();

    (void)down_total, (void)up_total;
    poll_connected(x);
    if (down + up != x->moved) {
        x->moved = down + up;
        x->moved_ns = now;
    }
    x->timed_out = x->timed_out || (now - x->moved_ns) / SW_NS_PER_MS > limit_ms;
    x->stopped = x->stopped || (x->call->alive != NULL && x->call->alive(x->call->arg) < 0);
    return x->stopped || x->timed_out;
}

/* ---- one hop --------------------------------------------------------------------------------- */

static void set_blob(CURL *h, CURLoption option, const struct sw_buf *b)
{
    struct curl_blob blob = { b->data, b->len, CURL_BLOB_COPY };

    if (b->len > 0)
        (void)curl_easy_setopt(h, option, &blob);
}

/* The client certificate is sent only if the server is @known, that is, the endpoint itself. */
static void set_trust(CURL *h, const struct endpoint *e, bool known)
{
    if (e->insecure) {
        (void)curl_easy_setopt(h, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(h, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    if (e->ca_file[0] != '\0')
        (void)curl_easy_setopt(h, CURLOPT_CAINFO, e->ca_file);
    if (known) {
        set_blob(h, CURLOPT_SSLCERT_BLOB, &e->cert);
        set_blob(h, CURLOPT_SSLKEY_BLOB, &e->key);
    }
}

static struct curl_slist *add(struct curl_slist *all, const char *name, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *line = value == NULL ? NULL : sw_asprintf("%s: %s", name, value);

    return line != NULL ? sw_allocated(curl_slist_append(all, line)) : all;
}

/* libcurl sends header values as they are, so a line break in one would start another header. */
static bool is_header_value(const char *s)
{
    for (; s != NULL && *s != '\0'; s++)
        if ((unsigned char)*s < ' ' || *s == 0x7f)
            return false;
    return true;
}

static struct curl_slist *headers(const struct http_client_call *c, const char *url)
{
    struct curl_slist *all = curl_slist_append(NULL, "Expect:");
    char range[64];

    all = add(all, "Accept", c->accept);
    all = add(all, "Content-Type", c->type);
    if (!c->elsewhere)
        all = add(all, "Authorization", c->authorization);
    else if (c->redirect_url != NULL && http_same_server(url, c->redirect_url))
        all = add(all, "Authorization", c->redirect_authorization);
    if (c->ranged && c->file_size > 0) {
        (void)snprintf(range, sizeof(range), "%llu-%llu", (unsigned long long)c->file_from,
                       (unsigned long long)(c->file_from + c->file_size - 1));
        all = add(all, "Content-Range", range);
    }
    if (c->from > 0) {
        (void)snprintf(range, sizeof(range), "bytes=%llu-", (unsigned long long)c->from);
        all = add(all, "Range", range);
    }
    return all;
}

static void set_call(CURL *h, struct exchange *x)
{
    const struct http_client_call *c = x->call;

    if (strcmp(c->method, "HEAD") == 0) {
        (void)curl_easy_setopt(h, CURLOPT_NOBODY, 1L);
    } else if (c->file >= 0) {
        (void)curl_easy_setopt(h, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(h, CURLOPT_READFUNCTION,
                               c->gzip != NULL ? on_upload_gzip : on_upload);
        (void)curl_easy_setopt(h, CURLOPT_READDATA, x);
        (void)curl_easy_setopt(h, CURLOPT_INFILESIZE_LARGE,
                               c->gzip != NULL ? (curl_off_t)-1 : (curl_off_t)c->file_size);
        (void)curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, c->method);
    } else if (strcmp(c->method, "GET") != 0) {
        (void)curl_easy_setopt(h, CURLOPT_POSTFIELDS, c->form != NULL ? c->form : "");
        (void)curl_easy_setopt(h, CURLOPT_CUSTOMREQUEST, c->method);
    }
    (void)curl_easy_setopt(h, CURLOPT_WRITEFUNCTION, on_data);
    (void)curl_easy_setopt(h, CURLOPT_WRITEDATA, x);
    (void)curl_easy_setopt(h, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(h, CURLOPT_XFERINFODATA, x);
    (void)curl_easy_setopt(h, CURLOPT_NOPROGRESS, 0L);
    x->polls_connected = curl_easy_setopt(h, CURLOPT_PREREQFUNCTION, on_connected) != CURLE_OK;
    (void)curl_easy_setopt(h, CURLOPT_PREREQDATA, x);
}

static char *part(CURLU *u, CURLUPart what)
{
    char *text = NULL;

    return curl_url_get(u, what, &text, CURLU_DEFAULT_PORT) == CURLUE_OK ? text : NULL;
}

static bool bypasses_proxy(const struct endpoints *s, const char *url)
{
    CURLU *u = curl_url();
    bool valid = u != NULL && curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK;
    char *host = valid ? part(u, CURLUPART_HOST) : NULL;
    char *port = valid ? part(u, CURLUPART_PORT) : NULL;
    bool direct = host != NULL && port != NULL && no_proxy_matches(s->no_proxy, host, port);

    curl_free(host);
    curl_free(port);
    curl_url_cleanup(u);
    return direct;
}

/* It sees the address after DNS and after each redirect. */
static curl_socket_t open_unless_metadata(void *arg, curlsocktype purpose, struct curl_sockaddr *a)
{
    (void)arg, (void)purpose;
    return sw_is_metadata(sw_ip_of_sockaddr(&a->addr))
               ? CURL_SOCKET_BAD
               : socket(a->family, a->socktype | SOCK_CLOEXEC, a->protocol);
}

static void set_common_options(CURL *h, const struct endpoints *s, const char *url, char *why)
{
    SW_CLEANUP(sw_free_ptr) char *agent = sw_asprintf("swarm/%s", sw_version);

    (void)curl_easy_setopt(h, CURLOPT_URL, url);
    (void)curl_easy_setopt(h, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    (void)curl_easy_setopt(h, CURLOPT_USERAGENT, agent);
    (void)curl_easy_setopt(h, CURLOPT_NOPROXY, bypasses_proxy(s, url) ? "*" : "");
    (void)curl_easy_setopt(h, CURLOPT_NOSIGNAL, 1L);
    if (s->no_metadata)
        (void)curl_easy_setopt(h, CURLOPT_OPENSOCKETFUNCTION, open_unless_metadata);
    (void)curl_easy_setopt(h, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    /* keeps NAT mappings alive while the server is silent */
    (void)curl_easy_setopt(h, CURLOPT_TCP_KEEPALIVE, 1L);
    (void)curl_easy_setopt(h, CURLOPT_BUFFERSIZE, 65536L);
    (void)curl_easy_setopt(h, CURLOPT_ERRORBUFFER, why);
}

/* ---- the response ---------------------------------------------------------------------------- */

/* Resolves @where relative to the URL @base. */
static void resolve(const char *base, const char *where, char out[HTTP_URL_MAX])
{
    CURLU *u = curl_url();
    char *whole = NULL;

    out[0] = '\0';
    if (u != NULL && curl_url_set(u, CURLUPART_URL, base, 0) == CURLUE_OK &&
        curl_url_set(u, CURLUPART_URL, where, 0) == CURLUE_OK &&
        curl_url_get(u, CURLUPART_URL, &whole, 0) == CURLUE_OK && strlen(whole) < HTTP_URL_MAX)
        strcpy(out, whole);
    curl_free(whole);
    curl_url_cleanup(u);
}

/* In an upload's Range header, "0-99" means 100 bytes, but "0-0" means none. Some registries prefix
 * it with "bytes=". */
static uint64_t received(const char *range)
{
    const char *last = strchr(range, '-');
    uint64_t n = last != NULL ? sw_uint_or(last + 1, 0) : 0;

    return n > 0 ? n + 1 : 0;
}

static void read_headers(CURL *h, const struct response_headers *fields, const char *url,
                         struct http_client_call *c)
{
    const char *type = response_headers_get(fields, "Content-Type", NULL);
    const char *digest = response_headers_get(fields, "Docker-Content-Digest", NULL);
    const char *where = response_headers_get(fields, "Location", NULL);
    const char *link = response_headers_get(fields, "Link", NULL);
    const char *after = response_headers_get(fields, "Retry-After", NULL);
    const char *range = response_headers_get(fields, "Range", NULL);
    const char *modified = response_headers_get(fields, "Last-Modified", NULL);
    time_t when = modified != NULL ? curl_getdate(modified, NULL) : 0;
    curl_off_t wait = 0;

    c->modified_s = when > 0 ? when : 0;
    (void)curl_easy_getinfo(h, CURLINFO_RESPONSE_CODE, &c->status);
    (void)snprintf(c->media_type, sizeof(c->media_type), "%.*s",
                   type != NULL ? (int)strcspn(type, "; ") : 0, type != NULL ? type : "");
    (void)snprintf(c->digest, sizeof(c->digest), "%s", digest != NULL ? digest : "");
    c->received = range != NULL ? received(range) : 0;
    c->where[0] = '\0';
    if (where != NULL) {
        resolve(url, where, c->where);
    } else if (link != NULL && *link == '<' && strstr(link, "rel=\"next\"") != NULL) {
        SW_CLEANUP(sw_free_ptr) char *next = sw_strndup(link + 1, strcspn(link + 1, ">"));

        resolve(url, next, c->where);
    }
    if (after != NULL && curl_easy_getinfo(h, CURLINFO_RETRY_AFTER, &wait) == CURLE_OK)
        c->retry_after_s = (long)wait;
    memset(&c->challenge, 0, sizeof(c->challenge));
    for (const char *v = NULL; (v = response_headers_get(fields, "WWW-Authenticate", v)) != NULL;)
        challenge_add(&c->challenge, v);
}

static int no_answer(struct http_client_call *c, CURL *h, const char *url, CURLcode code,
                     const char *why, struct sw_err *err)
{
    long tunnel = 0; /* the proxy's status for CONNECT */

    (void)curl_easy_getinfo(h, CURLINFO_HTTP_CONNECTCODE, &tunnel);
    c->no_answer = code == CURLE_COULDNT_CONNECT || code == CURLE_COULDNT_RESOLVE_HOST ||
                   code == CURLE_COULDNT_RESOLVE_PROXY || code == CURLE_SSL_CONNECT_ERROR ||
                   code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_GOT_NOTHING ||
                   code == CURLE_OPERATION_TIMEDOUT || tunnel >= 300;
    return sw_err_set(err, SW_E_UNAVAILABLE, "%s \"%s\": %s", c->method, sw_shown_url(url).s,
                      *why != '\0' ? why : curl_easy_strerror(code));
}

static int timed_out(struct http_client_call *c, const struct exchange *x, const char *url,
                     struct sw_err *err)
{
    bool begun = c->status >= 200;

    c->no_answer = !c->connected;
    return sw_err_set(err, c->connected && !begun ? SW_E_DEADLINE : SW_E_UNAVAILABLE,
                      "%s \"%s\": timeout: no data from the server for %lld s", c->method,
                      sw_shown_url(url).s, (long long)((sw_mono_ns() - x->moved_ns) / SW_NS_PER_S));
}

/* When an upload fails on a reused connection, libcurl wants to rewind it, which on_upload() does
 * not allow. Version 8.14 then fails the handle's next request for that reason too. */
static void replace_handle(struct http_client *w)
{
    CURL *fresh = curl_easy_init();

    if (fresh == NULL)
        return;
    curl_easy_cleanup(w->easy);
    w->easy = fresh;
}

static int hop(struct http_client *w, const struct endpoints *s, const struct endpoint *e,
               const char *url, struct http_client_call *c, struct sw_err *err)
{
    char why[CURL_ERROR_SIZE] = "";
    struct exchange x = { .call = c,
                          .easy = w->easy,
                          .timeout_ms = c->slow ? s->timeout_ms
                                                : SW_MIN(s->timeout_ms, (int64_t)HTTP_STALL_MS),
                          .moved_ns = sw_mono_ns() };
    SW_CLEANUP(response_headers_fini) struct response_headers fields = { .complete = false };
    struct curl_slist *list = headers(c, url);
    CURLcode code;

    curl_easy_reset(w->easy);
    set_common_options(w->easy, s, url, why);
    set_trust(w->easy, e, http_same_server(url, e->url));
    set_call(w->easy, &x);
    (void)curl_easy_setopt(w->easy, CURLOPT_HTTPHEADER, list);
    (void)curl_easy_setopt(w->easy, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(w->easy, CURLOPT_HEADERDATA, &fields);
    (void)curl_easy_setopt(w->easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    sw_buf_clear(&c->refusal);
    c->status = 0;
    c->sent = 0;
    if (c->gzip != NULL)
        gzip_stream_rewind(c->gzip);
    c->retry_after_s = -1;
    code = curl_easy_perform(w->easy);
    curl_slist_free_all(list);
    poll_connected(&x);
    read_headers(w->easy, &fields, url, c);
    if (x.stopped)
        return sw_err_set(err, SW_E_CANCELED, "canceled");
    if (x.timed_out && code != CURLE_OK)
        return timed_out(c, &x, url, err);
    if (code == CURLE_OK || (code == CURLE_WRITE_ERROR && c->status >= 300))
        return 0;
    if (code == CURLE_SSL_CACERT_BADFILE && e->ca_file[0] != '\0')
        strcpy(why, "a *.crt file in certs.d is not a PEM certificate");
    return no_answer(c, w->easy, url, code, why, err);
}

/* ---- redirects ------------------------------------------------------------------------------- */

static bool is_redirect(const struct http_client_call *c)
{
    return (c->status == 301 || c->status == 302 || c->status == 303 || c->status == 307 ||
            c->status == 308) &&
           c->where[0] != '\0' && c->file < 0 &&
           (strcmp(c->method, "GET") == 0 || strcmp(c->method, "HEAD") == 0);
}

bool http_same_server(const char *a, const char *b)
{
    static const CURLUPart parts[] = { CURLUPART_SCHEME, CURLUPART_HOST, CURLUPART_PORT };
    CURLU *ua = curl_url();
    CURLU *ub = curl_url();
    bool same = ua != NULL && ub != NULL && curl_url_set(ua, CURLUPART_URL, a, 0) == CURLUE_OK &&
                curl_url_set(ub, CURLUPART_URL, b, 0) == CURLUE_OK;

    for (size_t i = 0; same && i < SW_ARRAY_LEN(parts); i++) {
        char *pa = part(ua, parts[i]);
        char *pb = part(ub, parts[i]);

        same = pa != NULL && pb != NULL && strcasecmp(pa, pb) == 0;
        curl_free(pa);
        curl_free(pb);
    }
    curl_url_cleanup(ua);
    curl_url_cleanup(ub);
    return same;
}

int http_client_send(struct http_client *w, const struct endpoints *s, const struct endpoint *e,
                     struct http_client_call *c, struct sw_err *err)
{
    char *url = c->final_url;

    c->status = 0;
    c->no_answer = false;
    c->elsewhere = false;
    c->connected = false;
    if (strlen(c->url) >= sizeof(c->final_url))
        return sw_err_set(err, SW_E_PROTOCOL, "a registry URL is too long");
    if (!is_header_value(c->authorization) || !is_header_value(c->redirect_authorization) ||
        !is_header_value(c->type))
        return sw_err_set(err, SW_E_PROTOCOL, "a token or media type contains control characters");
    strcpy(url, c->url);
    for (unsigned i = 0; i <= HOPS_MAX; i++) {
        int r = hop(w, s, e, url, c, err);

        if (r < 0 && c->file >= 0)
            replace_handle(w);
        if (r < 0 || !is_redirect(c))
            return r;
        if (strncmp(url, "https:", 6) == 0 && strncmp(c->where, "https:", 6) != 0 && !e->insecure)
            return sw_err_set(err, SW_E_PROTOCOL, "the registry redirects from https to %s",
                              sw_shown_url(c->where).s);
        c->elsewhere = c->elsewhere || !http_same_server(url, c->where);
        strcpy(url, c->where);
    }
    return sw_err_set(err, SW_E_PROTOCOL, "too many redirects from the registry");
}

/* ---- webhooks -------------------------------------------------------------------------------- */

/* Only the status matters, so the transfer ends at the first byte of the body. */
static size_t refuse_data(char *data, size_t one, size_t n, void *arg)
{
    (void)data, (void)one, (void)n, (void)arg;
    return CURL_WRITEFUNC_ERROR;
}

static int post_headers(const json_t *lines, struct curl_slist **all, struct sw_err *err)
{
    *all = sw_allocated(curl_slist_append(NULL, "Expect:"));
    for (size_t i = 0; i < json_array_size(lines); i++) {
        const char *line = json_string_value(json_array_get(lines, i));

        if (line == NULL || !is_header_value(line))
            return sw_err_set(err, SW_E_PROTOCOL, "a header contains control characters");
        *all = sw_allocated(curl_slist_append(*all, line));
    }
    return 0;
}

/* libcurl's detailed message names the host, so only the text for its error code is used. */
static int post_failed(CURL *h, CURLcode code, struct sw_err *err)
{
    long tunnel = 0;
    long os_errno = 0;

    (void)curl_easy_getinfo(h, CURLINFO_HTTP_CONNECTCODE, &tunnel);
    (void)curl_easy_getinfo(h, CURLINFO_OS_ERRNO, &os_errno);
    if (tunnel >= 300)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the proxy responded with status %ld", tunnel);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the server's certificate cannot be verified");
    if (code == CURLE_COULDNT_CONNECT && os_errno != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "cannot connect: %s", strerror((int)os_errno));
    return sw_err_set(err, SW_E_UNAVAILABLE, "%s", curl_easy_strerror(code));
}

int http_client_post(struct http_client *w, const struct endpoints *s, struct http_client_post *p,
                     struct sw_err *err)
{
    struct curl_slist *list = NULL;
    curl_off_t wait = 0;
    CURLcode code;

    if (post_headers(p->headers, &list, err) < 0) {
        curl_slist_free_all(list);
        return err->code;
    }
    curl_easy_reset(w->easy);
    set_common_options(w->easy, s, p->url, NULL);
    set_trust(w->easy, &s->ends[0], true);
    (void)curl_easy_setopt(w->easy, CURLOPT_TIMEOUT_MS, (long)s->timeout_ms);
    if (p->body[0] != '\0')
        (void)curl_easy_setopt(w->easy, CURLOPT_POSTFIELDS, p->body);
    (void)curl_easy_setopt(w->easy, CURLOPT_HTTPHEADER, list);
    (void)curl_easy_setopt(w->easy, CURLOPT_WRITEFUNCTION, refuse_data);
    code = curl_easy_perform(w->easy);
    curl_slist_free_all(list);
    (void)curl_easy_getinfo(w->easy, CURLINFO_RESPONSE_CODE, &p->status);
    (void)curl_easy_getinfo(w->easy, CURLINFO_RETRY_AFTER, &wait);
    p->retry_after_s = (long)wait;
    return p->status >= 200 ? 0 : post_failed(w->easy, code, err);
}
