/* SPDX-License-Identifier: Apache-2.0
 * process.h - start swarm-snapshot for one operation and read its output. Loop thread only. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_PROCESS_H
#define SWARM_AGENT_STORAGE_BACKUP_PROCESS_H

#include <jansson.h>

#include "common/base/err.h"

struct backup_process; /* opaque */

struct backup_process_options { /* borrowed for the call, except for @loop and @arg */
    struct uv_loop_s *loop;
    const char *libexec_dir;
    const char *state_dir;
    const char *api_socket;
    const json_t *request;
    /** on_line() - one line of JSON with its newline, borrowed. It must not cancel the process. */
    void (*on_line)(void *arg, const char *line, size_t len);
    /** on_end() - called once, when the process object is already freed. */
    void (*on_end)(void *arg);
    void *arg;
};

/** backup_process_start() - @out is valid until on_end() or backup_process_cancel().
 * Return: 0; -errno. syscalls: memfd_create, socketpair */
[[nodiscard]] int backup_process_start(struct backup_process **out,
                                       const struct backup_process_options *o, struct sw_err *err);
/** backup_process_stop() - make the helper stop restic and exit. The callbacks continue until it has. */
void backup_process_stop(struct backup_process *p);
/** backup_process_cancel() - make the helper stop restic and exit. No callback follows. */
void backup_process_cancel(struct backup_process *p);

#endif
