/* SPDX-License-Identifier: Apache-2.0
 * replace.h - replace all files of a mounted volume, even if it has no room for both the old and the new ones.
 * These functions block, and do their I/O on the volume, as those of filesystem.h do. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_REPLACE_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_REPLACE_H

#include "agent/storage/replication/drbd/device.h"
#include "agent/volume/driver.h"

struct drbd_root {
    struct volume_marker marker;
    bool has_former; /* the marker is still the directory with the former files */
    bool has_staged;
};

/** drbd_root_parse() - interpret the output of "ls -p" for the root directory of the file system. */
struct drbd_root drbd_root_parse(const char *listing);
/** drbd_root_read() - Return: 0; SW_E_CORRUPT if it has neither files nor a marker; as program_run(). */
[[nodiscard]] int drbd_root_read(const struct drbd_device *d, struct drbd_root *out,
                                 struct sw_err *err);

/** drbd_replace_recover() - read the marker, and delete what an interrupted replacement has left.
 * Return: as drbd_root_read(). */
[[nodiscard]] int drbd_replace_recover(const struct drbd_device *d, struct volume_marker *out,
                                       struct sw_err *err);

/** drbd_replace() - carry out @r, without calling r->done. After a failure, call drbd_replace_recover().
 * @volumes_dir: that of the local volumes, which is synced before a step that depends on them
 * Return: 0, with the new marker in @out; SW_E_CONFLICT if the volume is too small, or has files that it must
 * not discard; SW_E_UNAVAILABLE if the files that were held back are gone; as drbd_root_read(). */
[[nodiscard]] int drbd_replace(const struct drbd_device *d, const struct volume_replacement *r,
                               const char *volumes_dir, struct volume_marker *out,
                               struct sw_err *err);

#endif
