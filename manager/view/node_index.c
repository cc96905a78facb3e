/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node_index.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/view_private.h"

struct node_address {
    size_t nodes; /* several nodes may be behind one NAT address */
    char host[];
};

static const char *host_of(const Swarm__V1__Node *n)
{
    return n->status != NULL ? n->status->addr : "";
}

bool view_node_is_manager(const Swarm__V1__Node *n)
{
    return n->manager != NULL || n->role == SWARM__V1__NODE_ROLE__MANAGER ||
           (n->spec != NULL && n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER);
}

const struct sw_list *view_managers(const struct view *v)
{
    return &v->managers;
}

bool view_has_node_at(const struct view *v, const char *host)
{
    return sw_strmap_get(&v->node_addresses, host) != NULL;
}

static int add_address(struct view *v, const char *host)
{
    struct node_address *a = sw_strmap_get(&v->node_addresses, host);
    size_t size = strlen(host) + 1;

    if (a == NULL) {
        a = sw_try_calloc(1, sizeof(*a) + size);
        if (a == NULL)
            return -ENOMEM;
        memcpy(a->host, host, size);
        if (sw_strmap_put(&v->node_addresses, a->host, a) < 0) {
            sw_free(a);
            return -ENOMEM;
        }
    }
    a->nodes++;
    return 0;
}

int view_index_node(struct view *v, struct view_node *node, const Swarm__V1__Node *n)
{
    struct sw_list *pos;

    if (add_address(v, host_of(n)) < 0)
        return -ENOMEM;
    if (node->n != n)
        view_unindex_node(v, node);
    if (!view_node_is_manager(n))
        return 0;
    for (pos = v->managers.prev; pos != &v->managers; pos = pos->prev) {
        if (sw_list_entry(pos, struct view_node, of_managers)->o->key < node->o->key)
            break;
    }
    sw_list_insert_after(pos, &node->of_managers);
    return 0;
}

void view_unindex_node(struct view *v, struct view_node *node)
{
    struct node_address *a = sw_strmap_get(&v->node_addresses, host_of(node->n));

    if (view_node_is_manager(node->n))
        sw_list_del(&node->of_managers);
    if (a != NULL && --a->nodes == 0)
        sw_free(sw_strmap_del(&v->node_addresses, a->host));
}

void view_clear_node_index(struct view *v)
{
    struct node_address *a;

    for (size_t it = 0; (a = sw_map_next(&v->node_addresses, &it)) != NULL;)
        sw_free(a);
    sw_map_fini(&v->node_addresses);
    sw_list_init(&v->managers);
}
