/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/rules/config_from.h"
#include "common/rules/name.h"
#include "common/rules/network_options.h"
#include "common/rules/predefined.h"
#include "manager/api/control/network_ipam.h"
#include "manager/api/control/put.h"
#include "manager/api/control/rollback.h"
#include "manager/api/control/submit.h"
#include "manager/service/allocator/ingress.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/network/subnets.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define INVALID "rpc error: code = InvalidArgument desc = "

static const char *option(const Swarm__V1__NetworkSpec *spec, const char *key)
{
    return label_list_find(spec->driver_opts, spec->n_driver_opts, key);
}

static int check_options(Swarm__V1__NetworkSpec *spec, struct sw_err *err)
{
    const char *enc = option(spec, "encrypted");
    const char *mtu = option(spec, "com.docker.network.driver.mtu");

    if (mtu == NULL)
        mtu = option(spec, "mtu");
    spec->encrypted = enc == NULL || (strcmp(enc, "false") != 0 && strcmp(enc, "0") != 0 &&
                                      strcmp(enc, "no") != 0);
    if (mtu != NULL) {
        uint64_t n;

        if (sw_uint_parse(mtu, 65000, &n) < 0 || n < 576)
            return sw_err_set(err, SW_E_INVALID,
                              INVALID "invalid MTU \"%s\": 576 to 65000 is wanted", mtu);
        spec->mtu = (uint32_t)n;
    }
    return 0;
}

/* The values of the driver's options are checked by each node, when it creates its instance. */
static int check_node_local(const Swarm__V1__NetworkSpec *spec, struct sw_err *err)
{
    bool has_subnet = spec->ipam != NULL && spec->ipam->n_configs > 0;

    if (spec->ingress)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "only an overlay network can be the ingress network");
    if (spec->config_from[0] != '\0' && (has_subnet || spec->ipv6))
        return sw_err_set(err, SW_E_FORBIDDEN, "%s", SW_CONFIG_FROM_SETTINGS);
    if (spec->config_from[0] != '\0' && spec->n_driver_opts > 0)
        return sw_err_set(err, SW_E_FORBIDDEN, "%s", SW_CONFIG_FROM_OPTIONS);
    if (network_config4(spec, 1) != NULL)
        return sw_err_set(err, SW_E_INVALID, "%s driver doesn't support multiple subnets",
                          spec->driver);
    for (size_t i = 0; i < spec->n_driver_opts; i++)
        if (sw_network_option_check(spec->driver, spec->driver_opts[i]->key,
                                    spec->driver_opts[i]->value, err) < 0)
            return err->code;
    return 0;
}

static bool is_known_driver(const Swarm__V1__NetworkSpec *spec)
{
    if (!spec->node_local)
        return strcmp(spec->driver, "overlay") == 0;
    return strcmp(spec->driver, "bridge") == 0 || strcmp(spec->driver, "macvlan") == 0 ||
           strcmp(spec->driver, "ipvlan") == 0;
}

