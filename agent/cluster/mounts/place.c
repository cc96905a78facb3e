/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/mounts/place.h"

#include <assert.h>

#include "agent/cluster/mounts/path_changes.h"
#include "common/base/alloc.h"

struct place *place_add(struct sw_map *table, enum place_kind kind, const char *key,
                        const char *path, const char *volume)
{
    struct place *p = sw_calloc(1, sizeof(*p));

    p->kind = kind;
    p->key = sw_strdup(key);
    p->path = sw_strdup(path);
    p->volume = sw_strdup(volume);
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
    sw_free(p->service);
    sw_free(p->target);
    sw_free(p->backup_name);
    sw_free(p->volume);
    sw_free(p->path);
    sw_free(p->key);
    sw_free(p);
}

struct place *place_find_named(const struct sw_map *table, const char *volume)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf("/%s", volume);

    return sw_strmap_get(table, key);
}

bool place_is_unchanged(const struct place *p)
{
    return p->content == MOUNT_CONTENT(HAS_DATA) && !p->incomplete && !p->remote &&
           p->changes != NULL && !p->changes->record->changed;
}

bool place_is_unwritten(const struct place *p)
{
    return p->remote || p->content == MOUNT_CONTENT(EMPTY) ||
           p->content == MOUNT_CONTENT(SPECIAL) || place_is_unchanged(p);
}
