/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/claims/decide.h"

#include <string.h>

#include "common/rules/service/container_path.h"
#include "manager/storage/claims/alias.h"
#include "manager/view/each.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/folder.h"
#include "proto/pb.h"

static constexpr size_t ALIASES_MAX = 500;
static constexpr size_t WORD_BYTES_MAX = 700;

void claims_decision_fini(struct claims_decision *d)
{
    pb_free(sw_steal(d->all));
    sw_strs_fini(&d->secrets);
}

/* Return: the service at the start of *@word, which is advanced; "" if it has none. For sw_free(). */
static char *take_service(const char **word)
{
    const char *start = *word;
    const size_t len = strcspn(start, ":/");

    if (start[len] != ':')
        return sw_strdup("");
    *word += len + 1;
    return sw_strndup(start, len);
}

static int check_source(const char *source, struct sw_err *err)
{
    return source_is_valid(source)
               ? 0
               : sw_err_set(err, SW_E_INVALID,
                            "\"%.100s\" is neither the name of a volume nor an absolute path",
                            source);
}

/* Whether @service and @target are among those that a word names. An empty part of the word stands for all. */
static bool is_named(const char *named_service, const char *named_target, const char *service,
                     const char *target)
{
    return (*named_service == '\0' || strcmp(named_service, service) == 0) &&
           (*named_target == '\0' || sw_container_path_equal(named_target, target));
}

static void remove_alias(Swarm__V1__StackClaims *all, size_t i)
{
    pb_free(all->aliases[i]);
    memmove(all->aliases + i, all->aliases + i + 1, (--all->n_aliases - i) * sizeof(void *));
}

/* ---- "stack claim" --------------------------------------------------------------------------- */

static int parse_place(const struct claims_decision *d, const char *place, Swarm__V1__StackAlias *a,
                       struct sw_err *err)
{
    const char *rest = place, *path;
    SW_CLEANUP(sw_free_ptr) char *service = take_service(&rest);
    SW_CLEANUP(sw_free_ptr) char *name = nullptr;

    if (rest == place) {
        pb_set_string(&a->name, place);
        return check_source(place, err);
    }
    path = strstr(rest, ":/");
    name = sw_strndup(rest, path != nullptr ? (size_t)(path - rest) : 0);
    path = path != nullptr ? path + 1 : rest;
    if (*service == '\0' || *path != '/' || strlen(place) > WORD_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "\"%.100s\" must be VOLUME, SERVICE:PATH or SERVICE:VOLUME:PATH", place);
    if (claims_own_part(d->stack, service) == nullptr &&
        view_by_name(d->view, VIEW_SERVICE, service) == nullptr)
        return sw_err_set(err, SW_E_INVALID, "name the service as \"service ls\" does: %.64s_%.64s",
                          d->stack, service);
    pb_set_string(&a->service, service);
    pb_set_string(&a->target, path);
    pb_set_string(&a->name, name);
    return *name != '\0' ? check_source(name, err) : 0;
}

/* One with a relative mount comes first, because only its mount can replace another relative one. */
static const Swarm__V1__StackClaim *any_claim(const Swarm__V1__StackClaims *all, const char *source)
{
    const Swarm__V1__StackClaim *found = nullptr;

    for (size_t i = 0; i < all->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->claims[i];

        if (*c->service == '\0' || strcmp(c->source, source) != 0)
            continue;
        if (found == nullptr ||
            (c->state == found->state && alias_can_replace(found->mount, c->mount) &&
             !alias_can_replace(c->mount, found->mount)))
            found = c;
    }
    return found;
}

static void take_secret(struct claims_decision *d, const char *stack, const char *secret)
{
    const char *part = claims_own_part(stack, secret);

    /* Both stacks have one with a name of its own anyway. */
    if (part == nullptr || sw_strs_has(&d->secrets, secret))
        return;
    sw_strs_add(&d->secrets, secret);
    sw_strs_take(&d->secrets, sw_asprintf("%s%s", d->stack, part));
}

static void take_secrets(struct claims_decision *d, const char *stack,
                         const Swarm__V1__StackClaims *from)
{
    for (size_t i = 0; i < from->n_secrets; i++)
        take_secret(d, stack, from->secrets[i]);
}

/* Return: the stack that has generated the secret @o, borrowed; or NULL. */
static const char *generated_by(const struct view_object *o)
{
    const Swarm__V1__SecretSpec *spec = ((const Swarm__V1__Secret *)o->msg)->spec;

    return spec->generator != nullptr ? stack_name_of(spec->annotations) : nullptr;
}

