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

/* Return: the only volume of the new manifest; release with pb_free(). */
static Swarm__V1__ManifestEntry *save_after(const Swarm__V1__Manifest *previous)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Manifest *manifest = pb_new(&swarm__v1__manifest__descriptor);
    json_auto_t *snapshots = json_pack("{s:{}}", "s1");
    struct backup b = { .catalog.snapshots = snapshots,
                        .previous = previous,
                        .manifest = manifest };
    struct sw_err err;

    assert_int_equal(volumes_save(&b, &err), 0);
    assert_int_equal(manifest->n_volumes, 1);
    return pb_clone(manifest->volumes[0]);
}

static void lost_volume_fails_and_keeps_its_previous_copy(void **state)
{
    json_auto_t *stored = json_pack("{s:[{s:s,s:s,s:s,s:s}]}", "Volumes", "Name", "db", "NodeID",
                                    "id0", "CopyID", "replicated-1", "Snapshot", "s1");
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *previous = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *entry = NULL;
    struct sw_err err;

    (void)state;
    assert_int_equal(codec_decode(&manifest_codec, stored, &previous, &err), 0);
    entry = save_after(previous);
    assert_string_not_equal(entry->error, "");
    assert_string_equal(entry->snapshot, "s1");
    assert_string_equal(entry->node_id, "id0");
}

static void lost_volume_fails_in_the_first_backup(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *entry = save_after(NULL);

    (void)state;
    assert_string_not_equal(entry->error, "");
    assert_string_equal(entry->node_id, "removed");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_volume_fails_and_keeps_its_previous_copy),
        cmocka_unit_test(lost_volume_fails_in_the_first_backup),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
