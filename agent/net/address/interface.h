/* SPDX-License-Identifier: Apache-2.0
 * interface.h - add a floating address to an interface, renew it and remove it. Blocks; any thread.
 *
 * Our addresses have a full-length prefix, are deprecated and have a finite lifetime. No other
 * address is ever changed. */
#ifndef SWARM_AGENT_NET_ADDRESS_INTERFACE_H
#define SWARM_AGENT_NET_ADDRESS_INTERFACE_H

#include <net/if.h>

#include "agent/net/address/packet.h"
#include "common/base/err.h"

#define ADDRESS_LIFETIME_S        120   /* longer than an upgrade of swarmd */
#define ADDRESS_ROUTED_LIFETIME_S 86400 /* no standby would notice that it has expired */
#define ADDRESS_OWN_MACS_MAX      64

enum address_action { ADDRESS_INSPECT, ADDRESS_ADD, ADDRESS_REMOVE };

struct address_request {
    struct sw_ip ip;
    char interface[IF_NAMESIZE]; /* "": the one whose subnet contains @ip, or loopback if @routed */
    bool routed;                 /* a provider routes it to the node, so ARP plays no part */
    enum address_action action;
};

struct address_interface {
    bool present; /* the node has the address */
    int index;
    char name[IF_NAMESIZE];
    struct address_mac mac;
    /* Linux answers ARP on every interface, so a holder may get answers from itself. */
    struct address_mac own[ADDRESS_OWN_MACS_MAX];
    size_t n_own;
};

/**
 * address_interface_apply() - carry out @request
 * @state: the result of the previous call, or {0}; updated also after an error
 *
 * If the interface is unusable, the address is removed.
 * Return: 0; SW_E_PRECONDITION with the reason why this node cannot hold the address; -errno.
 */
[[nodiscard]] int address_interface_apply(const struct address_request *request,
                                          struct address_interface *state, struct sw_err *err);
/** address_is_static_host() - true if the machine has @ip permanently and with a full-length prefix. That
 * is how keepalived and the instructions of providers configure a floating address, but DHCP does not. */
bool address_is_static_host(struct sw_ip ip);

#endif
