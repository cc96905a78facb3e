/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/write_limit.h"

#include "common/base/macro.h"

#define WRITE_BYTES_MIN ((size_t)256) /* even a small entry costs a disk sync */

static int64_t time_for(size_t bytes)
{
    return (int64_t)SW_MAX(bytes, WRITE_BYTES_MIN) * WRITE_LIMIT_NS / (int64_t)WRITE_LIMIT_BYTES;
}

bool write_limit_allows(const struct write_limit *p, size_t bytes, size_t burst_bytes)
{
    return p->full_ns - sw_mono_ns() <=
           time_for(burst_bytes) - time_for(SW_MIN(bytes, burst_bytes));
}

void write_limit_charge(struct write_limit *p, size_t bytes)
{
    p->full_ns = SW_MAX(p->full_ns, sw_mono_ns()) + time_for(bytes);
}
