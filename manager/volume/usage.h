/* SPDX-License-Identifier: Apache-2.0
 * usage.h - what the stored tasks mean for the records, and the records for the tasks. Pure. */
#ifndef SWARM_MANAGER_VOLUME_USAGE_H
#define SWARM_MANAGER_VOLUME_USAGE_H

#include "manager/volume/inventory.h"

/** volume_usage_add_path() - note that the images of @service have a VOLUME at @target. Both are untrusted.
 * Return: true if that is new; the volume is then among local_volumes_of() once the batch is committed. */
bool volume_usage_add_path(struct volume_batch *b, const char *service, const char *target);

/** volume_usage_apply() - record what @vt, whose present message is @t, has done. It is idempotent.
 * Return: the number of copies that were examined. */
size_t volume_usage_apply(struct volume_batch *b, const struct volume_holders *h,
                          const struct view_task *vt, const Swarm__V1__Task *t);

/** volume_usage_stop_reason() - why the live task @t must be replaced because of its volumes.
 * Return: a note for the task, to be released with sw_free(); NULL if it can stay. */
char *volume_usage_stop_reason(const struct view *v, const struct view_task *t);
/** volume_usage_may_stop() - true if the change of a record from @before (may be NULL) to @after may give
 * tasks such a reason. */
bool volume_usage_may_stop(const Swarm__V1__Volume *before, const Swarm__V1__Volume *after);

#endif
