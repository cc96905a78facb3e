/* SPDX-License-Identifier: Apache-2.0
 * units.h - parse sizes such as "64m". Pure.
 *
 * Source: docker/go-units size.go, RAMInBytes. */
#ifndef SWARM_COMMON_BASE_UNITS_H
#define SWARM_COMMON_BASE_UNITS_H

#include <stdint.h>

/**
 * sw_size_parse() - convert "512", "64k", "1.5GiB" or "10 MB" to bytes, rounding down
 *
 * The number has the syntax of strtod(3) and may be followed by one space. The units k, m, g, t and
 * p are powers of 1024 however they are written ("k", "kb", "Ki", "KiB").
 *
 * Return: 0; -EINVAL if @s is not a size; -ERANGE if it is negative or too large, in which case
 * @bytes is set to 0 or INT64_MAX for callers that clamp.
 */
[[nodiscard]] int sw_size_parse(const char *s, int64_t *bytes);

#endif
