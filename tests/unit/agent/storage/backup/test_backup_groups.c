/* SPDX-License-Identifier: Apache-2.0
 * The requests with which the groups of a node are saved. The node answers from a script, and each request
 * adds a word to a log. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/groups.h"
#include "agent/storage/backup/helper/item.h"
#include "common/json/member.h"

#define DIGEST "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

/* Answers of the node, with ' for ". */
#define VOLUME(name, more) "{'Name':'" name "','Directory':'/d','BootID':'boot1'" more "}"
#define CAPTURE(name, more, of_volume)                                                             \
    "{'ID':'c" name "','Volumes':[" VOLUME(name, of_volume) "]" more "}"
#define SMALL(name) CAPTURE(name, "", ",'Bytes':1000")
#define LARGE(name) CAPTURE(name, "", ",'Bytes':1000000000")
#define CONFIRM     ",'Confirm':true"
#define SCRIPT(...) ((const char *const[]){ __VA_ARGS__, NULL })

static struct {
    const char *const *script; /* the answers to captures and confirmations */
    int save_error;
    unsigned snapshots;
    Swarm__V1__ManifestEntry previous; /* of every volume, if it has a snapshot */
    struct sw_buf log;
} node;

__typeof__(engine_call) __wrap_engine_call;
__typeof__(direct_call) __wrap_direct_call;
__typeof__(item_save_or_spool) __wrap_item_save_or_spool;

static json_t *parse(const char *quoted)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(quoted);
    json_t *j;

    for (char *s = text; (s = strchr(s, '\'')) != NULL;)
        *s = '"';
    j = json_loads(text, 0, NULL);
    assert_non_null(j);
    return j;
}

int __wrap_engine_call(struct operation *op, const char *method, const char *path,
                       const json_t *body, json_t **out, struct sw_err *err)
{
    (void)op, (void)err;
    if (strcmp(method, "DELETE") == 0) {
        sw_buf_printf(&node.log, "release(%s) ", strrchr(path, '/') + 2);
        return 0;
    }
    if (body == NULL)
        sw_buf_puts(&node.log, "confirm ");
    else
        sw_buf_printf(&node.log, "capture(%s%s) ",
                      sw_json_text(json_array_get(json_object_get(body, "Volumes"), 0), "Name"),
                      json_is_true(json_object_get(body, "Confirm")) ? "" : ",final");
    assert_non_null(*node.script);
    *out = parse(*node.script++);
    return 0;
}

int __wrap_direct_call(struct operation *op, const char *path, Swarm__V1__BackupRequest *request,
                       json_t **result, struct sw_err *err)
{
    (void)op, (void)path;
    sw_buf_puts(&node.log, "files(");
    for (size_t i = 0; i < request->n_volumes; i++)
        sw_buf_printf(&node.log, "%s%s%s%s", i > 0 ? "," : "", request->volumes[i]->name,
                      request->volumes[i]->parent[0] != '\0' ? "<" : "",
                      request->volumes[i]->parent);
    sw_buf_puts(&node.log, ") ");
    if (node.save_error != 0)
        return sw_err_set(err, node.save_error, "no route to host");
    *result = json_array();
    node.snapshots++;
    for (size_t i = 0; i < request->n_volumes; i++)
        (void)json_array_append_new(
            *result,
            json_pack("{s:s,s:s,s:s+,s:o,s:i,s:s}", "Name", request->volumes[i]->name, "Format",
                      "files", "File", "/volumes/", request->volumes[i]->name, "Snapshot",
                      json_sprintf("snapshot%u", node.snapshots), "Size", 1, "SHA256", DIGEST));
    return 0;
}

int __wrap_item_save_or_spool(struct spool *spool, const struct engine_request *source,
                              const char *file, Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    (void)spool, (void)source, (void)err;
    sw_buf_printf(&node.log, "archive(%s) ", entry->name);
    pb_set_string(&entry->file, file);
    pb_set_string(&entry->snapshot, "archive");
    return 0;
}

