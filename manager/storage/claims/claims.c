/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/claims/claims.h"

#include <string.h>

#include "common/base/map.h"
#include "common/project/mount.h"
#include "common/rules/label.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/volume_name.h"
#include "manager/view/service_labels.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "proto/label_list.h"
#include "proto/pb.h"

static constexpr size_t MOUNTS_MAX = 64;              /* of a service */
static constexpr size_t RECORD_BYTES_MAX = 512 << 10; /* about 3,000 claims */

const char *claims_own_part(const char *stack, const char *name)
{
    const size_t len = strlen(stack);

    return strncmp(name, stack, len) == 0 && (name[len] == '_' || name[len] == '.') ? name + len
                                                                                    : nullptr;
}

Swarm__V1__StackClaim *claims_find(const Swarm__V1__StackClaims *all, const char *service,
                                   const char *source, Swarm__V1__StackClaim__State state)
{
    for (size_t i = 0; i < all->n_claims; i++) {
        Swarm__V1__StackClaim *c = all->claims[i];

        if (c->state == state && strcmp(c->source, source) == 0 &&
            (service == nullptr || strcmp(c->service, service) == 0))
            return c;
    }
    return nullptr;
}

Swarm__V1__StackClaim *claims_find_at(const Swarm__V1__StackClaims *all, const char *service,
                                      const char *target, const char *source,
                                      Swarm__V1__StackClaim__State state)
{
    for (size_t i = 0; i < all->n_claims; i++) {
        Swarm__V1__StackClaim *c = all->claims[i];

        if (c->state == state && strcmp(c->source, source) == 0 &&
            strcmp(c->service, service) == 0 && sw_container_path_equal(c->target, target))
            return c;
    }
    return nullptr;
}

bool claims_have_source(const Swarm__V1__StackClaims *all, const char *source)
{
    return claims_find(all, nullptr, source, CLAIM_STATE(MOUNTED)) != nullptr ||
           claims_find(all, nullptr, source, CLAIM_STATE(ORPHANED)) != nullptr;
}

/* True if @service has never used @name, and a service that has is gone. It may be the successor, without a task so far. */
static bool is_unused_heir(const struct view *v, const char *name, const char *service)
{
    const Swarm__V1__Volume *record = volume_record(v, name);
    bool has_former = false;

    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (volume_users_find(copy->users, copy->n_users, service) != nullptr)
            return false;
        for (size_t k = 0; k < copy->n_users; k++)
            has_former |= view_by_name(v, VIEW_SERVICE, copy->users[k]->service) == nullptr;
    }
    return has_former;
}

struct claim_data claim_data(const struct view *v, const Swarm__V1__StackClaim *c, uint64_t slot)
{
    const uint64_t last = strstr(c->source, SOURCE_SLOT) != nullptr ? SOURCE_SLOTS_MAX : slot;

    for (; slot <= last; slot++) {
        SW_CLEANUP(sw_free_ptr) char *name = source_in_slot(c->source, slot);
        const bool is_own = *c->service != '\0' && !is_unused_heir(v, name, c->service);
        const uint64_t node = source_data_node(v, name, is_own ? c->service : nullptr);

        if (node != 0)
            return (struct claim_data){ slot, node };
    }
    return (struct claim_data){};
}

/* ---- the claims of a service ----------------------------------------------------------------- */

void claims_add_path(Swarm__V1__StackClaims *all, const struct view *v,
                     const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const char *service = spec->annotations->name;
    const struct sw_labels labels = service_labels(spec);
    const Swarm__V1__Mount *m = source_mount_at(spec, target);
    SW_CLEANUP(sw_free_ptr) char *source = source_of(v, spec, m, target);
    Swarm__V1__StackClaim *c;

    if (source == nullptr || (m != nullptr && m->read_only) || !volume_policy_follows(spec) ||
        !(source_is_unnamed(m) ? sw_unnamed_mount_is_data : sw_mount_is_data)(&labels, target))
        return;
    for (size_t i = all->n_claims; i > 0 && strcmp(all->claims[i - 1]->service, service) == 0;
         i--) {
        if (sw_container_path_equal(all->claims[i - 1]->target, target))
            return;
    }
    c = pb_new(&swarm__v1__stack_claim__descriptor);
    pb_set_string(&c->service, service);
    pb_set_string(&c->target, target);
    pb_set_string(&c->source, source);
    c->mount = source_is_unnamed(m) ? nullptr : pb_clone(m);
    pb_add(&all->n_claims, &all->claims, c);
}

