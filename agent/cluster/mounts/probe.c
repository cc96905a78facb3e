/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/probe.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/project/project.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/rules/service/bytecode.h"
#include "common/rules/service/container_path.h"

#define REMOTE_MAX       32
#define REMOTE_BYTES_MAX 200           /* the leader cuts the path of a folder there */
#define DEPTH_MAX        32            /* each level needs a descriptor */
#define STAGING          ".swarm-fill" /* see agent/sandbox/core/mounts_copy.c */

/* ---- network file systems -------------------------------------------------------------------- */

static bool is_remote_type(const char *type)
{
    static const char *const types[] = {
        "9p",      "afs",   "beegfs", "blobfuse", "blobfuse2", "ceph",   "ceph-fuse", "cifs",
        "gcsfuse", "gfs2",  "gpfs",   "juicefs",  "glusterfs", "lustre", "mfs",       "nfs",
        "nfs4",    "ocfs2", "pvfs2",  "rclone",   "seaweedfs", "s3fs",   "smb3",      "sshfs",
    };

    if (strncmp(type, "fuse.", strlen("fuse.")) == 0)
        type += strlen("fuse.");
    for (size_t i = 0; i < SW_ARRAY_LEN(types); i++) {
        if (strcmp(type, types[i]) == 0)
            return true;
    }
    return false;
}

/* Return: false at the end of @mountinfo. It has blanks in a mount point as octal escapes. */
static bool next_mount(FILE *mountinfo, char point[PATH_MAX], bool *remote)
{
    char *line = NULL;
    size_t size = 0;
    size_t n = 0;

    while (n == 0 && getline(&line, &size, mountinfo) > 0) {
        const char *rest = strstr(line, " - ");
        char type[32];
        int at = 0;

        if (sscanf(line, "%*s %*s %*s %*s %n", &at) != 0 || at == 0 || rest == NULL ||
            sscanf(rest, " - %31s", type) != 1)
            continue;
        for (const char *c = line + at; *c != ' ' && *c != '\0' && n < PATH_MAX - 1; c++) {
            point[n++] = *c;
            if (*c == '\\' && strspn(c + 1, "01234567") >= 3) {
                point[n - 1] = (char)((c[1] - '0') << 6 | (c[2] - '0') << 3 | (c[3] - '0'));
                c += 3;
            }
        }
        point[n] = '\0';
        *remote = is_remote_type(type);
    }
    free(line);
    return n > 0;
}

bool mount_is_remote(FILE *mountinfo, const char *path)
{
    char point[PATH_MAX];
    size_t longest = 1;
    bool result = false;
    bool remote;

    while (next_mount(mountinfo, point, &remote)) {
        /* Of equal ones, the later is mounted on top. */
        if (strlen(point) >= longest && sw_container_path_contains(point, path)) {
            longest = strlen(point);
            result = remote;
        }
    }
    return result;
}

void mount_list_remote(FILE *mountinfo, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs local = { 0 };
    char point[PATH_MAX];
    bool remote;

    while (next_mount(mountinfo, point, &remote)) {
        if (remote && sw_strs_has(&local, point)) /* as with autofs */
            sw_strs_remove(&local, sw_strs_index(&local, point));
        if (!remote)
            sw_strs_add(&local, point);
        else if (out->n < REMOTE_MAX && strlen(point) < REMOTE_BYTES_MAX && sw_text_is_utf8(point))
            sw_strs_insert(out, point);
    }
    for (size_t i = out->n; i-- > 0;) {
        size_t k = 0;

        while (k < local.n && !sw_container_path_contains(out->v[i], local.v[k]))
            k++;
        if (k < local.n)
            sw_strs_remove(out, i);
    }
}

static bool is_remote(const char *path)
{
    FILE *mountinfo = fopen("/proc/self/mountinfo", "re");
    bool remote;

    if (mountinfo == NULL)
        return false;
    remote = mount_is_remote(mountinfo, path);
    (void)fclose(mountinfo);
    return remote;
}

/* ---- directories ----------------------------------------------------------------------------- */

typedef Swarm__V1__MountContent entry_fn(struct mount_probe *p, int dir, const struct dirent *e,
                                         unsigned depth);

