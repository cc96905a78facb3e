/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/endpoints.h"

#include <dirent.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/image/registry/protocol.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/file.h"
#include "common/io/hostport.h"

#define HUB        "docker.io"
#define HUB_HOST   "registry-1.docker.io"
#define FILE_MAX   ((size_t)1 << 20)
#define BUNDLE_MAX ((size_t)16 << 20)

/* ---- reading the configuration, as root ------------------------------------------------------ */

static bool ends_in(const char *name, const char *end)
{
    size_t n = strlen(name);
    size_t m = strlen(end);

    return n > m && strcmp(name + n - m, end) == 0;
}

static int read_part(const char *dir, const char *name, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);
    int r = sw_file_read(path, FILE_MAX, out, err);

    sw_buf_putc(out, '\n');
    return r < 0 ? r : 0;
}

static int read_pair(const char *dir, const char *cert, struct endpoint *e, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_strndup(cert, strlen(cert) - strlen(".cert"));
    char name[512];
    int r;

    if (e->cert.len > 0)
        return 0; /* only the first one is used */
    (void)snprintf(name, sizeof(name), "%.255s.key", key);
    r = read_part(dir, cert, &e->cert, err);
    if (r == 0)
        r = read_part(dir, name, &e->key, err);
    if (r == 0 && e->key.len <= 1)
        return sw_err_set(err, SW_E_INVALID, "missing key %.200s for client certificate %.200s",
                          name, cert);
    return r;
}

/* libcurl before 7.77 reads CAs only from files, and certs.d may be readable only by root. So they
 * are copied to a memfd, which stays open. That file replaces the system's bundle. Debian's libcurl
 * still finds the system's CAs in a directory; Red Hat's has none, so the bundle is appended. */
static int make_ca_file(struct endpoint *e, struct sw_buf *pem, struct sw_err *err)
{
    const curl_version_info_data *curl = curl_version_info(CURLVERSION_NOW);
    int fd;

    if (curl->capath == NULL && curl->cainfo != NULL &&
        sw_file_read(curl->cainfo, BUNDLE_MAX, pem, err) < 0)
        return err->code;
    fd = memfd_create("ca.crt", MFD_CLOEXEC);
    if (fd < 0)
        return sw_err_errno(err, errno, "create a memfd");
    if (write(fd, pem->data, pem->len) != (ssize_t)pem->len) {
        (void)close(fd);
        return sw_err_errno(err, ENOMEM, "write to a memfd");
    }
    (void)snprintf(e->ca_file, sizeof(e->ca_file), "/proc/self/fd/%d", fd);
    return 0;
}

static int read_certificates(const char *config, struct endpoint *e, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *dir = sw_asprintf("%s/certs.d/%s", config, strstr(e->url, "://") + 3);
    SW_CLEANUP(sw_buf_fini) struct sw_buf ca = SW_BUF_INIT;
    DIR *d = opendir(dir);
    int r = 0;

    if (d == NULL)
        return 0;
    for (const struct dirent *f; r == 0 && (f = readdir(d)) != NULL;) {
        if (ends_in(f->d_name, ".crt"))
            r = read_part(dir, f->d_name, &ca, err);
        else if (ends_in(f->d_name, ".cert"))
            r = read_pair(dir, f->d_name, e, err);
    }
    (void)closedir(d);
    if (r == 0 && ca.len > 0)
        r = make_ca_file(e, &ca, err);
    return r < 0 ? sw_err_wrap(err, "certificates in '%.200s'", dir) : 0;
}

static int add_end(struct endpoints *s, const char *config, const char *url, bool mirror,
                   struct sw_err *err)
{
    struct endpoint *e = &s->ends[s->n_ends];
    size_t n = strlen(url);

    while (n > 0 && url[n - 1] == '/')
        n--;
    if (strncmp(url, "https://", 8) != 0 && strncmp(url, "http://", 7) != 0)
        return sw_err_set(err, SW_E_INVALID, "registry mirror '%.200s' is not an HTTP(S) URL", url);
    if (s->n_ends == ENDPOINTS_MAX - 2 && mirror)
        return sw_err_set(err, SW_E_INVALID, "more than %d registry mirrors", ENDPOINTS_MAX - 2);
    if (n >= sizeof(e->url))
        return sw_err_set(err, SW_E_INVALID, "the address of registry '%.100s..' is too long", url);
    memcpy(e->url, url, n);
    e->url[n] = '\0';
    e->mirror = mirror;
    s->n_ends++;
    return read_certificates(config, e, err);
}

