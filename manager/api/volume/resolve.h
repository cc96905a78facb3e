/* SPDX-License-Identifier: Apache-2.0
 * resolve.h - find the node that a user means by "NAME" or "NODE/NAME" of a volume. Pure.
 *
 * Only the view is read. A node's description lists its named volumes, and keeps the last list
 * while the node is down. It lags behind the node by one commit, and has no anonymous volumes, so
 * the node has the last word on whether a volume exists. */
#ifndef SWARM_MANAGER_API_VOLUME_RESOLVE_H
#define SWARM_MANAGER_API_VOLUME_RESOLVE_H

#include "manager/view/view.h"

struct resolved_volume { /* borrowed from the view, and @name from the reference */
    const struct view_node *node;
    const char *name;                    /* without "NODE/" */
    const Swarm__V1__NodeVolume *listed; /* NULL if the node has not reported this volume */
};

/**
 * volume_resolve() - resolve the reference @ref to a volume
 *
 * "NODE/NAME" selects the node by ID, name or ID prefix, whether or not it lists the volume. "NAME"
 * selects the only node that lists it, even if that node is down.
 *
 * Return: 0. SW_E_INVALID for a malformed reference or an ambiguous node. SW_E_CONFLICT if the name
 * must be qualified: several nodes list it, or none does and a node might have it, because that
 * node is not ready or its list is incomplete. SW_E_NOT_FOUND for an unknown node, or if no node has
 * the volume.
 */
[[nodiscard]] int volume_resolve(const struct view *v, const char *ref, struct resolved_volume *out,
                                 struct sw_err *err);

/** volume_resolve_current() - likewise, but if several nodes list "NAME" and exactly one copy is current,
 * select that one. Not for requests that overwrite the volume. */
[[nodiscard]] int volume_resolve_current(const struct view *v, const char *ref,
                                         struct resolved_volume *out, struct sw_err *err);

#endif
