/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/text.h"
#include "cli/cmd/resource/network.h"
#include "common/base/ip.h"

bool network_holds(const char *subnet, const char *ip)
{
    struct sw_prefix p, part;

    return sw_prefix_or_ip_parse(subnet, &p) && sw_prefix_or_ip_parse(ip, &part) &&
           sw_prefix_has(p, part.ip);
}

void network_strings(const struct args *args, const char *option, struct strv *out)
{
    const struct strv *l = args_list(args, option);

    for (size_t i = 0; i < l->n; i++)
        text_split(l->v[i], ',', out);
}

static json_t *holder(json_t *config, const char *ip)
{
    size_t i;
    json_t *c;

    json_array_foreach(config, i, c)
    {
        if (network_holds(js_str(c, "Subnet"), ip))
            return c;
    }
    return NULL;
}

static int place(json_t *config, const struct strv *list, const char *key, const char *what,
                 struct sw_err *err)
{
    for (size_t i = 0; i < list->n; i++) {
        json_t *c = holder(config, list->v[i]);

        if (c == NULL)
            return sw_err_set(err, SW_E_INVALID, "no matching subnet for %s %s", what, list->v[i]);
        if (js_get(c, key) != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "cannot configure multiple %ss (%s, %s) on the same subnet (%s)",
                              what, list->v[i], js_str(c, key), js_str(c, "Subnet"));
        js_set_str(c, key, list->v[i]);
    }
    return 0;
}

int network_ipam(const struct args *args, json_t *config, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv subnets = { 0 };
    SW_CLEANUP(strv_fini) struct strv ranges = { 0 };
    SW_CLEANUP(strv_fini) struct strv gateways = { 0 };
    const struct strv *aux = args_list(args, "aux-address");

    network_strings(args, "subnet", &subnets);
    network_strings(args, "ip-range", &ranges);
    network_strings(args, "gateway", &gateways);
    if (subnets.n < ranges.n || subnets.n < gateways.n)
        return sw_err_set(err, SW_E_INVALID,
                          "every ip-range or gateway must have a corresponding subnet");
    for (size_t i = 0; i < subnets.n; i++) {
        json_t *c = json_object();

        js_set_str(c, "Subnet", subnets.v[i]);
        json_array_append_new(config, c);
    }
    if (place(config, &ranges, "IPRange", "range", err) < 0 ||
        place(config, &gateways, "Gateway", "gateway", err) < 0)
        return err->code;
    for (size_t i = 0; i < aux->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *ip = text_cut(aux->v[i], '=', &name);
        json_t *c = ip != NULL ? holder(config, ip) : NULL;

        if (c == NULL)
            return sw_err_set(err, SW_E_INVALID, "no matching subnet for aux-address %s",
                              ip != NULL ? ip : aux->v[i]);
        js_map_set(js_obj(c, "AuxiliaryAddresses"), aux->v[i]);
    }
    return 0;
}