/* The record of a local volume has only the names of its users, which begin with that of their stack. */
static bool was_written_by(const struct view *v, const char *name, const char *stack)
{
    const Swarm__V1__Volume *record = volume_record(v, name);
    const char *creator = source_replicated_stack(v, name);

    for (size_t i = 0; creator == nullptr && record != nullptr && i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_users; k++) {
            const char *user = record->copies[i]->users[k]->service;

            if (claims_own_part(stack, user) != nullptr &&
                view_by_name(v, VIEW_SERVICE, user) == nullptr)
                return true;
        }
    }
    return creator != nullptr && strcmp(creator, stack) == 0;
}

/* A stack that was removed before release 3.0 has no claims, but its secrets have its label. */
static void take_unclaimed_secrets(struct claims_decision *d, const char *data)
{
    SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(data, 1);
    SW_CLEANUP(keys_fini) struct keys services = {};
    const char *from = "";

    view_each(o, d->view, VIEW_SECRET)
    {
        const char *stack = generated_by(o);

        /* The service shop_eu_db is rather of the stack shop_eu than of shop. */
        if (stack != nullptr && strlen(stack) > strlen(from) &&
            was_written_by(d->view, name, stack))
            from = stack;
    }
    if (*from == '\0' || strcmp(from, d->stack) == 0)
        return;
    stack_list_services(d->view, from, &services);
    if (services.n > 0)
        return;
    view_each(o, d->view, VIEW_SECRET)
    {
        const char *stack = generated_by(o);

        if (stack != nullptr && strcmp(stack, from) == 0)
            take_secret(d, from, ((const Swarm__V1__Secret *)o->msg)->spec->annotations->name);
    }
}

/* Sets *@out to the claim of this stack on @data, or else of the stack that was removed last; or to NULL. */
static int find_claim(struct claims_decision *d, const char *data,
                      const Swarm__V1__StackClaim **out, struct sw_err *err)
{
    const char *from = nullptr;

    *out = any_claim(d->all, data);
    if (*out != nullptr && (*out)->state == CLAIM_STATE(MOUNTED))
        return 0;
    resource_each(r, d->view, RESOURCE_STACK_CLAIMS)
    {
        const Swarm__V1__StackClaims *other = claims_stored(d->view, r->name);
        const Swarm__V1__StackClaim *c = any_claim(other, data);

        if (c == nullptr || strcmp(r->name, d->stack) == 0)
            continue;
        if (*out == nullptr && c->state == CLAIM_STATE(MOUNTED) &&
            view_by_name(d->view, VIEW_SERVICE, c->service) != nullptr)
            return sw_err_set(err, SW_E_CONFLICT,
                              "service %.64s of another stack has %s %.100s; to get a copy, deploy "
                              "with --data-from",
                              c->service, folder_noun(data), data);
        if (c->state != CLAIM_STATE(LEFT) &&
            (from == nullptr || other->removed_ns > claims_stored(d->view, from)->removed_ns))
            from = r->name;
    }
    if (from != nullptr && *out == nullptr) {
        *out = any_claim(claims_stored(d->view, from), data);
        take_secrets(d, from, claims_stored(d->view, from));
    }
    if (*out == nullptr)
        take_unclaimed_secrets(d, data);
    return 0;
}

int claims_pass(struct claims_decision *d, const char *data, const char *place, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackAlias *a = pb_new(&swarm__v1__stack_alias__descriptor);
    const Swarm__V1__StackClaim *claim = nullptr;
    Swarm__V1__StackClaims *all = d->all;

    if (check_source(data, err) < 0 || parse_place(d, place, a, err) < 0 ||
        find_claim(d, data, &claim, err) < 0)
        return err->code;
    pb_set_string(&a->source, data);
    /* Unknown data is a typing error, unless it replaces an alias: "stack claim shop rows rows" gives "rows" a new volume. */
    if (claim == nullptr && !claims_know_alias(d->view, a) &&
        alias_find(all, "", "", a->name) == nullptr &&
        alias_find(all, a->service, a->target, a->name) == nullptr)
        return sw_err_set(err, SW_E_NOT_FOUND, "%s %.100s not found", folder_noun(data), data);
    if (claim != nullptr && claim->mount != nullptr) {
        a->mount = pb_clone(claim->mount);
    } else if (claim != nullptr) {
        a->mount = pb_new(&swarm__v1__mount__descriptor);
        a->mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    }
    for (size_t i = all->n_aliases; i-- > 0;) {
        if (all->aliases[i] == alias_find(all, a->service, a->target, a->name))
            remove_alias(all, i);
    }
    if (all->n_aliases >= ALIASES_MAX)
        return sw_err_set(err, SW_E_INVALID, "a stack can have at most %zu such decisions",
                          ALIASES_MAX);
    /* The later decision about one path counts. An alias for a name says nothing about the other paths of the data. */
    for (size_t i = 0; i < all->n_claims; i++) {
        Swarm__V1__StackClaim *c = all->claims[i];

        if (strcmp(c->source, data) == 0 && *a->service != '\0' &&
            is_named(a->service, a->target, c->service, c->target))
            c->is_released = false;
    }
    pb_add(&all->n_aliases, &all->aliases, sw_steal(a));
    return 0;
}

