/* SPDX-License-Identifier: Apache-2.0
 * check.c - see mounts.h. Each start of a task is one write to all of its mounts. Named volumes store their writes
 * in struct copy, so that moves carry them. A folder never moves, so it has the writes that were made on its host. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "manager/view/status.h"
#include "proto/pb.h"
#include "tests/sim/system/mounts/mounts.h"
#include "tests/sim/system/volume/check.h"

#define NAME_BYTES 64

struct write {
    const struct app *app;
    const char *service;
    uint64_t slot, task;
    const struct node *node;
    int64_t time_ns;
    bool is_left;
    uint64_t left_at;  /* app.renamed_at when a task first started without it */
    uint64_t replaces; /* the task whose write this one started without, or 0 */
    bool is_dropped;   /* its task was shut down, and the one that it was to replace continued */
    bool is_failover;  /* its task has a note that it starts without its data */
    bool is_reported;  /* its task is known to have started */
    uint64_t unreported_until; /* view_next_key() when it last was not */
};

static struct write writes[WRITES_MAX];
static unsigned n_writes;
static int64_t last_down_ns;     /* when any node was last seen as down */
static int64_t last_excluded_ns; /* likewise with a label that the constraints exclude */
static struct sw_map down_until; /* node -> view_next_key() when it was last seen as down */

static bool is_wanted(const struct view *v, uint64_t task)
{
    const struct view_task *t = view_task(v, task);

    return t != NULL && status_wanted(t->t) && !status_ended(t->t);
}

static void note_report(struct write *w, const struct view *v)
{
    const struct view_task *t = view_task(v, w->task);

    w->is_failover |= t != NULL && t->t->volume != NULL && t->t->volume->left;
    w->is_reported |= t == NULL || status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_RUNNING;
    if (!w->is_reported)
        w->unreported_until = view_next_key(v);
}

