/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/replication/uuids.h"

static uint16_t sync_uuid_after(uint16_t id)
{
    return (uint16_t)((id & 0xff00) | ((id + 1) & 0xff));
}

static void replace_bitmap_uuid(struct uuids *u, uint16_t id)
{
    if (u->bitmap != 0) {
        u->history[1] = u->history[0];
        u->history[0] = u->bitmap;
    }
    u->bitmap = id;
}

void uuids_begin_resync(struct uuids *source, uint16_t unused)
{
    replace_bitmap_uuid(source, source->bitmap > UUID_JUST_CREATED ? sync_uuid_after(source->bitmap)
                                                                   : unused);
}

void uuids_end_resync(struct uuids *u)
{
    replace_bitmap_uuid(u, 0);
}

static bool is_in_history(const struct uuids *u, uint16_t id)
{
    return u->history[0] == id || u->history[1] == id;
}

/* Each rule has two numbers, for the target and for the source. Return: UUIDS_UNRELATED if none makes @u
 * the source for @peer. */
static enum uuid_relation as_source(struct uuids *u, const struct uuids *peer)
{
    if (u->current == peer->current) {
        if (u->bitmap == 0 || peer->bitmap != 0)
            return UUIDS_UNRELATED;
        if (u->bitmap == peer->history[0] && u->history[0] == peer->history[1]) /* 35, 34 */
            uuids_end_resync(u);
        return UUIDS_BITMAP; /* otherwise 37, 36 */
    }
    if (u->bitmap == peer->current) /* 50, 70 */
        return UUIDS_BITMAP;
    /* 51, 71. This also matches if the sync UUID went to a third node, which has cleared bits since. */
    if (u->history[0] == peer->current && u->bitmap == sync_uuid_after(peer->current)) {
        u->bitmap = u->history[0];
        u->history[0] = u->history[1];
        return UUIDS_BITMAP;
    }
    return is_in_history(u, peer->current) ? UUIDS_FULL : UUIDS_UNRELATED; /* 60, 80 */
}

struct uuid_verdict uuids_compare(struct uuids *const side[2])
{
    const struct uuids *a = side[0], *b = side[1];

    if ((a->current == UUID_JUST_CREATED) != (b->current == UUID_JUST_CREATED)) /* 20, 30 */
        return (struct uuid_verdict){ UUIDS_FULL, a->current == UUID_JUST_CREATED };
    for (int i = 0; i < 2 && a->current != UUID_JUST_CREATED; i++) {
        const enum uuid_relation relation = as_source(side[i], side[!i]);

        if (relation != UUIDS_UNRELATED)
            return (struct uuid_verdict){ relation, i };
    }
    if (a->current == b->current)
        return (struct uuid_verdict){ .relation = UUIDS_EQUAL };
    if (a->bitmap != 0 && a->bitmap == b->bitmap)
        return (struct uuid_verdict){ .relation = UUIDS_SAME_PARENT };
    /* Two empty entries also match. */
    if (is_in_history(a, b->history[0]) || is_in_history(a, b->history[1]))
        return (struct uuid_verdict){ .relation = UUIDS_SAME_PAST };
    return (struct uuid_verdict){ .relation = UUIDS_UNRELATED };
}