static bool is_ignored(const struct dirent *e, unsigned depth)
{
    const char *name = e->d_name;

    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
           (e->d_type != DT_REG && strcmp(name, SW_BYTECODE_DIRECTORY) == 0) ||
           (depth == 0 && (strcmp(name, "lost+found") == 0 || strcmp(name, STAGING) == 0));
}

static Swarm__V1__MountContent content_after_error(void)
{
    return errno == ENOENT ? MOUNT_CONTENT(EMPTY) : MOUNT_CONTENT(UNKNOWN);
}

/* @fd: owned; the result of open(2). */
static Swarm__V1__MountContent search(struct mount_probe *p, int fd, unsigned depth,
                                      entry_fn *examine)
{
    Swarm__V1__MountContent result = MOUNT_CONTENT(EMPTY);
    DIR *d;

    if (fd < 0)
        return content_after_error();
    d = fdopendir(fd);
    if (d == NULL) {
        (void)close(fd);
        return MOUNT_CONTENT(UNKNOWN);
    }
    while (result != MOUNT_CONTENT(HAS_DATA)) {
        Swarm__V1__MountContent found;
        const struct dirent *e;

        errno = 0;
        e = readdir(d);
        if (e == NULL && errno == 0)
            break;
        if (e != NULL && is_ignored(e, depth))
            continue;
        if (e == NULL || p->entries == p->max_entries) {
            result = MOUNT_CONTENT(UNKNOWN);
            break;
        }
        p->entries++;
        found = examine(p, fd, e, depth);
        if (found != MOUNT_CONTENT(EMPTY))
            result = found;
    }
    (void)closedir(d);
    return result;
}

static Swarm__V1__MountContent examine_any(struct mount_probe *p, int dir, const struct dirent *e,
                                           unsigned depth)
{
    (void)p;
    (void)dir;
    (void)depth;
    return e->d_type == DT_SOCK || e->d_type == DT_FIFO ? MOUNT_CONTENT(EMPTY)
                                                        : MOUNT_CONTENT(HAS_DATA);
}

static void mount_probe_directory(struct mount_probe *p)
{
    p->content = search(p, open(p->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), 0, examine_any);
}

void mount_probe_named(struct mount_probe *p)
{
    mount_probe_directory(p);
    /* Even the records are missing: a restore has discarded the files, or their disk is not mounted. */
    if (p->of_project && p->content == MOUNT_CONTENT(EMPTY))
        p->content = MOUNT_CONTENT(UNKNOWN);
    /* In this order, because the first update may begin at any time. It creates the records first. */
    if (p->content == MOUNT_CONTENT(HAS_DATA) && project_has_records(p->path))
        p->content = project_compare(p->path, &p->entries, &p->has_logs);
}

/* ---- paths of the host ----------------------------------------------------------------------- */

/* The directories above a mount point are created with it. */
static bool is_for_mount_point(const struct mount_probe *p, const char *path)
{
    for (size_t i = 0; i < p->mount_points.n; i++) {
        if (sw_container_path_contains(path, p->mount_points.v[i]))
            return true;
    }
    return false;
}

/* A sum does not depend on the order of the entries. No program can set the ctime. Inode numbers are left out,
 * because some file systems choose new ones at each mount. */
static void add_to_checksum(struct mount_probe *p, const char *path, const struct stat *st)
{
    const int64_t values[] = { st->st_mode,         st->st_size,        st->st_mtim.tv_sec,
                               st->st_mtim.tv_nsec, st->st_ctim.tv_sec, st->st_ctim.tv_nsec };
    uint64_t hash = sw_hash_bytes(path, strlen(path));

    if ((S_ISDIR(st->st_mode) || st->st_size == 0) && is_for_mount_point(p, path))
        return;
    for (size_t i = 0; !S_ISDIR(st->st_mode) && i < SW_ARRAY_LEN(values); i++)
        hash = sw_hash_u64(hash ^ (uint64_t)values[i]);
    p->checksum += hash;
}

/* @fd: owned; the result of open(2) for the directory @dir, which is at @path in the container.
 * Return: false if the checksum is incomplete. */
