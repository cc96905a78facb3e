/* SPDX-License-Identifier: Apache-2.0
 * changes.h - what a container has changed of its image: docker diff.
 *
 * Reads the container's own layer, in which overlayfs keeps whole files, and looks each of them up
 * in the image's. Blocks: for a thread. */
#ifndef SWARM_AGENT_CONTAINER_CHANGES_H
#define SWARM_AGENT_CONTAINER_CHANGES_H

#include <stddef.h>

#include "common/base/err.h"

enum change_kind { CHANGE_MODIFIED, CHANGE_ADDED, CHANGE_DELETED }; /* the Engine API's numbers */

struct change {
    char *path;
    enum change_kind kind;
};

struct changes { /* in the order of their paths */
    struct change *list;
    size_t n, cap;
};

/** changes_find() - @lower: the image's layers, lowest first, NULL-terminated; @upper: may not be
 * there yet. Return: 0, changes_fini(); -errno. */
int changes_find(struct changes *out, const char *const *lower, const char *upper,
                 struct sw_err *err);
void changes_fini(struct changes *c);

/** changes_opaque() - the folders of @upper that hide those of the image, as UNPACK_DIFF wants them
 * listed. Return: descriptor; SW_E_CONFLICT if @upper cannot be packed because it refers to lower
 * layers (rootfs_features.h); -errno. */
int changes_opaque(int upper, struct sw_err *err);

#endif
