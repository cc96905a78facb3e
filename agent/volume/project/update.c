/* SPDX-License-Identifier: Apache-2.0
 * update.c - the three-way update between the manifest ("base"), an archive and the files on the disk.
 *
 * How it works. Each step is synced before the next one begins:
 *
 * 1. The changes are planned, without those that conflict with a change of tasks. New entries are created
 *    in a staging directory, so a full disk fails before a task sees any change.
 * 2. The manifest is saved with the changes as pending. Those that conflict by now are dropped.
 * 3. Entries are deleted, children first, and then renamed into place, parents first.
 * 4. The manifest is saved with the new entries and the version.
 *
 * Static functions without @err return 0 or -errno. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/volume/project/priv.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/rules/service/bytecode.h"
#include "common/rules/service/container_path.h"
#include "proto/pb.h"

#define STAGING    "staging"
#define FSYNCS_MAX 32 /* in one step; beyond that, syncing the file system is faster */

/* Results of make_room(): */
#define OVERWRITE        1
#define PREVIOUS_IS_BACK 2

struct update {
    struct project_update *u;
    struct project_volume v;
    struct project_items items;
    struct project_peers peers;
    size_t n_deletions;              /* the first of the pending entries */
    int records, staging, kept;      /* directories */
    const struct project_item *nest; /* see staged_dir() */
    int nest_fd;
    unsigned kept_number; /* the name of the last */
    unsigned syncs;
    bool compared, has_data; /* see has_data() */
    bool
        keeps_untracked; /* tasks have written below the subpath, so a deleted upload may belong to their data */
    struct sw_strs replaced; /* the files with a conflict that the user has named */
    bool has_digest;
    uint8_t digest[SW_SHA256_BYTES]; /* of the archive */
};

/* ---- paths and syncs ------------------------------------------------------------------------- */

static uint64_t archive_bit(const char *subpath)
{
    uint64_t bit = 1;

    for (; *subpath != '\0'; subpath++)
        bit <<= *subpath == '/';
    return bit;
}

static bool is_in_archive(const Swarm__V1__ProjectEntry *e, const char *subpath)
{
    return e->mode != 0 && (e->archives & archive_bit(subpath)) != 0 &&
           sw_container_path_contains(subpath, e->path);
}

static char *parent_of(const char *path)
{
    return sw_asprintf("/%.*s", (int)(basename(path) - path), path);
}

static int open_parent(const struct update *x, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *dir = parent_of(path);

    return project_open_dir(x->v.root, dir);
}

static int sync_in_step(struct update *x, int fd)
{
    return ++x->syncs <= FSYNCS_MAX && fsync(fd) < 0 ? -errno : 0;
}

static void sync_all_in_step(struct update *x)
{
    x->syncs = FSYNCS_MAX + 1;
}

static int end_step(struct update *x)
{
    if (x->syncs > FSYNCS_MAX && syncfs(x->v.root) < 0)
        return -errno;
    x->syncs = 0;
    return project_manifest_save(&x->v, x->records);
}

/* ---- the plan -------------------------------------------------------------------------------- */

static bool is_unprivileged_writer(const struct project_update *u)
{
    return !u->read_only && u->uid != 0 && !u->is_root;
}

/* Forget the version of our subpath, and of those whose archives have @changing, which may be NULL. */
static void drop_versions(struct update *x, const Swarm__V1__ProjectEntry *changing)
{
    Swarm__V1__ProjectManifest *m = x->v.manifest;

    for (size_t i = m->n_versions; i-- > 0;) {
        const char *subpath = m->versions[i]->subpath;

        if (strcmp(subpath, x->u->subpath) == 0 ||
            (changing != NULL && is_in_archive(changing, subpath))) {
            pb_free(m->versions[i]);
            m->versions[i] = m->versions[--m->n_versions];
        }
    }
}

static Swarm__V1__ProjectEntry *add_pending(struct update *x, const Swarm__V1__ProjectEntry *e)
{
    Swarm__V1__ProjectEntry *copy = pb_clone(e);

    drop_versions(x, project_manifest_entry(&x->v, e->path));
    pb_add(&x->v.manifest->n_pending, &x->v.manifest->pending, copy);
    return copy;
}

static int children_first(const void *a, const void *b)
{
    return strcmp((*(Swarm__V1__ProjectEntry *const *)b)->path,
                  (*(Swarm__V1__ProjectEntry *const *)a)->path);
}

