/* SPDX-License-Identifier: Apache-2.0
 * file.h - read what a struct pax_entry needs besides the result of stat(2). These calls block. */
#ifndef SWARM_COMMON_PAX_FILE_H
#define SWARM_COMMON_PAX_FILE_H

#include "common/pax/pax.h"

/** pax_find_extents() - set the extents of @e, and whether it is sparse. @fd is its regular file; its offset is changed.
 * @storage: is cleared, and gets the extents; @e borrows it. Return: 0; -errno. */
[[nodiscard]] int pax_find_extents(struct pax_entry *e, int fd, struct sw_buf *storage);

/** pax_read_xattrs() - replace @records by those for the portable extended attributes of @path, which is not followed
 * if it is a symbolic link. Only one thread may call it. Return: 0; -errno. */
[[nodiscard]] int pax_read_xattrs(const char *path, struct sw_buf *records);

#endif
