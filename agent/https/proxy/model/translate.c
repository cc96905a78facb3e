/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/proxy/model/translate.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/rules/https/password_hash.h"
#include "common/rules/route.h"

#define WORD_MAX       512
#define HOST_RANK_STEP 1000 /* more than the length of any path */
#define PEM_LINE_CHARS 64   /* RFC 7468, section 2 */
#define CERT_ID_CHARS  32

static void digest_text(const char *text, char *out, size_t chars)
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256(text, strlen(text), digest);
    sw_hex(digest, chars / 2, out);
}

/* ---- routes ---------------------------------------------------------------------------------- */

static bool headers_are_valid(enum sw_route_direction direction,
                              Swarm__V1__HttpsHeader *const *headers, size_t n)
{
    struct sw_err ignored;
    size_t bytes = 0;

    for (size_t i = 0; i < n; i++) {
        if (sw_route_header_check(direction, headers[i]->name, headers[i]->value, &ignored) < 0)
            return false;
        bytes += strlen(headers[i]->name) + strlen(headers[i]->value);
    }
    return n <= SW_ROUTE_HEADERS_MAX && bytes <= SW_ROUTE_HEADERS_BYTES;
}

static bool hash_is_valid(const Swarm__V1__HttpsPasswordHash *h)
{
    struct sw_err ignored;

    return strlen(h->user) <= SW_PASSWORD_USER_MAX &&
           proxy_is_word(h->hash, SW_PASSWORD_HASH_MAX, "./$=+{}!") &&
           sw_password_hash_check(h->hash, &ignored) == 0;
}

static bool options_are_valid(const Swarm__V1__HttpsRoute *r)
{
    struct sw_prefix prefix;

    if (!headers_are_valid(SW_ROUTE_REQUEST, r->request_headers, r->n_request_headers) ||
        !headers_are_valid(SW_ROUTE_RESPONSE, r->response_headers, r->n_response_headers))
        return false;
    for (size_t i = 0; i < r->n_auth_hashes; i++)
        if (!hash_is_valid(r->auth_hashes[i]))
            return false;
    for (size_t i = 0; i < r->n_allow; i++)
        if (!sw_prefix_or_ip_parse(r->allow[i], &prefix) || !sw_prefix_is_subnet(prefix))
            return false;
    for (size_t i = 0; i < r->n_auth_digests; i++)
        if (r->auth_digests[i].len != SW_SHA256_BYTES)
            return false;
    if ((r->auth_salt[0] != '\0' || r->n_auth_digests > 0 || r->n_auth_hashes > 0) &&
        !proxy_is_word(r->auth_salt, WORD_MAX, ""))
        return false;
    if (r->redirect[0] != '\0')
        return proxy_is_word(r->redirect, SW_ROUTE_NAME_MAX, "-._~/");
    return r->port > 0 && r->port <= UINT16_MAX && (unsigned)r->protocol <= SW_ROUTE_HTTPS;
}

/* A map can match an address or a text, but not a route together with an address. So a CIDR becomes up
 * to eight prefixes of the address's hexadecimal form. */
static void put_allowed(struct proxy_items *all, struct proxy_group *group, const char *id,
                        struct sw_prefix p)
{
    const unsigned digits = (p.bits + 3u) / 4;

    for (unsigned low = 0; low < 1u << (4 * digits - p.bits); low++) {
        char key[64] = "";
        int len = snprintf(key, sizeof(key), "%s:%u:", id, 2u * p.ip.len);

        for (unsigned i = 0; i < digits; i++) {
            unsigned digit = i % 2 == 0 ? p.ip.b[i / 2] / 16u : p.ip.b[i / 2] % 16u;

            key[len++] = "0123456789ABCDEF"[i + 1 == digits ? digit | low : digit];
        }
        proxy_items_put(all, group, PROXY_ALLOWED, key, "1");
    }
}

