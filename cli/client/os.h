/* SPDX-License-Identifier: Apache-2.0
 * os.h - descriptors, signals and paths with the calls that Linux and macOS have in common.
 *
 * Like system calls, the functions that return int give -1 with errno on failure. New descriptors are
 * close-on-exec. That flag is not set atomically, so no other thread may start a process meanwhile. */
#ifndef SWARM_CLI_CLIENT_OS_H
#define SWARM_CLI_CLIENT_OS_H

#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <sys/types.h>

#ifdef __APPLE__
#define OS_NAME      "darwin"
#define OS_MTIME(st) ((st)->st_mtimespec)
#define OS_CTIME(st) ((st)->st_ctimespec)
#define OS_GROUP_ID  int /* for getgrouplist(3) */
#else
#include <sys/sysmacros.h> /* major(), minor() and makedev() */
#define OS_NAME      "linux"
#define OS_MTIME(st) ((st)->st_mtim)
#define OS_CTIME(st) ((st)->st_ctim)
#define OS_GROUP_ID  gid_t
#endif

/** os_set_flags() - make @fd close-on-exec, and set its status @flags: 0 or O_NONBLOCK.
 * Return: @fd, which may be the -1 of a failed call. */
int os_set_flags(int fd, int flags);
/** os_pipe() - pipe(2), with the @flags of os_set_flags() at both ends. */
[[nodiscard]] int os_pipe(int fds[2], int flags);
/** os_socketpair() - two connected unix stream sockets. */
[[nodiscard]] int os_socketpair(int fds[2]);
/** os_terminal_pipe() - like os_pipe(), but @fds[1] is a pseudoterminal in raw mode. Reading may
 * end with EIO instead of EOF. */
[[nodiscard]] int os_terminal_pipe(int fds[2]);
/** os_temporary_file() - Return: the descriptor of an empty file that has no name. */
[[nodiscard]] int os_temporary_file(void);
/** os_close_inherited() - after fork(2), close what execve(2) would close, except @a and @b. */
void os_close_inherited(int a, int b);
/** os_close_all() - close every other descriptor, also the standard ones. */
void os_close_all(int except);

/** os_poll() - poll(2) that also accepts terminals, which that of macOS does not. EOF and errors
 * may be reported as the requested events. */
[[nodiscard]] int os_poll(struct pollfd *fds, nfds_t n, int timeout_ms);

/** os_signals_open() - catch and unblock the signals of @set, which the caller has blocked. A process
 * has one such set at a time.
 * Return: a non-blocking descriptor that has one byte, the number, for each signal received. */
[[nodiscard]] int os_signals_open(const sigset_t *set);
/** os_signals_close() - block the signals again, restore their actions and close the descriptor. */
void os_signals_close(const sigset_t *set);

/** os_program_path() - the absolute path of this program. Return: false if it is unknown. */
bool os_program_path(char out[PATH_MAX]);

#endif
