/* SPDX-License-Identifier: Apache-2.0
 * left_behind.c - written data must not lose its last mount while a service gets an empty place for data.
 *
 * The data is that of the services which the deploy removes, of removed stacks, or of no stack at all. For each of these
 * owners, the data is paired with the places, so that the refusal can offer a command. Only the user decides that a
 * pair belongs together. */
#include <string.h>

#include "common/base/array.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "manager/storage/check/losses.h"
#include "manager/storage/claims/alias.h"
#include "manager/view/each.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

/* What data and a place have in common. */
enum match : uint8_t { MATCH_NOTHING, MATCH_PATH, MATCH_SERVICE_AND_PATH, MATCH_NAME };

struct place {
    const Swarm__V1__StackClaim *claim;
    enum loss_kind kind;
    enum match least; /* with less, it is no place for the data */
    char *name;       /* in the file, without the stack's prefix; or NULL */
    bool is_paired;
};

struct left {
    const Swarm__V1__StackClaim *claim;
    struct claim_data data;
    enum match least;
    const char *name; /* as in struct place */
    bool is_paired;
};

struct pairing {
    struct losses *all;
    const struct view *view;
    struct place *places;
    size_t n_places, n_known; /* those after the first @n_known are only possible */
    struct left *left;        /* of one owner */
    size_t n_left;
    size_t n_of_others;     /* the losses that were found before those of @owner */
    size_t n_before;        /* likewise before its pairs */
    const char *owner;      /* as in struct loss */
    bool is_unknown;        /* whether @owner is of this project */
    struct sw_strs sources; /* the keys of @mounted */
    struct sw_map mounted;  /* the sources that services will have */
    bool has_mounted;
    int64_t created_ns;    /* of the stack's oldest service; 0: it has none */
    struct sw_map running; /* the stacks that have a service */
};

static void pairing_fini(struct pairing *p)
{
    for (size_t i = 0; i < p->n_places; i++)
        sw_free(p->places[i].name);
    sw_free(p->places);
    sw_free(p->left);
    sw_map_fini(&p->mounted);
    sw_map_fini(&p->running);
    sw_strs_fini(&p->sources);
}

static bool is_dropped(const struct pairing *p, const struct view_service *s)
{
    return s != nullptr && rename_is_dropped(p->view, p->all->k->deploy->dropped, s->o->key);
}

/* ---- the empty places ------------------------------------------------------------------------ */

static void add_place(struct pairing *p, const Swarm__V1__StackClaim *c, enum loss_kind kind,
                      enum match least)
{
    const struct check_service *s = sw_strmap_get(&p->all->services, c->service);
    SW_CLEANUP(sw_free_ptr) char *declared = losses_declared_name(p->all, s, c->target);
    const char *name = claims_own_part(p->all->stack, *declared != '\0' ? declared : c->source);

    sw_array_grow(p->places, p->n_places, 1);
    p->places[p->n_places++] =
        (struct place){ c, kind, least, name != nullptr ? sw_strdup(name) : nullptr, false };
}

/* True if one of the first @n losses is about the place @c. */
static bool is_refused(const struct losses *all, size_t n, const Swarm__V1__StackClaim *c)
{
    for (size_t i = 0; i < n; i++) {
        const struct loss *l = &all->v[i];

        /* One path can continue with only one of the data, so the others are offered afterwards. */
        if (l->source != nullptr
                ? strcmp(l->source, c->source) == 0
                : l->service != nullptr &&
                      strcmp(l->service->spec->annotations->name, c->service) == 0 &&
                      sw_container_path_equal(l->target, c->target))
            return true;
    }
    return false;
}

/* Which service has left it does not matter, because that may have had several names since. */
static bool was_left(const struct pairing *p, const Swarm__V1__StackClaims *claims, char *source)
{
    const Swarm__V1__StackClaim of_anybody = { .service = (char[]){ "" }, .source = source };

    return claims_find(claims, nullptr, source, CLAIM_STATE(LEFT)) != nullptr &&
           claim_data(p->view, &of_anybody, 0).node != 0;
}

