/* SPDX-License-Identifier: Apache-2.0
 * collect.c - delete what no kept revision of a stack needs.
 *
 * A deploy uploads before it commits. What is older than the last accepted request cannot belong to one that is still
 * running, because that would be refused for its base. */
#include <string.h>

#include "common/base/macro.h"
#include "common/project/mount.h"
#include "manager/stack/removed.h"
#include "manager/stack/steps.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

/* Of the project's files, beyond those of the current, the previous and the last good revision. Every manager has them in
 * memory. */
#define OLDER_FILES_BYTES (8u << 20)
#define CHUNKS_PER_STEP   1000

struct collection {
    struct stack_step *x;
    struct sw_map needed; /* the keys of items, secrets and chunks */
    size_t n_deleted;
};

static void collection_fini(struct collection *c)
{
    sw_map_fini(&c->needed);
}

static void need(struct collection *c, uint64_t key)
{
    if (key != 0)
        sw_map_set(&c->needed, key, c);
}

/* Adds @key to @into. Return: false if it is there or needed already. */
static bool add_key(struct collection *c, uint64_t key, struct sw_map *into)
{
    if (sw_map_get(&c->needed, key) != NULL || sw_map_get(into, key) != NULL)
        return false;
    sw_map_set(into, key, c);
    return true;
}

/* Adds the parts of @t and their chunks to @into. Return: the bytes of those that are new. */
static size_t add_parts(struct collection *c, const Swarm__V1__TaskSpec *t, struct sw_map *into)
{
    size_t bytes = 0;

    for (size_t i = 0; t != NULL && i < t->container->n_secrets; i++) {
        const Swarm__V1__SecretReference *ref = t->container->secrets[i];
        const struct view_object *o =
            sw_project_is_part(ref) ? view_by_name(c->x->view, VIEW_SECRET, ref->name) : NULL;

        if (o == NULL || !add_key(c, o->key, into))
            continue;
        bytes += ((const Swarm__V1__Secret *)o->msg)->spec->data.len;
        for (size_t k = 0; k < stack_chunk_count(o->msg); k++) {
            const Swarm__V1__Resource *chunk = stack_chunk(c->x->view, o->msg, k);

            if (chunk != NULL && add_key(c, chunk->meta->key, into))
                bytes += chunk->payload.len;
        }
    }
    return bytes;
}

static size_t add_files_of(struct collection *c, uint64_t number, struct sw_map *into)
{
    const Swarm__V1__StackManifest *m = stack_manifest(c->x->view, c->x->stack, number);
    size_t bytes = 0;

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(c->x->view, m, i);

        if (item != NULL)
            bytes += add_parts(c, item->spec->task, into);
    }
    return bytes;
}

static void need_items_of(struct collection *c, const Swarm__V1__StackRevision *r)
{
    const Swarm__V1__StackManifest *m = stack_manifest(c->x->view, c->x->stack, r->number);

    need(c, r->manifest);
    for (size_t i = 0; i < m->n_networks; i++)
        need(c, m->networks[i]);
    for (size_t i = 0; i < m->n_services; i++)
        need(c, m->services[i]);
    for (size_t i = 0; i < m->n_kept; i++)
        need(c, m->kept[i]);
    for (size_t i = 0; i < m->n_files; i++) {
        need(c, m->files[i]);
        if (stack_item(c->x->view, m->files[i]) != NULL)
            need(c, stack_item(c->x->view, m->files[i])->file->content);
    }
}

static void need_revisions(struct collection *c)
{
    const Swarm__V1__Stack *s = c->x->stack;
    const Swarm__V1__StackRevision *previous = stack_previous(s);
    size_t older_bytes = 0;

    (void)add_files_of(c, s->target, &c->needed);
    (void)add_files_of(c, s->good, &c->needed);
    (void)add_files_of(c, s->attempt->previous, &c->needed);
    (void)add_files_of(c, previous != NULL ? previous->number : 0, &c->needed);
    for (size_t i = s->n_revisions; i-- > 0;) {
        SW_CLEANUP(sw_map_fini) struct sw_map more = { 0 };

        need_items_of(c, s->revisions[i]);
        if (older_bytes + add_files_of(c, s->revisions[i]->number, &more) <= OLDER_FILES_BYTES)
            older_bytes += add_files_of(c, s->revisions[i]->number, &c->needed);
    }
}

