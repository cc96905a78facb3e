/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/backup/advice.h"
#include "common/backup/key.h"
#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/macro.h"

static json_t *new_key(const char *repository)
{
    return json_pack("{s:s,s:s}", BACKUP_KEY_REPOSITORY, repository, BACKUP_KEY_PASSWORD,
                     "it's#\"\\n");
}

static json_t *new_s3_key(void)
{
    json_t *key = new_key("s3:https://s3.test/export");

    (void)json_object_update_new(
        key, json_pack("{s:s,s:s}", "AWS_ACCESS_KEY_ID", "id", "AWS_SECRET_ACCESS_KEY", "a/b+c="));
    return key;
}

static void at_sign_in_a_path_is_part_of_the_location(void **state)
{
    static const char *const cases[][2] = {
        { "rest:http://h.test:8000/ops@example/a", NULL },
        { "rest:https://h.test/ops@example", NULL },
        { "rest:https://[fd00::1]/ops@example", NULL },
        { "s3:h.test/bucket/a@b", NULL },
        { "sftp:h.test:/a@b", NULL },
        { "/mnt/a@b", NULL },
        { "rest:https://ann:p@ss@h.test/a@b", "rest:https://h.test/a@b" },
        { "rest:https://ann:p/w@h.test/", "rest:https://h.test/" },
        { "rest:https://ann:/w@h.test/", "rest:https://h.test/" },
        { "sftp:ann@corp@h.test:a@b", "sftp:h.test:a@b" },
        { "sftp://ann@h.test:23/a@b", "sftp://h.test:23/a@b" },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        json_auto_t *key = new_key(cases[i][0]);
        SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(key);

        assert_string_equal(location, cases[i][cases[i][1] != NULL]);
        assert_int_equal(backup_key_has_userinfo(key), cases[i][1] != NULL);
    }
}

static void bucket_lookup_takes_only_the_styles_of_restic(void **state)
{
    json_auto_t *key = new_s3_key();
    struct sw_err err;

    (void)state;
    (void)json_object_set_new(key, BACKUP_KEY_BUCKET_LOOKUP, json_string("dns"));
    assert_int_equal(backup_key_check(key, &err), 0);
    (void)json_object_set_new(key, BACKUP_KEY_BUCKET_LOOKUP, json_string("virtual"));
    assert_int_equal(backup_key_check(key, &err), SW_E_INVALID);
}

/* @expected: a part of the only warning; NULL for none. */
static void assert_advice(const char *repository, const char *ssh_key, const char *expected)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs advice = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *encoded = sw_base64_encode((const uint8_t *)ssh_key, strlen(ssh_key));
    json_auto_t *key = new_key(repository);

    (void)json_object_set_new(key, BACKUP_KEY_SSH_KEY, json_string(encoded));
    backup_advice(key, &advice);
    assert_int_equal(advice.n, expected != NULL);
    if (expected != NULL)
        assert_non_null(strstr(advice.v[0], expected));
}

static void likely_mistakes_in_an_address_get_a_warning(void **state)
{
    (void)state;
    assert_advice("sftp:u@h.test:2222/a", "", "write sftp://u@h.test:2222/a");
    assert_advice("sftp:u@h.test:2222:/srv", "", "write sftp://u@h.test:2222//srv");
    assert_advice("sftp:u@h.test:2026-backups", "", NULL);
    assert_advice("sftp://u@h.test:2222/a", "", NULL);
    assert_advice("sftp:u1@u1.your-storagebox.de:swarm", "", "ssh-keyscan -p 23");
    assert_advice("sftp://u1@u1.your-storagebox.de:23/swarm", "", NULL);
    assert_advice("s3:https://s3.eu-central-003.backblazeb2.com/b", "", "lifecycle rule");
    assert_advice("s3:s3.eu-central-003.backblazeb2.com/b", "", "lifecycle rule");
    assert_advice("s3:https://h.test/a.backblazeb2.com", "", NULL);
}

/* These are only the headers of keys, with the ciphers "none" and "aes256-ctr". */
static void ssh_key_that_cannot_work_gets_a_warning(void **state)
{
    (void)state;
    assert_advice("", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAABG5vbmUAAAAE\n",
                  NULL);
    assert_advice("", "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1rZXktdjEAAAAACmFlczI1Ni1j\n",
                  "passphrase");
    assert_advice("", "-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n", "passphrase");
    assert_advice("", "-----BEGIN RSA PRIVATE KEY-----\nMIIE\n", NULL);
    assert_advice("", "ssh-ed25519 AAAA ann@laptop\n", "not a private key");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(at_sign_in_a_path_is_part_of_the_location),
        cmocka_unit_test(bucket_lookup_takes_only_the_styles_of_restic),
        cmocka_unit_test(likely_mistakes_in_an_address_get_a_warning),
        cmocka_unit_test(ssh_key_that_cannot_work_gets_a_warning),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
