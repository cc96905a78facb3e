/* SPDX-License-Identifier: Apache-2.0
 * resolve.h - the address at which this computer reaches a machine, which behind NAT is none of its own. */
#ifndef SWARM_CLI_PROVISION_RESOLVE_H
#define SWARM_CLI_PROVISION_RESOLVE_H

#include "common/base/ip.h"

/** resolve_destination() - look up the host of @destination, as from destination_parse(), after ~/.ssh/config has
 * been applied. It blocks, and prefers IPv4. Return: empty if it is not known. */
struct sw_ip resolve_destination(const char *destination);

#endif
