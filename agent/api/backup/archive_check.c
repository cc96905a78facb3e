/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/archive_check.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/backup/priv.h"
#include "agent/api/volume/users.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/volume/copy/local_child.h"
#include "agent/volume/staging.h"
#include "common/backup/files.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"
#include "common/base/time.h"

/* The search is breadth-first, and data directories are near the top. */
#define DIRS_MAX    1000
#define ENTRIES_MAX 10000 /* of each */
#define DEADLINE_MS 120000

struct found { /* one bit for each file of the sample */
    uint64_t present;
    uint64_t same, differing; /* by mtime, if both are older than the backup */
};

static struct found look_up(const struct archive_check *c, int dir)
{
    struct found f = { 0 };

    for (size_t i = 0; dir >= 0 && i < c->sample.n; i++) {
        SW_CLEANUP(sw_close_ptr)
        int fd = inroot_open_plain(dir, c->sample.v[i].path, O_PATH | O_NOFOLLOW, false);
        const int64_t mtime_s = c->sample.v[i].mtime_s;
        struct stat st;

        if (fd < 0 || fstat(fd, &st) < 0)
            continue;
        f.present |= UINT64_C(1) << i;
        /* A newer file was changed meanwhile, or is a copy that the command has made. */
        if (st.st_mtime < c->began_s && mtime_s < c->began_s)
            *(st.st_mtime == mtime_s ? &f.same : &f.differing) |= UINT64_C(1) << i;
    }
    return f;
}

/* @fd is owned. Return: whether the directory has anything else, or more than was added. */
static bool add_subdirectories(int fd, const char *path, struct sw_strs *dirs)
{
    DIR *dir = sw_allocated(fdopendir(fd));
    const struct dirent *e;
    bool has_more = false;

    for (int n = 0; n < ENTRIES_MAX && (e = readdir(dir)) != NULL; n++) {
        if (strcmp(e->d_name, ".") == 0 || strcmp(e->d_name, "..") == 0)
            continue;
        has_more |= e->d_type != DT_DIR || dirs->n == DIRS_MAX;
        if ((e->d_type == DT_DIR || e->d_type == DT_UNKNOWN) && dirs->n < DIRS_MAX)
            sw_strs_take(dirs, sw_asprintf("%s/%s", path, e->d_name));
    }
    (void)closedir(dir);
    return has_more;
}

static int check(void *data, struct sw_err *err)
{
    const struct archive_check *c = data;
    SW_CLEANUP(sw_close_ptr) int volume = open(c->root, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr)
    int root = volume < 0 ? -errno
                          : inroot_open_plain(volume, c->subpath != NULL ? c->subpath : ".",
                                              O_PATH | O_DIRECTORY, false);
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    SW_CLEANUP(sw_strs_fini) struct sw_strs dirs = { 0 };
    SW_CLEANUP(sw_free_ptr) char *shown = NULL;
    const char *better = NULL;
    bool has_files = false;
    struct found expected;
    int best = 0;

    if (root < 0)
        return sw_err_errno(err, -root, "open '%s'", c->root);
    shown = sw_asprintf("%s%s%s", c->target, *c->dir != '\0' ? "/" : "", c->dir);
    dir = inroot_open_plain(root, *c->dir != '\0' ? c->dir : ".", O_PATH | O_DIRECTORY, false);
    if (dir == -ELOOP)
        return sw_err_set(err, SW_E_CONFLICT,
                          "%.80s has a symbolic link, which a restore would lose, so the program "
                          "must use the real path",
                          shown);
    expected = look_up(c, dir);
    sw_strs_add(&dirs, ".");
    for (size_t i = 0; i < dirs.n; i++) {
        const int fd = inroot_open_plain(root, dirs.v[i], O_RDONLY | O_DIRECTORY, true);
        const struct found f = look_up(c, fd);
        const int n = __builtin_popcountll(f.present), score = n + __builtin_popcountll(f.same);

        if (score > best && (n > 2 * __builtin_popcountll(expected.present) ||
                             (f.same & expected.differing) != 0)) {
            better = dirs.v[i] + 1;
            best = score;
        }
        has_files |= fd >= 0 && add_subdirectories(fd, dirs.v[i], &dirs);
    }
    if (better != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the archive matches %.60s%.60s, but would be restored to %.80s",
                          c->target, better, shown);
    if (expected.present != 0 || (!has_files && (c->may_be_empty || c->sample.n == 0)))
        return 0;
    if (c->sample.n == 0)
        return sw_err_set(err, SW_E_CONFLICT, "the archive has none of the files in %.80s",
                          c->target);
    return sw_err_set(err, SW_E_CONFLICT, "the files of the archive are not in %.80s", shown);
}

