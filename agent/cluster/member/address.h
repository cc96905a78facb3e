/* SPDX-License-Identifier: Apache-2.0
 * address.h - choose the advertise, listen and data path addresses of this node. The rules are
 * those of SwarmKit for "swarm init". */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_ADDRESS_H
#define SWARM_AGENT_CLUSTER_MEMBER_ADDRESS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/local.pb-c.h"

/** address_host() - copy the host of "host:port" or "[host]:port" to @out, truncated to fit. The
 * port is optional. */
void address_host(const char *address, char *out, size_t cap);
/** address_join() - write "host:port", or "[host]:port" for an IPv6 address, truncated to fit. */
void address_join(const char *host, uint16_t port, char *out, size_t cap);
/** address_with_port() - copy @address, and add @port if it has none. */
void address_with_port(const char *address, uint16_t port, char *out, size_t cap);
/** address_any() - the wildcard address that includes the advertised one: "0.0.0.0" or "::". */
const char *address_any(const Swarm__V1__NodeFile *n);
/**
 * address_pick() - choose the address to advertise
 * @wish: "host", "host:port" or an interface name; NULL or "" for the machine's only address
 * @port: used unless @wish has a port
 * @out:  set to "host:port"
 *
 * Return: 0; SW_E_INVALID if there is no suitable address, or more than one.
 */
[[nodiscard]] int address_pick(const char *wish, uint16_t port, char *out, size_t cap,
                               struct sw_err *err);
/** address_for_remote() - find the source address that the routing table selects for @remote, and
 * write it to @out with @port. No packet is sent.
 *
 * Return: false if there is no route, or if @remote is a host name. */
bool address_for_remote(const char *remote, uint16_t port, char *out, size_t cap);
/** address_port_is_free() - check that this node can bind a port, before it contacts a cluster.
 *
 * Return: 0; -EADDRINUSE, with the port in the message. */
[[nodiscard]] int address_port_is_free(const char *host, uint16_t port, bool udp,
                                       struct sw_err *err);
/** address_parse_pool() - parse a subnet such as "10.0.0.0/8" and set @len to its prefix length.
 *
 * Return: the network address; 0 with @err set. */
uint32_t address_parse_pool(const char *text, uint32_t *len, struct sw_err *err);
/** address_listen_port() - the port on which this node's manager listens, or would listen after a
 * promotion. It is also the default port to advertise. */
uint16_t address_listen_port(const Swarm__V1__NodeFile *n);
/** address_peer_port() - the port on which this node serves other nodes. @n may be NULL. */
uint16_t address_peer_port(const Swarm__V1__NodeFile *n);
/** address_fill_listen(), address_fill_data() - copy ListenAddr, or DataPathAddr and DataPathPort,
 * from an init or join request to @n. address_fill_data() needs the advertise address in @n.
 *
 * The latter returns < 0 if a value is invalid, an address belongs to a container network of this
 * node, or a port is in use. */
void address_fill_listen(Swarm__V1__NodeFile *n, const json_t *body);
[[nodiscard]] int address_fill_data(Swarm__V1__NodeFile *n, const json_t *body, struct sw_err *err);
/** address_update() - update the advertise address in @n after the node has moved. The new address
 * is @wish if one is given, or else the address that replaced the old one on its interface. The
 * caller saves @n.
 *
 * Return: 0, also if nothing changed; < 0 if the old address stays in use. */
[[nodiscard]] int address_update(Swarm__V1__NodeFile *n, const char *wish, struct sw_err *err);
/** address_to_dial() - the address that node @n dials to reach the manager that advertises @address.
 * For the node's own manager this is the listen address, since the advertised one may be behind
 * NAT. @n may be NULL.
 *
 * Return: @address, or a static buffer that the next call overwrites. */
const char *address_to_dial(const Swarm__V1__NodeFile *n, const char *address);

#endif
