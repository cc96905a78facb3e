/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/storage/move/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/volume/local_volume.h"
#include "proto/pb.h"

static int64_t step(void *arg, struct model *m, struct txn *x)
{
    return volume_moves_step(((struct world *)arg)->moves, m->view, m->now_ns, x);
}

static void watch(void *arg, struct model *m, const struct view_change *c)
{
    (void)m;
    volume_moves_note(((struct world *)arg)->moves, c);
}

static bool interfere(void *arg, struct model *m)
{
    return !((struct world *)arg)->lose_round || model_below(m, 2) == 0;
}

void world_init(struct world *w, uint64_t seed)
{
    static const char *const names[NODES] = { "n0", "n1", "n2" };

    *w = (struct world){ 0 };
    model_init(&w->m, seed);
    w->moves = volume_moves_new(w->m.sched);
    w->m.orchestrator_first = true;
    w->m.step = step;
    w->m.watch = watch;
    w->m.interfere = interfere;
    w->m.arg = w;
    for (unsigned i = 0; i < NODES; i++)
        w->nodes[i].key = model_node(&w->m, names[i], 4000000000, 1ll << 33);
}

void world_fini(struct world *w)
{
    for (unsigned i = 0; i < NODES; i++)
        pb_free(w->nodes[i].orders);
    volume_moves_free(w->moves);
    model_fini(&w->m);
}

void world_new_leader(struct world *w)
{
    volume_moves_free(w->moves);
    model_new_leader(&w->m);
    w->moves = volume_moves_new(w->m.sched);
    w->lose_round = false;
}

static unsigned index_of(const char *volume)
{
    return (unsigned)(volume[0] - 'a');
}

/* ---- tasks ----------------------------------------------------------------------------------- */

static bool has_running_user(struct world *w, const struct node *n, unsigned volume)
{
    bool found = false;

    sw_list_each(l, &view_node(w->m.view, n->key)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);
        SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

        local_volumes_of(w->m.view, t, &volumes);
        for (size_t i = 0; i < volumes.n; i++)
            found |=
                status_state(t->t) == TASK_STATE(RUNNING) && index_of(volumes.names[i]) == volume;
    }
    return found;
}

/* Return: false if a volume is frozen, in which case the node does not start the task. */
static bool write_volumes(struct world *w, struct node *n, const struct view_task *t)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    local_volumes_of(w->m.view, t, &volumes);
    if (t->t->volume != NULL && t->t->volume->expected[0] != '\0')
        assert_false(n->copies[index_of(t->t->volume->expected)].moved_away);
    for (size_t i = 0; i < volumes.n; i++) {
        if (n->copies[index_of(volumes.names[i])].frozen_by != 0)
            return false;
    }
    for (size_t i = 0; i < volumes.n; i++) {
        const Swarm__V1__VolumeClaim *claim = local_volume_claim(t->t, volumes.names[i]);
        unsigned v = index_of(volumes.names[i]);

        if (claim != NULL && n->copies[v].id == 0)
            n->copies[v].id = claim->id;
        if (claim != NULL && claim->token != 0)
            n->copies[v].token = claim->token;
        assert_int_equal(n->copies[v].writes, w->writes[v]);
        n->copies[v].exists = true;
        n->copies[v].moved_away = false;
        n->copies[v].writes = ++w->writes[v];
    }
    return true;
}

static void run_task(struct world *w, struct node *n, const struct view_task *t)
{
    Swarm__V1__TaskState state = status_state(t->t);
    uint64_t key = t->o->key;

    if (state == TASK_STATE(RUNNING))
        assert_true(write_volumes(w, n, t));
    if (!status_wanted(t->t))
        model_report(&w->m, key, TASK_STATE(SHUTDOWN));
    else if (state < TASK_STATE(READY))
        model_report(&w->m, key, TASK_STATE(READY));
    else if (state == TASK_STATE(READY) && t->t->desired > state && write_volumes(w, n, t))
        model_report(&w->m, key, TASK_STATE(RUNNING));
}

void world_run_tasks(struct world *w, struct node *n)
{
    if (n->dead)
        return;
    sw_list_each(l, &view_node(w->m.view, n->key)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (status_state(t->t) >= TASK_STATE(ASSIGNED) && !status_ended(t->t))
            run_task(w, n, t);
    }
}

