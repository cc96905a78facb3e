// uses: agent_registry_helper
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of a registry's WWW-Authenticate header. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/registry/helper/challenge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct challenge c = { .basic = false };
    char *text = malloc(size + 1);

    if (text == NULL)
        return 0;
    memcpy(text, data, size);
    text[size] = '\0';
    challenge_add(&c, text);
    challenge_add(&c, text);
    if (strlen(c.realm) >= sizeof(c.realm) || strlen(c.scope) >= sizeof(c.scope))
        abort();
    free(text);
    return 0;
}
