/* SPDX-License-Identifier: Apache-2.0
 * digest.h - names that are made of a text's hash. */
#ifndef SWARM_CLI_CLIENT_DIGEST_H
#define SWARM_CLI_CLIENT_DIGEST_H

/** digest_hex() - SHA-256 of @text as 64 digits. Returned, release with sw_free(). */
char *digest_hex(const char *text);

#endif
