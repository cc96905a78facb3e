/* SPDX-License-Identifier: Apache-2.0
 * The record of a volume in a backup. One that is accepted has no driver options, and survives another backup. */
// uses: agent_api
#include <stdlib.h>

#include "agent/api/backup/record.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "proto/pb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_base64_encode(data, size);
    SW_CLEANUP(sw_free_ptr) char *again = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *first = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *second = NULL;
    struct sw_err err;

    if (backup_record_decode(text, &first, &err) < 0)
        return 0;
    again = backup_record_encode(first, first->identity);
    if (first->n_options > 0 || backup_record_decode(again, &second, &err) < 0 ||
        !pb_equal(first, second))
        abort();
    return 0;
}
