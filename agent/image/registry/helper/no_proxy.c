/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/no_proxy.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/ip.h"

#define ENTRY_MAX  300
#define SEPARATORS ", \t\r\n"

/* Splits "host", "host:port", "::1" or "[::1]:port" in place. @port is "" if there is none. */
static const char *split_port(char *text, const char **port)
{
    char *end = strchr(text, text[0] == '[' ? ']' : ':');

    *port = "";
    if (end == NULL || (text[0] != '[' && strchr(end + 1, ':') != NULL))
        return text;
    *port = end + 1 + (text[0] == '[' && end[1] == ':');
    *end = '\0';
    return text + (text[0] == '[');
}

static bool name_matches(const char *pattern, const char *name)
{
    size_t n = strlen(name);
    size_t m;

    pattern += strncmp(pattern, "*.", 2) == 0;
    m = strlen(pattern);
    if (m == 0 || m > n || strcasecmp(name + n - m, pattern) != 0)
        return false;
    return pattern[0] == '.' || m == n || name[n - m - 1] == '.';
}

/* @ip is empty if the server has a name. */
static bool entry_matches(char *entry, const char *name, struct sw_ip ip, const char *port)
{
    struct sw_prefix subnet;
    struct sw_ip address;
    const char *only_port;
    const char *pattern;

    if (strcmp(entry, "*") == 0)
        return true;
    if (sw_prefix_parse(entry, &subnet))
        return ip.len > 0 && sw_prefix_has(subnet, ip);
    pattern = split_port(entry, &only_port);
    if (*only_port != '\0' && strcmp(only_port, port) != 0)
        return false;
    if (sw_ip_parse(pattern, &address))
        return sw_ip_equal(address, ip);
    return ip.len == 0 && name_matches(pattern, name);
}

static bool is_loopback(const char *name, struct sw_ip ip)
{
    static const struct sw_ip ipv6 = { .len = 16, .b = { [15] = 1 } };

    return strcasecmp(name, "localhost") == 0 || (ip.len == 4 && ip.b[0] == 127) ||
           sw_ip_equal(ip, ipv6);
}

bool no_proxy_matches(const char *list, const char *host, const char *port)
{
    char text[ENTRY_MAX];
    const char *ignored;
    const char *name;
    struct sw_ip ip;

    (void)snprintf(text, sizeof(text), "%s", host);
    name = split_port(text, &ignored);
    (void)sw_ip_parse(name, &ip);
    if (is_loopback(name, ip))
        return true;
    while (*(list += strspn(list, SEPARATORS)) != '\0') {
        char entry[ENTRY_MAX];
        size_t n = strcspn(list, SEPARATORS);

        (void)snprintf(entry, sizeof(entry), "%.*s", (int)n, list);
        if (n < sizeof(entry) && entry_matches(entry, name, ip, port))
            return true;
        list += n;
    }
    return false;
}