static bool add_directory(struct mount_probe *p, int fd, const struct stat *dir, const char *path,
                          unsigned depth)
{
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    bool complete = d != NULL;
    bool empty = true;

    while (complete) {
        SW_CLEANUP(sw_free_ptr) char *child = NULL;
        const struct dirent *e;
        struct stat st;

        errno = 0;
        e = readdir(d);
        if (e == NULL) {
            complete = errno == 0;
            break;
        }
        if (is_ignored(e, depth))
            continue;
        complete = p->entries++ < p->max_entries &&
                   fstatat(fd, e->d_name, &st, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT) == 0;
        if (!complete || S_ISSOCK(st.st_mode) || S_ISFIFO(st.st_mode))
            continue;
        empty = false;
        child = sw_asprintf("%s/%s", path, e->d_name);
        if (!S_ISDIR(st.st_mode))
            add_to_checksum(p, child, &st);
        else
            complete =
                depth < DEPTH_MAX && st.st_dev == dir->st_dev &&
                add_directory(
                    p, openat(fd, e->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), &st,
                    child, depth + 1);
    }
    if (empty && depth > 0)
        add_to_checksum(p, path, dir);
    if (d != NULL)
        (void)closedir(d);
    else if (fd >= 0)
        (void)close(fd);
    return complete;
}

static bool compute_checksum(struct mount_probe *p, const struct stat *st)
{
    p->entries = 0;
    if (S_ISDIR(st->st_mode))
        return add_directory(p, open(p->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), st, p->target,
                             0);
    add_to_checksum(p, p->target, st);
    return S_ISREG(st->st_mode);
}

void mount_probe_host_path(struct mount_probe *p)
{
    char real[PATH_MAX];
    struct stat st = { 0 };

    p->content = MOUNT_CONTENT(UNKNOWN);
    p->remote = is_remote(p->path);
    if (p->remote)
        return;
    if (stat(p->path, &st) < 0)
        p->content = content_after_error();
    else if (S_ISDIR(st.st_mode))
        mount_probe_directory(p);
    else if (S_ISREG(st.st_mode))
        p->content = st.st_size > 0 ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
    else
        p->content = MOUNT_CONTENT(SPECIAL);
    p->is_file = S_ISREG(st.st_mode);
    /* The path may contain a symbolic link, or have been mounted by autofs just now. */
    p->remote = realpath(p->path, real) != NULL && is_remote(real);
    p->has_checksum = p->target != NULL && !p->remote && compute_checksum(p, &st);
}

/* ---- slot volumes ---------------------------------------------------------------------------- */

static int64_t ns_of(struct statx_timestamp t)
{
    const int64_t limit = INT64_MAX / SW_NS_PER_S - 1; /* a task can set any time */

    return SW_MAX(SW_MIN(t.tv_sec, limit), -limit) * SW_NS_PER_S + t.tv_nsec;
}

/* A copy from the image keeps its mtime, which is before the creation of the volume, or after its own ctime
 * if the builder's clock was ahead. The ctime alone is no evidence, because entrypoints run chown.
 * Programs such as tar set an old mtime too, but create the file after the start. An empty file from before
 * the start may be a mount point. */
static bool was_written(const struct mount_probe *p, const struct statx *x)
{
    const int64_t modified_ns = ns_of(x->stx_mtime);

    if (!S_ISREG(x->stx_mode) && !S_ISLNK(x->stx_mode))
        return false;
    if (p->started_ns != 0 && (x->stx_mask & STATX_BTIME) != 0 &&
        ns_of(x->stx_btime) > p->started_ns)
        return true;
    return S_ISREG(x->stx_mode) && x->stx_size > 0 && modified_ns >= p->created_ns &&
           modified_ns <= ns_of(x->stx_ctime);
}

static Swarm__V1__MountContent examine_written(struct mount_probe *p, int dir,
                                               const struct dirent *e, unsigned depth)
{
    struct statx x;

    if (statx(dir, e->d_name, AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT,
              STATX_BASIC_STATS | STATX_BTIME, &x) < 0)
        return content_after_error();
    if (!S_ISDIR(x.stx_mode))
        return was_written(p, &x) ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
    if (depth == DEPTH_MAX)
        return MOUNT_CONTENT(UNKNOWN);
    return search(p, openat(dir, e->d_name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC),
                  depth + 1, examine_written);
}

void mount_probe_slot(struct mount_probe *p)
{
    p->content = search(p, open(p->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), 0, examine_written);
}
