/* SPDX-License-Identifier: Apache-2.0
 * offer.h - hand floating addresses over at a shutdown, while no swarmd runs. Private to this folder. */
#ifndef SWARM_AGENT_NET_ADDRESS_OFFER_H
#define SWARM_AGENT_NET_ADDRESS_OFFER_H

#include <stdbool.h>

#include "swarm/v1/address.pb-c.h"

/** address_offer_all() - offer each address of @orders that the node has, and remove it when another
 * node answers for it. Blocks until then, or until the last standby has had its turn.
 * Return: true if any was taken. */
bool address_offer_all(const Swarm__V1__AddressOrders *orders);

#endif