static void put_hash(struct proxy_items *all, struct proxy_group *group, const char *id,
                     const Swarm__V1__HttpsPasswordHash *h)
{
    char key[PROXY_ROUTE_ID_CHARS + sizeof(":hash:") + 2 * (size_t)SW_PASSWORD_USER_MAX];

    sw_hex((const uint8_t *)h->user, strlen(h->user),
           key + snprintf(key, sizeof(key), "%s:hash:", id));
    proxy_items_put(all, group, PROXY_VALUE, key, h->hash);
    proxy_items_put(all, group, PROXY_VALUE, PROXY_HAS_HASHES, "1");
}

static void put_headers(struct proxy_items *all, struct proxy_group *group, const char *id,
                        const char *direction, Swarm__V1__HttpsHeader *const *headers, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *value = NULL;
    char key[PROXY_ROUTE_ID_CHARS + sizeof(":response")];

    if (n == 0)
        return;
    for (size_t i = 0; i < n; i++)
        sw_buf_printf(&lines, "%s:%s\n", headers[i]->name, headers[i]->value);
    if (sw_buf_failed(&lines))
        sw_out_of_memory();
    (void)snprintf(key, sizeof(key), "%s:%s", id, direction);
    value = sw_base64_encode((const uint8_t *)lines.data, lines.len);
    proxy_items_put(all, group, PROXY_VALUE, key, value);
}

static void put_access(struct proxy_items *all, struct proxy_group *group, const char *id,
                       const Swarm__V1__HttpsRoute *r)
{
    char key[PROXY_ROUTE_ID_CHARS + 2 * SW_SHA256_BYTES + 2];
    struct sw_prefix prefix;

    for (size_t i = 0; i < r->n_allow; i++)
        if (sw_prefix_or_ip_parse(r->allow[i], &prefix))
            put_allowed(all, group, id, prefix);
    for (size_t i = 0; i < r->n_auth_digests; i++) {
        sw_hex(r->auth_digests[i].data, SW_SHA256_BYTES,
               key + snprintf(key, sizeof(key), "%s:", id));
        proxy_items_put(all, group, PROXY_VALUE, key, "1");
    }
    for (size_t i = 0; i < r->n_auth_hashes; i++)
        put_hash(all, group, id, r->auth_hashes[i]);
}

static void put_expected_status(struct proxy_items *all, struct proxy_group *group, const char *id,
                                uint32_t status)
{
    char key[PROXY_ROUTE_ID_CHARS + sizeof("4294967295:")];

    (void)snprintf(key, sizeof(key), "%" PRIu32 ":%s", status, id);
    if (status != 0)
        proxy_items_put(all, group, PROXY_VALUE, key, "1");
}

/* The rank of a route is that of its host plus the length of its path. */
static int host_rank(const char *host)
{
    if (strcmp(host, SW_ROUTE_ANY_HOST) == 0)
        return -HOST_RANK_STEP;
    return host[0] == '*' ? 0 : HOST_RANK_STEP;
}

/* The paths of this host's requests are normalized, and checked for other spellings. */
static void put_guarded_host(struct proxy_items *all, struct proxy_group *group, const char *host)
{
    char key[SW_ROUTE_HOST_MAX + 2];
    char value[24];

    (void)snprintf(key, sizeof(key), "%s:", host);
    (void)snprintf(value, sizeof(value), "%d", host_rank(host) + HOST_RANK_STEP - 1);
    proxy_items_put(all, group, PROXY_PROTECTED, key, value);
}

/* The key is simplified as haproxy.cfg simplifies an unusual path. If that changes it, a request can
 * have this spelling without being unusual, so every path must be checked. */
static void put_protected(struct proxy_items *all, struct proxy_group *group, const char *key,
                          int rank)
{
    char simple[SW_ROUTE_NAME_MAX + 2] = "";
    char value[24];
    size_t len = 0;

    for (const char *c = key; *c != '\0'; c++) {
        while (*c == '/' && len > 0 && strchr("./", simple[len - 1]) != NULL)
            simple[--len] = '\0';
        simple[len++] = (char)tolower((unsigned char)*c);
    }
    (void)snprintf(value, sizeof(value), "%d", rank - (int)(strlen(key) - len));
    proxy_items_put(all, group, PROXY_PROTECTED, simple, value);
    if (strcmp(simple, key) != 0)
        proxy_items_put(all, group, PROXY_VALUE, "check-all-paths", "1");
}

