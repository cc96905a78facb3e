/* SPDX-License-Identifier: Apache-2.0
 * archive_check.h - check that a restore would put the files of a program's archive where the program has them.
 *
 * A tar archive does not say which directory it is of, and the program keeps writing, so a sample of its files is
 * looked up in the volume's directories. The archive is refused if
 *
 * 1. the expected directory has none of these files;
 * 2. another one has more than twice as many; or
 * 3. both have a file that is older than the backup, but only the other has it with the archive's mtime. This
 *    detects an outdated copy, such as the one that pg_upgrade leaves.
 *
 * Symbolic links are not followed, because a restore would replace them with directories. */
#ifndef SWARM_AGENT_API_BACKUP_ARCHIVE_CHECK_H
#define SWARM_AGENT_API_BACKUP_ARCHIVE_CHECK_H

#include "agent/api/backup/tar_filter.h"
#include "common/io/work.h"

struct archive_check {
    char *root;          /* owned: the volume's directory */
    const char *subpath; /* static: the part of it that stands for @root below; or NULL */
    char *dir;           /* owned: where a restore would put the files; relative, or "" */
    char *target;        /* owned: what messages call @root */
    int64_t began_s;     /* when the backup began, by the node's wall clock */
    bool may_be_empty;   /* a volume without files passes */
    struct tar_sample sample;
};

/** archive_check_job() - the check as a job for sw_work_start(), without done(). @c is copied, and the job owns its
 * strings. The job fails with SW_E_CONFLICT if the archive is refused, or with -errno. syscalls: openat2 */
struct sw_work_ops archive_check_job(const struct archive_check *c);

#endif
