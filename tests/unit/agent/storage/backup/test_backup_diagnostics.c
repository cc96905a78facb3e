/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/diagnostics.h"
#include "agent/storage/backup/helper/repository/findings.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccccc"

static void add_failure(struct diagnostics *d, int pack)
{
    char line[200];

    diagnostics_add(d, line,
                    (size_t)snprintf(line, sizeof(line),
                                     "Load(<data/%d>, 9, 0) returned error, retrying after %zums: "
                                     "unexpected HTTP response (503)\n",
                                     pack, d->n_failed));
}

static void requests_that_fail_once_or_twice_do_not_count_as_retrying(void **state)
{
    struct diagnostics d = { 0 };

    (void)state;
    for (int i = 0; i < 1000; i++)
        add_failure(&d, i / 2);
    assert_false(d.retrying);
    for (int i = 0; i < 20; i++)
        add_failure(&d, 1000 + i % 5);
    assert_true(d.retrying);
}

static void the_code_tells_damage_from_a_failing_server(void **state)
{
    static const struct {
        const char *line;
        int code;
        bool permanent;
    } cases[] = {
        { "Fatal: cannot dump file: ReadFull(<data/12>): unexpected HTTP response (503)", -EIO,
          false },
        { "Fatal: unable to open config file: <config/> does not exist", -EIO, false },
        { "Fatal: cannot dump file: ReadFull(<data/12>): <data/12> does not exist", SW_E_CORRUPT,
          false },
        { "Fatal: decrypting blob 12 failed: ciphertext verification failed", SW_E_CORRUPT, false },
        { "Fatal: decrypting blob 12 failed: nonce is invalid", SW_E_CORRUPT, false },
        { "Fatal: cannot dump file: id 12 not found in repository", SW_E_CORRUPT, false },
        { "Save(<data/12>) returned error, retrying after 1s: 507 Insufficient Storage (507)",
          -ENOSPC, true },
        { "Fatal: unable to save snapshot: write x: no space left on device", -ENOSPC, true },
        { "Save(<data/71>) failed: open /r/data/71/71b7-tmp-17: no such file or directory", -EIO,
          false },
        { "error: open /volumes/a/no space left: permission denied", -EIO, false },
        { "Remove(<snapshot/12>) failed: unexpected HTTP response (403): 403 Forbidden",
          SW_E_FORBIDDEN, true },
        { "Remove(<lock/12>) failed: client.RemoveObject: Access Denied.", -EIO, false },
        { "Save(<lock/12>) failed: unexpected HTTP response (403): 403 Forbidden", -EIO, false },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct diagnostics d = { 0 };
        struct sw_err err;

        diagnostics_add(&d, cases[i].line, strlen(cases[i].line));
        assert_int_equal(diagnostics_error(&d, NULL, "failed", &err), cases[i].code);
        assert_int_equal(d.permanent, cases[i].permanent);
    }
}

static void a_failed_download_is_no_finding(void **state)
{
    SW_CLEANUP(findings_fini) struct findings f = { 0 };

    (void)state;
    findings_parse(&f, "pack " A " failed to download: StreamPack: unexpected HTTP response (503)\n"
                       "pack " B " contains 1 errors: [partial download error: unexpected EOF]\n"
                       "error for tree 12345678:\n"
                       "  ReadFull(<data/12>): unexpected HTTP response (503)\n"
                       "Fatal: repository contains errors\n");
    assert_false(findings_any(&f));
}

static void findings_name_the_packs_and_one_missing_blob_of_each_file(void **state)
{
    SW_CLEANUP(findings_fini) struct findings f = { 0 };

    (void)state;
    findings_parse(&f, "Pack ID does not match, want " A ", got " C "\n"
                       "pack " B ": unexpected file size: got 1, expected 2\n"
                       "  tree 1: file \"pack " C " contains 1\" blob " A " not found in index\n"
                       "  tree 1: file \"pack " C " contains 1\" blob " B " not found in index\n"
                       "  tree 2: file \"pack " C " contains 1\" blob " C " not found in index\n");
    assert_true(f.packs.n == 2 && sw_strs_has(&f.packs, A) && sw_strs_has(&f.packs, B));
    assert_true(f.blobs.n == 2 && sw_strs_has(&f.blobs, A) && sw_strs_has(&f.blobs, C));
    assert_false(f.wrong_index || f.missing_trees || f.other_damage);
    findings_parse(&f, "pack " C ": does not exist\n");
    assert_true(f.wrong_index && !f.unreadable_index && f.packs.n == 2);
}

