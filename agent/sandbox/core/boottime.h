/* SPDX-License-Identifier: Apache-2.0
 * boottime.h - the clock of leases, which swarmd and the shim share. */
#ifndef SWARM_AGENT_SANDBOX_CORE_BOOTTIME_H
#define SWARM_AGENT_SANDBOX_CORE_BOOTTIME_H

#include <time.h>

#include "common/base/time.h"

/** boottime_ns() - CLOCK_BOOTTIME: it cannot be set, and it includes the time in suspend. */
static inline int64_t boottime_ns(void)
{
    struct timespec ts;

    (void)clock_gettime(CLOCK_BOOTTIME, &ts);
    return (int64_t)ts.tv_sec * SW_NS_PER_S + ts.tv_nsec;
}

#endif
