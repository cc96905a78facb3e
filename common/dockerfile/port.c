/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/parse.h"

/* Parses a port number. Returns the rest of the string, or NULL if there is no valid port. */
static const char *number(const char *s, unsigned *out)
{
    size_t n = strspn(s, "0123456789");

    if (n == 0 || n > 5)
        return NULL;
    *out = (unsigned)sw_uint_or(s, 0);
    return *out <= UINT16_MAX ? s + n : NULL;
}

int exposed_ports_parse(const char *word, struct exposed_ports *out, struct sw_err *err)
{
    static const char *const protocols[] = { "tcp", "udp", "sctp" };
    const char *ports = strrchr(word, ':') != NULL ? strrchr(word, ':') + 1 : word;
    struct exposed_ports p = { 0, 0, "tcp" };
    const char *s = number(ports, &p.first);

    p.last = p.first;
    if (s != NULL && *s == '-')
        s = number(s + 1, &p.last);
    if (s == NULL || (*s != '\0' && *s != '/') || p.last < p.first)
        return sw_err_set(err, SW_E_INVALID, "invalid containerPort: %s", ports);
    if (*s == '/' && s[1] != '\0') {
        p.protocol = NULL;
        for (size_t i = 0; i < SW_ARRAY_LEN(protocols); i++) {
            if (strcasecmp(s + 1, protocols[i]) == 0)
                p.protocol = protocols[i];
        }
        if (p.protocol == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid proto: %s", s + 1);
    }
    *out = p;
    return 0;
}

void exposed_port_format(unsigned port, const char *protocol, char out[EXPOSED_PORT_MAX])
{
    (void)snprintf(out, EXPOSED_PORT_MAX, "%u/%s", port, protocol);
}
