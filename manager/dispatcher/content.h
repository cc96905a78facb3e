/* SPDX-License-Identifier: Apache-2.0
 * content.h - access control for the contents of secrets and configs, and for registry credentials.
 * Pure. */
#ifndef SWARM_MANAGER_DISPATCHER_CONTENT_H
#define SWARM_MANAGER_DISPATCHER_CONTENT_H

#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

/**
 * content_for() - answer a node that is creating a task's container
 * @node: key of the requesting node, taken from its certificate
 * @out:  returned; release with content_free()
 *
 * The content is given only to the node of a task that should run and that refers to the secret or
 * config. For an index of chunks, it is one page of the compressed archive.
 *
 * Return: 0; SW_E_PERMISSION; SW_E_NOT_FOUND if the object was removed or a chunk is missing.
 */
[[nodiscard]] int content_for(const struct view *v, uint64_t node,
                              const Swarm__V1__ContentRequest *req, Swarm__V1__ContentReply **out,
                              struct sw_err *err);
/** content_registry_auth() - the registry credentials of @service; empty if it has none or is gone.
 * The caller authorizes the request. Return: release with content_free(). */
Swarm__V1__ContentReply *content_registry_auth(const struct view *v, uint64_t service);
/** content_free() - wipe and release; NULL is legal. */
void content_free(Swarm__V1__ContentReply *r);

#endif
