/* SPDX-License-Identifier: Apache-2.0
 * digest.h - SHA-256 of a string, for names and keys that are derived from a hash. */
#ifndef SWARM_CLI_CLIENT_DIGEST_H
#define SWARM_CLI_CLIENT_DIGEST_H

#include <stddef.h>

/** digest_hex() - SHA-256 of @text as 64 hexadecimal digits. Release with sw_free(). */
char *digest_hex(const char *text);
/** digest_hex_of() - likewise, of @n bytes. */
char *digest_hex_of(const void *data, size_t n);

#endif
