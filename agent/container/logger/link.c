/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/link.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

#define NODE_SYSLOG "/dev/log"

void link_init(struct link *l, const struct sw_log_address *to, const struct link_tls *files,
               int stop)
{
    *l = (struct link){ .to = *to, .files = *files, .stop = stop, .fd = -1 };
    l->datagrams = strcmp(to->scheme, "udp") == 0 || strcmp(to->scheme, "unixgram") == 0 ||
                   to->scheme[0] == '\0';
}

const char *link_socket_path(const struct link *l)
{
    if (l->to.scheme[0] == '\0')
        return NODE_SYSLOG;
    return strncmp(l->to.scheme, "unix", 4) == 0 ? l->to.host : NULL;
}

void link_name(const struct link *l, char *out, size_t size)
{
    bool path = l->to.port[0] == '\0';

    if (l->to.scheme[0] == '\0')
        (void)snprintf(out, size, "%s", NODE_SYSLOG);
    else
        (void)snprintf(out, size, "%s://%s%s%s", l->to.scheme, l->to.host, path ? "" : ":",
                       l->to.port);
}

/* Return: 0 if @fd is ready; -ETIMEDOUT; SW_E_CANCELED. */
static int await(const struct link *l, int fd, short events, int ms)
{
    struct pollfd fds[] = { { .fd = l->stop, .events = POLLIN }, { .fd = fd, .events = events } };
    int n;

    do
        n = poll(fds, 2, ms);
    while (n < 0 && errno == EINTR);
    if (fds[0].revents != 0)
        return SW_E_CANCELED;
    return n > 0 ? 0 : -ETIMEDOUT;
}

int link_pause(const struct link *l, uint64_t ms)
{
    return await(l, -1, 0, (int)ms) == SW_E_CANCELED ? SW_E_CANCELED : 0;
}

static int canceled(struct sw_err *err)
{
    return sw_err_set(err, SW_E_CANCELED, "shutting down");
}

/* ---- TLS ------------------------------------------------------------------------------------- */

/* libcurl depends on two dozen libraries of several megabytes in total, so it is loaded only by the
 * first tls_open(). */
#define LIBRARY "libcurl.so.4"

#undef curl_easy_setopt /* curl.h wraps these functions in type-checking macros */
#undef curl_easy_getinfo

static struct {
    __typeof__(curl_easy_init) *init;
    __typeof__(curl_easy_setopt) *setopt;
    __typeof__(curl_easy_perform) *perform;
    __typeof__(curl_easy_getinfo) *getinfo;
    __typeof__(curl_easy_send) *send;
    __typeof__(curl_easy_recv) *recv;
    __typeof__(curl_easy_cleanup) *cleanup;
    __typeof__(curl_easy_strerror) *strerror;
} curl;

struct tls {
    CURL *easy;
    curl_socket_t fd;
    char why[CURL_ERROR_SIZE];
};

static int load(struct sw_err *err)
{
    const struct {
        const char *name;
        void *to;
    } all[] = {
        { "curl_easy_init", &curl.init },       { "curl_easy_setopt", &curl.setopt },
        { "curl_easy_perform", &curl.perform }, { "curl_easy_getinfo", &curl.getinfo },
        { "curl_easy_send", &curl.send },       { "curl_easy_recv", &curl.recv },
        { "curl_easy_cleanup", &curl.cleanup }, { "curl_easy_strerror", &curl.strerror },
    };
    void *library = curl.strerror == NULL ? dlopen(LIBRARY, RTLD_NOW) : NULL;

    for (size_t i = 0; library != NULL && i < SW_ARRAY_LEN(all); i++) {
        void *f = dlsym(library, all[i].name);

        memcpy(all[i].to, &f, sizeof(f));
        if (f == NULL)
            break;
    }
    return curl.strerror != NULL ? 0 : sw_err_set(err, SW_E_UNSUPPORTED, "TLS needs " LIBRARY);
}

static void set_text(const struct tls *t, CURLoption o, const char *text)
{
    if (text[0] != '\0')
        (void)curl.setopt(t->easy, o, text);
}