static void find_places(struct pairing *p)
{
    const struct losses *all = p->all;
    SW_CLEANUP(sw_map_fini) struct sw_map seen = {};
    /* The sources of services that stay. An empty one is an empty place only for a new service. */
    SW_CLEANUP(sw_map_fini) struct sw_map kept = {};

    for (size_t i = 0; i < all->now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->now->claims[i];

        if (c->state == CLAIM_STATE(LEFT))
            continue;
        /* Docker's client sends one service, so it is not known whether the others with that source stay. */
        if (sw_strmap_get(&all->services, c->service) != nullptr)
            sw_strmap_set(&kept, c->source, p);
        else if (all->k->deploy->scope != DATA_DEPLOY_WHOLE)
            sw_strmap_set(&seen, c->source, p);
    }
    for (size_t i = 0; i < all->next->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->next->claims[i];
        const struct check_service *s = sw_strmap_get(&all->services, c->service);
        const bool is_kept = sw_strmap_get(&kept, c->source) != nullptr;
        bool is_older;

        if (!s->is_examined || sw_strmap_get(&seen, c->source) != nullptr ||
            (is_kept && (s->stored != nullptr || claims_find(all->now, c->service, c->source,
                                                             CLAIM_STATE(ORPHANED)) != nullptr)))
            continue;
        sw_strmap_set(&seen, c->source, p);
        is_older = was_left(p, all->now, c->source) && !claims_have_source(all->now, c->source);
        if (!is_older && losses_has_files(all, c, check_first_slot(s->spec)))
            continue;
        /* A directory of configuration files is not meant for just any data. */
        add_place(p, c, is_older ? LOSS_OLDER : LOSS_EMPTY,
                  losses_has_project_files(s, c->mount) ? MATCH_PATH : MATCH_NOTHING);
    }
    p->n_known = p->n_places;
}

/* A folder, or a volume with a name of its own, is still older data when the project has another name. */
static void add_older_places(struct pairing *p, const Swarm__V1__StackClaims *its)
{
    const Swarm__V1__StackClaims *next = p->all->next;

    for (size_t i = 0; i < next->n_claims; i++) {
        const Swarm__V1__StackClaim *c = next->claims[i];

        if (was_left(p, its, c->source) &&
            claims_find(next, nullptr, c->source, CLAIM_STATE(MOUNTED)) == c &&
            !claims_have_source(its, c->source))
            add_place(p, c, LOSS_OLDER, MATCH_NOTHING);
    }
}

static bool has_same_part(const char *stack, const char *name, const char *other_stack,
                          const char *other)
{
    const char *a = claims_own_part(stack, name), *b = claims_own_part(other_stack, other);

    return a != nullptr && b != nullptr && strcmp(a, b) == 0;
}

static bool is_same_service(const struct pairing *p, const char *service,
                            const Swarm__V1__StackClaim *c)
{
    return has_same_part(p->all->stack, service, p->owner != nullptr ? p->owner : p->all->stack,
                         c->service);
}

/* A manager need not have the image of a new service. The same service of a renamed stack may write where an earlier image
 * had a VOLUME. */
static bool may_write_at(const struct pairing *p, const struct check_service *s,
                         const Swarm__V1__StackClaim *c)
{
    if (s->stored != nullptr || source_mount_at(s->spec, c->target) != nullptr)
        return false;
    if (is_same_service(p, s->spec->annotations->name, c) &&
        !(p->is_unknown && s->facts->knows_image))
        return true;
    return p->owner == nullptr && !s->facts->knows_image && !p->all->k->deploy->is_preview;
}

/* For data whose mount is in no file. */
static void add_possible_places(struct pairing *p, const Swarm__V1__StackClaim *c)
{
    const struct check_cluster *k = p->all->k;
    Swarm__V1__StackClaims *more = p->all->more;

    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        const size_t n = more->n_claims;
        const Swarm__V1__StackClaim *place;

        if (may_write_at(p, s, c))
            claims_add_path(more, p->view, s->spec, c->target);
        place = more->n_claims > n ? more->claims[n] : nullptr;
        if (place != nullptr &&
            claims_find(p->all->next, nullptr, place->source, CLAIM_STATE(MOUNTED)) == nullptr &&
            !losses_has_files(p->all, place, check_first_slot(s->spec)))
            add_place(p, place, LOSS_POSSIBLE, MATCH_PATH);
    }
}

/* ---- the data -------------------------------------------------------------------------------- */

static void add_mounted(struct pairing *p, char *source)
{
    if (source == nullptr)
        return;
    sw_strs_take(&p->sources, source);
    sw_strmap_set(&p->mounted, source, p);
}