void claims_add_service(Swarm__V1__StackClaims *all, const struct view *v,
                        const Swarm__V1__ServiceSpec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = {};

    for (size_t i = 0; i < c->n_mounts && i < MOUNTS_MAX; i++)
        claims_add_path(all, v, spec, c->mounts[i]->target);
    local_volume_slot_paths(v, spec, &paths);
    for (size_t i = 0; i < paths.n && i < MOUNTS_MAX; i++)
        claims_add_path(all, v, spec, paths.v[i]);
}

/* ---- the next state of the record ------------------------------------------------------------ */

struct merge {
    const struct view *view;
    const char *name;
    const Swarm__V1__Stack *stack; /* or NULL */
    Swarm__V1__StackClaims *next;
    struct sw_map mounted; /* source -> its first claim in @next */
    struct sw_map wanted;  /* the services of the stack's target revision */
    bool has_target;
};

static void merge_fini(struct merge *m)
{
    sw_map_fini(&m->mounted);
    sw_map_fini(&m->wanted);
}

static void add_generated(const struct view *v, const char *name, struct sw_strs *out)
{
    const struct view_object *o = view_by_name(v, VIEW_SECRET, name);

    if (o != nullptr && ((const Swarm__V1__Secret *)o->msg)->spec->generator != nullptr)
        sw_strs_insert(out, name);
}

/* Return: the number of services. */
static size_t read_services(struct merge *m, const Swarm__V1__StackClaims *stored)
{
    const Swarm__V1__StackManifest *target =
        stack_manifest(m->view, m->stack, m->stack != nullptr ? m->stack->target : 0);
    SW_CLEANUP(sw_strs_fini) struct sw_strs secrets = {};
    SW_CLEANUP(keys_fini) struct keys services = {};

    stack_list_services(m->view, m->name, &services);
    for (size_t i = 0; i < services.n; i++) {
        const Swarm__V1__ServiceSpec *spec = view_service(m->view, services.v[i])->s->spec;

        claims_add_service(m->next, m->view, spec);
        for (size_t k = 0; k < spec->task->container->n_secrets; k++)
            add_generated(m->view, spec->task->container->secrets[k]->name, &secrets);
    }
    for (size_t i = 0; i < stored->n_secrets; i++)
        add_generated(m->view, stored->secrets[i], &secrets);
    for (size_t i = 0; i < secrets.n; i++)
        pb_add(&m->next->n_secrets, &m->next->secrets, sw_strdup(secrets.v[i]));
    for (size_t i = m->next->n_claims; i-- > 0;)
        sw_strmap_set(&m->mounted, m->next->claims[i]->source, m->next->claims[i]);
    for (size_t i = 0; i < target->n_services + target->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(m->view, target, i);

        if (item != nullptr)
            sw_strmap_set(&m->wanted, item->spec->annotations->name, m);
    }
    m->has_target = target->n_services > 0;
    return services.n;
}

/* For a claim that no service has any more. */
static Swarm__V1__StackClaim__State former_state(const struct merge *m,
                                                 const Swarm__V1__StackClaim *c)
{
    return c->state == CLAIM_STATE(LEFT) || c->is_released ||
                   view_by_name(m->view, VIEW_SERVICE, c->service) != nullptr ||
                   (m->has_target && sw_strmap_get(&m->wanted, c->service) == nullptr)
               ? CLAIM_STATE(LEFT)
               : CLAIM_STATE(ORPHANED);
}

/* A release outlasts a withdrawal, so that the corrected deploy is not refused again. */
static bool stays_released(const struct merge *m, const Swarm__V1__StackClaim *c, bool is_mounted)
{
    const struct view_service *s = view_service_by_name(m->view, c->service);
    const Swarm__V1__Stack *stack = m->stack;

    if (!c->is_released || c->released_good != (stack != nullptr ? stack->good : 0))
        return false;
    if (stack != nullptr && stack->attempt->phase != STACK_PHASE(DONE))
        return true;
    if (stack != nullptr && stack->serial != c->released_serial)
        return is_mounted && stack->attempt->is_withdrawn;
    /* Docker's client only updates the service. */
    return is_mounted && s != nullptr && s->s->spec_version == c->released_version;
}

void claims_set_released(const struct view *v, const char *stack, Swarm__V1__StackClaim *c)
{
    const struct view_service *s = view_service_by_name(v, c->service);
    const Swarm__V1__Stack *record = stack_find(v, stack);

    c->is_released = true;
    c->released_good = record != nullptr ? record->good : 0;
    c->released_serial = record != nullptr ? record->serial : 0;
    c->released_version = s != nullptr ? s->s->spec_version : 0;
}

