/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/buildkit/filesync/files_kept.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <uv.h>

#include "agent/build/buildkit/filesync/files_tree.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/list.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/io/file.h"
#include "common/io/timer.h"
#include "common/io/trash.h"
#include "common/log/log.h"

#define TRASH "trash"

struct files_kept {
    uv_loop_t *loop;
    char *dir;
    struct sw_trash *trash;
    uint64_t max_bytes;
    unsigned users;      /* reference count: the owner, acquired entries, temporary directories */
    unsigned next;       /* suffix for the name of the next entry */
    struct sw_list list; /* the least recently used first */
};

static void discard(const struct files_kept *all, const char *path)
{
    int r = sw_trash_put(all->trash, path);

    if (r < 0)
        log_warn("cannot remove a cached build context path=%s error=\"%s\"", path, strerror(-r));
}

struct folder {
    struct kept kept;
    struct sw_list link;
    struct files_kept *all;
    struct sw_timer *wake;
    char *dir;
    char key[2 * FILES_KEY_CHARS + 1];
    uint64_t bytes;
    int64_t used_s;   /* time of last use, read from the directory at startup */
    unsigned readers; /* transfers that are hard-linking files from this entry */
    bool taken;
    bool full; /* complete and unchanging, so it may be linked from */
};

static void folder_free(struct folder *f)
{
    sw_list_del(&f->link);
    sw_free(f->dir);
    sw_free(f);
}

static struct folder *folder_new(struct files_kept *all, const char *name)
{
    struct folder *f = sw_calloc(1, sizeof(*f));

    sw_list_init(&f->link);
    f->all = all;
    f->dir = sw_asprintf("%s/%s", all->dir, name);
    f->kept.dir = f->dir;
    memcpy(f->key, name, sizeof(f->key) - 1);
    sw_list_push_back(&all->list, &f->link);
    return f;
}

/* ---- removal --------------------------------------------------------------------------------- */

static void folder_drop(struct folder *f)
{
    discard(f->all, f->dir);
    folder_free(f);
}

/* Removes the files that files_tree.c has moved to DIR/gone. */
static void drop_gone(const struct folder *f)
{
    SW_CLEANUP(sw_free_ptr) char *gone = sw_asprintf("%s/gone", f->dir);

    discard(f->all, gone);
}

static bool is_idle(const struct folder *f)
{
    return !f->taken && f->readers == 0;
}

uint64_t files_kept_bytes(const struct files_kept *all, bool idle)
{
    uint64_t sum = 0;

    sw_list_each(l, &all->list)
    {
        const struct folder *f = sw_list_entry(l, struct folder, link);

        if (!idle || is_idle(f))
            sum += f->bytes;
    }
    return sum;
}

static uint64_t drop_until(struct files_kept *all, uint64_t max_bytes)
{
    uint64_t left = files_kept_bytes(all, false);
    uint64_t dropped = 0;

    sw_list_each_safe(l, &all->list)
    {
        struct folder *f = sw_list_entry(l, struct folder, link);

        if (left <= max_bytes)
            break;
        if (!is_idle(f))
            continue;
        left -= f->bytes;
        dropped += f->bytes;
        folder_drop(f);
    }
    return dropped;
}

struct uv_loop_s *files_kept_loop(const struct files_kept *all)
{
    return all->loop;
}

uint64_t files_kept_prune(struct files_kept *all)
{
    return drop_until(all, 0);
}

/* ---- builds ---------------------------------------------------------------------------------- */

/* How useful @f is to a transfer with @key; 0 if not at all. */
static unsigned rank(const struct folder *f, const char *key)
{
    if (strcmp(f->key, key) != 0)
        return f->full && strncmp(f->key, key, FILES_KEY_CHARS) == 0 ? 1 : 0;
    return is_idle(f) ? 4 : f->full ? 3 : !f->kept.waits ? 2 : 0;
}

/* Finds the most useful entry, and of several the most recent. */
static struct folder *find(const struct files_kept *all, const char *key)
{
    struct folder *found = NULL;

