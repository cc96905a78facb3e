/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parsers of /proc/drbd and of a volume's root directory, both of which the other node influences. */
// uses: agent_replication
#include <stdlib.h>
#include <string.h>

#include "agent/storage/replication/drbd/replace.h"
#include "agent/storage/replication/drbd/status.h"
#include "common/base/alloc.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct drbd_status s;
    struct drbd_root root;

    sw_buf_add(&text, data, size);
    for (const char *at = sw_buf_str(&text); drbd_status_next(&at, &s);) {
        if (!s.exists || s.synced_percent > 100)
            abort();
    }
    root = drbd_root_parse(sw_buf_str(&text));
    if (strchr(root.marker.id, '/') != NULL || strchr(root.marker.kept, '/') != NULL)
        abort();
    return 0;
}
