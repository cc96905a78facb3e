/* SPDX-License-Identifier: Apache-2.0
 * service.h - whether clients of a floating address would be served by this node. */
#ifndef SWARM_AGENT_NET_ADDRESS_SERVICE_H
#define SWARM_AGENT_NET_ADDRESS_SERVICE_H

enum address_service {
    ADDRESS_MAY_SERVE, /* it is not known */
    ADDRESS_SERVES,
    ADDRESS_CANNOT_SERVE,
};

#endif