/* An alias gives a volume of the project to a mount that is not relative, with the subpath of its files but without the label.
 * The claim @c takes the label from @origin, which may be NULL, so that the next alias has that subpath too. */
static void keep_project_label(Swarm__V1__StackClaim *c, const Swarm__V1__Mount *origin)
{
    const char *path = origin != nullptr ? sw_project_mount_path(origin) : nullptr;

    if (path != nullptr && c->mount != nullptr && !volume_mount_is_of_project(c->mount) &&
        sw_container_path_contains(SW_PROJECT_ROOT, c->mount->volume_subpath) &&
        *c->mount->volume_subpath != '\0')
        label_list_add(&c->mount->n_volume_labels, &c->mount->volume_labels, SW_LABEL_PROJECT_PATH,
                       path);
}

static void merge_claim(struct merge *m, const Swarm__V1__StackClaim *was)
{
    const Swarm__V1__StackClaim__State state = former_state(m, was);
    Swarm__V1__StackClaim *c = sw_strmap_get(&m->mounted, was->source);
    const bool has_successor = c != nullptr;

    if (c != nullptr &&
        (strcmp(c->service, was->service) != 0 || !sw_container_path_equal(c->target, was->target)))
        c = claims_find_at(m->next, was->service, was->target, was->source, CLAIM_STATE(MOUNTED));
    if (c == nullptr) {
        if (state == CLAIM_STATE(ORPHANED)
                ? has_successor
                : claims_find_at(m->next, was->service, was->target, was->source, state) != nullptr)
            return;
        /* An orphaned claim without data still says that its place is not new. */
        if (state == CLAIM_STATE(LEFT) && !source_is_known(m->view, was->source))
            return;
        c = pb_clone(was);
        c->state = state;
        c->is_released = false;
        c->released_good = c->released_serial = c->released_version = 0;
        pb_add(&m->next->n_claims, &m->next->claims, c);
    }
    keep_project_label(c, was->mount);
    if (stays_released(m, was, c->state == CLAIM_STATE(MOUNTED))) {
        c->is_released = true;
        c->released_good = was->released_good;
        c->released_serial = was->released_serial;
        c->released_version = was->released_version;
    }
}

/* Gives @service a left claim like @c, unless it has one or still has the data there. */
static void add_left(Swarm__V1__StackClaims *all, const struct view *v, const char *service,
                     const Swarm__V1__StackClaim *c)
{
    Swarm__V1__StackClaim *own;

    if (claims_find_at(all, service, c->target, c->source, CLAIM_STATE(LEFT)) != nullptr ||
        claims_find_at(all, service, c->target, c->source, CLAIM_STATE(MOUNTED)) != nullptr ||
        !source_is_known(v, c->source))
        return;
    own = pb_clone(c);
    pb_set_string(&own->service, service);
    own->state = CLAIM_STATE(LEFT);
    own->is_released = false;
    own->released_good = own->released_serial = own->released_version = 0;
    pb_add(&all->n_claims, &all->claims, own);
}

/* True if the service of the stored claim @was is removed, or will be by the present deploy. */
static bool departs(const struct merge *m, const Swarm__V1__StackClaim *was)
{
    return was->state != CLAIM_STATE(LEFT) &&
           (m->has_target ? sw_strmap_get(&m->wanted, was->service) == nullptr
                          : view_by_name(m->view, VIEW_SERVICE, was->service) == nullptr);
}

/* A service that takes over the data of one that departs has left what that has left, and what it does not take over. */
static void pass_on_left(struct merge *m, const Swarm__V1__StackClaims *stored,
                         const Swarm__V1__StackClaim *was)
{
    for (size_t i = 0; i < m->next->n_claims && m->next->claims[i]->state == CLAIM_STATE(MOUNTED);
         i++) {
        const Swarm__V1__StackClaim *c = m->next->claims[i];

        if (strcmp(c->source, was->source) != 0 ||
            claims_find(stored, c->service, c->source, CLAIM_STATE(MOUNTED)) != nullptr ||
            claims_find(stored, c->service, c->source, CLAIM_STATE(ORPHANED)) != nullptr)
            continue;
        for (size_t k = 0; k < stored->n_claims; k++) {
            if (strcmp(stored->claims[k]->service, was->service) == 0)
                add_left(m->next, m->view, c->service, stored->claims[k]);
        }
    }
}

