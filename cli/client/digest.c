/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/digest.h"

#include <string.h>

#include <openssl/sha.h>

#include "cli/base/mem.h"
#include "common/base/id.h"

char *digest_hex(const char *text)
{
    unsigned char hash[SHA256_DIGEST_LENGTH];
    char *hex = cli_alloc(2 * sizeof(hash) + 1);

    (void)SHA256((const unsigned char *)text, strlen(text), hash);
    sw_hex(hash, sizeof(hash), hex);
    return hex;
}
