/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/stack.h"

#include <string.h>

#include "common/base/strs.h"
#include "common/project/chunks.h"
#include "common/rules/label.h"
#include "common/rules/plugin_name.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/revision.h"
#include "manager/view/slot_mount.h"
#include "manager/view/view_private.h"
#include "proto/pb.h"

const Swarm__V1__Stack *stack_of(const struct view *v, const Swarm__V1__Resource *r)
{
    const Swarm__V1__Stack *s = resource_payload(v, r, &swarm__v1__stack__descriptor);

    return s != NULL && s->attempt != NULL ? s : NULL;
}

const Swarm__V1__Stack *stack_find(const struct view *v, const char *name)
{
    return stack_of(v, resource_find(v, RESOURCE_STACK, name));
}

const char *stack_name_of(const Swarm__V1__Annotations *a)
{
    return view_label(a, SW_LABEL_STACK);
}

bool stack_owns(const char *stack, const Swarm__V1__Annotations *a)
{
    const char *its = stack_name_of(a);

    return stack != NULL && its != NULL && strcmp(its, stack) == 0;
}

Swarm__V1__StackRevision *stack_revision(const Swarm__V1__Stack *s, uint64_t number)
{
    for (size_t i = 0; s != NULL && i < s->n_revisions; i++) {
        if (s->revisions[i]->number == number)
            return s->revisions[i];
    }
    return NULL;
}

bool stack_has_completed(const Swarm__V1__StackRevision *r, const char *name)
{
    for (size_t i = 0; r != nullptr && i < r->n_completed; i++) {
        if (strcmp(r->completed[i], name) == 0)
            return true;
    }
    return false;
}

const Swarm__V1__StackRevision *stack_previous(const Swarm__V1__Stack *s)
{
    const Swarm__V1__StackRevision *now = stack_revision(s, s->target);
    uint64_t below = s->target;

    for (size_t i = s->n_revisions; now != NULL && i-- > 0;) {
        const Swarm__V1__StackRevision *r = s->revisions[i];

        if (r->number > below)
            continue;
        if (r->fingerprint != now->fingerprint && r->result == STACK_RESULT(WORKED))
            return r;
        if (r->fingerprint != now->fingerprint || r->restores == 0)
            continue;
        below = r->restores;
        /* It differs from that one if a service has kept its specification. */
        if (stack_revision(s, below) != nullptr)
            now = stack_revision(s, below);
    }
    return NULL;
}

const Swarm__V1__StackItem *stack_item(const struct view *v, uint64_t key)
{
    return resource_payload(v, resource_by_key(v, RESOURCE_STACK_ITEM, key),
                            &swarm__v1__stack_item__descriptor);
}

const Swarm__V1__StackManifest *stack_manifest(const struct view *v, const Swarm__V1__Stack *s,
                                               uint64_t number)
{
    static const Swarm__V1__StackManifest empty = SWARM__V1__STACK_MANIFEST__INIT;
    const Swarm__V1__StackRevision *r = stack_revision(s, number);
    const Swarm__V1__StackItem *item = r != NULL ? stack_item(v, r->manifest) : NULL;

    return item != NULL && item->item_case == SWARM__V1__STACK_ITEM__ITEM_MANIFEST ? item->manifest
                                                                                   : &empty;
}

const Swarm__V1__StackService *stack_service(const struct view *v, uint64_t key)
{
    const Swarm__V1__StackItem *item = stack_item(v, key);

    return item != NULL && item->item_case == SWARM__V1__STACK_ITEM__ITEM_SERVICE ? item->service
                                                                                  : NULL;
}

const Swarm__V1__StackService *stack_service_at(const struct view *v,
                                                const Swarm__V1__StackManifest *m, size_t i)
{
    return stack_service(v, i < m->n_services ? m->services[i] : m->kept[i - m->n_services]);
}

bool stack_target_has(const struct view *v, const Swarm__V1__Stack *s, uint64_t item, bool or_kept)
{
    const Swarm__V1__StackManifest *m = stack_manifest(v, s, s->target);

    for (size_t i = 0; i < m->n_services + (or_kept ? m->n_kept : 0); i++) {
        if ((i < m->n_services ? m->services[i] : m->kept[i - m->n_services]) == item)
            return true;
    }
    return false;
}

static void add_image(const char *reference, const char *digest, struct sw_strs *out)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_asprintf("%s %s", reference, digest);

    sw_strs_insert(out, text);
}

/* @seen has the keys of the items that were added, since revisions share most of them. */
static void add_images(const struct view *v, const Swarm__V1__StackManifest *m, struct sw_map *seen,
                       struct sw_strs *out)
{
    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const uint64_t key = i < m->n_services ? m->services[i] : m->kept[i - m->n_services];
        const Swarm__V1__StackService *item = stack_service(v, key);
        const Swarm__V1__ContainerSpec *c = item != NULL ? item->spec->task->container : NULL;

