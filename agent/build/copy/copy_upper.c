/* SPDX-License-Identifier: Apache-2.0
 * copy_upper.c - switch the destination of a COPY from the overlay to its upper directory.
 *
 * Destination paths must be resolved in the merged view, where symbolic links of all layers are
 * visible. After that, files are written directly into the upper directory. This is faster, and
 * lets a file system with reflinks share blocks. The overlay must not be mounted meanwhile. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/build/copy/copy_priv.h"
#include "agent/sandbox/core/inroot.h"
#include "common/base/alloc.h"

/* Forces a copy-up of @folder with a no-op fchmod() and returns its resolved path, to be released
 * with sw_free(). Returns NULL and sets errno on failure. */
static char *path_in_layer(int folder)
{
    char link[32];
    char path[PATH_MAX];
    struct stat st;
    ssize_t n;

    if (fstat(folder, &st) < 0 || fchmod(folder, st.st_mode & 07777) < 0)
        return NULL;
    (void)snprintf(link, sizeof(link), "/proc/self/fd/%d", folder);
    n = readlink(link, path, sizeof(path) - 1);
    return n < 0 ? NULL : sw_strndup(path, (size_t)n);
}

int copy_step_leave_image(struct copy_step *p, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *upper = sw_asprintf("%s/upper", p->dir);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(sw_close_ptr) int layer = -1;

    for (size_t i = 0; i < p->n_items; i++) {
        /* Extraction must resolve each path through the image's links, so it needs the overlay. */
        if (p->items[i].archive)
            return 0;
    }
    path = path_in_layer(p->to);
    if (path == NULL)
        return sw_err_errno(err, errno, "copy files");
    (void)close(sw_steal_fd(&p->to));
    (void)close(sw_steal_fd(&p->root));
    layer = open(upper, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (layer < 0)
        return sw_err_errno(err, errno, "open a new layer");
    p->to = inroot_open_plain(layer, path, O_RDONLY | O_DIRECTORY, true);
    return p->to < 0 ? sw_err_errno(err, -p->to, "open %.300s in a new layer", path) : 0;
}
