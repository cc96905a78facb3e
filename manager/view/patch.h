/* SPDX-License-Identifier: Apache-2.0
 * patch.h - write node updates to the Raft log as deltas against the stored node. Pure.
 *
 * How it works. An encoded protobuf message is a sequence of values, each tagged with its field
 * number. A patch is a list of pieces, each with literal new bytes and a run of values to copy from
 * the stored version. It refers to no field by name, so it also works for fields that later builds
 * add. Runs are addressed by field and position rather than by byte offset, because builds encode
 * fields that they do not know in a different order.
 *
 * The proposer creates patches and the store expands them. All other code sees whole nodes. */
#ifndef SWARM_MANAGER_VIEW_PATCH_H
#define SWARM_MANAGER_VIEW_PATCH_H

#include "manager/view/view.h"

/** patch_shrink() - replace the node updates in @txn with patches. An update is left whole
 * if the patch would not be smaller, or if memory runs out. */
void patch_shrink(const struct view *v, Swarm__V1__Transaction *txn);

/** patch_bytes() - the size in the log of an update to @n, a changed copy of a stored node. */
size_t patch_bytes(const struct view *v, const Swarm__V1__Node *n);

/**
 * patch_restore() - replace the patches in @txn with whole nodes. Call it before view_check().
 *
 * Return: 0; SW_E_NOT_FOUND or SW_E_SEQUENCE, as view_check() would for the whole node;
 * SW_E_PROTOCOL if the result is not a valid node or is too large; -ENOMEM.
 */
[[nodiscard]] int patch_restore(const struct view *v, Swarm__V1__Transaction *txn,
                                struct sw_err *err);

#endif
