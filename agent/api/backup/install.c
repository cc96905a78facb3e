/* SPDX-License-Identifier: Apache-2.0
 * install.c - POST /nodes/{id}/volumes/{name}/install: move the files of a restored volume to the path of the
 * bind mount that they were saved from.
 *
 * The path must be absent or empty, so nothing of the host is replaced. The volume is removed only when its
 * files are on the disk there. */
#include <string.h>

#include "agent/api/backup/install_files.h"
#include "agent/api/backup/priv.h"
#include "agent/container/policy.h"
#include "agent/volume/local.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/io/work.h"
#include "common/rules/service/backup_mount.h"
#include "proto/data_mount.h"

struct install {
    struct node_backup *b;
    struct http_request *req;
    struct sw_work *work;
};

struct paths { /* belongs to the thread */
    char *from;
    Swarm__V1__BindInstall *to;
};

/* ---- on the thread ---- */

static int move_files(void *data, struct sw_err *err)
{
    const struct paths *p = data;

    for (size_t i = 0; i < p->to->n_exclude; i++) {
        if (install_exclude(p->from, p->to->exclude[i], err) < 0)
            return err->code;
    }
    return install_files(p->from, p->to->path, err);
}

static void free_paths(void *data)
{
    struct paths *p = data;

    sw_free(p->from);
    pb_free(p->to);
    sw_free(p);
}

/* ---- the request ---- */

static void on_moved(void *arg, void *data, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) struct install *x = arg;
    struct sw_err err;

    (void)data;
    x->b->install = NULL;
    if (failed != NULL) {
        err = *failed;
        sw_text_repair(err.msg);
        http_reply_error(x->req, 409, "%s", err.msg);
        return;
    }
    /* A volume that stays behind only takes space. */
    (void)local_volume_remove(x->b->a->volumes, http_arg(x->req, "name"), true, &err);
    http_reply_empty(x->req, 204);
}

void backup_drop_install(struct node_backup *b)
{
    SW_CLEANUP(sw_free_ptr) struct install *x = sw_steal(b->install);

    if (x == NULL)
        return;
    sw_work_abandon(x->work);
    http_reply_error(x->req, 503, "swarmd is stopping on node %s", b->a->hostname);
}

static void note_user(void *in_use, const char *id)
{
    (void)id;
    *(bool *)in_use = true;
}

static int check(const struct agent_api *a, const char *name, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *saved_as = sw_backup_bind_name(path);
    SW_CLEANUP(sw_free_ptr) char *expected = sw_backup_restored_name(saved_as);
    bool in_use = false;

    if (path[0] != '/' || data_mount_is_system_path(path) || strcmp(name, expected) != 0)
        return sw_err_set(err, SW_E_INVALID, "volume %.100s is not the backup of %.100s", name,
                          path);
    if (policy_check_directory(a->policy, path, err) < 0)
        return err->code = SW_E_CONFLICT;
    if (local_volume_find(a->volumes, name) == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s has no volume %s", a->hostname, name);
    if (!ctr_table_volume_users(a->ctr_table, name, note_user, &in_use) || in_use)
        return sw_err_set(err, SW_E_CONFLICT, "volume %s may be in use", name);
    return 0;
}

static int start(struct install *x, struct sw_err *err)
{
    const struct agent_api *a = x->b->a;
    const char *name = http_arg(x->req, "name");
    struct sw_work_ops job = { .work = move_files,
                               .done = on_moved,
                               .free = free_paths,
                               .arg = x,
                               .deadline_ms = INSTALL_COPY_MS,
                               .what = "move the files" };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BindInstall *body = NULL;
    struct paths *p;

    if (x->b->install != NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "node %s is still copying the files of a bind mount", a->hostname);
    if (backup_read_body(x->req, &bind_install_codec, &body, err) < 0 ||
        check(a, name, body->path, err) < 0)
        return err->code;
    job.data = p = sw_malloc(sizeof(*p));
    *p = (struct paths){ sw_strdup(local_volume_find(a->volumes, name)->path), sw_steal(body) };
    if (sw_work_start(&x->work, a->loop, &job, err) == 0)
        return 0;
    free_paths(p);
    return err->code;
}

void backup_on_install(struct http_request *req, void *arg)
{
    SW_CLEANUP(sw_free_ptr) struct install *x = sw_calloc(1, sizeof(*x));
    struct node_backup *b = arg;
    struct sw_err err;

    *x = (struct install){ .b = b, .req = req };
    if (!backup_check_policy(b, req))
        return;
    if (start(x, &err) < 0)
        http_reply_err(req, &err);
    else
        b->install = sw_steal(x);
}
