/* SPDX-License-Identifier: Apache-2.0
 * log_driver.h - which log driver a container has, and whether it can be. Pure. */
#ifndef SWARM_AGENT_CONTAINER_LOG_LOG_DRIVER_H
#define SWARM_AGENT_CONTAINER_LOG_LOG_DRIVER_H

#include <stddef.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

/** log_driver_parse() - as a configuration has it. @options: "NAME=VALUE", borrowed. @out: pb_free().
 * Return: 0; SW_E_INVALID in words; -ENOMEM. */
int log_driver_parse(const char *name, const char *const *options, size_t n,
                     Swarm__V1__LogDriver **out, struct sw_err *err);
/** log_driver_settle() - the node's default @def (NULL: json-file) for who names no driver, and its
 * options for who names the same. @d: an owned message, or NULL. Return: 0, -ENOMEM. */
int log_driver_settle(Swarm__V1__LogDriver **d, const Swarm__V1__LogDriver *def);
/** log_driver_check() - what a client asks for. @d: NULL: nothing. Return: 0; SW_E_INVALID in
 * dockerd's words; -ENOMEM. */
int log_driver_check(const Swarm__V1__LogDriver *d, struct sw_err *err);
/** log_driver_readable() - can `docker logs` show something? Return: 0; SW_E_UNSUPPORTED in
 * dockerd's words. */
int log_driver_readable(const Swarm__V1__LogDriver *d, struct sw_err *err);

#endif