static const Swarm__V1__ManifestEntry *on_previous(void *arg, const char *name)
{
    (void)arg, (void)name;
    return node.previous.snapshot[0] != '\0' ? &node.previous : NULL;
}

static void on_saved(void *arg, const struct saved_group *g)
{
    (void)arg;
    sw_buf_printf(&node.log, "%s=%s ", g->items[0]->name, g->items[0]->snapshot);
}

static void on_failed(void *arg, const Swarm__V1__CaptureGroup *group, const char *error)
{
    (void)arg;
    sw_buf_printf(&node.log, "%s:%s ", group->names[0], error);
}

static void on_warning(void *arg, const char *text)
{
    (void)arg, (void)text;
    sw_buf_puts(&node.log, "warning ");
}

static void expect(const char *groups, const char *const *script, const char *log)
{
    struct operation op = { .output_fd = -1 };
    const struct groups_options o = { .op = &op,
                                      .node_id = "id",
                                      .hostname = "host",
                                      .direct = true,
                                      .previous = on_previous,
                                      .saved = on_saved,
                                      .failed = on_failed,
                                      .warn = on_warning };
    json_auto_t *object = json_pack("{s:o}", "Groups", parse(groups));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    struct sw_err err;

    assert_int_equal(codec_decode(&capture_plan_codec, object, &plan, &err), 0);
    node.script = script;
    sw_buf_clear(&node.log);
    assert_int_equal(groups_save(&o, plan, &err), 0);
    assert_string_equal(sw_buf_str(&node.log), log);
    assert_null(*node.script);
}

static int reset(void **state)
{
    (void)state;
    sw_buf_fini(&node.log);
    memset(&node, 0, sizeof(node));
    swarm__v1__manifest_entry__init(&node.previous);
    return 0;
}

static void set_previous(const char *boot_id)
{
    node.snapshots = 0;
    node.previous.snapshot = (char *)(uintptr_t) "old";
    node.previous.format = (char *)(uintptr_t) "files";
    node.previous.boot_id = (char *)(uintptr_t)boot_id;
}

static void small_groups_share_a_request_and_do_not_wait_for_a_large_one(void **state)
{
    (void)state;
    expect("[['a'],['b'],[],['c'],['d']]", SCRIPT(SMALL("a"), SMALL("b"), LARGE("c"), SMALL("d")),
           "capture(a) capture(b) capture(c) files(a,b) release(a) release(b) files(c) release(c) "
           "capture(d) files(d) release(d) a=snapshot1 b=snapshot1 c=snapshot2 d=snapshot3 ");
}

static void node_without_directories_has_one_capture_at_a_time(void **state)
{
    (void)state;
    expect(
        "[['a'],['b']]",
        SCRIPT("{'ID':'ca','Volumes':[{'Name':'a'}]}", "{'ID':'cb','Volumes':[{'Name':'b'}]}"),
        "capture(a) archive(a) release(a) capture(b) archive(b) release(b) a=archive b=archive ");
}

static void parent_is_used_only_within_one_boot(void **state)
{
    static const char without[] = "capture(a) files(a) release(a) a=snapshot1 ";

    (void)state;
    set_previous("boot1");
    expect("[['a']]", SCRIPT(LARGE("a")), "capture(a) files(a<old) release(a) a=snapshot1 ");
    set_previous("boot0");
    expect("[['a']]", SCRIPT(LARGE("a")), without);
    set_previous("boot1");
    expect("[['a']]", SCRIPT(CAPTURE("a", "", ",'Force':true")), without);
    set_previous("boot1");
    node.previous.live = true;
    expect("[['a']]", SCRIPT(LARGE("a")), without);
}