/* Whether a task had written to the volume. The first call must precede all changes. */
static bool has_data(struct update *x)
{
    size_t entries = 0;
    bool has_logs = false;

    if (!x->compared)
        x->has_data = project_volume_compare(&x->v, &entries, &has_logs) !=
                          SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY ||
                      has_logs;
    x->compared = true;
    return x->has_data;
}

/* The nearest item above @path; NULL if there is none. */
static const struct project_item *item_above(const struct update *x, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_strdup(path);

    for (char *slash; (slash = strrchr(dir, '/')) != NULL;) {
        const struct project_item *it;

        *slash = '\0';
        it = sw_strmap_get(&x->items.by_path, dir);
        if (it != NULL)
            return it;
    }
    return NULL;
}

static bool is_permitted(struct update *x, const char *path)
{
    if (x->u->check_only)
        return false;
    if (!x->has_digest)
        x->has_digest = project_archive_digest(&x->u->archive, x->digest);
    return x->has_digest && project_may_replace(&x->v, path, x->digest);
}

/* Whether @path must stay as it is, although the project changes it to @next or deletes it. */
static bool is_protected(struct update *x, const char *path, const Swarm__V1__ProjectEntry *next)
{
    bool permitted;

    if (sw_strs_has(&x->replaced, path) || !project_is_conflict(&x->v, path, next))
        return false;
    permitted = is_permitted(x, path);
    sw_strs_add(permitted ? &x->replaced : &x->u->conflicts, path);
    return !permitted;
}

/* For a mounted file that it does not have or must not send, the client sends an empty entry or nothing. */
static bool stands_for_unsent_file(struct update *x, const struct project_item *it)
{
    const Swarm__V1__ProjectEntry *e = it->entry, *base = project_manifest_entry(&x->v, e->path);
    const bool is_mounted = strcmp(e->path, x->u->subpath) == 0;

    return !e->untracked && e->size == 0 && !it->has_children &&
           (base->untracked || (is_mounted && (base->mode == 0 || it->implied))) && has_data(x);
}

static bool is_subpath_written(const struct update *x)
{
    PROJECT_FILE(f);

    return project_volume_find(&x->v, x->u->subpath, &f) < 0 ||
           project_file_is_changed(&x->v, x->u->subpath, &f);
}

static void plan_deletions(struct update *x)
{
    bool deletes_untracked = false;
    Swarm__V1__ProjectManifest *m = x->v.manifest;
    const uint64_t bit = archive_bit(x->u->subpath);

    for (size_t i = 0; i < m->n_entries; i++) {
        Swarm__V1__ProjectEntry *e = m->entries[i];
        const struct project_item *above;

        if (!is_in_archive(e, x->u->subpath) || sw_strmap_get(&x->items.by_path, e->path) != NULL)
            continue;
        /* An untracked directory of the archive has all its untracked files. */
        above = item_above(x, e->path);
        if (e->untracked && has_data(x) && (above == NULL || !above->entry->untracked))
            continue;
        if ((above != NULL && above->unsent) || is_protected(x, e->path, NULL))
            continue;
        deletes_untracked |= e->untracked;
        if (S_ISDIR(e->mode) && e->archives != bit) /* another service may have mounted it */
            e->archives &= ~bit;
        else
            add_pending(x, e)->mode = 0;
    }
    x->keeps_untracked = deletes_untracked && has_data(x) && is_subpath_written(x);
    x->n_deletions = m->n_pending;
    if (m->n_pending > 0)
        qsort(m->pending, m->n_pending, sizeof(void *), children_first);
}

static void compare_with_base(struct update *x, struct project_item *it)
{
    Swarm__V1__ProjectEntry *e = it->entry;
    const Swarm__V1__ProjectEntry *base = project_manifest_entry(&x->v, e->path);

    if (it->implied && S_ISDIR(base->mode))
        e->mode = base->mode;
    e->archives = base->archives | archive_bit(x->u->subpath);
    e->provisional = base->provisional;
    e->uid = base->uid;
    it->unsent |= x->u->is_outdated && base->mode != 0 && !S_ISDIR(e->mode);
    it->changed = !it->unsent && (e->mode != base->mode || !project_same_content(e, base));
    it->needed = sw_container_path_contains(e->path, x->u->subpath);
}

/* Whether the mount can exist only if what the disk has at @it is replaced. */
static bool prevents_mount(const struct update *x, const struct project_item *it, mode_t found)
{
    if (!it->needed || (found & S_IFMT) == (it->entry->mode & S_IFMT))
        return false;
    /* If the project turns the mounted file into a directory or the reverse, the former may have data. */
    return !it->changed || strcmp(it->entry->path, x->u->subpath) != 0 ||
           !(S_ISREG(found) || S_ISDIR(found));
}

