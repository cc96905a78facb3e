/* SPDX-License-Identifier: Apache-2.0
 * closed_ports.h - which ports of a service the default closes, and how to open a port. Pure.
 *
 * manager/api/control/host_ip.h has the rules, and defines an undecided port. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_CLOSED_PORTS_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_CLOSED_PORTS_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** closed_ports_label() - the value of the label in @a that gives @p its address. Borrowed; or NULL. */
const char *closed_ports_label(const Swarm__V1__PortConfig *p, const Swarm__V1__Annotations *a);
/** closed_ports_database() - sw_host_ip_database() of @p. */
const char *closed_ports_database(const Swarm__V1__PortConfig *p);
/** closed_ports_database_in() - the same for the first port of @spec that has such a name; or NULL. */
const char *closed_ports_database_in(const Swarm__V1__ServiceSpec *spec);
/** closed_ports_set_default() - give @p a default address: loopback if @is_closed, and otherwise all. */
void closed_ports_set_default(Swarm__V1__PortConfig *p, bool is_closed);
/** closed_ports_follows_firewall() - whether @p has got all addresses by default. */
bool closed_ports_follows_firewall(const Swarm__V1__PortConfig *p);
/** closed_ports_is_undecided() - whether the port @p of the resolved @spec is undecided. */
bool closed_ports_is_undecided(const Swarm__V1__PortConfig *p, const Swarm__V1__ServiceSpec *spec);
/** closed_ports_same_in() - the first port of @spec, which may be NULL, with the numbers and the
 * protocol of @p. Borrowed; or NULL. */
const Swarm__V1__PortConfig *closed_ports_same_in(const Swarm__V1__ServiceSpec *spec,
                                                  const Swarm__V1__PortConfig *p);
/** closed_ports_roll_back() - give the default to each port of the earlier @spec that is open without an
 * address, unless it is open in @current too. */
void closed_ports_roll_back(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *current);

/** closed_ports_are_known() - false while a node has not looked for a firewall since its swarmd started. */
bool closed_ports_are_known(const struct view *v);

/** closed_ports_find() - true if a firewall closes a port of the resolved @spec. The ports, a node and
 * the remedy are described in @out, which may be NULL. */
bool closed_ports_find(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                       struct sw_buf *out);
/** closed_ports_find_undecided() - likewise for the public ports without an address that the default
 * would close. */
bool closed_ports_find_undecided(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                 struct sw_buf *out);

/** closed_ports_name() - append "port 8080", or "the port for target 80" if it is dynamic. */
void closed_ports_name(const Swarm__V1__PortConfig *p, struct sw_buf *out);
struct closed_ports_reason {
    char text[48];
};
/** closed_ports_reason() - why the default address of the port @p of @spec is loopback, as in "AMQP" or
 * "same service as AMQP". The text is empty if it is not. */
struct closed_ports_reason closed_ports_reason(const Swarm__V1__PortConfig *p,
                                               const Swarm__V1__ServiceSpec *spec);
/** closed_ports_edit() - append the edit that opens @p to other machines, or that closes it. */
void closed_ports_edit(const Swarm__V1__PortConfig *p, bool open, struct sw_buf *out);
/** closed_ports_choices() - append both of these edits. */
void closed_ports_choices(const Swarm__V1__PortConfig *p, struct sw_buf *out);

#endif
