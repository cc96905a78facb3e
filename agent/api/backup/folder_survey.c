/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/folder_survey.h"

#include <fts.h>
#include <limits.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/container_path.h"

bool folder_exceeds(const char *path, uint64_t bytes)
{
    SW_CLEANUP(sw_free_ptr) char *root = sw_strdup(path);
    FTS *tree = fts_open((char *[]){ root, NULL },
                         FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_XDEV, NULL);
    uint64_t sum = 0;
    const FTSENT *e;

    if (tree == NULL)
        return false;
    for (size_t n = 0;
         n < FOLDER_SURVEY_ENTRIES_MAX && sum <= bytes && (e = fts_read(tree)) != NULL; n++) {
        if (e->fts_info == FTS_F)
            sum += (uint64_t)e->fts_statp->st_blocks * 512;
    }
    (void)fts_close(tree);
    return sum > bytes;
}

static bool is_on_local_disk(const struct mntent *m)
{
    return strncmp(m->mnt_fsname, "/dev/", strlen("/dev/")) == 0 ||
           strcmp(m->mnt_type, "zfs") == 0 || strcmp(m->mnt_type, "fuse.mergerfs") == 0;
}

void folder_inner_mounts(const char *path, struct sw_strs *out)
{
    char real[PATH_MAX], line[3 * PATH_MAX];
    FILE *table = realpath(path, real) != NULL ? setmntent("/proc/self/mounts", "re") : NULL;
    struct mntent m;

    if (table == NULL)
        return;
    while (getmntent_r(table, &m, line, sizeof(line)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *inner = NULL;

        if (!sw_container_path_contains(real, m.mnt_dir) || strcmp(real, m.mnt_dir) == 0 ||
            !is_on_local_disk(&m) || hasmntopt(&m, MNTOPT_RO) != NULL)
            continue;
        inner = sw_asprintf("%s%s", path, m.mnt_dir + strlen(real));
        sw_strs_insert(out, inner);
    }
    (void)endmntent(table);
}
