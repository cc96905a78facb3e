/* SPDX-License-Identifier: Apache-2.0
 * daemon_json.h - apply Docker's daemon.json to the options that were not given to swarmd itself.
 *
 * The file belongs to dockerd, so a setting that cannot be applied is only a warning in the log and
 * in "docker info", unless it protects containers. */
#ifndef SWARM_AGENT_DAEMON_DAEMON_JSON_H
#define SWARM_AGENT_DAEMON_DAEMON_JSON_H

#include "agent/daemon/options.h"

/** daemon_json_apply() - add the settings to @o, which must have passed options_settle(), and set
 * its warnings. The new strings live until the process exits. Blocks to read the file; call it
 * once. Return: 0; SW_E_INVALID if a protection cannot be applied. */
[[nodiscard]] int daemon_json_apply(struct options *o, struct sw_err *err);

#endif
