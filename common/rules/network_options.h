/* SPDX-License-Identifier: Apache-2.0
 * network_options.h - the driver options of local networks that Docker has and swarmd does not
 * support. Nodes and managers refuse them when a network is created. Pure. */
#ifndef SWARM_COMMON_RULES_NETWORK_OPTIONS_H
#define SWARM_COMMON_RULES_NETWORK_OPTIONS_H

#include "common/base/err.h"

/** sw_network_option_check() - check one option of a bridge, macvlan or ipvlan network. A value
 * that is empty, or that describes what swarmd does anyway, is accepted.
 * Return: 0; SW_E_UNSUPPORTED, naming the option. */
[[nodiscard]] int sw_network_option_check(const char *driver, const char *key, const char *value,
                                          struct sw_err *err);

#endif
