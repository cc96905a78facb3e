/* SPDX-License-Identifier: Apache-2.0
 * process.h - keep the process of one plugin running, or stopped. Private to this folder. */
#ifndef SWARM_AGENT_STORAGE_PLUGIN_PROCESS_H
#define SWARM_AGENT_STORAGE_PLUGIN_PROCESS_H

#include "agent/storage/plugin/managed.h"

struct plugin_process; /* opaque */

/** plugin_process_done() - runs once, from the loop, and may free the process. @err is NULL on
 * success. Only one start or stop may be pending. */
typedef void plugin_process_done(void *arg, const struct sw_err *err);

/** plugin_process_new() - adopt the sandbox of @plugin (borrowed) if there is one, and start or stop
 * it according to the record. Release the result with plugin_process_free(). */
struct plugin_process *plugin_process_new(struct managed_plugin *plugin);
/** plugin_process_free() - the sandbox keeps running, and no callback follows. */
void plugin_process_free(struct plugin_process *p);
/** plugin_process_start() - start it and wait until it listens. From then on it is restarted
 * whenever it exits. After a failure it is stopped. */
void plugin_process_start(struct plugin_process *p, int64_t timeout_ms, plugin_process_done *done,
                          void *arg);
/** plugin_process_stop() - stop it and detach its propagated mount. This cannot fail; problems are
 * logged. @done may be NULL. */
void plugin_process_stop(struct plugin_process *p, plugin_process_done *done, void *arg);

#endif