/* The letters are those of the ACLs in haproxy.cfg. */
static void write_flags(struct sw_buf *out, const Swarm__V1__HttpsRoute *r)
{
    const bool http_only = r->http == SWARM__V1__HTTPS_ROUTE__HTTP__ONLY;
    const struct {
        char letter;
        bool is_set;
    } flags[] = {
        { 'x', true }, /* field() fails on an empty field */
        { 'a', r->n_allow > 0 },
        { 'c', r->sticky },
        { 'd', r->sticky_for_update },
        { 'e', r->n_request_headers > 0 },
        { 'f', r->n_response_headers > 0 },
        { 'h', r->hsts },
        { 'o', http_only },
        { 'p', http_only || r->http == SWARM__V1__HTTPS_ROUTE__HTTP__ALLOW },
        { 'r', r->redirect[0] != '\0' },
        { 's', r->strip && r->path[0] != '\0' },
        { 'u', r->auth_salt[0] != '\0' },
        { 'v', r->n_auth_hashes > 0 },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++)
        if (flags[i].is_set)
            sw_buf_putc(out, flags[i].letter);
}

bool proxy_translate_route(struct proxy_items *all, struct proxy_group *group,
                           const Swarm__V1__HttpsRoute *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf value = SW_BUF_INIT;
    const bool usable = !r->blocked && options_are_valid(r);
    const bool restricted =
        !usable || r->n_allow > 0 || r->auth_salt[0] != '\0' || r->n_request_headers > 0;
    char key[SW_ROUTE_NAME_MAX + 2];
    char id[PROXY_ROUTE_ID_CHARS + 1];
    char target[48] = "";
    int rank;

    if (!sw_route_is_pattern(r->host) || !sw_route_is_path(r->path))
        return false;
    rank = host_rank(r->host) + (int)strlen(r->path);
    (void)snprintf(key, sizeof(key), "%s%s/", r->host, r->path);
    digest_text(key, id, PROXY_ROUTE_ID_CHARS);
    if (usable && r->redirect[0] == '\0') {
        (void)snprintf(target, sizeof(target), "%" PRIu64 "-%u-%u", r->service, r->port,
                       (unsigned)r->protocol);
        proxy_items_put(all, group, PROXY_BACKEND, target, "");
    }
    if (restricted)
        put_protected(all, group, key, rank);
    if (restricted && r->path[0] != '\0')
        put_guarded_host(all, group, r->host);
    sw_buf_printf(&value, "%s:", id);
    if (usable) {
        put_access(all, group, id, r);
        put_expected_status(all, group, id, r->expected_status);
        put_headers(all, group, id, "request", r->request_headers, r->n_request_headers);
        put_headers(all, group, id, "response", r->response_headers, r->n_response_headers);
        write_flags(&value, r);
        sw_buf_printf(&value, ":%s:%d:%s:%s:%s:", target, rank, r->path, r->auth_salt, r->redirect);
    } else {
        sw_buf_printf(&value, "b::%d::::", rank);
    }
    if (proxy_is_word(r->service_name, WORD_MAX, "-._"))
        sw_buf_puts(&value, r->service_name);
    if (sw_buf_failed(&value))
        sw_out_of_memory();
    proxy_items_put(all, group, PROXY_ROUTE, key, sw_buf_str(&value));
    return usable || r->blocked;
}

/* ---- certificates ---------------------------------------------------------------------------- */

/* Write the blocks of @text that have @label again, with nothing but Base64 lines in them. A blank line
 * would end the upload, and HAProxy 2.6 would execute the rest. Return: the number of blocks; 0 if one
 * is malformed. */
