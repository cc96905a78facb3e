/* SPDX-License-Identifier: Apache-2.0
 * shown_url.h - an address as messages may show it: they end up in logs that others read. */
#ifndef SWARM_COMMON_RULES_SHOWN_URL_H
#define SWARM_COMMON_RULES_SHOWN_URL_H

struct sw_shown_url {
    char s[200];
};

/** sw_shown_url() - @url without user and password, and without its query, which may be a signature.
 * A long one is cut. */
struct sw_shown_url sw_shown_url(const char *url);

#endif
