/* SPDX-License-Identifier: Apache-2.0
 * check_log.c - checks every entry that a manager applies.
 *
 * The first manager to apply an index defines that entry. It is then also applied to a reference
 * store, which never crashes or loads a snapshot, and the oracles of tests/sim see its changes.
 * Every manager must apply the same entries and have the reference's state after each. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "manager/daemon/manager_priv.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "proto/pb.h"
#include "tests/sim/oracle.h"
#include "tests/sim/system/cluster.h"
#include "tests/sim/system/disk.h"
#include "tests/sim/system/loops.h"
#include "tests/sim/system/wrap.h"

/* A hash of all objects of a view, kept up to date by an observer. */
struct digest {
    struct view_observer observer;
    struct sw_map hashes; /* by key */
    uint64_t sum;
};

struct log_reader {
    struct digest digest;
    struct consensus_fsm fsm; /* the manager's own */
    uint64_t applied;         /* the index of its last entry */
    bool restored;            /* it has loaded a snapshot since then */
};

struct proposal {
    uint64_t step; /* sim.steps: equal for the transactions of one round */
    uint64_t seen; /* the index of the last entry that the proposer had applied */
};

struct log_entry {
    uint64_t hash;
    uint64_t previous; /* indexes have gaps */
    uint64_t digest;   /* of the state after it */
    uint64_t step;
    struct sw_buf data;
    uint64_t decided_index;
    bool disturbed;
};

/* What an object of the reference store was from an index on; only to explain a difference. */
struct version {
    struct version *older;
    uint64_t index;
    void *msg; /* NULL: deleted */
};

static struct store *store;
static struct sw_map versions; /* the newest, by key; kept in verbose mode */
static uint64_t committing;
static struct digest reference;
static struct view_observer oracle_observer;
static struct world world;
static struct sw_map entries;   /* by index */
static struct sw_map proposals; /* by the hash of their bytes */
static uint64_t last_index;
static uint64_t lost_keys_end; /* the entries that a restore has lost used keys below this one */

static void put(struct sw_map *m, uint64_t key, void *value)
{
    if (sw_map_put(m, key, value) < 0)
        abort();
}

/* ---- digests --------------------------------------------------------------------------------- */

static void digest_set(struct digest *d, uint64_t key, const void *msg)
{
    static struct sw_buf packed;
    uint64_t hash;

    d->sum -= (uintptr_t)sw_map_del(&d->hashes, key);
    if (msg == NULL)
        return;
    sw_buf_clear(&packed);
    if (pb_pack(msg, &packed) < 0)
        abort();
    hash = (uintptr_t)sw_hash_bytes(packed.data, packed.len) | 1;
    put(&d->hashes, key, (void *)(uintptr_t)hash);
    d->sum += hash;
}

static void digest_on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)v;
    digest_set(arg, c->key, c->after);
}

static void digest_on_reset(void *arg, const struct view *v)
{
    struct digest *d = arg;

    sw_map_fini(&d->hashes);
    d->sum = 0;
    for (int kind = 0; kind < VIEW_KINDS; kind++) {
        sw_list_each(l, view_list(v, (enum view_kind)kind))
        {
            const struct view_object *o = sw_list_entry(l, struct view_object, link);

            digest_set(d, o->key, o->msg);
        }
    }
}

static void digest_observe(struct digest *d, struct view *v)
{
    d->observer = (struct view_observer){ .on_change = digest_on_change,
                                          .on_reset = digest_on_reset,
                                          .arg = d };
    view_observe(v, &d->observer);
}

/* ---- the reference store and the oracles ----------------------------------------------------- */

void oracle_fail(struct world *w, const char *fmt, ...)
{
    char text[512];
    va_list ap;

    (void)w;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    sim_fail("%s", text);
}

static void note_change(const struct view_change *c)
{
    const Swarm__V1__Task *t = c->kind == VIEW_TASK ? c->after : NULL;
    const struct view_object *o = view_object(cluster.committed, c->key);

    if (t != NULL)
        sim_note("  task %" PRIu64 " service=%" PRIu64 " slot=%" PRIu64 " version=%" PRIu64
                 " node=%" PRIu64 " desired=%d state=%d %s",
                 c->key, t->service, t->slot, t->spec_version, t->node, (int)t->desired,
                 (int)status_state(t), t->status != NULL ? t->status->err : "");
    else if (c->after == NULL)
        sim_note("  %s %" PRIu64 " deleted", view_kind_name(c->kind), c->key);
    else if (c->kind == VIEW_NODE)
        sim_note("  node %" PRIu64 " %s state=%d availability=%d", c->key,
                 view_as_node(o)->n->description->hostname, (int)view_as_node(o)->n->status->state,
                 (int)view_as_node(o)->n->spec->availability);
    else if (c->kind == VIEW_SERVICE)
        sim_note("  service %" PRIu64 " %s version=%" PRIu64 " update=%d", c->key, o->name,
                 view_as_service(o)->s->spec_version, update_state(view_as_service(o)->s));
    else
        sim_note("  %s %" PRIu64 " %s", view_kind_name(c->kind), c->key, o->name);
}