static bool stays_mounted(struct pairing *p, const char *source)
{
    const struct check_cluster *k = p->all->k;

    for (size_t i = 0; !p->has_mounted && i < k->n; i++) {
        const Swarm__V1__ServiceSpec *spec = k->services[i].spec;
        const Swarm__V1__ContainerSpec *c = spec->task->container;

        if (i >= k->deploy->n_specs && is_dropped(p, k->services[i].stored))
            continue;
        for (size_t n = 0; n < c->n_mounts && n < CHECK_MOUNTS_MAX; n++)
            add_mounted(p, source_of(p->view, spec, c->mounts[n], c->mounts[n]->target));
    }
    p->has_mounted = true;
    return sw_strmap_get(&p->mounted, source) != nullptr ||
           claims_find(p->all->next, nullptr, source, CLAIM_STATE(MOUNTED)) != nullptr;
}

static const char *name_in_file(const char *stack, const Swarm__V1__StackClaims *claims,
                                const Swarm__V1__StackClaim *c)
{
    for (size_t i = claims->n_aliases; i-- > 0;) {
        if (*claims->aliases[i]->name != '\0' && strcmp(claims->aliases[i]->source, c->source) == 0)
            return claims_own_part(stack, claims->aliases[i]->name);
    }
    return claims_own_part(stack, c->source);
}

static void add_left(struct pairing *p, const Swarm__V1__StackClaims *claims,
                     const Swarm__V1__StackClaim *c, enum match least, const char *name)
{
    const Swarm__V1__StackClaim of_anybody = { .service = (char[]){ "" }, .source = c->source };
    /* A service without replicas may have been given data that it has not used yet. */
    const struct claim_data data =
        c->is_released
            ? (struct claim_data){}
            : claim_data(p->view, alias_has_source(claims, c->source) ? &of_anybody : c, 0);

    if (data.node == 0 || stays_mounted(p, c->source) ||
        (p->owner != nullptr && losses_is_declined(p->all, c->source)))
        return;
    for (size_t i = 0; i < p->all->n + p->n_left; i++) {
        const Swarm__V1__StackClaim *other =
            i < p->all->n ? p->all->v[i].claim : p->left[i - p->all->n].claim;

        if (strcmp(other->source, c->source) == 0)
            return;
    }
    sw_array_grow(p->left, p->n_left, 1);
    p->left[p->n_left++] = (struct left){ c, data, least, name, false };
    if (c->mount == nullptr || alias_find(claims, c->service, c->target, "") != nullptr)
        add_possible_places(p, c);
}

/* ---- the pairs ------------------------------------------------------------------------------- */

static enum match match_of(const struct pairing *p, const struct left *l, const struct place *to)
{
    if (l->name != nullptr && to->name != nullptr && strcmp(l->name, to->name) == 0)
        return MATCH_NAME;
    if (*l->claim->target == '\0' || !sw_container_path_equal(l->claim->target, to->claim->target))
        return MATCH_NOTHING;
    return is_same_service(p, to->claim->service, l->claim) ? MATCH_SERVICE_AND_PATH : MATCH_PATH;
}

static void pair_all_with(struct pairing *p, enum match match)
{
    for (struct left *l = p->left; l != nullptr && l < p->left + p->n_left; l++) {
        for (size_t i = 0; !l->is_paired && match >= l->least && i < p->n_places; i++) {
            struct place *to = &p->places[i];

            if (to->is_paired || match < to->least || match_of(p, l, to) != match ||
                is_refused(p->all, p->n_before, to->claim))
                continue;
            l->is_paired = to->is_paired = true;
            losses_add(p->all, (struct loss){
                                   .kind = to->kind,
                                   .service = sw_strmap_get(&p->all->services, to->claim->service),
                                   .target = to->claim->target,
                                   .source = to->claim->source,
                                   .claim = l->claim,
                                   .data = l->data,
                                   .stack = p->owner,
                                   .is_certain = match >= MATCH_SERVICE_AND_PATH });
        }
    }
}

/* @required: without a pair that has this much in common, the data is that of another project. */
static void pair(struct pairing *p, enum match required)
{
    const size_t n = p->n_of_others;

    p->n_before = p->all->n;
    for (int match = MATCH_NAME; match >= MATCH_NOTHING; match--) {
        if (match >= (int)required || p->all->n > n)
            pair_all_with(p, (enum match)match);
    }
    /* Otherwise these would be paired with the same places, once the user has left the others. */
    for (size_t i = 0; p->all->n > n && i < p->n_left; i++) {
        const struct left *l = &p->left[i];

        if (!l->is_paired && l->least < MATCH_NAME)
            losses_add(p->all, (struct loss){ .claim = l->claim,
                                              .data = l->data,
                                              .stack = p->owner,
                                              .has_no_place = true });
    }
    while (p->n_places > p->n_known)
        sw_free(p->places[--p->n_places].name);
    for (size_t i = 0; i < p->n_places; i++)
        p->places[i].is_paired = false;
    p->n_left = 0;
    p->n_of_others = p->all->n;
}

