// uses: agent_api
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the check of the output of swarm.backup.archive. The first byte selects the prefix and the size of the
 * chunks. The checksum of each block is corrected, or hardly any input would be a header. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/backup/tar_filter.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define BLOCK    512
#define CHECKSUM 148

static void correct_checksum(uint8_t *block)
{
    unsigned sum = 0;

    if (block[0] == 0)
        return;
    memset(block + CHECKSUM, ' ', 8);
    for (size_t i = 0; i < BLOCK; i++)
        sum += block[i];
    (void)snprintf((char *)block + CHECKSUM, 8, "%06o", sum & 0777777);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const size_t step = size > 0 ? (size_t)data[0] * 3 + 1 : 1;
    const size_t len = (size + BLOCK - 1) / BLOCK * BLOCK;
    struct tar_filter *f = tar_filter_new(step % 2 != 0 ? "" : "a/b", (struct tar_root){ 0 });
    SW_CLEANUP(sw_free_ptr) uint8_t *input = sw_calloc(len + 1, 1);
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    struct sw_err err;
    int r = 0;

    if (size > 1)
        memcpy(input, data + 1, size - 1);
    for (size_t at = 0; at < len; at += BLOCK)
        correct_checksum(input + at);
    for (size_t at = 0; r == 0 && at < len; at += step)
        r = tar_filter_feed(f, input + at, SW_MIN(step, len - at), &out, &err);
    if (r == 0 && tar_filter_finish(f, &out, &err) == 0 && out.len % BLOCK != 0)
        abort();
    tar_filter_free(f);
    return 0;
}
