/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/content.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/project/chunks.h"
#include "common/project/mount.h"
#include "manager/dispatcher/assign.h"
#include "manager/storage/move/orders.h"
#include "manager/view/job/one_off.h"
#include "manager/view/revision.h"
#include "manager/view/stack/stack.h"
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
    const struct view_service *s = t == NULL                  ? NULL
                                   : one_off_of(t->t) != NULL ? one_off_as_replica(v, t).service
                                                              : t->service;

    return s != NULL ? s->s->spec->registry_auth : "";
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

/* A secret that the container gets as a file is sent as it is, whatever it begins with. */
static bool is_index(const struct view *v, const Swarm__V1__ContentRequest *req,
                     const struct view_object *o)
{
    const Swarm__V1__ContainerSpec *c = view_task_spec(view_task(v, req->task), NULL)->container;

    if (o->kind != VIEW_SECRET || stack_chunk_count(o->msg) == 0 || !sw_project_has_mounts(c))
        return false;
    for (size_t i = 0; i < c->n_secrets; i++) {
        if (c->secrets[i]->key == req->key && sw_project_is_part(c->secrets[i]))
            return true;
    }
    return false;
}

/* Appends what lies after the first *@skip bytes of @data and fits, and deducts the skipped ones. */
static void add_to_page(ProtobufCBinaryData *page, uint64_t *skip, const void *data, size_t len)
{
    const size_t from = (size_t)SW_MIN(*skip, (uint64_t)len);
    const size_t n = SW_MIN(len - from, SW_CHUNKS_PAGE_BYTES - page->len);

    memcpy(page->data + page->len, (const uint8_t *)data + from, n);
    page->len += n;
    *skip -= from;
}

/* Return: false if a chunk is missing. */
static bool fill_page(ProtobufCBinaryData *page, const struct view *v,
                      const Swarm__V1__Secret *index, uint64_t offset)
{
    page->data = sw_malloc(SW_CHUNKS_PAGE_BYTES);
    add_to_page(page, &offset, SW_CHUNKS_MAGIC, SW_CHUNKS_MAGIC_BYTES);
    for (size_t i = 0; i < stack_chunk_count(index) && page->len < SW_CHUNKS_PAGE_BYTES; i++) {
        const Swarm__V1__Resource *chunk = stack_chunk(v, index, i);

        if (chunk == NULL)
            return false;
        add_to_page(page, &offset, chunk->payload.data, chunk->payload.len);
    }
    return true;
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
    if (o == NULL) {
        pb_set_bytes(&r->data, auth_of(v, req->task), strlen(auth_of(v, req->task)));
    } else if (!is_index(v, req, o)) {
        fill(r, revision_fields(o->kind, o->msg));
    } else if (!fill_page(&r->data, v, o->msg, req->offset)) {
        content_free(r);
        return sw_err_set(err, SW_E_NOT_FOUND, "its files were not uploaded completely");
    }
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
