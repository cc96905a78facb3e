/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/failover.h"

#include <string.h>

#define USES_MAX 64 /* services that failover_depends_on() looks at; it is called for all nodes */

static const struct inventory_node *holder_at(const struct sw_list *link)
{
    return sw_list_entry(link, struct inventory_listing, link)->node;
}

bool failover_can_run(const struct view *v, const struct inventory_use *use,
                      const struct inventory_node *node)
{
    const struct view_node *n = node->schedulable ? view_node(v, node->key) : NULL;

    return n != NULL && !use->unsatisfiable && constraint_match(&use->constraints, n->n) &&
           constraint_match_platform(use->placement, n->n);
}

static bool is_tag(const struct inventory_image *image)
{
    return strchr(image->key, '/') != NULL;
}

/* The tasks of a service pull an image that no node has. One without tasks is pulled for it, but only
 * if the client has resolved it. A tag from no registry is copied by its digest. */
bool failover_can_copy(const struct inventory_use *use)
{
    const struct inventory_image *image = use->image;

    if (image->n_ready == 0)
        return use->idle && use->resolved && (image->pulled || sw_list_empty(&image->listings));
    return !is_tag(image) || image->pulled;
}

static bool has_enough_copies(const struct view *v, const struct inventory_use *use, size_t *looks)
{
    unsigned n = 0;

    sw_list_each(l, &use->image->listings)
    {
        ++*looks;
        if (failover_can_run(v, use, holder_at(l)) && ++n == IMAGE_COPIES_WANTED)
            return true;
    }
    return false;
}

static bool has_target(const struct inventory *inv, const struct view *v,
                       const struct inventory_use *use, size_t *looks)
{
    for (const struct sw_list *l = inv->by_change.prev; l != &inv->by_change; l = l->prev) {
        const struct inventory_node *node = sw_list_entry(l, struct inventory_node, by_change);

        if (node->version <= use->no_node_version)
            break;
        ++*looks;
        if (!sw_list_empty(&node->target) && failover_can_run(v, use, node) &&
            !inventory_node_lists(node, use->image))
            return true;
    }
    return false;
}

enum failover_verdict failover_check(const struct inventory *inv, const struct view *v,
                                     struct inventory_use *use, size_t *looks)
{
    bool had_no_node = use->no_node_version != 0;

    ++*looks;
    if (!failover_can_copy(use) || (!had_no_node && has_enough_copies(v, use, looks)))
        return FAILOVER_NO_COPY_NEEDED;
    if (!has_target(inv, v, use, looks)) {
        use->no_node_version = inv->version;
        return FAILOVER_NO_NODE;
    }
    use->no_node_version = 0;
    return had_no_node && has_enough_copies(v, use, looks) ? FAILOVER_NO_COPY_NEEDED
                                                           : FAILOVER_NEEDS_COPY;
}

bool failover_needs_registry(const struct inventory_image *image, const struct inventory_node *node)
{
    if (is_tag(image) && image->digest == NULL)
        return true;
    sw_list_each(l, &image->listings)
    {
        if (holder_at(l)->ready && (!image->pulled || holder_at(l)->arch_hash == node->arch_hash))
            return false;
    }
    return true;
}

/* A holder that cannot run the service can still supply the image to a node like @node. */
static bool has_other_source(const struct view *v, const struct inventory_use *use,
                             const struct inventory_node *node)
{
    sw_list_each(l, &use->image->listings)
    {
        const struct inventory_node *other = holder_at(l);

        if (other != node && other->ready &&
            (failover_can_run(v, use, other) ||
             (!is_tag(use->image) && (!use->image->pulled || other->arch_hash == node->arch_hash))))
            return true;
    }
    return false;
}

bool failover_depends_on(const struct view *v, const struct inventory_image *image,
                         const struct inventory_node *node)
{
    unsigned n = 0;

    sw_list_each(l, &image->uses)
    {
        if (++n > USES_MAX)
            break;
        if (!has_other_source(v, sw_list_entry(l, struct inventory_use, link), node))
            return true;
    }
    return false;
}

bool failover_service_needs(const struct inventory *inv, const struct view *v, uint64_t service,
                            uint64_t node)
{
    const struct inventory_node *n = sw_map_get(&inv->nodes, node);

    for (const struct inventory_use *use = sw_map_get(&inv->uses, service); use != NULL;
         use = use->next) {
        struct inventory_use content = *use;

        /* Nodes fetch a tag of the cluster by its digest. */
        if (use->image->digest != NULL)
            content.image = sw_strmap_get(&inv->images, use->image->digest);
        if (n == NULL || content.image == NULL ||
            (content.image->origin != IMAGE_ORIGIN(REGISTRY) && !has_other_source(v, &content, n)))
            return true;
    }
    return false;
}
