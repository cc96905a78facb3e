/* SPDX-License-Identifier: Apache-2.0
 * backups.h - the state of scheduled backups. The age of a volume's backup is never a finding. */
#ifndef SWARM_CLI_DOCTOR_BACKUPS_H
#define SWARM_CLI_DOCTOR_BACKUPS_H

#include "cli/doctor/judge.h"

/** judge_backups() - report the managers that cannot run restic. */
void judge_backups(struct judge *j);
/** doctor_add_backups() - set "Backups" of @report, unless there is no schedule. */
void doctor_add_backups(json_t *report, const json_t *facts);
/** doctor_print_backups() - append the oldest backups of volumes and the excluded volumes to @out. */
void doctor_print_backups(struct sw_buf *out, const json_t *report);

#endif
