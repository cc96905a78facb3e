/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the parser of /etc/subuid and /etc/subgid. An accepted range must not contain ID 0 or
 * overflow. */
// uses: agent_sandbox
#include "agent/sandbox/subid.h"
#include "tests/fuzz/files.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const who[] = { SUBID_DEFAULT, "a", "a:b" };
    struct userns_map map;
    struct sw_err err;

    if (size < 1)
        return 0;
    (void)files_put("subuid", data + 1, size - 1);
    (void)files_put("subgid", data + 1 + data[0] % size, size - 1 - data[0] % size);
    for (size_t i = 0; i < sizeof(who) / sizeof(*who); i++) {
        if (subid_find(who[i], files_dir, &map, &err) == 0 &&
            (map.uid == 0 || map.gid == 0 || map.count == 0 || map.count > UINT32_MAX - map.uid ||
             map.count > UINT32_MAX - map.gid))
            abort();
    }
    return 0;
}
