/* SPDX-License-Identifier: Apache-2.0
 * compare.h - how the objects of a stack file differ from those in the cluster. Pure.
 *
 * The changes are those of common/json/spec_diff.h. All arguments are borrowed, and each result is a
 * new array. */
#ifndef SWARM_CLI_STACKFILE_COMPARE_H
#define SWARM_CLI_STACKFILE_COMPARE_H

#include "cli/base/js.h"

/**
 * compare_service() - what an update with the specification @wanted would change in @stored
 * @cluster: what is needed to compare references, as {"Networks": {id: name}, "Secrets": {name:
 *           revision}, "Configs": {name: revision}}. A secret or config that is not listed keeps the
 *           revision that the service has.
 *
 * The defaults that the manager fills in are taken into account.
 */
json_t *compare_service(const json_t *stored, const json_t *wanted, const json_t *cluster);

/** compare_replaces_tasks() - spec_diff_replaces_tasks(), or a change of a label that the managers copy
 * into the container's specification. */
bool compare_replaces_tasks(const json_t *changes);

/** compare_network() - the settings of the request @wanted that the network @existing does not have.
 * Labels are not compared, and neither are addresses that @wanted leaves to the swarm. */
json_t *compare_network(const json_t *existing, const json_t *wanted);

#endif
