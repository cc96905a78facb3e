/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/driven/program.h"

#include <stdlib.h>
#include <string.h>

static struct sw_map starts; /* by service, slot and RELEASE */

static int64_t variable(const Swarm__V1__ContainerSpec *c, const char *prefix, int64_t fallback)
{
    for (size_t i = 0; cluster.plan.driven && i < c->n_env; i++) {
        if (strncmp(c->env[i], prefix, strlen(prefix)) == 0)
            return strtoll(c->env[i] + strlen(prefix), nullptr, 10);
    }
    return fallback;
}

struct program program_of(const Swarm__V1__ContainerSpec *c)
{
    return (struct program){ .exit_ns = SIM_S(variable(c, "EXIT_S=", -1)),
                             .status = (int)variable(c, "STATUS=", 1),
                             .start_ns = SIM_S(variable(c, "START_S=", -1)),
                             .job_ns = SIM_S(variable(c, "JOB_S=", -1)) };
}

struct program program_start(const Swarm__V1__ContainerSpec *c, uint64_t task)
{
    const struct view_task *t = view_task(cluster.committed, task);
    struct program p = program_of(c);
    uint64_t key;
    uintptr_t n;

    if (p.exit_ns < 0 || t == nullptr)
        return p;
    key = t->t->service << 32 | t->t->slot << 16 | (uint64_t)variable(c, "RELEASE=", 0);
    n = (uintptr_t)sw_map_get(&starts, key) + 1;
    sw_map_set(&starts, key, (void *)n);
    if ((int64_t)n > variable(c, "EXITS=", INT64_MAX))
        p.exit_ns = -1;
    return p;
}
