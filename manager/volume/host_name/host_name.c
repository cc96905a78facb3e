/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/host_name/host_name.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/folder.h"
#include "manager/volume/local_volume.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

constexpr size_t NAME_CHARS_MAX = 200; /* of a volume or a service */

/* Nodes and backups are not trusted. @text may be longer than a name. */
static bool take_name(const char *text, char out[HOST_NAME_BYTES])
{
    if (strspn(text, "0123456789abcdef") < HOST_NAME_BYTES - 1)
        return false;
    memcpy(out, text, HOST_NAME_BYTES - 1);
    out[HOST_NAME_BYTES - 1] = '\0';
    return true;
}

static bool has_default_name(const struct view_task *t, const Swarm__V1__Task *task)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);

    for (size_t i = 0; i < task->n_networks; i++) {
        if (task->networks[i]->kind == SWARM__V1__NETWORK_ATTACHMENT__KIND__HOST)
            return false;
    }
    return spec != nullptr && spec->container != nullptr && spec->container->hostname[0] == '\0';
}

bool host_name_of_task(const struct view_task *t, char out[HOST_NAME_BYTES])
{
    if (!has_default_name(t, t->t))
        return false;
    if (t->t->replica != nullptr && t->t->replica->hostname[0] != '\0')
        return take_name(t->t->replica->hostname, out);
    return t->t->status != nullptr && take_name(t->t->status->container_id, out);
}

/* ---- where a replica has data ---------------------------------------------------------------- */

static void add_place(struct sw_strs *list, const char *name)
{
    if (!sw_strs_has(list, name))
        sw_strs_add(list, name);
}

static void add_local(const struct local_volumes *local, struct host_name_places *out)
{
    for (size_t i = 0; i < local->n; i++) {
        if ((local->flags[i] & (LOCAL_WRITABLE | LOCAL_NOT_DATA)) != LOCAL_WRITABLE)
            continue;
        add_place(&out->all, local->names[i]);
        if (local->flags[i] & LOCAL_ORDINARY)
            add_place(&out->lasting, local->names[i]);
    }
}

/* No node reports whether these have been written to. */
static void add_remote(const struct view_service *s, const Swarm__V1__ContainerSpec *c,
                       uint64_t slot, struct host_name_places *out)
{
    const Swarm__V1__Annotations *service = s->s->spec->annotations;

    for (size_t i = 0; c != nullptr && i < c->n_mounts; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        const enum data_mount_kind kind = data_mount_kind(m);
        SW_CLEANUP(sw_free_ptr) char *name = nullptr;

        if ((kind != DATA_MOUNT_REPLICATED && kind != DATA_MOUNT_EXTERNAL) || m->read_only ||
            !folder_mount_is_data(service, m))
            continue;
        name = replicated_mount_name(m, service, s->o->id, slot);
        if (name == nullptr || name[0] == '\0' || strlen(name) > NAME_CHARS_MAX)
            continue;
        add_place(&out->all, name);
        add_place(&out->lasting, name);
        if (kind == DATA_MOUNT_EXTERNAL)
            add_place(&out->external, name);
    }
}

void host_name_places_of(const struct view *v, const struct view_task *t,
                         struct host_name_places *out)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes local = { 0 };
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, nullptr);

    *out = (struct host_name_places){ 0 };
    if (t->service == nullptr || spec == nullptr || one_off_of(t->t) != nullptr ||
        mode_is_job(t->service->s->spec))
        return;
    local_data_of(v, t, &local);
    add_local(&local, out);
    add_remote(t->service, spec->container, t->t->slot, out);
}

void host_name_places_fini(struct host_name_places *p)
{
    sw_strs_fini(&p->all);
    sw_strs_fini(&p->lasting);
    sw_strs_fini(&p->external);
}

bool host_name_is_in_use(const struct view *v, const Swarm__V1__HostName *entry, const char *volume)
{
    const struct view_service *s = view_service_by_name(v, entry->service);
    SW_CLEANUP(host_name_places_fini) struct host_name_places places = { 0 };
    SW_CLEANUP(local_volumes_fini) struct local_volumes local = { 0 };
    uint64_t slot;

    if (s == nullptr)
        return false;
    slot = mode_is_global(s->s->spec) ? 0 : entry->slot;
    local_data_of_slot(v, s->s->spec, s->o->id, slot, &local);
    add_local(&local, &places);
    add_remote(s, s->s->spec->task->container, slot, &places);
    return sw_strs_has(&places.all, volume);
}

/* ---- the name of a replica in one volume ----------------------------------------------------- */

const Swarm__V1__HostNames *host_names_of(const struct view *v, const char *volume)
{
    return resource_get(v, RESOURCE_HOST_NAMES, volume, &swarm__v1__host_names__descriptor);
}

Swarm__V1__HostName host_name_key(const struct view_task *t, uint64_t node)
{
    const Swarm__V1__ServiceSpec *spec = t->service->s->spec;
    const char *stack = view_label(spec->annotations, SW_LABEL_STACK);
    const size_t len = stack != nullptr ? strlen(stack) : 0;
    Swarm__V1__HostName key = SWARM__V1__HOST_NAME__INIT;

    key.service = key.short_name = spec->annotations->name;
    if (len > 0 && strncmp(key.service, stack, len) == 0 && key.service[len] == '_')
        key.short_name += len + 1;
    key.slot = mode_is_global(spec) ? node : t->t->slot;
    return key;
}

