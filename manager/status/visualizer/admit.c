/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/admit.h"

#include <string.h>
#include <strings.h>

#include "common/base/base64.h"
#include "common/base/ip.h"
#include "common/crypto/secret.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"

/* Extracts the host from "name", "name:80" or "[::1]:80". Return: false if it is malformed. */
static bool host_name(const char *host, char *out, size_t size)
{
    bool bracket = host[0] == '[';
    const char *start = bracket ? host + 1 : host;
    size_t len = strcspn(start, bracket ? "]" : ":");
    const char *rest = start + len;

    if (bracket && *rest++ != ']')
        return false;
    if (*rest == ':')
        rest += 1 + strspn(rest + 1, "0123456789");
    if (*rest != '\0' || len == 0 || len >= size)
        return false;
    if (len > 1 && start[len - 1] == '.') /* a fully qualified name */
        len--;
    memcpy(out, start, len);
    out[len] = '\0';
    return true;
}

static bool is_localhost(const char *name)
{
    size_t len = strlen(name);

    return strcasecmp(name, "localhost") == 0 ||
           (len > 10 && strcasecmp(name + len - 10, ".localhost") == 0); /* RFC 6761, 6.3 */
}

/* A node named "one.example.com" also matches "one". The reverse is not allowed, because anybody
 * can register a domain that starts with "one.". */
static bool is_node(const char *name, const struct view *v)
{
    size_t len = strlen(name);

    view_each(o, v, VIEW_NODE)
    {
        const Swarm__V1__Node *n = o->msg;
        const char *own = node_hostname(n);

        if (strcasecmp(own, name) == 0 ||
            (strcspn(own, ".") == len && strncasecmp(own, name, len) == 0))
            return true;
    }
    return false;
}

bool admit_without_dns(const char *host)
{
    char name[256];
    struct sw_ip ip;

    return host != NULL && host_name(host, name, sizeof(name)) &&
           (sw_ip_parse(name, &ip) || strcasecmp(name, "localhost") == 0);
}

bool admit_host(const char *host, const struct view *v, char *const *names, size_t n_names)
{
    char name[256];
    bool named = host != NULL && host_name(host, name, sizeof(name));
    struct sw_ip ip;

    for (size_t i = 0; i < n_names; i++) {
        char own[sizeof(name)];

        if (strcmp(names[i], "*") == 0 ||
            (named && host_name(names[i], own, sizeof(own)) && strcasecmp(own, name) == 0))
            return true;
    }
    return named && (sw_ip_parse(name, &ip) || is_localhost(name) || is_node(name, v));
}

/* Compares digests, so that the timing reveals neither the password's characters nor its length. */
static bool is_password(const void *given, size_t len, const char *password)
{
    uint8_t a[SW_SHA256_BYTES];
    uint8_t b[SW_SHA256_BYTES];

    sw_sha256(given, len, a);
    sw_sha256(password, strlen(password), b);
    return sw_secret_equal(a, b, sizeof(a));
}

/* Return: the text after @scheme; NULL if the header uses another scheme. */
static const char *credentials(const char *header, const char *scheme)
{
    size_t len = strlen(scheme);

    if (header == NULL || strncasecmp(header, scheme, len) != 0 || header[len] != ' ')
        return NULL;
    return header + len + strspn(header + len, " ");
}

bool admit_login(const char *authorization, const char *password)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *pair = NULL;
    const char *token = credentials(authorization, "Bearer");
    const char *basic = credentials(authorization, "Basic");
    const uint8_t *colon;
    struct sw_err err;
    size_t len = 0;

    if (password[0] == '\0')
        return true;
    if (token != NULL)
        return is_password(token, strlen(token), password);
    if (basic == NULL || sw_base64_decode(basic, &pair, &len, &err) < 0 || pair == NULL)
        return false;
    colon = memchr(pair, ':', len);
    return colon != NULL && is_password(colon + 1, len - (size_t)(colon + 1 - pair), password);
}

bool admit_site(const char *site, const char *mode)
{
    return site == NULL || strcmp(site, "same-origin") == 0 || strcmp(site, "none") == 0 ||
           (mode != NULL && strcmp(mode, "navigate") == 0);
}
