/* SPDX-License-Identifier: Apache-2.0
 * changes.h - the differences between a container's file system and its image (docker diff).
 *
 * Reads the writable layer, in which overlayfs keeps whole files, and looks each entry up in the
 * image's layers. These functions block, so they must not run on the loop. */
#ifndef SWARM_AGENT_CONTAINER_CHANGES_H
#define SWARM_AGENT_CONTAINER_CHANGES_H

#include <stddef.h>

#include "common/base/err.h"

enum change_kind { CHANGE_MODIFIED, CHANGE_ADDED, CHANGE_DELETED }; /* the Engine API's numbers */

struct change {
    char *path;
    enum change_kind kind;
};

struct changes { /* sorted by path */
    struct change *list;
    size_t n, cap;
};

/** changes_find() - @out: release with changes_fini(). @lower: the image's layers, lowest first,
 * NULL-terminated. @upper: the writable layer, which need not exist yet. Return: 0; -errno. */
[[nodiscard]] int changes_find(struct changes *out, const char *const *lower, const char *upper,
                               struct sw_err *err);
void changes_fini(struct changes *c);

/** changes_opaque() - list the opaque directories of @upper in the format of UNPACK_DIFF. Return: a
 * memfd, which the caller closes; SW_E_CONFLICT if @upper cannot be packed because it refers to
 * lower layers (rootfs_features.h); -errno. */
[[nodiscard]] int changes_opaque(int upper, struct sw_err *err);

#endif
