/* SPDX-License-Identifier: Apache-2.0
 * networks.c - adopt user-defined networks, including those of stacks. */
#include <string.h>

#include "cli/adopt/item.h"

static bool is_predefined(const json_t *network)
{
    const char *name = js_str(network, "Name");

    return js_bool(network, "Ingress") || strcmp(name, "bridge") == 0 ||
           strcmp(name, "host") == 0 || strcmp(name, "none") == 0 ||
           strcmp(name, "docker_gwbridge") == 0;
}

static bool is_swarm_scoped(const json_t *network)
{
    return strcmp(js_str(network, "Scope"), "swarm") == 0;
}

static int list(struct adopt *a, struct sw_err *err)
{
    json_t *n;
    size_t i;

    (void)err;
    json_array_foreach(a->there.networks, i, n)
    {
        if (!is_predefined(n) && (!is_swarm_scoped(n) || a->there.services != NULL))
            (void)item_add(a, &kind_network, js_str(n, "Name"), n, js_get(n, "Labels"));
    }
    return 0;
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    const json_t *first = json_array_get(js_get(it->object, "IPAM.Config"), 0);

    if (translate_find(a->here.networks, "Name", it->name) != NULL)
        it->step = STEP_NONE;
    else if (is_swarm_scoped(it->object))
        return adopt_needs_swarm(a, err);
    else if (translate_is_bridge(it->object))
        item_note(a, it,
                  cli_printf("it gets another subnet, because Docker's bridge uses %s",
                             js_str(first, "Subnet")));
    return 0;
}

static int make(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_auto_t *body = translate_network(it->object);
    int r = side_post(&a->here, "/networks/create", NULL, body, err);
    struct sw_err again;

    if (r == 0 || !is_swarm_scoped(it->object))
        return r;
    /* The subnet may be taken, since both swarms allocate from 10.0.1.0 upwards. Try again without
     * it. */
    js_del(body, "IPAM.Config");
    if (side_post(&a->here, "/networks/create", NULL, body, &again) < 0)
        return r;
    printf("The network was given a different subnet. %s\n", err->msg);
    return 0;
}

const struct kind kind_network = { "network", list, examine, make, NULL };
