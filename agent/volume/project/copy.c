/* SPDX-License-Identifier: Apache-2.0
 * copy.c - prepare the files of a volume for another stack. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"

/* Only renames are used, so the time does not depend on the size of what is left out. */
int project_leave_out_kept(const char *volume)
{
    SW_CLEANUP(sw_close_ptr) int root = open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr)
    int old = root >= 0 ? project_open_dir(root, SW_PROJECT_RECORDS) : -errno;
    SW_CLEANUP(sw_close_ptr) int records = -1;

    if (old < 0)
        return old == -ENOENT || old == -ENOTDIR || old == -ELOOP ? 0 : old;
    if ((renameat(root, PROJECT_KEPT, root, "../" PROJECT_KEPT) < 0 && errno != ENOENT) ||
        renameat(root, SW_PROJECT_RECORDS, root, "../" SW_PROJECT_RECORDS) < 0)
        return -errno;
    records = project_make_dir(root, SW_PROJECT_RECORDS);
    if (records < 0)
        return records;
    return renameat(old, PROJECT_MANIFEST, records, PROJECT_MANIFEST) < 0 && errno != ENOENT
               ? -errno
               : 0;
}
