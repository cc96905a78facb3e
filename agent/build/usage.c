/* SPDX-License-Identifier: Apache-2.0
 * usage.c - list, prune and limit the build cache.
 *
 *   uses are noted in memory -> measure the cache mounts that were used -> update and read the
 *   journal on a thread -> serve all requests that have arrived meanwhile
 *
 * This runs after each build, when its client already has the result, and on request. Entries are
 * evicted in least recently used order, and a use of a step counts for all steps below it. On a tie
 * the later step goes first, because a layer is freed only when no other layer is on top of it. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/build/records.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/size.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define SCAN_MS      60000
#define JOURNAL_LONG ((size_t)256 << 10) /* bytes above which compaction is considered */

struct asked {
    struct sw_list link;
    struct build_prune what;
    bool removes;
    bool limit; /* use the node's limit as what.max_used_bytes */
};

struct scan;

struct usage {
    struct builds *all;
    char *path;        /* of the journal */
    struct uses noted; /* uses not yet written to the journal */
    struct uses live;  /* if not empty, replaces the journal at the next scan */
    struct sw_list asked;
    struct scan *next; /* the scan whose cache mounts are being measured */
    struct sw_sizes *sizes;
    struct sw_work *scan;
};

/* ---- reading, on a thread -------------------------------------------------------------------- */

struct scan {
    char *dir, *path, *caches;
    struct uses noted, live;
    struct uses uses;       /* read from the journal */
    struct sw_strs folders; /* "/NAME" */
    size_t journal_len;
    uint64_t tenth; /* a tenth of the file system, in bytes */
    uint64_t free_bytes;
};

static void scan_free(void *data)
{
    struct scan *s = data;

    uses_fini(&s->noted);
    uses_fini(&s->live);
    uses_fini(&s->uses);
    sw_strs_fini(&s->folders);
    sw_free(s->dir);
    sw_free(s->path);
    sw_free(s->caches);
    sw_free(s);
}

static void find_folders(struct scan *s)
{
    DIR *d = opendir(s->caches);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL) {
        if (e->d_name[0] != '.')
            sw_strs_take(&s->folders, sw_asprintf("/%s", e->d_name));
    }
    if (d != NULL)
        (void)closedir(d);
}

static int scan(void *data, struct sw_err *err)
{
    struct scan *s = data;
    struct statvfs disk;
    int r = sw_dir_make_for(s->path, 0700, err);

    if (r == 0 && s->live.n > 0)
        r = journal_write(s->path, &s->live, err);
    if (r == 0 && s->noted.n > 0)
        r = journal_add(s->path, &s->noted, err);
    if (r == 0)
        r = journal_read(s->path, &s->uses, &s->journal_len, err);
    if (r == 0 && statvfs(s->dir, &disk) == 0) {
        s->tenth = (uint64_t)disk.f_blocks * disk.f_frsize / 10;
        s->free_bytes = (uint64_t)disk.f_bavail * disk.f_frsize;
    }
    find_folders(s);
    return r;
}

/* ---- removing -------------------------------------------------------------------------------- */

static bool stays(const struct image *img, void *arg)
{
    return sw_strmap_get(arg, img->id) == NULL;
}

static void on_written(const struct sw_err *err, void *arg)
{
    (void)arg;
    if (err != NULL)
        log_warn("cannot prune the build cache: %s", err->msg);
}

static void remove_folder(struct builds *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *old = sw_asprintf("%s/%s", all->caches, name);
    char *dir = sw_asprintf("%s/cache-%u", all->dir, ++all->next);
    struct sw_err ignored;

    if (sw_dir_make(all->dir, 0700, &ignored) == 0 && rename(old, dir) == 0)
        builds_remove_dir(all, dir);
    else
        sw_free(dir);
}

static void remove_all(struct builds *all, const struct build_record *v, size_t n,
                       struct sw_map *steps)
{
    struct image_removed removed;

    if (steps->len > 0) {
        image_prune(all->o.images, true, stays, steps, &removed, on_written, NULL);
        image_removed_fini(&removed);
    }
    for (size_t i = 0; i < n; i++) {
        if (strcmp(v[i].type, RECORD_FOLDER) == 0)
            remove_folder(all, v[i].id);
    }
}

