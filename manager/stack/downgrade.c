/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/downgrade.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/settings/settings.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "manager/volume/shared_mount.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

static constexpr uint64_t SLOTS_MAX = 64; /* whose volumes are examined */

/* ---- images ---------------------------------------------------------------------------------- */

const char *stack_image_digest(const Swarm__V1__ContainerSpec *c)
{
    const char *at = strchr(c->image, '@');

    return at != nullptr ? at + 1 : c->image_digest;
}

static const char *identity_of(const Swarm__V1__ContainerSpec *c)
{
    return *stack_image_digest(c) != '\0' ? stack_image_digest(c) : c->image;
}

static bool has_image(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ContainerSpec *c)
{
    return spec != nullptr && strcmp(identity_of(spec->task->container), identity_of(c)) == 0;
}

struct image {
    const Swarm__V1__ContainerSpec *container;
    json_t *build;    /* the label SW_LABEL_BUILD; NULL if no deploy has built it */
    const char *base; /* NULL for a build of 2.0, whose label has only "Sources" */
    bool is_declared; /* as the project's own */
};

static void image_fini(struct image *image)
{
    json_decref(image->build);
}

/* @spec has the image @c, or is NULL. */
static struct image image_of(const Swarm__V1__ContainerSpec *c, const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__Annotations *a = spec != nullptr ? spec->annotations : nullptr;
    const char *label = view_label(a, SW_LABEL_BUILD);
    struct image image = {
        .container = c,
        .build = label != nullptr ? json_loads(label, 0, nullptr) : nullptr,
        .base = identity_of(c),
        .is_declared = sw_setting_value(SW_LABEL_OWN_IMAGE, view_label(a, SW_LABEL_OWN_IMAGE)) != 0,
    };

    /* "service update --image" leaves the label as it is. */
    if (strcmp(sw_json_text(image.build, "Digest"), identity_of(c)) == 0)
        image.base = json_string_value(json_object_get(image.build, "Base"));
    else
        json_decref(sw_steal(image.build));
    return image;
}

static bool has_source(const struct image *image, const char *digest)
{
    json_t *sources = json_object_get(image->build, "Sources"), *each;
    const char *tag;

    json_object_foreach(sources, tag, each)
    {
        if (json_is_string(each) && strcmp(json_string_value(each), digest) == 0)
            return true;
    }
    return *digest == '\0' && json_object_size(sources) == 0;
}

static bool have_same_base(const struct image *a, const struct image *b)
{
    if (strcmp(identity_of(a->container), identity_of(b->container)) == 0)
        return true;
    if (a->base != nullptr && b->base != nullptr)
        return strcmp(a->base, b->base) == 0;
    if (a->base == nullptr && b->base == nullptr)
        return json_equal(json_object_get(a->build, "Sources"),
                          json_object_get(b->build, "Sources"));
    return a->base == nullptr ? has_source(a, b->base) : has_source(b, a->base);
}

/* ---- data ------------------------------------------------------------------------------------ */

/* An ordinary volume has a home with data before its task has written anything. */
static bool is_written(const struct view *v, const char *name)
{
    const Swarm__V1__Volume *record = volume_record(v, name);

    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const Swarm__V1__NodeVolume *there = local_volume_on(view_node(v, copy->node), name);

        if (copy->has_data && !copy->outdated &&
            (there == nullptr || there->content != MOUNT_CONTENT(EMPTY)))
            return true;
    }
    return replicated_volume_find(v, name) != nullptr;
}

/* @id: of the service; may be NULL. */
static bool writes_data(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *id)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const bool is_local =
            data_mount_kind(m) == DATA_MOUNT_NAMED || data_mount_kind(m) == DATA_MOUNT_BIND;

        /* What a driver stores is not known to be unwritten, and a global service has no homes. */
        if ((!is_local || (mode_is_global(spec) && data_mount_kind(m) == DATA_MOUNT_NAMED)) &&
            shared_mount_needs_one_writer(spec, m))
            return true;
    }
    for (uint64_t slot = 1; slot == 1 || slot <= SW_MIN(mode_replicas(spec), SLOTS_MAX); slot++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes all = { 0 };

        local_data_of_slot(v, spec, id, slot, &all);
        for (size_t i = 0; i < all.n; i++) {
            if ((all.flags[i] & LOCAL_WRITABLE) != 0 && is_written(v, all.names[i]))
                return true;
        }
    }
    return false;
}

