/* SPDX-License-Identifier: Apache-2.0
 * restic.h - one restic process. Every function blocks.
 *
 * Only options that restic 0.14 has may be used. The errors of all functions are those of
 * diagnostics_error(); SW_E_DEADLINE if restic has been idle, or has repeated a failing request, for the
 * operation's timeout; -ENOSPC also if it hangs because its directory is full; SW_E_CANCELED; -errno. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTIC_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_RESTIC_H

#include <sys/types.h>

#include "agent/storage/backup/helper/operation.h"
#include "common/base/buf.h"

#define RESTIC_ARGS(...)  ((const char *const[]){ __VA_ARGS__, NULL })
#define RESTIC_UNREADABLE SW_E_CONFLICT

struct jail_files;
struct restic; /* opaque */

/** restic_find() - search PATH. @out: returned, release with sw_free().
 * Return: 0; SW_E_PRECONDITION with instructions for installing it. */
[[nodiscard]] int restic_find(char **out, struct sw_err *err);

/** restic_start() - @args is NULL-terminated. Its first element is the subcommand.
 * @out: returned, release with restic_free(). */
[[nodiscard]] int restic_start(struct restic **out, struct operation *op, const char *const *args,
                               struct sw_err *err);
/** restic_start_with_files() - the same, with access to @files, which must outlive @out. A backup
 * then succeeds also if files have vanished, and fails with RESTIC_UNREADABLE if others cannot be read. */
[[nodiscard]] int restic_start_with_files(struct restic **out, struct operation *op,
                                          const struct jail_files *files, const char *const *args,
                                          struct sw_err *err);
/** Gets the bytes that restic has read and written, from files and sockets alike. Return: 0; < 0 to fail. */
typedef int restic_watch_fn(void *arg, uint64_t read_bytes, uint64_t written_bytes,
                            struct sw_err *err);
/** restic_watch() - call @fn several times a second while a function waits for @r. */
void restic_watch(struct restic *r, restic_watch_fn *fn, void *arg);
/** restic_write() - write all of @data to its standard input. */
[[nodiscard]] int restic_write(struct restic *r, const void *data, size_t len, struct sw_err *err);
/** restic_read() - read from its standard output. Return: the number of bytes; 0 at the end; < 0. */
[[nodiscard]] ssize_t restic_read(struct restic *r, void *data, size_t room, struct sw_err *err);
/** restic_finish() - end its input, append the rest of its output to @output unless that is NULL, and
 * wait. Return: 0 if it has exited with status 0. */
[[nodiscard]] int restic_finish(struct restic *r, struct sw_buf *output, struct sw_err *err);
/** restic_free() - a process that still runs is killed before its input is closed. Otherwise it would
 * store the truncated input as a snapshot. */
void restic_free(struct restic *r);
SW_DEFINE_CLEANUP(restic_free, struct restic *);

/** restic_run() - restic_start() and restic_finish(). */
[[nodiscard]] int restic_run(struct operation *op, const char *const *args, struct sw_buf *output,
                             struct sw_err *err);
/** restic_run_unlocking() - the same. If the repository is locked, it removes the stale locks and tries
 * again. Those are the locks of dead processes on this host, and others after 30 minutes. */
[[nodiscard]] int restic_run_unlocking(struct operation *op, const char *const *args,
                                       struct sw_buf *output, struct sw_err *err);

#endif
