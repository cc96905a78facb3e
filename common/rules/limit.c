/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/limit.h"

#include "common/base/time.h"

#define DURATION_MAX_NS (100ll * 365 * 24 * 3600 * SW_NS_PER_S)
#define REPLICAS_MAX    100000u

int sw_limit_cpus(int64_t nano, struct sw_err *err)
{
    if (nano != 0 && nano < 1000000)
        return sw_err_set(err, SW_E_INVALID, "invalid cpu value %g: Must be at least 0.001",
                          (double)nano / 1e9);
    return 0;
}

int sw_limit_memory(int64_t bytes, struct sw_err *err)
{
    if (bytes != 0 && bytes < 4 * 1024 * 1024)
        return sw_err_set(err, SW_E_INVALID, "invalid memory value %lld: Must be at least 4MiB",
                          (long long)bytes);
    return 0;
}

int sw_limit_pids(int64_t pids, struct sw_err *err)
{
    if (pids < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid pids value %lld: Must be positive",
                          (long long)pids);
    return 0;
}

int sw_limit_duration(int64_t ns, const char *what, struct sw_err *err)
{
    if (ns < 0)
        return sw_err_set(err, SW_E_INVALID, "%s cannot be negative", what);
    if (ns > DURATION_MAX_NS)
        return sw_err_set(err, SW_E_INVALID, "%s cannot be longer than 100 years", what);
    return 0;
}

int sw_limit_health(int64_t ns, const char *name, struct sw_err *err)
{
    if (ns != 0 && ns < 1000000)
        return sw_err_set(err, SW_E_INVALID,
                          "ContainerSpec: %s in HealthConfig cannot be less than 1ms", name);
    if (ns > DURATION_MAX_NS)
        return sw_err_set(err, SW_E_INVALID,
                          "ContainerSpec: %s in HealthConfig cannot be longer than 100 years",
                          name);
    return 0;
}

int sw_limit_replicas(uint64_t n, struct sw_err *err)
{
    if (n > REPLICAS_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "Replicas: %llu exceeds the maximum for a service (%u)",
                          (unsigned long long)n, REPLICAS_MAX);
    return 0;
}

int sw_limit_concurrent(uint64_t n, struct sw_err *err)
{
    if (n > REPLICAS_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "MaxConcurrent: %llu exceeds the maximum for a job (%u)",
                          (unsigned long long)n, REPLICAS_MAX);
    return 0;
}

int sw_limit_ratio(double failures, struct sw_err *err)
{
    if (!(failures >= 0 && failures <= 1))
        return sw_err_set(
            err, SW_E_INVALID,
            "TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1");
    return 0;
}

int sw_limit_port(uint32_t published, uint32_t target, struct sw_err *err)
{
    if (target == 0 || target > 65535 || published > 65535)
        return sw_err_set(err, SW_E_INVALID, "EndpointSpec: port %u:%u is not between 1 and 65535",
                          published, target);
    return 0;
}

int sw_limit_secret(size_t bytes, struct sw_err *err)
{
    if (bytes == 0 || bytes >= SW_SECRET_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "secret data must be larger than 0 and less than %u bytes",
                          SW_SECRET_BYTES_MAX);
    return 0;
}

int sw_limit_config(size_t bytes, struct sw_err *err)
{
    if (bytes > SW_CONFIG_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "config data must be at most %u bytes",
                          SW_CONFIG_BYTES_MAX);
    return 0;
}
