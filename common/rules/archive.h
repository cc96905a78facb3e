/* SPDX-License-Identifier: Apache-2.0
 * archive.h - recognize archives, in a build context on standard input and in the source of ADD. */
#ifndef SWARM_COMMON_RULES_ARCHIVE_H
#define SWARM_COMMON_RULES_ARCHIVE_H

#include <stdbool.h>
#include <stddef.h>

/** sw_is_archive() - true if the first @len bytes of a file have the magic number of tar, gzip,
 * bzip2, xz or zstd. 512 bytes are enough. */
bool sw_is_archive(const void *head, size_t len);

#endif
