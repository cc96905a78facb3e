/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/combination/load.h"

#include "tests/sim/system/cluster.h"
#include "tests/sim/system/combination/spec.h"

static unsigned load; /* in multiples of the target */
static int64_t changed_ns;
static uint64_t earlier_cpu_ns; /* used until then */

static uint64_t cpu_ns(void)
{
    return earlier_cpu_ns + (uint64_t)(load * SPEC_CPU_TARGET * (double)(sim.now_ns - changed_ns));
}

void load_set(bool busy)
{
    sim_note("load: the tasks are %s", busy ? "busy" : "idle");
    earlier_cpu_ns = cpu_ns();
    changed_ns = sim.now_ns;
    load = busy ? 12 : 0;
}

void load_read_cgroup(struct container_stats *out)
{
    *out = (struct container_stats){ .cpu_ns = cpu_ns(),
                                     .memory_bytes = (uint64_t)load * SPEC_MEMORY_TARGET };
}