static void on_commit(void *arg, const struct view *v)
{
    (void)arg;
    for (struct write *w = writes; w < writes + n_writes; w++)
        note_report(w, v);
    /* A replacement can start after the failed node has returned, before it is told to stop. */
    for (struct write *w = writes; w < writes + n_writes; w++)
        w->is_dropped |= w->replaces != 0 && is_wanted(v, w->replaces) && !is_wanted(v, w->task);
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        if (n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
            last_down_ns = sim.now_ns;
        if (view_label(n->spec->annotations, "disk") != NULL &&
            strcmp(view_label(n->spec->annotations, "disk"), "none") == 0)
            last_excluded_ns = sim.now_ns;
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    const Swarm__V1__Node *was = c->kind == VIEW_NODE ? c->before : NULL;

    (void)arg;
    if (was != NULL && was->status->state == SWARM__V1__NODE_STATE__NODE_DOWN) {
        last_down_ns = sim.now_ns;
        sw_map_set(&down_until, c->key, (void *)(uintptr_t)view_next_key(v));
    }
}

void mounts_check_observe(void)
{
    static struct view_observer observer = { .on_change = on_change, .on_commit = on_commit };

    view_observe(cluster.committed, &observer);
}

/* Return: false unless @ctr is named SERVICE.SLOT.ID after one of the apps. */
static bool read_name(const Swarm__V1__ContainerConfig *ctr, struct write *out)
{
    for (const struct app *a = apps; cluster.plan.mounts && a < apps + APPS; a++) {
        for (size_t i = 0; i < SW_ARRAY_LEN(a->names) && a->names[i] != NULL; i++) {
            size_t len = strlen(a->names[i]);

            if (strncmp(ctr->name, a->names[i], len) != 0 || ctr->name[len] != '.')
                continue;
            *out = (struct write){ .app = a,
                                   .service = a->names[i],
                                   .slot = strtoull(ctr->name + len + 1, NULL, 10),
                                   .task = ctr->key,
                                   .time_ns = sim.now_ns };
            return true;
        }
    }
    return false;
}

static bool is_folder(const struct app_place *p)
{
    return p->kind == PLACE_BIND || p->kind == PLACE_BOUND_VOLUME;
}

/* Return: NULL for other kinds than named volumes with data. */
static struct copy *copy_of(const struct app_place *p, const struct write *w)
{
    char name[NAME_BYTES];

    if (p->kind == PLACE_NAMED)
        return copy_find(w->node, p->source);
    if (p->kind != PLACE_OF_SLOT)
        return NULL;
    (void)snprintf(name, sizeof(name), "%s%" PRIu64, p->source, w->slot);
    return copy_find(w->node, name);
}

static bool is_given_up(const struct write *w)
{
    return w->app->open_choices > 0 || w->task < w->app->chosen_before;
}

/* Return: the last write of an earlier task in the slot that the task of @now does not see, or NULL. */
static struct write *find_missing(const struct write *now)
{
    for (const struct app_place *p = now->app->places; p < now->app->places + APP_PLACES; p++) {
        const struct copy *c = copy_of(p, now);

        for (unsigned i = n_writes; (c != NULL || is_folder(p)) && i-- > 0;) {
            struct write *w = &writes[i];

            if (w->app == now->app && w->slot == now->slot && w->task < now->task &&
                !is_given_up(w) && (c != NULL ? !c->has_write[i] : w->node != now->node))
                return w;
        }
    }
    return NULL;
}

static void check_writer(void *arg, const Swarm__V1__ContainerConfig *ctr)
{
    const struct write *now = arg;
    struct write other;

    if (read_name(ctr, &other) && other.app == now->app && other.service != now->service)
        sim_fail("M4: task %" PRIu64 " of %s starts on %s while task %" PRIu64
                 " of %s writes there",
                 now->task, now->service, now->node->host.name, other.task, other.service);
}

static void send_description(void *arg)
{
    const struct node *n = arg;

    if (n->session != NULL)
        session_describe(n->session);
}

static bool sees_write(const struct write *now, const struct write *w)
{
    for (const struct app_place *p = now->app->places; p < now->app->places + APP_PLACES; p++) {
        const struct copy *c = copy_of(p, now);

        if (c != NULL ? !c->has_write[w - writes] : is_folder(p) && w->node != now->node)
            return false;
    }
    return true;
}

/* True if the task of @missing was replaced while its node was down, by that of @now or by one whose data it has.
 * The node restarts the old task when it returns, and either node may hear too late that its task is to stop. */
static bool races_with_return(const struct write *now, const struct write *missing)
{
    const uint64_t returned =
        (uintptr_t)sw_map_get(&down_until, node_object(missing->node)->o->key);

    for (const struct write *w = writes; w < writes + n_writes; w++) {
        if (w->replaces == missing->task && w->task < returned && !w->is_dropped &&
            sees_write(now, w))
            return true;
    }
    return now->task < returned;
}

/* True if @now continues with the data of a later task than that of @missing, which had written first. A task that has
 * not started is replaced even if its node is only disconnected, and may start when that connects again. */
static bool has_started_late(const struct write *now, const struct write *missing)
{
    for (const struct write *w = writes; w < missing && w->task != missing->task; w++) {
        if (w->app == missing->app && w->slot == missing->slot && w->task > missing->task &&
            sees_write(now, w))
            return true;
    }
    return false;
}

/* True if a task has returned to the data that the task of @missing had left, and was created before the start of that task
 * was reported. It is that of @now, or one whose data it has. @missing must be the first write since that data was left.
 * If it was a chosen copy that has no write of the slot, any other one is as good. */
static bool returns_before_report(const struct write *now, const struct write *missing)
{
    bool has_old_data =
        missing->is_failover && missing->replaces == 0 && missing->app->chosen_before != 0;
    bool is_early = now->task < missing->unreported_until;

    for (const struct write *w = writes; w < writes + n_writes; w++) {
        if (w->app != missing->app || w->slot != missing->slot)
            continue;
        if (!sees_write(now, w) && w->task > missing->replaces && w->task < missing->task)
            return false;
        if (!sees_write(now, w))
            continue;
        has_old_data |= w->task == missing->replaces;
        is_early |= w->task > missing->task && w->task < missing->unreported_until;
    }
    return has_old_data && is_early;
}

/* The managers cannot tell whether the constraints of a new service were meant to exclude that node. */
static bool may_leave(const struct write *now, const struct write *missing)
{
    if (now->app->policy == NULL || strcmp(now->app->policy, "wait") == 0)
        return false;
    return last_down_ns >= missing->time_ns || missing->is_dropped ||
           races_with_return(now, missing) || has_started_late(now, missing) ||
           returns_before_report(now, missing) ||
           (missing->task < now->app->renamed_at && last_excluded_ns >= missing->time_ns);
}

void mounts_check_start(const struct node *n, const Swarm__V1__ContainerConfig *ctr)
{
    struct write *missing;
    struct write now;

    if (!read_name(ctr, &now))
        return;
    now.node = n;
    containers_each_running(n->containers, check_writer, &now);
    missing = find_missing(&now);
    if (missing != NULL && !may_leave(&now, missing))
        sim_fail("M1: task %" PRIu64 " of %s starts on %s without what task %" PRIu64
                 " has written on %s",
                 now.task, now.service, n->host.name, missing->task, missing->node->host.name);
    if (missing != NULL && !missing->is_left) {
        missing->is_left = true;
        missing->left_at = now.app->renamed_at;
        cluster.count.volumes_left++;
    }
    if (n_writes == WRITES_MAX)
        sim_fail("the run has too many writes to mounts");
    for (const struct app_place *p = now.app->places; p < now.app->places + APP_PLACES; p++) {
        if (copy_of(p, &now) != NULL)
            copy_of(p, &now)->has_write[n_writes] = true;
    }
    now.replaces = missing != NULL ? missing->task : 0;
    note_report(&now, cluster.committed);
    writes[n_writes++] = now;
    (void)sim_post(n->agent, sim_spread(SIM_MS(100), SIM_S(3)), send_description, n->agent->owner);
}

void mounts_check_prune(const struct copy *c)
{
    for (unsigned i = 0; i < n_writes; i++) {
        const struct copy *other = copies;

        if (!c->has_write[i] || is_given_up(&writes[i]))
            continue;
        while (other != NULL && (other == c || other->deleted_ns != 0 || !other->has_write[i] ||
                                 strcmp(other->name, c->name) != 0))
            other = other->next;
        if (other == NULL)
            sim_fail("M3: a prune on %s deletes volume %s with the only copy of what task %" PRIu64
                     " has written",
                     c->node->host.name, c->name, writes[i].task);
    }
}

/* ---- at rest --------------------------------------------------------------------------------- */

static void check_running(void *arg, const Swarm__V1__ContainerConfig *ctr)
{
    const struct write *missing;
    struct write now;

    if (!read_name(ctr, &now))
        return;
    now.node = arg;
    missing = find_missing(&now);
    if (missing != NULL &&
        (missing->task >= now.app->renamed_at ||
         (missing->is_left && missing->left_at == now.app->renamed_at)) &&
        !volume_check_has_problem("volume", now.service))
        sim_fail("M2: %s runs without what task %" PRIu64 " has written on %s, and has no problem",
                 ctr->name, missing->task, missing->node->host.name);
    if (now.app->places[0].kind == PLACE_ANONYMOUS &&
        !volume_check_has_problem("volume-anonymous", now.service))
        sim_fail("M2: %s has data in an anonymous volume, and no problem", ctr->name);
}

void mounts_check_at_rest(void)
{
    for (unsigned i = 0; i < cluster.n_nodes; i++)
        containers_each_running(cluster.nodes[i]->containers, check_running, cluster.nodes[i]);
    for (const struct app *a = apps; a < apps + APPS; a++) {
        const struct view_service *s = a->scales ? app_service(a, 0) : NULL;

        if (s == NULL)
            continue;
        sw_list_each(l, &s->tasks)
        {
            const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

            if (status_wanted(t) && t->slot > s->s->spec->replicated->replicas)
                sim_fail("M5: %s has kept slot %" PRIu64 " instead of a lower one", s->o->name,
                         t->slot);
        }
    }
}

/* ---- what a node reports --------------------------------------------------------------------- */

static void add_mount(Swarm__V1__NodeDescription *d, const struct write *w,
                      const struct app_place *p)
{
    Swarm__V1__NodeMount *m;

    for (size_t i = 0; i < d->n_mounts; i++) {
        if (strcmp(d->mounts[i]->service, w->service) == 0 &&
            strcmp(d->mounts[i]->target, p->target) == 0)
            return;
    }
    m = pb_new(&swarm__v1__node_mount__descriptor);
    pb_set_string(&m->service, w->service);
    pb_set_string(&m->target, p->target);
    if (is_folder(p))
        pb_set_string(&m->host_path, p->source);
    else
        m->volume = sw_asprintf("%064" PRIx64, w->task);
    m->content = SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA;
    pb_add(&d->n_mounts, &d->mounts, m);
}

void mounts_describe(const struct node *n, Swarm__V1__NodeDescription *d)
{
    for (const struct write *w = writes; w < writes + n_writes; w++) {
        for (const struct app_place *p = w->app->places; p < w->app->places + APP_PLACES; p++) {
            if (w->node == n && (is_folder(p) || p->kind == PLACE_ANONYMOUS))
                add_mount(d, w, p);
        }
    }
}