/* The volume may be replicated. */
static int check_in_child(void *data, struct sw_err *err)
{
    return local_call_in_child(check, data, err);
}

static void check_free(void *data)
{
    struct archive_check *c = data;

    sw_free(c->root);
    sw_free(c->dir);
    sw_free(c->target);
    sw_free(c);
}

struct sw_work_ops archive_check_job(const struct archive_check *c)
{
    return (struct sw_work_ops){ .work = check_in_child,
                                 .free = check_free,
                                 .data = memcpy(sw_malloc(sizeof(*c)), c, sizeof(*c)),
                                 .deadline_ms = DEADLINE_MS,
                                 .what = "compare the archive with the volume" };
}

/* ---- POST /nodes/{id}/volumes/{name}/check-archive, for one that was stored unchecked --------- */

/* The backup does not record swarm.backup.archive-dir, so the common directory of its files is used. */
static void read_listing(struct archive_check *c, const Swarm__V1__BackupFiles *list)
{
    const char *first = NULL;
    size_t len = 0;

    for (size_t i = 0; i < list->n_files; i++) {
        const Swarm__V1__BackupFile *file = list->files[i];
        const char *path = file->path;

        if (file->mode[0] != '-')
            continue;
        if (first == NULL)
            len = strlen(first = path);
        while (len > 0 && (first[len - 1] != '/' || strncmp(first, path, len) != 0))
            len--;
    }
    c->dir = len > 0 ? sw_strndup(first, len - 1) : sw_strdup("");
    for (size_t i = 0; i < list->n_files; i++) {
        const Swarm__V1__BackupFile *file = list->files[i];

        if (file->mode[0] == '-')
            tar_sample_add(&c->sample, file->path + len,
                           manifest_time_ns(file->modified_at) / SW_NS_PER_S);
    }
}

static void on_checked(void *arg, void *data, const struct sw_err *failed)
{
    struct node_backup *b = arg;

    (void)data;
    b->check = NULL;
    if (failed != NULL)
        http_reply_err(sw_steal(b->check_req), failed);
    else
        http_reply_empty(sw_steal(b->check_req), 204);
}

void backup_drop_archive_check(struct node_backup *b)
{
    sw_work_abandon(sw_steal(b->check));
    if (b->check_req != NULL)
        http_reply_error(sw_steal(b->check_req), 503, "the check of the archive was interrupted");
}

void backup_on_check_archive(struct http_request *req, void *arg)
{
    struct archive_check c = { .may_be_empty = true };
    const char *name = http_arg(req, "name");
    struct node_backup *b = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupFiles *list = NULL;
    struct sw_work_ops job;
    struct sw_err err;

    if (!backup_check_policy(b, req))
        return;
    backup_drop_archive_check(b); /* restores run one after the other */
    b->check_req = req;
    if (backup_read_body(req, &backup_files_codec, &list, &err) < 0) {
        on_checked(b, NULL, &err);
        return;
    }
    if (volume_check_not_discarded(b->a->volumes, name, &err) < 0 ||
        volume_find_files(b->a, name, &c.root, &err) < 0) {
        /* A busy or standby copy may be usable by the time of the commit. In the other cases there are no files
         * that the restore could replace. */
        const bool retry =
            volume_replaced_by_copy(b->a->volumes, name) != NULL && err.code != SW_E_CONFLICT;

        err.code = SW_E_UNAVAILABLE;
        on_checked(b, NULL, retry ? &err : NULL);
        return;
    }
    c.target = sw_strdup(name);
    c.began_s = manifest_time_ns(list->saved_at) / SW_NS_PER_S;
    read_listing(&c, list);
    job = archive_check_job(&c);
    job.done = on_checked;
    job.arg = b;
    if (sw_work_start(&b->check, b->a->loop, &job, &err) < 0) {
        job.free(job.data);
        on_checked(b, NULL, &err);
    }
}
