/* SPDX-License-Identifier: Apache-2.0
 * patch.h - a node goes through the log as what differs from its stored version.
 *
 * How it works: an encoded message is a row of values, each with the number of its field. A patch
 * lists pieces: bytes that are new, and runs of values that the stored version has. It knows no
 * field by name, so it serves those that later builds add. It counts values, not bytes, as builds
 * encode the fields that they do not know in another order.
 *
 * The proposer shrinks and the store restores: all others see whole nodes. Pure. */
#ifndef SWARM_MANAGER_VIEW_PATCH_H
#define SWARM_MANAGER_VIEW_PATCH_H

#include "manager/view/view.h"

/** patch_shrink() - replace the updates of nodes in @txn by patches. Below SW_LEVEL_NAMES, and
 * without memory, they stay whole. */
void patch_shrink(const struct view *v, Swarm__V1__Transaction *txn);

/** patch_bytes() - how much the log takes for @n, a changed copy of a stored node. */
size_t patch_bytes(const struct view *v, const Swarm__V1__Node *n);

/**
 * patch_restore() - replace the patches in @txn by whole nodes; before view_check()
 *
 * Return: 0; SW_E_NOT_FOUND, SW_E_SEQUENCE: as view_check() for the whole node; SW_E_PROTOCOL: the
 * pieces make no node; -ENOMEM.
 */
int patch_restore(const struct view *v, Swarm__V1__Transaction *txn, struct sw_err *err);

#endif