Swarm__V1__HostName *host_name_find(const Swarm__V1__HostNames *names,
                                    const Swarm__V1__HostName *key)
{
    for (size_t i = 0; names != nullptr && i < names->n_names; i++) {
        if (names->names[i]->slot == key->slot &&
            strcmp(names->names[i]->service, key->service) == 0)
            return names->names[i];
    }
    return nullptr;
}

static bool is_taken(const struct view *v, const char *volume, const Swarm__V1__HostNames *names,
                     const char *name)
{
    for (size_t i = 0; i < names->n_names; i++) {
        if (strcmp(names->names[i]->name, name) == 0 &&
            host_name_is_in_use(v, names->names[i], volume))
            return true;
    }
    return false;
}

static uint64_t freed_ns(const Swarm__V1__HostName *e)
{
    return e->freed_ns != 0 ? e->freed_ns : UINT64_MAX; /* the tracker has yet to see the removal */
}

/* A service that is new to the data continues with a name that no other service uses there: that of the same service of the
 * file in a renamed or copied stack, or else that of the service that was removed last. */
static const Swarm__V1__HostName *entry_for(const struct view *v, const char *volume,
                                            const Swarm__V1__HostName *key)
{
    const Swarm__V1__HostNames *names = host_names_of(v, volume);
    const Swarm__V1__HostName *found = host_name_find(names, key);

    if (found != nullptr || names == nullptr)
        return found;
    for (size_t i = 0; i < names->n_names; i++) {
        const Swarm__V1__HostName *e = names->names[i];

        if (e->slot != key->slot || is_taken(v, volume, names, e->name))
            continue;
        if (strcmp(e->short_name, key->short_name) == 0)
            return e;
        if (found == nullptr || freed_ns(e) > freed_ns(found))
            found = e;
    }
    return found;
}

/* ---- the name of a task ---------------------------------------------------------------------- */

static bool has_data(const struct volume_batch *records, const struct host_name_places *places,
                     const char *volume)
{
    const Swarm__V1__Volume *record = volume_batch_get(records, volume);

    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        if (record->copies[i]->has_data)
            return true;
    }
    return sw_strs_has(&places->lasting, volume);
}

static bool is_newer(const Swarm__V1__HostName *e, const Swarm__V1__HostName *than)
{
    return e != nullptr && (than == nullptr || e->since > than->since);
}

/* Return: the newest of the imported entries of @t; or NULL. @volume is set to the one that has it. */
static const Swarm__V1__HostName *find_imported(const struct view *v,
                                                const struct host_name_places *places,
                                                const Swarm__V1__HostName *key, const char **volume)
{
    const Swarm__V1__HostName *found = nullptr;

    for (size_t i = 0; i < places->all.n; i++) {
        const Swarm__V1__HostName *e = entry_for(v, places->all.v[i], key);

        if (is_newer(e, found) && e->imported) {
            found = e;
            *volume = places->all.v[i];
        }
    }
    return found;
}

/* The name of the task that is replaced may not be stored yet. */
static bool take_from_predecessor(const struct volume_batch *records, const struct view_task *old,
                                  const struct host_name_places *places, char out[HOST_NAME_BYTES])
{
    SW_CLEANUP(host_name_places_fini) struct host_name_places had = { 0 };

    if (old == nullptr || !local_volume_task_has_run(old->t))
        return false;
    host_name_places_of(records->view, old, &had);
    for (size_t i = 0; i < had.all.n; i++) {
        if (sw_strs_has(&places->all, had.all.v[i]) && has_data(records, places, had.all.v[i]))
            return host_name_of_task(old, out);
    }
    return false;
}

/* Data without a name may be a copy of what the replica had before, as from "volume export" and "volume import". */
static bool take_for_copy(const struct volume_batch *records, const struct view_task *t,
                          const struct host_name_places *places, char out[HOST_NAME_BYTES])
{
    SW_CLEANUP(host_name_places_fini) struct host_name_places had = { 0 };
    const struct view_task *last = nullptr;
    bool is_import = false;

    for (size_t i = 0; i < places->all.n; i++) {
        const Swarm__V1__Volume *record = volume_batch_get(records, places->all.v[i]);

        for (size_t k = 0; record != nullptr && k < record->n_copies; k++)
            is_import |= record->copies[k]->identity != nullptr &&
                         record->copies[k]->identity->imported_ns != 0 &&
                         record->copies[k]->has_data && record->copies[k]->used_ns == 0;
    }
    for (const struct sw_list *l = t->service->tasks.next; is_import && l != &t->service->tasks;
         l = l->next) {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other->t->slot == t->t->slot && local_volume_task_has_run(other->t) &&
            (last == nullptr || other->o->key > last->o->key))
            last = other;
    }
    if (last != nullptr)
        host_name_places_of(records->view, last, &had);
    return had.all.n > 0 && host_name_of_task(last, out);
}