void world_describe(struct world *w, struct node *n)
{
    const struct view_node *node = view_node(w->m.view, n->key);
    Swarm__V1__NodeDescription *d;
    struct txn *x;

    if (n->dead)
        return;
    x = model_begin(&w->m);
    d = txn_edit_node(x, node)->description;
    while (d->n_volumes > 0)
        pb_free(d->volumes[--d->n_volumes]);
    for (unsigned v = 0; v < VOLUMES; v++) {
        Swarm__V1__NodeVolume entry = SWARM__V1__NODE_VOLUME__INIT;
        Swarm__V1__VolumeIdentity identity = SWARM__V1__VOLUME_IDENTITY__INIT;
        char name[] = { (char)('a' + v), '\0' };

        entry.name = name;
        identity.id = n->copies[v].id;
        identity.token = n->copies[v].token;
        identity.move = n->copies[v].installed_by;
        entry.identity = identity.id != 0 ? &identity : NULL;
        if (n->finds_empty && n->copies[v].writes == 0)
            entry.content = SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY;
        if (n->copies[v].exists && !n->lists_nothing)
            assert_int_equal(pb_add(&d->n_volumes, &d->volumes, pb_clone(&entry)), 0);
    }
    if (n->lists_nothing && d->n_problems == 0) {
        pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
        pb_set_string(&d->problems[0]->kind, "volume-list");
    }
    if (pb_equal(d, node->n->description))
        txn_free(x);
    else
        model_commit(&w->m, x);
}

/* ---- orders ---------------------------------------------------------------------------------- */

void world_send_orders(struct world *w, struct node *n)
{
    if (n->dead)
        return;
    pb_free(n->orders);
    n->orders = volume_move_orders(w->m.view, n->key);
    for (struct copy *c = n->copies; c < n->copies + VOLUMES; c++) {
        bool frozen = false;
        bool hidden = false;

        for (size_t i = 0; i < n->orders->n_moves; i++) {
            frozen |= n->orders->moves[i]->id == c->frozen_by;
            hidden |= n->orders->moves[i]->id == c->hidden_for;
        }
        c->frozen_by = frozen ? c->frozen_by : 0;
        c->hidden_for = hidden ? c->hidden_for : 0;
    }
}

static struct node *node_of(struct world *w, uint64_t key)
{
    struct node *n = w->nodes;

    while (n->key != key)
        n++;
    return n;
}

/* Return: true if the step is complete for volume @v. */
static bool carry_out(struct world *w, struct node *n, const Swarm__V1__VolumeMoveOrder *o,
                      unsigned v)
{
    const struct node *peer = node_of(w, o->peer_key);
    struct copy *c = &n->copies[v];

    if (o->step == MOVE_STEP(FREEZE)) {
        if (has_running_user(w, n, v))
            return false;
        c->frozen_by = o->id;
    } else if (o->step == MOVE_STEP(RELEASE)) {
        assert_true(c->exists);
        c->frozen_by = 0;
    } else if (o->step == MOVE_STEP(REMOVE) && c->frozen_by == o->id) {
        assert_int_equal(peer->copies[v].installed_by, o->id);
        *c = (struct copy){ .moved_away = true };
    } else if (o->step == MOVE_STEP(COPY) || o->step == MOVE_STEP(FINISH)) {
        if (peer->dead || (o->step == MOVE_STEP(FINISH) && peer->copies[v].frozen_by != o->id))
            return false;
        c->exists &= c->writes > 0; /* an empty volume is removed */
        c->hidden_for = o->id;
        c->hidden_writes = peer->copies[v].writes;
        c->hidden_id = peer->copies[v].id;
        c->hidden_token = peer->copies[v].token;
    } else if (o->step == MOVE_STEP(INSTALL) && c->installed_by != o->id) {
        assert_false(c->exists);
        assert_int_equal(c->hidden_for, o->id);
        assert_int_equal(c->hidden_writes, w->writes[v]);
        *c = (struct copy){ .exists = true,
                            .writes = c->hidden_writes,
                            .id = c->hidden_id,
                            .token = c->hidden_token,
                            .installed_by = o->id };
    } else if (o->step == MOVE_STEP(DISCARD)) {
        c->hidden_for = 0;
    }
    return true;
}

