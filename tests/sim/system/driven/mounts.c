/* SPDX-License-Identifier: Apache-2.0
 * mounts.c - see mounts.h. */
#include "tests/sim/system/driven/mounts.h"

#include <inttypes.h>
#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "agent/volume/claim.h"
#include "common/project/mount.h"
#include "common/rules/service/project_volume.h"
#include "common/rules/service/volume_name.h"
#include "manager/volume/node_mounts.h"
#include "proto/data_mount.h"
#include "proto/pb.h"
#include "tests/sim/system/volume/copies.h"
#include "tests/sim/system/volume/moves.h"

enum mount_origin : uint8_t {
    FROM_SOURCE,  /* a named volume or a folder */
    FROM_PROJECT, /* a relative mount */
    FOR_SLOT,     /* a VOLUME, or a mount without a source */
    KEPT,         /* a VOLUME of an earlier image, which is mounted only if it exists */
};

struct task_mount {
    struct task_mount *next;
    const struct node *node;
    uint64_t task;
    const char *service, *target, *name;
    enum mount_origin origin;
    struct copy *copy; /* NULL until the container starts */
};

static struct task_mount *all; /* newest first; never freed */
static json_t *images;
static unsigned n_contents;

#define each_task_mount(m, key)                                                                    \
    for (struct task_mount *m = all; m != nullptr; m = m->next)                                    \
        if (m->task == (key))

void driven_add_image(const char *name, json_t *paths)
{
    if (images == nullptr)
        images = json_object();
    (void)json_object_set(images, name, paths);
}

/* ---- containers ------------------------------------------------------------------------------ */

static struct task_mount *find(uint64_t task, const char *target)
{
    each_task_mount(m, task)
    {
        if (strcmp(m->target, target) == 0)
            return m;
    }
    return nullptr;
}

/* @name: NULL for a slot volume. Return: false if the task has a mount at @target already. */
static bool add(const struct node *n, const struct unit *u, const char *target, const char *name,
                enum mount_origin origin)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    struct task_mount *m;

    if (find(u->key, target) != nullptr)
        return false;
    m = sim_alloc(sizeof(*m));
    *m = (struct task_mount){ .next = all,
                              .node = n,
                              .task = u->key,
                              .service = sw_strdup(t->service_name),
                              .target = sw_strdup(target),
                              .name = name != nullptr
                                          ? sw_strdup(name)
                                          : sw_slot_volume_name(t->service_name, target, t->slot),
                              .origin = origin };
    all = m;
    return true;
}

void driven_create(const struct node *n, struct unit *u, const Swarm__V1__ContainerSpec *spec)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const json_t *of_image = json_object_getn(images, spec->image, strcspn(spec->image, "@"));

    if (of_image == nullptr)
        sim_fail("the driver has not declared the image %s", spec->image);
    for (size_t i = 0; i < spec->n_mounts; i++) {
        const Swarm__V1__Mount *m = spec->mounts[i];
        const char *name =
            data_mount_kind(m) == DATA_MOUNT_NAMED ? m->source : data_mount_host_path(m);

        (void)add(n, u, m->target, name,
                  name == nullptr                       ? FOR_SLOT
                  : sw_project_mount_path(m) != nullptr ? FROM_PROJECT
                                                        : FROM_SOURCE);
    }
    for (size_t i = 0; i < json_array_size(of_image); i++) {
        const char *path = json_string_value(json_array_get(of_image, i));

        if (add(n, u, path, nullptr, FOR_SLOT))
            task_add_image_volume(u->task, path);
    }
    for (size_t i = 0; i < t->n_kept_paths; i++) {
        if (add(n, u, t->kept_paths[i], nullptr, KEPT) && copy_find(n, all->name) != nullptr)
            task_add_image_volume(u->task, t->kept_paths[i]);
    }
}

static struct copy *new_anonymous_volume(const struct task_mount *m, const struct unit *u)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const struct volume_claims claims = { t->volume_claims, t->n_volume_claims };
    const Swarm__V1__VolumeClaim *claim = copies_claim_of(&claims, m->name);
    struct copy *c = copy_new(m->node, history_volume(m->name), claim);

    c->state = COPY_ANONYMOUS;
    pb_set_string(&c->identity->service, m->service);
    pb_set_string(&c->identity->target, m->target);
    c->identity->token = 1 + sim_below(UINT32_MAX);
    if (claim != nullptr)
        (void)volume_claim_apply(claim, c->identity);
    return c;
}

