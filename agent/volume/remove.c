/* SPDX-License-Identifier: Apache-2.0
 * remove.c - a volume that goes is renamed first, which is one step for the disk; its files are
 * removed by a thread, one volume after the other. Nobody waits for it: what is left when the
 * process ends goes after the next start. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <unistd.h>

#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/remove.h"
#include "common/io/thread_job.h"
#include "common/log/log.h"

#define GONE_TRIES 1000 /* names of other lives that are in the way */

/* ---- its files ------------------------------------------------------------------------------- */

/* A link to a directory elsewhere: that one is not ours. */
static void remove_entry(const char *dir, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", dir, name);
    struct sw_err err;

    if (path != NULL && unlink(path) < 0 && sw_remove_tree(path, &err) < 0)
        log_warn("left until the next start: %s", err.msg);
}

static int sweep(void *data, struct sw_err *err)
{
    const char *dir = data;
    DIR *d = opendir(dir);
    const struct dirent *e;

    (void)err;
    while (d != NULL && (e = readdir(d)) != NULL)
        if (strncmp(e->d_name, VOLUME_GONE, strlen(VOLUME_GONE)) == 0)
            remove_entry(dir, e->d_name);
    if (d != NULL)
        (void)closedir(d);
    return 0;
}

static void on_swept(void *arg, void *data, const struct sw_err *err)
{
    struct volumes *all = arg;

    (void)data;
    (void)err;
    all->sweep = NULL;
    if (all->swept_late)
        volume_sweep_start(all);
}

void volume_sweep_start(struct volumes *all)
{
    struct sw_thread_job_ops job = {
        .work = sweep, .done = on_swept, .free = sw_free, .arg = all, .what = "remove volumes"
    };
    struct sw_err err;

    all->swept_late = all->sweep != NULL;
    if (all->sweep != NULL)
        return;
    job.data = sw_strdup(all->dir);
    if (job.data != NULL && sw_thread_job_start(&all->sweep, all->o.loop, &job, &err) == 0)
        return;
    log_warn("removed volumes keep their place on the disk until the next start: no memory");
    sw_free(job.data);
}

void volume_sweep_forget(struct volumes *all)
{
    sw_thread_job_cancel(all->sweep);
    all->sweep = NULL;
}

/* ---- one ------------------------------------------------------------------------------------- */

int volume_discard(struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *from = sw_asprintf("%s/%s", all->dir, name);

    for (int i = 0; from != NULL && i < GONE_TRIES; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *to = sw_asprintf("%s/" VOLUME_GONE "%" PRIu64, all->dir, all->next_gone++);

        if (to == NULL)
            break;
        if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0 || errno == ENOENT)
            return 0;
        if (errno != EEXIST)
            return sw_err_errno(err, errno, "remove '%s'", from);
    }
    return sw_err_set(err, -ENOMEM, "out of memory");
}

static void add_id(void *arg, const char *id)
{
    struct sw_buf *ids = arg;

    sw_buf_printf(ids, "%s%s", ids->len > 0 ? ", " : "", id);
}

int volume_remove(struct volumes *all, const char *name, bool force, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf ids = SW_BUF_INIT;

    if (volume_find(all, name) == NULL)
        return force ? 0 : sw_err_set(err, SW_E_NOT_FOUND, "get %s: no such volume", name);
    if (!all->o.users(all->o.arg, name, add_id, &ids))
        return sw_err_set(err, SW_E_CONFLICT,
                          "remove %s: some containers of this node can't be read, one may use it",
                          name);
    if (ids.len > 0)
        return sw_err_set(err, SW_E_CONFLICT, "remove %s: volume is in use - [%s]", name,
                          sw_buf_str(&ids));
    if (volume_discard(all, name, err) < 0)
        return sw_err_wrap(err, "remove %s", name);
    volume_emit(all, "destroy", name, "driver", "local");
    volume_forget(all, name);
    if (all->o.on_change != NULL)
        all->o.on_change(all->o.arg);
    volume_sweep_start(all);
    return 0;
}
