/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/content.h"

#include <string.h>

#include "common/crypto/secret.h"
#include "manager/dispatcher/assign.h"
#include "manager/storage/move/orders.h"
#include "manager/view/revision.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

static bool uses(const Swarm__V1__ContainerSpec *c, const Swarm__V1__ContentRequest *req)
{
    for (size_t i = 0; !req->config && i < c->n_secrets; i++) {
        if (c->secrets[i]->key == req->key)
            return true;
    }
    for (size_t i = 0; req->config && i < c->n_configs; i++) {
        if (c->configs[i]->key == req->key)
            return true;
    }
    return false;
}

static bool is_authorized(const struct view *v, uint64_t node, const Swarm__V1__ContentRequest *req)
{
    const struct view_task *t = view_task(v, req->task);
    const Swarm__V1__TaskSpec *spec;

    if (t != NULL && req->registry_auth &&
        (volume_move_needs_image(v, node, t) || replicated_task_needs_image(v, t, node)))
        return true;
    if (t == NULL || node == 0 || t->t->node != node || !assign_is_for_node(t->t) ||
        t->t->desired > SWARM__V1__TASK_STATE__TASK_COMPLETE)
        return false;
    spec = view_task_spec(t, NULL);
    return spec != NULL && spec->container != NULL &&
           (req->registry_auth || uses(spec->container, req));
}

/* Uses the service's current specification, so that an update renews the credentials of older tasks
 * too. */
static const char *auth_of(const struct view *v, uint64_t task)
{
    const struct view_task *t = view_task(v, task);

    return t != NULL && t->service != NULL ? t->service->s->spec->registry_auth : "";
}

/* Return: the object that holds the revision that the task refers to. */
static const struct view_object *holder(const struct view *v, const Swarm__V1__ContentRequest *req)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(view_task(v, req->task), NULL);

    return revision_find(v, req->key, revision_ref_to(spec, req->key).number);
}

static void fill(Swarm__V1__ContentReply *r, struct revision_fields f)
{
    pb_set_bytes(&r->data, f.data->data, f.data->len);
    pb_set_string(&r->templating, *f.templating);
}

int content_for(const struct view *v, uint64_t node, const Swarm__V1__ContentRequest *req,
                Swarm__V1__ContentReply **out, struct sw_err *err)
{
    const struct view_object *o;
    Swarm__V1__ContentReply *r;

    if (!is_authorized(v, node, req))
        return sw_err_set(err, SW_E_PERMISSION, "no task of this node uses it");
    o = req->registry_auth ? NULL : holder(v, req);
    if (o == NULL && !req->registry_auth)
        return sw_err_set(err, SW_E_NOT_FOUND, "it was removed");
    r = pb_new(&swarm__v1__content_reply__descriptor);
    if (o != NULL)
        fill(r, revision_fields(o->kind, o->msg));
    else
        pb_set_bytes(&r->data, auth_of(v, req->task), strlen(auth_of(v, req->task)));
    *out = r;
    return 0;
}

Swarm__V1__ContentReply *content_registry_auth(const struct view *v, uint64_t service)
{
    const struct view_service *s = view_service(v, service);
    Swarm__V1__ContentReply *r = pb_new(&swarm__v1__content_reply__descriptor);

    if (s != NULL)
        pb_set_bytes(&r->data, s->s->spec->registry_auth, strlen(s->s->spec->registry_auth));
    return r;
}

void content_free(Swarm__V1__ContentReply *r)
{
    if (r == NULL)
        return;
    sw_wipe(r->data.data, r->data.len);
    pb_free(r);
}
