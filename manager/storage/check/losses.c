/* SPDX-License-Identifier: Apache-2.0
 * losses.c - a service that stays must find its data where it had written it. */
#include "manager/storage/check/losses.h"

#include <string.h>

#include "common/base/array.h"
#include "common/base/path.h"
#include "common/project/mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/project_files.h"
#include "manager/storage/claims/alias.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/slot_mount.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/rename.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

static constexpr size_t LOSSES_MAX = 256; /* the next request is told of the others */

static void losses_fini(struct losses *all)
{
    pb_free(all->now);
    pb_free(all->next);
    pb_free(all->more);
    sw_map_fini(&all->services);
    sw_map_fini(&all->declined);
    sw_free(all->v);
}

void losses_add(struct losses *all, struct loss l)
{
    if (all->n == LOSSES_MAX)
        return;
    sw_array_grow(all->v, all->n, 1);
    all->v[all->n++] = l;
}

bool losses_is_declined(const struct losses *all, const char *source)
{
    return claims_find(all->now, nullptr, source, CLAIM_STATE(LEFT)) != nullptr ||
           sw_strmap_get(&all->declined, source) != nullptr;
}

bool losses_has_files(const struct losses *all, const Swarm__V1__StackClaim *place, uint64_t slot)
{
    const struct data_deploy *d = all->k->deploy;
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(place->source, slot);

    for (size_t i = 0; i < d->n_imports; i++) {
        if (strcmp(d->imports[i].volume, name) == 0)
            return true;
    }
    /* Only its node knows what a new folder contains. Unless it may create it, it rejects a missing one. */
    return (folder_is_name(name) && !place->mount->create_mountpoint) ||
           source_exists(d->view, name);
}

bool losses_has_project_files(const struct check_service *s, const Swarm__V1__Mount *m)
{
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (size_t i = 0; m != nullptr && i < c->n_secrets; i++) {
        const char *file = sw_project_is_part(c->secrets[i]) ? c->secrets[i]->file->name : nullptr;

        if (file != nullptr &&
            sw_container_path_equal(strchr(file + strlen(SW_PROJECT_PARTS), '/'), m->target))
            return true;
    }
    return false;
}

bool losses_is_mounted_by(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const char *source)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = {};

    for (size_t i = 0; i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++)
        sw_strs_add(&paths, c->mounts[i]->target);
    local_volume_slot_paths(v, spec, &paths);
    for (size_t i = 0; i < paths.n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *own = source_of(v, spec, source_mount_at(spec, paths.v[i]), paths.v[i]);

        if (own != nullptr && strcmp(own, source) == 0)
            return true;
    }
    return false;
}

char *losses_declared_name(const struct losses *all, const struct check_service *s,
                           const char *target)
{
    const Swarm__V1__ServiceSpec *spec =
        s->facts->declared != nullptr ? s->facts->declared : s->spec;
    char *name = alias_name_of(all->k->view, spec, source_mount_at(spec, target), target);

    return name != nullptr ? name : sw_strdup("");
}

bool losses_declares(const struct losses *all, const struct check_service *s, const char *name)
{
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (size_t i = 0; *name != '\0' && i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        SW_CLEANUP(sw_free_ptr) char *its = losses_declared_name(all, s, c->mounts[i]->target);

        if (strcmp(its, name) == 0)
            return true;
    }
    return false;
}

const Swarm__V1__StackClaim *losses_claim_at(const Swarm__V1__StackClaims *claims,
                                             const char *service, const char *target)
{
    for (size_t i = 0; i < claims->n_claims; i++) {
        const Swarm__V1__StackClaim *c = claims->claims[i];

        if (c->state != CLAIM_STATE(LEFT) && strcmp(c->service, service) == 0 &&
            sw_container_path_equal(c->target, target))
            return c;
    }
    return nullptr;
}

/* ---- what a service finds in the place of its data ------------------------------------------- */

static bool has_image_volume(const struct check_service *s, const char *target)
{
    for (size_t i = 0; i < s->facts->image_volumes.n; i++) {
        if (sw_container_path_equal(s->facts->image_volumes.v[i], target))
            return true;
    }
    return false;
}

