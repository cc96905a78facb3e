/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/write_watch.h"

#include <fcntl.h>
#include <fts.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/rules/service/project_files.h"

#define EVENTS (IN_CREATE | IN_DELETE | IN_MODIFY | IN_MOVE | IN_ONESHOT | IN_EXCL_UNLINK)

struct write_watch {
    uv_poll_t poll;
    int fd;
    void (*on_write)(void *arg, int wd);
    void *arg;
};

static void on_readable(uv_poll_t *poll, int status, int events)
{
    const struct write_watch *w = poll->data;
    char buf[4096];
    const ssize_t len = read(w->fd, buf, sizeof(buf));
    struct inotify_event e;

    (void)status;
    (void)events;
    for (size_t at = 0; len > 0 && at + sizeof(e) <= (size_t)len; at += sizeof(e) + e.len) {
        memcpy(&e, buf + at, sizeof(e));
        if ((e.mask & IN_IGNORED) == 0)
            w->on_write(w->arg, e.wd);
    }
}

struct write_watch *write_watch_new(struct uv_loop_s *loop, void (*on_write)(void *arg, int wd),
                                    void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct write_watch *w = sw_calloc(1, sizeof(*w));

    w->fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (w->fd < 0)
        return NULL;
    if (uv_poll_init(loop, &w->poll, w->fd) < 0) {
        (void)close(w->fd);
        return NULL;
    }
    w->poll.data = w;
    w->on_write = on_write;
    w->arg = arg;
    (void)uv_poll_start(&w->poll, UV_READABLE, on_readable);
    return sw_steal(w);
}

static void on_closed(uv_handle_t *handle)
{
    struct write_watch *w = handle->data;

    (void)close(w->fd);
    sw_free(w);
}

void write_watch_free(struct write_watch *w)
{
    if (w != NULL)
        uv_close((uv_handle_t *)&w->poll, on_closed);
}

int write_watch_dup(const struct write_watch *w)
{
    return w != NULL ? fcntl(w->fd, F_DUPFD_CLOEXEC, 0) : -1;
}

bool write_watch_add(int fd, char *path, struct sw_map *out)
{
    char *const roots[] = { path, NULL };
    FTS *tree =
        fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR | FTS_NOSTAT | FTS_XDEV, NULL);
    bool complete = tree != NULL;
    const FTSENT *e;

    /* A directory is visited twice. A tree that is larger than a project can be is polled. */
    for (unsigned n = 0; complete && (e = fts_read(tree)) != NULL; n++) {
        int wd = 0;

        if (n == 0) /* a path of the host may be a file or a symbolic link */
            wd = inotify_add_watch(fd, e->fts_path, EVENTS);
        else if (e->fts_info == FTS_D)
            wd = inotify_add_watch(fd, e->fts_path, EVENTS | IN_ONLYDIR | IN_DONT_FOLLOW);
        complete = wd >= 0 && n < 3 * SW_PROJECT_ENTRIES_MAX && e->fts_info != FTS_DNR &&
                   e->fts_info != FTS_ERR;
        if (wd > 0)
            sw_map_set(out, (uint64_t)wd, (void *)(uintptr_t)wd);
    }
    if (tree != NULL)
        (void)fts_close(tree);
    return complete;
}
