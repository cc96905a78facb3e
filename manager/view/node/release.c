/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node/release.h"

#include "common/base/alloc.h"
#include "manager/view/description.h"
#include "manager/view/each.h"
#include "manager/view/node/argument.h"

static uint32_t release_of(const Swarm__V1__NodeDescription *d)
{
    return d != NULL ? d->release : 0;
}

int release_check(const struct view *v, const char *what, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs missing = { 0 };
    const Swarm__V1__Cluster *c = view_cluster(v);

    if (c != NULL && c->release >= SW_RELEASE)
        return 0;
    view_each_node(n, v)
    {
        if (release_of(n->n->description) < SW_RELEASE)
            sw_strs_add(&missing, node_argument(v, n));
    }
    /* With none missing, the number is about to be stored, and release_admit() already applies it. */
    return missing.n > 0 ? sw_release_refuse(what, &missing, err) : 0;
}

int release_admit(const struct view *v, const Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    const char *hostname = description_hostname(d);
    struct sw_err mixed;

    if (release_of(d) >= SW_RELEASE)
        return 0;
    return sw_release_admit(hostname[0] != '\0' ? hostname : "the node", release_of(d),
                            release_check(v, "", &mixed) == 0 ? SW_RELEASE : SW_RELEASE_PREVIOUS,
                            err);
}

int release_check_managers(const struct view *v, struct sw_id self, struct sw_err *err)
{
    view_each_manager(n, v)
    {
        if (n != view_node_by_id(v, self.b) && n->n->description != NULL &&
            release_of(n->n->description) < SW_RELEASE_PREVIOUS)
            return release_admit(v, n->n->description, err);
    }
    return 0;
}
