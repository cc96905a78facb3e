/* SPDX-License-Identifier: Apache-2.0
 * replicated_json.h - replicated volumes as the API shows them. All results are returned. */
#ifndef SWARM_MANAGER_API_VOLUME_REPLICATED_JSON_H
#define SWARM_MANAGER_API_VOLUME_REPLICATED_JSON_H

#include <jansson.h>

#include "manager/storage/replication/replicator.h"

struct api;

/** replicated_status_json() - the state of the volume @stored. Only the leader knows its services,
 * its usage and the progress of a resynchronization. */
json_t *replicated_status_json(const struct api *a, const Swarm__V1__Resource *stored);
/** replicated_docker_json() - Docker's Volume object for @stored, without "Status". */
json_t *replicated_docker_json(const struct view *v, const Swarm__V1__Resource *stored);
/** replicated_orphan_json() - a state for the @copy on @node that belongs to no volume. */
json_t *replicated_orphan_json(const struct view_node *node, const Swarm__V1__ReplicaReport *copy);

#endif
