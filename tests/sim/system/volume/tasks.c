/* SPDX-License-Identifier: Apache-2.0
 * tasks.c - see tasks.h. */
#include "tests/sim/system/volume/tasks.h"

#include <inttypes.h>
#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "agent/volume/claim.h"
#include "common/rules/service/project_volume.h"
#include "manager/volume/node_mounts.h"
#include "proto/pb.h"
#include "tests/sim/system/volume/check.h"
#include "tests/sim/system/volume/moves.h"

#define each_mount(m, n, task)                                                                     \
    for (struct mount *m = history_mount(NULL, n, task); m != NULL; m = history_mount(m, n, task))

/* Unlike on a real node, tasks of one slot that run at the same time share the anonymous volume. */
static struct copy *slot_volume_for(const struct mount *m, const Swarm__V1__VolumeClaim *claim)
{
    struct copy *c = copy_find_anonymous(m->node, m->volume->name);

    if (c == NULL) {
        c = copy_new(m->node, m->volume, NULL);
        c->state = COPY_ANONYMOUS;
        pb_set_string(&c->identity->service, m->service->name);
        pb_set_string(&c->identity->target, m->place->target);
    }
    c->identity->id = claim != NULL && claim->id != 0 ? claim->id : 1 + sim_below(UINT32_MAX);
    c->identity->token = 1 + sim_below(UINT32_MAX);
    if (claim != NULL)
        (void)volume_claim_apply(claim, c->identity);
    return c;
}

static void attach(struct mount *m, const struct unit *u)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const struct volume_claims claims = { t->volume_claims, t->n_volume_claims };

    m->containers = m->node->containers;
    m->copy = copy_find(m->node, m->volume->name);
    if (m->copy == NULL && place_is_slot_volume(m->place))
        m->copy = slot_volume_for(m, copies_claim_of(&claims, m->volume->name));
}

int tasks_create(const struct node *n, struct unit *u, struct sw_err *err)
{
    each_mount(m, n, u->key)
    {
        if (copy_find(n, m->volume->name) != NULL && moves_reserve(n, m->volume->name))
            return sw_err_set(err, SW_E_CONFLICT, "volume %s is being moved", m->volume->name);
        if (m->place->kind == PLACE_IMAGE)
            task_add_image_volume(u->task, m->place->target);
        attach(m, u);
    }
    return 0;
}

/* A node keeps such data as NAME.other-ID, so it no longer belongs to this volume. */
static void set_aside(struct copy *c)
{
    sim_note("volume %s is set aside on %s", c->volume->name, c->node->host.name);
    c->volume->written &= ~c->writes;
    c->state = COPY_DELETED;
    for (struct mount *m = mounts; m != NULL; m = m->next)
        m->write = m->copy == c ? 0 : m->write;
}

static void examine(void *arg)
{
    struct copy *c = arg;

    if (c->writes == 0 || c->found_written || c->state == COPY_DELETED)
        return;
    c->found_written = true;
    if (c->state == COPY_ANONYMOUS && moves_reserve(c->node, c->volume->name))
        set_aside(c);
    else if (c->state == COPY_ANONYMOUS && copy_find(c->node, c->volume->name) == NULL)
        copy_install(c);
    copies_report_later(c->node);
}

void tasks_examine(const struct node *n)
{
    for (struct copy *c = copies; c != NULL; c = c->next) {
        if (c->node == n)
            examine(c);
    }
}

/* Spread replicas share a home if there are more of them than nodes. Its data then belongs to one of them. */
static bool has_home_of_other_slot(const struct mount *m)
{
    for (const struct mount *other = mounts; other != NULL; other = other->next) {
        if (other->volume == m->volume && other->slot != m->slot &&
            other->slot == m->copy->identity->slot)
            return true;
    }
    return false;
}

/* Return: false if the task has written before. */
static bool write_once(const struct mount *m)
{
    if ((m->write & ~m->volume->written) == 0)
        return false;
    sim_note("task %" PRIu64 " writes to %s on %s", m->task, m->volume->name, m->node->host.name);
    m->copy->writes |= m->write;
    m->volume->written |= m->write;
    if (m->service->spreads && !has_home_of_other_slot(m))
        m->volume->of_slot[m->slot] |= m->write;
    volume_counts.writes++;
    volume_counts.project_writes += m->place->kind == PLACE_PROJECT;
    volume_counts.slot_writes += place_is_slot_volume(m->place);
    volume_counts.folder_writes += place_is_folder(m->place);
    (void)sim_post(NULL, sim_spread(SIM_MS(100), SIM_S(5)), examine, m->copy);
    return true;
}

static void on_write(void *arg)
{
    const struct mount *m = arg;

    if (containers_task_runs(m->node->containers, m->task))
        (void)write_once(m);
}

