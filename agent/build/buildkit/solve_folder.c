/* SPDX-License-Identifier: Apache-2.0
 * solve_folder.c - fetch the needed files of a client's directory, reported as a build step. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agent/build/buildkit/filesync/files.h"
#include "agent/build/buildkit/session.h"
#include "agent/build/buildkit/solve_priv.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/dockerfile/dockerfile.h"
#include "common/io/file.h"
#include "common/rules/ignore.h"

struct folder {
    struct sw_list link;
    struct solve *s;
    struct files_options o;
    char *name;
    const char *bar;
    unsigned step;
    uint64_t bytes;
    void (*done)(void *arg, const char *dir, const struct sw_err *err);
    void *arg;
    struct session_wait *waiting;
    struct session *session;
    struct files *files;
};

static void folder_free(struct folder *f)
{
    sw_list_del(&f->link);
    sessions_unwait(f->waiting);
    files_end(f->files);
    session_unref(f->session);
    sw_strs_fini(&f->o.follow);
    sw_strs_fini(&f->o.exclude);
    sw_free(f->name);
    sw_free(f);
}

void folders_end(struct solve *s)
{
    sw_list_each_safe(l, &s->folders) folder_free(sw_list_entry(l, struct folder, link));
}

static void failed(struct folder *f, const struct sw_err *err)
{
    status_end(f->s->status, f->step, false, err->msg);
    f->done(f->arg, NULL, err); /* may end the solve, which frees f */
}

static void on_progress(void *arg, uint64_t bytes)
{
    struct folder *f = arg;

    f->bytes = bytes;
    status_bar(f->s->status, f->step, f->bar, bytes, 0, false);
}

static void on_files(void *arg, const char *dir, const struct sw_err *err)
{
    struct folder *f = arg;

    if (err != NULL) {
        failed(f, err);
        return;
    }
    status_bar(f->s->status, f->step, f->bar, f->bytes, 0, true);
    status_end(f->s->status, f->step, false, NULL);
    f->done(f->arg, dir, NULL);
}

static void on_session(void *arg, struct session *session, const struct sw_err *err)
{
    static const struct files_events events = { on_progress, on_files };
    struct folder *f = arg;
    struct sw_err why;

    f->waiting = NULL;
    f->session = session;
    if (err != NULL)
        failed(f, err);
    else if (files_start(&f->files, f->s->host->kept, session, &f->o, &events, f, &why) < 0)
        failed(f, &why);
}

static void copy_list(struct sw_strs *to, const struct sw_strs *from)
{
    for (size_t i = 0; from != NULL && i < from->n; i++)
        sw_strs_add(to, from->v[i]);
}

void folder_start(struct solve *s, const struct folder_request *w)
{
    const char *id = options_session(&s->o, w->name);
    struct folder *f = sw_calloc(1, sizeof(*f));
    struct session_wait *waiting;

    sw_list_push_back(&s->folders, &f->link);
    f->s = s;
    f->bar = w->bar;
    f->done = w->done;
    f->arg = w->arg;
    f->name = sw_strdup(w->name);
    copy_list(&f->o.follow, w->follow);
    copy_list(&f->o.exclude, w->exclude);
    f->o.name = f->name;
    f->step = solve_begin_step(s, w->title);
    waiting = sessions_wait(s->host->sessions, id != NULL ? id : s->req->session, on_session, f);
    if (waiting != NULL) /* otherwise on_session() has run and may have freed f */
        f->waiting = waiting;
}

int folder_read(const char *dir, const char *name, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int root = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    if (root < 0)
        return sw_err_errno(err, errno, "open the files of the client");
    fd = inroot_open_regular(root, name, O_RDONLY);
    if (fd < 0)
        return sw_err_errno(err, -fd, "open %s", name);
    r = sw_fd_read(fd, DOCKERFILE_MAX, out);
    /* An oversized file is rejected by the caller's parser, with a better message. */
    return r < 0 && r != -EFBIG ? sw_err_errno(err, -r, "read %s", name) : 0;
}

int folder_read_ignore(const char *dir, const char *name, struct sw_strs *out, bool *found,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_ignore *rules = NULL;
    int r = folder_read(dir, name, &text, err);

    *found = r == 0;
    if (r == -ENOENT)
        return 0;
    if (r == 0 && text.len > DOCKERFILE_MAX)
        r = sw_err_set(err, SW_E_INVALID, "larger than %u KB", DOCKERFILE_MAX / 1024);
    if (r == 0)
        r = sw_ignore_parse(&rules, &text, err);
    if (r == 0 && sw_ignore_lines(rules, out) < 0)
        r = sw_err_set(err, -ENOMEM, "list its patterns");
    sw_ignore_free(rules);
    return r < 0 ? sw_err_wrap(err, "%s", name) : 0;
}
