/* SPDX-License-Identifier: Apache-2.0
 * alias.c - an alias refers to the last anchor of its name before it. Two extensions apply if there
 * is none: the anchor may come later, and the name may be a path from an anchor ("base/ports/0") or
 * from the root ("/services/web"). */
#include "common/yaml/alias.h"

#include <string.h>

#include "common/base/map.h"
#include "common/base/parse.h"

struct resolver {
    const struct sw_yaml_node *root;
    struct sw_map anchors; /* name -> the last node with it */
    size_t steps;
};

static bool take_step(struct resolver *r)
{
    if (r->steps == 0)
        return false;
    r->steps--;
    return true;
}

static const struct sw_yaml_node *follow(const struct sw_yaml_node *n)
{
    return n != NULL && n->kind == SW_YAML_ALIAS ? n->target : n;
}

/* @n: a mapping, or the value of a merge key. */
static const struct sw_yaml_node *find_value(struct resolver *r, const struct sw_yaml_node *n,
                                             const char *key, unsigned depth)
{
    const struct sw_yaml_node *merged = NULL;

    if (depth > SW_YAML_DEPTH_MAX)
        r->steps = 0; /* ends the search, which takes exponential time if a mapping merges itself */
    if (n == NULL)
        return NULL;
    for (const struct sw_yaml_node *item = n->first; item != NULL && take_step(r);
         item = item->next) {
        const char *name = "<<";

        if (n->kind == SW_YAML_MAPPING) {
            name = item->kind == SW_YAML_SCALAR ? item->text : "";
            item = item->next;
        }
        if (strcmp(name, key) == 0)
            return item;
        if (merged == NULL && strcmp(name, "<<") == 0)
            merged = find_value(r, follow(item), key, depth + 1);
    }
    return merged;
}

static const struct sw_yaml_node *find_item(struct resolver *r, const struct sw_yaml_node *list,
                                            const char *number)
{
    const struct sw_yaml_node *item = list->first;
    int64_t index;

    if (sw_int_scan(&number, 10, &index) != 0 || *number != '\0')
        return NULL;
    if (index < 0) /* from the end */
        for (const struct sw_yaml_node *n = item; n != NULL && take_step(r); n = n->next)
            index++;
    for (; index > 0 && item != NULL && take_step(r); index--)
        item = item->next;
    return index == 0 ? item : NULL;
}

static const struct sw_yaml_node *find_path(struct resolver *r, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_strdup(name);
    char *rest = path;
    const char *part = strsep(&rest, "/");
    const struct sw_yaml_node *n = *part != '\0' ? sw_strmap_get(&r->anchors, part) : r->root;

    while (n != NULL && (part = strsep(&rest, "/")) != NULL)
        if (*part != '\0')
            n = follow(n->kind == SW_YAML_SEQUENCE ? find_item(r, n, part)
                                                   : find_value(r, n, part, 0));
    return r->steps > 0 ? n : NULL;
}

static void resolve(struct resolver *r, struct sw_yaml_node *n, bool with_paths)
{
    if (n->anchor != NULL)
        sw_strmap_set(&r->anchors, n->anchor, n);
    if (n->kind == SW_YAML_ALIAS && n->target == NULL) {
        n->target = sw_strmap_get(&r->anchors, n->text);
        if (n->target == NULL && with_paths)
            n->target = find_path(r, n->text);
    }
    for (struct sw_yaml_node *item = n->first; item != NULL; item = item->next)
        resolve(r, item, with_paths);
}

void sw_yaml_resolve_aliases(struct sw_yaml_node *root, size_t *steps)
{
    struct resolver r = { .root = root, .steps = *steps };

    sw_map_init(&r.anchors);
    resolve(&r, root, false);
    resolve(&r, root, true); /* the map now has the later anchors too */
    sw_map_fini(&r.anchors);
    *steps = r.steps;
}
