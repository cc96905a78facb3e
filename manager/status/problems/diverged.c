/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/diverged.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/status/problems/disposable.h"
#include "manager/view/description.h"
#include "manager/view/node/argument.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"

void diverged_visit(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                    void (*visit)(void *arg, const Swarm__V1__VolumeUser *user), void *arg)
{
    const bool is_open = copy->has_data && copy->acceptance == VOLUME_ACCEPTANCE(UNACCEPTED);

    for (size_t i = 0; is_open && i < copy->n_departed; i++)
        visit(arg, copy->departed[i]);
    if (!volume_copy_holds(copy))
        return;
    for (size_t i = 0; i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *home = record->copies[i];

        for (size_t k = 0; volume_copy_concerns(copy, home) && k < home->n_users; k++)
            visit(arg, home->users[k]);
    }
}

/* ---- the index ------------------------------------------------------------------------------- */

struct entry {
    struct sw_map records; /* the set of their keys */
    char *service;
};

static void entry_free(struct entry *e)
{
    sw_map_fini(&e->records);
    sw_free(e->service);
    sw_free(e);
}

struct index_change {
    struct diverged_index *x;
    uint64_t record;
};

static void add_key(void *arg, const Swarm__V1__VolumeUser *user)
{
    const struct index_change *c = arg;
    struct entry *e = sw_strmap_get(&c->x->by_service, user->service);

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e));
        e->service = sw_strdup(user->service);
        sw_strmap_set(&c->x->by_service, e->service, e);
    }
    sw_map_set(&e->records, c->record, e);
}

static void remove_key(void *arg, const Swarm__V1__VolumeUser *user)
{
    const struct index_change *c = arg;
    struct entry *e = sw_strmap_get(&c->x->by_service, user->service);

    if (e == NULL)
        return;
    (void)sw_map_del(&e->records, c->record);
    if (e->records.len == 0)
        entry_free(sw_strmap_del(&c->x->by_service, user->service));
}

static void update_index(struct diverged_index *x, const Swarm__V1__Volume *record,
                         void (*apply)(void *arg, const Swarm__V1__VolumeUser *user))
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++)
        diverged_visit(record, record->copies[i], apply,
                       &(struct index_change){ x, record->meta->key });
}

bool diverged_index_load(struct diverged_index *x, const struct view *v)
{
    const struct view_object *o;

    if (x->loaded)
        return true;
    if (x->cursor.view == NULL)
        view_cursor_open(&x->cursor, v, VIEW_VOLUME);
    o = view_cursor_next(&x->cursor);
    if (o != NULL)
        update_index(x, o->msg, add_key);
    else
        view_cursor_close(&x->cursor);
    x->loaded = o == NULL;
    return x->loaded;
}

void diverged_index_note(struct diverged_index *x, const struct view_change *c)
{
    update_index(x, c->before, remove_key);
    update_index(x, c->after, add_key);
}

bool diverged_index_has(const struct diverged_index *x, const char *service)
{
    return sw_strmap_get(&x->by_service, service) != NULL;
}

const char *diverged_index_next(const struct diverged_index *x, size_t *it)
{
    const struct entry *e = sw_map_next(&x->by_service, it);

    return e != NULL ? e->service : NULL;
}

void diverged_index_fini(struct diverged_index *x)
{
    struct entry *e;

    for (size_t it = 0; (e = sw_map_next(&x->by_service, &it)) != NULL;)
        entry_free(e);
    sw_map_fini(&x->by_service);
    view_cursor_close(&x->cursor);
    *x = (struct diverged_index){ 0 };
}

/* ---- one service ----------------------------------------------------------------------------- */

struct search {
    const struct view *view;
    const struct view_service *service;
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeUser *user; /* of the service, for the copy that is examined */
    struct sw_map seen;                /* slots */
    json_t *slots;
    size_t max;
};

static void add_user(void *arg, const Swarm__V1__VolumeUser *user)
{
    struct search *s = arg;

    if (strcmp(user->service, s->service->o->name) != 0 ||
        volume_user_service(s->view, s->record, user) == NULL)
        return;
    s->user = user;
    for (size_t i = 0; i < user->n_slots; i++) {
        if (s->seen.len < s->max && sw_map_get(&s->seen, user->slots[i]) == NULL)
            (void)json_array_append_new(s->slots, json_integer((json_int_t)user->slots[i]));
        sw_map_set(&s->seen, user->slots[i], s);
    }
}

static uint64_t since_ns(const Swarm__V1__VolumeCopy *copy)
{
    return volume_copy_holds(copy) ? copy->since_ns : copy->departed_ns;
}

/* The key breaks ties, so that the result does not depend on the order of the hash table. */
static bool precedes(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                     const struct diverged *d)
{
    if (volume_copy_holds(copy) != volume_copy_holds(d->copy))
        return volume_copy_holds(copy);
    if (since_ns(copy) != d->since_ns)
        return since_ns(copy) < d->since_ns;
    return record->meta->key < d->record->meta->key;
}

