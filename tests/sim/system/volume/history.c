/* SPDX-License-Identifier: Apache-2.0
 * history.c - see history.h. */
#include "tests/sim/system/volume/history.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "common/base/buf.h"
#include "common/rules/service/volume_name.h"
#include "manager/status/problems/problems.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/record.h"
#include "tests/sim/system/volume/check.h"

struct data_volume *volumes;
struct mount *mounts;

struct data_volume *history_volume(const char *name)
{
    struct data_volume *v = volumes;

    while (v != NULL && strcmp(v->name, name) != 0)
        v = v->next;
    if (v == NULL) {
        v = sim_alloc(sizeof(*v));
        *v = (struct data_volume){ .next = volumes, .name = sw_strdup(name) };
        volumes = v;
    }
    return v;
}

struct data_volume *history_volume_at(const struct data_service *d, const struct place *p,
                                      uint64_t slot)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    struct data_volume *v;

    if (place_is_slot_volume(p))
        name = sw_slot_volume_name(d->name, p->target, slot);
    else if (p->kind == PLACE_OF_SLOT)
        name = sw_asprintf("%s%" PRIu64, p->source, slot);
    v = history_volume(name != NULL ? name : p->source);
    v->app = d->app;
    v->slot = name != NULL ? slot : 0;
    v->ties_when_written = p->kind != PLACE_NAMED && p->kind != PLACE_OF_SLOT;
    return v;
}

struct mount *history_mount(const struct mount *m, const struct node *n, uint64_t task)
{
    struct mount *next = m != NULL ? m->next : mounts;

    while (m == NULL && next != NULL && (next->task != task || next->node != n))
        next = next->next;
    /* The mounts of one assignment are adjacent, and end with the first place. */
    return m != NULL && m->place == m->service->places ? NULL : next;
}

write_set history_needed(const struct mount *m)
{
    return m->volume->written & (m->service->spreads ? m->volume->of_slot[m->slot] : ~(write_set)0);
}

write_set history_on_disk(const struct data_volume *v, const struct node *n)
{
    const struct copy *c = copy_find(n, v->name);

    return c != NULL ? c->writes : 0;
}

write_set history_on_machine(const struct data_volume *v, const struct node *n)
{
    write_set found = v->of_machine[n->host.index] & ~v->written;

    for (const struct copy *c = copies; c != NULL; c = c->next)
        found |= c->volume == v && c->node == n && c->state != COPY_DELETED ? c->writes : 0;
    return found;
}

/* ---- facts ----------------------------------------------------------------------------------- */

bool machine_is_awaited(const struct node *n)
{
    return node_object(n) != NULL && n->session_served_ns < cluster.restored_ns;
}

bool machine_is_absent(const struct node *n)
{
    const struct view_node *o = node_object(n);

    return o == NULL ||
           (o->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN && !machine_is_awaited(n));
}

bool machine_is_drained(const struct node *n)
{
    const struct view_node *o = node_object(n);
    const char *disk = o != NULL ? view_label(o->n->spec->annotations, "disk") : NULL;

    return o != NULL && (node_is_drained(o->n) || (disk != NULL && strcmp(disk, "none") == 0));
}

bool service_has_diverged(const struct data_service *d)
{
    struct failures failures = { 0 };
    struct problems *p = problems_new(cluster.committed, &failures);
    json_t *all = NULL;
    bool found = false;

    failures_reset(&failures, cluster.committed);
    problems_reset(p);
    while (problems_find(p, host_wall_ns(NULL) / SIM_MS(1), 0, &all) == PROBLEMS_MORE)
        continue;
    for (size_t i = 0; i < json_array_size(all); i++) {
        const char *kind;
        const char *name;

        if (json_unpack(json_array_get(all, i), "{s:s,s:s}", "kind", &kind, "name", &name) == 0 &&
            strcmp(kind, "volume") == 0)
            found |= data_service_named(name) != NULL && data_service_named(name)->app == d->app;
    }
    json_decref(all);
    problems_free(p);
    failures_fini(&failures);
    return found;
}

/* ---- the trace ------------------------------------------------------------------------------- */

static void print_slots(struct sw_buf *out, const char *label, Swarm__V1__VolumeUser *const *users,
                        size_t n)
{
    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; k < users[i]->n_slots; k++)
            sw_buf_printf(out, "%s%s.%" PRIu64, i + k == 0 ? label : ",", users[i]->service,
                          users[i]->slots[k]);
    }
}

