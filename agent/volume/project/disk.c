/* SPDX-License-Identifier: Apache-2.0
 * disk.c - access to a file that a task may replace at any time. Its path is resolved once, without following
 * links, and its type is checked before it is opened for reading. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "agent/sandbox/core/inroot.h"
#include "agent/volume/project/priv.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"

#define FD_PATH "/proc/thread-self/fd/%d"

int project_open_dir(int dir, const char *path)
{
    return inroot_open_plain(dir, path, O_RDONLY | O_DIRECTORY, false);
}

int project_make_dir(int dir, const char *name)
{
    return mkdirat(dir, name, 0700) < 0 && errno != EEXIST ? -errno : project_open_dir(dir, name);
}

int project_file_open(struct project_file *f, int dir, const char *path)
{
    *f = (struct project_file){ .fd = inroot_open_plain(dir, path, O_PATH | O_NOFOLLOW, false) };
    if (f->fd < 0)
        return f->fd == -ENOENT || f->fd == -ENOTDIR || f->fd == -ELOOP ? 0 : f->fd;
    return fstat(f->fd, &f->st) < 0 ? -errno : 0;
}

void project_file_close(struct project_file *f)
{
    sw_close_ptr(&f->fd);
}

int project_file_read(const struct project_file *f, size_t max_bytes, struct sw_buf *out)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(FD_PATH, f->fd);
    /* O_NONBLOCK keeps a task's lease on the file from delaying this. */
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    return fd < 0 ? -errno : sw_fd_read(fd, max_bytes, out);
}

int project_file_chmod(const struct project_file *f, mode_t mode)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(FD_PATH, f->fd);

    return !S_ISLNK(f->st.st_mode) && chmod(path, mode & (ACCESSPERMS | S_ISVTX)) < 0 ? -errno : 0;
}

int project_file_link(const struct project_file *f, int dir, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf(FD_PATH, f->fd);

    return linkat(AT_FDCWD, path, dir, name, AT_SYMLINK_FOLLOW) < 0 ? -errno : 0;
}

static bool has_digest(const void *data, size_t len, const Swarm__V1__ProjectEntry *e)
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256(data, len, digest);
    return e->sha256.len == sizeof(digest) && memcmp(digest, e->sha256.data, sizeof(digest)) == 0;
}

bool project_file_read_same(const struct project_file *f, const Swarm__V1__ProjectEntry *e,
                            struct sw_buf *out)
{
    return S_ISREG(f->st.st_mode) && (uint64_t)f->st.st_size == e->size &&
           project_file_read(f, (size_t)e->size, out) == 0 &&
           has_digest(sw_buf_str(out), out->len, e);
}

bool project_file_matches(const struct project_file *f, const Swarm__V1__ProjectEntry *e)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;

    if ((f->st.st_mode & S_IFMT) != (e->mode & S_IFMT))
        return false;
    if (S_ISLNK(e->mode)) {
        char target[PATH_MAX];
        const ssize_t n = readlinkat(f->fd, "", target, sizeof(target));

        return n >= 0 && has_digest(target, (size_t)n, e);
    }
    return !S_ISREG(e->mode) || project_file_read_same(f, e, &content);
}

char *project_previous_name(const uint8_t *sha256, size_t len)
{
    return sw_asprintf("%" PRIx64, sw_hash_bytes(sha256, len));
}

bool project_previous_is_written(int dir, const char *name)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *found = NULL;
    uint8_t digest[SW_SHA256_BYTES];
    PROJECT_FILE(f);

    if (project_file_open(&f, dir, name) < 0 || !S_ISREG(f.st.st_mode) ||
        project_file_read(&f, SW_PROJECT_BYTES_MAX, &content) < 0)
        return true;
    sw_sha256(sw_buf_str(&content), content.len, digest);
    found = project_previous_name(digest, sizeof(digest));
    return strcmp(found, name) != 0;
}
