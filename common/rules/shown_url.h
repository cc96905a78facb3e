/* SPDX-License-Identifier: Apache-2.0
 * shown_url.h - redact credentials from a URL before it appears in a message or a log. */
#ifndef SWARM_COMMON_RULES_SHOWN_URL_H
#define SWARM_COMMON_RULES_SHOWN_URL_H

struct sw_shown_url {
    char s[200];
};

/** sw_shown_url() - @url without user, password and query (which may hold a signature). A long URL
 * is truncated. */
struct sw_shown_url sw_shown_url(const char *url);

#endif