void driven_start(const struct node *n, const struct unit *u)
{
    each_task_mount(m, u->key)
    {
        m->copy = copy_find(n, m->name);
        if (m->copy == nullptr && m->origin == FOR_SLOT)
            m->copy = new_anonymous_volume(m, u);
        if (m->copy == nullptr && m->origin != KEPT)
            sim_fail("task %" PRIu64 " has lost its volume %s", u->key, m->name);
    }
}

bool driven_has_volume(const struct node *n, uint64_t task, const char *name)
{
    each_task_mount(m, task)
    {
        if (m->copy != nullptr && m->copy == copy_find(n, name))
            return true;
    }
    return false;
}

/* ---- writes ---------------------------------------------------------------------------------- */

static void examine(void *arg)
{
    struct copy *c = arg;

    if (c->writes == 0 || c->found_written)
        return;
    c->found_written = true;
    if (c->state == COPY_ANONYMOUS && copy_find(c->node, c->volume->name) == nullptr)
        copy_install(c);
    copies_report_later(c->node);
}

static void remove_if_unwritten(void *arg)
{
    struct copy *c = arg;

    if (c->state != COPY_LISTED || c->writes != 0 ||
        containers_mount(c->node->containers, c->volume->name) ||
        moves_reserve(c->node, c->volume->name))
        return;
    copy_delete(c, nullptr);
    c->removal = SW_REMOVED_UNWRITTEN(c->identity->id);
}

bool driven_find_written(void *, const struct worker_task *t, int64_t, struct sw_strs *out)
{
    each_task_mount(m, t->assigned->key)
    {
        if (m->copy == nullptr)
            continue;
        examine(m->copy);
        if (m->copy->writes != 0 && (m->origin != FROM_SOURCE || m->copy->identity == nullptr))
            sw_strs_add(out, m->target);
        if (m->origin == FROM_PROJECT)
            (void)sim_post(nullptr, sim_spread(SIM_S(1), SIM_S(10)), remove_if_unwritten, m->copy);
    }
    return true;
}

json_t *driven_list_mounts(uint64_t task)
{
    json_t *list = json_object();

    each_task_mount(m, task)
    {
        if (m->copy != nullptr)
            (void)json_object_set_new(list, m->target, json_integer((json_int_t)m->copy->writes));
    }
    return list;
}

void driven_write(uint64_t task, const char *target)
{
    const struct task_mount *m = find(task, target);

    if (m == nullptr || m->copy == nullptr)
        sim_fail("task %" PRIu64 " has no mount at %s", task, target);
    if (m->copy->writes != 0)
        return;
    m->copy->writes = ++n_contents;
    sim_note("task %" PRIu64 " writes to %s on %s", task, m->name, m->node->host.name);
    (void)sim_post(nullptr, SIM_MS(250), examine, m->copy);
}

/* ---- folders --------------------------------------------------------------------------------- */

static void describe_folder(const struct task_mount *m, bool has_ended,
                            Swarm__V1__NodeDescription *d)
{
    Swarm__V1__NodeMount *entry;

    for (size_t i = 0; i < d->n_mounts; i++) {
        if (strcmp(d->mounts[i]->service, m->service) == 0 &&
            strcmp(d->mounts[i]->target, m->target) == 0 &&
            strcmp(d->mounts[i]->host_path, m->name) == 0)
            return;
    }
    entry = pb_new(&swarm__v1__node_mount__descriptor);
    pb_set_string(&entry->service, m->service);
    pb_set_string(&entry->target, m->target);
    pb_set_string(&entry->host_path, m->name);
    entry->content = m->copy->found_written ? MOUNT_CONTENT(HAS_DATA) : MOUNT_CONTENT(EMPTY);
    entry->token = m->copy->token;
    entry->former = entry->ended = has_ended;
    pb_add(&d->n_mounts, &d->mounts, entry);
}

static bool is_folder_of(const struct task_mount *m, const struct node *n)
{
    return m->node == n && m->copy != nullptr && m->copy->identity == nullptr;
}

void driven_describe(const struct node *n, Swarm__V1__NodeDescription *d)
{
    for (const struct task_mount *m = all; m != nullptr; m = m->next) {
        if (is_folder_of(m, n) && containers_task_runs(n->containers, m->task))
            describe_folder(m, false, d);
    }
    for (const struct task_mount *m = all; m != nullptr; m = m->next) {
        if (is_folder_of(m, n) && m->copy->found_written && m->copy->token != 0)
            describe_folder(m, true, d);
    }
}
