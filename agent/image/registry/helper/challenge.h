/* SPDX-License-Identifier: Apache-2.0
 * challenge.h - parse a registry's WWW-Authenticate challenge. No I/O.
 *
 * Source: RFC 9110 section 11.6.1 (WWW-Authenticate), distribution docs/spec/auth/token.md. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_CHALLENGE_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_CHALLENGE_H

#include <stdbool.h>

#define CHALLENGE_TEXT_MAX 2048

struct challenge {
    bool basic;
    bool bearer;
    bool insufficient_scope; /* the token is valid, but does not grant this access (RFC 6750) */
    char realm[CHALLENGE_TEXT_MAX]; /* Bearer: the URL of the token server */
    char service[CHALLENGE_TEXT_MAX];
    char scope[CHALLENGE_TEXT_MAX];
};

/** challenge_add() - add the value of one header to @c, which must start out zeroed. Malformed or
 * overlong parameters are ignored. */
void challenge_add(struct challenge *c, const char *header);

#endif