/* Return: the source that the place of @a would have without it, for sw_free(). */
static char *replaced_source(const Swarm__V1__StackAlias *a)
{
    return *a->name != '\0' ? sw_strdup(a->name) : sw_slot_volume_name(a->service, a->target, 1);
}

bool claims_depend_on(const Swarm__V1__StackClaims *all, const char *name)
{
    for (size_t i = 0; i < all->n_claims; i++) {
        if (all->claims[i]->state != CLAIM_STATE(MOUNTED) &&
            source_has_name(all->claims[i]->source, name))
            return true;
    }
    for (size_t i = 0; i < all->n_aliases; i++) {
        SW_CLEANUP(sw_free_ptr) char *replaced = replaced_source(all->aliases[i]);

        if (source_has_name(all->aliases[i]->source, name) || source_has_name(replaced, name))
            return true;
    }
    return false;
}

bool claims_know_alias(const struct view *v, const Swarm__V1__StackAlias *a)
{
    SW_CLEANUP(sw_free_ptr) char *name = replaced_source(a);

    return source_is_known(v, a->source) || source_is_known(v, name);
}

static bool needs_alias(const struct view *v, const Swarm__V1__StackClaims *all,
                        const Swarm__V1__StackAlias *a)
{
    return (all->n_claims > 0 && all->claims[0]->state == CLAIM_STATE(MOUNTED)) ||
           claims_know_alias(v, a);
}

static bool is_needed(const struct view *v, const Swarm__V1__StackClaims *all)
{
    for (size_t i = 0; i < all->n_claims; i++) {
        if (all->claims[i]->state == CLAIM_STATE(MOUNTED) ||
            source_is_known(v, all->claims[i]->source))
            return true;
    }
    return all->n_aliases > 0;
}

Swarm__V1__StackClaims *claims_now(const struct view *v, const char *stack, int64_t now_ns)
{
    const Swarm__V1__StackClaims *stored = claims_stored(v, stack);
    SW_CLEANUP(merge_fini)
    struct merge m = { .view = v,
                       .name = stack,
                       .stack = stack_find(v, stack),
                       .next = pb_new(&swarm__v1__stack_claims__descriptor) };
    const size_t n_services = read_services(&m, stored);

    for (size_t i = 0; i < m.next->n_claims * stored->n_aliases; i++) {
        Swarm__V1__StackClaim *c = m.next->claims[i / stored->n_aliases];
        const Swarm__V1__StackAlias *a = stored->aliases[i % stored->n_aliases];

        if (strcmp(a->source, c->source) == 0)
            keep_project_label(c, a->mount);
    }
    for (size_t i = 0; i < stored->n_claims; i++)
        merge_claim(&m, stored->claims[i]);
    for (size_t i = 0; i < stored->n_claims; i++) {
        if (departs(&m, stored->claims[i]))
            pass_on_left(&m, stored, stored->claims[i]);
    }
    for (size_t i = 0; i < stored->n_aliases; i++) {
        if (needs_alias(v, m.next, stored->aliases[i]))
            pb_add(&m.next->n_aliases, &m.next->aliases, pb_clone(stored->aliases[i]));
    }
    m.next->is_copy = stored->is_copy || (m.stack != nullptr && *m.stack->data_from != '\0');
    if (n_services == 0)
        m.next->removed_ns = stored->removed_ns;
    for (size_t i = 0; n_services == 0 && m.next->removed_ns == 0 && i < m.next->n_claims; i++) {
        if (m.next->claims[i]->state == CLAIM_STATE(ORPHANED))
            m.next->removed_ns = (uint64_t)now_ns;
    }
    return m.next;
}

void claims_write(const struct view *v, const char *stack, Swarm__V1__StackClaims *all,
                  struct txn *x)
{
    const Swarm__V1__Resource *r = resource_find(v, RESOURCE_STACK_CLAIMS, stack);

    while (all->n_claims > 0 && protobuf_c_message_get_packed_size(&all->base) > RECORD_BYTES_MAX) {
        for (size_t n = all->n_claims / 16 + 1; n > 0; n--)
            pb_free(all->claims[--all->n_claims]);
    }
    if (!is_needed(v, all)) {
        if (r != nullptr)
            resource_delete(x, r);
    } else if (!pb_equal(all, claims_stored(v, stack))) {
        resource_put(x, v, RESOURCE_STACK_CLAIMS, stack, all);
    }
}

static bool has_taken(const Swarm__V1__StackClaims *all, const char *source)
{
    return claims_find(all, nullptr, source, CLAIM_STATE(MOUNTED)) != nullptr;
}

