/* SPDX-License-Identifier: Apache-2.0
 * commands.h - the changes that "swarm cert" makes. Pure.
 *
 * Each function adds to @x, and the planner does the rest. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_COMMANDS_H
#define SWARM_MANAGER_HTTPS_CERTS_COMMANDS_H

#include "manager/https/certs/records.h"

/** cert_add() - use @pair for all its names, instead of what was added for them before.
 * Return: 0; SW_E_INVALID if it is not valid at @now_ms. */
[[nodiscard]] int cert_add(const struct view *v, const Swarm__V1__TlsKeyPair *pair, int64_t now_ms,
                           struct txn *x, struct sw_err *err);
/** cert_remove() - remove the added certificate of @name from all its names, or else the issued one. A
 * host keeps an added one until it has a replacement, or until this is called for that host again.
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT if a route uses the issued one. */
[[nodiscard]] int cert_remove(const struct view *v, const char *name, int64_t now_ms, struct txn *x,
                              struct sw_err *err);
/** cert_renew() - get a new certificate for @name now, or end the backoff after a failure. For a
 * host that shares a wildcard in use, that is renewed.
 * Return: 0; SW_E_NOT_FOUND; SW_E_PRECONDITION, also if the CA's rate limits do not allow it. */
[[nodiscard]] int cert_renew(const struct view *v, const char *name, int64_t now_ms, struct txn *x,
                             struct sw_err *err);
/** cert_rotate_ca() - replace the cluster's CA and all its certificates.
 * Return: 0; SW_E_PRECONDITION if HTTPS is not enabled. */
[[nodiscard]] int cert_rotate_ca(const struct view *v, struct txn *x, struct sw_err *err);

#endif
