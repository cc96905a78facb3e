/* SPDX-License-Identifier: Apache-2.0
 * unreported.h - the machines that have not reported their volumes since the last restore. They may have
 * data that the backup does not know. Private to this folder. Pure. */
#ifndef SWARM_MANAGER_VOLUME_UNREPORTED_H
#define SWARM_MANAGER_VOLUME_UNREPORTED_H

#include "manager/view/view.h"

struct volume_unreported { /* {0} is empty */
    uint64_t node;         /* the key of one such node; 0: none */
    size_t manager; /* 1 + the index in Cluster.lost_managers of one that has not rejoined; or 0 */
    bool is_stale;
};

/** volume_unreported_note() - an applied change of any object. */
void volume_unreported_note(struct volume_unreported *u, const struct view_change *c);
/** volume_unreported_update() - bring @u up to date. In a restored cluster, this reads all nodes if a noted
 * change may have altered the result. */
void volume_unreported_update(struct volume_unreported *u, const struct view *v);
/** volume_unreported_manager() - the hostname of a manager that the restore has removed and that has not
 * rejoined, borrowed from @v; or NULL. */
const char *volume_unreported_manager(const struct volume_unreported *u, const struct view *v);

#endif