/* A machine that takes a new identity counts as another one. */
static void check_one_node(const struct view *v, const struct view_node *created)
{
    const struct node *n = node_machine_of(created);

    view_each_node(other, v)
    {
        if (n != nullptr && other != created && node_machine_of(other) == n &&
            (n->twin == nullptr ||
             node_proved_machine(other->n) == node_proved_machine(created->n)))
            sim_fail("O11: %s has two nodes", n->host.name);
    }
}

static void on_committed_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)arg;
    if (c->kind == VIEW_NODE && c->before == nullptr)
        check_one_node(v, view_node(v, c->key));
    if (sim.verbose) {
        struct version *now = sim_alloc(sizeof(*now));

        *now = (struct version){ sw_map_get(&versions, c->key), committing,
                                 c->after != NULL ? pb_clone(c->after) : NULL };
        put(&versions, c->key, now);
        note_change(c);
    }
    if (c->before == NULL && c->key < lost_keys_end)
        sim_fail("restore: the key %" PRIu64 " is used again", c->key);
    if (c->after != NULL) /* the loops decide by the leader's clock */
        world.m.now_ns = (int64_t)view_meta(c->after)->updated_ns;
    if (c->kind != VIEW_CONFIG)
        cluster.committed_ns = sim.now_ns;
    world.ending = cluster.healed;
    oracle_change(world.oracle, c);
}

void check_log_init(void)
{
    struct sw_err err;

    cluster.committed = view_new();
    if (cluster.committed == NULL || store_new(&store, cluster.committed, &err) < 0)
        abort();
    model_init(&world.m, sim.seed);
    world.m.view = cluster.committed;
    world.m.orchestrator_first = true;
    world.volumes = cluster.plan.volumes;
    world.tasks_stay_with_data = cluster.plan.volumes;
    world.calm = cluster.plan.calm;
    sw_list_init(&world.agents);
    world.oracle = oracle_new(&world);
    digest_observe(&reference, cluster.committed);
    oracle_observer.on_change = on_committed_change;
    view_observe(cluster.committed, &oracle_observer);
}

/* The remaining entries are applied to a new store, so that the oracles forget the others too. */
void check_log_rewind(uint64_t index)
{
    const bool verbose = sim.verbose;
    const uint64_t next_key = view_next_key(cluster.committed);
    struct sw_err result;
    struct sw_err err;

    while (last_index > index)
        last_index = ((struct log_entry *)sw_map_del(&entries, last_index))->previous;
    reference = (struct digest){ 0 };
    check_log_init();
    sim.verbose = false;
    for (uint64_t i = 1; i <= last_index; i++) {
        const struct log_entry *e = sw_map_get(&entries, i);

        if (e == NULL)
            continue;
        world.decided_index = e->decided_index;
        world.disturbed = e->disturbed;
        if (store_apply(store, i, e->data.data, e->data.len, &result, &err) < 0)
            sim_fail("log: entry %" PRIu64 " cannot be applied again: %s", i, err.msg);
    }
    sim.verbose = verbose;
    lost_keys_end = next_key;
}

int __wrap_consensus_propose(struct consensus *c, const void *data, size_t len,
                             consensus_done_cb *done, void *arg, struct sw_err *err)
{
    const struct node *n = sim.current->owner;
    struct proposal *p;

    if (loops_refuses())
        return loops_refuse(done, arg, err);
    p = sim_alloc(sizeof(*p));
    *p = (struct proposal){ sim.steps, view_index(n->manager->view) };
    free(sw_map_del(&proposals, sw_hash_bytes(data, len)));
    put(&proposals, sw_hash_bytes(data, len), p);
    return __real_consensus_propose(c, data, len, done, arg, err);
}

/* Some oracles hold only if nothing else was written between a decision and its commit. */
static bool was_overtaken(const struct proposal *p)
{
    for (uint64_t index = last_index; index > p->seen;) {
        const struct log_entry *e = sw_map_get(&entries, index);

        if (e->step != p->step)
            return true;
        index = e->previous;
    }
    return false;
}

/* The managers that formed the cluster are a lower bound for the voters, unless some are demoted. */
static void check_durable(uint64_t index)
{
    unsigned copies = 0;

    if (!cluster.clients_active || cluster.plan.role_changes)
        return;
    for (unsigned i = 0; i < cluster.n_managers; i++)
        copies += disk_last_index(cluster.managers[i]->host.disk) >= index;
    if (2 * copies <= cluster.plan.managers)
        sim_fail("O12: entry %" PRIu64 " was applied when it was on %u of %u disks", index, copies,
                 cluster.n_managers);
}

