/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/htpasswd/request.h"

#include <string.h>

#include <nettle/memops.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"

#define IP6_NETWORK_BYTES 8

static bool read_password(const char *encoded, char out[HTPASSWD_PASSWORD_MAX + 1])
{
    SW_CLEANUP(sw_free_ptr) uint8_t *text = NULL;
    const uint8_t *colon;
    struct sw_err ignored;
    size_t password_len;
    size_t len;
    bool valid;

    if (sw_base64_decode(encoded, &text, &len, &ignored) < 0 || len == 0)
        return false;
    colon = memchr(text, ':', len);
    password_len = colon != NULL ? len - (size_t)(colon + 1 - text) : 0;
    /* crypt(3) would ignore what follows a NUL. */
    valid =
        colon != NULL && password_len <= HTPASSWD_PASSWORD_MAX && memchr(text, '\0', len) == NULL;
    if (valid)
        memcpy(out, colon + 1, password_len);
    explicit_bzero(text, len);
    return valid;
}

bool htpasswd_request_parse(char *line, struct htpasswd_request *out)
{
    const char *client = strsep(&line, " ");
    const char *hash = strsep(&line, " ");
    struct sw_err ignored;

    *out = (struct htpasswd_request){ 0 };
    if (line == NULL || sw_password_hash_check(hash, &ignored) < 0)
        return false;
    if (sw_ip_parse(client, &out->client))
        memset(out->client.b + IP6_NETWORK_BYTES, 0, sizeof(out->client.b) - IP6_NETWORK_BYTES);
    memcpy(out->hash, hash, strlen(hash));
    return read_password(line, out->password);
}

bool htpasswd_request_is_same(const struct htpasswd_request *a, const struct htpasswd_request *b)
{
    return strcmp(a->hash, b->hash) == 0 &&
           memeql_sec(a->password, b->password, sizeof(a->password));
}
