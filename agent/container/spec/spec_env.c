/* SPDX-License-Identifier: Apache-2.0
 * spec_env.c - the environment of a container, merged in time linear in the number of variables. */
#include <string.h>

#include "agent/container/spec/spec_priv.h"
#include "common/base/alloc.h"
#include "common/base/map.h"

struct merge {
    const char **slots; /* "NAME=value" in the order of first appearance; NULL once removed */
    size_t n;
    struct sw_map by_name; /* to the element of @slots */
    struct sw_strs names;  /* owns the keys of @by_name */
};

static void set(struct merge *m, const char *text)
{
    size_t len = strcspn(text, "=");
    const char **slot;
    const char *name;

    sw_strs_add_n(&m->names, text, len);
    name = m->names.v[m->names.n - 1];
    slot = sw_strmap_get(&m->by_name, name);
    if (slot == NULL || *slot == NULL) {
        slot = &m->slots[m->n++];
        sw_strmap_set(&m->by_name, name, slot);
    }
    *slot = text[len] == '=' ? text : NULL;
}

void spec_env(struct spec *s, const struct spec_input *in)
{
    const Swarm__V1__ContainerSpec *c = in->ctr->container;
    size_t n_cdi = in->cdi != NULL ? in->cdi->env.n : 0;
    struct merge m = { 0 };
    size_t n_links = 0;

    while (in->link_env != NULL && in->link_env[n_links] != NULL)
        n_links++;
    m.slots = sw_calloc(n_links + in->image->n_env + c->n_env + n_cdi + 1, sizeof(*m.slots));
    sw_map_init(&m.by_name);
    for (size_t i = 0; i < n_links; i++)
        set(&m, in->link_env[i]);
    for (size_t i = 0; i < in->image->n_env; i++)
        set(&m, in->image->env[i]);
    for (size_t i = 0; i < c->n_env; i++)
        set(&m, c->env[i]);
    for (size_t i = 0; i < n_cdi; i++)
        set(&m, in->cdi->env.v[i]);
    for (size_t i = 0; i < m.n; i++)
        if (m.slots[i] != NULL)
            sw_strs_add(&s->env, m.slots[i]);
    sw_map_fini(&m.by_name);
    sw_strs_fini(&m.names);
    sw_free(m.slots);
}