/* M1 of ../mounts/README.md. */
static void check_former_name(const struct mount *m)
{
    for (const struct mount *other = mounts; other != NULL; other = other->next) {
        if (other->volume == m->volume && other->service != m->service && other->node == m->node &&
            containers_task_runs(m->node->containers, other->task))
            sim_fail("M1: task %" PRIu64 " of %s starts beside task %" PRIu64 " of %s", m->task,
                     m->service->name, other->task, other->service->name);
    }
}

void tasks_start(const struct node *n, const struct unit *u)
{
    const uint64_t task = u->key;

    each_mount(m, n, task)
    {
        sim_note("task %" PRIu64 " starts with %s", task, m->volume->name);
        attach(m, u); /* another task may have written to a slot volume since the creation */
        if (m->copy == NULL)
            sim_fail("V1: task %" PRIu64 " has lost its volume %s", task, m->volume->name);
        volume_check_start(m, m->copy->writes);
        if (m->service->is_renamed)
            check_former_name(m);
        /* With a limited wait, a replica takes over any copy that its new node has. */
        for (uint64_t slot = 1;
             m->service->spreads && m->service->app->is_limited && slot <= REPLICAS_MAX; slot++) {
            if (slot != m->copy->identity->slot)
                m->volume->of_slot[slot] &= ~m->copy->writes;
        }
        m->has_started = true;
        volume_counts.starts_without_data += (history_needed(m) & ~m->copy->writes) != 0;
        volume_counts.readers += m->service->read_only;
        volume_counts.jobs += m->service->is_job;
        volume_counts.spread_replicas += m->service->spreads && m->slot > 1;
        if (sim_chance(m->service->app->write_percent))
            (void)sim_post(NULL, sim_spread(SIM_MS(1), SIM_S(20)), on_write, m);
    }
}

void tasks_end(const struct node *n, uint64_t task)
{
    each_mount(m, n, task)
    {
        if (sim_chance(m->service->app->write_percent))
            volume_counts.writes_in_stop += write_once(m);
    }
}

static void remove_if_unwritten(void *arg)
{
    struct copy *c = arg;

    if (c->state != COPY_LISTED || c->writes != 0 || c->node->session == NULL ||
        containers_mount(c->node->containers, c->volume->name) ||
        moves_reserve(c->node, c->volume->name))
        return;
    copy_delete(c, NULL);
    c->removal = SW_REMOVED_UNWRITTEN(c->identity->id);
}

bool tasks_find_written(void *node, const struct worker_task *t, int64_t since_ns,
                        struct sw_strs *out)
{
    (void)since_ns;
    each_mount(m, node, t->assigned->key)
    {
        if (m->copy == NULL || !m->volume->ties_when_written)
            continue;
        examine(m->copy);
        if (m->copy->writes != 0 && !m->service->read_only)
            sw_strs_add(out, m->place->target);
        if (m->place->kind == PLACE_PROJECT)
            (void)sim_post(NULL, sim_spread(SIM_S(1), SIM_S(10)), remove_if_unwritten, m->copy);
    }
    return true;
}

bool tasks_has_slot_volume(const struct node *n, uint64_t task, const char *name)
{
    each_mount(m, n, task)
    {
        if (place_is_slot_volume(m->place) && m->copy != NULL && m->copy == copy_find(n, name))
            return true;
    }
    return false;
}

static void describe_folder(const struct mount *m, const struct copy *c, bool is_former,
                            Swarm__V1__NodeDescription *d)
{
    Swarm__V1__NodeMount *entry;

    for (size_t i = 0; i < d->n_mounts; i++) {
        if (strcmp(d->mounts[i]->service, m->service->name) == 0 &&
            strcmp(d->mounts[i]->target, m->place->target) == 0)
            return;
    }
    entry = pb_new(&swarm__v1__node_mount__descriptor);
    pb_set_string(&entry->service, m->service->name);
    pb_set_string(&entry->target, m->place->target);
    pb_set_string(&entry->host_path, m->place->source);
    entry->content = c->found_written ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
    entry->token = c->token;
    entry->former = entry->ended = is_former;
    pb_add(&d->n_mounts, &d->mounts, entry);
}

void tasks_describe(const struct node *n, Swarm__V1__NodeDescription *d)
{
    for (const struct mount *m = mounts; m != NULL; m = m->next) {
        if (m->containers == n->containers && place_is_folder(m->place))
            describe_folder(m, m->copy, false, d);
    }
    for (const struct mount *m = mounts; m != NULL; m = m->next) {
        const struct copy *c =
            place_is_folder(m->place) && m->has_started ? copy_find(n, m->volume->name) : nullptr;

        if (c != nullptr && (c == m->copy || c->origin == m->copy) && c->found_written &&
            c->token != 0)
            describe_folder(m, c, true, d);
    }
}

void tasks_check_at_rest(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        if (cluster.nodes[i]->retired)
            return;
    }
    for (const struct mount *m = mounts; m != NULL; m = m->next) {
        if (m->has_started && containers_task_runs(m->node->containers, m->task))
            volume_check_at_rest(m, m->copy->writes);
    }
}