/* A service that has left @source may have been renamed since, so any one counts once none has it. */
static bool is_left_by_all(const Swarm__V1__StackClaims *now, const char *source)
{
    const Swarm__V1__StackClaim *left = claims_find(now, nullptr, source, CLAIM_STATE(LEFT));

    return left != nullptr && *left->service != '\0' && !claims_have_source(now, source);
}

/* @service: the name that @s has in all->now. The users of a home also show what a service had before its stack had claims. */
static bool has_left(const struct losses *all, const struct check_service *s, const char *service,
                     const char *target, const char *source, const char *name)
{
    const Swarm__V1__Volume *record = volume_record(all->k->view, name);
    bool has_used = claims_find(all->now, service, source, CLAIM_STATE(LEFT)) != nullptr;

    /* That holds even if the service still has the data at another path. */
    if (claims_find_at(all->now, service, target, source, CLAIM_STATE(LEFT)) != nullptr)
        return source_data_node(all->k->view, name, nullptr) != 0;
    /* The user has declined it, for example when the project was renamed. */
    has_used |= claims_find(all->now, "", source, CLAIM_STATE(LEFT)) != nullptr &&
                claims_find(all->now, nullptr, source, CLAIM_STATE(MOUNTED)) == nullptr;
    for (size_t i = 0; record != nullptr && i < record->n_copies; i++)
        has_used |= volume_users_find(record->copies[i]->users, record->copies[i]->n_users,
                                      service) != nullptr;
    has_used |= is_left_by_all(all->now, source);
    return has_used && source_data_node(all->k->view, name, nullptr) != 0 &&
           claims_find(all->now, service, source, CLAIM_STATE(ORPHANED)) == nullptr &&
           claims_find(all->now, service, source, CLAIM_STATE(MOUNTED)) == nullptr &&
           (s->stored == nullptr ||
            !losses_is_mounted_by(all->k->view, s->stored->s->spec, source));
}

/* A read-only mount is a place too. Return: owned by @all; NULL if the cluster keeps nothing there. */
static const Swarm__V1__StackClaim *place_at(struct losses *all, const struct check_service *s,
                                             const Swarm__V1__Mount *m, const char *target)
{
    SW_CLEANUP(sw_free_ptr) char *source = source_of(all->k->view, s->spec, m, target);
    Swarm__V1__StackClaim *place;

    if (source == nullptr)
        return nullptr;
    place = pb_new(&swarm__v1__stack_claim__descriptor);
    pb_set_string(&place->source, source);
    place->mount = m != nullptr ? pb_clone(m) : nullptr;
    pb_add(&all->more->n_claims, &all->more->claims, place);
    return place;
}

static bool has_other_subpath(const Swarm__V1__Mount *had, const Swarm__V1__Mount *gets)
{
    return had != nullptr && gets != nullptr && volume_mount_is_of_project(had) &&
           volume_mount_is_of_project(gets) &&
           strcmp(had->volume_subpath, gets->volume_subpath) != 0;
}

/* With VOLUME /db/data and the mount data:/db, the rows are not in "data". Moving that mount to /db/data is no switch to other data. */
static bool is_nested_with(const struct losses *all, const Swarm__V1__StackClaim *c,
                           const char *source)
{
    for (size_t i = 0; all->stack != nullptr && i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *other = all->now->claims[i];

        if (other->state != CLAIM_STATE(LEFT) && strcmp(other->service, c->service) == 0 &&
            strcmp(other->source, source) == 0 &&
            (sw_container_path_contains(other->target, c->target) ||
             sw_container_path_contains(c->target, other->target)))
            return true;
    }
    return false;
}

/* A switch to other existing data is accepted, because the file says so. But the same file can mean other data for a service
 * or a stack with another name, because a decision stays with the name. And a relative mount keeps a former bind mount only
 * at its path, and while its service exists. Return: true if the file may not have changed where @s gets @place in place of @c. */
