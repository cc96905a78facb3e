/* SPDX-License-Identifier: Apache-2.0
 * Which node a join replaces, when it is refused, and what an upgrade does with the nodes of 2.0. The volumes of such
 * machines are in ../../volume/test_volume_recovery.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/rules/node/release.h"
#include "manager/migrate/migrate.h"
#include "manager/trust/machine/machine.h"
#include "manager/view/node/machine.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"
#include "swarm/v1/snapshot.pb-c.h"
#include "tests/sim/model.h"

#define T(fn) cmocka_unit_test_setup_teardown(fn, setup, teardown)

static constexpr char HERE[] = "10.0.0.1:7946";
static constexpr char THERE[] = "10.0.0.2:7946";

static struct model m;
static struct sw_err err;
static uint64_t running; /* the node for which observe() returns @signs */
static unsigned signs;

static int setup(void **)
{
    model_init(&m, 1);
    running = signs = 0;
    return 0;
}

static int teardown(void **)
{
    model_fini(&m);
    return 0;
}

static unsigned observe(void *, const struct view_node *node)
{
    return node->o->key == running ? signs : 0;
}

/* @letter stands for a key; 0: none. */
static ProtobufCBinaryData key_of(char letter)
{
    static uint8_t bytes[32];

    memset(bytes, letter, sizeof(bytes));
    return (ProtobufCBinaryData){ letter != 0 ? sizeof(bytes) : 0, bytes };
}

static Swarm__V1__Node *joiner(char key, uint64_t asserted, const char *address)
{
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);

    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    n->status = pb_new(&swarm__v1__node_status__descriptor);
    n->description = pb_new(&swarm__v1__node_description__descriptor);
    n->description->machine_id = asserted;
    n->description->release = SW_RELEASE;
    n->join_made_ns = (uint64_t)m.now_ns;
    pb_set_string(&n->description->hostname, "host");
    pb_set_string(&n->description->peer_addr, address);
    pb_set_bytes(&n->machine_key, key_of(key).data, key_of(key).len);
    return n;
}

/* Return: the new node, or 0 with @err. */
static uint64_t join(Swarm__V1__Node *n)
{
    const struct machine_join how = { m.view, m.now_ns, false, observe, nullptr };
    struct txn *x = model_begin(&m);
    uint64_t key = 0;

    if (machine_join(&how, n, x, &key, &err) == 0) {
        model_commit(&m, x);
    } else {
        assert_int_equal(txn_len(x), 0);
        txn_free(x);
    }
    return key;
}

static const Swarm__V1__Node *stored(uint64_t node)
{
    return view_node_msg(view_node(m.view, node));
}

static const Swarm__V1__Node *present(uint64_t node)
{
    const Swarm__V1__Node *n = stored(node);

    if (n == nullptr)
        abort();
    return n;
}

static void set_state(uint64_t node, Swarm__V1__NodeState state)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeStatus *status = txn_edit_node(x, view_node(m.view, node))->status;

    status->state = state;
    status->since_ns = (uint64_t)m.now_ns;
    model_commit(&m, x);
    m.now_ns += MODEL_S(1);
}

static uint64_t member(char key, uint64_t asserted, const char *address)
{
    const uint64_t node = join(joiner(key, asserted, address));

    assert_int_not_equal(node, 0);
    set_state(node, NODE_STATE(READY));
    return node;
}

/* As a leader of 2.0 admits it. */
static uint64_t member_of_2_0(uint64_t asserted, const char *address)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *n = joiner(0, asserted, address);
    uint64_t node;

    n->description->release = 16;
    n->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    node = txn_create(x, VIEW_NODE, n);
    model_commit(&m, x);
    m.now_ns += MODEL_S(1);
    set_state(node, NODE_STATE(READY));
    return node;
}

static void prove(uint64_t node, char key, const char *address)
{
    Swarm__V1__Node *now = pb_clone(stored(node));
    struct txn *x = model_begin(&m);

    pb_set_string(&now->description->peer_addr, address);
    machine_register(m.view, stored(node), now, (struct machine_keys){ .present = key_of(key) }, x);
    txn_update(x, VIEW_NODE, now);
    model_commit(&m, x);
}

static size_t count_nodes(void)
{
    return view_count(m.view, VIEW_NODE);
}

/* ---- joins ---- */

