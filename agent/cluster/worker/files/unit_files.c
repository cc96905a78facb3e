/* SPDX-License-Identifier: Apache-2.0
 * unit_files.c - a task with AssignedTask.first_task continues with the files of an earlier container.
 *
 * The tasks with one first_task, and the task of that ID, form a series in which one container has the files. That
 * need not be the last one that has run, because a task may be rejected after it has taken them. */
#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "agent/container/handover.h"
#include "common/log/log.h"

const char *unit_series(const Swarm__V1__AssignedTask *t)
{
    return t->first_task[0] != '\0' ? t->first_task : t->id;
}

static bool is_at_rest(const struct unit *u)
{
    const enum ctr_stage stage = unit_info(u).stage;

    return stage == CTR_DEAD || stage == CTR_IDLE;
}

/* Return: the newest other unit of the series whose container has ended, and has files or has none. */
static const struct unit *find_ended(const struct unit *u, bool with_files)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const struct unit *found = nullptr;

    sw_list_each(l, &u->w->units)
    {
        const struct unit *other = sw_list_entry(l, struct unit, link);
        const Swarm__V1__AssignedTask *theirs = task_assigned(other->task);

        if (other == u || theirs->service != t->service || theirs->slot != t->slot ||
            other->ctr == nullptr || other->removing || !task_is_ending(other->task) ||
            strcmp(unit_series(theirs), unit_series(t)) != 0)
            continue;
        /* Without a digest, the tag may stand for another image by now. */
        if (is_at_rest(other) && strcmp(unit_info(other).image_id, unit_info(u).image_id) == 0 &&
            ctr_has_own_files(other->ctr) == with_files &&
            (found == nullptr || other->key > found->key))
            found = other;
    }
    return found;
}

/* Volumes with data have a name, by which any later task finds them. */
static int hand_over(const struct unit *u, const struct ctr *from, const struct ctr *to,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs volumes = { 0 };

    for (size_t i = 0; i < u->slots.n; i++) {
        if (!u->slots.v[i].applies && !u->slots.v[i].named)
            sw_strs_add(&volumes, u->slots.v[i].path);
    }
    return ctr_hand_over(from, to, &volumes, err);
}

int unit_files_take(const struct unit *u, struct sw_err *err)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const struct unit *from;

    if (t->first_task[0] == '\0' || ctr_has_own_files(u->ctr))
        return 0;
    from = find_ended(u, true);
    if (from != nullptr)
        return hand_over(u, from->ctr, u->ctr, err);
    log_info("task starts with new files, because its earlier container is gone task=%s", t->id);
    return 0;
}

void unit_files_leave(const struct unit *u)
{
    const struct unit *to;
    struct sw_err err;

    if (task_assigned(u->task)->first_task[0] == '\0' || !is_at_rest(u) ||
        !ctr_has_own_files(u->ctr))
        return;
    to = find_ended(u, false);
    if (to != nullptr && hand_over(u, u->ctr, to->ctr, &err) < 0)
        log_warn("files of a removed container are lost task=%s: %s", task_assigned(u->task)->id,
                 err.msg);
}
