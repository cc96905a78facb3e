/* SPDX-License-Identifier: Apache-2.0
 * device.h - configure one DRBD 8.4 device with drbdsetup(8) and drbdmeta(8).
 *
 * These functions block, but not on a suspended device, except for drbd_resize(). They return 0 or
 * an error of program_run() or image.h.
 *
 * "resize" and "verify" wait for pending writes with the lock that "resume-io" needs, so they can deadlock
 * if DRBD has not yet noticed a lost standby. Running them under fsfreeze(8) would pause all writes for a
 * sync, and a killed process or an I/O error could leave the file system frozen.
 * Source: Linux, drivers/block/drbd/drbd_nl.c, drbd_suspend_io(). */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_DEVICE_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_DEVICE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

#define DRBD_MAJOR 147

struct drbd_device {
    char resource[32];
    unsigned minor;
    uint32_t port;          /* the volume's; see agent/net/replication/links.h */
    char dir[PATH_MAX];     /* of its images */
    char run_dir[PATH_MAX]; /* of its mount point */
    int lock;               /* borrowed; each command inherits this descriptor; or -1 */
};

/** drbd_check_support() - check that this machine can hold copies in the directory @dir, and load the
 * kernel module. Return: 0; SW_E_UNSUPPORTED, with what to install. */
[[nodiscard]] int drbd_check_support(const char *dir, struct sw_err *err);

/** drbd_create() - replace the images by ones of @bytes that contain only zeros. With @keep_image, only the
 * metadata is replaced, so that DRBD treats the old blocks as unknown. */
[[nodiscard]] int drbd_create(const struct drbd_device *d, uint64_t bytes, bool keep_image,
                              struct sw_err *err);
/** drbd_up() - create the device and attach its images. It changes a global setting of the module, so no
 * other software may use DRBD. After a failure, the device may exist without a disk. */
[[nodiscard]] int drbd_up(const struct drbd_device *d, struct sw_err *err);
[[nodiscard]] int drbd_down(const struct drbd_device *d, struct sw_err *err);

/** drbd_connect() - @discard: if the copies have diverged, this one is overwritten. @checksums: a
 * resynchronization sends only what differs; both nodes must agree on that. */
[[nodiscard]] int drbd_connect(const struct drbd_device *d, const char *secret, bool discard,
                               bool checksums, struct sw_err *err);
/** drbd_seal() - replace the secret by a random one. The connection stays, but no other can follow. */
[[nodiscard]] int drbd_seal(const struct drbd_device *d, struct sw_err *err);
/** drbd_disconnect() - end the connection, if there is one, as a failure of the network would. */
[[nodiscard]] int drbd_disconnect(const struct drbd_device *d, struct sw_err *err);

/** drbd_verify() - begin to compare all blocks with the peer's. drbd_verify_stop() ends that early. */
[[nodiscard]] int drbd_verify(const struct drbd_device *d, struct sw_err *err);
[[nodiscard]] int drbd_verify_stop(const struct drbd_device *d, struct sw_err *err);
/** drbd_set_rate() - limit resynchronizations and comparisons on both nodes to @kib per second. It changes
 * no state, so it may run beside another command. */
[[nodiscard]] int drbd_set_rate(const struct drbd_device *d, uint32_t kib, struct sw_err *err);

/** drbd_setup() - run "drbdsetup @command MINOR @option". @option may be NULL. */
[[nodiscard]] int drbd_setup(const struct drbd_device *d, const char *command, const char *option,
                             struct sw_err *err);
/** drbd_resize() - grow the connected device to the smaller of the two images, or with @alone the
 * unconnected device to its own image. */
[[nodiscard]] int drbd_resize(const struct drbd_device *d, bool alone, struct sw_err *err);

#endif