static void new_node_has_the_labels_but_not_the_drain_of_the_former(void **)
{
    const uint64_t former = member('a', 0, HERE);
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeSpec *spec = txn_edit_node(x, view_node(m.view, former))->spec;
    uint64_t node;

    spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    spec->availability = SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
    pb_set_string(&spec->annotations->name, "first");
    model_commit(&m, x);
    model_node_label(&m, former, "disk", "ssd");
    model_node_label(&m, former, "swarm.ssh", "ann@10.0.0.1");
    x = model_begin(&m);
    (void)resource_create(x, RESOURCE_BACKUP_VOLUME, view_node(m.view, former)->o->id,
                          &(Swarm__V1__SnapshotNode)SWARM__V1__SNAPSHOT_NODE__INIT);
    model_commit(&m, x);
    set_state(former, NODE_STATE(DOWN));
    node = join(joiner('a', 0, THERE));
    assert_int_equal(count_nodes(), 1);
    assert_string_equal(view_label(present(node)->spec->annotations, "disk"), "ssd");
    assert_null(view_label(present(node)->spec->annotations, "swarm.ssh"));
    assert_string_equal(resource_after(m.view, RESOURCE_BACKUP_VOLUME, 0)->name,
                        view_node(m.view, node)->o->id);
    assert_true(node_is_active(stored(node)));
    assert_false(node_was_never_here(present(node))); /* so a failed join keeps the labels */
    assert_int_equal(node_replacement(m.view, former)->o->key, node);
}

static void other_key_replaces_nothing_whatever_it_asserts(void **)
{
    const uint64_t other = member('a', 7, HERE);

    set_state(other, NODE_STATE(DOWN));
    assert_int_not_equal(join(joiner('b', 7, HERE)), 0);
    assert_int_not_equal(join(joiner(0, 7, HERE)), 0);
    assert_non_null(stored(other));
}

static void clone_of_a_running_machine_is_refused(void **)
{
    running = member('a', 0, HERE);
    signs = MACHINE_HAS_SESSION;
    assert_int_equal(join(joiner('a', 0, THERE)), 0);
    assert_int_equal(err.code, SW_E_PERMISSION);
    assert_non_null(strstr(err.msg, "\"swarm new-identity\""));
}

static void joiner_waits_until_a_silent_node_is_down(void **)
{
    const uint64_t former = member('a', 0, HERE);

    assert_int_equal(join(joiner('a', 0, THERE)), 0);
    assert_int_equal(err.code, SW_E_SEQUENCE);
    set_state(former, NODE_STATE(DISCONNECTED));
    assert_int_equal(join(joiner('a', 0, THERE)), 0);
    set_state(former, NODE_STATE(DOWN));
    assert_int_not_equal(join(joiner('a', 0, THERE)), 0);
}

static void joiner_at_the_same_address_waits_only_for_the_end_of_the_session(void **)
{
    running = member('a', 0, HERE);
    signs = MACHINE_HAS_SESSION;
    assert_int_equal(join(joiner('a', 0, HERE)), 0);
    assert_int_equal(err.code, SW_E_SEQUENCE);
    signs = 0;
    assert_int_not_equal(join(joiner('a', 0, HERE)), 0);
    assert_int_equal(count_nodes(), 1);
}

static void manager_that_still_votes_is_not_replaced_although_its_node_is_down(void **)
{
    running = member('a', 0, HERE);
    signs = MACHINE_IN_RAFT;
    set_state(running, NODE_STATE(DOWN));
    assert_int_equal(join(joiner('a', 0, THERE)), 0);
    assert_int_equal(join(joiner('a', 0, HERE)), 0);
    assert_non_null(stored(running));
}

static void repeated_join_replaces_the_first_but_a_late_first_one_nothing(void **)
{
    Swarm__V1__Node *late = joiner('a', 0, HERE);
    uint64_t node;

    (void)join(joiner('a', 0, HERE));
    m.now_ns += MODEL_S(8);
    node = join(joiner('a', 0, HERE));
    assert_int_equal(join(late), 0);
    assert_int_equal(count_nodes(), 1);
    assert_true(node_was_never_here(present(node)));
}

static void clones_that_join_together_do_not_replace_each_other(void **)
{
    const uint64_t first = join(joiner('a', 0, HERE));

    assert_int_equal(join(joiner('a', 0, THERE)), 0);
    assert_non_null(stored(first));
}

static void store_refuses_the_second_of_two_joins_that_saw_no_node(void **)
{
    const struct machine_join how = { m.view, m.now_ns, false, observe, nullptr };
    struct txn *x = txn_new(m.next_key + 100, m.now_ns, &m.rnd);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *second = nullptr;
    uint64_t key;

    assert_int_equal(machine_join(&how, joiner('a', 0, THERE), x, &key, &err), 0);
    assert_int_equal(txn_take(x, &second), 0);
    txn_free(x);
    (void)join(joiner('a', 0, HERE));
    assert_int_equal(view_check(m.view, second, &err), SW_E_CONFLICT);
}

