/* SPDX-License-Identifier: Apache-2.0
 * limit.h - the allowed ranges of resources, durations, replica counts, ports and sizes. Pure.
 *
 * Each function returns 0 or SW_E_INVALID. The messages are those of SwarmKit
 * (controlapi/service.go), because clients match them. */
#ifndef SWARM_COMMON_RULES_LIMIT_H
#define SWARM_COMMON_RULES_LIMIT_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define SW_SECRET_BYTES_MAX (500u * 1024u)  /* exclusive, as in SwarmKit */
#define SW_CONFIG_BYTES_MAX (1000u * 1024u) /* inclusive */
#define SW_MOUNTS_MAX       1024            /* of a container; checking them takes quadratic time */
#define SW_NETWORKS_MAX     31              /* of a container, including the ingress network */

/** sw_limit_cpus() - @nano is in billionths of a CPU; 0 means unset. */
[[nodiscard]] int sw_limit_cpus(int64_t nano, struct sw_err *err);
[[nodiscard]] int sw_limit_memory(int64_t bytes, struct sw_err *err); /* 0 means unset */
[[nodiscard]] int sw_limit_pids(int64_t pids, struct sw_err *err);
/** sw_limit_duration() - limit a duration to 100 years, so that a timestamp plus two durations fits
 * in 64 bits. The message starts with @what. */
[[nodiscard]] int sw_limit_duration(int64_t ns, const char *what, struct sw_err *err);
/** sw_limit_health() - check a duration of a health check; 0 means unset. @name is the field, such
 * as "Interval". */
[[nodiscard]] int sw_limit_health(int64_t ns, const char *name, struct sw_err *err);
/** sw_limit_replicas() - every replica takes memory on every manager, even if it is never
 * scheduled. */
[[nodiscard]] int sw_limit_replicas(uint64_t n, struct sw_err *err);
[[nodiscard]] int sw_limit_concurrent(uint64_t n, struct sw_err *err); /* a job's MaxConcurrent */
[[nodiscard]] int sw_limit_ratio(double failures,
                                 struct sw_err *err); /* an update's MaxFailureRatio */
/** sw_limit_port() - @published may be 0, which selects any free port. */
[[nodiscard]] int sw_limit_port(uint32_t published, uint32_t target, struct sw_err *err);
[[nodiscard]] int sw_limit_secret(size_t bytes, struct sw_err *err);
[[nodiscard]] int sw_limit_config(size_t bytes, struct sw_err *err);

#endif
