/* SPDX-License-Identifier: Apache-2.0
 * handover.h - one container takes over the writable layer and the anonymous volumes of another.
 *
 * The directories are exchanged, so nothing is copied, and at any moment exactly one bundle has the layer. The other
 * container remains usable for "cp" and "diff". Its layer then has only a file that says what has happened.
 * Loop thread only. These functions block only on the state directory. */
#ifndef SWARM_AGENT_CONTAINER_HANDOVER_H
#define SWARM_AGENT_CONTAINER_HANDOVER_H

#include "agent/container/ctr.h"
#include "common/base/strs.h"

/** ctr_has_own_files() - true if @ctr has a writable layer, and has not handed it over. */
bool ctr_has_own_files(const struct ctr *ctr);

/**
 * ctr_hand_over() - give the files of @from to @to, which has none of its own
 * @volumes: the targets of the anonymous volumes that go with the layer
 *
 * Both have a record and the same image, and neither has a living sandbox.
 *
 * Return: 0; -errno, in which case @from still has its layer.
 */
[[nodiscard]] int ctr_hand_over(const struct ctr *from, const struct ctr *to,
                                const struct sw_strs *volumes, struct sw_err *err);

#endif
