/* SPDX-License-Identifier: Apache-2.0
 * archive.c - docker cp in both directions, docker export and docker diff.
 *
 *   [mount the volumes of plugins ->] [look up file servers ->] resolve the path
 *       -> stream the tar (agent/container/copy.h) -> reply
 *
 * A file system mounted in a container may hang, so no step accesses it on the loop thread. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/archive_path.h"
#include "agent/container/changes.h"
#include "agent/container/copy.h"
#include "agent/container/ctr.h"
#include "agent/container/volume_servers.h"
#include "agent/image/unpack/unpack.h"
#include "agent/sandbox/container.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/userns.h"
#include "agent/volume/mounts.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/buf.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define LOOKUP_TIMEOUT_MS 20000
/* reading from the client pauses above this many queued bytes */
#define INPUT_HIGH ((size_t)512 << 10)

enum archive_for { ARCHIVE_FROM, ARCHIVE_INTO, ARCHIVE_WHOLE };

/* ---- resolving the path, on a thread of its own ---------------------------------------------- */

/* A path is resolved once, inside the container's root (inroot.h). After that only file descriptors
 * are used. Those that a copy does not take are closed with the struct. */
struct lookup {
    enum archive_for what;
    bool only_stat; /* for HEAD; no file is copied */
    struct ctr_files *files;
    char *path, *name; /* the client's, for error messages */

    bool lacks_volume;       /* see ctr_files_lack_volume(); the path was not resolved then */
    bool link_lacks_volume;  /* the same for what the entry links to; @target may be a link then */
    int dir;                 /* the directory */
    int root;                /* ARCHIVE_INTO: the container's root */
    int lease;               /* hold it while the files are in use; -1 if none */
    struct archive_path at;  /* ARCHIVE_FROM: the entry in @dir */
    struct stat st;          /* of that entry */
    char target[PATH_MAX];   /* symlink target as the container sees it, or "" */
    struct sw_buf unmounted; /* ARCHIVE_INTO: see ctr_files_check_mounts() */
    uint32_t uid, gid;       /* the container's user */
    struct userns_map ids;   /* the ID mapping of its user namespace */
};

static void lookup_free(void *data)
{
    struct lookup *k = data;

    container_root_close((const int[]){ k->dir, k->root, k->lease }, 3);
    sw_buf_fini(&k->unmounted);
    ctr_files_free(k->files);
    sw_free(k->path);
    sw_free(k->name);
    sw_free(k);
}

static int path_error(const struct lookup *k, int r, struct sw_err *err)
{
    if (r == -ENOENT || r == -ENOTDIR)
        return sw_err_set(err, SW_E_NOT_FOUND, "Could not find the file %s in container %s",
                          k->path, k->name);
    return sw_err_errno(err, -r, "%s", k->path);
}

