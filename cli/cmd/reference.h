/* SPDX-License-Identifier: Apache-2.0
 * reference.h - generate the manual's command reference from the command tables, as Markdown. */
#ifndef SWARM_CLI_CMD_REFERENCE_H
#define SWARM_CLI_CMD_REFERENCE_H

#include "common/base/buf.h"

/** reference_commands() - append a section for each group of commands to @out. */
void reference_commands(struct sw_buf *out);

#endif
