/* SPDX-License-Identifier: Apache-2.0
 * root.c - access to the root file system of a running or stopped container, for cp, export and
 * diff. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/container/changes.h"
#include "agent/container/ctr_priv.h"
#include "agent/container/spec/spec.h"
#include "agent/sandbox/core/inroot.h"
#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/user.h"
#include "agent/sandbox/isolation.h"
#include "agent/sandbox/root_writable.h"
#include "agent/volume/volume.h"
#include "common/base/alloc.h"
#include "common/io/file.h"
#include "common/io/work.h"
#include "common/rules/service/container_path.h"
#include "proto/pb.h"

struct built { /* the sandbox's specification, rebuilt from the configuration and the image */
    char *bundle, *volumes;
    /* a copy, because the container may be removed in the meantime */
    Swarm__V1__ContainerConfig *ctr;
    struct image_config *image;
    struct spec *spec;
};

static void built_fini(struct built *m)
{
    spec_free(m->spec);
    image_config_free(m->image);
    pb_free(m->ctr);
    sw_free(m->bundle);
    sw_free(m->volumes);
}

/* Reading the files of a stopped task must not create an empty copy of a volume that has been moved
 * or removed, so such a volume becomes a bind mount whose source cannot be opened. */
static void drop_missing_volumes(struct volumes *volumes, Swarm__V1__ContainerSpec *c)
{
    Swarm__V1__VolumeClaim claim = SWARM__V1__VOLUME_CLAIM__INIT;
    struct sw_err ignored;

    claim.must_exist = true;
    for (size_t i = 0; i < c->n_mounts; i++) {
        Swarm__V1__Mount *m = c->mounts[i];

        claim.name = m->source;
        if (m->type == SWARM__V1__MOUNT__TYPE__VOLUME && m->source[0] != '\0' &&
            volume_check_claim(volumes, &claim, false, &ignored) < 0) {
            c->mounts[i] = pb_new(&swarm__v1__mount__descriptor);
            pb_set_string(&c->mounts[i]->source, "/dev/null/missing");
            pb_set_string(&c->mounts[i]->target, m->target);
            pb_free(m);
        }
    }
}

static bool is_stopped(const struct ctr *ctr)
{
    return ctr->container == NULL || container_pid(ctr->container) == 0;
}

static int build(const struct ctr *ctr, const struct servers *servers, struct built *m,
                 struct sw_err *err)
{
    struct spec_input in = { .node_hostname = ctr->table->hostname,
                             .container_id = ctr->id,
                             .volumes = ctr->table->o.volumes,
                             .images = ctr->table->o.images,
                             .servers = servers };
    const char *image = ctr->record->image;
    int r;

    *m = (struct built){ .bundle = ctr_bundle(ctr),
                         .volumes = sw_asprintf("%s/volumes", ctr->table->data_dir),
                         .ctr = pb_clone(ctr_spec(ctr)) };
    if (m->ctr->owner[0] != '\0' && is_stopped(ctr) && ctr->table->o.volumes != NULL)
        drop_missing_volumes(ctr->table->o.volumes, m->ctr->container);
    in.ctr = m->ctr;
    r = image_resolve(ctr->table->o.images,
                      image != NULL && *image != '\0' ? image : in.ctr->container->image, &m->image,
                      err);
    in.image = m->image;
    in.bundle = m->bundle;
    in.volumes_dir = m->volumes;
    return r == 0 ? spec_build(&m->spec, &in, err) : r;
}

/* ---- the root directory ---------------------------------------------------------------------- */

struct ctr_files {
    struct built built;
    char *path; /* for is_reached() */
    int root;   /* of a running container, or -1 */
    struct container_isolation isolation;
    bool writes_allowed;
    bool started;        /* @root is that of a sandbox whose command has been started */
    bool is_provisional; /* the start creates another sandbox, with other tmpfs mounts */
};

/* The device of a task that has ended may be in use on another node. */
static bool may_mount_devices(const struct ctr *ctr)
{
    return is_stopped(ctr) && ctr_spec(ctr)->owner[0] == '\0';
}

/* True if a copy of @path, which may be NULL, can include files below @target. Other volumes are
 * not mounted, since their file server may be down. */
static bool is_reached(const char *target, const char *path)
{
    return path != NULL &&
           (sw_container_path_contains(target, path) || sw_container_path_contains(path, target));
}

