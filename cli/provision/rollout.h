/* SPDX-License-Identifier: Apache-2.0
 * rollout.h - when a node counts as working, and in which order nodes may be restarted. Pure.
 *
 * A node is an object of the API's GET /nodes, and @nodes is that whole list. All are borrowed. */
#ifndef SWARM_CLI_PROVISION_ROLLOUT_H
#define SWARM_CLI_PROVISION_ROLLOUT_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** rollout_find() - Return: the node with the ID @id, borrowed; NULL if there is none. */
const json_t *rollout_find(const json_t *nodes, const char *id);

/** rollout_check_node() - check that @node is Ready, has no problem that prevents tasks, and is
 * reachable if it is meant to be a manager.
 * @version: the version that it must run; NULL for any
 * Return: 0; SW_E_UNAVAILABLE with the first reason why not. */
[[nodiscard]] int rollout_check_node(const json_t *node, const char *version, struct sw_err *err);

/**
 * rollout_check_paths() - evaluate an answer of POST /nodes/{id}/ping
 * @all:     every peer must be reached; otherwise one is enough
 * @reached: set to the number of peers that answered the probes
 *
 * Peers that are not Ready are ignored.
 *
 * Return: 0; SW_E_UNAVAILABLE, which names a peer that was not reached.
 */
[[nodiscard]] int rollout_check_paths(const json_t *report, const json_t *nodes, bool all,
                                      size_t *reached, struct sw_err *err);

/**
 * rollout_next() - choose the next node to upgrade among the IDs in @pending
 *
 * Nodes that do not work come first, so that a repeated run does not go past the node that stopped
 * it. Then come workers, managers and the leader, each by hostname.
 *
 * Return: borrowed; NULL if none of them is in @nodes.
 */
const json_t *rollout_next(const json_t *nodes, const struct strv *pending);

#define ROLLOUT_PAUSES 1

/** rollout_check_quorum() - check that the managers keep their quorum while @node restarts.
 * Return: 0; ROLLOUT_PAUSES if all managers are reachable but too few for that, as with one or two;
 * SW_E_PRECONDITION, which names an unreachable manager. */
[[nodiscard]] int rollout_check_quorum(const json_t *nodes, const json_t *node, struct sw_err *err);

#endif
