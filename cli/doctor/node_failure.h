/* SPDX-License-Identifier: Apache-2.0
 * node_failure.h - the advice on what the failure of each node would affect. It is the member
 * "NodeFailure" of the report, and has no effect on the findings or the status. Pure. */
#ifndef SWARM_CLI_DOCTOR_NODE_FAILURE_H
#define SWARM_CLI_DOCTOR_NODE_FAILURE_H

#include "cli/base/js.h"

/** doctor_add_node_failure() - add the advice to @report, if @facts has "NodeFailure". Both are
 * borrowed. */
void doctor_add_node_failure(json_t *report, const json_t *facts);
/** doctor_print_node_failure() - append the advice in @report, if any, to @out. The length of the
 * text does not depend on the size of the swarm. */
void doctor_print_node_failure(struct sw_buf *out, const json_t *report);

#endif