int ctr_files_find_servers(struct servers **out, const struct ctr *ctr, const char *path,
                           void (*done)(void *arg, const struct sw_err *err), void *arg,
                           struct sw_err *err)
{
    const Swarm__V1__ContainerSpec *all = ctr_spec(ctr)->container;
    SW_CLEANUP(sw_free_ptr)
    Swarm__V1__Mount **mounts = sw_calloc(all->n_mounts + 1, sizeof(Swarm__V1__Mount *));
    Swarm__V1__ContainerSpec reached = { .mounts = mounts };

    for (size_t i = 0; may_mount_devices(ctr) && i < all->n_mounts; i++) {
        if (is_reached(all->mounts[i]->target, path))
            mounts[reached.n_mounts++] = all->mounts[i];
    }
    return volume_servers_find(out, ctr->table->o.loop, &reached, done, arg, err);
}

void ctr_files_free(struct ctr_files *f)
{
    if (f == NULL)
        return;
    container_root_close(&f->root, 1);
    built_fini(&f->built);
    sw_free(f->path);
    sw_free(f);
}

int ctr_files_new(struct ctr_files **out, const struct ctr *ctr, const char *path,
                  const struct servers *servers, struct sw_err *err)
{
    struct ctr_files *f = sw_calloc(1, sizeof(*f));
    bool stopped = is_stopped(ctr);
    int r;

    f->root = -1;
    f->started = !stopped && ctr->stage != CTR_PREPARED;
    f->is_provisional = ctr_spec(ctr)->owner[0] == '\0' && ctr_depends_on_others(ctr_spec(ctr));
    f->path = path != NULL && may_mount_devices(ctr) ? sw_strdup(path) : NULL;
    r = build(ctr, servers, &f->built, err);
    if (r == 0 && stopped) /* it may never have been started */
        r = sw_dir_make(f->built.bundle, 0700, err);
    if (r == 0 && stopped)
        r = ctr_make_volumes(ctr, f->built.ctr->container, f->built.spec, NULL, err);
    if (r == 0 && stopped)
        r = container_ids(ctr->table->o.host, spec_container(f->built.spec), &f->isolation.ids,
                          err);
    if (r == 0 && !stopped)
        r = container_isolation_of(f->built.bundle, &f->isolation, err);
    if (r == 0 && !stopped)
        r = f->root = container_root_open(ctr->container, err);
    if (r < 0) {
        ctr_files_free(f);
        return r;
    }
    *out = f;
    return 0;
}

int ctr_files_allow_writes(struct ctr_files *f, const struct ctr *ctr, struct sw_err *err)
{
    int clone;

    /* A container that was created but not started already has its mounts. */
    if (!spec_container(f->built.spec)->read_only || f->started)
        return 0;
    if (f->root >= 0) {
        clone = container_root_writable(container_pid(ctr->container), err);
        if (clone < 0)
            return clone;
        container_root_close(&f->root, 1);
        f->root = clone;
    }
    f->writes_allowed = true;
    return 0;
}

