/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/diagnostics.h"
#include "cli/yaml/dotenv.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/backup/messages.h"
#include "common/backup/retention.h"
#include "common/base/macro.h"

#define ID "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

static json_t *new_key(const char *repository, const char *password)
{
    return json_pack("{s:s,s:s}", BACKUP_KEY_REPOSITORY, repository, BACKUP_KEY_PASSWORD, password);
}

static const char *no_variable(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return NULL;
}

static void a_printed_key_is_read_back_unchanged(void **state)
{
    static const char *const passwords[] = { "a b #c", "$HOME${x}$$", "it's \"$1\"", "ends\\",
                                             "\\n",    "`id`",        "ünï" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(passwords); i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
        SW_CLEANUP(sw_strs_fini) struct sw_strs pairs = { 0 };
        json_auto_t *key = new_key("/backup", passwords[i]);
        struct sw_err err;

        assert_int_equal(backup_key_check(key, &err), 0);
        backup_key_format(key, &text);
        assert_int_equal(dotenv_parse(&text, "key", no_variable, NULL, &pairs, &err), 0);
        assert_string_equal(dotenv_get(&pairs, BACKUP_KEY_PASSWORD), passwords[i]);
    }
}

static void a_repository_needs_a_known_scheme_and_a_host(void **state)
{
    static const char *const bad[] = { "",
                                       "/",
                                       "b2:x",
                                       "s3:",
                                       "s3:https:///b",
                                       "rest:http://:80",
                                       "rest:http://a@",
                                       "sftp:-F@h:p",
                                       "sftp:u@-F:p" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(bad); i++) {
        json_auto_t *key = new_key(bad[i], "x");
        struct sw_err err;

        assert_int_equal(backup_key_check(key, &err), SW_E_INVALID);
        assert_non_null(strstr(err.msg, "the repository must be"));
    }
}

static void messages_have_no_credentials(void **state)
{
    static const char output[] =
        "Fatal: Head \"https://ann:p/w@host.test/config\": hunter2\x1b\nIs there a repository?\n";
    json_auto_t *key = new_key("rest:https://ann:p/w@host.test/", "hunter2");
    SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(key);
    struct diagnostics d = { 0 };
    struct sw_err err;

    (void)state;
    assert_string_equal(location, "rest:https://host.test/");
    diagnostics_add(&d, output, strlen(output));
    assert_int_equal(diagnostics_error(&d, key, "failed", &err), -EIO);
    assert_string_equal(err.msg, "failed: Head \"https://***@host.test/config\": ***\\x1b");
}

static json_t *new_item(void)
{
    return json_pack("{s:s,s:s,s:s,s:i}", "Snapshot", ID, "SHA256", ID, "File", "/f", "Size", 1);
}

/* @changes is owned. */
static int parse_with(json_t *changes)
{
    json_auto_t *m = json_pack("{s:i,s:s,s:o,s:[],s:[]}", "Version", 1, "CreatedAt",
                               "2026-01-01T00:00:00Z", "State", new_item(), "Volumes", "Images");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *parsed = NULL;
    struct sw_err err;
    char text[1024];

    (void)json_object_update_new(m, changes);
    return manifest_decode(text, json_dumpb(m, text, sizeof(text), 0), &parsed, &err);
}

static void each_entry_of_a_manifest_has_an_item_or_an_error(void **state)
{
    (void)state;
    assert_int_equal(
        parse_with(json_pack("{s:[{s:s,s:s}]}", "Volumes", "Name", "db", "Error", "down")), 0);
    assert_int_equal(parse_with(json_pack("{s:[{s:s}]}", "Volumes", "Name", "db")), SW_E_CORRUPT);
    assert_int_equal(parse_with(json_pack("{s:{s:s}}", "State", "Snapshot", "latest")),
                     SW_E_CORRUPT);
    assert_int_equal(parse_with(json_pack("{s:i}", "Version", 2)), 0);
    assert_int_equal(parse_with(json_pack("{s:i}", "Version", 3)), SW_E_UNSUPPORTED);
}

/* Each backup is three characters and a space, newest first: its kind (complete, partial, damaged,
 * foreign), the node of its volume or '-' for none, and the copy's ID or '-'.
 * @expected has 'k' for each that is kept, perhaps reduced, and '.' for each that is removed. */
