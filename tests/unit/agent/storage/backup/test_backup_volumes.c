/* SPDX-License-Identifier: Apache-2.0
 * What makes a backup partial. The cluster has one node, whose plan has no groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/volumes.h"
#include "common/backup/manifest.h"
#include "common/json/member.h"

#define T(fn)    cmocka_unit_test_setup_teardown(fn, setup, teardown)
#define SAVED_AT "'CapturedAt':'1970-01-01T00:00:10Z'"
#define LOST_DB  "[{'Name':'db','Hostname':'n0','Driver':'replicated','CopyID':'replicated-1'}]"

/* JSON with single quotes. */
static struct replies {
    const char *lost, *known;
    const char *plan; /* NULL: the node is down */
} replies;
static char *plan_path;
static Swarm__V1__Manifest *manifest;

__typeof__(engine_call) __wrap_engine_call;
__typeof__(operation_status) __wrap_operation_status;

static json_t *parse(const char *text)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(text);
    json_t *value;

    for (char *quote = copy; (quote = strchr(quote, '\'')) != NULL;)
        *quote = '"';
    value = json_loads(copy, 0, NULL);
    assert_non_null(value);
    return value;
}

int __wrap_engine_call(struct operation *op, const char *method, const char *path,
                       const json_t *body, json_t **out, struct sw_err *err)
{
    const char *reply = replies.plan;

    (void)op, (void)method, (void)body;
    if (strcmp(path, "/snapshots/lost-volumes") == 0) {
        reply = replies.lost;
    } else if (strcmp(path, "/snapshots/nodes/id0") == 0) {
        reply = replies.known;
    } else {
        sw_free(plan_path);
        plan_path = sw_strdup(path);
    }
    if (reply == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "node n0 is down");
    *out = parse(reply);
    return 0;
}

void __wrap_operation_status(struct operation *op, const char *id, const char *status)
{
    (void)op, (void)id, (void)status;
}

__typeof__(operation_tick) __wrap_operation_tick;

int __wrap_operation_tick(struct operation *op, struct sw_err *err)
{
    (void)op, (void)err;
    return 0;
}

static int setup(void **state)
{
    (void)state;
    replies = (struct replies){ "[]", "{}", "{'Groups':[]}" };
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(sw_steal(manifest));
    sw_free(sw_steal(plan_path));
    return 0;
}

/* @members: of the only volume of the previous backup; NULL if there is none. */
static void save_after(const char *members)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *previous = NULL;
    Swarm__V1__BackupRequest request = SWARM__V1__BACKUP_REQUEST__INIT;
    json_auto_t *key = parse("{'RESTIC_REPOSITORY':'rest:http://backups.example/'}");
    json_auto_t *snapshots = parse("{'s1':{}}");
    struct operation op = { .request = &request, .key = key };
    struct backup b = { .op = &op, .catalog.snapshots = snapshots };
    struct sw_err err;

    if (members != NULL) {
        SW_CLEANUP(sw_free_ptr)
        char *text = sw_asprintf("{'Volumes':[{'NodeID':'id0','Snapshot':'s1',%s}]}", members);
        json_auto_t *stored = parse(text);

        assert_int_equal(codec_decode(&manifest_codec, stored, &previous, &err), 0);
    }
    pb_free(manifest);
    b.previous = previous;
    b.manifest = manifest = pb_new(&swarm__v1__manifest__descriptor);
    pb_set_string(&manifest->nodes, "[{\"ID\":\"id0\"}]");
    assert_int_equal(volumes_save(&b, &err), 0);
}

static const Swarm__V1__ManifestEntry *only_volume(void)
{
    assert_int_equal(manifest->n_volumes, 1);
    return manifest->volumes[0];
}

static void lost_volume_fails_and_keeps_its_previous_copy(void **state)
{
    (void)state;
    replies.lost = LOST_DB;
    save_after("'Name':'db','CopyID':'replicated-1'");
    assert_string_not_equal(only_volume()->error, "");
    assert_string_equal(only_volume()->snapshot, "s1");
    assert_string_equal(only_volume()->node_id, "id0");
}

static void lost_volume_fails_in_the_first_backup(void **state)
{
    (void)state;
    replies.lost = LOST_DB;
    save_after(NULL);
    assert_string_not_equal(only_volume()->error, "");
    assert_string_equal(only_volume()->node_id, "removed");
}

static void folder_that_cannot_be_saved_fails_unless_it_is_remote(void **state)
{
    (void)state;
    replies.plan =
        "{'Groups':[],'Excluded':[{'Name':'swarm-bind.a','Cause':'size','Reason':'large'},"
        "{'Name':'swarm-bind.b','Cause':'remote','Reason':'NFS'}]}";
    save_after(NULL);
    assert_string_equal(only_volume()->name, "swarm-bind.a");
    assert_string_equal(only_volume()->error, "large");
    assert_int_equal(manifest->n_excluded, 1);
}

