/* SPDX-License-Identifier: Apache-2.0
 * receiver.h - declarations shared by the files that run on the target. Private to the folder. */
#ifndef SWARM_AGENT_VOLUME_COPY_RECEIVER_H
#define SWARM_AGENT_VOLUME_COPY_RECEIVER_H

#include "agent/volume/copy/context.h"

struct copy_receiver {
    struct copy_context c;
    int dir;                  /* copy_options.dir */
    int root;                 /* of the present volume; borrowed */
    uint64_t data_bytes;      /* received in this pass */
    uint64_t unchecked_bytes; /* written since the free space was last checked */
};

/* receiver.c */
/** copy_receiver_get() - copy_wire_get(), but handle PROGRESS frames and cancellation. */
[[nodiscard]] int copy_receiver_get(struct copy_receiver *r, struct copy_frame *out,
                                    struct sw_err *err);
/** copy_receiver_reserve() - call before @bytes are written. Return: 0; -ENOSPC. */
[[nodiscard]] int copy_receiver_reserve(struct copy_receiver *r, size_t bytes, struct sw_err *err);

/* receive_tree.c */
/** copy_receive_root() - apply one pass to the volume r->root and to its index @root. Return: as
 * copy_receiver_pass(). */
[[nodiscard]] int copy_receive_root(struct copy_receiver *r, struct copy_entry *root,
                                    struct sw_err *err);

/* receive_file.c */
/** copy_receive_contents() - apply the frames that follow @m to the file @fd, and update the blocks
 * of @file with what is read back. Return: as copy_receiver_pass(). */
[[nodiscard]] int copy_receive_contents(struct copy_receiver *r, int fd,
                                        const Swarm__V1__CopyEntry *m, struct copy_entry *file,
                                        struct sw_err *err);

/* verify.c */
/** copy_hash_portable() - like copy_hash_metadata(), but without what a file system may be unable to
 * store. The disk is compared with this digest. Return: 0; -ENOMEM. */
[[nodiscard]] int copy_hash_portable(const struct copy_context *c, const Swarm__V1__CopyEntry *m,
                                     uint8_t out[SW_KEYED_HASH_BYTES], struct sw_err *err);
/** copy_verify_dir() - check that the directory @i has exactly the names, metadata and hard links of
 * @dir, at all levels. Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int copy_verify_dir(struct copy_context *c, const struct copy_inode *i,
                                  const struct copy_entry *dir, struct sw_err *err);

#endif
