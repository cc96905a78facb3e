/* SPDX-License-Identifier: Apache-2.0
 * context.h - the state and the steps that the sender and the receiver have in common. Private to
 * the folder. */
#ifndef SWARM_AGENT_VOLUME_COPY_CONTEXT_H
#define SWARM_AGENT_VOLUME_COPY_CONTEXT_H

#include "agent/volume/copy/copy.h"
#include "agent/volume/copy/index.h"
#include "agent/volume/copy/inode.h"
#include "agent/volume/copy/wire.h"
#include "common/base/map.h"

#define COPY_ROOT      "_data"
#define COPY_BLOCK_MIN (16u << 10)
#define COPY_CHUNK     (256u << 10) /* the largest block, and the unit of reading */
#define COPY_DEPTH_MAX 512          /* levels of directories */

struct copy_context {
    struct copy_options o;
    struct copy_wire wire;
    struct sw_keyed_hash hash;
    uint32_t block_bytes;
    struct copy_entry **roots; /* the index of each volume */
    uint8_t *chunk;            /* COPY_CHUNK bytes */
    uint64_t memory_bytes;     /* taken by the part of the index that this pass has visited */
    uint64_t memory_max;

    /* The walk through one volume. After an error, @path names the entry that failed. */
    const char *volume;
    struct sw_buf path;
    unsigned depth;
    struct sw_map inodes; /* the first name of each inode that has several */
};

/** copy_context_init() - release @c with copy_context_fini(). */
void copy_context_init(struct copy_context *c, const struct copy_options *o);
void copy_context_fini(struct copy_context *c);
/** copy_check_cancel() - Return: 0; SW_E_UNAVAILABLE if the copy was cancelled. */
[[nodiscard]] int copy_check_cancel(const struct copy_context *c, struct sw_err *err);

/* ---- the walk ---- */

/** copy_walk_start() - begin a walk through volume @i, and open its root as copy_inode_open() does.
 * Return: 0; -errno. */
[[nodiscard]] int copy_walk_start(struct copy_context *c, size_t i, struct copy_inode *root,
                                  struct sw_err *err);
/** copy_walk_enter() - append @name to the path. Return: 0; SW_E_UNSUPPORTED if the tree is too deep;
 * SW_E_EXHAUSTED; as copy_check_cancel(). */
[[nodiscard]] int copy_walk_enter(struct copy_context *c, const char *name, struct sw_err *err);
void copy_walk_leave(struct copy_context *c);
/** copy_walk_fail() - put the volume and the path before the message of @err. Return: its code. */
[[nodiscard]] int copy_walk_fail(const struct copy_context *c, struct sw_err *err);
/** copy_walk_charge() - account for @bytes of index, so that the other node cannot use up this
 * one's memory. Return: 0; SW_E_EXHAUSTED. */
[[nodiscard]] int copy_walk_charge(struct copy_context *c, size_t bytes, struct sw_err *err);
/** copy_walk_first_name() - the path under which this walk has noted the inode @st, or NULL. */
const char *copy_walk_first_name(const struct copy_context *c, const struct stat *st);
/** copy_walk_note_name() - note the path if @st has other names. Return: 0; -ENOMEM. */
[[nodiscard]] int copy_walk_note_name(struct copy_context *c, const struct stat *st,
                                      struct sw_err *err);

/* ---- digests ---- */

/** copy_hash_metadata() - the digest of the verified fields of @m. Return: 0; -ENOMEM. */
[[nodiscard]] int copy_hash_metadata(const struct copy_context *c, const Swarm__V1__CopyEntry *m,
                                     uint8_t out[SW_KEYED_HASH_BYTES], struct sw_err *err);
/** copy_hash_block() - the digest of @len bytes without their trailing zeros, so that extending a
 * file does not change it. Any thread. Return: @out; NULL if all bytes are zero. */
const uint8_t *copy_hash_block(const struct copy_context *c, const uint8_t *p, size_t len,
                               uint8_t out[SW_KEYED_HASH_BYTES]);
/** copy_block_count() - the number of blocks of a file with @size bytes. */
uint64_t copy_block_count(const struct copy_context *c, uint64_t size);

/* ---- file contents; any thread ---- */

/** copy_trim_zeros() - Return: @len without the zero bytes at the end. */
size_t copy_trim_zeros(const uint8_t *p, size_t len);
/** copy_read() - read @len bytes at @offset, with zeros beyond the end of the file. Return: 0;
 * -errno. */
[[nodiscard]] int copy_read(int fd, uint8_t *buffer, size_t len, uint64_t offset,
                            struct sw_err *err);
/** copy_skip_hole() - Return: the offset of the first chunk of @file, from @offset on, that may have
 * data; if none has, at least the size of the file. @offset is a multiple of COPY_CHUNK. */
uint64_t copy_skip_hole(const struct copy_inode *file, uint64_t offset);

#endif
