/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/holders.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"

struct entry {
    uint64_t *nodes;
    size_t n;
    char name[];
};

static void entry_free(struct entry *e)
{
    sw_free(e->nodes);
    sw_free(e);
}

void volume_holders_fini(struct volume_holders *h)
{
    struct entry *e;
    size_t it = 0;

    while ((e = sw_map_next(&h->by_name, &it)) != NULL)
        entry_free(e);
    sw_map_fini(&h->by_name);
}

void volume_holders_add(struct volume_holders *h, const char *name, uint64_t node)
{
    struct entry *e = sw_strmap_get(&h->by_name, name);
    size_t at;

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e) + strlen(name) + 1);
        memcpy(e->name, name, strlen(name) + 1);
        sw_strmap_set(&h->by_name, e->name, e);
    }
    sw_array_grow(e->nodes, e->n, 1);
    for (at = e->n++; at > 0 && e->nodes[at - 1] > node; at--)
        e->nodes[at] = e->nodes[at - 1];
    e->nodes[at] = node;
}

void volume_holders_remove(struct volume_holders *h, const char *name, uint64_t node)
{
    struct entry *e = sw_strmap_get(&h->by_name, name);

    for (size_t i = 0; e != NULL && i < e->n; i++) {
        if (e->nodes[i] != node)
            continue;
        memmove(&e->nodes[i], &e->nodes[i + 1], (--e->n - i) * sizeof(*e->nodes));
        if (e->n == 0)
            entry_free(sw_strmap_del(&h->by_name, name));
        return;
    }
}

size_t volume_holders_of(const struct volume_holders *h, const char *name, const uint64_t **nodes)
{
    const bool is_template = name[0] == '/' && strstr(name, "{{") != NULL;
    const struct entry *e =
        sw_strmap_get(&h->by_name, is_template ? VOLUME_HOLDERS_TEMPLATE : name);

    *nodes = e != NULL ? e->nodes : NULL;
    return e != NULL ? e->n : 0;
}
