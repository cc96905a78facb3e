/* SPDX-License-Identifier: Apache-2.0
 * test_diff.c - differences give the same state as whole tables, in a replica and in an index. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/net/model/replica.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/agent/net/build.h"
#include "tests/unit/agent/net/random_table.h"

#define SEEDS TEST_ROUNDS(12)
#define STEPS 300

static struct sw_err err;

static void apply_whole(struct replica *r, const Swarm__V1__NetworkTable *t)
{
    Swarm__V1__NetworkTableDiff d = table_as_diff(t);

    assert_int_equal(replica_apply_table(r, &d, &err), 0);
}

static Swarm__V1__NetworkTableDiff *read_diff(struct replica *r, enum replica_reader reader,
                                              size_t max)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    Swarm__V1__NetworkTableDiff *d = NULL;

    assert_int_equal(replica_read(r, reader, max, &b), 0);
    assert_int_equal(pb_unpack(&swarm__v1__network_table_diff__descriptor, b.data, b.len, &d, &err),
                     0);
    return d;
}

static bool has_content(const struct replica *r, const Swarm__V1__NetworkTable *t)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTable *stored = NULL;

    assert_int_equal(replica_encode(r, &b), 0);
    assert_int_equal(pb_unpack(&swarm__v1__network_table__descriptor, b.data, b.len, &stored, &err),
                     0);
    return replica_count(r, REPLICA_ENDPOINTS) == t->n_endpoints && random_table_equal(stored, t);
}

static void change_many(struct random_table *t, unsigned n)
{
    while (n-- > 0)
        pb_free(random_table_change(t));
}

/* Give @r the next state of @t as a difference, or now and then as a whole table. */
static void step(struct random_table *t, struct replica *r)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = random_table_change(t);

    if (random_below(t, 20) != 0) {
        assert_int_equal(replica_apply_table(r, d, &err), 0);
        return;
    }
    change_many(t, 5);
    if (random_below(t, 3) == 0)
        t->whole->mtu = 1400 + random_below(t, 2);
    apply_whole(r, t->whole);
}

static void pass_on(struct replica *from, struct replica *to, size_t max)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = read_diff(from, REPLICA_NETD, max);

    assert_true(d->n_endpoints + d->n_services + d->n_nodes <= max);
    assert_int_equal(replica_apply_table(to, d, &err), 0);
}

/* The second replica follows the first in small pieces while the first keeps changing. */
static void slow_reader_ends_with_the_same_table(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct replica *first = replica_new_table(RANDOM_KEY);
        struct replica *second = replica_new_table(RANDOM_KEY);
        struct random_table t;

        random_table_init(&t, seed, false);
        apply_whole(first, t.whole);
        for (unsigned i = 1; i <= STEPS; i++) {
            step(&t, first);
            if (random_below(&t, 60) == 0)
                replica_rewind(first, REPLICA_NETD);
            if (replica_has_unread(first, REPLICA_NETD))
                pass_on(first, second, 1 + random_below(&t, 6));
            while (i % 100 == 0 && replica_has_unread(first, REPLICA_NETD))
                pass_on(first, second, 7);
            if (i % 100 == 0 && !(has_content(first, t.whole) && has_content(second, t.whole)))
                fail_msg("seed %u, step %u", (unsigned)seed, i);
        }
        replica_free(first);
        replica_free(second);
        random_table_fini(&t);
    }
}

/* What the kernel would hold, in a form that can be compared with memcmp(). */
struct kernel {
    struct sw_ip remotes[256]; /* by host number */
    bool nodes[256];
    struct kernel_service {
        uint32_t vip;
        uint32_t backends[100];
        uint32_t ports[2][2];
    } services[RANDOM_SERVICES + 1];
};

static void kernel_put(struct kernel *k, const struct table *t, bool add)
{
    for (size_t i = 0; i < t->n_remotes; i++)
        k->remotes[t->remotes[i].addr & 0xff] = add ? t->remotes[i].dst : (struct sw_ip){ 0 };
    for (size_t i = 0; i < t->n_nodes; i++)
        k->nodes[t->nodes[i] & 0xff] = add;
    for (size_t i = 0; i < t->n_services; i++) {
        const struct table_service *s = &t->services[i];
        struct kernel_service *to = &k->services[s->key];

        memset(to, 0, sizeof(*to));
        if (!add || s->removed) /* a whole table does not know the VIP of a removed service */
            continue;
        to->vip = s->vip;
        memcpy(to->backends, s->backends, s->n_backends * sizeof(*s->backends));
        for (size_t j = 0; j < s->n_ports; j++) {
            to->ports[j][0] = s->ports[j].published;
            to->ports[j][1] = s->ports[j].target;
        }
    }
}

/* Takes both tables. */
static void kernel_change(struct kernel *k, struct table *old, struct table *new)
{
    struct kernel before = *k;

    if (old != NULL) {
        kernel_put(k, old, true); /* the old table must describe what the kernel has */
        assert_memory_equal(k, &before, sizeof(before));
        kernel_put(k, old, false);
    }
    if (new != NULL)
        kernel_put(k, new, true);
    table_free(old);
    table_free(new);
}

static void flush(struct replica *r, struct table_index **index, const struct sw_map *silent,
                  struct kernel *k)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = read_diff(r, REPLICA_KERNEL, SIZE_MAX);
    struct table *old = NULL;
    struct table *new = NULL;

    if (d->complete) {
        old = *index != NULL ? table_index_view(*index, TABLE_ALL) : NULL;
        table_index_free(*index);
        assert_int_equal(table_index_new(index, d, 1, silent, &err), 0);
        new = table_index_view(*index, TABLE_ALL);
    } else {
        table_index_change(*index, d, &old, &new);
    }
    kernel_change(k, old, new);
}