static bool may_be_same_in_file(const struct losses *all, const struct check_service *s,
                                const Swarm__V1__StackClaim *c, const Swarm__V1__StackClaim *place)
{
    const Swarm__V1__StackClaims *own = claims_stored(all->k->view, all->stack);
    const bool is_of_stack = claims_have_source(all->now, place->source);

    if (is_of_stack && folder_is_name(c->source) && place->mount != nullptr &&
        volume_mount_is_of_project(place->mount))
        return true;
    return strcmp(c->service, s->spec->annotations->name) != 0 &&
           (alias_has_source(own, place->source) ||
            (is_of_stack && alias_has_source(all->now, c->source)));
}

static void compare_slots(struct losses *all, struct loss l, const Swarm__V1__StackClaim *place)
{
    const struct view *v = all->k->view;
    const uint64_t last = check_last_slot(l.service->spec);

    for (uint64_t slot = check_first_slot(l.service->spec);
         slot <= last && (l.data = claim_data(v, l.claim, slot)).node != 0 && l.data.slot <= last;
         slot = l.data.slot + 1) {
        SW_CLEANUP(sw_free_ptr) char *had = source_in_slot(l.claim->source, l.data.slot);
        SW_CLEANUP(sw_free_ptr) char *gets = source_in_slot(place->source, l.data.slot);

        if (strcmp(had, gets) == 0) {
            if (all->stack == nullptr || !has_other_subpath(l.claim->mount, place->mount))
                continue;
            l.kind = LOSS_SUBPATH;
            l.source = place->source;
            losses_add(all, l);
            return;
        }
        /* Only a stack can store the decision to return. */
        l.kind = all->stack != nullptr &&
                         has_left(all, l.service, l.claim->service, l.target, place->source, gets)
                     ? LOSS_OLDER
                 : is_nested_with(all, l.claim, place->source) ? LOSS_NESTED
                                                               : LOSS_EMPTY;
        if (l.kind == LOSS_EMPTY && losses_has_files(all, place, l.data.slot)) {
            if (!may_be_same_in_file(all, l.service, l.claim, place))
                continue;
            l.kind = LOSS_OTHER;
        }
        l.source = place->source;
        losses_add(all, l);
        return;
    }
}

static const Swarm__V1__Mount *mount_above(const struct check_service *s, const char *path)
{
    const Swarm__V1__ContainerSpec *container = s->spec->task->container;
    const Swarm__V1__Mount *above = nullptr;

    for (size_t i = 0; i < container->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = container->mounts[i];

        if (sw_container_path_contains(m->target, path) &&
            (above == nullptr || sw_container_path_contains(above->target, m->target)))
            above = m;
    }
    return above;
}

/* True if the nearest mount above the path of @c has the same directory there, as when an upload is added to Git. */
static bool is_in_mount_above(const struct check_service *s, const Swarm__V1__StackClaim *c)
{
    const Swarm__V1__Mount *above = mount_above(s, c->target);
    SW_CLEANUP(sw_free_ptr) char *had = nullptr;
    SW_CLEANUP(sw_free_ptr) char *has = nullptr;
    SW_CLEANUP(sw_free_ptr) char *outer = nullptr;
    SW_CLEANUP(sw_free_ptr) char *inner = sw_path_clean(c->target);

    if (above == nullptr || c->mount == nullptr || above->type != c->mount->type ||
        has_image_volume(s, c->target))
        return false;
    outer = sw_path_clean(above->target);
    if (strncmp(inner, outer, strlen(outer)) != 0)
        return false;
    had = sw_asprintf("/%s/%s", c->mount->source, c->mount->volume_subpath);
    has = sw_asprintf("/%s/%s/%s", above->source, above->volume_subpath, inner + strlen(outer));
    return sw_container_path_equal(had, has);
}

