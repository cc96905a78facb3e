/* SPDX-License-Identifier: Apache-2.0
 * hostconfig.h - parsers for the host-related options of "run" and "create": volumes, devices,
 * GPUs, I/O limits and the restart policy. Pure.
 *
 * Each x_parse() converts one argument into the corresponding JSON object of the Engine API's
 * HostConfig (returned, release with json_decref()). Each x_check() only validates an argument.
 * Invalid input yields SW_E_INVALID with Docker's message. */
#ifndef SWARM_CLI_SPEC_HOSTCONFIG_H
#define SWARM_CLI_SPEC_HOSTCONFIG_H

#include "cli/base/js.h"
#include "common/base/err.h"

/**
 * bind_parse() - parse -v: "source:/target[:options]", or "/target" for an anonymous volume
 * @cwd:  the base of a source that starts with "."
 * @bind: returned; NULL for an anonymous volume
 */
[[nodiscard]] int bind_parse(const char *s, const char *cwd, char **bind, struct sw_err *err);

/** device_parse() - "/dev/fuse[:/dev/other][:rwm]" -> {PathOnHost, PathInContainer,
 * CgroupPermissions}. */
[[nodiscard]] int device_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int device_rule_check(const char *s, struct sw_err *err); /* "c 1:3 rwm" */

/** gpus_parse() - "all", "2", "device=0,capabilities=utility" -> {Driver, Count, DeviceIDs,
 * Capabilities, Options}. */
[[nodiscard]] int gpus_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int gpus_check(const char *s, struct sw_err *err);

/** rate_parse() - "/dev/sda:1mb" -> {Path, Rate}. */
[[nodiscard]] int rate_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int rate_check(const char *s, struct sw_err *err);
/** iops_parse() - "/dev/sda:1000" -> {Path, Rate}. */
[[nodiscard]] int iops_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int iops_check(const char *s, struct sw_err *err);
/** weight_parse() - "/dev/sda:500" -> {Path, Weight}. */
[[nodiscard]] int weight_parse(const char *s, json_t **out, struct sw_err *err);
[[nodiscard]] int weight_check(const char *s, struct sw_err *err);

/** restart_parse() - "on-failure:3" -> {Name, MaximumRetryCount}. */
[[nodiscard]] int restart_parse(const char *s, json_t **out, struct sw_err *err);
/** swap_parse() - like text_bytes(), but also accepts "-1" for unlimited. */
[[nodiscard]] int swap_parse(const char *s, int64_t *bytes, struct sw_err *err);
[[nodiscard]] int swap_check(const char *s, struct sw_err *err);

bool mac_is_valid(const char *s);

[[nodiscard]] int attach_check(const char *s,
                               struct sw_err *err); /* stdin, stdout or stderr, in any case */
[[nodiscard]] int link_check(const char *s, struct sw_err *err);   /* "container[:alias]" */
[[nodiscard]] int sysctl_check(const char *s, struct sw_err *err); /* only namespaced sysctls */
[[nodiscard]] int domain_check(const char *s, struct sw_err *err); /* for --dns-search */

#endif