    sw_list_each(l, &all->list)
    {
        struct folder *f = sw_list_entry(l, struct folder, link);

        if (rank(f, key) >= (found != NULL ? rank(found, key) : 1))
            found = f;
    }
    return found;
}

struct kept *files_kept_take(struct files_kept *all, const char key[2 * FILES_KEY_CHARS + 1],
                             struct sw_timer *wake)
{
    struct folder *like = find(all, key);
    struct folder *f =
        like != NULL && is_idle(like) && strcmp(like->key, key) == 0 ? sw_steal(like) : NULL;
    char name[2 * FILES_KEY_CHARS + 16];

    if (f == NULL) {
        (void)snprintf(name, sizeof(name), "%s-%u", key, all->next++);
        f = folder_new(all, name);
    }
    if (like != NULL) {
        like->readers++;
        f->kept.like = &like->kept;
        f->kept.waits = !like->full;
    }
    f->wake = wake;
    f->taken = true;
    f->full = false;
    all->users++;
    return &f->kept;
}

static void drop_link_source(struct folder *f)
{
    if (f->kept.like != NULL)
        sw_container_of(f->kept.like, struct folder, kept)->readers--;
    f->kept.like = NULL;
}

void files_kept_end_wait(struct kept *k)
{
    if (k->waits && !sw_container_of(k->like, struct folder, kept)->full)
        drop_link_source(sw_container_of(k, struct folder, kept));
    k->waits = false;
}

/* Call when the transfer into @f has ended. */
static void wake_readers(const struct folder *f)
{
    sw_list_each(l, &f->all->list)
    {
        struct folder *other = sw_list_entry(l, struct folder, link);

        if (other->kept.waits && other->kept.like == &f->kept) {
            files_kept_end_wait(&other->kept);
            sw_timer_start(other->wake, 0);
        }
    }
}

void files_kept_mark_complete(struct kept *k)
{
    struct folder *f = sw_container_of(k, struct folder, kept);

    f->full = files_tree_size(f->dir, &f->bytes);
    wake_readers(f);
    drop_gone(f);
    drop_link_source(f);
}

/* The cache never takes more than half of the space that would be free without it. */
static uint64_t limit(const struct files_kept *all)
{
    struct statvfs fs;
    uint64_t room;

    if (statvfs(all->dir, &fs) < 0)
        return all->max_bytes;
    room = (uint64_t)fs.f_bavail * fs.f_frsize + files_kept_bytes(all, false);
    return SW_MIN(all->max_bytes, room / 2);
}

/* Concurrent builds may have created several entries with the same key; one is enough. */
static void drop_others(const struct folder *f)
{
    sw_list_each_safe(l, &f->all->list)
    {
        struct folder *other = sw_list_entry(l, struct folder, link);

        if (other != f && is_idle(other) && strcmp(other->key, f->key) == 0)
            folder_drop(other);
    }
}

static void put_back(struct folder *f, bool good)
{
    struct files_kept *all = f->all;

    files_kept_end_wait(&f->kept);
    drop_link_source(f);
    f->taken = false;
    f->full = good && files_tree_size(f->dir, &f->bytes);
    wake_readers(f);
    if (!f->full) {
        folder_drop(f);
        return;
    }
    drop_gone(f);
    (void)utimensat(AT_FDCWD, f->dir, NULL, 0); /* preserves the LRU order across restarts */
    sw_list_del(&f->link);
    sw_list_push_back(&all->list, &f->link);
    drop_others(f);
    (void)drop_until(all, limit(all));
}

static void unref(struct files_kept *all)
{
    if (--all->users > 0)
        return;
    sw_list_each_safe(l, &all->list) folder_free(sw_list_entry(l, struct folder, link));
    sw_trash_unref(all->trash);
    sw_free(all->dir);
    sw_free(all);
}

void files_kept_release(struct kept *k, bool good)
{
    struct folder *f = sw_container_of(k, struct folder, kept);
    struct files_kept *all = f->all;

    put_back(f, good);
    unref(all);
}

/* ---- temporary directories ------------------------------------------------------------------- */

