/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the labels that say what an outage or a drain means for local volumes. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_VOLUME_H
#define SWARM_COMMON_RULES_SERVICE_VOLUME_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_DRAIN_VOLUME  "swarm.drain-volume"
#define SW_LABEL_FOLLOW_VOLUME "swarm.follow-volume"
#define SW_LABEL_LOST_VOLUME   "swarm.lost-volume"
#define SW_LABEL_MOUNT         "swarm.mount." /* followed by a path in the container */

#define SW_LOST_VOLUME_WAIT INT64_MAX

/** sw_lost_volume_check() - the check of the label's row; @l is unused. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_lost_volume_check(const struct sw_labels *l, struct sw_label label,
                                       struct sw_label_err *e);
/** sw_lost_volume_ns() - how long a task waits with the label's @value, which is NULL for the
 * default: 0 for "new", SW_LOST_VOLUME_WAIT for "wait" and for an invalid value. */
int64_t sw_lost_volume_ns(const char *value);

/** sw_drain_volume_check() - the check of the label's row. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_drain_volume_check(const struct sw_labels *l, struct sw_label label,
                                        struct sw_label_err *e);

/** sw_drain_moves_volumes() - true if @l asks a drain to move the volumes; false if the label is
 * invalid. */
bool sw_drain_moves_volumes(const struct sw_labels *l);

enum sw_mount_use {                      /* in the order of the label's choices */
                    SW_MOUNT_DATA,       /* the default */
                    SW_MOUNT_DISPOSABLE, /* its content may be left behind or deleted */
                    SW_MOUNT_SHARED, /* several services write to it on purpose, or all nodes see the same folder */
};

/** sw_mount_use() - what @l declares for the mount at @target. Trailing slashes do not count. The
 * time is proportional to the labels. */
enum sw_mount_use sw_mount_use(const struct sw_labels *l, const char *target);
/** sw_mount_is_data() - false if the mount at @target, of any kind, is declared disposable, or is at or below /var/log
 * and has no label. It then ties no task and causes no refusal. Only a disposable one may be deleted. */
bool sw_mount_is_data(const struct sw_labels *l, const char *target);
/** sw_unnamed_mount_is_data() - likewise for a path of the host, a mount without a source or an image's VOLUME. Without a
 * label, these are not data at any temporary path, such as /tmp. */
bool sw_unnamed_mount_is_data(const struct sw_labels *l, const char *target);
/** sw_mount_is_declared_data() - true if the label for @target is data, shared or backup. */
bool sw_mount_is_declared_data(const struct sw_labels *l, const char *target);
/** sw_mount_follows_image() - true if @l has swarm.mount.PATH=image for @target. If the image has files there, each task
 * gets them anew. For sw_mount_use(), that value means data. */
bool sw_mount_follows_image(const struct sw_labels *l, const char *target);
/** sw_mount_is_node_modules() - true if that is the last component of @target. Such a mount always follows the image. */
bool sw_mount_is_node_modules(const char *target);
/** sw_mount_label_is_for() - true if @key is that of the label for the mount at @target. */
bool sw_mount_label_is_for(const char *key, const char *target);
/** sw_mount_label_check() - the check of the label's row; @l is unused. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_mount_label_check(const struct sw_labels *l, struct sw_label label,
                                       struct sw_label_err *e);

/** sw_volume_default_check() - check swarm.lost-volume or swarm.drain-volume as a label of the cluster.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_volume_default_check(struct sw_label label, struct sw_label_err *e);

#endif
