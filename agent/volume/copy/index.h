/* SPDX-License-Identifier: Apache-2.0
 * index.h - what the target has of a volume: names, and digests of metadata and blocks. Private to
 * the folder; no I/O.
 *
 * Both ends keep an index, and update it as a pass visits names and blocks in ascending order. */
#ifndef SWARM_AGENT_VOLUME_COPY_INDEX_H
#define SWARM_AGENT_VOLUME_COPY_INDEX_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/crypto/keyed_hash.h"
#include "common/crypto/secret.h"

/* Of several names of one inode, only the first in the order of a pass has the inode's kind. The
 * others are links, so no two files of an index share their contents. */
enum copy_kind { COPY_KIND_DIR, COPY_KIND_FILE, COPY_KIND_SPECIAL, COPY_KIND_LINK };

struct copy_block {
    uint64_t number_le; /* little-endian, because arrays of these are sent and hashed */
    uint8_t digest[SW_KEYED_HASH_BYTES];
};

/* Identifies one version of a file on the source. */
struct copy_stamp {
    uint64_t device;
    uint64_t inode;
    int64_t size;
    int64_t ctime_s;
    int64_t ctime_ns;
};

struct copy_entry {
    enum copy_kind kind;
    bool stamped; /* sender: the file is unchanged as long as it has @stamp */
    struct copy_stamp stamp;
    uint8_t metadata[SW_KEYED_HASH_BYTES]; /* digest */
    uint8_t portable[SW_KEYED_HASH_BYTES]; /* receiver: from copy_hash_portable() */
    struct copy_block *blocks;             /* file: those that are not all zero, ascending */
    size_t n_blocks;
    struct copy_entry *children; /* directory: sorted by name */
    struct copy_entry *next;
    char name[];
};

/** copy_entry_new() - Return: returned, release with copy_entry_free(). */
struct copy_entry *copy_entry_new(const char *name, enum copy_kind kind);
/** copy_entry_free() - free @e, which may be NULL, and its children. */
void copy_entry_free(struct copy_entry *e);
SW_DEFINE_CLEANUP(copy_entry_free, struct copy_entry *);

/** copy_index_digest() - a digest of the names, metadata and contents below and of @root. */
void copy_index_digest(const struct copy_entry *root, uint8_t out[SW_SHA256_BYTES]);

/* ---- a position among the children of a directory ---- */

struct copy_cursor {
    struct copy_entry **at; /* the first child that the pass has not visited */
    const char *last;       /* the name of the previous child; "" at the start */
};

struct copy_cursor copy_cursor_start(struct copy_entry *dir);
/** copy_cursor_accepts() - whether @name is a valid file name that sorts after the previous one. */
bool copy_cursor_accepts(const struct copy_cursor *c, const char *name);
/** copy_cursor_take_before() - unlink the next child if it sorts before @name, or if @name is NULL.
 * Return: the child, returned; or NULL. */
struct copy_entry *copy_cursor_take_before(struct copy_cursor *c, const char *name);
/** copy_cursor_take() - the same, if the next child is called @name. */
struct copy_entry *copy_cursor_take(struct copy_cursor *c, const char *name);
/** copy_cursor_put() - insert @e, which is owned, and move behind it. */
void copy_cursor_put(struct copy_cursor *c, struct copy_entry *e);

/* ---- an update of the blocks of a file ---- */

struct copy_edit { /* zero, apart from @file, to start; release with copy_edit_fini() */
    struct copy_entry *file;
    size_t at;            /* the first old block that was neither kept nor dropped */
    struct sw_buf blocks; /* the new array */
};

void copy_edit_fini(struct copy_edit *e);
/** copy_edit_set() - block @number now has @digest, or is all zero if that is NULL. Earlier blocks
 * that were not set stay. Return: whether it has changed. */
bool copy_edit_set(struct copy_edit *e, uint64_t number, const uint8_t *digest);
/** copy_edit_clear() - the blocks from @first to before @end are zero. Return: whether any was not. */
bool copy_edit_clear(struct copy_edit *e, uint64_t first, uint64_t end);
/** copy_edit_commit() - store the result in the file, which has @count blocks. Return: 0; -ENOMEM. */
[[nodiscard]] int copy_edit_commit(struct copy_edit *e, uint64_t count);

/** copy_entry_has_block() - whether block @number of @file has @digest, as in copy_edit_set(). */
bool copy_entry_has_block(const struct copy_entry *file, uint64_t number, const uint8_t *digest);

#endif