static bool is_spared(const struct record *r, const struct build_prune *what, bool limit)
{
    return r->gone || r->r.in_use || (limit && r->r.shared) ||
           (what->spare != NULL && what->spare(what->arg, &r->r));
}

static void prune(struct builds *all, const struct records *rs, const struct asked *a,
                  uint64_t free_bytes)
{
    SW_CLEANUP(sw_free_ptr) struct build_record *gone = sw_calloc(rs->n + 1, sizeof(*gone));
    const struct build_prune *what = &a->what;
    struct sw_map steps;
    const bool all_of_it =
        what->reserved_bytes == 0 && what->max_used_bytes == 0 && what->min_free_bytes == 0;
    uint64_t left = what->other_bytes;
    uint64_t keep;
    size_t n = 0;

    sw_map_init(&steps);
    for (size_t i = 0; i < rs->n; i++)
        left += rs->v[i].r.shared || rs->v[i].gone ? 0 : rs->v[i].r.bytes;
    keep = records_bytes_to_keep(what, left, free_bytes);
    for (size_t i = 0; i < rs->n; i++) {
        struct record *r = &rs->v[i];

        if (!all_of_it && left <= keep)
            break;
        if (is_spared(r, what, a->limit))
            continue;
        if (r->image[0] != '\0')
            sw_strmap_set(&steps, r->image, r);
        r->gone = true;
        left -= r->r.shared ? 0 : r->r.bytes;
        gone[n++] = r->r;
    }
    if (n > 0)
        remove_all(all, gone, n, &steps);
    if (what->unfinished != NULL)
        *what->unfinished = left > keep;
    if (what->done != NULL)
        what->done(what->arg, gone, n);
    sw_map_fini(&steps);
}

/* ---- serving requests ------------------------------------------------------------------------ */

static int start_if_requested(struct usage *u, struct sw_err *err);

static void report_records(const struct records *rs, const struct build_prune *what)
{
    SW_CLEANUP(sw_free_ptr) struct build_record *v = sw_calloc(rs->n + 1, sizeof(*v));
    size_t n = 0;

    for (size_t i = 0; i < rs->n; i++) {
        if (!rs->v[i].gone)
            v[n++] = rs->v[i].r;
    }
    what->done(what->arg, v, n);
}

/* Schedules a compaction of the journal that keeps only the entries that still exist. */
static void compact_journal(struct usage *u, const struct records *rs)
{
    for (size_t i = 0; i < rs->n; i++) {
        if (rs->v[i].use != NULL && uses_add(&u->live, rs->v[i].use) < 0) {
            uses_fini(&u->live);
            return;
        }
    }
}

static void serve(const struct usage *u, const struct records *rs, struct asked *a,
                  const struct scan *s)
{
    if (a->limit)
        a->what.max_used_bytes = u->all->o.keep_bytes > 0 ? u->all->o.keep_bytes : s->tenth;
    if (!a->removes)
        report_records(rs, &a->what);
    else if (!a->limit || a->what.max_used_bytes > 0)
        prune(u->all, rs, a, s->free_bytes);
}

static void serve_all(struct usage *u, const struct scan *s)
{
    struct records rs;
    struct sw_list *l;

    records_make(u->all, &s->uses, &s->folders, &rs);
    while ((l = sw_list_pop_front(&u->asked)) != NULL) {
        struct asked *a = sw_list_entry(l, struct asked, link);

        serve(u, &rs, a, s);
        sw_free(a);
    }
    if (s->journal_len > JOURNAL_LONG && s->uses.n > 2 * rs.n)
        compact_journal(u, &rs);
    records_fini(&rs);
}

static void on_scanned(void *arg, void *data, const struct sw_err *err)
{
    static const struct scan nothing;
    struct usage *u = arg;
    struct sw_err failed;

    u->scan = NULL;
    if (err != NULL)
        log_warn("cannot read the build cache journal: %s", err->msg);
    serve_all(u, data != NULL ? data : &nothing);
    if (start_if_requested(u, &failed) < 0)
        log_warn("cannot list the build cache: %s", failed.msg);
}

