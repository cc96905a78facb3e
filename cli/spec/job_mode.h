/* SPDX-License-Identifier: Apache-2.0
 * job_mode.h - the job mode that the label swarm.cron implies in a stack file.
 *
 * The managers apply the same rule (manager/api/service/posted.h). The client needs it to compare a
 * file with a service. */
#ifndef SWARM_CLI_SPEC_JOB_MODE_H
#define SWARM_CLI_SPEC_JOB_MODE_H

#include "cli/base/js.h"

/** job_mode_imply_json() - turn a replicated or global ServiceSpec with swarm.cron into a job of that
 * kind, unless the existing specification @stored, which may be NULL, has another mode.
 * Return: true if that has removed an UpdateConfig. */
bool job_mode_imply_json(json_t *spec, const json_t *stored);

#endif