/* The journals of the node are moved aside with their file, so it needs those of the project. */
static bool is_journal_of_replaced(const struct update *x, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *owner = x->replaced.n > 0 ? project_journal_owner(path) : nullptr;

    return owner != nullptr && sw_strs_has(&x->replaced, owner);
}

/* Decides whether the change of @it is made. Its parent has been decided. */
static int compare_with_disk(struct update *x, struct project_item *it)
{
    const Swarm__V1__ProjectEntry *e = it->entry, *base = project_manifest_entry(&x->v, e->path);
    PROJECT_FILE(f);
    int r;

    it->ignored = it->unsent || (it->parent != nullptr && it->parent->ignored);
    it->resets =
        (it->parent != nullptr && it->parent->resets) || is_journal_of_replaced(x, e->path);
    if (it->ignored || !(it->changed || it->needed || it->resets))
        return 0;
    r = project_volume_find(&x->v, e->path, &f);
    it->resets |= prevents_mount(x, it, f.st.st_mode);
    if (it->resets)
        it->changed = true;
    else if (project_same_content(base,
                                  e)) /* a new mode brings back no file that a task has removed */
        it->changed &= (f.st.st_mode & S_IFMT) == (e->mode & S_IFMT);
    if (r < 0 || !it->changed)
        return r;
    it->ignored = (S_ISREG(f.st.st_mode) && stands_for_unsent_file(x, it)) ||
                  (!it->resets && is_protected(x, e->path, e));
    it->resets |= sw_strs_has(&x->replaced, e->path);
    return 0;
}

static int plan_item(struct update *x, struct project_item *it)
{
    Swarm__V1__ProjectEntry *e = it->entry;
    bool is_new;
    PROJECT_FILE(f);
    const int r = it->needed || it->changed ? project_volume_find(&x->v, e->path, &f) : 0;

    is_new = (f.st.st_mode & S_IFMT) != (e->mode & S_IFMT);
    it->missing = (it->needed || it->resets) && is_new;
    it->changed = (it->changed || it->missing) && !it->ignored;
    if (r < 0 || !it->changed)
        return r;
    if (is_new) {
        e->uid = x->u->uid;
        e->provisional =
            !is_unprivileged_writer(x->u) || !sw_container_path_contains(x->u->subpath, e->path);
    }
    (void)add_pending(x, e);
    return 0;
}

/* With --no-upload, a stack keeps its deployed archive. A copy has none to keep, and sends one without files. */
static void keep_copied_files(struct update *x)
{
    const Swarm__V1__ProjectManifest *m = x->v.manifest;
    bool keeps = false;

    for (size_t i = 0; i < m->n_versions; i++)
        keeps |= m->versions[i]->version == PROJECT_COPIED &&
                 strcmp(m->versions[i]->subpath, x->u->subpath) == 0;
    for (size_t i = 0; i < x->items.n; i++)
        keeps &= x->items.v[i]->entry->size == 0;
    for (size_t i = 0; keeps && i < m->n_entries; i++) {
        if (is_in_archive(m->entries[i], x->u->subpath))
            m->entries[i]->archives &= ~archive_bit(x->u->subpath);
    }
}

static int plan(struct update *x)
{
    const bool is_file = S_ISREG(x->items.v[0]->entry->mode);
    int r = 0;

    if (x->u->check_only)
        x->v.not_imported = project_import_source(x->v.root, is_file);
    else
        r = project_import(x->v.root, is_file);
    keep_copied_files(x);
    drop_versions(x, NULL);
    for (size_t i = 0; i < x->items.n; i++)
        compare_with_base(x, x->items.v[i]);
    if (!x->u->is_outdated)
        plan_deletions(x);
    for (size_t i = 0; r == 0 && i < x->items.n; i++)
        r = compare_with_disk(x, x->items.v[i]);
    for (size_t i = x->items.n; i-- > 0;) {
        const struct project_item *it = x->items.v[i];

        if (it->parent != nullptr)
            it->parent->needed |= it->needed || (it->changed && !it->ignored);
    }
    for (size_t i = 0; r == 0 && i < x->items.n; i++)
        r = plan_item(x, x->items.v[i]);
    return r;
}