/* ---- "stack release" ------------------------------------------------------------------------- */

/* True if @data is mounted in @service, and no other service has or had it. */
static bool names_all_claims(const Swarm__V1__StackClaims *all, const char *data,
                             const char *service)
{
    for (size_t i = 0; i < all->n_claims; i++) {
        const Swarm__V1__StackClaim *c = all->claims[i];

        if (strcmp(c->source, data) == 0 && strcmp(c->service, service) != 0)
            return false;
    }
    return claims_find(all, service, data, CLAIM_STATE(MOUNTED)) != nullptr;
}

/* A path at which @service has no claim on @data is that of a new mount, above or inside one.
 * Return: true if a release of that path concerns @c. */
static bool is_nested(const Swarm__V1__StackClaims *all, const char *service, const char *target,
                      const Swarm__V1__StackClaim *c)
{
    return *target != '\0' && c->state != CLAIM_STATE(LEFT) && strcmp(c->service, service) == 0 &&
           claims_find_at(all, service, target, c->source, c->state) == nullptr &&
           (sw_container_path_contains(target, c->target) ||
            sw_container_path_contains(c->target, target));
}

/* True if @service has had @data in a removed stack, from which this one has claimed it. */
static bool is_of_other_stack(const struct claims_decision *d, const char *service,
                              const char *data)
{
    resource_each(r, d->view, RESOURCE_STACK_CLAIMS)
    {
        if (strcmp(r->name, d->stack) != 0 && claims_find(claims_stored(d->view, r->name), service,
                                                          data, CLAIM_STATE(ORPHANED)) != nullptr)
            return true;
    }
    return false;
}

int claims_release(struct claims_decision *d, const char *what, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *service = take_service(&what);
    const char *colon = *service != '\0' ? strstr(what, ":/") : nullptr;
    const char *target = colon != nullptr ? colon + 1 : "";
    SW_CLEANUP(sw_free_ptr)
    char *data = sw_strndup(what, colon != nullptr ? (size_t)(colon - what) : strlen(what));
    Swarm__V1__StackClaims *all = d->all;
    Swarm__V1__StackClaim *declined;
    bool is_found = false, had_alias = false;

    if (check_source(data, err) < 0)
        return err->code;
    for (size_t i = all->n_aliases; i-- > 0;) {
        const Swarm__V1__StackAlias *a = all->aliases[i];

        if (strcmp(a->source, data) == 0 &&
            (is_named(service, target, a->service, a->target) ||
             (*a->service == '\0' && *target == '\0' && names_all_claims(all, data, service)))) {
            remove_alias(all, i);
            had_alias = true;
        }
    }
    for (size_t i = 0; i < all->n_claims; i++) {
        Swarm__V1__StackClaim *c = all->claims[i];

        if (strcmp(c->source, data) != 0 || !(is_named(service, target, c->service, c->target) ||
                                              is_nested(all, service, target, c)))
            continue;
        is_found = true;
        if (c->state == CLAIM_STATE(MOUNTED)) {
            claims_set_released(d->view, d->stack, c);
        } else {
            c->state = CLAIM_STATE(LEFT);
            c->is_released = false;
        }
    }
    if (is_found || (had_alias && !source_is_known(d->view, data)))
        return 0;
    if (*service != '\0' && !is_of_other_stack(d, service, data))
        return sw_err_set(err, SW_E_NOT_FOUND, "service %.64s has no data in %s %.100s", service,
                          folder_noun(data), what);
    if (!source_is_known(d->view, data))
        return sw_err_set(err, SW_E_NOT_FOUND, "%s %.100s not found", folder_noun(data), data);
    declined = pb_new(&swarm__v1__stack_claim__descriptor);
    declined->state = CLAIM_STATE(LEFT);
    pb_set_string(&declined->source, data);
    pb_add(&all->n_claims, &all->claims, declined);
    return 0;
}