struct diverged diverged_find(const struct diverged_index *x, const struct view *v,
                              const struct view_service *s, json_t *slots, size_t max)
{
    struct search search = { .view = v, .service = s, .slots = slots, .max = max };
    const struct entry *e = sw_strmap_get(&x->by_service, s->o->name);
    struct diverged d = { 0 };
    uint64_t key;

    for (size_t it = 0; e != NULL && sw_map_next_key(&e->records, &it, &key) != NULL;) {
        const struct view_object *o = view_object(v, key);

        search.record = o != NULL && o->kind == VIEW_VOLUME ? o->msg : NULL;
        for (size_t i = 0; search.record != NULL && i < search.record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = search.record->copies[i];

            search.user = NULL;
            diverged_visit(search.record, copy, add_user, &search);
            if (search.user != NULL && (d.n_copies++ == 0 || precedes(search.record, copy, &d))) {
                d.record = search.record;
                d.copy = copy;
                d.slot = search.user->slots[0];
                d.since_ns = since_ns(copy);
            }
        }
    }
    d.n_slots = search.seen.len;
    sw_map_fini(&search.seen);
    return d;
}

/* ---- the description ------------------------------------------------------------------------- */

/* Return: what must be done before @s can run on @node, followed by "and"; "" if nothing. */
static const char *first_step(const struct view_service *s, const struct view_node *node)
{
    if (volume_node_is_down(node))
        return "bring the node back and ";
    if (node_is_drained(node->n))
        return "make the node active and ";
    return volume_drain_allows(s->s->spec->task, node->n) ? ""
                                                          : "change the service's constraints and ";
}

static void describe_copy(const struct view *v, const struct view_service *s,
                          const struct diverged *d, const Swarm__V1__VolumeCopy *home,
                          struct sw_buf *out)
{
    const struct view_node *node = view_node(v, d->copy->node);
    const char *name = node_argument_of_copy(v, d->copy);

    sw_buf_puts(out, volume_copy_holds(d->copy) ? "but its tasks wait because of other data "
                                                : "without the data ");
    if (node == NULL) {
        sw_buf_printf(out, "that was on %s, which %s", name,
                      d->copy->loss > VOLUME_LOSS(NODE_REMOVED) ? "no longer has it"
                                                                : "was removed");
        return;
    }
    sw_buf_printf(out, "on %s; to switch to that copy, %srun \"swarm volume use ", name,
                  first_step(s, node));
    if (home != NULL && (volume_count_homes(d->record) > 1 || !volume_copy_concerns(d->copy, home)))
        sw_buf_printf(out, "--from %s ", node_argument_of_copy(v, home));
    sw_buf_printf(out, "%s/%s\"", name, d->record->name);
}

void diverged_describe(const struct view *v, const struct view_service *s, const struct diverged *d,
                       struct sw_buf *out)
{
    const char *name = d->record->name;
    const Swarm__V1__VolumeCopy *home =
        volume_copy_of(d->record, (struct volume_slot){ s->o->name, d->slot });

    sw_buf_printf(out, "it uses %s %s ", folder_noun(name), name);
    if (home != NULL)
        sw_buf_printf(out, "on %s, ", node_argument_of_copy(v, home));
    describe_copy(v, s, d, home, out);
    if (home != NULL && home->node != 0)
        sw_buf_printf(out, "; to keep the present copy, run \"swarm volume use %s/%s\"",
                      node_argument_of_copy(v, home), name);
    /* See volume_decide_others(): a copy is not retired for one without data. */
    if (home != NULL && home->node != 0 && !volume_copy_holds(d->copy) &&
        !(folder_is_name(name) ? home->has_data : home->written))
        sw_buf_puts(out, " once it has data");
    disposable_advise(v, s, d->slot, name, out);
    if (d->n_copies > 1)
        sw_buf_printf(out, "; %zu copies have diverged: see \"swarm volume ls --all-nodes\"",
                      d->n_copies);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* Return: a copy with data that the slot of @t continues without, or NULL. */
static const Swarm__V1__VolumeCopy *find_left_copy(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct volume_slot slot = { t->service->o->name, t->t->slot };

    local_data_of(v, t, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        const Swarm__V1__Volume *record = volume_record(v, volumes.names[i]);

        for (size_t k = 0; record != NULL && k < record->n_copies; k++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[k];

            if (copy->has_data && volume_users_have(copy->departed, copy->n_departed, slot))
                return copy;
        }
    }
    return NULL;
}

const char *diverged_task_note(const struct view *v, const struct view_task *t, struct sw_buf *text)
{
    const Swarm__V1__VolumeCopy *copy;

    if (t->t->volume == NULL || !t->t->volume->left)
        return NULL;
    if (t->service == NULL)
        return t->t->volume->note;
    copy = volume_policy_follows(t->service->s->spec) ? find_left_copy(v, t) : NULL;
    if (copy == NULL)
        return NULL;
    if (first_step(t->service, view_node(v, copy->node))[0] != '\0')
        return t->t->volume->note;
    sw_buf_clear(text);
    sw_buf_printf(text, "%s; %s is available now", t->t->volume->note,
                  node_argument_of_copy(v, copy));
    return sw_buf_str(text);
}
