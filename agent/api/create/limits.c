/* SPDX-License-Identifier: Apache-2.0
 * limits.c - decodes the resource limits in HostConfig and in the body of docker update. */
#include <errno.h>
#include <string.h>

#include "agent/api/create/priv.h"
#include "common/json/member.h"
#include "common/json/table.h"
#include "proto/pb.h"

#define MEMORY_MIN        (6 << 20) /* bytes; Docker's minimum */
#define CGROUP_PARENT_MAX 120

typedef Swarm__V1__StandaloneOptions O;
typedef Swarm__V1__Resources R;

/* -1 selects the kernel's default. */
static int read_swappiness(void *msg, const json_t *v, struct sw_err *err)
{
    json_int_t percent = json_integer_value(v);
    O *o = msg;

    if (!json_is_integer(v))
        return codec_type_error(v, NULL, "int64", err);
    if (percent == -1)
        return 0;
    if (percent < 0 || percent > 100)
        return sw_err_set(err, SW_E_INVALID,
                          "Invalid value: %lld, valid memory swappiness range is 0-100",
                          (long long)percent);
    if (o->swappiness == NULL)
        o->swappiness = pb_new(&swarm__v1__optional_int64__descriptor);
    o->swappiness->value = percent;
    return 0;
}

/* The path ("/limits/web") is relative to the root of each cgroup hierarchy. */
static int read_cgroup_parent(void *msg, const json_t *v, struct sw_err *err)
{
    const char *path = json_string_value(v);
    O *o = msg;

    if (path == NULL)
        return codec_type_error(v, NULL, "string", err);
    path += strspn(path, "/");
    for (const char *p = path; *p != '\0'; p += strcspn(p, "/"), p += strspn(p, "/"))
        if (strcspn(p, "/") <= 2 && strncmp(p, "..", strcspn(p, "/")) == 0)
            return sw_err_set(err, SW_E_INVALID, "invalid CgroupParent: \"%s\"", path);
    if (strlen(path) > CGROUP_PARENT_MAX)
        return sw_err_set(err, SW_E_INVALID, "CgroupParent is longer than %d characters",
                          CGROUP_PARENT_MAX);
    pb_set_string(&o->cgroup_parent, path);
    return 0;
}

static const struct codec_field limit_option_fields[] = {
    F_FLAGS(O, cpu_shares, "CpuShares", CODEC_I64, CODEC_NO_ZERO),
    F_FLAGS(O, cpu_period_us, "CpuPeriod", CODEC_I64, CODEC_NO_ZERO),
    F_FLAGS(O, cpu_quota_us, "CpuQuota", CODEC_I64, CODEC_NO_ZERO),
    F_FLAGS(O, cpuset_cpus, "CpusetCpus", CODEC_STRING, CODEC_NO_ZERO),
    F_FLAGS(O, cpuset_mems, "CpusetMems", CODEC_STRING, CODEC_NO_ZERO),
    F_CUSTOM("MemorySwappiness", read_swappiness, NULL),
    F_FLAGS(O, block_weight, "BlkioWeight", CODEC_U32, CODEC_NO_ZERO),
    F_CUSTOM("CgroupParent", read_cgroup_parent, NULL),
    F(O, oom_kill_disable, "OomKillDisable", CODEC_BOOL),
    F_REFUSED("CpuCount"),
    F_REFUSED("CpuPercent"),
    F_REFUSED("CpuRealtimePeriod"),
    F_REFUSED("CpuRealtimeRuntime"),
    F_REFUSED("IOMaximumBandwidth"),
    F_REFUSED("IOMaximumIOps"),
    F_REFUSED("KernelMemory"),
    F_REFUSED("KernelMemoryTCP"),
};
static const struct codec codec_limit_options =
    CODEC("Resources", swarm__v1__standalone_options__descriptor, limit_option_fields);

static const struct codec_field limit_fields[] = {
    F_FLAGS(R, memory_bytes, "Memory", CODEC_I64, CODEC_NO_ZERO),
    F_FLAGS(R, nano_cpus, "NanoCpus", CODEC_I64, CODEC_NO_ZERO),
    F_FLAGS(R, pids, "PidsLimit", CODEC_I64, CODEC_NO_ZERO),
};
static const struct codec codec_limits =
    CODEC("Resources", swarm__v1__resources__descriptor, limit_fields);