/* Tasks have gone on writing while the new files were staged and synced. */
static int drop_new_conflicts(struct update *x)
{
    Swarm__V1__ProjectManifest *m = x->v.manifest;
    size_t n = 0;

    project_forget_journals(&x->v);
    for (size_t i = 0; i < x->n_deletions; i++) {
        Swarm__V1__ProjectEntry *deletion = m->pending[i];

        if (!is_protected(x, deletion->path, nullptr)) {
            m->pending[i] = m->pending[n];
            m->pending[n++] = deletion;
        }
    }
    x->n_deletions = n;
    for (size_t i = 0; i < x->items.n; i++) {
        struct project_item *it = x->items.v[i];

        if (it->changed && !it->resets && !it->has_children &&
            is_protected(x, it->entry->path, it->entry)) {
            it->changed = false;
            it->ignored = true;
        }
    }
    return 0;
}

/* ---- staging --------------------------------------------------------------------------------- */

static int each_change(struct update *x, int (*act)(struct update *x, struct project_item *it))
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < x->items.n; i++) {
        if (x->items.v[i]->changed)
            r = x->u->canceled ? -ECANCELED : act(x, x->items.v[i]);
    }
    return r;
}

/* A new directory is staged with its content, so that one rename puts all of it in place. That needs a sync of the file
 * system, which a small update avoids. */
static void choose_staged_paths(struct update *x)
{
    const bool nests = x->v.manifest->n_pending - x->n_deletions > FSYNCS_MAX;

    for (size_t i = 0; i < x->items.n; i++) {
        struct project_item *it = x->items.v[i];
        const struct project_item *dir = it->parent;

        if (!it->changed)
            continue;
        it->is_nested = nests && dir != nullptr && dir->changed && (dir->missing || dir->is_nested);
        it->staged = it->is_nested ? sw_asprintf("%s/%s", dir->staged, basename(it->entry->path))
                                   : sw_asprintf("%zu", i);
        if (it->is_nested)
            sync_all_in_step(x);
    }
}

/* Return: the directory that has the staged @it, borrowed until the next call; -errno. */
static int staged_dir(struct update *x, const struct project_item *it)
{
    if (!it->is_nested)
        return x->staging;
    if (x->nest != it->parent) {
        sw_close_ptr(&x->nest_fd);
        x->nest = it->parent;
        x->nest_fd = project_open_dir(x->staging, it->parent->staged);
    }
    return x->nest_fd;
}

static int stage_file(struct update *x, const struct project_item *it, int dir, const char *name)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    /* A file that replaces another may get its owner and mode. */
    if (it->missing && project_link_from_peer(&x->peers, x->u, it, dir, name))
        return 0;
    fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    r = fd < 0 ? -errno : project_item_write(&x->items, it, fd);
    if (r < 0)
        return r;
    if (it->is_nested &&
        (fchown(fd, x->u->uid, x->u->gid) < 0 || fchmod(fd, it->entry->mode & ALLPERMS) < 0))
        return -errno;
    return sync_in_step(x, fd);
}

static int set_attributes(struct update *x, int dir, const char *name, const struct stat *old,
                          mode_t mode);

static int stage_item(struct update *x, struct project_item *it)
{
    const char *name = basename(it->staged);
    const int dir = staged_dir(x, it);

    if (dir < 0)
        return dir;
    if (S_ISREG(it->entry->mode))
        return stage_file(x, it, dir, name);
    if ((it->link != NULL ? symlinkat(it->link, dir, name) : mkdirat(dir, name, 0700)) < 0)
        return -errno;
    return it->is_nested ? set_attributes(x, dir, name, &(struct stat){ 0 }, it->entry->mode) : 0;
}

static int stage(struct update *x)
{
    int r = x->records = project_make_dir(x->v.root, SW_PROJECT_RECORDS);

    if (x->v.was_interrupted)
        sync_all_in_step(x);
    choose_staged_paths(x);
    if (r >= 0)
        r = copy_tree_remove(x->records, STAGING);
    if (r >= 0)
        r = x->staging = project_make_dir(x->records, STAGING);
    if (r >= 0)
        r = each_change(x, stage_item);
    return r < 0 ? r : sync_in_step(x, x->v.root);
}

/* ---- changes that tasks see ------------------------------------------------------------------ */

/* Each update has a directory of its own, so nothing is ever overwritten there. */
static int make_kept_dir(struct update *x)
{
    SW_CLEANUP(sw_close_ptr) int all = project_make_dir(x->v.root, PROJECT_KEPT);

    while (all >= 0) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%u", ++x->kept_number);

        if (mkdirat(all, name, 0700) == 0)
            return project_open_dir(all, name);
        if (errno != EEXIST)
            return -errno;
    }
    return all;
}

