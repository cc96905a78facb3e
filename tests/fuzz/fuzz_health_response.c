/* SPDX-License-Identifier: Apache-2.0
 * Any program that has port 80 or 443 of a node answers its health check. */
// uses: agent_https_health
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "agent/https/health/response.h"
#include "common/base/alloc.h"
#include "common/rules/https/health.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_calloc(1, size + 1);
    struct sw_err err;

    memcpy(text, data, size);
    if (health_response_parse(text, &err) >= 0)
        assert(strstr(text, SW_HEALTH_HEADER) != NULL);
    return 0;
}
