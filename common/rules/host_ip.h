/* SPDX-License-Identifier: Apache-2.0
 * host_ip.h - the address on which a service's port is published.
 *
 * An empty address means all addresses of both families. "0.0.0.0" and "::" mean all addresses of
 * one family. */
#ifndef SWARM_COMMON_RULES_HOST_IP_H
#define SWARM_COMMON_RULES_HOST_IP_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/ip.h"

/* In a request, this asks for the empty address. A port that has no address in an update keeps its
 * present one, because Docker's client does not send the field. */
#define SW_HOST_IP_ALL "*"

#define SW_HOST_IP_LOOPBACK "127.0.0.1"

/* Replaces an unusable address, so that a mistake does not open the port on all addresses. */
#define SW_HOST_IP_FALLBACK SW_HOST_IP_LOOPBACK
#define SW_HOST_IP_IF_INVALID                                                                      \
    "a port that has no other address is published on " SW_HOST_IP_FALLBACK " only"

/** sw_host_ip_parse() - read @text, which may be "" or SW_HOST_IP_ALL. Return: 0; SW_E_INVALID if it
 * is no address or none that a node can have. */
[[nodiscard]] int sw_host_ip_parse(const char *text, struct sw_ip *out, struct sw_err *err);

/** sw_host_ip_check_ingress() - check that the routing mesh can serve @ip. Return: 0 or
 * SW_E_INVALID. */
[[nodiscard]] int sw_host_ip_check_ingress(struct sw_ip ip, struct sw_err *err);

/** sw_host_ip_of() - the address in @text; an empty one if it is invalid. */
struct sw_ip sw_host_ip_of(const char *text);

/** sw_host_ip_is_unspecified() - whether @ip is empty, 0.0.0.0 or ::. */
bool sw_host_ip_is_unspecified(struct sw_ip ip);

/** sw_host_ip_overlap() - whether some address of a node is covered by both @a and @b. */
bool sw_host_ip_overlap(struct sw_ip a, struct sw_ip b);
/** sw_host_ip_text_overlap() - the same for the results of sw_host_ip_of(). */
bool sw_host_ip_text_overlap(const char *a, const char *b);

/** sw_host_ip_check() - check that @text is SW_HOST_IP_ALL or an address on which a port can be
 * published, with @ingress by the routing mesh. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_host_ip_check(const char *text, bool ingress, struct sw_err *err);

/** sw_host_ip_choose() - the address of a port, given the value of its @label (NULL if there is
 * none) and its @own address. Return: one of these two, or SW_HOST_IP_FALLBACK. */
const char *sw_host_ip_choose(const char *label, const char *own, bool ingress);

/** sw_host_ip_database() - the database, cache or broker whose well-known port is @target. A service
 * with such a port has all its ports without an address on loopback. Return: a static name; NULL for other ports. */
const char *sw_host_ip_database(uint32_t target, bool tcp);

#endif