static void note_record(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; sim.verbose && record != NULL && i < record->n_copies; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf line = { 0 };
        const Swarm__V1__VolumeCopy *c = record->copies[i];

        sw_buf_printf(&line, "node=%" PRIu64 " %s%s%s%s slot=%" PRIu64, c->node,
                      volume_copy_state(c), c->has_data ? " has_data" : "",
                      c->written ? " written" : "", c->leaving ? " leaving" : "", c->slot);
        print_slots(&line, " users=", c->users, c->n_users);
        print_slots(&line, " departed=", c->departed, c->n_departed);
        sw_buf_printf(&line, " id=%" PRIx64 "/%" PRIu64 " token=%" PRIx64, c->id, c->last_move,
                      c->token);
        if (c->identity != NULL)
            sw_buf_printf(&line, " reported=%" PRIx64 "/%" PRIu64 ",%" PRIx64, c->identity->id,
                          c->identity->move, c->identity->token);
        sim_note("    %s on %s: %s", record->name, c->hostname, sw_buf_str(&line));
    }
}

/* ---- changes of the committed state ---------------------------------------------------------- */

static void add_mount(const struct data_service *d, const struct place *p,
                      const struct view_task *t, const struct node *n)
{
    struct data_volume *v = history_volume_at(d, p, t->t->slot);
    struct mount *m = sim_alloc(sizeof(*m));

    *m = (struct mount){ .next = mounts,
                         .volume = v,
                         .service = d,
                         .place = p,
                         .task = t->o->key,
                         .slot = t->t->slot,
                         .node = n };
    mounts = m;
    if (!d->read_only && v->n_writes < CHAR_BIT * sizeof(write_set))
        m->write = (write_set)1 << v->n_writes++;
    v->of_machine[n->host.index] |= m->write;
    volume_check_assignment(m);
}

static void on_task(const struct data_service *d, const struct view_task *t,
                    const Swarm__V1__Task *before)
{
    /* The removal of a node may be committed before a task that was assigned to it. */
    const struct node *n = node_machine_of(t->node);
    const struct mount *earlier = history_mount(NULL, n, t->o->key);
    const uint32_t reason = task_volume_wait(t->t);

    /* After a restore, a task may be assigned to the node on which it has already started. */
    if (n != NULL && (before == NULL || before->node == 0) &&
        (earlier == NULL || !earlier->has_started)) {
        for (const struct place *p = d->places; p->kind != PLACE_NONE; p++)
            add_mount(d, p, t, n);
    }
    for (const struct place *p = d->places; t->t->node != 0 && p->kind != PLACE_NONE; p++)
        history_volume_at(d, p, t->t->slot)->had_writer |= !d->read_only;
    for (struct mount *m = mounts; m != NULL && status_ended(t->t) && t->t->status->data != NULL;
         m = m->next) {
        if (m->task == t->o->key && t->t->status->data->n_written > 0)
            m->volume->shown |= m->write;
    }
    if (reason != SW_REASON_NONE && (before == NULL || task_volume_wait(before) != reason)) {
        volume_counts.waits[reason]++;
        volume_check_wait(d, t->t->slot, reason);
    }
}

static void on_join(const struct view_node *object)
{
    const struct node *n = node_machine_of(object);

    volume_counts.returns += node_is_down(object->n);
    if (n->twin == nullptr || node_is_down(object->n))
        return;
    for (struct data_volume *v = volumes; v != nullptr; v = v->next)
        volume_check_identity(v, n->is_copy ? n->twin : n);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const struct view_task *t = c->after != NULL ? view_task(v, c->key) : NULL;

    (void)arg;
    if (c->kind == VIEW_VOLUME)
        note_record(c->after);
    if (c->kind == VIEW_NODE && c->before == nullptr)
        on_join(view_node(v, c->key));
    if (t != NULL && t->service != NULL && data_service_named(t->service->o->name) != NULL)
        on_task(data_service_named(t->service->o->name), t, c->before);
}

static void on_commit(void *arg, const struct view *view)
{
    (void)arg;
    (void)view;
    for (struct data_volume *v = volumes; v != NULL; v = v->next) {
        for (unsigned i = 0; v->app != NULL && i < cluster.n_nodes; i++)
            volume_check_observe(v, cluster.nodes[i]);
    }
}

void history_observe(void)
{
    static struct view_observer observer;

    observer = (struct view_observer){ .on_change = on_change, .on_commit = on_commit };
    view_observe(cluster.committed, &observer);
    for (struct data_volume *v = volumes; v != NULL; v = v->next) {
        v->reported = v->chosen_index = 0;
        v->declared = NULL;
        v->before_restore =
            v->n_writes > 0 ? ~(write_set)0 >> (CHAR_BIT * sizeof(write_set) - v->n_writes) : 0;
    }
    on_commit(NULL, cluster.committed);
}
