/* SPDX-License-Identifier: Apache-2.0
 * address.h - which address to tell others. Source: SwarmKit's rules for swarm init. */
#ifndef SWARM_AGENT_MEMBER_ADDRESS_H
#define SWARM_AGENT_MEMBER_ADDRESS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/local.pb-c.h"

/** address_host() - "host" of "host:port" or "[host]:port". */
void address_host(const char *address, char *out, size_t cap);
/**
 * address_pick() - the address to advertise
 * @wish: "host", "host:port" or an interface; NULL or "": this machine's only one
 * @port: unless @wish names one
 * @out:  filled: "host:port"
 *
 * Return: 0; SW_E_INVALID: there is none, or more than one.
 */
int address_pick(const char *wish, uint16_t port, char *out, size_t cap, struct sw_err *err);
/** address_towards() - from which this machine reaches @remote, by its routes: nothing is sent.
 * Return: false when they don't say, or it is a name. */
bool address_towards(const char *remote, uint16_t port, char *out, size_t cap);
/** address_port_is_free() - before anything is asked of a cluster: can this node use its own ports?
 * Return: 0; -EADDRINUSE with the port named. */
int address_port_is_free(const char *host, uint16_t port, bool udp, struct sw_err *err);
/** address_parse_pool() - "10.0.0.0/8". Return: the network, 0 with @err filled. */
uint32_t address_parse_pool(const char *text, uint32_t *len, struct sw_err *err);
/** address_listen_port() - where its manager listens, or would: also the port to advertise. */
uint16_t address_listen_port(const Swarm__V1__NodeFile *n);
/** address_peer_port() - where other nodes ask it for images and logs. @n: may be NULL. */
uint16_t address_peer_port(const Swarm__V1__NodeFile *n);
/** address_fill_listen(), address_fill_data() - ListenAddr, DataPathAddr, DataPathPort of a
 * request; the advertised address of @n must be known for the second. */
int address_fill_listen(Swarm__V1__NodeFile *n, const json_t *body, struct sw_err *err);
int address_fill_data(Swarm__V1__NodeFile *n, const json_t *body, struct sw_err *err);
/** address_follow() - at start: is the advertised address of old still right? When its interface
 * has another instead, or @wish names one, the node file has the new one afterwards. Return: 0,
 * also when nothing changed; < 0: it stays as it was. */
int address_follow(Swarm__V1__NodeFile *n, const char *wish, struct sw_err *err);
/** address_reach() - where node @n dials a manager that advertises @address: its own may be one
 * that only others reach. @n may be NULL. Return: @address, or a buffer that the next call uses
 * again. */
const char *address_reach(const Swarm__V1__NodeFile *n, const char *address);

#endif
