/* SPDX-License-Identifier: Apache-2.0
 * inside.h - find out whether a registry or the repository is inside the cluster that is being saved. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_INSIDE_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_INSIDE_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/messages.h"

struct inside {      /* {0} knows only this machine */
    json_t *hosts;   /* from the leader */
    json_t *answers; /* by name, so that each is resolved once */
};

/** inside_load() - ask the leader for the cluster's names and addresses.
 * Return: 0; the errors of engine_call(). */
[[nodiscard]] int inside_load(struct inside *in, struct operation *op, struct sw_err *err);
void inside_fini(struct inside *in);
/** inside_has() - true if @server, a HOST[:PORT], is or resolves to one of them, or to an address of this
 * machine. False also if it cannot be resolved. Blocks for some seconds at most. */
bool inside_has(struct inside *in, const char *server);

/** inside_warn_of_server() - add a warning to @report if the repository's server is inside. */
void inside_warn_of_server(struct operation *op, Swarm__V1__Manifest *report);
/** inside_plan_query() - the query for the plan of the node @node_id; static. */
const char *inside_plan_query(const struct operation *op, const char *node_id);
/** inside_exclude_repository() - in that @plan, move each volume that contains the repository from Groups to
 * Excluded. It would otherwise save all earlier backups again. */
void inside_exclude_repository(const struct operation *op, const char *node_id,
                               Swarm__V1__CapturePlan *plan);

#endif