/* ---- the owners ------------------------------------------------------------------------------ */

/* Only a request with the whole stack shows that data loses its last mount. Docker's client sends one service at a
 * time, after its --prune, and without that a service that has left the file keeps running. */
static void pair_own_data(struct pairing *p)
{
    const struct data_deploy *d = p->all->k->deploy;
    const Swarm__V1__StackClaims *now = p->all->now;
    const bool is_redeployed = d->scope == DATA_DEPLOY_WHOLE && p->created_ns == 0;

    for (size_t i = 0; i < now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = now->claims[i];
        const bool is_orphaned = c->state == CLAIM_STATE(ORPHANED);

        if (c->state != CLAIM_STATE(LEFT) &&
            sw_strmap_get(&p->all->services, c->service) == nullptr &&
            (is_orphaned || is_dropped(p, view_service_by_name(p->view, c->service))))
            add_left(p, now, c,
                     (is_orphaned ? is_redeployed : d->prunes) ? MATCH_NOTHING : MATCH_PATH,
                     name_in_file(p->all->stack, now, c));
    }
    pair(p, MATCH_NOTHING);
}

/* Docker's client may have created some services of the new stack already. */
static bool is_new_since(const struct pairing *p, uint64_t removed_ns)
{
    const struct data_deploy *d = p->all->k->deploy;
    const Swarm__V1__StackClaims *now = p->all->now;

    for (size_t i = 0; i < now->n_claims; i++) {
        const Swarm__V1__StackClaim *c = now->claims[i];

        /* It has had data under this name. With its first service, it may have got what a removed stack had left. */
        if (c->state == CLAIM_STATE(ORPHANED) || (p->created_ns == 0 && *c->service != '\0'))
            return false;
    }
    return d->copy == nullptr && !now->is_copy &&
           (p->created_ns == 0 ||
            (d->scope == DATA_DEPLOY_REQUEST && p->created_ns >= (int64_t)removed_ns));
}

/* Return: a secret of the deploy that does not exist yet, and has the name of one that @stack has generated; or NULL. */
static const char *find_new_secret(const struct pairing *p, const char *stack,
                                   const Swarm__V1__StackClaims *its)
{
    const struct check_cluster *k = p->all->k;

    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        const Swarm__V1__ContainerSpec *c = s->spec->task->container;

        for (size_t i = 0; i < c->n_secrets * its->n_secrets; i++) {
            const char *name = c->secrets[i / its->n_secrets]->name;
            const char *former = its->secrets[i % its->n_secrets];

            if (has_same_part(p->all->stack, name, stack, former) &&
                view_by_name(p->view, VIEW_SECRET, name) == nullptr &&
                view_by_name(p->view, VIEW_SECRET, former) != nullptr)
                return name;
        }
    }
    return nullptr;
}

/* A folder, or a volume with a name of its own, is the same in the renamed stack. Its generated secrets are not. */
static void check_secrets(struct pairing *p, const char *stack, const Swarm__V1__StackClaims *its)
{
    const char *secret = find_new_secret(p, stack, its);

    for (size_t i = 0; secret != nullptr && i < its->n_claims; i++) {
        const Swarm__V1__StackClaim *c = its->claims[i];
        const Swarm__V1__StackClaim *place =
            claims_find(p->all->next, nullptr, c->source, CLAIM_STATE(MOUNTED));
        struct claim_data data;

        if (place == nullptr || c->state == CLAIM_STATE(LEFT) ||
            claims_find(p->all->now, nullptr, c->source, CLAIM_STATE(LEFT)) != nullptr ||
            (data = claim_data(p->view, c, 0)).node == 0)
            continue;
        losses_add(p->all,
                   (struct loss){ .kind = LOSS_SECRET,
                                  .service = sw_strmap_get(&p->all->services, place->service),
                                  .target = place->target,
                                  .source = place->source,
                                  .claim = c,
                                  .data = data,
                                  .stack = stack,
                                  .secret = secret });
        return;
    }
}

