/* SPDX-License-Identifier: Apache-2.0
 * no_proxy.h - match a server against a NO_PROXY list as Docker does. No I/O.
 *
 * libcurl's own matching knows neither "*.domain" nor ports, and "*" only as the whole list.
 * Source: golang.org/x/net/http/httpproxy, the documentation of Config.NoProxy. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_NO_PROXY_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_NO_PROXY_H

#include <stdbool.h>

/**
 * no_proxy_matches() - whether the server is to be reached without a proxy
 * @list: entries separated by commas or blanks: "*"; a subnet; an address; "example.com" for that
 *        name and its subdomains; ".example.com" or "*.example.com" for subdomains only. Addresses
 *        and names may have a port.
 * @host: a name or an address, IPv6 with or without brackets; loopback always matches
 * @port: in decimal
 */
bool no_proxy_matches(const char *list, const char *host, const char *port);

#endif
