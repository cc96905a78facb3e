/* SPDX-License-Identifier: Apache-2.0
 * log_driver.h - selects and validates a container's log driver. Pure. */
#ifndef SWARM_AGENT_CONTAINER_LOG_LOG_DRIVER_H
#define SWARM_AGENT_CONTAINER_LOG_LOG_DRIVER_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

/** log_driver_parse() - build a log driver from the node's configuration. @options: "NAME=VALUE",
 * borrowed. @out: returned; release with pb_free(). Return: 0; SW_E_INVALID. */
[[nodiscard]] int log_driver_parse(const char *name, const char *const *options, size_t n,
                                   Swarm__V1__LogDriver **out, struct sw_err *err);
/** log_driver_apply_default() - use the node's default @def (NULL: json-file) if @d names no
 * driver, and add the default's options if it names the same driver. @d: points to an owned
 * message or NULL. */
void log_driver_apply_default(Swarm__V1__LogDriver **d, const Swarm__V1__LogDriver *def);
/** log_driver_check() - validate a client's choice. @d may be NULL. Return: 0; SW_E_INVALID with
 * dockerd's message. */
[[nodiscard]] int log_driver_check(const Swarm__V1__LogDriver *d, struct sw_err *err);
/** log_driver_is_json() - whether @d, which may be NULL, selects json-file. */
bool log_driver_is_json(const Swarm__V1__LogDriver *d);
/** log_driver_readable() - whether `docker logs` works with this driver. Return: 0;
 * SW_E_UNSUPPORTED with dockerd's message. */
[[nodiscard]] int log_driver_readable(const Swarm__V1__LogDriver *d, struct sw_err *err);

#endif
