/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/https/health/response.h"

#include <stdbool.h>
#include <string.h>

#include "common/rules/https/health.h"

#define VERSION       "HTTP/1."
#define STATUS_OFFSET (sizeof(VERSION "1 ") - 1)
#define STATUS_DIGITS 3

static bool has_field(const char *text, const char *line)
{
    const char *end = strstr(text, "\r\n\r\n");
    const char *at = strstr(text, line);

    return at != NULL && end != NULL && at < end;
}

int health_response_parse(const char *text, struct sw_err *err)
{
    const char *status;

    if (text[0] == '\0')
        return sw_err_set(err, SW_E_PROTOCOL, "the connection was closed without a response");
    if (strlen(text) < STATUS_OFFSET || strncmp(text, VERSION, strlen(VERSION)) != 0 ||
        strspn(text + STATUS_OFFSET, "0123456789") != STATUS_DIGITS)
        return sw_err_set(err, SW_E_PROTOCOL, "the response is not HTTP");
    status = text + STATUS_OFFSET;
    if (strncmp(status, "200", STATUS_DIGITS) == 0 &&
        has_field(text, "\r\n" SW_HEALTH_HEADER ": serving\r\n"))
        return 0;
    if (strncmp(status, "503", STATUS_DIGITS) == 0 &&
        has_field(text, "\r\n" SW_HEALTH_HEADER ": draining\r\n"))
        return HEALTH_RESPONSE_DRAINING;
    return sw_err_set(err, SW_E_PROTOCOL, "another server answers, with status %.*s", STATUS_DIGITS,
                      status);
}
