/* SPDX-License-Identifier: Apache-2.0
 * name.h - validate the names of services, nodes, networks, secrets, configs, images and volumes. Pure.
 * Source: SwarmKit controlapi/common.go. */
#ifndef SWARM_COMMON_RULES_NAME_H
#define SWARM_COMMON_RULES_NAME_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"

/** sw_name_is_dns() - for services and nodes: 1 to 63 letters and digits, with "-" and "_" allowed
 * inside. */
bool sw_name_is_dns(const char *s);
/** sw_name_is_data() - for secrets, configs and networks: 1 to 64 characters, with "." also allowed
 * inside. */
bool sw_name_is_data(const char *s);
/** sw_name_is_image() - a reference "[host[:port]/]path[:tag][@digest]", or an image id. */
bool sw_name_is_image(const char *s);

/** sw_name_service() - check a service name. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_name_service(const char *s, struct sw_err *err);
/** sw_name_data() - check the name of a secret or config. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_name_data(const char *s, struct sw_err *err);
/** sw_name_network() - check a network name. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_name_network(const char *s, struct sw_err *err);
#define SW_NAME_VOLUME_MAX 200 /* characters */
/** sw_name_volume() - check the name of a local volume. Return: 0; SW_E_INVALID, with Docker's messages.
 * Source: moby volume/local. */
[[nodiscard]] int sw_name_volume(const char *name, struct sw_err *err);
/** sw_name_lines() - check that none of the @n @texts has a control character other than a tab. They
 * are for a line of a file such as /etc/hosts. @what names them in the message. Return: 0;
 * SW_E_INVALID. */
[[nodiscard]] int sw_name_lines(const char *what, const char *const *texts, size_t n,
                                struct sw_err *err);

#endif
