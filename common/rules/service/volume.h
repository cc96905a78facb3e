/* SPDX-License-Identifier: Apache-2.0
 * volume.h - the label swarm.drain-volume: what a drain does with a service's local volumes. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_VOLUME_H
#define SWARM_COMMON_RULES_SERVICE_VOLUME_H

#include "common/rules/settings/settings.h"

#define SW_LABEL_DRAIN_VOLUME  "swarm.drain-volume"
#define SW_LABEL_FOLLOW_VOLUME "swarm.follow-volume"

/** sw_drain_volume_check() - the check of the label's row. Return: 0; SW_E_INVALID. */
int sw_drain_volume_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e);

/** sw_drain_moves_volumes() - true if @l asks a drain to move the volumes; false if the label is
 * invalid. */
bool sw_drain_moves_volumes(const struct sw_labels *l);

#endif
