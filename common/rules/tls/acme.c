/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/tls/acme.h"

#include <string.h>

#define LOWER_CASE   "abcdefghijklmnopqrstuvwxyz0123456789-_"
#define DNS_NAME_MAX 253

bool sw_acme_is_token(const char *s)
{
    size_t n = strspn(s, LOWER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ");

    return n > 0 && n <= SW_ACME_TOKEN_MAX && s[n] == '\0';
}

bool sw_acme_is_record_name(const char *s)
{
    size_t n = strspn(s, LOWER_CASE ".");

    return n > 0 && n <= DNS_NAME_MAX && s[n] == '\0' && s[0] != '-' && s[0] != '.' &&
           s[n - 1] != '.' && strstr(s, "..") == NULL;
}

static const char *after(const char *s, const char *prefix)
{
    return strncmp(s, prefix, strlen(prefix)) == 0 ? s + strlen(prefix) : NULL;
}

const char *sw_acme_hook(const char *provider)
{
    return after(provider, "hook:");
}

const char *sw_acme_cloudflare_secret(const char *provider)
{
    return after(provider, "cloudflare:");
}
