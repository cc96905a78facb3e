/* SPDX-License-Identifier: Apache-2.0
 * config_from.h - a network with --config-from has no settings of its own. The managers refuse them
 * for the scope "swarm" and the node for the scope "local", with the same messages. */
#ifndef SWARM_COMMON_RULES_CONFIG_FROM_H
#define SWARM_COMMON_RULES_CONFIG_FROM_H

#define SW_CONFIG_FROM_SETTINGS                                                                    \
    "user specified configurations are not supported if the network depends on a configuration "   \
    "network"
#define SW_CONFIG_FROM_OPTIONS                                                                     \
    "network driver options are not supported if the network depends on a configuration network"

#endif
