/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/place.h"

#include <assert.h>
#include <string.h>

#include "agent/cluster/mounts/path_changes.h"
#include "common/base/time.h"
#include "proto/pb.h"

struct place *place_add(struct sw_map *table, enum place_kind kind, const char *key,
                        const char *path, const char *volume)
{
    struct place *p = sw_calloc(1, sizeof(*p));

    p->kind = kind;
    p->key = sw_strdup(key);
    p->path = sw_strdup(path);
    p->volume = volume != NULL ? sw_strdup(volume) : NULL;
    p->mount = pb_new(&swarm__v1__kept_volume__descriptor);
    sw_list_init(&p->queue);
    sw_strmap_set(table, p->key, p);
    return p;
}

void place_remove(struct sw_map *table, struct place *p)
{
    assert(p->job == NULL);
    (void)sw_strmap_del(table, p->key);
    sw_list_del(&p->queue);
    sw_map_fini(&p->watches);
    pb_free(p->mount);
    sw_free(p->backup_name);
    sw_free(p->volume);
    sw_free(p->path);
    sw_free(p->key);
    sw_free(p);
}

bool place_is_unchanged(const struct place *p)
{
    return p->content == MOUNT_CONTENT(HAS_DATA) && !p->incomplete && !p->remote &&
           p->changes != NULL && !p->changes->record->changed;
}

static int rank_of_content(const struct place *p)
{
    if (p->content == MOUNT_CONTENT(HAS_DATA) || p->incomplete)
        return 0;
    return p->content == MOUNT_CONTENT(UNKNOWN) ? 1 : 2;
}

/* In minutes, so that the tasks of a crash loop do not displace each other. */
static int64_t minutes_used(const struct place *p)
{
    const int64_t minute_ns = 60 * SW_NS_PER_S;

    return p->mount->ended_ns > p->mount->created_ns
               ? (p->mount->ended_ns - p->mount->created_ns) / minute_ns
               : 0;
}

int place_compare_value(const struct place *a, const struct place *b)
{
    if (rank_of_content(a) != rank_of_content(b))
        return rank_of_content(a) - rank_of_content(b);
    if (minutes_used(a) != minutes_used(b))
        return minutes_used(a) > minutes_used(b) ? -1 : 1;
    if (a->mount->created_ns != b->mount->created_ns)
        return a->mount->created_ns < b->mount->created_ns ? -1 : 1;
    return strcmp(a->key, b->key);
}
