/* SPDX-License-Identifier: Apache-2.0
 * volumes.h - which nodes hold the local volumes of a service, and when they were last backed up. Pure.
 *
 * The source is the record of each volume (manager/volume), so it is also known while the service
 * has no task. */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_VOLUMES_H
#define SWARM_MANAGER_STATUS_VISUALIZER_VOLUMES_H

#include <jansson.h>

#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/view/view.h"

#define VOLUMES_SLOTS_MAX 64 /* that are looked up for one service */
#define VOLUMES_SHOWN_MAX 64

/** volumes_put() - set the member "volumes" of @service, the JSON of @s, unless it has none. Each
 * element has "name", "node" (a key) and "hostname", which outlives the node. A global service has
 * its volumes on every node, so its elements have only "name". "lost" is 1 if the node was
 * removed or no longer has the volume. A replicated volume also has "state" and "standby" (a key), and
 * its "node" is the primary. A folder of the host has no "name", because not every viewer may see its path.
 * @u may be NULL. */
void volumes_put(json_t *service, const struct view *v, const struct unconfirmed *u,
                 const Swarm__V1__Service *s);

/** volumes_visit_services() - call @visit with the name of each service whose "volumes" depend on
 * @record, which may be NULL. A name may repeat, and its service need not exist. */
void volumes_visit_services(const Swarm__V1__Volume *record,
                            void (*visit)(void *arg, const char *service), void *arg);
/** volumes_visit_replicated() - likewise for @c, if it is a change of a replicated volume. That reads all services. */
void volumes_visit_replicated(const struct view *v, const struct view_change *c,
                              void (*visit)(void *arg, const char *service), void *arg);

/** backups_put() - set the member "backups" of @node, the JSON of the node with @key, unless there is no
 * schedule. Each element has "name", and where they apply "saved" (ms), "failed" and
 * "excluded" (1). */
void backups_put(json_t *node, const struct view *v, uint64_t key);
/** backups_visit_nodes() - call @visit with the key of each node whose "backups" depend on @c. */
void backups_visit_nodes(const struct view *v, const struct view_change *c,
                         void (*visit)(void *arg, uint64_t key), void *arg);

#endif
