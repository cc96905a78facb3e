/* SPDX-License-Identifier: Apache-2.0
 * manual.h - generate man pages from the command tables: swarm(1) and one page per command group.
 *
 * The build runs swarm-manual, which is not installed, to write them. */
#ifndef SWARM_CLI_CMD_MANUAL_H
#define SWARM_CLI_CMD_MANUAL_H

#include <stdbool.h>

#include "common/base/buf.h"

/** manual_page() - append the page @name ("swarm", "swarm-service") to @out as roff.
 * Return: false if there is no such page. */
bool manual_page(const char *name, struct sw_buf *out);

#endif
