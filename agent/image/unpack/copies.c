/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/copies.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/openat2.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"

#define LIST_MAX_BYTES ((size_t)64 << 20)

static int mount_copy(int tree, const char *path, const char *copy, struct sw_err *err)
{
    struct mount_attr attr = { .attr_set = MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID |
                                           MOUNT_ATTR_NODEV | MOUNT_ATTR_NOEXEC,
                               .propagation = MS_PRIVATE };
    struct open_how how = { .flags = O_PATH | O_CLOEXEC,
                            .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS };
    SW_CLEANUP(sw_close_ptr)
    int from = open_tree(AT_FDCWD, copy, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int to = -1;

    if (from < 0 || mount_setattr(from, "", AT_EMPTY_PATH, &attr, sizeof(attr)) < 0)
        return sw_err_errno(err, errno, "mount %s", copy);
    to = (int)syscall(SYS_openat2, tree, path, &how, sizeof(how));
    if (to >= 0 &&
        move_mount(from, "", to, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH) == 0)
        return 0;
    /* If the file is gone, a directory has changed, so the node will not confirm the capture. */
    if (errno == ENOENT || errno == ENOTDIR || errno == ELOOP)
        return 0;
    return sw_err_errno(err, errno, "mount the copy of %.120s", path);
}

int copies_mount(int tree, const char *list, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *path = NULL;

    if (list != NULL && sw_file_read(list, LIST_MAX_BYTES, &text, err) != 0)
        return sw_err_set(err, -EIO, "cannot read %s", list);
    for (const char *s = sw_buf_str(&text); s < sw_buf_str(&text) + text.len; s += strlen(s) + 1) {
        if (path == NULL)
            path = s;
        else if (mount_copy(tree, sw_steal(path), s, err) < 0)
            return err->code;
    }
    return 0;
}
