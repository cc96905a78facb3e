/* SPDX-License-Identifier: Apache-2.0
 * release.h - the release that all nodes of the cluster have. Pure.
 *
 * The leader stores SW_RELEASE in the cluster once every node has reported it, and never lowers it
 * (manager/migrate). Until then a node can be downgraded, so nothing may be stored that the previous
 * release would misread. Nodes that are down count too, because they may come back. */
#ifndef SWARM_MANAGER_VIEW_NODE_RELEASE_H
#define SWARM_MANAGER_VIEW_NODE_RELEASE_H

#include "common/rules/node/release.h"
#include "manager/view/view.h"

/** release_check() - check that every node has this release, which @what, such as "a deploy", needs.
 * Return: 0; SW_E_PRECONDITION, naming the nodes that lack it. */
[[nodiscard]] int release_check(const struct view *v, const char *what, struct sw_err *err);

/** release_admit() - check that the node with the description @d, which may be NULL, can join or
 * connect. Return: as sw_release_admit(). */
[[nodiscard]] int release_admit(const struct view *v, const Swarm__V1__NodeDescription *d,
                                struct sw_err *err);

/** release_check_managers() - check that no manager but @self last reported a release that is too
 * old, because such managers and this one cannot elect a leader. Return: as sw_release_admit(). */
[[nodiscard]] int release_check_managers(const struct view *v, struct sw_id self,
                                         struct sw_err *err);

#endif
