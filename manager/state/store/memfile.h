/* SPDX-License-Identifier: Apache-2.0
 * memfile.h - a SQLite database in memory that can be copied without copying its content.
 *
 * The database file is a table of reference-counted blocks behind a SQLite VFS. It grows by one
 * block at a time, and a block that a copy shares is duplicated when it is next written. */
#ifndef SWARM_MANAGER_STATE_STORE_MEMFILE_H
#define SWARM_MANAGER_STATE_STORE_MEMFILE_H

#include <sqlite3.h>
#include <stddef.h>

struct memfile { /* {0} is an empty file */
    struct memfile_block **blocks;
    size_t n_blocks;
    size_t size; /* bytes */
};

/** memfile_open() - create an empty database, whose temporary files are in memory too. @out: returned also on failure, for sqlite3_close().
 * Any thread. Return: a SQLite result code. */
[[nodiscard]] int memfile_open(sqlite3 **out);
/** memfile_copy() - the file of @db, which must not be in a transaction. @out: returned, release
 * with memfile_fini(); any one thread may use it. Return: 0 or -ENOMEM. */
[[nodiscard]] int memfile_copy(sqlite3 *db, struct memfile *out);
/** memfile_read() - copy @len bytes at @offset, which must lie within the file, to @out. */
void memfile_read(const struct memfile *f, size_t offset, void *out, size_t len);
void memfile_fini(struct memfile *f);

#endif
