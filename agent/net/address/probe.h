/* SPDX-License-Identifier: Apache-2.0
 * probe.h - the socket that sends and receives the messages of packet.h. No call blocks. */
#ifndef SWARM_AGENT_NET_ADDRESS_PROBE_H
#define SWARM_AGENT_NET_ADDRESS_PROBE_H

#include "agent/net/address/interface.h"

/** address_probe_open() - a socket for @ip on @interface. Return: its descriptor, which the caller
 * closes; -errno. syscalls: socket (AF_PACKET, raw ICMPv6) */
[[nodiscard]] int address_probe_open(struct sw_ip ip, const struct address_interface *interface,
                                     struct sw_err *err);
/** address_probe_send() - send one message. Return: 0; -errno, also if the link has no carrier. */
[[nodiscard]] int address_probe_send(int fd, enum address_packet kind, struct sw_ip ip,
                                     const struct address_interface *interface, struct sw_err *err);
/** address_probe_receive() - read what has arrived. Return: true if another machine claims @ip, with
 * the highest such address in @mac. @offered is set if one of the claims is an offer. */
bool address_probe_receive(int fd, struct sw_ip ip, const struct address_interface *interface,
                           struct address_mac *mac, bool *offered);

#endif