static int start_scan(struct usage *u, struct sw_err *err)
{
    const struct sw_work_ops job = { .work = scan,
                                     .done = on_scanned,
                                     .free = scan_free,
                                     .data = u->next,
                                     .arg = u,
                                     .deadline_ms = SCAN_MS,
                                     .what = "read the build cache journal" };
    int r = sw_work_start(&u->scan, u->all->o.loop, &job, err);

    if (r < 0)
        scan_free(u->next);
    u->next = NULL;
    return r;
}

static void on_sized(void *arg, const uint64_t *bytes)
{
    struct usage *u = arg;
    struct uses *noted = &u->next->noted;
    struct sw_err err;

    u->sizes = NULL;
    for (size_t i = 0; i < noted->n; i++) {
        if (*noted->v[i].key == '/')
            noted->v[i].bytes = *bytes++;
    }
    if (start_scan(u, &err) < 0)
        log_warn("cannot read the build cache journal: %s", err.msg);
}

/* Starts a scan, unless one is running or there are no requests. */
static int start_if_requested(struct usage *u, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs folders = { 0 };
    struct scan *s;

    if (u->next != NULL || u->scan != NULL || sw_list_empty(&u->asked))
        return 0;
    s = sw_calloc(1, sizeof(*s));
    *s = (struct scan){ .dir = sw_strndup(u->path, (size_t)(strrchr(u->path, '/') - u->path)),
                        .path = sw_strdup(u->path),
                        .caches = sw_strdup(u->all->caches),
                        .noted = u->noted,
                        .live = u->live };
    u->noted = (struct uses){ 0 };
    u->live = (struct uses){ 0 };
    u->next = s;
    for (size_t i = 0; i < s->noted.n; i++) {
        if (*s->noted.v[i].key == '/')
            sw_strs_take(&folders, sw_asprintf("%s%s", u->all->caches, s->noted.v[i].key));
    }
    if (folders.n == 0)
        return start_scan(u, err);
    u->sizes =
        sw_sizes_start(u->all->o.loop, (const char *const *)folders.v, folders.n, on_sized, u);
    return 0;
}

static int ask(struct usage *u, const struct asked *what, struct sw_err *err)
{
    struct asked *a = sw_memdup(what, sizeof(*what));
    int r;

    sw_list_push_back(&u->asked, &a->link);
    r = start_if_requested(u, err);
    if (r < 0) {
        sw_list_del(&a->link);
        sw_free(a);
    }
    return r;
}

int builds_usage(struct builds *all, build_records *done, void *arg, struct sw_err *err)
{
    return ask(all->usage, &(struct asked){ .what = { .done = done, .arg = arg } }, err);
}

int builds_prune(struct builds *all, const struct build_prune *what, struct sw_err *err)
{
    return ask(all->usage, &(struct asked){ .what = *what, .removes = true }, err);
}

void usage_limit(struct usage *u, bool freed)
{
    struct sw_err err;

    if ((freed || u->noted.n > 0) &&
        ask(u, &(struct asked){ .removes = true, .limit = true }, &err) < 0)
        log_warn("cannot list the build cache: %s", err.msg);
}

void usage_note(struct usage *u, const char *key, const char *text)
{
    int64_t now = sw_now_ns();

    (void)uses_add(&u->noted, &(struct use){ .key = (char *)(uintptr_t)key,
                                             .text = (char *)(uintptr_t)text,
                                             .uses = 1,
                                             .first_ns = now,
                                             .last_ns = now });
}

/* ---- lifecycle ------------------------------------------------------------------------------- */

struct usage *usage_new(struct builds *all)
{
    struct usage *u = sw_calloc(1, sizeof(*u));

    u->all = all;
    u->path = sw_asprintf("%s/uses", all->o.dir);
    sw_list_init(&u->asked);
    return u;
}

void usage_free(struct usage *u)
{
    if (u == NULL)
        return;
    sw_sizes_cancel(u->sizes);
    sw_work_abandon(u->scan);
    if (u->next != NULL)
        scan_free(u->next);
    sw_list_each_safe(l, &u->asked) sw_free(sw_list_entry(l, struct asked, link));
    uses_fini(&u->noted);
    uses_fini(&u->live);
    sw_free(u->path);
    sw_free(u);
}