static void assert_retention(const char *backups, size_t keep, const char *expected)
{
    struct retention_entry entries[8] = { 0 };
    Swarm__V1__Manifest *manifests[8];
    struct sw_err err;
    const size_t n = strlen(expected);
    char result[9] = "";

    for (size_t i = 0; i < n; i++) {
        const char *b = backups + 4 * i;
        json_auto_t *stored = NULL;
        json_auto_t *volume = json_pack("{s:s,s:s#,s:s#}", "Name", "db", "NodeID", b + 1, 1,
                                        "CopyID", b + 2, b[2] != '-');

        (void)json_object_update_new(volume, new_item());
        (void)json_object_set_new(volume, "CopyState",
                                  json_string(b[1] == 'U' ? "unused" : "current"));
        stored = json_pack("{s:s,s:b,s:[O*]}", "ClusterID", b[0] == 'f' ? "other" : "own",
                           "Complete", b[0] != 'p', "Volumes", b[1] != '-' ? volume : NULL);
        assert_int_equal(codec_decode(&manifest_codec, stored, &manifests[i], &err), 0);
        entries[i].manifest = manifests[i];
        entries[i].damaged = b[0] == 'd';
        if (b[1] != '-')
            manifests[i]->volumes[0]->damaged = entries[i].damaged;
    }
    retention_decide(entries, n, "own", &(struct retention_policy){ .keep = keep });
    for (size_t i = 0; i < n; i++) {
        result[i] = entries[i].expired && entries[i].n_last_copies == 0 ? '.' : 'k';
        pb_free(manifests[i]);
    }
    assert_string_equal(result, expected);
}

static void only_complete_backups_displace_complete_ones(void **state)
{
    (void)state;
    assert_retention("cA1 cA1 cA1", 2, "kk.");
    assert_retention("pA1 pA1 pA1 cA1 cA1 cA1", 2, "kk.kk.");
    assert_retention("dA1 cA1 dA1 cA1", 1, "kk..");
    assert_retention("fA1 cA1 fA1 cA1", 1, "kkk.");
}

static void the_last_copy_of_a_volume_is_kept(void **state)
{
    (void)state;
    assert_retention("c-- c-- cA1 cA1", 1, "k.k."); /* removed */
    assert_retention("cB2 cA1 cA1", 1, "kk.");      /* its service started empty on another node */
    assert_retention("cA2 cA1", 1, "kk");           /* created again */
    assert_retention("cB1 cA1", 1, "k.");           /* moved */
    assert_retention("cA1 cA- cB-", 1, "k.k");
    assert_retention("cU1 cA1", 1, "kk"); /* U is a clone of A, with an unused copy */
    assert_retention("cA- cA1", 1, "kk");
    assert_retention("c-- dA1 cA1", 1, "kkk");
}

/* @quoted has ' for ". */
static json_t *parse(const char *quoted)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(quoted);

    for (char *s = text; (s = strchr(s, '\'')) != NULL;)
        *s = '"';
    return sw_allocated(json_loads(text, 0, NULL));
}

/* @written is owned. */
static void assert_json(json_t *written, const char *quoted)
{
    json_auto_t *expected = parse(quoted);

    if (!json_equal(written, expected))
        fail_msg("%s instead of %s", json_dumps(written, JSON_COMPACT), quoted);
    json_decref(written);
}

