/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/resource/holds.h"

#include "manager/view/resource/resource.h"

const Swarm__V1__Holds *holds_get(const struct view *v)
{
    return resource_get(v, RESOURCE_HOLD, "", &swarm__v1__holds__descriptor);
}

bool holds_is_held(const struct view *v, enum hold what)
{
    const Swarm__V1__Holds *h = holds_get(v);

    return h != NULL && (h->held & 1u << what) != 0;
}

bool holds_covers(const struct view *v, enum hold what, uint64_t key)
{
    return holds_is_held(v, what) && key < holds_get(v)->first_key;
}

bool holds_changed(const struct view_change *c)
{
    return resource_changed(c, RESOURCE_HOLD) != NULL;
}

const char *holds_name(enum hold what)
{
    static const char *const names[HOLDS] = {
        [HOLD_TASKS] = "tasks",
        [HOLD_ALERTS] = "alerts",
        [HOLD_JOBS] = "jobs",
        [HOLD_BACKUPS] = "backups",
        [HOLD_STORAGE] = "storage",
        [HOLD_ADDRESSES] = "addresses",
        [HOLD_CERTIFICATES] = "certificates",
        [HOLD_MISSING_DATA] = "missing-data",
        [HOLD_EGRESS] = "egress",
    };

    return names[what];
}
