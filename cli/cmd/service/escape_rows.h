/* SPDX-License-Identifier: Apache-2.0
 * escape_rows.h - keep the control characters of labels, errors and probe output out of tables. */
#ifndef SWARM_CLI_CMD_SERVICE_ESCAPE_ROWS_H
#define SWARM_CLI_CMD_SERVICE_ESCAPE_ROWS_H

#include "cli/cmd/common.h"

/** escape_rows() - apply sw_shown_text() to every string member of the objects in @rows, unless
 * --format in @args prints JSON, which has its own escapes. */
void escape_rows(json_t *rows, const struct args *args);

#endif
