/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/level.h"
#include "manager/view/node_index.h"

#include <stdio.h>

#include "common/project/mount.h"

#define NAMED_MAX  4 /* nodes named in one message */
#define NAME_CHARS 64

uint32_t level_of_node(const Swarm__V1__Node *n)
{
    return n->description != NULL ? n->description->feature_level : SW_LEVEL_FIRST;
}

uint32_t level_of_cluster(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL ? c->feature_level : SW_LEVEL_FIRST;
}

uint32_t level_of_mounts(const Swarm__V1__ContainerSpec *c)
{
    if (sw_project_has_mounts(c))
        return SW_LEVEL_PROJECTS;
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++)
        if (c->mounts[i]->subpath_enabled || c->mounts[i]->tmpfs_options[0] != '\0')
            return SW_LEVEL_OPTIONS;
    return SW_LEVEL_FIRST;
}

static const char *name_of(const struct view_node *n)
{
    const Swarm__V1__NodeDescription *d = n->n->description;

    return d != NULL && d->hostname[0] != '\0' ? d->hostname : n->o->id;
}

int level_check(const struct view *v, const struct level_feature *f, struct sw_err *err)
{
    char names[NAMED_MAX * (NAME_CHARS + 2) + 32];
    size_t behind = 0;
    size_t at = 0;

    sw_list_each(l, f->workers ? view_list(v, VIEW_NODE) : view_managers(v))
    {
        const struct view_node *n = f->workers
                                        ? view_as_node(sw_list_entry(l, struct view_object, link))
                                        : sw_list_entry(l, struct view_node, of_managers);

        if (level_of_node(n->n) >= f->level)
            continue;
        if (behind++ < NAMED_MAX)
            at += (size_t)snprintf(names + at, sizeof(names) - at, "%s%.*s", at > 0 ? ", " : "",
                                   NAME_CHARS, name_of(n));
    }
    if (behind == 0)
        return 0;
    if (behind > NAMED_MAX)
        (void)snprintf(names + at, sizeof(names) - at, " and %zu more", behind - NAMED_MAX);
    return sw_err_set(err, SW_E_PRECONDITION,
                      "%s needs a newer version of swarm (feature level %u) on every %s: upgrade "
                      "or remove %s",
                      f->name, (unsigned)f->level, f->workers ? "node" : "manager", names);
}

int level_use(const struct view *v, const struct level_feature *f, struct txn *x,
              struct sw_err *err)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    Swarm__V1__Cluster *copy;
    int r = level_check(v, f, err);

    if (r < 0 || c == NULL || c->feature_level >= f->level)
        return r;
    copy = txn_edit(x, view_object(v, c->meta->key));
    if (copy->feature_level < f->level)
        copy->feature_level = f->level;
    return 0;
}

int level_admit_manager(const struct view *v, const Swarm__V1__NodeDescription *d,
                        struct sw_err *err)
{
    uint32_t known = d != NULL ? d->feature_level : SW_LEVEL_FIRST;

    if (known >= level_of_cluster(v))
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "%.*s can't be a manager: this swarm uses feature level %u, and the version "
                      "of swarm there supports level %u. Upgrade it first",
                      NAME_CHARS, d != NULL ? d->hostname : "the node", level_of_cluster(v), known);
}

/* Workers must support the features of SW_LEVEL_NETWORK too. */
int level_admit_node(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    uint32_t known = d != NULL ? d->feature_level : SW_LEVEL_FIRST;

    if (known >= SW_LEVEL_NETWORK || level_of_cluster(v) < SW_LEVEL_NETWORK)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "this swarm uses network options that need a newer version of swarm (feature "
                      "level %d) on this node: upgrade it first",
                      SW_LEVEL_NETWORK);
}