static int check_new(struct control *c, Swarm__V1__NetworkSpec *spec, struct sw_err *err)
{
    struct sw_err why;
    int r;

    if (spec->annotations == NULL || spec->annotations->name[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, INVALID "meta: name must be provided");
    if (sw_name_network(spec->annotations->name, &why) < 0)
        return sw_err_set(err, why.code, INVALID "%.400s", why.msg);
    if (spec->node_local && spec->driver[0] == '\0')
        pb_set_string(&spec->driver, "bridge");
    if (!is_known_driver(spec))
        return sw_err_set(err, SW_E_INVALID, "plugin \"%s\" not found", spec->driver);
    if (view_by_name(c->view, VIEW_NETWORK, spec->annotations->name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "network with name %s already exists",
                          spec->annotations->name);
    if (spec->ingress && control_ingress(c->view) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "rpc error: code = AlreadyExists desc = ingress network (%s) is "
                          "already present",
                          control_ingress(c->view)->name);
    r = spec->node_local ? check_node_local(spec, err) : check_options(spec, err);
    return r < 0 ? r : network_ipam_check(c->view, spec, err);
}

int control_network_create(struct control *c, Swarm__V1__NetworkSpec *spec, control_done *done,
                           void *arg, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Network *n = pb_new(&swarm__v1__network__descriptor);

    n->spec = spec;
    if (check_new(c, spec, err) < 0)
        return err->code;
    return control_create(c, VIEW_NETWORK, sw_steal(n), done, arg, err);
}

int control_network_put(struct control *c, struct txn *x, const Swarm__V1__NetworkSpec *spec,
                        struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Network *n = pb_new(&swarm__v1__network__descriptor);
    const struct view_object *o = view_by_name(c->view, VIEW_NETWORK, spec->annotations->name);

    if (o != NULL &&
        stack_owns(stack_name_of(spec->annotations), view_annotations(VIEW_NETWORK, o->msg)))
        return CONTROL_KEPT;
    n->spec = pb_clone(spec);
    if (check_new(c, n->spec, err) < 0)
        return err->code;
    if (x != NULL)
        (void)txn_create(x, VIEW_NETWORK, sw_steal(n));
    return CONTROL_CREATED;
}

const struct view_object *control_ingress(const struct view *v)
{
    view_each(o, v, VIEW_NETWORK)
    {
        if (((const Swarm__V1__Network *)o->msg)->spec->ingress)
            return o;
    }
    return NULL;
}

static int check_unpublished(struct control *c, struct sw_err *err)
{
    /* An unencrypted one must be replaced before a volume can use it. */
    if (replicated_volumes_exist(c->view) &&
        replicated_volume_check_network(c->view, &(struct sw_err){ 0 }) == 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "rpc error: code = FailedPrecondition desc = ingress network cannot be "
                          "removed because replicated volumes depend on it");
    view_each(o, c->view, VIEW_SERVICE)
    {
        if (endpoint_needs_ingress(((const Swarm__V1__Service *)o->msg)->spec->endpoint))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "rpc error: code = FailedPrecondition desc = ingress network cannot "
                              "be removed because service %s depends on it",
                              o->id);
    }
    return 0;
}

/* True if tasks of an earlier specification of @s can be on network @n. */
static bool was_attached(const Swarm__V1__Service *s, const Swarm__V1__Network *n)
{
    for (size_t i = 0; i < s->n_history; i++) {
        const Swarm__V1__ServiceSpecVersion *h = s->history[i];

        if (n->spec->ingress && h->endpoint != NULL && h->endpoint->n_ports > 0)
            return true;
        for (size_t k = 0; h->task != NULL && k < h->task->n_networks; k++) {
            if (h->task->networks[k]->network == n->meta->key)
                return true;
        }
    }
    return false;
}

static int check_tasks_of(const struct view_service *s, const struct view_object *network,
                          struct sw_err *err)
{
    service_each_task(t, s)
    {
        /* Tasks that are about to end do not hold the network. */
        if (t->t->desired > SWARM__V1__TASK_STATE__TASK_RUNNING ||
            (t->t->status != NULL && t->t->status->state > SWARM__V1__TASK_STATE__TASK_RUNNING))
            continue;
        for (size_t i = 0; i < t->t->n_networks; i++) {
            if (t->t->networks[i]->network == network->key)
                return sw_err_set(
                    err, SW_E_PRECONDITION,
                    "rpc error: code = FailedPrecondition desc = network %s is in use "
                    "by task %s",
                    network->id, t->o->id);
        }
    }
    return 0;
}

static int check_unused(struct control *c, const struct view_object *o, struct sw_err *err)
{
    const Swarm__V1__Network *n = o->msg;

    if (n->spec->ingress && check_unpublished(c, err) < 0)
        return err->code;
    view_each(so, c->view, VIEW_SERVICE)
    {
        const Swarm__V1__TaskSpec *t = ((const Swarm__V1__Service *)so->msg)->spec->task;

        for (size_t i = 0; t != NULL && i < t->n_networks; i++) {
            if (t->networks[i]->network == o->key)
                return sw_err_set(
                    err, SW_E_PRECONDITION,
                    "rpc error: code = FailedPrecondition desc = network %s is in use "
                    "by service %s",
                    o->id, so->id);
        }
    }
    view_each_service(s, c->view)
    {
        if (was_attached(s->s, n) && check_tasks_of(s, o, err) < 0)
            return err->code;
    }
    return 0;
}

static int check_standalone_endpoints(struct control *c, const struct view_object *o,
                                      struct sw_err *err)
{
    view_each(object, c->view, VIEW_NODE)
    {
        const Swarm__V1__Node *n = object->msg;

        for (size_t i = 0; i < n->n_standalone_endpoints; i++)
            if (n->standalone_endpoints[i]->network == o->key)
                return sw_err_set(
                    err, SW_E_PRECONDITION,
                    "rpc error: code = FailedPrecondition desc = network %s is in use "
                    "by container %.12s",
                    o->id, n->standalone_endpoints[i]->container_id);
    }
    return 0;
}

static int remove_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const Swarm__V1__NetworkSpec *spec = ((const Swarm__V1__Network *)o->msg)->spec;
    int r;

    (void)op;
    if (!spec->node_local && sw_predefined_drives(spec->driver))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "rpc error: code = FailedPrecondition desc = network %s (%s) is a swarm "
                          "predefined network and cannot be removed",
                          o->name, o->id);
    r = check_unused(c, o, err);
    if (r == 0)
        r = rollback_check_removal(c->view, o, err);
    if (r == 0)
        r = check_standalone_endpoints(c, o, err);
    if (r == 0)
        txn_delete(x, VIEW_NETWORK, o->msg);
    return r;
}

int control_network_remove(struct control *c, const char *what, control_done *done, void *arg,
                           struct sw_err *err)
{
    static const struct control_change how = { VIEW_NETWORK, remove_make, NULL };

    return control_change(c, &how, what, NULL, done, arg, err);
}

static int enlarge_make(struct control *c, void *subnet, const struct view_object *o, struct txn *x,
                        struct sw_err *err)
{
    if (!((const Swarm__V1__Network *)o->msg)->spec->ingress)
        return sw_err_set(err, SW_E_INVALID,
                          "network %s is not the ingress network; no other network can be enlarged",
                          o->name);
    return ingress_enlarge(c->view, x, o, subnet, err);
}

int control_network_enlarge(struct control *c, const char *what, const char *subnet,
                            control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_NETWORK, enlarge_make, sw_free };
    char *copy = sw_strdup(subnet);

    return control_change(c, &how, what, copy, done, arg, err);
}
