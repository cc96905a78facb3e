/* SPDX-License-Identifier: Apache-2.0
 * table.c - the table of a node's plugins. */
#include "agent/plugin/plugin.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"

struct plugins {
    struct plugins_options o;
    struct sw_strs names;
};

struct plugins *plugins_new(const struct plugins_options *o)
{
    struct plugins *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    return all;
}

void plugins_free(struct plugins *all)
{
    if (all == NULL)
        return;
    sw_strs_fini(&all->names);
    sw_free(all);
}

void plugins_register(struct plugins *all, const struct plugin_registration *r)
{
    sw_strs_insert(&all->names, r->name);
}

void plugins_unregister(struct plugins *all, const char *name)
{
    if (sw_strs_has(&all->names, name))
        sw_strs_remove(&all->names, sw_strs_index(&all->names, name));
}

size_t plugins_count_volumes(const struct plugins *all, const char *name)
{
    return all->o.count_volumes != NULL ? all->o.count_volumes(all->o.arg, name) : 0;
}