static void a_match_in_a_volume_stands_for_the_whole_volume(void **state)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs items = { 0 };

    (void)state;
    findings_parse_items(
        &(struct findings){ .missing_trees = true },
        "[{\"object_type\":\"blob\",\"path\":\"/volumes/db/a/b\",\"snapshot\":\"" A "\"}"
        "Unable to load tree " A "\n ... which belongs to snapshot " C "\n"
        ",{\"object_type\":\"blob\",\"path\":\"/attributes/db\",\"snapshot\":\"" A "\"}"
        ",{\"object_type\":\"blob\",\"path\":\"/db.tar\",\"snapshot\":\"" B "\"}]",
        &items);
    assert_int_equal(items.n, 3);
    assert_string_equal(items.v[0], A "/volumes/db");
    assert_string_equal(items.v[1], B "/db.tar");
    assert_string_equal(items.v[2], C);
}

static void vanished_file_differs_from_an_unreadable_one(void **state)
{
    static const struct {
        const char *line;
        bool vanished, unreadable;
    } cases[] = {
        { "error: lstat /volumes/a/wrong password: no such file or directory\n", true, false },
        { "error: NodeFromFileInfo: xattr.list /volumes/a/b: no such file or directory\n", true,
          false },
        { "error: read /volumes/a/b: input/output error\n", false, true },
        { "/volumes/a does not exist, skipping\n", false, true },
        { "Warning: at least one source file could not be read\n", false, false },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct diagnostics d = { 0 };

        diagnostics_add(&d, cases[i].line, strlen(cases[i].line));
        assert_int_equal(d.vanished, cases[i].vanished);
        assert_int_equal(d.unreadable, cases[i].unreadable);
        assert_int_equal(d.code, 0);
    }
}

static void missing_bucket_and_wrong_key_are_not_retried(void **state)
{
#define RETRY "Stat(<config/>) returned error, retrying after 1s: Stat: "
    static const struct {
        const char *line;
        bool permanent, names_credentials;
    } cases[] = {
        { RETRY "The specified bucket does not exist", true, false },
        { RETRY "The AWS Access Key Id you provided does not exist in our records.", true, true },
        { RETRY "The request signature we calculated does not match", true, true },
        { RETRY "503 Service Unavailable", false, false },
        { "Fatal: create repository at s3:h/b failed: client.BucketExists: Access Denied.", false,
          true },
        { "Remove(<lock/12>) failed: client.RemoveObject: Access Denied.", false, false },
    };
    json_auto_t *key = json_pack("{s:s}", "RESTIC_REPOSITORY", "s3:h/b");
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        struct diagnostics d = { 0 };

        diagnostics_add(&d, cases[i].line, strlen(cases[i].line));
        assert_int_equal(diagnostics_error(&d, key, "restic", &err), -EIO);
        assert_int_equal(d.permanent, cases[i].permanent);
        assert_int_equal(strstr(err.msg, "AWS_ACCESS_KEY_ID") != NULL, cases[i].names_credentials);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(missing_bucket_and_wrong_key_are_not_retried),
        cmocka_unit_test(requests_that_fail_once_or_twice_do_not_count_as_retrying),
        cmocka_unit_test(the_code_tells_damage_from_a_failing_server),
        cmocka_unit_test(a_failed_download_is_no_finding),
        cmocka_unit_test(findings_name_the_packs_and_one_missing_blob_of_each_file),
        cmocka_unit_test(a_match_in_a_volume_stands_for_the_whole_volume),
        cmocka_unit_test(vanished_file_differs_from_an_unreadable_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
