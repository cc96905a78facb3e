/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/flood.h"

#include "common/base/macro.h"
#include "common/base/time.h"

#define FRAME_NS (SW_NS_PER_S / VTEP_FLOOD_FRAMES_PER_S)
#define COPY_NS  (SW_NS_PER_S / VTEP_FLOOD_COPIES_PER_S)
#define BURST_NS SW_NS_PER_S

bool vtep_flood_admit(_Atomic int64_t *paid_until_ns, size_t copies, int64_t now_ns)
{
    int64_t cost_ns = SW_MAX((int64_t)FRAME_NS, (int64_t)copies * COPY_NS);
    int64_t until_ns = atomic_load_explicit(paid_until_ns, memory_order_relaxed);

    do {
        if (until_ns >= now_ns + BURST_NS)
            return false;
    } while (!atomic_compare_exchange_weak_explicit(paid_until_ns, &until_ns,
                                                    SW_MAX(until_ns, now_ns) + cost_ns,
                                                    memory_order_relaxed, memory_order_relaxed));
    return true;
}