static void removal_leaves_no_record_of_the_machine(void **)
{
    const uint64_t node = member('a', 0, HERE);
    struct txn *x = model_begin(&m);

    assert_non_null(resource_after(m.view, RESOURCE_MACHINE, 0));
    node_remove(x, m.view, view_node(m.view, node), m.now_ns);
    model_commit(&m, x);
    assert_null(resource_after(m.view, RESOURCE_MACHINE, 0));
}

/* ---- a machine that returns ---- */

static bool returns(uint64_t node, const struct sw_id *id, const char *address)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *said = joiner(0, 0, address);
    const struct machine_rival rival = { id, said->description, key_of('s') };
    struct txn *x = model_begin(&m);

    if (!machine_note_return(m.view, view_node(m.view, node), &rival, m.now_ns, x)) {
        txn_free(x);
        return false;
    }
    model_commit(&m, x);
    return true;
}

static struct sw_id id_of(uint64_t node)
{
    struct sw_id id;

    memcpy(id.b, present(node)->meta->id.data, sizeof(id.b));
    return id;
}

static void original_gets_one_node_that_its_next_join_replaces(void **)
{
    const uint64_t original = member('a', 0, HERE);
    const struct sw_id id = id_of(original);
    uint64_t clone;

    set_state(original, NODE_STATE(DOWN));
    set_state(member('a', 0, THERE), NODE_STATE(DOWN));
    clone = member('a', 0, THERE);
    assert_int_equal(node_replacement_by_id(m.view, &id)->o->key, clone);
    assert_true(returns(clone, &id, HERE));
    assert_false(returns(clone, &id, HERE));
    assert_true(node_is_down(machine_node(m.view, machine_of_key(key_of('s')))->n));
    (void)member('s', 0, HERE);
    assert_int_equal(count_nodes(), 2);
}

static void copy_with_the_same_certificate_counts_only_where_the_node_ran_before(void **)
{
    const uint64_t node = member('a', 0, HERE);
    const struct sw_id id = id_of(node);

    assert_false(returns(node, &id, THERE));
    prove(node, 'a', THERE);
    assert_false(returns(node, &id, "10.0.0.3:7946"));
    assert_true(returns(node, &id, HERE));
    prove(node, 's', HERE); /* the user lets it be the node again */
    assert_int_equal(count_nodes(), 1);
    assert_int_equal(machine_node(m.view, machine_of_key(key_of('s')))->o->key, node);
}

static void revoked_certificate_cannot_name_the_volumes_of_other_machines(void **)
{
    const uint64_t original = member('a', 0, HERE);
    const struct sw_id id = id_of(original);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *said = joiner(0, 0, HERE);
    Swarm__V1__NodeDescription *d = said->description;
    struct txn *x;
    uint64_t clone;

    pb_add(&d->n_volumes, &d->volumes, pb_new(&swarm__v1__node_volume__descriptor));
    pb_set_string(&d->volumes[0]->name, "foreign");
    set_state(original, NODE_STATE(DOWN));
    clone = member('a', 0, THERE);
    x = model_begin(&m);
    assert_true(machine_note_return(m.view, view_node(m.view, clone),
                                    &(struct machine_rival){ &id, d, key_of('s') }, m.now_ns, x));
    model_commit(&m, x);
    assert_int_equal(machine_node(m.view, machine_of_key(key_of('s')))->n->description->n_volumes,
                     0);
}

/* ---- nodes of 2.0 ---- */

static void upgrade(void)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = txn_edit(x, view_object(m.view, view_cluster(m.view)->meta->key));

    c->release = 16;
    model_commit(&m, x);
    for (int steps = 0; migrate_step(m.view, m.now_ns, x = model_begin(&m)); steps++) {
        assert_true(steps < 10);
        model_commit(&m, x);
    }
    txn_free(x);
}

static void machine_that_has_left_under_2_0_replaces_its_node(void **)
{
    const uint64_t former = member_of_2_0(7, HERE);

    set_state(former, NODE_STATE(DOWN));
    (void)member('a', 7, THERE);
    assert_null(stored(former));
}

static void joiner_replaces_neither_of_two_absent_clones(void **)
{
    set_state(member_of_2_0(7, HERE), NODE_STATE(DOWN));
    set_state(member_of_2_0(7, THERE), NODE_STATE(DOWN));
    (void)member('a', 7, "10.0.0.3:7946");
    assert_int_equal(count_nodes(), 3);
}

static void downgraded_machine_replaces_its_node_only_from_its_address(void **)
{
    const uint64_t former = member('a', 7, HERE);
    Swarm__V1__Node *elsewhere = joiner(0, 7, THERE), *here = joiner(0, 7, HERE);

    set_state(former, NODE_STATE(DOWN));
    elsewhere->description->release = here->description->release = 16;
    model_node_remove(&m, join(elsewhere));
    assert_non_null(stored(former));
    assert_int_not_equal(join(here), 0);
    assert_int_equal(count_nodes(), 1);
    assert_null(resource_after(m.view, RESOURCE_MACHINE, 0));
}