char *files_kept_tmpdir(struct files_kept *all, const char *kind)
{
    char name[SW_ID_CHARS + 1];
    struct sw_id id;
    char *path;

    sw_id_random(&id);
    sw_id_format(&id, name);
    path = sw_asprintf("%s/%s-%s", all->dir, kind, name);
    all->users++;
    return path;
}

void files_kept_remove_tmpdir(struct files_kept *all, char *path)
{
    if (path == NULL)
        return;
    discard(all, path);
    sw_free(path);
    unref(all);
}

/* ---- start ----------------------------------------------------------------------------------- */

/* Cached files are not synced, so after a crash of the machine they may be empty although the list
 * has them as complete. The cache is therefore valid only within one boot. */
static bool same_boot(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/boot", dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf before = SW_BUF_INIT;
    struct sw_err err;
    bool same;

    if (sw_file_read("/proc/sys/kernel/random/boot_id", 64, &now, &err) != 0)
        return false;
    same = sw_file_read(path, 64, &before, &err) == 0 && before.len == now.len &&
           memcmp(before.data, now.data, now.len) == 0;
    if (!same && sw_file_write(path, now.data, now.len, 0600, &err) < 0)
        log_warn("cached build contexts will not survive a restart: error=\"%s\"", err.msg);
    return same;
}

/* Moves @f to its place in the list, which is sorted by time of last use. */
static void put_in_order(struct folder *f)
{
    struct sw_list *at;

    sw_list_del(&f->link);
    at = f->all->list.prev;
    while (at != &f->all->list && sw_list_entry(at, struct folder, link)->used_s > f->used_s)
        at = at->prev;
    sw_list_insert_after(at, &f->link);
}

static void load_entry(struct files_kept *all, const char *name, bool good)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", all->dir, name);
    const char *number = name + SW_MIN(strlen(name), (size_t)2 * FILES_KEY_CHARS);
    uint64_t bytes = 0;
    struct stat st;
    struct folder *f;

    if (stat(path, &st) < 0 || !S_ISDIR(st.st_mode))
        return;
    if (!good || *number != '-' || !files_tree_size(path, &bytes)) {
        discard(all, path);
        return;
    }
    f = folder_new(all, name);
    f->bytes = bytes;
    f->full = true;
    f->used_s = st.st_mtim.tv_sec;
    put_in_order(f);
    all->next = SW_MAX(all->next, (unsigned)sw_uint_or(number + 1, 0) + 1);
}

static int load_entries(struct files_kept *all, struct sw_err *err)
{
    const bool good = same_boot(all->dir);
    DIR *d = opendir(all->dir);
    const struct dirent *e;

    if (d == NULL)
        return sw_err_errno(err, errno, "read %s", all->dir);
    while ((e = readdir(d)) != NULL) {
        if (e->d_name[0] != '.' && strcmp(e->d_name, TRASH) != 0)
            load_entry(all, e->d_name, good);
    }
    (void)closedir(d);
    return 0;
}

static uint64_t tenth_of_disk(const char *dir)
{
    struct statvfs fs;

    return statvfs(dir, &fs) == 0 ? (uint64_t)fs.f_blocks * fs.f_frsize / 10 : 0;
}

int files_kept_new(struct files_kept **out, struct uv_loop_s *loop, const char *dir,
                   uint64_t max_bytes, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *trash = sw_asprintf("%s/" TRASH, dir);
    struct files_kept *all = sw_calloc(1, sizeof(*all));
    int r;

    sw_list_init(&all->list);
    all->users = 1;
    all->loop = loop;
    all->dir = sw_strdup(dir);
    r = sw_dir_make(dir, 0700, err);
    if (r == 0)
        r = sw_trash_new(&all->trash, trash, "", 0, err);
    if (r == 0)
        r = load_entries(all, err);
    if (r < 0) {
        files_kept_free(all);
        return r;
    }
    all->max_bytes = max_bytes != 0 ? max_bytes : tenth_of_disk(dir);
    *out = all;
    return 0;
}

void files_kept_free(struct files_kept *all)
{
    if (all != NULL)
        unref(all);
}
