/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/plugin_volumes.h"

#include "common/base/alloc.h"

struct name {
    char *text;
    size_t reports;
};

/* @names: NULL-terminated, or NULL; owned. Return: whether a name has left the index. */
static bool release(struct plugin_volume_index *x, struct name **names)
{
    const size_t before = x->by_name.len;

    for (size_t i = 0; names != NULL && names[i] != NULL; i++) {
        if (--names[i]->reports > 0)
            continue;
        (void)sw_strmap_del(&x->by_name, names[i]->text);
        sw_free(names[i]->text);
        sw_free(names[i]);
    }
    sw_free(names);
    return x->by_name.len != before;
}

static struct name *add_report(struct plugin_volume_index *x, const char *text)
{
    struct name *name = sw_strmap_get(&x->by_name, text);

    if (name == NULL) {
        name = sw_calloc(1, sizeof(*name));
        name->text = sw_strdup(text);
        sw_strmap_set(&x->by_name, name->text, name);
    }
    name->reports++;
    return name;
}

bool plugin_volume_index_put(struct plugin_volume_index *x, uint64_t node,
                             const Swarm__V1__NodeDescription *d)
{
    struct name **old = sw_map_del(&x->by_node, node);
    const size_t before = x->by_name.len;
    struct name **names = NULL;
    size_t n = 0;

    for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
        if (d->volumes[i]->driver[0] == '\0')
            continue;
        if (names == NULL)
            names = sw_calloc(d->n_volumes + 1, sizeof(struct name *));
        names[n++] = add_report(x, d->volumes[i]->name);
    }
    if (names != NULL)
        sw_map_set(&x->by_node, node, names);
    return release(x, old) || x->by_name.len != before;
}

bool plugin_volume_index_has(const struct plugin_volume_index *x, const char *name)
{
    return x->by_name.len > 0 && sw_strmap_get(&x->by_name, name) != NULL;
}

void plugin_volume_index_fini(struct plugin_volume_index *x)
{
    struct name **names;
    size_t it = 0;

    while ((names = sw_map_next(&x->by_node, &it)) != NULL)
        (void)release(x, names);
    sw_map_fini(&x->by_node);
    sw_map_fini(&x->by_name);
}
