/* SPDX-License-Identifier: Apache-2.0
 * all_nodes.h - the option --all-nodes: a request that the leader passes on to every node. */
#ifndef SWARM_CLI_CMD_SYSTEM_ALL_NODES_H
#define SWARM_CLI_CMD_SYSTEM_ALL_NODES_H

#include "cli/cmd/common.h"

/**
 * all_nodes_ask() - POST @body to @path for all nodes, some at a time
 * @body: borrowed; its member "Nodes" is replaced
 * @out:  returned: the elements of the responses (manager/api/node/node_batch.h), sorted by the
 *        "Hostname" that is added to each
 *
 * Return: 0, also if some nodes or a later request failed; < 0 if no node could be asked.
 */
[[nodiscard]] int all_nodes_ask(struct cli *cli, const char *path, json_t *body, json_t **out,
                                struct sw_err *err);

/** all_nodes_answered() - whether @node, an element of the result, has the node's reply. */
bool all_nodes_answered(const json_t *node);

/** all_nodes_report() - name each node that did not answer or has warnings on standard error.
 * Return: the exit status, 1 if there is such a node and otherwise 0. */
[[nodiscard]] int all_nodes_report(const json_t *nodes);

/** all_nodes_volumes() - all_nodes_ask() for the volumes that match @filters. @sizes: measure them too. */
[[nodiscard]] int all_nodes_volumes(struct cli *cli, const json_t *filters, bool sizes,
                                    json_t **out, struct sw_err *err);

#endif
