/* SPDX-License-Identifier: Apache-2.0
 * rootfs_features.h - whether a root needs the overlayfs features metacopy and redirect_dir.
 *
 * With these features, an upper directory refers to the layers below it through extended attributes
 * instead of holding a changed file's data or a renamed directory's entries. Such a directory cannot
 * be packed as an image layer, so roots are mounted with both features off.
 *
 * Earlier releases used the kernel's defaults. Where those enable a feature, old upper directories
 * and locally built layers can contain such references, and the kernel refuses to open them (EPERM)
 * once the feature is off. A root that includes such a directory keeps the kernel's defaults.
 * Source: Linux, Documentation/filesystems/overlayfs.rst. */
#ifndef SWARM_AGENT_SANDBOX_CORE_ROOTFS_FEATURES_H
#define SWARM_AGENT_SANDBOX_CORE_ROOTFS_FEATURES_H

#include <stdbool.h>

#include "agent/sandbox/core/rootfs.h"

struct rootfs_features {
    bool metacopy;
    bool redirect_dir;
};

/** rootfs_has_reference() - whether @path is a metadata-only copy or a redirected directory. A
 * symbolic link in the last component is not followed. */
bool rootfs_has_reference(const char *path);

/**
 * rootfs_features_needed() - the features to mount @opts with
 *
 * Where the kernel enables neither by default, no directory is read. Elsewhere this walks the upper
 * directory at each call and every layer once, so it must not run on an event loop.
 */
struct rootfs_features rootfs_features_needed(const struct rootfs_options *opts);

#endif
