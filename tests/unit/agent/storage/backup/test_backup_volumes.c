/* SPDX-License-Identifier: Apache-2.0
 * The leader reports that the primary of the replicated volume "db" was removed. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/volumes.h"
#include "common/backup/manifest.h"
#include "common/json/member.h"

__typeof__(engine_call) __wrap_engine_call;
__typeof__(operation_status) __wrap_operation_status;

int __wrap_engine_call(struct operation *op, const char *method, const char *path,
                       const json_t *body, json_t **out, struct sw_err *err)
{
    (void)op, (void)method, (void)body, (void)err;
    assert_string_equal(path, "/snapshots/lost-volumes");
    *out = json_pack("[{s:s,s:s,s:s}]", "Name", "db", "Hostname", "n0", "CopyID", "replicated-1");
    return 0;
}

void __wrap_operation_status(struct operation *op, const char *id, const char *status)
{
    (void)op, (void)id, (void)status;
}

/* Return: the only volume of the new manifest; release with json_decref(). */
static json_t *save_after(const json_t *previous)
{
    json_auto_t *manifest = json_pack("{s:[],s:[]}", "Nodes", "Volumes");
    json_auto_t *snapshots = json_pack("{s:{}}", "s1");
    struct backup b = { .catalog.snapshots = snapshots,
                        .previous = previous,
                        .manifest = manifest };
    struct sw_err err;

    assert_int_equal(volumes_save(&b, &err), 0);
    assert_int_equal(json_array_size(json_object_get(manifest, "Volumes")), 1);
    return json_incref(json_array_get(json_object_get(manifest, "Volumes"), 0));
}

static void lost_volume_fails_and_keeps_its_previous_copy(void **state)
{
    json_auto_t *previous = json_pack("{s:[{s:s,s:s,s:s,s:s}]}", "Volumes", "Name", "db", "NodeID",
                                      "id0", "CopyID", "replicated-1", "Snapshot", "s1");
    json_auto_t *entry = save_after(previous);

    (void)state;
    assert_string_not_equal(sw_json_text(entry, "Error"), "");
    assert_string_equal(sw_json_text(entry, "Snapshot"), "s1");
    assert_string_equal(sw_json_text(entry, "NodeID"), "id0");
}

static void lost_volume_fails_in_the_first_backup(void **state)
{
    json_auto_t *entry = save_after(NULL);

    (void)state;
    assert_string_not_equal(sw_json_text(entry, "Error"), "");
    assert_string_equal(sw_json_text(entry, "NodeID"), "removed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_volume_fails_and_keeps_its_previous_copy),
        cmocka_unit_test(lost_volume_fails_in_the_first_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
