/* SPDX-License-Identifier: Apache-2.0
 * challenge.h - what a registry wants to see before it answers. Pure.
 *
 * Source: RFC 9110 section 11.6.1 (WWW-Authenticate), distribution docs/spec/auth/token.md. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_CHALLENGE_H
#define SWARM_AGENT_REGISTRY_HELPER_CHALLENGE_H

#include <stdbool.h>

#define CHALLENGE_TEXT_MAX 2048

struct challenge {
    bool basic;
    bool bearer;
    char realm[CHALLENGE_TEXT_MAX]; /* of the bearer: where tokens are */
    char service[CHALLENGE_TEXT_MAX];
    char scope[CHALLENGE_TEXT_MAX];
};

/** challenge_add() - one more header's value; what is malformed or too long counts as not there.
 * @c: zero at first. */
void challenge_add(struct challenge *c, const char *header);

#endif
