/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the labels that say what an outage or a drain means for local volumes. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_VOLUME_H
#define SWARM_COMMON_RULES_SERVICE_VOLUME_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_DRAIN_VOLUME  "swarm.drain-volume"
#define SW_LABEL_FOLLOW_VOLUME "swarm.follow-volume"
#define SW_LABEL_LOST_VOLUME   "swarm.lost-volume"

#define SW_LOST_VOLUME_WAIT INT64_MAX

/** sw_lost_volume_check() - the check of the label's row; @l is unused. Return: 0; SW_E_INVALID. */
int sw_lost_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e);
/** sw_lost_volume_ns() - how long a task waits with the label's @value, which is NULL for the
 * default: 0 for "new", SW_LOST_VOLUME_WAIT for "wait" and for an invalid value. */
int64_t sw_lost_volume_ns(const char *value);
/** sw_lost_volume_level() - the feature level that managers need to apply @value, which may be NULL. */
enum sw_level sw_lost_volume_level(const char *value);

/** sw_drain_volume_check() - the check of the label's row. Return: 0; SW_E_INVALID. */
int sw_drain_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e);

/** sw_drain_moves_volumes() - true if @l asks a drain to move the volumes; false if the label is
 * invalid. */
bool sw_drain_moves_volumes(const struct sw_labels *l);

/** sw_volume_default_check() - check swarm.lost-volume or swarm.drain-volume as a label of the cluster.
 * Return: 0; SW_E_INVALID. */
int sw_volume_default_check(struct sw_label label, struct sw_label_err *e);

#endif