/* A slot volume that an image's VOLUME has caused stays mounted whatever the next image declares. */
static bool keeps_without_mount(const struct losses *all, const struct check_service *s,
                                const Swarm__V1__StackClaim *c)
{
    SW_CLEANUP(sw_free_ptr) char *own = slot_mount_source(s->spec, c->target);
    SW_CLEANUP(sw_strs_fini) struct sw_strs kept = {};

    /* Release 2.0 has recorded the path of a mount without a source as one that the image lacks. */
    local_volume_kept_paths(all->k->view, s->spec->annotations, &kept);
    if (s->stored != nullptr &&
        local_volume_has_mount_at(s->stored->s->spec->task->container, c->target) &&
        !has_image_volume(s, c->target) && !sw_strs_has(&kept, c->target))
        return false;
    return strcmp(own, c->source) == 0 &&
           (has_image_volume(s, c->target) ||
            losses_claim_at(all->next, s->spec->annotations->name, c->target) != nullptr);
}

/* True if the path of @c is now in a new mount above it, which has other existing data. If an alias has chosen that,
 * the file may only have moved the mount. */
static bool is_switched_above(struct losses *all, const struct check_service *s,
                              const Swarm__V1__StackClaim *c)
{
    const Swarm__V1__Mount *above = mount_above(s, c->target);
    const Swarm__V1__StackClaim *place;
    SW_CLEANUP(sw_free_ptr) char *name = nullptr;

    place = above != nullptr ? place_at(all, s, above, above->target) : nullptr;
    if (place == nullptr || has_image_volume(s, c->target) ||
        (s->facts->declared != nullptr &&
         !pb_equal(source_mount_at(s->facts->declared, above->target), above)))
        return false;
    name = source_in_slot(place->source, check_first_slot(s->spec));
    return strcmp(place->source, c->source) != 0 &&
           losses_claim_at(all->now, c->service, above->target) == nullptr &&
           source_exists(all->k->view, name) && !may_be_same_in_file(all, s, c, place) &&
           !has_left(all, s, c->service, above->target, place->source, name);
}

/* Images move their VOLUME up when they change where the data is, as PostgreSQL 18 has. */
static void check_new_volumes(struct losses *all, struct loss l)
{
    const struct check_service *s = l.service;

    for (size_t i = 0; s->stored != nullptr && !check_has_same_image(s->spec, s->stored->s->spec) &&
                       i < s->facts->image_volumes.n;
         i++) {
        const char *path = s->facts->image_volumes.v[i];
        const Swarm__V1__StackClaim *place;

        if (!sw_container_path_contains(path, l.target) ||
            sw_container_path_equal(path, l.target) ||
            !source_is_unnamed(source_mount_at(s->spec, path)) ||
            losses_claim_at(all->now, s->spec->annotations->name, path) != nullptr ||
            (place = place_at(all, s, nullptr, path)) == nullptr)
            continue;
        l.data = claim_data(all->k->view, l.claim, 0);
        if (l.data.node == 0 || losses_has_files(all, place, l.data.slot))
            continue;
        l.kind = LOSS_COVERED;
        l.is_switched = claims_find_at(all->next, s->spec->annotations->name, l.target,
                                       l.claim->source, CLAIM_STATE(MOUNTED)) == nullptr &&
                        source_mount_at(s->spec, l.target) != nullptr;
        l.target = path;
        l.source = place->source;
        losses_add(all, l);
        return;
    }
}

/* The path of a VOLUME that an earlier image had is remembered, but only a slot that has written there gets the mount.
 * Return: true if @slot had no mount at the path of @c. Without a task to tell, @s shows whether it has such a VOLUME. */
static bool is_unmounted(const struct losses *all, const struct check_service *s,
                         const Swarm__V1__StackClaim *c, uint64_t slot)
{
    const struct view_service *had = view_service_by_name(all->k->view, c->service);
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(c->source, slot);

    if (c->mount != nullptr ||
        (had != nullptr && source_mount_at(had->s->spec, c->target) != nullptr) ||
        source_data_node(all->k->view, name, nullptr) != 0)
        return false;
    if (had == nullptr)
        return s->facts->knows_image && !has_image_volume(s, c->target) &&
               source_mount_at(s->facts->declared != nullptr ? s->facts->declared : s->spec,
                               c->target) == nullptr;
    service_each_task(t, had)
    {
        if (t->t->slot == slot && task_is_live(t->t) &&
            status_state(t->t) == SWARM__V1__TASK_STATE__TASK_RUNNING)
            return !local_volume_is_of_image(t->t, c->target);
    }
    return !has_image_volume(s, c->target);
}