static bool is_mounted(int root, const struct container_mount *m)
{
    SW_CLEANUP(sw_close_ptr) int target = inroot_open(root, m->target, O_PATH, 0);
    struct statx st;

    return target >= 0 && (statx(target, "", AT_EMPTY_PATH, 0, &st) < 0 ||
                           (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0);
}

/* Until the start, a volume is left out if its subpath is missing. Files that are copied to its target
 * would go to the container's layer, where the mount hides them later. */
static bool is_left_out(int root, const struct container_mount *m)
{
    return m->type == CONTAINER_MOUNT_BIND && m->subpath != NULL && !m->read_only &&
           !is_mounted(root, m);
}

/* Return: the innermost mount that contains @path; NULL if there is none, or no such directory. */
static const struct container_mount *mount_of(const struct container_spec *s, int root,
                                              const char *path)
{
    SW_CLEANUP(sw_close_ptr) int dir = inroot_open(root, path, O_PATH | O_DIRECTORY, 0);
    const struct container_mount *found = NULL;

    for (size_t i = 0; dir >= 0 && i < s->mounts_len; i++) {
        const struct container_mount *m = &s->mounts[i];

        if (sw_container_path_contains(m->target, path) &&
            (found == NULL || sw_container_path_contains(found->target, m->target)))
            found = m;
    }
    return found;
}

/* Return: 1 if the subpath exists now; 0 if not; -errno if it cannot be created. */
static int find_subpath(const struct container_mount *m, bool create, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int volume = open(m->source, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct sw_err ignored; /* the start reports it */
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (volume >= 0)
        fd = mounts_resolve_subpath(volume, m->subpath, &ignored);
    if (fd != SW_E_NOT_FOUND || !create)
        return fd >= 0;
    fd = inroot_mkdirs(volume, m->subpath);
    return fd >= 0 ? 1 : sw_err_errno(err, -fd, "create subpath '%s' of the volume", m->subpath);
}

/* A new mount of a tmpfs volume would be another, empty file system. */
static bool is_file_system_with_data(const struct container_mount *m)
{
    return m->type == CONTAINER_MOUNT_FS && !spec_fs_is_in_memory(m->fs_type);
}

static int mount_root(const struct ctr_files *f, int *lease, struct sw_err *err)
{
    const struct container_spec *all = spec_container(f->built.spec);
    SW_CLEANUP(sw_free_ptr)
    struct container_mount *mounts = sw_calloc(all->mounts_len + 1, sizeof(*mounts));
    struct container_spec s = *all;

    s.mounts = mounts;
    s.mounts_len = 0;
    for (size_t i = 0; i < all->mounts_len; i++) {
        const struct container_mount *m = &all->mounts[i];

        if (m->type != CONTAINER_MOUNT_FS ||
            (is_file_system_with_data(m) && is_reached(m->target, f->path)))
            mounts[s.mounts_len++] = *m;
    }
    return container_root_mount(&s, &f->isolation.ids, lease, err);
}

/* mount_root() cannot provide these for a container that has a sandbox. */
static bool has_sandbox_only_mounts(const struct container_spec *s)
{
    for (size_t i = 0; i < s->mounts_len; i++) {
        if (s->mounts[i].type == CONTAINER_MOUNT_FS || s->mounts[i].type == CONTAINER_MOUNT_IMAGE)
            return true;
    }
    return false;
}

/* Replaces @root and @lease with a new mount if they lack a subpath that exists by now. This is done
 * for any path, because a sandbox's overlay does not notice what another mount has changed. */
static int add_subpaths(const struct ctr_files *f, const char *into, int *root, int *lease,
                        struct sw_err *err)
{
    const struct container_spec *s = spec_container(f->built.spec);
    const struct container_mount *written = into != NULL ? mount_of(s, *root, into) : NULL;
    bool outdated = false;

    for (size_t i = 0; i < s->mounts_len; i++) {
        const struct container_mount *m = &s->mounts[i];
        const int r = is_left_out(*root, m) ? find_subpath(m, m == written, err) : 0;

        if (r < 0)
            return r;
        outdated |= r > 0;
    }
    if (!outdated)
        return 0;
    sw_close_ptr(root);
    sw_close_ptr(lease);
    *root = mount_root(f, lease, err);
    if (*root < 0)
        return *root;
    if (written != NULL) /* only the image may have had it; the caller reports if it is missing */
        sw_close_ptr(&(int){ inroot_mkdirs(*root, into) });
    return 0;
}

int ctr_files_open(struct ctr_files *f, const char *into, struct ctr_root *out, struct sw_err *err)
{
    const struct container_spec *s = spec_container(f->built.spec);
    const bool can_remount = f->root < 0 || (!f->started && !has_sandbox_only_mounts(s));
    SW_CLEANUP(sw_close_ptr) int lease = -1;
    SW_CLEANUP(sw_close_ptr)
    int fd = f->root >= 0 ? sw_steal_fd(&f->root) : mount_root(f, &lease, err);
    struct sw_err unknown;
    struct user u;

    if (fd < 0)
        return fd;
    if (can_remount && add_subpaths(f, into, &fd, &lease, err) < 0)
        return err->code;
    *out = (struct ctr_root){ .fd = sw_steal_fd(&fd),
                              .lease = sw_steal_fd(&lease),
                              .read_only = s->read_only && !f->writes_allowed,
                              .ids = f->isolation.ids };
    if (user_resolve(out->fd, s->user != NULL ? s->user : "", NULL, 0, &u, &unknown) == 0) {
        out->uid = u.uid;
        out->gid = u.gid;
    }
    return 0;
}

/* Return: a copy of @path in which the symbolic links of the part that exists are resolved; NULL if
 * one of them is dangling. */
static char *follow_links(int root, const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *existing = sw_strdup(path);
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char self[32], real[PATH_MAX];
    char *slash;
    ssize_t n;

    while ((fd = inroot_open(root, existing, O_PATH, 0)) < 0 &&
           (slash = strrchr(existing, '/')) != NULL) {
        fd = inroot_open(root, existing, O_PATH | O_NOFOLLOW, 0);
        if (fd >= 0)
            return NULL;
        *slash = '\0';
    }
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d", fd);
    n = fd >= 0 ? readlink(self, real, sizeof(real)) : -1;
    return n > 0 ? sw_asprintf("%.*s%s", (int)n, real, path + strlen(existing)) : sw_strdup(path);
}

bool ctr_files_lack_volume(const struct ctr_files *f, int root, const char *dir, const char *name)
{
    const struct container_spec *s = spec_container(f->built.spec);

    for (size_t i = 0; f->path != NULL && i < s->mounts_len; i++) {
        const struct container_mount *m = &s->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *real_dir = NULL;
        SW_CLEANUP(sw_free_ptr) char *target = NULL;
        SW_CLEANUP(sw_free_ptr) char *path = NULL;

        if (!is_file_system_with_data(m) || is_reached(m->target, f->path))
            continue;
        real_dir = follow_links(root, dir);
        target = follow_links(root, m->target);
        if (real_dir == NULL || target == NULL)
            return true; /* the link may name a directory that only the volume has */
        path = sw_asprintf("%s/%s", real_dir, strcmp(name, ".") != 0 ? name : "");
        if (is_reached(target, path))
            return true;
    }
    return false;
}

static bool is_in_memory(const struct container_mount *m)
{
    return m->type == CONTAINER_MOUNT_TMPFS ||
           (m->type == CONTAINER_MOUNT_FS && spec_fs_is_in_memory(m->fs_type));
}

static char *real_path(int root, const char *path)
{
    char *real = follow_links(root, path);

    return real != NULL ? real : sw_strdup(path);
}

int ctr_files_check_mounts(const struct ctr_files *f, int root, const char *dir, const char *name,
                           struct sw_buf *below, struct sw_err *err)
{
    const struct container_spec *s = spec_container(f->built.spec);
    SW_CLEANUP(sw_free_ptr) char *real_dir = real_path(root, dir);
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%s/%s", real_dir, strcmp(name, ".") != 0 ? name : "");
    const char *missed = NULL;
    size_t innermost = 0;

    for (size_t i = 0; !f->started && i < s->mounts_len; i++) {
        const struct container_mount *m = &s->mounts[i];
        SW_CLEANUP(sw_free_ptr) char *target = real_path(root, m->target);
        bool is_absent;

        if (!is_reached(target, path)) /* its file server may be down */
            continue;
        is_absent = !is_mounted(root, m) || (is_in_memory(m) && f->is_provisional);
        if (sw_container_path_contains(target, path)) {
            missed = strlen(target) < innermost ? missed : is_absent ? m->target : NULL;
            innermost = SW_MAX(innermost, strlen(target));
        } else if (is_absent && below != NULL) {
            const char *rest = target + strlen(real_dir);

            sw_buf_printf(below, "%s\n", rest + strspn(rest, "/"));
        } else if (is_absent && !is_in_memory(m)) {
            missed = m->target;
            break;
        }
    }
    if (missed == NULL)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "the mount at %s is not available while the container is not running; copy "
                      "the files while it runs",
                      missed);
}

/* ---- docker diff ----------------------------------------------------------------------------- */

struct comparison {
    struct built built;
    struct changes found;
    int result;
    struct sw_err err;
    void (*done)(void *arg, const struct changes *c, const struct sw_err *err);
    void *arg;
};

static void compare(void *arg)
{
    struct comparison *c = arg;
    const struct container_spec *s = spec_container(c->built.spec);

    c->result = changes_find(&c->found, s->lower, s->upper, &c->err);
}

static void on_compared(void *arg)
{
    struct comparison *c = arg;

    c->done(c->arg, c->result < 0 ? NULL : &c->found, c->result < 0 ? &c->err : NULL);
    changes_fini(&c->found);
    built_fini(&c->built);
    sw_free(c);
}

int ctr_changes(const struct ctr *ctr,
                void (*done)(void *arg, const struct changes *c, const struct sw_err *err),
                void *arg, struct sw_err *err)
{
    struct comparison *c = sw_calloc(1, sizeof(*c));
    int r = build(ctr, NULL, &c->built, err);

    if (r < 0) {
        built_fini(&c->built);
        sw_free(c);
        return r;
    }
    c->done = done;
    c->arg = arg;
    sw_work_queue(ctr->table->o.loop, SW_WORK_BULK, compare, on_compared, c);
    return 0;
}