static bool is_continued(const struct pairing *p, const Swarm__V1__StackClaims *its)
{
    for (size_t i = 0; i < its->n_claims; i++) {
        if (its->claims[i]->state != CLAIM_STATE(LEFT) &&
            claims_find(p->all->next, nullptr, its->claims[i]->source, CLAIM_STATE(MOUNTED)) !=
                nullptr)
            return true;
    }
    return false;
}

static void note_declined(struct pairing *p, const Swarm__V1__StackClaims *its)
{
    for (size_t i = 0; i < its->n_claims; i++) {
        if (*its->claims[i]->service == '\0')
            sw_strmap_set(&p->all->declined, its->claims[i]->source, p);
    }
}

static void pair_removed_stack(struct pairing *p, const char *stack)
{
    const struct data_deploy *d = p->all->k->deploy;
    const Swarm__V1__StackClaims *its = claims_stored(p->view, stack);
    const size_t n = p->all->n;
    enum data_project project;

    if (its->is_copy || strcmp(stack, p->all->stack) == 0 ||
        !is_new_since(p, its->removed_ns != 0 ? its->removed_ns : INT64_MAX))
        return;
    project = d->project_of != nullptr ? d->project_of(d->arg, stack) : DATA_PROJECT_UNKNOWN;
    p->owner = stack;
    p->is_unknown = project == DATA_PROJECT_UNKNOWN;
    if (project == DATA_PROJECT_SAME) {
        losses_check_successors(p->all, its, stack);
        add_older_places(p, its);
    }
    for (size_t i = 0; project != DATA_PROJECT_OTHER && i < its->n_claims; i++) {
        if (its->claims[i]->state != CLAIM_STATE(LEFT))
            add_left(p, its, its->claims[i], MATCH_NOTHING,
                     name_in_file(stack, its, its->claims[i]));
    }
    pair(p, project == DATA_PROJECT_SAME ? MATCH_NOTHING : MATCH_NAME);
    /* Continuing with any of its data takes the secrets along. */
    if (p->all->n == n && project != DATA_PROJECT_OTHER)
        check_secrets(p, stack, its);
    /* If the user starts without this stack's data too, it may have been staging, so its decisions do not count. */
    if (p->all->n > n || is_continued(p, its))
        note_declined(p, its);
    p->n_of_others = p->all->n;
}

static uint64_t removal_of(const struct pairing *p, const char *stack)
{
    const uint64_t removed_ns = claims_stored(p->view, stack)->removed_ns;

    return removed_ns != 0 ? removed_ns : UINT64_MAX;
}

/* The one that was removed last comes first. */
static void pair_removed_stacks(struct pairing *p)
{
    SW_CLEANUP(sw_free_ptr) const char **stacks = nullptr;
    size_t n = 0;

    resource_each(r, p->view, RESOURCE_STACK_CLAIMS)
    {
        size_t at = n;

        if (sw_strmap_get(&p->running, r->name) != nullptr || !is_new_since(p, 0))
            continue;
        sw_array_grow(stacks, n, 1);
        for (n++; at > 0 && removal_of(p, stacks[at - 1]) < removal_of(p, r->name); at--)
            stacks[at] = stacks[at - 1];
        stacks[at] = r->name;
    }
    for (size_t i = 0; i < n; i++)
        pair_removed_stack(p, stacks[i]);
    p->is_unknown = false;
}

static bool is_claimed(const struct view *v, const char *source)
{
    resource_each(r, v, RESOURCE_STACK_CLAIMS)
    {
        const Swarm__V1__StackClaims *claims = claims_stored(v, r->name);

        for (size_t i = 0; i < claims->n_claims; i++) {
            if (*claims->claims[i]->service != '\0' &&
                strcmp(claims->claims[i]->source, source) == 0)
                return true;
        }
    }
    return false;
}

/* Adds @volume, which is in no stack's claims, if it has the name of a place after another prefix or none.
 * @user: the removed service that has written it; its stack @p->owner if no more is known; or "" for an import. */
