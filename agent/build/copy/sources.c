/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/copy/sources.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/path.h"
#include "common/io/file.h"

#define LINKS_MAX 40

/* ---- patterns ------------------------------------------------------------------------------- */

static bool has_wildcard(const char *s)
{
    for (size_t i = 0, n = strlen(s); i < n; i++) {
        if (s[i] == '\\')
            i++;
        else if (strchr("*?[", s[i]) != NULL)
            return true;
    }
    return false;
}

static char *join(const char *path, const char *name)
{
    return sw_asprintf("%s%s%s", path, *path != '\0' ? "/" : "", name);
}

/* @path is the part that has been matched, @rest the remaining pattern. */
static int search(int root, const char *path, const char *rest, struct sw_strs *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    SW_CLEANUP(sw_free_ptr) char *pattern = NULL;
    size_t n;
    int fd, r;

    rest += strspn(rest, "/");
    n = strcspn(rest, "/");
    if (n == 0) {
        sw_strs_add(out, path);
        return 0;
    }
    pattern = sw_strndup(rest, n);
    fd = inroot_open(root, *path != '\0' ? path : ".", O_RDONLY | O_DIRECTORY, 0);
    if (fd < 0)
        return fd == -ENOENT || fd == -ENOTDIR || fd == -ELOOP ? 0 : fd;
    r = sw_dir_names(fd, &names);
    (void)close(fd);
    for (size_t i = 0; r == 0 && i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *inner = join(path, names.v[i]);

        if (fnmatch(pattern, names.v[i], 0) == 0)
            r = search(root, inner, rest + n, out);
    }
    return r;
}

int sources_find(int root, const char *word, struct sw_strs *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *clean = sw_path_join("/", word); /* a ".." at the root is ignored */
    const char *path = clean + 1;
    int fd;
    int r;

    if (has_wildcard(path)) {
        r = search(root, "", path, out);
        return r < 0 ? sw_err_errno(err, -r, "look for %.200s", word) : 0;
    }
    fd = inroot_open(root, *path != '\0' ? path : ".", O_PATH, 0);
    if (fd < 0)
        return fd == -ENOENT || fd == -ENOTDIR
                   ? sw_err_set(err, SW_E_NOT_FOUND, "stat %.300s: file does not exist", path)
                   : sw_err_errno(err, -fd, "open %.200s", word);
    (void)close(fd);
    sw_strs_add(out, path);
    return 0;
}

/* ---- opening one source ---------------------------------------------------------------------- */

/* Replaces @path with the target of its final symbolic link. ".." is left for the kernel to
 * resolve, since the preceding component may be a link too.
 * Return: 0; 1 if it is not a link; -errno. */
static int follow(int root, char **path)
{
    char target[PATH_MAX];
    int fd = inroot_open(root, *path, O_PATH | O_NOFOLLOW, 0);
    ssize_t n = fd >= 0 ? readlinkat(fd, "", target, sizeof(target) - 1) : -1;
    char *slash = strrchr(*path, '/');
    SW_CLEANUP(sw_free_ptr) char *next = NULL;

    if (fd < 0)
        return fd;
    (void)close(fd);
    if (n <= 0)
        return 1;
    target[n] = '\0';
    if (target[0] == '/' || slash == NULL) {
        next = sw_strdup(target + strspn(target, "/"));
    } else {
        *slash = '\0';
        next = join(*path, target);
    }
    sw_free(*path);
    *path = sw_steal(next);
    return 0;
}

static int open_in_folder(int root, char *path, struct source *out)
{
    char *slash = strrchr(path, '/');

    out->name = sw_strdup(slash != NULL ? slash + 1 : path);
    if (slash != NULL)
        *slash = '\0';
    out->dir = inroot_open(root, slash != NULL ? path : ".", O_RDONLY | O_DIRECTORY, 0);
    return out->dir < 0 ? out->dir : 0;
}

int source_open(int root, const char *path, struct source *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *at = sw_strdup(path);
    int r = 0;

    *out = (struct source){ .dir = -1 };
    for (int i = 0; r == 0 && *at != '\0'; i++)
        r = i < LINKS_MAX ? follow(root, &at) : -ELOOP;
    if (r >= 0) {
        out->dir = inroot_open(root, *at != '\0' ? at : ".", O_RDONLY | O_DIRECTORY, 0);
        out->folder = out->dir >= 0;
        r = out->folder ? 0 : (out->dir == -ENOTDIR ? open_in_folder(root, at, out) : out->dir);
    }
    if (r == 0 && out->name == NULL)
        out->name = sw_strdup("");
    return r < 0 ? sw_err_errno(err, -r, "open %.200s", path) : 0;
}

void source_fini(struct source *s)
{
    if (s->dir >= 0)
        (void)close(s->dir);
    sw_free(s->name);
    *s = (struct source){ .dir = -1 };
}