bool host_name_choose(const struct volume_batch *records, const struct view_task *t,
                      const Swarm__V1__Task *edit, char out[HOST_NAME_BYTES])
{
    const struct view *v = records->view;
    SW_CLEANUP(host_name_places_fini) struct host_name_places places = { 0 };
    const Swarm__V1__HostName *found;
    const char *volume;
    Swarm__V1__HostName key;

    if (t->service == nullptr || !has_default_name(t, edit))
        return false;
    host_name_places_of(v, t, &places);
    key = host_name_key(t, edit->node);
    found = find_imported(v, &places, &key, &volume);
    if (found != nullptr)
        return take_name(found->name, out);
    if (edit->replica != nullptr && take_name(edit->replica->hostname, out))
        return true;
    if (places.all.n > 0 &&
        take_from_predecessor(records, view_task(v, edit->replaces), &places, out))
        return true;
    for (size_t i = 0; i < places.all.n; i++) {
        const Swarm__V1__HostName *e = entry_for(v, places.all.v[i], &key);

        if (is_newer(e, found) && has_data(records, &places, places.all.v[i]))
            found = e;
    }
    if (found != nullptr)
        return take_name(found->name, out);
    return places.all.n > 0 && take_for_copy(records, t, &places, out);
}

char *host_name_stop_reason(const struct view *v, const struct view_task *t)
{
    SW_CLEANUP(host_name_places_fini) struct host_name_places places = { 0 };
    const Swarm__V1__HostName *found;
    const char *volume = nullptr;
    char name[HOST_NAME_BYTES];
    Swarm__V1__HostName key;

    if (t->service == nullptr || resource_after(v, RESOURCE_HOST_NAMES, 0) == nullptr ||
        !host_name_of_task(t, name))
        return nullptr;
    host_name_places_of(v, t, &places);
    key = host_name_key(t, t->t->node);
    found = find_imported(v, &places, &key, &volume);
    if (found == nullptr || t->o->key >= found->since || strcmp(found->name, name) == 0)
        return nullptr;
    return sw_asprintf("stopped because the files in volume %s belong to the host name %.12s",
                       volume, found->name);
}

/* ---- backups and copies ---------------------------------------------------------------------- */

void host_names_save(const struct view *v, const char *volume, uint64_t node, size_t *n,
                     Swarm__V1__HostName ***names)
{
    const Swarm__V1__HostNames *all = host_names_of(v, volume);
    const Swarm__V1__Volume *record = volume_record(v, volume);
    const bool is_spread = record != nullptr && volume_count_homes(record) > 1;

    for (size_t i = 0; all != nullptr && i < all->n_names && *n < HOST_NAMES_SAVED; i++) {
        const Swarm__V1__HostName *e = all->names[i];
        const Swarm__V1__VolumeCopy *home =
            is_spread ? volume_copy_of(record, (struct volume_slot){ e->service, e->slot })
                      : nullptr;

        if (!is_spread || (home != nullptr && home->node == node))
            pb_add(n, names, pb_clone(e));
    }
}

static bool has_slot(const Swarm__V1__HostNames *names, size_t n, uint64_t slot)
{
    for (size_t i = 0; i < n; i++) {
        if (names->names[i]->slot == slot)
            return true;
    }
    return false;
}

void host_names_import(const struct view *v, struct txn *x, const char *volume, uint64_t node,
                       Swarm__V1__HostName *const *names, size_t n)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HostNames *next = pb_new(&swarm__v1__host_names__descriptor);
    const Swarm__V1__HostNames *stored = host_names_of(v, volume);
    char name[HOST_NAME_BYTES];
    size_t n_imported;

    for (size_t i = 0; i < n && i < HOST_NAMES_MAX; i++) {
        Swarm__V1__HostName *e;

        if (!take_name(names[i]->name, name) || strlen(names[i]->service) > NAME_CHARS_MAX ||
            strlen(names[i]->short_name) > NAME_CHARS_MAX ||
            host_name_find(next, names[i]) != nullptr)
            continue;
        e = pb_clone(names[i]);
        pb_set_string(&e->name, name);
        e->since = txn_next_key(x);
        e->imported = true;
        pb_add(&next->n_names, &next->names, e);
    }
    n_imported = next->n_names;
    if (n_imported == 0)
        return;
    for (size_t i = 0; stored != nullptr && i < stored->n_names; i++) {
        if (next->n_names < HOST_NAMES_MAX && !has_slot(next, n_imported, stored->names[i]->slot))
            pb_add(&next->n_names, &next->names, pb_clone(stored->names[i]));
    }
    next->imported_on = node;
    resource_put(x, v, RESOURCE_HOST_NAMES, volume, next);
}

uint64_t host_names_imported_on(const Swarm__V1__Resource *r)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__HostNames *names = nullptr;
    struct sw_err malformed;

    if (r == nullptr || pb_unpack(&swarm__v1__host_names__descriptor, r->payload.data,
                                  r->payload.len, &names, &malformed) < 0)
        return 0;
    return names->imported_on;
}