static void need_service(struct collection *c, const struct view_service *vs)
{
    const Swarm__V1__Service *s = vs->s;
    uint64_t version = s->spec_version;
    const Swarm__V1__ServiceSpec *const specs[] = { s->spec, s->previous_spec,
                                                    update_attempt_target(s) };

    need(c, stack_member(c->x->view, s) != NULL ? stack_member(c->x->view, s)->item : 0);
    for (size_t i = 0; i < SW_ARRAY_LEN(specs); i++)
        (void)add_parts(c, specs[i] != NULL ? specs[i]->task : NULL, &c->needed);
    service_each_task(t, vs)
    {
        if (status_ended(t->t) || t->t->spec_version == version)
            continue;
        version = t->t->spec_version;
        (void)add_parts(c, view_task_spec(t, NULL), &c->needed);
    }
}

static void delete_unless_needed(struct collection *c, enum view_kind kind, const void *msg)
{
    const Swarm__V1__Meta *meta = view_meta(msg);
    const bool is_old = (c->x->stack != NULL && meta->key < c->x->stack->first_new_key) ||
                        c->x->now_ns - (int64_t)meta->created_ns > STACK_ABANDONED_NS;

    if (is_old && sw_map_get(&c->needed, meta->key) == NULL && c->n_deleted++ < c->x->batch)
        txn_delete(c->x->txn, kind, msg);
}

static void delete_parts(struct collection *c)
{
    view_each(o, c->x->view, VIEW_SECRET)
    {
        const Swarm__V1__Annotations *a = view_annotations(VIEW_SECRET, o->msg);

        /* A service outside the stack may have been given one. */
        if (stack_owns(c->x->name, a) && view_label(a, SW_LABEL_PROJECT_PATH) != NULL &&
            !stack_object_is_used(c->x->view, o->key))
            delete_unless_needed(c, VIEW_SECRET, o->msg);
    }
}

bool stack_collect(struct stack_step *x)
{
    SW_CLEANUP(collection_fini) struct collection c = { .x = x };
    SW_CLEANUP(keys_fini) struct keys services = { 0 };
    const size_t n = strlen(x->name);
    Swarm__V1__Stack *s = x->stack;
    bool is_empty;

    stack_list_services(x->view, x->name, &services);
    is_empty = services.n == 0 && s != NULL && !s->attempt->is_unwritten;
    if (is_empty && s->n_revisions > 0)
        stack_removed_store(x->view, x->name, s, x->txn);
    while (is_empty && s->n_revisions > 0)
        pb_free(s->revisions[--s->n_revisions]);
    for (size_t i = 0; i < services.n; i++)
        need_service(&c, view_service(x->view, services.v[i]));
    if (s != NULL)
        need_revisions(&c);
    resource_each(r, x->view, RESOURCE_STACK_ITEM)
    {
        if (strncmp(r->name, x->name, n) == 0 && r->name[n] == '/')
            delete_unless_needed(&c, VIEW_RESOURCE, r);
    }
    resource_each(r, x->view, RESOURCE_STACK_MEMBER)
    {
        const Swarm__V1__StackMember *m =
            resource_payload(x->view, r, &swarm__v1__stack_member__descriptor);

        if (m != NULL && strcmp(m->stack, x->name) == 0 && sw_map_get(&c.needed, m->item) == NULL &&
            c.n_deleted++ < x->batch)
            resource_delete(x->txn, r);
    }
    /* Without a record, no revision says which files are needed. The client of an empty stack removes its secrets. */
    if (s != NULL && !is_empty)
        delete_parts(&c);
    return is_empty && c.n_deleted <= x->batch;
}

void stack_collect_chunks(const struct view *v, struct txn *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map listed = { 0 };

    view_each(o, v, VIEW_SECRET)
    {
        const Swarm__V1__Secret *secret = o->msg;

        for (size_t i = 0; i < stack_chunk_count(secret); i++) {
            const Swarm__V1__Resource *chunk = stack_chunk(v, secret, i);

            if (chunk != NULL)
                sw_map_set(&listed, chunk->meta->key, x);
        }
    }
    resource_each(r, v, RESOURCE_STACK_CHUNK)
    {
        if (sw_map_get(&listed, r->meta->key) == NULL && txn_len(x) < CHUNKS_PER_STEP) {
            resource_delete(x, r);
            txn_mark(x);
        }
    }
}
