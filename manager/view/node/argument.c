/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/node/argument.h"

#include <ctype.h>
#include <string.h>

#include "manager/view/each.h"
#include "manager/view/predicates.h"

/* A node chooses its hostname, and users paste it into a shell. */
static bool is_plain(const char *hostname)
{
    bool plain = isalnum((unsigned char)hostname[0]);

    for (const char *c = hostname; *c != '\0'; c++)
        plain &= isalnum((unsigned char)*c) || strchr("._-", *c) != nullptr;
    return plain;
}

const char *node_argument(const struct view *v, const struct view_node *node)
{
    const char *hostname = node_hostname(node->n);

    view_each_node(other, v)
    {
        if (other != node && strcmp(node_hostname(other->n), hostname) == 0)
            return node->o->id;
    }
    return is_plain(hostname) ? hostname : node->o->id;
}

const char *node_argument_of_copy(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);

    if (node != nullptr)
        return node_argument(v, node);
    return is_plain(copy->hostname) ? copy->hostname : "another node";
}
