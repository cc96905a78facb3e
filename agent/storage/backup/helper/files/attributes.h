/* SPDX-License-Identifier: Apache-2.0
 * attributes.h - what "restic restore" does not bring back of a volume's files.
 *
 * restic restores names, contents, owners, modes, times and devices. The rest is in a text file beside the
 * volume in its snapshot. After the first line, each has words that are percent-encoded (RFC 3986, 2.1):
 *
 *   holes PATH              a sparse file; restic 0.14 fills it
 *   symlink PATH TARGET     a target that is not UTF-8; restic 0.14 changes it
 *   xattr PATH NAME VALUE   so that restic needs no CAP_SYS_ADMIN, and sets no other machine's labels
 *   link PATH FIRST         a further name of a FIFO, a device or a symbolic link; restic copies those
 *
 * Containers control these files. The functions therefore work in a child process whose root directory
 * is the volume, where it can neither follow a symbolic link nor open a device. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_ATTRIBUTES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_ATTRIBUTES_H

#include "agent/storage/backup/helper/jail.h"

struct attributes_totals {
    int64_t files;      /* names of regular files */
    int64_t bytes;      /* their sizes; a file with several names counts once */
    int64_t hole_bytes; /* the part of that which has no blocks */
};

/** attributes_record() - walk @directory, without the file systems that are mounted in it, and write
 * the file @path. With a NULL @path it only counts. Files that vanish meanwhile are skipped.
 * Return: 0; -errno; the errors of child_wait(). */
[[nodiscard]] int attributes_record(struct operation *op, const struct jail_mount *directory,
                                    const char *path, struct attributes_totals *totals,
                                    struct sw_err *err);
/** attributes_apply() - apply the file @path to @directory, which restic has restored. Lines about files
 * that it does not have are skipped. Return: 0; SW_E_CORRUPT; -errno; the errors of child_wait(). */
[[nodiscard]] int attributes_apply(struct operation *op, const char *directory, const char *path,
                                   struct sw_err *err);

#endif