static void commit(uint64_t index, const uint8_t *data, size_t len, uint64_t hash)
{
    struct proposal *p = sw_map_get(&proposals, hash);
    struct log_entry *e = sim_alloc(sizeof(*e));
    struct sw_err result;
    struct sw_err err;

    if (p == NULL)
        sim_fail("log: entry %" PRIu64 " was never proposed", index);
    check_durable(index);
    sim_note("entry %" PRIu64 " is committed", index);
    committing = index;
    cluster.decided_index = world.decided_index = p->seen;
    world.disturbed = was_overtaken(p);
    if (store_apply(store, index, data, len, &result, &err) < 0)
        sim_fail("log: entry %" PRIu64 " cannot be applied: %s", index, err.msg);
    if (result.code != 0)
        sim_note("  refused: %s", result.msg);
    if (cluster.committed_ns == sim.now_ns)
        oracle_scan(world.oracle);
    *e = (struct log_entry){ hash,        last_index, reference.sum,  p->step,
                             SW_BUF_INIT, p->seen,    world.disturbed };
    sw_buf_add(&e->data, data, len);
    put(&entries, index, e);
    last_index = index;
    cluster.count.entries++;
    sim_trace(&e->digest, sizeof(e->digest));
}

/* ---- the managers ---------------------------------------------------------------------------- */

static void note_bytes(uint64_t key, const char *whose, const void *msg)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;
    char *text;

    if (msg != NULL && pb_pack(msg, &packed) < 0)
        abort();
    text = sim_alloc(2 * packed.len + 1);
    sw_hex(packed.data, packed.len, text);
    sim_note("object %" PRIu64 " %s: %s", key, whose, msg != NULL ? text : "absent");
    free(text);
}

static void note_differences(const struct view *v, uint64_t index)
{
    for (uint64_t key = 1; sim.verbose && key < view_next_key(cluster.committed); key++) {
        const struct version *at = sw_map_get(&versions, key);
        const struct view_object *o = view_object(v, key);

        while (at != NULL && at->index > index)
            at = at->older;
        if (pb_equal(at != NULL ? at->msg : NULL, o != NULL ? o->msg : NULL))
            continue;
        note_bytes(key, "as committed", at != NULL ? at->msg : NULL);
        note_bytes(key, "on this manager", o != NULL ? o->msg : NULL);
    }
}

static int on_apply(void *arg, uint64_t index, const uint8_t *data, size_t len)
{
    const struct node *n = sim.current->owner;
    struct log_reader *r = n->log_reader;
    uint64_t hash = sw_hash_bytes(data, len);
    const struct log_entry *e;
    int result;

    if (index > last_index)
        commit(index, data, len, hash);
    e = sw_map_get(&entries, index);
    if (e == NULL || e->hash != hash)
        sim_fail("log: %s applies another entry %" PRIu64 " than the one that was committed",
                 n->host.name, index);
    if (!r->restored && e->previous != r->applied)
        sim_fail("log: %s applies entry %" PRIu64 " after %" PRIu64 " instead of %" PRIu64,
                 n->host.name, index, r->applied, e->previous);
    result = r->fsm.apply(arg, index, data, len);
    if (result == CONSENSUS_APPLY_AGAIN)
        return result;
    r->applied = index;
    r->restored = false;
    if (r->digest.sum == e->digest)
        return result;
    note_differences(n->manager->view, index);
    sim_fail("state: %s differs from the other managers at index %" PRIu64, n->host.name, index);
}

static void on_restored(void *arg, const struct view *v)
{
    struct log_reader *r = sw_container_of(arg, struct log_reader, digest);

    digest_on_reset(arg, v);
    r->restored = true;
    cluster.count.restores++;
}

void check_log_attach(struct node *n, struct consensus_fsm *fsm)
{
    struct log_reader *r = sim_alloc(sizeof(*r));

    r->fsm = *fsm;
    fsm->apply = on_apply;
    digest_observe(&r->digest, n->manager->view);
    r->digest.observer.on_reset = on_restored;
    n->log_reader = r;
}

static void check_manager_at_rest(const struct node *n)
{
    struct digest fresh = { 0 };
    struct sw_err err;

    if (!n->is_manager)
        return;
    if (!manager_is_voter(n))
        sim_fail("liveness: the manager on %s is not a running voter", n->host.name);
    digest_on_reset(&fresh, n->manager->view);
    sw_map_fini(&fresh.hashes);
    if (fresh.sum != reference.sum)
        sim_fail("state: %s at index %" PRIu64 " differs from the committed state at %" PRIu64,
                 n->host.name, view_index(n->manager->view), view_index(cluster.committed));
    if (store_verify(n->manager->store, &err) < 0)
        sim_fail("state: %s: %s", n->host.name, err.msg);
}

void check_managers_at_rest(void)
{
    if (manager_leader() == NULL)
        sim_fail("liveness: there is no leader");
    for (unsigned i = 0; i < cluster.n_managers; i++)
        check_manager_at_rest(cluster.managers[i]);
    world.m.now_ns = host_wall_ns(NULL);
    world.m.next_key = view_next_key(cluster.committed);
    world.m.silent = !sim.verbose;
    model_new_leader(&world.m);
    oracle_quiescent(world.oracle);
}
