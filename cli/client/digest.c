/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/digest.h"

#include <string.h>

#include <openssl/sha.h>

#include "cli/base/mem.h"
#include "common/base/id.h"

char *digest_hex(const char *text)
{
    return digest_hex_of(text, strlen(text));
}

char *digest_hex_of(const void *data, size_t n)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char *hex = cli_alloc(2 * sizeof(hash) + 1);

    (void)SHA256(data, n, hash);
    sw_hex(hash, sizeof(hash), hex);
    return hex;
}