/* Keeps the entry @name of @dir as @path, and adds it to @list. */
static int keep_as(struct update *x, int dir, const char *name, const char *path,
                   struct sw_strs *list)
{
    SW_CLEANUP(sw_free_ptr) char *parent = parent_of(path);
    SW_CLEANUP(sw_close_ptr) int to = -1;
    PROJECT_FILE(taken);

    /* The files of a directory may have been kept before it. */
    if (x->kept < 0 || project_file_open(&taken, x->kept, path) < 0 || taken.st.st_mode != 0) {
        sw_close_ptr(&x->kept);
        x->kept = make_kept_dir(x);
    }
    to = x->kept < 0 ? x->kept : inroot_mkdirs(x->kept, parent);
    if (to < 0)
        return to;
    if (renameat2(dir, name, to, basename(path), RENAME_NOREPLACE) < 0)
        return -errno;
    sw_strs_take(list, sw_asprintf(PROJECT_KEPT "/%u/%s", x->kept_number, path));
    sync_all_in_step(x);
    return 0;
}

static int keep_aside(struct update *x, int dir, const char *path)
{
    return keep_as(x, dir, basename(path), path, &x->u->kept);
}

/* The journal of a database would corrupt the file that takes its place, so it is moved first. */
static int keep_journals(struct update *x, int dir, const char *path, const struct project_file *f)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs journals = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs with_file = { 0 }; /* only the file is reported */
    bool has_content;
    int r = sw_strs_has(&x->replaced, path)
                ? project_find_journals(&x->v, path, &journals, &has_content)
                : 0;

    for (size_t i = 0; r == 0 && i < journals.n; i++) {
        r = keep_as(x, dir, basename(journals.v[i]), journals.v[i],
                    f->st.st_mode != 0 ? &with_file : &x->u->kept);
        r = r == -ENOENT ? 0 : r;
    }
    return r;
}

/* Python compiles a file again that the project has sent with other bytecode. */
static bool is_bytecode(const struct project_file *f, const Swarm__V1__ProjectEntry *base)
{
    return base->mode != 0 && S_ISREG(f->st.st_mode) && sw_path_is_in_bytecode(base->path);
}

static int delete_entry(struct update *x, const Swarm__V1__ProjectEntry *base)
{
    SW_CLEANUP(sw_close_ptr) int dir = open_parent(x, base->path);
    PROJECT_FILE(f);
    int r = project_file_open(&f, x->v.root, base->path);

    if (r < 0 || f.st.st_mode == 0)
        return r;
    r = dir < 0 ? dir : keep_journals(x, dir, base->path, &f);
    if (r < 0)
        return r;
    if (!S_ISDIR(base->mode) && !is_bytecode(&f, base) &&
        (!project_file_matches(&f, base) || sw_strs_has(&x->replaced, base->path)))
        return keep_aside(x, dir, base->path);
    if (!S_ISDIR(base->mode) && base->untracked && x->keeps_untracked)
        return keep_as(x, dir, basename(base->path), base->path, &x->u->kept_untracked);
    /* A directory stays if a task has written to it or has replaced it. */
    if (unlinkat(dir, basename(base->path), S_ISDIR(base->mode) ? AT_REMOVEDIR : 0) < 0)
        return errno == ENOTEMPTY || errno == ENOTDIR ? 0 : -errno;
    return sync_in_step(x, dir);
}

/* A task that has mounted a single file goes on using that inode when the file is replaced. It is therefore
 * moved to this directory of the records. Return: for sw_free(). */
static char *previous_dir(const struct update *x)
{
    return sw_asprintf(SW_PROJECT_RECORDS "/" PROJECT_PREVIOUS "%" PRIx64,
                       sw_hash_bytes(x->u->subpath, strlen(x->u->subpath)));
}

struct previous_review {
    struct update *x;
    const char *wanted; /* only this file may stay; NULL: all that are unchanged do */
};

static int review_previous(void *arg, int dir, const char *name)
{
    const struct previous_review *p = arg;

    if (p->wanted != NULL && strcmp(name, p->wanted) == 0)
        return 0;
    if (project_previous_is_written(dir, name))
        return keep_as(p->x, dir, name, p->x->u->subpath, &p->x->u->kept);
    return p->wanted != NULL && unlinkat(dir, name, 0) < 0 ? -errno : 0;
}

