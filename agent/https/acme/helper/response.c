/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/acme/helper/response.h"

#include <curl/curl.h>
#include <string.h>

#include "agent/https/acme/helper/jws.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/text.h"

bool acme_is_url(const char *s)
{
    size_t n = 0;

    while (s[n] > ' ' && s[n] <= '~')
        n++;
    return s[n] == '\0' && n <= ACME_URL_MAX && strncmp(s, "https://", strlen("https://")) == 0;
}

/* RFC 9110, 10.2.3: a number of seconds or a date. */
static uint32_t retry_after_s(const char *value)
{
    int64_t s;

    if (sw_int_parse(value, 0, INT64_MAX, &s) < 0)
        s = curl_getdate(value, NULL) - time(NULL);
    return (uint32_t)SW_MAX(SW_MIN(s, (int64_t)UINT32_MAX), 0);
}

void acme_response_header(struct acme_response *r, const char *line, size_t len)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(line, len);
    char *value;

    name[strcspn(name, "\r\n")] = '\0';
    value = strchr(name, ':');
    if (value == NULL)
        return;
    *value = '\0';
    value = sw_text_trim(value + 1);
    if (strcasecmp(name, "Location") == 0 && acme_is_url(value))
        (void)snprintf(r->location, sizeof(r->location), "%s", value);
    else if (strcasecmp(name, "Replay-Nonce") == 0 && jws_is_base64(value, ACME_NONCE_MAX))
        (void)snprintf(r->nonce, sizeof(r->nonce), "%s", value);
    else if (strcasecmp(name, "Retry-After") == 0)
        r->retry_after_s = retry_after_s(value);
}

void acme_response_end(struct acme_response *r)
{
    r->json = json_loadb(sw_buf_str(&r->body), r->body.len, 0, NULL);
}

void acme_response_fini(struct acme_response *r)
{
    sw_buf_fini(&r->body);
    json_decref(r->json);
    *r = (struct acme_response){ 0 };
}
