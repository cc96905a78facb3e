/* SPDX-License-Identifier: Apache-2.0
 * run_mounts.c - translate RUN --mount flags into container mounts.
 *
 *   type=bind    a path from the context, a stage or an image; writes are discarded
 *   type=cache   a directory that persists between builds, keyed by its ID
 *   type=tmpfs   an in-memory file system
 *   type=secret  an in-memory file or an environment variable
 *   type=ssh     the socket of the client's SSH agent */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/build/priv.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/path.h"
#include "common/dockerfile/mount.h"
#include "common/io/file.h"
#include "proto/label_list.h"
#include "proto/pb.h"

#define AGENT_SOCKET "/run/buildkit/ssh_agent." /* BuildKit's path; an index is appended */

struct mounting {
    struct stage_work *w;
    Swarm__V1__ContainerSpec *c;
    unsigned agents;
};

/* ---- directories ----------------------------------------------------------------------------- */

/* Resolves @source to a host path, following symbolic links only within the client's @folder. */
static int path_in(const char *folder, const char *source, char *out, size_t size,
                   struct sw_err *err)
{
    char name[64];
    int root = open(folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd = root >= 0 ? inroot_open(root, source, O_PATH, 0) : -errno;
    ssize_t n;

    if (root >= 0)
        (void)close(root);
    if (fd < 0)
        return sw_err_errno(err, -fd, "RUN --mount: %s in the build context", source);
    (void)snprintf(name, sizeof(name), "/proc/self/fd/%d", fd);
    n = readlink(name, out, size - 1);
    (void)close(fd);
    if (n <= 0)
        return sw_err_errno(err, errno, "RUN --mount");
    out[n] = '\0';
    return 0;
}

/* Owner and mode are applied only on creation. After that, commands may change them. */
static int make_cache(const char *path, const struct run_mount *o, struct sw_err *err)
{
    int r = access(path, F_OK) < 0 ? sw_dir_make(path, 0755, err) : 1;

    if (r == 0 && (chown(path, o->uid, o->gid) < 0 || chmod(path, o->mode) < 0))
        r = sw_err_errno(err, errno, "RUN --mount");
    return r < 0 ? r : 0;
}

/* A cache with from= is an overlay, and overlayfs allows only one mount per upper directory. */
static enum cache_sharing sharing_of(const struct run_mount *o)
{
    if (o->sharing == RUN_MOUNT_PRIVATE)
        return CACHE_PRIVATE;
    return o->sharing == RUN_MOUNT_LOCKED || o->from != NULL ? CACHE_LOCKED : CACHE_SHARED;
}

static bool is_folder(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* With @forget, the command's writes are discarded, so later steps see the client's files
 * unchanged. */
static void mount_path(const char *path, bool read_only, bool forget, Swarm__V1__Mount *m)
{
    bool as_layer = !read_only && forget && is_folder(path);

    m->type = as_layer ? SWARM__V1__MOUNT__TYPE__IMAGE : SWARM__V1__MOUNT__TYPE__BIND;
    m->read_only = read_only || (forget && !as_layer);
    pb_set_string(&m->source, path);
}

/* @upper is the directory that keeps the writes, or NULL to discard them. */
static void mount_image(const struct run_mount *o, const char *image, const char *upper,
                        Swarm__V1__Mount *m)
{
    m->type = SWARM__V1__MOUNT__TYPE__IMAGE;
    m->read_only = o->read_only;
    pb_set_string(&m->source, image);
    pb_set_string(&m->volume_subpath, o->source != NULL ? o->source : ".");
    if (upper != NULL)
        label_list_add(&m->n_volume_driver_opts, &m->volume_driver_opts, "upper", upper);
}

/* ---- mount types ----------------------------------------------------------------------------- */

static int add_bind(const struct stage_work *w, const struct run_mount *o, Swarm__V1__Mount *m,
                    struct sw_err *err)
{
    const struct origin *from = origin_of(w, o->from);
    char path[4096];
    int r;

    if (from == NULL)
        return sw_err_set(err, SW_E_INVALID, "RUN --mount: %s has no files",
                          o->from != NULL ? o->from : "the build context");
    if (from->folder == NULL && from->image[0] != '\0') {
        mount_image(o, from->image, NULL, m);
        return 0;
    }
    r = from->folder == NULL
            ? sw_err_set(err, SW_E_INVALID, "RUN --mount: %s has no files", o->from)
            : path_in(from->folder, o->source != NULL ? o->source : ".", path, sizeof(path), err);
    if (r == 0)
        mount_path(path, o->read_only, true, m);
    return r;
}

/* A cache that is seeded with from= stores only the differences from that image. */
static int add_cache(struct stage_work *w, const struct run_mount *o, Swarm__V1__Mount *m,
                     struct sw_err *err)
{
    const struct origin *from = o->from != NULL ? origin_of(w, o->from) : NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *space = build_arg(w->b, "BUILDKIT_CACHE_MOUNT_NS");
    const char *own = o->id != NULL ? o->id : m->target;
    SW_CLEANUP(sw_free_ptr)
    char *id = space != NULL && *space != '\0' ? sw_asprintf("%s/%s", space, own) : sw_strdup(own);
    int r = cache_take(w, id, sharing_of(o), &path);

    if (r == 0)
        r = make_cache(path, o, err);
    if (r != 0)
        return r;
    if (from != NULL && from->image[0] != '\0') {
        SW_CLEANUP(sw_free_ptr) char *upper = sw_asprintf("%s/%.32s", path, from->image + 7);

        mount_image(o, from->image, upper, m);
        return 0;
    }
    if (from != NULL && from->folder != NULL)
        return sw_err_set(
            err, SW_E_UNSUPPORTED,
            "RUN --mount=type=cache,from=%s is not supported by swarmd: a client directory "
            "cannot seed a cache",
            o->from);
    mount_path(path, o->read_only, false, m);
    return 0;
}

static int keep_secret(struct stage_work *w, const struct run_mount *o, const char *target,
                       const struct question *q, struct sw_err *err)
{
    const struct container_file f = { .target = target,
                                      .data = q->answer,
                                      .len = q->len,
                                      .uid = o->uid,
                                      .gid = o->gid,
                                      .mode = o->mode };

    return run_files_add(&w->files, &f, err);
}

static int add_secret(struct mounting *a, const struct run_mount *o, const char *target,
                      struct sw_err *err)
{
    const char *id = o->source != NULL
                         ? o->source
                         : (o->id != NULL ? o->id : sw_path_base(target != NULL ? target : ""));
    SW_CLEANUP(sw_free_ptr)
    char *path =
        target != NULL ? sw_strdup(target) : sw_asprintf("/run/secrets/%s", sw_path_base(id));
    const struct question *q = NULL;
    int r = build_need(a->w->b, BUILD_ASK_SECRET, id, NULL, &q, err);

    if (r != 0)
        return r;
    if (q->answer == NULL)
        return o->required ? sw_err_set(err, SW_E_NOT_FOUND, "secret %s: not found", id) : 0;
    if (o->env != NULL)
        r = keep_secret(a->w, o, o->env, q, err);
    if (r == 0 && (o->env == NULL || target != NULL)) {
        sw_strs_add(&a->w->stubs, path);
        r = keep_secret(a->w, o, path, q, err);
    }
    return r;
}

/* Mounts the agent's socket, with an owner and mode that let the command's user open it. */
static int add_agent(struct mounting *a, const struct run_mount *o, const char *target,
                     struct sw_err *err)
{
    const char *id = o->id != NULL ? o->id : (o->source != NULL ? o->source : "default");
    SW_CLEANUP(sw_free_ptr)
    char *path = target != NULL ? sw_strdup(target) : sw_asprintf(AGENT_SOCKET "%u", a->agents);
    Swarm__V1__Mount *m = NULL;
    const struct question *q = NULL;
    int r = build_need(a->w->b, BUILD_ASK_SSH, id, NULL, &q, err);

    if (r != 0)
        return r;
    if (q->answer == NULL)
        return o->required ? sw_err_set(err, SW_E_NOT_FOUND,
                                        "no SSH key \"%s\" forwarded from the client", id)
                           : 0;
    if (chown(q->answer, o->uid, o->gid) < 0 || chmod(q->answer, o->mode) < 0)
        return sw_err_errno(err, errno, "RUN --mount=type=ssh");
    m = pb_new(&swarm__v1__mount__descriptor);
    pb_add(&a->c->n_mounts, &a->c->mounts, m);
    sw_strs_add(&a->w->stubs, path);
    m->type = SWARM__V1__MOUNT__TYPE__BIND;
    pb_set_string(&m->source, q->answer);
    pb_set_string(&m->target, path);
    if (a->agents++ == 0)
        pb_add(&a->c->n_env, &a->c->env, sw_asprintf("SSH_AUTH_SOCK=%s", path));
    return 0;
}

static int add_folder(struct mounting *a, const struct run_mount *o, const char *target,
                      struct sw_err *err)
{
    Swarm__V1__Mount *m = pb_new(&swarm__v1__mount__descriptor);

    pb_add(&a->c->n_mounts, &a->c->mounts, m);
    pb_set_string(&m->target, target);
    if (!run_mounts_keep_stubs(a->w->b))
        sw_strs_add(&a->w->stubs, target);
    if (o->type == RUN_MOUNT_BIND)
        return add_bind(a->w, o, m, err);
    if (o->type == RUN_MOUNT_CACHE)
        return add_cache(a->w, o, m, err);
    m->type = SWARM__V1__MOUNT__TYPE__TMPFS;
    m->tmpfs_size = o->size_bytes;
    return 0;
}

static int add_one(struct mounting *a, const struct run_mount *o, struct sw_err *err)
{
    const char *to = o->target != NULL || o->type >= RUN_MOUNT_SECRET ? o->target : "";
    SW_CLEANUP(sw_free_ptr)
    char *target = to == NULL || *to == '/' ? sw_strdup(to)
                                            : sw_asprintf("%s/%s", stage_config(a->w, "WorkingDir"),
                                                          strcmp(to, ".") == 0 ? "" : to);

    if (o->type == RUN_MOUNT_SECRET)
        return add_secret(a, o, target, err);
    if (o->type == RUN_MOUNT_SSH)
        return add_agent(a, o, target, err);
    return add_folder(a, o, target, err);
}

/* ---- removing mount points from the layer ---------------------------------------------------- */

bool run_mounts_keep_stubs(const struct build *b)
{
    return b->o.classic && b->age != DOCKERFILE_TODAY;
}

static bool exists_in_base(const struct image_config *base, const char *path)
{
    for (size_t i = 0; i < base->n_lower; i++) {
        SW_CLEANUP(sw_free_ptr) char *full = sw_asprintf("%s%s", base->lower[i], path);
        struct stat st;

        if (lstat(full, &st) == 0)
            return true;
    }
    return false;
}

/* Removes the empty mount point @path and the parent directories created for it, unless they exist
 * in @base. @path is modified. */
static void remove_stub(int upper, const struct image_config *base, char *path)
{
    for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
        path[n - 1] = '\0';
    while (path[0] == '/' && !exists_in_base(base, path)) {
        char *slash = strrchr(path, '/');
        struct stat st;
        int dir;
        int r;

        *slash = '\0';
        dir = inroot_open(upper, *path != '\0' ? path : ".", O_PATH | O_DIRECTORY, 0);
        if (dir < 0)
            return;
        r = fstatat(dir, slash + 1, &st, AT_SYMLINK_NOFOLLOW);
        if (r == 0 && (S_ISDIR(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size == 0)))
            r = unlinkat(dir, slash + 1, S_ISDIR(st.st_mode) ? AT_REMOVEDIR : 0);
        (void)close(dir);
        if (r < 0 || *path == '\0')
            return;
    }
}

void run_mounts_tidy(const struct stage_work *w, const char *upper)
{
    struct image_config *base = NULL;
    struct sw_err ignored;
    int fd = w->stubs.n > 0 ? open(upper, O_PATH | O_DIRECTORY | O_CLOEXEC) : -1;

    if (fd >= 0 && image_resolve(w->b->all->o.images, w->base, &base, &ignored) == 0) {
        for (size_t i = 0; i < w->stubs.n; i++)
            remove_stub(fd, base, w->stubs.v[i]);
        image_config_free(base);
    }
    if (fd >= 0)
        (void)close(fd);
}

/* ---- all mounts of a step -------------------------------------------------------------------- */

int run_mounts_sources(const struct stage_work *w, const char *from, struct sw_strs *out,
                       struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < w->in.flags.n; i++) {
        struct run_mount o = { 0 };

        if (strncmp(w->in.flags.v[i], "--mount=", 8) != 0)
            continue;
        r = run_mount_parse(w->in.flags.v[i], &o, err);
        if (r == 0 && o.type == RUN_MOUNT_BIND && strcmp(o.from != NULL ? o.from : "", from) == 0)
            sw_strs_add(out, o.source != NULL ? o.source : ".");
        run_mount_fini(&o);
    }
    return r;
}

int run_mounts(struct stage_work *w, Swarm__V1__ContainerSpec *c, struct sw_err *err)
{
    struct mounting a = { .w = w, .c = c };
    int r = 0;

    run_files_fini(&w->files);
    sw_strs_fini(&w->stubs);
    for (size_t i = 0; r == 0 && i < w->in.flags.n; i++) {
        struct run_mount o = { 0 };

        if (strncmp(w->in.flags.v[i], "--mount=", 8) != 0)
            continue;
        r = run_mount_parse(w->in.flags.v[i], &o, err);
        if (r == 0)
            r = add_one(&a, &o, err);
        run_mount_fini(&o);
    }
    return r;
}