static int keep_written_previous(struct update *x)
{
    SW_CLEANUP(sw_free_ptr) char *path = previous_dir(x);
    SW_CLEANUP(sw_close_ptr) int dir = project_open_dir(x->v.root, path);

    if (dir < 0)
        return dir == -ENOENT ? 0 : dir;
    return copy_tree_each(dir, review_previous, &(struct previous_review){ x, NULL });
}

/* Moves the mounted file away. In a rollback, the inode that the older task still uses returns.
 * Return: 0; PREVIOUS_IS_BACK; -errno. */
static int swap_previous(struct update *x, int dir, const Swarm__V1__ProjectEntry *base,
                         const Swarm__V1__ProjectEntry *e)
{
    SW_CLEANUP(sw_free_ptr) char *path = previous_dir(x);
    SW_CLEANUP(sw_free_ptr) char *wanted = project_previous_name(e->sha256.data, e->sha256.len);
    SW_CLEANUP(sw_free_ptr)
    char *replaced = project_previous_name(base->sha256.data, base->sha256.len);
    SW_CLEANUP(sw_close_ptr) int previous = project_make_dir(x->records, basename(path));
    struct previous_review review = { x, wanted };
    const int r = previous < 0 ? previous : copy_tree_each(previous, review_previous, &review);

    if (r < 0)
        return r;
    if (renameat2(dir, basename(e->path), previous, replaced, RENAME_NOREPLACE) < 0)
        return -errno;
    if (renameat2(previous, wanted, dir, basename(e->path), RENAME_NOREPLACE) < 0)
        return errno == ENOENT ? 0 : -errno;
    return PREVIOUS_IS_BACK;
}

/* Return: 0 if the path is free; OVERWRITE; PREVIOUS_IS_BACK; -errno. */
static int make_room(struct update *x, int dir, const struct project_file *f,
                     const Swarm__V1__ProjectEntry *e)
{
    const Swarm__V1__ProjectEntry *base = project_manifest_entry(&x->v, e->path);
    const bool is_dir = S_ISDIR(f->st.st_mode);
    const bool is_mount_point = base->mode == 0 && (is_dir || f->st.st_size == 0) &&
                                project_manifest_has_mount_point(&x->v, e->path);
    const int r = keep_journals(x, dir, e->path, f);

    if (r < 0 || f->st.st_mode == 0)
        return r;
    if ((!is_mount_point && !is_bytecode(f, base) && !project_file_matches(f, base)) ||
        sw_strs_has(&x->replaced, e->path))
        return keep_aside(x, dir, e->path);
    if (S_ISREG(base->mode) && S_ISREG(e->mode) && strcmp(e->path, x->u->subpath) == 0)
        return swap_previous(x, dir, base, e);
    if (!is_dir && !S_ISDIR(e->mode))
        return OVERWRITE; /* a running task always finds one of the two versions */
    if (unlinkat(dir, basename(e->path), is_dir ? AT_REMOVEDIR : 0) < 0)
        return errno == ENOTEMPTY ? keep_aside(x, dir, e->path) : -errno;
    return 0;
}

/* The mode that a task has set stays, unless the project changes that of a file too. */
static mode_t merge_modes(mode_t found, mode_t base, mode_t wanted)
{
    if ((found & S_IFMT) != (wanted & S_IFMT))
        return wanted;
    return wanted == base || (S_ISDIR(found) && found != base) ? found : wanted;
}

static int set_attributes(struct update *x, int dir, const char *name, const struct stat *old,
                          mode_t mode)
{
    const bool inherits = (old->st_mode & S_IFMT) == (mode & S_IFMT);
    PROJECT_FILE(f);
    const int r = project_file_open(&f, dir, name);

    if (r < 0)
        return r;
    if (fchownat(f.fd, "", inherits ? old->st_uid : x->u->uid, inherits ? old->st_gid : x->u->gid,
                 AT_EMPTY_PATH) < 0)
        return -errno;
    return project_file_chmod(&f, mode);
}

