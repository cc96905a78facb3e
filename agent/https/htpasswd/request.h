/* SPDX-License-Identifier: Apache-2.0
 * request.h - the line in which HAProxy asks about a password. Pure. */
#ifndef SWARM_AGENT_HTTPS_HTPASSWD_REQUEST_H
#define SWARM_AGENT_HTTPS_HTPASSWD_REQUEST_H

#include "common/base/ip.h"
#include "common/rules/https/password_hash.h"

#define HTPASSWD_LINE_MAX     2048 /* bytes, with the line feed */
#define HTPASSWD_PASSWORD_MAX 255  /* bytes, as in htpasswd(1); SHA-crypt's time grows with them */

struct htpasswd_request {
    struct sw_ip client; /* of an IPv6 address only the /64; empty if HAProxy gave none */
    char hash[SW_PASSWORD_HASH_MAX + 1];
    char password[HTPASSWD_PASSWORD_MAX + 1];
};

/** htpasswd_request_parse() - parse @line, which lacks the line feed and is changed.
 * Return: false if it is malformed, or its hash or password cannot be verified. */
bool htpasswd_request_parse(char *line, struct htpasswd_request *out);
/** htpasswd_request_is_same() - true if both have the same answer. Its time reveals no password. */
bool htpasswd_request_is_same(const struct htpasswd_request *a, const struct htpasswd_request *b);

#endif
