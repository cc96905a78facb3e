/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/address/request.h"

#include <string.h>

#include "common/rules/floating_address.h"
#include "common/rules/name.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/holds.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

#define INTERFACE_CHARS_MAX 15
#define SETTINGS_BYTES_MAX  4096

int address_find(const struct view *v, const char *address, const Swarm__V1__Resource **out,
                 struct sw_err *err)
{
    struct sw_ip ip;

    if (sw_floating_address_parse(address, &ip, err) < 0)
        return SW_E_INVALID;
    *out = resource_find(v, RESOURCE_FLOATING_ADDRESS, sw_ip_text(ip).s);
    return *out != NULL ? 0
                        : sw_err_set(err, SW_E_NOT_FOUND, "no such floating address: %s", address);
}

static int check_settings(const Swarm__V1__FloatingAddress *a, struct sw_err *err)
{
    SW_CLEANUP(constraint_fini) struct constraint_set set = { 0 };

    if (a->hook[0] != '\0' && !sw_name_is_data(a->hook))
        return sw_err_set(
            err, SW_E_INVALID,
            "a hook is the name of a file in the nodes' hook directory, without a path");
    if (a->interface[0] != '\0' &&
        (!sw_name_is_data(a->interface) || strlen(a->interface) > INTERFACE_CHARS_MAX))
        return sw_err_set(err, SW_E_INVALID, "invalid name of an interface");
    if (protobuf_c_message_get_packed_size(&a->base) > SETTINGS_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the constraints are longer than %d bytes",
                          SETTINGS_BYTES_MAX);
    return constraint_parse(a->constraints, a->n_constraints, &set, err);
}

static int check_unused(const struct view *v, const char *name, struct sw_err *err)
{
    size_t count = 0;

    if (resource_find(v, RESOURCE_FLOATING_ADDRESS, name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "the floating address %s already exists", name);
    resource_each(r, v, RESOURCE_FLOATING_ADDRESS) count++;
    if (count >= SW_FLOATING_ADDRESSES_MAX)
        return sw_err_set(err, SW_E_PRECONDITION, "a swarm can have at most %d floating addresses",
                          SW_FLOATING_ADDRESSES_MAX);
    view_each(o, v, VIEW_NODE)
    {
        const Swarm__V1__Node *n = o->msg;

        if ((n->status != NULL && strcmp(n->status->addr, name) == 0) ||
            (n->description != NULL && strcmp(n->description->data_addr, name) == 0))
            return sw_err_set(err, SW_E_CONFLICT, "%s is the address of node %s", name,
                              view_node_name(view_as_node(o)));
    }
    return 0;
}

int address_add(const struct view *v, const char *address,
                const Swarm__V1__FloatingAddress *settings, int64_t now_ns, struct txn *x,
                struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FloatingAddress *a = pb_clone(settings);
    struct sw_ip ip;

    if (sw_floating_address_parse(address, &ip, err) < 0 || check_settings(a, err) < 0 ||
        check_unused(v, sw_ip_text(ip).s, err) < 0)
        return err->code;
    address_plan(v, txn_next_key(x), sw_ip_text(ip).s, a, now_ns);
    (void)resource_create(x, RESOURCE_FLOATING_ADDRESS, sw_ip_text(ip).s, a);
    return 0;
}

int address_move(const struct view *v, const char *address, const struct view_node *node,
                 int64_t now_ns, struct txn *x, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FloatingAddress *a = NULL;
    const Swarm__V1__Resource *r = NULL;

    if (address_find(v, address, &r, err) < 0)
        return err->code;
    if (holds_covers(v, HOLD_ADDRESSES, r->meta->key))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%s is held since a restore: run \"swarm snapshot release addresses\"",
                          r->name);
    a = pb_clone(address_record(v, r));
    if (address_unfit(a, node) != NULL)
        return sw_err_set(err, SW_E_PRECONDITION, "node %s %s", view_node_name(node),
                          address_unfit(a, node));
    if (address_better_node(v, r->name, a, node) != 0)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "node %s does not serve ports 80 and 443, so it would not keep the address: "
            "see \"swarm https status\"",
            view_node_name(node));
    address_set_holder(a, node->o->key, now_ns);
    address_plan(v, r->meta->key, r->name, a, now_ns);
    resource_update(x, r, a);
    return 0;
}
