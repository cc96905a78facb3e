/* SPDX-License-Identifier: Apache-2.0
 * address.h - the records of floating addresses, and the leader's decisions about them. Pure.
 *
 * Functions that take a record which is not const change a copy that the caller then stores. */
#ifndef SWARM_MANAGER_SERVICE_ADDRESS_ADDRESS_H
#define SWARM_MANAGER_SERVICE_ADDRESS_ADDRESS_H

#include "common/base/buf.h"
#include "manager/view/resource/resource.h"
#include "swarm/v1/address.pb-c.h"

#define ADDRESS_STANDBYS_MAX      4
#define ADDRESS_FAILURE_BYTES_MAX 320

/** address_record() - the payload of @r, borrowed. It is empty if @r is NULL or malformed. */
const Swarm__V1__FloatingAddress *address_record(const struct view *v,
                                                 const Swarm__V1__Resource *r);
/** address_unfit() - why @node cannot become the holder, as in "is down"; NULL if it can. Borrowed. */
const char *address_unfit(const Swarm__V1__FloatingAddress *a, const struct view_node *node);
/** address_set_holder() - begin a new epoch, in which @node (0: none) has yet to confirm. */
void address_set_holder(Swarm__V1__FloatingAddress *a, uint64_t node, int64_t now_ns);
/** address_apply_report() - take over what @node may say in its untrusted @report. Idempotent. */
void address_apply_report(Swarm__V1__FloatingAddress *a, uint64_t node,
                          const Swarm__V1__AddressReport *report, int64_t now_ns);
/** address_plan() - choose the holder and the standbys. @key and @address are the key and the
 * name of the record. Idempotent. */
void address_plan(const struct view *v, uint64_t key, const char *address,
                  Swarm__V1__FloatingAddress *a, int64_t now_ns);
/** address_due_ns() - when address_plan() must run again without a change.
 * Return: a wall clock time, which may have passed; INT64_MAX for never. */
int64_t address_due_ns(const struct view *v, const Swarm__V1__FloatingAddress *a);
/** address_better_node() - if HTTPS uses @address and fails on @node, an eligible node that serves it.
 * Return: its key; otherwise 0. */
uint64_t address_better_node(const struct view *v, const char *address,
                             const Swarm__V1__FloatingAddress *a, const struct view_node *node);
/** address_is_affected() - true if @c may change the result of address_plan(). */
bool address_is_affected(const struct view_change *c);

/** address_involves() - true if @node is the holder or a standby of @a, or has failed as one. */
bool address_involves(const Swarm__V1__FloatingAddress *a, uint64_t node);
/** address_orders() - the orders for @node, to release with pb_free(); NULL if it has none. */
Swarm__V1__AddressOrders *address_orders(const struct view *v, uint64_t node);

/** address_problem() - append what is wrong with the address of @r to @text.
 * Return: the time from which that counts as a problem, in ns; 0 if nothing is wrong. */
int64_t address_problem(const struct view *v, const Swarm__V1__Resource *r, struct sw_buf *text);

#endif
