/* SPDX-License-Identifier: Apache-2.0
 * local_options.h - the driver options of a local network that concern its gateway, its NAT and the
 * names of its containers' interfaces. Does no I/O.
 * Source: moby libnetwork/drivers/bridge/bridge_linux.go, fromLabels(). */
#ifndef SWARM_AGENT_NET_MODEL_LOCAL_OPTIONS_H
#define SWARM_AGENT_NET_MODEL_LOCAL_OPTIONS_H

#include <net/if.h>
#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "common/base/ip.h"
#include "swarm/v1/network.pb-c.h"

#define LOCAL_TRUSTED_MAX 8

enum local_gateway_mode {
    LOCAL_NAT,             /* other hosts reach only published ports, at the node's addresses */
    LOCAL_NAT_UNPROTECTED, /* they also reach every port at the container's address */
    LOCAL_ROUTED,          /* no NAT; they reach published ports at the container's address */
    LOCAL_ISOLATED,        /* the node has no address on the network */
};

/* The options of one address family. */
struct local_family {
    enum local_gateway_mode mode;
    bool no_address;   /* the gateway link does not get the gateway's address */
    struct sw_ip snat; /* the source address of outbound traffic; len 0: masquerade */
};

struct local_options {
    struct local_family ip4, ip6;
    /* Interfaces of the node through which published ports are reached at the container's address. */
    char trusted[LOCAL_TRUSTED_MAX][IFNAMSIZ];
    size_t n_trusted;
    char iface_prefix[IFNAMSIZ - 2]; /* of the containers' interfaces; leaves room for two digits */
};

/** local_options_read() - parse the options of the local network @t. @out is also valid after a
 * failure, with the defaults for the options that were not read.
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED for an option of Docker that is not implemented. */
[[nodiscard]] int local_options_read(const Swarm__V1__NetworkTable *t, struct local_options *out,
                                     struct sw_err *err);

/** local_options_bool() - parse the driver option @name. *@value is unchanged if it is not set.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int local_options_bool(const Swarm__V1__LocalNetwork *l, const char *name,
                                     bool *value, struct sw_err *err);

/** local_options_has_direct_ports() - whether other hosts may reach the published ports of a
 * container at its address of the family @f, which is a member of @o. */
static inline bool local_options_has_direct_ports(const struct local_options *o,
                                                  const struct local_family *f)
{
    return f->mode == LOCAL_ROUTED || o->n_trusted > 0;
}

#endif