/* Nodes that are not upgraded send these. Add rows, but do not change any. */
static void messages_keep_their_wire_format(void **state)
{
    static const struct {
        const struct codec *codec;
        const char *text;
    } rows[] = {
        { &capture_plan_codec, "{'Groups':[],'Excluded':[]}" },
        { &capture_plan_codec, "{'Groups':[],'Excluded':[],'Paths':{},'Ways':[]}" },
        { &capture_plan_codec,
          "{'Groups':[['a','b'],['c']],'Excluded':[{'Name':'d','Cause':'label','Reason':'off'}],"
          "'Paths':{'a':'/a'},'Ways':[{'Name':'a','Way':'copy','Reason':''},"
          "{'Name':'b','Way':'live','Reason':'r','Warning':'w'}]}" },
        { &capture_request_codec,
          "{'Volumes':[{'Name':'a','Fingerprint':''}],'Confirm':false,'Batch':'b'}" },
        { &capture_codec, "{'Stage':'copying'}" },
        { &capture_codec, "{'Error':'e'}" },
        { &capture_codec, "{'Error':'e','Busy':true}" },
        { &capture_codec,
          "{'ID':'c','Attempt':1,'TimeNs':1798858652000000001,'PauseMs':0,'Confirm':false,"
          "'Paused':false,'Warnings':[],'Volumes':[{'Name':'a','Driver':'local','Live':false,"
          "'Labels':{},'Unchanged':true,'Fingerprint':'','Bytes':0,'Way':'copy','Reason':'',"
          "'Keep':false,'Force':false,'MayFreeze':false}]}" },
        { &capture_codec,
          "{'ID':'c','Attempt':2,'TimeNs':0,'PauseMs':7,'Confirm':true,'Paused':false,"
          "'Warnings':['w'],'Volumes':[{'Name':'a','Driver':'local','Live':true,"
          "'Labels':{'k':'v'},'Unchanged':false,'Fingerprint':'f','Bytes':9,'Way':'live',"
          "'Reason':'r','Keep':true,'Force':false,'MayFreeze':true,'BootID':'b/0',"
          "'Directory':'/d'}]}" },
        { &room_request_codec, "{'Volumes':[{'Name':'a','Bytes':0}],'Discard':false}" },
        { &room_request_codec, "{'Volumes':[{'Name':'a','Bytes':5}]}" },
        { &room_reply_codec, "{'Enough':true,'Discarded':''}" },
        { &room_reply_codec, "{'Enough':false,'Reason':'r','Discarded':'a'}" },
        { &restore_commit_codec, "{'Volumes':[{'Name':'a','Empty':false,'Path':'p','Labels':{}},"
                                 "{'Name':'b','Empty':true,'Path':''}]}" },
        { &restore_commit_codec, "{'Volumes':[{'Name':'a','Labels':{'k':'v'}}]}" },
        { &restore_reply_codec, "{'Committed':[{'Name':'a','Kept':''}],'Staged':false}" },
        { &restore_reply_codec, "{'Committed':[]}" },
        { &bind_install_codec, "{'Path':'/srv'}" },
        { &backup_image_codec, "{'Digest':'d','Reference':'r@d','Names':[],'Local':false,"
                               "'Expected':true,'Pulled':false,'Required':false}" },
        { &backup_image_codec, "{'Reference':'r','Names':['n'],'Required':false}" },
        { &backup_image_codec, "{'Reference':'r','Pulled':true}" },
        { &fetched_image_codec, "{'ID':'i','InRegistry':false}" },
        { &fetched_image_codec, "{'InRegistry':true}" },
        { &known_volume_codec, "{'CopyState':''}" },
        { &known_volume_codec,
          "{'Driver':'replicated','CopyState':'current','CopyID':'replicated-1',"
          "'CopyOrigin':'created','Name':'a','Hostname':'h'}" },
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *object = parse(rows[i].text);
        SW_CLEANUP(pb_free_ptr) void *message = NULL;

        assert_int_equal(codec_decode(rows[i].codec, object, &message, &err), 0);
        assert_json(codec_write(rows[i].codec, message), rows[i].text);
    }
    assert_json(CODEC_WRITE(room_reply_codec, Swarm__V1__RoomReply, .enough = true),
                "{'Enough':true,'Discarded':''}");
}

static void lines_keep_their_wire_format(void **state)
{
    static const char *const rows[] = {
        "{}",
        "{'id':'','status':'s'}",
        "{'id':'i','status':'s','progressDetail':{'current':0,'total':2}}",
        "{'status':'s','commit':true}",
        "{'report':{}}",
        "{'aux':null}",
        "{'aux':[1]}",
        "{'error':'e'}",
        "{'error':'e','code':-5}",
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        json_auto_t *object = parse(rows[i]);
        const struct backup_line line = backup_line_read(object);

        assert_json(backup_line_write(&line), rows[i]);
    }
    assert_json(BACKUP_LINE(.error = "cut \xc3"), "{'error':'cut ?'}");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_keep_their_wire_format),
        cmocka_unit_test(lines_keep_their_wire_format),
        cmocka_unit_test(a_printed_key_is_read_back_unchanged),
        cmocka_unit_test(a_repository_needs_a_known_scheme_and_a_host),
        cmocka_unit_test(messages_have_no_credentials),
        cmocka_unit_test(each_entry_of_a_manifest_has_an_item_or_an_error),
        cmocka_unit_test(only_complete_backups_displace_complete_ones),
        cmocka_unit_test(the_last_copy_of_a_volume_is_kept),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
