/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/holders.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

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
    sw_map_fini(&h->by_machine);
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
    e->nodes = sw_realloc(e->nodes, (e->n + 1) * sizeof(*e->nodes));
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

void volume_holders_note_machine(struct volume_holders *h, uint64_t machine, uint64_t node)
{
    if (machine != 0 && (uintptr_t)sw_map_get(&h->by_machine, machine) < node)
        sw_map_set(&h->by_machine, machine, (void *)(uintptr_t)node);
}

bool volume_holders_is_former(const struct volume_holders *h, const struct view *v,
                              uint64_t machine, uint64_t node)
{
    return (uintptr_t)sw_map_get(&h->by_machine, machine) > node &&
           volume_node_may_be_former(view_node_msg(view_node(v, node)));
}

const struct view_node *volume_holders_rejoined(const struct volume_holders *h,
                                                const struct view *v, uint64_t machine,
                                                uint64_t node)
{
    const uint64_t newest = (uintptr_t)sw_map_get(&h->by_machine, machine);

    /* A node that never opens a session is not declared down, so a wait for it could not be ended. */
    if (!volume_holders_is_former(h, v, machine, node) ||
        node_state(view_node_msg(view_node(v, newest))) == SWARM__V1__NODE_STATE__NODE_UNKNOWN)
        return NULL;
    return view_node(v, newest);
}

static bool is_any(void *arg, const struct volume_visit *at)
{
    (void)arg;
    (void)at;
    return true;
}

bool volume_holders_forget_former(const struct volume_holders *h, const struct view *v,
                                  struct txn *x)
{
    bool any = false;

    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        Swarm__V1__NodeDescription *d = node->n->description;

        /* A node that is still a home may be a clone of the other one, and only down. */
        if (d == NULL || d->n_volumes + d->n_mounts == 0 ||
            volume_holders_rejoined(h, v, d->machine_id, node->o->key) == NULL ||
            volume_visit_users(v, node->o->key, is_any, NULL))
            continue;
        d = txn_edit_node(x, node)->description;
        while (d->n_volumes > 0)
            pb_free(d->volumes[--d->n_volumes]);
        while (d->n_mounts > 0)
            pb_free(d->mounts[--d->n_mounts]);
        txn_mark(x);
        any = true;
    }
    return any;
}
