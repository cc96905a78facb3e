/* SPDX-License-Identifier: Apache-2.0
 * fault_report.h - the contents of the file of "swarm doctor --report". Pure. */
#ifndef SWARM_CLI_DOCTOR_FAULT_REPORT_H
#define SWARM_CLI_DOCTOR_FAULT_REPORT_H

#include "cli/base/js.h"

/**
 * fault_report_new() - select what may be given to others
 * @facts: borrowed; see README.md. Any member may be absent or have any type and value
 *
 * The result has only the fields of an allow-list, and its messages are redacted (redact.h). Its
 * member "Missing" lists "What" could not be collected and the "Reason", in printable ASCII.
 *
 * Return: release with json_decref().
 */
json_t *fault_report_new(json_t *facts);

#endif
