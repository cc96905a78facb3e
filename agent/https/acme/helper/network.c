/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/network.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <resolv.h>
#include <string.h>

#define CURL_DISABLE_DEPRECATION /* the successor of CURLOPT_PROTOCOLS needs libcurl 7.85 */
#include <curl/curl.h>
#include <openssl/ssl.h>

#include "agent/https/acme/helper/import.h"
#include "agent/image/registry/helper/no_proxy.h"
#include "common/base/version.h"

#define CONNECT_MS     10000L
#define REQUEST_MS     30000L
#define CHECK_MS       3000L
#define BODY_MAX_BYTES (1024 * 1024)
#define DNS_TIMEOUT_S  2

/* A process runs one step, so all its requests have the same roots and can share a connection. */
static CURL *easy;

static size_t on_body(char *data, size_t size, size_t n, void *arg)
{
    struct sw_buf *body = arg;

    if (body->len + size * n > BODY_MAX_BYTES)
        return 0;
    sw_buf_add(body, data, size * n);
    return sw_buf_failed(body) ? 0 : n;
}

static size_t on_header(char *data, size_t size, size_t n, void *arg)
{
    acme_response_header(arg, data, size * n);
    return n;
}

/* CURLOPT_CAINFO_BLOB would need libcurl 7.77. */
static CURLcode add_roots(CURL *h, void *ssl_ctx, void *pem)
{
    SW_CLEANUP(x509_list_free_ptr) STACK_OF(X509) *roots = sw_allocated(sk_X509_new_null());
    struct sw_err err;

    (void)h;
    if (import_certificates(pem, roots, &err) < 0)
        return CURLE_SSL_CACERT_BADFILE;
    for (int i = 0; i < sk_X509_num(roots); i++)
        (void)X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl_ctx), sk_X509_value(roots, i));
    return CURLE_OK;
}

