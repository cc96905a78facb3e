/* SPDX-License-Identifier: Apache-2.0
 * compare.c - find out whether a task has written to a project volume. The search ends at the first
 * difference, so the manifest bounds its cost. */
#include <string.h>
#include <sys/file.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/volume/project/priv.h"
#include "common/base/alloc.h"
#include "common/rules/service/bytecode.h"
#include "common/rules/service/container_path.h"

#define DIFFERS 1

struct comparison {
    const struct project_volume *volume;
    const char *prefix; /* the directory that is being read, with a slash */
    size_t read, matched;
    size_t bytecode; /* directories that were skipped */
    bool *has_logs;  /* NULL: logs count like other files */
};

static int compare_entry(void *arg, int dir, const char *name);

/* If another mount writes data to a subpath for logs, or below it, all of it counts. */
static bool is_in_logs(const Swarm__V1__ProjectManifest *m, const char *path)
{
    for (size_t i = 0; i < m->n_log_paths; i++) {
        bool is_logs = sw_container_path_contains(m->log_paths[i], path);

        for (size_t k = 0; is_logs && k < m->n_data_paths; k++)
            is_logs = !sw_container_path_contains(m->log_paths[i], m->data_paths[k]);
        if (is_logs)
            return true;
    }
    return false;
}

static int compare_directory(struct comparison *c, const char *path, const struct project_file *f)
{
    const char *outer = c->prefix;
    SW_CLEANUP(sw_free_ptr) char *inner = sw_asprintf("%s/", path);
    int r;

    c->prefix = inner;
    r = copy_tree_each(f->fd, compare_entry, c);
    c->prefix = outer;
    return r;
}

/* Return: 0; DIFFERS; -errno. */
static int compare_file(struct comparison *c, const char *path, const struct project_file *f)
{
    const Swarm__V1__ProjectEntry *e = sw_strmap_get(&c->volume->by_path, path);
    const size_t bytecode = c->bytecode;
    int r;

    if (sw_path_is_in_bytecode(path) &&
        (S_ISDIR(f->st.st_mode) || strcmp(strrchr(path, '/') + 1, SW_BYTECODE_DIRECTORY) != 0)) {
        c->bytecode++;
        return 0;
    }
    if (e != NULL && e->mode != 0) {
        if (!project_file_matches(f, e))
            return DIFFERS;
        c->matched += !sw_path_is_in_bytecode(path);
        return S_ISDIR(f->st.st_mode) ? compare_directory(c, path, f) : 0;
    }
    if ((!S_ISDIR(f->st.st_mode) && f->st.st_size > 0) ||
        !sw_project_path_is_valid(path, PROJECT_DEPTH_MAX))
        return DIFFERS;
    r = S_ISDIR(f->st.st_mode) ? compare_directory(c, path, f) : 0;
    /* The directory of a package that the project has deleted stays because of its bytecode. */
    if (r == 0 && c->bytecode == bytecode && !project_manifest_has_mount_point(c->volume, path))
        return DIFFERS;
    return r;
}

/* It is compared by itself, because only a change matters, and not which. */
static int compare_logs(struct comparison *c, const char *path, const struct project_file *f)
{
    struct comparison logs = { .volume = c->volume };
    const int r = compare_file(&logs, path, f);

    c->read += logs.read;
    *c->has_logs |= r == DIFFERS;
    return r < 0 ? r : 0;
}

static int compare_entry(void *arg, int dir, const char *name)
{
    struct comparison *c = arg;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s%s", c->prefix, name);
    PROJECT_FILE(f);
    const int r = project_file_open(&f, dir, name);

    c->read++;
    if (r < 0 || f.st.st_mode == 0 || S_ISSOCK(f.st.st_mode) || S_ISFIFO(f.st.st_mode))
        return r;
    if (c->has_logs != nullptr && is_in_logs(c->volume->manifest, path))
        return compare_logs(c, path, &f);
    return compare_file(c, path, &f);
}

bool project_file_is_changed(const struct project_volume *v, const char *path,
                             const struct project_file *f)
{
    const Swarm__V1__ProjectEntry *base = sw_strmap_get(&v->by_path, path);

    if (f->st.st_mode == 0)
        return base != nullptr && base->mode != 0 && !sw_path_is_in_bytecode(path);
    return compare_file(&(struct comparison){ .volume = v }, path, f) != 0;
}

static int each_in(int dir, const char *name, int (*visit)(void *arg, int dir, const char *name))
{
    SW_CLEANUP(sw_close_ptr) int fd = project_open_dir(dir, name);

    return fd < 0 ? fd : copy_tree_each(fd, visit, NULL);
}

static int compare_previous(void *arg, int dir, const char *name)
{
    (void)arg;
    return project_previous_is_written(dir, name) ? DIFFERS : 0;
}

static int compare_record(void *arg, int dir, const char *name)
{
    (void)arg;
    return strstr(name, PROJECT_PREVIOUS) == name ? each_in(dir, name, compare_previous) : 0;
}

static int compare_top_level(void *arg, int dir, const char *name)
{
    if (strcmp(name, SW_PROJECT_ROOT) == 0)
        return compare_entry(arg, dir, name);
    if (strcmp(name, SW_PROJECT_RECORDS) == 0)
        return each_in(dir, name, compare_record);
    return strcmp(name, "lost+found") != 0 ? DIFFERS : 0;
}

bool project_has_records(const char *volume)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" SW_PROJECT_RECORDS, volume);
    struct stat st;

    return lstat(path, &st) == 0;
}

Swarm__V1__MountContent project_volume_compare(const struct project_volume *v, size_t *entries,
                                               bool *has_logs)
{
    struct comparison c = { .volume = v, .prefix = "", .has_logs = has_logs };
    const int r = copy_tree_each(v->root, compare_top_level, &c);
    size_t expected = 0;

    for (size_t i = 0; i < v->manifest->n_entries; i++) {
        const Swarm__V1__ProjectEntry *e = v->manifest->entries[i];

        expected +=
            e->mode != 0 && !sw_path_is_in_bytecode(e->path) && !is_in_logs(v->manifest, e->path);
    }
    *entries += c.read;
    if (r < 0)
        return SWARM__V1__MOUNT_CONTENT__MOUNT_UNKNOWN;
    return r == 0 && c.matched == expected ? SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY
                                           : SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
}

Swarm__V1__MountContent project_compare(const char *volume, size_t *entries, bool *has_logs)
{
    SW_CLEANUP(project_volume_close) struct project_volume v = { .root = -1 };

    return project_volume_open(&v, volume, LOCK_SH) < 0
               ? SWARM__V1__MOUNT_CONTENT__MOUNT_UNKNOWN
               : project_volume_compare(&v, entries, has_logs);
}

int project_subpath_is_written(const char *volume, const char *subpath)
{
    SW_CLEANUP(project_volume_close) struct project_volume v = { .root = -1 };
    PROJECT_FILE(f);
    int r = project_volume_open(&v, volume, LOCK_SH);

    if (r >= 0)
        r = project_file_open(&f, v.root, subpath);
    /* A missing path may lead through a symbolic link, or belong to an import that has not got its layout yet. */
    return r < 0 ? r : f.st.st_mode == 0 || project_file_is_changed(&v, subpath, &f);
}
