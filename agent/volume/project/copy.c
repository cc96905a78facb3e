/* SPDX-License-Identifier: Apache-2.0
 * copy.c - prepare the files of a volume for another stack. */
#include <errno.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"
#include "proto/pb.h"

static int remove_record(void *arg, int dir, const char *name)
{
    (void)arg;
    return strcmp(name, PROJECT_MANIFEST) != 0 ? copy_tree_remove(dir, name) : 0;
}

/* Such a file is usually .env or a key. Those of a directory that was sent as a whole stay, because they may be the
 * initial content of a database or of a media library. Return: 1 if it was deleted; 0; -errno. */
static int remove_if_sent_alone(struct project_volume *v, Swarm__V1__ProjectEntry *e)
{
    const char *name = strrchr(e->path, '/');
    SW_CLEANUP(sw_free_ptr)
    char *above = sw_strndup(e->path, name != NULL ? (size_t)(name - e->path) : 0);
    const Swarm__V1__ProjectEntry *parent = sw_strmap_get(&v->by_path, above);
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    PROJECT_FILE(f);
    int r;

    if (!e->untracked || !S_ISREG(e->mode) || name == NULL || parent == NULL || parent->untracked)
        return 0;
    r = project_file_open(&f, v->root, e->path);
    if (r < 0 || !project_file_matches(&f, e) || project_is_conflict(v, e->path, nullptr))
        return r;
    dir = project_open_dir(v->root, above);
    if (dir < 0 || unlinkat(dir, name + 1, 0) < 0)
        return dir < 0 ? dir : -errno;
    e->mode = 0;
    return 1;
}

int project_prepare_copy(int root)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/proc/thread-self/fd/%d", root);
    SW_CLEANUP(sw_close_ptr) int records = project_open_dir(root, SW_PROJECT_RECORDS);
    SW_CLEANUP(project_volume_close) struct project_volume v = { .root = -1 };
    bool has_changed = false;
    int r;

    if (records < 0)
        return records == -ENOENT || records == -ENOTDIR || records == -ELOOP ? 0 : records;
    r = copy_tree_remove(root, PROJECT_KEPT);
    r = r < 0 ? r : copy_tree_each(records, remove_record, NULL);
    r = r < 0 ? r : project_volume_open(&v, path, LOCK_EX);
    for (size_t i = 0; r >= 0 && i < v.manifest->n_entries; i++) {
        r = remove_if_sent_alone(&v, v.manifest->entries[i]);
        has_changed |= r > 0;
    }
    if (r < 0 || (!has_changed && v.manifest->n_versions == 0))
        return r;
    /* The other stack's archive may be equal, and must be applied nevertheless. */
    for (size_t i = 0; i < v.manifest->n_versions; i++)
        v.manifest->versions[i]->version = PROJECT_COPIED;
    return project_manifest_save(&v, records);
}
