/* SPDX-License-Identifier: Apache-2.0
 * request.h - add and move floating addresses. Pure.
 *
 * Each function validates a request and adds its changes to @x. @address is as the user wrote it.
 * Return: 0; SW_E_INVALID; SW_E_NOT_FOUND; SW_E_CONFLICT; SW_E_PRECONDITION. */
#ifndef SWARM_MANAGER_SERVICE_ADDRESS_REQUEST_H
#define SWARM_MANAGER_SERVICE_ADDRESS_REQUEST_H

#include "manager/service/address/address.h"

/** address_find() - look up the record. @out is borrowed. */
[[nodiscard]] int address_find(const struct view *v, const char *address,
                               const Swarm__V1__Resource **out, struct sw_err *err);
/** address_add() - @settings (borrowed) has only the constraints, the hook and the interface. */
[[nodiscard]] int address_add(const struct view *v, const char *address,
                              const Swarm__V1__FloatingAddress *settings, int64_t now_ns,
                              struct txn *x, struct sw_err *err);
/** address_move() - make @node the holder. If it is already, it announces the address or runs the hook again. */
[[nodiscard]] int address_move(const struct view *v, const char *address,
                               const struct view_node *node, int64_t now_ns, struct txn *x,
                               struct sw_err *err);

#endif