static bool has_declined(const Swarm__V1__StackClaims *all, const char *source)
{
    return claims_find(all, "", source, CLAIM_STATE(LEFT)) != nullptr;
}

/* True if @service has data at the path of @c. */
static bool has_path(const Swarm__V1__StackClaims *all, const char *service,
                     const Swarm__V1__StackClaim *c)
{
    for (size_t i = 0; i < all->n_claims && all->claims[i]->state == CLAIM_STATE(MOUNTED); i++) {
        if (strcmp(all->claims[i]->service, service) == 0 &&
            sw_container_path_equal(all->claims[i]->target, c->target))
            return true;
    }
    return false;
}

/* Adds to @out the services of @stack that stand for @service of the stack @former: that with the same name, and
 * those that have taken over its data. */
static void list_heirs(const Swarm__V1__StackClaims *all, const char *stack,
                       const Swarm__V1__StackClaims *removed, const char *former,
                       const char *service, struct sw_strs *out)
{
    const char *part = claims_own_part(former, service);
    SW_CLEANUP(sw_free_ptr)
    char *same = part != nullptr ? sw_asprintf("%s%s", stack, part) : sw_strdup("");

    sw_strs_insert(out, same);
    for (size_t i = 0; i < all->n_claims && all->claims[i]->state == CLAIM_STATE(MOUNTED); i++) {
        if (strcmp(all->claims[i]->service, same) == 0)
            return;
    }
    for (size_t i = 0; i < all->n_claims && all->claims[i]->state == CLAIM_STATE(MOUNTED); i++) {
        if (claims_find(removed, service, all->claims[i]->source, CLAIM_STATE(ORPHANED)) != nullptr)
            sw_strs_insert(out, all->claims[i]->service);
    }
}

/* The services of @stack must not return unasked to what they had left under the stack's former name, and what the user
 * has declined then is not offered again. */
static void inherit_left(const struct view *v, Swarm__V1__StackClaims *all, const char *stack,
                         const Swarm__V1__StackClaims *removed, const char *former)
{
    for (size_t i = 0; i < removed->n_claims; i++) {
        const Swarm__V1__StackClaim *c = removed->claims[i];
        SW_CLEANUP(sw_strs_fini) struct sw_strs heirs = {};

        /* Only a name without the prefix of the former stack can be in the files of this one. */
        if (claims_own_part(former, c->source) != nullptr && !has_taken(all, c->source))
            continue;
        list_heirs(all, stack, removed, former, c->service, &heirs);
        for (size_t k = 0; k < heirs.n; k++) {
            /* Docker's client may have yet to create the service that continues with it. */
            if (c->state == CLAIM_STATE(LEFT) || has_taken(all, c->source) ||
                has_path(all, heirs.v[k], c))
                add_left(all, v, heirs.v[k], c);
        }
    }
}

/* True if the stack with @all runs, and has data of @removed or has declined some. */
static bool follows(const Swarm__V1__StackClaims *all, const Swarm__V1__StackClaims *removed)
{
    if (all->n_claims == 0 || all->claims[0]->state != CLAIM_STATE(MOUNTED))
        return false;
    for (size_t i = 0; i < removed->n_claims; i++) {
        const Swarm__V1__StackClaim *c = removed->claims[i];

        if (has_taken(all, c->source) || (*c->service != '\0' && has_declined(all, c->source)))
            return true;
    }
    return false;
}

/* Until a service has the data, the removed stack keeps its claim, because the user may never deploy the new one. */
static void end_passed_claims(const struct view *v, const char *stack, Swarm__V1__StackClaims *all,
                              struct txn *x)
{
    resource_each(r, v, RESOURCE_STACK_CLAIMS)
    {
        const Swarm__V1__StackClaims *other = claims_stored(v, r->name);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *edit = nullptr;

        if (other->removed_ns == 0 || strcmp(r->name, stack) == 0 || !follows(all, other))
            continue;
        inherit_left(v, all, stack, other, r->name);
        edit = pb_clone(other);
        edit->n_claims = 0;
        for (size_t i = 0; i < other->n_claims; i++) {
            if (has_taken(all, other->claims[i]->source))
                pb_free(edit->claims[i]);
            else
                edit->claims[edit->n_claims++] = edit->claims[i];
        }
        claims_write(v, r->name, edit, x);
    }
}

void claims_update(const struct view *v, const char *stack, int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__StackClaims *all = claims_now(v, stack, now_ns);

    end_passed_claims(v, stack, all, x);
    claims_write(v, stack, all, x);
}