static int put_item(struct update *x, struct project_item *it)
{
    const Swarm__V1__ProjectEntry *e = it->entry;
    const Swarm__V1__ProjectEntry *base = project_manifest_entry(&x->v, e->path);
    SW_CLEANUP(sw_close_ptr) int dir = open_parent(x, e->path);
    PROJECT_FILE(f);
    int r = dir < 0 ? dir : project_file_open(&f, dir, basename(e->path));
    const mode_t mode = merge_modes(f.st.st_mode, base->mode, e->mode);
    const int from = staged_dir(x, it);
    int room;

    if (r < 0 || from < 0)
        return r < 0 ? r : from;
    if ((f.st.st_mode & S_IFMT) == (e->mode & S_IFMT) &&
        (project_same_content(base, e) || project_file_matches(&f, e))) {
        if (mode == f.st.st_mode)
            return 0;
        sync_all_in_step(x);
        return project_file_chmod(&f, mode);
    }
    room = make_room(x, dir, &f, e);
    if (room == PREVIOUS_IS_BACK) {
        sync_all_in_step(x);
        return set_attributes(x, dir, basename(e->path), &f.st, mode);
    }
    r = room < 0 ? room : set_attributes(x, from, basename(it->staged), &f.st, mode);
    if (r < 0)
        return r;
    if (renameat2(from, basename(it->staged), dir, basename(e->path),
                  room == OVERWRITE ? 0 : RENAME_NOREPLACE) < 0)
        return -errno;
    it->is_placed = true;
    return sync_in_step(x, dir);
}

/* If a task has created the directory meanwhile, its staged entries are moved one by one. */
static int put_unless_placed(struct update *x, struct project_item *it)
{
    it->is_placed = it->is_nested && it->parent->is_placed;
    return it->is_placed ? 0 : put_item(x, it);
}

static int commit(struct update *x)
{
    Swarm__V1__ProjectManifest *m = x->v.manifest;
    int r = 0;

    for (size_t i = 0; r == 0 && i < x->n_deletions; i++) {
        Swarm__V1__ProjectEntry *base = project_manifest_entry(&x->v, m->pending[i]->path);

        r = x->u->canceled ? -ECANCELED : delete_entry(x, base);
        base->mode = 0;
    }
    return r < 0 ? r : each_change(x, put_unless_placed);
}

/* Adds the subpath to the manifest if the task can write to it. For the root, the leader knows what it holds.
 * Return: true if that has changed the manifest. */
static bool note_use(struct update *x)
{
    Swarm__V1__ProjectManifest *m = x->v.manifest;
    char ***paths = x->u->is_for_logs ? &m->log_paths : &m->data_paths;
    size_t *n = x->u->is_for_logs ? &m->n_log_paths : &m->n_data_paths;

    if (x->u->read_only || strcmp(x->u->subpath, SW_PROJECT_ROOT) == 0)
        return false;
    for (size_t i = 0; i < *n; i++) {
        if (strcmp((*paths)[i], x->u->subpath) == 0)
            return false;
    }
    pb_add(n, paths, sw_strdup(x->u->subpath));
    return true;
}

/* If that fails, the next task tries again. */
static void save_use(struct update *x)
{
    SW_CLEANUP(sw_close_ptr) int records = -1;

    if (!note_use(x))
        return;
    records = project_open_dir(x->v.root, SW_PROJECT_RECORDS);
    if (records >= 0)
        (void)project_manifest_save(&x->v, records);
}

static int record(struct update *x)
{
    Swarm__V1__ProjectManifest *m = x->v.manifest;
    Swarm__V1__ProjectVersion *version;
    const struct sw_strs *points = &x->u->mount_points;

    while (m->n_pending > 0)
        pb_free(m->pending[--m->n_pending]);
    for (size_t i = 0; i < x->items.n; i++) {
        if (!x->items.v[i]->ignored)
            project_manifest_set(&x->v, x->items.v[i]->entry);
    }
    for (size_t i = 0; i < points->n; i++) {
        if (!project_manifest_has_mount_point(&x->v, points->v[i]))
            pb_add(&m->n_mount_points, &m->mount_points, sw_strdup(points->v[i]));
    }
    (void)note_use(x);
    for (size_t i = 0; i < x->replaced.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *permission = project_permission_name(x->replaced.v[i]);

        (void)unlinkat(x->records, basename(permission), 0);
    }
    if (x->u->is_outdated)
        return 0;
    version = pb_new(&swarm__v1__project_version__descriptor);
    pb_set_string(&version->subpath, x->u->subpath);
    version->version = x->u->version;
    pb_add(&m->n_versions, &m->versions, version);
    return 0;
}

static bool needs_new_owner(const struct update *x, const Swarm__V1__ProjectEntry *e)
{
    return e->provisional && is_unprivileged_writer(x->u) && is_in_archive(e, x->u->subpath);
}

