/* SPDX-License-Identifier: Apache-2.0
 * raft.h - the series that describe this manager's part in Raft. Loop thread only. */
#ifndef SWARM_MANAGER_API_METRICS_RAFT_H
#define SWARM_MANAGER_API_METRICS_RAFT_H

#include "common/base/buf.h"
#include "manager/state/consensus/consensus.h"
#include "manager/view/view.h"

/** metrics_write_raft() - append the state of @c to @out. With @leading, also append that of each
 * member, under the name that it has in @v. */
void metrics_write_raft(struct sw_buf *out, const struct consensus *c, const struct view *v,
                        bool leading);

#endif
