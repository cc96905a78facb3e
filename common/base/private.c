/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/private.h"

#include <stdbool.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "common/base/macro.h"

#define ALL_IN_USE (MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)

static bool locked;

void sw_private_memory(void)
{
    struct rlimit limit;

    if (SW_SANITIZED) /* LeakSanitizer needs ptrace. */
        return;
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    locked = getrlimit(RLIMIT_MEMLOCK, &limit) == 0 && limit.rlim_cur == RLIM_INFINITY &&
             mlockall(ALL_IN_USE) == 0;
}

void sw_private_unlocked(void (*release)(void))
{
    if (locked)
        (void)munlockall();
    release();
    if (locked)
        (void)mlockall(ALL_IN_USE);
}
