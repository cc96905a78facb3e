/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of /proc/drbd, in which the other node determines some of the states. */
// uses: agent_replication
#include <stdlib.h>

#include "agent/storage/replication/drbd/status.h"
#include "common/base/alloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct drbd_status s;

    sw_buf_add(&text, data, size);
    for (const char *at = sw_buf_str(&text); drbd_status_next(&at, &s);) {
        if (!s.exists || s.synced_percent > 100)
            abort();
    }
    return 0;
}
