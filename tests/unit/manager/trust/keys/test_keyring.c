/* SPDX-License-Identifier: Apache-2.0
 * Merging keyrings, and which unlock keys open manager.pb at each step of a rotation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/crypto/secret.h"
#include "manager/trust/keys/vault.h"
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

/* Commits an unlock key that starts with @letter; 0 turns autolock off. */
static void commit(uint64_t generation, char letter)
{
    Swarm__V1__UnlockKey k = SWARM__V1__UNLOCK_KEY__INIT;
    uint8_t key[32] = { letter };

    k.generation = generation;
    k.key = (ProtobufCBinaryData){ letter != 0 ? sizeof(key) : 0, key };
    keyring_commit(a, &k);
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

static void unlock_key_takes_effect_once_it_is_shown(void **state)
{
    (void)state;
    commit(1, 'A');
    assert_string_equal(opens(a), "-ABC");
    keyring_show(a);
    assert_string_equal(opens(a), "A");
    commit(2, 'B');
    assert_string_equal(opens(a), "AB");
    commit(3, 'C');
    assert_string_equal(opens(a), "AC");
    keyring_show(a);
    assert_string_equal(opens(a), "C");
    commit(4, 0);
    assert_string_equal(opens(a), "-ABC");
}

static void replay_or_merge_does_not_restore_an_old_unlock_key(void **state)
{
    (void)state;
    commit(3, 'C');
    keyring_show(a);
    commit(1, 'A');
    commit(2, 0);
    keyring_merge(a, b);
    assert_string_equal(opens(a), "C");
    keyring_merge(b, a);
    assert_string_equal(opens(b), "C");
}

static void a_locked_file_has_no_key_in_the_clear(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

    (void)state;
    (void)opens(a);
    commit(1, 'A');
    keyring_show(a);
    (void)opens(a);
    assert_int_equal(pb_pack(file, &bytes), 0);
    assert_null(memmem(bytes.data, bytes.len, a->keys[0]->key.data, 32));
    assert_null(memmem(bytes.data, bytes.len, a->shown->key.data, 32));
}

static void concurrent_rotations_converge(void **state)
{
    (void)state;
    assert_int_equal(keyring_rotate(a, &err), 0);
    keyring_add_holders(a, (uint64_t[]){ 1, 2 }, 2);
    for (int i = 0; i < 2; i++)
        assert_int_equal(keyring_rotate(b, &err), 0);
    keyring_add_holders(b, (uint64_t[]){ 2, 3 }, 2);
    keyring_merge(b, a);
    keyring_merge(a, b);
    assert_true(pb_equal(a, b));
    assert_int_equal(keyring_check(a, &err), 0);
    assert_int_equal(a->n_keys, 4);
    assert_int_equal(keyring_sealing(a)->generation, 3);
    assert_false(keyring_has_holder(a, 1));
}

static void file_with_only_a_data_key_opens(void **state)
{
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;

    (void)state;
    file->data_key_id = 1;
    pb_set_bytes(&file->data_key, a->keys[0]->key.data, a->keys[0]->key.len);
    assert_int_equal(vault_get(file, NULL, &s, &err), 0);
    assert_true(pb_equal(s->keyring, a));
    assert_int_equal(s->keyring->release, 16);
    (void)opens(a);
    assert_int_equal(file->data_key.len, 0);
}

/* Otherwise it would get a vote among older managers, and lose them at its first restart. */
static void joining_manager_raises_the_release_of_its_keyring(void **state)
{
    SW_CLEANUP(vault_free_ptr) Swarm__V1__ManagerSecrets *s = NULL;

    (void)state;
    a->release = 15;
    assert_int_equal(vault_new(&s, a, &err), 0);
    assert_int_equal(s->keyring->release, 16);
}

static void later_release_short_key_and_too_many_keys_are_refused(void **state)
{
    (void)state;
    b->keys[0]->key.len--;
    assert_int_equal(keyring_check(b, &err), SW_E_CORRUPT);
    b->release = 1000;
    assert_int_equal(keyring_check(b, &err), SW_E_UNSUPPORTED);
    for (int i = 1; i < KEYRING_KEYS_MAX; i++)
        assert_int_equal(keyring_rotate(a, &err), 0);
    assert_int_equal(keyring_rotate(a, &err), SW_E_EXHAUSTED);
    /* The keyring may be stored twice in manager.pb, which is limited to 1 MiB. */
    assert_true(protobuf_c_message_get_packed_size(&a->base) < 400000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(unlock_key_takes_effect_once_it_is_shown, setup, teardown),
        cmocka_unit_test_setup_teardown(replay_or_merge_does_not_restore_an_old_unlock_key, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(a_locked_file_has_no_key_in_the_clear, setup, teardown),
        cmocka_unit_test_setup_teardown(concurrent_rotations_converge, setup, teardown),
        cmocka_unit_test_setup_teardown(file_with_only_a_data_key_opens, setup, teardown),
        cmocka_unit_test_setup_teardown(joining_manager_raises_the_release_of_its_keyring, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(later_release_short_key_and_too_many_keys_are_refused,
                                        setup, teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
