// uses: agent_htpasswd
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a request to swarm-htpasswd. A hash that is accepted must be one that can be verified. */
#include <stdlib.h>
#include <string.h>

#include "agent/https/htpasswd/request.h"
#include "agent/https/htpasswd/verify.h"
#include "common/base/alloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *line = sw_strndup(size > 0 ? (const char *)data : "", size);
    struct htpasswd_request r;

    line[strcspn(line, "\n")] = '\0';
    if (!htpasswd_request_parse(line, &r))
        return 0;
    /* The methods of libxcrypt take too long. */
    if ((strchr(r.hash, '{') != NULL || strstr(r.hash, "$apr1$") != NULL) &&
        htpasswd_verify(r.hash, r.password) == HTPASSWD_FAILED)
        abort();
    return 0;
}