static const struct codec_field reservation_fields[] = {
    F_FLAGS(R, memory_bytes, "MemoryReservation", CODEC_I64, CODEC_NO_ZERO),
};
static const struct codec codec_reservations =
    CODEC("Resources", swarm__v1__resources__descriptor, reservation_fields);

/* @total: MemorySwap, the limit on memory plus swap. -1 is unlimited. 0 keeps the previous total,
 *         which was set when the memory limit was @was bytes. */
static int read_swap(Swarm__V1__ResourceRequirements *rr, int64_t total, int64_t was,
                     struct sw_err *err)
{
    int64_t memory = rr->limits->memory_bytes;

    if (total == 0 && rr->swap_bytes != NULL && rr->swap_bytes->value >= 0) {
        total = was + rr->swap_bytes->value;
        if (total < memory)
            return sw_err_set(err, SW_E_INVALID,
                              "Memory limit should be smaller than already set memoryswap limit, "
                              "update the memoryswap at the same time");
    }
    if (total == 0)
        return 0;
    if (total > 0 && memory == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "You should always set the Memory limit when using Memoryswap limit, see "
                          "usage");
    if (total > 0 && total < memory)
        return sw_err_set(err, SW_E_INVALID,
                          "Minimum memoryswap limit should be larger than memory limit, see usage");
    if (rr->swap_bytes == NULL)
        rr->swap_bytes = pb_new(&swarm__v1__optional_int64__descriptor);
    rr->swap_bytes->value = total < 0 ? -1 : total - memory;
    return 0;
}

/* Checks the ranges with Docker's messages. The kernel would only report EINVAL. */
static int check(const Swarm__V1__ResourceRequirements *rr, const O *o, struct sw_err *err)
{
    int64_t memory = rr->limits->memory_bytes;
    int64_t soft = rr->reservations->memory_bytes;

    if (memory != 0 && memory < MEMORY_MIN)
        return sw_err_set(err, SW_E_INVALID, "Minimum memory limit allowed is 6MB");
    if (soft != 0 && soft < MEMORY_MIN)
        return sw_err_set(err, SW_E_INVALID, "Minimum memory reservation allowed is 6MB");
    if (memory > 0 && soft > memory)
        return sw_err_set(
            err, SW_E_INVALID,
            "Minimum memory limit can not be less than memory reservation limit, see usage");
    if (rr->limits->nano_cpus > 0 && (o->cpu_period_us > 0 || o->cpu_quota_us > 0))
        return sw_err_set(err, SW_E_INVALID,
                          "Conflicting options: Nano CPUs and CPU %s cannot both be set",
                          o->cpu_period_us > 0 ? "Period" : "Quota");
    if (o->cpu_period_us != 0 && (o->cpu_period_us < 1000 || o->cpu_period_us > 1000000))
        return sw_err_set(err, SW_E_INVALID,
                          "CPU cfs period can not be less than 1ms (i.e. 1000) or larger than 1s "
                          "(i.e. 1000000)");
    if (o->cpu_quota_us > 0 && o->cpu_quota_us < 1000)
        return sw_err_set(err, SW_E_INVALID, "CPU cfs quota can not be less than 1ms (i.e. 1000)");
    if (o->cpu_shares < 0)
        return sw_err_set(err, SW_E_INVALID, "shares: invalid argument");
    if (o->block_weight != 0 && (o->block_weight < 10 || o->block_weight > 1000))
        return sw_err_set(err, SW_E_INVALID, "Range of blkio weight is from 10 to 1000");
    return 0;
}

int create_limits(Swarm__V1__ContainerConfig *s, const json_t *host, struct sw_err *err)
{
    Swarm__V1__ResourceRequirements *rr = s->resources;
    int64_t was = rr->limits->memory_bytes;
    int r = codec_read(&codec_limit_options, s->options, host, err);

    if (r == 0)
        r = codec_read(&codec_limits, rr->limits, host, err);
    if (r == 0)
        r = codec_read(&codec_reservations, rr->reservations, host, err);
    if (r == 0)
        r = check(rr, s->options, err);
    return r == 0 ? read_swap(rr, docker_json_int(host, "MemorySwap", 0), was, err) : r;
}