/* Return: the claim whose mount has had the files at @path in the slot of @l; or NULL. */
static const Swarm__V1__StackClaim *claim_above(const struct losses *all, const struct loss *l,
                                                const char *path)
{
    const Swarm__V1__StackClaim *found = nullptr;

    for (size_t i = 0; i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->now->claims[i];

        if (c->state != CLAIM_STATE(LEFT) && strcmp(c->service, l->claim->service) == 0 &&
            sw_container_path_contains(c->target, path) &&
            (found == nullptr || sw_container_path_contains(found->target, c->target)) &&
            !is_unmounted(all, l->service, c, l->data.slot))
            found = c;
    }
    return found;
}

/* True if @place would hide data of @l in any slot. That is then set in @l. */
static bool hides_data(const struct losses *all, struct loss *l, const Swarm__V1__StackClaim *place)
{
    const struct check_service *s = l->service;
    const uint64_t last = strstr(l->claim->source, SOURCE_SLOT) != nullptr
                              ? SOURCE_SLOTS_MAX
                              : check_last_slot(s->spec);
    /* The VOLUME of an earlier image is mounted only in the slots that have written to it. */
    const bool is_kept = source_mount_at(s->spec, place->target) == nullptr &&
                         !has_image_volume(s, place->target) &&
                         (s->stored == nullptr || s->facts->knows_image);

    for (uint64_t slot = check_first_slot(s->spec);
         slot <= last && (l->data = claim_data(all->k->view, l->claim, slot)).node != 0;
         slot = l->data.slot + 1) {
        SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(place->source, l->data.slot);

        if (claim_above(all, l, place->target) != l->claim)
            continue;
        if (!losses_has_files(all, place, l->data.slot)
                ? !is_kept
                : strcmp(place->source, l->claim->source) == 0 ||
                      may_be_same_in_file(all, s, l->claim, place) ||
                      has_left(all, s, l->claim->service, place->target, place->source, name))
            return true;
    }
    return false;
}

/* Return: true if it has added a loss, because @path is a new place for data inside that of @l. */
static bool check_place_inside(struct losses *all, struct loss l, const char *path)
{
    const struct check_service *s = l.service;
    const Swarm__V1__Mount *m = source_mount_at(s->spec, path);
    const size_t n = all->more->n_claims;
    const Swarm__V1__StackClaim *place;

    if (!sw_container_path_contains(l.target, path) || sw_container_path_equal(l.target, path) ||
        losses_has_project_files(s, m) ||
        (s->stored != nullptr &&
         (m != nullptr ? source_mount_at(s->stored->s->spec, path) != nullptr
                       : check_has_same_image(s->spec, s->stored->s->spec))))
        return false;
    place = losses_claim_at(all->more, s->spec->annotations->name, path);
    if (place == nullptr) {
        claims_add_path(all->more, all->k->view, s->spec, path);
        if (all->more->n_claims == n)
            return false;
        place = all->more->claims[n];
    }
    /* As for an upload, it is a directory of the same volume. */
    if (m != nullptr && l.claim->mount != nullptr && strcmp(place->source, l.claim->source) == 0 &&
        strcmp(m->volume_subpath, l.claim->mount->volume_subpath) != 0)
        return false;
    if (!hides_data(all, &l, place))
        return false;
    l.kind = LOSS_HIDDEN;
    l.target = path;
    l.source = place->source;
    losses_add(all, l);
    return true;
}

