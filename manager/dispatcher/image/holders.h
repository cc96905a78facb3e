/* SPDX-License-Identifier: Apache-2.0
 * holders.h - resolve an image name to a digest, and find the nodes that have the image.
 *
 * An image that is fetched by digest is verified against it, so any node may serve it. The mapping
 * from a name to a digest cannot be verified, so only managers may define it (names.h); anybody who
 * can load, tag or pull on a manager can already run anything on any node. If the table does not have
 * the name, the reply lists the managers that do. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_HOLDERS_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_HOLDERS_H

#include "manager/dispatcher/dispatcher.h"

#define HOLDERS_MAX 32 /* nodes in each list of a reply */

/**
 * holders_of() - fill @reply, best node first.
 * @req:      its reference is a fully qualified name or a digest
 * @rotation: a number that differs for each call, to spread the load over the nodes
 *
 * Return: 0; SW_E_NOT_FOUND if only workers have the name, one of which @err names.
 */
[[nodiscard]] int holders_of(const struct dispatcher *d, const Swarm__V1__LocateImageRequest *req,
                             size_t rotation, Swarm__V1__LocateImageReply *reply,
                             struct sw_err *err);

#endif