static void parent_that_was_read_while_open_for_writing_is_not_used(void **state)
{
    static const char live[] = CAPTURE("a", "", ",'Live':true");
    static const char without[] = "capture(a) files(a) release(a) a=snapshot1 ";

    (void)state;
    set_previous("boot1");
    node.previous.way = (char *)(uintptr_t) "in-place";
    expect("[['a']]", SCRIPT(LARGE("a")), without);
    set_previous("boot1");
    node.previous.way = (char *)(uintptr_t) "live";
    node.previous.live = true;
    expect("[['a']]", SCRIPT(live), without);
    set_previous("boot1");
    node.previous.fingerprint = (char *)(uintptr_t)DIGEST;
    expect("[['a']]", SCRIPT(live), "capture(a) files(a<old) release(a) a=snapshot1 ");
}

static void unchanged_volume_keeps_its_item(void **state)
{
    (void)state;
    set_previous("boot1");
    expect("[['a']]", SCRIPT(CAPTURE("a", "", ",'Unchanged':true")),
           "capture(a) release(a) a=old ");
}

static void only_the_paused_pass_is_reported(void **state)
{
    (void)state;
    expect(
        "[['a']]",
        SCRIPT(CAPTURE("a", CONFIRM, ""), CAPTURE("a", CONFIRM ",'Paused':true", ""), LARGE("a")),
        "capture(a) files(a) confirm files(a<snapshot1) confirm release(a) a=snapshot2 ");
    expect("[['a']]",
           SCRIPT(CAPTURE("a", CONFIRM, ""), CAPTURE("a", CONFIRM ",'Paused':true", ""),
                  "{'Error':'too long'}"),
           "capture(a) files(a) confirm files(a<snapshot3) confirm release(a) a:too long ");
}

static void copy_that_replaces_a_read_in_place_is_read(void **state)
{
    static const char copy[] = CAPTURE("a", ",'Attempt':2", "");

    (void)state;
    expect("[['a']]",
           SCRIPT(CAPTURE("a", CONFIRM ",'Attempt':1", ""), CAPTURE("a", ",'Attempt':1", "")),
           "capture(a) files(a) confirm release(a) a=snapshot1 ");
    expect("[['a']]", SCRIPT(CAPTURE("a", CONFIRM ",'Attempt':1", ""), copy),
           "capture(a) files(a) confirm files(a) release(a) a=snapshot3 ");
    set_previous("boot1");
    expect("[['a']]", SCRIPT(CAPTURE("a", CONFIRM ",'Attempt':1", ",'Unchanged':true"), copy),
           "capture(a) confirm files(a<old) release(a) a=snapshot1 ");
}

static void busy_group_is_captured_again_after_the_others(void **state)
{
    (void)state;
    expect("[['a'],['b']]", SCRIPT(SMALL("a"), "{'Error':'no room','Busy':true}", SMALL("b")),
           "capture(a) capture(b) files(a) release(a) capture(b) files(b) release(b) a=snapshot1 "
           "b=snapshot2 ");
}

static void node_whose_restic_fails_sends_archives_from_then_on(void **state)
{
    (void)state;
    node.save_error = -EIO;
    expect("[['a'],['b']]", SCRIPT(LARGE("a"), LARGE("b")),
           "capture(a) files(a) warning archive(a) release(a) capture(b) archive(b) release(b) "
           "a=archive b=archive ");
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, reset, reset)
    const struct CMUnitTest tests[] = {
        TEST(small_groups_share_a_request_and_do_not_wait_for_a_large_one),
        TEST(node_without_directories_has_one_capture_at_a_time),
        TEST(parent_is_used_only_within_one_boot),
        TEST(parent_that_was_read_while_open_for_writing_is_not_used),
        TEST(unchanged_volume_keeps_its_item),
        TEST(only_the_paused_pass_is_reported),
        TEST(copy_that_replaces_a_read_in_place_is_read),
        TEST(busy_group_is_captured_again_after_the_others),
        TEST(node_whose_restic_fails_sends_archives_from_then_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
