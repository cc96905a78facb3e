/* SPDX-License-Identifier: Apache-2.0
 * admit.h - whose requests are served. Pure.
 *
 * Without a password, whoever reaches the port may see the page. A web site that such a person
 * visits must not: it could point its own name at our address (DNS rebinding; the Host header
 * tells) or open the stream from its own page (Sec-Fetch-Site tells; W3C Fetch Metadata).
 *
 * There is no cookie: browsers would send it to every published port of the node as well. */
#ifndef SWARM_MANAGER_VISUALIZER_ADMIT_H
#define SWARM_MANAGER_VISUALIZER_ADMIT_H

#include <stdbool.h>

#include "manager/view/view.h"

/** admit_host() - may a request carry this Host? NULL: none was sent. It may be an address,
 * localhost, the name of a node, or one of @names, where "*" stands for any. */
bool admit_host(const char *host, const struct view *v, char *const *names, size_t n_names);
/** admit_site() - by Sec-Fetch-Site and Sec-Fetch-Mode, NULL: not sent. Links to the page from
 * elsewhere are fine, anything else from elsewhere is not. */
bool admit_site(const char *site, const char *mode);
/** admit_login() - has this Authorization header (NULL: none) the @password ("": none is needed)?
 * Basic with any user name (RFC 7617), or Bearer (RFC 6750). False also when memory is gone. */
bool admit_login(const char *authorization, const char *password);

#endif
