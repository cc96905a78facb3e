/* SPDX-License-Identifier: Apache-2.0
 * Encryption of the Raft log, including across key rotations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/crypto/secret.h"
#include "manager/trust/keys/sealer.h"

static const uint8_t here[] = { 1, 2, 3 };
static const uint8_t there[] = { 1, 2, 4 };

struct fixture {
    Swarm__V1__Keyring *ring;
    struct sealer *s;
    struct consensus_seal hooks;
    uint8_t sealed[256];
    size_t len;
    uint8_t out[256];
    size_t out_len;
    struct sw_err err;
};

static int setup(void **state)
{
    static struct fixture f;
    const struct sw_id cluster = { { 7 } };

    memset(&f, 0, sizeof(f));
    if (sw_crypto_init(&f.err) < 0)
        return -1;
    f.s = sealer_new(&cluster);
    if (keyring_first(&f.ring, NULL, &f.err) < 0 || sealer_learn(f.s, f.ring, &f.err) < 0)
        return -1;
    f.hooks = sealer_hooks(f.s);
    *state = &f;
    return f.hooks.seal(f.hooks.arg, here, sizeof(here), (const uint8_t *)"entry", 5, f.sealed,
                        &f.len, &f.err);
}

static int teardown(void **state)
{
    keyring_free(((struct fixture *)*state)->ring);
    sealer_free(((struct fixture *)*state)->s);
    return 0;
}

static int open_at(struct fixture *f, const uint8_t *ad, size_t len)
{
    return f->hooks.open(f->hooks.arg, ad, len, f->sealed, f->len, f->out, &f->out_len, &f->err);
}

static void what_was_sealed_opens_at_its_place(void **state)
{
    struct fixture *f = *state;

    assert_true(f->len <= 5 + f->hooks.overhead);
    assert_int_equal(open_at(f, here, sizeof(here)), 0);
    assert_int_equal(f->out_len, 5);
    assert_memory_equal(f->out, "entry", 5);
}

static void at_another_place_of_the_log_it_does_not_open(void **state)
{
    assert_int_equal(open_at(*state, there, sizeof(there)), SW_E_CRYPTO);
}

static void an_altered_byte_is_noticed(void **state)
{
    struct fixture *f = *state;

    f->sealed[f->len - 1] ^= 1;
    assert_int_equal(open_at(f, here, sizeof(here)), SW_E_CRYPTO);
}

static void old_entry_opens_after_rotations_with_a_colliding_id(void **state)
{
    struct fixture *f = *state;

    for (int i = 0; i < 20; i++)
        assert_int_equal(keyring_rotate(f->ring, &f->err), 0);
    f->ring->keys[7]->id = f->ring->keys[0]->id;
    assert_int_equal(sealer_learn(f->s, f->ring, &f->err), 0);
    assert_int_equal(open_at(f, here, sizeof(here)), 0);
    assert_memory_equal(f->out, "entry", 5);
}

static void the_old_key_does_not_open_what_a_new_one_sealed(void **state)
{
    struct fixture *f = *state;
    struct sealer *other;

    assert_int_equal(keyring_rotate(f->ring, &f->err), 0);
    other = sealer_new(&(struct sw_id){ { 7 } });
    assert_int_equal(sealer_learn(other, f->ring, &f->err), 0);
    assert_int_equal(sealer_hooks(other).seal(other, here, sizeof(here), there, sizeof(there),
                                              f->sealed, &f->len, &f->err),
                     0);
    sealer_free(other);
    assert_int_equal(open_at(f, here, sizeof(here)), SW_E_CRYPTO);
    assert_int_equal(sealer_learn(f->s, f->ring, &f->err), 0);
    assert_int_equal(open_at(f, here, sizeof(here)), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(what_was_sealed_opens_at_its_place, setup, teardown),
        cmocka_unit_test_setup_teardown(at_another_place_of_the_log_it_does_not_open, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(an_altered_byte_is_noticed, setup, teardown),
        cmocka_unit_test_setup_teardown(old_entry_opens_after_rotations_with_a_colliding_id, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(the_old_key_does_not_open_what_a_new_one_sealed, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