        if (c == nullptr || sw_map_get(seen, key) != nullptr)
            continue;
        sw_map_set(seen, key, seen);
        add_image(c->image, c->image_digest, out);
        for (size_t k = 0; k < c->n_mounts; k++) {
            if (c->mounts[k]->type == SWARM__V1__MOUNT__TYPE__IMAGE)
                add_image(c->mounts[k]->source, "", out);
        }
    }
}

void stack_pin_images(const struct view *v, Swarm__V1__Stack *edit)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs images = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };

    for (size_t i = 0; i < edit->n_revisions; i++) {
        if (edit->revisions[i]->result == STACK_RESULT(WORKED))
            add_images(v, stack_manifest(v, edit, edit->revisions[i]->number), &seen, &images);
    }
    while (edit->n_images > 0)
        sw_free(edit->images[--edit->n_images]);
    sw_free(sw_steal(edit->images));
    for (size_t i = 0; i < images.n; i++)
        pb_add(&edit->n_images, &edit->images, sw_strdup(images.v[i]));
}

const Swarm__V1__StackMember *stack_member(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = resource_get(
        v, RESOURCE_STACK_MEMBER, s->spec->annotations->name, &swarm__v1__stack_member__descriptor);

    return m != NULL && m->service == s->meta->key ? m : NULL;
}

bool stack_has_changed(const Swarm__V1__Stack *s, const Swarm__V1__StackMember *m)
{
    return m != nullptr && m->pass > s->good_pass &&
           (s->attempt == nullptr || m->pass > s->attempt->base_pass) &&
           m->pass != m->restarted_pass;
}

const Swarm__V1__StackService *stack_member_item(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);

    return m != NULL ? stack_service(v, m->item) : NULL;
}

uint64_t stack_fingerprint(const Swarm__V1__ServiceSpec *spec, bool keeps_replicas)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *copy = pb_clone(spec);
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    Swarm__V1__ContainerSpec *c = copy->task->container;

    if (keeps_replicas && mode_is_replicated(copy))
        copy->replicated->replicas = 0;
    copy->task->force_update = 0;
    c->exclusive_lease_ns = 0; /* the leader may change it */
    /* Unless a mount names the driver, the volume decides whether it is replicated. */
    slot_mounts_remove(c);
    for (size_t i = 0; i < c->n_mounts; i++)
        c->mounts[i]->replicated &= sw_driver_is_plugin(c->mounts[i]->volume_driver);
    pb_set_string(&copy->registry_auth, "");
    pb_free(sw_steal(copy->time_zone));
    for (size_t i = 0; i < revision_refs(copy->task); i++) {
        Swarm__V1__Revision **revision = revision_ref_at(copy->task, i).revision;

        pb_free(sw_steal(*revision));
    }
    (void)pb_pack(copy, &bytes);
    return sw_hash_bytes(bytes.data, bytes.len);
}

bool stack_service_is_modified(const struct view *v, const Swarm__V1__Service *s)
{
    const Swarm__V1__StackMember *m = stack_member(v, s);
    const Swarm__V1__StackService *item = m != NULL ? stack_service(v, m->item) : NULL;

    return item == NULL || (m->spec_version != s->spec_version &&
                            m->fingerprint != stack_fingerprint(s->spec, item->keeps_replicas));
}

bool stack_object_is_used(const struct view *v, uint64_t key)
{
    return sw_map_get(&v->uses, key) != NULL;
}

size_t stack_chunk_count(const Swarm__V1__Secret *secret)
{
    return sw_chunk_index_count(secret->spec->data.data, secret->spec->data.len);
}

const Swarm__V1__Resource *stack_chunk(const struct view *v, const Swarm__V1__Secret *index,
                                       size_t i)
{
    char name[SW_CHUNK_NAME_BYTES];

    sw_chunk_index_name(index->spec->data.data, i, name);
    return resource_find(v, RESOURCE_STACK_CHUNK, name);
}

bool stack_has_chunks(const struct view *v, const Swarm__V1__Secret *secret)
{
    for (size_t i = 0; i < stack_chunk_count(secret); i++) {
        if (stack_chunk(v, secret, i) == NULL)
            return false;
    }
    return true;
}

void stack_list_services(const struct view *v, const char *name, struct keys *out)
{
    view_each(o, v, VIEW_SERVICE)
    {
        if (stack_owns(name, view_annotations(VIEW_SERVICE, o->msg)))
            keys_push(out, o->key);
    }
}