/* Whether a service can write must not depend on which service has started first. */
static int take_ownership(struct update *x)
{
    for (size_t i = 0; i < x->v.manifest->n_entries; i++) {
        Swarm__V1__ProjectEntry *e = x->v.manifest->entries[i];
        PROJECT_FILE(f);
        int r;

        if (!needs_new_owner(x, e))
            continue;
        r = project_file_open(&f, x->v.root, e->path);
        if (r < 0)
            return r;
        if (f.st.st_mode != 0 && f.st.st_uid == e->uid &&
            fchownat(f.fd, "", x->u->uid, x->u->gid, AT_EMPTY_PATH) < 0)
            return -errno;
        e->provisional = false;
        sync_all_in_step(x);
    }
    return 0;
}

/* ---- the whole update ------------------------------------------------------------------------ */

static bool has_files(struct update *x)
{
    const Swarm__V1__ProjectEntry *top = project_manifest_entry(&x->v, x->u->subpath);
    const Swarm__V1__ProjectManifest *m = x->v.manifest;
    /* The archive of this subpath, or of one above it. */
    bool has = x->u->is_outdated && (top->archives & (2 * archive_bit(top->path) - 1)) != 0;
    PROJECT_FILE(f);

    if (project_file_open(&f, x->v.root, top->path) < 0 || f.st.st_mode == 0)
        return false;
    for (size_t i = 0; !has && i < m->n_versions; i++)
        has = strcmp(m->versions[i]->subpath, top->path) == 0 &&
              (m->versions[i]->version == x->u->version || x->u->is_outdated);
    /* The manifest has no entry for an imported file that the project does not send. */
    return has && (f.st.st_mode & S_IFMT) == (top->mode != 0 ? top->mode & S_IFMT : S_IFREG);
}

static bool suits_container(const struct update *x)
{
    const Swarm__V1__ProjectManifest *m = x->v.manifest;
    bool suits = true;

    for (size_t i = 0; suits && i < x->u->mount_points.n; i++)
        suits = project_manifest_has_mount_point(&x->v, x->u->mount_points.v[i]);
    for (size_t i = 0; suits && i < m->n_entries; i++)
        suits = !needs_new_owner(x, m->entries[i]);
    return suits;
}

static void update_fini(struct update *x)
{
    if (x->staging >= 0)
        (void)copy_tree_remove(x->records, STAGING);
    sw_close_ptr(&x->kept);
    sw_close_ptr(&x->nest_fd);
    sw_close_ptr(&x->staging);
    sw_close_ptr(&x->records);
    sw_strs_fini(&x->replaced);
    project_peers_fini(&x->peers);
    project_items_fini(&x->items);
    project_volume_close(&x->v);
}

int project_update(struct project_update *u, struct sw_err *err)
{
    static int (*const steps[])(struct update *) = {
        plan,   stage,          end_step, drop_new_conflicts, commit, keep_written_previous,
        record, take_ownership, end_step
    };
    SW_CLEANUP(update_fini)
    struct update x = { .u = u, .records = -1, .staging = -1, .kept = -1, .nest_fd = -1 };
    int r = project_volume_open(&x.v, u->volume, u->check_only ? LOCK_SH : LOCK_EX);
    bool keeps_files;

    if (r < 0)
        return sw_err_errno(err, -r, "open the volume");
    keeps_files = !u->check_only && has_files(&x);
    if (keeps_files && suits_container(&x)) {
        /* A full disk must not prevent the start. The file stays in the records, and counts as data. */
        (void)keep_written_previous(&x);
        save_use(&x);
        return 0;
    }
    keeps_files &= u->is_outdated; /* without a plan, only mount points and owners change */
    if (!keeps_files && u->version != 0 && u->archive.len == 0)
        return PROJECT_NEEDS_ARCHIVE;
    if (!keeps_files && project_items_read(&x.items, u->subpath, &u->archive, err) < 0)
        return err->code;
    if (x.items.is_listing && !u->check_only)
        return sw_err_set(err, SW_E_INVALID, "the archive lacks the content of its files");
    for (size_t i = keeps_files ? 1 : 0; r == 0 && i < (u->check_only ? 1 : SW_ARRAY_LEN(steps));
         i++)
        r = u->canceled ? -ECANCELED : steps[i](&x);
    return r < 0 ? sw_err_errno(err, -r, "write to the volume") : 0;
}

void project_update_fini(struct project_update *u)
{
    sw_free(u->volume);
    sw_free(u->subpath);
    sw_secret_buf_fini(&u->archive);
    sw_strs_fini(&u->mount_points);
    sw_strs_fini(&u->peers);
    sw_strs_fini(&u->kept);
    sw_strs_fini(&u->kept_untracked);
    sw_strs_fini(&u->conflicts);
}
