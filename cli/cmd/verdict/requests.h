/* SPDX-License-Identifier: Apache-2.0
 * requests.h - the requests that one poll of --wait makes. All results are returned for json_decref(). */
#ifndef SWARM_CLI_CMD_VERDICT_REQUESTS_H
#define SWARM_CLI_CMD_VERDICT_REQUESTS_H

#include "cli/cmd/command.h"
#include "cli/cmd/verdict/replicas.h"

/** verdict_get_nodes() - @out: an object, node ID -> node. */
[[nodiscard]] int verdict_get_nodes(struct cli *cli, json_t **out, struct sw_err *err);
/** verdict_get_tasks() - the tasks whose "service" or "node", as @key says, is @id. @up_to_date is "true"
 * or "false" to select them by their specification, or NULL. */
[[nodiscard]] int verdict_get_tasks(struct cli *cli, const char *key, const char *id,
                                    const char *up_to_date, json_t **out, struct sw_err *err);
/** verdict_get_extension() - GET @path, which dockerd lacks. @out is then NULL. */
[[nodiscard]] int verdict_get_extension(struct cli *cli, const char *path, const json_t *filters,
                                        json_t **out, struct sw_err *err);
/** verdict_get() - the leader's verdict at @url, to which the query is appended. @since and @slots (service
 * ID -> slot -> true) may be NULL. @out is NULL if the daemon is dockerd, or @slots do not fit into a URL. */
[[nodiscard]] int verdict_get(struct cli *cli, struct sw_buf *url, const char *since, json_t *slots,
                              json_t **out, struct sw_err *err);
/** verdict_get_replicas() - set @out by the leader's verdict, or else by replicas_judge(). That needs
 * @in.nodes or @nodes, which is read if it is NULL, so that the services of one poll can share it. */
[[nodiscard]] int verdict_get_replicas(struct cli *cli, struct replicas *r,
                                       struct replicas_input in, json_t **nodes,
                                       struct finding *out, struct sw_err *err);
/** verdict_get_slots() - the same for @in.slots of the service @id, which it reads and names in @out. One
 * that is stopped or removed is ready. */
[[nodiscard]] int verdict_get_slots(struct cli *cli, struct replicas *r, const char *id,
                                    struct replicas_input in, struct finding *out,
                                    struct sw_err *err);

#endif
