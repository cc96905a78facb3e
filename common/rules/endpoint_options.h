/* SPDX-License-Identifier: Apache-2.0
 * endpoint_options.h - the driver options (DriverOpts) of a container's interface on a network, and
 * the syntax of per-interface sysctls. Pure.
 * Source: moby daemon/container_operations.go, validateEndpointSettings(); API 1.46 and 1.48. */
#ifndef SWARM_COMMON_RULES_ENDPOINT_OPTIONS_H
#define SWARM_COMMON_RULES_ENDPOINT_OPTIONS_H

#include <stdbool.h>

#include "common/base/err.h"

#define SW_ENDPOINT_IFNAME  "com.docker.network.endpoint.ifname"
#define SW_ENDPOINT_SYSCTLS "com.docker.network.endpoint.sysctls"

/* The assignment "net.ipv4.conf.eth0.rp_filter=2". */
struct sw_link_sysctl {
    char family[8]; /* "ipv4", "ipv6" or "mpls" */
    char group[8];  /* "conf" or "neigh" */
    char link[16];  /* "" for the placeholder IFNAME */
    char name[64];
    char value[64];
};

/** sw_link_name_is_valid() - whether a container's interface may have the name @s: 1 to 15 letters,
 * digits, "_", "-" and ".", and none of the names that the kernel uses itself. */
bool sw_link_name_is_valid(const char *s);

/** sw_link_sysctl_is_key() - whether the sysctl @key belongs to an interface that does not exist in
 * a new network namespace. "all", "default" and "lo" do exist there. */
bool sw_link_sysctl_is_key(const char *key);

/** sw_link_sysctl_next() - parse the first assignment of the comma-separated *@list, and advance
 * *@list to the next one, or to NULL after the last. Return: false if it is malformed. */
bool sw_link_sysctl_next(const char **list, struct sw_link_sysctl *out);

/** sw_endpoint_option_check() - check one driver option. As in Docker, a key that does not begin
 * with "com.docker.network." is legal and has no effect.
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED for another key with that prefix. */
[[nodiscard]] int sw_endpoint_option_check(const char *key, const char *value, struct sw_err *err);

#endif
