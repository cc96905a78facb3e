/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/https/route_header.h"

#include <string.h>

#include "common/base/macro.h"

#define NAME_CHARS "abcdefghijklmnopqrstuvwxyz0123456789-_"

#define FRAMING    "it controls the connection or the framing of the message"
#define THE_CLIENT "tasks rely on it for the address of the client"

static const struct {
    const char *name;
    const char *why;
    bool only_in_requests;
} refused[] = {
    /* RFC 9110, section 7.6.1, and RFC 9112, section 6 */
    { "connection", FRAMING, false },
    { "content-length", FRAMING, false },
    { "keep-alive", FRAMING, false },
    { "proxy-connection", FRAMING, false },
    { "te", FRAMING, false },
    { "trailer", FRAMING, false },
    { "transfer-encoding", FRAMING, false },
    { "upgrade", FRAMING, false },
    { "expect", FRAMING, true },
    { "http2-settings", FRAMING, true },
    { "host", "it is a part of the request's target", true },
    { "forwarded", THE_CLIENT, true },
    { "x-forwarded-for", THE_CLIENT, true },
    { "x-real-ip", THE_CLIENT, true },
};

static int folded(char c)
{
    return c == '_' ? '-' : c;
}

bool sw_route_header_is_same(const char *a, const char *b)
{
    for (; folded(*a) == folded(*b); a++, b++) {
        if (*a == '\0')
            return true;
    }
    return false;
}

int sw_route_header_check(enum sw_route_direction direction, const char *name, const char *value,
                          struct sw_err *err)
{
    const size_t len = strspn(name, NAME_CHARS);

    if (len == 0 || len > SW_ROUTE_HEADER_NAME_MAX || name[len] != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "the name of a header has up to %d letters, digits and the characters -_",
                          SW_ROUTE_HEADER_NAME_MAX);
    for (size_t i = 0; i < SW_ARRAY_LEN(refused); i++) {
        if (sw_route_header_is_same(name, refused[i].name) &&
            (direction == SW_ROUTE_REQUEST || !refused[i].only_in_requests))
            return sw_err_set(err, SW_E_INVALID, "a route cannot change the header %s, because %s",
                              name, refused[i].why);
    }
    for (const unsigned char *c = (const unsigned char *)value; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~')
            return sw_err_set(err, SW_E_INVALID,
                              "the value of the header %s must be printable ASCII", name);
    }
    return 0;
}