static void refused_volume_fails_only_if_a_service_has_data_in_it(void **state)
{
    (void)state;
    replies.known = "{'db':{'CopyState':'current'},'old':{'CopyState':'dangling'},"
                    "'off':{'CopyState':'current'}}";
    replies.plan = "{'Groups':[],'Excluded':[{'Name':'db','Cause':'policy','Reason':'refused'},"
                   "{'Name':'old','Cause':'policy'},{'Name':'off','Cause':'label'}]}";
    save_after(NULL);
    assert_string_equal(only_volume()->name, "db");
    assert_string_equal(only_volume()->error, "refused");
    assert_int_equal(manifest->n_excluded, 2);
}

static void written_folder_that_the_node_does_not_list_fails_and_keeps_its_copy(void **state)
{
    (void)state;
    replies.known =
        "{'swarm-bind.a':{'CopyState':'current'},'swarm-bind.b':{'CopyState':'unwritten'},"
        "'swarm-bind.c':{'CopyState':'dangling'}}";
    save_after("'Name':'swarm-bind.a'," SAVED_AT);
    assert_string_equal(plan_path,
                        "/nodes/id0/captures/plan?saved=swarm-bind.a&written=swarm-bind.a");
    assert_non_null(strstr(only_volume()->error, "no task on the node"));
    assert_string_equal(only_volume()->snapshot, "s1");
}

static void volume_of_a_removed_service_fails_only_if_its_backup_may_lack_writes(void **state)
{
    (void)state;
    replies.plan = NULL;
    replies.known = "{'db':{'CopyState':'dangling','CopyID':'7','UsedNs':9000000000}}";
    save_after("'Name':'db','CopyID':'7','CopyState':'dangling'," SAVED_AT);
    assert_string_equal(only_volume()->error, "");
    assert_string_equal(only_volume()->snapshot, "s1");
    save_after("'Name':'db','CopyID':'7','CopyState':'current'," SAVED_AT);
    assert_string_equal(only_volume()->error, "node n0 is down");
    replies.known = "{'db':{'CopyState':'dangling','CopyID':'7','UsedNs':11000000000}}";
    save_after("'Name':'db','CopyID':'7','CopyState':'dangling'," SAVED_AT);
    assert_string_equal(only_volume()->error, "node n0 is down");
}

static void lost_home_keeps_only_its_own_previous_copy(void **state)
{
    (void)state;
    replies.lost = "[{'Name':'db','Hostname':'n0','CopyID':'7','CopyState':'current'}]";
    save_after("'Name':'db','Hostname':'n0','CopyID':'7','CopyState':'current'");
    assert_non_null(strstr(only_volume()->error, "swarm service ps"));
    assert_string_equal(only_volume()->snapshot, "s1");
    /* A move keeps the ID. */
    save_after("'Name':'db','Hostname':'n1','CopyID':'7','CopyState':'outdated'");
    assert_string_not_equal(only_volume()->error, "");
    assert_string_equal(only_volume()->snapshot, "");
}

static void lost_folder_keeps_its_previous_copy(void **state)
{
    (void)state;
    replies.lost = "[{'Name':'swarm-bind.a','Hostname':'n0','CopyState':'current'}]";
    save_after("'Name':'swarm-bind.a','Hostname':'n0','CopyID':'bind-id0','CopyState':'current'");
    assert_string_not_equal(only_volume()->error, "");
    assert_string_equal(only_volume()->snapshot, "s1");
    assert_string_equal(only_volume()->copy_id, "bind-id0");
}

static void diverged_folder_fails_but_an_outdated_one_does_not(void **state)
{
    (void)state;
    replies.known =
        "{'swarm-bind.a':{'CopyState':'diverged'},"
        "'swarm-bind.b':{'CopyState':'outdated'},'swarm-bind.c':{'CopyState':'unused'}}";
    save_after(NULL);
    assert_string_equal(only_volume()->name, "swarm-bind.a");
    assert_non_null(strstr(only_volume()->error, "swarm volume use"));
    replies.plan = NULL;
    save_after(NULL);
    assert_string_equal(only_volume()->name, "swarm-bind.a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(lost_volume_fails_and_keeps_its_previous_copy),
        T(lost_volume_fails_in_the_first_backup),
        T(folder_that_cannot_be_saved_fails_unless_it_is_remote),
        T(refused_volume_fails_only_if_a_service_has_data_in_it),
        T(written_folder_that_the_node_does_not_list_fails_and_keeps_its_copy),
        T(volume_of_a_removed_service_fails_only_if_its_backup_may_lack_writes),
        T(lost_home_keeps_only_its_own_previous_copy),
        T(lost_folder_keeps_its_previous_copy),
        T(diverged_folder_fails_but_an_outdated_one_does_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
