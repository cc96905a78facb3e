/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/buildkit/filesync/files_trash.h"

#include <dirent.h>
#include <errno.h>
#include <stdbool.h>
#include <stdio.h>

#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/thread_job.h"
#include "common/log/log.h"

struct files_trash {
    struct uv_loop_s *loop;
    char *dir;
    struct sw_thread_job *job; /* NULL: nobody empties it */
    bool again;                /* something came while it was emptied */
    bool ended;
};

static int empty(void *data, struct sw_err *err)
{
    const char *dir = data;
    DIR *d = opendir(dir);
    const struct dirent *e;
    int r = d != NULL ? 0 : sw_err_errno(err, errno, "read %s", dir);

    while (r == 0 && (e = readdir(d)) != NULL) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, e->d_name);

        if (e->d_name[0] == '.')
            continue;
        r = path != NULL ? sw_remove_tree(path, err) : sw_err_set(err, -ENOMEM, "remove files");
    }
    if (d != NULL)
        (void)closedir(d);
    return r;
}

static void start(struct files_trash *t);

static void on_emptied(void *arg, void *data, const struct sw_err *err)
{
    struct files_trash *t = arg;

    (void)data;
    t->job = NULL;
    if (err != NULL)
        log_warn("files of earlier builds can't be removed: error=\"%s\"", err->msg);
    if (t->again)
        start(t);
}

static void start(struct files_trash *t)
{
    const struct sw_thread_job_ops job = { .work = empty,
                                           .done = on_emptied,
                                           .free = sw_free,
                                           .data = sw_strdup(t->dir),
                                           .arg = t,
                                           .what = "remove files" };
    struct sw_err err;

    t->again = t->job != NULL;
    if (t->again || t->ended || job.data == NULL) {
        sw_free(job.data);
        return;
    }
    if (sw_thread_job_start(&t->job, t->loop, &job, &err) < 0) {
        log_warn("files of earlier builds can't be removed: error=\"%s\"", err.msg);
        sw_free(job.data);
    }
}

void files_trash_put(struct files_trash *t, const char *path)
{
    char name[SW_ID_CHARS + 1];
    struct sw_id id;
    char *to;

    sw_id_random(&id);
    sw_id_format(&id, name);
    to = sw_asprintf("%s/%s", t->dir, name);
    if (to != NULL && rename(path, to) == 0)
        start(t);
    else if (to != NULL && errno != ENOENT)
        log_warn("files of an earlier build can't be removed: path=%s errno=%d", path, errno);
    sw_free(to);
}

int files_trash_new(struct files_trash **out, struct uv_loop_s *loop, const char *dir,
                    struct sw_err *err)
{
    struct files_trash *t = sw_calloc(1, sizeof(*t));
    int r;

    if (t == NULL)
        return sw_err_set(err, -ENOMEM, "clients' folders");
    t->loop = loop;
    t->dir = sw_strdup(dir);
    r = t->dir != NULL ? sw_dir_make(dir, 0700, err) : sw_err_set(err, -ENOMEM, "clients' folders");
    if (r < 0) {
        files_trash_free(t);
        return r;
    }
    start(t);
    *out = t;
    return 0;
}

void files_trash_end(struct files_trash *t)
{
    t->ended = true;
    sw_thread_job_cancel(t->job);
    t->job = NULL;
}

void files_trash_free(struct files_trash *t)
{
    if (t == NULL)
        return;
    files_trash_end(t);
    sw_free(t->dir);
    sw_free(t);
}
