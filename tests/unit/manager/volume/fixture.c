/* SPDX-License-Identifier: Apache-2.0
 * fixture.c - see fixture.h. */
#include "tests/unit/manager/volume/fixture.h"

#include "manager/storage/use/use.h"
#include "manager/volume/folder.h"

struct model m;
uint64_t n[3];
static uint64_t last_id;

Swarm__V1__NodeDescription *describe(struct txn *x, uint64_t node)
{
    return txn_edit_node(x, view_node(m.view, node))->description;
}

Swarm__V1__Cluster *edit_cluster(struct txn *x)
{
    return txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));
}

uint64_t join(const char *name)
{
    return model_node(&m, name, 4000000000, 1ll << 33);
}

int setup(void **state)
{
    (void)state;
    model_init(&m, 6);
    m.orchestrator_first = true;
    last_id = 100;
    n[0] = join("n0");
    n[1] = join("n1");
    n[2] = join("n2");
    return 0;
}

int teardown(void **state)
{
    (void)state;
    model_settle(&m);
    assert_true(model_is_quiet(&m));
    model_fini(&m);
    return 0;
}

void report(uint64_t node, const char *name, const Swarm__V1__VolumeIdentity *identity)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    v->name = sw_strdup(name);
    v->identity = identity != NULL ? pb_clone(identity) : NULL;
    pb_add(&d->n_volumes, &d->volumes, v);
    model_commit(&m, x);
}

void vanish(uint64_t node, bool by_user)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, node);

    if (by_user) {
        d->removed_volumes = sw_realloc(d->removed_volumes, sizeof(uint64_t));
        d->removed_volumes[0] = d->volumes[d->n_volumes - 1]->identity->id;
        d->n_removed_volumes = 1;
    }
    pb_free(d->volumes[--d->n_volumes]);
    model_commit(&m, x);
}

void run(void)
{
    model_run(&m);
    model_advance(&m, MODEL_S(6));
    model_run(&m);
    sw_list_each(l, view_list(m.view, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        for (size_t i = 0; status_state(t->t) == TASK_STATE(RUNNING) && t->t->volume != NULL &&
                           i < t->t->volume->n_claims;
             i++) {
            const Swarm__V1__VolumeClaim *claim = t->t->volume->claims[i];

            if (local_volume_on(t->node, claim->name) == NULL && !claim->must_exist &&
                !folder_is_name(claim->name) && !volume_node_is_down(t->node))
                report(t->t->node, claim->name, IDENTITY(.id = ++last_id, .token = claim->token));
        }
    }
    model_settle(&m);
}

void pass(int64_t seconds)
{
    model_advance(&m, MODEL_S(seconds));
    run();
}

void set_state(uint64_t node, Swarm__V1__NodeState state)
{
    model_node_state(&m, node, state);
    run();
}

Swarm__V1__Service *mounting(Swarm__V1__Service *s, const char *volume)
{
    Swarm__V1__ContainerSpec *c = s->spec->task->container;
    Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

    mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
    mount->source = sw_strdup(volume);
    pb_add(&c->n_mounts, &c->mounts, mount);
    return s;
}

uint64_t create(Swarm__V1__Service *s, const char *policy)
{
    uint64_t key;

    build_label(s, "swarm.lost-volume", policy);
    key = model_create(&m, VIEW_SERVICE, mounting(s, "data"));
    run();
    return key;
}

Swarm__V1__Service *on_n2(Swarm__V1__Service *s)
{
    build_constraint(s, "node.hostname==n2");
    return s;
}

Swarm__V1__Service *reader(void)
{
    Swarm__V1__Service *s = mounting(build_service("reader", 1), "data");

    s->spec->task->container->mounts[0]->read_only = true;
    return s;
}

uint64_t database(const char *policy)
{
    return create(build_service("db", 1), policy);
}

const Swarm__V1__Task *task(uint64_t service, uint64_t slot)
{
    return model_task(&m, model_in_slot(&m, service, slot));
}

void scale(uint64_t service, uint64_t replicas)
{
    model_scale(&m, service, replicas);
    run();
}

const char *state_on(uint64_t node)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(m.view, "data"), node);

    return copy != NULL ? volume_copy_state(copy) : "none";
}

const char *use(uint64_t node, const char *from)
{
    static struct sw_err err;
    const struct volume_use_request request = { "data", node, from, m.now_ns, false };
    struct txn *x = model_begin(&m);

    if (volume_use(m.view, &request, x, NULL, &err) < 0) {
        txn_free(x);
        return err.msg;
    }
    model_commit(&m, x);
    run();
    return "";
}

void constrain(uint64_t service, const char *constraint, bool rollback)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    (void)rollback;
    pb_free(sw_steal(s->spec->task->placement));
    if (constraint != NULL)
        build_constraint(s, constraint);
    model_update(&m, s);
    run();
}

void start_move(uint64_t source, uint64_t target)
{
    Swarm__V1__VolumeMove *move = pb_new(&swarm__v1__volume_move__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = edit_cluster(x);

    move->id = 1;
    move->source = source;
    move->target = target;
    pb_add(&move->n_volumes, &move->volumes, sw_strdup("data"));
    pb_add(&c->n_volume_moves, &c->volume_moves, move);
    model_commit(&m, x);
}
