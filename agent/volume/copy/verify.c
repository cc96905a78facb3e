/* SPDX-License-Identifier: Apache-2.0
 * verify.c - compare the names, metadata and hard links on the target's disk with its index.
 *
 * The contents of files are not read here. Their digests in the index come from reading each block
 * back when it was written. */
#include <errno.h>
#include <string.h>

#include "agent/volume/copy/receiver.h"
#include "common/io/file.h"
#include "proto/pb.h"

static int differs(const char *what, struct sw_err *err)
{
    return sw_err_set(err, SW_E_CORRUPT, "verification failed: the copy has different %s", what);
}

int copy_hash_portable(const struct copy_context *c, const Swarm__V1__CopyEntry *m,
                       uint8_t out[SW_KEYED_HASH_BYTES], struct sw_err *err)
{
    const int64_t mtime_s = (int64_t)m->mtime_s;
    Swarm__V1__CopyEntry portable = *m;

    /* The kernel clamps a time to the range of the file system, which is at least 1901 to 2038. */
    if (mtime_s <= INT32_MIN || mtime_s >= INT32_MAX) {
        portable.mtime_s = (uint64_t)(mtime_s < 0 ? INT32_MIN : INT32_MAX);
        portable.mtime_ns = 0;
    }
    return copy_hash_metadata(c, &portable, out, err);
}

static int verify_metadata(const struct copy_context *c, const Swarm__V1__CopyEntry *m,
                           const struct copy_entry *e, struct sw_err *err)
{
    uint8_t digest[SW_KEYED_HASH_BYTES];

    if (copy_hash_portable(c, m, digest, err) < 0)
        return err->code;
    if (memcmp(digest, e->portable, sizeof(digest)) != 0)
        return differs("metadata (type, size, owner, mode, time, links or attributes)", err);
    return 0;
}

static int verify_inode(const struct copy_context *c, const struct copy_inode *i,
                        const struct copy_entry *e, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = NULL;

    return copy_inode_describe(i, &m, err) < 0 ? err->code : verify_metadata(c, m, e, err);
}

static int verify_entry(struct copy_context *c, int dir, const struct copy_entry *e,
                        struct sw_err *err)
{
    SW_CLEANUP(copy_inode_fini) struct copy_inode i = { .fd = -1 };
    Swarm__V1__CopyEntry link = SWARM__V1__COPY_ENTRY__INIT;
    int r = copy_inode_open(&i, dir, e->name, err);

    if (r != 0)
        return r < 0 ? r : differs("files", err);
    if (S_ISDIR(i.st.st_mode))
        return copy_verify_dir(c, &i, e, err);
    link.target = (char *)(uintptr_t)copy_walk_first_name(c, &i.st);
    if (link.target != NULL)
        return verify_metadata(c, &link, e, err);
    return copy_walk_note_name(c, &i.st, err) < 0 ? err->code : verify_inode(c, &i, e, err);
}

int copy_verify_dir(struct copy_context *c, const struct copy_inode *i,
                    const struct copy_entry *dir, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const struct copy_entry *e = dir->children;
    int r = sw_dir_names(i->fd, &names);

    if (r < 0)
        return sw_err_errno(err, -r, "read the directory");
    if (verify_inode(c, i, dir, err) < 0)
        return err->code;
    for (size_t k = 0; k < names.n; k++, e = e->next) {
        if (e == NULL || strcmp(e->name, names.v[k]) != 0)
            return differs("files", err);
        if (copy_walk_enter(c, e->name, err) < 0 || verify_entry(c, i->fd, e, err) < 0)
            return err->code;
        copy_walk_leave(c);
    }
    return e != NULL ? differs("files", err) : 0;
}