static size_t write_pem(struct sw_buf *out, const char *text, const char *label)
{
    char begin[48];
    char end[48];
    size_t blocks = 0;

    (void)snprintf(begin, sizeof(begin), "-----BEGIN %s-----", label);
    (void)snprintf(end, sizeof(end), "-----END %s-----", label);
    for (; (text = strstr(text, begin)) != NULL; blocks++) {
        size_t chars = 0;

        sw_buf_puts(out, begin);
        for (text += strlen(begin); *text != '\0'; text++) {
            if (isspace((unsigned char)*text))
                continue;
            if (!isalnum((unsigned char)*text) && strchr("+/=", *text) == NULL)
                break;
            if (chars++ % PEM_LINE_CHARS == 0)
                sw_buf_putc(out, '\n');
            sw_buf_putc(out, *text);
        }
        sw_buf_printf(out, "\n%s\n", end);
        if (strncmp(text, end, strlen(end)) != 0)
            return 0;
    }
    return blocks;
}

bool proxy_translate_certificate(struct proxy_items *all, struct proxy_group *group,
                                 const Swarm__V1__HttpsCertificate *c)
{
    static const char *const key_labels[] = { "PRIVATE KEY", "EC PRIVATE KEY", "RSA PRIVATE KEY" };
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf value = SW_BUF_INIT;
    const bool is_default = c->n_hosts == 0 && strcmp(c->name, SW_ROUTE_ANY_HOST) == 0;
    char id[CERT_ID_CHARS + 1];
    size_t keys = 0;

    if (is_default) {
        digest_text(c->chain, id, CERT_ID_CHARS);
        sw_buf_printf(&value, "%s\n", id);
    } else if (c->n_hosts == 0) { /* HAProxy would serve it for all of its names */
        return true;
    }
    for (size_t i = 0; i < c->n_hosts; i++) {
        if (!sw_route_is_host(c->hosts[i]))
            return false;
        sw_buf_printf(&value, "%s%c", c->hosts[i], i + 1 < c->n_hosts ? ' ' : '\n');
    }
    if (write_pem(&value, c->chain, "CERTIFICATE") == 0)
        return false;
    (void)sw_buf_reserve(&value, 2 * strlen(c->key)); /* growing would leave copies of the key */
    for (size_t i = 0; i < SW_ARRAY_LEN(key_labels); i++)
        keys += write_pem(&value, c->key, key_labels[i]);
    if (keys != 1 || value.len > PROXY_CERTIFICATE_MAX_BYTES || sw_buf_failed(&value))
        return false;
    digest_text(sw_buf_str(&value), id, CERT_ID_CHARS);
    proxy_items_put(all, group, PROXY_CERTIFICATE, is_default ? PROXY_DEFAULT_CERTIFICATE : id,
                    sw_buf_str(&value));
    return true;
}

/* ---- challenges and options ------------------------------------------------------------------ */

bool proxy_translate_challenge(struct proxy_items *all, struct proxy_group *group,
                               const Swarm__V1__HttpsChallenge *c)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (!proxy_is_word(c->token, WORD_MAX, "-_") ||
        !proxy_is_word(c->key_authorization, WORD_MAX, "-_."))
        return false;
    path = sw_asprintf("/.well-known/acme-challenge/%s", c->token);
    proxy_items_put(all, group, PROXY_VALUE, path, c->key_authorization);
    return true;
}

bool proxy_translate_options(struct proxy_items *all, struct proxy_group *group,
                             const Swarm__V1__HttpsProxyOptions *o)
{
    struct sw_prefix prefix;

    if (o->access_log)
        proxy_items_put(all, group, PROXY_VALUE, "log", "1");
    for (size_t i = 0; i < o->n_trusted_proxies; i++) {
        if (!sw_prefix_or_ip_parse(o->trusted_proxies[i], &prefix))
            return false;
        proxy_items_put(all, group, PROXY_TRUSTED, sw_prefix_text(prefix).s, "1");
    }
    for (size_t i = 0; i < o->n_proxy_protocol; i++) {
        if (!sw_prefix_or_ip_parse(o->proxy_protocol[i], &prefix))
            return false;
        proxy_items_put(all, group, PROXY_SENDER, sw_prefix_text(prefix).s,
                        prefix.bits == 8 * prefix.ip.len ? "address" : "subnet");
    }
    return true;
}
