/* SPDX-License-Identifier: Apache-2.0
 *
 * Checks of the networks, secrets and configs that a stack would create. */
#include <string.h>

#include "cli/stackfile/check.h"
#include "common/base/ip.h"
#include "common/rules/limit.h"
#include "common/rules/name.h"

int check_data(struct convert *x, const struct yn *at, bool secret, const char *name, size_t bytes)
{
    struct sw_err why;

    bytes += bytes == 0 && x->c->project_dir != NULL; /* Compose accepts an empty secret */
    if (sw_name_data(name, &why) < 0 ||
        (secret ? sw_limit_secret(bytes, &why) : sw_limit_config(bytes, &why)) < 0)
        return yn_fail(at, x->err, "%s: %s", name, why.msg);
    return 0;
}

static int check_pool(struct convert *x, const struct yn *pool, struct sw_prefix *out)
{
    const struct yn *subnet = yn_get(pool, "subnet");
    const struct yn *gateway = yn_get(pool, "gateway");
    struct sw_ip ip;

    if (!sw_prefix_parse(yn_text(subnet), out))
        return yn_fail(subnet, x->err, "\"%s\" is not a subnet such as 10.1.0.0/24",
                       yn_text(subnet));
    if (!sw_prefix_is_subnet(*out))
        return yn_fail(subnet, x->err, "invalid subnet \"%s\": it has host bits set",
                       yn_text(subnet));
    if (gateway != NULL && (!sw_ip_parse(yn_text(gateway), &ip) || !sw_prefix_has(*out, ip)))
        return yn_fail(gateway, x->err, "gateway \"%s\" is not an address of subnet %s",
                       yn_text(gateway), yn_text(subnet));
    return 0;
}

/* A subnet must not overlap an earlier one of this network or of an earlier network. */
static int check_ipam(struct convert *x, const struct yn *networks, size_t at)
{
    const struct yn *pools = yn_at(networks->items[at].value, "ipam.config");

    for (size_t i = 0; pools != NULL && i < pools->n; i++) {
        struct sw_prefix mine, other;

        if (yn_get(pools->items[i].value, "subnet") == NULL)
            continue;
        if (check_pool(x, pools->items[i].value, &mine) < 0)
            return x->err->code;
        for (size_t k = 0; k <= at; k++) {
            const struct yn *n = networks->items[k].value;
            const struct yn *list = convert_is_external(n) ? NULL : yn_at(n, "ipam.config");

            for (size_t j = 0; list != NULL && j < (k < at ? list->n : i); j++) {
                const struct yn *subnet = yn_get(list->items[j].value, "subnet");

                if (sw_prefix_parse(yn_text(subnet), &other) && sw_prefix_overlap(mine, other))
                    return yn_fail(pools->items[i].value, x->err,
                                   "the subnet overlaps the subnet on line %u", subnet->line);
            }
        }
    }
    return 0;
}

/* Networks of these drivers exist on one node only. */
static bool is_local(const char *driver)
{
    return strcmp(driver, "bridge") == 0 || strcmp(driver, "host") == 0 ||
           strcmp(driver, "none") == 0 || strcmp(driver, "null") == 0;
}

/* Only networks that a service uses are created. A service that lists none uses "default". */
static bool is_used(const struct convert *x, const char *key)
{
    const struct yn *services = yn_get(x->c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        const struct yn *used = yn_get(services->items[i].value, "networks");

        if (used == NULL || used->n == 0 ? strcmp(key, "default") == 0 : yn_get(used, key) != NULL)
            return true;
    }
    return false;
}

int check_networks(struct convert *x)
{
    const struct yn *networks = yn_get(x->c->root, "networks");

    for (size_t i = 0; networks != NULL && i < networks->n; i++) {
        const struct yn *n = networks->items[i].value;
        const struct yn *driver = yn_get(n, "driver");
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        struct sw_err why;

        if (convert_is_external(n) || !is_used(x, networks->items[i].key))
            continue;
        name = convert_object_name(x, networks->items[i].key, n);
        if (sw_name_network(name, &why) < 0)
            return yn_fail(n, x->err, "%s", why.msg);
        if (is_local(yn_text(driver)))
            return yn_fail(
                driver, x->err,
                "a network of driver \"%s\" is local to one node; services need \"overlay\"",
                yn_text(driver));
        if (check_ipam(x, networks, i) < 0)
            return x->err->code;
    }
    return 0;
}
