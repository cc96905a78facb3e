/* SPDX-License-Identifier: Apache-2.0
 * pax.h - encode the header of one entry of a pax archive, in the dialect of GNU tar. Pure.
 *
 * libarchive's writer is not used for volumes. It percent-encodes the names of extended attributes
 * in a way that GNU tar does not decode, and adds keywords about which GNU tar warns.
 *
 * Source: POSIX.1-2008, pax, "pax Interchange Format"; GNU tar manual, "Storing Sparse Files". */
#ifndef SWARM_COMMON_PAX_PAX_H
#define SWARM_COMMON_PAX_PAX_H

#include <sys/stat.h>

#include "common/base/buf.h"

#define PAX_BLOCK       512u
#define PAX_RECORDS_MAX 999999u /* bytes; libarchive does not read a longer extended header */

struct pax_extent { /* a part of a file that has data, in bytes */
    uint64_t offset, len;
};

struct pax_entry { /* all borrowed */
    const char *path;
    const struct stat *st;
    const char *link; /* the target of a symbolic or hard link; otherwise NULL */
    bool hard_link;
    bool sparse; /* a regular file of which only @extents follow the header */
    /* Only swarm-unpack reads the archive, so the nanoseconds of the mtime take the place of the user name. Their
     * record would need two more blocks, which is a fifth of the archive if the files have 4 KiB. */
    bool compact;
    const struct pax_extent *extents;
    size_t n_extents;
    const struct sw_buf *xattrs; /* records from pax_add_xattr() */
};

/** pax_add_xattr() - append the record for an extended attribute. A POSIX ACL gets a second record
 * with its text, which "tar --acls" reads. Check @records with sw_buf_failed(). */
void pax_add_xattr(struct sw_buf *records, const char *name, const void *value, size_t len);

/** pax_decode_xattr_name() - undo the escapes in the name of an attribute that was read from an
 * archive, in place. */
void pax_decode_xattr_name(char *name);

/** pax_compact_nanoseconds() - those of a compact entry with the user name @user, which may be NULL.
 * Return: 0 if that is an ordinary name. */
[[nodiscard]] long pax_compact_nanoseconds(const char *user);

/** pax_add_header() - append all blocks that precede the data of @e to @out. Return: 0; -E2BIG if
 * the extended header exceeds PAX_RECORDS_MAX; -ENOMEM. */
[[nodiscard]] int pax_add_header(struct sw_buf *out, const struct pax_entry *e);

/** pax_add_padding() - append the zeros that follow @len bytes of data. */
void pax_add_padding(struct sw_buf *out, uint64_t len);

#endif