static void toggle_silent(struct table_index *index, struct sw_map *silent, uint64_t node,
                          struct kernel *k)
{
    struct table *old = NULL;
    struct table *new = NULL;

    if (sw_map_del(silent, node) == NULL)
        assert_int_equal(sw_map_put(silent, node, silent), 0);
    table_index_silence(index, &node, 1, &old, &new);
    kernel_change(k, old, new);
}

static void differences_give_the_kernel_the_same_state_as_whole_tables(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct replica *r = replica_new_table(RANDOM_KEY);
        struct table_index *index = NULL;
        struct kernel kernel = { 0 };
        struct random_table t;
        struct sw_map silent;

        sw_map_init(&silent);
        random_table_init(&t, seed, false);
        apply_whole(r, t.whole);
        for (unsigned i = 0; i < STEPS; i++) {
            struct kernel expected = { 0 };
            struct table *whole = NULL;

            for (unsigned n = random_below(&t, 3); n > 0; n--)
                step(&t, r);
            if (replica_has_unread(r, REPLICA_KERNEL))
                flush(r, &index, &silent, &kernel);
            if (random_below(&t, 5) == 0)
                toggle_silent(index, &silent, 1 + random_below(&t, RANDOM_NODES), &kernel);
            assert_int_equal(build_view(&whole, t.whole, &silent, &err), 0);
            kernel_change(&expected, NULL, whole);
            if (memcmp(&kernel, &expected, sizeof(kernel)) != 0)
                fail_msg("seed %u, step %u", (unsigned)seed, i);
        }
        table_index_free(index);
        sw_map_fini(&silent);
        replica_free(r);
        random_table_fini(&t);
    }
}

static void equal_complete_copy_leaves_nothing_to_read(void **state)
{
    SW_CLEANUP(replica_free_ptr) struct replica *r = replica_new_table(RANDOM_KEY);
    SW_CLEANUP(random_table_fini) struct random_table t;

    (void)state;
    random_table_init(&t, 1, false);
    change_many(&t, 100);
    apply_whole(r, t.whole);
    pb_free(read_diff(r, REPLICA_KERNEL, SIZE_MAX));
    t.whole->version++;
    apply_whole(r, t.whole);
    assert_false(replica_has_unread(r, REPLICA_KERNEL));
}

static void refused_difference_changes_nothing(void **state)
{
    SW_CLEANUP(replica_free_ptr) struct replica *r = replica_new_table(7);
    struct build old, new;
    Swarm__V1__NetworkTableDiff d;

    (void)state;
    build_start(&old, 7, 0x0a000000, 24);
    build_endpoint(&old, 1, 1, 0x0a000005);
    build_start(&new, 7, 0x0a000000, 24);
    build_endpoint(&new, 1, 2, 0x0a000006);
    d = table_as_diff(&new.t);
    d.complete = false;
    assert_int_equal(replica_apply_table(r, &d, &err), SW_E_CONFLICT); /* there is no table yet */
    apply_whole(r, &old.t);
    d.base_version = old.t.version + 1;
    assert_int_equal(replica_apply_table(r, &d, &err), SW_E_CONFLICT);
    d.base_version = old.t.version;
    new.t.subnet_len = 25;
    assert_int_equal(replica_apply_table(r, &d, &err), SW_E_CONFLICT);

    d.complete = d.more = true;
    assert_int_equal(replica_apply_table(r, &d, &err), 0);
    assert_true(has_content(r, &old.t)); /* the copy is unfinished */
    d.complete = d.more = false;
    new.ep[0].addr = 0x0b000006;
    assert_int_equal(replica_apply_table(r, &d, &err), SW_E_INVALID);
    assert_true(has_content(r, &old.t));
}

static void port_of_two_services_goes_to_the_other_when_one_is_removed(void **state)
{
    SW_CLEANUP(table_index_free_ptr) struct table_index *index = NULL;
    SW_CLEANUP(table_free_ptr) struct table *old = NULL;
    SW_CLEANUP(table_free_ptr) struct table *new = NULL;
    Swarm__V1__NetworkTableDiff removal = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__NetworkTableDiff d;
    struct build b;

    (void)state;
    build_start(&b, 7, 0x0a000000, 24);
    for (uint64_t key = 1; key <= 3; key++) {
        build_service(&b, key, 0);
        build_port(&b, SWARM__V1__PORT_CONFIG__PROTOCOL__TCP, key < 3 ? 8080 : 9090, 80);
    }
    d = table_as_diff(&b.t);
    assert_int_equal(table_index_new(&index, &d, 1, NULL, &err), 0);
    removal.removed_services = &b.sv[1].key;
    removal.n_removed_services = 1;
    table_index_change(index, &removal, &old, &new);
    assert_int_equal(old->n_services, 2); /* the third is not affected */
    assert_int_equal(old->services[0].n_ports, 0);
    assert_int_equal(old->services[1].n_ports, 1);
    assert_int_equal(new->n_services, 1);
    assert_int_equal(new->services[0].n_ports, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slow_reader_ends_with_the_same_table),
        cmocka_unit_test(differences_give_the_kernel_the_same_state_as_whole_tables),
        cmocka_unit_test(equal_complete_copy_leaves_nothing_to_read),
        cmocka_unit_test(refused_difference_changes_nothing),
        cmocka_unit_test(port_of_two_services_goes_to_the_other_when_one_is_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