static void set_up(const struct tls *t, const char *url, const struct link_tls *files)
{
    (void)curl.setopt(t->easy, CURLOPT_ERRORBUFFER, t->why);
    (void)curl.setopt(t->easy, CURLOPT_URL, url);
    (void)curl.setopt(t->easy, CURLOPT_CONNECT_ONLY, 1L);
    (void)curl.setopt(t->easy, CURLOPT_NOPROXY, "*");
    (void)curl.setopt(t->easy, CURLOPT_NOSIGNAL, 1L);
    (void)curl.setopt(t->easy, CURLOPT_SSL_ENABLE_ALPN, 0L);
    (void)curl.setopt(t->easy, CURLOPT_CONNECTTIMEOUT_MS, (long)LINK_WAIT_MS);
    set_text(t, CURLOPT_CAINFO, files->ca);
    set_text(t, CURLOPT_SSLCERT, files->cert);
    set_text(t, CURLOPT_SSLKEY, files->key);
    if (files->skip_verify) {
        (void)curl.setopt(t->easy, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl.setopt(t->easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

static void tls_close(struct tls *t)
{
    curl.cleanup(t->easy);
    sw_free(t);
}

/* Connects, and verifies the server's certificate. */
static int tls_open(struct tls **out, const char *host, const char *port,
                    const struct link_tls *files, struct sw_err *err)
{
    bool ipv6 = strchr(host, ':') != NULL;
    SW_CLEANUP(sw_free_ptr)
    char *url = sw_asprintf("https://%s%s%s:%s", ipv6 ? "[" : "", host, ipv6 ? "]" : "", port);
    struct tls *t;
    CURLcode r;

    if (load(err) < 0)
        return err->code;
    t = sw_calloc(1, sizeof(*t));
    t->easy = curl.init();
    if (t->easy == NULL) {
        sw_free(t);
        return sw_err_set(err, -ENOMEM, "connect by TLS");
    }
    set_up(t, url, files);
    r = curl.perform(t->easy);
    if (r == CURLE_OK)
        r = curl.getinfo(t->easy, CURLINFO_ACTIVESOCKET, &t->fd);
    if (r != CURLE_OK) {
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "%s",
                         t->why[0] != '\0' ? t->why : curl.strerror(r));
        tls_close(t);
        return err->code;
    }
    *out = t;
    return 0;
}

static ssize_t io_result(CURLcode r, size_t n)
{
    errno = r == CURLE_AGAIN ? EAGAIN : EIO;
    return r == CURLE_OK ? (ssize_t)n : -1;
}

/* This and tls_receive() are like non-blocking send(2) and recv(2). */
static ssize_t tls_send(struct tls *t, const void *p, size_t n)
{
    size_t done = 0;
    CURLcode r = curl.send(t->easy, p, n, &done);

    return io_result(r, done);
}

static ssize_t tls_receive(struct tls *t, void *p, size_t size)
{
    size_t done = 0;
    CURLcode r = curl.recv(t->easy, p, size, &done);

    return io_result(r, done);
}

/* ---- connecting ------------------------------------------------------------------------------ */

static int connect_to(struct link *l, int family, int type, const struct sockaddr *to,
                      socklen_t len)
{
    int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int e = 0;
    socklen_t size = sizeof(e);
    int r;

    if (fd < 0)
        return -errno;
    r = connect(fd, to, len) < 0 ? -errno : 0;
    if (r == -EINPROGRESS) {
        r = await(l, fd, POLLOUT, LINK_WAIT_MS);
        if (r == 0 && getsockopt(fd, SOL_SOCKET, SO_ERROR, &e, &size) == 0)
            r = -e;
    }
    if (r < 0)
        (void)close(fd);
    else
        l->fd = fd;
    return r;
}

static int connect_socket(struct link *l, const char *path, int type)
{
    struct sockaddr_un to = { .sun_family = AF_UNIX };

    memcpy(to.sun_path, path,
           strnlen(path, sizeof(to.sun_path) - 1)); /* sw_log_address() has checked the length */
    return connect_to(l, AF_UNIX, type, (const struct sockaddr *)&to, sizeof(to));
}

static int connect_host(struct link *l, int type, struct sw_err *err)
{
    const struct addrinfo hints = { .ai_socktype = type, .ai_flags = AI_ADDRCONFIG };
    struct addrinfo *all = NULL;
    int r = getaddrinfo(l->to.host, l->to.port, &hints, &all);

    if (r != 0)
        return sw_err_set(err, SW_E_UNAVAILABLE, "look up %s: %s", l->to.host, gai_strerror(r));
    r = -EHOSTUNREACH;
    for (const struct addrinfo *a = all; a != NULL && r < 0 && r != SW_E_CANCELED; a = a->ai_next)
        r = connect_to(l, a->ai_family, type, a->ai_addr, a->ai_addrlen);
    freeaddrinfo(all);
    return r == SW_E_CANCELED ? canceled(err) : r < 0 ? sw_err_errno(err, -r, "connect") : 0;
}

/* /dev/log is usually a datagram socket, but some syslog daemons use a stream socket. */
static int connect_local_syslog(struct link *l)
{
    int r = connect_socket(l, NODE_SYSLOG, SOCK_DGRAM);

    l->datagrams = true;
    if (r == -EPROTOTYPE) {
        l->datagrams = false;
        r = connect_socket(l, NODE_SYSLOG, SOCK_STREAM);
    }
    return r;
}

static bool is_closed(const struct link *l)
{
    char c;

    return !l->datagrams && l->tls == NULL && recv(l->fd, &c, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

int link_open(struct link *l, struct sw_err *err)
{
    const char *s = l->to.scheme;
    int r;

    if (l->fd >= 0 && !is_closed(l))
        return 0;
    link_close(l);
    if (strcmp(s, "tcp+tls") == 0 || strcmp(s, "tls") == 0) {
        r = tls_open(&l->tls, l->to.host, l->to.port, &l->files, err);
        if (r == 0)
            l->fd = l->tls->fd;
        return r;
    }
    if (strcmp(s, "udp") == 0 || strcmp(s, "tcp") == 0)
        return connect_host(l, s[0] == 'u' ? SOCK_DGRAM : SOCK_STREAM, err);
    if (s[0] == '\0')
        r = connect_local_syslog(l);
    else
        r = connect_socket(l, l->to.host, l->datagrams ? SOCK_DGRAM : SOCK_STREAM);
    return r == SW_E_CANCELED ? canceled(err) : r < 0 ? sw_err_errno(err, -r, "connect") : 0;
}

void link_close(struct link *l)
{
    if (l->tls != NULL)
        tls_close(l->tls); /* libcurl owns the descriptor */
    else if (l->fd >= 0)
        (void)close(l->fd);
    l->tls = NULL;
    l->fd = -1;
}

/* ---- sending and receiving-------------------------------------------------------------------- */

int link_send(struct link *l, const void *p, size_t n, struct sw_err *err)
{
    const char *at = p;

    while (n > 0) {
        ssize_t sent = l->tls != NULL ? tls_send(l->tls, at, n)
                                      : send(l->fd, at, n, MSG_NOSIGNAL | MSG_DONTWAIT);
        int e = sent < 0 ? errno : 0;
        int r;

        if (sent >= 0) {
            at += sent;
            n -= (size_t)sent;
            continue;
        }
        if (e == EINTR)
            continue;
        if (e != EAGAIN && e != ENOBUFS)
            return sw_err_errno(err, e, "send");
        r = await(l, l->fd, POLLOUT, LINK_WAIT_MS);
        if (r < 0)
            return r == SW_E_CANCELED ? canceled(err) : sw_err_errno(err, -r, "send");
    }
    return 0;
}

long link_receive(struct link *l, void *p, size_t size, struct sw_err *err)
{
    for (;;) {
        ssize_t n =
            l->tls != NULL ? tls_receive(l->tls, p, size) : recv(l->fd, p, size, MSG_DONTWAIT);
        int e = n < 0 ? errno : n == 0 ? ECONNRESET : 0;
        int r;

        if (n > 0)
            return n;
        if (e == EINTR)
            continue;
        if (e != EAGAIN)
            return sw_err_errno(err, e, "receive");
        r = await(l, l->fd, POLLIN, LINK_WAIT_MS);
        if (r < 0)
            return r == SW_E_CANCELED ? canceled(err) : sw_err_errno(err, -r, "receive");
    }
}
