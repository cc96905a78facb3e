// uses: swarm_io
/* SPDX-License-Identifier: Apache-2.0
 * The chunks of a forwarded connection: the result does not depend on how the input is split. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/io/chunks.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *whole = sw_malloc(size + 1);
    struct sw_chunks at_once = { 0 }, bytewise = { 0 };
    size_t len, at = 0;

    if (size > 0)
        memcpy(whole, data, size);
    len = sw_chunks_decode(&at_once, whole, size);
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = data[i];

        if (sw_chunks_decode(&bytewise, &byte, 1) == 0)
            continue;
        assert(at < len && whole[at] == byte);
        at++;
    }
    assert(at == len && at_once.ends == bytewise.ends);
    return 0;
}
