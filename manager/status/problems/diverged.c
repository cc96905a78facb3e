/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/diverged.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"

/* ---- the index ------------------------------------------------------------------------------- */

struct entry {
    struct sw_map records; /* key of a record -> a copy of that key, owned */
    char *service;
};

static void entry_free(struct entry *e)
{
    uint64_t *key;

    for (size_t it = 0; (key = sw_map_next(&e->records, &it)) != NULL;)
        sw_free(key);
    sw_map_fini(&e->records);
    sw_free(e->service);
    sw_free(e);
}

static void add_key(struct diverged_index *x, const char *service, uint64_t record)
{
    struct entry *e = sw_strmap_get(&x->by_service, service);
    uint64_t *key;

    if (e == NULL) {
        e = sw_calloc(1, sizeof(*e));
        e->service = sw_strdup(service);
        sw_strmap_set(&x->by_service, e->service, e);
    }
    if (sw_map_get(&e->records, record) != NULL)
        return;
    key = sw_malloc(sizeof(*key));
    *key = record;
    sw_map_set(&e->records, record, key);
}

static void remove_key(struct diverged_index *x, const char *service, uint64_t record)
{
    struct entry *e = sw_strmap_get(&x->by_service, service);

    if (e == NULL)
        return;
    sw_free(sw_map_del(&e->records, record));
    if (e->records.len == 0)
        entry_free(sw_strmap_del(&x->by_service, service));
}

static void each_departed(struct diverged_index *x, const Swarm__V1__Volume *record,
                          void (*apply)(struct diverged_index *, const char *, uint64_t))
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        for (size_t k = 0; k < record->copies[i]->n_departed; k++)
            apply(x, record->copies[i]->departed[k]->service, record->meta->key);
    }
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
        each_departed(x, o->msg, add_key);
    else
        view_cursor_close(&x->cursor);
    x->loaded = o == NULL;
    return x->loaded;
}

void diverged_index_note(struct diverged_index *x, const struct view_change *c)
{
    each_departed(x, c->before, remove_key);
    each_departed(x, c->after, add_key);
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

static void add_slots(struct sw_map *seen, const Swarm__V1__VolumeUser *user, json_t *slots,
                      size_t max)
{
    for (size_t i = 0; i < user->n_slots; i++) {
        if (seen->len < max && sw_map_get(seen, user->slots[i]) == NULL)
            (void)json_array_append_new(slots, json_integer((json_int_t)user->slots[i]));
        sw_map_set(seen, user->slots[i], seen);
    }
}

/* The key breaks ties, so that the result does not depend on the order of the hash table. */
static bool is_earlier(const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy,
                       const struct diverged *d)
{
    if (copy->departed_ns != d->copy->departed_ns)
        return copy->departed_ns < d->copy->departed_ns;
    return record->meta->key < d->record->meta->key;
}

struct diverged diverged_find(const struct diverged_index *x, const struct view *v,
                              const struct view_service *s, json_t *slots, size_t max)
{
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    const struct entry *e = sw_strmap_get(&x->by_service, s->o->name);
    struct diverged d = { 0 };
    const uint64_t *key;

    for (size_t it = 0; e != NULL && (key = sw_map_next(&e->records, &it)) != NULL;) {
        const struct view_object *o = view_object(v, *key);
        const Swarm__V1__Volume *record = o != NULL && o->kind == VIEW_VOLUME ? o->msg : NULL;

        for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[i];
            const Swarm__V1__VolumeUser *user =
                volume_users_find(copy->departed, copy->n_departed, e->service);

            if (user == NULL || !copy->has_data || volume_user_service(v, record, user) == NULL)
                continue;
            add_slots(&seen, user, slots, max);
            if (d.n_copies++ == 0 || is_earlier(record, copy, &d)) {
                d.record = record;
                d.copy = copy;
                d.slot = user->slots[0];
            }
        }
    }
    d.n_slots = seen.len;
    return d;
}

/* ---- the description ------------------------------------------------------------------------- */

const char *diverged_node_name(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);

    if (description_hostname_is_plain(copy->hostname))
        return copy->hostname;
    return node != NULL ? node->o->id : "another node";
}

static bool has_other_service_elsewhere(const Swarm__V1__Volume *record,
                                        const Swarm__V1__VolumeCopy *current, const char *service)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        for (size_t k = 0; record->copies[i] != current && k < record->copies[i]->n_users; k++) {
            if (strcmp(record->copies[i]->users[k]->service, service) != 0)
                return true;
        }
    }
    return false;
}

static void describe_former(const struct view *v, const struct view_service *s,
                            const struct diverged *d, const Swarm__V1__VolumeCopy *current,
                            struct sw_buf *out)
{
    const struct view_node *node = view_node(v, d->copy->node);
    const char *name = diverged_node_name(v, d->copy);
    const char *first = "";

    if (node == NULL) {
        sw_buf_printf(out, "without the data that was on %s, which %s", name,
                      d->copy->loss > VOLUME_LOSS(NODE_REMOVED) ? "no longer has it"
                                                                : "was removed");
        return;
    }
    if (volume_node_is_down(node))
        first = "bring the node back and ";
    else if (node_is_drained(view_node_msg(node)))
        first = "make the node active and ";
    else if (!volume_drain_allows(s->s->spec->task, view_node_msg(node)))
        first = "change the service's constraints and ";
    sw_buf_printf(out, "without the data on %s; to switch to that copy, %srun \"swarm volume use ",
                  name, first);
    if (current != NULL && has_other_service_elsewhere(d->record, current, s->o->name))
        sw_buf_printf(out, "--from %s ", diverged_node_name(v, current));
    sw_buf_printf(out, "%s/%s\"", name, d->record->name);
}