/* ---- the history of one service -------------------------------------------------------------- */

struct history {
    const struct stack_return *to;
    const struct view_service *service;   /* NULL if it has been removed */
    const Swarm__V1__ServiceSpec **specs; /* in each revision of the stack, or NULL */
    struct image old;
    uint64_t old_deploy;
};

static void history_fini(struct history *h)
{
    sw_free(h->specs);
    image_fini(&h->old);
}

static const Swarm__V1__ServiceSpec *spec_in(const struct stack_return *to, size_t index,
                                             const char *name)
{
    const Swarm__V1__StackManifest *m =
        stack_manifest(to->view, to->stack, to->stack->revisions[index]->number);

    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(to->view, m, i);

        if (item != nullptr && strcmp(item->spec->annotations->name, name) == 0)
            return item->spec;
    }
    return nullptr;
}

/* A rollback or a withdrawal brings no new image. Return: the last revision up to the restored one that has deployed @old; or 0. */
static uint64_t deploy_of_old(const struct stack_return *to, const Swarm__V1__ServiceSpec *old)
{
    for (size_t i = to->stack->n_revisions; i-- > 0;) {
        const Swarm__V1__StackRevision *r = to->stack->revisions[i];

        if (r->number <= to->revision && r->restores == 0 &&
            has_image(spec_in(to, i, old->annotations->name), old->task->container))
            return r->number;
    }
    return 0;
}

/* An image that no listed revision has deployed counts as newer. */
static bool is_newer(const struct history *h, const Swarm__V1__ContainerSpec *c)
{
    const Swarm__V1__Stack *s = h->to->stack;

    for (size_t i = s->n_revisions; i-- > 0;) {
        if (s->revisions[i]->restores == 0 && has_image(h->specs[i], c))
            return s->revisions[i]->number > h->old_deploy;
    }
    return true;
}

/* Return: the latest specification with the image @c, whose labels describe that; or NULL. */
static const Swarm__V1__ServiceSpec *spec_with(const struct history *h,
                                               const Swarm__V1__ContainerSpec *c)
{
    if (h->service != nullptr && has_image(h->service->s->spec, c))
        return h->service->s->spec;
    for (size_t i = h->to->stack->n_revisions; i-- > 0;) {
        if (has_image(h->specs[i], c))
            return h->specs[i];
    }
    return nullptr;
}

enum relation { SAME_BASE, HARMLESS, MAY_CONVERT };

static enum relation relation_of(const struct history *h, const Swarm__V1__ContainerSpec *c)
{
    SW_CLEANUP(image_fini) struct image image = image_of(c, spec_with(h, c));

    if (have_same_base(&image, &h->old))
        return SAME_BASE;
    return !image.is_declared && is_newer(h, c) ? MAY_CONVERT : HARMLESS;
}

bool stack_writes_are_stale(const struct view_task *t)
{
    return status_ended(t->t) ? status_state(t->t) == SWARM__V1__TASK_STATE__TASK_ORPHANED
                              : view_task_is_away(t);
}

/* @t has run. If the task before it has been deleted, that may have written. */
static bool counts_as_writer(const struct history *h, const struct view_task *t)
{
    const Swarm__V1__TaskStatus *status = t->t->status;
    const bool has_failed = h->to->failed != nullptr &&
                            strcmp(h->to->failed, t->service->s->spec->annotations->name) == 0;

    return status == nullptr || status->writes != SWARM__V1__TASK_STATUS__WRITES__NOTHING ||
           status->interrupted || stack_writes_are_stale(t) ||
           !(status_ended(t->t) ||
             (has_failed && status->state == SWARM__V1__TASK_STATE__TASK_STARTING)) ||
           (!t->t->by_update && t->t->replaces != 0 &&
            view_task(h->to->view, t->t->replaces) == nullptr);
}

/* Tasks show what a revision has done that did not work as a whole. Those before the last one with the old base
 * do not count, because that has run on their data. */
