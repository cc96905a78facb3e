/* SPDX-License-Identifier: Apache-2.0
 * daemon_json.h - Docker's daemon.json counts where swarmd was told nothing itself.
 *
 * The file is another program's, so nothing in it keeps swarmd from starting: what can't be done
 * is named, in the log and by "docker info". */
#ifndef SWARM_AGENT_DAEMON_JSON_H
#define SWARM_AGENT_DAEMON_JSON_H

#include "agent/options.h"

/** daemon_json_apply() - add to @o, which has passed options_settle(), and fill its warnings.
 * New texts live as long as the process. Blocks for a small file; call once. */
void daemon_json_apply(struct options *o);

#endif
