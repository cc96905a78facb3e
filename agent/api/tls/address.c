/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/tls/address.h"

#include <stdio.h>
#include <string.h>

#include "common/base/ip.h"

#define PORT_PLAIN 2375
#define PORT_TLS   2376

static bool is_loopback(struct sw_ip ip)
{
    static const struct sw_ip v6 = { 16, { [15] = 1 } };

    return ip.len == 4 ? ip.b[0] == 127 : sw_ip_equal(ip, v6);
}

int host_address_parse(const char *text, bool tls, struct host_address *out, struct sw_err *err)
{
    struct host_address a = { .path = NULL };
    struct sw_ip ip;

    if (strncmp(text, "unix://", 7) == 0 && text[7] == '/') {
        a.path = text + 7;
        *out = a;
        return 0;
    }
    if (strncmp(text, "tcp://", 6) != 0)
        return sw_err_set(err, SW_E_INVALID,
                          "host: '%s' is neither tcp://ADDRESS:PORT nor unix:///PATH", text);
    if (sw_hostport_parse(text + 6, tls ? PORT_TLS : PORT_PLAIN, &a.at, err) < 0)
        return sw_err_wrap(err, "host: '%s'", text);
    if (strcmp(a.at.host, "localhost") == 0)
        (void)snprintf(a.at.host, sizeof(a.at.host), "127.0.0.1");
    if (a.at.host[0] != '\0' && !sw_ip_parse(a.at.host, &ip))
        return sw_err_set(err, SW_E_INVALID, "host: '%s': expected an IP address, not a host name",
                          text);
    if (!tls && (a.at.host[0] == '\0' || !is_loopback(ip)))
        return sw_err_set(err, SW_E_INVALID,
                          "host: %s would give root access to anyone who can reach it. Require "
                          "client certificates: --tlsverify, with --tlscacert, --tlscert and "
                          "--tlskey; or listen on tcp://127.0.0.1:%u",
                          text, a.at.port);
    *out = a;
    return 0;
}
