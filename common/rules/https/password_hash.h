/* SPDX-License-Identifier: Apache-2.0
 * password_hash.h - the password hashes that swarm-htpasswd verifies, and the limits of their cost.
 * Pure. crypt(5) describes most of the formats.
 *
 * As in shadow(5), a hash with "!" before it is locked: it matches no password. */
#ifndef SWARM_COMMON_RULES_HTTPS_PASSWORD_HASH_H
#define SWARM_COMMON_RULES_HTTPS_PASSWORD_HASH_H

#include <stdbool.h>

#include "common/base/err.h"

#define SW_PASSWORD_HASH_MAX  255 /* characters, all of them in [A-Za-z0-9./$=+{}!] */
#define SW_PASSWORD_USER_MAX  255 /* bytes in the name of a user who has a hash */
#define SW_PASSWORD_HASH_LOCK '!'

/** sw_password_is_hash() - true if @text looks like a hash of any method, even a damaged one. A hash
 * without a prefix, such as that of DES, cannot be told from a password. */
bool sw_password_is_hash(const char *text);
/** sw_password_contains_hash() - true if "$NAME$" or "{NAME}" anywhere in @text is followed by a digest. A
 * prefix alone does not count, because random passwords have such characters. */
bool sw_password_contains_hash(const char *text);
/** sw_password_hash_check() - check that @hash can be verified, in about a second at most.
 * Return: 0; SW_E_INVALID, with a message that does not repeat it. */
[[nodiscard]] int sw_password_hash_check(const char *hash, struct sw_err *err);

#endif
