/* SPDX-License-Identifier: Apache-2.0
 * diverged.h - services that have data in a copy of a volume which is not their home. Pure.
 *
 * Either they continue without it (VolumeCopy.departed), or it holds the volume and their tasks wait.
 * The records of manager/volume are found by the name of the volume, which may depend on the slot.
 * The index here finds those with a diverged copy by the name of the service. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_DIVERGED_H
#define SWARM_MANAGER_STATUS_PROBLEMS_DIVERGED_H

#include <jansson.h>

#include "common/base/buf.h"
#include "manager/view/cursor.h"

#define DIVERGED_TEXT_MAX 1024 /* bytes of a description that are shown */

/** diverged_visit() - call @visit for each service that @copy of @record has diverged for, possibly more than once. */
void diverged_visit(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                    void (*visit)(void *arg, const Swarm__V1__VolumeUser *user), void *arg);

struct diverged_index { /* {0} is a new one; it must not move. The members are private. */
    struct sw_map by_service;
    struct view_cursor cursor;
    bool loaded;
};

/** diverged_index_load() - read one more record of @v, which is borrowed until
 * diverged_index_fini(). Return: true if all have been read. */
bool diverged_index_load(struct diverged_index *x, const struct view *v);
/** diverged_index_note() - an applied change of a volume. Without these calls, the index lacks the
 * copies that diverge after it was loaded, but is still safe to use. */
void diverged_index_note(struct diverged_index *x, const struct view_change *c);
/** diverged_index_has() - true if a diverged copy names @service, which is in lower case. */
bool diverged_index_has(const struct diverged_index *x, const char *service);
/** diverged_index_next() - iterate over those names, from *@it = 0. Borrowed; NULL at the end. */
const char *diverged_index_next(const struct diverged_index *x, size_t *it);
/** diverged_index_fini() - free its memory and leave it as new. */
void diverged_index_fini(struct diverged_index *x);

struct diverged { /* the copies of one service; borrows from the view */
    size_t n_copies;
    size_t n_slots;
    const Swarm__V1__Volume
        *record; /* of a copy that holds, or else of the one that diverged first */
    const Swarm__V1__VolumeCopy *copy;
    uint64_t slot; /* the first one that has data in @copy */
    uint64_t since_ns;
};

/** diverged_find() - the diverged copies of @s. The time is proportional to the size of their
 * records. Up to @max of the slots are appended to the array @slots, which may be NULL. */
struct diverged diverged_find(const struct diverged_index *x, const struct view *v,
                              const struct view_service *s, json_t *slots, size_t max);
/** diverged_describe() - append the volume, both nodes and the commands that decide between them.
 * @d must have a copy. The text begins with "it", for the service. */
void diverged_describe(const struct view *v, const struct view_service *s, const struct diverged *d,
                       struct sw_buf *out);

/** diverged_task_note() - the note of a task that was placed without its data. NULL for
 * other tasks, and once a user has decided which copy counts. It is borrowed from @t, or from
 * @text if the node with the data has become available since. */
const char *diverged_task_note(const struct view *v, const struct view_task *t,
                               struct sw_buf *text);

#endif
