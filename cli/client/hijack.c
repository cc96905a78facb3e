/* SPDX-License-Identifier: Apache-2.0
 * hijack.c - raw streams to the daemon. libcurl only connects; the request is written by hand. */
#include "cli/client/hijack.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include <openssl/ssl.h>

#include "cli/client/client_priv.h"
#include "cli/render/gojson.h"
#include "common/base/bytes.h"
#include "common/base/parse.h"

#define HEAD_MAX (64u << 10)
#define CLOSED   "the daemon closed the connection"

struct hijack {
    struct client *c;
    curl_socket_t socket;
    struct sw_buf early; /* the response headers, and then the stream data that arrived with them */
};

void hijack_close(struct hijack *h)
{
    if (h == NULL)
        return;
    client_free(h->c);
    sw_buf_fini(&h->early);
    sw_free(h);
}

int hijack_fd(const struct hijack *h)
{
    return h->socket;
}

bool hijack_takes_early_data(const struct hijack *h)
{
    return h->c->ssh_runs_swarm;
}

ssize_t hijack_send(struct hijack *h, const void *p, size_t n)
{
    size_t sent = 0;
    CURLcode r = curl_easy_send(h->c->curl, p, n, &sent);

    return r == CURLE_OK ? (ssize_t)sent : r == CURLE_AGAIN ? 0 : -EPIPE;
}

static void wait_for(const struct hijack *h, short events)
{
    struct pollfd p = { .fd = h->socket, .events = events };

    (void)poll(&p, 1, -1);
}

/* libcurl has no half-close, so use shutdown(2) directly, or send close_notify on TLS. */
void hijack_send_end(struct hijack *h)
{
    const struct curl_tlssessioninfo *tls = NULL;
    SSL *ssl = NULL;
    int tries = 3;

    if (curl_easy_getinfo(h->c->curl, CURLINFO_TLS_SSL_PTR, &tls) == CURLE_OK && tls != NULL &&
        tls->backend == CURLSSLBACKEND_OPENSSL)
        ssl = tls->internals;
    if (ssl == NULL)
        (void)shutdown(h->socket, SHUT_WR);
    while (ssl != NULL && SSL_shutdown(ssl) < 0 && tries-- > 0)
        wait_for(h, POLLOUT);
}

static ssize_t read_socket(struct hijack *h, void *p, size_t n)
{
    size_t got = 0;
    CURLcode r = curl_easy_recv(h->c->curl, p, n, &got);

    return r == CURLE_AGAIN ? -EAGAIN : r == CURLE_OK ? (ssize_t)got : 0;
}

ssize_t hijack_receive(struct hijack *h, void *p, size_t n)
{
    size_t got = n < h->early.len ? n : h->early.len;

    if (h->early.len == 0)
        return read_socket(h, p, n);
    memcpy(p, h->early.data, got);
    sw_buf_consume(&h->early, got);
    return (ssize_t)got;
}

static bool send_all(struct hijack *h, const struct sw_buf *text)
{
    for (size_t at = 0; at < text->len;) {
        ssize_t n = hijack_send(h, text->data + at, text->len - at);

        if (n < 0)
            return false;
        if (n == 0)
            wait_for(h, POLLOUT);
        at += (size_t)n;
    }
    return true;
}

/* Return: as hijack_response(). @ended: no more bytes will come. */
static int parse_response(struct hijack *h, bool ended, struct sw_err *err)
{
    const char *text = sw_buf_str(&h->early);
    const char *end = strstr(text, "\r\n\r\n");
    const char *length = sw_strcasestr(text, "\r\nContent-Length:");
    const long status = (long)sw_int_or(text + strcspn(text, " "), 0);
    size_t head;

    if (end == NULL)
        return ended ? sw_err_set(err, SW_E_UNAVAILABLE, CLOSED) : HIJACK_PENDING;
    head = (size_t)(end - text) + 4;
    if (status >= 400 && !ended && length != NULL &&
        h->early.len - head < sw_uint_or(length + 17, 0))
        return HIJACK_PENDING;
    sw_buf_consume(&h->early, head);
    return status >= 400 ? client_fail_status(h->c, status, &h->early, err) : 0;
}

int hijack_response(struct hijack *h, struct sw_err *err)
{
    int r = HIJACK_PENDING;

    while (r == HIJACK_PENDING) {
        char block[4096];
        ssize_t n = h->early.len < HEAD_MAX ? read_socket(h, block, sizeof(block)) : 0;

        if (n < 0)
            break;
        sw_buf_add(&h->early, block, (size_t)n);
        r = parse_response(h, n == 0, err);
    }
    return r;
}

static int send_request(struct hijack *h, const char *path, const char *headers, const json_t *body,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (body != NULL)
        gojson_compact(&text, body, false);
    sw_buf_printf(&out,
                  "POST /v%s%s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: " CLIENT_AGENT "\r\n"
                  "Content-Length: %zu\r\nContent-Type: application/json\r\nConnection: Upgrade\r\n"
                  "%s\r\n%s\r\n",
                  client_api_version(h->c), path, text.len, client_release_header(), headers);
    sw_buf_add(&out, text.data, text.len);
    return send_all(h, &out) ? 0 : sw_err_set(err, SW_E_UNAVAILABLE, CLOSED);
}

int hijack_dial(struct hijack **out, struct client *c, struct sw_err *err)
{
    struct hijack *h = cli_alloc(sizeof(*h));
    CURLcode rc;
    int r = client_clone(&h->c, c, err);

    if (r == 0) {
        client_set_transport(h->c, h->c->base);
        curl_easy_setopt(h->c->curl, CURLOPT_CONNECT_ONLY, 1L);
        curl_easy_setopt(h->c->curl, CURLOPT_TCP_KEEPALIVE, 1L);
        rc = curl_easy_perform(h->c->curl);
        if (rc == CURLE_OK)
            rc = curl_easy_getinfo(h->c->curl, CURLINFO_ACTIVESOCKET, &h->socket);
        if (rc != CURLE_OK)
            r = client_fail_transport(h->c, rc, err);
    }
    if (r < 0)
        hijack_close(h);
    else
        *out = h;
    return r;
}

int hijack_open(struct hijack **out, struct client *c, const char *path, const json_t *body,
                struct sw_err *err)
{
    if (hijack_upgrade(out, c, path, "Upgrade: tcp\r\n", body, err) < 0)
        return err->code;
    ssh_proxy_set_interactive(c->ssh);
    return 0;
}

int hijack_request(struct hijack **out, struct client *c, const char *path, const char *headers,
                   const json_t *body, struct sw_err *err)
{
    struct hijack *h = NULL;

    if (client_negotiate(c, err) < 0 || client_check_release(c, path, err) < 0 ||
        hijack_dial(&h, c, err) < 0)
        return err->code;
    if (send_request(h, path, headers, body, err) < 0) {
        hijack_close(h);
        return err->code;
    }
    *out = h;
    return 0;
}

int hijack_upgrade(struct hijack **out, struct client *c, const char *path, const char *headers,
                   const json_t *body, struct sw_err *err)
{
    struct hijack *h = NULL;
    int r = hijack_request(&h, c, path, headers, body, err);

    while (h != NULL && (r = hijack_response(h, err)) == HIJACK_PENDING)
        wait_for(h, POLLIN);
    if (r < 0)
        hijack_close(h);
    else
        *out = h;
    return r;
}
