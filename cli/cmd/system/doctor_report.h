/* SPDX-License-Identifier: Apache-2.0
 * doctor_report.h - the additional requests of "doctor --report", and its output. */
#ifndef SWARM_CLI_CMD_SYSTEM_DOCTOR_REPORT_H
#define SWARM_CLI_CMD_SYSTEM_DOCTOR_REPORT_H

#include "cli/client/client.h"
#include "cli/cmd/output_file.h"

/**
 * doctor_report_write() - complete @facts, write and commit @file, and print what is missing
 * @c:        borrowed; its timeout applies to each request
 * @is_local: the daemon is this machine's swarmd.service, so its journal can be read without it
 *
 * Return: 0, also if requests have failed; -errno.
 */
[[nodiscard]] int doctor_report_write(struct client *c, bool is_local, json_t *facts,
                                      struct output_file *file, struct sw_err *err);

#endif
