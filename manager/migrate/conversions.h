/* SPDX-License-Identifier: Apache-2.0
 * conversions.h - the conversions of earlier formats. Private to this folder. Pure.
 *
 * Each adds changes to @x while @v has anything in its old format, and none afterwards. */
#ifndef SWARM_MANAGER_MIGRATE_CONVERSIONS_H
#define SWARM_MANAGER_MIGRATE_CONVERSIONS_H

#include "manager/view/txn.h"

/** convert_slot_records() - before level 8, a record said where a slot last ran. Bind that slot to the
 * copies of its volumes on that node, and then delete the record. */
void convert_slot_records(const struct view *v, int64_t now_ns, struct txn *x);

/** convert_volume_records() - 1.9 chose among the copies of a volume by epochs. Make each copy that slots are bound to a
 * home, and mark the others so that none holds the volume. */
void convert_volume_records(const struct view *v, int64_t now_ns, struct txn *x);

/** convert_former_node() - before level 17, a machine that joined again kept its former node. Remove one such node,
 * whose labels and copies pass to the next. */
void convert_former_node(const struct view *v, int64_t now_ns, struct txn *x);

/** convert_image_names() - before level 2, only the managers' descriptions had the names of images. */
void convert_image_names(const struct view *v, struct txn *x);

/** convert_mount_lists() - before level 12, a node did not list its mounts. Mark its list as truncated,
 * so that it does not say that the node has no data. */
void convert_mount_lists(const struct view *v, struct txn *x);

/** convert_reasons() - before level 16, only the texts said why a task, an update or a replicated volume waits,
 * and that a node has left. */
void convert_reasons(const struct view *v, struct txn *x);

#endif
