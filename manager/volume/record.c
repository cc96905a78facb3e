/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/record.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/predicates.h"
#include "manager/view/stack/stack.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"

/* The store compares names without case, but volumes differ by it. The name is therefore followed by
 * a slash, which no slot record has, and one bit for the case of each character. */
void volume_object_name(const char *name, char out[VOLUME_OBJECT_NAME_BYTES])
{
    size_t len = strnlen(name, (VOLUME_OBJECT_NAME_BYTES - 3) * 4 / 5);
    size_t at = len;

    memcpy(out, name, len);
    out[at++] = '/';
    for (size_t i = 0; i < len; i += 4) {
        unsigned bits = 0;

        for (size_t k = i; k < len && k < i + 4; k++)
            bits = bits << 1 | (isupper((unsigned char)name[k]) != 0);
        out[at++] = "0123456789abcdef"[bits];
    }
    out[at] = '\0';
}

const Swarm__V1__Volume *volume_record(const struct view *v, const char *name)
{
    char object[VOLUME_OBJECT_NAME_BYTES];
    const struct view_object *o;

    volume_object_name(name, object);
    o = view_by_name(v, VIEW_VOLUME, object);
    return o != NULL ? o->msg : NULL;
}

/* @bound: service -> the set of its slots so far. */
static bool add_bound_slots(struct sw_map *bound, const Swarm__V1__VolumeUser *user)
{
    struct sw_map *slots = sw_strmap_get(bound, user->service);
    size_t expected;

    if (slots == NULL) {
        slots = sw_calloc(1, sizeof(*slots));
        sw_strmap_set(bound, user->service, slots);
    }
    expected = slots->len + user->n_slots;
    for (size_t i = 0; i < user->n_slots; i++)
        sw_map_set(slots, user->slots[i], slots);
    return slots->len == expected;
}

static bool are_well_formed(Swarm__V1__VolumeUser *const *users, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (users[i]->n_slots == 0 || volume_users_find(users, i, users[i]->service) != NULL)
            return false;
        for (size_t k = 1; k < users[i]->n_slots; k++) {
            if (users[i]->slots[k - 1] >= users[i]->slots[k])
                return false;
        }
    }
    return true;
}

bool volume_record_is_consistent(const Swarm__V1__Volume *record)
{
    SW_CLEANUP(sw_map_fini) struct sw_map nodes = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map bound = { 0 };
    struct sw_map *slots;
    bool ok = true;

    for (size_t i = 0; ok && record != NULL && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *copy = record->copies[i];

        ok = (copy->node == 0 || sw_map_get(&nodes, copy->node) == NULL) &&
             are_well_formed(copy->users, copy->n_users) &&
             are_well_formed(copy->departed, copy->n_departed);
        sw_map_set(&nodes, copy->node, copy);
        for (size_t k = 0; ok && k < copy->n_users; k++)
            ok = add_bound_slots(&bound, copy->users[k]);
    }
    for (size_t it = 0; (slots = sw_map_next(&bound, &it)) != NULL; sw_free(slots))
        sw_map_fini(slots);
    return ok;
}

bool volume_node_is_down(const struct view_node *node)
{
    return node == NULL || node_is_down(node->n);
}

/* ---- users ----------------------------------------------------------------------------------- */

Swarm__V1__VolumeUser *volume_users_find(Swarm__V1__VolumeUser *const *users, size_t n,
                                         const char *service)
{
    for (size_t i = 0; i < n; i++) {
        if (strcasecmp(users[i]->service, service) == 0)
            return users[i];
    }
    return NULL;
}

size_t volume_user_position(const Swarm__V1__VolumeUser *user, uint64_t number)
{
    size_t low = 0;
    size_t high = user->n_slots;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (user->slots[middle] < number)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool volume_users_have(Swarm__V1__VolumeUser *const *users, size_t n, struct volume_slot slot)
{
    const Swarm__V1__VolumeUser *user = volume_users_find(users, n, slot.service);
    size_t at = user != NULL ? volume_user_position(user, slot.number) : 0;

    return user != NULL && at < user->n_slots && user->slots[at] == slot.number;
}

const struct view_service *volume_user_service(const struct view *v,
                                               const Swarm__V1__Volume *record,
                                               const Swarm__V1__VolumeUser *user)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct view_object *o = view_by_name(v, VIEW_SERVICE, user->service);
    const struct view_service *s = o != NULL ? view_as_service(o) : NULL;

    if (s == NULL || user->n_slots == 0 || !volume_policy_follows(s->s->spec))
        return NULL;
    local_data_of_slot(v, s->s->spec, o->id, user->slots[0], &volumes);
    return local_volumes_has(&volumes, record->name) ? s : NULL;
}

