/* SPDX-License-Identifier: Apache-2.0
 * volume.h - commits a request for a replicated volume. */
#ifndef SWARM_MANAGER_API_CONTROL_REPLICATED_VOLUME_H
#define SWARM_MANAGER_API_CONTROL_REPLICATED_VOLUME_H

#include "manager/api/control/control.h"
#include "manager/storage/replication/request.h"

/** control_replicated_volume() - carry out @q, which is copied. A conversion also changes the mounts of
 * the volume's services. @done gets the name of the volume.
 * Return: 0; the errors of replicator_request() and of proposing. */
[[nodiscard]] int control_replicated_volume(struct control *c, struct replicator *r,
                                            const struct replicator_request *q, control_done *done,
                                            void *arg, struct sw_err *err);

/** control_convert_services() - add to @x that the mounts of the volume @name become replicated or local,
 * also in the targets of rollbacks. Return: 0; SW_E_PRECONDITION, with @x unchanged. */
[[nodiscard]] int control_convert_services(const struct view *v, const char *name, bool replicated,
                                           struct txn *x, struct sw_err *err);
/** control_convert_together() - likewise for several volumes, with one stop of each task. They may be those of a
 * template, if @names has all of its slots. */
[[nodiscard]] int control_convert_together(const struct view *v, const struct sw_strs *names,
                                           bool replicated, struct txn *x, struct sw_err *err);
/** control_replicated_keep_drivers() - repeat in @earlier the conversions of volumes that @current has had since. */
void control_replicated_keep_drivers(Swarm__V1__ServiceSpec *earlier,
                                     const Swarm__V1__ServiceSpec *current);

#endif
