/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of the file given to "swarm join --token-file". */
// uses: swarm_crypto
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/crypto/token.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_token parsed;
    struct sw_err err;
    const char *token;

    sw_buf_add(&text, data, size);
    if (sw_token_find(&text, &token, &err) < 0)
        return 0;
    if (strncmp(token, "SWMTKN-", 7) != 0 || strpbrk(token, " \t\r\n\"'#") != NULL)
        abort();
    (void)sw_token_parse(token, &parsed, &err);
    return 0;
}
