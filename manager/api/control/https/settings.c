/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/https/settings.h"

#include "manager/api/control/put.h"
#include "manager/api/control/submit.h"
#include "manager/https/policy/labels.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/view/https/settings.h"
#include "manager/view/rollout.h"
#include "manager/view/spec_history.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

struct request {
    Swarm__V1__HttpsSettings *base; /* what @next was derived from; may be NULL */
    Swarm__V1__HttpsSettings *next;
};

static void request_free(void *op)
{
    struct request *r = op;

    pb_free(r->base);
    pb_free(r->next);
    sw_free(r);
}

/* @spec is owned. */
static Swarm__V1__Service *update(struct txn *x, const struct view_service *s,
                                  Swarm__V1__ServiceSpec *spec)
{
    Swarm__V1__SpecChange change = SWARM__V1__SPEC_CHANGE__INIT;

    change.action = SPEC_ACTION(UPDATE);
    return control_respecify(x, s, spec, &change);
}

static int put_proxy(struct control *c, const Swarm__V1__HttpsSettings *settings, struct txn *x,
                     struct sw_err *err)
{
    const struct view_service *s = https_proxy_service(c->view);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ServiceSpec *spec = proxy_service_spec(settings, s != NULL ? s->s->spec : NULL, 0);
    Swarm__V1__Service *created;

    if (s == NULL && view_by_name(c->view, VIEW_SERVICE, SW_PROXY_SERVICE) != NULL)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the proxy needs the name " SW_PROXY_SERVICE
                          ", which another service has");
    if (control_ingress(c->view) == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the proxy needs an ingress network: create one with \"swarm network "
                          "create --ingress -d overlay ingress\"");
    if (control_check_ports(c, spec->endpoint, s != NULL ? s->o->key : 0, NULL, err) < 0)
        return sw_err_wrap(
            err, "the proxy needs ports 80 and 443, or an address of its own (--host-ip)");
    if (s != NULL) {
        if (!pb_equal(s->s->spec, spec))
            update(x, s, sw_steal(spec));
        return 0;
    }
    created = pb_new(&swarm__v1__service__descriptor);
    created->spec = sw_steal(spec);
    created->spec_version = created->spec_base = 1;
    txn_create(x, VIEW_SERVICE, created);
    return 0;
}

static int set_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                    struct sw_err *err)
{
    const struct view_service *proxy = https_proxy_service(c->view);
    const Swarm__V1__Cluster *stored = o->msg;
    const struct request *r = op;
    Swarm__V1__Cluster *copy;

    if (!pb_equal(stored->https, r->base))
        return sw_err_set(err, SW_E_SEQUENCE,
                          "another request has changed the HTTPS settings; try again");
    if (r->next->enabled && put_proxy(c, r->next, x, err) < 0)
        return err->code;
    if (!r->next->enabled && proxy != NULL)
        txn_delete(x, VIEW_SERVICE, proxy->s);
    copy = txn_edit(x, o);
    pb_free(copy->https);
    copy->https = pb_clone(r->next);
    return 0;
}

int control_https_set(struct control *c, Swarm__V1__HttpsSettings *next, control_done *done,
                      void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, set_make, request_free };
    const Swarm__V1__Cluster *cluster = view_cluster(c->view);
    struct request *r = sw_malloc(sizeof(*r));

    *r = (struct request){ cluster != NULL && cluster->https != NULL ? pb_clone(cluster->https)
                                                                     : NULL,
                           next };
    return control_change_cluster(c, &how, r, done, arg, err);
}

void control_https_resize(const struct view *v, size_t n_backends, struct txn *x)
{
    const struct view_service *s = https_proxy_service(v);

    if (s != NULL && !proxy_service_has_room(s->s->spec, n_backends))
        update(x, s, proxy_service_spec(https_settings(v), s->s->spec, n_backends));
}

void control_https_attach(const struct view *v, const struct view_service *s, struct txn *x)
{
    Swarm__V1__ServiceSpec *spec;
    Swarm__V1__Service *edit;

    /* An update would apply an unpromoted version to all tasks. */
    if (https_settings(v) == NULL || route_labels_are_attached(s->s->spec) ||
        !route_labels_need_ingress(v, s->s->spec) || rollout_is_unpromoted(s->s))
        return;
    spec = pb_clone(s->s->spec);
    route_labels_resolve(v, spec, NULL);
    edit = update(x, s, spec);
    update_attempt_keep_previous(edit, s->s);
    /* Otherwise an automatic rollback would undo this update, and both would repeat forever. */
    if (edit->previous_spec != NULL)
        route_labels_resolve(v, edit->previous_spec, NULL);
    if (edit->update_attempt != NULL && edit->update_attempt->working_spec != NULL)
        route_labels_resolve(v, edit->update_attempt->working_spec, NULL);
}
