/* SPDX-License-Identifier: Apache-2.0
 * local_listing.c - record a tree during a pass, and build it from the copied inodes after the pause.
 *
 * A listing is a sequence of CopyEntry messages, each after its length. Only the process that wrote it
 * reads it. It begins inside the root directory.
 *
 *   name and target    a link to the copied inode with the key `target`
 *   only a name        a subdirectory begins
 *   no name            the current directory ends, and has this metadata */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "agent/volume/copy/local_priv.h"
#include "common/io/remove.h"
#include "proto/pb.h"

#define DIRECTORY_BYTES 4096 /* of disk space */

static void append(FILE *listing, const Swarm__V1__CopyEntry *m)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;

    if (listing == NULL)
        return;
    if (pb_pack(m, &packed) < 0)
        sw_out_of_memory();
    (void)fwrite(&packed.len, sizeof(packed.len), 1, listing);
    (void)fwrite(packed.data, 1, packed.len, listing);
}

void local_listing_add_file(FILE *listing, const char *name, const char *key)
{
    Swarm__V1__CopyEntry m = SWARM__V1__COPY_ENTRY__INIT;

    m.name = (char *)(uintptr_t)name;
    m.target = (char *)(uintptr_t)key;
    append(listing, &m);
}

void local_listing_begin_dir(FILE *listing, const char *name)
{
    local_listing_add_file(listing, name, "");
}

void local_listing_end_dir(FILE *listing, const Swarm__V1__CopyEntry *metadata)
{
    append(listing, metadata);
}

/* ---- building the tree ----------------------------------------------------------------------- */

struct build {
    struct local_copy *c;
    FILE *listing;
    int inodes;
};

/* Return: release with pb_free(); NULL with @err set. */
static Swarm__V1__CopyEntry *read_entry(const struct build *b, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *packed = NULL;
    Swarm__V1__CopyEntry *m = NULL;
    size_t len = 0;

    if (fread(&len, sizeof(len), 1, b->listing) == 1)
        packed = sw_try_malloc(len);
    if (packed == NULL || fread(packed, 1, len, b->listing) != len)
        (void)sw_err_set(err, -EIO, "cannot read the listing of the local copy");
    else
        (void)pb_unpack_exact(&swarm__v1__copy_entry__descriptor, packed, len, &m, err);
    return m;
}

/* A name can be listed twice if a process that was not paused has created it again during the pass. */
static int build_dir(const struct build *b, int parent, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    if (local_reserve(b->c, DIRECTORY_BYTES, err) < 0)
        return err->code;
    if (mkdirat(parent, name, 0700) == 0 || errno == EEXIST)
        dir = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (dir < 0)
        return sw_err_errno(err, errno, "create a directory of the local copy");
    while (local_check_cancel(b->c, err) == 0) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__CopyEntry *m = read_entry(b, err);

        if (m == NULL)
            break;
        if (m->name[0] == '\0')
            return copy_inode_apply(dir, m, err);
        if (m->target[0] == '\0' && build_dir(b, dir, m->name, err) < 0)
            break;
        if (m->target[0] != '\0' && linkat(b->inodes, m->target, dir, m->name, 0) < 0 &&
            errno != EEXIST)
            return sw_err_errno(err, errno, "link a file of the local copy");
    }
    return err->code;
}

int local_listing_build(struct local_copy *c, const struct local_volume *v, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int inodes = open(v->inodes, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const struct build b = { c, inodes >= 0 ? fopen(v->listing, "re") : NULL, inodes };
    int r;

    if (b.listing == NULL)
        return sw_err_errno(err, errno, "open the local copy");
    r = build_dir(&b, AT_FDCWD, v->tree, err);
    (void)fclose(b.listing);
    return r < 0 ? r : sw_remove_tree(v->inodes, err);
}