static void add_unclaimed(struct pairing *p, const char *volume, const char *user)
{
    const size_t len = strlen(volume);

    for (size_t i = 0; i < p->n_known && claims_own_part(p->all->stack, volume) == nullptr; i++) {
        const struct place *to = &p->places[i];
        SW_CLEANUP(sw_free_ptr)
        char *end = to->name != nullptr ? source_in_slot(to->name, 1) : nullptr;
        SW_CLEANUP(sw_free_ptr) char *prefix = nullptr;
        SW_CLEANUP(sw_free_ptr) char *source = nullptr;
        Swarm__V1__StackClaim *c;

        if (end != nullptr && len > strlen(end) && strcmp(volume + len - strlen(end), end) == 0)
            prefix = sw_strndup(volume, len - strlen(end));
        else if (end == nullptr || strcmp(volume, end + 1) != 0)
            continue;
        if (*user != '\0' &&
            (prefix == nullptr ||
             !(*p->owner != '\0' ? strcmp(prefix, p->owner) == 0
                                 : has_same_part(prefix, user, p->all->stack, to->claim->service))))
            continue;
        source =
            sw_asprintf("%s%s", prefix != nullptr ? prefix : "", to->name + (prefix == nullptr));
        if (is_claimed(p->view, source))
            continue;
        c = pb_new(&swarm__v1__stack_claim__descriptor);
        pb_set_string(&c->service, user);
        pb_set_string(&c->source, source);
        c->mount = *user != '\0' && to->claim->mount != nullptr
                       ? pb_clone(to->claim->mount)
                       : pb_new(&swarm__v1__mount__descriptor);
        pb_add(&p->all->more->n_claims, &p->all->more->claims, c);
        add_left(p, p->all->more, c, MATCH_NAME, to->name);
    }
}

/* Adds the replicated volumes that a removed service had at the VOLUMEs in its record @paths. */
static void add_replicated_slots(struct pairing *p, const Swarm__V1__Volume *paths)
{
    const char *user = paths->name + 1;

    for (size_t i = 0; i < paths->n_image_volumes; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_slot_volume_name(user, paths->image_volumes[i], 1);
        const Swarm__V1__Resource *r = resource_find(p->view, RESOURCE_REPLICATED_VOLUME, name);

        if (r != nullptr && is_new_since(p, r->meta->created_ns) &&
            view_by_name(p->view, VIEW_SERVICE, user) == nullptr)
            add_unclaimed(p, name, user);
    }
}

/* The record of a replicated volume names its stack, but not its users. */
static void pair_unclaimed_replicated(struct pairing *p)
{
    SW_CLEANUP(sw_map_fini) struct sw_map seen = {};

    replicated_volume_each(first, p->view)
    {
        const char *stack = source_replicated_stack(p->view, first->name);

        if (stack == nullptr || sw_strmap_get(&p->running, stack) != nullptr ||
            sw_strmap_get(&seen, stack) != nullptr || claims_stored(p->view, stack)->is_copy)
            continue;
        sw_strmap_set(&seen, stack, p);
        p->owner = stack;
        replicated_volume_each(r, p->view)
        {
            const char *its = source_replicated_stack(p->view, r->name);

            if (its != nullptr && strcmp(its, stack) == 0 && is_new_since(p, r->meta->created_ns))
                add_unclaimed(p, r->name, stack);
        }
        pair(p, MATCH_NAME);
    }
}

/* Imports have no claim, and neither has the data of a stack that was removed before release 3.0. */
static void pair_unclaimed(struct pairing *p)
{
    p->owner = "";
    view_each_node(node, p->view)
    {
        const Swarm__V1__NodeDescription *d = node->n->description;

        for (size_t i = 0; d != nullptr && i < d->n_volumes; i++) {
            if (source_is_unused_import(p->view, node, d->volumes[i]))
                add_unclaimed(p, d->volumes[i]->name, "");
        }
    }
    view_each(o, p->view, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *record = o->msg;

        for (size_t i = 0; i < record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[i];

            for (size_t k = 0; k < copy->n_users && is_new_since(p, copy->used_ns); k++) {
                if (view_by_name(p->view, VIEW_SERVICE, copy->users[k]->service) == nullptr)
                    add_unclaimed(p, record->name, copy->users[k]->service);
            }
        }
        add_replicated_slots(p, record);
    }
    pair(p, MATCH_NAME);
    pair_unclaimed_replicated(p);
}

void losses_find_left_behind(struct losses *all)
{
    SW_CLEANUP(pairing_fini)
    struct pairing p = { .all = all, .view = all->k->view, .n_of_others = all->n };

    find_places(&p);
    view_each_service(s, p.view)
    {
        const char *stack = stack_name_of(s->s->spec->annotations);

        if (stack != nullptr)
            sw_strmap_set(&p.running, stack, &p);
        if (p.created_ns == 0 && stack_owns(all->stack, s->s->spec->annotations))
            p.created_ns = (int64_t)s->s->meta->created_ns;
    }
    pair_own_data(&p);
    pair_removed_stacks(&p);
    if (p.n_known > 0)
        pair_unclaimed(&p);
}
