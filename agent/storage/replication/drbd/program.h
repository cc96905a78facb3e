/* SPDX-License-Identifier: Apache-2.0
 * program.h - run a system tool and wait for it. These functions block, and may run on any thread. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_PROGRAM_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_PROGRAM_H

#include <stdbool.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define PROGRAM_ARGS(...) ((const char *const[]){ __VA_ARGS__, NULL })

/** program_exists() - whether a standard directory has the program @name. PATH is not used. */
bool program_exists(const char *name);

/**
 * program_run() - run a program with a fixed environment
 * @args:      its name and arguments, NULL-terminated
 * @input:     borrowed; its standard input, or -1
 * @timeout_s: it is killed after this time
 * @max_ok:    the highest exit status that means success
 *
 * Return: 0; SW_E_INTERNAL with the end of its output; SW_E_NOT_FOUND; SW_E_DEADLINE; -errno.
 * syscalls: those of sw_run()
 */
[[nodiscard]] int program_run(const char *const *args, int input, unsigned timeout_s, int max_ok,
                              struct sw_err *err);
/** program_run_status() - the same, and set @exit_status if the program has exited, also with an error. */
[[nodiscard]] int program_run_status(const char *const *args, int input, unsigned timeout_s,
                                     int max_ok, int *exit_status, struct sw_err *err);
/** program_read() - like program_run(), and append its standard output, of at most 1 MiB, to @out. */
[[nodiscard]] int program_read(const char *const *args, unsigned timeout_s, struct sw_buf *out,
                               struct sw_err *err);

#endif