static bool bypasses_proxy(const char *url)
{
    const char *list = getenv("NO_PROXY") != NULL ? getenv("NO_PROXY") : getenv("no_proxy");
    CURLU *u = sw_allocated(curl_url());
    char *host = NULL, *port = NULL;
    bool bypasses = curl_url_set(u, CURLUPART_URL, url, 0) == CURLUE_OK &&
                    curl_url_get(u, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
                    curl_url_get(u, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
                    no_proxy_matches(list != NULL ? list : "", host, port);

    curl_free(host);
    curl_free(port);
    curl_url_cleanup(u);
    return bypasses;
}

static void set_options(const struct network_request *q, struct acme_response *out)
{
    SW_CLEANUP(sw_free_ptr) char *agent = sw_asprintf("swarm-acme/%s", sw_version);
    bool direct = q->address != NULL;

    (void)curl_easy_setopt(easy, CURLOPT_URL, q->url);
    (void)curl_easy_setopt(easy, CURLOPT_PROTOCOLS,
                           (long)(direct ? CURLPROTO_HTTP | CURLPROTO_HTTPS : CURLPROTO_HTTPS));
    if (direct) {
        (void)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    (void)curl_easy_setopt(easy, CURLOPT_NOPROXY, direct || bypasses_proxy(q->url) ? "*" : "");
    (void)curl_easy_setopt(easy, CURLOPT_FORBID_REUSE, (long)direct);
    (void)curl_easy_setopt(easy, CURLOPT_USERAGENT, agent);
    (void)curl_easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, CONNECT_MS);
    (void)curl_easy_setopt(easy, CURLOPT_TIMEOUT_MS, direct ? CHECK_MS : REQUEST_MS);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    (void)curl_easy_setopt(easy, CURLOPT_WRITEDATA, &out->body);
    (void)curl_easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(easy, CURLOPT_HEADERDATA, out);
    (void)curl_easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    (void)curl_easy_setopt(easy, CURLOPT_NOBODY, (long)(strcmp(q->method, "HEAD") == 0));
    (void)curl_easy_setopt(easy, CURLOPT_CUSTOMREQUEST, q->method);
    if (q->body != NULL)
        (void)curl_easy_setopt(easy, CURLOPT_POSTFIELDS, q->body);
    if (q->ca != NULL && q->ca[0] != '\0') {
        (void)curl_easy_setopt(easy, CURLOPT_CAINFO, NULL);
        (void)curl_easy_setopt(easy, CURLOPT_CAPATH, NULL);
        (void)curl_easy_setopt(easy, CURLOPT_SSL_CTX_FUNCTION, add_roots);
        (void)curl_easy_setopt(easy, CURLOPT_SSL_CTX_DATA, q->ca);
    }
}

/* @line is owned. */
static void append(struct curl_slist **list, char *line)
{
    *list = sw_allocated(curl_slist_append(*list, line));
    sw_free(line);
}

/* libcurl's detailed message has durations, so it would differ at every attempt. */
static int request_error(CURLcode code, struct sw_err *err)
{
    long errnum = 0;

    (void)curl_easy_getinfo(easy, CURLINFO_OS_ERRNO, &errnum);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return sw_err_set(err, SW_E_UNAVAILABLE, "its TLS certificate is not trusted");
    if (code != CURLE_COULDNT_CONNECT || errnum == 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "%s", curl_easy_strerror(code));
    return sw_err_set(
        err, errnum == ENETUNREACH || errnum == EADDRNOTAVAIL ? -ENETUNREACH : SW_E_UNAVAILABLE,
        "%s", strerror((int)errnum));
}

int network_http(const struct network_request *q, struct acme_response *out, struct sw_err *err)
{
    struct curl_slist *headers = NULL, *connect_to = NULL;
    CURLcode code;

    acme_response_fini(out);
    if (easy == NULL)
        easy = sw_allocated(curl_easy_init());
    curl_easy_reset(easy);
    set_options(q, out);
    if (q->body != NULL)
        append(&headers, sw_asprintf("Content-Type: %s", q->content_type));
    if (q->token != NULL)
        append(&headers, sw_asprintf("Authorization: Bearer %s", q->token));
    if (q->address != NULL)
        append(&connect_to,
               sw_asprintf(strchr(q->address, ':') != NULL ? "::[%s]:" : "::%s:", q->address));
    (void)curl_easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(easy, CURLOPT_CONNECT_TO, connect_to);
    code = curl_easy_perform(easy);
    curl_slist_free_all(headers);
    curl_slist_free_all(connect_to);
    if (code != CURLE_OK)
        return request_error(code, err);
    (void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &out->status);
    acme_response_end(out);
    return 0;
}

void network_close(void)
{
    curl_easy_cleanup(sw_steal(easy));
}

int network_resolve(const char *name, struct sw_strs *out, struct sw_err *err)
{
    /* The final dot excludes the search domains and /etc/hosts, which the CA does not have. */
    SW_CLEANUP(sw_free_ptr) char *absolute = sw_asprintf("%s.", name);
    struct addrinfo *list = NULL;
    int r = getaddrinfo(absolute, NULL, &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &list);

    if (r != 0)
        return sw_err_set(err,
                          r == EAI_NONAME || r == EAI_NODATA ? SW_E_NOT_FOUND : SW_E_UNAVAILABLE,
                          "%s", gai_strerror(r));
    for (struct addrinfo *a = list; a != NULL && out->n < NETWORK_ADDRESSES_MAX; a = a->ai_next) {
        char text[NI_MAXHOST];

        if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof(text), NULL, 0, NI_NUMERICHOST) ==
            0)
            sw_strs_insert(out, text);
    }
    freeaddrinfo(list);
    return 0;
}

size_t network_dns(const char *server, const char *name, int type, uint8_t *answer, size_t size)
{
    struct sockaddr_in to = { .sin_family = AF_INET, .sin_port = htons(NS_DEFAULTPORT) };
    struct __res_state state = { 0 };
    uint8_t query[NS_PACKETSZ];
    int len;

    if ((server != NULL && inet_pton(AF_INET, server, &to.sin_addr) != 1) || res_ninit(&state) < 0)
        return 0;
    state.retrans = DNS_TIMEOUT_S;
    if (server != NULL) {
        state.nsaddr_list[0] = to;
        state.nscount = 1;
        state.retry = 1;
    }
    len =
        res_nmkquery(&state, ns_o_query, name, ns_c_in, type, NULL, 0, NULL, query, sizeof(query));
    if (len > 0)
        len = res_nsend(&state, query, len, answer, (int)size);
    res_nclose(&state);
    return len > 0 && (size_t)len <= size ? (size_t)len : 0;
}

void network_pause(unsigned ms)
{
    (void)poll(NULL, 0, (int)ms);
}
