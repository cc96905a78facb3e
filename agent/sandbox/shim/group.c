/* SPDX-License-Identifier: Apache-2.0
 * group.c - creates the container's cgroup with the limits and device rules of its
 * specification. */
#include <errno.h>

#include "agent/sandbox/container.h"
#include "agent/sandbox/shim/shim.h"
#include "common/base/alloc.h"
#include "common/base/user_ns.h"

static void resources_of(const Swarm__V1__ShimResources *p, struct container_resources *r)
{
    *r = (struct container_resources){
        .nano_cpus = p->nano_cpus,
        .memory_bytes = p->memory_bytes,
        .memory_swap_bytes = p->memory_swap_bytes,
        .memory_low_bytes = p->memory_low_bytes,
        .swappiness_set = p->swappiness_set,
        .swappiness = p->swappiness,
        .pids = p->pids,
        .cpu_shares = p->cpu_shares,
        .cpu_period_us = p->cpu_period_us,
        .cpu_quota_us = p->cpu_quota_us,
        .cpuset_cpus = p->cpuset_cpus,
        .cpuset_mems = p->cpuset_mems,
        .oom_kill_disable = p->oom_kill_disable,
        .block_weight = p->block_weight,
    };
}

int group_make(struct shim *s, struct sw_err *err)
{
    const Swarm__V1__ShimSpec *spec = s->spec;
    size_t n = spec->resources->n_block_limits;
    SW_CLEANUP(sw_free_ptr) struct container_block_limit *blocks = NULL;
    SW_CLEANUP(sw_free_ptr) const char **rules = NULL;
    struct container_resources res;
    int r;

    resources_of(spec->resources, &res);
    if (n > 0) {
        blocks = sw_try_calloc(n, sizeof(*blocks));
        if (blocks == NULL)
            return sw_err_set(err, -ENOMEM, "prepare limits");
        for (size_t i = 0; i < spec->resources->n_block_limits; i++)
            blocks[i] = (struct container_block_limit){
                (enum container_block)spec->resources->block_limits[i]->what,
                spec->resources->block_limits[i]->device, spec->resources->block_limits[i]->value
            };
        res.block_limits = blocks;
        res.block_limits_len = n;
    }
    r = cgroup_init(&s->cg, spec->cgroup_root, spec->cgroup_parent, spec->id, err);
    if (r == 0)
        r = cgroup_create(&s->cg, &res, err);
    if (r < 0)
        return r;
    rules = sw_try_calloc(spec->n_device_rules + 1, sizeof(*rules));
    if (rules == NULL)
        return sw_err_set(err, -ENOMEM, "prepare device policy");
    for (size_t i = 0; i < spec->n_device_rules; i++)
        rules[i] = spec->device_rules[i];
    /* A device policy needs privileges in the initial user namespace. swarmd has warned of that. */
    return sw_in_user_ns() ? 0 : cgroup_devices(&s->cg, rules, err);
}