static void describe_current(const struct view *v, const struct view_service *s,
                             const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *current,
                             struct sw_buf *out)
{
    const char *name = diverged_node_name(v, current);

    /* Without --from, the command would also take the other services off their data. */
    if (has_other_service_elsewhere(record, current, s->o->name))
        sw_buf_printf(out,
                      "; if the services that share the volume are meant to have separate copies, "
                      "run \"swarm volume use --from %s %s/%s\"",
                      name, name, record->name);
    else
        sw_buf_printf(out, "; to keep the present copy, run \"swarm volume use %s/%s\"", name,
                      record->name);
}

static void describe_disposable(const struct view_service *s, const char *folder,
                                struct sw_buf *out)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;
    const char *target = "PATH";
    char name[FOLDER_NAME_BYTES];

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *path = folder_path(s->s->spec->annotations, c->mounts[i]);

        if (path != NULL && strcmp(folder_name(path, name), folder) == 0)
            target = c->mounts[i]->target;
    }
    sw_buf_printf(out,
                  "; if the service does not need these files, set its label " SW_LABEL_MOUNT
                  "%s=disposable",
                  target);
}

void diverged_describe(const struct view *v, const struct view_service *s, const struct diverged *d,
                       struct sw_buf *out)
{
    const Swarm__V1__VolumeCopy *current =
        volume_copy_of(d->record, (struct volume_slot){ s->o->name, d->slot });

    sw_buf_printf(out, "it uses %s %s ", folder_noun(d->record->name), d->record->name);
    if (current != NULL)
        sw_buf_printf(out, "on %s, ", diverged_node_name(v, current));
    describe_former(v, s, d, current, out);
    if (current != NULL && current->node != 0)
        describe_current(v, s, d->record, current, out);
    if (folder_is_name(d->record->name))
        describe_disposable(s, d->record->name, out);
    if (d->n_copies > 1)
        sw_buf_printf(out, "; %zu copies have diverged: see \"swarm volume ls --all-nodes\"",
                      d->n_copies);
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static bool is_undecided(const Swarm__V1__Volume *record, const struct view_task *t,
                         bool is_preferred)
{
    const struct volume_slot slot = { t->service->o->name, t->t->slot };
    const Swarm__V1__VolumeCopy *current = volume_copy_of(record, slot);
    const Swarm__V1__TaskVolume *placed = t->t->volume;

    if (current == NULL)
        return !is_preferred;
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->has_data &&
            volume_users_have(record->copies[i]->departed, record->copies[i]->n_departed, slot))
            return true;
    }
    if (is_preferred)
        return current->node != t->t->node && current->has_data;
    /* The record shows a departure only after the task has run. */
    for (size_t i = 0; i < placed->n_claims; i++) {
        if (strcmp(placed->claims[i]->name, record->name) == 0)
            return placed->claims[i]->left && current->epoch < placed->claims[i]->epoch;
    }
    /* An earlier leader recorded no departure, so only a later epoch shows a decision. */
    return current->epoch <= t->t->meta->created_ns / SW_NS_PER_MS + 1;
}

static const char *stored_note(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    bool recorded = false;
    size_t n;

    if (t->t->volume == NULL || !t->t->volume->left)
        return NULL;
    if (t->service == NULL)
        return t->t->volume->note;
    if (!volume_policy_follows(t->service->s->spec))
        return NULL;
    local_data_of(v, t, &volumes);
    n = volumes.n;
    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__Volume *record = volume_record(v, volumes.names[i]);

        if (record != NULL && is_undecided(record, t, i >= volumes.n))
            return t->t->volume->note;
        recorded |= record != NULL;
    }
    return recorded || volumes.n == 0 ? NULL : t->t->volume->note;
}

/* True if @holds for an existing node with a copy that the slot of @t has left, or is about to leave. */
static bool holds_for_former_node(const struct view *v, const struct view_task *t,
                                  bool (*holds)(const Swarm__V1__Node *n))
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct volume_slot slot = { t->service->o->name, t->t->slot };

    local_data_of(v, t, &volumes);
    for (size_t i = 0; i < volumes.n; i++) {
        const Swarm__V1__Volume *record = volume_record(v, volumes.names[i]);

        for (size_t k = 0; record != NULL && k < record->n_copies; k++) {
            const Swarm__V1__VolumeCopy *copy = record->copies[k];
            const struct view_node *node = view_node(v, copy->node);

            if (node != NULL && node != t->node && holds(node->n) &&
                (volume_users_have(copy->departed, copy->n_departed, slot) ||
                 volume_users_have(copy->users, copy->n_users, slot)))
                return true;
        }
    }
    return false;
}

const char *diverged_task_note(const struct view *v, const struct view_task *t, struct sw_buf *text)
{
    static const char clause[] = ", which is ";
    const char *note = stored_note(v, t);
    const char *at = note != NULL && t->service != NULL ? strstr(note, clause) : NULL;
    const char *state = at != NULL ? at + strlen(clause) : "";

    if ((strcmp(state, "down") == 0 && !holds_for_former_node(v, t, node_is_down)) ||
        (strcmp(state, "drained") == 0 && !holds_for_former_node(v, t, node_is_drained))) {
        sw_buf_clear(text);
        sw_buf_printf(text, "%.*s, which was %s", (int)(at - note), note, state);
        return sw_buf_str(text);
    }
    return note;
}
