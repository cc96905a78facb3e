/* SPDX-License-Identifier: Apache-2.0
 * disposable.h - the labels that free a service from files which it has written, but may not need. Pure.
 *
 * A folder, a project volume or a slot volume ties its tasks once they write to it, even if it is only a cache. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_DISPOSABLE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_DISPOSABLE_H

#include "common/base/buf.h"
#include "common/base/strs.h"
#include "manager/view/view.h"

/** disposable_paths() - add the paths at which @slot of @s can write to the volume or folder @name to @out, except those that
 * its labels declare to be data. */
void disposable_paths(const struct view *v, const struct view_service *s, uint64_t slot,
                      const char *name, struct sw_strs *out);
/** disposable_advise() - append the command that declares every mount disposable at which @slot of @s has the volume
 * @name, or any data if @name is NULL. Nothing is appended if one of them is an ordinary named volume, or if its path
 * cannot be quoted. The text begins with "; " unless @out is empty. */
void disposable_advise(const struct view *v, const struct view_service *s, uint64_t slot,
                       const char *name, struct sw_buf *out);
/** disposable_advise_waiting() - likewise for all data of @t (may be NULL), if it waits for the node with that data.
 * If @out has the error of @t, the advice goes before its last resort. */
void disposable_advise_waiting(const struct view *v, const struct view_task *t, struct sw_buf *out);

#endif