/* The leader does not know in which directories a task has written. For the files of a project, the client asks the node. */
static void check_places_inside(struct losses *all, struct loss l)
{
    const struct check_service *s = l.service;
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;
    bool is_done = losses_has_project_files(s, source_mount_at(s->spec, l.target));

    for (size_t i = 0; !is_done && i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++)
        is_done = check_place_inside(all, l, c->mounts[i]->target);
    for (size_t i = 0; !is_done && i < s->facts->image_volumes.n; i++)
        is_done = check_place_inside(all, l, s->facts->image_volumes.v[i]);
    /* The VOLUMEs of earlier images. A service that returns under a former name gets those that it had written then, and an
     * image that is not known, as in a rollback, may have any of them. */
    for (size_t i = 0; !is_done && i < all->next->n_claims; i++) {
        const Swarm__V1__StackClaim *place = all->next->claims[i];

        if (place->mount == nullptr && strcmp(place->service, s->spec->annotations->name) == 0 &&
            (s->stored != nullptr ? !s->facts->knows_image
                                  : claim_data(all->k->view, place, 0).node != 0))
            is_done = check_place_inside(all, l, place->target);
    }
}

void losses_check_claim(struct losses *all, const struct check_service *s,
                        const Swarm__V1__StackClaim *c)
{
    const Swarm__V1__Mount *m = source_mount_at(s->spec, c->target);
    const Swarm__V1__Mount at = { .target = c->target };
    const Swarm__V1__StackClaim *place;
    struct loss l = { .service = s, .target = c->target, .claim = c };
    const size_t n = all->n;
    bool has_place;

    if (c->is_released || !volume_policy_follows(s->spec) ||
        !folder_mount_is_data(s->spec->annotations, &at))
        return;
    /* Under another name, a VOLUME of the image is a new place. */
    has_place = m != nullptr ? m->type != SWARM__V1__MOUNT__TYPE__TMPFS
                             : keeps_without_mount(all, s, c) ||
                                   (strcmp(c->service, s->spec->annotations->name) != 0 &&
                                    has_image_volume(s, c->target));
    if (m == nullptr && !has_place && (is_in_mount_above(s, c) || is_switched_above(all, s, c)))
        return;
    if (!has_place) {
        l.kind = LOSS_NOTHING;
        l.data = claim_data(all->k->view, c, 0);
        /* Outside a stack there is no file that could have lost a line: the user has typed --mount-rm. */
        if (l.data.node != 0 && all->stack != nullptr)
            losses_add(all, l);
    } else if ((place = place_at(all, s, m, c->target)) != nullptr) {
        compare_slots(all, l, place);
    }
    if (all->n == n && all->stack != nullptr)
        check_new_volumes(all, l);
    if (all->n == n && all->stack != nullptr)
        check_places_inside(all, l);
}

/* ---- a name whose data was passed on --------------------------------------------------------- */

/* Return: the claim of another service that has the source of @place under another name than @name; or NULL. */
static const Swarm__V1__StackClaim *find_rival(const struct losses *all,
                                               const Swarm__V1__StackClaim *place, const char *name)
{
    const struct view *v = all->k->view;

    for (size_t i = 0; alias_has_source(all->now, place->source) && i < all->next->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->next->claims[i];

        if (strcmp(c->source, place->source) == 0 && strcmp(c->service, place->service) != 0 &&
            claims_find(all->now, c->service, c->source, CLAIM_STATE(MOUNTED)) != nullptr &&
            !losses_declares(all, sw_strmap_get(&all->services, c->service), name))
            return c;
    }
    /* What a service outside the deploy calls its data is not known. But no two have the same slot volume by chance. */
    for (size_t i = all->k->deploy->n_specs; *name == '\0' && i < all->k->n; i++) {
        const Swarm__V1__Annotations *a = all->k->services[i].spec->annotations;
        const Swarm__V1__StackClaims *its = claims_stored(v, stack_name_of(a));

        if (alias_has_source(its, place->source) &&
            claims_find(its, a->name, place->source, CLAIM_STATE(MOUNTED)) != nullptr)
            return claims_find(its, a->name, place->source, CLAIM_STATE(MOUNTED));
    }
    return nullptr;
}

/* Staging must not get the data of production while that has a revision without it. What a service of that stack mounts is
 * refused by sharing.c. Return: the claim of the running stack *@stack of the same project; or NULL. */