void world_carry_out(struct world *w, struct node *n)
{
    for (size_t i = 0; !n->dead && !n->slow && n->orders != NULL && i < n->orders->n_moves; i++) {
        const Swarm__V1__VolumeMoveOrder *o = n->orders->moves[i];
        Swarm__V1__VolumeMoveReport report = SWARM__V1__VOLUME_MOVE_REPORT__INIT;
        const struct copy *first = &n->copies[index_of(o->volumes[0])];
        SW_CLEANUP(sw_free_ptr) char *error = NULL;
        bool done = true;

        report.id = o->id;
        if (n->error != NULL && o->step != MOVE_STEP(RELEASE) && o->step != MOVE_STEP(DISCARD)) {
            report.error = error = sw_strdup(n->error);
        } else if (o->was_frozen && first->frozen_by != o->id) {
            report.error = error = sw_strdup("this move has already ended");
            report.reached = MOVE_STEP(RELEASE);
        } else if (o->step == MOVE_STEP(INSTALL) && first->hidden_for != o->id &&
                   first->installed_by != o->id) {
            report.error = error = sw_strdup("this move has already ended");
            report.reached = MOVE_STEP(DISCARD);
        }
        for (size_t k = 0; error == NULL && k < o->n_volumes; k++)
            done &= carry_out(w, n, o, index_of(o->volumes[k]));
        if (error == NULL)
            report.reached = o->step;
        if (done)
            (void)volume_moves_report(w->moves, w->m.view, n->key, &report);
    }
}

/* ---- faults and time ------------------------------------------------------------------------- */

void world_kill(struct world *w, struct node *n)
{
    n->dead = true;
    n->killed_ns = w->m.now_ns;
    pb_free(sw_steal(n->orders));
}

void world_restart(struct world *w, struct node *n)
{
    if (!n->dead)
        return;
    n->dead = false;
    model_node_state(&w->m, n->key, NODE_STATE(READY));
    sw_list_each(l, &view_node(w->m.view, n->key)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (status_state(t->t) == TASK_STATE(RUNNING))
            model_report(&w->m, t->o->key, TASK_STATE(SHUTDOWN));
    }
}

void world_tick(struct world *w)
{
    for (struct node *n = w->nodes; n < w->nodes + NODES; n++) {
        world_send_orders(w, n);
        world_run_tasks(w, n);
        world_carry_out(w, n);
        world_describe(w, n);
    }
    model_advance(&w->m, MODEL_MS(100));
}

/* ---- the user -------------------------------------------------------------------------------- */

Swarm__V1__Service *world_service(Swarm__V1__Service *s, const char *volumes)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (; *volumes != '\0'; volumes++) {
        Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

        mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        mount->source = sw_strndup(volumes, 1);
        assert_int_equal(pb_add(&c->n_mounts, &c->mounts, mount), 0);
    }
    return s;
}

static int commit_unless(struct world *w, struct txn *x, int r)
{
    if (r == 0)
        model_commit(&w->m, x);
    else
        txn_free(x);
    return r;
}

int world_move(struct world *w, const char *volume, unsigned from, unsigned to, struct sw_err *err)
{
    const struct volume_move_request request = { volume, w->nodes[from].key, w->nodes[to].key, 0,
                                                 w->m.now_ns };
    struct txn *x = model_begin(&w->m);
    uint64_t id;

    return commit_unless(w, x, volume_moves_start(w->moves, w->m.view, &request, x, &id, err));
}

int world_cancel(struct world *w)
{
    const Swarm__V1__VolumeMove *move = world_last_move(w);
    struct txn *x = model_begin(&w->m);
    struct sw_err err;

    return commit_unless(
        w, x, volume_moves_cancel(w->m.view, move != NULL ? move->id : 0, w->m.now_ns, x, &err));
}

const Swarm__V1__VolumeMove *world_last_move(const struct world *w)
{
    const Swarm__V1__Cluster *c = view_cluster(w->m.view);

    return c->n_volume_moves > 0 ? c->volume_moves[c->n_volume_moves - 1] : NULL;
}