bool volume_visit_users(const struct view *v, uint64_t node,
                        bool (*visit)(void *arg, const struct volume_visit *at), void *arg)
{
    sw_list_each(l, view_list(v, VIEW_VOLUME))
    {
        struct volume_visit at = { .record = sw_list_entry(l, struct view_object, link)->msg };

        at.copy = volume_copy_on(at.record, node);
        for (size_t i = 0; at.copy != NULL && i < at.copy->n_users; i++) {
            at.user = at.copy->users[i];
            at.service = volume_user_service(v, at.record, at.user);
            if (visit(arg, &at))
                return true;
        }
    }
    return false;
}

/* ---- copies ---------------------------------------------------------------------------------- */

Swarm__V1__VolumeCopy *volume_copy_on(const Swarm__V1__Volume *record, uint64_t node)
{
    for (size_t i = 0; record != NULL && node != 0 && i < record->n_copies; i++) {
        if (record->copies[i]->node == node)
            return record->copies[i];
    }
    return NULL;
}

Swarm__V1__VolumeCopy *volume_copy_of(const Swarm__V1__Volume *record, struct volume_slot slot)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (volume_users_have(record->copies[i]->users, record->copies[i]->n_users, slot))
            return record->copies[i];
    }
    return NULL;
}

bool volume_has_current_copy(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0)
            return true;
    }
    return false;
}

size_t volume_count_homes(const Swarm__V1__Volume *record)
{
    size_t n = 0;

    for (size_t i = 0; i < record->n_copies; i++)
        n += record->copies[i]->n_users > 0;
    return n;
}

uint64_t volume_slot_key(const Swarm__V1__ServiceSpec *spec, uint64_t slot)
{
    return volume_policy_spreads(spec) ? slot + mode_is_replicated_job(spec) : 0;
}

/* True if a user of @home has the name of @spec after another prefix, as shop_db has for store_db. This only chooses among
 * homes that are otherwise equal, so that each service of a renamed project returns to its own. */
static bool has_namesake(const Swarm__V1__VolumeCopy *home, const Swarm__V1__ServiceSpec *spec)
{
    const char *stack = stack_name_of(spec->annotations), *name = spec->annotations->name;
    const char *own =
        stack != nullptr && strncmp(name, stack, strlen(stack)) == 0 ? name + strlen(stack) : "";

    for (size_t i = 0; *own == '_' && i < home->n_users; i++) {
        const char *user = home->users[i]->service;

        if (strlen(user) > strlen(own) && strcasecmp(user + strlen(user) - strlen(own), own) == 0)
            return true;
    }
    return false;
}

Swarm__V1__VolumeCopy *volume_home_among(const Swarm__V1__Volume *record,
                                         const Swarm__V1__ServiceSpec *spec, uint64_t slot,
                                         const struct volume_node_filter *f)
{
    const char *service = spec->annotations->name;
    const uint64_t key = volume_slot_key(spec, slot);
    Swarm__V1__VolumeCopy *bound = volume_copy_of(record, (struct volume_slot){ service, slot });
    Swarm__V1__VolumeCopy *best = NULL;
    unsigned best_rank = 0;

    if (bound != NULL && (bound->has_data || key != 0))
        return bound;
    /* There are several if replicas are spread, or were spread by 1.9. */
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        Swarm__V1__VolumeCopy *home = record->copies[i];
        const bool is_own = volume_users_find(home->users, home->n_users, service) != NULL;
        bool is_allowed;
        unsigned rank;

        if (home->n_users == 0 || (key != 0 && is_own))
            continue;
        is_allowed = f == NULL || f->allows(f->arg, home->node);
        /* A path of the host is another directory on each machine, so constraints may keep services apart. */
        if (!is_allowed && !is_own && (folder_is_name(record->name) || key != 0))
            continue;
        rank = 1u + 16u * is_own + 8u * is_allowed + 4u * (home->has_data != 0) +
               2u * has_namesake(home, spec) + (home->slot == key);
        if (rank > best_rank) {
            best = home;
            best_rank = rank;
        }
    }
    return best;
}