static const Swarm__V1__StackClaim *find_former_owner(const struct losses *all,
                                                      const struct check_service *s,
                                                      const Swarm__V1__StackClaim *place,
                                                      const char **stack)
{
    const struct data_deploy *d = all->k->deploy;
    const Swarm__V1__Mount *m = place->mount;

    if (d->project_of == nullptr || m == nullptr ||
        folder_mount_use(s->spec->annotations, m) == SW_MOUNT_SHARED ||
        (!folder_is_name(place->source) && check_stack_of_mount(m) == nullptr) ||
        claims_own_part(all->stack, place->source) != nullptr ||
        claims_have_source(all->now, place->source) ||
        claims_find(all->now, nullptr, place->source, CLAIM_STATE(LEFT)) != nullptr ||
        alias_has_source(all->now, place->source))
        return nullptr;
    resource_each(r, d->view, RESOURCE_STACK_CLAIMS)
    {
        const Swarm__V1__StackClaims *its = claims_stored(d->view, r->name);

        if (its->removed_ns != 0 ||
            claims_find(its, nullptr, place->source, CLAIM_STATE(MOUNTED)) != nullptr)
            continue;
        for (size_t i = 0; i < its->n_claims; i++) {
            const Swarm__V1__StackClaim *c = its->claims[i];

            if (strcmp(c->source, place->source) == 0 && *c->service != '\0' &&
                claim_data(d->view, c, 0).node != 0 &&
                d->project_of(d->arg, r->name) == DATA_PROJECT_SAME) {
                *stack = r->name;
                return c;
            }
        }
    }
    return nullptr;
}

/* True if a service that is not in the deploy has the source of @place at its path, as after a rename. */
static bool takes_place_of_another(const struct losses *all, const Swarm__V1__StackClaim *place)
{
    for (size_t i = 0; i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->now->claims[i];
        const struct view_service *s = view_service_by_name(all->k->view, c->service);

        if (c->state == CLAIM_STATE(MOUNTED) && strcmp(c->source, place->source) == 0 &&
            sw_container_path_equal(c->target, place->target) && s != nullptr &&
            rename_is_dropped(all->k->view, all->k->deploy->dropped, s->o->key))
            return true;
    }
    return false;
}

/* After data2 has become another name for data, a new volume "data" may be meant to be that one, or not. */
static void check_new_place(struct losses *all, const Swarm__V1__StackClaim *place)
{
    const struct check_service *s = sw_strmap_get(&all->services, place->service);
    SW_CLEANUP(sw_free_ptr) char *name = nullptr;
    const Swarm__V1__StackAlias *chosen;
    const Swarm__V1__StackClaim *rival;
    const char *stack = nullptr;

    if (!s->is_examined ||
        claims_find(all->now, place->service, place->source, CLAIM_STATE(MOUNTED)) != nullptr ||
        (s->stored == nullptr && takes_place_of_another(all, place)))
        return;
    name = losses_declared_name(all, s, place->target);
    chosen = alias_find(all->now, place->service, place->target, name);
    if (chosen == nullptr && ((rival = find_rival(all, place, name)) != nullptr ||
                              (rival = find_former_owner(all, s, place, &stack)) != nullptr))
        losses_add(all, (struct loss){ .kind = LOSS_TAKEN,
                                       .service = s,
                                       .target = place->target,
                                       .source = place->source,
                                       .claim = rival,
                                       .stack = stack });
}

/* ---- a deploy -------------------------------------------------------------------------------- */

/* True if @c has only a part of a project's volume, as ./nginx.conf has beside another service's mount of ".". */
static bool has_subpath(const Swarm__V1__StackClaim *c)
{
    return c->mount != nullptr && volume_mount_is_of_project(c->mount) &&
           strcmp(c->mount->volume_subpath, SW_PROJECT_ROOT) != 0;
}

static void release_unwritten_subpaths(struct losses *all)
{
    const struct data_deploy *d = all->k->deploy;

    for (size_t i = 0; d->is_unwritten != nullptr && i < all->now->n_claims; i++) {
        Swarm__V1__StackClaim *c = all->now->claims[i];

        c->is_released |=
            has_subpath(c) && d->is_unwritten(d->arg, c->source, c->mount->volume_subpath);
    }
}

