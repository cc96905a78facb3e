/* SPDX-License-Identifier: Apache-2.0
 * Source: "Overlay Filesystem" in the documentation of Linux, on whiteouts and opaque directories. */
#include "agent/cluster/worker/image_files.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "agent/sandbox/core/copy_tree.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/crypto/secret.h"

/* A task waits for the result. */
#define ENTRIES_MAX 10000
#define BYTES_MAX   ((int64_t)64 << 20)
#define DEPTH_MAX   32

static constexpr unsigned ENTRIES_SEARCHED = 256;
static constexpr int FOUND = 1;

struct walk {
    struct sw_strs paths;
    struct sw_map hidden; /* the keys are those of @paths: a higher layer has replaced them */
    bool ends_at_file;    /* with FOUND, and nothing is added to @sum */
    unsigned entries;
    int64_t bytes;
    uint64_t sum;
};

struct directory {
    struct walk *walk;
    const char *path;
    unsigned depth;
};

static void hide(struct walk *w, const char *path)
{
    sw_strs_add(&w->paths, path);
    sw_strmap_set(&w->hidden, w->paths.v[w->paths.n - 1], w);
}

static int add_file(struct walk *w, int dir, const char *name, const char *path, bool is_link)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_sha256 hash;
    char buf[4 * PATH_MAX];
    uint64_t value = 0;
    ssize_t n;

    sw_sha256_init(&hash);
    sw_sha256_add(&hash, path, strlen(path) + 1);
    if (!is_link)
        fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    do {
        n = is_link ? readlinkat(dir, name, buf, sizeof(buf)) : read(fd, buf, sizeof(buf));
        if (n < 0)
            return -errno;
        sw_sha256_add(&hash, buf, (size_t)n);
    } while (n > 0 && !is_link);
    sw_sha256_final(&hash, digest);
    for (size_t i = 0; i < sizeof(value); i++)
        value = value << 8 | digest[i];
    w->sum += value;
    return 0;
}

static int add_directory(struct walk *w, int fd, const char *path, unsigned depth);

static int add_entry(void *arg, int dir, const char *name)
{
    const struct directory *d = arg;
    struct walk *w = d->walk;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", d->path, name);
    struct stat st;

    if (sw_strmap_get(&w->hidden, path) != NULL)
        return 0;
    if (fstatat(dir, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return -errno;
    if (w->ends_at_file && S_ISREG(st.st_mode) && st.st_size > 0)
        return FOUND;
    w->bytes += S_ISREG(st.st_mode) ? st.st_size : 0;
    if (++w->entries > (w->ends_at_file ? ENTRIES_SEARCHED : ENTRIES_MAX) || w->bytes > BYTES_MAX ||
        d->depth == DEPTH_MAX)
        return -E2BIG;
    if (S_ISDIR(st.st_mode)) {
        SW_CLEANUP(sw_close_ptr)
        int fd = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);

        return fd < 0 ? -errno : add_directory(w, fd, path, d->depth + 1);
    }
    hide(w, path);
    return !w->ends_at_file && (S_ISREG(st.st_mode) || S_ISLNK(st.st_mode))
               ? add_file(w, dir, name, path, S_ISLNK(st.st_mode))
               : 0;
}

static int add_directory(struct walk *w, int fd, const char *path, unsigned depth)
{
    const int r = copy_tree_each(fd, add_entry, &(struct directory){ w, path, depth });
    char opaque = '\0';

    if (fgetxattr(fd, "trusted.overlay.opaque", &opaque, 1) < 0)
        (void)fgetxattr(fd, "user.overlay.opaque", &opaque, 1);
    if (opaque == 'y')
        hide(w, path);
    return r;
}

/* Return: 0; FOUND; -errno. */
static int add_layers(struct walk *w, const struct sw_strs *layers, const char *path)
{
    int r = 0;

    for (size_t i = layers->n; r == 0 && i-- > 0 && sw_strmap_get(&w->hidden, "") == NULL;) {
        SW_CLEANUP(sw_close_ptr) int root = open(layers->v[i], O_PATH | O_DIRECTORY | O_CLOEXEC);
        SW_CLEANUP(sw_close_ptr)
        int dir = root >= 0 ? inroot_open(root, path, O_RDONLY | O_DIRECTORY, 0) : -1;

        if (root < 0)
            r = -errno;
        else if (dir >= 0)
            r = add_directory(w, dir, "", 0);
    }
    sw_map_fini(&w->hidden);
    sw_strs_fini(&w->paths);
    return r;
}

bool image_files_checksum(const struct sw_strs *layers, const char *path, uint64_t *out)
{
    struct walk w = { 0 };

    if (add_layers(&w, layers, path) != 0)
        return false;
    *out = w.sum;
    return true;
}

bool image_files_exist(const struct sw_strs *layers, const char *path)
{
    return add_layers(&(struct walk){ .ends_at_file = true }, layers, path) == FOUND;
}
