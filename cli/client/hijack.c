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
#include "common/base/parse.h"

#define HEAD_MAX (64u << 10)

struct hijack {
    struct client *c;
    curl_socket_t socket;
    struct sw_buf early; /* stream data that arrived with the response headers */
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

ssize_t hijack_receive(struct hijack *h, void *p, size_t n)
{
    size_t got = 0;
    CURLcode r;

    if (h->early.len > 0) {
        got = n < h->early.len ? n : h->early.len;
        memcpy(p, h->early.data, got);
        sw_buf_consume(&h->early, got);
        return (ssize_t)got;
    }
    r = curl_easy_recv(h->c->curl, p, n, &got);
    return r == CURLE_AGAIN ? -EAGAIN : r == CURLE_OK ? (ssize_t)got : 0;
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

/* Returns the length of the response headers in @in, or 0 if the connection was closed first or the
 * headers exceed HEAD_MAX. */
static size_t read_head(struct hijack *h, struct sw_buf *in)
{
    for (;;) {
        const char *end = strstr(sw_buf_str(in), "\r\n\r\n");
        char block[4096];
        ssize_t n;

        if (end != NULL)
            return (size_t)(end - sw_buf_str(in)) + 4;
        n = in->len < HEAD_MAX ? hijack_receive(h, block, sizeof(block)) : 0;
        if (n == 0)
            return 0;
        if (n < 0)
            wait_for(h, POLLIN);
        else
            sw_buf_add(in, block, (size_t)n);
    }
}

/* Reads the body of an error response according to Content-Length and leaves only it in @in. */
static void read_body(struct hijack *h, struct sw_buf *in, size_t head)
{
    const char *length = strcasestr(sw_buf_str(in), "\r\nContent-Length:");
    size_t want = length != NULL ? (size_t)sw_uint_or(length + 17, 0) : 0;

    while (in->len < head + want && want < HEAD_MAX) {
        char block[4096];
        ssize_t n = hijack_receive(h, block, sizeof(block));

        if (n == 0)
            break;
        if (n < 0)
            wait_for(h, POLLIN);
        else
            sw_buf_add(in, block, (size_t)n);
    }
    sw_buf_consume(in, head);
}

static int send_request(struct hijack *h, const char *path, const char *headers, const json_t *body,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf in = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    size_t head;
    long status;

    if (body != NULL)
        gojson_compact(&text, body, false);
    sw_buf_printf(&out,
                  "POST /v%s%s HTTP/1.1\r\nHost: localhost\r\nUser-Agent: " CLIENT_AGENT "\r\n"
                  "Content-Length: %zu\r\nContent-Type: application/json\r\nConnection: Upgrade\r\n"
                  "%s\r\n",
                  client_api_version(h->c), path, text.len, headers);
    sw_buf_add(&out, text.data, text.len);
    head = send_all(h, &out) ? read_head(h, &in) : 0;
    if (head == 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the daemon closed the connection");
    status = (long)sw_int_or(sw_buf_str(&in) + strcspn(sw_buf_str(&in), " "), 0);
    if (status >= 400) {
        read_body(h, &in, head);
        return client_fail_status(h->c, status, &in, err);
    }
    sw_buf_add(&h->early, in.data + head, in.len - head);
    return 0;
}

int hijack_dial(struct hijack **out, struct client *c, struct sw_err *err)
{
    struct hijack *h = cli_alloc(sizeof(*h));
    CURLcode rc;
    int r = client_clone(&h->c, c, err);

    if (r == 0) {
        client_set_transport(h->c, h->c->base);
        curl_easy_setopt(h->c->curl, CURLOPT_CONNECT_ONLY, 1L);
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
    return hijack_upgrade(out, c, path, "Upgrade: tcp\r\n", body, err);
}

int hijack_upgrade(struct hijack **out, struct client *c, const char *path, const char *headers,
                   const json_t *body, struct sw_err *err)
{
    struct hijack *h = NULL;

    if (client_negotiate(c, err) < 0 || hijack_dial(&h, c, err) < 0)
        return err->code;
    if (send_request(h, path, headers, body, err) < 0) {
        hijack_close(h);
        return err->code;
    }
    *out = h;
    return 0;
}