static int add_mirrors(struct endpoints *s, const char *config, const json_t *list,
                       struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && strcmp(s->host, HUB) == 0 && i < json_array_size(list); i++) {
        const char *url = json_string_value(json_array_get(list, i));

        r = add_end(s, config, url != NULL ? url : "", true, err);
    }
    return r;
}

static void add_insecure(struct endpoints *s, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));

        sw_buf_printf(&s->insecure, "%s\n", text != NULL ? text : "");
    }
}

/* libcurl reads the lower-case variables. The environment overrides daemon.json, as all of
 * swarmd's own settings do. */
static void set_proxies(struct endpoints *s, const json_t *proxies)
{
    static const char *const names[][3] = {
        { "http-proxy", "http_proxy", "HTTP_PROXY" },
        { "https-proxy", "https_proxy", "HTTPS_PROXY" },
        { "no-proxy", "no_proxy", "NO_PROXY" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        const char *value = getenv(names[i][2]);

        if (value == NULL)
            value = json_string_value(json_object_get(proxies, names[i][0]));
        if (value != NULL)
            (void)setenv(names[i][1], value, 0);
    }
    s->no_proxy = getenv("no_proxy") != NULL ? getenv("no_proxy") : "";
}

static int read_daemon(const char *config, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/daemon.json", config);
    json_error_t je;
    int r = sw_file_read(path, FILE_MAX, &text, err);

    if (r == 0 && sw_text_clean(&text, err) < 0)
        return sw_err_wrap(err, "%s", path);
    if (r != 0 || strspn(sw_buf_str(&text), " \t\r\n") == text.len)
        return r < 0 ? r : 0;
    *out = json_loadb(sw_buf_str(&text), text.len, 0, &je);
    return *out != NULL ? 0
                        : sw_err_set(err, SW_E_INVALID, "%s: line %d: %s", path, je.line, je.text);
}

static char *text_of(const json_t *o, const char *key)
{
    const char *s = json_string_value(json_object_get(o, key));

    return s == NULL || *s == '\0' ? NULL : sw_strdup(s);
}

static void take_auth(struct endpoints *s, const json_t *auth)
{
    s->user = text_of(auth, "username");
    s->password = text_of(auth, "password");
    s->identity = text_of(auth, "identitytoken");
    s->token = text_of(auth, "registrytoken");
}

/* For an ordinary web server, only the proxy settings apply. */
static int open_web(struct endpoints *s, const char *address, const char *config,
                    struct sw_err *err)
{
    const char *host = strstr(address, "://");
    json_t *daemon = NULL;
    int r = read_daemon(config, &daemon, err);
    int n = host != NULL ? (int)(host + 3 - address + (long)strcspn(host + 3, "/?#")) : 0;

    set_proxies(s, json_object_get(daemon, "proxies"));
    json_decref(daemon);
    if (r == 0 && (size_t)n >= sizeof(s->ends[0].url))
        r = sw_err_set(err, SW_E_INVALID, "the address '%.100s..' is too long", address);
    if (r == 0)
        (void)snprintf(s->ends[0].url, sizeof(s->ends[0].url), "%.*s", n, address);
    s->n_ends = 1;
    s->web_server = true;
    return r;
}

/* A webhook also gets the certificates for its server. Their directory is named after the host, which
 * an error must not reveal. */
static int open_webhook(struct endpoints *s, const char *origin, const char *config,
                        struct sw_err *err)
{
    int r = open_web(s, origin, config, err);

    if (r == 0 && strstr(origin, "://") != NULL && read_certificates(config, &s->ends[0], err) < 0)
        return sw_err_set(err, SW_E_INVALID, "cannot read the server's files in %.200s/certs.d",
                          config);
    return r;
}

int endpoints_open(struct endpoints *s, const json_t *setup, struct sw_err *err)
{
    const char *address = json_string_value(json_object_get(setup, "web"));
    const char *host = json_string_value(json_object_get(setup, "registry"));
    const char *config = json_string_value(json_object_get(setup, "config"));
    char url[ENDPOINTS_HOST_MAX + 16];
    json_t *daemon = NULL;
    int r;

    s->plugins = json_is_true(json_object_get(setup, "plugins"));
    s->no_metadata = json_is_true(json_object_get(setup, "no_metadata"));
    s->timeout_ms = json_integer_value(json_object_get(setup, "timeout_ms"));
    if (s->timeout_ms <= 0)
        s->timeout_ms = REGISTRY_TIMEOUT_MS;
    if (address != NULL && config != NULL && json_object_get(setup, "post") != NULL)
        return open_webhook(s, address, config, err);
    if (address != NULL && config != NULL)
        return open_web(s, address, config, err);
    if (host == NULL || config == NULL || strlen(host) >= sizeof(s->host))
        return sw_err_set(err, SW_E_INVALID, "the setup message has no registry");
    strcpy(s->host, host);
    r = read_daemon(config, &daemon, err);
    if (r == 0)
        r = add_mirrors(s, config, json_object_get(setup, "mirrors"), err);
    if (r == 0)
        r = add_mirrors(s, config, json_object_get(daemon, "registry-mirrors"), err);
    add_insecure(s, json_object_get(setup, "insecure"));
    add_insecure(s, json_object_get(daemon, "insecure-registries"));
    set_proxies(s, json_object_get(daemon, "proxies"));
    json_decref(daemon);
    take_auth(s, json_object_get(setup, "auth"));
    (void)snprintf(url, sizeof(url), "https://%s", strcmp(host, HUB) == 0 ? HUB_HOST : host);
    return r == 0 ? add_end(s, config, url, false, err) : r;
}

/* ---- insecure registries, after dropping privileges ------------------------------------------ */

static bool is_within(const struct addrinfo *all, struct sw_prefix p)
{
    for (const struct addrinfo *a = all; a != NULL; a = a->ai_next)
        if (sw_prefix_has(p, sw_ip_of_sockaddr(a->ai_addr)))
            return true;
    return false;
}

/* @every: whether all addresses must be on loopback, or only one. */
static bool is_loopback(const struct addrinfo *all, bool every)
{
    static const struct sw_ip ipv6 = { .len = 16, .b[15] = 1 };
    size_t n = 0, local = 0;

    for (const struct addrinfo *a = all; a != NULL; a = a->ai_next, n++) {
        const struct sw_ip ip = sw_ip_of_sockaddr(a->ai_addr);

        local += (ip.len == 4 && ip.b[0] == 127) || sw_ip_equal(ip, ipv6);
    }
    return local > 0 && (!every || local == n);
}

static bool is_hub(const char *name)
{
    const size_t len = strlen(name), suffix = strlen("." HUB);

    return strcasecmp(name, HUB) == 0 ||
           (len > suffix && strcasecmp(name + len - suffix, "." HUB) == 0);
}

/* An entry matches by name, with or without the port, or by address. Loopback is always insecure.
 * Docker Hub never matches by address: a wrong DNS answer would expose its password. */
static bool is_insecure(const struct endpoints *s, const char *authority)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    size_t len = authority[0] == '[' ? strcspn(authority, "]") : strcspn(authority, ":/");
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_strndup(authority + (authority[0] == '['), len - (authority[0] == '['));
    struct addrinfo *all = NULL;
    struct sw_prefix p;
    bool found;

    if (getaddrinfo(name, NULL, &hints, &all) != 0)
        all = NULL;
    found = is_loopback(all, is_hub(name));
    for (const char *line = sw_buf_str(&s->insecure); !found && *line != '\0';) {
        char entry[ENDPOINTS_HOST_MAX];
        size_t n = strcspn(line, "\n");

        (void)snprintf(entry, sizeof(entry), "%.*s", (int)n, line);
        found = strcmp(entry, name) == 0 || strcmp(entry, authority) == 0 ||
                (!is_hub(name) && sw_prefix_or_ip_parse(entry, &p) && is_within(all, p));
        line += n + 1;
    }
    if (all != NULL)
        freeaddrinfo(all);
    return found;
}

void endpoints_settle(struct endpoints *s)
{
    struct endpoint *last = &s->ends[s->n_ends - 1];
    char plain[sizeof(last->url)];

    if (s->web_server)
        return;
    for (size_t i = 0; i < s->n_ends; i++)
        s->ends[i].insecure = is_insecure(s, strstr(s->ends[i].url, "://") + 3);
    if (!last->insecure)
        return;
    (void)snprintf(plain, sizeof(plain), "http%s", last->url + strlen("https"));
    last[1] = (struct endpoint){ .insecure = true };
    strcpy(last[1].url, plain);
    s->n_ends++;
}
