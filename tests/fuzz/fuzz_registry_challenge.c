// uses: agent_registry_helper
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of a registry's WWW-Authenticate header, the matching of a host that it redirects to, and the escaping of its messages. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "agent/image/registry/helper/challenge.h"
#include "agent/image/registry/helper/no_proxy.h"
#include "agent/image/registry/helper/response_headers.h"
#include "common/base/text.h"
#include "common/rules/shown_text.h"

static void parse_headers(const char *text, size_t size)
{
    struct response_headers h = { .complete = false };

    for (size_t from = 0, to = 1; to <= size; to++) {
        if (to == size || text[to - 1] == '\n') {
            (void)response_headers_add(&h, text + from, to - from);
            from = to;
        }
    }
    for (const char *v = NULL; (v = response_headers_get(&h, "a", v)) != NULL;)
        if (strchr(v, '\n') != NULL)
            abort();
    response_headers_fini(&h);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct challenge c = { .basic = false };
    char *text = malloc(size + 1);

    if (text == NULL)
        return 0;
    parse_headers((const char *)data, size);
    memcpy(text, data, size);
    text[size] = '\0';
    challenge_add(&c, text);
    challenge_add(&c, text);
    if (strlen(c.realm) >= sizeof(c.realm) || strlen(c.scope) >= sizeof(c.scope))
        abort();
    (void)no_proxy_matches(text, text + size / 2, "443");
    sw_shown_text(text, size + 1);
    if (!sw_text_is_utf8(text) || strchr(text, '\033') != NULL)
        abort();
    free(text);
    return 0;
}
