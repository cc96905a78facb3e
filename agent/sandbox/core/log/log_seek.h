/* SPDX-License-Identifier: Apache-2.0
 * log_seek.h - finds the files of a rotated log while the shim may be renaming them. Blocks.
 *
 * @dir is the bundle, and @name the name of the newest file: LOGFILE_BINARY or the result of
 * logfile_json_name(). The caller closes the descriptors that are returned. */
#ifndef SWARM_AGENT_SANDBOX_CORE_LOG_LOG_SEEK_H
#define SWARM_AGENT_SANDBOX_CORE_LOG_LOG_SEEK_H

/** log_open_next() - open the next older file. @n is 0 for the newest, and is advanced.
 * Return: a descriptor; -ENOENT after the oldest; -errno. */
[[nodiscard]] int log_open_next(int dir, const char *name, unsigned *n);
/** log_oldest() - open the oldest file. Return: a descriptor; -ENOENT if there is none; -errno. */
[[nodiscard]] int log_oldest(int dir, const char *name);
/** log_younger() - open the file after the open file @fd. Return: a descriptor; -ENOENT if @fd is
 * the newest; -errno. */
[[nodiscard]] int log_younger(int dir, const char *name, int fd);

#endif