Swarm__V1__VolumeCopy *volume_home_for(const Swarm__V1__Volume *record,
                                       const Swarm__V1__ServiceSpec *spec, uint64_t slot)
{
    return volume_home_among(record, spec, slot, NULL);
}

bool volume_copy_holds(const Swarm__V1__VolumeCopy *copy)
{
    return copy->has_data && copy->n_users == 0 && copy->n_departed == 0 && !copy->outdated;
}

bool volume_copy_concerns(const Swarm__V1__VolumeCopy *copy, const Swarm__V1__VolumeCopy *home)
{
    /* Replicas that are spread can share a home if there are more of them than nodes. */
    for (size_t i = 0; i < home->n_users; i++) {
        if (volume_users_have(&home->users[i], 1,
                              (struct volume_slot){ home->users[i]->service, copy->slot }))
            return true;
    }
    return home->slot == 0 || copy->slot == 0 || copy->slot == home->slot;
}

/* True if @copy was imported for one of several replicas, and the user has yet to say for which. */
static bool awaits_replica(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                           const Swarm__V1__VolumeCopy *home)
{
    return home->slot != 0 && copy->slot == 0 && copy->identity != NULL &&
           copy->identity->imported_ns != 0 && volume_count_homes(record) > 1;
}

const Swarm__V1__VolumeCopy *volume_home_holder(const Swarm__V1__Volume *record,
                                                const Swarm__V1__VolumeCopy *home)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (volume_copy_holds(copy) && volume_copy_concerns(copy, home) &&
            !awaits_replica(record, copy, home))
            return copy;
    }
    return NULL;
}

bool volume_copy_lacks_data(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy != NULL && !copy->has_data && i < record->n_copies; i++) {
        if (volume_copy_holds(record->copies[i]))
            return !volume_has_current_copy(record);
    }
    return false;
}

const char *volume_copy_state(const Swarm__V1__VolumeCopy *copy)
{
    if (copy->n_users > 0)
        return "current";
    if (copy->outdated)
        return "outdated";
    return copy->has_data ? "diverged" : "unused";
}

uint64_t volume_copy_id(const Swarm__V1__VolumeCopy *copy)
{
    return copy->identity != NULL ? copy->identity->id : 0;
}

bool volume_identity_is_used(const Swarm__V1__VolumeIdentity *identity)
{
    return identity != NULL &&
           (identity->token != 0 || identity->imported_ns != 0 || identity->move != 0 ||
            identity->stamp != NULL || identity->n_writers > 0);
}

bool volume_is_unwritten_on(const struct view *v, const struct view_node *node, const char *name)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(v, name), node->o->key);

    return copy != NULL && copy->n_users > 0 && !copy->has_data;
}

bool volume_copy_is_unavailable(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    return volume_node_is_down(view_node(v, copy->node));
}

bool volume_copy_has_replicas(const struct view *v, const Swarm__V1__Volume *record,
                              const Swarm__V1__VolumeCopy *copy, const char *except)
{
    for (size_t i = 0; i < copy->n_users; i++) {
        const struct view_service *s = volume_user_service(v, record, copy->users[i]);

        if (s != NULL && !mode_is_replicated_job(s->s->spec) &&
            strcmp(copy->users[i]->service, except) != 0)
            return true;
    }
    return false;
}

/* ---- the last use ---------------------------------------------------------------------------- */

#define STILL_IN_USE INT64_MAX

struct last_use {
    int64_t end_ns;
    char name[];
};

/* Return: 0 if @t has not run. */
static int64_t end_of_use_ns(const Swarm__V1__Task *t)
{
    if (!local_volume_task_has_run(t))
        return 0;
    return status_ended(t) ? (int64_t)t->status->applied_ns : STILL_IN_USE;
}