static void upgrade_does_not_take_an_original_that_returns_for_the_successor_of_its_clone(void **)
{
    const uint64_t original = member_of_2_0(7, HERE);
    const struct sw_id id = id_of(original);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *said = joiner(0, 7, HERE);
    struct txn *x;
    uint64_t clone;

    set_state(original, NODE_STATE(DOWN));
    clone = member('a', 7, THERE);
    set_state(clone, NODE_STATE(DOWN));
    x = model_begin(&m);
    assert_true(machine_note_return(m.view, view_node(m.view, clone),
                                    &(struct machine_rival){ &id, said->description, key_of(0) },
                                    m.now_ns, x));
    model_commit(&m, x);
    upgrade();
    assert_int_equal(count_nodes(), 2);
}

static void upgrade_removes_former_nodes_and_passes_their_labels_on(void **)
{
    const uint64_t first = member_of_2_0(7, HERE);
    uint64_t second, third;

    model_node_label(&m, first, "disk", "ssd");
    model_node_label(&m, first, "zone", "old");
    set_state(first, NODE_STATE(DOWN));
    second = member_of_2_0(7, THERE);
    third = member_of_2_0(7, THERE);
    set_state(second, NODE_STATE(DOWN)); /* only after the next join */
    model_node_label(&m, third, "zone", "new");
    upgrade();
    assert_int_equal(count_nodes(), 1);
    assert_string_equal(view_label(present(third)->spec->annotations, "disk"), "ssd");
    assert_string_equal(view_label(present(third)->spec->annotations, "zone"), "new");
}

static uint64_t named_member_of_2_0(const char *hostname, const char *address)
{
    const uint64_t node = member_of_2_0(7, address);
    struct txn *x = model_begin(&m);

    pb_set_string(&txn_edit_node(x, view_node(m.view, node))->description->hostname, hostname);
    model_commit(&m, x);
    return node;
}

static void upgrade_does_not_give_a_former_node_to_a_clone(void **)
{
    const uint64_t former = named_member_of_2_0("a", HERE);
    uint64_t clone, node;

    model_node_label(&m, former, "disk", "ssd");
    set_state(former, NODE_STATE(DOWN));
    clone = named_member_of_2_0("b", THERE);
    upgrade();
    assert_non_null(stored(former));
    node = named_member_of_2_0("a", "10.0.0.3:7946");
    upgrade();
    assert_null(stored(former));
    assert_null(view_label(present(clone)->spec->annotations, "disk"));
    assert_string_equal(view_label(present(node)->spec->annotations, "disk"), "ssd");
}

static void clones_that_have_run_together_stay_two_machines_even_if_one_is_down(void **)
{
    const uint64_t one = member_of_2_0(7, HERE);
    const uint64_t other = member_of_2_0(7, THERE);

    upgrade();
    set_state(one, NODE_STATE(DOWN));
    upgrade();
    prove(other, 'b', THERE);
    prove(one, 'a', HERE);
    (void)member('a', 7, HERE);
    assert_null(stored(one));
    assert_non_null(stored(other));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(new_node_has_the_labels_but_not_the_drain_of_the_former),
        T(other_key_replaces_nothing_whatever_it_asserts),
        T(clone_of_a_running_machine_is_refused),
        T(joiner_waits_until_a_silent_node_is_down),
        T(joiner_at_the_same_address_waits_only_for_the_end_of_the_session),
        T(manager_that_still_votes_is_not_replaced_although_its_node_is_down),
        T(repeated_join_replaces_the_first_but_a_late_first_one_nothing),
        T(clones_that_join_together_do_not_replace_each_other),
        T(store_refuses_the_second_of_two_joins_that_saw_no_node),
        T(removal_leaves_no_record_of_the_machine),
        T(original_gets_one_node_that_its_next_join_replaces),
        T(copy_with_the_same_certificate_counts_only_where_the_node_ran_before),
        T(machine_that_has_left_under_2_0_replaces_its_node),
        T(joiner_replaces_neither_of_two_absent_clones),
        T(revoked_certificate_cannot_name_the_volumes_of_other_machines),
        T(downgraded_machine_replaces_its_node_only_from_its_address),
        T(upgrade_does_not_take_an_original_that_returns_for_the_successor_of_its_clone),
        T(upgrade_removes_former_nodes_and_passes_their_labels_on),
        T(upgrade_does_not_give_a_former_node_to_a_clone),
        T(clones_that_have_run_together_stay_two_machines_even_if_one_is_down),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
