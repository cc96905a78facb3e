/* SPDX-License-Identifier: Apache-2.0
 * Keyrings merge, and which unlock keys open the file at each step of a change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/crypto/secret.h"
#include "manager/keys/vault.h"
#include "proto/pb.h"

static Swarm__V1__Keyring *a, *b;
static Swarm__V1__ManagerFile *file;
static struct sw_err err;

static int setup(void **state)
{
    (void)state;
    assert_int_equal(sw_crypto_init(&err), 0);
    assert_int_equal(keyring_first(&a, NULL, &err), 0);
    b = pb_clone(a);
    file = pb_new(&swarm__v1__manager_file__descriptor);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    keyring_free(a);
    keyring_free(b);
    pb_free(file);
    return 0;
}

/* The key of that letter; 0: off. */
static void commit(uint64_t generation, char letter)
{
    Swarm__V1__UnlockKey k = SWARM__V1__UNLOCK_KEY__INIT;
    uint8_t key[32] = { letter };

    k.generation = generation;
    k.key = (ProtobufCBinaryData){ letter != 0 ? sizeof(key) : 0, key };
    assert_int_equal(keyring_commit(a, &k, &err), 0);
}

/* Return: which of the keys A, B and C open a file with @ring; "-" stands for no key. */
static const char *opens(const Swarm__V1__Keyring *ring)
{
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;
    static char found[5];
    size_t n = 0;

    assert_int_equal(vault_new(&s, ring, &err), 0);
    assert_int_equal(vault_put(file, s, &err), 0);
    for (const char *c = "-ABC"; *c != '\0'; c++) {
        SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *back = NULL;
        uint8_t key[32] = { *c };

        if (vault_get(file, *c != '-' ? key : NULL, &back, &err) == 0 && pb_equal(back, s))
            found[n++] = *c;
    }
    found[n] = '\0';
    return found;
}

static void a_key_locks_once_it_was_shown(void **state)
{
    (void)state;
    commit(1, 'A');
    assert_string_equal(opens(a), "-ABC");
    assert_int_equal(keyring_show(a, &err), 0);
    assert_string_equal(opens(a), "A");
    commit(2, 'B');
    assert_string_equal(opens(a), "AB");
    commit(3, 'C');
    assert_string_equal(opens(a), "AC");
    assert_int_equal(keyring_show(a, &err), 0);
    assert_string_equal(opens(a), "C");
    commit(4, 0);
    assert_string_equal(opens(a), "-ABC");
}

static void neither_a_replay_nor_a_manager_that_is_behind_brings_a_key_back(void **state)
{
    (void)state;
    commit(3, 'C');
    assert_int_equal(keyring_show(a, &err), 0);
    commit(1, 'A');
    commit(2, 0);
    assert_int_equal(keyring_merge(a, b, &err), 0);
    assert_string_equal(opens(a), "C");
    assert_int_equal(keyring_merge(b, a, &err), 0);
    assert_string_equal(opens(b), "C");
}

static void a_locked_file_has_no_key_in_the_clear(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    (void)state;
    (void)opens(a);
    commit(1, 'A');
    assert_int_equal(keyring_show(a, &err), 0);
    (void)opens(a);
    assert_int_equal(pb_pack(file, &bytes), 0);
    assert_null(memmem(bytes.data, bytes.len, a->keys[0]->key.data, 32));
    assert_null(memmem(bytes.data, bytes.len, a->shown->key.data, 32));
}

static void two_that_rotated_at_once_come_to_the_same(void **state)
{
    (void)state;
    assert_int_equal(keyring_rotate(a, &err), 0);
    assert_int_equal(keyring_add_holders(a, (uint64_t[]){ 1, 2 }, 2, &err), 0);
    for (int i = 0; i < 2; i++)
        assert_int_equal(keyring_rotate(b, &err), 0);
    assert_int_equal(keyring_add_holders(b, (uint64_t[]){ 2, 3 }, 2, &err), 0);
    assert_int_equal(keyring_merge(b, a, &err), 0);
    assert_int_equal(keyring_merge(a, b, &err), 0);
    assert_true(pb_equal(a, b));
    assert_int_equal(keyring_check(a, &err), 0);
    assert_int_equal(a->n_keys, 4);
    assert_int_equal(keyring_sealing(a)->generation, 3);
    assert_false(keyring_has_holder(a, 1));
}

static void earlier_builds_find_their_key_until_there_is_a_second(void **state)
{
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;

    (void)state;
    (void)opens(a);
    assert_int_equal(file->data_key_id, 1);
    vault_free(sw_steal(file->secrets)); /* as they write it */
    assert_int_equal(vault_get(file, NULL, &s, &err), 0);
    assert_true(pb_equal(s->keyring, a));
    assert_int_equal(keyring_rotate(a, &err), 0);
    (void)opens(a);
    assert_int_equal(file->data_key.len, 0);
}

static void a_later_level_a_short_key_and_too_many_are_refused(void **state)
{
    (void)state;
    b->keys[0]->key.len--;
    assert_int_equal(keyring_check(b, &err), SW_E_CORRUPT);
    b->feature_level = 1000;
    assert_int_equal(keyring_check(b, &err), SW_E_UNSUPPORTED);
    for (int i = 1; i < KEYRING_KEYS_MAX; i++)
        assert_int_equal(keyring_rotate(a, &err), 0);
    assert_int_equal(keyring_rotate(a, &err), SW_E_EXHAUSTED);
    /* It lies twice in a manager.pb of 1 MiB at most. */
    assert_true(protobuf_c_message_get_packed_size(&a->base) < 400000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_key_locks_once_it_was_shown, setup, teardown),
        cmocka_unit_test_setup_teardown(
            neither_a_replay_nor_a_manager_that_is_behind_brings_a_key_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_locked_file_has_no_key_in_the_clear, setup, teardown),
        cmocka_unit_test_setup_teardown(two_that_rotated_at_once_come_to_the_same, setup, teardown),
        cmocka_unit_test_setup_teardown(earlier_builds_find_their_key_until_there_is_a_second,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(a_later_level_a_short_key_and_too_many_are_refused, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
