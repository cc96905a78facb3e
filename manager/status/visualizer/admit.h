/* SPDX-License-Identifier: Apache-2.0
 * admit.h - access control for the visualizer. Pure.
 *
 * Without a password, access follows from the connection alone (local_users.h). A web site that such
 * a user visits must not gain the same access. It could point its own name at our address (DNS
 * rebinding), which the Host header reveals, or open the event stream from its own page, which
 * Sec-Fetch-Site reveals (W3C Fetch Metadata).
 *
 * No cookie is used, because browsers would also send it to every published port of the node. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_ADMIT_H
#define SWARM_MANAGER_STATUS_VISUALIZER_ADMIT_H

#include <stdbool.h>

#include "manager/view/view.h"

/** admit_host() - check the Host header (NULL if absent). It may be an IP address, localhost, a
 * node's hostname, or one of @names, where "*" allows anything. */
bool admit_host(const char *host, const struct view *v, char *const *names, size_t n_names);
/** admit_without_dns() - true if the Host header is localhost or an IP address, which no DNS server can redirect. */
bool admit_without_dns(const char *host);
/** admit_site() - check Sec-Fetch-Site and Sec-Fetch-Mode (NULL if absent). The only cross-site
 * requests allowed are navigations, such as following a link. */
bool admit_site(const char *site, const char *mode);
/** admit_login() - check the Authorization header (NULL if absent) against @password ("" if none is
 * required). It accepts Basic with any user name (RFC 7617) and Bearer (RFC 6750). The result is
 * false if memory runs out. */
bool admit_login(const char *authorization, const char *password);

#endif
