/* SPDX-License-Identifier: Apache-2.0
 * reservations.h - the addresses of published ports that stay with listeners of the host.
 *
 * A socket that listens when the routing mesh first publishes its port on this node gets a
 * reservation. A later socket gets none, so a local user cannot take a service's traffic.
 *
 *   active --no socket for RESERVATION_RELEASE_S--> released --RESERVATION_FORGET_S--> removed
 *      ^-------- the same user or root listens again --'
 *
 * The mesh leaves an address alone while its reservation is active. That of a system user remains as
 * long as the port is published, so sshd gets its port back however long it was stopped.
 *
 * Does no I/O. One thread at a time. Times are seconds of a monotonic clock. */
#ifndef SWARM_AGENT_NET_LISTENERS_RESERVATIONS_H
#define SWARM_AGENT_NET_LISTENERS_RESERVATIONS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/ip.h"

#define RESERVATION_RELEASE_S 5
#define RESERVATION_FORGET_S  300
#define RESERVATIONS_PER_PORT 256 /* a user can bind any number of loopback addresses */

/* A port on one address, or with the unspecified address on all addresses of one family. */
struct binding {
    uint8_t proto; /* IPPROTO_TCP, IPPROTO_UDP or IPPROTO_SCTP */
    uint16_t port;
    struct sw_ip addr;
    uint32_t uid;      /* of a socket: its owner */
    bool of_container; /* of a socket: it serves a container's published port on IPv6 */
    bool released;     /* of a reservation */
    bool confirmed;    /* of a reservation: a second scan has found the socket */
    int64_t seen_s;    /* of a reservation: when a scan last found the socket */
};

/* Published ports, sockets or reservations. It starts zeroed. */
struct bindings {
    struct binding *v;
    size_t n, cap;
};

/** bindings_add() - append a copy of @b, which may move @list->v. Cannot fail. */
void bindings_add(struct bindings *list, struct binding b);
void bindings_fini(struct bindings *list); /* leaves it empty */
/** bindings_sort() - sort by protocol and port. The functions below take and leave sorted lists. */
void bindings_sort(struct bindings *list);
/** bindings_of_port() - the elements with the protocol and port of @b; borrowed from @list. */
struct bindings bindings_of_port(const struct bindings *list, const struct binding *b);
/** bindings_cover() - whether an element of @list has the port of @b on all addresses of @b. */
bool bindings_cover(const struct bindings *list, const struct binding *b);

/** reservations_add() - reserve the addresses that @sockets have in common with the newly published
 * @ports. With @system_only, the sockets of regular users are ignored.
 * Return: whether @list has changed. */
bool reservations_add(struct bindings *list, const struct bindings *ports,
                      const struct bindings *sockets, bool system_only, int64_t now_s);
/** reservations_update() - release, activate and remove reservations, given all @sockets on their
 * ports. Return: whether there was such a change. */
bool reservations_update(struct bindings *list, const struct bindings *sockets, int64_t now_s);

/** reservations_format() - append a line such as "tcp 0.0.0.0 22 0 active" for each reservation. The
 * fourth field is the user ID. */
void reservations_format(const struct bindings *list, struct sw_buf *out);
/** reservations_parse() - add the reservations in @text. Return: false if a line was skipped because
 * it is malformed. */
bool reservations_parse(struct bindings *list, const char *text, int64_t now_s);

#endif