static void ask_about_subpaths(const struct losses *all)
{
    const struct data_deploy *d = all->k->deploy;

    for (size_t i = 0; d->ask_node != nullptr && i < all->n; i++) {
        const struct loss *l = &all->v[i];
        const Swarm__V1__Volume *record = volume_record(d->view, l->claim->source);

        /* One node cannot answer for the homes of other replicas. */
        if (l->stack == nullptr && l->data.node != 0 && has_subpath(l->claim) &&
            (record == nullptr || volume_count_homes(record) <= 1))
            d->ask_node(d->arg,
                        &(struct data_subpath){ view_node(d->view, l->data.node), l->claim->source,
                                                l->claim->mount->volume_subpath });
    }
}

static void read_claims(struct losses *all)
{
    const struct check_cluster *k = all->k;

    all->now = all->stack != nullptr ? claims_now(k->view, all->stack, 0)
                                     : pb_new(&swarm__v1__stack_claims__descriptor);
    all->next = pb_new(&swarm__v1__stack_claims__descriptor);
    all->more = pb_new(&swarm__v1__stack_claims__descriptor);
    for (struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        sw_strmap_set(&all->services, s->spec->annotations->name, s);
        /* It is in no stack, or is about to join this one. */
        if (s->stored != nullptr && !stack_owns(all->stack, s->stored->s->spec->annotations))
            claims_add_service(all->now, k->view, s->stored->s->spec);
        claims_add_service(all->next, k->view, s->spec);
        for (size_t i = 0; s->stored == nullptr && i < s->facts->image_volumes.n; i++)
            claims_add_path(all->next, k->view, s->spec, s->facts->image_volumes.v[i]);
    }
}

void refuse_losses(const struct check_cluster *k)
{
    SW_CLEANUP(losses_fini) struct losses all = { .k = k };

    if (k->deploy->n_specs == 0)
        return;
    all.stack = stack_name_of(k->services[0].spec->annotations);
    read_claims(&all);
    release_unwritten_subpaths(&all);
    for (size_t i = 0; i < all.now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all.now->claims[i];
        const struct check_service *s = sw_strmap_get(&all.services, c->service);

        if (s != nullptr && s->is_examined && c->state != CLAIM_STATE(LEFT))
            losses_check_claim(&all, s, c);
    }
    if (all.stack != nullptr) {
        for (size_t i = 0; i < all.next->n_claims; i++)
            check_new_place(&all, all.next->claims[i]);
        losses_check_successors(&all, all.now, nullptr);
        losses_find_left_behind(&all);
    }
    ask_about_subpaths(&all);
    losses_refuse(&all);
}

/* ---- a volume that no service mounts any more ------------------------------------------------ */

static bool is_mounted_by_other(const struct data_change *c, const char *source)
{
    view_each_service(s, c->view)
    {
        if (s != c->service && losses_is_mounted_by(c->view, s->s->spec, source))
            return true;
    }
    return false;
}

void warn_of_former_volumes(const struct data_change *c, struct data_answer *a)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StackClaims *had = pb_new(&swarm__v1__stack_claims__descriptor);

    if (c->service == nullptr)
        return;
    claims_add_service(had, c->view, c->service->s->spec);
    for (size_t i = 0; i < had->n_claims; i++) {
        const Swarm__V1__StackClaim *claim = had->claims[i];
        const Swarm__V1__Mount at = { .target = claim->target };
        SW_CLEANUP(sw_free_ptr) char *name = nullptr;
        struct claim_data data;

        if (folder_mount_use(c->next->annotations, &at) == SW_MOUNT_DISPOSABLE ||
            pb_equal(source_mount_at(c->next, claim->target),
                     source_mount_at(c->service->s->spec, claim->target)) ||
            losses_is_mounted_by(c->view, c->next, claim->source) ||
            (data = claim_data(c->view, claim, 0)).node == 0 ||
            is_mounted_by_other(c, claim->source))
            continue;
        name = source_in_slot(claim->source, data.slot);
        check_warn(a, sw_asprintf("service %s no longer mounts %s %s, whose data stays on %s "
                                  "until you remove it",
                                  c->next->annotations->name, folder_noun(name), name,
                                  check_node_word(c->view, data.node)));
    }
}
