/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/tls.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <string.h>

#include "agent/container/logger/link.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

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

int tls_open(struct tls **out, const char *host, const char *port, const struct link_tls *files,
             struct sw_err *err)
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

void tls_close(struct tls *t)
{
    curl.cleanup(t->easy);
    sw_free(t);
}

int tls_fd(const struct tls *t)
{
    return t->fd;
}

static ssize_t io_result(CURLcode r, size_t n)
{
    errno = r == CURLE_AGAIN ? EAGAIN : EIO;
    return r == CURLE_OK ? (ssize_t)n : -1;
}

ssize_t tls_send(struct tls *t, const void *p, size_t n)
{
    size_t done = 0;
    CURLcode r = curl.send(t->easy, p, n, &done);

    return io_result(r, done);
}

ssize_t tls_receive(struct tls *t, void *p, size_t size)
{
    size_t done = 0;
    CURLcode r = curl.recv(t->easy, p, size, &done);

    return io_result(r, done);
}