/* Finds the target of a symbolic link as the container sees it. */
static void link_target(int root, struct lookup *k)
{
    SW_CLEANUP(sw_free_ptr) char *whole = sw_asprintf("%s/%s", k->at.folder, k->at.name);
    SW_CLEANUP(sw_close_ptr) int fd = inroot_open(root, whole, O_PATH, 0);
    char self[64];
    ssize_t n = -1;

    if (fd >= 0) {
        (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
        n = readlink(self, k->target, sizeof(k->target) - 1);
    }
    if (n < 0) /* a dangling link */
        n = readlinkat(k->dir, k->at.name, k->target, sizeof(k->target) - 1);
    k->target[n > 0 ? n : 0] = '\0';
}

static int find_file(struct lookup *k, int root, struct sw_err *err)
{
    k->dir = inroot_open(root, k->at.folder, O_PATH | O_DIRECTORY, 0);
    if (k->dir == -ENOTDIR && strcmp(k->at.name, ".") == 0) /* "/file/" */
        return sw_err_set(err, SW_E_INTERNAL, "lstat %s: not a directory", k->path);
    if (k->dir < 0)
        return path_error(k, k->dir, err);
    if (fstatat(k->dir, k->at.name, &k->st, AT_SYMLINK_NOFOLLOW) < 0)
        return path_error(k, -errno, err);
    if (S_ISLNK(k->st.st_mode))
        link_target(root, k);
    return 0;
}

/* Opens the directory to extract into. A symlink to a directory is accepted. */
static int find_folder(struct lookup *k, const struct ctr_root *root, const char *path,
                       struct sw_err *err)
{
    struct statvfs fs = { 0 };
    struct stat at;
    struct stat top;
    int dir;

    dir = k->dir = inroot_open(root->fd, path, O_PATH | O_DIRECTORY, 0);
    if (dir == -ENOTDIR)
        return sw_err_set(err, SW_E_INVALID, "extraction point is not a directory");
    if (dir < 0)
        return path_error(k, dir, err);
    if (fstatvfs(dir, &fs) == 0 && fstat(dir, &at) == 0 && fstat(root->fd, &top) == 0) {
        bool of_image = at.st_dev == top.st_dev;

        if ((fs.f_flag & ST_RDONLY) != 0 || (of_image && root->read_only))
            return sw_err_set(err, SW_E_FORBIDDEN, "%s is marked read-only",
                              of_image ? "container rootfs" : "mounted volume");
    }
    return 0;
}

static int lookup(void *data, struct sw_err *err)
{
    struct lookup *k = data;
    struct ctr_root root = { .fd = -1 };
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", k->at.folder, k->at.name);
    int r = ctr_files_open(k->files, k->what == ARCHIVE_INTO ? path : NULL, &root, err);

    if (r < 0)
        return r;
    k->lease = root.lease;
    k->uid = root.uid;
    k->gid = root.gid;
    k->ids = root.ids;
    if (k->what == ARCHIVE_WHOLE) {
        k->dir = root.fd;
        return 0;
    }
    k->lacks_volume = k->what == ARCHIVE_INTO
                          ? ctr_files_lack_volume(k->files, root.fd, path, ".")
                          : ctr_files_lack_volume(k->files, root.fd, k->at.folder, k->at.name);
    if (k->what == ARCHIVE_INTO || k->lacks_volume) {
        k->root = root.fd;
        if (k->lacks_volume)
            return 0;
        r = ctr_files_check_mounts(k->files, root.fd, path, ".", &k->unmounted, err);
        return r < 0 ? r : find_folder(k, &root, path, err);
    }
    /* After a failed HEAD, a client would go on with a copy into the parent directory. */
    if (!k->only_stat)
        r = ctr_files_check_mounts(k->files, root.fd, k->at.folder, k->at.name, NULL, err);
    if (r == 0)
        r = find_file(k, root.fd, err);
    if (r == 0 && S_ISLNK(k->st.st_mode))
        k->link_lacks_volume = ctr_files_lack_volume(k->files, root.fd, path, ".");
    (void)close(root.fd);
    return r;
}

/* ---- the transfer ---------------------------------------------------------------------------- */

struct transfer {
    struct http_request *req;
    const struct agent_api *node;
    enum archive_for what;
    char *container; /* its id */
    char *reached;   /* for ctr_files_new(); NULL for an export, or if it is too long */
    struct servers *servers;
    struct sw_work *stat_job; /* NULL once the path is resolved */
    struct copy *copy;
    int lease;     /* taken from struct lookup */
    bool has_stat; /* HEAD: the answer's header is set, and a further lookup only improves it */

    /* Only for a stopped container with volumes of plugins. */
    Swarm__V1__ContainerSpec *mounted;
    char mount_owner[VOLUME_RANDOM_BYTES];
    struct volume_request *mounting;
};

static void transfer_free(struct transfer *t)
{
    sw_close_ptr(&t->lease);
    if (t->mounted != NULL)
        (void)volumes_unmount(t->node->volumes, t->mounted, t->mount_owner, 0, NULL, NULL);
    pb_free(t->mounted);
    volume_servers_free(t->servers);
    sw_free(t->reached);
    sw_free(t->container);
    sw_free(t);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct transfer *t = arg;

    if (t->mounting != NULL)
        volume_request_cancel(t->mounting);
    else if (t->stat_job != NULL)
        sw_work_abandon(t->stat_job);
    else if (t->copy != NULL)
        copy_cancel(t->copy);
    http_abort(req);
    transfer_free(t);
}

static void refuse(struct transfer *t, const struct sw_err *err)
{
    /* After a failed HEAD, Docker's client assumes that the path is free, and replaces the link. */
    if (t->has_stat)
        http_reply_empty(t->req, 200);
    else
        http_reply_err(t->req, err);
    transfer_free(t);
}

/* ---- from the container ---- */

static void out_data(void *arg, const void *p, size_t len)
{
    struct transfer *t = arg;

    if (http_stream_write(t->req, p, len) > HTTP_STREAM_HIGH)
        copy_pause(t->copy, true);
}

static void out_done(void *arg, const struct sw_err *err)
{
    struct transfer *t = arg;

    if (err == NULL) {
        http_stream_end(t->req);
    } else {
        log_warn("cannot copy files from a container: %s", err->msg);
        http_abort(t->req); /* a truncated archive must not look complete */
    }
    transfer_free(t);
}

static void on_drain(struct http_request *req, void *arg)
{
    (void)req;
    copy_pause(((struct transfer *)arg)->copy, false);
}

static void set_stat_header(struct http_request *req, json_t *stat)
{
    SW_CLEANUP(sw_free_ptr) char *coded = NULL;
    char *text = json_dumps(stat, JSON_COMPACT);

    if (text != NULL)
        coded = sw_base64_encode((const uint8_t *)text, strlen(text));
    if (coded != NULL)
        http_set_header(req, "X-Docker-Container-Path-Stat", coded);
    free(text);
    json_decref(stat);
}

static void send_files(struct transfer *t, struct lookup *f)
{
    const struct copy_events ev = { .data = out_data, .done = out_done, .arg = t };
    bool whole = t->what == ARCHIVE_WHOLE;
    struct copy_options o = { .loop = t->node->loop,
                              .unpackers = image_unpackers(t->node->images),
                              .dir = sw_steal_fd(&f->dir),
                              .root = -1,
                              .ids = f->ids,
                              .flags = whole ? UNPACK_ONE_MOUNT : 0,
                              .name = whole ? NULL : f->at.name,
                              .as = whole ? NULL : f->at.as };
    struct sw_err err;

    if (copy_start(&t->copy, &o, &ev, &err) < 0) {
        refuse(t, &err);
        return;
    }
    http_on_drain(t->req, on_drain, t);
    http_stream_start(t->req, 200, whole ? "application/octet-stream" : "application/x-tar");
}

/* ---- into the container ---- */

static void in_drained(void *arg)
{
    http_body_resume(((struct transfer *)arg)->req);
}

static void in_done(void *arg, const struct sw_err *err)
{
    struct transfer *t = arg;

    api_reply_ok(t->req, err);
    transfer_free(t);
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct transfer *t = arg;

    if (len == 0)
        copy_write_end(t->copy);
    else if (copy_write(t->copy, data, len) > INPUT_HIGH)
        http_body_pause(req);
}

static void take_files(struct transfer *t, struct lookup *f)
{
    const struct copy_events ev = { .drained = in_drained, .done = in_done, .arg = t };
    struct copy_options o = {
        .loop = t->node->loop,
        .unpackers = image_unpackers(t->node->images),
        .in = true,
        .name = sw_buf_str(&f->unmounted),
        .dir = sw_steal_fd(&f->dir),
        .root = sw_steal_fd(&f->root),
        .uid = f->uid,
        .gid = f->gid,
        .ids = f->ids,
        .flags = (http_query_bool(t->req, "noOverwriteDirNonDir", false) ? UNPACK_KEEP_KIND : 0u) |
                 (http_query_bool(t->req, "copyUIDGID", false) ? UNPACK_CHOWN : 0u),
    };
    struct sw_err err;

    if (copy_start(&t->copy, &o, &ev, &err) < 0) {
        refuse(t, &err);
        return;
    }
    http_on_body(t->req, on_body, t);
    if (http_body_length(t->req) == 0)
        copy_write_end(t->copy);
}

/* ---- the request ----------------------------------------------------------------------------- */

/* Return: NULL with @err if there is no such container. */
static const struct ctr *find_ctr(const struct agent_api *n, const char *name, struct sw_err *err)
{
    struct container_ref c = { 0 };
    const struct ctr *b;

    if (api_container_find(n, name, &c, err) < 0)
        return NULL;
    b = ctr_table_find(n->ctr_table, c.id);
    if (b == NULL)
        (void)sw_err_set(err, SW_E_NOT_FOUND, "No such container: %s", name);
    return b;
}

static void emit_event(const struct transfer *t)
{
    static const char *const actions[] = { [ARCHIVE_FROM] = "archive-path",
                                           [ARCHIVE_INTO] = "extract-to-dir",
                                           [ARCHIVE_WHOLE] = "export" };
    struct sw_err ignored;
    const struct ctr *b = find_ctr(t->node, http_arg(t->req, "id"), &ignored);

    if (b != NULL)
        ctr_emit_event(b, actions[t->what], NULL, 0);
}

static void find_servers(struct transfer *t, const char *reached);

static void on_found(void *arg, void *data, const struct sw_err *err)
{
    struct lookup *f = data;
    struct transfer *t = arg;

    t->stat_job = NULL;
    if (err != NULL) {
        refuse(t, err);
        return;
    }
    if (f->lacks_volume) {
        find_servers(t, "/");
        return;
    }
    if (t->what == ARCHIVE_FROM)
        set_stat_header(t->req, archive_path_stat(f->at.as, &f->st, f->target));
    if (http_is_head(t->req) && f->link_lacks_volume) { /* clients follow only one link */
        t->has_stat = true;
        find_servers(t, "/");
        return;
    }
    if (http_is_head(t->req)) {
        http_reply_empty(t->req, 200);
        transfer_free(t);
        return;
    }
    t->lease = sw_steal_fd(&f->lease);
    emit_event(t);
    if (t->what == ARCHIVE_INTO)
        take_files(t, f);
    else
        send_files(t, f);
}

static void resolve_path(struct transfer *t, const struct ctr *b)
{
    struct lookup *k = sw_calloc(1, sizeof(*k));
    const struct sw_work_ops job = { .work = lookup,
                                     .done = on_found,
                                     .free = lookup_free,
                                     .data = k,
                                     .arg = t,
                                     .deadline_ms = LOOKUP_TIMEOUT_MS,
                                     .what = "resolve a path in the container" };
    const char *path = http_query(t->req, "path");
    struct sw_err err;
    int r;

    k->dir = k->root = k->lease = -1;
    k->what = t->what;
    k->only_stat = http_is_head(t->req);
    k->path = sw_strdup(path != NULL ? path : "");
    k->name = sw_strdup(http_arg(t->req, "id"));
    if (t->what != ARCHIVE_WHOLE && !archive_path_read(&k->at, path))
        r = path_error(k, -ENAMETOOLONG, &err);
    else
        r = ctr_files_new(&k->files, b, t->reached, t->servers, &err);
    /* Docker has no such parameter. With it, compose writes secrets before the first start. */
    if (r == 0 && t->what == ARCHIVE_INTO && http_query_bool(t->req, "allowReadOnlyRootfs", false))
        r = ctr_files_allow_writes(k->files, b, &err);
    if (r == 0)
        r = sw_work_start(&t->stat_job, t->node->loop, &job, &err);
    if (r < 0) {
        lookup_free(k);
        refuse(t, &err);
    }
}

static void on_servers(void *arg, const struct sw_err *result)
{
    struct transfer *t = arg;
    struct sw_err err = *result;
    const struct ctr *b = err.code == 0 ? find_ctr(t->node, t->container, &err) : NULL;

    if (b == NULL)
        refuse(t, &err);
    else
        resolve_path(t, b);
}

/* @reached: the path for which volumes are mounted; NULL for an export. */
static void find_servers(struct transfer *t, const char *reached)
{
    struct sw_err err;
    const struct ctr *b = find_ctr(t->node, t->container, &err);
    char path[PATH_MAX];

    volume_servers_free(sw_steal(t->servers));
    sw_free(t->reached);
    t->reached = reached != NULL && archive_path_clean(reached, path) ? sw_strdup(path) : NULL;
    if (b == NULL || ctr_files_find_servers(&t->servers, b, t->reached, on_servers, t, &err) < 0)
        refuse(t, &err);
    else if (t->servers == NULL)
        resolve_path(t, b);
}

static void on_mounted(void *arg, const struct sw_err *failed)
{
    struct transfer *t = arg;

    t->mounting = NULL;
    if (failed != NULL)
        refuse(t, failed);
    else
        find_servers(t, http_query(t->req, "path"));
}

/* Return: true if on_mounted() continues. */
static bool mount_plugin_volumes(struct transfer *t, const struct ctr *b)
{
    struct ctr_info i;

    ctr_get_info(b, &i);
    if (t->what == ARCHIVE_WHOLE || i.stage == CTR_RUNNING || i.stage == CTR_PREPARED ||
        !volumes_need_mount(i.spec->container))
        return false;
    t->mounted = pb_clone(i.spec->container);
    /* The volume of a task that has ended may have been removed. It is left out, like a local one. */
    for (size_t k = 0; i.spec->owner[0] != '\0' && k < t->mounted->n_mounts; k++) {
        t->mounted->mounts[k]->replicated = false; /* it is mounted already, or on another node */
        if (volume_get(t->node->volumes, &volume_driver_plugin, t->mounted->mounts[k]->source) ==
            NULL)
            pb_set_string(&t->mounted->mounts[k]->volume_driver, "");
    }
    t->mounting = volumes_mount(t->node->volumes, t->mounted, volume_random_name(t->mount_owner),
                                false, on_mounted, t);
    return true;
}

static void begin(struct http_request *req, const struct agent_api *n, enum archive_for what)
{
    struct sw_err err;
    const struct ctr *b = find_ctr(n, http_arg(req, "id"), &err);
    struct transfer *t;
    struct ctr_info i;

    if (b == NULL) {
        http_reply_err(req, &err);
        return;
    }
    ctr_get_info(b, &i);
    t = sw_malloc(sizeof(*t));
    *t = (struct transfer){
        .req = req, .node = n, .what = what, .container = sw_strdup(i.id), .lease = -1
    };
    http_on_close(req, on_gone, t);
    if (!mount_plugin_volumes(t, b))
        find_servers(t, what != ARCHIVE_WHOLE ? http_query(req, "path") : NULL);
}

static void on_export(struct http_request *req, void *arg)
{
    begin(req, arg, ARCHIVE_WHOLE);
}

static void on_archive(struct http_request *req, void *arg)
{
    const char *path = http_query(req, "path");

    if (path == NULL || *path == '\0')
        http_reply_error(req, 400, "bad parameter: path cannot be empty");
    else
        begin(req, arg, strcmp(http_method(req), "PUT") == 0 ? ARCHIVE_INTO : ARCHIVE_FROM);
}

/* ---- docker diff ---- */

static void on_changes_listed(void *arg, const struct changes *c, const struct sw_err *err)
{
    json_t *list;

    if (err != NULL) {
        http_reply_err(arg, err);
        return;
    }
    list = json_array();
    for (size_t i = 0; i < c->n; i++)
        (void)json_array_append_new(list, json_pack("{s:o,s:i}", "Path",
                                                    archive_path_json(c->list[i].path), "Kind",
                                                    (int)c->list[i].kind));
    http_reply_json(arg, 200, list);
}

static void on_changes(struct http_request *req, void *arg)
{
    const char *name = http_arg(req, "id");
    struct sw_err err;
    const struct ctr *b = find_ctr(arg, name, &err);

    if (b == NULL || ctr_changes(b, on_changes_listed, req, &err) < 0)
        http_reply_err(req, &err);
}

static const struct http_route routes[] = {
    { "GET", "/containers/{id:.*}/archive", on_archive, HTTP_BODY_WHOLE, 0 },
    { "PUT", "/containers/{id:.*}/archive", on_archive, HTTP_BODY_STREAM, 0 },
    { "GET", "/containers/{id:.*}/export", on_export, HTTP_BODY_WHOLE, 0 },
    { "GET", "/containers/{id:.*}/changes", on_changes, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_archive = { routes, SW_ARRAY_LEN(routes) };
