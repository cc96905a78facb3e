/* SPDX-License-Identifier: Apache-2.0
 * floating_address.h - what managers and nodes accept as a floating address. Pure. */
#ifndef SWARM_COMMON_RULES_FLOATING_ADDRESS_H
#define SWARM_COMMON_RULES_FLOATING_ADDRESS_H

#include "common/base/err.h"
#include "common/base/ip.h"

#define SW_FLOATING_ADDRESSES_MAX 32 /* in one cluster */
/* Ends the label of a floating IPv4 address, so that the node never advertises it as its own. */
#define SW_FLOATING_LABEL_SUFFIX ":swf"

/** sw_floating_address_parse() - parse a unicast address that is neither loopback nor link-local.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_floating_address_parse(const char *text, struct sw_ip *out,
                                            struct sw_err *err);

#endif