/* @end_ns: the latest end_of_use_ns() of the tasks on @node that mount the volume. */
static int64_t last_used_ns(const struct view_node *node, const Swarm__V1__VolumeCopy *copy,
                            int64_t end_ns, int64_t now_ns)
{
    if (volume_node_is_down(node))
        now_ns = (int64_t)node->n->status->since_ns;
    if (end_ns == STILL_IN_USE)
        return now_ns;
    if ((uint64_t)end_ns < copy->since_ns) /* it used an earlier volume of this name */
        return (int64_t)copy->used_ns;
    return SW_MAX((int64_t)copy->used_ns, SW_MIN(end_ns, now_ns));
}

int64_t volume_copy_last_used_ns(const struct view *v, const Swarm__V1__Volume *record,
                                 const Swarm__V1__VolumeCopy *copy, int64_t now_ns)
{
    const struct view_node *node = view_node(v, copy->node);
    int64_t end_ns = 0;

    if (node == NULL)
        return (int64_t)copy->used_ns;
    for (struct sw_list *l = node->tasks.prev; l != &node->tasks && end_ns != STILL_IN_USE;
         l = l->prev) {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (end_of_use_ns(t->t) > end_ns && local_volume_is_mounted_by(v, t, record->name))
            end_ns = end_of_use_ns(t->t);
    }
    return last_used_ns(node, copy, end_ns, now_ns);
}

static void index_use(struct sw_map *by_name, const char *name, const Swarm__V1__Task *t)
{
    struct last_use *use = sw_strmap_get(by_name, name);

    if (use == NULL) {
        use = sw_calloc(1, sizeof(*use) + strlen(name) + 1);
        sw_strmap_set(by_name, strcpy(use->name, name), use);
    }
    use->end_ns = SW_MAX(use->end_ns, end_of_use_ns(t));
}

static struct sw_map *index_node(struct volume_use_index *x, const struct view *v,
                                 const struct view_node *node)
{
    struct sw_map *by_name = sw_map_get(&x->by_node, node->o->key);

    if (by_name != NULL)
        return by_name;
    by_name = sw_calloc(1, sizeof(*by_name));
    sw_map_set(&x->by_node, node->o->key, by_name);
    sw_list_each(l, &node->tasks)
    {
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        x->n_tasks++;
        local_volumes_of(v, t, &volumes);
        for (size_t i = 0; i < volumes.n; i++)
            index_use(by_name, volumes.names[i], t->t);
        for (size_t i = 0; i < volumes.n_disposable; i++)
            index_use(by_name, volumes.disposable[i], t->t);
        for (size_t i = 0; t->t->volume != NULL && i < t->t->volume->n_claims; i++)
            index_use(by_name, t->t->volume->claims[i]->name, t->t);
    }
    return by_name;
}

int64_t volume_use_index_last_ns(struct volume_use_index *x, const struct view *v,
                                 const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                                 int64_t now_ns)
{
    const struct view_node *node = view_node(v, copy->node);
    const struct last_use *use;

    if (node == NULL)
        return (int64_t)copy->used_ns;
    use = sw_strmap_get(index_node(x, v, node), record->name);
    return last_used_ns(node, copy, use != NULL ? use->end_ns : 0, now_ns);
}

void volume_use_index_fini(struct volume_use_index *x)
{
    struct sw_map *by_name;
    struct last_use *use;

    for (size_t it = 0; (by_name = sw_map_next(&x->by_node, &it)) != NULL; sw_free(by_name)) {
        for (size_t k = 0; (use = sw_map_next(by_name, &k)) != NULL;)
            sw_free(use);
        sw_map_fini(by_name);
    }
    sw_map_fini(&x->by_node);
}

bool volume_node_is_unreported(const struct view *v, const Swarm__V1__Node *n)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    if (c == NULL || (n->status != NULL ? n->status->restored_ns : 0) == c->restored_ns)
        return false;
    /* The clock of the restoring machine may be behind, so the time counts only if no key was stored. */
    return c->restored_key != 0 ? n->meta->key < c->restored_key
                                : n->meta->created_ns <= c->restored_ns;
}