static const char *find_in_tasks(const struct history *h)
{
    const Swarm__V1__ContainerSpec *compared = nullptr;
    enum relation relation = HARMLESS;
    uint64_t last_same = 0, last_newer = 0;
    const char *image = nullptr;

    service_each_task(t, h->service)
    {
        const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);

        if (spec == nullptr || !local_volume_task_has_run(t->t) || one_off_of(t->t) != nullptr)
            continue;
        if (spec->container != compared)
            relation = relation_of(h, spec->container);
        compared = spec->container;
        if (relation == SAME_BASE) {
            last_same = SW_MAX(last_same, t->o->key);
        } else if (relation == MAY_CONVERT && t->o->key > last_newer && counts_as_writer(h, t)) {
            last_newer = t->o->key;
            image = compared->image;
        }
    }
    return last_newer > last_same ? image : nullptr;
}

static const char *find_in_revisions(const struct history *h)
{
    for (size_t i = h->to->stack->n_revisions; i-- > 0;) {
        const Swarm__V1__ServiceSpec *spec = h->specs[i];
        enum relation relation;

        if (spec == nullptr || h->to->stack->revisions[i]->result != STACK_RESULT(WORKED))
            continue;
        relation = relation_of(h, spec->task->container);
        if (relation != HARMLESS)
            return relation == MAY_CONVERT ? spec->task->container->image : nullptr;
    }
    return nullptr;
}

/* A service that has the old base already loses nothing more. */
static bool is_at_risk(const struct history *h, const Swarm__V1__ServiceSpec *old)
{
    const struct view_service *s = h->service;
    SW_CLEANUP(image_fini) struct image now = { 0 };

    if (s == nullptr)
        return writes_data(h->to->view, old, nullptr);
    now = image_of(s->s->spec->task->container, s->s->spec);
    return !have_same_base(&now, &h->old) && (writes_data(h->to->view, s->s->spec, s->o->id) ||
                                              writes_data(h->to->view, old, s->o->id));
}

const char *stack_find_newer_writer(const struct stack_return *to, const char *name,
                                    const Swarm__V1__ServiceSpec *old)
{
    SW_CLEANUP(history_fini)
    struct history h = { .to = to,
                         .service = view_service_by_name(to->view, name),
                         .old = image_of(old->task->container, old) };
    const char *image;

    assert(to->stack != nullptr);
    if (!is_at_risk(&h, old))
        return nullptr;
    h.specs = sw_calloc(to->stack->n_revisions + 1, sizeof(void *));
    for (size_t i = 0; i < to->stack->n_revisions; i++)
        h.specs[i] = spec_in(to, i, name);
    h.old_deploy = deploy_of_old(to, old);
    image = h.service != nullptr ? find_in_tasks(&h) : nullptr;
    return image != nullptr ? image : find_in_revisions(&h);
}

/* The claims include the VOLUMEs of images, and the mounts include the volumes of plugins. */
static bool share_data(const struct view *v, const Swarm__V1__ServiceSpec *a,
                       const Swarm__V1__ServiceSpec *b)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackClaims *all = pb_new(&swarm__v1__stack_claims__descriptor);

    claims_add_service(all, v, a);
    claims_add_service(all, v, b);
    for (size_t i = 0; i < all->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->claims[i];

        if (strcmp(c->service, a->annotations->name) == 0 &&
            claims_find(all, b->annotations->name, c->source, CLAIM_STATE(MOUNTED)) != nullptr)
            return true;
    }
    return shared_mount_find(a, b) != nullptr;
}

const char *stack_find_newer_successor(const struct stack_return *to,
                                       const Swarm__V1__ServiceSpec *old,
                                       const struct sw_map *restored, const char **writer)
{
    SW_CLEANUP(keys_fini) struct keys running = { 0 };
    const char *image = stack_find_newer_writer(to, old->annotations->name, old);

    *writer = old->annotations->name;
    stack_list_services(to->view, stack_name_of(old->annotations), &running);
    for (size_t i = 0; image == nullptr && i < running.n; i++) {
        const Swarm__V1__ServiceSpec *other = view_service(to->view, running.v[i])->s->spec;

        *writer = other->annotations->name;
        if (sw_strmap_get(restored, *writer) == nullptr && share_data(to->view, old, other))
            image = stack_find_newer_writer(to, *writer, old);
    }
    return image;
}
