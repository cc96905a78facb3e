/* SPDX-License-Identifier: Apache-2.0
 * doctor.h - turns facts about a swarm into findings and the commands that fix them. Pure.
 *
 * README.md describes the facts and the report. The facts come from nodes that may be compromised,
 * so any member may be absent or have any type and value. */
#ifndef SWARM_CLI_DOCTOR_DOCTOR_H
#define SWARM_CLI_DOCTOR_DOCTOR_H

#include "cli/base/js.h"

enum doctor_status { /* also the exit status */
                     DOCTOR_HEALTHY = 0,
                     DOCTOR_FINDINGS = 1,
                     DOCTOR_INCOMPLETE = 2, /* no finding, but something could not be checked */
};

/**
 * doctor_plan() - choose the nodes to ask, and the peers that each of them tests
 * @nodes: the response of GET /nodes. Those to check have "Selected": true.
 *
 * Each node tests at most four peers and is tested by as many, so the work grows linearly. The plan
 * includes the leader and the peers of the selected nodes, which test them from outside.
 *
 * Return: an array of {"ID", "Peers"}; release with json_decref().
 */
json_t *doctor_plan(const json_t *nodes);

/** doctor_judge() - evaluate @facts (borrowed). Return: the report, whose strings are all printable
 * ASCII; release with json_decref(). */
json_t *doctor_judge(const json_t *facts);
enum doctor_status doctor_status(const json_t *report);
/** doctor_print() - append @report to @out as text for a terminal. */
void doctor_print(struct sw_buf *out, const json_t *report);

#endif
